//! One key of a register or key-value store, with numbers for its values.

use rustc_hash::FxHashMap;
use wrack_history::sort::OrderBy;
use wrack_history::{Moment, Operation, Outcome, Value};

use crate::Evidence;
use crate::phrase::is_read;
use crate::support::register::{is_ok_read, is_refused, left};

/// A time in nanoseconds, and for equal times the number of its event, from 1.
pub(super) type Point = (u64, u64);
/// After all events.
pub(super) const END: Point = (u64::MAX, u64::MAX);
/// The number of the initial value.
pub(super) const INITIAL: usize = 0;
/// The number of all other values that no operation returned or expected.
const UNSEEN: usize = 1;

fn point(moment: Moment) -> Point {
    (moment.ns, moment.index.saturating_add(1))
}

/// What a write, a delete or a cas does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Write(usize),
    Cas {
        expected: usize,
        new: usize,
    },
    /// A refused cas: it found another value than this one.
    Differs(usize),
}

impl Step {
    /// The value of the version that it creates.
    pub fn left(self) -> Option<usize> {
        match self {
            Self::Write(value) | Self::Cas { new: value, .. } => Some(value),
            Self::Differs(_) => None,
        }
    }
}

/// A write, a delete or a cas that did not fail.
pub(super) struct Change<'a> {
    pub operation: &'a Operation,
    pub step: Step,
    pub invoke: Point,
    /// [`END`] if its outcome is unknown.
    pub complete: Point,
}

/// An ok read.
pub(super) struct Read<'a> {
    pub operation: &'a Operation,
    pub value: usize,
    pub complete: Point,
}

impl Read<'_> {
    /// Its invocation, `bound` earlier. It overlaps operations that complete at that time.
    pub fn moved(&self, bound: u64) -> Point {
        (self.operation.invoke.ns.saturating_sub(bound), 0)
    }
}

pub(super) struct Key<'a> {
    /// In order of invocation.
    pub changes: Vec<Change<'a>>,
    pub reads: Vec<Read<'a>>,
    /// For each value, the positions of the changes that leave it, ascending.
    pub sources: Vec<Vec<usize>>,
}

impl<'a> Key<'a> {
    /// Errors: an operation that is no read, write, delete or cas.
    pub fn new(operations: &[&'a Operation], evidence: &Evidence<'a>) -> Result<Self, String> {
        let happened = || operations.iter().copied().filter(|one| one.outcome != Outcome::Fail);
        let mut numbers = Numbers::new(evidence);
        let mut reads = Vec::new();
        for operation in happened().filter(|one| is_ok_read(one)) {
            let value = numbers.seen(&operation.result);
            reads.push(Read { operation, value, complete: point(operation.complete) });
        }
        happened().filter_map(expected).for_each(|value| _ = numbers.seen(value));
        let mut changes = Vec::new();
        for operation in happened().filter(|operation| !is_read(operation)) {
            let (invoke, complete) = (point(operation.invoke), point(operation.effect_by()));
            changes.push(Change { operation, step: numbers.step(operation)?, invoke, complete });
        }
        changes.order_by(|change| change.invoke);
        let mut sources = vec![Vec::new(); numbers.count()];
        for (position, change) in changes.iter().enumerate() {
            change.step.left().inspect(|value| sources[*value].push(position));
        }
        Ok(Self { changes, reads, sources })
    }

    /// Whether at most one version has this value.
    pub fn is_unique(&self, value: usize) -> bool {
        self.sources[value].len() <= usize::from(value != INITIAL)
    }

    /// The number of changes that leave the value of a read and began before it completed.
    pub(crate) fn sources_before(&self, read: &Read<'_>) -> usize {
        let sources = &self.sources[read.value];
        sources.partition_point(|source| self.changes[*source].invoke < read.complete)
    }
}

fn expected(operation: &Operation) -> Option<&Value> {
    operation.argument.as_pair().filter(|_| operation.function == "cas").map(|(value, _)| value)
}

struct Numbers<'a> {
    of_value: FxHashMap<&'a Value, usize>,
    /// Whether the empty text is the missing value, as in the model `kv`.
    is_empty_nil: bool,
}

impl<'a> Numbers<'a> {
    fn new(evidence: &Evidence<'a>) -> Self {
        let mut numbers =
            Self { of_value: FxHashMap::default(), is_empty_nil: evidence.model == "kv" };
        numbers.of_value.insert(numbers.plain(evidence.initial), INITIAL);
        numbers
    }

    fn plain(&self, value: &'a Value) -> &'a Value {
        match value {
            Value::Text(text) if text.is_empty() && self.is_empty_nil => &Value::Nil,
            _ => value,
        }
    }

    fn count(&self) -> usize {
        self.of_value.len() + 1
    }

    fn seen(&mut self, value: &'a Value) -> usize {
        let next = self.count();
        *self.of_value.entry(self.plain(value)).or_insert(next)
    }

    fn step(&self, operation: &'a Operation) -> Result<Step, String> {
        let number = |value| self.of_value.get(self.plain(value)).copied().unwrap_or(UNSEEN);
        match (expected(operation).map(number), left(operation).map(number)) {
            (Some(expected), _) if is_refused(operation) => Ok(Step::Differs(expected)),
            (Some(expected), Some(new)) => Ok(Step::Cas { expected, new }),
            (None, Some(value)) => Ok(Step::Write(value)),
            (_, None) => Err(format!(
                "operation {} is {}, but without a recorded order of versions only read, write, \
                 delete and cas can be judged",
                operation.id, operation.function
            )),
        }
    }
}

/// For each position, the least of the items from there on; `last` stands after all of them.
pub(super) fn least_from<T: Ord + Copy>(items: impl Iterator<Item = T>, last: T) -> Vec<T> {
    let mut least: Vec<T> = items.chain([last]).collect();
    for position in (1..least.len()).rev() {
        least[position - 1] = least[position - 1].min(least[position]);
    }
    least
}
