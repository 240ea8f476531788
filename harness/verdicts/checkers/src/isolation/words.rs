//! Describes transactions and the steps of cycles.

use wrack_history::{Operation, Outcome, Value};

use super::finding::Step;
use super::graph::{Kind, NONE};
use super::transactions::{Overwriter, Style, Transactions};
use crate::Names;
use crate::explanation::Wording;
pub use crate::phrase::key_name as key;
use crate::phrase::{self, binding, ending};
use crate::support::words::{ELEMENTS_MAX, Moments};

/// A value of a key, `x = 5`, or an element of its list, `5 in x`.
pub fn version(style: Style, of: &Value, value: &Value) -> String {
    match (style, value.as_list()) {
        (Style::ListAppend, None) => format!("{value}{}", phrase::place("in", &key(of))),
        _ => binding(&key(of), &value.to_string()),
    }
}

/// The name of a transaction: `T17`.
pub fn name(operation: &Operation) -> String {
    format!("T{}", operation.id)
}

/// Describes an anomaly that one transaction shows: `G1a: T3 of process 1 read x = 5, which …`.
pub fn observed(names: Names<'_>, operation: &Operation, kind: &str, words: &str) -> Wording {
    let statement = format!("{}'s {} {words}", names.client(operation), name(operation));
    Wording::new(super::anomalies::title(kind), statement)
}

/// A transaction with its micro-operations, and its times if they are known: `T3, process 1: read x
/// = nil, append 2 to y`.
pub fn whole(names: Names<'_>, operation: &Operation, moments: Option<Moments>) -> String {
    let mut done = phrase::steps(operation, ELEMENTS_MAX);
    if done.is_empty() {
        return name(operation);
    }
    let more = done.len().saturating_sub(MICROS_MAX);
    done.truncate(MICROS_MAX);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    let when = match (moments, operation.is_ok()) {
        (None, _) => String::new(),
        (Some(moments), true) => {
            let (from, to) = (moments.at(operation.invoke.ns), moments.at(operation.complete.ns));
            format!(", {from} to {to}")
        }
        (Some(moments), false) => {
            let end = if operation.outcome == Outcome::Fail { "failed" } else { "outcome unknown" };
            format!(", invoked at {}, {end}", moments.at(operation.invoke.ns))
        }
    };
    format!("{}, {}{when}: {}{more}", name(operation), names.client(operation), done.join(", "))
}

/// Largest number of micro-operations in a description.
const MICROS_MAX: usize = 12;

/// Sets the key of each step.
pub(crate) fn with_keys(history: &Transactions<'_>, steps: &mut [Step]) {
    for step in steps.iter_mut().filter(|step| step.key.is_none()) {
        step.key = match step.kind {
            Kind::WriteRead => read_from(history, step).map(|(key, _)| key),
            Kind::ReadWrite => overwritten(history, step).map(|(key, ..)| key),
            Kind::WriteWrite | Kind::Forced => written_by_both(history, step).map(|(key, ..)| key),
            Kind::Session | Kind::RealTime | Kind::Inner => None,
        };
    }
}

/// The key and version that the second transaction read from the first.
fn read_from(history: &Transactions<'_>, step: &Step) -> Option<(u32, u32)> {
    let reads = history.reads.row(step.to).iter();
    let mut from =
        reads.filter(|read| read.version != NONE && history.writer(read.version) == step.from);
    from.next().map(|read| (read.key, read.version))
}

/// The key that the first transaction read and the second one overwrote, with both versions.
fn overwritten(history: &Transactions<'_>, step: &Step) -> Option<(u32, u32, u32)> {
    let mut later = None;
    for read in history.reads.row(step.from) {
        let wanted = step.key.is_none_or(|key| key == read.key);
        let Some(written) = history.written(step.to, read.key).filter(|_| wanted) else {
            continue;
        };
        let first = match history.overwriter(read.key, read.version) {
            Overwriter::Known(writer) => writer == step.to,
            Overwriter::Loose => true,
            Overwriter::Unknown => false,
        };
        if first {
            return Some((read.key, read.version, written));
        }
        if written != read.version {
            later = later.or(Some((read.key, read.version, written)));
        }
    }
    later
}

/// A key that both transactions wrote, with both versions. A key with a known order is preferred.
fn written_by_both(history: &Transactions<'_>, step: &Step) -> Option<(u32, u32, u32)> {
    let both = history.writes.row(step.from).iter().filter_map(|write| {
        let wanted = step.key.is_none_or(|key| key == write.key);
        let later = history.written(step.to, write.key).filter(|_| wanted)?;
        Some((write.key, write.version, later))
    });
    let both: Vec<_> = both.collect();
    let known = both.iter().find(|(_, one, other)| history.is_older(*one, *other));
    known.or(both.first()).copied()
}

/// The reason why the first transaction of a step must precede the second, as a clause.
pub fn reason(history: &Transactions<'_>, step: &Step) -> String {
    let (from, to) = (history.operation(step.from), history.operation(step.to));
    let (one, other) = (name(from), name(to));
    match step.kind {
        Kind::WriteRead => match read_from(history, step) {
            Some((key, version)) => format!(
                "{other} read {}, which {one} {}",
                reading(history, key, version),
                wrote(history)
            ),
            None => format!("{other} read a value that {one} {}", wrote(history)),
        },
        Kind::ReadWrite => match overwritten(history, step) {
            Some((key, version, written)) => format!(
                "{one} read {} before {other} {} {}",
                reading(history, key, version),
                wrote(history),
                history.versions[written as usize].value
            ),
            None => format!("{other} overwrote a version that {one} had read"),
        },
        Kind::WriteWrite | Kind::Forced => forced(history, step, &one, &other),
        Kind::Session => format!("{} ran {one} before {other}", history.names.client(to)),
        Kind::RealTime => {
            let moments = Moments::of([from, to]);
            format!(
                "{one} had completed at {} before {other} was invoked at {}",
                moments.at(from.complete.ns),
                moments.at(to.invoke.ns)
            )
        }
        Kind::Inner => format!("{one} precedes {other}"),
    }
}

fn forced(history: &Transactions<'_>, step: &Step, one: &str, other: &str) -> String {
    let Some((key, earlier, later)) = written_by_both(history, step) else {
        return format!("{other} overwrote a value that {one} {}", wrote(history));
    };
    let value = |version: u32| history.versions[version as usize].value;
    let of = history.keys[key as usize];
    let named = |value| version(history.style, of, value);
    let (earlier, later) = (value(earlier), value(later));
    match (step.kind, step.reader) {
        (Kind::WriteWrite, _) => {
            let of = phrase::key(&self::key(of));
            format!("{other} {} {later} to {of} after {one}'s {earlier}", wrote(history))
        }
        (_, Some(reader)) => {
            let reader = name(history.operation(reader));
            format!(
                "{reader} had observed {one} and still read {} from {other}, so {one}'s {earlier} \
                 is older",
                named(later)
            )
        }
        (_, None) => format!(
            "{one}'s {} is older than {other}'s {later}, because the opposite order would also \
             close a cycle",
            named(earlier)
        ),
    }
}

fn wrote(history: &Transactions<'_>) -> &'static str {
    match history.style {
        Style::ListAppend => "appended",
        Style::Register => "wrote",
    }
}

/// What a read of this version returned: `x = 5`.
fn reading(history: &Transactions<'_>, key: u32, version: u32) -> String {
    let name = self::key(history.keys[key as usize]);
    let value = match (history.style, version) {
        (Style::Register, NONE) => return format!("the initial value of {}", phrase::key(&name)),
        (Style::ListAppend, NONE) => "[]".to_owned(),
        (Style::Register, version) => history.versions[version as usize].value.to_string(),
        (Style::ListAppend, version) => {
            let place = history.versions[version as usize].place as usize;
            let chain = &history.chains[key as usize];
            let list = chain.iter().take(place.saturating_add(1));
            let list = list.map(|version| history.versions[*version as usize].value.clone());
            // The last element is the version.
            ending(&Value::list(list), 4)
        }
    };
    binding(&name, &value)
}
