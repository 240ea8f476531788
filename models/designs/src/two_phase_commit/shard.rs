//! A shard: it keeps accounts, votes on its part of a transaction, and waits for the decision.
//!
//! ```text
//! Prepare ──▶ { prepared } fsync ──▶ Vote yes ── in doubt ──▶ Decision ──▶ { settled } fsync
//! ```
//! A vote of yes must survive a crash, so the part is durable before the vote is sent. From then on the shard is in
//! doubt: it may neither execute its part nor drop it, and it rejects other transactions that need the same accounts.
//! It asks the coordinator until it receives the decision.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{Recall, Sessions};
use wrack_history::duration::MILLISECOND;
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{FlowContext, Idempotency, NodeId, Reply, Wire};

use super::message::{Message, Part, Peer, Vote};
use super::{COORDINATOR, Rules, Variant};
use crate::recover;

/// Interval at which a shard in doubt asks for the decision.
const INQUIRE_NS: u64 = 200 * MILLISECOND;

/// One record of the log; the state is a fold over them.
#[derive(Serialize, Deserialize)]
enum Record {
    /// The shard has prepared this part.
    Prepared(u64, Arc<Part>),
    /// It has executed the part (`true`), or dropped it.
    Settled(u64, bool),
    /// It has rejected this request, because the balance was too low.
    Refused(Idempotency),
}

/// A part that the shard has prepared.
struct Prepared {
    part: Arc<Part>,
    since_ns: u64,
    asked_ns: u64,
}

struct Shard {
    cx: FlowContext<Message>,
    rules: Rules,
    balances: BTreeMap<SmolStr, i64>,
    prepared: BTreeMap<u64, Prepared>,
    /// Transactions that are over here. Later messages about them are delayed duplicates.
    settled: BTreeSet<u64>,
    sessions: Sessions,
}

/// A shard as a flow, which handles one message after the other, and checks timeouts in between.
pub async fn shard(cx: FlowContext<Message>, rules: Rules) {
    let mut this = Shard {
        cx,
        rules,
        balances: BTreeMap::new(),
        prepared: BTreeMap::new(),
        settled: BTreeSet::new(),
        sessions: Sessions::default(),
    };
    this.recover();
    loop {
        let batch = this.cx.within(INQUIRE_NS, this.cx.recv_all()).await;
        for (from, message) in batch.unwrap_or_default() {
            if let Wire::Peer(peer) = message {
                this.receive(from, peer).await;
            }
        }
        this.check_timeouts().await;
    }
}

impl Shard {
    fn recover(&mut self) {
        let log = recover::<Record>(&self.cx);
        for record in &log {
            self.apply(record);
        }
        if !self.prepared.is_empty() {
            self.cx.sometimes("a shard comes back in doubt");
        }
        for (transaction, prepared) in &self.prepared {
            self.note_prepared(*transaction, &prepared.part);
        }
    }

    async fn receive(&mut self, from: NodeId, peer: Peer) {
        match peer {
            Peer::Prepare(transaction, part) => {
                if let Some(vote) = self.prepare(transaction, part).await {
                    let voted_yes = matches!(vote, Vote::Yes(_));
                    self.cx.send(from, Wire::Peer(Peer::Vote(transaction, vote)));
                    if voted_yes {
                        self.cx.failpoint("shard.voted");
                    }
                }
            }
            Peer::Decision(transaction, committed) => {
                let settled = self.settle(transaction, committed).await;
                // A part that is not prepared any more was executed before.
                if committed && settled {
                    self.cx.send(from, Wire::Peer(Peer::Acknowledge(transaction)));
                }
            }
            _ => {}
        }
    }

    /// The vote on a part. There is none if the transaction is over, or if the disk failed to store the part.
    async fn prepare(&mut self, transaction: u64, part: Arc<Part>) -> Option<Vote> {
        if self.settled.contains(&transaction) {
            return None;
        }
        if self.prepared.contains_key(&transaction) {
            return Some(Vote::Yes(self.found(&part)));
        }
        let recall = self.sessions.recall(part.identity);
        match recall {
            Recall::New => {}
            Recall::Superseded => return Some(Vote::Stale),
            Recall::Answered(Reply::Ok(Value::Bool(false))) => return Some(Vote::Refused),
            Recall::Answered(reply) => return Some(Vote::Done(reply.clone())),
        }
        if self.prepared.values().any(|other| other.part.conflicts(&part)) {
            self.cx.sometimes("a part meets a lock");
            return Some(Vote::Busy);
        }
        if self.is_short(&part) {
            let Some(identity) = part.identity else {
                return Some(Vote::Refused);
            };
            let refused = self.write(&Record::Refused(identity)).await;
            return refused.then_some(Vote::Refused);
        }
        let vote = Vote::Yes(self.found(&part));
        let record = Record::Prepared(transaction, Arc::clone(&part));
        if self.rules.variant == Variant::NoPrepareFsync {
            self.cx.append(&record);
            self.apply(&record);
        } else if !self.write(&record).await {
            return None;
        }
        self.note_prepared(transaction, &part);
        self.cx.failpoint("shard.prepared");
        Some(vote)
    }

    /// Executes or drops a prepared part. Returns `false` if the disk fails.
    async fn settle(&mut self, transaction: u64, committed: bool) -> bool {
        !self.prepared.contains_key(&transaction)
            || self.write(&Record::Settled(transaction, committed)).await
    }

    /// Makes a record durable, and then applies it. Returns `false` if the disk fails.
    async fn write(&mut self, record: &Record) -> bool {
        self.cx.append(record);
        let durable = self.cx.sync().await.is_ok();
        if durable {
            self.apply(record);
        }
        durable
    }

    fn apply(&mut self, record: &Record) {
        match record {
            Record::Prepared(transaction, part) => {
                let now_ns = self.cx.now();
                let part = Arc::clone(part);
                let prepared = Prepared { part, since_ns: now_ns, asked_ns: now_ns };
                self.prepared.insert(*transaction, prepared);
            }
            Record::Settled(transaction, committed) => {
                self.settled.insert(*transaction);
                if let Some(Prepared { part, .. }) = self.prepared.remove(transaction) {
                    self.settled(*transaction, &part, *committed);
                }
            }
            Record::Refused(identity) => {
                self.sessions.remember(*identity, &Reply::Ok(Value::Bool(false)));
            }
        }
    }

    fn settled(&mut self, transaction: u64, part: &Part, committed: bool) {
        let operation = part.tag.operation();
        self.cx.note(Fact::Settled { operation, transaction, committed });
        if !committed || part.changes.is_empty() {
            return;
        }
        for (account, change) in &part.changes {
            *self.balances.entry(account.clone()).or_insert(self.rules.balance) += change;
            // A transfer has one effect, which the shard that is debited notes.
            if *change < 0 {
                self.cx.effect(part.tag, account, &Value::Integer(*change), transaction);
            }
        }
        self.sessions.remember(part.identity, &Reply::Ok(Value::Nil));
    }

    async fn check_timeouts(&mut self) {
        let now_ns = self.cx.now();
        let mut given_up = Vec::new();
        for (transaction, prepared) in &mut self.prepared {
            if now_ns >= prepared.asked_ns + INQUIRE_NS {
                prepared.asked_ns = now_ns;
                self.cx.send(COORDINATOR, Wire::Peer(Peer::Inquire(*transaction)));
            }
            if self.rules.variant == Variant::HeuristicAbort
                && now_ns >= prepared.since_ns + self.rules.give_up
            {
                given_up.push(*transaction);
            }
        }
        for transaction in given_up {
            self.settle(transaction, false).await;
        }
    }

    fn note_prepared(&self, transaction: u64, part: &Part) {
        self.cx.note(Fact::Prepared { operation: part.tag.operation(), transaction });
    }

    fn balance(&self, account: &SmolStr) -> i64 {
        self.balances.get(account).copied().unwrap_or(self.rules.balance)
    }

    fn found(&self, part: &Part) -> Vec<(SmolStr, i64)> {
        part.reads.iter().map(|account| (account.clone(), self.balance(account))).collect()
    }

    /// Whether the balance of an account would become negative.
    fn is_short(&self, part: &Part) -> bool {
        part.changes
            .iter()
            .any(|(account, change)| *change < 0 && self.balance(account) + change < 0)
    }
}
