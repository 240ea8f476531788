//! Programs that speak Maelstrom's protocol: the right ones are valid, and each defect is found.

#![cfg(target_os = "linux")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use crate::program::{Ran, root, run_in, wrack};

wrack_cases::tests!("maelstrom.cases");

/// Runs the node of `tests/maelstrom` with these flags, and with arguments after `--`.
fn test(folder: &Path, flags: &str) -> Ran {
    let node = root().join("harness/wrack/tests/maelstrom/node.py");
    let (flags, arguments) = flags.split_once(" -- ").unwrap_or((flags, ""));
    let mut command = wrack();
    command.current_dir(folder).args(["maelstrom", "test", "--bin", "python3", "--rate", "50"]);
    command.args(["--time-limit", "3", "--concurrency", "4"]).args(flags.split_whitespace());
    Ran::of(command.arg("--").arg(node).args(arguments.split_whitespace()))
}

const VALID: &str = "valid: 1 seed, ";

#[test]
#[ignore = "slow"]
fn harmless_mistakes_are_shown_once_with_their_line() {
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
#[ignore = "slow"]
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

/// The clock stands still while a node works.
#[test]
#[ignore = "slow"]
fn a_slow_machine_does_not_change_the_verdict() {
    let folder = tempfile::tempdir().unwrap();
    let operations = |defect: &str| {
        let ran = test(folder.path(), &format!("-w g-set --node-count 1 --rate 20 -- {defect}"));
        ran.exits(0);
        ran.out.split("\nnext").next().unwrap().to_owned()
    };
    assert_eq!(operations(""), operations("is-slow"));
}

#[test]
#[ignore = "slow"]
fn a_broadcast_is_stable_after_the_latency_of_its_messages() {
    let folder = tempfile::tempdir().unwrap();
    let ran = test(folder.path(), "-w broadcast --node-count 2 --latency 100");
    let line = ran.out.lines().find(|line| line.starts_with("  stable after")).unwrap();
    let max: f64 = line.strip_suffix(" ms").unwrap().rsplit(' ').next().unwrap().parse().unwrap();
    assert!((70.0..=100.0).contains(&max), "{line}");
}

#[test]
#[ignore = "slow"]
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
#[ignore = "slow"]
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

/// A clock that jumps to the next message would end the run before they fire, and blame a node that repeats lost messages.
#[test]
#[ignore = "slow"]
fn timers_are_found_and_follow_virtual_time() {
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

/// Many people call their program `node`, as the runtime of JavaScript is called.
#[test]
#[ignore = "slow"]
fn a_program_called_node_gets_its_own_arguments_only() {
    let folder = tempfile::tempdir().unwrap();
    let node = folder.path().join("node");
    fs::write(&node, "#!/bin/sh\necho \"arguments: $*.\" >&2\n").unwrap();
    fs::set_permissions(&node, fs::Permissions::from_mode(0o755)).unwrap();
    let words = ["maelstrom", "test", "-w", "echo", "--bin", "./node", "--", "one"];
    run_in(folder.path(), &words).eprints("ends with: arguments: one.");
}

/// The processes whose command lines contain this word.
fn processes(word: &str) -> usize {
    let all = fs::read_dir("/proc").unwrap().flatten();
    let lines = all.filter_map(|entry| fs::read(entry.path().join("cmdline")).ok());
    lines.filter(|line| String::from_utf8_lossy(line).contains(word)).count()
}

#[test]
#[ignore = "slow"]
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

#[test]
#[ignore = "slow"]
fn a_test_is_repeated_with_the_next_seed_until_it_fails() {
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
#[ignore = "slow"]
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
