//! Texts for operations and moments, shared by all explanations of anomalies.

use std::collections::BTreeSet;
use std::fmt::Display;

use wrack_history::duration::{SECOND, seconds};
pub(crate) use wrack_history::value::short;
use wrack_history::{History, NodeIndex, Operation, Outcome, SmolStr, Value};

use crate::Names;
use crate::phrase::{self, binding, is_read, place};

impl Names<'_> {
    /// The operation as a noun, for a text that has named its key: `write(7) by process 2`.
    pub(crate) fn noun(self, operation: &Operation) -> String {
        self.noun_under(operation, "")
    }

    /// The same with its key: `write(7) on k1 by process 2`, `read of k1 = 4 by process 2`.
    pub(crate) fn keyed(self, operation: &Operation) -> String {
        self.noun_under(operation, &operation.key)
    }

    fn noun_under(self, operation: &Operation, key: &str) -> String {
        let call = phrase::call(operation);
        let result = short(&operation.result);
        let what = match operation.argument.is_nil() && !operation.result.is_nil() {
            _ if is_read(operation) && operation.is_ok() => {
                format!("{call} of {}", binding(key, &result))
            }
            true => format!("{call} of {result}{}", place("on", key)),
            false if key.is_empty() => call,
            false => phrase::request(operation),
        };
        format!("{what} by {}", self.client(operation))
    }

    /// The operation as a clause, without a time: `process 3 read k1 = 4`.
    pub(crate) fn sentence(self, operation: &Operation) -> String {
        let Operation { key, argument, result, .. } = operation;
        let client = self.client(operation);
        match (operation.function.as_str(), result) {
            _ if !operation.is_ok() => self.with_outcome(operation),
            _ if is_read(operation) => format!("{client} read {}", reading(operation)),
            ("write", Value::Nil) => {
                format!("{client} wrote {}", binding(key, &short(argument)))
            }
            ("contains", Value::Bool(is_there)) => {
                let found = if *is_there { "found" } else { "did not find" };
                format!("{client} {found} {}{}", short(argument), within(operation))
            }
            _ => self.with_outcome(operation),
        }
    }

    /// `process 3's cas(1, 2) on k1 succeeded`.
    fn with_outcome(self, operation: &Operation) -> String {
        let mut what = phrase::request(operation);
        let is_transaction = phrase::is_transaction(operation);
        if is_transaction {
            what += &format!(" ({})", list(&phrase::steps(operation, ELEMENTS_MAX)));
        }
        let outcome = match (operation.outcome, &operation.result) {
            (Outcome::Fail, _) => "failed".to_owned(),
            (Outcome::Info, _) => "had an unknown outcome".to_owned(),
            _ if is_transaction => "committed".to_owned(),
            _ if phrase::finds_nothing(operation) => "returned nothing".to_owned(),
            (_, result) if phrase::tells_membership(operation) => format!("returned {result}"),
            (_, Value::Nil | Value::Bool(true)) => "succeeded".to_owned(),
            (_, Value::Bool(false)) => "was refused".to_owned(),
            (_, result) => format!("returned {}", short(result)),
        };
        format!("{}'s {what} {outcome}", self.client(operation))
    }

    /// The operation as a clause, with its completion time if it has one.
    pub(crate) fn told(self, operation: &Operation) -> String {
        match operation.complete.ns {
            u64::MAX => self.sentence(operation),
            _ => format!("{} at {}", self.sentence(operation), done_at(operation)),
        }
    }
}

/// The number of elements that are shown of a list that a transaction has read.
pub(crate) const ELEMENTS_MAX: usize = 8;

/// The kind of anomaly in which this operation acted on an outdated value.
pub(crate) fn stale_kind(operation: &Operation) -> &'static str {
    if operation.function == "cas" { "Stale compare-and-set" } else { "Stale read" }
}

/// What a read returned: `k1 = 4`.
pub(crate) fn reading(read: &Operation) -> String {
    binding(&read.key, &short(&read.result))
}

/// ` of k1`; empty if there is only one object.
pub(crate) fn of(operation: &Operation) -> String {
    place("of", &operation.key)
}

/// ` on k1`; empty if there is only one object.
pub(crate) fn on(operation: &Operation) -> String {
    place("on", &operation.key)
}

/// ` in k1`, for an element of a set or a queue; empty if there is only one object.
pub(crate) fn within(operation: &Operation) -> String {
    place("in", &operation.key)
}

/// The time at which the client received the outcome: `12.031 s`. It has enough digits to differ from
/// the invocation, and so from the end of each operation that precedes this one.
pub(crate) fn done_at(operation: &Operation) -> String {
    Moments::of([operation]).at(operation.complete.ns)
}

/// The interval in which the operation was open: `(12.020 s to 12.031 s)`.
pub(crate) fn span(operation: &Operation) -> String {
    Moments::of([operation]).span(operation)
}

/// Formats points in time with as many digits as are necessary to tell them apart.
#[derive(Clone, Copy)]
pub(crate) struct Moments {
    /// The number of decimal places; 0 selects the default.
    digits: usize,
}

impl Moments {
    /// Selects the digits for the invocations and completions of these operations.
    pub fn of<'a>(operations: impl IntoIterator<Item = &'a Operation>) -> Self {
        let both = |one: &Operation| [one.invoke.ns, one.complete.ns];
        Self::apart(operations.into_iter().flat_map(both).collect())
    }

    /// Selects the digits for these times.
    pub fn apart(all: BTreeSet<u64>) -> Self {
        let differ = |moments: &Self| {
            let told: BTreeSet<String> = all.iter().map(|ns| moments.at(*ns)).collect();
            told.len() == all.len()
        };
        let choices = [0, 6].map(|digits| Self { digits });
        choices.into_iter().find(differ).unwrap_or(Self { digits: 9 })
    }

    /// `0.000001010 s`.
    pub fn at(self, ns: u64) -> String {
        let (whole, rest) = (ns / SECOND, ns % SECOND);
        match self.digits {
            0 => seconds(ns),
            digits => format!("{whole}.{} s", &format!("{rest:09}")[..digits]),
        }
    }

    /// [`span`] with this number of digits.
    pub fn span(self, operation: &Operation) -> String {
        let begin = self.at(operation.invoke.ns);
        match operation.complete.ns {
            u64::MAX => format!("(invoked at {begin})"),
            end => format!("({begin} to {})", self.at(end)),
        }
    }
}

/// A list in a sentence: `a, b and c`. Long lists are cut after six elements.
pub(crate) fn list<T: Display>(items: &[T]) -> String {
    list_up_to(items, 6)
}

/// A list for a headline, which is cut after three elements.
pub(crate) fn brief_list<T: Display>(items: &[T]) -> String {
    list_up_to(items, 3)
}

fn list_up_to<T: Display>(items: &[T], shown_max: usize) -> String {
    let more = items.len().saturating_sub(shown_max);
    let mut shown: Vec<String> = items.iter().take(shown_max).map(T::to_string).collect();
    if more > 0 {
        shown.push(format!("{more} more"));
    }
    match shown.split_last() {
        Some((last, [])) => last.clone(),
        Some((last, rest)) => format!("{} and {last}", rest.join(", ")),
        None => "none".to_owned(),
    }
}

/// The name of a node, or its index if it has no name.
pub(crate) fn node(nodes: &[SmolStr], index: NodeIndex) -> String {
    match nodes.get(usize::from(index)) {
        Some(name) => name.to_string(),
        None => format!("node {index}"),
    }
}

/// How often something happened: `twice`, `3 times`.
pub(crate) fn times(count: usize) -> String {
    match count {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        _ => format!("{count} times"),
    }
}

/// The request of the operation that a fact names: `add(129)`. Its id, if no client invoked it.
pub(crate) fn request_of(history: &History, id: u64) -> String {
    history.operation(id).map_or_else(|| format!("operation {id}"), phrase::call)
}

/// A count with its noun: `1 write`, `3 writes`.
pub(crate) fn count(count: usize, noun: &str) -> String {
    let plural = if count == 1 { "" } else { "s" };
    format!("{count} {noun}{plural}")
}

#[cfg(test)]
mod tests {
    use super::{Moments, list, short};
    use wrack_history::Value;

    #[test]
    fn moments_that_are_close_have_more_digits() {
        let told = |from: u64, to: u64| {
            let mut history = crate::support::story::history("p1 read k - 1..2");
            let operation = &mut history.operations[0];
            (operation.invoke.ns, operation.complete.ns) = (from, to);
            Moments::of(&history.operations).span(&history.operations[0])
        };
        assert_eq!(told(1_000_000_000, 2_000_000_000), "(1.000 s to 2.000 s)");
        assert_eq!(told(1_000_001_000, 1_000_002_000), "(1.000001 s to 1.000002 s)");
        assert_eq!(told(1_010, 1_020), "(0.000001010 s to 0.000001020 s)");
    }

    #[test]
    fn long_lists_are_shortened() {
        assert_eq!(list(&["a"]), "a");
        assert_eq!(list(&["a", "b", "c"]), "a, b and c");
        assert_eq!(list(&[1, 2, 3, 4, 5, 6, 7, 8]), "1, 2, 3, 4, 5, 6 and 2 more");
        let long = Value::list((0..10).map(Value::from));
        assert_eq!(short(&long), "[0, 1, 2, 3, 4, 5, 6, 7, … 10 elements in all]");
    }
}
