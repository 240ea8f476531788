//! `wrack matrix`: compares the verdicts of several engines.

mod beside;

use serde_json::json;
use wrack_history::Verdict;
use wrack_history::gameday::Standing;
use wrack_reports::{MatrixCell, MatrixRow};
use wrack_runner::{Case, Catalogue, engines};

use super::work::{Terms, Work};
use super::{files, limit_jobs, run, with_engine};
use crate::cli::{self, TableFormat};
use crate::exit::{Exit, Failure};
use crate::output::print;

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
            let cell = cell(&mut work, case, options).inspect_err(|_| explain(&rows))?;
            rows[place].cells.push(cell);
        }
    }
    print(match options.format {
        TableFormat::Human => wrack_reports::matrix_human(&rows),
        TableFormat::Markdown => wrack_reports::matrix_markdown(&rows),
        TableFormat::Json => format!("{:#}\n", json!({ "rows": rows })),
    })?;
    let mut cells = rows.iter().flat_map(|row| &row.cells);
    Ok(match cells.all(|cell| cell.agrees) {
        true => Exit::AsExpected,
        false => Exit::NotAsExpected,
    })
}

/// Prints the cells that are not as expected, if there is no table because others are missing.
fn explain(rows: &[MatrixRow]) {
    for MatrixRow { scenario, variant, cells, .. } in rows {
        for MatrixCell { engine, .. } in cells.iter().filter(|cell| !cell.agrees) {
            anstream::eprintln!("{}: {scenario} {variant} on {engine}", Standing::NotAsExpected);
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
fn cell(work: &mut Work, case: Case<'_>, options: &cli::Matrix) -> Result<MatrixCell, Failure> {
    let Case { scenario, design, variant } = case;
    let mut cell = MatrixCell {
        engine: design.engine.name.into(),
        found: 0,
        seeds: 0,
        agrees: false,
        against: Vec::new(),
    };
    let first = scenario.seeds(options.seeds.clone());
    for run in work.seeds(case, first.clone(), judged) {
        run?.add_to(&mut cell);
    }
    let is_broken = variant.anomaly.is_some();
    let seeds_max = if scenario.seed.is_some() { 1 } else { options.seeds_max };
    let mut further = work.seeds(case, first.end..first.start + seeds_max, judged);
    while is_broken
        && cell.found == 0
        && cell.against.is_empty()
        && let Some(run) = further.next()
    {
        run?.add_to(&mut cell);
    }
    let enough = if is_broken { cell.found > 0 } else { cell.found == cell.seeds };
    cell.agrees = enough && cell.against.is_empty();
    Ok(cell)
}

/// The part of a run that a cell needs.
struct Judged {
    is_expected: bool,
    against: Vec<String>,
}

fn judged(case: Case<'_>, seed: u64) -> Judged {
    let (run, is_broken) = (case.run(seed), case.variant.anomaly.is_some());
    let good = if is_broken { run.found() } else { run.verdict == Verdict::Valid };
    let foreign = run.foreign.iter().map(ToString::to_string);
    let doubts = run.doubts.iter().filter(|_| !is_broken).cloned();
    let slos = run.slos.iter().filter_map(|slo| match slo.met {
        Some(false) if !case.variant.misses.contains(&slo.name) => {
            Some(format!("{} not met", slo.name))
        }
        None if slo.pooled.is_none() => Some(format!("{} unknown", slo.name)),
        _ => None,
    });
    Judged {
        is_expected: good && run.as_expected,
        against: foreign.chain(doubts).chain(slos).collect(),
    }
}

impl Judged {
    fn add_to(self, cell: &mut MatrixCell) {
        cell.seeds += 1;
        cell.found += u64::from(self.is_expected);
        for one in self.against {
            if !cell.against.contains(&one) {
                cell.against.push(one);
            }
        }
    }
}
