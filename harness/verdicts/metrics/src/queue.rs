//! Queues: the waiting time of events, and how often each took effect.

use std::collections::{BTreeMap, BTreeSet};

use wrack_guarantees::Code;
use wrack_history::catalogue::NamedDoc;
use wrack_history::fact::{ChangeKind, Reported};
use wrack_history::{Fact, FactRecord, NodeIndex, Run, SmolStr, Value};

use super::{Delay, Observed};

/// All events of all queues, and all effects.
#[derive(Default)]
pub(super) struct Queues {
    /// Until each event had left its queue, and its consumer had applied it.
    pub consumed: Vec<Delay>,
    /// Until each event took effect behind the queue.
    pub arrived: Vec<Delay>,
    /// The lags that consumers measured with their clocks.
    pub as_seen: Vec<Delay>,
    /// The time of each effect, and whether it repeats another one.
    pub effects: Vec<(u64, bool)>,
    /// When events became dead letters, by operation.
    pub dead_letters_ns: BTreeMap<u64, u64>,
}

/// What nodes reported about one operation. Only the first of repeated facts counts.
#[derive(Default)]
struct Reports<'a> {
    /// By queue.
    queued: BTreeMap<&'a SmolStr, &'a FactRecord>,
    taken_ns: BTreeMap<&'a SmolStr, u64>,
    /// By position, with their keys.
    effects: BTreeMap<u64, (&'a SmolStr, &'a FactRecord)>,
    /// When an effect was reverted, by the position of that revert.
    reverts_ns: BTreeMap<u64, u64>,
}

/// For each key, the times at which nodes stored a version of it.
type Stored<'a> = BTreeMap<&'a SmolStr, Vec<(u64, NodeIndex, u64)>>;

impl Reports<'_> {
    /// When another node applied the event.
    fn applied_ns(&self, queued: &FactRecord) -> Option<u64> {
        self.later_effects(queued).map(|effect| effect.ns).min()
    }

    /// The effects at other nodes since the event was queued.
    fn later_effects(&self, queued: &FactRecord) -> impl Iterator<Item = &FactRecord> {
        let effects = self.effects.values().map(|(_, effect)| *effect);
        effects.filter(move |effect| effect.node != queued.node && effect.ns >= queued.ns)
    }

    /// Whether one of these nodes had already applied the event when it was queued, and will drop it as a duplicate.
    fn was_applied_before(&self, queued: &FactRecord, consumers: &BTreeSet<NodeIndex>) -> bool {
        let mut effects = self.effects.values();
        effects.any(|(_, effect)| effect.ns < queued.ns && consumers.contains(&effect.node))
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
    pub fn from_facts(run: &Run, facts: &[FactRecord]) -> Self {
        let mut queues = Self::default();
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
                Fact::Changed(change) if change.kind == ChangeKind::Reverted => {
                    let reverts_ns = &mut all.entry(change.operation).or_default().reverts_ns;
                    reverts_ns.entry(change.position).or_insert(record.ns);
                }
                Fact::Durable { resource, version } => {
                    stored.entry(resource).or_default().push((record.ns, record.node, *version));
                }
                Fact::Processed { lag_ns, .. } => {
                    let lag_ns = (*lag_ns).max(0) as u64;
                    let from_ns = record.ns.saturating_sub(lag_ns);
                    queues.as_seen.push(Delay::new(from_ns, Some(from_ns + lag_ns)));
                }
                Fact::Reported(Reported::DeadLettered(operation)) => {
                    queues.dead_letters_ns.entry(*operation).or_insert(record.ns);
                }
                _ => {}
            }
        }
        let effects = all.values().flat_map(|one| one.effects.values().enumerate());
        queues.effects = effects.map(|(earlier, (_, effect))| (effect.ns, earlier > 0)).collect();
        for one in all.values() {
            let reverts = one.reverts_ns.values().enumerate();
            let is_duplicate = |earlier| earlier >= one.effects.len().max(1);
            queues.effects.extend(reverts.map(|(earlier, ns)| (*ns, is_duplicate(earlier))));
        }
        queues.follow(run, &all, &stored);
        queues
    }

    /// Follows each event. Where nodes report the arrival of events, one that merely left its queue has not arrived.
    fn follow(&mut self, run: &Run, all: &BTreeMap<u64, Reports<'_>>, stored: &Stored<'_>) {
        let events =
            || all.values().flat_map(|one| one.queued.values().map(move |queued| (one, queued)));
        let effects = events().flat_map(|(one, queued)| one.later_effects(queued));
        let consumers: BTreeSet<_> = effects.map(|effect| effect.node).collect();
        let has_consumers = match self.effects.len() {
            // A consumer in an architecture takes an event from its queue when it has processed it.
            0 => run.call_graph.is_none() && promises_effects(run),
            _ => !consumers.is_empty(),
        };
        let has_copies = events().any(|(one, queued)| one.copied_ns(queued, stored).is_some());
        let refused = possibly_refused(run);
        for (operation, one) in all {
            for (queue, queued) in &one.queued {
                if one.was_applied_before(queued, &consumers) {
                    continue;
                }
                let taken_ns = one.taken_ns.get(queue).copied();
                let (consumed_ns, arrived_ns) = match one.applied_ns(queued) {
                    None if refused.contains(operation) => (taken_ns, taken_ns),
                    // A dead letter is no longer part of the backlog, but it never arrives.
                    None if self.dead_letters_ns.contains_key(operation) => (taken_ns, None),
                    applied_ns if has_consumers => {
                        (taken_ns.zip(applied_ns).map(|(a, b)| a.max(b)), applied_ns)
                    }
                    _ if has_copies => (taken_ns, one.copied_ns(queued, stored)),
                    _ => (taken_ns, taken_ns),
                };
                self.consumed.push(Delay::new(queued.ns, consumed_ns));
                self.arrived.push(Delay::new(queued.ns, arrived_ns));
            }
        }
    }

    /// The number of dead letters. `declared` are the facts that the design says it reports.
    pub fn dead_letters(&self, declared: &[NamedDoc]) -> Observed {
        let is_declared = declared.iter().any(|fact| fact.name == Reported::DEAD_LETTERS.name);
        if self.dead_letters_ns.is_empty() && !is_declared {
            return Observed::Nothing("the design does not report dead letters");
        }
        Observed::Number(self.dead_letters_ns.len() as u64)
    }

    /// The share of effects that repeat an earlier effect of the same operation.
    pub fn duplicates(&self) -> Observed {
        Observed::of_events(self.effects.iter().copied())
    }
}

/// The operations that may have left their queue without an effect because the design refused them. That includes those whose
/// clients never got the answer.
fn possibly_refused(run: &Run) -> BTreeSet<u64> {
    let operations = || run.history.operations.iter();
    let decided = operations().filter(|operation| matches!(operation.result, Value::Bool(_)));
    let refusable: BTreeSet<_> = decided.map(|operation| &operation.function).collect();
    let refused = operations().filter(|operation| {
        operation.result == Value::Bool(false)
            || (!operation.is_ok() && refusable.contains(&operation.function))
    });
    refused.map(|operation| operation.id).collect()
}

/// Whether the design reports effects, so that a run without any has a consumer that got nothing.
fn promises_effects(run: &Run) -> bool {
    run.judgements
        .iter()
        .any(|judgement| matches!(Code::of(&judgement.code), Code::Dup | Code::Miss))
}

#[cfg(test)]
mod tests {
    use wrack_history::{Fact, FactRecord, Judgement, Run};

    use super::{Delay, Queues};

    fn queued(operation: u64) -> Fact {
        Fact::Queued { queue: "outbox".into(), operation }
    }

    fn taken(operation: u64) -> Fact {
        Fact::Taken { queue: "outbox".into(), operation }
    }

    fn effect(operation: u64, position: u64) -> Fact {
        Fact::Effect { operation, key: "k".into(), value: 1.into(), position }
    }

    fn queues(promise: &str, facts: &[(u64, Fact)]) -> Queues {
        let record = |(ns, fact): &(u64, Fact)| {
            let node = matches!(fact, Fact::Effect { .. }).into();
            FactRecord { ns: *ns, node, fact: fact.clone() }
        };
        let run = Run { judgements: vec![Judgement::new(promise)], ..Run::default() };
        Queues::from_facts(&run, &Vec::from_iter(facts.iter().map(record)))
    }

    #[test]
    fn leaving_the_queue_is_enough_only_in_a_design_without_effects() {
        let facts = [(10, queued(1)), (20, queued(2)), (30, taken(1))];
        assert_eq!(
            queues("LIN", &facts).consumed,
            [Delay::new(10, Some(30)), Delay::new(20, None)]
        );
        let Queues { consumed, arrived, .. } = queues("MISS", &facts);
        assert_eq!([consumed, arrived], [[Delay::new(10, None), Delay::new(20, None)]; 2]);
    }

    #[test]
    fn a_fact_that_is_noted_again_after_a_boot_counts_once() {
        let facts = [(10, queued(1)), (20, taken(1)), (30, queued(1)), (40, taken(1))];
        assert_eq!(queues("LIN", &facts).consumed, [Delay::new(10, Some(20))]);
    }

    #[test]
    fn lag_lasts_until_the_first_effect_and_further_ones_are_duplicates() {
        let facts = [(10, queued(1)), (25, effect(1, 1)), (30, effect(1, 1)), (35, effect(1, 2))];
        let queues = queues("MISS", &facts);
        assert_eq!(queues.arrived, [Delay::new(10, Some(25))]);
        assert_eq!(queues.duplicates().to_string(), "50% (1 of 2)");
    }

    #[test]
    fn an_event_that_its_consumer_has_already_applied_does_not_wait() {
        let facts = [(5, effect(1, 1)), (10, queued(1)), (10, queued(2)), (20, effect(2, 2))];
        assert_eq!(queues("MISS", &facts).arrived, [Delay::new(10, Some(20))]);
    }

    #[test]
    fn lag_as_seen_is_what_the_consumer_measures() {
        let facts = [-5, 7, 50].map(|lag_ns| (10, Fact::Processed { operation: 1, lag_ns }));
        let expected = [(10, 10), (3, 10), (0, 50)].map(|(from, to)| Delay::new(from, Some(to)));
        assert_eq!(queues("MISS", &facts).as_seen, expected);
    }
}
