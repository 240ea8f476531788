//! The order service: it stores the orders, the idempotency keys and the outbox on one disk.
//!
//! ```text
//! batch ─▶ check ─▶ append { order, key, outbox row } ─▶ one sync for all ─▶ apply ─▶ answer
//! ```
//! An order and the row that announces it are in *one* record, so a crash keeps both or neither.
//! The whole pattern depends on this. All requests that arrive during a sync share the next one.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::is_read;
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{FlowContext, NodeId, Reply, Request, Wire};

use super::message::{Event, Message, Peer};
use super::table::{Claims, Table};
use super::{BROKER, Rules, Variant};
use crate::recover;

/// The name of the queue in the facts `queued` and `taken`.
const QUEUE: SmolStr = SmolStr::new_static("outbox");
/// The maximum number of rows that a relay gets at once.
const CLAIM_ROWS_MAX: usize = 50;

/// One record of the log; the state is a fold over them.
#[derive(Serialize, Deserialize)]
enum Record {
    /// A transaction: an order with its idempotency key, and its row if `outbox` is set.
    Placed {
        request: Arc<Request>,
        placed_ns: u64,
        outbox: bool,
    },
    Marked {
        rows: Vec<u64>,
    },
}

/// A response that is sent after the sync.
enum Answer {
    Reply(Arc<Request>),
    Claimed { to: NodeId, number: u64 },
}

struct Orders {
    cx: FlowContext<Message>,
    rules: Rules,
    orders: wrack_design_kit::Table,
    /// The last change of each session: its sequence number and its reply. A client has one
    /// operation open at a time, so a request with a lower number is a delayed duplicate, and no
    /// client waits for its response.
    sessions: BTreeMap<u64, (u64, Reply)>,
    outbox: Table,
    /// The number of orders, which is also the row of the last one's event.
    row: u64,
}

/// The flow of the service: it processes one batch of messages at a time.
pub async fn orders(cx: FlowContext<Message>, rules: Rules) {
    let claims = Claims {
        exclusive: !matches!(
            rules.variant,
            Variant::UnclaimedRelays | Variant::UnclaimedWithDedupe
        ),
        lease_ns: (rules.variant != Variant::DeadRelay).then_some(rules.lease),
    };
    let mut service = Orders {
        cx,
        rules,
        orders: wrack_design_kit::Table::default(),
        sessions: BTreeMap::new(),
        outbox: Table::new(claims),
        row: 0,
    };
    service.recover();
    loop {
        let batch = service.cx.recv_all().await;
        service.serve(batch).await;
    }
}

impl Orders {
    fn recover(&mut self) {
        for record in recover::<Record>(&self.cx) {
            self.apply(record);
        }
    }

    async fn serve(&mut self, batch: Vec<(NodeId, Message)>) {
        let (mut records, mut answers) = (Vec::new(), Vec::new());
        for (from, message) in batch {
            match message {
                Wire::Request(request) => {
                    records.extend(self.place(&request));
                    answers.push(Answer::Reply(request));
                }
                Wire::Peer(Peer::Mark { rows }) => records.push(Record::Marked { rows }),
                Wire::Peer(Peer::Claim { number }) => {
                    answers.push(Answer::Claimed { to: from, number });
                }
                _ => {}
            }
        }
        for record in &records {
            self.cx.append(record);
        }
        if !records.is_empty() {
            self.cx.failpoint("outbox.order_appended");
            if self.cx.sync().await.is_err() {
                // The disk has dropped the appended records, so the whole batch is discarded.
                return;
            }
        }
        for record in records {
            self.commit(record);
        }
        for answer in answers {
            self.answer(answer);
        }
    }

    /// The transaction for a request; none for a read or a retry.
    fn place(&mut self, request: &Arc<Request>) -> Option<Record> {
        if is_read(&request.function) || self.is_known(request) {
            return None;
        }
        self.cx.failpoint("outbox.received");
        let (request, placed_ns) = (Arc::clone(request), self.cx.wall());
        Some(Record::Placed {
            request,
            placed_ns,
            outbox: self.rules.variant != Variant::DualWrite,
        })
    }

    fn is_known(&self, request: &Request) -> bool {
        request.idempotency.is_some_and(|key| {
            let last = self.sessions.get(&key.session);
            last.is_some_and(|(sequence, _)| *sequence >= key.sequence)
        })
    }

    /// Applies a durable record, and publishes its event in the variant without an outbox.
    fn commit(&mut self, record: Record) {
        let Some(event) = self.apply(record) else {
            return;
        };
        self.cx.failpoint("outbox.committed_before_publish");
        if self.rules.variant == Variant::DualWrite {
            // The message is sent once, and its confirmation is ignored.
            let (number, events) = (event.row, vec![event]);
            self.cx.send(BROKER, Wire::Peer(Peer::Publish { number, events }));
        }
    }

    /// Applies a record. Returns the event of a new order.
    fn apply(&mut self, record: Record) -> Option<Event> {
        match record {
            Record::Placed { request, .. } if self.is_known(&request) => None,
            Record::Placed { request, placed_ns, outbox } => {
                let (function, key) = (&request.function, &request.key);
                let applied = self.orders.apply(function, key, &request.argument);
                if let Some(key) = request.idempotency {
                    self.sessions.insert(key.session, (key.sequence, applied.reply));
                }
                self.row += 1;
                let event = event(self.row, &request, placed_ns);
                if outbox {
                    let operation = event.tag.operation();
                    self.cx.note(Fact::Queued { queue: QUEUE, operation });
                    self.outbox.insert(event.clone());
                }
                Some(event)
            }
            Record::Marked { rows } => {
                for event in rows.into_iter().filter_map(|row| self.outbox.mark(row)) {
                    let operation = event.tag.operation();
                    self.cx.note(Fact::Taken { queue: QUEUE, operation });
                }
                None
            }
        }
    }

    fn answer(&mut self, answer: Answer) {
        match answer {
            Answer::Claimed { to, number } => {
                let events = self.outbox.claim(self.cx.now(), CLAIM_ROWS_MAX);
                self.cx.send(to, Wire::Peer(Peer::Claimed { number, events }));
            }
            Answer::Reply(request) => {
                if let Some(reply) = self.reply(&request) {
                    self.cx.respond(&request, reply);
                }
            }
        }
    }

    /// The reply to a request; none if its client has sent a later one.
    fn reply(&self, request: &Request) -> Option<Reply> {
        if is_read(&request.function) {
            return Some(Reply::Ok(self.orders.read(&request.key)));
        }
        let Some(key) = request.idempotency else {
            return Some(Reply::Ok(Value::Nil));
        };
        let last = self.sessions.get(&key.session);
        last.filter(|(sequence, _)| *sequence == key.sequence).map(|(_, reply)| reply.clone())
    }
}

fn event(row: u64, request: &Request, placed_ns: u64) -> Event {
    let (key, order) = (request.key.clone(), request.argument.clone());
    Event { row, key, order, placed_ns, tag: request.tag }
}
