//! Objects whose value consists of changes: sets, counters, and registers with concurrent values.
//!
//! Such an object has no order of versions, because replicas can have any part of its changes. A
//! set of changes *explains* a read if the rules of the type turn it into the value that the read
//! returned. It may contain any change that did not fail and began before the read completed.
//!
//! | type | value | file |
//! |---|---|---|
//! | counter | the sum of the increments | [`sum`] |
//! | set | the elements with an add that no remove has seen | [`elements`] |
//! | register with concurrent values | the values of the writes that no other write has seen | [`siblings`] |
//!
//! A cart is a counter and a set. [`sight`] defines what a change has seen.
//!
//! Source: Burckhardt, Gotsman, Yang and Zawirski, "Replicated data types: specification,
//! verification, optimality", POPL 2014.

mod applied;
mod elements;
mod objects;
mod siblings;
mod sight;
mod subset;
mod sum;
#[cfg(test)]
mod tests;

use smallvec::SmallVec;
use wrack_history::{Operation, Value};

use crate::support::register::{is_ok_read, left};
use crate::{Evidence, Names};
pub(crate) use applied::Applied;
pub(crate) use objects::Objects;
pub(crate) use sight::{Seen, Sight};

/// Why a checker of plain registers cannot judge [`Kind::Siblings`].
pub(crate) const SIBLINGS: &str = "reads return lists of concurrent values, not single versions";

/// The type of the objects of a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Cart,
    Counter,
    Set,
    Siblings,
}

impl Kind {
    /// `None` if each read returns one version, or the model has none of these types.
    pub fn of(evidence: &Evidence<'_>) -> Option<Self> {
        match evidence.model {
            "cart" => Some(Self::Cart),
            "counter" => Some(Self::Counter),
            "set" | "g-set" => Some(Self::Set),
            "register" | "cas-register" | "kv" => has_siblings(evidence).then_some(Self::Siblings),
            _ => None,
        }
    }

    /// The types of its parts.
    fn parts(self) -> &'static [Self] {
        match self {
            Self::Cart => &[Self::Counter, Self::Set],
            Self::Counter => &[Self::Counter],
            Self::Set => &[Self::Set],
            Self::Siblings => &[Self::Siblings],
        }
    }

    /// The name of the algorithm in a judgement.
    pub fn algorithm(self) -> String {
        let name = match self {
            Self::Cart => "a sum and a set",
            Self::Counter => "a counter",
            Self::Set => "a set",
            Self::Siblings => "a register with concurrent values",
        };
        format!("the changes of {name}")
    }
}

/// Whether reads return lists of values: no list is ever written, or they return lists of such lists.
fn has_siblings(evidence: &Evidence<'_>) -> bool {
    let operations = &evidence.history.operations;
    let reads = operations.iter().filter(|one| is_ok_read(one));
    let reads = reads.filter(|read| read.result != *evidence.initial);
    let written = operations.iter().filter_map(left);
    let deepest_read = reads.map(|read| depth(&read.result)).max().unwrap_or(0);
    deepest_read > 0 && written.map(depth).all(|depth| depth < deepest_read)
}

/// The number of lists around the innermost value.
fn depth(value: &Value) -> usize {
    value.as_list().map_or(0, |values| 1 + values.iter().map(depth).max().unwrap_or(0))
}

/// An operation that may have changed an object.
pub(crate) struct Change<'a> {
    pub operation: &'a Operation,
    /// Whether this is a further effect of the operation, which the design recorded. Like an
    /// operation with unknown outcome, it may come at any later time.
    is_copy: bool,
    /// The numbers of the updates that replicas recorded for the operation.
    updates: SmallVec<usize, 1>,
}

impl Change<'_> {
    pub(crate) fn is_acknowledged(&self) -> bool {
        self.operation.is_ok() && !self.is_copy
    }

    pub(crate) fn acknowledged_ns(&self) -> Option<u64> {
        self.is_acknowledged().then_some(self.operation.complete.ns)
    }

    /// Whether replicas recorded which changes it had seen.
    pub fn is_recorded(&self) -> bool {
        !self.updates.is_empty()
    }

    /// The position among all events by which it had taken effect.
    fn effect_by(&self) -> u64 {
        if self.is_acknowledged() { self.operation.complete.index } else { u64::MAX }
    }
}

/// An ok read, and what it returned of one object.
#[derive(Clone, Copy)]
pub(crate) struct Read<'a> {
    pub operation: &'a Operation,
    found: Found<'a>,
}

#[derive(Clone, Copy)]
enum Found<'a> {
    Sum(i64),
    Values(&'a [Value]),
    /// Whether a set contains one element.
    Element(&'a Value, bool),
}

/// Why a read has no place among the changes. Each has words that follow the read and a comma.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Unplaced {
    /// No set of changes explains it.
    Impossible(String),
    /// The search for such a set reached its limit.
    Undecided(String),
}

/// The change that a read has lacked for the longest time, in the most favourable explanation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Missed {
    pub change: usize,
    /// The smallest bound that allows the read.
    pub ns: u64,
}

/// How far a read is behind. If it is undecided, it is at least that far behind.
#[derive(Clone, Debug, Default)]
pub(crate) struct Behind {
    pub missed: Option<Missed>,
    pub unplaced: Option<Unplaced>,
}

impl Behind {
    fn impossible(why: String) -> Self {
        Self { missed: None, unplaced: Some(Unplaced::Impossible(why)) }
    }

    /// Notes that a bound below `ns` does not allow the read.
    fn miss(&mut self, change: usize, ns: u64) {
        if ns > self.missed.map_or(0, |missed| missed.ns) {
            self.missed = Some(Missed { change, ns });
        }
    }
}

/// The rules of a type, for one object. Changes are named by their positions.
pub(crate) trait Rules {
    /// The result for each read. `known_ns` has the time from which each change is owed, if it is.
    ///
    /// Shape: the order of events is certain.
    fn behind(&self, known_ns: &[Option<u64>]) -> Vec<Behind>;

    /// The changes that are part of every explanation of a read. Each slice is the beginning of a
    /// list that is the same for all reads.
    fn proven(&self, read: &Read<'_>) -> Result<Vec<&[usize]>, Unplaced>;

    /// A session that knows nothing yet.
    fn session(&self) -> Box<dyn Session + '_>;
}

/// The changes that the reads of one session must have.
pub(crate) trait Session {
    /// Adds a change. Shape: each change comes once, and began before the next read completes.
    fn owe(&mut self, change: usize);

    /// A change that is owed, if no explanation of the read has all of them.
    fn lacked(&mut self, read: &Read<'_>) -> Result<Option<usize>, Unplaced>;

    /// Takes the next of several reads. Returns whether there are too few changes to lead from each
    /// of them to the next one.
    fn goes_back(&mut self, read: &Read<'_>) -> bool;
}

/// The operations of one key, or of one part of a cart.
pub(crate) struct Object<'a> {
    pub kind: Kind,
    /// In order of invocation.
    pub changes: Vec<Change<'a>>,
    /// In order of completion.
    pub reads: Vec<Read<'a>>,
    pub sight: Sight<'a>,
    pub names: Names<'a>,
    initial: Found<'a>,
}

impl Object<'_> {
    /// What is wrong with a read that does not have this change: `lacks add 7 by process 1`.
    pub fn lack(&self, change: &Change<'_>) -> String {
        let noun = self.names.noun(change.operation);
        match (self.kind, change.operation.function.as_str()) {
            (Kind::Counter, _) => format!("lacks {noun} or an earlier change"),
            (_, "remove" | "delete") => format!("does not reflect {noun}"),
            _ => format!("lacks {noun}"),
        }
    }

    pub fn rules(&self) -> Box<dyn Rules + '_> {
        match self.kind {
            Kind::Counter => Box::new(sum::Sum::new(self)),
            Kind::Siblings => Box::new(siblings::Siblings::new(self)),
            Kind::Set | Kind::Cart => Box::new(elements::Elements::new(self)),
        }
    }

    /// The number of those of these changes that may have begun before the read completed, if the
    /// order within its session is left aside.
    fn begun(&self, changes: &[usize], read: &Read<'_>) -> usize {
        let clocks = self.sight.clocks;
        changes.partition_point(|one| !clocks.is_over(read.operation, self.changes[*one].operation))
    }

    /// Those of these changes that can explain a read, the last one first.
    fn possible<'c>(
        &'c self,
        changes: &'c [usize],
        read: &'c Read<'_>,
    ) -> impl Iterator<Item = &'c usize> {
        let is_later =
            |one: usize| self.sight.clocks.precedes(read.operation, self.changes[one].operation);
        changes[..self.begun(changes, read)].iter().rev().filter(move |one| !is_later(**one))
    }
}

impl<'a> Found<'a> {
    /// The elements or values that are there.
    fn values(self) -> &'a [Value] {
        match self {
            Self::Values(values) => values,
            Self::Element(element, true) => std::slice::from_ref(element),
            Self::Element(_, false) | Self::Sum(_) => &[],
        }
    }
}

/// For each position, the one up to it that has the greatest `rank`.
fn best_so_far<R: Ord>(changes: &[usize], rank: impl Fn(usize) -> R) -> Vec<usize> {
    let mut best = changes.to_vec();
    for place in 1..best.len() {
        if rank(best[place - 1]) > rank(best[place]) {
            best[place] = best[place - 1];
        }
    }
    best
}

/// The changes that are owed from some time on, in order of that time.
fn by_time(changes: impl Iterator<Item = usize>, known_ns: &[Option<u64>]) -> Vec<(u64, usize)> {
    let mut known: Vec<_> = changes.filter_map(|one| Some((known_ns[one]?, one))).collect();
    known.sort_unstable();
    known
}
