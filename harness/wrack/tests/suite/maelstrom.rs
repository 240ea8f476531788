//! Programs that speak Maelstrom's protocol: the right ones are valid, and each defect is found.

#![cfg(target_os = "linux")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use crate::program::{Ran, root, run_in, wrack};

/// Runs the node of `tests/maelstrom` with these flags, and with arguments after `--`.
fn test(folder: &Path, flags: &str) -> Ran {
    let node = root().join("harness/wrack/tests/maelstrom/node.py");
    let (flags, arguments) = flags.split_once(" -- ").unwrap_or((flags, ""));
    let mut command = wrack();
    command.current_dir(folder).args(["maelstrom", "test", "--bin", "python3", "--rate", "50"]);
    command.args(["--time-limit", "3", "--concurrency", "4"]).args(flags.split_whitespace());
    Ran::of(command.arg("--").arg(node).args(arguments.split_whitespace()))
}

/// Checks the exit code, and that the first line contains this text.
#[track_caller]
fn check(flags: &str, code: i32, expected: &str) {
    let folder = tempfile::tempdir().unwrap();
    let ran = test(folder.path(), flags);
    ran.exits(code);
    let first = ran.out.lines().next().unwrap_or(&ran.err);
    assert!(first.contains(expected), "{flags}: {first}");
}

const VALID: &str = "valid: 1 seed, ";

#[test]
fn tier_ci_right_nodes_are_valid_in_all_workloads() {
    check("-w echo --node-count 2", 0, VALID);
    check("-w unique-ids --node-count 3 --nemesis pause --nemesis-interval 1", 0, VALID);
    check("-w broadcast --node-count 3", 0, VALID);
    check("-w g-set --node-count 1", 0, VALID);
    check("-w g-counter --node-count 1 -- sums", 0, VALID);
    check("-w pn-counter --node-count 1 -- sums", 0, VALID);
    check("-w kafka --node-count 1", 0, VALID);
    check("-w lin-kv --node-count 1", 0, VALID);
    check("-w txn-list-append --node-count 1", 0, VALID);
    check("-w txn-rw-register --node-count 1", 0, VALID);
}

#[test]
fn wrong_answers_are_found() {
    check("-w echo --node-count 1 -- echoes-another-text", 1, "has the text of its request");
    check("-w unique-ids --node-count 2 -- counts-alone", 1, "INVALID: Duplicate ID");
    check("-w g-counter --node-count 1 -- sums loses-an-add", 1, "INVALID: Counter too low");
    check("-w lin-kv --node-count 1 -- swaps-anyway", 1, "INVALID: Stale compare-and-set");
}

/// The final state of every node counts, not that of some of them.
#[test]
fn tier_ci_a_node_that_forgets_everything_now_and_then_is_found() {
    check("-w broadcast --node-count 3 -- forgets", 1, "INVALID: Replicas diverged");
}

#[test]
fn there_is_no_such_key_is_an_answer() {
    check("-w lin-kv --node-count 1 -- forgets-keys", 1, "INVALID: Stale read");
}

#[test]
fn a_reply_to_a_transaction_has_all_of_its_operations() {
    let expected = "`txn_ok` has as many operations as its request";
    check("-w txn-list-append --node-count 1 -- drops-an-operation", 1, expected);
}

/// Each finding quotes the line that shows it.
#[test]
fn tier_ci_violations_of_the_protocol_are_found() {
    let line = "\"each line of standard output is a message\" was false on n0 at ";
    check("-w echo --node-count 1 -- prints", 1, line);
    check("-w echo --node-count 1 -- prints", 1, ": got echo: expected value at line 1 column 1");
    check("-w echo --node-count 1 -- has-no-name", 1, "{\"src\": null, ");
    check("-w echo --node-count 1 -- knows-a-stranger", 1, "there is no n99");
    let expected = "the client sent no message with the number 1000000";
    check("-w echo --node-count 1 -- answers-nothing", 1, expected);
    check("-w echo --node-count 1 -- has-a-list-as-body", 1, "expected a map");
    check("-w echo --node-count 1 -- writes-half-a-character", 1, line);
    check("-w echo --node-count 2 -- stops", 1, "its standard error ends with: out of ideas");
}

#[test]
fn tier_ci_harmless_mistakes_are_shown_once_with_their_line() {
    let remarks = |defect: &str| {
        let folder = tempfile::tempdir().unwrap();
        let ran = test(folder.path(), &format!("-w echo --node-count 1 -- {defect}"));
        ran.exits(0);
        assert!(ran.out.starts_with(VALID), "{}", ran.out);
        ran.out.split("\n\n").find_map(|part| part.strip_prefix("protocol\n")).map(str::to_owned)
    };
    assert_eq!(remarks(""), None);
    for (defect, expected) in [
        ("answers-twice", "n0 replies to a request a second time: {"),
        ("answers-late", "n0 replies after the client has sent its next request: {"),
        ("adds-a-key", "which Maelstrom refuses: {\"colour\": \"red\""),
        ("adds-a-field", "n0 writes a field that this reply does not have"),
    ] {
        let text = remarks(defect).unwrap();
        assert!(text.contains(expected) && text.lines().count() == 1, "{text}");
    }
}

/// Programs that cannot take part, each with a reason that names the mistake.
#[test]
fn programs_that_are_no_nodes_are_explained() {
    let folder = tempfile::tempdir().unwrap();
    let check = |command: &str, code: i32, expected: &str| {
        let (program, arguments) = command.split_once(' ').unwrap_or((command, ""));
        let mut command = wrack();
        command.current_dir(folder.path()).args(["maelstrom", "test", "-w", "echo", "--bin"]);
        command.args([program, "--"]).args(Some(arguments).filter(|text| !text.is_empty()));
        Ran::of(&mut command).exits(code).eprints(expected);
    };
    let script = folder.path().join("script");
    fs::write(&script, "#!/no/such/interpreter\n").unwrap();
    fs::set_permissions(&script, fs::Permissions::from_mode(0o755)).unwrap();
    check("./script", 2, "the interpreter in its first line does not exist");
    check("no-such-program", 2, "there is no such program in `PATH`");
    check("./", 64, "this is a folder");
    check("true", 2, "n1 did not start: exit status: 0");
    // These two write without end.
    check("yes", 2, "n1 did not answer its first messages; it wrote y: expected value at line 1");
    check("cat /dev/zero", 2, "it wrote more than 64 MiB without a line break");
}

/// Polls that return nothing do not hide them.
#[test]
fn entries_that_a_log_lost_at_its_end_are_found() {
    check("-w kafka --node-count 1 -- loses-the-last-entries", 1, "Lost entry: append(");
}

#[test]
fn a_long_history_of_one_key_is_judged() {
    let flags = "-w lin-kv --node-count 1 --rate 200 --max-writes-per-key 100000 --concurrency 20";
    check(flags, 0, "valid: 1 seed, 1,6");
}

/// The clock stands still while a node works.
#[test]
fn tier_ci_a_slow_machine_does_not_change_the_verdict() {
    let folder = tempfile::tempdir().unwrap();
    let operations = |defect: &str| {
        let ran = test(folder.path(), &format!("-w g-set --node-count 1 --rate 20 -- {defect}"));
        ran.exits(0);
        ran.out.split("\nnext").next().unwrap().to_owned()
    };
    assert_eq!(operations(""), operations("is-slow"));
}

/// A node that passes each message on once loses those that a partition stops, with any seed.
#[test]
fn tier_ci_a_partition_is_never_survived_by_luck() {
    for seed in 0..3 {
        let faults = "--nemesis partition --nemesis-interval 1";
        check(
            &format!("-w broadcast --node-count 4 {faults} --seed {seed}"),
            1,
            "INVALID: Lost write",
        );
    }
    check(
        "-w lin-kv --node-count 1 --nemesis crash --nemesis-interval 1",
        1,
        "INVALID: Stale read",
    );
}

#[test]
fn a_run_that_proves_nothing_is_unknown() {
    check("-w g-set --node-count 1 --rate 0.2", 2, "unknown: ");
}

#[test]
fn a_partition_cannot_matter_to_nodes_that_send_each_other_nothing() {
    let faults = "--nemesis partition --nemesis-interval 1";
    check(&format!("-w unique-ids --node-count 2 {faults}"), 0, "valid: ");
    // A crash always matters.
    let late = "--nemesis crash --nemesis-interval 1 --rate 0.5";
    check(&format!("-w unique-ids --node-count 2 {late}"), 2, "unknown: ");
}

#[test]
fn a_broadcast_is_stable_after_the_latency_of_its_messages() {
    let folder = tempfile::tempdir().unwrap();
    let ran = test(folder.path(), "-w broadcast --node-count 2 --latency 100");
    let line = ran.out.lines().find(|line| line.starts_with("  stable after")).unwrap();
    let max: f64 = line.strip_suffix(" ms").unwrap().rsplit(' ').next().unwrap().parse().unwrap();
    assert!((70.0..=100.0).contains(&max), "{line}");
}

#[test]
fn all_messages_are_listed_as_they_arrived() {
    let folder = tempfile::tempdir().unwrap();
    test(folder.path(), "-w broadcast --node-count 2").exits(0);
    let file = "wrack-out/maelstrom/broadcast/reference/0/members/messages.jsonl";
    let text = fs::read_to_string(folder.path().join(file)).unwrap();
    let messages: Vec<serde_json::Value> =
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert!(messages.is_sorted_by_key(|message| message["ns"].as_u64()));
    let is_between = |message: &&serde_json::Value| {
        message["message"]["src"] == "n0" && message["message"]["dest"] == "n1"
    };
    assert!(messages.iter().any(|message| is_between(&message)), "{text}");
    let answers = messages.iter().filter(|one| one["message"]["body"]["type"] == "broadcast_ok");
    assert!(answers.count() > 20, "{text}");
}

/// Otherwise all clients would soon ask the node that no fault affects.
#[test]
fn a_client_stays_at_its_node_when_that_crashes() {
    let folder = tempfile::tempdir().unwrap();
    let flags = "-w echo --node-count 2 --nemesis crash --nemesis-interval 1";
    test(folder.path(), flags).exits(0);
    let file = "wrack-out/maelstrom/echo/reference/0/members/messages.jsonl";
    let text = fs::read_to_string(folder.path().join(file)).unwrap();
    let mut nodes = BTreeMap::<String, BTreeSet<String>>::new();
    for line in text.lines() {
        let line: serde_json::Value = serde_json::from_str(line).unwrap();
        let name = |key: &str| line["message"][key].as_str().unwrap().to_owned();
        if line["message"]["body"]["type"] == "echo" {
            nodes.entry(name("src")).or_default().insert(name("dest"));
        }
    }
    // Four clients and the final reader.
    assert_eq!(nodes.len(), 5, "{nodes:?}");
    assert!(nodes.values().all(|nodes| nodes.len() == 1), "{nodes:?}");
}

#[test]
fn a_node_that_depends_on_more_than_its_messages_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let random = test(folder.path(), "-w unique-ids --node-count 2 -- draws-numbers");
    random.exits(0);
    let why = "the nodes do not repeat this run: they use random numbers or the time";
    random.eprints(why).eprints(" is the first that differs");
}

/// A clock that jumps to the next message would end the run before they fire, and blame a node that repeats lost messages.
#[test]
fn tier_ci_timers_are_found_and_follow_virtual_time() {
    let history = |kind: &str, why: &str| {
        let folder = tempfile::tempdir().unwrap();
        test(folder.path(), &format!("-w echo --node-count 1 --time virtual -- {kind}"))
            .exits(0)
            .eprints(&format!("one thread at a time: n0 has a timer: {why}"));
        fs::read(folder.path().join("wrack-out/maelstrom/echo/reference/0/history.jsonl")).unwrap()
    };
    assert!(history("has-a-timer", "thread ") == history("has-a-timer", "thread "));
    history("has-a-timerfd", "a timerfd is armed");
    history("has-an-alarm", "it handles SIGALRM");
    history("replaces-a-thread", "thread ");
    // Kernels can be built without this file.
    if Path::new("/proc/self/timers").exists() {
        history("has-a-posix-timer", "it has called");
    }
}

#[test]
fn timers_of_a_runtime_are_none_of_the_program() {
    check("-w echo --node-count 1 --time virtual -- has-a-thread-of-tokio", 0, VALID);
    check("-w echo --node-count 1 --time virtual -- has-a-thread-of-older-tokio", 0, VALID);
    check("-w echo --node-count 1 --time virtual -- has-a-thread-of-java", 0, VALID);
    let folder = tempfile::tempdir().unwrap();
    let variables = "echo $GOGC $GOMEMLIMIT >&2";
    let words = ["maelstrom", "test", "-w", "echo", "--bin", "sh", "--", "-c", variables];
    run_in(folder.path(), &words).eprints("its standard error ends with: off 128MiB");
}

/// Many people call their program `node`, as the runtime of JavaScript is called.
#[test]
fn a_program_called_node_gets_its_own_arguments_only() {
    let folder = tempfile::tempdir().unwrap();
    let node = folder.path().join("node");
    fs::write(&node, "#!/bin/sh\necho \"arguments: $*.\" >&2\n").unwrap();
    fs::set_permissions(&node, fs::Permissions::from_mode(0o755)).unwrap();
    let words = ["maelstrom", "test", "-w", "echo", "--bin", "./node", "--", "one"];
    run_in(folder.path(), &words).eprints("ends with: arguments: one.");
}

#[test]
fn a_folder_does_not_hide_the_program_of_the_same_name() {
    let folder = tempfile::tempdir().unwrap();
    fs::create_dir(folder.path().join("python3")).unwrap();
    test(folder.path(), "-w echo --node-count 1").exits(0);
}

/// The command and the folder name the whole seed: without its branches, they are those of another run.
#[test]
fn a_run_whose_seed_has_branches_is_replayed_with_them() {
    let folder = tempfile::tempdir().unwrap();
    test(folder.path(), "-w echo --node-count 1").exits(0);
    let words = ["run", "wrack-out/maelstrom/echo.toml", "--seed", "0@1.5s:903", "--out", "again"];
    run_in(folder.path(), &words).exits(0);
    let result = folder.path().join("again/maelstrom/echo/reference/0@1.5s-903");
    assert!(result.join("members/n0.log").exists());
    let text = fs::read_to_string(result.join("result.json")).unwrap();
    assert!(text.contains("echo.toml --seed 0@1.5s:903\""), "{text}");
}

/// The processes whose command lines contain this word.
fn processes(word: &str) -> usize {
    let all = fs::read_dir("/proc").unwrap().flatten();
    let lines = all.filter_map(|entry| fs::read(entry.path().join("cmdline")).ok());
    lines.filter(|line| String::from_utf8_lossy(line).contains(word)).count()
}

#[test]
#[allow(clippy::disallowed_methods, reason = "time is real here")]
fn no_program_survives_the_end_of_wrack() {
    let folder = tempfile::tempdir().unwrap();
    let node = folder.path().join("stubborn.sh");
    // It ignores the end of its input, and has a child.
    let stubborn = "trap '' INT TERM HUP\nsleep 1000 &\nwhile read -r line; do :; done\nwait\n";
    fs::write(&node, stubborn).unwrap();
    let node = node.to_str().unwrap();
    let wait = |is_over: &dyn Fn(usize) -> bool| {
        let mut looks = (0..600).map(|_| {
            std::thread::sleep(Duration::from_millis(50));
            processes(node)
        });
        assert!(looks.any(is_over), "{} processes are left", processes(node));
    };
    for signal in ["-INT", "-KILL"] {
        let mut command = wrack();
        command.current_dir(folder.path()).args([
            "maelstrom",
            "test",
            "-w",
            "echo",
            "--time",
            "real",
        ]);
        command.args(["--bin", "sh", "--", node]).stdout(Stdio::null()).stderr(Stdio::null());
        let mut running = command.spawn().unwrap();
        // Wrack itself, and five nodes.
        wait(&|count| count >= 6);
        let id = running.id().to_string();
        assert!(crate::program::kill().args([signal, &id]).status().unwrap().success());
        running.wait().unwrap();
        wait(&|count| count == 0);
    }
}

/// Otherwise a node that serves again after 7 seconds would be blamed for not doing so within 10.
#[test]
fn in_real_time_clients_ask_for_as_long_as_nodes_may_recover() {
    let folder = tempfile::tempdir().unwrap();
    // This node ends the run at once.
    test(folder.path(), "-w echo --nodes n1 --time real -- knows-n0");
    let scenario = fs::read_to_string(folder.path().join("wrack-out/maelstrom/echo.toml")).unwrap();
    assert!(scenario.contains("quiet = \"10s\""), "{scenario}");
}

/// Maelstrom's `--node-count` counts from `n0`.
#[test]
fn tier_ci_nodes_that_rely_on_n0_get_it() {
    check("-w echo --node-count 2 -- knows-n0", 0, VALID);
    check("-w echo -- knows-n0", 0, VALID);
    check("-w echo --nodes n0,n1 -- knows-n0", 0, VALID);
    check("-w echo --nodes n1 -- knows-n0", 2, "n1 writes to n0, but the first node is n1");
    check("-w echo --nodes n1 --time real -- knows-n0", 2, "n1 writes to n0");
    check("-w echo --nodes n1,n3", 64, "names that count from n0 or n1");
}

#[test]
fn tier_ci_a_test_is_repeated_with_the_next_seed_until_it_fails() {
    let check = |defect: &str, code: i32, expected: &[&str]| {
        let folder = tempfile::tempdir().unwrap();
        let ran =
            test(folder.path(), &format!("-w echo --nodes n1 --seed 4 --test-count 2 -- {defect}"));
        let seeds = ran.out.lines().filter_map(|line| Some(line.split_once(" --seed ")?.1));
        assert_eq!((ran.code, &seeds.collect::<Vec<_>>()[..]), (code, expected), "{}", ran.out);
    };
    check("", 0, &["4", "5"]);
    check("prints", 1, &["4"]);
}

#[test]
fn unknown_flags_are_errors() {
    check(
        "-w echo \u{2013}-nemesis partition",
        64,
        "error: unexpected argument '\u{2013}-nemesis'",
    );
    check("-w echo --nemesis partitoin", 64, "error: invalid value 'partitoin'");
}

/// The fenced blocks of the page, each with its language.
fn blocks(page: &str) -> Vec<(&str, &str)> {
    let fenced = page.split("\n```").skip(1).step_by(2);
    fenced.map(|block| block.split_once('\n').expect("a block has a language")).collect()
}

/// Changes a file as a block of the page shows.
fn change(file: &Path, difference: &str) {
    let text = fs::read_to_string(file).unwrap();
    let side = |sign: char| -> String {
        let lines = difference.lines().filter(|line| !line.starts_with(sign));
        lines.map(|line| format!("{}\n", &line[1..])).collect()
    };
    let (before, after) = (side('+'), side('-'));
    assert!(text.contains(&before), "{before}\nis not in\n{text}");
    fs::write(file, text.replace(&before, &after)).unwrap();
}

#[test]
fn tier_all_each_step_of_the_page_works() {
    let page = fs::read_to_string(root().join("docs/start/maelstrom.md")).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name);
    let run = |command: &str| {
        let words = command.strip_prefix("wrack ").unwrap().split_whitespace();
        run_in(&folder, &Vec::from_iter(words))
    };
    let mut programs = ["echo.py", "broadcast.py"].into_iter();
    let mut commands = 0;
    for (language, block) in blocks(&page) {
        match language {
            "python" => {
                let path = file(programs.next().unwrap());
                fs::write(&path, block.to_owned() + "\n").unwrap();
                fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
            }
            "diff" => change(&file("broadcast.py"), block),
            "console" => {
                let (command, shown) = block.strip_prefix("$ ").unwrap().split_once('\n').unwrap();
                let ran = run(command);
                assert!(ran.out.starts_with(shown), "{command}\n{}{}", ran.out, ran.err);
                commands += 1;
            }
            "sh" => {
                run(block).exits(0);
                commands += 1;
            }
            _ => {
                fs::write(file("one-way.toml"), block).unwrap();
                run("wrack run ./one-way.toml").exits(0);
            }
        }
    }
    assert_eq!((programs.next(), commands), (None, 7));
}

/// A file of their own describes the programs, which replace the design of a scenario. The result contains all that is
/// needed to repeat the run.
#[test]
fn programs_replace_a_design_and_their_runs_are_repeated() {
    let folder = tempfile::tempdir().unwrap();
    let node = root().join("harness/wrack/tests/maelstrom/node.py");
    fs::copy(node, folder.path().join("node.py")).unwrap();
    let system =
        "[system]\nprotocol = \"maelstrom\"\ncommand = \"python3 {here}/node.py\"\nnodes = 3\n";
    fs::write(folder.path().join("nodes.toml"), system).unwrap();
    let scenario = "title = \"t\"\nstory = \"s\"\nhypothesis = \"h\"\n[design]\nname = \"crdt\"\n\
                    [workload]\nname = \"append-set\"\n[phases]\nfaults = \"5s\"\nquiet = \"1s\"\n";
    fs::write(folder.path().join("adds.toml"), scenario).unwrap();
    let run = |place: &Path, words: &[&str]| {
        let ran = run_in(place, words);
        ran.exits(0);
        ran
    };
    run(folder.path(), &["run", "./adds.toml", "--system", "nodes.toml"]);
    let result = folder.path().join("wrack-out/adds/reference/0");
    let again = run(&root(), &["replay", result.to_str().unwrap()]);
    assert!(again.out.starts_with("adds, seed 0: valid\n\n"), "{}", again.out);
}
