//! The store: it processes one message at a time, and compares the version and writes in one step.
//!
//! - *One step.* No other message is processed between the comparison and the end of the sync. The
//!   whole design depends on this.
//! - *The response with the effect.* The response is in the same record as the write. So the store
//!   recognises a retried command, and does not reject it because of its own first attempt.
//! - *Durable before visible.* A write is applied and answered only after the disk has synced it.

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::{Recall, Sessions};
use wrack_history::{Fact, SmolStr};
use wrack_sim::{FlowContext, Request, Wire};

use super::message::{Message, Peer, Versioned, Write};
use crate::recover;

struct Store {
    cx: FlowContext<Message>,
    keys: BTreeMap<SmolStr, Versioned>,
    sessions: Sessions,
}

pub async fn store(cx: FlowContext<Message>) {
    let mut store = Store { cx, keys: BTreeMap::new(), sessions: Sessions::default() };
    store.recover();
    loop {
        let (from, message) = store.cx.recv().await;
        if let Wire::Peer(peer) = message
            && let Some(answer) = store.serve(peer).await
        {
            store.cx.send(from, Wire::Peer(answer));
        }
    }
}

impl Store {
    fn recover(&mut self) {
        let log = recover::<Arc<Write>>(&self.cx);
        let operations = log.iter().map(|write| write.request.tag.operation()).collect();
        self.cx.note(Fact::Recovered { operations });
        for write in &log {
            self.apply(write);
        }
    }

    /// Handles a message. If its request was applied before, the store sends the first response
    /// again, for any kind of message.
    async fn serve(&mut self, peer: Peer) -> Option<Peer> {
        let request = match &peer {
            Peer::Get(request) => request,
            Peer::Put(write) | Peer::Check(write) => &write.request,
            _ => return None,
        };
        match self.recall(request) {
            Recall::New => {}
            Recall::Superseded => return None,
            Recall::Answered(reply) => {
                self.cx.sometimes("a retried command is recognised");
                return Some(Peer::Stored(Arc::clone(request), reply.clone()));
            }
        }
        let found = self.found(&request.key);
        match peer {
            Peer::Get(request) => Some(Peer::Got(request, found)),
            Peer::Check(write) if write.base != found.version => Some(self.refuse(write, found)),
            Peer::Check(write) => Some(Peer::Unchanged(write)),
            Peer::Put(write) => self.put(write, found).await,
            _ => None,
        }
    }

    /// Compares, logs, applies and answers; no other message is processed meanwhile.
    async fn put(&mut self, write: Arc<Write>, found: Versioned) -> Option<Peer> {
        if write.conditional && write.base != found.version {
            return Some(self.refuse(write, found));
        }
        self.cx.failpoint("store.compared");
        self.cx.append(&write);
        // After a disk error the write is discarded, and the client retries.
        self.cx.sync().await.ok()?;
        self.cx.failpoint("store.written");
        self.note_compared(&write, found.version, true);
        self.apply(&write);
        self.cx.note(Fact::Acknowledged { operation: write.request.tag.operation() });
        Some(Peer::Stored(Arc::clone(&write.request), write.applied.reply.clone()))
    }

    fn recall(&self, request: &Request) -> Recall<'_> {
        self.sessions.recall(request.idempotency)
    }

    fn found(&self, key: &SmolStr) -> Versioned {
        self.keys.get(key).cloned().unwrap_or_default()
    }

    fn refuse(&self, write: Arc<Write>, found: Versioned) -> Peer {
        self.cx.sometimes("a write meets a newer version");
        self.note_compared(&write, found.version, false);
        Peer::Conflict(write, found)
    }

    fn note_compared(&self, write: &Write, found: u64, accepted: bool) {
        let (operation, base) = (write.request.tag.operation(), write.base);
        self.cx.note(Fact::Compared { operation, base, found, accepted });
    }

    /// Applies a durable write, and records its effect.
    fn apply(&mut self, write: &Write) {
        let request = &write.request;
        self.sessions.remember(request.idempotency, &write.applied.reply);
        if let Some(change) = &write.applied.change {
            let held = self.keys.entry(request.key.clone()).or_default();
            held.version += 1;
            held.cell = write.cell.clone();
            self.cx.effect(request.tag, &request.key, change, held.version);
        }
    }
}
