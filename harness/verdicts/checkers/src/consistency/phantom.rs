//! PHANTOM: reads return only values that were written.
//!
//! Valid: the read returns the value of a write with unknown outcome, which may have taken effect.
//! ```text
//! p1  |- write 1 ?
//! p2                |- read 1 -|
//! ```
//! Invalid, because the read returns a value that was written only later:
//! ```text
//! p1                             |- write 1 -|
//! p2                |- read 1 -|
//! ```
//! The initial value may always be read, and a refused cas writes nothing.

use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};
use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::{Anomaly, Conflict, Judgement, Operation, Outcome, Settings, Value, duration};

use crate::explanation::Wording;
use crate::phrase::call;
use crate::support::anomaly::anomaly_of;
use crate::support::changes::Kind;
use crate::support::register::{found, is_refused, left};
use crate::support::shapes::doubt_misfits;
use crate::support::tally::KeepFirst;
use crate::support::words::{done_at, reading, within};
use crate::{Evidence, Guarantee, Judge, Names, doubted};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "PHANTOM",
        name: "no reads of unwritten values",
        doc: "No read returns a value that was never written, that was written only after the read \
              had completed, or that comes from an operation that the client knows to have \
              failed.\n\n\
              An operation with unknown outcome may have taken effect, so its value may be read. \
              In a set, each element is judged by itself. A read of a running system that succeeds \
              and returns malformed data is a violation in every workload.\n\n\
              Typical causes of a violation: a dirty read of a transaction that is rolled back; a \
              `fail` response sent after the effect; a corrupt record; a value computed from a \
              stale one.",
        parameters: &[],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    if !evidence.is_set() && !matches!(evidence.model, "register" | "cas-register") {
        let why = format!("reads of the model {} do not return written values", evidence.model);
        return doubted(judgement, why);
    }
    let has_parts = Kind::of(evidence).is_some();
    doubt_misfits(&mut judgement, evidence);
    for operations in evidence.by_key().values() {
        let sources = Sources::new(operations, elements(has_parts, evidence.initial));
        let reads = operations.iter().filter(|operation| found_by(has_parts, operation).is_some());
        let mut reads: Vec<&Operation> = reads.copied().collect();
        reads.sort_unstable_by_key(|read| read.complete.index);
        judgement.examine("keys", 1);
        judgement.examine("reads", reads.iter().filter(|one| one.function != "cas").count() as u64);
        let mut explained: &[Value] = &[];
        for read in reads {
            let values = found_by(has_parts, read).unwrap_or_default();
            // An element that is explained for one read is explained for every read that completes
            // later. Reads of a set mostly return the elements in the same order, so only new
            // elements need a lookup.
            let known = explained.iter().zip(values).take_while(|(old, new)| old == new).count();
            let phantom = values[known..].iter().find(|value| !sources.explain(value, read));
            explained = if phantom.is_none() { values } else { &[] };
            let Some(value) = phantom else {
                continue;
            };
            let conflict = Conflict::new(read, sources.best.get(value).copied());
            judgement.keep_first(sources.anomaly(evidence.names(), value, read), conflict);
        }
    }
    judgement
}

/// The parts of a state: the elements of a set, concurrent values, or the value itself.
fn elements(has_parts: bool, state: &Value) -> &[Value] {
    match state {
        Value::Nil if has_parts => &[],
        Value::List(elements) if has_parts => elements,
        value => std::slice::from_ref(value),
    }
}

/// The values that an operation found; `None` if it is no ok read or successful cas.
fn found_by(has_parts: bool, operation: &Operation) -> Option<&[Value]> {
    match operation.function.as_str() {
        "contains" if operation.result == Value::Bool(true) => {
            Some(std::slice::from_ref(&operation.argument))
        }
        "contains" => operation.is_ok().then_some(&[]),
        _ => found(operation).map(|state| elements(has_parts, state)),
    }
}

/// The value or element that a read can return after the operation takes effect.
fn source(operation: &Operation) -> Option<&Value> {
    match operation.function.as_str() {
        "add" | "append" => Some(&operation.argument),
        "cas" => operation.argument.as_pair().map(|(_, new)| new),
        _ => left(operation),
    }
}

/// For each value, the operation that explains it best: the first invoked one of those that may
/// have taken effect, or else one that did not.
struct Sources<'a> {
    best: FxHashMap<&'a Value, &'a Operation>,
    initial: FxHashSet<&'a Value>,
}

impl<'a> Sources<'a> {
    fn new(operations: &[&'a Operation], initial: &'a [Value]) -> Self {
        let mut best = FxHashMap::with_capacity_and_hasher(operations.len(), FxBuildHasher);
        for operation in operations.iter().copied() {
            let Some(value) = source(operation) else {
                continue;
            };
            let known: &mut &Operation = best.entry(value).or_insert(operation);
            if rank(operation) < rank(known) {
                *known = operation;
            }
        }
        Self { best, initial: initial.iter().collect() }
    }

    fn explain(&self, value: &Value, read: &Operation) -> bool {
        let explains = |source: &&Operation| !is_void(source) && !read.precedes(source);
        self.initial.contains(value) || self.best.get(value).is_some_and(explains)
    }

    fn anomaly(&self, names: Names<'_>, value: &Value, read: &Operation) -> Anomaly {
        let source = self.best.get(value).copied();
        let why = match source {
            None => "no client wrote it".to_owned(),
            Some(source) if is_refused(source) => format!("{} was refused", call(source)),
            Some(source) if is_void(source) => format!("{} had failed", call(source)),
            Some(source) => format!(
                "{} did not begin until {}",
                call(source),
                duration::seconds(source.invoke.ns)
            ),
        };
        let operations = [Some(read), source].into_iter().flatten();
        let mut operations: Vec<u64> = operations.map(|operation| operation.id).collect();
        operations.sort_unstable();
        let found = match *value == read.result {
            true => reading(read),
            false => format!("{value}{}", within(read)),
        };
        let client = names.client(read);
        let at = done_at(read);
        let explanation =
            Wording::new("Unwritten value", format!("{client} read {found} at {at}, but {why}"));
        Anomaly { operations, ..anomaly_of(read, explanation) }
    }
}

/// Whether the operation is known to have written nothing.
fn is_void(operation: &Operation) -> bool {
    operation.outcome == Outcome::Fail || is_refused(operation)
}

fn rank(operation: &Operation) -> (bool, u64) {
    (is_void(operation), operation.invoke.index)
}

#[cfg(test)]
mod tests {
    use wrack_history::Value;

    use super::GUARANTEE;

    #[test]
    fn earlier_writes_and_writes_with_unknown_outcome_may_be_read() {
        let history = "p1 write k 1 10..?
                       p1 write k 2 11..12 fail
                       p3 write k 2 13..50
                       p2 read  k - 20..30 1
                       p2 read  k - 31..32 2
                       p2 read  k - 33..34";
        GUARANTEE.on("register", history).accepts();
    }

    #[test]
    fn a_value_that_was_never_written_or_later_or_without_success_is_a_phantom() {
        let rejected = |history: &str, why: &str| {
            let explanation =
                format!("Unwritten value: process 2 read k = 1 at 0.030 s, but {why}");
            GUARANTEE.on("cas-register", history).rejects(&explanation);
        };
        rejected("p2 read k - 20..30 1", "no client wrote it");
        rejected(
            "p2 read  k - 20..30 1
             p1 write k 1 31..40",
            "write(1) did not begin until 0.031 s",
        );
        rejected(
            "p1 write k 1 10..19 fail
             p2 read  k - 20..30 1",
            "write(1) had failed",
        );
        rejected(
            "p1 cas  k [7,1] 10..19 false
             p2 read k - 20..30 1",
            "cas(7, 1) was refused",
        );
    }

    #[test]
    fn the_initial_value_is_no_phantom() {
        let read = "p2 read k - 20..30 7";
        GUARANTEE.on("register", read).initial(7.into()).accepts();
        GUARANTEE
            .on("register", "p2 read k - 20..30")
            .initial(7.into())
            .rejects("Unwritten value: process 2 read k = nil at 0.030 s, but no client wrote it");
        let initial = Value::list([7.into()]);
        GUARANTEE.on("set", "p2 read k - 20..30 [7]").initial(initial).accepts();
        GUARANTEE.on("set", "p2 read k - 20..30").accepts();
    }

    #[test]
    fn each_element_of_a_set_is_judged() {
        let history = "p1 add  k 1 10..?
                       p2 read k - 20..30 [1,7]";
        GUARANTEE
            .on("set", history)
            .rejects("Unwritten value: process 2 read 7 in k at 0.030 s, but no client wrote it");
    }
}
