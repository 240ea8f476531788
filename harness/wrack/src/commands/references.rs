//! `wrack references`: tests reference designs with other clients, loads and networks than in their scenarios.
//!
//! Each scenario with a `[swarm]` draws its faults as usual, and one setting is changed: the clients, the load, or the
//! latency of links and disks. In the last one, each seed draws from all settings that scenarios have. Settings
//! that a design declares not to survive are skipped.
//!
//! A setting fails if a run shows an anomaly, or if most of its runs are inconclusive. Single runs may be: random
//! faults can leave too few operations, or too many of unknown outcome.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde_json::json;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::load::{Pace, RetryKey};
use wrack_history::setting::Delay;
use wrack_history::{Catalogue as Names, Seed, shell};
use wrack_plain_text::text::shown;
use wrack_runner::swarm::limits_exceeded;
use wrack_runner::{Case, Catalogue};
use wrack_runs::pipeline::Plan;
use wrack_runs::tally::Tally;
use wrack_scenario::{Remarks, Scenario};

use super::work::{Terms, Work, unless_interrupted};
use super::{files, limit_jobs, run};
use crate::cli::{self, Format};
use crate::exit::{Exit, Failure};
use crate::output::{self, print};

/// The name of a setting, and how it changes the scenario.
type Setting = (&'static str, fn(&mut Scenario));

const SETTINGS: &[Setting] = &[
    ("unchanged", |_| {}),
    ("short timeouts", |scenario| {
        (scenario.client.timeout_ns, scenario.client.attempts_max) = (60 * MILLISECOND, 8);
    }),
    ("late duplicates", |scenario| {
        scenario.client.late_duplicate_per_million = 100_000;
        scenario.client.late_duplicate_after_ns = 2 * SECOND;
    }),
    ("one attempt", |scenario| {
        (scenario.client.timeout_ns, scenario.client.attempts_max) = (SECOND, 1);
    }),
    ("no idempotency key", |scenario| {
        (scenario.client.timeout_ns, scenario.client.attempts_max) = (SECOND, 1);
        scenario.client.key = RetryKey::None;
    }),
    ("rate x 10", |scenario| scenario.workload.rate_per_kilosecond *= 10),
    ("one key", |scenario| scenario.workload.keys = 1),
    ("closed pace", |scenario| scenario.workload.pace = Pace::Closed),
    ("long-tailed latency", |scenario| {
        let tail = |median_ns| Delay::LogNormal { median_ns, sigma_milli: 1_200 };
        scenario.environment.peer_latency = tail(5 * MILLISECOND);
        scenario.environment.client_latency = tail(5 * MILLISECOND);
        scenario.environment.sync_latency = tail(3 * MILLISECOND);
    }),
    ("all drawn", |scenario| scenario.vary_per_million = 1_000_000),
];

/// Of fewer seeds, most may be inconclusive by chance. Such a cell runs further seeds, up to this number.
const SEEDS_MIN: u64 = 20;

fn is_vacuous(tally: &Tally) -> bool {
    let (inconclusive, _) = tally.inconclusive();
    2 * inconclusive > tally.seeds()
}

/// The scenario with a setting changed, also in the other loads that its swarm can draw. A load stays
/// unchanged if the design does not support the setting with it.
fn changed(Case { scenario, design, .. }: Case<'_>, change: fn(&mut Scenario)) -> Scenario {
    let mut changed = scenario.clone();
    change(&mut changed);
    for load in &mut changed.loads {
        let (workload, client) = (load.workload.clone(), load.client.clone());
        let mut with_load = Scenario { workload, client, ..scenario.clone() };
        with_load.parameters.0.extend(load.parameters.0.clone());
        change(&mut with_load);
        if limits_exceeded(&with_load, design.info) > 0 {
            continue;
        }
        (load.workload, load.client) = (with_load.workload, with_load.client);
    }
    changed
}

/// Runs each scenario with a swarm in each setting, and prints the number of seeds with an anomaly. For a design without
/// such a scenario, it runs the general search.
pub fn references(designs: &Catalogue, options: &cli::References) -> Result<Exit, Failure> {
    limit_jobs(options.jobs)?;
    let catalogue = designs.names();
    let mut scenarios = match &options.scenarios[..] {
        [] => files::all_scenarios(&catalogue)?,
        some => files::scenarios(some, &catalogue)?,
    };
    // An architecture is no reference design, and promises nothing under other settings.
    scenarios.retain(|scenario| scenario.architecture.is_none());
    let designs_of = |has_swarm| -> BTreeSet<_> {
        scenarios
            .iter()
            .filter(|one| one.swarm.is_some() == has_swarm)
            .map(|one| one.design.clone())
            .collect()
    };
    let searches: Vec<PathBuf> = (&designs_of(false) - &designs_of(true))
        .iter()
        .map(|design| format!("search/{design}").into())
        .collect();
    scenarios.retain(|scenario| scenario.swarm.is_some());
    if !searches.is_empty() {
        scenarios.extend(files::scenarios(&searches, &catalogue)?);
    }
    let human = options.format == Format::Human;
    if human {
        let names: Vec<_> = SETTINGS.iter().map(|(name, _)| (*name).to_owned()).collect();
        print(line("seeds with an anomaly", &names))?;
    }
    let (mut cells, mut details) = (Vec::new(), String::new());
    let mut exit = Exit::AsExpected;
    let mut work = Work::begin(Terms::default());
    'rows: for case in run::cases(designs, &scenarios, "reference")? {
        let scenario = case.scenario;
        let mut row = Vec::new();
        for (setting, change) in SETTINGS {
            let changed = changed(case, *change);
            let changed = Case { scenario: &changed, ..case };
            let is_supported = limits_exceeded(changed.scenario, case.design.info) == 0;
            let plan = Plan::new(changed, options.seeds.clone());
            let tally = if is_supported {
                work.sum_up(plan, SEEDS_MIN, is_vacuous)
            } else {
                Ok(plan.tally())
            };
            let Some(tally) = unless_interrupted(tally)? else { break 'rows };
            let is_vacuous = is_vacuous(&tally);
            let tried = tally.seeds();
            let findings = tally.anomalies();
            let (inconclusive, first_doubt) = tally.inconclusive();
            let doubt = first_doubt.map(|(seed, why)| format!("seed {seed}: {why}"));
            let command = match findings.keys().next() {
                Some(first) => {
                    let path = write(changed.scenario, setting, &catalogue, &options.out)?;
                    Some(format!("wrack run {} --seed {first}", shell::word(path.display())))
                }
                None => None,
            };
            if !findings.is_empty() || is_vacuous {
                exit = Exit::NotAsExpected;
            }
            row.push(if is_supported { findings.len().to_string() } else { "-".into() });
            if let Some(command) = &command {
                let codes = codes(&findings);
                details += &format!("\n{}, {setting}: {codes}\n  {command}\n", scenario.name);
            }
            if let Some(doubt) = &doubt {
                let (name, most) =
                    (&scenario.name, if is_vacuous { ", more than half" } else { "" });
                details += &format!(
                    "\n{name}, {setting}: inconclusive in {inconclusive} of {tried} seeds{most}\n  {doubt}\n"
                );
            }
            let anomalies =
                findings.iter().map(|(seed, codes)| json!({ "seed": seed.first, "codes": codes }));
            cells.push(json!({
                "scenario": scenario.name,
                "setting": setting,
                "made_for_it": is_supported,
                "anomalies": anomalies.collect::<Vec<_>>(),
                "inconclusive": inconclusive,
                "doubt": doubt,
                "as_expected": findings.is_empty() && !is_vacuous,
                "command": command,
            }));
        }
        if human {
            print(line(&scenario.name, &row))?;
        }
    }
    work.verify_uninterrupted().inspect_err(|_| err!("{details}"))?;
    let seeds = &options.seeds;
    print(match options.format {
        Format::Human => format!(
            "{details}\neach cell: seeds {}..{}; - means that the design does not support the setting\n",
            seeds.start, seeds.end
        ),
        Format::Json => {
            format!("{:#}\n", json!({ "seeds": [seeds.start, seeds.end], "cells": cells }))
        }
    })?;
    Ok(exit)
}

/// A row of the table, aligned with the names of the settings.
fn line(first: &str, cells: &[String]) -> String {
    let cells = SETTINGS.iter().zip(cells);
    let cells = cells.map(|((name, _), cell)| format!("  {cell:>0$}", name.len()));
    format!("{first:28}{}\n", cells.collect::<String>())
}

/// The anomalies, each with its number of seeds: `liveness violated in 3`.
fn codes(findings: &BTreeMap<&Seed, BTreeSet<&str>>) -> String {
    let mut seeds = BTreeMap::new();
    for code in findings.values().flatten() {
        *seeds.entry(code).or_insert(0) += 1;
    }
    let seeds = seeds.iter().map(|(code, count): (_, &u64)| format!("{} in {count}", shown(code)));
    seeds.collect::<Vec<_>>().join(", ")
}

/// Writes the scenario with the changed setting, and returns its path.
fn write(
    scenario: &Scenario,
    setting: &str,
    catalogue: &Names,
    out: &Path,
) -> Result<PathBuf, Failure> {
    let path = out.join(format!("{}-{}.toml", scenario.name, setting.replace(' ', "-")));
    let head = vec![format!("{} with a changed setting: {setting}.", scenario.name)];
    let remarks = Remarks { head, ..Remarks::default() };
    let text = wrack_scenario::write(scenario, catalogue, &remarks);
    output::write_scenario(&path, &text)?;
    Ok(path)
}
