//! The broker: a log that delivers each event at least once, until it is acknowledged.
//!
//! The broker confirms an event only after the disk has synced it. It logs an acknowledgement
//! without a sync of its own. If a crash loses the acknowledgement, the broker delivers the event
//! once more, which a consumer must handle anyway.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_sim::{FlowContext, NodeId, Wire};

use super::CONSUMER;
use super::message::{Event, Message, Peer};
use crate::recover;

/// The control that makes the broker unavailable.
const OUTAGE: &str = "bus-outage";

#[derive(Serialize, Deserialize)]
enum Record {
    Published(Vec<Event>),
    /// The events at these offsets were acknowledged.
    Acknowledged(Vec<u64>),
}

struct Broker {
    cx: FlowContext<Message>,
    redelivery_ns: u64,
    /// Events that are not acknowledged, each with the time of its next delivery.
    waiting: BTreeMap<u64, (Event, u64)>,
    /// The offset of the last event in the log, from 1.
    offset: u64,
}

pub async fn broker(cx: FlowContext<Message>, redelivery_ns: u64) {
    let mut broker = Broker { cx, redelivery_ns, waiting: BTreeMap::new(), offset: 0 };
    broker.recover();
    let mut sweep_ns = broker.cx.now();
    loop {
        let now_ns = broker.cx.now();
        if now_ns >= sweep_ns {
            sweep_ns = now_ns + redelivery_ns / 2;
            broker.redeliver();
        }
        let batch = broker.cx.within(sweep_ns - now_ns, broker.cx.recv_all()).await;
        let batch = batch.unwrap_or_default();
        if let Some(settings) = broker.cx.control(OUTAGE) {
            broker.cx.touched(OUTAGE, batch.len() as u64);
            if let Some(retained) = settings.integer("retained") {
                broker.cut(retained as usize);
            }
        } else {
            broker.serve(batch).await;
        }
    }
}

impl Broker {
    fn recover(&mut self) {
        for record in recover::<Record>(&self.cx) {
            match record {
                Record::Published(events) => self.keep(events),
                Record::Acknowledged(offsets) => self.forget(&offsets),
            }
        }
    }

    async fn serve(&mut self, batch: Vec<(NodeId, Message)>) {
        let mut published = Vec::new();
        for (from, message) in batch {
            match message {
                Wire::Peer(Peer::Publish { number, events }) => {
                    published.push((from, number, events));
                }
                Wire::Peer(Peer::Acknowledge { offsets }) => {
                    self.cx.failpoint("outbox.acknowledged_before_forget");
                    self.forget(&offsets);
                    self.cx.append(&Record::Acknowledged(offsets));
                }
                _ => {}
            }
        }
        if published.is_empty() {
            return;
        }
        for (.., events) in &published {
            self.cx.append(&Record::Published(events.clone()));
        }
        self.cx.failpoint("outbox.events_appended");
        if self.cx.sync().await.is_err() {
            // The events were not stored or confirmed, so a relay publishes them again.
            return;
        }
        self.cx.failpoint("outbox.kept_by_broker");
        for (from, number, events) in published {
            self.cx.send(from, Wire::Peer(Peer::Published { number }));
            self.cx.failpoint("outbox.confirmed_before_deliver");
            let first = self.offset + 1;
            self.keep(events);
            for offset in first..=self.offset {
                self.deliver(offset);
            }
        }
    }

    fn keep(&mut self, events: Vec<Event>) {
        for event in events {
            self.offset += 1;
            self.waiting.insert(self.offset, (event, 0));
        }
    }

    fn forget(&mut self, offsets: &[u64]) {
        for offset in offsets {
            self.waiting.remove(offset);
        }
    }

    /// Drops the oldest events beyond the limit, as if they had been acknowledged.
    fn cut(&mut self, retained: usize) {
        let excess = self.waiting.len().saturating_sub(retained);
        let oldest: Vec<u64> = self.waiting.keys().take(excess).copied().collect();
        if !oldest.is_empty() {
            self.cx.touched(OUTAGE, excess as u64);
            self.forget(&oldest);
            self.cx.append(&Record::Acknowledged(oldest));
        }
    }

    fn deliver(&mut self, offset: u64) {
        let due_ns = self.cx.now() + self.redelivery_ns;
        if let Some((event, again_ns)) = self.waiting.get_mut(&offset) {
            *again_ns = due_ns;
            let event = event.clone();
            self.cx.send(CONSUMER, Wire::Peer(Peer::Deliver { offset, event }));
        }
    }

    /// Delivers again all events whose acknowledgement is overdue.
    fn redeliver(&mut self) {
        if self.cx.control(OUTAGE).is_some() {
            return;
        }
        let now_ns = self.cx.now();
        let due = self.waiting.iter().filter(|(_, (_, due_ns))| *due_ns <= now_ns);
        let due: Vec<u64> = due.map(|(offset, _)| *offset).collect();
        for offset in due {
            self.deliver(offset);
        }
    }
}
