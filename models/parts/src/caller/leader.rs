//! Finds the node of a store that serves a request, as a database driver does.

use std::pin::pin;

use smallvec::SmallVec;
use wrack_architecture::{CallPolicy, Store};
use wrack_design_kit::is_read;
use wrack_designs::failover::primary_replica::READ_REPLICA;
use wrack_history::call_graph::CallError;
use wrack_history::duration::MILLISECOND;
use wrack_sim::wire::{REFUSED, RESET};
use wrack_sim::{NodeId, Reply};

use super::link::InFlight;
use super::{Caller, Failure, OpenCall};
use crate::process::Answer;

/// How long a driver waits after no node has accepted a request.
const ELECTION_WAIT_NS: u64 = 20 * MILLISECOND;
/// In a long outage, it waits for this fraction of the time that it has waited so far.
const ELECTION_WAIT_DIVISOR: u64 = 50;

impl Caller<'_> {
    /// One attempt at a call to a store. Redirects and refused connections do not count as further attempts.
    pub(super) async fn ask_store(
        &self,
        call: &OpenCall<'_>,
        store: &Store,
        timeout_ns: u64,
    ) -> Result<Answer, Failure> {
        let leader = &call.link.leader;
        let needs_leader = needs_leader(store, &call.outgoing.request.function);
        let mut request = None;
        let mut first = leader.get();
        if !needs_leader {
            let primary = store.is_primary_replica().then_some(first);
            let picked = self.pick(call, primary);
            let replica = picked.ok_or_else(|| self.failure(call, CallError::NoReplica))?;
            first = replica.id;
            request = Some(replica.begin(self.process));
        }
        call.attempts_sent.update(|attempts| attempts + 1);
        let _trial = call.count_trial(request.as_ref().is_some_and(InFlight::is_trial));
        let mut asking = pin!(self.try_nodes(call, store, first));
        let patience_ns = if call.has_timeout() { timeout_ns } else { CallPolicy::KEEP_ALIVE_NS };
        let mut answer = self.process.within(patience_ns, asking.as_mut()).await;
        let silent = leader.get();
        if needs_leader && answer.is_none() && call.tried.last() == Some(silent) {
            // A call without a timeout goes on waiting, but later calls avoid a host that is gone.
            if call.has_timeout() || !Box::pin(self.process.reaches(silent)).await {
                leader.set(next_node(store, silent));
            }
        }
        if answer.is_none() && !call.has_timeout() {
            answer = Some(asking.await);
        }
        let result = self.interpret(call, answer);
        request
            .into_iter()
            .for_each(|request| request.end(call.link, self.process, result.as_ref().err()));
        result
    }

    /// Asks one node after the other until one accepts the request, or until it is clear that none can.
    async fn try_nodes(&self, call: &OpenCall<'_>, store: &Store, mut node: NodeId) -> Answer {
        let needs_leader = needs_leader(store, &call.outgoing.request.function);
        let start_ns = self.process.deployment.true_ns.get();
        loop {
            let mut asked = SmallVec::<NodeId, 8>::new();
            let mut refusals = 0;
            while asked.len() < store.entries.len() {
                let hint = match self.send(call, node).await {
                    Answer::Reply(Reply::Redirect(hint)) => hint,
                    Answer::Reply(Reply::Fail(reason)) if reason == REFUSED => {
                        refusals += 1;
                        None
                    }
                    Answer::Reply(Reply::Unknown(reason)) if reason == RESET => {
                        return Answer::Reply(Reply::Unknown(reason));
                    }
                    answer => {
                        if needs_leader {
                            call.link.leader.set(node);
                        }
                        return answer;
                    }
                };
                asked.push(node);
                let in_turn =
                    std::iter::successors(Some(node), |node| Some(next_node(store, *node)));
                let mut others = hint.into_iter().chain(in_turn.take(store.entries.len()));
                node =
                    others.find(|other| !asked.contains(other)).unwrap_or(next_node(store, node));
            }
            // PostgreSQL's drivers try each host once. Those of consensus systems wait for an election.
            if refusals == store.entries.len() || refusals > 0 && store.is_primary_replica() {
                return Answer::Reply(Reply::Fail(REFUSED.into()));
            }
            let waited_ns = self.process.deployment.true_ns.get() - start_ns;
            self.back_off(call, ELECTION_WAIT_NS.max(waited_ns / ELECTION_WAIT_DIVISOR)).await;
        }
    }
}

/// Whether only the leader serves this function.
fn needs_leader(store: &Store, function: &str) -> bool {
    let followers_read =
        || store.settings.choice("follower_reads").is_some_and(|mode| mode != "off");
    !(store.is_leaderless() || function == READ_REPLICA || is_read(function) && followers_read())
}

fn next_node(store: &Store, node: NodeId) -> NodeId {
    let next = node.0 + 1;
    NodeId(if store.entries.contains(&next) { next } else { store.entries.start })
}
