//! The coordinator: it collects votes, logs the decision, and sends it until all shards have acknowledged it.
//!
//! ```text
//! Prepare ──▶ all votes yes ──▶ { commit } fsync ──▶ ok to the client, Decision ──▶ all acknowledged
//!    └── a vote against, or none in time ──▶ abort: nothing is written
//! ```
//! Only commits are logged. If the coordinator has no record of a transaction, it answers that the transaction was
//! aborted. This is safe because transaction numbers start with the number of a boot, which is durable before it is
//! used. So no number is used twice, and no shard has received a commit that is not in the log.
//! Source: Mohan, Lindsay, Obermarck 1986 (presumed abort).

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wrack_design_kit::{DONE, GroupCommit, Lock, MILLISECOND, Node, State, is_read, join};
use wrack_history::{SmolStr, Value};
use wrack_sim::{NodeId, Reply, Request};

use super::{Decision, Inquiry, Part, Prepare, Rules, SHARDS, Variant, Vote};

/// How long the coordinator waits for votes.
const PREPARE_NS: u64 = 300 * MILLISECOND;
/// The longest delay before the first retry of a transaction; it doubles four times.
const BACKOFF_NS: u64 = 20 * MILLISECOND;
/// Number of retries of a transaction before its client is told that the outcome is unknown.
const RETRIES_MAX: u32 = 12;
/// The number of requests that compete for locks. More would abort each other until none commits.
const ADMITTED_MAX: usize = 8;

#[derive(Clone, Serialize, Deserialize)]
enum Record {
    Boot,
    /// The transaction is committed, and these shards must receive the decision.
    Commit(u64, Vec<NodeId>),
    /// All of them have acknowledged it.
    End(u64),
}

#[derive(Default)]
struct Log {
    boots: u64,
    /// Commits that some shards have not acknowledged.
    committed: BTreeMap<u64, Vec<NodeId>>,
}

impl State for Log {
    type Record = Record;
    type Outcome = ();

    fn apply(&mut self, record: Record, _: &Node) {
        match record {
            Record::Boot => self.boots += 1,
            Record::Commit(transaction, shards) => _ = self.committed.insert(transaction, shards),
            Record::End(transaction) => _ = self.committed.remove(&transaction),
        }
    }
}

type Parts = BTreeMap<NodeId, Part>;

struct Coordinator<'a> {
    node: &'a Node,
    is_volatile: bool,
    log: GroupCommit<'a, Log>,
    /// The number of the last transaction. Its upper half is that of the boot.
    last: Cell<u64>,
    undecided: RefCell<BTreeSet<u64>>,
    admission: Lock,
}

pub async fn run(node: &Node, rules: Rules) {
    let log = GroupCommit::recover(node, Log::default());
    let untold: Vec<u64> = log.get().committed.keys().copied().collect();
    if !untold.is_empty() {
        node.sometimes("a coordinator that comes back finds a commit to tell");
    }
    log.insist(Record::Boot).await;
    let last = Cell::new(log.get().boots << 32);
    let is_volatile = rules.variant == Variant::VolatileCoordinator;
    let this = Coordinator {
        node,
        is_volatile,
        log,
        last,
        undecided: RefCell::default(),
        admission: Lock::default(),
    };
    let pending = RefCell::new(BTreeMap::new());
    join!(
        node.share(&untold, untold.len(), async |commit| this.announce(*commit, true).await),
        node.on(async |Inquiry { transaction }, shard| this.answer(shard, transaction)),
        node.serve(async |request| {
            // A duplicate of a pending request would only compete with it for the locks.
            let id = (request.client, request.number);
            pending.borrow_mut().insert(id, node.now()).is_none().then_some(())?;
            let reply = this.execute(&request, || node.is_abandoned(pending.borrow()[&id])).await;
            pending.borrow_mut().remove(&id);
            reply
        }),
    );
}

impl Coordinator<'_> {
    /// Starts transactions for a request until one ends it. Returns the answer, unless the client has it.
    async fn execute(&self, request: &Request, is_abandoned: impl Fn() -> bool) -> Option<Reply> {
        let node = self.node;
        let Some(parts) = parts(request, &node.all(SHARDS)) else {
            return Some(Reply::Fail(
                "a transfer takes [from, to, amount], a read its accounts".into(),
            ));
        };
        let admitted = self.admission.share_or_shed(node, ADMITTED_MAX, ADMITTED_MAX).await?;
        for retries in 0..=RETRIES_MAX {
            (!is_abandoned()).then_some(())?;
            self.last.update(|last| last + 1);
            let transaction = self.last.get();
            match self.decide(transaction, &parts).await {
                Vote::Yes(balances) => {
                    drop(admitted);
                    let announcement = self.announce(transaction, !is_read(&request.function));
                    join!(announcement, async { node.respond(request, reply(request, &balances)) });
                    return None;
                }
                Vote::Done => {
                    node.sometimes("a retried transaction is recognised");
                    return Some(DONE);
                }
                Vote::Refused => return Some(Reply::Ok(false.into())),
                Vote::Stale => return None,
                Vote::Busy => {
                    let longest_ns = BACKOFF_NS << retries.min(4);
                    node.sleep(node.random(|draw| draw.between(longest_ns / 4, longest_ns))).await;
                }
            }
        }
        node.sometimes("a transaction met locks too often");
        Some(Reply::Unknown("accounts are busy".into()))
    }

    /// The first phase. The transaction is committed if the result is yes, and aborted otherwise.
    async fn decide(&self, transaction: u64, parts: &Parts) -> Vote {
        self.undecided.borrow_mut().insert(transaction);
        let vote = self
            .node
            .within(self.node.timeout_ns(PREPARE_NS), self.collect_votes(transaction, parts))
            .await;
        let mut vote = vote.flatten().unwrap_or(Vote::Busy);
        if matches!(vote, Vote::Yes(_)) && self.commit(transaction, parts).await.is_none() {
            vote = Vote::Busy;
        }
        self.undecided.borrow_mut().remove(&transaction);
        if !matches!(vote, Vote::Yes(_) | Vote::Done) {
            // A shard that misses this message will ask for the decision.
            let abort = Decision { transaction, is_commit: false };
            parts.keys().for_each(|shard| self.node.tell(*shard, &abort));
        }
        vote
    }

    /// The vote on which all shards agree, or the first one against the transaction.
    async fn collect_votes(&self, transaction: u64, parts: &Parts) -> Option<Vote> {
        let calls = parts.clone().into_iter().map(|(to, part)| (to, Prepare { transaction, part }));
        let mut votes = self.node.call_each(calls);
        let mut all = votes.next().await?;
        while matches!(all, Vote::Yes(_) | Vote::Done)
            && let Some(vote) = votes.next().await
        {
            all = match (all, vote) {
                (Vote::Yes(some), Vote::Yes(more)) => Vote::Yes([some, more].concat()),
                // Some shards have executed it, and the others will soon.
                (Vote::Yes(_), Vote::Done) | (Vote::Done, Vote::Yes(_)) => Vote::Busy,
                (_, vote) => vote,
            };
        }
        Some(all)
    }

    /// `None` if the disk fails.
    async fn commit(&self, transaction: u64, parts: &Parts) -> Option<()> {
        self.node.failpoint("coordinator.prepared");
        let record = Record::Commit(transaction, parts.keys().copied().collect());
        match self.is_volatile {
            true => self.log.apply_in_memory(record),
            false => self.log.write(record).await?,
        }
        self.node.failpoint("coordinator.decided");
        Some(())
    }

    /// The second phase: sends a commit until all of its shards have acknowledged it.
    async fn announce(&self, transaction: u64, is_transfer: bool) {
        let shards = self.log.get().committed[&transaction].clone();
        let tell = async |shard: &NodeId| {
            if is_transfer && *shard != shards[0] {
                self.node.failpoint("coordinator.told_one");
            }
            self.node.insist(*shard, Decision { transaction, is_commit: true }).await;
        };
        self.node.share(&shards, shards.len(), tell).await;
        // This record needs no sync. If it is lost, the decision is sent once more.
        self.log.write_unsynced(Record::End(transaction));
    }

    /// Sends the decision to a shard in doubt, if there is one.
    fn answer(&self, shard: NodeId, transaction: u64) -> Option<()> {
        let is_forgotten = self.is_volatile && transaction >> 32 != self.log.get().boots;
        let is_known = !is_forgotten && !self.undecided.borrow().contains(&transaction);
        let is_commit = self.log.get().committed.contains_key(&transaction);
        is_known.then(|| self.node.tell(shard, &Decision { transaction, is_commit }))
    }
}

/// The part of each shard; `None` if the request is malformed.
fn parts(request: &Request, shards: &[NodeId]) -> Option<Parts> {
    let accounts = match (is_read(&request.function), request.argument.as_list()?) {
        (true, accounts @ [_, ..]) => accounts.iter().map(|account| (account, None)).collect(),
        (false, [from, to, Value::Integer(amount @ 1..)]) if from != to => {
            vec![(from, Some(-amount)), (to, Some(*amount))]
        }
        _ => return None,
    };
    let (tag, identity) = (request.tag, request.idempotency);
    let mut parts = Parts::new();
    for (account, change) in accounts {
        let shard = shards[account.as_integer()?.rem_euclid(shards.len() as i64) as usize];
        let part = Part { tag, identity, changes: Vec::new(), reads: Vec::new() };
        let part = parts.entry(shard).or_insert(part);
        match change {
            Some(change) => part.changes.push((name(request, account), change)),
            None => part.reads.push(name(request, account)),
        }
    }
    Some(parts)
}

/// The name of an account. Each key is a bank of its own.
fn name(request: &Request, account: &Value) -> SmolStr {
    format!("{}/{account}", request.key).into()
}

/// The answer to a committed request. That to a read has the balances in the order of its accounts.
fn reply(request: &Request, balances: &[(SmolStr, i64)]) -> Reply {
    if !is_read(&request.function) {
        return DONE;
    }
    let balances: BTreeMap<_, _> = balances.iter().cloned().collect();
    let with_balance =
        |account: &Value| Value::pair(account.clone(), balances[&name(request, account)].into());
    Reply::Ok(Value::list(request.argument.as_list().unwrap_or_default().iter().map(with_balance)))
}
