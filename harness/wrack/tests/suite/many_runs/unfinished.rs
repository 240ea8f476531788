//! The law: a sweep that was cut short never passes, even if it planned no number of runs and only some of its files arrive.
#![cfg(unix)]

use std::fs;
use std::path::Path;
use std::process::Stdio;
use std::thread::sleep;
use std::time::Duration;

use crate::program::{Ran, TWO_SERVICES, kill, run_in, wrack, write};

const SWEEP: &str = "sweep short.toml --jobs 1";
const UNFINISHED: &str = "did not finish";

fn run(folder: &Path, line: &str) -> Ran {
    run_in(folder, &Vec::from_iter(line.split(' ')))
}

/// Starts a sweep of a minute, and sends it a signal once it has stored a run.
#[expect(clippy::disallowed_methods, reason = "it waits for another process")]
fn cut_short(folder: &Path, shard: &str, out: &str, signal: &str) {
    let line = format!("{SWEEP} --time-limit 1m --shard {shard} --out {out}");
    let mut command = wrack();
    command.args(line.split(' ')).current_dir(folder).stdout(Stdio::null()).stderr(Stdio::null());
    let mut sweep = command.spawn().unwrap();
    let runs = folder.join(out).join("runs.jsonl");
    for _ in 0..6_000 {
        if fs::read(&runs).is_ok_and(|bytes| bytes.contains(&b'\n')) {
            break;
        }
        sleep(Duration::from_millis(10));
    }
    Ran::of(kill().args([signal, &sweep.id().to_string()])).exits(0);
    assert!(!sweep.wait().unwrap().success());
}

/// Copies only the two files without which a folder is no sweep.
fn transport(folder: &Path, from: &str, to: &str) {
    for name in ["sweep.json", "runs.jsonl"] {
        write(folder, &format!("{to}/{name}"), fs::read(folder.join(from).join(name)).unwrap());
    }
}

#[test]
#[ignore = "slow"]
fn a_shard_that_was_killed_or_interrupted_is_unknown_until_it_has_finished() {
    for signal in ["-KILL", "-TERM"] {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        write(folder, "short.toml", TWO_SERVICES);
        run(folder, &format!("{SWEEP} --time-limit 1ms --shard 1/2 --out first"));
        cut_short(folder, "2/2", "second", signal);
        transport(folder, "first", "1");
        transport(folder, "second", "2");
        for line in
            ["merge 1 2 --out merged", "gate 1 2", "gate merged", "merge merged --out again"]
        {
            run(folder, line).exits(2).prints(&format!("shard 2/2 {UNFINISHED}"));
        }
        run(folder, &format!("{SWEEP} --time-limit 1ms --shard 2/2 --out second --resume"));
        transport(folder, "second", "2");
        run(folder, "merge 1 2 --out whole").exits(0);
        run(folder, "merge merged 2 --out completed").exits(0);
    }
}

#[test]
#[ignore = "slow"]
fn a_whole_sweep_is_unknown_if_it_was_killed_or_has_lost_runs() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    write(folder, "short.toml", TWO_SERVICES);
    cut_short(folder, "1/1", "swept", "-KILL");
    run(folder, "gate swept").exits(2).prints(&format!("the sweep {UNFINISHED}"));
    run(folder, &format!("{SWEEP} --time-limit 1ms --shard 1/1 --out swept --resume"));
    run(folder, "gate swept").exits(0);
    let runs = fs::read_to_string(folder.join("swept/runs.jsonl")).unwrap();
    write(folder, "swept/runs.jsonl", runs.trim_end());
    run(folder, "gate swept").exits(2);
}
