//! The backend: it handles one call after the other, each takes a while, and its queue is bounded.
//!
//! The backend cannot know which callers still wait for an answer. But it knows how long a call waits at most: the
//! length of the queue times the duration of one call. If their timeout is longer, no work is wasted.

use std::collections::VecDeque;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{Recall, Sessions, Table, is_read};
use wrack_history::Fact;
use wrack_history::duration::SECOND;
use wrack_sim::{FlowContext, NodeId, Reply, Request, Wire};

use super::message::{Message, Peer};
use super::{Rules, Variant};
use crate::recover;

/// One record of the log: a command that was executed.
#[derive(Serialize, Deserialize)]
struct Record(Arc<Request>);

/// A call in the queue: its gateway, its number and the request.
type Waiting = (NodeId, u64, Arc<Request>);

struct Backend {
    cx: FlowContext<Message>,
    rules: Rules,
    queue: VecDeque<Waiting>,
    table: Table,
    sessions: Sessions,
    /// Number of effects so far, which is also the position of the last one.
    effects: u64,
}

/// The backend as a flow. It accepts calls while it works on one.
pub async fn backend(cx: FlowContext<Message>, rules: Rules) {
    let (queue, table, sessions) = (VecDeque::new(), Table::default(), Sessions::default());
    let mut this = Backend { cx, rules, queue, table, sessions, effects: 0 };
    this.recover();
    let mut done_ns = None;
    loop {
        let now_ns = this.cx.now();
        let wait_ns = done_ns.map_or(SECOND, |done_ns: u64| done_ns.saturating_sub(now_ns));
        let batch = this.cx.within(wait_ns, this.cx.recv_all()).await;
        for (from, message) in batch.unwrap_or_default() {
            this.take_in(from, message);
        }
        if done_ns.is_some_and(|done_ns| done_ns <= this.cx.now()) {
            done_ns = None;
            this.finish().await;
        }
        if done_ns.is_none() && !this.queue.is_empty() {
            done_ns = Some(this.cx.now() + rules.work);
        }
    }
}

impl Backend {
    fn recover(&mut self) {
        let log = recover::<Record>(&self.cx);
        let operations = log.iter().map(|Record(one)| one.tag.operation()).collect();
        self.cx.note(Fact::Recovered { operations });
        for Record(request) in log {
            self.apply(&request);
        }
    }

    fn take_in(&mut self, from: NodeId, message: Message) {
        let Wire::Peer(Peer::Call { number, request }) = message else {
            return;
        };
        if self.rules.variant == Variant::Reference && self.queue.len() >= self.rules.queue {
            self.cx.sometimes("there is no room for a call");
            self.cx.send(from, Wire::Peer(Peer::Busy { number }));
        } else {
            self.queue.push_back((from, number, request));
        }
    }

    /// The work on the first call is done, so it takes effect and is answered. A duplicate takes as long as a new
    /// call, although it has no effect.
    async fn finish(&mut self) {
        let Some((from, number, request)) = self.queue.pop_front() else {
            return;
        };
        let recall = self.sessions.recall(request.idempotency);
        let reply = match recall {
            _ if is_read(&request.function) => Reply::Ok(self.table.read(&request.key)),
            Recall::Answered(reply) => reply.clone(),
            Recall::Superseded => return,
            Recall::New => {
                self.cx.append(&Record(Arc::clone(&request)));
                self.cx.failpoint("backend.appended");
                if self.cx.sync().await.is_err() {
                    return;
                }
                self.cx.note(Fact::Acknowledged { operation: request.tag.operation() });
                self.apply(&request)
            }
        };
        self.cx.failpoint("backend.done");
        self.cx.send(from, Wire::Peer(Peer::Answer { number, reply }));
    }

    fn apply(&mut self, request: &Request) -> Reply {
        let applied = self.table.apply(&request.function, &request.key, &request.argument);
        self.sessions.remember(request.idempotency, &applied.reply);
        if let Some(change) = applied.change {
            self.effects += 1;
            self.cx.effect(request.tag, &request.key, &change, self.effects);
        }
        applied.reply
    }
}
