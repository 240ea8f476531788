//! Compares the reference design of each scenario with a running system.

use std::ops::Range;

use serde_json::json;
use wrack_history::{Operation, Run, Verdict};
use wrack_reports::Side;
use wrack_runner::{Case, metrics};

use crate::Catalogue;
use crate::cli::{self, TableFormat};
use crate::commands::system::Placement;
use crate::commands::{files, run};
use crate::exit::{Exit, Failure};
use crate::output::print;

/// Runs the reference design and the system with the same seeds, and prints one table a scenario.
pub fn compare(designs: &Catalogue, options: &cli::Matrix) -> Result<Exit, Failure> {
    let paths = &options.scenarios.paths;
    let placement = Placement::new(designs, &options.running, paths, &options.out)?;
    let scenarios = files::scenarios(paths, &designs.names())?;
    files::print_fixed_seeds(&scenarios);
    let (systems, placed) = placement.place(designs, scenarios.clone())?;
    let (mut rows, mut worst) = (Vec::new(), Exit::AsExpected);
    for (scenario, placed) in scenarios.iter().zip(&placed) {
        let mut sides = Vec::new();
        for (designs, scenario) in [(designs, scenario), (&systems, placed)] {
            for case in run::cases(designs, std::slice::from_ref(scenario), "reference")? {
                let seeds = scenario.seeds(options.seeds.clone());
                sides.push(side(case, seeds, &mut worst)?);
            }
        }
        rows.push((scenario.name.clone(), sides));
    }
    print(match options.format {
        TableFormat::Human => wrack_reports::sides_human(&rows),
        TableFormat::Markdown => wrack_reports::sides_markdown(&rows),
        TableFormat::Json => {
            let row = |(scenario, sides)| json!({ "scenario": scenario, "sides": sides });
            format!("{:#}\n", json!({ "rows": rows.into_iter().map(row).collect::<Vec<_>>() }))
        }
    })?;
    Ok(worst)
}

fn side(case: Case<'_>, seeds: Range<u64>, worst: &mut Exit) -> Result<Side, Failure> {
    let design = case.design;
    let (name, engine) = (design.info.name.into(), design.engine.name.into());
    let mut side = Side { name, engine, ..Side::default() };
    let (mut group, mut latencies_ns) = (case.group(), Vec::new());
    run::each(case, seeds, Case::run, |run| {
        group.add(&run);
        side.runs += 1;
        for verdict in verdicts(&run) {
            *side.verdicts.entry(verdict).or_default() += 1;
        }
        side.operations += run.counts.total();
        side.ok += run.counts.ok;
        for operation in run.history.operations.iter().filter(|one| is_in_fault(one, &run)) {
            side.operations_in_faults += 1;
            if operation.is_ok() {
                latencies_ns.push(operation.complete.ns - operation.invoke.ns);
            }
        }
        side.recovery_ns = side.recovery_ns.max(metrics::recovery_ns(&run));
        Ok(())
    })?;
    run::explain(&group);
    *worst = run::worse(*worst, group.standing);
    latencies_ns.sort_unstable();
    side.ok_in_faults = latencies_ns.len() as u64;
    side.latency_in_faults_ns = latencies_ns.get(latencies_ns.len() * 99 / 100).copied();
    Ok(side)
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

/// Whether the operation began while a fault was active.
fn is_in_fault(operation: &Operation, run: &Run) -> bool {
    run.faults.iter().any(|fault| {
        let until_ns = fault.healed_ns.unwrap_or(run.phases.heal_ns);
        fault.injected_ns.is_some_and(|from_ns| (from_ns..until_ns).contains(&operation.invoke.ns))
    })
}
