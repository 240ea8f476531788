//! Measures the part of a run that an SLO selects.
//!
//! Functions, clients and nodes are selected by measuring a copy of the run without the others. Times are selected from the
//! metric's samples, which its chart draws as well.

use std::collections::BTreeSet;

use wrack_history::{MetricId, NodeIndex, Run, SmolStr};
use wrack_plain_text::text::counted;
use wrack_scenario::slo::selection::measures_requests;
use wrack_scenario::{Bound, Objective};

use super::observed::EVENTS_MIN;
use super::{Fold, MetricSources, Observed, Samples, Spans, latency, observe, usage, windows};

/// The value of an SLO's metric.
pub(super) struct Measurement {
    pub observed: Observed,
    pub met: Option<bool>,
    /// The time that the value is from, and all samples that the SLO selects; `None` unless it selects by time.
    pub timed: Option<(Spans, Samples)>,
}

impl Measurement {
    fn new(observed: Observed, objective: &Objective) -> Self {
        Self { met: observed.meets(objective.bound), observed, timed: None }
    }
}

impl MetricSources<'_> {
    /// The samples that an SLO selects; `None` if its metric is only one number.
    pub fn samples(&self, objective: &Objective) -> Option<Samples> {
        let samples = self.narrowed(objective, |sources| {
            if selects_samples(objective) {
                return sources.measure(objective).timed.map(|(_, samples)| samples);
            }
            sources.all_samples(objective)
        });
        samples.filter(|samples| !samples.values.is_empty())
    }

    /// Calls `work` with sources that have only the SLO's place, function, clients and nodes.
    pub(super) fn narrowed<T>(
        &self,
        objective: &Objective,
        work: impl FnOnce(&MetricSources<'_>) -> T,
    ) -> T {
        let members = members(self.run, objective);
        if let Some(place) = &objective.selection.place {
            if members.is_none() {
                return self.at(place, objective, work);
            }
            let region =
                MetricSources { nodes: members, ..MetricSources::new(self.run, self.facts) };
            return region.at(place, objective, work);
        }
        // These metrics select their function themselves, which saves the copy.
        let filters_itself = matches!(
            objective.metric,
            MetricId::Latency | MetricId::ServiceTime | MetricId::Staleness
        );
        let function = objective.function.as_ref().filter(|_| !filters_itself);
        if function.is_none() && members.is_none() {
            return work(self);
        }
        if !measures_requests(objective.metric) {
            return work(&MetricSources {
                nodes: members,
                ..MetricSources::new(self.run, self.facts)
            });
        }
        let mut run = self.run.clone();
        if let Some(function) = function {
            run.history.operations.retain(|operation| operation.function == *function);
        }
        if let Some(members) = members {
            let servers = run.nodes.len() - run.clients as usize;
            let workload = run.demand.as_ref().map_or(usize::MAX, |demand| demand.clients.len());
            run.history.operations.retain(|operation| {
                let client = operation.client(self.run.clients) as usize;
                // The selected clients' reads are compared with everybody's writes, and with the final reads.
                let is_reference = objective.metric == MetricId::Staleness
                    && (client >= workload || !self.run.functions.only_reads(operation));
                is_reference || members.contains(&((servers + client) as NodeIndex))
            });
        }
        work(&MetricSources { staleness: self.staleness, ..MetricSources::new(&run, self.facts) })
    }

    /// Measures the SLO's time span and windows. The sources must be [narrowed](Self::narrowed) already.
    pub(super) fn measure(&self, objective: &Objective) -> Measurement {
        let whole = observe(objective, self.run, self);
        if !selects_samples(objective) || matches!(whole, Observed::Nothing(_)) {
            return Measurement::new(whole, objective);
        }
        let mut found = match self.measure_samples(objective) {
            Ok(found) => found,
            Err(why) => return Measurement::new(Observed::Unselected(why), objective),
        };
        // If the checker can only give a lower bound, the same goes for any part of its samples.
        if objective.metric == MetricId::Staleness
            && let Observed::Unfinished { beside, .. } = whole
            && let Observed::Time { ns, events } = found.observed
        {
            found.observed = Observed::Unfinished { ns, beside, events };
            found.met = found.observed.meets(objective.bound);
        }
        found
    }

    fn measure_samples(&self, objective: &Objective) -> Result<Measurement, &'static str> {
        let spans = Spans::of(self.run, objective.selection.span.as_ref())?;
        let window_ns = objective.selection.window_ns;
        if spans.0.iter().any(|span| Some(span.end - span.start) < window_ns) {
            return Err("the window is longer than the selected time span");
        }
        let measure = |samples: Samples| in_time(samples.within(&spans), &spans, objective);
        match objective.metric {
            MetricId::Latency => {
                let [usual, strict] = latency::both_ways(self.run, objective).map(measure);
                Ok(unless_missed(usual, strict))
            }
            MetricId::Utilisation => {
                if window_ns.is_some_and(|ns| usage::nodes(self).any(|node| ns < node.interval_ns))
                {
                    return Err(
                        "the window is shorter than the interval at which utilisation is sampled",
                    );
                }
                let nodes = usage::nodes(self).map(usage::busy).map(measure);
                nodes
                    .max_by_key(|node| node.observed.measured(false).map(|value| value.number))
                    .ok_or(NO_SAMPLES)
            }
            _ => self.all_samples(objective).map(measure).ok_or(NO_SAMPLES),
        }
    }
}

const NO_SAMPLES: &str = "the selection contains no samples";

/// Whether the SLO's value is computed from some of its metric's samples.
fn selects_samples(objective: &Objective) -> bool {
    match objective.metric {
        // These metrics apply their time span themselves.
        MetricId::BudgetSpent | MetricId::DrainTime => false,
        MetricId::Staleness => objective.selection.is_timed() || objective.selection.has_members(),
        _ => objective.selection.is_timed(),
    }
}

/// The nodes and clients that an SLO selects; `None` for all.
fn members(run: &Run, objective: &Objective) -> Option<BTreeSet<NodeIndex>> {
    let selection = &objective.selection;
    if !selection.has_members() {
        return None;
    }
    let mut names: BTreeSet<&SmolStr> = selection.clients.iter().collect();
    if let Some(region) = selection.region.as_ref().and_then(|name| run.regions.named(name)) {
        names.extend(region.members());
    }
    let selected = run.nodes.iter().enumerate().filter(|(_, name)| names.contains(name));
    Some(selected.map(|(index, _)| index as NodeIndex).collect())
}

/// Measures the samples of some spans: all together, or in their worst window.
fn in_time(samples: Samples, spans: &Spans, objective: &Objective) -> Measurement {
    let Some(length_ns) = objective.selection.window_ns else {
        let whole = Measurement::new(fold(&samples, spans, objective), objective);
        return Measurement { timed: Some((spans.clone(), samples)), ..whole };
    };
    // The minimum applies to the whole selection, because a short window rarely has that many events.
    let events_min = if samples.values.len() as u64 >= EVENTS_MIN { 1 } else { EVENTS_MIN };
    let in_worst = |values: &[(u64, u64)]| {
        let Some(window) =
            windows::worst(values, samples.fold, spans, length_ns, objective.bound.is_minimum())
        else {
            return Measurement::new(Observed::Unselected(NO_SAMPLES), objective);
        };
        let time = Spans::single(window.clone());
        let observed = fold(&samples.within(&time), &time, objective);
        let mut drawn = samples.clone();
        drawn.window = Some(window);
        Measurement {
            met: observed.meets_with(objective.bound, events_min),
            observed,
            timed: Some((time, drawn)),
        }
    };
    let by_value = in_worst(&samples.values);
    if by_value.met == Some(false) || samples.waits().all(|(_, wait)| wait.is_over) {
        return by_value;
    }
    // An unfinished wait may be arbitrarily long, so its window may be the worst.
    let endless =
        samples.waits().map(|(ns, wait)| (ns, if wait.is_over { wait.ns } else { u64::MAX }));
    in_worst(&Vec::from_iter(endless))
}

/// The first measurement, unless only the second one misses the SLO.
fn unless_missed(first: Measurement, second: Measurement) -> Measurement {
    if first.met != Some(false) && second.met == Some(false) { second } else { first }
}

fn fold(samples: &Samples, spans: &Spans, objective: &Objective) -> Observed {
    let events = samples.values.len() as u64;
    let value = samples.figure_of(&samples.values).unwrap_or(0);
    let sum = || samples.values.iter().map(|(_, value)| value).sum::<u64>();
    let beside = counted(events, "events");
    let waits = || samples.waits().map(|(_, wait)| wait);
    let quantile = f64::from(objective.quantile_per_million) / 1_000_000.0;
    match (objective.metric, samples.fold, objective.bound) {
        (_, Fold::Rate, _) => Observed::Rate { events, ns: spans.length_ns() },
        (_, Fold::Total, Bound::AtMost(_)) => {
            Observed::Span { ns: value, beside: "in total".into() }
        }
        (_, Fold::Total | Fold::Level, _) => Observed::Number(value),
        _ if events == 0 => Observed::Unselected(NO_SAMPLES),
        (MetricId::QueueLength, ..) => Observed::Number(value),
        (MetricId::Utilisation, ..) => {
            Observed::Ratio { per_million: value, beside: "busiest node".into(), events: None }
        }
        (MetricId::Latency, ..) => latency::of_waits(waits, quantile),
        // A histogram would count 0 as 1 ns, and miss a limit of 0.
        (MetricId::Staleness, ..) if value == 0 => Observed::Time { ns: 0, events },
        (MetricId::Propagation, ..) if waits().all(|wait| wait.is_over) => {
            Observed::Span { ns: value, beside: counted(events, "changes") }
        }
        (_, _, Bound::AtMost(_)) => Observed::of_waits(waits(), quantile),
        (_, Fold::Mean, Bound::AtMostCount(_)) => {
            Observed::Count { count: sum().div_ceil(events), beside, events }
        }
        (_, Fold::Mean, _) => Observed::Share { part: sum() / 1_000_000, whole: events },
        _ => Observed::Count { count: value, beside, events },
    }
}
