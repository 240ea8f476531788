//! `wrack run --rehearse`: the smoke test of a system, and what a search of it would try and cost.

use std::path::Path;
use std::time::Duration;

use wrack_history::{FaultKind, ScenarioKind, Verdict};
use wrack_plain_text::text::counted;
use wrack_runner::{Case, Purpose};
use wrack_runs::pipeline::Plan;
use wrack_scenario::System;
use wrack_store::sweep::SweptSystem;

use crate::commands::causes::with_logs_in;
use crate::commands::system::smoke_test;
use crate::commands::work::{self, SharedCase, TIME_LIMIT_IF_COSTLY, Terms, Work};
use crate::exit::Failure;
use crate::output::print;

/// The third seed is the first outage, which costs more than the others. No further seed starts after the time limit.
const SAMPLE_SEEDS: u64 = 3;
const SAMPLE_TIME: Duration = Duration::from_secs(20);
const DISK_FAULTS: [FaultKind; 4] =
    [FaultKind::BitRot, FaultKind::DiskError, FaultKind::DiskFull, FaultKind::DiskLoss];

pub fn rehearse(case: Case<'_>, seed: u64) -> Result<(), Failure> {
    print(work::wait_for(SharedCase::of(case).task(move |case| smoke_test(case, seed)))??)?;
    let scenario = case.scenario;
    let system = scenario.system().filter(|system| system.starts_members());
    let Some((system, swept)) = system.zip(SweptSystem::of(scenario)) else { return Ok(()) };
    if scenario.kind != ScenarioKind::Search {
        return Ok(());
    }
    print("search\n")?;
    let narrowed = swept.limits.map(|limits| format!("what `[system.search]` excludes: {limits}"));
    for line in left_out(system).into_iter().chain(narrowed) {
        print(format!("  {:<10}{line}\n", "left out"))?;
    }
    let cost = if system.is_supervised {
        cost(case, swept.round)?
    } else {
        "add --time virtual to measure how many seeds a search can run".into()
    };
    print(format!("  {:<10}{cost}\n", "cost"))
}

/// What the search does not try, each with the key that turns it on.
fn left_out(system: &System) -> Vec<String> {
    let disk_faults = DISK_FAULTS.iter().map(|kind| kind.name());
    let disk_faults = Vec::from_iter(disk_faults.filter(|kind| !system.tolerates(kind)));
    let disk_line = format!("{}: list them in a service's `tolerates`", disk_faults.join(", "));
    let kinds = || system.kinds.iter();
    let has_cluster = kinds().any(|kind| kind.members.len() > 1);
    let lines = [
        (!disk_faults.is_empty(), disk_line.as_str()),
        (kinds().all(|kind| kind.upgrade.is_none()), "upgrades: give a service `upgrade`"),
        (
            has_cluster && !system.tells_leader(),
            "faults aimed at the leader: add `[system.leader]`",
        ),
        (
            has_cluster && kinds().all(|kind| kind.operator_commands().next().is_none()),
            "membership changes: give a service `join` or `leave`",
        ),
        (
            system.has_only_tests(),
            "concurrent requests and consistency checks: add `[system.client]`",
        ),
        (
            system.has_only_tests() && !system.has_tests_as_only_peer(),
            "resets of the tests' own connections: to test a client's retries, run that client as a service",
        ),
    ];
    lines.into_iter().filter(|(applies, _)| *applies).map(|(_, line)| line.into()).collect()
}

/// Runs the first seeds, and extrapolates from their CPU time. `round` is the number of seeds that try every theme.
fn cost(case: Case<'_>, round: u64) -> Result<String, Failure> {
    let scenario = &with_logs_in(Path::new(""), case.scenario);
    let plan = Plan::new(Case { scenario, ..case }, 0..SAMPLE_SEEDS);
    let plan = Plan { purpose: Purpose::Sweep, ..plan };
    let mut work = Work::begin(Terms {
        runs: Some(SAMPLE_SEEDS),
        time_limit: Some(SAMPLE_TIME),
        runs_min: 1,
        ..Terms::default()
    });
    let mut findings = 0;
    let mut unknown = 0;
    for executed in work.execute(&plan) {
        let run = executed?.run;
        findings += u64::from(run.anomalies().next().is_some());
        unknown += u64::from(run.verdict == Verdict::Unknown);
    }
    let spent = work.spent();
    let seconds_per_seed = spent.cpu_seconds / spent.runs as f64;
    let seeds = (TIME_LIMIT_IF_COSTLY.as_secs_f64() / seconds_per_seed.max(0.001)) as u64;
    // Only the first digit means anything.
    let unit = 10_u64.pow(seeds.max(1).ilog10());
    let mut text = format!(
        "{spent}, so {} on one core buy roughly {}, or fewer if later seeds are longer; {round} seeds try every theme",
        counted(TIME_LIMIT_IF_COSTLY.as_secs() / 60, "minutes"),
        counted((seeds + unit / 2) / unit * unit, "seeds"),
    );
    if findings > 0 {
        text += &format!("; {} already had an anomaly: run the sweep", counted(findings, "runs"));
    } else if unknown > 0 {
        text += &format!("; {} had no verdict: the sweep says why", counted(unknown, "runs"));
    }
    Ok(text)
}
