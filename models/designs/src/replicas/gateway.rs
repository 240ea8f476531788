//! The gateway: it knows the position of each session, and sends reads to nodes that have reached it.
//!
//! ```text
//! read ─▶ any replica ─▶ has it reached the position of the session? ─▶ answer
//!                                    └ no ─▶ the primary
//! ```
//! The token of a session is a position in the primary's order of all writes: that of the session's last write,
//! or of the state from which it last read. Tokens are only in memory. After a restart the gateway knows no
//! session, and sends unknown sessions to the primary, which has every write. It ignores answers to requests
//! from before the restart.

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::{is_read, keyed, own_key};
use wrack_sim::{Cx, Node, NodeId, Reply, Request, Wire};

use super::message::{Message, Peer};
use super::{PRIMARY, Variant};

pub struct Gateway {
    variant: Variant,
    replicas: Vec<NodeId>,
    /// The position that each client has seen.
    tokens: BTreeMap<NodeId, u64>,
    /// A random number that identifies this boot.
    boot: u64,
}

impl Gateway {
    /// A gateway without any session.
    pub(super) fn new(variant: Variant, replicas: Vec<NodeId>) -> Self {
        Self { variant, replicas, tokens: BTreeMap::new(), boot: 0 }
    }

    /// The node that serves a read, and the position that it must have reached.
    fn route(&self, client: NodeId, cx: &mut Cx<'_, Self>) -> (NodeId, u64) {
        let replicas = self.replicas.len() as u64;
        let any = self.replicas[cx.random().below(replicas) as usize];
        match self.variant {
            Variant::RandomReplica => (any, 0),
            Variant::StickyOnly => (self.replicas[client.index() % self.replicas.len()], 0),
            _ => self.tokens.get(&client).map_or((PRIMARY, 0), |token| (any, *token)),
        }
    }

    fn ask(&self, (to, at_least): (NodeId, u64), request: Arc<Request>, cx: &mut Cx<'_, Self>) {
        let boot = self.boot;
        cx.send(to, Wire::Peer(Peer::Ask { request, boot, at_least }));
    }

    /// The session has seen the state at this position.
    fn learn(&mut self, request: &Request, position: u64) {
        let token = self.tokens.entry(request.client).or_default();
        if self.variant != Variant::ForgetsWhatItRead || !is_read(&request.function) {
            *token = (*token).max(position);
        }
    }
}

impl Node for Gateway {
    type Message = Message;
    type Timer = u64;

    fn start(&mut self, cx: &mut Cx<'_, Self>) {
        self.boot = cx.random().below(u64::MAX);
    }

    fn on_message(&mut self, _: NodeId, message: Message, cx: &mut Cx<'_, Self>) {
        match message {
            Wire::Request(request) if is_read(&request.function) => {
                let route = self.route(request.client, cx);
                self.ask(route, request, cx);
            }
            Wire::Request(request) => {
                let request = keyed(request, || own_key(cx.random().word(), 0));
                self.ask((PRIMARY, 0), request, cx);
            }
            Wire::Peer(Peer::Behind { request, boot }) if boot == self.boot => {
                self.ask((PRIMARY, 0), request, cx);
            }
            Wire::Peer(Peer::Answer { request, boot, value, position }) if boot == self.boot => {
                self.learn(&request, position);
                cx.respond(&request, Reply::Ok(value));
            }
            _ => {}
        }
    }
}
