//! The order in which nodes applied changes, for deciding which of two conflicting operations is the wrong one.
//!
//! If two writes overlap and two later reads return different values, the history proves that one read is stale, but not
//! which. The recorded effects can show that. They change explanations only, never a verdict.

use rustc_hash::FxHashMap;
use smallvec::SmallVec;
use wrack_guarantees::sequential::counter::is_increment;
use wrack_history::sort::OrderBy;
use wrack_history::{Operation, Outcome, Value};

use super::effects::Effect;
use super::register::left;

/// The effects of each operation.
#[derive(Debug)]
pub(crate) struct AppliedOrder(FxHashMap<u64, SmallVec<Effect, 1>>);

impl AppliedOrder {
    pub fn of(effects: &[Effect]) -> Self {
        let mut operations = FxHashMap::<u64, SmallVec<Effect, 1>>::default();
        for effect in effects {
            operations.entry(effect.operation).or_default().push(effect.clone());
        }
        Self(operations)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn effects<'s>(&'s self, change: &'s Operation) -> impl Iterator<Item = &'s Effect> + Clone {
        self.0.get(&change.id).into_iter().flatten().filter(|effect| effect.key == change.key)
    }

    /// Whether both changes took effect, and positions and times agree that `older` came first.
    pub fn is_before(&self, older: &Operation, newer: &Operation) -> bool {
        let mut olds = self.effects(older).peekable();
        let mut news = self.effects(newer).peekable();
        if olds.peek().is_none() || news.peek().is_none() {
            return false;
        }
        olds.all(|old| news.clone().all(|new| old.position < new.position && old.ns <= new.ns))
    }

    /// The first write that was acknowledged before a read began, and applied after the value that the read returned.
    pub(crate) fn missed_write<'a>(
        &self,
        operations: &[&'a Operation],
        read: &Operation,
    ) -> Option<&'a Operation> {
        let source = only_writer(operations, &read.result)?;
        let is_missed = |write: &&Operation| {
            left(write).is_some() && write.precedes(read) && self.is_before(source, write)
        };
        operations.iter().copied().filter(is_missed).min_by_key(|write| write.complete)
    }

    /// An acknowledged increment that is missing from `sum`, which `read` found and which is too low.
    ///
    /// A sum does not show its parts. So this needs a single candidate, or effects that contain the sum after each increment.
    pub(crate) fn missed_increment<'a>(
        &self,
        operations: &[&'a Operation],
        read: &Operation,
        sum: i64,
    ) -> Option<&'a Operation> {
        let amount =
            |add: &Operation| add.argument.as_integer().filter(|_| is_increment(&add.function));
        let is_owed = |add: &Operation| amount(add) > Some(0) && add.precedes(read);
        let mut owed = Vec::from_iter(operations.iter().copied().filter(|add| is_owed(add)));
        owed.order_by(|add| add.complete);
        if owed.len() == 1
            || sum == 0 && operations.iter().all(|add| amount(add).is_none_or(|amount| amount > 0))
        {
            return owed.first().copied();
        }
        let steps =
            operations.iter().flat_map(|add| self.effects(add).map(move |effect| (effect, *add)));
        let mut steps = Vec::from_iter(steps.filter(|(effect, _)| effect.ns <= read.complete.ns));
        steps.order_by(|(effect, _)| (effect.position, effect.ns));
        let found = steps.iter().rposition(|(effect, _)| effect.value == Value::Integer(sum))?;
        let (seen, unseen) = steps.split_at(found + 1);
        let is_absent = |add: &&Operation| seen.iter().all(|(_, other)| other.id != add.id);
        // An increment is overwritten if the next one started from a smaller sum.
        let overwritten = seen.windows(2).find_map(|pair| {
            let [(effect, add), (next, next_add)] = pair else { return None };
            let base = next.value.as_integer()?.checked_sub(amount(next_add)?)?;
            (is_owed(add) && base < effect.value.as_integer()?).then_some(*add)
        });
        let too_late =
            || unseen.iter().map(|(_, add)| *add).filter(|add| is_owed(add)).find(is_absent);
        overwritten
            .or_else(too_late)
            .or_else(|| owed.iter().copied().find(|add| self.effects(add).next().is_none()))
    }
}

/// The operation that wrote a value, if no other operation can have written it.
pub(crate) fn only_writer<'a>(
    operations: &[&'a Operation],
    value: &Value,
) -> Option<&'a Operation> {
    // A register without a value need not have been written.
    if value.is_nil() {
        return None;
    }
    let mut writers = operations
        .iter()
        .copied()
        .filter(|write| write.outcome != Outcome::Fail && left(write) == Some(value));
    let writer = writers.next()?;
    writers.next().is_none().then_some(writer)
}

#[cfg(all(test, feature = "all"))]
mod tests {
    use proptest::prelude::*;
    use wrack_history::{Exhibit, Operation, Setting, Settings};

    use crate::support::story::{effects, history};
    use crate::{Derived, Evidence, by_code};

    /// A write: its session, its start, and the times until it is applied and then until it is acknowledged.
    type Write = (u32, u64, u64, u64);

    /// A history in which write `n` writes the value `n`, and each read returns any value that was applied before it.
    fn text(writes: &[Write], reads: &[(u32, u64, usize)]) -> String {
        let mut text = String::new();
        for (value, (session, start, until_applied, until_done)) in (1..).zip(writes) {
            let end = start + until_applied + until_done;
            text += &format!("p{value}@{session} write k {value} {start}..{end}\n");
        }
        for (process, (session, start, choice)) in (20..).zip(reads) {
            let applied = (1..).zip(writes).filter(|(_, write)| write.1 + write.2 < *start);
            let applied = Vec::from_iter(applied.map(|(value, _): (i64, _)| value.to_string()));
            let value = applied.get(choice % applied.len().max(1)).cloned().unwrap_or_default();
            text += &format!("p{process}@{session} read k - {start}..{} {value}\n", start + 2);
        }
        text
    }

    proptest! {
        #![proptest_config(crate::cases(20_000))]

        #[test]
        fn a_read_is_blamed_only_if_its_value_was_applied_before_the_one_that_it_missed(
            writes in prop::collection::vec((0..2u32, 0..12u64, 1..8u64, 1..8u64), 2..5),
            reads in prop::collection::vec((0..2u32, 5..40u64, 0..12usize), 2..6),
            has_facts: bool,
        ) {
            let text = text(&writes, &reads);
            let history = history(&text);
            let position = |operation: &Operation| {
                let value = operation.argument.as_integer().or(operation.result.as_integer());
                value.map_or(0, |value| {
                    let (_, start, until_applied, _) = writes[value as usize - 1];
                    (start + until_applied) * 10 + value as u64
                })
            };
            let applied = history.operations.iter().filter(|_| has_facts);
            let applied = applied.filter_map(|write| Some((write.id, write.argument.as_integer()?, position(write))));
            let facts = effects("k", &Vec::from_iter(applied));
            let derived = Derived::default().with_store(&facts, 0..1);
            let evidence = Evidence { derived, ..Evidence::of_history(&history, "register") };
            let settings = Settings::default().with("bound", Setting::Duration(0));
            for code in ["LIN", "MR", "RYW", "STALE"] {
                let judgement = by_code(code).unwrap().judge(&evidence, &settings);
                for anomaly in &judgement.anomalies {
                    let conflict = anomaly.conflict.as_deref().unwrap();
                    let (Some(Exhibit::Operation(read)), Some(Exhibit::Operation(missed))) =
                        (&conflict.offending, &conflict.contradicted)
                    else {
                        continue;
                    };
                    let [read, missed] = [read, missed].map(|id| history.operation(*id).unwrap());
                    let is_right = position(read) < position(missed) && anomaly.at_ns == Some(read.complete.ns);
                    prop_assert!(conflict.is_mutual || is_right, "{text}{anomaly}");
                    prop_assert!(!(conflict.is_mutual && has_facts), "{text}{anomaly}");
                }
            }
        }
    }
}
