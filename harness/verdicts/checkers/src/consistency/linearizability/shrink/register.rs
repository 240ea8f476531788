//! Parts of a register's operations that have a legal order if the whole has one.
//!
//! [`super::super::visibility`] contains the rule and its proof: a change is removed with all
//! operations that can have seen it. A second rule makes counterexamples easier to read. An
//! operation that found a value is also removed with the last change that leaves this value,
//! because an unexplained value proves nothing by itself.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;
use wrack_history::{Operation, Outcome, Value};

use super::super::visibility::{Since, Span, since};
use crate::support::register::{is_refused, left};

/// The changes that each operation of a whole history can have seen.
pub(super) struct VisibleChanges {
    /// By the index of the invocation.
    since: FxHashMap<u64, Since>,
}

impl VisibleChanges {
    /// Expects operations in order of invocation.
    pub fn new(whole: &[&Operation]) -> Self {
        let whole = || whole.iter().filter(|operation| operation.outcome != Outcome::Fail);
        let span = |operation: &&Operation| Span {
            invoke: operation.invoke.index,
            complete: operation.effect_by().index,
            changes: left(operation).is_some(),
        };
        let spans: Vec<Span> = whole().map(span).collect();
        let invokes = whole().map(|operation| operation.invoke.index);
        Self { since: invokes.zip(since(&spans)).collect() }
    }

    /// The rest of `all`, in order of invocation, after some operations are removed.
    pub fn part(&self, all: &[Operation], kept: &[bool]) -> Vec<Operation> {
        let (mut gone, mut staying) = (Changes::default(), Changes::default());
        for (operation, kept) in all.iter().zip(kept) {
            match kept {
                true => staying.push(operation),
                false => gone.push(operation),
            }
        }
        let stay = |operation: &Operation| {
            let lost = match seen(operation) {
                Seen::Nothing => false,
                Seen::Value(value) => {
                    gone.show(value, operation, self.of(operation))
                        || (gone.has(value) && !staying.has(value))
                }
                Seen::Anything { but } => gone.show_another(but, operation, self.of(operation)),
            };
            if lost { as_write(operation) } else { Some(operation.clone()) }
        };
        let kept = all.iter().zip(kept).filter(|(_, kept)| **kept).map(|(operation, _)| operation);
        kept.filter(|operation| operation.outcome != Outcome::Fail).filter_map(stay).collect()
    }

    fn of(&self, operation: &Operation) -> Since {
        self.since.get(&operation.invoke.index).copied().unwrap_or(Since::EVER)
    }
}

/// The value that an operation found, if it took effect.
enum Seen<'a> {
    Nothing,
    Value(&'a Value),
    Anything { but: &'a Value },
}

fn seen(operation: &Operation) -> Seen<'_> {
    match (operation.function.as_str(), operation.argument.as_pair()) {
        ("read", _) if operation.is_ok() => Seen::Value(&operation.result),
        ("cas", Some((expected, _))) if is_refused(operation) => Seen::Anything { but: expected },
        ("cas", Some((expected, _))) => Seen::Value(expected),
        _ => Seen::Nothing,
    }
}

/// The rest of an operation without the value that it found: for a cas, the write of its new value.
pub(super) fn as_write(operation: &Operation) -> Option<Operation> {
    left(operation).map(|value| Operation {
        function: "write".into(),
        argument: value.clone(),
        result: Value::Nil,
        ..operation.clone()
    })
}

/// For each value its changes: invocations in order, with the latest completion so far.
#[derive(Default)]
struct Changes<'a>(BTreeMap<&'a Value, Vec<(u64, u64)>>);

impl<'a> Changes<'a> {
    fn push(&mut self, operation: &'a Operation) {
        if operation.outcome == Outcome::Fail {
            return;
        }
        if let Some(value) = left(operation) {
            let all = self.0.entry(value).or_default();
            let before = all.last().map_or(0, |(_, complete)| *complete);
            all.push((operation.invoke.index, operation.effect_by().index.max(before)));
        }
    }

    fn has(&self, value: &Value) -> bool {
        self.0.contains_key(value)
    }

    /// Whether the operation can have seen a change that leaves this value.
    fn show(&self, value: &Value, to: &Operation, since: Since) -> bool {
        self.0.get(value).is_some_and(|changes| {
            let invoked = changes.partition_point(|(invoke, _)| *invoke < to.effect_by().index);
            changes[..invoked].last().is_some_and(|(_, complete)| since.sees(*complete))
        })
    }

    /// Whether the operation can have seen a change that leaves another value.
    fn show_another(&self, value: &Value, to: &Operation, since: Since) -> bool {
        self.0.keys().any(|other| *other != value && self.show(other, to, since))
    }
}
