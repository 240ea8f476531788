//! Mechanisms in what the parts of an architecture decided about their calls: rotation, retries and redeliveries.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::call_graph::{CallGraph, CallLog, PartType, Restraint, RestraintReason};
use wrack_history::duration::SECOND;
use wrack_history::mechanism::Mechanism;
use wrack_history::{NodeIndex, SmolStr};

use super::Miss;
use super::load::calls_in;
use crate::picture::objectives::harm::Period;

/// A replica that left the rotation longer before the harm began has probably come back.
const OUT_BEFORE_NS: u64 = 10 * SECOND;

impl Miss<'_> {
    /// The replicas that left the rotation, in the part of a node that had too much work.
    pub(super) fn out_of_rotation(&self, node: NodeIndex) -> Option<Mechanism> {
        let graph = self.run.call_graph.as_ref()?;
        let part = &graph.parts[part_of(graph, node)?];
        let span = self.harm.span()?;
        let span = Period { from_ns: span.from_ns.saturating_sub(OUT_BEFORE_NS), ..span };
        let all = graph.restraints.iter().filter(|it| {
            it.reason != RestraintReason::RetryBudget
                && part.nodes.contains(&it.callee)
                && span.contains(it.ns)
        });
        let first = all.clone().next()?;
        let replicas = all.filter(|it| it.reason == first.reason).map(|it| it.callee);
        Some(Mechanism::OutOfRotation {
            part: part.name.clone(),
            replicas: BTreeSet::from_iter(replicas).len() as u32,
            from_ns: first.ns,
            reason: first.reason,
            needs: self.called_by_check(first).unwrap_or_default(),
        })
    }

    /// The parts that a replica calls in order to pass the check that has taken it out.
    fn called_by_check(&self, restraint: &Restraint) -> Option<Vec<SmolStr>> {
        let architecture = self.case.scenario.architecture.as_ref()?;
        let callee = architecture.part_of(restraint.callee)?;
        let service = architecture.part(callee).service()?;
        let endpoint = match restraint.reason {
            RestraintReason::Readiness => &service.lifecycle.readiness.as_ref()?.endpoint,
            RestraintReason::HealthChecks => {
                let caller = architecture.part(architecture.part_of(restraint.caller)?);
                let links = caller.service()?.links.iter().filter(|link| link.to.contains(&callee));
                &links.filter_map(|link| link.health.as_ref()).next()?.endpoint
            }
            RestraintReason::Ejection | RestraintReason::RetryBudget => return None,
        };
        let mut names = BTreeSet::new();
        for step in &service.endpoints[service.endpoint(endpoint.as_ref()?)?].steps {
            step.for_each_call(&mut |call| {
                let callees = service.links.get(call.link).into_iter().flat_map(|link| &link.to);
                names.extend(callees.map(|part| architecture.part(*part).name.clone()));
            });
        }
        Some(Vec::from_iter(names))
    }

    /// A retry budget ended at least half of the failed calls of some caller to the part of this node.
    pub(super) fn no_retry_budget(&self, node: NodeIndex) -> Option<Mechanism> {
        let graph = self.run.call_graph.as_ref()?;
        let callee = part_of(graph, node)?;
        let span = self.harm.span()?;
        graph.calls.iter().filter(|log| log.to == callee).find_map(|log| {
            let [from, to] = [log.from, log.to].map(|part| &graph.parts[part]);
            let is_denial = |it: &&Restraint| {
                it.reason == RestraintReason::RetryBudget
                    && from.nodes.contains(&it.caller)
                    && to.nodes.contains(&it.callee)
                    && span.contains(it.ns)
            };
            let denied = graph.restraints.iter().filter(is_denial).count() as u64;
            let failed =
                log.samples.iter().filter(|it| it.error.is_some() && span.contains(it.end_ns));
            let failed = failed.count() as u64;
            (denied > 0 && 2 * denied >= failed).then(|| Mechanism::NoRetryBudget {
                caller: from.name.clone(),
                callee: to.name.clone(),
                denied,
                failed,
            })
        })
    }

    /// The call that failed most often in the consumer with this node, which then did not confirm its event.
    pub(super) fn failed_in_consumer(&self, node: NodeIndex) -> Option<Mechanism> {
        let graph = self.run.call_graph.as_ref()?;
        let consumer = part_of(graph, node)?;
        most_failed(graph, self.harm.span()?, |log| log.from == consumer)
    }

    /// Who repeated calls to the part that the SLO is about, and which failed call came before that.
    pub(super) fn repeated_calls(&self) -> Option<Vec<Mechanism>> {
        let graph = self.run.call_graph.as_ref()?;
        let place = self.slo?.selection.place.as_ref().map(ToString::to_string);
        let whole = Period { from_ns: 0, to_ns: u64::MAX };
        let repeats = |log: &CallLog| {
            let attempts: u64 = log.samples.iter().map(|call| u64::from(call.attempts)).sum();
            let sent = log.samples.iter().filter(|call| call.attempts > 0);
            attempts - BTreeSet::from_iter(sent.map(|call| call.origin)).len() as u64
        };
        let has_effects = |log: &&CallLog| {
            let callee = &graph.parts[log.to];
            matches!(callee.kind, PartType::External | PartType::Store)
                && place.as_ref().is_none_or(|name| callee.name == *name)
        };
        let log = graph.calls.iter().filter(has_effects).max_by_key(|log| repeats(log))?;
        let repeated = (repeats(log) > 0).then(|| Mechanism::RepeatedCalls {
            caller: graph.parts[log.from].name.clone(),
            callee: graph.parts[log.to].name.clone(),
            repeats: repeats(log),
        })?;
        let mut on_the_way = BTreeSet::from([log.from]);
        for _ in &graph.parts {
            let callers = graph.calls.iter().filter(|other| on_the_way.contains(&other.to));
            on_the_way.extend(Vec::from_iter(callers.map(|other| other.from)));
        }
        let failed = most_failed(graph, whole, |other| on_the_way.contains(&other.from));
        Some([repeated].into_iter().chain(failed).collect())
    }

    /// The lag that the file gives to the store with this node, if it is at least half of a delay.
    pub(super) fn replica_lag(&self, node: NodeIndex, delay_ns: u64) -> Option<Mechanism> {
        let architecture = self.case.scenario.architecture.as_ref()?;
        let part = architecture.part(architecture.part_of(node)?);
        let lag_ns = part.store()?.send_lag_ns() + part.store()?.replay_lag_ns();
        (2 * lag_ns >= delay_ns).then(|| Mechanism::ReplicaLag { store: part.name.clone(), lag_ns })
    }
}

fn part_of(graph: &CallGraph, node: NodeIndex) -> Option<usize> {
    graph.parts.iter().position(|part| part.nodes.contains(&node))
}

/// The most frequent error among the chosen calls. The calls of a consumer to its queue are its events, and do not count.
fn most_failed(
    graph: &CallGraph,
    span: Period,
    is_chosen: impl Fn(&CallLog) -> bool,
) -> Option<Mechanism> {
    let mut counts = BTreeMap::<_, u64>::new();
    for (position, log) in graph.calls.iter().enumerate() {
        if is_chosen(log) && graph.parts[log.to].kind != PartType::Queue {
            for error in calls_in(log, span).filter_map(|call| call.error) {
                *counts.entry((position, error)).or_default() += 1;
            }
        }
    }
    let ((position, error), failed) = counts.into_iter().max_by_key(|(_, count)| *count)?;
    let log = &graph.calls[position];
    Some(Mechanism::FailedCalls {
        caller: graph.parts[log.from].name.clone(),
        callee: graph.parts[log.to].name.clone(),
        error,
        failed,
        calls: calls_in(log, span).count() as u64,
    })
}
