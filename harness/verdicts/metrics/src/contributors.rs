//! The single requests and changes behind the value of an SLO, and which of them count against it.

use std::cell::LazyCell;

use wrack_history::served::{Due, Latencies, due};
use wrack_history::{Fact, FactRecord, MetricId, NodeIndex};
use wrack_scenario::Objective;

use super::profile::{BadRequest, Flow, LateChange, Profile};
use super::{Delay, MetricSources, Spans, attempts_of, clients};

/// Where the SLO has no latency target, a request is slow if it takes this many times as long as a quick one.
const SLOW_FACTOR: u64 = 20;

/// One request, call or change that an SLO measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Contributor {
    /// When it began.
    pub from_ns: u64,
    /// When it ended, or else when the run did.
    pub to_ns: u64,
    /// Whether it counts against the SLO.
    pub is_bad: bool,
    /// Whether it was served, or has arrived.
    pub has_succeeded: bool,
    pub kind: ContributorKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ContributorKind {
    /// The request at this position in the history.
    Request(usize),
    /// A call between two parts of an architecture.
    Call,
    /// An event or a write, with the replica that waited for it if that is known.
    Change(Option<NodeIndex>),
}

impl MetricSources<'_> {
    /// The contributors of an SLO with this limit, in order of time; none unless it measures requests or changes.
    ///
    /// Good ones from outside the SLO's time span are included, because they show what is normal.
    pub fn contributors(&self, objective: &Objective, limit: u64) -> Vec<Contributor> {
        let mut all = self.narrowed(objective, |sources| {
            let mut all = match Profile::of(objective.metric) {
                _ if sources.lacks.is_some() => Vec::new(),
                Profile::Requests(bad) => {
                    let limit_ns = objective.deadline_ns.unwrap_or(limit);
                    self.requests(sources, objective.function.as_deref(), bad, limit_ns)
                }
                Profile::Changes(flow, late) => {
                    let delays = sources.flow(flow, objective.metric);
                    sources.changes(&delays, late, objective.deadline_ns.unwrap_or(limit))
                }
                _ => Vec::new(),
            };
            if let Some((spans, _)) = sources.measure(objective).timed {
                let is_selected = |one: &Contributor| match one.kind {
                    ContributorKind::Change(_) => overlaps(&spans, one),
                    _ => spans.contain(one.from_ns),
                };
                all.retain(|one| !one.is_bad || is_selected(one));
            }
            all
        });
        all.sort_by_key(|one| one.from_ns);
        all
    }

    /// The requests of all users, for the error budget and alerts.
    pub fn all_requests(&self) -> Vec<Contributor> {
        self.requests(self, None, BadRequest::Failed, 0)
    }

    /// The requests in `selected`, which are a selection from these sources.
    fn requests(
        &self,
        selected: &MetricSources<'_>,
        function: Option<&str>,
        bad: BadRequest,
        limit_ns: u64,
    ) -> Vec<Contributor> {
        let run = selected.run;
        let slow_ns = LazyCell::new(|| {
            let quick = Latencies::of(due(run).filter(|request| request.is_served));
            quick.map_or(u64::MAX, |all| all.at(25).saturating_mul(SLOW_FACTOR))
        });
        let is_disrupted =
            |request: &Due<'_>| !request.is_served || request.latency_ns > Some(*slow_ns);
        let is_in_fault = |ns| {
            let mut injected = run.faults.iter().filter(|fault| fault.injected_ns.is_some());
            injected.any(|fault| {
                fault.injected_ns <= Some(ns) && fault.healed_ns.is_none_or(|end_ns| ns < end_ns)
            })
        };
        let is_bad = |request: &Due<'_>| match bad {
            BadRequest::Failed | BadRequest::FailedWrite => !request.is_served,
            BadRequest::Slow => request.latency_ns > Some(limit_ns),
            BadRequest::SlowButServed => request.is_served && request.latency_ns > Some(limit_ns),
            BadRequest::Overdue => !request.is_served || request.latency_ns > Some(limit_ns),
            BadRequest::Retried => request.operation.is_some_and(|one| attempts_of(one) > 1),
            BadRequest::Disrupted => is_disrupted(request),
            BadRequest::DisruptedAfterFaults => {
                is_disrupted(request)
                    && !is_in_fault(request.at_ns)
                    && !is_in_fault(request.until_ns)
            }
        };
        let requests: Box<dyn Iterator<Item = Due<'_>>> = match bad {
            BadRequest::FailedWrite => Box::new(clients::writes(run)),
            _ => Box::new(due(run)),
        };
        // The run that stands for the calls between parts has no nodes.
        let are_calls = run.nodes.is_empty();
        let operations = &self.run.history.operations;
        let contributor = |request: &Due<'_>| {
            let operation = request.operation?;
            let kind = if are_calls {
                ContributorKind::Call
            } else {
                // Unless the SLO has selected from a copy, the operation is an element of the history.
                let search =
                    || operations.binary_search_by_key(&operation.invoke, |one| one.invoke).ok();
                ContributorKind::Request(operations.element_offset(operation).or_else(search)?)
            };
            Some(Contributor {
                from_ns: request.at_ns,
                to_ns: request.until_ns,
                is_bad: is_bad(request),
                has_succeeded: request.is_served,
                kind,
            })
        };
        let is_selected = |request: &Due<'_>| {
            request.is_counted
                && (are_calls || function.is_none_or(|name| request.function == name))
        };
        requests.filter(is_selected).filter_map(|request| contributor(&request)).collect()
    }

    fn flow(&self, flow: Flow, metric: MetricId) -> Vec<Delay> {
        let metrics: &[MetricId] = match flow {
            Flow::DeadLetters => return self.dead_letters(),
            Flow::Own => &[metric],
            Flow::Events => &[MetricId::EventLag],
            // The readers of an architecture do not wait for its queues.
            Flow::Any if metric != MetricId::Staleness || self.run.call_graph.is_none() => {
                &[MetricId::Reconciliation, MetricId::ReplicaLagPositions, MetricId::Convergence]
            }
            Flow::Replication | Flow::Any => &[MetricId::ReplicaLagPositions],
        };
        let mut all = metrics.iter().map(|metric| self.delays(*metric));
        all.find(|delays| !delays.is_empty()).unwrap_or_default()
    }

    fn dead_letters(&self) -> Vec<Delay> {
        let mut ends_ns = self.queues().dead_letters_ns.clone();
        let delay = |record: &FactRecord| match record.fact {
            Fact::Queued { operation, .. } => {
                Some(Delay::new(record.ns, Some(ends_ns.remove(&operation)?)))
            }
            _ => None,
        };
        self.facts.iter().filter_map(delay).collect()
    }

    fn changes(&self, delays: &[Delay], late: LateChange, limit_ns: u64) -> Vec<Contributor> {
        let phases = self.run.phases;
        let end_ns = |delay: &Delay| delay.to_ns.unwrap_or(phases.end_ns);
        let length_ns = |delay: &Delay| end_ns(delay).saturating_sub(delay.from_ns);
        let is_candidate =
            |delay: &&Delay| late != LateChange::LeftOver || end_ns(delay) > phases.quiet_end_ns;
        let longest_ns = delays.iter().filter(is_candidate).map(length_ns).max().unwrap_or(0);
        let contributor = |delay: &Delay| Contributor {
            from_ns: delay.from_ns,
            to_ns: end_ns(delay),
            is_bad: match late {
                LateChange::OverLimit => length_ns(delay) > limit_ns,
                LateChange::LeftOver | LateChange::Slowest => {
                    is_candidate(&delay) && 2 * length_ns(delay) >= longest_ns
                }
            },
            has_succeeded: delay.to_ns.is_some(),
            kind: ContributorKind::Change(delay.node),
        };
        delays.iter().map(contributor).collect()
    }
}

fn overlaps(spans: &Spans, contributor: &Contributor) -> bool {
    spans.0.iter().any(|span| span.start <= contributor.to_ns && contributor.from_ns < span.end)
}
