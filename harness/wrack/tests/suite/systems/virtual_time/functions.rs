//! The functions that a sweep reports, and failpoints at functions. Those of the programs here have
//! names that say whether they run.

use std::collections::BTreeMap;
use std::fs;

use serde_json::Value;
use tempfile::TempDir;

use super::super::needs::{Need, lacks};
use super::stacks::{at, beside_store, build};
use super::{RESULT, RUN, check, fault, log, project};

const IN_C: &str = include_str!("functions/store.c");
const IN_RUST: &str = "struct Log(Vec<u8>);
impl std::io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> { ran_save(); self.0.write(bytes) }
    fn flush(&mut self) -> std::io::Result<()> { Ok(()) }
}
fn ran_save() { std::thread::sleep(std::time::Duration::from_millis(50)) }
fn never_compact() {}
fn main() {
    if std::env::args().count() > 1 { never_compact() }
    loop { std::io::Write::write_all(&mut Log(Vec::new()), b\"entry\").unwrap() }
}
";

fn in_c(flags: &str, faults: &str) -> TempDir {
    let folder = beside_store("{here}/store {here}/plugin.so", ("store.c", IN_C), faults);
    let cc = format!("cc -O2 -pthread {flags} store.c");
    build(&folder, &format!("{cc} -o store -ldl && {cc} -DLIBRARY -fPIC -shared -o plugin.so"));
    folder
}

fn sweep(folder: &TempDir, options: &str, code: i32, part: &str) -> String {
    let words = ["sweep", "-v", "./faults.toml", "--system", "system.toml"].into_iter();
    let ran = check(folder.path(), &Vec::from_iter(words.chain(options.split(' '))), code, part);
    ran.out + &ran.err
}

fn read(folder: &TempDir, file: &str) -> String {
    fs::read_to_string(folder.path().join(file)).unwrap()
}

fn json(folder: &TempDir, file: &str) -> Value {
    serde_json::from_str(&read(folder, file)).unwrap()
}

/// For each function in the tracefile of the sweep `s`, the runs that entered it.
fn entered(folder: &TempDir) -> BTreeMap<String, u64> {
    let lcov = read(folder, "s/coverage.lcov");
    let pairs = lcov.lines().filter_map(|line| line.strip_prefix("FNDA:")?.split_once(','));
    pairs.map(|(runs, name)| (name.into(), runs.parse().unwrap())).collect()
}

#[track_caller]
fn check_names(folder: &TempDir, count: usize, runs: u64) {
    let entered = entered(folder);
    let is_right =
        |(name, found): (&String, &u64)| *found == if name.contains("never_") { 0 } else { runs };
    assert!(entered.len() == count && entered.iter().all(is_right), "{entered:#?}");
}

/// Replaces the faults of a project.
fn set_faults(folder: &TempDir, faults: &str) {
    let scenario = read(folder, "faults.toml");
    let rest = scenario.split("[[fault]]").next().unwrap();
    fs::write(folder.path().join("faults.toml"), format!("{rest}{faults}")).unwrap();
}

#[test]
#[ignore = "slow"]
fn a_sweep_finds_exactly_the_functions_that_ran_and_changes_no_run() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = in_c("-g", &fault("crash", ""));
    let said = sweep(&folder, "--seeds 0..1 --out s", 0, "store: runs entered 8 of 10 functions");
    for part in ["plugin.so: runs entered 2 of 3", "store.c: never_", " (interpreted"] {
        assert!(said.contains(part), "{said}");
    }
    check_names(&folder, 13, 1);
    let line = 1 + IN_C.lines().position(|it| it.contains("(never_called)")).unwrap();
    assert!(read(&folder, "s/coverage.lcov").contains(&format!("FN:{line},never_called\n")));
    assert!(read(&folder, "s/report.html").contains("never_in_library"));
    check(folder.path(), &RUN, 0, "valid");
    let hash = |file: &str| json(&folder, file)["trace_hash"].as_str().unwrap().to_owned();
    assert_eq!(hash("s/runs.jsonl"), hash(&format!("{RESULT}/result.json")));
}

#[test]
#[ignore = "slow"]
fn shards_are_merged_without_their_programs() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = in_c("-g -no-pie", "");
    sweep(&folder, "--seeds 0..2 --shard 1/2 --out a", 0, "8 of 10");
    sweep(&folder, "--seeds 0..2 --shard 2/2 --out b", 0, "8 of 10");
    fs::remove_file(folder.path().join("store")).unwrap();
    check(folder.path(), &["merge", "-v", "a", "b", "--out", "s"], 0, "never_called");
    check_names(&folder, 13, 2);
    let program = &json(&folder, "s/summary.json")["functions"]["programs"][0];
    assert_eq!((&program["entered"], &program["functions"]), (&8.into(), &10.into()));
}

#[test]
#[ignore = "slow"]
fn a_stripped_program_and_an_interpreter_are_said_to_be_unmeasured() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = beside_store("{here}/store", ("store.c", "int main() {}"), "");
    build(&folder, "cc -s -o store store.c");
    let said = sweep(&folder, "--seeds 0..1 --out s", 0, "no functions were measured");
    assert!(said.contains("store (stripped: ") && said.contains(" (interpreted: "), "{said}");
    assert!(!folder.path().join("s/coverage.lcov").exists());
}

#[test]
#[ignore = "slow"]
fn a_failpoint_acts_at_the_nth_entry_of_a_function() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = in_c("-g", "");
    let call = 1 + IN_C.lines().position(|it| it.ends_with("// call")).unwrap();
    let rounds = [
        ("crash", "crash", 1),
        ("power-failure", "power failure", 2),
        ("pause", "pause", 3),
        ("stall", "stall", 4),
    ];
    let first_rounds = rounds.map(|(action, words, nth)| {
        set_faults(
            &folder,
            &format!("{}action = \"{action}\"\nnth = {nth}\n", at("function:ran_save")),
        );
        check(folder.path(), &RUN, 0, "1 of 1 fault had an effect");
        let log = log(&folder);
        let (before, after) = log.split_once(&format!("wrack: {words} in ran_save (")).expect(&log);
        assert!(after.contains(&format!("store.c:{call})")), "{log}");
        let saved = before.matches("saved ").count();
        // A thread that continues is in the same call.
        let next = if nth < 3 { 0 } else { saved };
        assert!(after.split("saved ").nth(1).unwrap().starts_with(&format!("{next}\n")), "{log}");
        saved - nth
    });
    assert_eq!(first_rounds, [first_rounds[0]; 4]);
}

#[test]
#[ignore = "slow"]
fn a_name_without_a_function_is_refused_with_advice() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = in_c("-g", &(at("function:ran_sav") + &at("function:folded_away")));
    let line =
        1 + read(&folder, "faults.toml").lines().position(|it| it.contains("ran_sav")).unwrap();
    let said = sweep(&folder, "--seeds 0..1 --out s", 65, &format!("faults.toml:{line}:9: "));
    assert!(
        said.contains("names are:\n    ran_save\n") && said.contains("probably inlined"),
        "{said}"
    );
}

#[test]
#[ignore = "slow"]
fn cpp_has_its_own_functions_and_their_names_as_in_the_source() {
    if lacks(&[Need::Namespaces, Need::Cpp]) {
        return;
    }
    let source = ("store.cc", include_str!("functions/store.cc"));
    let folder = beside_store("{here}/store", source, &at("function:Log::ran_append()"));
    build(&folder, "c++ -g -O1 -o store store.cc");
    sweep(&folder, "--seeds 0..1 --out s", 0, "never_compact");
    check_names(&folder, 4, 1);
    set_faults(&folder, &at("function:ran_append"));
    check(folder.path(), &RUN, 65, "    store::Index::ran_append\n    store::Log::ran_append");
}

#[test]
#[ignore = "slow"]
fn rust_has_the_functions_of_its_own_crate() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = beside_store("{here}/store", ("store.rs", IN_RUST), &at("function:Log::write"));
    build(&folder, "rustc -g store.rs");
    let said = sweep(&folder, "--seeds 0..1 --out s", 0, "the crates store)");
    assert_eq!(json(&folder, "s/runs.jsonl")["faults"]["failpoint"], true, "{said}");
    check_names(&folder, 4, 1);
}

#[test]
#[ignore = "slow"]
fn a_sweep_of_etcd_names_what_it_has_not_tested() {
    if lacks(&[Need::Namespaces, Need::Etcd]) {
        return;
    }
    let folder = project("", "", &at("function:WAL.Save"));
    let sweep = "sweep -v ./faults.toml --system etcd --time virtual --seeds 0..1 --out s";
    check(folder.path(), &Vec::from_iter(sweep.split(' ')), 0, "(*EtcdServer).snapshot");
    let entered = entered(&folder);
    let runs = |end| *entered.iter().find(|(name, _)| name.ends_with(end)).expect(end).1;
    // Only the restart after the crash reads the log.
    assert_eq!(
        ["(*WAL).Save", "(*WAL).ReadAll", "(*WAL).cut", "(*store).Compact"].map(runs),
        [1, 1, 0, 0]
    );
    assert!(!entered.keys().any(|name| name.starts_with("runtime.") || name.contains("grpc.")));
}
