//! Looks for keys and values in the content of messages.

use wrack_history::term::{Field, Shape, Term};
use wrack_history::{SmolStr, Value};

/// Parts of the names of fields whose numbers count something, and so equal a client's value only by chance.
const COUNTERS: [&str; 22] = [
    "_ns", "after", "as_of", "at_least", "ballot", "commit", "count", "epoch", "id", "index",
    "length", "number", "offset", "position", "round", "sequence", "session", "slot", "stamp",
    "term", "token", "version",
];

/// Parts of the names of fields that may change when the same request is sent again.
const TRANSPORT: [&str; 11] = [
    "_ns", "attempt", "base", "commit", "epoch", "index", "length", "offset", "position", "term",
    "version",
];

/// The number of fields that a step shows of its message.
const PLAIN_FIELDS_MAX: usize = 3;
/// A number of this size is a hash or a random id, which means nothing to a reader.
const RANDOM_MIN: i128 = 1_000_000_000_000;

fn is_counter(field: &Field) -> bool {
    let is_named = |part: &&str| field.label.ends_with(part) || field.label.starts_with(part);
    let is_map_key = field.label.starts_with('"');
    !is_map_key && COUNTERS.iter().any(is_named)
}

/// Whether a message contains a value, under any key.
pub(super) fn has_value(term: &Term, value: &Value) -> bool {
    match (term, value) {
        (_, Value::List(elements)) if !elements.is_empty() => {
            elements.iter().all(|element| has_value(term, element))
        }
        (Term::Integer(found), Value::Integer(wanted)) => *found == i128::from(*wanted),
        (Term::Text(found), Value::Text(wanted)) => found == wanted,
        (Term::Name(name), Value::Bool(wanted)) => name.parse() == Ok(*wanted),
        (Term::Name(name), Value::Nil | Value::List(_)) => name == "nil" || name == "None",
        (Term::Compound(list), Value::Nil | Value::List(_)) if list.fields.is_empty() => {
            list.shape == Shape::List
        }
        // A compare-and-set also names the value that it expects, which it does not bring along.
        (Term::Compound(request), _) if request.shape == Shape::Request => {
            let argument = request.fields.last().map(|field| &field.value);
            argument
                .is_some_and(|it| has_value(it.fields().last().map_or(it, |new| &new.value), value))
        }
        _ => term.fields().iter().any(|field| !is_counter(field) && has_value(&field.value, value)),
    }
}

/// Whether a message contains a value beside this key, or under it in a map.
pub(super) fn has_entry(term: &Term, key: &str, value: &Value) -> bool {
    let is_key = |field: &Field| matches!(&field.value, Term::Text(text) if text == key);
    if term.fields().iter().any(is_key) {
        return has_value(term, value);
    }
    term.fields().iter().any(|field| {
        if field.label.trim_matches('"') == key {
            return has_value(&field.value, value);
        }
        has_entry(&field.value, key, value)
    })
}

/// Whether a message names a key, by itself or as a part of a name such as `prices/k7`.
pub(super) fn names_key(term: &Term, key: &str) -> bool {
    let is_named = |text: &str| {
        text == key || text.split(|it: char| !it.is_alphanumeric()).any(|part| part == key)
    };
    match term {
        Term::Text(text) => is_named(text),
        _ => term.fields().iter().any(|field| {
            field.label.starts_with('"') && is_named(field.label.trim_matches('"'))
                || names_key(&field.value, key)
        }),
    }
}

/// The numbers in a message whose labels contain one of these words.
pub(super) fn numbers(term: &Term, words: &[&str]) -> Vec<i128> {
    let within = |field: &Field| match field.value {
        Term::Integer(found) if words.iter().any(|word| field.label.contains(word)) => vec![found],
        _ => numbers(&field.value, words),
    };
    term.fields().iter().flat_map(within).collect()
}

/// The first of those numbers.
pub(super) fn number(term: &Term, words: &[&str]) -> Option<i128> {
    numbers(term, words).first().copied()
}

/// Whether a message has a field with this number whose name suggests a fencing token.
pub(super) fn has_epoch(term: &Term, epoch: u64) -> bool {
    term.fields().iter().any(|Field { label, value }| {
        let is_named = ["epoch", "fence", "term", "token"].iter().any(|name| label.contains(name));
        is_named && *value == Term::Integer(epoch.into()) || has_epoch(value, epoch)
    })
}

/// Whether a call tells its receiver more than the request does, such as the version to return.
pub(super) fn has_instructions(term: &Term) -> bool {
    let is_request = matches!(term, Term::Compound(request) if request.shape == Shape::Request);
    let names = [
        "after", "as_of", "at_least", "index", "offset", "position", "snapshot", "stamp", "version",
    ];
    !is_request
        && term.fields().iter().any(|field| names.iter().any(|name| field.label.contains(name)))
}

/// The part of a message that holds the request of an operation, such as one command of a batch with its key.
pub(super) fn part_about(term: &Term, operation: u64) -> Option<&Term> {
    let is_its_request = |field: &Field| {
        field.value.fields().first().is_some_and(|tag| tag.value == Term::Operation(operation))
    };
    if term.fields().iter().any(is_its_request) {
        return Some(term);
    }
    term.fields().iter().find_map(|field| part_about(&field.value, operation))
}

/// Whether two requests for the same thing differ in an idempotency key. That is a text, or the only number that differs. If
/// several numbers differ, the sender has computed the request again.
pub(super) fn differ_in_key(one: &Term, other: &Term) -> bool {
    match &differences(one, other)[..] {
        [(label, _)] => !["cell", "value"].contains(label),
        all => all
            .iter()
            .any(|(label, it)| matches!(it, Term::Text(_)) || label.contains("idempotency")),
    }
}

/// The name of the first field in which two calls differ.
pub(super) fn changed_field(one: &Term, other: &Term) -> Option<SmolStr> {
    differences(one, other).first().map(|(label, _)| SmolStr::from(*label))
}

/// The fields of a message that differ in another one, except the numbers that their transport gives to each attempt.
fn differences<'a>(one: &'a Term, other: &'a Term) -> Vec<(&'a str, &'a Term)> {
    let is_request = matches!(one, Term::Compound(it) if it.shape == Shape::Request);
    let is_of_transport = |label: &str| {
        is_request && ["client", "number"].contains(&label)
            || TRANSPORT.iter().any(|part| label.contains(part))
    };
    let pairs = one.fields().iter().zip(other.fields());
    let differing =
        pairs.filter(|(one, other)| !is_of_transport(&one.label) && one.value != other.value);
    Vec::from_iter(differing.flat_map(|(one, other)| {
        let is_whole = one.value.fields().is_empty()
            || one.label.contains("idempotency")
            || one.label == "cell";
        if is_whole {
            vec![(one.label.as_str(), &one.value)]
        } else {
            differences(&one.value, &other.value)
        }
    }))
}

/// The first numbers and flags of a message, such as its term or its offset. Times and client requests are left out.
pub(super) fn plain_fields(term: &Term) -> Vec<Field> {
    let Term::Compound(message) = term else { return Vec::new() };
    let is_named = |field: &Field| field.label.starts_with(char::is_alphabetic);
    let is_wanted = |field: &&Field| {
        let is_flag = matches!(&field.value, Term::Name(name) if name == "true" || name == "false");
        let is_plain = is_flag || matches!(field.value, Term::Integer(it) if it.abs() < RANDOM_MIN);
        let is_result = message.shape == Shape::Answer && field.label.is_empty();
        let is_transport = field.label.ends_with("_ns") || field.label == "number";
        is_plain && (is_named(field) || is_result) && !is_transport
    };
    match (message.shape, &message.fields[..]) {
        (Shape::Request | Shape::List, _) => Vec::new(),
        (Shape::Answer | Shape::Tuple, [Field { value: inner @ Term::Compound(_), .. }]) => {
            plain_fields(inner)
        }
        (_, fields) => fields.iter().filter(is_wanted).take(PLAIN_FIELDS_MAX).cloned().collect(),
    }
}
