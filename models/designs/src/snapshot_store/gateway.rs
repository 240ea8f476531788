//! A gateway: it executes a transaction on a snapshot, and asks the store to commit it.
//!
//! ```text
//! Begin ──▶ Began(7) ──▶ Read at 7 ──▶ Found ──▶ execute ──▶ Commit(7, reads, writes) ──▶ Done
//!   ▲                                                                 │
//!   └──────────────────────────── Conflict ───────────────────────────┘
//! ```
//! It holds no locks and has no state, because the messages carry the data of the transaction.

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::{keyed, own_key};
use wrack_history::{SmolStr, Value};
use wrack_sim::{Cx, Node, NodeId, Reply, Wire};

use super::message::{Attempt, Commit, Message, Peer};
use super::{Rules, Variant};
use crate::micros::{Micro, micros};

pub struct Gateway {
    /// The store of all objects.
    pub store: NodeId,
    pub(super) rules: Rules,
    /// The last snapshot that it received, and the time of its arrival.
    pub cached: Option<(u64, u64)>,
}

impl Node for Gateway {
    type Message = Message;
    type Timer = u64;

    fn on_message(&mut self, _: NodeId, message: Message, cx: &mut Cx<'_, Self>) {
        match message {
            Wire::Request(request) => {
                cx.failpoint("gateway.received");
                let request = keyed(request, || own_key(cx.random().word(), 0));
                self.begin(Arc::new(Attempt { request, conflicts: 0 }), cx);
            }
            Wire::Peer(Peer::Began(attempt, snapshot)) => {
                self.cached = Some((snapshot, cx.now()));
                self.send(Peer::Read(attempt, snapshot), cx);
            }
            Wire::Peer(Peer::Found(attempt, snapshot, found)) => {
                self.carry_out(attempt, snapshot, found, cx);
            }
            Wire::Peer(Peer::Conflict(attempt)) => {
                let (request, conflicts) = (Arc::clone(&attempt.request), attempt.conflicts + 1);
                if conflicts as usize > self.rules.conflicts {
                    cx.sometimes("a transaction met too many conflicts");
                    // Never a final failure: the network may deliver the request again.
                    let why = SmolStr::new_static("too many conflicts with other transactions");
                    return cx.respond(&request, Reply::Unknown(why));
                }
                self.begin(Arc::new(Attempt { request, conflicts }), cx);
            }
            Wire::Peer(Peer::Done(request, reply)) => cx.respond(&request, reply),
            _ => {}
        }
    }
}

impl Gateway {
    fn send(&self, peer: Peer, cx: &mut Cx<'_, Self>) {
        cx.send(self.store, Wire::Peer(peer));
    }

    fn begin(&self, attempt: Arc<Attempt>, cx: &mut Cx<'_, Self>) {
        let Some(micros) = micros(&attempt.request.argument) else {
            let why = SmolStr::new_static("a transaction is a list of reads, writes and appends");
            return cx.respond(&attempt.request, Reply::Fail(why));
        };
        let reads_only = micros.iter().all(|(_, micro)| *micro == Micro::Read);
        let reuses = reads_only && self.rules.variant == Variant::CachedSnapshot;
        let fresh = self.cached.filter(|(_, since_ns)| {
            reuses && cx.now() < since_ns.saturating_add(self.rules.cached)
        });
        match fresh {
            Some((snapshot, _)) => self.send(Peer::Read(attempt, snapshot), cx),
            None => self.send(Peer::Begin(attempt), cx),
        }
    }

    fn carry_out(
        &self,
        attempt: Arc<Attempt>,
        snapshot: u64,
        found: Vec<(Value, Value)>,
        cx: &mut Cx<'_, Self>,
    ) {
        let before: BTreeMap<Value, Value> = found.into_iter().collect();
        let Some(micros) = micros(&attempt.request.argument) else { return };
        let (mut reads, mut writes) = (Vec::new(), BTreeMap::<Value, Value>::new());
        let mut answers = Vec::with_capacity(micros.len());
        for (object, micro) in micros {
            let now = writes.get(object).or(before.get(object)).cloned().unwrap_or_default();
            let (name, value) = match micro {
                Micro::Read => {
                    if !reads.contains(object) {
                        reads.push(object.clone());
                    }
                    ("r", now)
                }
                Micro::Write(value) => {
                    writes.insert(object.clone(), value.clone());
                    ("w", value.clone())
                }
                Micro::Append(value) => {
                    let list = now.as_list().unwrap_or_default().iter().chain([value]).cloned();
                    writes.insert(object.clone(), Value::list(list));
                    ("append", value.clone())
                }
            };
            answers.push(Value::list([name.into(), object.clone(), value]));
        }
        let answer = Value::list(answers);
        if writes.is_empty() {
            return cx.respond(&attempt.request, Reply::Ok(answer));
        }
        // The versions that were read may be outdated by now.
        cx.failpoint("gateway.before_commit");
        let writes = writes.into_iter().collect();
        self.send(Peer::Commit(Arc::new(Commit { attempt, snapshot, reads, writes, answer })), cx);
    }
}
