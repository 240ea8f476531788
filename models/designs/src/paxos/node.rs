//! A node: an acceptor, and a proposer for the clients that send it requests.
//!
//! ```text
//! Prepare ─▶ a majority has promised ─▶ the highest accepted state, changed ─▶ Accept ─▶ a majority has it
//!    ▲                 └── rejected, or timed out: wait, and start again with a higher ballot ───────────┐
//!    └──────────────────────────────────────────────────────────────────────────────────────────────────┘
//! ```
//! Every majority includes a node with the last state that a majority accepted, so the next
//! proposer continues from it. A state that fewer nodes accepted may be found or not. No client has
//! received a response for it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use wrack_design_kit::{keyed, own_key};
use wrack_history::SmolStr;
use wrack_history::duration::MILLISECOND;
use wrack_sim::{FlowContext, NodeId, Reply, Request, Wire};

use super::acceptor::{Acceptor, Record};
use super::message::{Ballot, Message, Peer};
use super::state::State;
use super::{Rules, Variant};
use crate::recover;

const ATTEMPT_NS: u64 = 150 * MILLISECOND;
/// The base of the random wait after a failed attempt, which doubles from 2 to 32 times this value.
const BACKOFF_NS: u64 = 10 * MILLISECOND;
/// How often a node checks its proposals.
const TICK_NS: u64 = 10 * MILLISECOND;
/// After this many attempts the client gets an unknown outcome.
const ATTEMPTS_MAX: u32 = 10;

/// A request for which the node proposes.
struct Proposal {
    request: Arc<Request>,
    ballot: Ballot,
    attempts: u32,
    step: Step,
    /// When this attempt times out or, while the proposal waits, when the next one starts.
    due_ns: u64,
    /// The acceptors that have responded in this step.
    answered: BTreeSet<NodeId>,
}

enum Step {
    Waiting,
    Preparing { found: Option<(Ballot, Arc<State>)> },
    Accepting { next: Arc<State>, reply: Option<Reply> },
}

struct Node {
    cx: FlowContext<Message>,
    rules: Rules,
    acceptor: Acceptor,
    boot: u64,
    /// The highest round that the node has seen.
    round: u64,
    /// The number of commands without an idempotency key since the boot.
    keyless: u64,
    /// The proposal for each key; there is at most one.
    proposals: BTreeMap<SmolStr, Proposal>,
    /// Requests for keys that have a proposal already.
    waiting: Vec<Arc<Request>>,
    /// The last change of each key whose effect is recorded.
    noted: BTreeMap<SmolStr, u64>,
    /// Messages that are sent once the records that they depend on are durable.
    outbox: Vec<(NodeId, Peer)>,
}

/// The flow of a node: processes batches of messages, and checks its proposals.
pub async fn node(cx: FlowContext<Message>, rules: Rules) {
    let mut this = Node {
        cx,
        rules,
        acceptor: Acceptor::default(),
        boot: 0,
        round: 0,
        keyless: 0,
        proposals: BTreeMap::new(),
        waiting: Vec::new(),
        noted: BTreeMap::new(),
        outbox: Vec::new(),
    };
    this.recover().await;
    loop {
        let batch = this.cx.within(TICK_NS, this.cx.recv_all()).await;
        let mut received = Vec::new();
        for (from, message) in batch.unwrap_or_default() {
            match message {
                Wire::Request(request) => this.queue(request),
                Wire::Peer(peer) => received.push((from, peer)),
                Wire::Response(_) => {}
            }
        }
        this.check_proposals();
        this.exchange(received).await;
    }
}

impl Node {
    /// Rebuilds the state from the log, and logs the new boot before the node proposes anything.
    async fn recover(&mut self) {
        for record in recover::<Record>(&self.cx) {
            if let Record::Boot(boot) = record {
                self.boot = boot;
            }
            self.acceptor.apply(&record);
        }
        self.boot += 1;
        loop {
            self.cx.append(&Record::Boot(self.boot));
            if self.cx.sync().await.is_ok() {
                return;
            }
            self.cx.sleep(TICK_NS).await;
        }
    }

    /// Processes messages and sends the responses, until no message is left. Messages from a node
    /// to itself take the same path without the network.
    async fn exchange(&mut self, mut received: Vec<(NodeId, Peer)>) {
        loop {
            let mut is_durable = true;
            for (from, peer) in received {
                is_durable &= !self.process(from, peer);
            }
            if !is_durable {
                self.cx.failpoint("acceptor.appended");
                if self.cx.sync().await.is_err() {
                    // Messages that depend on lost records must not be sent.
                    self.outbox.clear();
                    return;
                }
                self.cx.failpoint("acceptor.synced");
            }
            let this = self.cx.id();
            let (mine, others): (Vec<_>, Vec<_>) =
                std::mem::take(&mut self.outbox).into_iter().partition(|(to, _)| *to == this);
            for (to, peer) in others {
                self.cx.send(to, Wire::Peer(peer));
            }
            if mine.is_empty() {
                return;
            }
            received = mine;
        }
    }

    /// Processes a message. Returns whether a record must be durable before the response.
    fn process(&mut self, from: NodeId, peer: Peer) -> bool {
        match &peer {
            Peer::Promise(key, ballot, accepted) => self.promised(from, key, *ballot, accepted),
            Peer::Accepted(key, ballot) => self.accepted(from, key, *ballot),
            Peer::Refused(key, ballot, promised) => {
                self.round = self.round.max(promised.round);
                if self.proposal(key, *ballot).is_some() {
                    self.cx.sometimes("a proposer is overtaken");
                    self.retry_later(key);
                }
            }
            Peer::Prepare(..) | Peer::Accept(..) => {
                if let Some((answer, record)) = self.acceptor.respond(&peer) {
                    self.outbox.push((from, answer));
                    if let Some(record) = record {
                        self.acceptor.apply(&record);
                        if self.rules.variant != Variant::AmnesiacAcceptor {
                            self.cx.append(&record);
                            return true;
                        }
                    }
                }
            }
        }
        false
    }

    /// Queues a request in place of an earlier one of the same client, which has given it up.
    ///
    /// A state that was not accepted in time may still be chosen later, so a command that is
    /// proposed again must be recognised in the acceptors' states. A command without an idempotency
    /// key therefore gets one from this node.
    fn queue(&mut self, request: Arc<Request>) {
        self.waiting.retain(|other| other.client != request.client);
        let (node, boot) = (u64::from(self.cx.id().0), self.boot);
        let request = keyed(request, || {
            self.keyless += 1;
            own_key(node, boot << 32 | self.keyless)
        });
        self.waiting.push(request);
    }

    fn check_proposals(&mut self) {
        for request in std::mem::take(&mut self.waiting) {
            if self.proposals.contains_key(&request.key) {
                self.waiting.push(request);
                continue;
            }
            let key = request.key.clone();
            let (ballot, answered) = (Ballot::default(), BTreeSet::new());
            let proposal =
                Proposal { request, ballot, attempts: 0, step: Step::Waiting, due_ns: 0, answered };
            self.proposals.insert(key, proposal);
        }
        let now_ns = self.cx.now();
        let due = self.proposals.iter().filter(|(_, proposal)| proposal.due_ns <= now_ns);
        let due: Vec<SmolStr> = due.map(|(key, _)| key.clone()).collect();
        for key in due {
            match self.proposals[&key].step {
                Step::Waiting => self.prepare(&key),
                _ => self.retry_later(&key),
            }
        }
    }

    fn prepare(&mut self, key: &SmolStr) {
        self.round += 1;
        let ballot = Ballot { round: self.round, boot: self.boot, node: self.cx.id().0 };
        let due_ns = self.cx.now() + ATTEMPT_NS;
        let proposal = self.proposals.get_mut(key).expect("a due proposal exists");
        (proposal.ballot, proposal.due_ns) = (ballot, due_ns);
        (proposal.step, proposal.answered) = (Step::Preparing { found: None }, BTreeSet::new());
        proposal.attempts += 1;
        self.broadcast(&Peer::Prepare(key.clone(), ballot));
    }

    /// Ends a failed attempt: schedules the next one, or gives up.
    fn retry_later(&mut self, key: &SmolStr) {
        let proposal = self.proposals.get_mut(key).expect("the proposal exists");
        if proposal.attempts >= ATTEMPTS_MAX {
            let reply = Reply::Unknown(SmolStr::new_static("no majority answers"));
            return self.finish(key, Some(reply));
        }
        let longest_ns = BACKOFF_NS << proposal.attempts.min(5);
        let wait_ns = self.cx.random(|stream| stream.between(0, longest_ns));
        (proposal.step, proposal.due_ns) = (Step::Waiting, self.cx.now() + wait_ns);
    }

    /// The proposal with this ballot, if its attempt is still running.
    fn proposal(&mut self, key: &SmolStr, ballot: Ballot) -> Option<&mut Proposal> {
        let of_ballot = |proposal: &&mut Proposal| {
            proposal.ballot == ballot && !matches!(proposal.step, Step::Waiting)
        };
        self.proposals.get_mut(key).filter(of_ballot)
    }

    fn promised(
        &mut self,
        from: NodeId,
        key: &SmolStr,
        ballot: Ballot,
        accepted: &Option<(Ballot, Arc<State>)>,
    ) {
        let majority = self.majority();
        let ignores_highest = self.rules.variant == Variant::IgnoreHighest;
        let Some(proposal) = self.proposal(key, ballot) else {
            return;
        };
        let Step::Preparing { found } = &mut proposal.step else {
            return;
        };
        let is_higher = match (&*found, accepted) {
            (Some((found, _)), Some((accepted, _))) => accepted > found && !ignores_highest,
            (None, Some(_)) => true,
            (_, None) => false,
        };
        if is_higher {
            found.clone_from(accepted);
        }
        proposal.answered.insert(from);
        if proposal.answered.len() < majority {
            return;
        }
        let base = found.take().map(|(_, state)| state).unwrap_or_default();
        let (next, reply) = base.after(&proposal.request);
        let next = Arc::new(next);
        proposal.answered.clear();
        proposal.step = Step::Accepting { next: Arc::clone(&next), reply };
        self.cx.failpoint("proposer.prepared");
        self.broadcast(&Peer::Accept(key.clone(), ballot, next));
    }

    fn accepted(&mut self, from: NodeId, key: &SmolStr, ballot: Ballot) {
        let majority = self.majority();
        let Some(proposal) = self.proposal(key, ballot) else {
            return;
        };
        let Step::Accepting { next, reply } = &proposal.step else {
            return;
        };
        proposal.answered.insert(from);
        if proposal.answered.len() < majority {
            return;
        }
        let (next, reply) = (Arc::clone(next), reply.clone());
        let noted = self.noted.entry(key.clone()).or_default();
        *noted = next.note(key, *noted, &self.cx);
        self.cx.failpoint("proposer.chosen");
        self.finish(key, reply);
    }

    fn finish(&mut self, key: &SmolStr, reply: Option<Reply>) {
        let request = self.proposals.remove(key).expect("the proposal exists").request;
        if let Some(reply) = reply {
            self.cx.respond(&request, reply);
        }
    }

    fn majority(&self) -> usize {
        self.rules.nodes / 2 + 1
    }

    fn broadcast(&mut self, peer: &Peer) {
        self.outbox.extend((0..self.rules.nodes as u16).map(|node| (NodeId(node), peer.clone())));
    }
}
