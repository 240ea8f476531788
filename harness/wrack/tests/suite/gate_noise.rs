//! How often the gate fails by chance, and how often it finds a latency that is a fifth worse.
//!
//! Each seed runs once, and comparisons draw their seeds from these runs. `WRACK_NOISE` names built-in scenarios to measure.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use wrack_history::gate::Measured;
use wrack_runs::gate::{Baseline, Known, Observed, decide};
use wrack_scenario::{Date, Policy, metric_of};

use crate::program::{run_in, short_scenario};

const SEEDS: usize = 60;

struct Runs {
    has_swarm: bool,
    by_seed: Vec<BTreeMap<String, Measured>>,
}

/// The figures of each seed, from the baseline that the gate writes.
fn measure(scenario: &str) -> Runs {
    let (folder, seeds) = (tempfile::tempdir().unwrap(), format!("0..{SEEDS}"));
    run_in(
        &folder,
        &["gate", scenario, "--seeds", &seeds, "--jobs", "1", "--write-baseline", "b.json"],
    )
    .exits(0);
    let baseline = wrack_store::baseline::read(
        &std::fs::read_to_string(folder.path().join("b.json")).unwrap(),
    )
    .unwrap();
    let group = baseline.groups.iter().find(|group| group.variant == "reference").unwrap();
    let of_seed = |seed: usize| {
        let figure = |(name, all): (&String, &Measured)| {
            let is_of_all_seeds =
                wrack_runs::gate::METRICS.iter().any(|metric| metric.name == metric_of(name));
            let events = if is_of_all_seeds { all.events / SEEDS as u64 } else { all.events };
            Some((name.clone(), Measured { number: group.by_seed[name][seed]?, events, ..*all }))
        };
        group.metrics.iter().filter_map(figure).collect()
    };
    Runs { has_swarm: scenario.contains("swarm"), by_seed: (0..SEEDS).map(of_seed).collect() }
}

fn is_of_calls(name: &str) -> bool {
    ["call-errors", "call-latency", "degraded-answers"].contains(&metric_of(name))
}

/// The groups with these seeds, and with their latencies at this percentage.
fn groups(all: &[Runs], seeds: &[usize], percent: u64) -> Vec<Observed> {
    let group = |(index, runs): (usize, &Runs)| {
        let mut by_seed = Vec::from_iter(seeds.iter().map(|seed| runs.by_seed[*seed].clone()));
        // Only one of several groups becomes slower.
        for (name, figure) in by_seed.iter_mut().flatten().filter(|_| index == seeds[0] % all.len())
        {
            if name.starts_with("latency") || name.starts_with("service-time") {
                figure.number = figure.number * percent / 100;
            }
        }
        let scenario = index.to_string();
        let traces = format!("{seeds:?}");
        // As in a real gate, a group has every metric that any of its seeds has, and its calls are pooled.
        let mut metrics: BTreeMap<_, _> = by_seed.iter().rev().flat_map(BTreeMap::clone).collect();
        for (name, pooled) in metrics.iter_mut().filter(|(name, _)| is_of_calls(name)) {
            let all =
                Vec::from_iter(by_seed.iter().filter_map(|seed| Some(seed.get(name)?.number)));
            pooled.number = all.iter().sum::<u64>() / all.len() as u64;
        }
        Observed {
            scenario,
            seeds: seeds.len() as u64,
            twice: 1,
            has_swarm: runs.has_swarm,
            has_faults: true,
            metrics,
            by_seed,
            traces,
            ..Observed::default()
        }
    };
    all.iter().enumerate().map(group).collect()
}

/// How many of 100 gates fail, each with `count` seeds against a baseline of as many others.
fn failures(all: &[Runs], count: usize, percent: u64) -> usize {
    let (policy, today) = (&Policy::default(), Date { year: 2027, month: 1, day: 1 });
    let known = Known { policy, baseline: None, seeds: (0, count as u64), today, revision: 1 };
    let fails = |comparison: &u32| {
        let mut seeds = Vec::from_iter(0..SEEDS);
        seeds.sort_by_cached_key(|seed| {
            BuildHasherDefault::<DefaultHasher>::new().hash_one((comparison, seed))
        });
        let baseline = Baseline::after(&known, &groups(all, &seeds[..count], 100));
        let known =
            Known { baseline: Some(&baseline), seeds: (count as u64, 2 * count as u64), ..known };
        !decide(&known, &groups(all, &seeds[count..2 * count], percent)).level.passes()
    };
    (0..100).filter(fails).count()
}

/// Prints both rates for 3, 5 and 20 seeds, and returns whether they are as promised.
fn rates(name: &str, all: &[Runs]) -> bool {
    let [by_chance, slower] =
        [100, 120].map(|percent| [3, 5, 20].map(|count| failures(all, count, percent)));
    println!("{name}: by chance {by_chance:?}, a fifth slower {slower:?}");
    // The latencies that a swarm draws differ by more than a fifth.
    let finds = all.iter().any(|runs| runs.has_swarm) || slower.iter().all(|count| *count >= 95);
    finds && by_chance.iter().all(|count| *count <= 5)
}

#[test]
#[ignore = "slow"]
#[expect(clippy::disallowed_methods, reason = "the variable selects scenarios; no run reads it")]
fn other_seeds_seldom_fail_and_a_latency_that_is_a_fifth_worse_does() {
    let folder = tempfile::tempdir().unwrap();
    let edits = [("\"3s\"", "\"5s\""), ("for = \"1s\"", "for = \"500ms\"")];
    let short = short_scenario(folder.path(), "short", &edits).display().to_string();
    let names = std::env::var("WRACK_NOISE").unwrap_or(short);
    let all = Vec::from_iter(names.split(',').map(measure));
    let kept =
        Vec::from_iter(names.split(',').zip(all.chunks(1)).map(|(name, one)| rates(name, one)));
    assert!((all.len() == 1 || rates("in one gate", &all)) && !kept.contains(&false));
}
