//! A durable queue. Each consumer gets each event until it acknowledges the event, or the event becomes a dead letter.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use wrack_architecture::{Architecture, GuessedKey, PartId, PartKind, Queue, Subscriber};
use wrack_design_kit::broker::OUTAGE;
use wrack_design_kit::{DONE, Signal, Subscription, recover};
use wrack_history::digest::Digest;
use wrack_history::duration::SECOND;
use wrack_history::fact::Reported;
use wrack_history::{Fact, SmolStr};
use wrack_sim::platform::PURGE;
use wrack_sim::{NodeId, Reply, Wire};

use crate::message::{Call, Command, Event, Peer, is_of_user};
use crate::process::Process;

/// How long a consumer waits for an event before it learns that there is none.
pub(crate) const LONG_POLL_NS: u64 = SECOND;

#[derive(Serialize, Deserialize)]
enum Record {
    Published {
        first_offset: u64,
        events: Vec<Event>,
        /// The same for all attempts at a publication with an idempotency key.
        once: Option<u64>,
    },
    /// It needs no sync: if a crash loses it, the consumer gets the event once more.
    Removed { consumer: usize, offset: u64 },
}

struct QueueNode<'a> {
    process: &'a Process<'a>,
    settings: &'a Queue,
    consumers: Vec<Consumer>,
    next_offset: Cell<u64>,
    /// The events below this offset come from its disk.
    recovered: Cell<u64>,
    /// The publications with an idempotency key that it has accepted.
    accepted: RefCell<BTreeSet<u64>>,
}

struct Consumer {
    /// The name of its backlog in facts.
    name: SmolStr,
    settings: Subscriber,
    subscription: RefCell<Subscription<Event>>,
    has_event: Signal,
    /// The offsets of the events whose last delivery has been reported as failed.
    failed: RefCell<BTreeSet<u64>>,
    /// Present while the subscription has an event that fails at every delivery, and never becomes a dead letter.
    blockage: RefCell<Option<Blockage>>,
}

/// The events that will never be done. A run does not wait for them.
struct Blockage {
    /// The offset of the event that fails, and the key or partition in which it waits.
    offset: u64,
    lane: SmolStr,
    /// The number of events, including the events that wait behind it.
    count: usize,
}

/// The consumers of a queue, each with the name by which facts refer to its backlog.
pub(crate) fn backlog_names(
    architecture: &Architecture,
    queue: PartId,
) -> Vec<(Subscriber, SmolStr)> {
    let part = architecture.part(queue);
    let PartKind::Queue(settings) = &part.kind else { return Vec::new() };
    if let [only] = settings.consumers[..] {
        return vec![(only, part.name.clone())];
    }
    let named = |consumer: &Subscriber| {
        let service = architecture.part(consumer.endpoint.part);
        let endpoints = &service.service().expect("only services consume").endpoints;
        let owner =
            consumer.node.map_or(&service.name, |node| &architecture.nodes[usize::from(node)]);
        let endpoint = &endpoints[consumer.endpoint.index].name;
        (*consumer, format!("{}/{owner}.{endpoint}", part.name).into())
    };
    settings.consumers.iter().map(named).collect()
}

pub async fn run(process: &Process<'_>, settings: &Queue) {
    let consumer = |(subscriber, name)| Consumer {
        name,
        settings: subscriber,
        blockage: RefCell::default(),
        subscription: RefCell::new(Subscription::new(settings.is_ordered)),
        has_event: Signal::default(),
        failed: RefCell::default(),
    };
    let consumers =
        backlog_names(process.architecture(), process.part_id).into_iter().map(consumer);
    let queue = QueueNode {
        process,
        settings,
        consumers: consumers.collect(),
        next_offset: Cell::new(0),
        recovered: Cell::new(0),
        accepted: RefCell::default(),
    };
    queue.recover();
    process.run(Vec::new(), async |call| queue.serve(call).await, || queue.upkeep()).await;
}

impl Consumer {
    /// The number of its events that can still be done.
    fn backlog(&self) -> usize {
        let blocked = self.blockage.borrow().as_ref().map_or(0, |blockage| blockage.count);
        self.subscription.borrow().len().saturating_sub(blocked)
    }
}

impl QueueNode<'_> {
    fn recover(&self) {
        for record in recover(self.process) {
            match record {
                Record::Published { first_offset, events, once } => {
                    self.next_offset.set(first_offset + events.len() as u64);
                    self.recovered.set(self.next_offset.get());
                    self.add(first_offset, &events, once);
                }
                Record::Removed { consumer, offset } => self.remove(consumer, offset),
            }
        }
    }

    /// Obeys a purge, and reports the backlogs. Returns their sum.
    fn upkeep(&self) -> usize {
        let process = self.process;
        if process.control(PURGE).is_some() {
            process.touched(
                PURGE,
                self.consumers.iter().map(|one| one.subscription.borrow().len() as u64).sum(),
            );
            self.retain_newest(Some(0));
        }
        let backlogs = self.consumers.iter().map(Consumer::backlog).enumerate();
        let reported = backlogs.inspect(|(position, events)| {
            process.deployment.set_backlog(process.id(), *position, *events)
        });
        reported.map(|(_, events)| events).sum()
    }

    async fn serve(&self, call: Call) {
        let process = self.process;
        if let Some(outage) = process.fault(OUTAGE.name) {
            return self.retain_newest(outage.integer("retained"));
        }
        match &call.command {
            Command::Publish { events } => {
                if process.admit(&call, &process.part.cost).await.is_some() {
                    // Two steps of one request publish two events.
                    let once = call.once.map(|once| Digest::of(&(once, call.origin)));
                    process.answer(&call, self.publish(events, once).await);
                }
            }
            Command::Receive { consumer } => {
                let events = Vec::from_iter(self.receive(*consumer, call.request.client).await);
                let answer = Peer::Events { number: call.request.number, events };
                process.send_back(&call, Wire::Peer(answer));
            }
            Command::Report { consumer, offset, is_done } => {
                self.take_report(*consumer, *offset, *is_done);
                process.reply(&call, DONE);
            }
            Command::Health { .. } => process.reply(&call, DONE),
            _ => unreachable!("the reader allows no other calls to a queue"),
        }
    }

    async fn publish(&self, events: &[Event], once: Option<u64>) -> Reply {
        let first_offset = self.next_offset.replace(self.next_offset.get() + events.len() as u64);
        self.process.append(&Record::Published { first_offset, events: events.to_vec(), once });
        if self.process.sync().await.is_err() {
            return Reply::Unknown(format!("{}: disk error", self.process.part.name).into());
        }
        self.add(first_offset, events, once);
        DONE
    }

    fn add(&self, first_offset: u64, events: &[Event], once: Option<u64>) {
        if once.is_some_and(|once| !self.accepted.borrow_mut().insert(once)) {
            return;
        }
        for (position, consumer) in self.consumers.iter().enumerate() {
            let numbered = (first_offset..).zip(events);
            for (offset, event) in numbered.filter(|(_, one)| one.topic == consumer.settings.topic)
            {
                let operation = event.tag.operation();
                self.process.note(Fact::Queued { queue: consumer.name.clone(), operation });
                let lane = self.lane(&event.key);
                self.track_poison(position, offset, &lane);
                consumer.subscription.borrow_mut().add(offset, lane, event.clone());
            }
            consumer.has_event.notify_first();
        }
    }

    /// What keeps the events of an ordered queue in order: their partition, or else their key.
    fn lane(&self, key: &SmolStr) -> SmolStr {
        let partition = |count| (0..count).max_by_key(|partition| Digest::of(&(key, partition)));
        let number = self.settings.partitions.and_then(partition);
        number.map_or_else(|| key.clone(), |number| number.to_string().into())
    }

    /// Picks the event that a consumer cannot process, and counts the new events that it blocks.
    fn track_poison(&self, position: usize, offset: u64, lane: &SmolStr) {
        let deployment = self.process.deployment;
        let consumer = &self.consumers[position];
        if consumer.settings.poison_ns.is_none_or(|ns| deployment.true_ns.get() < ns) {
            return;
        }
        let mut poison = deployment.poison.borrow_mut();
        // After a restart, the queue adds its old events again.
        if offset < self.recovered.get() && !poison.contains_key(&(self.process.part_id, position))
        {
            return;
        }
        let is_poison = *poison.entry((self.process.part_id, position)).or_insert(offset) == offset;
        match &mut *consumer.blockage.borrow_mut() {
            Some(blockage) if self.settings.is_ordered && blockage.lane == *lane => {
                blockage.count += 1
            }
            blockage if is_poison && self.settings.attempts_max.is_none() => {
                *blockage = Some(Blockage { offset, lane: lane.clone(), count: 1 });
            }
            _ => {}
        }
    }

    fn remove(&self, consumer: usize, offset: u64) {
        let Consumer { name, subscription, has_event, blockage, .. } = &self.consumers[consumer];
        blockage.borrow_mut().take_if(|blockage| blockage.offset == offset);
        let Some(event) = subscription.borrow_mut().remove(offset) else { return };
        self.process.note(Fact::Taken { queue: name.clone(), operation: event.tag.operation() });
        // In an ordered queue, the next event of the key may be free now.
        has_event.notify_first();
    }

    fn remove_durably(&self, consumer: usize, offset: u64) {
        self.process.append(&Record::Removed { consumer, offset });
        self.remove(consumer, offset);
    }

    /// Hands out the oldest event that is due. If there is none, it waits a moment for one.
    async fn receive(&self, position: usize, replica: NodeId) -> Option<(u64, Event)> {
        let process = self.process;
        let Consumer { subscription, has_event, .. } = &self.consumers[position];
        let until_ns = process.now() + LONG_POLL_NS;
        loop {
            let now_ns = process.now();
            if process.control(OUTAGE.name).is_some() {
                return None;
            }
            // A replica that stops has cancelled its subscription, so another one has to look.
            if !process.deployment.takes_events(replica) {
                has_event.notify_first();
                return None;
            }
            let due = subscription.borrow_mut().take(now_ns, self.settings.redelivery_ns);
            if let Some(delivery) = due {
                let has_failed =
                    self.consumers[position].failed.borrow_mut().remove(&delivery.offset);
                if has_failed {
                    process.rely_on(GuessedKey::QueueBackoff, 0);
                } else if delivery.attempt > 1 {
                    process.rely_on(GuessedKey::Redelivery, 0);
                }
                if self.settings.attempts_max.is_none_or(|most| delivery.attempt <= most) {
                    if delivery.attempt > 1 {
                        process.log(|| {
                            format!("WARN redelivering the event for {}", delivery.event.key)
                        });
                    }
                    return Some((delivery.offset, delivery.event));
                }
                self.set_aside(position, delivery.offset, &delivery.event);
                continue;
            }
            if now_ns >= until_ns {
                return None;
            }
            let next_due = || subscription.borrow().next_due_ns().min(until_ns);
            let wake_ns = next_due();
            process.within(wake_ns - now_ns, has_event.wait(|| next_due() < wake_ns)).await;
        }
    }

    fn take_report(&self, consumer: usize, offset: u64, is_done: bool) {
        if is_done {
            return self.remove_durably(consumer, offset);
        }
        let Consumer { subscription, has_event, .. } = &self.consumers[consumer];
        let due_ns = self.process.now().saturating_add(self.settings.backoff_ns);
        let Some(failed) = subscription.borrow_mut().postpone(offset, due_ns) else { return };
        if self.settings.attempts_max.is_some_and(|most| failed.attempt >= most) {
            return self.set_aside(consumer, offset, &failed.event);
        }
        self.consumers[consumer].failed.borrow_mut().insert(offset);
        has_event.notify_first();
    }

    /// Makes an event a dead letter.
    fn set_aside(&self, consumer: usize, offset: u64, event: &Event) {
        self.process.log(|| format!("WARN the event for {} became a dead letter", event.key));
        if is_of_user(event.tag.operation()) {
            self.process.note(Reported::DeadLettered(event.tag.operation()).into());
        }
        self.remove_durably(consumer, offset);
    }

    /// Drops all but the newest events, if an outage or a purge says so.
    fn retain_newest(&self, count: Option<i64>) {
        let Some(count) = count else { return };
        for (position, consumer) in self.consumers.iter().enumerate() {
            let older = consumer.subscription.borrow().all_but_newest(count as usize);
            older.into_iter().for_each(|offset| self.remove_durably(position, offset));
        }
    }
}
