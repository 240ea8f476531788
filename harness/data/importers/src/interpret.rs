//! Converts recorded operations to the form that a model expects.
//!
//! The meaning of some values depends on the whole file:
//!
//! - **Keys.** Values are `[key value]` pairs of independent keys if all operations agree with
//!   that. Each invocation must have such a pair as its value, so a read is invoked with `[key
//!   nil]`, whereas a read of a single register is invoked with nil. A cas must contain a second
//!   pair (`[key [expected new]]`), and each result must name the key of its invocation. If one
//!   operation does not match, all values are plain.
//! - **Reads of nil** observed an absent value. Knossos uses nil for a result that the client did
//!   not record; with [`Reading::ignores_nil_reads`], such reads are omitted.
//! - **Failed cas.** [`FailedCas`] defines the meaning. Without that option, the error decides:
//!   after a failed precondition (code 22 of Maelstrom) or an absent key (code 20), the cas
//!   observed the object. A read that failed because its key does not exist observed nil, unless
//!   failures are ignored.
//! - **Results of additions to a counter** are the new sum, unless they share their field with
//!   the argument and each equals the added amount. The same holds for the offsets of a log.
//!
//! Any other operation that ended `:fail` had no effect. An indeterminate operation stays open to
//! the end.

use std::collections::BTreeSet;

use smol_str::{SmolStr, format_smolstr};
use wrack_history::operation::Operation;
use wrack_history::value::Value;

use super::canonical::canonical;
use super::failures::Failures;
use super::recorder::Recorder;
use super::records::Notes;
use super::source::Place;
use super::spelling::Values;
use super::unused::Account;
use super::vocabulary::{Function, Gives, Keys, Takes, Vocabulary};
use super::{Assumption, Format, Imported, Reading, Stop, assume, example, sessions, transactions};

/// Converts a recorded history to the form that a model expects.
pub fn interpret(
    recorder: Recorder,
    format: &'static Format,
    reading: &Reading<'_>,
) -> Result<Imported, Stop> {
    let completed_only = recorder.has_completions_only();
    let clients = recorder.named();
    let Recorder { mut history, places, keys, timed, untimed, columns, notes, .. } = recorder;
    let operations = &mut history.operations;
    if reading.model == "log" {
        offsets(operations, &notes);
    }
    let vocabulary = Vocabulary::of(reading.model);
    // Only the workload for long forks gives its transactions other names than `txn`.
    let forks = vocabulary.is_some_and(|vocabulary| vocabulary.implied().is_some())
        && operations.iter().any(|operation| operation.function != "txn");
    let functions = match vocabulary {
        Some(vocabulary) => functions(vocabulary, operations, &places)?,
        None => Vec::new(),
    };
    let kept = separate(vocabulary, &functions, operations, keys);
    let conventions = super::conventions::apply(reading, operations, &places)?;
    let failed_cas = reading.failed_cas.or(format.failed_cas);
    let echoes = echoes(&functions, operations, &notes);
    let mut failures = Failures::default();
    let mut account = Account::default();
    account.is_own = recorder.line.is_none() && columns.records > 0;
    account.is_log = reading.model == "log";
    account.has_initial = reading.initial.is_some();
    account.lacks_keys = kept.as_ref().is_some_and(|keys| keys.value == "none".into());
    for ((operation, function), place) in operations.iter_mut().zip(&functions).zip(&places) {
        account.watch(operation, (function, *place), |operation| {
            canonical(operation, function).map_err(|why| {
                let needs_argument = !matches!(function.takes, Takes::Nothing);
                let value = if needs_argument { &operation.argument } else { &operation.result };
                if value.is_nil() {
                    columns.explain(Stop::missing(*place, why))
                } else {
                    Stop::at(*place, why)
                }
            })?;
            failures.decide(operation, function, failed_cas);
            Ok(())
        })?;
    }
    let unused = account.close(&columns)?;
    let values = Values { operations, functions: &functions, places: &places };
    if account.is_own && reading.initial.is_none() {
        values.zero_is_written()?;
    }
    if account.is_own {
        values.keys_have_one_form()?;
    }
    if columns.records > 0 {
        values.have_one_form(recorder.has_siblings)?;
    }
    let first = operations.first().zip(places.first());
    let has_times = timed > 0 && untimed == 0;
    let example = first.map(|first| example::assumption(first, &clients, has_times));
    let reads = |function: &&Function| matches!(function.gives, Gives::Read | Gives::Transaction);
    let initial = match (&reading.initial, recorder.initial) {
        (Some(initial), _) => initial.clone(),
        (None, Some(initial)) => initial,
        (None, None) if functions.iter().any(reads) => format.initial.clone(),
        (None, None) => Value::Nil,
    };
    let nil_reads = nil_reads(operations, &functions, reading.ignores_nil_reads);
    let mut assumed = first_assumptions(format, reading.model, &initial);
    assumed.extend(forks.then(|| transactions::imply_writes(&mut history)).flatten());
    assumed.extend(failures.assumption(failed_cas));
    let operations = &mut history.operations;
    if reading.ignores_nil_reads && nil_reads.is_none() {
        assumed.extend(nil_micros(operations, &functions, &initial));
    }
    assumed.extend(nil_reads);
    assumed.extend(conventions);
    assumed.extend(super::broker::deliveries(&functions));
    assumed.extend(kept);
    assumed.extend(match recorder.sessions_only || completed_only {
        true => Some(sessions::times(completed_only)),
        false => times(timed, untimed),
    });
    assumed.extend(columns.assumption().into_iter().chain(recorder.assumed));
    assumed.extend([echoes, example, unused].into_iter().flatten());
    Ok(Imported { history, format, initial, assumed })
}

/// Assumptions that apply to every file.
pub(crate) fn first_assumptions(format: &Format, model: &str, initial: &Value) -> Vec<Assumption> {
    let start = match initial {
        Value::Nil => "every object starts with the initial value of the model".to_owned(),
        initial => format!("every object starts at {initial}"),
    };
    let said = |name, value: Value, words| Assumption { name, value, words };
    vec![
        said("format", format.name.into(), format!("the format is {}", format.name)),
        said("model", model.into(), format!("the model is {model}")),
        said("initial", initial.clone(), start),
    ]
}

fn times(timed: u64, untimed: u64) -> Option<Assumption> {
    let (value, words) = match (timed, untimed) {
        (_, 0) => return None,
        (0, _) => (
            "none",
            "the file has no times: only the order of its events is used, and reports show them 1 ms apart"
                .to_owned(),
        ),
        _ => (
            "partial",
            format!("{untimed} events without a time get the time of the previous event"),
        ),
    };
    Some(Assumption { name: "times", value: value.into(), words })
}

/// The function of each operation. Renames the operations to the names of the model.
fn functions(
    vocabulary: &'static Vocabulary,
    operations: &mut [Operation],
    places: &[Place],
) -> Result<Vec<&'static Function>, Stop> {
    let mut functions = Vec::with_capacity(operations.len());
    for at in 0..operations.len() {
        let found = vocabulary.function(&operations[at].function);
        let function = found.ok_or_else(|| {
            unknown(vocabulary, (&operations[at..], functions.as_slice()), places[at])
        })?;
        operations[at].function = SmolStr::new_static(function.name);
        functions.push(function);
    }
    Ok(functions)
}

/// An error for the first of these operations, whose function the model does not support. It
/// suggests the models that support all functions of the history.
fn unknown(
    vocabulary: &Vocabulary,
    (operations, known): (&[Operation], &[&'static Function]),
    place: Place,
) -> Stop {
    let foreign = &operations[0].function;
    let reason = format!("the model {} has no function \"{foreign}\"", vocabulary.model);
    let names = operations.iter().map(|operation| operation.function.as_str());
    let names: BTreeSet<&str> = names.chain(known.iter().map(|function| function.name)).collect();
    let names: Vec<&str> = names.into_iter().collect();
    let list = |models: Vec<&str>| (!models.is_empty()).then(|| models.join(", "));
    let of_all = list(Vocabulary::models_with(&names).collect());
    let of_one = || list(Vocabulary::models_with(&[foreign]).collect());
    Stop::at(place, reason).suggest(match (of_all, names.len()) {
        (Some(models), _) => format!("--model can be {models}"),
        (None, 1) => "no model of Wrack has it".to_owned(),
        (None, _) => {
            let others = of_one().map(|models| format!("; models with \"{foreign}\": {models}"));
            format!("no model has all of {}{}", names.join(", "), others.unwrap_or_default())
        }
    })
}

/// Removes the results of additions if each one is the added amount, and has no field of its own.
/// Jepsen's clients repeat their value this way.
fn echoes(
    functions: &[&Function],
    operations: &mut [Operation],
    notes: &Notes,
) -> Option<Assumption> {
    let is_sum = |function: &Function| function.gives == Gives::Sum;
    let counter = Vocabulary::of("counter").expect("it is a model");
    let adds = |name: &SmolStr| counter.function(name).is_some_and(is_sum);
    let mut sums = functions.iter().zip(&*operations).filter(|(function, _)| is_sum(function));
    if notes.answered.iter().any(adds)
        || sums
            .any(|(_, Operation { argument, result, .. })| !result.is_nil() && result != argument)
    {
        return None;
    }
    let sums = functions.iter().zip(operations).filter(|(function, _)| is_sum(function));
    let count = sums.filter_map(|(_, one)| std::mem::take(&mut one.result).as_integer()).count();
    (count > 0 && !notes.copied.iter().any(adds)).then(|| Assumption {
        name: "echoes",
        value: (count as i64).into(),
        words: "each addition returns its own amount, so these results are no sums".into(),
    })
}

/// Makes the appends to a log sends, whose results are offsets, unless they only repeat their values.
fn offsets(operations: &mut [Operation], notes: &Notes) {
    let is_append = |name: &SmolStr| name.eq_ignore_ascii_case("append") || name == "app";
    let has_offset =
        |one: &Operation| is_append(&one.function) && one.result.as_integer().is_some();
    let are_offsets = notes.answered.iter().any(is_append)
        || operations.iter().any(|one| has_offset(one) && one.result != one.argument);
    for operation in operations {
        if are_offsets && has_offset(operation) {
            operation.function = SmolStr::new_static("send");
        } else if notes.copied.contains(&operation.function) && operation.function == "send" {
            operation.result = Value::Nil;
        }
    }
}

/// Sets the key of each operation, if the history has keys.
fn separate(
    vocabulary: Option<&Vocabulary>,
    functions: &[&Function],
    operations: &mut [Operation],
    mut beside: Vec<Value>,
) -> Option<Assumption> {
    let said = |value, words| Some(assume("keys", value, words));
    if !beside.is_empty() {
        beside.resize(operations.len(), Value::Nil);
        name_keys(operations, beside);
        return said("beside", "the key of an operation is in a separate field");
    }
    if vocabulary?.keys == Keys::None {
        return None;
    }
    let independent = !operations.is_empty()
        && operations
            .iter()
            .zip(functions)
            .all(|(operation, function)| is_keyed(operation, function));
    if !independent {
        return said("none", "all operations access one object");
    }
    let split = |value: &mut Value| {
        let (key, inner) = value.as_pair().map(|(key, inner)| (key.clone(), inner.clone()))?;
        *value = inner;
        Some(key)
    };
    let mut keys = Vec::with_capacity(operations.len());
    for operation in &mut *operations {
        keys.push(split(&mut operation.argument).expect("every value is a pair"));
        split(&mut operation.result);
    }
    name_keys(operations, keys);
    said("independent", "values are [key value] of independent keys")
}

/// Whether the operation can belong to an independent key.
fn is_keyed(operation: &Operation, function: &Function) -> bool {
    let Some((key, value)) = operation.argument.as_pair() else {
        return false;
    };
    let scalar = matches!(key, Value::Bool(_) | Value::Integer(_) | Value::Text(_));
    let inside = function.takes != Takes::Cas || value.as_pair().is_some();
    let learns = operation.is_ok() && matches!(function.gives, Gives::Read | Gives::Value);
    let answer = operation.result.as_pair().map_or(!learns, |(same, _)| same == key);
    scalar && inside && answer
}

/// Converts keys to names. If only some keys are texts, these are written in quotes, so that `1`
/// and `"1"` remain different keys.
fn name_keys(operations: &mut [Operation], keys: Vec<Value>) {
    let is_text = |key: &Value| matches!(key, Value::Text(_));
    let mixed = keys.iter().any(is_text) && !keys.iter().all(|key| is_text(key) || key.is_nil());
    for (operation, key) in operations.iter_mut().zip(keys) {
        operation.key = match key {
            Value::Nil => SmolStr::default(),
            Value::Text(text) if !mixed => text,
            key => format_smolstr!("{key}"),
        };
    }
}

/// Interprets reads of nil, and omits them if they stand for no result.
fn nil_reads(
    operations: &mut Vec<Operation>,
    functions: &[&Function],
    are_ignored: bool,
) -> Option<Assumption> {
    let says_nil = |(operation, function): (&Operation, &&Function)| {
        function.gives == Gives::Read && operation.is_ok() && operation.result.is_nil()
    };
    let count = operations.iter().zip(functions).filter(|pair| says_nil(*pair)).count();
    if count == 0 {
        return None;
    }
    let said = |value, words| Some(assume("nil_reads", value, words));
    if !are_ignored {
        return said(
            "observed",
            format!("{count} reads returned nil because the object had no value"),
        );
    }
    let mut functions = functions.iter();
    operations.retain(|operation| {
        let function = functions.next().expect("each operation has a function");
        !says_nil((operation, function))
    });
    said("unknown", format!("{count} reads that returned nil have no result and are omitted"))
}

/// Does the same for the micro-operations of multi-registers, where each key has its own initial
/// value.
fn nil_micros(
    operations: &mut [Operation],
    functions: &[&Function],
    initial: &Value,
) -> Option<Assumption> {
    let starts = initial.as_list()?;
    let started = |key: &Value| {
        starts.iter().filter_map(Value::as_pair).any(|(name, start)| name == key && !start.is_nil())
    };
    let is_nil = |micro: &Value, function: &str| match micro.as_list() {
        Some([name, key, Value::Nil]) => *name == function.into() && started(key),
        _ => false,
    };
    let of_micros = |function: &Function| function.gives == Gives::Micros;
    let writes_nil = |operation: &Operation| {
        operation.argument.as_list().unwrap_or_default().iter().any(|micro| is_nil(micro, "write"))
    };
    if functions.iter().any(|function| !of_micros(function)) || operations.iter().any(writes_nil) {
        return None;
    }
    let mut count = 0;
    for operation in operations.iter_mut().filter(|operation| operation.is_ok()) {
        let asked = operation.argument.as_list().unwrap_or_default();
        let learned = operation.result.as_list().unwrap_or_default();
        let kept = asked.iter().zip(learned).filter(|(_, micro)| !is_nil(micro, "read"));
        let (asked, learned): (Vec<_>, Vec<_>) =
            kept.map(|(asked, learned)| (asked.clone(), learned.clone())).unzip();
        let left_out = operation.argument.as_list().map_or(0, <[Value]>::len) - asked.len();
        if left_out > 0 {
            count += left_out;
            (operation.argument, operation.result) = (Value::list(asked), Value::list(learned));
        }
    }
    let words = format!("{count} reads that returned nil have no result and are omitted");
    (count > 0).then(|| assume("nil_reads", "unknown", words))
}
