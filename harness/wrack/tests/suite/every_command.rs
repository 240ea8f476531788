//! Runs every command once, on a scenario of two simulated seconds.

use std::collections::BTreeSet;

use wrack_sim::workloads::generated::{Kind, Shape};

use crate::manual::commands::commands;
use crate::program::{BLIND, TWO_SERVICES, generated_history, run_in, write};

/// Each command with its exit code and a part of its output. Later commands read what earlier commands wrote.
const STEPS: &[(&str, i32, &str)] = &[
    ("new mine", 0, "mine.toml"),
    ("init project --wrack 0.5", 0, "project"),
    ("list designs", 0, "single-writer"),
    ("explain outbox", 0, "relay"),
    ("run two.toml --variant all", 0, "no-lost-updates violated"),
    ("sweep two.toml --seeds 0..4 --shard 1/2 --out first", 0, "first"),
    ("sweep two.toml --seeds 0..4 --shard 2/2 --out second", 0, "second"),
    ("merge first second --out merged", 0, "4 of 4"),
    ("gate two.toml --seeds 0..2", 0, "PASS"),
    ("replay wrack-out/two/blind_rmw/0", 0, "Lost update"),
    ("shrink wrack-out/two/blind_rmw/0 --max-runs 20", 0, "wrack-shrunk"),
    ("keep wrack-out/two/blind_rmw/0 --max-runs 4", 0, "scenarios/regressions"),
    ("diff wrack-out/two/reference/0 wrack-out/two/blind_rmw/0", 1, "blind_rmw"),
    ("report wrack-out/two/blind_rmw/0 --out again.html", 0, "again.html"),
    ("export openmetrics wrack-out/two/blind_rmw/0", 0, "# EOF"),
    ("check bad.jsonl --model register", 1, "INVALID"),
    ("check good.jsonl --model register --certificate proof.json", 0, "valid"),
    ("verify-certificate proof.json good.jsonl", 0, "verified"),
    ("schema", 0, "$schema"),
    ("completions bash", 0, "verify-determinism"),
    ("man run", 0, ".TH"),
    ("scoreboard optimistic-lock --seeds 0..1", 0, "blind_rmw"),
    ("references two.toml --seeds 0..1", 0, "short timeouts"),
    ("matrix two.toml --seeds 0..1", 0, "turmoil"),
    ("verify-determinism two.toml", 0, "two"),
];

/// These commands need a game day, a web client, a program or an architecture. The module of each has a quick test.
const WITH_OWN_TESTS: [&str; 4] = ["gameday", "maelstrom", "play", "review"];

#[test]
fn each_command_works_once() {
    let folder = tempfile::tempdir().unwrap();
    write(&folder, "two.toml", [TWO_SERVICES, BLIND].concat());
    let good = Shape { seed: 0, ..Shape::plain(Kind::Register, 50) };
    write(&folder, "good.jsonl", generated_history(good));
    write(&folder, "bad.jsonl", generated_history(Shape { mutated: true, ..good }));
    for (command, code, output) in STEPS {
        run_in(&folder, &Vec::from_iter(command.split(' '))).exits(*code).says(output);
    }
}

#[test]
fn no_command_is_missing() {
    let in_steps = STEPS.iter().filter_map(|(command, ..)| command.split(' ').next());
    let tested: BTreeSet<_> = in_steps.chain(WITH_OWN_TESTS).map(String::from).collect();
    assert_eq!(tested, BTreeSet::from_iter(commands()));
}
