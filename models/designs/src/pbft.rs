//! Byzantine agreement: 3f + 1 replicas agree on a log although f of them lie.
//!
//! ```text
//!   client ──▶ proxy ── Submit ──▶ all replicas        primary ── PrePrepare ──▶ all
//!                    ◀── Executed, f + 1 alike ──      all ── Prepare ──▶ all ── Commit ──▶ all
//!   without progress: all ── ViewChange, with what each has prepared ──▶ the next primary
//! ```
//! | rule | without it |
//! |---|---|
//! | two quorums share an honest replica: each has 2f + 1 | `quorum_2f` |
//! | a new primary proposes what may have been committed | `forgets_prepared` |
//!
//! # Limits
//! Replicas agree on one batch at a time, and views count from the primary of the batch before, as in IBFT. There are no
//! checkpoints. Signatures are assumed: a liar forges no certificate. What it does instead is in `pbft/lies.rs`.

mod lies;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{
    Durable, MILLISECOND, Machine, Node, Recall, SECOND, Signal, State, calls, crash_recovery,
    design, join,
};
use wrack_history::catalogue::NamedDoc;
use wrack_sim::{Idempotency, NodeId, Reply, Request};

use self::lies::{BYZANTINE, Conduct};

design! {
    /// Byzantine agreement as a design.
    pub struct Pbft = DesignInfo {
        name: "pbft",
        codes: &["P21"],
        title: "PBFT: three phases and a change of views, against a primary that lies",
        doc: "A primary proposes a batch of commands. A replica that sees a quorum prepare it commits \
              it, and one that sees a quorum commit it executes it. Without progress, the replicas \
              change the view and tell the next primary what they have prepared. A proxy believes an \
              answer that f + 1 replicas give.\n\n\
              The guarantees: all replicas execute the same log, and clients see a single state \
              machine. They hold through crashes, pauses and any network fault, while at most f of \
              3f + 1 replicas lie or are silent: one of four, two of seven. A replica that has lied \
              counts for the whole run. More liars get two batches executed at one position.",
        failpoints: &NamedDoc::all([("replica.promised", "a vote is durable, and not yet sent")]),
        controls: &NamedDoc::all([(BYZANTINE, "a replica lies to its peers and to the proxy, or is silent")]),
        messages: &NamedDoc::all([
            ("prepare", "votes for the batch of the primary"),
            ("commit", "votes for a prepared batch"),
            ("decided", "batches for a replica that is behind"),
        ]),
        roles: &["primary", "backup"],
        situations: &NamedDoc::all([("a prepared batch is proposed again", "The view changed before it was executed.")]),
        functions: &["read", "write", "cas"],
        guarantees: &["AGREE", "ASSERT", "LIN", "LIVE", "PHANTOM"],
        tolerates: crash_recovery!("byzantine on less than 1/3 of replica-*"),
        sources: &[
            "Castro, Liskov: Practical Byzantine Fault Tolerance, OSDI 1999",
            "Moniz: The Istanbul BFT Consensus Algorithm, 2020",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// A new primary proposes a batch of its own, although a replica may have executed the prepared one.
        ForgetsPrepared = "forgets_prepared",
        /// A quorum has 2f replicas. The primary and one other suffice, so a primary that lies gets two batches executed.
        Quorum2f = "quorum_2f",
    }
    parameters {
        /// number of replicas, named replica-1, replica-2 …; f is a third of one less
        replicas: usize = integer((4, 31), 4).drawn_from(4, 5),
    }
    nodes { PROXY = "proxy" => proxy, REPLICAS = "replica" * replicas => replica }
    clients = PROXY;
    call_timeout_ns = Some(PATIENCE_NS);
}

impl Rules {
    /// The number of replicas that may lie.
    fn f(self) -> usize {
        (self.replicas - 1) / 3
    }

    fn quorum(self) -> usize {
        if self.variant == Variant::Quorum2f {
            2 * self.f()
        } else {
            (self.replicas + self.f()) / 2 + 1
        }
    }
}

calls! {
    Submit { request: Arc<Request> } -> ();
    Executed { command: Option<Idempotency>, reply: Reply } -> ();
    // One kind for each word, so that faults can select them.
    ViewChange { say: Say } -> ();
    PrePrepare { say: Say } -> ();
    Prepare { say: Say } -> ();
    Commit { say: Say } -> ();
    Decided { say: Say } -> ();
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Say {
    slot: usize,
    view: usize,
    word: Word,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Batch {
    digest: u64,
    /// The place among the replicas of the one that made it, which is the first primary of the next slot.
    author: usize,
    requests: Arc<[Arc<Request>]>,
}

/// A certificate that a quorum prepared a batch in a view.
type Prepared = Option<(usize, Batch)>;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Word {
    ViewChange(Prepared),
    /// With the latest certificate in the view changes of a quorum.
    PrePrepare(Batch, Prepared),
    Prepare(Batch),
    Commit(Batch),
    /// With the certificate of its commits.
    Decided(Batch),
}

const VIEW_CHANGE: u8 = 0;
const PRE_PREPARE: u8 = 1;
const PREPARE: u8 = 2;
const COMMIT: u8 = 3;
const DECIDED: u8 = 4;

impl Word {
    fn phase(&self) -> u8 {
        match self {
            Self::ViewChange(_) => VIEW_CHANGE,
            Self::PrePrepare(..) => PRE_PREPARE,
            Self::Prepare(_) => PREPARE,
            Self::Commit(_) => COMMIT,
            Self::Decided(_) => DECIDED,
        }
    }
}

/// What the replicas have answered to one command.
#[derive(Default)]
struct Replies {
    by_replica: BTreeMap<NodeId, Reply>,
    changed: Rc<Signal>,
}

async fn proxy(node: &Node, rules: Rules) {
    let answers = RefCell::new(BTreeMap::<_, Replies>::new());
    let ask = async |request: Arc<Request>| {
        let command = request.idempotency;
        let changed = Rc::clone(&answers.borrow_mut().entry(command).or_default().changed);
        node.all(REPLICAS)
            .into_iter()
            .for_each(|replica| node.tell(replica, &Submit { request: Arc::clone(&request) }));
        let agreed = || {
            let answers = answers.borrow();
            let replies = answers.get(&command)?.by_replica.values();
            replies
                .clone()
                .find(|reply| replies.clone().filter(|other| other == reply).count() > rules.f())
                .cloned()
        };
        node.within(
            SECOND.max(2 * node.timeout_ns(PATIENCE_NS)),
            changed.until(node, || agreed().is_some()),
        )
        .await;
        let reply = agreed();
        answers.borrow_mut().remove(&command);
        reply
    };
    let collect = async |Executed { command, reply }, from| {
        let mut answers = answers.borrow_mut();
        let replies = answers.get_mut(&command)?;
        replies.changed.notify_all();
        replies.by_replica.insert(from, reply).map(drop)
    };
    join!(node.serve(ask), node.on(collect));
}

/// What a replica has on its disk: the log, and its own words about the next slot.
#[derive(Default)]
struct Promises {
    log: Vec<Batch>,
    machine: Machine,
    view: usize,
    prepared: Prepared,
    /// Its words in the view.
    said: Vec<Word>,
}

impl State for Promises {
    /// A word, and its view.
    type Record = (usize, Word);
    /// The answers of executed commands.
    type Outcome = Vec<Executed>;

    fn apply(&mut self, (view, word): Self::Record, node: &Node) -> Vec<Executed> {
        match &word {
            Word::Decided(batch) => return self.execute(batch.clone(), node),
            Word::ViewChange(_) => (self.view, self.said) = (view, Vec::new()),
            Word::Commit(batch) => self.prepared = Some((view, batch.clone())),
            _ => {}
        }
        self.said.push(word);
        Vec::new()
    }
}

impl Promises {
    fn execute(&mut self, batch: Batch, node: &Node) -> Vec<Executed> {
        let (last, position) =
            (batch.requests.last().expect("no batch is empty"), self.log.len() as u64 + 1);
        node.effect(last.tag, &"the log".into(), &last.argument, position);
        let execute = |request: &Arc<Request>| {
            Some(Executed {
                command: request.idempotency,
                reply: self.machine.execute(request)?.reply,
            })
        };
        let answers = batch.requests.iter().filter_map(execute).collect();
        self.log.push(batch);
        (self.view, self.prepared, self.said) = (0, None, Vec::new());
        answers
    }

    fn has_said(&self, phase: u8) -> bool {
        self.said.iter().any(|word| word.phase() == phase)
    }
}

/// How long a replica waits for progress before it changes the view.
const PATIENCE_NS: u64 = 400 * MILLISECOND;
/// The number of batches that a replica that is behind gets at a time.
const CATCH_UP: usize = 100;

/// The first word of each replica in one phase.
type Words = BTreeMap<NodeId, Word>;

struct Replica<'a> {
    node: &'a Node,
    rules: Rules,
    all: Vec<NodeId>,
    promises: Durable<'a, Promises>,
    /// By slot, view and phase.
    heard: RefCell<BTreeMap<(usize, usize, u8), Words>>,
    pending: RefCell<Vec<Arc<Request>>>,
    /// Since when it has waited in this view, and whether that is too long.
    since_ns: Cell<u64>,
    is_impatient: Cell<bool>,
}

impl Replica<'_> {
    fn primary(&self) -> NodeId {
        let Promises { log, view, .. } = &*self.promises.get();
        self.all[(log.last().map_or(0, |batch| batch.author) + view) % self.all.len()]
    }

    /// The words of a phase in the current view.
    fn words(&self, phase: u8) -> Words {
        let Promises { log, view, .. } = &*self.promises.get();
        let view = if phase == DECIDED { 0 } else { *view };
        self.heard.borrow().get(&(log.len(), view, phase)).cloned().unwrap_or_default()
    }

    /// The batch for which a quorum has voted in a phase.
    fn voted(&self, phase: u8) -> Option<Batch> {
        let votes = self.words(phase).into_values().filter_map(|word| match word {
            Word::Prepare(batch) | Word::Commit(batch) => Some(batch),
            _ => None,
        });
        let votes: Vec<Batch> = votes.collect();
        let count =
            |batch: &Batch| votes.iter().filter(|other| other.digest == batch.digest).count();
        votes.iter().find(|batch| count(batch) >= self.rules.quorum()).cloned()
    }

    /// The latest view of this slot that at least this number of replicas have reached.
    fn view_of(&self, replicas: usize) -> usize {
        let (slot, heard) = (self.promises.get().log.len(), self.heard.borrow());
        let mut seen = BTreeSet::<NodeId>::new();
        let mut views = heard.range((slot, 0, 0)..(slot + 1, 0, 0)).rev();
        let reached = views.find(|(_, words)| {
            seen.extend(words.keys());
            seen.len() >= replicas
        });
        reached.map_or(0, |((_, view, _), _)| *view)
    }

    /// What the primary proposes, if it can.
    fn proposal(&self, view: usize) -> Option<Word> {
        let changes = self.words(VIEW_CHANGE);
        (view == 0 || changes.len() >= self.rules.quorum()).then_some(())?;
        let certificates = changes.into_values().filter_map(|word| match word {
            Word::ViewChange(prepared) if self.rules.variant != Variant::ForgetsPrepared => {
                prepared
            }
            _ => None,
        });
        let latest = certificates.max_by_key(|(view, _)| *view);
        let own = || {
            let author = self.all.iter().position(|id| *id == self.node.id())?;
            let least = Conduct::of(self.node).batch_min();
            let requests =
                Arc::from(Some(&self.pending.borrow()[..]).filter(|all| all.len() >= least)?);
            Some(Batch { digest: self.node.random(|stream| stream.word()), author, requests })
        };
        Some(Word::PrePrepare(latest.clone().map(|(_, batch)| batch).or_else(own)?, latest))
    }

    /// What the replica says next, and in which view. This is the protocol.
    fn next(&self) -> Option<(usize, Word)> {
        let promises = self.promises.get();
        let (view, rules) = (promises.view, self.rules);
        let decided = self.words(DECIDED).into_values().next();
        if let Some(word) = decided.or_else(|| self.voted(COMMIT).map(Word::Decided)) {
            return Some((view, word));
        }
        // It follows f + 1 others, one of which is honest, and leaves only a view that a quorum has reached.
        let gives_up = self.is_impatient.get() && self.view_of(rules.quorum()) >= view;
        let later = self.view_of(rules.f() + 1).max(view + usize::from(gives_up));
        if later > view {
            return Some((later, Word::ViewChange(promises.prepared.clone())));
        }
        if let Some(batch) = self.voted(PREPARE).filter(|_| !promises.has_said(COMMIT)) {
            return Some((view, Word::Commit(batch)));
        }
        match self.words(PRE_PREPARE).remove(&self.primary()) {
            Some(Word::PrePrepare(batch, prepared)) if !promises.has_said(PREPARE) => {
                let is_justified =
                    prepared.is_none_or(|(_, prepared)| prepared.digest == batch.digest);
                is_justified.then_some((view, Word::Prepare(batch)))
            }
            _ if self.primary() == self.node.id() && !promises.has_said(PRE_PREPARE) => {
                Some((view, self.proposal(view)?))
            }
            _ => None,
        }
    }

    fn hear(&self, Say { slot, view, word }: Say, from: NodeId) {
        let log = &self.promises.get().log;
        if slot >= log.len() {
            self.heard
                .borrow_mut()
                .entry((slot, view, word.phase()))
                .or_default()
                .entry(from)
                .or_insert(word);
        } else if word.phase() == VIEW_CHANGE {
            for (slot, batch) in log.iter().enumerate().skip(slot).take(CATCH_UP) {
                self.send(from, Say { slot, view: 0, word: Word::Decided(batch.clone()) });
            }
        }
    }

    fn send(&self, to: NodeId, mut say: Say) {
        let Some(word) = lies::word(self.node, to, say.word) else { return };
        say.word = word;
        match say.word {
            _ if to == self.node.id() => self.hear(say, to),
            Word::ViewChange(_) => self.node.tell(to, &ViewChange { say }),
            Word::PrePrepare(..) => self.node.tell(to, &PrePrepare { say }),
            Word::Prepare(_) => self.node.tell(to, &Prepare { say }),
            Word::Commit(_) => self.node.tell(to, &Commit { say }),
            Word::Decided(_) => self.node.tell(to, &Decided { say }),
        }
    }

    fn broadcast(&self, word: &Word) {
        let Promises { log, view, .. } = &*self.promises.get();
        for &to in &self.all {
            self.send(to, Say { slot: log.len(), view: *view, word: word.clone() });
        }
    }

    fn answer(&self, Executed { command, reply }: Executed) {
        if let Some(reply) = lies::reply(self.node, reply) {
            self.node.tell(PROXY, &Executed { command, reply });
        }
    }

    /// Waits until there is something to say, makes it durable, and says it.
    async fn step(&self) -> Option<()> {
        let node = self.node;
        node.until(|| self.next().is_some()).await;
        let (view, word) = self.next()?;
        let answers = self.promises.write((view, word.clone())).await?;
        node.failpoint("replica.promised");
        if matches!(word, Word::Decided(_) | Word::ViewChange(_)) {
            self.since_ns.set(node.now());
            self.is_impatient.set(false);
        }
        if matches!(word, Word::PrePrepare(_, Some(_))) {
            node.sometimes("a prepared batch is proposed again");
        }
        if word.phase() != DECIDED {
            self.broadcast(&word);
            return Some(());
        }
        answers.into_iter().for_each(|answer| self.answer(answer));
        let Promises { log, machine, .. } = &*self.promises.get();
        self.pending
            .borrow_mut()
            .retain(|request| machine.sessions.recall(request.idempotency) == Recall::New);
        self.heard.borrow_mut().retain(|(slot, ..), _| *slot >= log.len());
        Some(())
    }

    fn submit(&self, request: Arc<Request>) {
        let (command, pending) = (request.idempotency, &mut *self.pending.borrow_mut());
        match self.promises.get().machine.sessions.recall(command) {
            Recall::Answered(reply) => self.answer(Executed { command, reply: reply.clone() }),
            Recall::New if pending.iter().all(|other| other.idempotency != command) => {
                pending.push(request)
            }
            _ => {}
        }
    }

    /// Repeats its words, which also tells the others if it is behind, and watches the time.
    fn tick(&self) {
        let promises = self.promises.get();
        if promises.view == 0 {
            self.broadcast(&Word::ViewChange(None));
        }
        promises.said.iter().for_each(|word| self.broadcast(word));
        if self.pending.borrow().is_empty() && promises.said.is_empty() {
            self.since_ns.set(self.node.now());
        }
        self.is_impatient
            .set(self.node.now() > self.since_ns.get() + self.node.timeout_ns(PATIENCE_NS));
    }
}

async fn replica(node: &Node, rules: Rules) {
    let (heard, pending, is_impatient) = Default::default();
    let (all, promises) = (node.all(REPLICAS), Durable::recover(node, Promises::default()));
    let this = Replica {
        node,
        rules,
        all,
        promises,
        heard,
        pending,
        since_ns: node.now().into(),
        is_impatient,
    };
    let steps = async {
        let mut was_primary = None;
        loop {
            let is_primary = this.primary() == node.id();
            if was_primary.replace(is_primary) != Some(is_primary) {
                node.role(
                    if is_primary { "primary" } else { "backup" },
                    this.promises.get().log.len() as u64,
                );
            }
            if this.step().await.is_none() {
                node.sleep(PATIENCE_NS / 4).await;
            }
        }
    };
    let hear = |say, from| {
        this.hear(say, from);
        None
    };
    let submit = async |Submit { request }, _| {
        this.submit(request);
        None
    };
    join!(
        node.on(async |ViewChange { say }, from| hear(say, from)),
        node.on(async |PrePrepare { say }, from| hear(say, from)),
        node.on(async |Prepare { say }, from| hear(say, from)),
        node.on(async |Commit { say }, from| hear(say, from)),
        node.on(async |Decided { say }, from| hear(say, from)),
        node.on(submit),
        node.every(PATIENCE_NS / 4, async || this.tick()),
        steps
    );
}
