//! An owner, or a standby that tries to become one.
//!
//! ```text
//! standby ── Granted ──▶ loading ── Loaded ──▶ owner ── lease over, fenced, disk error ──▶ standby
//! ```
//! The rules, and why:
//!
//! - *The lease counts from when the bid was sent*, on the owner's own monotonic clock, less a guard.
//!   Counted from the arrival of the grant, it would last longer than the service assumes. On the wall
//!   clock, its length would change with every correction by an administrator.
//! - *An owner loads the state before it serves.* The store then rejects all predecessors, so the state
//!   that it returns contains all that they will ever write.
//! - *Each ownership has its own bid and its own epoch.* A node that steps down bids under a new number,
//!   so that no message from before can be mistaken for a later one.
//! - *The lease avoids conflicts, the fence ensures safety.* The lease keeps two owners from competing.
//!   Only the store can guarantee that just one of them writes.

use std::sync::Arc;

use wrack_design_kit::is_read;
use wrack_history::{Fact, SmolStr};
use wrack_sim::disk::DiskError;
use wrack_sim::{Cx, Node, NodeId, Reply, Request, Wire};

use super::journal::Journal;
use super::message::{Message, Peer};
use super::ownership::Ownership;
use super::state::State;
use super::{Rules, Variant};

/// Interval at which an owner looks for messages that the store has not answered, in nanoseconds.
const RESEND_NS: u64 = 200_000_000;

wrack_sim::timers! {
    pub enum OwnerTimer {
        /// The next bid or renewal is due.
        Bid,
        /// The lease is over.
        Expire,
        /// Messages to the store may have been lost.
        Resend,
    }
}

/// A lease, as its holder counts it.
#[derive(Clone, Copy, Debug)]
struct Held {
    epoch: u64,
    until_ns: u64,
}

/// An owner, or a standby.
pub struct Owner {
    rules: Rules,
    lease_service: NodeId,
    store: NodeId,
    journal: Journal,
    bid: u64,
    held: Option<Held>,
    /// Present once the state is loaded.
    ownership: Option<Ownership>,
    /// The owner according to the last refused bid.
    holder: Option<NodeId>,
}

impl Node for Owner {
    type Message = Message;
    type Timer = OwnerTimer;

    fn start(&mut self, cx: &mut Cx<'_, Self>) {
        self.journal = Journal::recover(cx);
        self.stand_by(0, cx);
        self.bid(cx);
    }

    fn on_message(&mut self, _: NodeId, message: Message, cx: &mut Cx<'_, Self>) {
        self.check_lease(cx);
        match message {
            Wire::Request(request) => self.on_request(request, cx),
            Wire::Peer(peer) => self.on_peer(peer, cx),
            Wire::Response(_) => {}
        }
    }

    fn on_timer(&mut self, timer: OwnerTimer, cx: &mut Cx<'_, Self>) {
        self.check_lease(cx);
        match timer {
            OwnerTimer::Bid => self.bid(cx),
            OwnerTimer::Expire => {}
            OwnerTimer::Resend => self.resend(cx),
        }
    }

    fn on_synced(&mut self, tag: u64, result: Result<(), DiskError>, cx: &mut Cx<'_, Self>) {
        self.check_lease(cx);
        cx.failpoint("owner.synced");
        if result.is_err() {
            // Later results were computed from the lost records, so they are invalid, too.
            self.step_down(cx);
        }
        self.journal.synced(tag as usize, result, cx);
        self.journal.sync(cx);
        if let Some(ownership) = &mut self.ownership {
            ownership.send_durable(self.journal.durable(), cx);
        }
    }
}

impl Owner {
    /// An owner that has not started yet.
    pub(super) fn new(rules: Rules, lease_service: NodeId, store: NodeId) -> Self {
        Self {
            rules,
            lease_service,
            store,
            journal: Journal::default(),
            bid: 0,
            held: None,
            ownership: None,
            holder: None,
        }
    }

    fn on_request(&mut self, request: Arc<Request>, cx: &mut Cx<'_, Self>) {
        let Some(ownership) = &mut self.ownership else {
            return self.turn_away(&request, cx);
        };
        if is_read(&request.function) {
            return ownership.read(request, cx);
        }
        if ownership.recognise(&request, cx) {
            return;
        }
        cx.failpoint("owner.received");
        let placed = self.journal.append(request, cx);
        ownership.execute(placed);
        if self.rules.variant == Variant::AckEarly {
            ownership.answer_early(cx);
        }
    }

    /// Rejects a request, because this node is not the owner. A client may be redirected, but a
    /// command must never fail for good: the network may deliver a duplicate of it when this node is
    /// the owner. For a read that is harmless.
    fn turn_away(&self, request: &Request, cx: &mut Cx<'_, Self>) {
        let reply = match self.holder {
            None if !is_read(&request.function) => {
                Reply::Unknown(SmolStr::new_static("no owner is known"))
            }
            holder => Reply::Redirect(holder),
        };
        cx.respond(request, reply);
    }

    fn on_peer(&mut self, peer: Peer, cx: &mut Cx<'_, Self>) {
        match peer {
            Peer::Granted { bid, sent_ns, epoch } if bid == self.bid => {
                self.granted(epoch, sent_ns, cx);
            }
            Peer::Refused { holder } => self.holder = Some(holder),
            Peer::Loaded { epoch, state } => self.loaded(epoch, state, cx),
            Peer::Accepted { epoch, serial } => {
                if let Some(ownership) = self.ownership_of(epoch) {
                    ownership.accepted(serial, cx);
                }
            }
            Peer::Confirmed { epoch, round } => {
                if let Some(ownership) = self.ownership_of(epoch) {
                    ownership.confirmed(round, cx);
                }
            }
            Peer::Fenced { epoch } if self.holds(epoch) => {
                cx.sometimes("an owner is fenced inside its lease");
                self.step_down(cx);
            }
            _ => {}
        }
    }

    fn holds(&self, epoch: u64) -> bool {
        self.held.is_some_and(|held| held.epoch == epoch)
    }

    fn ownership_of(&mut self, epoch: u64) -> Option<&mut Ownership> {
        self.ownership.as_mut().filter(|ownership| ownership.epoch() == epoch)
    }

    /// Asks for the lease or for its renewal, and schedules the next attempt in case there is no answer.
    fn bid(&mut self, cx: &mut Cx<'_, Self>) {
        let (bid, sent_ns) = (self.bid, cx.now());
        cx.send(self.lease_service, Wire::Peer(Peer::Acquire { bid, sent_ns }));
        let after_ns = self.pause_ns(cx);
        cx.arm(OwnerTimer::Bid, after_ns);
    }

    /// The time between two bids: a random time of up to a twentieth of a lease, and at least half of
    /// that, so that standbys do not bid at the same time.
    fn pause_ns(&self, cx: &mut Cx<'_, Self>) -> u64 {
        let longest_ns = self.rules.lease / 20;
        cx.random().between(longest_ns / 2, longest_ns)
    }

    fn granted(&mut self, epoch: u64, sent_ns: u64, cx: &mut Cx<'_, Self>) {
        let guard_ns = self.rules.guard.min(self.rules.lease / 2);
        let mut until_ns = sent_ns + self.rules.lease - guard_ns;
        if until_ns <= cx.now() {
            return;
        }
        match self.held {
            Some(held) if held.epoch != epoch => return self.step_down(cx),
            Some(held) => until_ns = until_ns.max(held.until_ns),
            None => {}
        }
        let is_new = self.held.replace(Held { epoch, until_ns }).is_none();
        cx.arm(OwnerTimer::Expire, until_ns - cx.now());
        cx.arm(OwnerTimer::Bid, self.rules.lease / 3);
        if is_new {
            self.resend(cx);
        }
    }

    /// The state of all earlier epochs has arrived, and none of them can change it any more. This node
    /// is the owner from now on. First it finishes the commands that it had begun before.
    fn loaded(&mut self, epoch: u64, state: Arc<State>, cx: &mut Cx<'_, Self>) {
        if !self.holds(epoch) || self.ownership.is_some() {
            return;
        }
        let state = Arc::unwrap_or_clone(state);
        let mut ownership = Ownership::new(epoch, self.store, state);
        for placed in self.journal.take_unconfirmed() {
            if ownership.execute(placed) {
                cx.sometimes("a command is finished from the journal");
            }
        }
        note_role("owner", epoch, cx);
        ownership.send_durable(self.journal.durable(), cx);
        self.ownership = Some(ownership);
    }

    /// Resends lost messages, at regular intervals while the lease is held.
    fn resend(&mut self, cx: &mut Cx<'_, Self>) {
        let Some(Held { epoch, .. }) = self.held else {
            return;
        };
        match &mut self.ownership {
            Some(ownership) => ownership.send_again(cx),
            None => cx.send(self.store, Wire::Peer(Peer::Load { epoch })),
        }
        cx.arm(OwnerTimer::Resend, RESEND_NS);
    }

    /// Must run before all other work: after a pause the lease may have expired long ago, and its timer
    /// may be queued behind other events.
    fn check_lease(&mut self, cx: &mut Cx<'_, Self>) {
        if self.held.is_some_and(|held| held.until_ns <= cx.now()) {
            cx.sometimes("a lease runs out");
            self.step_down(cx);
        }
    }

    fn step_down(&mut self, cx: &mut Cx<'_, Self>) {
        let epoch = self.held.take().map_or(0, |held| held.epoch);
        if let Some(ownership) = self.ownership.take() {
            self.journal.keep_unconfirmed(ownership.end(cx));
        }
        self.stand_by(epoch, cx);
        let after_ns = self.pause_ns(cx);
        cx.arm(OwnerTimer::Bid, after_ns);
    }

    fn stand_by(&mut self, epoch: u64, cx: &mut Cx<'_, Self>) {
        note_role("standby", epoch, cx);
        self.holder = None;
        self.bid = cx.random().word();
    }
}

fn note_role(role: &'static str, epoch: u64, cx: &mut Cx<'_, Owner>) {
    let role = SmolStr::new_static(role);
    cx.note(Fact::Role { role, epoch });
}
