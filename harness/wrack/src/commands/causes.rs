//! The causes that commands print beside a run, including those of exits that break no guarantee.

use std::path::Path;
use std::sync::Arc;

use wrack_checkers::EXIT;
use wrack_explain::narrator::cause::budget::Budget;
use wrack_explain::picture;
use wrack_history::event::ExitPolicy;
use wrack_history::{Anomaly, Run};
use wrack_plain_text::document::Document;
use wrack_plain_text::{cause, human, members};
use wrack_runner::{Case, Purpose};
use wrack_runs::pipeline::{Executed, Plan};
use wrack_runs::tally::Sighting;
use wrack_sim::TraceLevel;

/// Whether the only findings of a run are exits that break no guarantee.
pub fn has_only_exits(run: &Run) -> bool {
    run.anomalies().next().is_none() && !members::reported_exits(run).is_empty()
}

/// Only anomalies get causes, so this repeats the seed with exits forbidden.
pub fn cause_of_exit(case: Case<'_>, seed: u64, budget: &Budget<'_>) -> Option<Document> {
    let mut scenario = with_logs_in(Path::new(""), case.scenario);
    let kinds = Arc::make_mut(scenario.subject.as_mut()?).system.kinds.iter_mut();
    for kind in kinds.filter(|kind| kind.exits == ExitPolicy::Reported) {
        kind.exits = ExitPolicy::Forbidden;
    }
    let case = Case { scenario: &scenario, ..case };
    let mut run = whole_run(case, seed).run;
    let exit = run.anomalies().find(|anomaly| anomaly.code == EXIT)?.clone();
    let wanted = Vec::from_iter(Sighting::all(&run).into_iter().map(|(one, _)| *one == exit));
    run.picture = picture::draw_within(case, &run, &Budget { wanted: &wanted, ..*budget });
    cause_of(&run, &exit)
}

/// A run that was stopped early can have other anomalies than the whole one.
pub fn cause_of(run: &Run, announced: &Anomaly) -> Option<Document> {
    let alike = run.anomalies().filter(|anomaly| anomaly.code == announced.code);
    let anomaly = alike.min_by_key(|anomaly| *anomaly != announced)?;
    Some(human::cause(&cause::of(run, anomaly)?.account))
}

/// Runs a seed to its end, with a trace if it is too costly to repeat for one.
pub fn whole_run(case: Case<'_>, seed: u64) -> Executed {
    let mut plan = Plan::new(case, seed..seed + 1);
    if case.design.abilities.is_costly {
        plan.purpose = Purpose::Trace(TraceLevel::Texts);
    }
    plan.run(&seed.into())
}

/// The scenario with a folder for the logs of its members.
pub fn with_logs_in(out: &Path, scenario: &wrack_scenario::Scenario) -> wrack_scenario::Scenario {
    let mut scenario = scenario.clone();
    if let Some(subject) = &mut scenario.subject {
        Arc::make_mut(subject).folder = out.into();
    }
    scenario
}
