//! A shard: it serves the slots that it owns, and moves one of them to the next shard from time to time.
//!
//! ```text
//! this shard                                        the next one
//! copy ──────────────── Copy ─────────────────────▶ { copied } fsync       still serves
//!      ◀─────────────── Copied ──────────────────
//! { leaving } fsync ─── Hand(what changed since) ─▶ { taken } fsync        requests wait here …
//!      ◀─────────────── Taken ───────────────────   serves                 … and are forwarded
//! ```
//! A slot never has two owners: the end of this shard's ownership is durable before the other shard can receive the
//! slot. From then on this shard must repeat the handover until it is confirmed, because no other shard can complete
//! the move.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{Recall, Sessions, is_read, keyed, own_key};
use wrack_history::duration::MILLISECOND;
use wrack_history::{Fact, SmolStr};
use wrack_sim::chance::Digest;
use wrack_sim::{FlowContext, NodeId, Reply, Request, Wire};

use super::message::{Handover, Message, Peer, Versioned};
use super::slot::Slot;
use super::{Rules, Variant};
use crate::recover;

/// How long a shard waits for an answer before it repeats the message.
const ANSWER_NS: u64 = 100 * MILLISECOND;
/// Interval at which a shard checks for moves and missing answers.
const TICK_NS: u64 = 20 * MILLISECOND;

/// One record of the log; the state is a fold over them.
#[derive(Serialize, Deserialize)]
enum Record {
    /// A command was executed on a slot that this shard owns.
    Command(u16, Arc<Request>),
    /// A copy of a slot that this shard may own later.
    Copied(u16, Arc<[Versioned]>),
    /// The slot moves to that shard, and is not served here any more. The previous move is complete.
    Leaving(u16, NodeId),
    Taken(Arc<Handover>),
}

/// A slot that moves to another shard.
struct Leaving {
    slot: u16,
    to: NodeId,
    step: Step,
    /// When the last message about it was sent.
    sent_ns: u64,
    /// Requests that arrived after this shard stopped serving the slot.
    waiting: Vec<Arc<Request>>,
}

enum Step {
    /// The other shard gets a copy of this version of the slot.
    Copying { number: u64, version: u64, cells: Arc<[Versioned]> },
    /// The other shard gets the ownership.
    Handing(Arc<Handover>),
}

struct Shard {
    cx: FlowContext<Message>,
    rules: Rules,
    slots: Vec<Slot>,
    leaving: Option<Leaving>,
    /// When the next move starts.
    pass_ns: u64,
}

/// A shard as a flow, which handles one message after the other, with periodic checks in between.
pub async fn shard(cx: FlowContext<Message>, rules: Rules) {
    let first_owner = |slot| NodeId((slot % rules.filled.min(rules.shards)) as u16);
    let slots = (0..rules.slots).map(|slot| Slot::new(first_owner(slot))).collect();
    let pass_ns = cx.now() + cx.random(|stream| stream.between(0, rules.pass));
    let mut this = Shard { cx, rules, slots, leaving: None, pass_ns };
    this.recover();
    loop {
        let batch = this.cx.within(TICK_NS, this.cx.recv_all()).await;
        for (from, message) in batch.unwrap_or_default() {
            this.receive(from, message).await;
        }
        this.check_move();
    }
}

impl Shard {
    fn recover(&mut self) {
        let log = recover::<Record>(&self.cx);
        let operation = |record: &Record| match record {
            Record::Command(_, request) => Some(request.tag.operation()),
            _ => None,
        };
        let operations = log.iter().filter_map(operation).collect();
        self.cx.note(Fact::Recovered { operations });
        for record in log {
            self.apply(record);
        }
    }

    async fn receive(&mut self, from: NodeId, message: Message) {
        match message {
            Wire::Request(request) => {
                let own = || own_key(self.cx.random(|stream| stream.word()), 0);
                self.serve(keyed(request, own), false).await;
            }
            Wire::Peer(Peer::Forward(request)) => self.serve(request, true).await,
            Wire::Peer(Peer::Copy { slot, number, cells }) => {
                let record = Record::Copied(slot, cells);
                if self.persist(&record).await {
                    self.apply(record);
                    self.cx.failpoint("shard.copied");
                    self.cx.send(from, Wire::Peer(Peer::Copied { slot, number }));
                }
            }
            Wire::Peer(Peer::Copied { number, .. }) => self.hand(number).await,
            Wire::Peer(Peer::Hand(handover)) => self.take(from, handover).await,
            Wire::Peer(Peer::Taken { slot, epoch }) => self.confirm_handover(slot, epoch),
            Wire::Peer(Peer::Moved { slot, epoch, owner }) => {
                self.confirm_handover(slot, epoch);
                self.slot(slot).moved(epoch, owner);
            }
            Wire::Response(_) => {}
        }
    }

    /// Serves a request from its client, or from a shard that considers this one the owner of the slot.
    async fn serve(&mut self, request: Arc<Request>, forwarded: bool) {
        let slot = slot_of(&request.key, self.rules.slots as u16);
        let trusts = self.rules.variant == Variant::StaleMap && forwarded;
        let owner = self.slot(slot).owner;
        if owner != self.cx.id() && !trusts {
            if forwarded {
                self.cx.sometimes("a request follows its slot");
            }
            self.cx.send(owner, Wire::Peer(Peer::Forward(request)));
            return;
        }
        if self.rules.variant != Variant::OldOwnerAccepts
            && let Some(leaving) = self.handing(slot)
        {
            leaving.waiting.push(request);
            self.cx.sometimes("a request waits for a slot that is on its way");
            return;
        }
        let reply = if is_read(&request.function) {
            Some(Reply::Ok(self.slot(slot).read(&request.key)))
        } else {
            match self.slot(slot).recall(&request) {
                Recall::Answered(reply) => Some(reply.clone()),
                Recall::Superseded => None,
                Recall::New => self.carry_out(slot, &request).await,
            }
        };
        if let Some(reply) = reply {
            self.cx.respond(&request, reply);
        }
    }

    /// Executes a new command. There is no answer if the disk fails.
    async fn carry_out(&mut self, slot: u16, request: &Arc<Request>) -> Option<Reply> {
        if !self.persist(&Record::Command(slot, Arc::clone(request))).await {
            return None;
        }
        let reply = self.execute(slot, request);
        self.note_accepted(slot);
        self.cx.note(Fact::Acknowledged { operation: request.tag.operation() });
        self.cx.failpoint("shard.accepted");
        Some(reply)
    }

    /// Notes that this shard has changed the slot, under its current epoch.
    fn note_accepted(&mut self, slot: u16) {
        let (epoch, writer) = (self.slot(slot).epoch, self.cx.id().0);
        let resource = format!("slot {slot}").into();
        self.cx.note(Fact::Accepted { resource, epoch, writer });
    }

    /// Starts to move the slot that has moved least, if a move is due.
    fn pass_on(&mut self) {
        let (this, now_ns) = (self.cx.id(), self.cx.now());
        if self.leaving.is_some() || now_ns < self.pass_ns || self.rules.shards == 1 {
            return;
        }
        self.pass_ns = now_ns + self.rules.pass;
        let slots = (0..).zip(&self.slots).filter(|(_, slot)| slot.owner == this);
        let Some((slot, found)) = slots.min_by_key(|(_, slot)| slot.epoch) else {
            return;
        };
        let number = self.cx.random(|stream| stream.word());
        let (version, cells) = (found.version, found.since(0).into());
        let to = NodeId((this.0 + 1) % self.rules.shards as u16);
        let step = Step::Copying { number, version, cells };
        self.leaving = Some(Leaving { slot, to, step, sent_ns: now_ns, waiting: Vec::new() });
        self.send_step();
    }

    /// Sends the message for the current step of the move.
    fn send_step(&mut self) {
        let Some(leaving) = &mut self.leaving else {
            return;
        };
        leaving.sent_ns = self.cx.now();
        let peer = match &leaving.step {
            Step::Copying { number, cells, .. } => {
                Peer::Copy { slot: leaving.slot, number: *number, cells: Arc::clone(cells) }
            }
            Step::Handing(handover) => Peer::Hand(Arc::clone(handover)),
        };
        self.cx.send(leaving.to, Wire::Peer(peer));
    }

    /// The other shard has a copy, so this shard stops serving the slot and hands it over.
    async fn hand(&mut self, copied: u64) {
        let Some(Leaving { slot, to, step: Step::Copying { number, version, .. }, .. }) =
            self.leaving
        else {
            return;
        };
        if number == copied && self.persist(&Record::Leaving(slot, to)).await {
            self.leave(slot, to, version);
            self.cx.failpoint("shard.left");
            self.send_step();
        }
    }

    /// Ends this shard's ownership of a slot. The other shard has a copy of the version `copied`.
    fn leave(&mut self, slot: u16, to: NodeId, copied: u64) {
        self.arrived();
        let mut handover = self.slot(slot).handover(slot, copied);
        if self.rules.variant == Variant::RetriesLeftBehind {
            handover.sessions = Sessions::default();
        }
        let step = Step::Handing(Arc::new(handover));
        self.leaving = Some(Leaving { slot, to, step, sent_ns: 0, waiting: Vec::new() });
    }

    /// Becomes the owner of a slot, unless this shard was that already under this epoch or a later one.
    async fn take(&mut self, from: NodeId, handover: Arc<Handover>) {
        let (slot, epoch) = (handover.slot, handover.epoch);
        if epoch > self.slot(slot).epoch {
            let record = Record::Taken(handover);
            if !self.persist(&record).await {
                return;
            }
            self.apply(record);
            self.note_accepted(slot);
            self.cx.failpoint("shard.taken");
            self.cx.sometimes("a slot changes hands");
            let owner = self.cx.id();
            for other in (0..self.rules.shards as u16).map(NodeId).filter(|other| *other != owner) {
                self.cx.send(other, Wire::Peer(Peer::Moved { slot, epoch, owner }));
            }
        }
        self.cx.send(from, Wire::Peer(Peer::Taken { slot, epoch }));
    }

    /// Another shard has owned the slot since this epoch. That confirms a pending handover of the slot.
    fn confirm_handover(&mut self, slot: u16, epoch: u64) {
        if self.handing(slot).is_some() && epoch > self.slot(slot).epoch {
            self.arrived();
        }
    }

    /// The pending handover is confirmed. If a crash deletes this record, the shard hands the slot over again.
    fn arrived(&mut self) {
        if let Some(Leaving { slot, to, step: Step::Handing(handover), waiting, .. }) =
            self.leaving.take()
        {
            self.slot(slot).moved(handover.epoch, to);
            for request in waiting {
                self.cx.send(to, Wire::Peer(Peer::Forward(request)));
            }
        }
    }

    fn check_move(&mut self) {
        let now_ns = self.cx.now();
        let is_late = |leaving: &Leaving| now_ns >= leaving.sent_ns + ANSWER_NS;
        if self.leaving.as_ref().is_some_and(is_late) {
            self.send_step();
        }
        self.pass_on();
    }

    /// Makes a record durable, or returns `false` if the disk failed and dropped it.
    async fn persist(&mut self, record: &Record) -> bool {
        self.cx.append(record);
        self.cx.failpoint("shard.appended");
        self.cx.sync().await.is_ok()
    }

    fn apply(&mut self, record: Record) {
        let (rules, this) = (self.rules, self.cx.id());
        match record {
            Record::Command(slot, request) => _ = self.execute(slot, &request),
            Record::Copied(slot, cells) => {
                self.slot(slot).merge(&cells, rules.variant == Variant::BackfillOverwrites);
            }
            Record::Leaving(slot, to) => self.leave(slot, to, 0),
            Record::Taken(handover) => {
                // The slot can only return if its handover had been received.
                if self.handing(handover.slot).is_some() {
                    self.leaving = None;
                }
                self.slot(handover.slot).take(&handover, this);
            }
        }
    }

    fn execute(&mut self, slot: u16, request: &Request) -> Reply {
        let slot = self.slot(slot);
        let (applied, version) = (slot.apply(request), slot.version);
        if let Some(change) = applied.change {
            self.cx.effect(request.tag, &request.key, &change, version);
        }
        applied.reply
    }

    /// The move of this slot, if this shard has stopped serving it.
    fn handing(&mut self, slot: u16) -> Option<&mut Leaving> {
        let is_it = |leaving: &&mut Leaving| {
            leaving.slot == slot && matches!(leaving.step, Step::Handing(_))
        };
        self.leaving.as_mut().filter(is_it)
    }

    fn slot(&mut self, slot: u16) -> &mut Slot {
        &mut self.slots[usize::from(slot)]
    }
}

pub fn slot_of(key: &SmolStr, slots: u16) -> u16 {
    (Digest::of(key) % u64::from(slots)) as u16
}
