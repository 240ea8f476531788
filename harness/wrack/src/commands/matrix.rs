//! `wrack matrix`: compares the verdicts of several engines.

mod beside;

use serde_json::json;
use wrack_history::gameday::Standing;
use wrack_reports::{MatrixCell, MatrixRow};
use wrack_runner::{Case, Catalogue, engines};
use wrack_runs::pipeline::Plan;

use super::work::{Terms, Work};
use super::{files, limit_jobs, run, with_engine};
use crate::cli::{self, TableFormat};
use crate::exit::{Exit, Failure};
use crate::output::{print, show};

/// Runs every variant of every scenario on every engine, and prints whether the verdicts are as expected. With a running
/// system, compares it with the reference design instead.
pub fn matrix(designs: &Catalogue, options: &cli::Matrix) -> Result<Exit, Failure> {
    limit_jobs(options.jobs)?;
    if options.running.system.is_some() {
        return beside::compare(designs, options);
    }
    let engines = match &options.engines[..] {
        [] => engines::ALL
            .into_iter()
            .filter(|one| one.deterministic && one.missing.is_none())
            .collect(),
        some => some.to_vec(),
    };
    let found = files::find_some(&options.scenarios.paths, &designs.names())?;
    let mut rows: Vec<MatrixRow> = Vec::new();
    let mut worst = Standing::AsExpected;
    let mut work = Work::begin(Terms::default());
    for engine in engines {
        let designs = &with_engine(designs, engine)?;
        let scenarios = files::read(found.clone(), &designs.names())?;
        let cases = run::cases(designs, &scenarios, "all")?;
        if rows.is_empty() {
            files::print_fixed_seeds(&scenarios);
        }
        for (place, case) in cases.into_iter().enumerate() {
            if rows.len() == place {
                rows.push(row(case));
            }
            let (cell, standing) =
                cell(&mut work, case, options).inspect_err(|_| explain(&rows))?;
            worst = worst.max(standing);
            rows[place].cells.push(cell);
        }
    }
    match options.format {
        TableFormat::Human => show(wrack_reports::matrix_human(&rows)),
        TableFormat::Markdown => print(wrack_reports::matrix_markdown(&rows)),
        TableFormat::Json => print(format!("{:#}\n", json!({ "rows": rows }))),
    }?;
    Ok(worst.into())
}

/// Prints the cells that are not as expected, if there is no table because others are missing.
fn explain(rows: &[MatrixRow]) {
    for MatrixRow { scenario, variant, cells, .. } in rows {
        for MatrixCell { engine, .. } in cells.iter().filter(|cell| !cell.agrees) {
            errln!("{}: {scenario} {variant} on {engine}", Standing::NotAsExpected);
        }
    }
}

fn row(Case { scenario, variant, .. }: Case<'_>) -> MatrixRow {
    MatrixRow {
        scenario: scenario.name.clone(),
        variant: variant.variant.to_string(),
        expected: variant.expected().into(),
        cells: Vec::new(),
    }
}

/// Runs the seeds of one cell. If a broken variant has not shown its anomaly by then, more seeds follow.
fn cell(
    work: &mut Work,
    case: Case<'_>,
    options: &cli::Matrix,
) -> Result<(MatrixCell, Standing), Failure> {
    let plan = Plan::new(case, case.scenario.seeds(options.seeds.clone()));
    let is_broken = case.variant.anomaly.is_some();
    let seeds_max = if is_broken && case.scenario.seed.is_none() { options.seeds_max } else { 0 };
    let tally =
        work.sum_up(plan, seeds_max, |tally| tally.group().found == 0 && tally.failures() == 0)?;
    let group = tally.conclusion();
    // The `share` of an anomaly depends on the timing of an engine, so one seed is enough here.
    let is_shown = is_broken && group.found > 0 && group.foreign.is_empty();
    let standing = if is_shown { Standing::AsExpected } else { group.standing() };
    let agrees = standing == Standing::AsExpected;
    let mut against = Vec::from_iter(group.foreign.keys().map(ToString::to_string));
    if !agrees && (!is_broken || standing == Standing::Unknown) {
        against.extend(group.reasons());
    }
    let engine = case.design.engine.name.into();
    Ok((MatrixCell { engine, found: group.found, seeds: group.seeds, agrees, against }, standing))
}
