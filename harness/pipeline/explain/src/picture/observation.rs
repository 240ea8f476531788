//! Runs a design once with everything that a team could look at, but without the search for causes.

mod complaints;

use wrack_history::Run;
use wrack_history::cluster::Replica;
use wrack_history::monitoring::Observation;
use wrack_history::picture::{Budget, Picture};
use wrack_runner::result::{describe, is_cut_short};
use wrack_runner::{Case, RunRequest, Sampling, phases, swarm};
use wrack_scenario::{Alerting, Scenario};
use wrack_sim::TraceLevel;

use super::{alerting, cluster, counts, extents, gauges, series, staleness};

/// The error budget of a game day whose scenario has none: a full outage pages within six seconds.
pub const DEFAULT_ALERTING: Alerting = Alerting::new(999_900);

/// Runs a case on the simulator. The run has the same trace hash as any other with this seed, and keeps all its facts.
pub fn observe(case: Case<'_>, seed: u64) -> Observation {
    monitored(case, seed, false)
}

/// Observes a run of this case again.
pub fn repeat(case: Case<'_>, run: &Run) -> Observation {
    monitored(case, run.seed, run.had_overtime)
}

fn monitored(case: Case<'_>, seed: u64, has_overtime: bool) -> Observation {
    let scenario = &swarm::draw(case.scenario, case.design, seed);
    let case = Case { scenario, ..case };
    let step_ns = (phases(scenario).quiet_end_ns / Sampling::COUNT).max(1);
    let sampling = Sampling { windows: Vec::new(), step_ns, is_monitored: true };
    let request = RunRequest {
        observed: true,
        has_overtime,
        // Without a trace, real programs would run a second time to get one for their anomalies.
        trace: if case.design.abilities.is_costly { TraceLevel::Texts } else { TraceLevel::Hash },
        sampling: Some(&sampling),
        ..RunRequest::new(case, seed)
    };
    let mut judged = request.execute_and_judge();
    let mut monitoring = judged.record.recording.monitoring.take().unwrap_or_default();
    // These are the logs of real programs, without what Wrack has added to them.
    monitoring.logs.extend(judged.record.logs.extract_if(.., |line| line.output().is_some()));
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
    let complaints = extents::with_evidence(&run, case, &run.facts, |evidence| {
        complaints::find(&run, evidence, &extents)
    });
    run.picture =
        Picture { series, extents, budget: live_budget(scenario, &run), ..Picture::default() };
    Observation { run, monitoring, complaints, is_cut_short }
}

/// The error budget of a run on a game day: the scenario's own, or else [`DEFAULT_ALERTING`].
pub fn budget(scenario: &Scenario, run: &Run) -> Option<Budget> {
    let (alerting, declared) = alerting(scenario).unwrap_or((DEFAULT_ALERTING, false));
    wrack_metrics::alerts::budget(&alerting, declared, run, step_ns(run))
}

/// The same with alerts that do not depend on the future, if the scenario says how many requests there were before the run.
fn live_budget(scenario: &Scenario, run: &Run) -> Option<Budget> {
    if !scenario.has_endless_load() || scenario.sessions_max() == 1 {
        return budget(scenario, run);
    }
    let (alerting, _) = alerting(scenario).unwrap_or((DEFAULT_ALERTING, false));
    wrack_metrics::alerts::budget_after(
        scenario.workload.rate_per_kilosecond,
        &alerting,
        run,
        step_ns(run),
    )
}

fn step_ns(run: &Run) -> u64 {
    (run.phases.end_ns / Sampling::COUNT).max(1)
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
