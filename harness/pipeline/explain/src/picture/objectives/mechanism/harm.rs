//! The requests or samples that count against an SLO.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::Run;
use wrack_history::fault::ResolvedFault;
use wrack_history::mechanism::Mechanism;
use wrack_history::objective_chart::Blame;
use wrack_history::served::{Due, Latencies, due};
use wrack_metrics::Spans;
use wrack_scenario::Objective;

use super::Sampled;

/// Where the SLO has no latency target, a request is slow if it takes this many times as long as a quick one.
const SLOW_FACTOR: u64 = 20;

/// A stretch of time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Span {
    pub from_ns: u64,
    pub to_ns: u64,
}

impl Span {
    pub fn of_fault(fault: &ResolvedFault, run: &Run) -> Option<Self> {
        Some(Self {
            from_ns: fault.injected_ns?,
            to_ns: fault.healed_ns.unwrap_or(run.phases.end_ns),
        })
    }

    pub fn length_ns(self) -> u64 {
        self.to_ns.saturating_sub(self.from_ns)
    }

    pub fn contains(self, ns: u64) -> bool {
        (self.from_ns..self.to_ns).contains(&ns)
    }

    /// Spans that touch each other overlap.
    pub fn overlaps(self, other: Self) -> bool {
        self.from_ns <= other.to_ns && other.from_ns <= self.to_ns
    }
}

/// The time of each bad sample, with its request if it has one.
pub(super) struct Harm<'a>(Vec<(Span, Option<Due<'a>>)>);

impl<'a> Harm<'a> {
    pub fn to_samples(objective: &Sampled) -> Self {
        let losses = objective.losses().into_iter();
        Self(losses.map(|(ns, _)| (Span { from_ns: ns, to_ns: ns }, None)).collect())
    }

    /// Without an `slo`, the harm to the error budget.
    pub fn to_requests(run: &'a Run, slo: Option<&Objective>, objective: &Sampled) -> Self {
        let quick = Latencies::of(due(run).filter(|request| request.is_served));
        let slow_ns = quick.map_or(u64::MAX, |all| all.at(25).saturating_mul(SLOW_FACTOR));
        let loss_times = BTreeSet::from_iter(objective.losses().into_iter().map(|(ns, _)| ns));
        let is_bad = |request: &Due<'_>| match slo.map(|slo| slo.metric.as_str()) {
            Some("latency" | "service-time") => request.latency_ns > objective.slo.limit,
            Some("retry-amplification") => attempts(request) > 1,
            Some("failover-time" | "recovery" | "throughput") => {
                !request.is_served || request.latency_ns > Some(slow_ns)
            }
            _ => !request.is_served,
        };
        let mut bad = Vec::from_iter(due(run).filter(|request| request.is_counted).filter(is_bad));
        if let Some(slo) = slo {
            bad.retain(|request| {
                slo.function.as_ref().is_none_or(|name| request.function == *name)
            });
            bad.retain(|request| {
                slo.metric != "write-success" || loss_times.contains(&request.at_ns)
            });
            bad.retain(|request| selects_client(slo, run, request.client));
            if let Ok(Spans(ranges)) = Spans::of(run, slo.selection.span.as_ref()) {
                bad.retain(|request| ranges.iter().any(|range| range.contains(&request.at_ns)));
            }
            if slo.metric == "recovery" {
                let faults = Vec::from_iter(
                    run.faults.iter().filter_map(|fault| Span::of_fault(fault, run)),
                );
                bad.retain(|request| !faults.iter().any(|fault| fault.contains(request.until_ns)));
            }
        }
        let timed = |request: Due<'a>| {
            (Span { from_ns: request.at_ns, to_ns: request.until_ns }, Some(request))
        };
        Self(bad.into_iter().map(timed).collect())
    }

    /// Keeps the harm from the blamed fault until the next one. If no fault is to blame, it keeps the harm outside faults.
    pub fn narrow(&mut self, run: &Run, blame: Option<Blame>) {
        let Some(blame) = blame else { return };
        let faults =
            Vec::from_iter(run.faults.iter().filter_map(|fault| Span::of_fault(fault, run)));
        let Some(blamed) = blame.fault().and_then(|fault| Span::of_fault(&run.faults[fault], run))
        else {
            self.0.retain(|(span, _)| !faults.iter().any(|fault| fault.overlaps(*span)));
            return;
        };
        let next_ns =
            faults.iter().map(|fault| fault.from_ns).filter(|ns| *ns > blamed.to_ns).min();
        let aftermath = Span { to_ns: next_ns.unwrap_or(u64::MAX), ..blamed };
        self.0.retain(|(span, _)| span.overlaps(aftermath));
    }

    pub fn requests(&self) -> impl Iterator<Item = &Due<'a>> {
        self.0.iter().filter_map(|(_, request)| request.as_ref())
    }

    /// From the first bad sample to the last.
    pub fn span(&self) -> Option<Span> {
        let from_ns = self.0.iter().map(|(span, _)| span.from_ns).min()?;
        Some(Span { from_ns, to_ns: self.0.iter().map(|(span, _)| span.to_ns).max()? })
    }

    /// How long a typical bad request took.
    pub fn median_ns(&self) -> u64 {
        let mut lengths = Vec::from_iter(self.0.iter().map(|(span, _)| span.length_ns()));
        lengths.sort_unstable();
        lengths.get(lengths.len() / 2).copied().unwrap_or(0)
    }

    pub fn count_in(&self, span: Span) -> usize {
        self.count_in_any(&[span])
    }

    pub fn count_in_any(&self, spans: &[Span]) -> usize {
        self.0.iter().filter(|(sample, _)| spans.iter().any(|span| span.overlaps(*sample))).count()
    }

    pub fn is_majority(&self, count: usize) -> bool {
        2 * count > self.0.len()
    }

    pub fn is_mostly_in(&self, span: Span) -> bool {
        self.is_majority(self.count_in(span))
    }

    /// The span that holds most of the harm, if there is one.
    pub fn main_span(&self, spans: impl IntoIterator<Item = Span>) -> Option<Span> {
        let main = spans.into_iter().max_by_key(|span| self.count_in(*span));
        main.filter(|span| self.is_mostly_in(*span))
    }

    /// What clients saw.
    pub fn symptoms(&self) -> Option<Mechanism> {
        let Span { from_ns, to_ns } = self.span()?;
        let failed = Vec::from_iter(self.requests().filter(|request| request.is_error()));
        let mut errors = BTreeMap::<_, usize>::new();
        for error in
            failed.iter().filter_map(|request| request.operation?.details.as_ref()?.error.as_ref())
        {
            *errors.entry(error).or_default() += 1;
        }
        let error = errors.into_iter().find(|(_, count)| 2 * count > failed.len());
        let timed_out = self.requests().filter(|request| request.is_given_up()).count();
        Some(Mechanism::Symptoms {
            from_ns,
            to_ns,
            timed_out: timed_out as u64,
            failed: failed.len() as u64,
            slow: (self.0.len() - timed_out - failed.len()) as u64,
            error: error.map(|(error, _)| error.clone()),
        })
    }
}

/// How often the client sent a request.
pub(super) fn attempts(request: &Due<'_>) -> u64 {
    let attempts = request.operation.and_then(|operation| operation.details.as_ref()?.attempts);
    attempts.unwrap_or(1).into()
}

fn selects_client(slo: &Objective, run: &Run, client: u32) -> bool {
    let name = &run.nodes[run.nodes.len() - run.clients as usize + client as usize];
    let region = slo.selection.region.as_ref().and_then(|region| run.regions.named(region));
    let clients = &slo.selection.clients;
    !slo.selection.has_members()
        || clients.contains(name)
        || region.is_some_and(|region| region.clients.contains(name))
}
