//! The store: it outlives every owner, and its state is the authoritative one.
//!
//! ```text
//! gather ─▶ check the epoch ─▶ append ─▶ one sync for all ─▶ apply ─▶ answer
//! ```
//! - *Fence.* It durably keeps the highest epoch that has loaded the state, and rejects lower ones.
//! - *Order.* It accepts the commands of an owner in its epoch by consecutive numbers. It ignores those
//!   after a gap, and the owner sends them again. So duplicated and reordered messages have no effect.
//! - *Durable before visible.* Nothing is applied, answered or loaded before it is on the disk.
//!
//! All messages that arrive during a sync share the next one (group commit).
//! Source: Kleppmann, "How to do distributed locking", 2016 (fencing tokens); DeWitt et al. 1984
//! (group commit).

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::Recall;
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{FlowContext, NodeId, Request, Wire};

use super::Variant;
use super::message::{Command, Message, Overwrite, Peer};
use super::state::State;
use crate::recover;

/// The name of the fenced resource in the fact `accepted`.
const RESOURCE: SmolStr = SmolStr::new_static("store");

/// One record of the log; the state is a fold over them.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Record {
    /// Lower epochs are rejected from here on.
    Fence { epoch: u64 },
    /// The next command of this owner in this epoch.
    Write { epoch: u64, writer: NodeId, command: Command },
    /// A write without an epoch (variant `blind_writers`).
    Overwrite(Arc<Overwrite>),
}

/// The progress of each epoch, by which a message is checked before it is logged.
#[derive(Clone, Debug, Default)]
struct Epochs {
    /// The highest epoch that has loaded the state.
    fence: u64,
    /// The number of accepted commands, by epoch and owner.
    accepted: BTreeMap<(u64, NodeId), u64>,
}

/// An answer that is sent once the disk has the records of its batch.
enum Answer {
    Plain(Peer),
    Load { epoch: u64 },
    Put(Arc<Overwrite>),
}

/// Records that were appended and are not durable yet.
type Appended = Vec<Record>;

struct Store {
    cx: FlowContext<Message>,
    variant: Variant,
    epochs: Epochs,
    state: State,
}

/// The store as a flow, which handles one batch after the other.
pub async fn store(cx: FlowContext<Message>, variant: Variant) {
    let mut store = Store { cx, variant, epochs: Epochs::default(), state: State::default() };
    store.recover();
    loop {
        let batch = store.cx.recv_all().await;
        store.serve(batch).await;
    }
}

impl Store {
    fn recover(&mut self) {
        let log = recover::<Record>(&self.cx);
        for record in &log {
            match record {
                Record::Fence { epoch } => self.epochs.fence = *epoch,
                Record::Write { epoch, writer, .. } => {
                    *self.epochs.accepted.entry((*epoch, *writer)).or_default() += 1
                }
                Record::Overwrite(_) => {}
            }
            self.apply(record);
        }
    }

    async fn serve(&mut self, batch: Vec<(NodeId, Message)>) {
        let before = self.epochs.clone();
        let (mut appended, mut answers) = (Appended::new(), Vec::new());
        for (from, message) in batch {
            if let Wire::Peer(peer) = message {
                let answer = self.check(from, peer, &mut appended);
                answers.extend(answer.map(|answer| (from, answer)));
            }
        }
        if !appended.is_empty() {
            if self.cx.sync().await.is_err() {
                // The disk has dropped the appended records, so the whole batch has no effect.
                self.epochs = before;
                return;
            }
            self.cx.failpoint("store.written");
        }
        for record in &appended {
            self.note_accepted(record);
            self.apply(record);
        }
        for (to, answer) in answers {
            self.cx.send(to, Wire::Peer(self.answer(answer)));
        }
    }

    /// Checks a message against the epochs, logs what it changes, and returns the answer.
    fn check(&mut self, from: NodeId, message: Peer, appended: &mut Appended) -> Option<Answer> {
        let answer = match message {
            Peer::Load { epoch } | Peer::Write { epoch, .. } | Peer::Confirm { epoch, .. }
                if self.is_over(epoch, &message) =>
            {
                if let Peer::Write { .. } = message {
                    self.cx.sometimes("a late write is fenced");
                }
                Answer::Plain(Peer::Fenced { epoch })
            }
            Peer::Load { epoch } => {
                if epoch > self.epochs.fence {
                    self.epochs.fence = epoch;
                    if self.variant != Variant::TokenVolatile {
                        self.append(Record::Fence { epoch }, appended);
                    }
                }
                Answer::Load { epoch }
            }
            Peer::Write { epoch, first, commands } => {
                self.cx.failpoint("store.checked");
                let serial = self.append_in_order((from, epoch), (first, &commands), appended);
                Answer::Plain(Peer::Accepted { epoch, serial })
            }
            Peer::Confirm { epoch, round } => Answer::Plain(Peer::Confirmed { epoch, round }),
            Peer::Get(request) => {
                let cell = self.state.cell(&request.key);
                Answer::Plain(Peer::Got(request, cell))
            }
            Peer::Put(write) => {
                self.append(Record::Overwrite(Arc::clone(&write)), appended);
                Answer::Put(write)
            }
            _ => return None,
        };
        Some(answer)
    }

    /// Whether a higher epoch has loaded the state. This comparison is the fence.
    fn is_over(&self, epoch: u64, message: &Peer) -> bool {
        let compares = match self.variant {
            Variant::UncheckedToken => !matches!(message, Peer::Write { .. }),
            Variant::NoFencing => false,
            _ => true,
        };
        compares && epoch < self.epochs.fence
    }

    /// Appends the next commands of this owner. Skips those that the store already has and those after a
    /// gap. Returns the number of the last command that it has.
    fn append_in_order(
        &mut self,
        (writer, epoch): (NodeId, u64),
        (first, commands): (u64, &[Command]),
        appended: &mut Appended,
    ) -> u64 {
        let mut accepted = self.epochs.accepted.get(&(epoch, writer)).copied().unwrap_or(0);
        for (serial, command) in (first..).zip(commands) {
            if serial == accepted + 1 {
                accepted = serial;
                let command = command.clone();
                self.append(Record::Write { epoch, writer, command }, appended);
            }
        }
        self.epochs.accepted.insert((epoch, writer), accepted);
        accepted
    }

    fn append(&self, record: Record, appended: &mut Appended) {
        self.cx.append(&record);
        appended.push(record);
    }

    fn note_accepted(&self, record: &Record) {
        if let Record::Write { epoch, writer, .. } = record {
            let (epoch, writer) = (*epoch, writer.0);
            self.cx.note(Fact::Accepted { resource: RESOURCE, epoch, writer });
        }
    }

    /// Applies a durable record, and notes its effect.
    fn apply(&mut self, record: &Record) {
        let (request, change) = match record {
            Record::Fence { .. } => return,
            Record::Write { command, .. } => {
                let applied = self.state.apply(command);
                let change = applied.and_then(|applied| applied.change);
                (&command.request, change)
            }
            Record::Overwrite(write) => {
                let took_effect = self.state.overwrite(write);
                let change = write.applied.change.clone().filter(|_| took_effect);
                (&write.request, change)
            }
        };
        if let Some(change) = change {
            self.note_effect(request, &change);
        }
    }

    fn note_effect(&self, request: &Request, change: &Value) {
        let version = self.state.version();
        self.cx.effect(request.tag, &request.key, change, version);
    }

    fn answer(&self, answer: Answer) -> Peer {
        match answer {
            Answer::Plain(peer) => peer,
            Answer::Load { epoch } => {
                let state = Arc::new(self.state.clone());
                Peer::Loaded { epoch, state }
            }
            Answer::Put(write) => {
                let identity = write.request.idempotency;
                let reply = match identity.map(|identity| self.state.recall(identity)) {
                    Some(Recall::Answered(first)) => first.clone(),
                    _ => write.applied.reply.clone(),
                };
                Peer::Stored(Arc::clone(&write.request), reply)
            }
        }
    }
}
