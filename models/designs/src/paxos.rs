//! Paxos without a leader: a majority agrees on the state of each key.
//!
//! ```text
//!   client ── cas ──▶ node 2 ── Prepare(b) ──▶ all        reject lower ballots, and send your state
//!                            ◀── promised ──── a majority
//!                            ── Accept(b, changed) ─▶ all
//!          ◀─── ok ──        ◀── accepted ──── a majority
//! ```
//! Each key is an independent register. There is no leader election and no log of commands, so a
//! crash of one node does not interrupt the others. The price is two round trips for every
//! operation, reads included, and repeated attempts on a contended key. Requests that wait at one
//! node for the same key share a proposal; otherwise retries would keep the key overloaded.
//!
//! Every majority includes a node with the last state that a majority accepted, so the next
//! proposer continues from it. A state that fewer nodes accepted may be found or not. No client has
//! received a response for it.
//!
//! | rule | without it |
//! |---|---|
//! | sync promises and accepted states before the response | `amnesiac_acceptor` |
//! | continue from the state with the highest ballot | `ignore_highest` |
//! | a proposer promises its ballot to itself first, so that it never uses one twice | two states with one ballot |
//! | the idempotency keys are part of the state | retries take effect twice |
//! | a command has an idempotency key before it is proposed | a chosen command is chosen again |
//!
//! # What it does not do
//! Every message contains the whole state of a key. Competing proposers wait for random times,
//! which usually resolves the conflict soon but guarantees nothing. The membership never changes.

use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{
    Call, Cell, GroupCommit, MILLISECOND, Node, Recall, Sessions, Signal, State, calls,
    crash_recovery, design, is_read, join,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::{SmolStr, Value};
use wrack_sim::{NodeId, Reply, Request, Tag};

design! {
    pub struct Paxos = DesignInfo {
        name: "paxos",
        codes: &["P20"],
        title: "Paxos without a leader: a majority agrees on the state of each key",
        doc: "Every node is an acceptor, and the proposer for the clients that send it requests. \
              A proposer has a majority promise to reject lower ballots, and takes the state with \
              the highest ballot from the responses. It changes this state and has a majority \
              accept the result. If another proposer interrupts it, it waits for a random time \
              and starts again with a higher ballot. Promises and accepted states are on disk \
              before any node receives them.\n\n\
              The promise: operations are linearizable, no command takes effect twice, and for \
              each key one change is chosen at each position of its history (agreement). This holds \
              through crashes and restarts of any node, pauses, clocks that step or drift, and \
              any network faults. It needs disks that keep synced data. A minority serves no \
              requests.",
        failpoints: &NamedDoc::all([
            ("acceptor.appended", "promises and states are on the log, not yet synced"),
            ("acceptor.synced", "they are durable; no proposer has a response yet"),
            ("proposer.prepared", "a majority has promised; no acceptor has the new state yet"),
            ("proposer.chosen", "a majority has the new state; the client has no response yet"),
        ]),
        messages: &NamedDoc::all([
            ("prepare", "requests for the state of a key, and promises"),
            ("accept", "new states, and their confirmations"),
            ("refusal", "rejections of a ballot that is too low"),
        ]),
        facts: &[NamedDoc::new("effect", "a proposer learned that a change was chosen")],
        situations: &[NamedDoc::new(
            "a proposer is overtaken",
            "Another one has a higher ballot for the same key.",
        )],
        functions: wrack_design_kit::FUNCTIONS,
        guarantees: &["AGREE", "ASSERT", "DUP", "LIN", "LIVE", "LUPD", "PHANTOM"],
        tolerates: crash_recovery!(),
        sources: &[
            "Lamport: Paxos Made Simple, 2001",
            "Rystsov: CASPaxos: Replicated State Machines without Logs, 2018",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// Acceptors keep their promises and accepted states in memory only, because the cluster is
        /// replicated. An acceptor that restarts has lost them, and forms a majority with acceptors
        /// that never received the last change.
        AmnesiacAcceptor = "amnesiac_acceptor",
        /// A proposer continues from the first state that it receives, instead of the one with the
        /// highest ballot. Both are the same as long as no message is lost or delayed.
        IgnoreHighest = "ignore_highest",
    }
    parameters {
        /// number of nodes, named n1, n2 …
        nodes: usize = integer((1, 99), 5).drawn_from(3, 5),
    }
    nodes { MEMBERS = "n{}" * nodes => member }
    clients = MEMBERS;
    call_timeout_ns = Some(PHASE_NS);
}

/// How long a proposer waits for a majority.
const PHASE_NS: u64 = 150 * MILLISECOND;
/// The random wait after a failed attempt doubles from 2 to 32 of this many parts of that time.
const BACKOFFS_PER_PHASE: u64 = 15;
/// After this many attempts the client gets an unknown outcome.
const ATTEMPTS_MAX: u32 = 10;

calls! {
    /// The acceptor promises to reject lower ballots for this key, and returns what it has accepted.
    Prepare { key: SmolStr, ballot: Ballot } -> Option<Proposal>;
    Accept { key: SmolStr, proposal: Proposal } -> ();
    /// In place of an answer: the acceptor has promised a higher ballot.
    Refusal { key: SmolStr, promised: Ballot } -> ();
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Ballot {
    round: u64,
    proposer: NodeId,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Proposal {
    ballot: Ballot,
    state: Register,
}

/// The state of a key after some number of changes.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Register {
    version: u64,
    cell: Cell,
    sessions: Sessions,
    /// The last change of each session: version, tag and resulting value.
    changes: BTreeMap<u64, (u64, Tag, Value)>,
}

fn session(request: &Request) -> u64 {
    request.idempotency.expect("`serve` gives each request a key").session
}

impl Register {
    /// Returns the reply, unless the client has sent a later command.
    fn execute(&mut self, request: &Request) -> Option<Reply> {
        match self.sessions.recall(request.idempotency) {
            _ if is_read(&request.function) => return Some(Reply::Ok(self.cell.read())),
            Recall::New => {}
            known => return known.reply(),
        }
        let applied = self.cell.apply(&request.function, &request.argument);
        self.sessions.remember(request.idempotency, &applied.reply);
        if let Some(change) = applied.change {
            self.version += 1;
            self.changes.insert(session(request), (self.version, request.tag, change));
        }
        Some(applied.reply)
    }
}

/// A promise for a ballot or, with a state, its acceptance.
#[derive(Serialize, Deserialize)]
struct Vote {
    key: SmolStr,
    ballot: Ballot,
    state: Option<Register>,
}

#[derive(Default)]
struct Acceptor {
    promised: BTreeMap<SmolStr, Ballot>,
    accepted: BTreeMap<SmolStr, Proposal>,
}

impl State for Acceptor {
    type Record = Vote;
    /// What was accepted before, or the higher ballot that is promised.
    type Outcome = Result<Option<Proposal>, Ballot>;

    fn apply(&mut self, Vote { key, ballot, state }: Vote, _: &Node) -> Self::Outcome {
        let promised = self.promised.entry(key.clone()).or_default();
        if ballot < *promised {
            return Err(*promised);
        }
        *promised = ballot;
        Ok(match state {
            Some(state) => self.accepted.insert(key, Proposal { ballot, state }),
            None => self.accepted.get(&key).cloned(),
        })
    }
}

/// What a proposer knows of a key.
#[derive(Clone, Copy, Default)]
struct Known {
    /// The highest ballot of a refusal.
    rival: Ballot,
    /// The last version whose effect is noted.
    noted: u64,
}

/// A request that has no reply yet. Its task goes on when this is dropped.
struct Open {
    request: Arc<Request>,
    reply: Rc<OnceCell<Option<Reply>>>,
}

struct Member<'a> {
    node: &'a Node,
    rules: Rules,
    acceptor: GroupCommit<'a, Acceptor>,
    known: RefCell<BTreeMap<SmolStr, Known>>,
    /// The keys for which this node is making a proposal.
    busy: RefCell<BTreeSet<SmolStr>>,
    /// By session: its next request replaces one that waits.
    waiting: RefCell<BTreeMap<u64, Open>>,
    /// Announces the end of a proposal.
    changed: Signal,
}

async fn member(node: &Node, rules: Rules) {
    let acceptor =
        GroupCommit::recover(node, Acceptor::default()).with_failpoint("acceptor.appended");
    let (known, busy, waiting, changed) = Default::default();
    let this = Member { node, rules, acceptor, known, busy, waiting, changed };
    join!(
        node.on(async |Prepare { key, ballot }, from| {
            this.vote(from, Vote { key, ballot, state: None }).await
        }),
        node.on(async |Accept { key, proposal: Proposal { ballot, state } }, from| {
            this.vote(from, Vote { key, ballot, state: Some(state) }).await.map(drop)
        }),
        node.on(async |Refusal { key, promised }, _| {
            let mut known = this.known.borrow_mut();
            let known = known.entry(key).or_default();
            known.rival = known.rival.max(promised);
            None
        }),
        node.serve(async |request| this.serve(request).await),
    );
}

impl Member<'_> {
    /// The acceptor: makes a promise or a state durable. `None` if it refuses, or if the disk fails.
    async fn vote(&self, from: NodeId, record: Vote) -> Option<Option<Proposal>> {
        let key = record.key.clone();
        let outcome = if self.rules.variant == Variant::AmnesiacAcceptor {
            self.acceptor.apply_in_memory(record)
        } else {
            self.acceptor.write(record).await.inspect(|_| self.node.failpoint("acceptor.synced"))?
        };
        if let Err(promised) = outcome
            && from != self.node.id()
        {
            self.node.tell(from, &Refusal { key, promised });
        }
        outcome.ok()
    }

    /// Waits until the key is free, and proposes all requests for it, unless the task of another request has done so.
    async fn serve(&self, request: Arc<Request>) -> Option<Reply> {
        let (key, reply) = (request.key.clone(), Rc::new(OnceCell::new()));
        let open = Open { request, reply: Rc::clone(&reply) };
        self.waiting.borrow_mut().insert(session(&open.request), open);
        let is_open = || Rc::strong_count(&reply) > 1;
        self.changed.until(self.node, || !is_open() || !self.busy.borrow().contains(&key)).await;
        if is_open() {
            self.busy.borrow_mut().insert(key.clone());
            let batch: Vec<_> = (self.waiting.borrow_mut())
                .extract_if(.., |_, open| open.request.key == key)
                .map(|(_, open)| open)
                .collect();
            for (open, reply) in batch.iter().zip(self.propose(&key, &batch).await) {
                open.reply.get_or_init(|| reply);
            }
            self.busy.borrow_mut().remove(&key);
            self.changed.notify_all();
        }
        reply.get()?.clone()
    }

    /// The proposer. A state that was not accepted in time may still be chosen, and then has the sessions of the requests.
    async fn propose(&self, key: &SmolStr, batch: &[Open]) -> Vec<Option<Reply>> {
        for attempt in 1..=ATTEMPTS_MAX {
            if let Some(replies) = self.attempt(key, batch).await {
                return replies;
            }
            let longest_ns =
                (self.node.timeout_ns(PHASE_NS) / BACKOFFS_PER_PHASE) << attempt.min(5);
            self.node.sleep(self.node.random(|stream| stream.between(0, longest_ns))).await;
        }
        vec![Some(Reply::Unknown("no majority answers".into())); batch.len()]
    }

    /// Both phases with a new ballot. `None` if the state may not be chosen.
    async fn attempt(&self, key: &SmolStr, batch: &[Open]) -> Option<Vec<Option<Reply>>> {
        let node = self.node;
        let promised = self.acceptor.get().promised.get(key).copied().unwrap_or_default();
        let round = promised.max(self.known(key).rival).round + 1;
        let ballot = Ballot { round, proposer: node.id() };

        let own = self.vote(node.id(), Vote { key: key.clone(), ballot, state: None }).await?;
        let others = self.majority(key, ballot, Prepare { key: key.clone(), ballot }).await?;
        let mut found = own.into_iter().chain(others.into_iter().flatten());
        let base = match self.rules.variant {
            Variant::IgnoreHighest => found.next(),
            _ => found.max_by_key(|proposal| proposal.ballot),
        };
        let mut state = base.map(|proposal| proposal.state).unwrap_or_default();
        let replies = batch.iter().map(|open| state.execute(&open.request)).collect();
        node.failpoint("proposer.prepared");

        self.choose(key, Proposal { ballot, state: state.clone() }).await?;
        self.note_chosen(key, &state);
        node.failpoint("proposer.chosen");
        Some(replies)
    }

    /// Has a majority accept a proposal. The own acceptor syncs while the others do.
    async fn choose(&self, key: &SmolStr, proposal: Proposal) -> Option<()> {
        let ballot = proposal.ballot;
        let record = Vote { key: key.clone(), ballot, state: Some(proposal.state.clone()) };
        let accept = Accept { key: key.clone(), proposal };
        let (mut own, mut others) = (None, None);
        let own_vote = async { own = self.vote(self.node.id(), record).await };
        join!(own_vote, async { others = self.majority(key, ballot, accept).await });
        own.and(others).map(drop)
    }

    /// Calls the other nodes, and returns the answers that form a majority with this one. `None` after a refusal or a timeout.
    async fn majority<C: Call + Clone>(
        &self,
        key: &str,
        ballot: Ballot,
        call: C,
    ) -> Option<Vec<C::Answer>> {
        let node = self.node;
        let mut answers = node.call_each(node.others(MEMBERS).map(|other| (other, call.clone())));
        let is_highest = || self.known(key).rival <= ballot;
        let answers = node.during(is_highest, answers.take(self.rules.nodes / 2));
        let answers = node.within(node.timeout_ns(PHASE_NS), answers).await?;
        if answers.is_none() {
            node.sometimes("a proposer is overtaken");
        }
        answers
    }

    /// Notes the new effects in a state. A session has one operation open at a time, so its last change is enough.
    fn note_chosen(&self, key: &SmolStr, state: &Register) {
        let known = self.known(key);
        for (version, tag, value) in state.changes.values().filter(|change| change.0 > known.noted)
        {
            self.node.effect(*tag, key, value, *version);
        }
        self.known.borrow_mut().insert(key.clone(), Known { noted: state.version, ..known });
    }

    fn known(&self, key: &str) -> Known {
        self.known.borrow().get(key).copied().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use crate::test_run::check_failpoints;

    #[test]
    fn each_command_takes_effect_once_with_crashes_at_any_failpoint() {
        check_failpoints::<super::Paxos>("increment", 391, |outcome, run| {
            assert!(outcome.reached("a proposer is overtaken"), "{run}");
        });
    }
}
