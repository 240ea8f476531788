//! Finds out how a run came to miss an SLO.
//!
//! A rule proposes a state of the cluster, such as a time without a leader. That state explains the miss only if most of the
//! bad samples fall into it. No rule knows a particular design.

mod experiments;
mod harm;
mod leadership;
mod load;
mod reach;

use std::collections::BTreeSet;

use wrack_history::fault_detail::{FaultDetail, LinkEffect, NodeEffect};
use wrack_history::mechanism::{Absence, Mechanism};
use wrack_history::objective_chart::Blame;
use wrack_history::{FactRecord, NodeIndex, Run};
use wrack_runner::Case;

use self::harm::{Harm, Span};
use self::reach::Reach;
use super::Sampled;

/// A missed SLO, with what is known about its run.
pub(super) struct Miss<'a> {
    run: &'a Run,
    case: Case<'a>,
    facts: &'a [FactRecord],
    /// The position of the SLO.
    place: usize,
    metric: &'a str,
    objective: &'a Sampled,
    /// The fault that did the most damage.
    fault: Option<usize>,
    /// Whether the SLO is missed without faults too, and that fault only made it worse.
    is_worsened: bool,
    reach: Reach,
    harm: Harm<'a>,
}

/// What a metric measures.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Subject {
    Requests,
    Queues,
    Replicas,
    Other,
}

impl Subject {
    fn of(metric: &str) -> Self {
        match metric {
            "availability"
            | "budget-spent"
            | "failover-time"
            | "latency"
            | "recovery"
            | "retry-amplification"
            | "service-time"
            | "throughput"
            | "write-success" => Self::Requests,
            "backlog" | "backlog-age" | "drain-time" | "event-lag" | "event-lag-as-seen"
            | "peak-backlog" | "reconciler-backlog" | "reconciliation" => Self::Queues,
            "convergence"
            | "propagation"
            | "replica-lag"
            | "replica-lag-positions"
            | "stale-hits"
            | "staleness" => Self::Replicas,
            _ => Self::Other,
        }
    }
}

impl<'a> Miss<'a> {
    pub fn new(
        run: &'a Run,
        case: Case<'a>,
        facts: &'a [FactRecord],
        place: usize,
        objective: &'a Sampled,
        blame: Option<Blame>,
    ) -> Self {
        // The error budget follows the SLOs of the scenario.
        let slo = case.scenario.slos.get(place);
        let metric = slo.map_or("budget-spent", |slo| slo.metric.as_str());
        let mut harm = match Subject::of(metric) {
            Subject::Requests => Harm::to_requests(run, slo, objective),
            _ => Harm::to_samples(objective),
        };
        harm.narrow(run, blame);
        let reach = Reach::new(run, facts, &run.faults);
        let fault = blame.and_then(Blame::fault);
        let is_worsened = matches!(blame, Some(Blame::Worsened(_)));
        Self { run, case, facts, place, metric, objective, fault, is_worsened, reach, harm }
    }

    /// The main reason, and perhaps a second one that made it worse.
    pub fn mechanisms(&self) -> Vec<Mechanism> {
        let subject = Subject::of(self.metric);
        let main = match (subject, self.metric) {
            (Subject::Requests, _) => self.of_requests(),
            (Subject::Queues | Subject::Replicas, _) => self.of_delays(),
            (_, "leaderless") => {
                self.no_quorum().or_else(|| self.churn()).or_else(|| self.no_leader())
            }
            (_, "leader-churn") => self.churn().or_else(|| self.no_leader()),
            (_, "dual-belief") => self.two_leaders(),
            (_, "lost-writes") => self.lossy_failover(),
            (_, "queue-length" | "utilisation") => self.overload(),
            _ => None,
        };
        if self.is_worsened
            && !matches!(main, Some(Mechanism::Timer { .. } | Mechanism::NoQuorum { .. }))
            && let Some(timer) = self.timer()
        {
            let known = main.filter(|main| !matches!(main, Mechanism::Symptoms { .. }));
            return [timer].into_iter().chain(known).collect();
        }
        let second = match &main {
            Some(Mechanism::NoQuorum { .. }) => self.stopped_voters(),
            Some(Mechanism::Overloaded { node, overload, .. }) => {
                self.client_retries().or_else(|| self.internal_retries(*node, overload))
            }
            Some(Mechanism::Symptoms { .. }) => self.client_retries(),
            Some(Mechanism::NoLeader { length_ns, .. }) if self.harm.median_ns() > *length_ns => {
                self.futile_attempts()
            }
            Some(Mechanism::Degraded { .. }) if subject == Subject::Requests => {
                self.client_retries()
            }
            Some(Mechanism::Degraded { .. }) => self.backlog(),
            Some(Mechanism::Backlog { .. }) => self.overload(),
            _ => None,
        };
        main.into_iter().chain(second).collect()
    }

    fn of_requests(&self) -> Option<Mechanism> {
        self.no_quorum()
            .or_else(|| self.no_leader())
            .or_else(|| self.clients_cut_off())
            .or_else(|| self.overload())
            .or_else(|| self.churn())
            // Without a nearby node, a quorum may have to include a distant one.
            .or_else(|| self.unavailable().map(|absent| self.cross_region().unwrap_or(absent)))
            .or_else(|| self.degraded())
            .or_else(|| self.cross_region())
            .or_else(|| self.timer())
            .or_else(|| self.harm.symptoms())
    }

    fn of_delays(&self) -> Option<Mechanism> {
        self.updates_blocked()
            .or_else(|| self.degraded())
            .or_else(|| self.backlog())
            .or_else(|| self.overload())
            .or_else(|| self.cross_region())
            .or_else(|| self.timer())
    }

    /// The nodes that the blamed fault took away, together with those that were already absent for the same reason.
    fn absent_nodes(&self) -> Option<(Vec<NodeIndex>, Absence, Span)> {
        let fault = &self.run.faults[self.fault?];
        let active = Span::of_fault(fault, self.run)?;
        let is_target =
            |node: &NodeIndex| fault.nodes.contains(&self.run.nodes[usize::from(*node)]);
        let targets = Vec::from_iter(self.reach.servers().filter(is_target));
        let absence_at = |ns| targets.iter().filter_map(|node| self.reach.absence(*node, ns)).min();
        let mut spans = self.reach.spans(|ns| absence_at(ns).is_some());
        spans.retain(|span| span.overlaps(active));
        let span = spans.into_iter().max_by_key(|span| self.harm.count_in(*span))?;
        let absence = absence_at(span.from_ns)?;
        let is_absent = |node: &NodeIndex| {
            let mut times = self.reach.changes_in(span);
            times.all(|ns| self.reach.absence(*node, ns) == Some(absence))
        };
        let nodes = Vec::from_iter(self.reach.servers().filter(is_absent));
        nodes.iter().any(|node| targets.contains(node)).then_some((nodes, absence, span))
    }

    fn updates_blocked(&self) -> Option<Mechanism> {
        let (nodes, absence, span) = self.absent_nodes()?;
        let blocked = Mechanism::UpdatesBlocked { nodes, absence, length_ns: span.length_ns() };
        // The backlog that builds up meanwhile also delays later updates.
        (self.harm.count_in(span) > 0).then_some(blocked)
    }

    fn unavailable(&self) -> Option<Mechanism> {
        let (nodes, absence, span) = self.absent_nodes()?;
        if !self.harm.is_mostly_in(span) {
            return None;
        }
        let mut served = self.run.history.operations.iter().filter(|operation| operation.is_ok());
        let is_total =
            !served.any(|ok| span.contains(ok.invoke.ns) && span.contains(ok.complete.ns));
        if !is_total && let Some(futile) = self.futile_attempts() {
            return Some(futile);
        }
        Some(Mechanism::Unavailable { nodes, absence, length_ns: span.length_ns(), is_total })
    }

    fn clients_cut_off(&self) -> Option<Mechanism> {
        let span = Span::of_fault(&self.run.faults[self.fault?], self.run)?;
        let mut clients = BTreeSet::new();
        let mut requests = 0;
        let mut leader = None;
        for request in self.harm.requests().filter(|request| span.contains(request.at_ns)) {
            let client = self.reach.client(request.client);
            let can_reach = |node| self.reach.are_linked(client, node, request.at_ns);
            if self.reach.servers().any(can_reach) {
                let term = self.reach.leader(request.at_ns);
                let Some(term) = term.filter(|term| !can_reach(term.node)) else { continue };
                leader = Some((term.role.clone(), term.node));
            }
            clients.insert(client);
            requests += 1;
        }
        self.harm.is_majority(requests).then_some(Mechanism::ClientsCutOff {
            clients: clients.len() as u32,
            leader,
            length_ns: span.length_ns(),
        })
    }

    fn degraded(&self) -> Option<Mechanism> {
        let fault = self.fault?;
        let is_degrading = match &self.run.faults[fault].detail {
            FaultDetail::Nodes { effect: NodeEffect::LoadSurge { .. }, .. } => {
                Subject::of(self.metric) == Subject::Requests
            }
            FaultDetail::Nodes { effect, .. } => {
                matches!(
                    effect,
                    NodeEffect::BusOutage
                        | NodeEffect::DiskError { .. }
                        | NodeEffect::DiskFull { .. }
                        | NodeEffect::SlowDisk { .. }
                        | NodeEffect::SlowWorker { .. }
                )
            }
            FaultDetail::Links { effect, .. } => !matches!(effect, LinkEffect::Duplicate { .. }),
            _ => false,
        };
        let span = Span::of_fault(&self.run.faults[fault], self.run)?;
        (is_degrading && self.harm.is_mostly_in(span)).then_some(Mechanism::Degraded { fault })
    }
}
