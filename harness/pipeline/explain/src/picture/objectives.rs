//! The curve of each objective, and for a missed one the mechanism and the faults that it needs.

mod harm;
mod mechanism;
mod path;
mod reach;
mod suspects;
#[cfg(test)]
mod tests;
mod trials;

use wrack_history::duration::SECOND;
use wrack_history::mechanism::Mechanism;
use wrack_history::objective_chart::ObjectiveChart;
use wrack_history::run::Slo;
use wrack_history::{FactRecord, MetricId, Run};
use wrack_metrics::{BadRequest, Fold, MetricSources, Profile, Samples, alerts};
use wrack_runner::{Case, staleness};
use wrack_scenario::Objective;
use wrack_scenario::slo::place::Place;

use harm::Harm;
use mechanism::Miss;
use path::{Paths, Sample};
use reach::Reach;
pub(super) use trials::Trials;

/// An objective of one run, with what its figure was computed from.
struct Sampled {
    slo: Slo,
    /// `None` if the metric is only one number.
    samples: Option<Samples>,
}

/// The charts of all objectives of the run that the trials repeat.
pub(super) fn charts(trials: &Trials<'_>, facts: &[FactRecord]) -> Vec<ObjectiveChart> {
    let Trials { run, case, .. } = *trials;
    let chart = |(place, one): (usize, &Sampled)| {
        let samples = if one.slo.measured.is_some() { one.samples.as_ref() } else { None };
        let curve = samples.map(|samples| samples.curve(run.phases.end_ns));
        if one.slo.met != Some(false) {
            return ObjectiveChart { curve, ..ObjectiveChart::default() };
        }
        ObjectiveChart { curve, ..explain(run, case, facts, place, one, trials) }
    };
    sampled(run, case, facts).iter().enumerate().map(chart).collect()
}

/// The SLO whose requests or changes explain this one. An endpoint of an architecture is stale because of the replicas that it
/// reads, or else because of the queue that feeds its data. `None` if it depends on neither.
fn behind(slo: &Objective, case: Case<'_>) -> Option<Objective> {
    if slo.metric != MetricId::Staleness {
        return Some(slo.clone());
    }
    let architecture = case.scenario.architecture.as_ref();
    let endpoint =
        architecture.zip(slo.function.as_ref()).and_then(|(all, name)| all.endpoint(name));
    let Some((architecture, source)) = architecture.zip(endpoint.and_then(|it| it.returns)) else {
        return Some(slo.clone());
    };
    if architecture.reads_replicas(&endpoint?.name, source) {
        return Some(slo.clone());
    }
    let queue = architecture.part(architecture.queue_before(source)?);
    let mut lag = Objective { metric: MetricId::EventLag, function: None, ..slo.clone() };
    lag.selection.place = Some(Place::Part(queue.name.clone()));
    Some(lag)
}

/// Why the SLO at this place was missed.
fn explain(
    run: &Run,
    case: Case<'_>,
    facts: &[FactRecord],
    place: usize,
    objective: &Sampled,
    trials: &Trials<'_>,
) -> ObjectiveChart {
    // The error budget follows the SLOs of the scenario.
    let slo = case.scenario.slos.get(place);
    let profile = slo.map_or(Profile::Requests(BadRequest::Failed), |slo| Profile::of(slo.metric));
    let sources = MetricSources::new(run, facts);
    let contributors = match slo {
        Some(slo) if profile != Profile::Alerting => behind(slo, case)
            .map_or_else(Vec::new, |slo| {
                sources.contributors(&slo, objective.slo.limit.unwrap_or(0))
            }),
        _ => sources.all_requests(),
    };
    let mut harm = Harm::new(run, contributors, &objective.losses());
    // A fault does not make an alert late.
    let is_blameless =
        profile == Profile::Alerting || run.faults.iter().all(|fault| fault.injected_ns.is_none());
    let chart = if is_blameless {
        ObjectiveChart::default()
    } else {
        trials.blame(place, objective, &harm)
    };
    let blame = chart.blame;
    harm.narrow(blame);
    let has_paths = profile != Profile::Alerting && case.is_cheap_to_repeat();
    let sample = if has_paths { Sample::trace(case, run, &harm) } else { None };
    let timeline = sample.as_ref().map(|sample| sample.traced.timeline(run));
    let paths = sample.as_ref().and_then(|sample| Paths::follow(sample, timeline.as_ref()?, &harm));
    let paths = paths.as_ref();
    let reach = Reach::new(run, facts, &run.faults, mechanism::group(run, slo, paths));
    let miss = Miss {
        run,
        case,
        facts,
        place,
        slo,
        profile,
        objective,
        blame,
        harm: &harm,
        paths,
        reach,
        trials,
    };
    let waterfall = paths.map(|paths| paths.typical.clone().condensed());
    let mut mechanisms = miss.mechanisms();
    if let Some(omitted) = trials.needed_tcp(place) {
        mechanisms.retain(|mechanism| !matches!(mechanism, Mechanism::Occurrences { .. }));
        mechanisms.push(Mechanism::NeedsTcp { omitted: omitted.into() });
    }
    ObjectiveChart { mechanisms, waterfall, ..chart }
}

/// The objectives of a run: those of its scenario, and then the error budget.
fn sampled(run: &Run, case: Case<'_>, facts: &[FactRecord]) -> Vec<Sampled> {
    let staleness = |slo: &Objective, run: &Run| staleness::samples(slo, run, case, facts);
    let sources = MetricSources::new(run, facts).with_staleness(&staleness);
    let samples = |objective: Option<&Objective>| match objective {
        Some(one) => sources.samples(one),
        None => Some(alerts::spent(case.scenario.alert.as_ref()?, run)),
    };
    let one = |(place, slo): (usize, &Slo)| Sampled {
        slo: slo.clone(),
        samples: samples(case.scenario.slos.get(place)),
    };
    run.slos.iter().enumerate().map(one).collect()
}

impl Sampled {
    /// How far a value is beyond the limit; negative if it is within.
    fn excess(&self, value: u64) -> i128 {
        let above = i128::from(value) - i128::from(self.slo.limit.unwrap_or(0));
        if self.slo.measured.is_some_and(|it| it.higher_is_better) { -above } else { above }
    }

    /// The times of the samples that count against the objective, each with its weight.
    fn losses(&self) -> Vec<(u64, u64)> {
        let Some(samples @ Samples { fold, values, .. }) = &self.samples else { return Vec::new() };
        let mut values = values.clone();
        if *fold == Fold::Rate {
            // A rate suffers where samples are missing, so its losses come from its curve.
            let points = samples.curve(values.last().map_or(0, |(ns, _)| *ns).max(SECOND)).points;
            values = points
                .iter()
                .filter_map(|(ns, rate)| Some((*ns, (*rate)?.unsigned_abs())))
                .collect();
        }
        let mut before = 0;
        let weighed = values.iter().map(|&(ns, value)| {
            let excess = self.excess(value).max(0) as u64;
            let weight = match fold {
                Fold::Total => value - std::mem::replace(&mut before, value),
                Fold::Quantile(_) => excess.min(1),
                Fold::Mean | Fold::Faults(_) | Fold::Level | Fold::Rate => excess,
            };
            (ns, weight)
        });
        weighed.filter(|(_, weight)| *weight > 0).collect()
    }
}
