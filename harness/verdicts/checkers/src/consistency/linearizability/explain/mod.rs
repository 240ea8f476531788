//! Describes a contradiction in words.
//!
//! Each model has a few patterns that are a proof by themselves. If none fits, the text lists the
//! operations with their intervals and states that no order of them is legal.

mod bank;
mod containers;
mod counter;
mod etcd;
mod kv;
mod lock;
mod log;
mod multi_register;
mod mutex;
mod own;
mod priority_queue;
mod queue;
mod register;
mod set;
mod stack;
mod timestamps;
mod unique_ids;

use std::collections::BTreeSet;
use std::fmt::Display;

use wrack_guarantees::sequential::Specification;
use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, Conflict, Operation, Outcome, Value};

use super::call::Answer;
use super::counterexample::counterexample;
use super::decide;
use super::shrink::{self, Small};
use crate::Names;
use crate::explanation::Wording;
use crate::phrase::call;
use crate::support::anomaly::{conflict_among, named_key};
use crate::support::applied::AppliedOrder;
use crate::support::words::{Moments, of, span};

const OPERATIONS_MAX: usize = 20;

/// Patterns compare every two or three operations, so they are tried only up to this many.
const COMPARED_MAX: usize = 200;

/// The anomaly of `small`, a part of the key's operations that has no legal order.
pub(super) fn explain(
    names: Names<'_>,
    whole: &[&Operation],
    Small { specification, since, operations: small }: &Small<'_>,
    applied: &AppliedOrder,
) -> (Anomaly, Conflict) {
    let explainer =
        Explainer { names, initial: specification.initial, since: *since, whole, small, applied };
    let told = match specification.model {
        model if specification.own.iter().any(|own| own.info.name == model) => {
            explainer.own(*specification)
        }
        "bank" => explainer.bank(),
        "counter" => explainer.counter(),
        "etcd" => explainer.etcd(),
        "lock" => explainer.lock(),
        "mutex" => explainer.mutex(),
        _ if small.len() > COMPARED_MAX => None,
        "g-set" | "set" => explainer.set(),
        "kv" => explainer.kv(),
        "list" => explainer.entries(false),
        "log" => explainer.entries(true),
        "multi-register" => explainer.multi_register(),
        "priority-queue" => explainer.priority_queue(),
        "queue" => explainer.queue(),
        "register" | "cas-register" => explainer.register(),
        "stack" => explainer.stack(),
        "timestamps" => explainer.timestamps(),
        "unique-ids" => explainer.unique_ids(),
        "unordered-queue" => explainer.container(),
        _ => None,
    };
    let Explanation { text, operations, conflict, at_ns } =
        told.unwrap_or_else(|| explainer.list(*specification));
    let at = operations.iter().filter(|operation| operation.is_ok());

    let anomaly = Anomaly {
        at_ns: at_ns.or(at.map(|operation| operation.complete.ns).max()),
        key: named_key(&whole[0].key),
        operations: ids(&operations),
        counterexample: counterexample(names, *specification, small, whole),
        ..text.into()
    };
    (anomaly, conflict)
}

/// The conflict of operations that have no legal order once this one has completed.
fn conflict_at(illegal: &Operation, all: &[&Operation]) -> Conflict {
    let is_last = all.iter().all(|one| !one.is_ok() || one.complete <= illegal.complete);
    if is_last { conflict_among(all) } else { Conflict::alone(illegal).mutual() }
}

fn ids(operations: &[&Operation]) -> Vec<u64> {
    let sorted: BTreeSet<(u64, u64)> =
        operations.iter().map(|operation| (operation.invoke.index, operation.id)).collect();
    sorted.into_iter().take(OPERATIONS_MAX).map(|(_, id)| id).collect()
}

/// A headline with its proof, and the operations that they mention.
struct Explanation<'a> {
    text: Wording,
    operations: Vec<&'a Operation>,
    conflict: Conflict,
    /// The time of the wrong result, if other operations of the proof can end later.
    at_ns: Option<u64>,
}

fn explanation<'a>(
    text: Wording,
    conflict: Conflict,
    operations: impl IntoIterator<Item = &'a Operation>,
) -> Option<Explanation<'a>> {
    let operations = operations.into_iter().collect();
    Some(Explanation { text, operations, conflict, at_ns: None })
}

struct Explainer<'a> {
    names: Names<'a>,
    initial: &'a Value,
    /// The read that returned this value, if the history did not start with it.
    since: Option<&'a Operation>,
    /// All operations of the key.
    whole: &'a [&'a Operation],
    /// The operations that contradict each other.
    small: &'a [Operation],
    applied: &'a AppliedOrder,
}

impl<'a> Explainer<'a> {
    /// The operation as the history has it; shrinking may have removed parts of it.
    fn full(&self, operation: &Operation) -> &'a Operation {
        let before = |other: &&Operation| other.invoke.index < operation.invoke.index;
        self.whole[self.whole.partition_point(before)]
    }

    fn the_read(&self, read: &Operation) -> String {
        let full = self.full(read);
        format!("{}'s read{}", self.names.client(full), of(full))
    }

    fn noun(&self, operation: &Operation) -> String {
        call(self.full(operation))
    }

    fn sentence(&self, operation: &Operation) -> String {
        self.names.sentence(self.full(operation))
    }

    /// `write(1) had already completed`.
    fn completed(&self, change: &Operation) -> String {
        format!("{} had already completed", self.noun(change))
    }

    /// The same, and that the second operation began only then.
    fn completed_before(&self, first: &Operation, second: &Operation) -> String {
        format!("{} had completed before {} began", self.noun(first), self.noun(second))
    }

    /// Why a change cannot explain the operation that the text has just named.
    fn failed_or_late(&self, change: &Operation) -> String {
        let earlier = self.small.iter().filter(|one| one.precedes(change));
        let times = earlier.map(|one| one.complete.ns).max().into_iter().chain([change.invoke.ns]);
        let (what, at) = (self.noun(change), Moments::apart(times.collect()).at(change.invoke.ns));
        match change.outcome {
            Outcome::Fail => format!("{what} had failed"),
            _ => format!("{what} did not begin until later, at {at}"),
        }
    }

    /// A read lacks something that a completed change had added.
    fn missed(&self, read: &Operation, what: impl Display, change: &Operation) -> Wording {
        Wording::new(
            "Stale read",
            format!(
                "{} did not find {what}, although {}",
                self.the_read(read),
                self.completed(change)
            ),
        )
    }

    /// A read lacks something that an earlier one had found.
    fn lost(&self, read: &Operation, what: impl Display, earlier: &Operation) -> Wording {
        Wording::new(
            "Stale read",
            format!(
                "{} did not find {what}, although {} had already seen it",
                self.the_read(read),
                self.names.client(earlier)
            ),
        )
    }

    fn ok_reads(&self) -> impl Iterator<Item = &'a Operation> + use<'a> {
        self.small.iter().filter(|one| one.is_ok() && one.function == "read")
    }

    fn pairs(&self) -> impl Iterator<Item = (&'a Operation, &'a Operation)> {
        let small = self.small;
        let pair = move |a: &'a Operation| small.iter().map(move |b| (a, b));
        small.iter().flat_map(pair).filter(|(a, b)| a.id != b.id)
    }

    fn list(&self, specification: Specification<'_>) -> Explanation<'a> {
        self.list_with(self.small.iter(), self.first_illegal(specification))
    }

    /// The first operation after whose completion no order is left.
    fn first_illegal(&self, specification: Specification<'_>) -> Option<&'a Operation> {
        let all = Vec::from_iter(self.small);
        let mut answered = Vec::from_iter(
            self.small.iter().filter(|one| one.is_ok() && all.len() <= COMPARED_MAX),
        );
        answered.order_by(|one| one.complete);
        let is_illegal = |one: &&Operation| {
            let prefix = shrink::prefix(&all, one.complete.index);
            let decided = decide(specification, &Vec::from_iter(&prefix), shrink::STATES_MAX.0);
            matches!(decided, Ok((Answer::Contradiction(_), _)))
        };
        let first = answered.get(answered.partition_point(|one| !is_illegal(one)))?;
        Some(self.full(first))
    }

    fn list_of(&self, operations: impl Iterator<Item = &'a Operation>) -> Explanation<'a> {
        self.list_with(operations, None)
    }

    /// Lists the operations. Unless the illegal one is known, it names the one that completed last.
    fn list_with(
        &self,
        operations: impl Iterator<Item = &'a Operation>,
        illegal: Option<&'a Operation>,
    ) -> Explanation<'a> {
        let full: Vec<&Operation> = operations.map(|small| self.full(small)).collect();
        let answered = || full.iter().copied().filter(|one| one.is_ok());
        let last = illegal.or_else(|| answered().max_by_key(|one| one.complete));

        // The contradiction is at the end of a long list.
        let mut shown = full.clone();
        shown.order_by(|one| (Some(one.id) == last.map(|last| last.id), one.invoke));
        shown.drain(..full.len().saturating_sub(OPERATIONS_MAX));
        shown.order_by(|one| one.invoke);
        let line = |operation: &&Operation| {
            format!("{} {}", self.names.sentence(operation), span(operation))
        };
        let lines: Vec<String> = shown.iter().map(line).collect();
        let more = match full.len().saturating_sub(OPERATIONS_MAX) {
            0 => String::new(),
            more => format!("; and {more} earlier ones"),
        };
        let these = match full.len() {
            1 => "this operation".to_owned(),
            operations => format!("these {operations} operations"),
        };
        let text = match last {
            Some(last) => Wording::new(
                "Not linearizable",
                format!(
                    "{}, which no order of the operations can explain",
                    self.names.sentence(last)
                ),
            ),
            None => Wording::new(
                "Not linearizable",
                "no order of the operations explains their results",
            ),
        };
        Explanation {
            text: text
                .with_proof(format!("no order of {these} is legal: {}{more}", lines.join("; "))),
            conflict: last.map_or_else(|| conflict_among(&full), |last| conflict_at(last, &full)),
            operations: shown,
            at_ns: illegal.map(|one| one.complete.ns),
        }
    }
}
