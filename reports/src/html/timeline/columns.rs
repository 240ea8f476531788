//! The operations of a run as compressed columns for the script of a page.
//!
//! Shape before compression (raw deflate) and base64: one line of JSON with the texts of the operations, then
//! the columns. Each column is a sequence of variable-length integers with 7 bits a byte, lowest first.
//!
//! | column | value |
//! |---|---|
//! | invoke | microseconds since the previous operation's invocation, in zigzag encoding |
//! | id | the difference to the previous operation's id, in zigzag encoding |
//! | took | microseconds plus 1; 0 if the operation never completed |
//! | process, client | numbers |
//! | outcome | 0 ok, 1 fail, 2 info |

use std::collections::BTreeSet;

use serde::Serialize;
use wrack_history::sort::OrderBy;
use wrack_history::{Moment, Operation, Run};

use crate::html::packing::pack;
use crate::varint::push;
use crate::{bars, summary, text};

pub(super) const OPERATIONS_MAX: usize = 200_000;
const VALUE_CHARS_MAX: usize = 80;
const COLUMNS: [&str; 6] = ["invoke", "id", "took", "process", "client", "outcome"];
const US: u64 = 1_000;

#[derive(Serialize)]
struct Head<'a> {
    labels: Vec<String>,
    details: Vec<String>,
    /// The time of each violation, with the id of its operation.
    violations: Vec<(u64, Option<u64>)>,
    columns: &'a [&'a str],
}

/// The packed columns as base64 text.
pub(super) fn packed(run: &Run) -> String {
    let marks = wrack_plain_text::extent::all(run).into_iter().flat_map(|extent| extent.marks);
    let violations = marks.map(|mark| (mark.ns, mark.operation)).collect();
    let mut head = Head { labels: Vec::new(), details: Vec::new(), violations, columns: &COLUMNS };
    let mut columns = COLUMNS.map(|_| Vec::new());
    let (mut invoke_before, mut id_before) = (0, 0);
    for operation in nearest(run) {
        let invoke = (operation.invoke.ns / US) as i64;
        let row = [
            zigzag(invoke - invoke_before),
            zigzag(operation.id.wrapping_sub(id_before).cast_signed()),
            took(operation),
            u64::from(operation.process),
            u64::from(operation.client(run.clients)),
            operation.outcome as u64,
        ];
        (invoke_before, id_before) = (invoke, operation.id);
        for (column, number) in columns.iter_mut().zip(row) {
            push(column, number);
        }
        let label = crate::text::operation(operation, true);
        head.details.push(details(operation, &label));
        head.labels.push(label);
    }
    pack(&head, &columns)
}

/// Of too many operations, those of the first anomaly and those nearest to it, or else to the first fault.
fn nearest(run: &Run) -> Vec<&Operation> {
    let mut all = Vec::from_iter(&run.history.operations);
    if all.len() > OPERATIONS_MAX {
        let first = summary::first_anomaly(run);
        let named = first.into_iter().flat_map(|first| bars::operations(run, first));
        let named = BTreeSet::from_iter(named.map(|one| one.id));
        let at_ns = first.and_then(|first| first.at_ns).or(run.first_fault_ns()).unwrap_or(0);
        all.select_nth_unstable_by_key(OPERATIONS_MAX, |one| {
            (!named.contains(&one.id), one.invoke.ns.abs_diff(at_ns), one.invoke.index)
        });
        all.truncate(OPERATIONS_MAX);
        all.order_by(|one| one.invoke.index);
    }
    all
}

/// A line for the error, and for each value if the label is clipped.
fn details(operation: &Operation, label: &str) -> String {
    let mut lines = Vec::from_iter(operation.error().map(|error| format!("error: {error}")));
    if label.contains('…') {
        let Operation { key, argument, result, .. } = operation;
        lines.extend((!key.is_empty()).then(|| format!("key: {key}")));
        lines.extend((!argument.is_nil()).then(|| format!("argument: {argument}")));
        lines.extend((!result.is_nil()).then(|| format!("result: {result}")));
    }
    Vec::from_iter(lines.iter().map(|line| text::clip(line, VALUE_CHARS_MAX))).join("\n")
}

fn took(operation: &Operation) -> u64 {
    match operation.complete {
        Moment::NEVER => 0,
        complete => complete.ns.saturating_sub(operation.invoke.ns) / US + 1,
    }
}

fn zigzag(number: i64) -> u64 {
    ((number << 1) ^ (number >> 63)).cast_unsigned()
}

#[cfg(test)]
mod tests {
    use super::{push, zigzag};

    #[test]
    fn numbers_are_written_seven_bits_a_byte() {
        let bytes = |number| {
            let mut column = Vec::new();
            push(&mut column, number);
            column
        };
        assert_eq!(bytes(0), [0]);
        assert_eq!(bytes(127), [127]);
        assert_eq!(bytes(300), [0xac, 0x02]);
        assert_eq!([0, -1, 1, -2].map(zigzag), [0, 1, 2, 3]);
    }
}
