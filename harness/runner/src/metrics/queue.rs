//! Queues: the waiting time of events, and how often each took effect.

use std::collections::BTreeMap;

use wrack_history::{Fact, FactRecord, NodeIndex, SmolStr};

use super::{Observed, Wait};

/// An event in a queue. Times are true times since the run began.
struct Item {
    queued_ns: u64,
    /// When it had left its queue, and its consumer had applied it.
    consumed_ns: Option<u64>,
    /// When it took effect behind the queue.
    arrived_ns: Option<u64>,
}

/// All events of all queues, and all effects.
#[derive(Default)]
pub(super) struct Queues {
    items: Vec<Item>,
    lags_as_seen: Vec<u64>,
    effects: u64,
    duplicates: u64,
    end_ns: u64,
}

/// What nodes reported about one operation. Only the first of repeated facts counts.
#[derive(Default)]
struct Reports<'a> {
    /// By queue.
    queued: BTreeMap<&'a SmolStr, &'a FactRecord>,
    taken_ns: BTreeMap<&'a SmolStr, u64>,
    /// By position, with their keys.
    effects: BTreeMap<u64, (&'a SmolStr, &'a FactRecord)>,
}

/// For each key, the times at which nodes stored a version of it.
type Stored<'a> = BTreeMap<&'a SmolStr, Vec<(u64, NodeIndex, u64)>>;

impl Reports<'_> {
    /// When another node applied the event.
    fn applied_ns(&self, queued: &FactRecord) -> Option<u64> {
        let later =
            self.effects.values().filter(|(_, one)| one.node != queued.node && one.ns >= queued.ns);
        later.map(|(_, one)| one.ns).min()
    }

    /// When another node stored its effect, or a newer version of the key.
    fn copied_ns(&self, queued: &FactRecord, stored: &Stored<'_>) -> Option<u64> {
        let (position, (key, _)) = self.effects.first_key_value()?;
        let all = stored.get(key)?;
        let later = &all[all.partition_point(|(ns, ..)| *ns < queued.ns)..];
        let copy =
            later.iter().find(|(_, node, version)| *node != queued.node && version >= position);
        copy.map(|(ns, ..)| *ns)
    }
}

impl Queues {
    /// Evaluates the facts of a run.
    pub fn of(facts: &[FactRecord], end_ns: u64) -> Self {
        let mut queues = Self { end_ns, ..Self::default() };
        let (mut all, mut stored) = (BTreeMap::<u64, Reports>::new(), Stored::new());
        for record in facts {
            match &record.fact {
                Fact::Queued { queue, operation } => {
                    all.entry(*operation).or_default().queued.entry(queue).or_insert(record);
                }
                Fact::Taken { queue, operation } => {
                    all.entry(*operation).or_default().taken_ns.entry(queue).or_insert(record.ns);
                }
                Fact::Effect { operation, position, key, .. } => {
                    all.entry(*operation)
                        .or_default()
                        .effects
                        .entry(*position)
                        .or_insert((key, record));
                }
                Fact::Durable { resource, version } => {
                    stored.entry(resource).or_default().push((record.ns, record.node, *version));
                }
                Fact::Processed { lag_ns, .. } => queues.lags_as_seen.push((*lag_ns).max(0) as u64),
                _ => {}
            }
        }
        let events =
            || all.values().flat_map(|one| one.queued.iter().map(move |queued| (one, queued)));
        // Where other nodes report the arrival of events, one that merely left its queue has not arrived.
        let has_consumers = events().any(|(one, (_, queued))| one.applied_ns(queued).is_some());
        let has_copies =
            events().any(|(one, (_, queued))| one.copied_ns(queued, &stored).is_some());
        queues.items.extend(events().map(|(one, (queue, queued))| {
            let taken_ns = one.taken_ns.get(queue).copied();
            let (consumed_ns, arrived_ns) = match one.applied_ns(queued) {
                applied_ns if has_consumers => {
                    (taken_ns.zip(applied_ns).map(|(a, b)| a.max(b)), applied_ns)
                }
                _ if has_copies => (taken_ns, one.copied_ns(queued, &stored)),
                _ => (taken_ns, taken_ns),
            };
            Item { queued_ns: queued.ns, consumed_ns, arrived_ns }
        }));
        let counts = all.values().map(|one| one.effects.len() as u64);
        queues.effects = counts.clone().sum();
        queues.duplicates = counts.map(|count| count.saturating_sub(1)).sum();
        queues
    }

    /// The time from queuing an event until it took effect behind the queue.
    pub fn lag(&self, quantile: f64) -> Observed {
        self.waited(quantile, |item| item.arrived_ns)
    }

    /// The lag as the consumers measured it.
    pub fn lag_as_seen(&self, quantile: f64) -> Observed {
        match self.lags_as_seen.as_slice() {
            [] => Observed::Nothing("no node reported the lag of its events"),
            lags => Observed::of_times(lags.iter().copied(), quantile),
        }
    }

    /// The share of events that were consumed in time; deadlines after the end do not count.
    pub fn within(&self, deadline_ns: u64) -> Observed {
        if self.items.is_empty() {
            return Observed::Nothing("nothing was queued");
        }
        let due = self.items.iter().filter(|item| item.queued_ns + deadline_ns <= self.end_ns);
        let in_time =
            |item: &&Item| item.consumed_ns.is_some_and(|ns| ns <= item.queued_ns + deadline_ns);
        Observed::Share {
            part: due.clone().filter(in_time).count() as u64,
            whole: due.count() as u64,
        }
    }

    /// The time from queuing an event until it was consumed.
    pub fn age(&self, quantile: f64) -> Observed {
        self.waited(quantile, |item| item.consumed_ns)
    }

    fn waited(&self, quantile: f64, until_ns: impl Fn(&Item) -> Option<u64>) -> Observed {
        if self.items.is_empty() {
            return Observed::Nothing("nothing was queued");
        }
        let waited = |item: &Item| Wait::between(item.queued_ns, until_ns(item), self.end_ns);
        Observed::of_waits(self.items.iter().map(waited), quantile)
    }

    /// The number of events that are still queued at the end, and the maximum queue length.
    pub fn backlog(&self) -> Observed {
        if self.items.is_empty() {
            return Observed::Nothing("nothing was queued");
        }
        // Events that are taken count first, so that the queue is not overestimated.
        let queued = self.items.iter().map(|item| (item.queued_ns, 1));
        let taken = self.items.iter().filter_map(|item| item.consumed_ns.map(|ns| (ns, -1)));
        let mut changes: Vec<(u64, i64)> = queued.chain(taken).collect();
        changes.sort_unstable();
        let (mut waiting, mut most) = (0, 0);
        for (_, change) in changes {
            waiting += change;
            most = most.max(waiting);
        }
        Observed::Count {
            count: waiting as u64,
            beside: format!("{most} at most"),
            events: self.items.len() as u64,
        }
    }

    /// The share of effects that repeat an earlier effect of the same operation.
    pub fn duplicates(&self) -> Observed {
        Observed::Share { part: self.duplicates, whole: self.effects }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Fact, FactRecord};

    use super::{Observed, Queues};

    const MS: u64 = 1_000_000;

    fn queued(operation: u64) -> Fact {
        Fact::Queued { queue: "outbox".into(), operation }
    }

    fn taken(operation: u64) -> Fact {
        Fact::Taken { queue: "outbox".into(), operation }
    }

    fn effect(operation: u64, position: u64) -> Fact {
        Fact::Effect { operation, key: "k".into(), value: 1.into(), position }
    }

    fn queues(facts: &[(u64, Fact)]) -> Queues {
        let record = |(ms, fact): &(u64, Fact)| {
            let node = matches!(fact, Fact::Effect { .. }).into();
            FactRecord { ns: ms * MS, node, fact: fact.clone() }
        };
        let facts: Vec<FactRecord> = facts.iter().map(record).collect();
        Queues::of(&facts, 100 * MS)
    }

    fn check(observed: Observed, expected: &str) {
        assert_eq!(observed.to_string(), expected);
    }

    #[test]
    fn an_event_that_is_never_taken_counts_as_backlog() {
        let facts =
            [(10, queued(1)), (20, queued(2)), (30, taken(1)), (40, queued(3)), (50, taken(3))];
        let queues = queues(&facts);
        check(queues.backlog(), "1 (2 at most)");
        // 20, 80 and 10 ms.
        assert!(matches!(queues.age(0.5), Observed::Time { ns, .. } if ns.abs_diff(20 * MS) < MS));
        assert!(
            matches!(queues.age(1.0), Observed::Unfinished { ns, .. } if ns.abs_diff(80 * MS) < MS)
        );
    }

    #[test]
    fn an_event_counts_if_its_deadline_is_before_the_end() {
        let facts =
            [(10, queued(1)), (20, queued(2)), (30, taken(1)), (70, queued(3)), (75, queued(4))];
        // 1 in time, 2 never, 3 is due and late, 4 is not due yet.
        check(queues(&facts).within(30 * MS), "33.3333% (1 of 3)");
    }

    #[test]
    fn a_fact_that_is_noted_again_after_a_boot_counts_once() {
        let facts = [(10, queued(1)), (20, taken(1)), (30, queued(1)), (40, taken(1))];
        let queues = queues(&facts);
        check(queues.backlog(), "0 (1 at most)");
        assert!(matches!(queues.age(1.0), Observed::Time { ns, .. } if ns.abs_diff(10 * MS) < MS));
    }

    #[test]
    fn lag_lasts_until_the_first_effect_and_further_ones_are_duplicates() {
        let facts = [(10, queued(1)), (25, effect(1, 1)), (30, effect(1, 1)), (35, effect(1, 2))];
        let queues = queues(&facts);
        assert!(matches!(queues.lag(1.0), Observed::Time { ns, .. } if ns.abs_diff(15 * MS) < MS));
        check(queues.duplicates(), "50% (1 of 2)");
    }

    #[test]
    fn lag_as_seen_is_what_the_consumer_measures() {
        let seen = |lag_ns| (10, Fact::Processed { operation: 1, lag_ns });
        let queues = queues(&[seen(-5), seen(7 * MS as i64)]);
        let Observed::Time { ns, events: 2 } = queues.lag_as_seen(1.0) else {
            panic!("two events were processed");
        };
        assert!(ns.abs_diff(7 * MS) < MS);
    }

    #[test]
    fn without_a_queue_nothing_is_observed() {
        check(queues(&[]).backlog(), "nothing was queued");
        check(queues(&[]).lag(0.5), "nothing was queued");
    }
}
