//! Makes a verdict unknown if it rests on a guess: of the model, of the initial value, or of the meaning of a failed cas.
//!
//! The history is checked again with other options, so an option is only named if it removes every anomaly.

use std::collections::{BTreeMap, BTreeSet};

use wrack_guarantees::sequential::{is_refused, may_change};
use wrack_history::check::{Assumption, Check};
use wrack_history::{Operation, Outcome, Value, Verdict, shell};
use wrack_plain_text::summary;
use wrack_runner::recorded::doubt;

use super::document::plain;
use crate::cli::{self, FailedCas};

/// Options in the place of guesses.
#[derive(Clone, Default)]
struct Alternative {
    initial: Option<String>,
    ignores_failed_cas: bool,
    /// Whether the history itself speaks against these options, so that they are only a hint.
    is_unlikely: bool,
}

impl Alternative {
    fn applied_to(&self, options: &cli::Check) -> cli::Check {
        cli::Check {
            initial: self.initial.clone().or_else(|| options.initial.clone()),
            failed_cas: options
                .failed_cas
                .or(self.ignores_failed_cas.then_some(FailedCas::Ignored)),
            certificate: None,
            ..options.clone()
        }
    }

    /// The options that confirm what Wrack guessed instead.
    fn confirmation(&self) -> &'static str {
        match (self.initial.is_some(), self.ignores_failed_cas) {
            (true, true) => "--initial null --failed-cas observed",
            (true, false) => "--initial null",
            (false, _) => "--failed-cas observed",
        }
    }

    /// Says that the history has this verdict with these options.
    fn note(&self, verdict: Verdict) -> Assumption {
        let mut guesses = Vec::new();
        let mut flags = Vec::new();
        if let Some(initial) = &self.initial {
            guesses.push("the initial value");
            flags.push(format!("--initial {}", shell::word(initial)));
        }
        if self.ignores_failed_cas {
            guesses.push("the meaning of a failed cas");
            flags.push("--failed-cas ignored".to_owned());
        }
        let guesses = guesses.join(" and ");
        let flags = flags.join(" ");
        let words = if verdict == Verdict::Valid {
            format!(
                "invalid only under Wrack's guess of {guesses}: the history is valid with {flags}"
            )
        } else {
            format!(
                "the verdict may depend on Wrack's guess of {guesses}: it is unknown with {flags}"
            )
        };
        Assumption { name: "guess", value: flags.as_str().into(), words }
    }
}

/// Makes a valid verdict unknown if the derived model has no use for results that the history contains.
pub(super) fn doubt_model(check: &mut Check) {
    let Some(ignored) = check.assumed.iter().find(|said| said.name == "answers") else { return };
    let reason = format!("{}; choose or confirm the model with --model", ignored.words);
    doubt(check, Verdict::Valid, &reason);
}

/// Names the options with which an invalid history has no anomaly, if there are any. Unless they are unlikely, the verdict
/// becomes unknown. `judge` checks the history again.
pub(super) fn doubt_anomalies(
    check: &mut Check,
    options: &cli::Check,
    judge: impl Fn(&cli::Check) -> Option<Verdict>,
) {
    let mut found = None;
    for alternative in alternatives(check, options) {
        match judge(&alternative.applied_to(options)) {
            Some(Verdict::Valid) => {
                found = Some((alternative, Verdict::Valid));
                break;
            }
            Some(Verdict::Unknown) => _ = found.get_or_insert((alternative, Verdict::Unknown)),
            _ => {}
        }
    }
    let Some((alternative, verdict)) = found else { return };
    let note = alternative.note(verdict);
    if !alternative.is_unlikely {
        let anomaly = summary::first_anomaly(&check.run).map(summary::finding).unwrap_or_default();
        let confirmation = alternative.confirmation();
        doubt(check, Verdict::Invalid, &format!("with {confirmation}, it is violated: {anomaly}"));
    }
    check.assumed.push(note);
}

/// What the history suggests for the options that the user has not given, single options first.
fn alternatives(check: &Check, options: &cli::Check) -> Vec<Alternative> {
    let operations = &check.run.history.operations;
    let assumed = |name: &str| check.assumed.iter().find(|said| said.name == name);
    let mut all = Vec::new();
    // The settings of a model are its initial value. A format that has one is no guess.
    let is_guessed = assumed("initial").is_none_or(|said| said.value.is_nil());
    if options.initial.is_none() && !options.model.contains(':') {
        let mut initials = initial_values(&options.model, operations);
        initials.retain(|value| assumed("initial").is_none_or(|said| said.value != *value));
        let alternative = |value| Alternative {
            initial: Some(plain(value).to_string()),
            ignores_failed_cas: false,
            is_unlikely: !is_guessed || has_other_source(&options.model, value, operations),
        };
        all.extend(initials.iter().map(alternative));
    }
    let has_refused_cas = operations.iter().any(|one| one.function == "cas" && is_refused(one));
    if options.failed_cas.is_none() && assumed("failed_cas").is_some() && has_refused_cas {
        let with_both = [Alternative::default()].into_iter().chain(all.clone());
        // An error such as `precondition-failed` says what the failure means.
        let is_stated = assumed("failed_cas").is_some_and(|said| said.value == "by-error".into());
        all.extend(with_both.map(|other| Alternative {
            ignores_failed_cas: true,
            is_unlikely: other.is_unlikely || is_stated,
            ..other
        }));
    }
    all
}

/// Whether the operations explain a value better than an initial value would. A read that returns the value of a failed
/// or later write is an anomaly, and so is a sum that is too high after additions.
fn has_other_source(model: &str, initial: &Value, operations: &[Operation]) -> bool {
    let mut changes = operations.iter().filter(|one| one.function != "read");
    match model {
        "mutex" => true,
        "counter" => {
            let first_read = operations.iter().find(|one| one.is_ok() && one.function == "read");
            first_read
                .is_none_or(|read| changes.any(|one| one.key == read.key && !read.precedes(one)))
        }
        "register" | "cas-register" | "kv" | "rw-register" => {
            changes.flat_map(accesses).any(|access| access.is_write && access.value == initial)
        }
        "multi-register" => changes.flat_map(accesses).any(|access| {
            let pair = Value::pair(access.register.clone(), access.value.clone());
            access.is_write && initial.as_list().unwrap_or_default().contains(&pair)
        }),
        _ => {
            let elements = initial.as_list().unwrap_or_default();
            changes.any(|one| elements.contains(&one.argument))
        }
    }
}

/// The initial values that could explain what the operations found.
fn initial_values(model: &str, operations: &[Operation]) -> BTreeSet<Value> {
    let first_read = operations.iter().find(|one| one.is_ok() && one.function == "read");
    let is_unchanged = |read: &&Operation| {
        !operations
            .iter()
            .any(|one| one.key == read.key && one.is_ok() && may_change(one) && one.precedes(read))
    };
    let as_first_read = first_read.filter(is_unchanged).map(|read| read.result.clone());
    let derived = match model {
        "register" | "cas-register" | "kv" | "rw-register" => {
            first_values(operations).into_values().next()
        }
        "multi-register" => {
            let pairs = first_values(operations)
                .into_iter()
                .map(|((_, name), value)| Value::pair(name, value));
            Some(Value::list(pairs))
        }
        "counter" => first_read.and_then(|read| surplus(read, operations)),
        "set" | "g-set" | "list" | "queue" | "unordered-queue" => Some(never_added(operations)),
        "mutex" => {
            operations.first().filter(|first| first.function == "release").map(|_| true.into())
        }
        _ => None,
    };
    let is_something = |value: &Value| !value.is_nil() && value.as_list() != Some(&[]);
    as_first_read.into_iter().chain(derived).filter(is_something).collect()
}

/// A read or a write of one register. A transaction names its registers, and other operations have only a key.
struct Access<'a> {
    register: &'a Value,
    value: &'a Value,
    is_write: bool,
}

fn accesses(operation: &Operation) -> Vec<Access<'_>> {
    let read = |value| Access { register: &Value::Nil, value, is_write: false };
    let write = |value| Access { register: &Value::Nil, value, is_write: true };
    match (operation.function.as_str(), operation.argument.as_pair()) {
        ("read", _) => vec![read(&operation.result)],
        ("write", _) => vec![write(&operation.argument)],
        ("cas", Some((old, new))) if !is_refused(operation) => vec![read(old), write(new)],
        _ => {
            let steps = operation.result.as_list().or(operation.argument.as_list());
            steps.unwrap_or_default().iter().filter_map(step).collect()
        }
    }
}

fn step(step: &Value) -> Option<Access<'_>> {
    let [Value::Text(function), register, value] = step.as_list()? else { return None };
    Some(Access { register, value, is_write: function.starts_with('w') })
}

/// For each key and register, the value that it probably had at first. That is a value which was read before any write
/// of it had begun. If the history has none, it is a value which was read before the first write had ended.
fn first_values(operations: &[Operation]) -> BTreeMap<(&str, Value), Value> {
    let mut first_of_value = BTreeMap::new();
    let mut first_of_register = BTreeMap::new();
    for operation in operations.iter().filter(|one| one.outcome != Outcome::Fail) {
        for write in accesses(operation).into_iter().filter(|access| access.is_write) {
            first_of_value
                .entry((&operation.key, write.register, write.value))
                .or_insert(operation);
            first_of_register.entry((&operation.key, write.register)).or_insert(operation);
        }
    }
    let mut unwritten = BTreeMap::new();
    let mut early = BTreeMap::new();
    for operation in operations.iter().filter(|one| one.is_ok()) {
        let reads = accesses(operation).into_iter().filter(|access| !access.is_write);
        for Access { register, value, .. } in reads.filter(|read| !read.value.is_nil()) {
            let is_later =
                |write: &&Operation| write.id == operation.id || operation.precedes(write);
            let is_unfinished = |write: &&Operation| !write.precedes(operation);
            let found = if first_of_value
                .get(&(&operation.key, register, value))
                .is_none_or(is_later)
            {
                &mut unwritten
            } else if first_of_register.get(&(&operation.key, register)).is_some_and(is_unfinished)
            {
                &mut early
            } else {
                continue;
            };
            found
                .entry((operation.key.as_str(), register.clone()))
                .or_insert_with(|| value.clone());
        }
    }
    if unwritten.is_empty() { early } else { unwritten }
}

/// By how much a read of a counter exceeds the additions before it, if it does.
fn surplus(read: &Operation, operations: &[Operation]) -> Option<Value> {
    let earlier =
        operations.iter().filter(|one| one.key == read.key && one.is_ok() && one.precedes(read));
    let mut amounts =
        earlier.filter(|one| may_change(one)).filter_map(|one| one.argument.as_integer());
    let surplus = amounts.try_fold(read.result.as_integer()?, i64::checked_sub)?;
    (surplus > 0).then(|| surplus.into())
}

/// The elements that were found in a collection, and that no operation added, in the order of their discovery.
fn never_added(operations: &[Operation]) -> Value {
    let adds = operations.iter().filter(|one| one.function != "remove" && may_change(one));
    let mut known = BTreeSet::from_iter(adds.map(|one| &one.argument));
    let finders =
        operations.iter().filter(|one| matches!(one.function.as_str(), "read" | "dequeue"));
    let found =
        finders.flat_map(|one| one.result.as_list().unwrap_or(std::slice::from_ref(&one.result)));
    Value::list(found.filter(|element| !element.is_nil() && known.insert(element)).cloned())
}
