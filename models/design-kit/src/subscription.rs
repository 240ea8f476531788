//! At-least-once delivery: the events that a consumer has not acknowledged yet, and when each is delivered next.
//!
//! The queue of architectures, the broker of the design `outbox` and the claims on its rows all use this. Each of them
//! decides what it stores on its disk, and after how many attempts it removes an event as a dead letter.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::SmolStr;

/// The unacknowledged events of one consumer, by their offsets. Taking or removing an event does not scan the backlog.
pub struct Subscription<E> {
    events: BTreeMap<u64, Pending<E>>,
    /// The events that can be delivered now.
    ready: BTreeSet<u64>,
    /// The events that are with a consumer or wait for a retry, by the time of their next delivery.
    delayed: BTreeSet<(u64, u64)>,
    /// The events of each key, if only the first of them may be delivered.
    by_key: Option<BTreeSet<(SmolStr, u64)>>,
}

/// An event that is not acknowledged yet.
pub struct Pending<E> {
    /// The event.
    pub event: E,
    /// How often it was delivered.
    pub deliveries: u32,
    /// The earliest time of its next delivery.
    pub due_ns: u64,
    key: SmolStr,
}

/// One delivery of an event.
pub struct Delivery<E> {
    /// The event's offset.
    pub offset: u64,
    /// The event.
    pub event: E,
    /// The number of this delivery, from 1.
    pub attempt: u32,
}

impl<E: Clone> Subscription<E> {
    /// A subscription without events. In an ordered one, an event waits until the earlier events of its key are removed.
    pub fn new(is_ordered: bool) -> Self {
        Self {
            events: BTreeMap::new(),
            ready: BTreeSet::new(),
            delayed: BTreeSet::new(),
            by_key: is_ordered.then(BTreeSet::new),
        }
    }

    /// The number of events.
    pub fn len(&self) -> usize {
        self.events.len()
    }

    /// Whether all events are acknowledged.
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// The event at an offset.
    pub fn get(&self, offset: u64) -> Option<&Pending<E>> {
        self.events.get(&offset)
    }

    /// The event at an offset, to change it.
    pub fn event_mut(&mut self, offset: u64) -> Option<&mut E> {
        self.events.get_mut(&offset).map(|pending| &mut pending.event)
    }

    /// All events with their offsets, the oldest first.
    pub fn iter(&self) -> impl Iterator<Item = (u64, &Pending<E>)> {
        self.events.iter().map(|(offset, pending)| (*offset, pending))
    }

    /// Adds an event with a higher offset than all others.
    pub fn add(&mut self, offset: u64, key: SmolStr, event: E) {
        if self.first_of_key(&key).is_none() {
            self.ready.insert(offset);
        }
        if let Some(by_key) = &mut self.by_key {
            by_key.insert((key.clone(), offset));
        }
        self.events.insert(offset, Pending { event, deliveries: 0, due_ns: 0, key });
    }

    /// Removes an event, and returns it if it was still there.
    pub fn remove(&mut self, offset: u64) -> Option<E> {
        let Pending { event, due_ns, key, .. } = self.events.remove(&offset)?;
        self.ready.remove(&offset);
        self.delayed.remove(&(due_ns, offset));
        let was_first = self.first_of_key(&key) == Some(offset);
        if let Some(by_key) = &mut self.by_key {
            by_key.remove(&(key.clone(), offset));
        }
        if was_first {
            self.ready.extend(self.first_of_key(&key));
        }
        Some(event)
    }

    /// Delivers the oldest event that is due. That event is due again after `redelivery_ns`.
    pub fn take(&mut self, now_ns: u64, redelivery_ns: u64) -> Option<Delivery<E>> {
        let offset = self.due(now_ns).next()?;
        self.deliver(offset, now_ns.saturating_add(redelivery_ns))
    }

    /// The offsets of the events that can be delivered now, the oldest first.
    pub fn due(&mut self, now_ns: u64) -> impl Iterator<Item = u64> {
        while let Some(&(due_ns, offset)) = self.delayed.first()
            && due_ns <= now_ns
        {
            self.delayed.pop_first();
            self.ready.insert(offset);
        }
        self.ready.iter().copied()
    }

    /// Delivers an event that is [due](Self::due), or that an earlier delivery has not reached. It is due again at `due_ns`.
    pub fn deliver(&mut self, offset: u64, due_ns: u64) -> Option<Delivery<E>> {
        self.events.get_mut(&offset)?.deliveries += 1;
        self.postpone(offset, due_ns)
    }

    /// Sets when a delivered event is due again, and returns its latest delivery.
    pub fn postpone(&mut self, offset: u64, due_ns: u64) -> Option<Delivery<E>> {
        let pending = self.get(offset).filter(|pending| pending.deliveries > 0)?;
        let delivery =
            Delivery { offset, event: pending.event.clone(), attempt: pending.deliveries };
        self.schedule(offset, due_ns);
        Some(delivery)
    }

    /// Sets when an event is due, delivered or not. It must not be waiting for an earlier event of its key.
    pub fn schedule(&mut self, offset: u64, due_ns: u64) {
        let Some(pending) = self.events.get_mut(&offset) else { return };
        self.ready.remove(&offset);
        self.delayed.remove(&(pending.due_ns, offset));
        pending.due_ns = due_ns;
        self.delayed.insert((due_ns, offset));
    }

    /// When the next event is due: 0 if one is ready, and `u64::MAX` if there is none.
    pub fn next_due_ns(&self) -> u64 {
        if !self.ready.is_empty() {
            return 0;
        }
        self.delayed.first().map_or(u64::MAX, |(due_ns, _)| *due_ns)
    }

    /// The offsets of all events except this number of the newest ones.
    pub fn all_but_newest(&self, count: usize) -> Vec<u64> {
        self.events.keys().take(self.len().saturating_sub(count)).copied().collect()
    }

    /// The oldest event of a key, if the subscription is ordered.
    fn first_of_key(&self, key: &SmolStr) -> Option<u64> {
        let (found, offset) = self.by_key.as_ref()?.range((key.clone(), 0)..).next()?;
        (found == key).then_some(*offset)
    }
}

#[cfg(test)]
mod tests {
    use super::Subscription;

    fn subscription(is_ordered: bool, keys: &[&str]) -> Subscription<()> {
        let mut subscription = Subscription::new(is_ordered);
        for (offset, key) in (0..).zip(keys) {
            subscription.add(offset, (*key).into(), ());
        }
        subscription
    }

    fn take_all(subscription: &mut Subscription<()>, now_ns: u64) -> Vec<(u64, u32)> {
        let deliveries = std::iter::from_fn(|| subscription.take(now_ns, 10));
        deliveries.map(|delivery| (delivery.offset, delivery.attempt)).collect()
    }

    #[test]
    fn an_event_is_delivered_again_until_it_is_removed() {
        let mut subscription = subscription(false, &["a", "a"]);
        assert_eq!(take_all(&mut subscription, 0), [(0, 1), (1, 1)]);
        subscription.remove(0);
        assert_eq!(subscription.next_due_ns(), 10);
        assert_eq!(take_all(&mut subscription, 9), []);
        assert_eq!(take_all(&mut subscription, 10), [(1, 2)]);
    }

    #[test]
    fn an_event_that_was_never_delivered_can_be_scheduled_but_not_postponed() {
        let mut subscription = subscription(false, &["a", "b"]);
        assert!(subscription.postpone(0, 5).is_none());
        subscription.schedule(1, 5);
        assert_eq!(take_all(&mut subscription, 4), [(0, 1)]);
        assert_eq!(take_all(&mut subscription, 5), [(1, 1)]);
    }

    #[test]
    fn in_an_ordered_subscription_an_event_waits_for_the_earlier_ones_of_its_key() {
        let mut subscription = subscription(true, &["a", "b", "a"]);
        assert_eq!(take_all(&mut subscription, 0), [(0, 1), (1, 1)]);
        subscription.remove(0);
        assert_eq!(take_all(&mut subscription, 0), [(2, 1)]);
    }
}
