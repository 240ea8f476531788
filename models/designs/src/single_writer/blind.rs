//! The variant `blind_writers`: every service writes, and there is no owner.
//!
//! ```text
//! service 1   Get 5 ──────────── Put 6 ✓
//! service 2        Get 5 ──────────── Put 6 ✓      two increments, one of them lost
//! ```
//! Each service reads a value, computes the next one and writes it back, regardless of what the store
//! holds by then. A single-writer design turns into this once a second service "just updates that one
//! field". The store still recognises retried writes, so that lost updates are the only anomaly.

use std::sync::Arc;

use wrack_design_kit::{Cell, is_read};
use wrack_sim::{Cx, Node, NodeId, Request, Wire};

use super::message::{Message, Overwrite, Peer};

/// A service that writes without ownership. It has no state, because messages carry the data.
pub struct BlindWriter {
    /// The store of all keys.
    pub store: NodeId,
}

impl Node for BlindWriter {
    type Message = Message;
    type Timer = u64;

    fn on_message(&mut self, _: NodeId, message: Message, cx: &mut Cx<'_, Self>) {
        match message {
            Wire::Request(request) => {
                cx.failpoint("owner.received");
                cx.send(self.store, Wire::Peer(Peer::Get(request)));
            }
            Wire::Peer(Peer::Got(request, cell)) => self.modify(request, cell, cx),
            Wire::Peer(Peer::Stored(request, reply)) => cx.respond(&request, reply),
            _ => {}
        }
    }
}

impl BlindWriter {
    /// Computes the next value from one that may be outdated by now.
    fn modify(&self, request: Arc<Request>, mut cell: Cell, cx: &mut Cx<'_, Self>) {
        let applied = cell.apply(&request.function, &request.argument);
        if is_read(&request.function) {
            cx.respond(&request, applied.reply);
            return;
        }
        let write = Arc::new(Overwrite { request, cell, applied });
        cx.failpoint("owner.before_store");
        cx.send(self.store, Wire::Peer(Peer::Put(write)));
    }
}
