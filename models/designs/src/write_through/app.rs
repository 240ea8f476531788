//! An app: it commits each change to the database, and then sets the new row in the cache.
//!
//! It has no state, because messages contain the requests.

use std::sync::Arc;

use wrack_design_kit::{is_read, keyed, own_key};
use wrack_sim::{Cx, Node, NodeId, Reply, Request, Wire};

use super::Variant;
use super::message::{Message, Peer};

/// An app.
pub struct App {
    pub(super) variant: Variant,
    pub cache: NodeId,
    pub database: NodeId,
}

impl App {
    fn change(&self, request: Arc<Request>, cx: &mut Cx<'_, Self>) {
        let request = keyed(request, || own_key(cx.random().word(), 0));
        match self.variant {
            Variant::Reference => cx.send(self.database, Wire::Peer(Peer::Commit(request))),
            Variant::CacheOnlyWrite | Variant::SetBeforeCommit => {
                cx.send(self.cache, Wire::Peer(Peer::Execute(request)));
            }
        }
    }
}

impl Node for App {
    type Message = Message;
    type Timer = u64;

    fn on_message(&mut self, _: NodeId, message: Message, cx: &mut Cx<'_, Self>) {
        match message {
            Wire::Request(request) if is_read(&request.function) => {
                cx.send(self.cache, Wire::Peer(Peer::Get(request)));
            }
            Wire::Request(request) => self.change(request, cx),
            Wire::Peer(Peer::Got(request, Some(value))) => cx.respond(&request, Reply::Ok(value)),
            Wire::Peer(Peer::Got(request, None)) => {
                cx.send(self.database, Wire::Peer(Peer::Fetch(request)));
            }
            Wire::Peer(Peer::Fetched(request, row)) => {
                cx.respond(&request, Reply::Ok(row.cell.read()));
                cx.send(self.cache, Wire::Peer(Peer::Set(row)));
            }
            Wire::Peer(Peer::Committed(request, reply, row)) => {
                cx.failpoint("app.committed");
                if self.variant == Variant::Reference {
                    cx.send(self.cache, Wire::Peer(Peer::Set(row)));
                }
                cx.respond(&request, reply);
            }
            Wire::Peer(Peer::Executed(request, reply)) => match self.variant {
                Variant::CacheOnlyWrite => cx.respond(&request, reply),
                _ => cx.send(self.database, Wire::Peer(Peer::Commit(request))),
            },
            _ => {}
        }
    }
}
