//! Creates the charts and stories of a run by running it again with more measurements.
//!
//! A short run does not measure anything for reports, so it stays fast. Its second run is
//! identical, because a run is a function of scenario, variant, seed and version. Memory is
//! bounded: the trace is only kept around anomalies, and the number of samples is fixed.

mod capacity;
mod cluster;
mod counts;
mod extents;
mod gauges;
mod objectives;
pub mod observation;
mod second_run;
mod series;
mod staleness;
mod syncs;

use std::cell::Cell;
use std::collections::BTreeSet;

use wrack_history::capacity::Usage;
use wrack_history::picture::{Cause, Picture};
use wrack_history::{Anomaly, Fact, Run};
use wrack_plain_text::summary;
use wrack_runner::watch::Samples;
use wrack_runner::{Case, Sampling, excerpt, parallel, swarm};
use wrack_scenario::{Alerting, Objective, Scenario};
use wrack_sim::TraceLevel;

use crate::narrator::cause::budget::{self, Budget};
use crate::narrator::cause::conditions::{self, Conditions};
use crate::narrator::{Timeline, cause, messages, story};
use crate::rerun::{self, Limit};
use objectives::Trials;
use second_run::SecondRun;

const STORIES_MAX: usize = 3;

/// The charts, stories and causes of a run. Without a second run, only objectives and gauges have charts, from what the result keeps.
pub fn draw(case: Case<'_>, run: &Run) -> Picture {
    draw_with(case, run, |run, case| cause::find_within(run, case, Limit::None))
}

/// Like [`draw`], but a long or costly run, or that of a service, gets only the reruns that the budget grants.
pub fn draw_within(case: Case<'_>, run: &Run, budget: &Budget<'_>) -> Picture {
    if case.design.abilities.is_costly {
        return draw_with(case, run, |run, case| budget::find_all(run, case, budget));
    }
    let is_slow = rerun::is_long(run) || case.design.is_service;
    let was_denied = Cell::new(false);
    let is_over = || {
        was_denied.set(was_denied.get() || is_slow && !(budget.grant_rerun)());
        was_denied.get()
    };
    let limit = Limit::Until(&is_over);
    // The causes matter more than the charts, so they get the budget first.
    let scenario = &swarm::draw(case.scenario, case.design, run.seed);
    let why = cause::find_within(run, Case { scenario, ..case }, limit);
    let second = (has_second_run(run, case) && !limit.is_over())
        .then(|| of_second_run(run, case, limit, Some(why.clone())));
    let mut picture = second.flatten().unwrap_or_else(|| of_result(run, case, limit, |_, _| why));
    picture.logs.clone_from(&run.picture.logs);
    if was_denied.get() {
        budget.mark_incomplete(&mut picture.why);
    }
    picture
}

/// Like [`draw`]. For a run of a real program, it also returns what [`conditions::find_all`] does, which takes more runs.
pub fn draw_with_conditions(case: Case<'_>, run: &Run) -> (Picture, Vec<Option<Conditions>>) {
    let mut all = Vec::new();
    let picture = draw_with(case, run, |run, case| {
        if run.trace.is_none() || !case.design.abilities.repeats {
            return cause::find_within(run, case, Limit::None);
        }
        let (causes, conditions) = conditions::find_all(run, case);
        all = conditions;
        causes
    });
    (picture, all)
}

fn draw_with(case: Case<'_>, run: &Run, why: impl FnOnce(&Run, Case<'_>) -> Vec<Cause>) -> Picture {
    let second = has_second_run(run, case).then(|| of_second_run(run, case, Limit::None, None));
    let picture = second.flatten().unwrap_or_else(|| of_result(run, case, Limit::None, why));
    Picture { logs: run.picture.logs.clone(), ..picture }
}

fn has_second_run(run: &Run, case: Case<'_>) -> bool {
    case.is_cheap_to_repeat() && !run.judgements.is_empty()
}

/// The picture without a second run.
fn of_result(
    run: &Run,
    case: Case<'_>,
    limit: Limit<'_>,
    why: impl FnOnce(&Run, Case<'_>) -> Vec<Cause>,
) -> Picture {
    let scenario = &swarm::draw(case.scenario, case.design, run.seed);
    let drawn = Case { scenario, ..case };
    let objectives = objectives::charts(&Trials::new(drawn, run, limit), &run.facts);
    // The result of a design lacks facts that its guarantee needs.
    let has_all_facts = case.design.abilities.is_black_box && !run.judgements.is_empty();
    let promised = has_all_facts.then(|| staleness::of_guarantee(run, drawn, &run.facts));
    let staleness = promised.flatten().unwrap_or_else(|| staleness::of_reads(run, drawn));
    let mut series = gauges::measure(run, &run.facts, staleness);
    series.extend(capacity::series(&run.usage));
    let extents = if has_all_facts { extents::count(run, drawn, &run.facts) } else { Vec::new() };
    let cluster = cluster::collect(run, &run.facts, run.trace.as_ref());
    Picture { objectives, series, extents, cluster, ..of_own_record(run, case, why) }
}

/// A costly run is repeated for its messages, if it lacks them, and a few times without faults.
fn of_own_record(
    run: &Run,
    case: Case<'_>,
    why: impl FnOnce(&Run, Case<'_>) -> Vec<Cause>,
) -> Picture {
    let is_tried = case.design.abilities.repeats && case.design.abilities.is_costly;
    if run.anomalies().next().is_none() || run.picture.space_time.is_some() && !is_tried {
        return run.picture.clone();
    }
    let scenario = &swarm::draw(case.scenario, case.design, run.seed);
    let case = Case { scenario, ..case };
    let again = (is_tried && run.trace.is_none()).then(|| case.traced(run.seed, TraceLevel::Texts));
    let is_same = |again: &&Run| again.trace_hash == run.trace_hash;
    let run = again.as_ref().filter(is_same).unwrap_or(run);
    let why = why(run, case);
    stories_and_messages(&Timeline::from_run(run), &explained(run), why)
}

/// `None` if the second run differs, because the scenario or the program has changed. `why` has the causes if they are known.
fn of_second_run(
    run: &Run,
    case: Case<'_>,
    limit: Limit<'_>,
    why: Option<Vec<Cause>>,
) -> Option<Picture> {
    let drawn = swarm::draw(case.scenario, case.design, run.seed);
    let scenario = drawn.as_ref();
    let case = Case { scenario, ..case };
    let explained = explained(run);
    let step_ns = Sampling::over(run.phases.end_ns).step_ns;
    let windows = explained.iter().flat_map(|anomaly| excerpt::windows(run, anomaly));
    let windows = excerpt::joined(windows.collect());
    let second_run = || SecondRun::record(case, run, windows);
    let trials = Trials::new(case, run, limit);
    let first_trials = || {
        trials.run_calm();
        cause::find_within(run, case, limit)
    };

    let is_stored = run.service_map.is_some() && run.call_graph.is_none();
    let (second, why) = if rerun::is_long(run) && limit.parallel_max(run) > 1 && !is_stored {
        parallel::beside(second_run, || Some(first_trials()))
    } else {
        (second_run(), why)
    };
    let SecondRun { data, trace, usage, call_graph } = second?;
    // A stored result lacks the parts of its architecture.
    let with_graph = match call_graph {
        Some(graph) if run.call_graph.is_none() => {
            Some(Run { call_graph: Some(graph.into()), ..run.clone() })
        }
        _ => None,
    };
    let run = with_graph.as_ref().unwrap_or(run);
    let trials = trials.with_run(run);
    let facts = &data.facts;
    let mut series = series::from_facts(facts, run, step_ns);
    let promised = staleness::of_guarantee(run, case, facts);
    series.extend(promised.iter().flat_map(|curve| staleness::to_series(run, curve, step_ns)));
    let staleness = promised.unwrap_or_else(|| staleness::of_reads(run, case));
    series.extend(gauges::measure(run, facts, staleness));
    let clocks = data.clocks.clone();
    let commits = data.commits.clone();
    series.extend(series::of_samples(Samples { clocks, commits, ..Samples::default() }));
    // Facts about single log entries would crowd out all others in a timeline.
    let shown = facts.iter().filter(|one| {
        !matches!(one.fact, Fact::Appended { .. } | Fact::Committed { .. } | Fact::Applied { .. })
    });
    // Only the story of an anomaly reads them.
    let shown = if explained.is_empty() { Vec::new() } else { Vec::from_iter(shown.cloned()) };
    series.extend(capacity::series(&Usage { nodes: usage, ..Usage::default() }));
    Some(Picture {
        series,
        objectives: objectives::charts(&trials, facts),
        extents: extents::count(run, case, facts),
        cluster: cluster::collect(run, facts, Some(&trace)),
        metrics: wrack_metrics::others(run, facts),
        budget: alerting(scenario).and_then(|(alerting, declared)| {
            wrack_metrics::alerts::budget(&alerting, declared, run, step_ns)
        }),
        ..stories_and_messages(
            &Timeline::new(run, &shown, &trace),
            &explained,
            why.unwrap_or_else(|| cause::find_within(run, case, limit)),
        )
    })
}

/// What the trace of a run tells without another run; `None` if the run has kept no trace.
pub fn from_trace(run: &Run) -> Option<Picture> {
    let timeline = Timeline::new(run, &run.facts, run.trace.as_ref()?);
    let logs = run.picture.logs.clone();
    Some(Picture {
        logs,
        ..stories_and_messages(&timeline, &explained(run), cause::untested(&timeline))
    })
}

/// The stories of these anomalies, and the messages and syncs around the first.
fn stories_and_messages(
    timeline: &Timeline<'_>,
    explained: &[&Anomaly],
    why: Vec<Cause>,
) -> Picture {
    let messages = explained.first().and_then(|first| messages::around(timeline, first, &why));
    Picture {
        syncs: messages
            .iter()
            .flat_map(|shown| syncs::within(&shown.windows, timeline.trace))
            .collect(),
        space_time: messages,
        stories: explained.iter().map(|one| story::of_anomaly(timeline, one, &why)).collect(),
        why,
        ..Picture::default()
    }
}

/// The anomalies that get a story, in order of time. The first anomaly of each code comes before the second of any other.
fn explained(run: &Run) -> Vec<&Anomaly> {
    let (mut all, mut codes) = (summary::anomalies(run), BTreeSet::new());
    let firsts: Vec<_> = all.extract_if(.., |anomaly| codes.insert(&anomaly.code)).collect();
    firsts.into_iter().chain(all).take(STORIES_MAX).collect()
}

/// The objective of the error budget: the declared one, or else that of the availability.
fn alerting(scenario: &Scenario) -> Option<(Alerting, bool)> {
    if let Some(alerting) = scenario.alert {
        return Some((alerting, true));
    }
    let mut unselected = scenario.slos.iter().filter(|slo| slo.selects_everything());
    Some((unselected.find_map(Objective::implied_budget)?, false))
}
