//! The consumer: it processes each event once, however often the event arrives.
//!
//! The event's row and its effect are in *one* record. With two records, a crash between them would
//! lose the effect or repeat it.
//!
//! With `order = "rows"`, a row waits in memory, unacknowledged, until the row before it is
//! processed, because relays and redelivery may deliver them in any order.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wrack_history::Fact;
use wrack_sim::{FlowContext, NodeId, Wire};

use super::Variant;
use super::message::{Event, Message, Peer};
use crate::recover;

/// The maximum number of rows that wait for an earlier one. The broker delivers others again.
const HELD_MAX: usize = 10_000;

/// A delivered event: the broker, the event's offset in the broker's log, and the event.
type Delivered = (NodeId, u64, Event);

/// One record of the log: an effect, and the row by which a duplicate is recognised.
#[derive(Serialize, Deserialize)]
struct Record(Event);

struct Consumer {
    cx: FlowContext<Message>,
    variant: Variant,
    /// Whether the consumer processes rows in their order.
    in_order: bool,
    /// Every processed row. A production consumer forgets the rows that can no longer arrive.
    seen: BTreeSet<u64>,
    /// The number of effects, which is also the position of the last one.
    effects: u64,
    /// Rows that wait for an earlier one.
    held: BTreeMap<u64, Delivered>,
}

/// The flow of the consumer: it processes one batch of messages at a time.
pub async fn consumer(cx: FlowContext<Message>, variant: Variant, in_order: bool) {
    let (seen, held) = (BTreeSet::new(), BTreeMap::new());
    let mut consumer = Consumer { cx, variant, in_order, seen, effects: 0, held };
    consumer.recover();
    loop {
        let batch = consumer.cx.recv_all().await;
        consumer.serve(batch).await;
    }
}

impl Consumer {
    fn recover(&mut self) {
        for Record(event) in recover::<Record>(&self.cx) {
            self.apply(&event);
        }
    }

    async fn serve(&mut self, batch: Vec<(NodeId, Message)>) {
        let mut delivered = Vec::new();
        for (from, message) in batch {
            if let Wire::Peer(Peer::Deliver { offset, event }) = message {
                delivered.push((from, offset, event));
            }
        }
        if self.in_order {
            delivered = self.in_turn(delivered);
        }
        let (mut records, mut redelivered) = (Vec::new(), false);
        for (.., event) in &delivered {
            if self.has_seen(event) {
                redelivered = true;
            } else {
                records.push(Record(event.clone()));
            }
        }
        if redelivered {
            self.cx.sometimes("an event is delivered again and recognised");
        }
        self.cx.failpoint("outbox.delivered");
        for record in &records {
            self.cx.append(record);
        }
        if !records.is_empty() {
            self.cx.failpoint("outbox.effects_appended");
            if self.cx.sync().await.is_err() {
                // The events are not acknowledged, so the broker delivers them again.
                return;
            }
        }
        for Record(event) in &records {
            if self.apply(event) {
                self.note_lag(event);
            }
        }
        self.cx.failpoint("outbox.consumed_before_acknowledge");
        if let Some((broker, ..)) = delivered.first() {
            let offsets = delivered.iter().map(|(_, offset, _)| *offset).collect();
            self.cx.send(*broker, Wire::Peer(Peer::Acknowledge { offsets }));
        }
    }

    /// Returns those of the delivered and waiting rows that are next in order. The others wait.
    fn in_turn(&mut self, delivered: Vec<Delivered>) -> Vec<Delivered> {
        for (from, offset, event) in delivered {
            if self.held.len() < HELD_MAX {
                self.held.insert(event.row, (from, offset, event));
            }
        }
        let mut next = self.seen.last().map_or(1, |row| row + 1);
        let mut turn = Vec::new();
        while let Some(first) = self.held.first_entry().filter(|first| *first.key() <= next) {
            next = next.max(first.key() + 1);
            turn.push(first.remove());
        }
        turn
    }

    fn has_seen(&self, event: &Event) -> bool {
        !matches!(self.variant, Variant::UnclaimedRelays | Variant::ClaimedWithoutDedupe)
            && self.seen.contains(&event.row)
    }

    /// Applies a durable event, unless its row was applied before. Returns whether it was new.
    fn apply(&mut self, event: &Event) -> bool {
        let is_new = !self.has_seen(event);
        if is_new {
            self.seen.insert(event.row);
            self.effects += 1;
            self.cx.effect(event.tag, &event.key, &event.order, self.effects);
        }
        is_new
    }

    /// Records the lag that a dashboard would show: the difference between two wall clocks.
    fn note_lag(&self, event: &Event) {
        let lag_ns = self.cx.wall().wrapping_sub(event.placed_ns) as i64;
        self.cx.note(Fact::Processed { operation: event.tag.operation(), lag_ns });
    }
}
