//! A shard: it keeps accounts, votes on its part of a transaction, and waits for the decision.
//!
//! ```text
//! Prepare ──▶ { prepared } fsync ──▶ Vote yes ── in doubt ──▶ Decision ──▶ { settled } fsync
//! ```
//! A vote of yes must survive a crash, so the part is durable before the vote is sent. From then on the shard is in
//! doubt: it may neither execute its part nor drop it, and it rejects other transactions that need the same accounts.
//! It asks the coordinator until it receives the decision.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wrack_design_kit::{DONE, Durable, MILLISECOND, Node, Recall, Sessions, State, join};
use wrack_history::{Fact, SmolStr};
use wrack_sim::{Idempotency, Reply};

use super::{COORDINATOR, Decision, Inquiry, Part, Prepare, Rules, Variant, Vote};

/// The time in doubt after which a shard asks for the decision.
const INQUIRE_NS: u64 = 200 * MILLISECOND;

#[derive(Serialize, Deserialize)]
enum Record {
    Prepared(Prepare),
    Settled(Decision),
    /// The balance was too low for this request.
    Refused(Option<Idempotency>),
}

struct InDoubt {
    part: Part,
    since_ns: u64,
}

#[derive(Default)]
struct Accounts {
    /// The difference of each balance from the initial one.
    changes: BTreeMap<SmolStr, i64>,
    in_doubt: BTreeMap<u64, InDoubt>,
    /// Transactions that are over here. Later messages about them are delayed duplicates.
    settled: BTreeSet<u64>,
    sessions: Sessions,
}

impl State for Accounts {
    type Record = Record;
    type Outcome = ();

    fn apply(&mut self, record: Record, node: &Node) {
        match record {
            Record::Prepared(Prepare { transaction, part }) => {
                self.in_doubt.insert(transaction, InDoubt { part, since_ns: node.now() });
            }
            Record::Settled(decision) => self.settle(decision, node),
            Record::Refused(identity) => self.sessions.remember(identity, &Reply::Ok(false.into())),
        }
    }
}

impl Accounts {
    fn settle(&mut self, Decision { transaction, is_commit }: Decision, node: &Node) {
        self.settled.insert(transaction);
        let Some(InDoubt { part, .. }) = self.in_doubt.remove(&transaction) else { return };
        let operation = part.tag.operation();
        node.note(Fact::Settled { operation, transaction, committed: is_commit });
        for (account, change) in part.changes.into_iter().filter(|_| is_commit) {
            // A transfer has one effect, which the shard that is debited notes.
            if change < 0 {
                node.effect(part.tag, &account, &change.into(), transaction);
            }
            *self.changes.entry(account).or_default() += change;
            self.sessions.remember(part.identity, &DONE);
        }
    }

    /// Whether a part in doubt shares an account with this one that either of them changes.
    fn is_locked(&self, part: &Part) -> bool {
        let disturbs = |one: &Part, other: &Part| {
            let mut used = other.changes.iter().map(|(account, _)| account).chain(&other.reads);
            used.any(|account| one.changes.iter().any(|(changed, _)| changed == account))
        };
        self.in_doubt.values().any(|one| disturbs(&one.part, part) || disturbs(part, &one.part))
    }
}

struct Shard<'a> {
    node: &'a Node,
    rules: Rules,
    accounts: Durable<'a, Accounts>,
}

pub async fn run(node: &Node, rules: Rules) {
    let this = Shard { node, rules, accounts: Durable::recover(node, Accounts::default()) };
    for (&transaction, InDoubt { part, .. }) in &this.accounts.get().in_doubt {
        node.sometimes("a shard comes back in doubt");
        node.note(Fact::Prepared { operation: part.tag.operation(), transaction });
    }
    let has_voted = Cell::new(false);
    join!(
        node.on(async |decision, _| this.settle(decision).await),
        node.on(async |prepare, _| {
            let vote = this.vote(prepare).await?;
            has_voted.update(|has| has || matches!(vote, Vote::Yes(_)));
            Some(vote)
        }),
        // The vote is sent when its handler returns, so this failpoint needs a task of its own.
        async {
            loop {
                node.until(|| has_voted.take()).await;
                node.failpoint("shard.voted");
            }
        },
        node.every(INQUIRE_NS / 2, async || this.inquire().await),
    );
}

impl Shard<'_> {
    /// There is no vote if the transaction is over, if the shard is overloaded, or if the disk fails.
    async fn vote(&self, prepare: Prepare) -> Option<Vote> {
        let (Prepare { transaction, part }, node) = (prepare.clone(), self.node);
        let turn = self.accounts.turn_or_shed().await?;
        (!self.accounts.get().settled.contains(&transaction)).then_some(())?;
        let yes =
            Vote::Yes(part.reads.iter().map(|one| (one.clone(), self.balance(one))).collect());
        if self.accounts.get().in_doubt.contains_key(&transaction) {
            return Some(yes);
        }
        match self.accounts.get().sessions.recall(part.identity) {
            Recall::New => {}
            Recall::Superseded => return Some(Vote::Stale),
            Recall::Answered(reply) if *reply == DONE => return Some(Vote::Done),
            Recall::Answered(_) => return Some(Vote::Refused),
        }
        if self.accounts.get().is_locked(&part) {
            node.sometimes("a part meets a lock");
            return Some(Vote::Busy);
        }
        if part.changes.iter().any(|(account, change)| self.balance(account) + change < 0) {
            return turn.write(Record::Refused(part.identity)).await.map(|()| Vote::Refused);
        }
        let record = Record::Prepared(prepare);
        if self.rules.variant == Variant::NoPrepareFsync {
            self.accounts.write_unsynced(record);
        } else {
            turn.write(record).await?;
        }
        node.note(Fact::Prepared { operation: part.tag.operation(), transaction });
        node.failpoint("shard.prepared");
        Some(yes)
    }

    /// Executes or drops a part, unless that was done before. `None` if the disk fails.
    async fn settle(&self, decision: Decision) -> Option<()> {
        let turn = self.accounts.turn().await;
        let is_in_doubt = self.accounts.get().in_doubt.contains_key(&decision.transaction);
        if is_in_doubt { turn.write(Record::Settled(decision)).await } else { Some(()) }
    }

    async fn inquire(&self) {
        for transaction in self.in_doubt_for(INQUIRE_NS) {
            self.node.tell(COORDINATOR, &Inquiry { transaction });
        }
        if self.rules.variant == Variant::HeuristicAbort {
            for transaction in self.in_doubt_for(self.rules.give_up) {
                self.settle(Decision { transaction, is_commit: false }).await;
            }
        }
    }

    fn in_doubt_for(&self, ns: u64) -> Vec<u64> {
        let accounts = self.accounts.get();
        let old = accounts.in_doubt.iter().filter(|(_, one)| self.node.now() - one.since_ns >= ns);
        old.map(|(transaction, _)| *transaction).collect()
    }

    fn balance(&self, account: &str) -> i64 {
        self.rules.balance + self.accounts.get().changes.get(account).unwrap_or(&0)
    }
}
