//! The store: it outlives every owner, and its state is the authoritative one.
//!
//! ```text
//! check the epoch ─▶ append ─▶ one sync for all that wait ─▶ apply ─▶ answer
//! ```
//! Its fence is the highest epoch that has loaded the state. It recognises repeated commands by their keys.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{Applied, Cell, GroupCommit, Machine, Node, Recall, State, calls, join};
use wrack_history::Fact;
use wrack_sim::{Reply, Request};

use super::{Rules, Variant};

calls! {
    /// Fences all lower epochs, and returns the state as they have left it.
    pub Load { epoch: u64 } -> Result<Machine, Fenced>;
    /// Executes commands in this order.
    pub Write { epoch: u64, commands: Vec<Arc<Request>> } -> Result<(), Fenced>;
    /// Asks whether this is still the highest epoch.
    pub Confirm { epoch: u64 } -> Result<(), Fenced>;
    /// In `blind_writers`: returns the value of the key.
    pub Get { request: Arc<Request> } -> Cell;
    /// In `blind_writers`: replaces the value, whatever it is by now. A retry gets the first reply.
    pub Put { request: Arc<Request>, cell: Cell, applied: Applied } -> Reply;
}

/// A higher epoch has loaded the state.
#[derive(Debug, Serialize, Deserialize)]
pub struct Fenced;

#[derive(Serialize, Deserialize)]
enum Record {
    Fence(u64),
    Commands(Vec<Arc<Request>>),
    Overwrite(Put),
}

#[derive(Default)]
struct Store {
    fence: u64,
    machine: Machine,
    /// The number of changes.
    version: u64,
}

impl State for Store {
    type Record = Record;
    type Outcome = ();

    fn apply(&mut self, record: Record, node: &Node) {
        match record {
            Record::Fence(epoch) => self.fence = epoch.max(self.fence),
            Record::Commands(commands) => {
                for request in commands {
                    let applied = self.machine.execute(&request);
                    applied.inspect(|applied| self.note_effect(node, &request, applied));
                }
            }
            Record::Overwrite(Put { request, cell, applied }) => {
                if self.machine.sessions.recall(request.idempotency) == Recall::New {
                    self.machine.sessions.remember(request.idempotency, &applied.reply);
                    self.machine.table.put(&request.key, cell);
                    self.note_effect(node, &request, &applied);
                }
            }
        }
    }
}

impl Store {
    fn note_effect(&mut self, node: &Node, request: &Request, applied: &Applied) {
        if let Some(change) = &applied.change {
            self.version += 1;
            node.effect(request.tag, &request.key, change, self.version);
        }
    }
}

pub(super) async fn run(node: &Node, Rules { variant, .. }: Rules) {
    let store = GroupCommit::recover(node, Store::default());
    // It rises before its record is durable, so that no write of a lower epoch follows that record.
    let fence = std::cell::Cell::new(match variant {
        Variant::TokenVolatile => 0,
        _ => store.get().fence,
    });
    let is_over = |epoch| epoch < fence.get() && variant != Variant::NoFencing;
    join!(
        node.on(async |Load { epoch }, _| {
            if is_over(epoch) {
                return Some(Err(Fenced));
            }
            fence.set(epoch.max(fence.get()));
            store.write(Record::Fence(epoch)).await?;
            Some(Ok(store.get().machine.clone()))
        }),
        node.on(async |Write { epoch, commands }, writer| {
            if is_over(epoch) && variant != Variant::UncheckedToken {
                node.sometimes("a late write is fenced");
                node.log(|| {
                    format!(
                        "WARN rejected a write with epoch {epoch}; the highest epoch is {}",
                        fence.get()
                    )
                });
                return Some(Err(Fenced));
            }
            node.log(|| {
                let keys = Vec::from_iter(commands.iter().map(|command| command.key.as_str()));
                format!(
                    "accepted a write of {} with epoch {epoch}; the highest epoch is {}",
                    keys.join(", "),
                    fence.get()
                )
            });
            node.failpoint("store.checked");
            store.write(Record::Commands(commands)).await?;
            node.failpoint("store.written");
            node.note(Fact::Accepted { resource: "store".into(), epoch, writer: writer.0 });
            Some(Ok(()))
        }),
        node.on(async |Confirm { epoch }, _| {
            Some((!is_over(epoch)).then_some(()).ok_or(Fenced))
        }),
        node.on(async |Get { request }, _| {
            Some(store.get().machine.table.cell(&request.key).cloned().unwrap_or_default())
        }),
        node.on(async |put: Put, _| {
            let request = Arc::clone(&put.request);
            store.write(Record::Overwrite(put)).await?;
            node.failpoint("store.written");
            match store.get().machine.sessions.recall(request.idempotency) {
                Recall::Answered(reply) => Some(reply.clone()),
                _ => None,
            }
        }),
    );
}
