//! The causes of runs in virtual time, and the scenarios that `shrink` and `keep` make of these runs.

use std::fs;

use tempfile::TempDir;

use super::super::needs::{Need, lacks};
use super::stacks::build;
use super::{RESULT, RUN, check, fault, log, of_python, project, store, store_in_python};
use crate::causes::cause_in;
use crate::program::root;

wrack_cases::tests!("causes.cases");

/// The store of the benchmarks, but it syncs each write only when the next one arrives.
fn syncs_late() -> String {
    let (write, sync) = ("os.write(log, f\"\\n{key} {value} ;\".encode())", "os.fsync(log)");
    let both = |first, second| format!("{first}\n                {second}");
    assert!(store_in_python().contains(&both(write, sync)));
    store_in_python().replace(&both(write, sync), &both(sync, write))
}

/// The store also appends to a file that it never syncs or reads. Its lines keep their numbers.
fn with_unread_file(store: &str) -> String {
    store.replace("self.end_headers()", "self.end_headers(); open('unread', 'ab', 0).write(b'.')")
}

fn edit(folder: &TempDir, from: &str, to: &str) {
    let path = folder.path().join("faults.toml");
    fs::write(&path, fs::read_to_string(&path).unwrap().replace(from, to)).unwrap();
}

#[track_caller]
fn check_cause(folder: &TempDir, parts: &[&str]) -> String {
    let out = check(folder.path(), &RUN, 1, "\n  cause: ").out;
    let cause = cause_in(&out);
    parts.iter().fold(&*cause, |rest, part| {
        rest.split_once(part).unwrap_or_else(|| panic!("{part}: {out}")).1
    });
    cause
}

#[test]
#[ignore = "slow"]
fn a_cause_has_the_line_of_the_one_fault_that_it_needs_and_what_the_disk_lost() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let early = |kind, at| fault(kind, "").replace("1500ms", at).replace("1s", "200ms");
    let power = fault("power-failure", "lucky = \"0%\"\ntorn = \"0%\"");
    let folder = of_python(
        &with_unread_file(&syncs_late()),
        &(early("pause", "100ms") + &early("crash", "400ms") + &power),
    );
    edit(&folder, "name = \"register\"", "name = \"register\"\noperations = 50");
    let line = 1 + syncs_late().lines().position(|line| line.contains("wfile.write")).unwrap();
    let cause = check_cause(
        &folder,
        &[
            "n1 read log after a power failure had wiped out data that was not yet synced to it.\n",
            "1. n1 acknowledged write(",
            "\n2. n1 lost power at 1.5",
            &format!("in Handler.do_GET (store.py:{line})"),
            ". The disk of n1 lost ",
            " bytes written to ",
            ". n1 returned ",
            "\nIt occurs only with the power failure of n1 (1.5",
        ],
    );
    assert!(["pause", "crash", "unread"].iter().all(|it| !cause.contains(it)), "{cause}");
}

#[test]
#[ignore = "slow"]
fn a_power_failure_is_not_blamed_for_a_write_that_came_after_it() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    // It renames files without a sync of their folder.
    let source = r#"#include "server.h"
static long get(struct request *request) { return load(request->key, ABSENT); }
static long put(struct request *request) {
    pthread_mutex_lock(&lock);
    replace(request->key, request->number);
    return pthread_mutex_unlock(&lock);
}
int main(void) { return serve(get, put); }
"#;
    let power = fault("power-failure", "lucky = '0%'\ntorn = '0%'\nevery = '200ms'\ntimes = 2");
    // Each failure loses the write just before it, and the second loss is read first. The read of k2 connects again.
    let writes = [(100, "k1"), (200, "k0"), (300, "k2"), (1490, "k0"), (1690, "k1")];
    let writes = writes.map(|(ms, key)| (ms, key, format!("'write'\nvalue = {ms}")));
    let reads = [(1600, "k2"), (1800, "k1"), (1850, "k0")];
    let reads = reads.map(|(ms, key)| (ms, key, "'read'".to_owned()));
    let operations = String::from_iter(writes.into_iter().chain(reads).map(|(ms, key, function)| {
        format!("[[operation]]\nat = '{ms}ms'\nclient = 'client-1'\nkey = '{key}'\nfunction = {function}\n")
    }));
    let system = store("{here}/store").replace("GET /{key}\"", "GET /{key}\", absent = 404");
    let folder = project(&system, "", &(power.replace("\"1s\"", "'50ms'") + &operations));
    edit(&folder, "keys = 8\nrate = \"40/s\"", "");
    edit(&folder, "[minimum]", "[minimum]\nok_operations = 0\nreads = 0");
    fs::copy(root().join("bugs/mutations/c/server.h"), folder.path().join("server.h")).unwrap();
    fs::write(folder.path().join("store.c"), source).unwrap();
    build(&folder, "cc -g -pthread store.c -o store");
    check_cause(&folder, &["write(1690) on k1", " the power failure of n1 (1.7"]);
}

#[test]
#[ignore = "slow"]
fn a_read_with_the_value_of_another_key_names_that_key() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    // Every read gets the last value that was written to any key.
    let source = r#"#include "server.h"
static long last = ABSENT;
static long get(struct request *request) { return last; }
static long put(struct request *request) { last = request->number; return 0; }
int main(void) { return serve(get, put); }
"#;
    let calls = [
        (100, "k0", "'write'\nvalue = 100"),
        (200, "k1", "'write'\nvalue = 200"),
        (300, "k0", "'read'"),
    ];
    let operations = String::from_iter(calls.map(|(ms, key, function)| {
        format!("[[operation]]\nat = '{ms}ms'\nclient = 'client-1'\nkey = '{key}'\nfunction = {function}\n")
    }));
    let system = store("{here}/store").replace("GET /{key}\"", "GET /{key}\", absent = 404");
    let folder = project(&system, "", &operations);
    edit(&folder, "keys = 8\nrate = \"40/s\"", "");
    fs::copy(root().join("bugs/mutations/c/server.h"), folder.path().join("server.h")).unwrap();
    fs::write(folder.path().join("store.c"), source).unwrap();
    build(&folder, "cc -g -pthread store.c -o store");
    check_cause(&folder, &["n1 answered the read of k0 with the value of k1", "write(200) on k1"]);
}

#[test]
#[ignore = "slow"]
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
    let parts = ["add(", " add(", "\n1. ", "n1 answered read(k0) without the element "];
    let cause = check_cause(&folder, &parts);
    assert!(!cause.contains("pause"), "{cause}");
}

#[test]
#[ignore = "slow"]
fn tier_all_shrunk_and_kept_scenarios_name_the_place_that_a_failpoint_stood_for() {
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
        let (keep, shrink) = (
            ["keep", RESULT, "--max-runs", "0"],
            ["shrink", RESULT, "--max-runs", "10", "--jobs", "1"],
        );
        let words = if point == "new-place" { &keep[..] } else { &shrink };
        let out = check(folder.path(), words, 0, "wrote ").out;
        let path = out.split_once("wrote ").unwrap().1.split([':', '\n']).next().unwrap();
        let written = fs::read_to_string(folder.path().join(path)).unwrap();
        assert!(written.contains(&format!("point = \"{place}\"")), "{written}");
        assert!(point == "new-place" || written.matches("function =").count() < 8, "{written}");
        check(folder.path(), &["run", path], 1, "INVALID: ");
    }
}

#[test]
#[ignore = "slow"]
fn a_lost_update_names_its_two_operations_and_the_line_of_the_stall() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let racing = store_in_python()
        .replace("with lock:", "if lock:")
        .replace("os.write(log,", "old = int(values.get(key, 0)); os.write(log,")
        .replace("    os.fsync(log)", "    pass")
        .replace("values[key] = value", "values[key] = str(old + int(value))")
        .replace("\"null\"", "\"0\"");
    let system = store("python3 {here}/store.py").replace("write =", "increment =");
    let folder = project(&system.replace("{value}", "{amount}"), &racing, "");
    edit(&folder, "\"register\"", "\"counter\"");
    edit(&folder, "keys = 8\nrate = \"40/s\"", "keys = 1\nrate = \"100/s\"\noperations = 200");
    edit(&folder, "[phases]", "[phases]\nstalls = \"0%\"");
    let words = [&RUN[..], &["--seed", "3"]].concat();
    let cause = cause_in(&check(folder.path(), &words, 1, "cause: A race: ").out);
    let line = 1 + racing.lines().position(|line| line.contains("os.write")).unwrap();
    let place = format!("stalled in Handler.do_GET (store.py:{line})");
    for part in [" ran during increment(", &place, "the later ones, the guarantee holds."] {
        assert!(cause.contains(part), "{part}: {cause}");
    }
}

#[test]
#[ignore = "slow"]
fn overlapping_changes_are_a_race_only_if_they_succeed_one_at_a_time() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let counter = |lock: &str, sum: &str| {
        let python = store_in_python()
            .replace("import os", "import os, time")
            .replace("with lock:", lock)
            .replace(
                "os.write(log,",
                "old = int(values.get(key, 0)); time.sleep(0.03); os.write(log,",
            )
            .replace("values[key] = value", &format!("values[key] = str({sum})"))
            .replace("\"null\"", "\"0\"");
        let system = store("python3 {here}/store.py").replace("write =", "increment =");
        let folder = project(&system.replace("{value}", "{amount}"), &python, "");
        edit(&folder, "\"register\"", "\"counter\"");
        edit(&folder, "keys = 8\nrate = \"40/s\"", "keys = 1\nrate = \"200/s\"\noperations = 30");
        folder
    };
    let racing = counter("if lock:", "old + int(value)");
    check_cause(&racing, &["Probably a race: ", "holds if the same operations run one at a time"]);
    let overwriting = counter("with lock:", "value");
    let cause =
        check_cause(&overwriting, &["also breaks if the same operations run one at a time"]);
    assert!(!cause.contains("race"), "{cause}");
}

#[test]
#[ignore = "slow"]
fn a_hang_shows_the_stuck_threads_and_names_only_the_member_that_must_crash() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let stuck = store_in_python().replace("Lock()", "Lock(); lines and lock.acquire()");
    let system = store("python3 {here}/store.py").replace("nodes = 1\n", "").replace(
        "command =",
        "[system.kinds.idle]\nnodes = 1\ncommand = 'sleep 1000'\n[system.kinds.db]\nnodes = 1\ncommand =",
    );
    let crash = fault("crash", "").replace("\"n1\"", "[\"idle\", \"db\"]");
    let promise = "[[guarantee]]\ncode = 'LIVE'\nwithin = '1s'\n";
    let folder = project(&(system + "to = 'db'\n"), &stuck, &(crash + promise));
    edit(&folder, "40/s", "10/s");
    let line = 1 + stuck.lines().position(|line| line.contains("with lock")).unwrap();
    let frame = format!("Handler.do_GET (store.py:{line})");
    let cause = check_cause(
        &folder,
        &[
            &format!("threads of db stuck in {frame}"),
            "\n1. db crashed at ",
            &format!("\n{frame}\n"),
            "It occurs only with the crash of db (",
            "also hit idle, but the anomaly does not depend on that",
        ],
    );
    assert!(!cause.contains("serve_forever"), "{cause}");
}

#[test]
#[ignore = "slow"]
fn a_write_that_a_full_disk_cut_short_is_named_with_its_file() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    // It writes each value to a file, and ignores how much of it was written.
    let careless = store_in_python().replace(
        "os.write(log, f\"\\n{key} {value} ;\".encode())",
        "open(f'{key}.{value}', 'wb', 0).write(value.encode().rjust(9000, b'0')); \
         value = Path(f'{key}.{value}').read_text().lstrip('0') or 'null'",
    );
    let folder = of_python(&careless, &fault("disk-full", "spare = 4096"));
    edit(&folder, "keys = 8", "keys = 1\noperations = 100");
    check_cause(
        &folder,
        &[
            "The full disk of n1 took only ",
            " of 9000 bytes of a write to k0.",
            "the disk-full fault",
        ],
    );
    // As in a search, a brief pause aims the disk fault at a call.
    let pause = "[[fault]]\nkind = 'failpoint'\npoint = 'known-place:0'\naction = 'pause'\ndown = '2ms'\nat = '1s'\nfor = '1s'\n";
    let aimed = fault("disk-full", "spare = 4096");
    let folder = of_python(
        &careless,
        &(aimed.replace("at = \"1500ms\"", "on = { fact = 'paused' }") + pause),
    );
    edit(&folder, "keys = 8", "keys = 1\noperations = 100");
    check_cause(&folder, &["The full disk of n1 took only ", "Triggered by disk full F1."]);
}

const IGNORES_EIO: &str = include_str!("causes/ignores_eio.py");

#[test]
#[ignore = "slow"]
fn an_ignored_error_of_a_sync_is_the_cause_of_the_loss_at_a_later_restart() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let line = 1 + IGNORES_EIO.lines().position(|line| line.contains("os.fsync")).unwrap();
    let retries = IGNORES_EIO
        .replace("import os", "import os, time")
        .replace("return", "time.sleep(0.3)\n        os.fsync(file)");
    let regardless = "n1's sync of k0 failed, but n1 acknowledged write(2) on k0 regardless.";
    let retried =
        "n1's sync of k0 failed, and n1 acknowledged write(2) on k0 after a later sync succeeded.";
    let calls = [(100, "'write'\nvalue = 1"), (600, "'write'\nvalue = 2"), (2900, "'read'")];
    let operations = String::from_iter(calls.map(|(ms, function)| {
        format!(
            "[[operation]]\nat = '{ms}ms'\nclient = 'client-1'\nkey = 'k0'\nfunction = {function}\n"
        )
    }));
    let error = fault("disk-error", "").replace("1500ms", "500ms").replace("1s", "200ms");
    for (store, summary) in [(IGNORES_EIO, regardless), (&retries, retried)] {
        let stop = fault("power-failure", "lucky = '0%'\ntorn = '0%'");
        let folder = of_python(store, &format!("{error}{stop}{operations}"));
        edit(&folder, "keys = 8\nrate = \"40/s\"", "");
        let step = format!("n1's sync of k0 failed with EIO, in sync (store.py:{line})");
        let cause = check_cause(&folder, &[summary, &step, "Triggered by disk error F1 and the "]);
        assert!(!cause.contains("timing"), "{cause}");
        assert!(log(&folder).contains("wrack: a sync of k0 failed with EIO"), "{}", log(&folder));
    }
}

/// A project whose disk fails at 500 ms, and k0 is written at 100 ms and 600 ms.
fn with_failed_sync(store: &str, rest: &str) -> TempDir {
    let error = fault("disk-error", "").replace("1500ms", "500ms").replace("1s", "200ms");
    let writes = operation(100, "'write'\nvalue = 1") + &operation(600, "'write'\nvalue = 2");
    let folder = of_python(store, &format!("{error}{writes}{rest}"));
    edit(&folder, "keys = 8\nrate = \"40/s\"", "");
    folder
}

fn operation(ms: u32, function: &str) -> String {
    format!(
        "[[operation]]\nat = '{ms}ms'\nclient = 'client-1'\nkey = 'k0'\nfunction = {function}\n"
    )
}

#[test]
#[ignore = "slow"]
fn a_cause_shows_a_sync_that_failed_before_the_lost_write_began() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    // After a failed sync, the store no longer writes to its files.
    let store = IGNORES_EIO.replace("        return", "        os.write = lambda *_: 0");
    let later = operation(1000, "'write'\nvalue = 3") + &operation(2900, "'read'");
    let folder = with_failed_sync(&store, &(later + &fault("crash", "")));
    let cause = check_cause(&folder, &["n1's sync of k0 failed with EIO"]);
    assert!(!cause.contains("timing"), "{cause}");
}

#[test]
#[ignore = "slow"]
fn a_cause_that_is_not_found_shows_the_last_failed_sync() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    // The store invents a value with or without faults, so no rule mentions the disk error.
    let store = IGNORES_EIO.replace("values.get(key)", "key == 'k0' and '77' or values.get(key)");
    let folder = with_failed_sync(&store, &operation(2900, "'read'"));
    check_cause(&folder, &["could not find the cause", "n1's sync of k0 failed with EIO"]);
}
