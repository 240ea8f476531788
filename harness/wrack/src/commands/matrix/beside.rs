//! Compares the reference design of each scenario with a running system.

use std::ops::Range;

use serde_json::json;
use wrack_history::gameday::Standing;
use wrack_history::served::{self, Demand, Latencies, Pacing};
use wrack_history::{Run, Verdict};
use wrack_plain_text::traffic;
use wrack_reports::Side;
use wrack_runner::{Case, Catalogue};
use wrack_runs::pipeline::{Executed, Plan};

use crate::cli::{self, TableFormat};
use crate::commands::system::Placement;
use crate::commands::work::{Terms, Work};
use crate::commands::{files, run};
use crate::exit::{Exit, Failure};
use crate::output::{claim_seeds, print, show};

/// Runs the reference design and the system with the same seeds, and prints one table a scenario.
pub fn compare(designs: &Catalogue, options: &cli::Matrix) -> Result<Exit, Failure> {
    let paths = &options.scenarios.paths;
    let placement = Placement::new(designs, &options.running, paths, &options.out)?;
    let scenarios = files::scenarios(paths, &designs.names())?;
    files::print_fixed_seeds(&scenarios);
    let (systems, placed) = placement.place(designs, scenarios.clone())?;
    let (mut rows, mut worst) = (Vec::new(), Standing::AsExpected);
    let cases = run::cases(&systems, &placed, "reference")?;
    let seeds = cases.into_iter().map(|case| (case, case.scenario.seeds(options.seeds.clone())));
    let _claim = claim_seeds(&options.out, seeds)?;
    let mut work = Work::begin(Terms::default());
    for (scenario, placed) in scenarios.iter().zip(&placed) {
        let mut sides = Vec::new();
        for (designs, scenario) in [(designs, scenario), (&systems, placed)] {
            for case in run::cases(designs, std::slice::from_ref(scenario), "reference")? {
                let seeds = scenario.seeds(options.seeds.clone());
                sides.push(side(&mut work, case, seeds, &mut worst)?);
            }
        }
        rows.push((scenario.name.clone(), sides));
    }
    match options.format {
        TableFormat::Human => show(wrack_reports::sides_human(&rows)),
        TableFormat::Markdown => print(wrack_reports::sides_markdown(&rows)),
        TableFormat::Json => {
            let row = |(scenario, sides)| json!({ "scenario": scenario, "sides": sides });
            print(format!(
                "{:#}\n",
                json!({ "rows": rows.into_iter().map(row).collect::<Vec<_>>() })
            ))
        }
    }?;
    Ok(worst.into())
}

fn side(
    work: &mut Work,
    case: Case<'_>,
    seeds: Range<u64>,
    worst: &mut Standing,
) -> Result<Side, Failure> {
    let mut scenario = case.scenario.clone();
    scenario.sessions.get_or_insert(case.scenario.sessions_for_figures());
    let (case, design) = (Case { scenario: &scenario, ..case }, case.design);
    let (name, engine) = (design.info.name.into(), design.engine.name.into());
    let mut side = Side { name, engine, ..Side::default() };
    let plan = Plan::new(case, seeds);
    let mut tally = plan.tally();
    let mut latencies = Vec::new();
    let mut too_fast = Vec::new();
    for executed in work.execute(&plan) {
        let Executed { record, run, .. } = executed?;
        tally.add(&record);
        side.runs += 1;
        for verdict in verdicts(&run) {
            *side.verdicts.entry(verdict).or_default() += 1;
        }
        side.recovery_ns = side.recovery_ns.max(wrack_metrics::recovery_ns(&run));
        match Demand::pacing_of(&run) {
            Some(Pacing::TooFast) => too_fast.push((run.seed, traffic::too_fast(&run))),
            _ => latencies.extend(count(&mut side, &run)),
        }
    }
    for (seed, why) in too_fast {
        errln!("left out: the shares and latencies of {} in seed {seed}, because {why}", side.name);
    }
    let group = tally.conclusion();
    run::explain(&group);
    *worst = group.standing().max(*worst);
    side.latency_in_faults_ns = Latencies::counted(latencies).map(|all| all.at(99));
    Ok(side)
}

/// Adds the operations that were due in a run. Returns the latencies of those during faults, each with its count.
fn count(side: &mut Side, run: &Run) -> Vec<(u64, u64)> {
    let in_faults = || served::due(run).filter(|one| is_in_fault(one.at_ns, run));
    let (all, during) = (served::availability(served::due(run)), served::availability(in_faults()));
    side.ok += all.0;
    side.operations += all.1;
    side.ok_in_faults += during.0;
    side.operations_in_faults += during.1;
    in_faults().filter_map(|one| Some((one.latency_ns?, one.count))).collect()
}

/// The verdict of a run, or the codes of its anomalies.
fn verdicts(run: &Run) -> Vec<String> {
    let mut codes: Vec<_> = run.anomalies().map(|anomaly| anomaly.code.to_string()).collect();
    codes.sort();
    codes.dedup();
    match run.verdict {
        Verdict::Invalid if !codes.is_empty() => codes,
        verdict => vec![verdict.to_string()],
    }
}

/// Whether a fault was active at this time.
fn is_in_fault(ns: u64, run: &Run) -> bool {
    run.faults.iter().any(|fault| {
        let until_ns = fault.healed_ns.unwrap_or(run.phases.heal_ns);
        fault.injected_ns.is_some_and(|from_ns| (from_ns..until_ns).contains(&ns))
    })
}
