//! Runs a design once with everything that a team could look at, but without the search for causes.

use std::collections::BTreeMap;

use wrack_checkers::profile::End;
use wrack_history::cluster::Replica;
use wrack_history::duration::SECOND;
use wrack_history::extent::{Extent, Mark};
use wrack_history::monitoring::Observation;
use wrack_history::picture::{Budget, Picture};
use wrack_history::{Fact, Run};
use wrack_runner::result::{describe, is_cut_short};
use wrack_runner::{Case, RunRequest, Sampling, phases, swarm};
use wrack_scenario::{Alerting, Scenario};
use wrack_sim::TraceLevel;

use super::{SAMPLES, alerting, cluster, counts, extents, gauges, series, staleness};

/// The error budget of a game day whose scenario has none: a full outage pages within six seconds.
pub const DEFAULT_ALERTING: Alerting = Alerting::new(999_900);
/// A customer complains if an acknowledged request has had no effect after this time.
const PATIENCE_NS: u64 = 5 * SECOND;

/// Runs a case on the simulator. The run has the same trace hash as any other with this seed, and keeps all its facts.
pub fn observe(case: Case<'_>, seed: u64) -> Observation {
    let scenario = &swarm::draw(case.scenario, case.design, seed);
    let case = Case { scenario, ..case };
    let step_ns = (phases(scenario).quiet_end_ns / SAMPLES).max(1);
    let sampling = Sampling { windows: Vec::new(), step_ns, is_monitored: true };
    let request =
        RunRequest { observed: true, sampling: Some(&sampling), ..RunRequest::new(case, seed) };
    let mut judged = request.execute_and_judge();
    let monitoring = judged.record.recording.monitoring.take().unwrap_or_default();
    let samples = std::mem::take(&mut judged.record.samples);
    let is_cut_short = is_cut_short(&judged.record);
    // Only a traced result keeps all its facts.
    let mut run = describe(&RunRequest { trace: TraceLevel::Texts, ..request }, judged);
    run.trace = None;
    if run.judgements.is_empty() {
        return Observation { run, monitoring, complaints: Vec::new(), is_cut_short };
    }
    let staleness = staleness::of_guarantee(&run, case, &run.facts)
        .unwrap_or_else(|| staleness::of_reads(&run, case));
    let mut series = gauges::measure(&run, &run.facts, staleness);
    series.extend(series::of_samples(samples));
    let times = Vec::from_iter((1..=run.phases.end_ns / step_ns).map(|sample| sample * step_ns));
    series.extend(counts::to_series(&run.facts, &run, &times));
    let extents = extents::count_each(&run, case, &run.facts);
    let complaints = complaints(&run, &extents);
    run.picture = Picture { series, extents, budget: budget(scenario, &run), ..Picture::default() };
    Observation { run, monitoring, complaints, is_cut_short }
}

/// The error budget of a run on a game day: the scenario's own, or else [`DEFAULT_ALERTING`].
pub fn budget(scenario: &Scenario, run: &Run) -> Option<Budget> {
    let (alerting, declared) = alerting(scenario).unwrap_or((DEFAULT_ALERTING, false));
    wrack_metrics::alerts::budget(&alerting, declared, run, (run.phases.end_ns / SAMPLES).max(1))
}

/// What each node holds under a key just before this time, as far as its reports and its responses show.
pub fn replicas(observation: &Observation, key: &str, until_ns: u64) -> Vec<Replica> {
    let Observation { run, monitoring, .. } = observation;
    let facts = &run.facts[..run.facts.partition_point(|record| record.ns < until_ns)];
    let operations = run.history.operations.iter();
    let answered = operations.filter(|operation| {
        operation.key == key && operation.is_ok() && operation.complete.ns < until_ns
    });
    let responses = answered
        .filter_map(|operation| Some((*monitoring.responders.get(&operation.id)?, operation)));
    cluster::replicas::follow(run, facts, &Vec::from_iter(responses), &key.into(), until_ns)
}

/// What users can notice when it happens: wrong answers, and requests that are acknowledged and have no effect. Violations
/// that only the end of the run proves are left out, because they would tell the future.
fn complaints(run: &Run, extents: &[Extent]) -> Vec<Mark> {
    let is_noticed = |extent: &&Extent| {
        let profile = wrack_checkers::profile(&extent.code);
        !profile.is_liveness && (matches!(profile.end, End::Any) || extent.code == "ORPH")
    };
    let mut marks =
        Vec::from_iter(extents.iter().filter(is_noticed).flat_map(|extent| extent.marks.clone()));
    if run.judgements.iter().any(|judgement| judgement.code == "MISS") {
        marks.extend(overdue_effects(run));
    }
    marks.sort_by_key(|mark| (mark.ns, mark.operation));
    // One wrong answer can violate several guarantees.
    let mut seen = std::collections::BTreeSet::new();
    marks.retain(|mark| mark.operation.is_none_or(|operation| seen.insert(operation)));
    marks
}

fn overdue_effects(run: &Run) -> impl Iterator<Item = Mark> {
    let mut effects_ns = BTreeMap::new();
    for record in &run.facts {
        if let Fact::Effect { operation, .. } = record.fact {
            effects_ns.entry(operation).or_insert(record.ns);
        }
    }
    let writes = run
        .history
        .operations
        .iter()
        .filter(|operation| operation.is_ok() && !run.functions.only_reads(operation));
    writes.filter_map(move |write| {
        let ns = write.complete.ns + PATIENCE_NS;
        let is_overdue = effects_ns.get(&write.id).is_none_or(|effect_ns| *effect_ns > ns);
        is_overdue.then_some(Mark { ns, operation: Some(write.id), count: 1 })
    })
}
