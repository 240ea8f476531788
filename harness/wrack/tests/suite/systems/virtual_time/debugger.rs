//! `wrack replay --gdb`, and the input of `--exec`.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use super::gate::{compiled, wrack};
use super::{Need, fault, lacks, program};
use crate::systems::patiently;

const RUN: &str = "run ./faults.toml --system system.toml --time virtual";
const REPLAY: &str = "replay wrack-out/faults/reference/0";

fn replay(folder: &Path, flags: &str) -> Child {
    let mut command = program(folder, true);
    command.args(format!("{REPLAY} {flags}").split(' '));
    patiently(|| {
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()
    })
}

/// Returns what gdb prints for these commands. The run must stay the same.
fn debug(folder: &Path, commands: &[&str]) -> String {
    let mut wrack = replay(folder, "--until 500ms --gdb n1");
    let mut lines = BufReader::new(wrack.stderr.take().unwrap()).lines().map(Result::unwrap);
    let line = lines.find(|line| line.starts_with("attach with")).unwrap();
    let commands = line.split('\'').nth(1).into_iter().chain(commands.iter().copied());
    let mut gdb = Command::new("gdb");
    gdb.args(["-nx", "-batch", "-iex", "set remotetimeout 60", "-iex", "set debug-file-directory"]);
    let gdb = gdb
        .env_remove("DEBUGINFOD_URLS")
        .args(commands.flat_map(|it| ["-ex", it]))
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&[gdb.stdout, gdb.stderr].concat()).into_owned();
    let ended = String::from_utf8(wrack.wait_with_output().unwrap().stdout).unwrap();
    assert!(ended.contains("as in the result: valid"), "{ended}{printed}");
    printed
}

#[test]
#[ignore = "slow"]
fn gdb_steps_through_a_member_and_its_restart_without_changing_the_run() {
    if lacks(&[Need::Namespaces, Need::Gdb]) {
        return;
    }
    // The supervisor has a breakpoint of its own at the same address.
    let failpoint = "[[fault]]\nkind = 'failpoint'\npoint = 'function:save'\naction = 'stall'\ndown = '20ms'\n\
                     target = 'n1'\nat = '500ms'\nfor = '800ms'\n";
    let project =
        compiled("none", &(failpoint.to_owned() + &fault("crash", "").replace("1s", "100ms")));
    wrack(project.path(), &format!("{RUN} --set phases.stalls=50%"), 0, "valid");
    let steps =
        ["info threads", "tbreak *save", "continue", "next", "next", "next", "next", "backtrace"];
    let restart = [
        "set var writes = 0",
        "break save if writes == 0",
        "continue",
        "print writes",
        "monitor time",
        "continue",
    ];
    let printed = debug(project.path(), &[&steps[..], &restart].concat());
    for part in [
        "(store, process ",
        "fsync(journal);",
        "if (!drops",
        " in serve (",
        "Cannot access memory",
        "$1 = 0",
        "exited normally",
    ] {
        assert!(printed.contains(part), "{part}: {printed}");
    }
    wrack(project.path(), &format!("{REPLAY} --gdb n2"), 64, "no member \"n2\": write n1");
    wrack(
        project.path(),
        &format!("{REPLAY} --gdb n1 --until 1550ms"),
        64,
        "n1 is down at 1.550 s",
    );
}

#[test]
#[ignore = "slow"]
fn a_shell_answers_each_line_before_it_gets_the_next() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let project = compiled("none", "");
    wrack(project.path(), RUN, 0, "valid");
    let mut shell = replay(project.path(), "--until 100ms --exec sh");
    let (mut input, output) = (shell.stdin.take().unwrap(), shell.stdout.take().unwrap());
    let mut lines = BufReader::new(output).lines();
    for (line, answer) in [("x=6; echo {n1}", "10.77.0.1"), ("sleep 1; expr $x + 1", "7")] {
        writeln!(input, "{line}").unwrap();
        assert_eq!(lines.next().unwrap().unwrap(), answer);
    }
    writeln!(input, "false").unwrap();
    drop(input);
    assert_eq!((shell.wait().unwrap().code(), lines.count()), (Some(1), 0));
}
