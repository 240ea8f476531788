//! The log: it stores events in partitions, and assigns each partition to one consumer at a time.
//!
//! A consumer that fetches events is a member of the group and has a share of the partitions. It
//! leaves the group when it has not fetched for the duration `session`. When a consumer joins or
//! leaves, the partitions are reassigned. Two consumers may then process the same events for a
//! moment, because the removed one may only be slow. The log cannot prevent that, and need not,
//! because the database recognises duplicates.
//!
//! The log confirms an event only after the disk has synced it. It logs committed offsets without a
//! sync of their own. If a crash loses one, events are delivered once more.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{Recall, Sessions};
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{FlowContext, NodeId, Reply, Request, Wire};

use super::message::{Batch, Message, Peer};
use super::{Rules, Variant};
use crate::recover;

/// The name of the queue in the facts `queued` and `taken`.
const QUEUE: SmolStr = SmolStr::new_static("log");
/// The maximum number of events per partition in one response.
const FETCH_EVENTS_MAX: usize = 100;

/// One record of the log; the state is a fold over them.
#[derive(Serialize, Deserialize)]
enum Record {
    /// This event was appended to this partition.
    Appended(u16, Arc<Request>),
    /// The events of this partition up to this offset are processed.
    Committed(u16, u64),
}

/// The events of a partition that are not committed.
#[derive(Default)]
struct Partition {
    /// Each event with the time of its arrival.
    events: VecDeque<(u64, Arc<Request>)>,
    /// The offset of the last event before them; the first event has the offset 1.
    passed: u64,
    /// The consumer that fetched last.
    consumer: Option<NodeId>,
}

struct Log {
    cx: FlowContext<Message>,
    rules: Rules,
    partitions: Vec<Partition>,
    /// The last event of each session, by which retries are recognised.
    sessions: Sessions,
    /// The members of the group, with the time of their last fetch.
    consumers: BTreeMap<NodeId, u64>,
}

/// The flow of the log: it processes one batch of messages at a time.
pub async fn log(cx: FlowContext<Message>, rules: Rules) {
    let mut log = Log {
        cx,
        rules,
        partitions: (0..rules.partitions).map(|_| Partition::default()).collect(),
        sessions: Sessions::default(),
        consumers: BTreeMap::new(),
    };
    log.recover();
    loop {
        let messages = log.cx.recv_all().await;
        log.serve(messages).await;
    }
}

impl Log {
    fn recover(&mut self) {
        for record in recover::<Record>(&self.cx) {
            match record {
                Record::Appended(partition, event) => self.keep(partition, event),
                Record::Committed(partition, offset) => self.pass(partition, offset),
            }
        }
    }

    async fn serve(&mut self, messages: Vec<(NodeId, Message)>) {
        let mut appended = Vec::new();
        for (from, message) in messages {
            match message {
                Wire::Peer(Peer::Append(partition, event)) => appended.push((partition, event)),
                Wire::Peer(Peer::Fetch { number }) => {
                    let batches = self.fetch(from);
                    self.cx.send(from, Wire::Peer(Peer::Fetched { number, batches }));
                }
                Wire::Peer(Peer::Commit { number, partition, offset }) => {
                    self.pass(partition, offset);
                    self.cx.append(&Record::Committed(partition, offset));
                    self.cx.send(from, Wire::Peer(Peer::Committed { number }));
                }
                _ => {}
            }
        }
        self.append(appended).await;
    }

    async fn append(&mut self, appended: Vec<(u16, Arc<Request>)>) {
        let mut is_durable = true;
        for (partition, event) in &appended {
            if self.is_new(event) {
                self.cx.append(&Record::Appended(*partition, Arc::clone(event)));
                is_durable = false;
            }
        }
        if !is_durable {
            self.cx.failpoint("log.appended");
            if self.cx.sync().await.is_err() {
                // The disk has dropped the appended records, so these events are discarded.
                return;
            }
            self.cx.failpoint("log.synced");
        }
        for (partition, event) in appended {
            self.keep(partition, Arc::clone(&event));
            self.answer(&event);
        }
    }

    fn is_new(&self, event: &Request) -> bool {
        self.sessions.recall(event.idempotency) == Recall::New
    }

    /// Adds a durable event to its partition, unless an earlier record contains it.
    fn keep(&mut self, partition: u16, event: Arc<Request>) {
        if !self.is_new(&event) {
            return;
        }
        self.sessions.remember(event.idempotency, &Reply::Ok(Value::Nil));
        let operation = event.tag.operation();
        self.cx.note(Fact::Queued { queue: QUEUE, operation });
        self.partitions[usize::from(partition)].events.push_back((self.cx.now(), event));
    }

    /// Removes the events up to this offset from the partition.
    fn pass(&mut self, partition: u16, offset: u64) {
        let partition = &mut self.partitions[usize::from(partition)];
        while partition.passed < offset
            && let Some((_, event)) = partition.events.pop_front()
        {
            partition.passed += 1;
            let operation = event.tag.operation();
            self.cx.note(Fact::Taken { queue: QUEUE, operation });
        }
    }

    /// Returns the next events of all partitions that are assigned to this consumer.
    fn fetch(&mut self, consumer: NodeId) -> Vec<Batch> {
        let now_ns = self.cx.now();
        self.consumers.retain(|_, asked_ns| now_ns < *asked_ns + self.rules.session);
        self.consumers.insert(consumer, now_ns);
        let place = self.consumers.keys().position(|other| *other == consumer);
        let share = (place.unwrap_or(0)..self.partitions.len()).step_by(self.consumers.len());
        let mut batches = Vec::new();
        for partition in share {
            self.forget_old(partition as u16, now_ns);
            let found = &mut self.partitions[partition];
            if found.consumer.replace(consumer).is_some_and(|before| before != consumer) {
                self.cx.sometimes("a partition changes hands");
            }
            let events = found.events.iter().take(FETCH_EVENTS_MAX);
            let events: Vec<_> = events.map(|(_, event)| Arc::clone(event)).collect();
            if !events.is_empty() {
                let first = found.passed + 1;
                batches.push(Batch { partition: partition as u16, first, events });
            }
        }
        batches
    }

    /// The variant `short_retention`: removes old events, even if a consumer still needs them.
    fn forget_old(&mut self, partition: u16, now_ns: u64) {
        if self.rules.variant != Variant::ShortRetention {
            return;
        }
        let found = &self.partitions[usize::from(partition)];
        let is_old = |(came_ns, _): &&(u64, _)| *came_ns + self.rules.retention <= now_ns;
        let old = found.events.iter().take_while(is_old).count() as u64;
        self.pass(partition, found.passed + old);
    }

    /// Confirms an event to its client, if it is in the log and the client's last one.
    fn answer(&self, request: &Request) {
        let reply = match request.idempotency.map(|identity| self.sessions.recall(identity)) {
            Some(Recall::Answered(reply)) => reply.clone(),
            Some(Recall::New | Recall::Superseded) => return,
            None => Reply::Ok(Value::Nil),
        };
        self.cx.respond(request, reply);
    }
}
