//! `wrack scoreboard`: shows which broken variants are detected, and how fast.

mod unaided;

use serde_json::json;
use wrack_history::gameday::Standing;
use wrack_history::sort::OrderBy;
use wrack_history::{FaultKind, When};
use wrack_reports::Score;
use wrack_runner::{Case, Catalogue};
use wrack_runs::group::Group;
use wrack_runs::pipeline::{Executed, Plan};
use wrack_scenario::{Expectation, Scenario};

use super::work::{Terms, Work};
use super::{files, run, with_engine};
use crate::cli::{self, TableFormat};
use crate::exit::{Exit, Failure};
use crate::output::{print, show};

/// Runs every broken variant of every scenario, and prints in how many seeds its anomaly was found.
pub fn scoreboard(designs: &Catalogue, options: &cli::Scoreboard) -> Result<Exit, Failure> {
    super::limit_jobs(options.jobs)?;
    let designs = &with_engine(designs, options.on.engine)?;
    let catalogue = designs.names();
    if let Some(name) = options.design.as_deref().filter(|name| catalogue.design(name).is_none()) {
        let known: Vec<_> = catalogue.designs.iter().map(|info| info.name).collect();
        let known = known.join(", ");
        return Err(Failure::usage(format!("unknown design \"{name}\": choose one of {known}")));
    }
    let wanted = |design: &str| options.design.as_ref().is_none_or(|only| only == design);
    if options.unaided {
        return print_unaided(designs, options);
    }
    let scenarios = match &options.scenarios[..] {
        [] => files::all_scenarios(&catalogue)?,
        some => files::scenarios(some, &catalogue)?,
    };
    let (mut scores, mut groups) = (Vec::new(), Vec::new());
    let mut work = Work::begin(Terms::default());
    for scenario in scenarios.iter().filter(|scenario| wanted(&scenario.design)) {
        let design = designs.of(scenario);
        // A scenario with `beyond_model` may expect an anomaly of a correct variant, too.
        let broken = |name: &str| design.info.variants.iter().any(|v| v.broken && v.name == name);
        let expected =
            |variant: &&Expectation| variant.anomaly.is_some() && broken(&variant.variant);
        for variant in scenario.variants.iter().filter(expected) {
            let case = Case { scenario, design, variant };
            let (score, group) = score(&mut work, case, options)
                .inspect_err(|_| groups.iter().for_each(run::explain))?;
            groups.push(group);
            scores.push(score);
        }
    }
    for info in catalogue.designs.iter().filter(|info| wanted(info.name)) {
        for variant in info.variants.iter().filter(|variant| variant.broken) {
            let is_it = |score: &Score| score.design == info.name && score.variant == variant.name;
            if !scores.iter().any(is_it) {
                scores.push(untested(info.name, variant.name));
            }
        }
    }
    let place = |score: &Score| {
        (score.design.clone(), score.variant.clone(), !score.directed, score.scenario.clone())
    };
    scores.order_by(place);
    match options.format {
        TableFormat::Human => show(wrack_reports::scoreboard_human(&scores)),
        TableFormat::Markdown => print(wrack_reports::scoreboard_markdown(&scores)),
        TableFormat::Json => print(format!("{:#}\n", json!({ "variants": scores }))),
    }?;
    groups.iter().for_each(run::explain);
    let untested = scores.iter().filter(|score| score.scenario.is_empty());
    let untested: Vec<_> =
        untested.map(|one| format!("{} of {}", one.variant, one.design)).collect();
    let mut worst = Standing::AsExpected;
    if !untested.is_empty() {
        worst = Standing::Unknown;
        let names = untested.join(", ");
        errln!("{worst}: no scenario that ran expects an anomaly of {names}");
    }
    Ok(groups.iter().map(|group| group.standing()).fold(worst, Standing::max).into())
}

fn print_unaided(designs: &Catalogue, options: &cli::Scoreboard) -> Result<Exit, Failure> {
    let names = designs.names();
    let all = names.designs.iter().map(|info| info.name);
    let wanted = all.filter(|name| options.design.as_ref().is_none_or(|only| only == name));
    let wanted: Vec<&str> = wanted.collect();
    let rows = unaided::unaided(designs, &wanted, options)?;
    match options.format {
        TableFormat::Human => show(wrack_reports::unaided_human(&rows)),
        TableFormat::Markdown => print(wrack_reports::unaided_markdown(&rows)),
        TableFormat::Json => print(format!("{:#}\n", json!({ "variants": rows }))),
    }?;
    Ok(Exit::AsExpected)
}

fn score(
    work: &mut Work,
    case: Case<'_>,
    options: &cli::Scoreboard,
) -> Result<(Score, Group), Failure> {
    let Case { scenario, variant, .. } = case;
    let plan = Plan::new(case, scenario.seeds(options.seeds.clone()));
    let mut tally = plan.tally();
    let mut first = None;
    let mut simulated_ns = 0;
    for executed in work.execute(&plan) {
        let Executed { record, run, .. } = executed?;
        tally.add(&record);
        if first.is_none() && tally.group().found > 0 {
            let expected = run.anomalies().filter(|anomaly| anomaly.code == run.expected);
            let visible_ns = expected.filter_map(|anomaly| anomaly.at_ns).min();
            first = Some((run.seed, simulated_ns + visible_ns.unwrap_or(record.simulated_ns)));
        }
        simulated_ns += record.simulated_ns;
    }
    let group = tally.conclusion();
    let score = Score {
        directed: is_directed(scenario),
        anomaly: group.expected.clone(),
        found: group.found,
        seeds: group.seeds,
        first_seed: first.map(|(seed, _)| seed),
        first_ns: first.map(|(_, ns)| ns),
        foreign: group.foreign.keys().map(ToString::to_string).collect(),
        scenario: scenario.name.clone(),
        undirected: options.undirected.then(|| found_undirected(work, &plan)).transpose()?,
        ..untested(&scenario.design, &variant.variant)
    };
    Ok((score, group))
}

/// The number of seeds that show the anomaly if the same faults occur at random times instead of at chosen events.
fn found_undirected(work: &mut Work, plan: &Plan) -> Result<u64, Failure> {
    let finds = |case: Case<'_>, seed| {
        let loose = wrack_runner::undirected::undirected(case.scenario, seed);
        let run = Case { scenario: &loose, ..case }.until_found(seed);
        run.anomalies().any(|anomaly| anomaly.code == run.expected)
    };
    let tasks = plan.seeds.clone().map(|seed| plan.case.task(move |case| finds(case, seed)));
    work.tasks(&plan.case.get().scenario.name, tasks).map(|found| found.map(u64::from)).sum()
}

/// Whether a fault of the scenario occurs at a chosen event of the design, rather than at a time.
fn is_directed(scenario: &Scenario) -> bool {
    scenario.faults.iter().any(|scheduled| {
        scheduled.fault.kind == FaultKind::Failpoint
            || matches!(scheduled.when, When::OnFact { .. })
    })
}

/// The score of a broken variant that no scenario tests.
fn untested(design: &str, variant: &str) -> Score {
    Score {
        design: design.into(),
        variant: variant.into(),
        scenario: String::new(),
        directed: false,
        anomaly: String::new(),
        found: 0,
        seeds: 0,
        first_seed: None,
        first_ns: None,
        foreign: Vec::new(),
        undirected: None,
    }
}
