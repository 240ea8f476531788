//! An owner, or a standby that tries to become one.
//!
//! ```text
//! standby ── Granted ──▶ Load ──▶ owner ── lease over, fenced, disk error ──▶ standby, with a new bid
//! ```
//! The owner executes a command at once on its copy of the state, and answers when the store has accepted it and all
//! before it. A read also waits until the store confirms the epoch: an owner that was paused cannot know by itself that it
//! still is one (ReadIndex: Ongaro, thesis 2014, §6.4). A confirmation also covers all earlier reads, so one answer ends their backlog.

use std::cell::{Cell, RefCell};
use std::pin::pin;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{
    Call, Lock, MILLISECOND, Machine, Node, Recall, Signal, is_read, join, recover,
};
use wrack_history::Fact;
use wrack_history::fact::Reported;
use wrack_sim::{NodeId, Reply, Request};

use super::lease::{Acquire, Granted, Refused, Release};
use super::store::{Confirm, Fenced, Get, Load, Put, Write};
use super::{LEASE, Rules, STORE, Variant};
use crate::graceful_stop;
use crate::promote;

/// The number of confirmations that are under way at once. Further reads share the next one.
const CONFIRMATIONS_MAX: usize = 8;

/// A record of the journal. The time on the wall clock is for people who read it.
#[derive(Serialize, Deserialize)]
struct Record {
    command: Arc<Request>,
    wall_ns: u64,
}

/// One attempt to become owner, and its lease as the owner counts it.
#[derive(Clone, Copy, Default)]
struct Bid {
    number: u64,
    /// 0 before it has won, and after the owner has stepped down.
    epoch: u64,
    renew_ns: u64,
    until_ns: u64,
}

/// What an owner has under one epoch.
#[derive(Default)]
struct Ownership {
    epoch: u64,
    state: Machine,
    /// How many commands it has executed, and how many of them the store has accepted.
    executed: usize,
    accepted: usize,
    /// How many reads it has begun, and the last one for which the store has confirmed the epoch.
    reads: usize,
    confirmed: usize,
}

struct Owner<'a> {
    node: &'a Node,
    rules: Rules,
    bid: Cell<Bid>,
    /// The owner according to the last refusal.
    holder: Cell<Option<NodeId>>,
    /// Commands of the journal that wait for a sync, and durable ones that the store may lack. Both outlive an ownership.
    unsynced: RefCell<Vec<Arc<Request>>>,
    unfinished: RefCell<Vec<Arc<Request>>>,
    is_owner: Cell<bool>,
    is_stopping: Cell<bool>,
    ownership: RefCell<Ownership>,
    changes: Changes,
    confirming: Lock,
}

/// What open requests wait for.
#[derive(Default)]
struct Changes {
    deposed: Signal,
    accepted: Signal,
    confirmed: Signal,
}

pub(super) async fn run(node: &Node, rules: Rules) {
    if rules.variant == Variant::BlindWriters {
        return node.serve(async |request| write_blindly(node, request).await).await;
    }
    let journal: Vec<_> = recover(node).into_iter().map(|record: Record| record.command).collect();
    let operations = journal.iter().map(|request| request.tag.operation()).collect();
    node.note(Fact::Recovered { operations });
    let owner = Owner {
        node,
        rules,
        bid: Cell::default(),
        holder: Cell::new(None),
        unsynced: RefCell::default(),
        unfinished: RefCell::new(journal),
        is_owner: Cell::new(false),
        is_stopping: Cell::new(false),
        ownership: RefCell::default(),
        changes: Changes::default(),
        confirming: Lock::default(),
    };
    join!(
        // This comes first: after a pause, the lease may have expired long ago.
        owner.own_whenever_granted(),
        owner.sync_journal(),
        node.every(rules.lease / 25, async || owner.bid_when_due().await),
        node.on(async |grant, _| owner.take(grant).await),
        node.on_control(promote::CONTROL.name, async |settings| {
            if promote::successor(&settings) == Some(node.id()) {
                owner.bid_when_due().await;
            }
        }),
        node.on(async |Refused { holder }, _| {
            owner.holder.set(Some(holder));
            None
        }),
        node.serve(async |request| owner.answer(request).await),
        node.on_control(graceful_stop::CONTROL.name, async |_| owner.stop().await),
    );
}

/// The variant `blind_writers`: computes the next value from one that may be outdated by now.
async fn write_blindly(node: &Node, request: Arc<Request>) -> Option<Reply> {
    node.failpoint("owner.received");
    let mut cell = node.call(STORE, Get { request: Arc::clone(&request) }).await?;
    let applied = cell.apply(&request.function, &request.argument);
    if is_read(&request.function) {
        return Some(applied.reply);
    }
    node.failpoint("owner.before_store");
    node.call(STORE, Put { request, cell, applied }).await
}

impl Owner<'_> {
    /// Finishes the requests in flight, and releases the lease so that a standby need not wait for its end.
    async fn stop(&self) {
        self.is_stopping.set(true);
        let bid = self.bid.get().number;
        let is_drained = || {
            let Ownership { executed, accepted, reads, confirmed, .. } = *self.ownership.borrow();
            accepted >= executed && confirmed >= reads
        };
        self.node.until(|| !self.is_owner.get() || is_drained()).await;
        // The tasks of the last requests send their answers in this step, and need the ownership for that.
        self.node.sleep(1).await;
        self.step_down();
        self.node.insist(LEASE, Release { bid }).await;
        self.node.note(Reported::Exited.into());
    }

    async fn bid_when_due(&self) {
        let node = self.node;
        let wait_ns = self.bid.get().renew_ns.saturating_sub(node.now());
        if wait_ns > 0 {
            node.within(wait_ns, node.until(|| self.bid.get().epoch == 0)).await;
        }
        if !self.is_stopping.get() {
            node.tell(LEASE, &Acquire { bid: self.bid.get().number, sent_ns: node.now() });
        }
    }

    /// Counts the lease from when the bid was sent, on the monotonic clock, less the guard.
    async fn take(&self, Granted { bid: number, sent_ns, epoch }: Granted) -> Option<()> {
        let Rules { lease, guard, .. } = self.rules;
        let now_ns = self.node.now();
        let bid = self.bid.get();
        let until_ns = sent_ns + lease - guard.min(lease / 2);
        if !self.is_stopping.get() && number == bid.number && until_ns > bid.until_ns.max(now_ns) {
            let wait_ns = if bid.epoch == 0 { self.node.phase(lease / 3) } else { lease / 3 };
            self.bid.set(Bid { number, epoch, renew_ns: now_ns + wait_ns, until_ns });
            // The timer makes the node notice the end of the lease.
            self.node.sleep(until_ns - now_ns).await;
        }
        None
    }

    async fn own_whenever_granted(&self) {
        let node = self.node;
        node.role("standby", 0);
        loop {
            // With a new number, no grant from before can be mistaken for a later one.
            self.bid.set(Bid { number: node.random(|stream| stream.word()), ..Bid::default() });
            self.holder.set(None);
            node.until(|| self.bid.get().epoch > 0).await;
            let epoch = self.bid.get().epoch;
            let is_held = || self.bid.get().epoch == epoch && node.now() < self.bid.get().until_ns;
            if node.during(is_held, self.own(epoch)).await.is_none() && self.bid.get().epoch > 0 {
                node.sometimes("a lease runs out");
            }
            self.is_owner.set(false);
            self.changes.deposed.notify_all();
            node.role("standby", epoch);
        }
    }

    fn step_down(&self) {
        self.bid.update(|bid| Bid { epoch: 0, ..bid });
    }

    /// Loads the state, and then sends durable commands to the store until it is fenced. One `Write` is in flight at a
    /// time, so the store executes them in the owner's order.
    async fn own(&self, epoch: u64) -> Option<()> {
        let node = self.node;
        let state = self.ask_store(Load { epoch }).await?;
        node.until(|| self.unsynced.borrow().is_empty()).await;
        self.begin(Ownership { epoch, state, ..Ownership::default() });
        loop {
            node.until(|| !self.unfinished.borrow().is_empty()).await;
            let commands: Vec<_> =
                self.unfinished.borrow().iter().take(self.rules.batch).cloned().collect();
            let count = commands.len();
            // The lease can expire between its check and this write. Only the fence closes that gap.
            node.failpoint("owner.before_store");
            self.ask_store(Write { epoch, commands }).await?;
            node.failpoint("owner.accepted");
            self.unfinished.borrow_mut().drain(..count);
            self.ownership.borrow_mut().accepted += count;
            self.changes.accepted.notify_all();
        }
    }

    async fn ask_store<T>(&self, call: impl Call<Answer = Result<T, Fenced>>) -> Option<T> {
        let answer = self.node.insist_every(self.rules.timeout.max(MILLISECOND), STORE, call).await;
        if answer.is_err() {
            self.node.sometimes("an owner is fenced inside its lease");
            self.step_down();
        }
        answer.ok()
    }

    /// The commands that arrive during one sync share the next.
    async fn sync_journal(&self) {
        loop {
            self.node.until(|| !self.unsynced.borrow().is_empty()).await;
            let count = self.unsynced.borrow().len();
            if self.node.sync().await.is_ok() {
                self.node.failpoint("owner.synced");
                self.unfinished.borrow_mut().extend(self.unsynced.borrow_mut().drain(..count));
            } else {
                // The disk has dropped the commands, and the owner's state depends on them.
                self.unsynced.take();
                self.step_down();
            }
        }
    }

    /// Becomes the owner, and first executes the commands that it had begun before.
    fn begin(&self, mut ownership: Ownership) {
        self.unfinished.borrow_mut().retain(|request| {
            let is_new = ownership.is_new(request);
            if is_new {
                self.node.sometimes("a command is finished from the journal");
                ownership.execute(request);
            }
            is_new
        });
        self.node.role("owner", ownership.epoch);
        self.ownership.replace(ownership);
        self.is_owner.set(true);
    }

    /// A command never fails for good: the network may deliver a duplicate of it when this node is the owner.
    async fn answer(&self, request: Arc<Request>) -> Option<Reply> {
        if self.is_stopping.get() {
            return Some(Reply::Redirect(self.holder.get()));
        }
        let is_owner = || self.is_owner.get();
        if !is_owner() {
            let holder = self.holder.get();
            if holder.is_none() && !is_read(&request.function) {
                return Some(Reply::Unknown("no owner is known".into()));
            }
            return Some(Reply::Redirect(holder));
        }
        let deposed = &self.changes.deposed;
        if is_read(&request.function) {
            let reply = deposed.during(self.node, is_owner, pin!(self.read(&request))).await;
            return Some(reply.flatten().unwrap_or(Reply::Redirect(None)));
        }
        let reply = deposed.during(self.node, is_owner, pin!(self.change(request))).await;
        reply.unwrap_or(Some(Reply::Unknown("the owner lost its ownership".into())))
    }

    async fn read(&self, request: &Request) -> Option<Reply> {
        let value = self.ownership.borrow().state.table.read(&request.key);
        self.ownership.borrow_mut().reads += 1;
        let Ownership { executed, reads, .. } = *self.ownership.borrow();
        let is_open = || self.ownership.borrow().confirmed < reads;
        let confirmed = &self.changes.confirmed;
        if let Some(answer) = confirmed.during(self.node, is_open, pin!(self.confirm())).await {
            self.ownership.borrow_mut().confirmed = answer?;
            confirmed.notify_all();
        }
        self.accepted(executed).await;
        Some(Reply::Ok(value))
    }

    /// Has the store confirm the epoch. Returns the number of reads that had begun when it was asked.
    async fn confirm(&self) -> Option<usize> {
        let _turn = self.confirming.share(self.node, CONFIRMATIONS_MAX).await;
        let Ownership { epoch, reads, .. } = *self.ownership.borrow();
        self.ask_store(Confirm { epoch }).await.map(|_| reads)
    }

    /// Answers a new command itself, and returns the answer to a retry.
    async fn change(&self, request: Arc<Request>) -> Option<Reply> {
        let node = self.node;
        let is_new = self.ownership.borrow().is_new(&request);
        if is_new {
            node.failpoint("owner.received");
            node.append(&Record { command: Arc::clone(&request), wall_ns: node.wall() });
            node.failpoint("owner.appended");
            self.unsynced.borrow_mut().push(Arc::clone(&request));
        } else {
            node.sometimes("a retried command is recognised");
        }
        let reply = self.ownership.borrow_mut().execute(&request)?;
        if self.rules.variant != Variant::AckEarly {
            let executed = self.ownership.borrow().executed;
            self.accepted(executed).await;
        }
        if !is_new {
            return Some(reply);
        }
        node.respond(&request, reply);
        node.note(Fact::Acknowledged { operation: request.tag.operation() });
        node.failpoint("owner.acked");
        None
    }

    async fn accepted(&self, commands: usize) {
        self.changes
            .accepted
            .until(self.node, || self.ownership.borrow().accepted >= commands)
            .await;
    }
}

impl Ownership {
    fn is_new(&self, request: &Request) -> bool {
        self.state.sessions.recall(request.idempotency) == Recall::New
    }

    /// Executes a command unless it is a retry. `None` if its client has sent a later one since.
    fn execute(&mut self, request: &Request) -> Option<Reply> {
        self.executed += usize::from(self.is_new(request));
        Some(self.state.execute(request)?.reply)
    }
}
