//! One ownership: the state of an owner under one epoch, which is dropped when the epoch ends.
//!
//! ```text
//!              serial:   1 … accepted | … sent    | … last
//!                       in the store  | in flight | waits for the journal
//! ```
//! The owner executes a command at once, on its own copy of the state, and answers only when the store
//! has accepted it. The result depends on all earlier commands, accepted or not.
//!
//! A read is answered under two conditions. The store has accepted every command whose effect the read
//! shows, because a crash may still undo the others. And the store has confirmed, after the read
//! arrived, that no higher epoch has loaded: an owner that was paused cannot know by itself that it is
//! still the owner (ReadIndex: Ongaro, thesis 2014, §6.4).

use std::collections::VecDeque;
use std::sync::Arc;

use wrack_design_kit::Recall;
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{Cx, Idempotency, NodeId, Reply, Request, Wire};

use super::journal::Placed;
use super::message::{Command, Peer};
use super::owner::Owner;
use super::state::State;

/// A command that the store has not accepted yet.
struct Pending {
    place: usize,
    command: Command,
    reply: Reply,
    answered: bool,
}

/// A read, with the value at the time of its arrival.
struct WaitingRead {
    request: Arc<Request>,
    value: Value,
    /// The number of the last command whose effect the value contains.
    after: u64,
    /// The first query to the store that was sent after it arrived.
    round: u64,
}

/// The state of an owner under one epoch.
pub struct Ownership {
    epoch: u64,
    store: NodeId,
    state: State,
    /// Commands after `accepted`, in order.
    pending: VecDeque<Pending>,
    accepted: u64,
    sent: u64,
    reads: VecDeque<WaitingRead>,
    asked: u64,
    confirmed: u64,
    /// `accepted` and `confirmed` at the last check for progress.
    seen: (u64, u64),
}

impl Ownership {
    /// A new owner, with the state that lower epochs left in the store.
    pub fn new(epoch: u64, store: NodeId, state: State) -> Self {
        Self {
            epoch,
            store,
            state,
            pending: VecDeque::new(),
            accepted: 0,
            sent: 0,
            reads: VecDeque::new(),
            asked: 0,
            confirmed: 0,
            seen: (0, 0),
        }
    }

    /// The epoch of this ownership.
    pub fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Handles a request that has arrived before, or returns `false` for a new one. A pending command is
    /// answered when it is accepted. One whose client has sent a later command gets no answer.
    pub fn recognise(&self, request: &Request, cx: &mut Cx<'_, Owner>) -> bool {
        let Some(identity) = request.idempotency else {
            return false;
        };
        match self.state.recall(identity) {
            Recall::New => return false,
            Recall::Answered(reply) if !self.is_pending(identity) => {
                cx.respond(request, reply.clone());
            }
            Recall::Answered(_) | Recall::Superseded => {}
        }
        cx.sometimes("a retried command is recognised");
        true
    }

    fn is_pending(&self, identity: Idempotency) -> bool {
        let mut pending = self.pending.iter();
        pending.any(|pending| pending.command.identity == identity)
    }

    /// Executes a command on the owner's copy, or returns `false` if it was executed before.
    pub fn execute(&mut self, (place, command): Placed) -> bool {
        let Some(applied) = self.state.apply(&command) else {
            return false;
        };
        self.pending.push_back(Pending { place, command, reply: applied.reply, answered: false });
        true
    }

    /// The variant `ack_early`: answers the newest command while it is only in memory.
    pub fn answer_early(&mut self, cx: &mut Cx<'_, Owner>) {
        if let Some(pending) = self.pending.back_mut() {
            pending.answer(cx);
        }
    }

    /// Queues a read, and asks the store to confirm that this epoch is the highest.
    pub fn read(&mut self, request: Arc<Request>, cx: &mut Cx<'_, Owner>) {
        self.asked += 1;
        self.reads.push_back(WaitingRead {
            value: self.state.read(&request.key),
            request,
            after: self.accepted + self.pending.len() as u64,
            round: self.asked,
        });
        self.ask(cx);
    }

    /// Sends the commands that the journal has made durable since the last call.
    pub fn send_durable(&mut self, durable: usize, cx: &mut Cx<'_, Owner>) {
        let fresh = self.pending.iter().skip(self.in_flight());
        let fresh = fresh.take_while(|pending| pending.place <= durable);
        let commands: Arc<[_]> = fresh.map(|pending| pending.command.clone()).collect();
        if !commands.is_empty() {
            let first = self.sent + 1;
            self.sent += commands.len() as u64;
            self.write(first, commands, cx);
        }
    }

    /// Resends lost messages: the writes if none was accepted since the last call, and the query if it was not
    /// answered. The two are checked separately, because with constant reads some query is always answered.
    pub fn send_again(&mut self, cx: &mut Cx<'_, Owner>) {
        let seen = std::mem::replace(&mut self.seen, (self.accepted, self.confirmed));
        let lost = self.pending.iter().take(self.in_flight());
        let commands: Arc<[_]> = lost.map(|pending| pending.command.clone()).collect();
        if seen.0 == self.accepted && !commands.is_empty() {
            self.write(self.accepted + 1, commands, cx);
        }
        if seen.1 == self.confirmed && self.confirmed < self.asked {
            self.ask(cx);
        }
    }

    /// The store has accepted all commands up to `serial`, so they are answered.
    pub fn accepted(&mut self, serial: u64, cx: &mut Cx<'_, Owner>) {
        cx.always("the store accepts only what was sent", serial <= self.sent);
        if serial <= self.accepted {
            return;
        }
        cx.failpoint("owner.accepted");
        let done = (serial - self.accepted) as usize;
        for mut pending in self.pending.drain(..done.min(self.pending.len())) {
            pending.answer(cx);
        }
        self.accepted = serial;
        cx.failpoint("owner.acked");
        self.answer_reads(cx);
    }

    /// No higher epoch had loaded when this query reached the store.
    pub fn confirmed(&mut self, round: u64, cx: &mut Cx<'_, Owner>) {
        self.confirmed = self.confirmed.max(round);
        self.answer_reads(cx);
    }

    /// Ends the ownership, and returns the commands whose outcome is unknown. Reads had no effect.
    pub fn end(self, cx: &mut Cx<'_, Owner>) -> Vec<Placed> {
        for read in &self.reads {
            cx.respond(&read.request, Reply::Redirect(None));
        }
        for pending in self.pending.iter().filter(|pending| !pending.answered) {
            let why = SmolStr::new_static("the owner lost its ownership");
            cx.respond(&pending.command.request, Reply::Unknown(why));
        }
        let place = |pending: Pending| (pending.place, pending.command);
        self.pending.into_iter().map(place).collect()
    }

    /// Number of commands that were sent and not accepted.
    fn in_flight(&self) -> usize {
        (self.sent - self.accepted) as usize
    }

    fn write(&self, first: u64, commands: Arc<[Command]>, cx: &mut Cx<'_, Owner>) {
        let epoch = self.epoch;
        // The lease can expire between its check and this write. Only the fence closes that gap.
        cx.failpoint("owner.before_store");
        cx.send(self.store, Wire::Peer(Peer::Write { epoch, first, commands }));
    }

    fn ask(&self, cx: &mut Cx<'_, Owner>) {
        let (epoch, round) = (self.epoch, self.asked);
        cx.send(self.store, Wire::Peer(Peer::Confirm { epoch, round }));
    }

    fn answer_reads(&mut self, cx: &mut Cx<'_, Owner>) {
        let (accepted, confirmed) = (self.accepted, self.confirmed);
        let is_due = |read: &WaitingRead| read.after <= accepted && read.round <= confirmed;
        while self.reads.front().is_some_and(is_due) {
            let read = self.reads.pop_front().expect("the queue is not empty");
            cx.respond(&read.request, Reply::Ok(read.value));
        }
    }
}

impl Pending {
    fn answer(&mut self, cx: &mut Cx<'_, Owner>) {
        if std::mem::replace(&mut self.answered, true) {
            return;
        }
        let operation = self.command.request.tag.operation();
        cx.respond(&self.command.request, self.reply.clone());
        cx.note(Fact::Acknowledged { operation });
    }
}
