//! A service: it reads a value, computes the next one, and writes it if the version is unchanged.
//!
//! ```text
//! Get ──▶ Got(5, version 7) ──▶ compute 6 ──▶ Put(6, if version 7) ──▶ Stored
//!                                  ▲                 │
//!                                  └── Conflict(8, version 9)
//! ```
//! A service holds no lock while it computes, and it is stateless: the messages contain all it
//! needs. If two writes start from the same version, the store accepts one, and the service of the
//! other recomputes from the new value.

use std::sync::Arc;

use wrack_design_kit::{is_read, keyed, own_key};
use wrack_history::SmolStr;
use wrack_sim::{Cx, Node, NodeId, Reply, Request, Wire};

use super::message::{Message, Peer, Versioned, Write};
use super::{Rules, Variant};

pub struct Service {
    pub store: NodeId,
    pub(super) rules: Rules,
}

impl Node for Service {
    type Message = Message;
    type Timer = u64;

    fn on_message(&mut self, _: NodeId, message: Message, cx: &mut Cx<'_, Self>) {
        match message {
            Wire::Request(request) => {
                cx.failpoint("service.received");
                let request = keyed(request, || own_key(cx.random().word(), 0));
                cx.send(self.store, Wire::Peer(Peer::Get(request)));
            }
            Wire::Peer(Peer::Got(request, found)) => self.modify((request, 0), found, cx),
            Wire::Peer(Peer::Unchanged(write)) => self.put(write, cx),
            Wire::Peer(Peer::Conflict(write, found)) => {
                let request = Arc::clone(&write.request);
                self.modify((request, write.conflicts + 1), found, cx);
            }
            Wire::Peer(Peer::Stored(request, reply)) => cx.respond(&request, reply),
            _ => {}
        }
    }
}

impl Service {
    /// Computes the next value of the key from the value that was read.
    fn modify(
        &self,
        (request, conflicts): (Arc<Request>, u32),
        found: Versioned,
        cx: &mut Cx<'_, Self>,
    ) {
        let Versioned { version, mut cell } = found;
        let applied = cell.apply(&request.function, &request.argument);
        if is_read(&request.function) {
            return cx.respond(&request, applied.reply);
        }
        if conflicts as usize > self.rules.conflicts {
            cx.sometimes("a request met too many conflicts");
            // The outcome is unknown, because the network may deliver the request once more.
            let why = SmolStr::new_static("too many write conflicts");
            return cx.respond(&request, Reply::Unknown(why));
        }
        let conditional = self.rules.variant == Variant::Reference;
        let write =
            Arc::new(Write { request, base: version, conditional, cell, applied, conflicts });
        match self.rules.variant {
            Variant::CheckThenWrite => cx.send(self.store, Wire::Peer(Peer::Check(write))),
            Variant::Reference | Variant::BlindRmw => self.put(write, cx),
        }
    }

    fn put(&self, write: Arc<Write>, cx: &mut Cx<'_, Self>) {
        // The value that was read may be stale by now.
        cx.failpoint("service.before_put");
        cx.send(self.store, Wire::Peer(Peer::Put(write)));
    }
}
