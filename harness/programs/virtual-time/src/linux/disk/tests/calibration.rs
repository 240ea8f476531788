//! Verifies that the default model can draw the states that real file systems have left.
//!
//! `tools/benchmarks/virtual/calibrate.py` measures them, and names its file in `WRACK_DISK_STATES`.
//! `measured.txt` has some of its lines.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::{env, fs};

use super::{ANYTHING, Bench, Copy, Linux, Step, WHOLE};

const SEEDS_MAX: u64 = 100_000;

/// Each name, with its bytes unless it is a folder.
type State = BTreeMap<PathBuf, Option<Vec<u8>>>;

/// Reads `b=201x10,0x5 d`.
fn state(text: &str) -> State {
    let run = |(byte, count): (&str, &str)| vec![byte.parse().unwrap(); count.parse().unwrap()];
    let bytes = |runs: &str| {
        Vec::from_iter(runs.split(',').filter_map(|it| it.split_once('x')).map(run)).concat()
    };
    let entry = |word: &str| match word.split_once('=') {
        Some((name, runs)) => (name.into(), Some(bytes(runs))),
        None => (word.into(), None),
    };
    text.split(' ').map(entry).collect()
}

fn steps(text: &'static str) -> Vec<Step> {
    let words = Vec::from_iter(text.split(' '));
    let number = |place: usize| words[place].parse::<u64>().unwrap();
    vec![match words[..] {
        ["commit" | "writeback" | "submit" | "interrupt", ..] => return Vec::new(),
        ["dsync", name, ..] => {
            let (start, length) = (number(2), number(3));
            return vec![
                Step::Write(name, Some(start), length),
                Step::SyncData(name, start..start + length),
            ];
        }
        ["create", name] => Step::Create(name),
        ["mkdir", name] => Step::MakeFolder(name),
        ["link", old, new] => Step::Link(old, new),
        ["rename", old, new] => Step::Rename(old, new),
        ["unlink", name] => Step::Remove(name),
        ["append", name, _] => Step::Write(name, None, number(2)),
        ["write", name, ..] => Step::Write(name, Some(number(2)), number(3)),
        ["store", name, _] => Step::Store(name, number(2)),
        ["truncate", name, _] => Step::Resize(name, number(2)),
        ["allocate", name, _] => Step::Allocate(name, number(2)),
        ["punch", name, ..] => Step::Punch(name, number(2), number(3)),
        ["fsync", name] => Step::Sync(name),
        ["fdatasync" | "msync", name] => Step::SyncData(name, WHOLE),
        _ => panic!("unknown step: {text}"),
    }]
}

fn draw(pattern: &[Vec<Step>], seed: u64) -> State {
    let mut bench = Bench { step_ns: 0, ..Bench::new(Linux, seed) };
    fs::write(bench.path("z"), [0; 4_096]).unwrap();
    for steps in pattern {
        steps.iter().for_each(|step| _ = bench.try_step(step));
        bench.copies.push(Copy::default());
    }
    let left = bench.cut_power(ANYTHING);
    left.names.keys().map(|name| (name.clone(), left.bytes(name).cloned())).collect()
}

#[test]
fn linux_can_draw_what_ext4_and_xfs_have_left() {
    let text: &str = match env::var_os("WRACK_DISK_STATES") {
        Some(path) => fs::read_to_string(path).unwrap().leak(),
        None => include_str!("measured.txt"),
    };
    let cases = BTreeSet::from_iter(text.lines().map(|line| line.split_once(" | ").unwrap().1));
    let mut draws = Vec::new();
    for case in &cases {
        let (pattern, left) = case.split_once(" | ").unwrap();
        let (pattern, left) = (Vec::from_iter(pattern.split("; ").map(steps)), state(left));
        match (1..=SEEDS_MAX).find(|seed| draw(&pattern, *seed) == left) {
            Some(count) => draws.push(count),
            None => println!("never drawn: {case}"),
        }
    }
    draws.sort_unstable();
    let (count, median, most) = (draws.len(), draws[draws.len() / 2], draws[draws.len() - 1]);
    println!("{count} of {} states drawn; seeds needed: median {median}, most {most}", cases.len());
    assert_eq!(count, cases.len());
}
