//! A service: it books and cancels its step of a trip.
//!
//! ```text
//! Book ──▶ { booked } ──▶ Cancel ──▶ { cancelled }        Cancel ──▶ { cancelled } ──▶ Book: refused
//! ```
//! A cancellation that comes first is logged, too. Otherwise the step, which is still on its way, would book.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_history::{Fact, SmolStr};
use wrack_sim::{FlowContext, Idempotency, Request, Wire};

use super::Variant;
use super::message::{Message, Peer};
use crate::recover;

/// One record of the log: a step, and whether it is booked from here on.
#[derive(Serialize, Deserialize)]
struct Record(Arc<Request>, bool);

struct Service {
    cx: FlowContext<Message>,
    name: &'static str,
    /// The pieces for each trip.
    pieces: i64,
    /// Whether each known step is booked.
    steps: BTreeMap<Idempotency, bool>,
    /// The booked pieces of each trip.
    booked: BTreeMap<SmolStr, i64>,
    entries: u64,
}

/// A service as a flow.
pub async fn service(cx: FlowContext<Message>, name: &'static str, pieces: i64, variant: Variant) {
    let (steps, booked) = (BTreeMap::new(), BTreeMap::new());
    let mut this = Service { cx, name, pieces, steps, booked, entries: 0 };
    recover(&this.cx).iter().for_each(|record| this.apply(record));
    loop {
        let (from, message) = this.cx.recv().await;
        let answer = match message {
            Wire::Peer(Peer::Book(order)) => this.book(order).await,
            Wire::Peer(Peer::Cancel(order)) => this.cancel(order, variant).await,
            _ => None,
        };
        if let Some(answer) = answer {
            this.cx.send(from, Wire::Peer(answer));
        }
    }
}

impl Service {
    /// Books a new step if there is enough. There is no answer if the disk fails.
    async fn book(&mut self, order: Arc<Request>) -> Option<Peer> {
        let known = self.steps.get(&order.idempotency?).copied();
        let booked = match known {
            Some(booked) => booked,
            None => {
                let taken = self.booked.get(&order.key).copied().unwrap_or(0);
                let enough = taken + pieces(&order) <= self.pieces;
                self.write(Record(Arc::clone(&order), enough)).await?;
                enough
            }
        };
        Some(Peer::Booked(order, booked))
    }

    async fn cancel(&mut self, order: Arc<Request>, variant: Variant) -> Option<Peer> {
        let known = self.steps.get(&order.idempotency?).copied();
        if known.is_none() {
            self.cx.sometimes("a service cancels a step that it does not know");
        }
        if known == Some(true) || known.is_none() && variant != Variant::NonCommutative {
            self.write(Record(Arc::clone(&order), false)).await?;
        }
        Some(Peer::Cancelled(order))
    }

    /// Makes a record durable, and then applies it. `None` if the disk fails.
    async fn write(&mut self, record: Record) -> Option<()> {
        self.cx.append(&record);
        self.cx.sync().await.ok()?;
        self.apply(&record);
        self.cx.failpoint("service.written");
        Some(())
    }

    fn apply(&mut self, Record(order, booked): &Record) {
        let before = order.idempotency.and_then(|identity| self.steps.insert(identity, *booked));
        let change = pieces(order) * (i64::from(*booked) - i64::from(before == Some(true)));
        *self.booked.entry(order.key.clone()).or_default() += change;
        self.entries += 1;
        if change != 0 {
            let (book, operation) = (SmolStr::new_static(self.name), order.tag.operation());
            let own = format!("{} for {}", self.name, order.key).into();
            let amounts = vec![(format!("booked {}", order.key).into(), change), (own, -change)];
            self.cx.note(Fact::Posted { book, entry: self.entries, operation, amounts });
        }
    }
}

fn pieces(order: &Request) -> i64 {
    order.argument.as_integer().unwrap_or(0)
}
