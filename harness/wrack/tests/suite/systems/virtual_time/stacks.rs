//! Stacks and places, compared with what the sources or the programs themselves say.

mod hangs;

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

use super::super::needs::{Need, lacks};
use super::{RESULT, RUN, check, fault, log, project, store, store_in_python};

const IN_C: &str = include_str!("stacks/saves.c");

/// A member that runs a command beside a store which never syncs, with a file of that command.
pub(super) fn beside_store(command: &str, (name, source): (&str, &str), faults: &str) -> TempDir {
    let system = store(&format!("sh -c '{command} & exec python3 {{here}}/store.py'"));
    let folder = project(&system, &store_in_python().replace("os.fsync(log)", "pass"), faults);
    fs::write(folder.path().join(name), source).unwrap();
    folder
}

pub(super) fn at(point: &str) -> String {
    fault("failpoint", &format!("point = \"{point}\""))
}

pub(super) fn build(folder: &TempDir, command: &str) {
    assert!(
        Command::new("sh").current_dir(folder).args(["-c", command]).status().unwrap().success()
    );
}

/// The id of each place of the stored run, and its act with its words.
fn places(folder: &TempDir) -> Vec<(String, String)> {
    let result = fs::read(folder.path().join(RESULT).join("result.json")).unwrap();
    let result: Value = serde_json::from_slice(&result).unwrap();
    let facts = result["facts"].as_array().unwrap().iter().map(|record| &record["fact"]["custom"]);
    let place = |fact: &Value| {
        let [act, words] = [1, 3].map(|field| fact["value"][field].as_str().unwrap());
        (format!("{:08x}", fact["value"][0].as_u64().unwrap()), format!("{act} {words}"))
    };
    facts.filter(|fact| fact["name"] == "wrack.place").map(place).collect()
}

fn places_with(folder: &TempDir, part: &str) -> BTreeSet<(String, String)> {
    places(folder).into_iter().filter(|(_, words)| words.contains(part)).collect()
}

/// Runs a program that prints its own stack at each sync, and lets it crash after one.
fn check_against_itself(folder: &TempDir, frames: usize) {
    check(folder.path(), &RUN, 0, "1 of 1 fault had an effect");
    let log = log(folder);
    let after = |mark| log.lines().filter_map(move |line| Some(line.split_once(mark)?.1));
    let (seen, told) = (BTreeSet::from_iter(after("seen: ")), Vec::from_iter(after("wrack:     ")));
    assert!(seen.len() >= frames, "{log}");
    assert!(seen.iter().all(|frame| told.iter().any(|line| line.ends_with(frame))), "{log}");
    assert_eq!(places_with(folder, "sync in ").len(), 1, "{:?}", places(folder));
}

#[test]
#[ignore = "slow"]
fn places_in_c_have_their_lines_and_a_failpoint_crashes_at_one() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let line = |mark| 1 + IN_C.lines().position(|it| it.ends_with(&format!("// {mark}"))).unwrap();
    let folder = beside_store("{here}/saves", ("saves.c", IN_C), &at("synced"));
    build(&folder, "cc -O2 -g -fomit-frame-pointer -o saves saves.c");
    check(folder.path(), &RUN, 0, "valid");
    let found = places_with(&folder, "saves.c");
    let expected = [
        format!("rename in save (saves.c:{}), called from descend, from main", line("rename")),
        format!("sync in flush (saves.c:{}), called from save, from descend", line("flush")),
        format!("write in save (saves.c:{}), called from descend, from main", line("write")),
    ];
    let mut words = Vec::from_iter(found.iter().map(|(_, words)| words.clone()));
    words.sort();
    assert_eq!(words, expected, "recursion and messages add no place");

    let (id, _) = found.iter().find(|(_, words)| *words == expected[0]).unwrap();
    let scenario = fs::read_to_string(folder.path().join("faults.toml")).unwrap();
    fs::write(
        folder.path().join("faults.toml"),
        scenario.replace("synced", &format!("place:{id}")),
    )
    .unwrap();
    check(folder.path(), &RUN, 0, "1 of 1 fault had an effect");
    let heading = format!("crash {} (place:{id})", expected[0].trim_start_matches("rename "));
    let page = fs::read_to_string(folder.path().join(RESULT).join("report.html")).unwrap();
    for text in [log(&folder), page] {
        let has_main = text.contains(&format!("saves.c:{})", line("main")));
        assert!(text.contains(&heading) && has_main, "{heading}\n{}", log(&folder));
    }
    assert_eq!(places_with(&folder, "saves.c"), found, "the ids are those of the first run");
    let sweep = [
        "sweep",
        "-v",
        "./faults.toml",
        "--system",
        "system.toml",
        "--seeds",
        "1..3",
        "--out",
        "s",
    ];
    check(folder.path(), &sweep, 0, "faults hit members at 1 (crash at 1)");
    let page = fs::read_to_string(folder.path().join("s/report.html")).unwrap();
    assert!(page.contains(&format!("place:{id} (2 runs, 2 crashes): {}", expected[0])));
}

#[test]
#[ignore = "slow"]
fn a_program_without_symbols_is_said_to_lack_them() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = beside_store("{here}/saves", ("saves.c", IN_C), &at("synced"));
    build(&folder, "cc -O2 -s -o saves saves.c");
    check(folder.path(), &RUN, 0, "saves lacks symbols");
    assert!(log(&folder).contains("wrack: crash in saves+0x"), "{}", log(&folder));
    assert_eq!(places_with(&folder, "(no symbol)").len(), 3);
}

#[test]
#[ignore = "slow"]
fn a_program_that_was_started_through_a_link_has_the_name_of_the_link() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = beside_store("{here}/saves", ("saves.c", IN_C), &at("synced"));
    build(&folder, "cc -O2 -s -o checker saves.c && ln -s checker saves");
    check(folder.path(), &RUN, 0, "saves lacks symbols");
    let log = log(&folder);
    assert!(log.contains("wrack: crash in saves+0x") && !log.contains("checker"), "{log}");
}

#[test]
#[ignore = "slow"]
fn the_library_of_rust_is_skipped_and_an_idle_member_names_its_last_place() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let source = "fn flush(file: &std::fs::File) {\n    file.sync_all().unwrap();\n}\nfn main() {\n    \
                  let file = std::fs::File::create(\"journal\").unwrap();\n    loop {\n        \
                  flush(&file);\n        std::thread::sleep(std::time::Duration::from_millis(3));\n    }\n}\n";
    let faults =
        at("synced") + &fault("pause", "").replace("1500ms", "500ms").replace("1s", "100ms");
    let folder = beside_store("{here}/saves", ("saves.rs", source), &faults);
    build(&folder, "rustc -g saves.rs");
    check(folder.path(), &RUN, 0, "valid");
    let (log, words) =
        (log(&folder), "in saves::flush (saves.rs:2), called from saves::main (place:");
    assert!(log.contains(&format!("wrack: crash {words}")), "{log}");
    let pause = log.lines().find(|line| line.contains("wrack: pause ")).unwrap();
    assert!(pause.contains(" after its last ") || pause.contains(words), "{pause}");
}

/// `WRACK_PYTHONS` can name further interpreters, with spaces between them.
#[test]
#[ignore = "slow"]
fn the_frames_of_python_are_those_of_its_own_traceback() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let further = std::env::var("WRACK_PYTHONS").unwrap_or_default();
    for python in ["python3"].into_iter().chain(further.split_whitespace()) {
        let command = format!("{python} -X utf8 {{here}}/saves.py");
        let folder =
            beside_store(&command, ("saves.py", include_str!("stacks/saves.py")), &at("synced"));
        check_against_itself(&folder, 6);
        assert!(
            log(&folder).contains("flüsh (saves.py:16), called from rounds, from work"),
            "{python}"
        );
    }
}

/// `WRACK_JAVAS` can name further JVMs.
#[test]
#[ignore = "slow"]
fn the_frames_of_java_are_those_of_its_own_trace_and_compiling_adds_no_place() {
    if lacks(&[Need::Namespaces, Need::Java]) {
        return;
    }
    let further = std::env::var("WRACK_JAVAS").unwrap_or_default();
    for java in ["java"].into_iter().chain(further.split_whitespace()) {
        let command = format!("{java} -Xbatch -cp {{here}} Saves");
        let folder = beside_store(
            &command,
            ("Saves.java", include_str!("stacks/Saves.java")),
            &at("synced"),
        );
        build(&folder, "javac -J-XX:-UsePerfData Saves.java");
        check_against_itself(&folder, 3);
    }
}

#[test]
#[ignore = "slow"]
fn node_names_its_functions_with_flags_and_the_files_of_its_pool_without() {
    if lacks(&[Need::Namespaces, Need::Node]) {
        return;
    }
    let flags = "--perf-basic-prof --interpreted-frames-native-stack --no-turbo-inlining";
    for (given, said, sync) in [
        (flags, "valid", "sync in flush (saves.js:7), called from round"),
        ("", "start node with --perf-basic-prof", "sync in the sync of journal"),
    ] {
        let source = ("saves.js", include_str!("stacks/saves.js"));
        let folder =
            beside_store(&format!("node {given} {{here}}/saves.js"), source, &at("synced"));
        check(folder.path(), &RUN, 0, said);
        for words in [sync, "write in the write of part.*.tmp"] {
            assert_eq!(places_with(&folder, words).len(), 1, "{:?}", places(&folder));
        }
        assert!(places_with(&folder, "isolate-").is_empty(), "{:?}", places(&folder));
    }
}

#[test]
#[ignore = "slow"]
fn a_bytecode_cache_has_no_call_sites_but_a_write_ahead_log_has() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let source = "import py_compile, time
def cache(): py_compile.compile(__file__, '__pycache__/saves.pyc')
def append(): open('000003.log', 'ab', 0).write(b'put')
while True: cache(); append(); time.sleep(0.5)";
    let command = "python3 -S {here}/saves.py";
    let folder = beside_store(command, ("saves.py", source), &at("synced"));
    fs::write(folder.path().join("store.py"), store_in_python()).unwrap();
    check(folder.path(), &RUN, 0, "valid");
    let counts = ["in cache", "write in append"].map(|part| places_with(&folder, part).len());
    assert_eq!(counts, [0, 1], "{:?}", places(&folder));
}

#[test]
#[ignore = "slow"]
fn stripped_go_has_functions_and_lines_and_all_members_have_the_same_places() {
    if lacks(&[Need::Namespaces, Need::Etcd]) {
        return;
    }
    let folder = project("", "", &at("synced"));
    let run = ["run", "./faults.toml", "--system", "etcd", "--time", "virtual"];
    check(folder.path(), &run, 0, "1 of 1 fault had an effect");
    let of_saves = places_with(&folder, "sync in wal.(*WAL).sync (wal.go:");
    assert!((1..=2).contains(&of_saves.len()), "{:?}", places(&folder));
    assert!(places(&folder).len() < 80, "{:?}", places(&folder));
    assert!(log(&folder).contains("wrack:     runtime.goexit ("), "{}", log(&folder));
}
