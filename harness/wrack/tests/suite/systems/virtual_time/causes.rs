//! The causes of runs in virtual time, and the scenarios that `shrink` and `keep` make of these runs.

use std::fs;

use tempfile::TempDir;

use super::super::needs::{Need, lacks};
use super::{RESULT, RUN, check, fault, of_python, project, store, store_in_python};

/// The store of the benchmarks, but it syncs each write only when the next one arrives.
fn syncs_late() -> String {
    let (write, sync) = ("os.write(log, f\"\\n{key} {value} ;\".encode())", "os.fsync(log)");
    let both = |first, second| format!("{first}\n                {second}");
    assert!(store_in_python().contains(&both(write, sync)));
    store_in_python().replace(&both(write, sync), &both(sync, write))
}

fn edit(folder: &TempDir, from: &str, to: &str) {
    let path = folder.path().join("faults.toml");
    fs::write(&path, fs::read_to_string(&path).unwrap().replace(from, to)).unwrap();
}

#[track_caller]
fn check_cause(folder: &TempDir, parts: &[&str]) -> String {
    let out = check(folder.path(), &RUN, 1, "\n  cause: ").out;
    let cause = out.lines().find_map(|line| line.strip_prefix("  cause: ")).unwrap();
    parts.iter().fold(cause, |rest, part| {
        rest.split_once(part).unwrap_or_else(|| panic!("{part}: {out}")).1
    });
    cause.into()
}

#[test]
fn a_cause_has_the_line_of_the_one_fault_that_it_needs_and_what_the_disk_lost() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let early = |kind, at| fault(kind, "").replace("1500ms", at).replace("1s", "200ms");
    let power = fault("power-failure", "lucky = \"0%\"\ntorn = \"0%\"");
    let folder =
        of_python(&syncs_late(), &(early("pause", "100ms") + &early("crash", "400ms") + &power));
    edit(&folder, "name = \"register\"", "name = \"register\"\noperations = 50");
    let line = 1 + syncs_late().lines().position(|line| line.contains("wfile.write")).unwrap();
    let cause = check_cause(
        &folder,
        &[
            "n1 acknowledged write(",
            ", and lost power at 1.5",
            &format!("in Handler.do_GET (store.py:{line})"),
            ". The disk of n1 lost ",
            " bytes written to ",
            ". n1 returned ",
            ". It occurs only with the power failure of n1 (1.5",
        ],
    );
    assert!(!cause.contains("pause") && !cause.contains("crash"), "{cause}");
}

#[test]
fn a_race_needs_no_fault_and_names_the_operations_that_overlapped() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let racing = store_in_python()
        .replace("with lock:", "if lock:")
        .replace(
            "for value in written:",
            "old = values.get(key, '[]')\n            for value in written:",
        )
        .replace("values[key] = value", "values[key] = f'{old[:-1]},{value}]'")
        .replace(
            "body = values.get(key, \"null\")",
            "body = values.get(key, '[]').replace('[,', '[')",
        );
    let system = store("python3 {here}/store.py").replace("write =", "add =");
    let folder = project(
        &system,
        &racing,
        &fault("pause", "").replace("1500ms", "1ms").replace("1s", "1ms"),
    );
    edit(&folder, "name = \"register\"", "name = \"append-set\"");
    edit(&folder, "keys = 8\nrate = \"40/s\"", "keys = 1\nrate = \"400/s\"\noperations = 60");
    let parts =
        ["n1 answered read(k0) without the element ", "At their clients, add(", " overlapped add("];
    let cause = check_cause(&folder, &[&parts[..], &[" without faults"]].concat());
    assert!(!cause.contains("pause"), "{cause}");
}

#[test]
fn shrunk_and_kept_scenarios_name_the_place_that_a_failpoint_stood_for() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    // It forgets all but its first line, so any crash loses data.
    let forgetful = store_in_python().replace("for words in lines if", "for words in lines[:2] if");
    let syncs = forgetful.replace(
        "                values[key]",
        "                if len(values) > 4: os.rename('log', 'log')\n                values[key]",
    );
    for (point, at) in [("known-place:1", "1500ms"), ("new-place", "300ms")] {
        let trap = fault("failpoint", &format!("point = \"{point}\"\naction = \"power-failure\""));
        let folder = of_python(&syncs, &trap.replace("1500ms", at));
        edit(&folder, "rate =", "pace = \"closed\"\nrate =");
        let cause = check_cause(
            &folder,
            &["It occurs only with the power failure of n1 at ", "(failpoint place:"],
        );
        let place = &cause[cause.find("place:").unwrap()..][..14];
        let (keep, shrink) =
            (["keep", RESULT], ["shrink", RESULT, "--max-runs", "10", "--jobs", "1"]);
        let words = if point == "new-place" { &keep[..] } else { &shrink };
        let out = check(folder.path(), words, 0, "wrote ").out;
        let path = out.split_once("wrote ").unwrap().1.split([':', '\n']).next().unwrap();
        let written = fs::read_to_string(folder.path().join(path)).unwrap();
        assert!(written.contains(&format!("point = \"{place}\"")), "{written}");
        assert!(point == "new-place" || written.matches("function =").count() < 8, "{written}");
        check(folder.path(), &["run", path], 1, "INVALID: ");
    }
}
