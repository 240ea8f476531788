//! How far the reads of a counter are behind, by what nodes have applied.
//!
//! A sum does not show which increments it contains: newer ones stand for missing ones, and opposite ones cancel out. A
//! run knows more, namely the states that the counter had.
//!
//! | facts | a read returns |
//! |---|---|
//! | `delivered` | a state that a replica had during the read; that of the replica that `acknowledged` it, if one did |
//! | `derived`, `replicated` | the newest state with its sum that the authority or a copy had during the read |
//! | `effect` | the newest state with its sum that the authority had reached |
//! | none, or they do not explain every read | any changes with its sum: the smallest bound is only a lower limit |

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_history::fact::UpdateName;
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, FactRecord, NodeIndex, SmolStr};

use super::sum::sum;
use super::{Behind, Object, Read, by_time};
use crate::Evidence;
use crate::support::effects::Effect;

/// What nodes recorded about the counters of a run.
#[derive(Default)]
pub(crate) struct Applied<'a> {
    /// For each key, its deliveries and all boots and crashes.
    records: FxHashMap<&'a SmolStr, Vec<&'a FactRecord>>,
    replicas: BTreeSet<NodeIndex>,
    /// The nodes that answered each operation, and when.
    answers: FxHashMap<u64, Vec<(NodeIndex, u64)>>,
    /// For each key, in order of positions.
    effects: FxHashMap<&'a SmolStr, Vec<&'a Effect>>,
    /// For each copy of the authority, times and the position that it had since.
    copies: BTreeMap<NodeIndex, Vec<(u64, u64)>>,
}

/// The least and the greatest number of first owed changes that a read can have.
type Has = (usize, usize);

impl<'a> Applied<'a> {
    pub fn of(evidence: &'a Evidence<'_>) -> Self {
        let (mut applied, mut restarts) = (Self::default(), Vec::new());
        for record in evidence.facts {
            match &record.fact {
                Fact::Booted { .. } | Fact::Crashed => {
                    restarts.push(record);
                    applied
                        .copies
                        .entry(record.node)
                        .and_modify(|steps| steps.push((record.ns, 0)));
                    applied.records.values_mut().for_each(|records| records.push(record));
                }
                Fact::Delivered { key, .. } => {
                    applied.replicas.insert(record.node);
                    applied.records.entry(key).or_insert_with(|| restarts.clone()).push(record);
                }
                Fact::Acknowledged { operation } => {
                    applied.replicas.insert(record.node);
                    applied.answers.entry(*operation).or_default().push((record.node, record.ns));
                }
                Fact::Derived { offset: position, .. } | Fact::Replicated { position } => {
                    applied
                        .copies
                        .entry(record.node)
                        .or_insert_with(|| vec![(0, 0)])
                        .push((record.ns, *position));
                }
                _ => {}
            }
        }
        for effect in evidence.lasting_effects() {
            applied.effects.entry(&effect.key).or_default().push(effect);
        }
        applied.effects.values_mut().for_each(|all| all.order_by(|effect| effect.position));
        applied
    }

    /// Raises `behind`, the most favourable result of each read by its sum, to what nodes have applied. Returns how far
    /// a read can be behind at most. `known_ns` has the time from which each change is owed.
    pub fn raise(
        &self,
        object: &Object<'_>,
        known_ns: &[Option<u64>],
        behind: &mut [Behind],
    ) -> u64 {
        let Some(key) = object.reads.first().map(|read| &read.operation.key) else { return 0 };
        let counter = Counter::new(object, known_ns);
        let found = self.at_replicas(&counter, key).or_else(|| self.at_authority(&counter, key));
        let Some(found) = found else {
            // No client can tell such a counter from one that is never behind.
            let is_fresh = behind.iter().all(|read| read.missed.is_none());
            return if is_fresh { 0 } else { counter.unproven_ns() };
        };
        let mut most_ns = 0;
        for ((read, behind), (least, most)) in object.reads.iter().zip(behind).zip(found) {
            if let Some((_, change)) = counter.owed.get(most) {
                behind.miss(*change, counter.age_ns(read, most));
            }
            most_ns = most_ns.max(counter.age_ns(read, least));
        }
        most_ns
    }

    fn at_replicas(&self, counter: &Counter<'_, '_>, key: &SmolStr) -> Option<Vec<Has>> {
        let records = self.records.get(key)?;
        let states = |node| {
            States::of_replica(counter, records.iter().copied().filter(move |one| one.node == node))
        };
        let replicas = BTreeMap::from_iter(self.replicas.iter().map(|node| (*node, states(*node))));
        let has = |read: &Read<'_>| {
            let (from_ns, until_ns) = (read.operation.invoke.ns, read.operation.complete.ns);
            let any = || replicas.keys().map(|node| (*node, until_ns)).collect();
            let answers = self.answers.get(&read.operation.id).cloned().unwrap_or_else(any);
            let in_time = answers.iter().filter(|(_, ns)| *ns <= until_ns);
            let all = in_time.filter_map(|(node, ns)| replicas[node].newest(read, (from_ns, *ns)));
            all.clone().min().zip(all.max())
        };
        counter.object.reads.iter().map(has).collect()
    }

    fn at_authority(&self, counter: &Counter<'_, '_>, key: &SmolStr) -> Option<Vec<Has>> {
        let (mut by_time, mut by_position) = (States::default(), States::default());
        let mut state = counter.initial();
        by_time.push(0, Some(&state));
        by_position.push(0, Some(&state));
        for effect in self.effects.get(key)? {
            counter.apply(&mut state, effect.operation);
            by_time.push(effect.ns, Some(&state));
            by_position.push(effect.position, Some(&state));
        }
        let current = |read: &Read<'_>| {
            let span = (read.operation.invoke.ns, read.operation.complete.ns);
            let at_copies =
                self.copies.values().map(|steps| by_position.newest(read, positions(steps, span)));
            at_copies.fold(by_time.newest(read, span), Option::max)
        };
        let earlier = |read: &Read<'_>| by_time.newest(read, (0, read.operation.complete.ns));
        let reads = || counter.object.reads.iter();
        let all: Option<Vec<usize>> = reads().map(current).collect();
        let all = all.or_else(|| reads().map(earlier).collect())?;
        Some(all.into_iter().map(|has| (has, has)).collect())
    }
}

/// The first position that a copy lacked at some moment of this time, and the last one that it had.
fn positions(steps: &[(u64, u64)], (from_ns, until_ns): (u64, u64)) -> (u64, u64) {
    let first = steps.partition_point(|(ns, _)| *ns < from_ns).saturating_sub(1);
    let during = steps[first..].iter().take_while(|(ns, _)| *ns <= until_ns);
    during.fold((u64::MAX, 0), |(lacked, had), (_, one)| {
        (lacked.min(one.saturating_add(1)), had.max(*one))
    })
}

struct Counter<'o, 'a> {
    object: &'o Object<'a>,
    /// Times and changes, in the order in which they are owed.
    owed: Vec<(u64, usize)>,
    /// By the id of the operation.
    amounts: FxHashMap<u64, i64>,
}

/// The counter at one node.
struct State {
    sum: i128,
    operations: FxHashSet<u64>,
    /// The number of first owed changes that it has.
    has: usize,
}

impl<'o, 'a> Counter<'o, 'a> {
    fn new(object: &'o Object<'a>, known_ns: &[Option<u64>]) -> Self {
        let operations = object.changes.iter().map(|change| change.operation);
        let amounts = operations.filter_map(|one| Some((one.id, one.argument.as_integer()?)));
        let mut counter = Self { object, owed: Vec::new(), amounts: amounts.collect() };
        counter.owed =
            by_time((0..known_ns.len()).filter(|one| counter.amount(*one) != 0), known_ns);
        counter
    }

    fn amount(&self, change: usize) -> i64 {
        self.amounts[&self.object.changes[change].operation.id]
    }

    fn initial(&self) -> State {
        State { sum: sum(self.object.initial), operations: FxHashSet::default(), has: 0 }
    }

    fn apply(&self, state: &mut State, operation: u64) {
        state.sum += i128::from(self.amounts.get(&operation).copied().unwrap_or(0));
        state.operations.insert(operation);
        let next =
            self.owed[state.has..].iter().map(|(_, one)| self.object.changes[*one].operation.id);
        state.has += next.take_while(|id| state.operations.contains(id)).count();
    }

    /// How far a read is behind that has so many of the first owed changes.
    fn age_ns(&self, read: &Read<'_>, has: usize) -> u64 {
        self.owed.get(has).map_or(0, |(ns, _)| read.operation.invoke.ns.saturating_sub(*ns))
    }

    /// The greatest age of a change that some explanation of a read lacks.
    fn unproven_ns(&self) -> u64 {
        let mut first_of_amount = BTreeMap::new();
        for (place, (_, change)) in self.owed.iter().enumerate() {
            first_of_amount.entry(self.amount(*change)).or_insert(place);
        }
        let (rules, mut most_ns) = (self.object.rules(), 0);
        // Late reads can be furthest behind, and spare the search for the others.
        for read in self.object.reads.iter().rev() {
            if self.age_ns(read, 0) <= most_ns {
                continue;
            }
            // A read proves all earlier changes of an amount, or none.
            let proven = rules.proven(read).unwrap_or_default();
            let is_proven = |amount: i64| proven.iter().any(|all| self.amount(all[0]) == amount);
            let open = first_of_amount.iter().filter(|(amount, _)| !is_proven(**amount));
            most_ns = open.map(|(_, place)| self.age_ns(read, *place)).fold(most_ns, u64::max);
        }
        most_ns
    }
}

/// The states that a node had.
#[derive(Default)]
struct States {
    /// The time or the position at which each one began.
    since: Vec<u64>,
    /// For each sum, the numbers of its states, each with [`State::has`].
    by_sum: FxHashMap<i128, Vec<(usize, usize)>>,
}

impl States {
    fn of_replica<'r>(
        counter: &Counter<'_, '_>,
        records: impl Iterator<Item = &'r FactRecord>,
    ) -> Self {
        let (mut states, mut state) = (Self::default(), counter.initial());
        let mut known = FxHashSet::<UpdateName>::default();
        states.push(0, Some(&state));
        for FactRecord { ns, fact, .. } in records {
            if let Fact::Delivered { updates, .. } = fact {
                let new = updates.iter().filter(|update| known.insert(**update));
                new.for_each(|update| counter.apply(&mut state, update.operation));
            } else {
                known.clear();
                state = counter.initial();
            }
            states.push(*ns, (*fact != Fact::Crashed).then_some(&state));
        }
        states
    }

    /// Adds the next state; `None` while the node is down.
    fn push(&mut self, since: u64, state: Option<&State>) {
        if let Some(State { sum, has, .. }) = state {
            self.by_sum.entry(*sum).or_default().push((self.since.len(), *has));
        }
        self.since.push(since);
    }

    /// What the newest state has that lasted into this span and has the sum of the read.
    fn newest(&self, read: &Read<'_>, (from, until): (u64, u64)) -> Option<usize> {
        let same = self.by_sum.get(&sum(read.found))?;
        let begun = same.partition_point(|(state, _)| self.since[*state] <= until);
        let (state, has) = same[..begun].last()?;
        self.since.get(state + 1).is_none_or(|over| *over >= from).then_some(*has)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wrack_history::duration::SECOND;
    use wrack_history::{Fact, FactRecord, Judgement, Setting, Settings, Verdict};

    use crate::consistency::staleness::GUARANTEE;
    use crate::replication::deliveries::testing::delivered;
    use crate::support::story::{effects, facts};

    /// The read lacks the first increment for 9 s, or the second one for 1 s.
    const HISTORY: &str = "p1 increment k 1 990..1000
                           p2 increment k 1 8990..9000
                           p2 read      k - 10000..10010 1
                           p2 read      k - 11000..11010 2";

    fn judge(history: &str, recorded: Vec<FactRecord>, seconds: u64) -> Judgement {
        let bound = Settings::default().with("bound", Setting::Duration(seconds * SECOND));
        GUARANTEE.on("counter", history).facts(recorded).settings(bound).judge()
    }

    #[test]
    fn sums_alone_give_a_lower_limit() {
        let verdicts = [0, 8, 9].map(|bound| judge(HISTORY, Vec::new(), bound).verdict);
        assert_eq!(verdicts, [Verdict::Invalid, Verdict::Unknown, Verdict::Valid]);
        assert_eq!(judge(HISTORY, Vec::new(), 9).observed.unwrap(), "at least 1 s");
    }

    #[test]
    fn the_order_of_an_authority_decides() {
        let judgement = judge(HISTORY, effects("k", &[(0, 1, 1), (1, 1, 2)]), 5);
        assert_eq!(judgement.observed.unwrap(), "1 s would hold");
    }

    #[test]
    fn a_copy_is_as_old_as_its_position_although_the_authority_had_its_sum_again() {
        let history = "p1 increment k 1 0..1000
                       p1 increment k -1 1990..2000
                       p1 increment k 1 8990..9000
                       p2 read      k - 10000..10010 0";
        let seconds = |position| {
            let base = effects("k", &[(0, 1, 1), (1, 0, 2), (2, 1, 3)]);
            let copy = facts([(1, 3_000, Fact::Replicated { position })]);
            judge(history, [base, copy].concat(), 5).margin.unwrap().observed / SECOND
        };
        assert_eq!([0, 2].map(seconds), [9, 1]);
    }

    #[test]
    fn of_replicas_with_the_same_sum_the_one_that_answered_decides() {
        let verdict = |node: Option<u16>| {
            let apart = delivered(&[(0, 995, &[(0, 0)], 0), (1, 8_995, &[(1, 1)], 0)]);
            let answer =
                facts(node.map(|node| (node, 10_005, Fact::Acknowledged { operation: 2 })));
            let healed = delivered(&[(1, 10_500, &[(0, 0)], 0)]);
            judge(HISTORY, [apart, answer, healed].concat(), 5).verdict
        };
        assert_eq!(
            [Some(0), Some(1), None].map(verdict),
            [Verdict::Valid, Verdict::Invalid, Verdict::Unknown]
        );
    }

    proptest! {
        #![proptest_config(crate::cases(1_000))]

        /// Each second, one of three replicas accepts a change or gets an earlier one, and one answers a read.
        #[test]
        fn the_smallest_bound_is_the_oldest_change_that_an_answering_replica_lacked(
            steps in prop::collection::vec((0..3_u16, any::<bool>(), 0..12_usize, 0..3_u16), 1..16),
        ) {
            let (mut lines, mut recorded, mut most_ms) = (Vec::new(), Vec::new(), 0);
            let mut changes = Vec::<(u64, u64, i64, [bool; 3])>::new();
            for (ms, (node, is_up, place, reader)) in (1_000..).step_by(1_000).zip(steps) {
                let place = place.min(changes.len());
                if place == changes.len() {
                    let amount = if is_up { 1 } else { -1 };
                    changes.push((lines.len() as u64, ms + 2, amount, [false; 3]));
                    lines.push(format!("p1 increment k {amount} {ms}..{}", ms + 2));
                }
                changes[place].3[usize::from(node)] = true;
                recorded.extend(delivered(&[(node, ms + 1, &[(changes[place].0, 0)], 0)]));
                let (has, lacks): (Vec<_>, Vec<_>) = changes.iter().copied().partition(|one| one.3[usize::from(reader)]);
                most_ms = lacks.iter().map(|one| ms + 10 - one.1).fold(most_ms, u64::max);
                recorded.extend(facts([(reader, ms + 11, Fact::Acknowledged { operation: lines.len() as u64 })]));
                let sum: i64 = has.iter().map(|one| one.2).sum();
                lines.push(format!("p2 read k - {}..{} {sum}", ms + 10, ms + 12));
            }
            let judgement = judge(&lines.join("\n"), recorded, 3);
            prop_assert_eq!(judgement.margin.unwrap().observed, most_ms * 1_000_000);
            prop_assert_ne!(judgement.verdict, Verdict::Unknown);
        }
    }
}
