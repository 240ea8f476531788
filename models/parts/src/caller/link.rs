//! What one node knows about the replicas of a callee, and how it picks one.

use std::cell::{Cell, RefCell};

use smallvec::SmallVec;
use wrack_architecture::{Balancing, Link, PartKind};
use wrack_history::call_graph::{CallError, RestraintReason};
use wrack_history::digest::Digest;
use wrack_sim::NodeId;
use wrack_sim::client::RetryBudget;

use super::breaker::{BreakerState, Pass};
use super::{Caller, Failure, OpenCall};
use crate::Deployment;
use crate::process::Process;
use crate::slots::Slots;

/// The state of a link on one node.
pub struct LinkState<'a> {
    pub settings: &'a Link,
    /// Its position among the links of its service.
    pub position: usize,
    pub slots: Slots,
    pub breaker: BreakerState,
    /// The nodes that take calls.
    pub replicas: Vec<Replica>,
    /// For a store: the node that is believed to lead it.
    pub leader: Cell<NodeId>,
    budget: Option<RetryBudget>,
    /// The position in `replicas` at which the next turn starts.
    next_turn: Cell<usize>,
    /// Counts the turns that the replicas would have had if none were drained.
    usual_turn: Cell<usize>,
    /// Whether each key lives on one node, so that another node is no alternative.
    is_sharded: bool,
}

/// A node of the callee.
pub struct Replica {
    pub id: NodeId,
    is_near: bool,
    in_flight: Cell<u32>,
    ejection: BreakerState,
}

/// An attempt that a replica has not answered yet.
pub struct InFlight<'a> {
    replica: &'a Replica,
    pass: Option<Pass>,
}

/// The nodes that the attempts of a call went to.
#[derive(Default)]
pub struct Tried {
    nodes: RefCell<SmallVec<NodeId, 4>>,
    /// The node that decides the call's outcome. A node that only redirects is not to blame for a failure.
    pub responsible: Cell<Option<NodeId>>,
}

impl Tried {
    pub fn add(&self, node: NodeId) {
        if !self.contains(node) {
            self.responsible.set(Some(node));
        }
        self.nodes.borrow_mut().push(node);
    }

    pub fn last(&self) -> Option<NodeId> {
        self.nodes.borrow().last().copied()
    }

    fn contains(&self, node: NodeId) -> bool {
        self.nodes.borrow().contains(&node)
    }
}

impl<'a> LinkState<'a> {
    pub fn new(process: &Process<'_>, settings: &'a Link, position: usize) -> Self {
        let parts = || settings.to.iter().map(|part| process.architecture().part(*part));
        let nodes = parts()
            .flat_map(|part| part.store().map_or(&part.nodes, |store| &store.entries).clone());
        let replica = |id| Replica {
            id,
            is_near: !settings.prefers_near || process.deployment.is_same_region(process.id(), id),
            in_flight: Cell::new(0),
            ejection: BreakerState::new(settings.ejection),
        };
        let replicas = Vec::from_iter(nodes.map(NodeId).map(replica));
        Self {
            settings,
            position,
            slots: Slots::new(settings.limit),
            breaker: BreakerState::new(settings.breaker),
            leader: Cell::new(replicas[0].id),
            budget: settings.budget_per_million.map(RetryBudget::new),
            // Callers that start together must not take their turns in step.
            next_turn: Cell::new(
                process.random(|stream| stream.below(replicas.len() as u64)) as usize
            ),
            usual_turn: Cell::new(0),
            is_sharded: parts().any(|part| matches!(part.kind, PartKind::Cache(_))),
            replicas,
        }
    }

    /// Counts a call as moved if it is the turn of a drained replica among those that would usually get it.
    fn count_moved(&self, usual: &[&Replica], deployment: &Deployment) {
        let turn = self.usual_turn.replace(self.usual_turn.get() + 1);
        let node = usual[turn % usual.len()].id;
        if deployment.is_drained(node) {
            deployment.count_moved(node);
        }
    }

    /// Whether the limit on ejections allows one more.
    fn may_eject(&self, deployment: &Deployment) -> bool {
        let known = self.replicas.iter().filter(|replica| deployment.is_in_service(replica.id));
        let ejected = known.clone().filter(|replica| replica.ejection.is_open()).count() as u64;
        let share = self.settings.ejection.map_or(0, |ejection| ejection.open_per_million_max);
        share == 1_000_000 || (ejected + 1) * 1_000_000 <= known.count() as u64 * u64::from(share)
    }

    /// Adds the share of a retry that a new call earns.
    pub(crate) fn earn_retries(&self) {
        self.budget.iter().for_each(RetryBudget::deposit);
    }

    /// Pays for a retry or a hedge. Returns `false` if the budget is used up.
    pub fn pay_for_retry(&self) -> bool {
        self.budget.as_ref().is_none_or(RetryBudget::withdraw)
    }
}

/// A key belongs to the node with the greatest weight. With this rendezvous hashing, a node that leaves moves only its own keys.
pub fn shard_weight(key: &str, node: NodeId) -> u64 {
    Digest::of(&(key, node))
}

impl Replica {
    pub fn begin(&self, process: &Process<'_>) -> InFlight<'_> {
        self.in_flight.update(|count| count + 1);
        InFlight { replica: self, pass: self.ejection.admit(process) }
    }
}

impl InFlight<'_> {
    /// Whether it decides if an ejected replica returns.
    pub fn is_trial(&self) -> bool {
        self.pass.is_some_and(|pass| pass.is_trial)
    }

    pub fn end(self, link: &LinkState<'_>, process: &Process<'_>, failure: Option<&Failure>) {
        let counts_errors = link.settings.ejection.is_some_and(|ejection| ejection.counts_errors);
        let is_ok = failure.is_none_or(|it| it.error == CallError::Error && !counts_errors);
        let Replica { id, ejection, .. } = self.replica;
        let may_eject = || link.may_eject(process.deployment);
        if self.pass.is_some_and(|pass| ejection.record(process, pass, is_ok, may_eject)) {
            let name = &process.architecture().nodes[id.index()];
            process.log(|| format!("WARN ejected {name} after repeated failures"));
            process.deployment.record_restraint(process.id(), *id, RestraintReason::Ejection);
        }
    }
}

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        self.replica.in_flight.update(|count| count - 1);
    }
}

impl Caller<'_> {
    /// Picks the replica for the next attempt of a call, other than `avoided` if there is a choice. `None` if no replica is in
    /// rotation.
    pub(super) fn pick<'c>(
        &self,
        call: &OpenCall<'c>,
        avoided: Option<NodeId>,
    ) -> Option<&'c Replica> {
        let link = call.link;
        let is_in_rotation = |replica: &Replica| {
            (link.settings.health.is_none() || self.health.is_healthy(replica.id))
                && replica.ejection.would_admit(self.process)
        };
        let fails_open = link.settings.health.as_ref().is_some_and(|health| health.fails_open);
        let deployment = self.process.deployment;
        let is_in_service = |replica: &&Replica| deployment.is_in_service(replica.id);
        // The best replicas have the lowest rank.
        let rank = |replica: &Replica| {
            let is_tried = !link.is_sharded && call.tried.contains(replica.id);
            let is_avoided = Some(replica.id) == avoided;
            let is_drained = deployment.is_drained(replica.id);
            (!is_in_rotation(replica), is_drained, is_avoided, is_tried, !replica.is_near)
        };
        let best = link.replicas.iter().filter(is_in_service).map(rank).min()?;
        if best.0 && !fails_open {
            return None;
        }
        let count = link.replicas.len();
        let in_turn = (0..count).map(|step| (link.next_turn.get() + step) % count);
        let mut candidates = in_turn.filter(|position| {
            let replica = &link.replicas[*position];
            is_in_service(&replica) && rank(replica) == best
        });
        let balancing = if link.is_sharded { Balancing::Hash } else { link.settings.balancing };
        let position = match balancing {
            Balancing::RoundRobin => candidates.next(),
            Balancing::LeastRequests => {
                candidates.min_by_key(|position| link.replicas[*position].in_flight.get())
            }
            Balancing::Random => {
                candidates.max_by_key(|_| self.process.random(|stream| stream.word()))
            }
            Balancing::TwoChoices => {
                let candidates = SmallVec::<usize, 16>::from_iter(candidates);
                let two = [(); 2]
                    .map(|()| self.process.random(|stream| stream.pick(&candidates).copied()));
                two.into_iter()
                    .flatten()
                    .min_by_key(|position| link.replicas[*position].in_flight.get())
            }
            Balancing::Hash => candidates.max_by_key(|position| {
                shard_weight(&call.outgoing.request.key, link.replicas[*position].id)
            }),
        }?;
        if !best.1 && link.replicas.iter().any(|replica| deployment.is_drained(replica.id)) {
            let usual_rank = |replica: &Replica| (!is_in_rotation(replica), !replica.is_near);
            let usual = link.replicas.iter().filter(is_in_service);
            let usual_best = usual.clone().map(usual_rank).min();
            let usual = usual.filter(|replica| Some(usual_rank(replica)) == usual_best);
            link.count_moved(&Vec::from_iter(usual), deployment);
        }
        // A retry or a hedge does not use up the turn of a new call.
        if call.tried.last().is_none() {
            link.next_turn.set(position + 1);
        }
        Some(&link.replicas[position])
    }
}
