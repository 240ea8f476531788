//! Reduces a contradiction to an example that a person can follow.
//!
//! Each reduction proves as much as the whole: if the rest has no legal order, the whole has none
//! either. The decision procedure checks each reduced history before it is kept.
//!
//! * All models: the history up to the event at which no order was left, because later events
//!   cannot help; without some reads, because they change nothing.
//! * Registers: without some changes and the operations that can have seen them ([`register`]). The
//!   first step removes all operations that completed before some event.
//! * Sets: without an element, in adds, removes and reads. For a single element, without the
//!   operations before a change of it.
//! * Queues of all kinds and stacks: without a value, that is, without its insertion and its
//!   removal; without empty removals.
//! * Counters: without the results of adds.
//! * Lists, logs, texts, several registers, locks, banks: see [`objects`].
//!   For banks, the first step removes everything before a read of all accounts, which provides the
//!   initial balances.
//! * Unique identifiers and timestamps: without any operation.
//!
//! Source: delta debugging, Zeller and Hildebrandt 2002.

mod objects;
mod register;

use std::collections::BTreeSet;

pub(super) use objects::in_doubt;
use register::{VisibleChanges, as_write};
use wrack_guarantees::sequential::Specification;
use wrack_history::{Operation, Outcome, Value};

use super::call::{Answer, Core};
use super::{bank, containers, decide, set};
use crate::support::register::{is_refused, left};

/// Configurations for one decision: a constant, and an amount per operation.
pub(super) const STATES_MAX: (u64, u64) = (100_000, 10);
/// The same for registers, once a part of the history is known to be broken.
const REGISTER_STATES_MAX: (u64, u64) = (5_000, 10);
/// The number of operations in all decisions together.
const EFFORT_MAX: usize = 600_000;
const WINDOW_FIRST: usize = 16;

/// A part of a key's operations that has no legal order.
#[derive(Debug)]
pub(super) struct Small<'a> {
    /// The object and its initial value: that of the history, or the value that `since` found.
    pub specification: Specification<'a>,
    /// A read of the whole object that precedes the part.
    pub since: Option<&'a Operation>,
    /// In order of invocation. They keep their ids, but may lack a result that the history has.
    pub operations: Vec<Operation>,
}

pub(super) fn shrink<'a>(
    specification: Specification<'a>,
    operations: &[&'a Operation],
    core: &Core,
) -> Small<'a> {
    let visible = match specification.model {
        "register" | "cas-register" => Some(VisibleChanges::new(operations)),
        _ => None,
    };
    let mut shrinker = Shrinker {
        specification,
        since: None,
        visible,
        effort: EFFORT_MAX,
        states_max: STATES_MAX,
    };
    let whole = shrinker.start(operations, core);
    if shrinker.visible.is_some() {
        shrinker.states_max = REGISTER_STATES_MAX;
    }
    let small = shrinker.remove_chunks(whole);
    let operations = match specification.model {
        "set" => shrinker.cut(small),
        _ => small,
    };
    Small { specification: shrinker.specification, since: shrinker.since, operations }
}

/// The rest of a register's counterexample after dropping each of its operations, with the position
/// of the dropped operation.
#[cfg(test)]
pub(super) fn without_each(
    whole: &[&Operation],
    small: &[Operation],
) -> Vec<(usize, Vec<Operation>)> {
    let visible = VisibleChanges::new(whole);
    let places = 0..small.len();
    let part = |dropped| {
        let kept: Vec<bool> = (0..small.len()).map(|place| place != dropped).collect();
        (dropped, visible.part(small, &kept))
    };
    places.map(part).collect()
}

/// The rest of a register's operations after some are removed.
#[cfg(test)]
pub(super) fn part_of(whole: &[&Operation], stays: impl Fn(usize) -> bool) -> Vec<Operation> {
    let all: Vec<Operation> = whole.iter().copied().cloned().collect();
    let kept: Vec<bool> = (0..all.len()).map(stays).collect();
    VisibleChanges::new(whole).part(&all, &kept)
}

struct Shrinker<'a> {
    specification: Specification<'a>,
    /// The read that provides the initial value, if the history does not.
    since: Option<&'a Operation>,
    /// The changes that each operation of a register can have seen.
    visible: Option<VisibleChanges>,
    effort: usize,
    states_max: (u64, u64),
}

impl<'a> Shrinker<'a> {
    fn start(&mut self, operations: &[&'a Operation], core: &Core) -> Vec<Operation> {
        let all: Vec<Operation> = operations.iter().copied().cloned().collect();
        match core {
            Core::Stuck(index) => {
                let mut prefix = prefix(operations, *index);
                if self.specification.model == "mutex" {
                    prefix = objects::since_quiet(prefix);
                }
                self.window(&prefix)
                    .or_else(|| self.since_a_read(operations, &prefix, *index))
                    .unwrap_or_else(|| if self.is_broken(&prefix) { prefix } else { all })
            }
            Core::Among(positions) => {
                let mut kept = vec![false; all.len()];
                positions.iter().for_each(|position| kept[*position as usize] = true);
                self.part(&all, &kept).unwrap_or(all)
            }
        }
    }

    /// The last operations of a register, as few as contradict each other.
    fn window(&mut self, all: &[Operation]) -> Option<Vec<Operation>> {
        self.visible.as_ref()?;
        let sizes = std::iter::successors(Some(WINDOW_FIRST), |size| Some(size * 2));
        sizes.take_while(|size| *size < all.len()).find_map(|size| {
            let from = all[all.len() - size].invoke;
            let kept: Vec<bool> = all.iter().map(|one| one.effect_by() >= from).collect();
            self.part(all, &kept)
        })
    }

    /// For a bank, the operations after a late read of all accounts, which provides the balances.
    fn since_a_read(
        &mut self,
        operations: &[&'a Operation],
        prefix: &[Operation],
        stuck: u64,
    ) -> Option<Vec<Operation>> {
        if self.specification.model != "bank" {
            return None;
        }
        let mut reads = bank::full_reads(self.specification, operations).ok()?;
        reads.retain(|read| read.complete.index <= stuck);
        let back = std::iter::successors(Some(1), |back| Some(back * 2));
        back.map_while(|back| reads.get(reads.len().checked_sub(back)?)).find_map(|read| {
            let first = std::mem::replace(&mut self.specification.initial, &read.result);
            let later = objects::since(read, prefix);
            if self.is_broken(&later) {
                self.since = Some(read);
                return Some(later);
            }
            self.specification.initial = first;
            None
        })
    }

    /// Removes chunks of decreasing size while the rest has no legal order.
    fn remove_chunks(&mut self, all: Vec<Operation>) -> Vec<Operation> {
        let mut whole = self.part(&all, &vec![true; all.len()]).unwrap_or(all);
        let mut chunk = whole.len().div_ceil(2);
        while chunk > 0 {
            let mut from = 0;
            let mut removed = false;
            while from < whole.len() && self.effort > 0 {
                let gone = from..(from + chunk).min(whole.len());
                let kept: Vec<bool> =
                    (0..whole.len()).map(|index| !gone.contains(&index)).collect();
                match self.part(&whole, &kept) {
                    Some(part) => (whole, removed) = (part, true),
                    None => from += chunk,
                }
            }
            chunk = match chunk {
                _ if self.effort == 0 => 0,
                1 if removed => 1,
                1 => 0,
                _ => chunk.div_ceil(2).min(whole.len()),
            };
        }
        whole
    }

    /// Removes everything before the last change that still leaves a contradiction.
    fn cut(&mut self, small: Vec<Operation>) -> Vec<Operation> {
        let Some(cut) = set::Cut::new(&small) else {
            return small;
        };
        let later = (0..small.len()).rev().filter_map(|change| cut.at(change));
        match { later }.find(|later| self.is_broken(later)) {
            Some(later) => self.remove_chunks(later),
            None => small,
        }
    }

    /// The rest of `all`, if it is smaller and has no legal order.
    fn part(&mut self, all: &[Operation], kept: &[bool]) -> Option<Vec<Operation>> {
        if let Some(visible) = &self.visible {
            let part = visible.part(all, kept);
            return (part != all && self.is_broken(&part)).then_some(part);
        }
        let part = match self.specification.model {
            "bank" | "mutex" | "semaphore" => objects::with_doubts(all, kept),
            "counter" => without_answers(all, kept)?,
            "g-set" | "set" => set::without_elements(self.specification, all, kept),
            "kv" => objects::without_texts(self.specification.initial, all, kept),
            "list" | "log" => objects::without_entries(self.specification.initial, all, kept),
            "lock" => objects::without_holds(self.specification, all, kept),
            "multi-register" => objects::without_accesses(all, kept),
            "timestamps" | "unique-ids" => selected(all, kept).cloned().collect(),
            model if containers::functions(model).is_some() => {
                containers::without_values(self.specification, all, kept)
            }
            _ => without_reads(all, kept),
        };
        (part != all && self.is_broken(&part)).then_some(part)
    }

    fn is_broken(&mut self, operations: &[Operation]) -> bool {
        if self.effort < operations.len() {
            self.effort = 0;
            return false;
        }
        self.effort -= operations.len();
        let operations: Vec<&Operation> = operations.iter().collect();
        let states_max = self.states_max.0 + self.states_max.1 * operations.len() as u64;
        let answer = decide(self.specification, &operations, states_max);
        matches!(answer, Ok((Answer::Contradiction(_), _)))
    }
}

/// The history up to and with the event of this index.
pub(super) fn prefix(all: &[&Operation], index: u64) -> Vec<Operation> {
    let invoked = all.iter().copied().filter(|operation| operation.invoke.index <= index);
    invoked
        .map(|operation| match operation.complete.index <= index {
            true => operation.clone(),
            false => in_doubt(operation),
        })
        .collect()
}

fn selected<'a>(
    all: &'a [Operation],
    kept: &'a [bool],
) -> impl Iterator<Item = &'a Operation> + Clone {
    let both = all.iter().zip(kept);
    both.filter(|(operation, kept)| **kept && operation.outcome != Outcome::Fail)
        .map(|(operation, _)| operation)
}

/// Removes the values of the dropped changes: all changes that leave them, and their reads.
fn without_values(all: &[Operation], kept: &[bool]) -> Option<Vec<Operation>> {
    let dropped = all.iter().zip(kept).filter(|(_, kept)| !**kept);
    let gone: BTreeSet<&Value> = dropped.filter_map(|(operation, _)| left(operation)).collect();
    if !gone.is_empty() && selected(all, kept).any(is_refused) {
        return None;
    }
    let relax = |operation: &Operation| {
        if left(operation).is_some_and(|value| gone.contains(value)) {
            return None;
        }
        match (operation.function.as_str(), operation.argument.as_pair()) {
            ("read", _) if gone.contains(&operation.result) => None,
            ("cas", Some((expected, _))) if gone.contains(expected) => as_write(operation),
            _ => Some(operation.clone()),
        }
    };
    Some(selected(all, kept).filter_map(relax).collect())
}

/// Removes the results of the dropped operations. `None` if nothing changes.
fn without_answers(all: &[Operation], kept: &[bool]) -> Option<Vec<Operation>> {
    let rest = || all.iter().zip(kept);
    let is_less = |(operation, kept): (&Operation, &bool)| {
        let goes = !*kept && (operation.function == "read" || !operation.result.is_nil());
        goes || operation.outcome == Outcome::Fail
    };
    let answered = rest().filter(|(operation, kept)| {
        operation.outcome != Outcome::Fail && (**kept || operation.function != "read")
    });
    let answered = answered.map(|(operation, kept)| Operation {
        result: if *kept { operation.result.clone() } else { Value::Nil },
        ..operation.clone()
    });
    rest().any(is_less).then(|| answered.collect())
}

fn without_reads(all: &[Operation], kept: &[bool]) -> Vec<Operation> {
    let rest = all.iter().zip(kept);
    rest.filter(|(operation, kept)| **kept || operation.function != "read")
        .map(|(operation, _)| operation.clone())
        .collect()
}
