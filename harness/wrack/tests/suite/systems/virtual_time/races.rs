//! Stalls in memory: the page `docs/concepts/races.md`. Each program here counts to 900 in ways that are right, and in racy ones.

use std::fs;

use serde_json::Value;
use tempfile::TempDir;

use super::super::needs::{Need, lacks};
use super::stacks::{beside_store, build};
use super::{RESULT, RUN, check, log, project, store, store_in_python};

/// The name and the text of a file.
type Source = (&'static str, &'static str);

const IN_C: Source = ("counts.c", include_str!("races/counts.c"));
const IN_JAVA: Source = ("Counts.java", include_str!("races/Counts.java"));
const IN_PYTHON: Source = ("counts.py", include_str!("races/counts.py"));
const IN_RUST: Source = ("counts.rs", include_str!("races/counts.rs"));
const SWEEP: [&str; 8] =
    ["sweep", "./faults.toml", "--system", "system.toml", "--seeds", "0..1", "--out", "s"];

fn edit(folder: &TempDir, old: &str, new: &str) {
    let path = folder.path().join("faults.toml");
    fs::write(&path, fs::read_to_string(&path).unwrap().replace(old, new)).unwrap();
}

fn with_stalls(command: &str, source: Source) -> TempDir {
    let folder = beside_store(command, source, "");
    edit(&folder, "quiet = \"2s\"", "quiet = \"4s\"\nstalls = \"100%\"");
    edit(&folder, "40/s", "5/s");
    edit(&folder, "[minimum]", "[minimum]\nok_operations = 1\nreads = 0");
    folder
}

#[track_caller]
fn check_counts(folder: &TempDir) {
    check(folder.path(), &RUN, 0, "valid");
    let log = log(folder);
    let after = |mark| log.lines().find_map(|line| line.split_once(mark)).expect(&log).1.split(' ');
    assert!(after("right: ").all(|count| count == "900"), "{log}");
    assert!(after("racy: ").all(|count| count != "900"), "{log}");
}

#[track_caller]
fn check_line(folder: &TempDir, (name, text): Source) {
    let number = 1 + text.lines().position(|line| line.ends_with(" stalls")).unwrap();
    let (log, place) = (log(folder), format!("({name}:{number})"));
    assert!(log.lines().any(|line| line.contains(" memory, ") && line.contains(&place)), "{log}");
}

/// A sweep has a snapshot and the breakpoints of coverage, and the stored run has neither.
#[track_caller]
fn check_repeats(folder: &TempDir) {
    check(folder.path(), &SWEEP, 0, "");
    let hash = |file: &str| {
        let json: Value =
            serde_json::from_slice(&fs::read(folder.path().join(file)).unwrap()).unwrap();
        json["trace_hash"].as_str().unwrap().to_owned()
    };
    assert_eq!(hash("s/runs.jsonl"), hash(&format!("{RESULT}/result.json")));
}

#[test]
#[ignore = "slow"]
fn a_library_in_c_loses_only_racy_updates_also_without_symbols() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = with_stalls("{here}/counts", IN_C);
    let cc = "cc -O2 -g -pthread -fcf-protection=none counts.c";
    build(&folder, &format!("{cc} -DLIBRARY -fPIC -shared -o libcounts.so"));
    build(&folder, &format!("{cc} -o counts -L. -lcounts '-Wl,-rpath,$ORIGIN'"));
    check_counts(&folder);
    check_line(&folder, IN_C);
    check_repeats(&folder);
    build(&folder, "strip counts libcounts.so");
    check_counts(&folder);
}

#[test]
#[ignore = "slow"]
fn rust_loses_updates_between_two_locks() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = with_stalls("{here}/counts", IN_RUST);
    build(&folder, "rustc -g --edition 2021 counts.rs");
    check_counts(&folder);
    check_line(&folder, IN_RUST);
}

/// `WRACK_PYTHONS` can name further interpreters, with spaces between them.
#[test]
#[ignore = "slow"]
fn python_loses_updates_only_where_it_can_drop_the_gil() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let further = std::env::var("WRACK_PYTHONS").unwrap_or_default();
    for python in further.split_whitespace().chain(["python3"]) {
        let folder = with_stalls(&format!("{python} {{here}}/counts.py"), IN_PYTHON);
        check_counts(&folder);
        check_line(&folder, IN_PYTHON);
        check_repeats(&folder);
    }
}

/// `WRACK_JAVAS` can name further JVMs.
#[test]
#[ignore = "slow"]
fn java_loses_updates_in_interpreted_and_in_compiled_code() {
    if lacks(&[Need::Namespaces, Need::Java]) {
        return;
    }
    let further = std::env::var("WRACK_JAVAS").unwrap_or_default();
    let compiled = "-Xcomp -XX:-TieredCompilation -XX:CompileCommand=compileonly,Counts::count";
    for java in further.split_whitespace().chain(["java"]) {
        for flags in ["-XX:CompileCommand=exclude,Counts::count", compiled] {
            let folder = with_stalls(&format!("{java} {flags} -cp {{here}} Counts"), IN_JAVA);
            build(&folder, "javac -J-XX:-UsePerfData Counts.java");
            check_counts(&folder);
            if flags != compiled {
                check_line(&folder, IN_JAVA);
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn stalls_in_a_runtime_without_support_are_unknown_unless_the_file_accepts_that() {
    if lacks(&[Need::Namespaces, Need::Node]) {
        return;
    }
    let folder = with_stalls("node {here}/ticks.js", ("ticks.js", "setInterval(() => {}, 100)"));
    check(folder.path(), &SWEEP, 2, "Wrack cannot stall threads in the code that node interprets");
    let system = folder.path().join("system.toml");
    let text = fs::read_to_string(&system).unwrap();
    fs::write(system, text.replace("[system]", "[system]\naccept_untested = ['races']")).unwrap();
    let again = [&SWEEP[..], &["--replace"]].concat();
    check(folder.path(), &again, 0, "not searched for races in memory");
}

#[test]
#[ignore = "slow"]
fn the_cause_has_the_line_of_the_stall_and_a_pinned_seed_draws_none() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let racing = store_in_python()
        .replace("with lock:", "if lock:")
        .replace("    os.fsync(log)", "    pass")
        .replace("values[key] = value", "values[key] = str(int(values.get(key, 0)) + int(value))")
        .replace("\"null\"", "\"0\"");
    let system = store("python3 {here}/store.py").replace("write =", "increment =");
    let folder = project(&system.replace("{value}", "{amount}"), &racing, "");
    edit(&folder, "\"register\"", "\"counter\"");
    edit(&folder, "keys = 8\nrate = \"40/s\"", "keys = 1\nrate = \"100/s\"\noperations = 300");
    let said =
        check(folder.path(), &[&RUN[..], &["--seed", "1"]].concat(), 1, "cause: A race: ").out;
    let said = Vec::from_iter(said.split_whitespace()).join(" ");
    let line = 1 + racing.lines().position(|line| line.contains("str(int(")).unwrap();
    assert!(said.contains(&format!("stalled in Handler.do_GET (store.py:{line})")), "{said}");
    edit(&folder, "[workload]", "seed = 1\n[workload]");
    check(folder.path(), &RUN, 0, "valid");
}
