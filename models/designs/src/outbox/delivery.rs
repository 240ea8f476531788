//! The second half of the way: the broker delivers each event at least once, and the consumer processes it at most once.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wrack_design_kit::{GroupCommit, Node, Pending, State, Subscription, join};
use wrack_history::{Fact, Settings};

use super::connection::Connection;
use super::{
    Acknowledge, BROKER, CONSUMER, Connect, Deliver, Event, Heartbeat, Publish, Rules, Variant,
};

const OUTAGE: &str = "bus-outage";

#[derive(Serialize, Deserialize)]
enum Entry {
    Published(Vec<Event>),
    /// It needs no sync: if a crash loses it, the consumer gets these offsets once more.
    Acknowledged(Vec<u64>),
}

struct Topic {
    /// The events that are not acknowledged, by their offsets.
    waiting: RefCell<Subscription<Event>>,
    last_offset: u64,
}

impl State for Topic {
    type Record = Entry;
    type Outcome = ();

    fn apply(&mut self, entry: Entry, _: &Node) {
        match entry {
            Entry::Published(events) => {
                for event in events {
                    self.last_offset += 1;
                    self.waiting.get_mut().add(self.last_offset, event.order.key.clone(), event);
                }
            }
            Entry::Acknowledged(offsets) => {
                for offset in offsets {
                    self.waiting.get_mut().remove(offset);
                }
            }
        }
    }
}

impl Topic {
    fn backlog(&self) -> usize {
        self.waiting.borrow().len()
    }

    /// Delivers the events that are due, among the oldest that fit into the window.
    fn take_due(&self, node: &Node, rules: Rules) -> BTreeMap<u64, Event> {
        let mut waiting = self.waiting.borrow_mut();
        let Some((last, _)) = waiting.iter().take(rules.window).last() else {
            return BTreeMap::new();
        };
        let now_ns = node.now();
        let due = Vec::from_iter(waiting.due(now_ns).take_while(|offset| *offset <= last));
        let again_ns = now_ns.saturating_add(rules.redelivery);
        let deliveries = due.into_iter().filter_map(|offset| waiting.deliver(offset, again_ns));
        deliveries.map(|delivery| (delivery.offset, delivery.event)).collect()
    }
}

pub(super) async fn broker(node: &Node, rules: Rules) {
    let empty = Topic { waiting: RefCell::new(Subscription::new(false)), last_offset: 0 };
    let topic = GroupCommit::recover(node, empty).with_failpoint("outbox.events_appended");
    let in_service = || node.fault(OUTAGE).is_none().then_some(());
    let connection = Connection::default();
    let sent_ns = |event: &Pending<Event>| event.due_ns.saturating_sub(rules.redelivery);
    // Each event of a backlog gets a message of its own, so that the oldest does not wait for the work on all the others.
    let send_one = |offset: u64, event: Event| {
        connection.note_sent(node);
        node.tell(CONSUMER, &Deliver { events: [(offset, event)].into() });
    };
    let deliver_due = || {
        let events = topic.get().take_due(node, rules);
        if !events.is_empty() {
            node.log(|| {
                format!(
                    "sent {} events to the consumer; {} wait for an acknowledgement",
                    events.len(),
                    topic.get().backlog()
                )
            });
            if rules.heartbeat > 0 && events.len() > rules.batch {
                events.into_iter().for_each(|(offset, event)| send_one(offset, event));
            } else {
                connection.note_sent(node);
                node.tell(CONSUMER, &Deliver { events });
            }
        }
    };
    let redeliver = |sent_before_ns: u64| {
        let topic = topic.get();
        let mut waiting = topic.waiting.borrow_mut();
        let is_lost =
            |event: &Pending<Event>| event.deliveries > 0 && sent_ns(event) < sent_before_ns;
        let window = waiting.iter().take(rules.window);
        let lost =
            Vec::from_iter(window.filter(|(_, event)| is_lost(event)).map(|(offset, _)| offset));
        for offset in lost {
            if let Some(delivery) =
                waiting.deliver(offset, node.now().saturating_add(rules.redelivery))
            {
                send_one(offset, delivery.event);
            }
        }
    };
    let watch_connection = async {
        if rules.heartbeat == 0 {
            return;
        }
        for wait_ns in node.periods(rules.heartbeat) {
            let lost_before_ns = connection.lost_before_ns(node, wait_ns).await;
            if node.control(OUTAGE).is_none() && topic.get().backlog() > 0 {
                redeliver(lost_before_ns);
                connection.probe_if_idle(node, rules.heartbeat);
            }
        }
    };
    let connect = async |Connect {}, _| {
        in_service()?;
        redeliver(u64::MAX);
        None
    };
    let heartbeat = async |Heartbeat { sent_ns }, _| {
        connection.note_answer(node, sent_ns);
        None
    };
    super::relay::announce_start(node, rules);
    let has_news = Cell::new(false);
    let publish = async |Publish { events }, _| {
        in_service()?;
        topic.write(Entry::Published(events)).await?;
        node.failpoint("outbox.kept_by_broker");
        has_news.set(true);
        Some(())
    };
    let deliver = async {
        for wait_ns in node.periods(rules.redelivery / 2) {
            if has_news.take() {
                node.failpoint("outbox.confirmed_before_deliver");
            }
            if node.control(OUTAGE).is_none() {
                deliver_due();
            }
            node.within(wait_ns, node.until(|| has_news.get())).await;
        }
    };
    let forget = async |Acknowledge { offsets }, _| {
        in_service()?;
        node.failpoint("outbox.acknowledged_before_forget");
        let has_backlog = topic.get().backlog() > rules.window;
        if let Some(sent_ns) =
            offsets.last().and_then(|offset| topic.get().waiting.borrow().get(*offset).map(sent_ns))
        {
            connection.note_answer(node, sent_ns);
        }
        topic.write_unsynced(Entry::Acknowledged(offsets));
        if has_backlog {
            deliver_due();
        }
        None
    };
    // An outage may drop all but the newest events.
    let drop_oldest = async |outage: Settings| {
        let retained = outage.integer("retained").map_or(usize::MAX, |count| count as usize);
        let oldest = topic.get().waiting.borrow().all_but_newest(retained);
        if !oldest.is_empty() {
            node.touched(OUTAGE, oldest.len() as u64);
            topic.write_unsynced(Entry::Acknowledged(oldest));
        }
    };
    join!(
        node.on(publish),
        node.on(forget),
        node.on_control(OUTAGE, drop_oldest),
        deliver,
        node.on(connect),
        node.on(heartbeat),
        watch_connection
    );
}

/// The effects, and the rows by which duplicates are recognised. Both come from one record: with two, a crash between
/// them would lose an effect or repeat it.
#[derive(Default)]
struct Inbox {
    recognises_duplicates: bool,
    keeps_order: bool,
    processed: BTreeSet<u64>,
    effects: u64,
    /// Rows that wait for an earlier one.
    held: BTreeMap<u64, Event>,
}

impl Inbox {
    fn recognises(&self, event: &Event) -> bool {
        self.recognises_duplicates && self.processed.contains(&event.row)
    }

    /// Takes the first held row, if it need not wait.
    fn next(&mut self) -> Option<Event> {
        let next_row = self.processed.last().map_or(1, |row| row + 1);
        let first = self.held.first_entry()?;
        (!self.keeps_order || *first.key() <= next_row).then(|| first.remove())
    }
}

impl State for Inbox {
    type Record = Vec<Event>;
    /// The events that have taken effect.
    type Outcome = Vec<Event>;

    fn apply(&mut self, events: Vec<Event>, node: &Node) -> Vec<Event> {
        let mut processed = Vec::new();
        for event in events {
            if !self.recognises(&event) {
                self.held.insert(event.row, event);
            }
            while let Some(event) = self.next() {
                self.processed.insert(event.row);
                self.effects += 1;
                node.effect(event.order.tag, &event.order.key, &event.order.argument, self.effects);
                processed.push(event);
            }
        }
        processed
    }
}

pub(super) async fn consumer(node: &Node, Rules { variant, order, heartbeat, .. }: Rules) {
    let new = Inbox {
        recognises_duplicates: !matches!(
            variant,
            Variant::UnclaimedRelays | Variant::ClaimedWithoutDedupe
        ),
        keeps_order: order.0 && variant != Variant::ApplyAsItComes,
        ..Inbox::default()
    };
    let inbox = GroupCommit::recover(node, new).with_failpoint("outbox.effects_appended");
    if heartbeat > 0 {
        node.tell(BROKER, &Connect {});
    }
    let echo = async |heartbeat: Heartbeat, _| {
        node.tell(BROKER, &heartbeat);
        None
    };
    let consume = async |Deliver { events }, _| {
        let offsets: Vec<_> = events.keys().copied().collect();
        let new: Vec<_> =
            events.into_values().filter(|event| !inbox.get().recognises(event)).collect();
        if new.len() < offsets.len() {
            node.sometimes("an event is delivered again and recognised");
        }
        node.failpoint("outbox.delivered");
        if !new.is_empty() {
            for Event { row, order, placed_ns } in inbox.write(new).await? {
                node.log(|| format!("shipped order {row}"));
                // A dashboard shows the difference between two wall clocks.
                let lag_ns = node.wall().wrapping_sub(placed_ns).cast_signed();
                node.note(Fact::Processed { operation: order.tag.operation(), lag_ns });
            }
        }
        node.failpoint("outbox.consumed_before_acknowledge");
        node.tell(BROKER, &Acknowledge { offsets });
        None
    };
    join!(node.on(consume), node.on(echo));
}
