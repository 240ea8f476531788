//! Makes a linearizable history incorrect: replaces one result, or swaps two.
//!
//! Each rule has a proof of this. Operations near the middle of the history are tried first. If no
//! rule of the kind applies to any of [`TRIED_MAX`] operations, one operation returns a value that
//! was never written.

use std::collections::BTreeMap;

use wrack_history::sort::OrderBy;
use wrack_history::truth::Mutation;
use wrack_history::{Operation, Outcome, SmolStr, Value};

use super::{GenerateError, Kind};

/// Largest number of operations that the rule of a kind is tried on.
const TRIED_MAX: usize = 400;

/// Changes a history, and describes the change.
///
/// Errors: no operation has a result to replace.
pub(super) fn mutate(kind: Kind, operations: &mut [Operation]) -> Result<Mutation, GenerateError> {
    if kind == Kind::Mutex {
        return held_twice(operations).ok_or(GenerateError::NothingToMutate);
    }
    let change_at = |place: usize| match kind {
        Kind::Register | Kind::CasRegister => stale_read(operations, place),
        Kind::List => truncated_read(operations, place),
        Kind::Queue | Kind::Stack => swapped_pair(kind, operations, place),
        Kind::Set => removed_element(operations, place),
        Kind::GrowingSet => missing_element(operations, place),
        Kind::Counter => lost_add(operations, place),
        Kind::Log | Kind::Mutex => None,
        Kind::ListAppend | Kind::RwRegister => out_of_date(operations, place),
    };
    let found = from_the_middle(operations).into_iter().take(TRIED_MAX).find_map(change_at);
    let change =
        found.or_else(|| never_written(operations)).ok_or(GenerateError::NothingToMutate)?;
    for (place, result) in &change.results {
        operations[*place].result = result.clone();
    }
    let ids = change.results.iter().map(|(place, _)| operations[*place].id).collect();
    Ok(Mutation { kind: SmolStr::new_static(change.kind), operations: ids, reason: change.reason })
}

/// Results to replace, with the indexes of their operations.
struct Change {
    kind: &'static str,
    results: Vec<(usize, Value)>,
    reason: String,
}

/// Operations whose results depend on their object, those nearest to the middle first.
fn from_the_middle(operations: &[Operation]) -> Vec<usize> {
    let observes = |one: &Operation| {
        let function = one.function.as_str();
        one.is_ok() && matches!(function, "read" | "dequeue" | "pop" | "contains" | "txn")
    };
    let places = (0..operations.len()).filter(|place| observes(&operations[*place]));
    let mut places: Vec<usize> = places.collect();
    places.order_by(|place| (2 * place + 1).abs_diff(operations.len()));
    places
}

fn of_key<'a>(operations: &'a [Operation], key: &SmolStr) -> impl Iterator<Item = &'a Operation> {
    operations.iter().filter(move |one| one.key == *key)
}

/// A read returns a stale value. All writes of this value that were invoked before the read
/// completed had completed before another write was invoked. That write left a different value and
/// had completed before the read was invoked.
///
/// Proof: after the other write, the register has a different value. All writes of the stale value
/// that can precede the read also precede the other write, so none of them can restore it before
/// the read.
fn stale_read(operations: &[Operation], place: usize) -> Option<Change> {
    let read = &operations[place];
    let changes = of_key(operations, &read.key)
        .filter_map(|one| Some((one, left(one)?)))
        .filter(|(one, _)| one.invoke < read.complete);
    // Of the writes completed before the read, the last invoked, and the last with another value.
    let mut last: [Option<(&Operation, &Value)>; 2] = [None; 2];
    // When the last write of each value completed.
    let mut completed = BTreeMap::new();
    for (one, value) in changes {
        let until = completed.entry(value).or_insert(one.effect_by());
        *until = one.effect_by().max(*until);
        if !one.precedes(read) {
            continue;
        }
        if last[0].is_some_and(|(_, newest)| newest != value) {
            last[1] = last[0];
        }
        last[0] = Some((one, value));
    }
    let covered = completed.iter().filter_map(|(value, completed)| {
        let cover = last.iter().flatten().find(|(_, newest)| newest != value)?.0;
        (completed.index < cover.invoke.index).then_some((completed, *value, cover))
    });
    let (_, stale, cover) = covered.max_by_key(|(completed, ..)| **completed)?;
    Some(Change {
        kind: "stale-read",
        results: vec![(place, stale.clone())],
        reason: format!(
            "all writes of {stale} that were invoked before the read completed had completed before \
             operation {} was invoked, which wrote another value and completed before the read was \
             invoked",
            cover.id
        ),
    })
}

/// The value of the register after the operation, if it takes effect.
fn left(operation: &Operation) -> Option<&Value> {
    match operation.function.as_str() {
        "write" => Some(&operation.argument),
        "cas" if operation.result == Value::Bool(false) => None,
        "cas" => operation.argument.as_pair().map(|(_, new)| new),
        _ => None,
    }
}

/// A read of a list omits an element that was appended before it, and all later ones.
///
/// Proof: elements are unique and are never removed.
fn truncated_read(operations: &[Operation], place: usize) -> Option<Change> {
    let read = &operations[place];
    let list = read.result.as_list()?;
    let appends: BTreeMap<&Value, &Operation> = of_key(operations, &read.key)
        .filter(|one| one.function == "append")
        .map(|one| (&one.argument, one))
        .collect();
    let lost = list.iter().rposition(|element| appends[element].precedes(read))?;
    Some(Change {
        kind: "truncated-read",
        results: vec![(place, Value::list(list[..lost].iter().cloned()))],
        reason: format!(
            "operation {} had appended {} before the read was invoked",
            appends[&list[lost]].id, list[lost]
        ),
    })
}

/// A transaction reads the second to last version of a key instead of the last one, although the
/// last one was written before the transaction was invoked. It accesses the key once.
///
/// Proof: values are unique, and the completions and invocations determine the order of the two
/// versions. The writer of the last version precedes the reader in real time, but the reader's
/// result requires the opposite order.
fn out_of_date(operations: &[Operation], place: usize) -> Option<Change> {
    let reader = &operations[place];
    let micros = reader.result.as_list()?;
    let parts = |micro: &Value| Some((micro.as_list()?[1].clone(), micro.as_list()?[2].clone()));
    for (nth, micro) in micros.iter().enumerate().filter(|(_, micro)| is_read(micro)) {
        let (key, found) = parts(micro)?;
        let used = |one: &Value| parts(one).is_some_and(|(other, _)| other == key);
        if micros.iter().enumerate().any(|(other, one)| other != nth && used(one)) {
            continue;
        }
        let last = found.as_list().map_or(Some(&found), |list| list.last());
        let writes_it = |one: &&Operation, value: &Value| {
            let asked = one.argument.as_list().unwrap_or(&[]).iter();
            asked
                .filter(|micro| !is_read(micro))
                .any(|micro| parts(micro) == Some((key.clone(), value.clone())))
        };
        let Some(writer) = last.and_then(|last| operations.iter().find(|one| writes_it(one, last)))
        else {
            continue;
        };
        if !writer.precedes(reader) {
            continue;
        }
        let stale = match found.as_list() {
            Some(list) => Some(Value::list(list[..list.len() - 1].iter().cloned())),
            None => before(operations, writer, &key),
        };
        let Some(stale) = stale else {
            continue;
        };
        let mut results = micros.to_vec();
        results[nth] = Value::list(["r".into(), key.clone(), stale]);
        return Some(Change {
            kind: "out-of-date",
            results: vec![(place, Value::list(results))],
            reason: format!(
                "operation {} had written key {key} before the transaction was invoked, but the \
                 transaction does not observe this write",
                writer.id
            ),
        });
    }
    None
}

/// The last value of a register by another transaction that completed before this one began.
fn before(operations: &[Operation], writer: &Operation, key: &Value) -> Option<Value> {
    let left = |one: &Operation| {
        let asked = one.argument.as_list()?.iter().rev();
        let mut of_key = asked.filter_map(|micro| {
            let parts = micro.as_list()?;
            (parts[0] == "w".into() && parts[1] == *key).then(|| parts[2].clone())
        });
        of_key.next()
    };
    let earlier = operations.iter().filter(|one| one.precedes(writer));
    earlier
        .filter_map(|one| Some((one.complete, left(one)?)))
        .max_by_key(|(at, _)| *at)
        .map(|(_, value)| value)
}

/// Two consecutive removals have swapped results.
///
/// Proof for a queue: `a` was enqueued before `b`, but `b` is dequeued before `a`. Proof for a
/// stack: `a` was pushed before `b`, and `b` before the removal that now returns `a`. At that time
/// `b` is still above `a`, because it is removed later. Elements are unique.
fn swapped_pair(kind: Kind, operations: &[Operation], place: usize) -> Option<Change> {
    let first = &operations[place];
    let inserted: BTreeMap<&Value, &Operation> = of_key(operations, &first.key)
        .filter(|one| matches!(one.function.as_str(), "enqueue" | "push"))
        .map(|one| (&one.argument, one))
        .collect();
    let first_inserted = inserted.get(&first.result)?;
    let is_wrong = |second: &Operation| {
        let Some(second_inserted) = inserted.get(&second.result).filter(|_| second.is_ok()) else {
            return false;
        };
        match kind {
            Kind::Queue => first_inserted.precedes(second_inserted),
            _ => second_inserted.precedes(first_inserted) && first_inserted.precedes(first),
        }
    };
    let later = operations.iter().enumerate().skip(place + 1);
    let mut later = later.filter(|(_, one)| one.key == first.key && first.precedes(one));
    let (other, second) = later.find(|(_, one)| is_wrong(one))?;
    Some(Change {
        kind: "swapped-pair",
        results: vec![(place, second.result.clone()), (other, first.result.clone())],
        reason: match kind {
            Kind::Queue => format!(
                "{} was enqueued before {}, which is dequeued before it",
                first.result, second.result
            ),
            _ => format!(
                "{} was pushed before {}, which is still above it when it is popped",
                second.result, first.result
            ),
        },
    })
}

/// `contains` returns `true` for a removed element. The removal completed before the query was
/// invoked. Each `add` of the element completed before the removal was invoked, or was invoked
/// after the query completed.
///
/// Proof: the element is absent after the removal, and no `add` can restore it before the query.
fn removed_element(operations: &[Operation], place: usize) -> Option<Change> {
    let question = &operations[place];
    if question.result == Value::Bool(true) {
        return None;
    }
    let same = || of_key(operations, &question.key).filter(|one| one.argument == question.argument);
    let removals = same().filter(|one| one.function == "remove" && one.precedes(question));
    let removal = removals.max_by_key(|one| one.invoke)?;
    let mut adds = same().filter(|one| one.function == "add");
    adds.all(|add| add.precedes(removal) || question.precedes(add)).then(|| Change {
        kind: "removed-element",
        results: vec![(place, true.into())],
        reason: format!(
            "operation {} had removed {} before, and no add could restore it",
            removal.id, question.argument
        ),
    })
}

/// A read omits an element that was added before the read was invoked.
///
/// Proof: elements are unique and are never removed.
fn missing_element(operations: &[Operation], place: usize) -> Option<Change> {
    let read = &operations[place];
    let elements = read.result.as_list()?;
    let mut adds = of_key(operations, &read.key).filter(|one| one.function == "add");
    let add = adds.find(|add| add.precedes(read) && elements.contains(&add.argument))?;
    let rest = elements.iter().filter(|element| **element != add.argument);
    Some(Change {
        kind: "missing-element",
        results: vec![(place, Value::list(rest.cloned()))],
        reason: format!(
            "operation {} had added {} before the read was invoked",
            add.id, add.argument
        ),
    })
}

/// A read returns one less than the sum of all amounts that were added before it was invoked.
///
/// Proof: the counter never decreases.
fn lost_add(operations: &[Operation], place: usize) -> Option<Change> {
    let read = &operations[place];
    let adds = of_key(operations, &read.key).filter(|one| one.function == "add");
    let sum: i64 =
        adds.filter(|add| add.precedes(read)).filter_map(|add| add.argument.as_integer()).sum();
    (sum > 0).then(|| Change {
        kind: "lost-add",
        results: vec![(place, (sum - 1).into())],
        reason: format!("{sum} had been added before the read was invoked"),
    })
}

/// A failed attempt to acquire a mutex becomes successful.
///
/// Proof: when another client later acquires the mutex, the number of successful acquires exceeds
/// the number of invoked releases by one. With this change, it exceeds it by two.
fn held_twice(operations: &mut [Operation]) -> Option<Mutation> {
    let turned_away = |place: &usize| operations[*place].outcome == Outcome::Fail;
    let mut places: Vec<usize> = (0..operations.len()).filter(turned_away).collect();
    places.order_by(|place| (2 * place + 1).abs_diff(operations.len()));
    let proof = |place: usize| {
        let attempt = &operations[place];
        let acquired = |one: &&Operation| one.function == "acquire" && one.is_ok();
        let is_sure = |last: &&Operation| {
            let until = last.complete;
            let held = of_key(operations, &last.key).filter(acquired);
            let held = held.filter(|one| one.complete <= until).count();
            let releases = of_key(operations, &last.key).filter(|one| one.function == "release");
            held == releases.filter(|one| one.invoke < until).count() + 1
        };
        let later = of_key(operations, &attempt.key).filter(acquired);
        let mut later = later.filter(|one| attempt.complete < one.complete).take(TRIED_MAX);
        Some((place, later.find(is_sure)?.id))
    };
    let (place, last) = places.into_iter().take(TRIED_MAX).find_map(proof)?;
    operations[place].outcome = Outcome::Ok;
    Some(Mutation {
        kind: SmolStr::new_static("held-twice"),
        operations: vec![operations[place].id],
        reason: format!(
            "at the completion of operation {last}, two more acquires had succeeded than releases had been invoked"
        ),
    })
}

/// The operation nearest to the middle returns a value that was never written. For `contains`, the
/// result becomes `true` for an element that was never added. In a transaction, the first read
/// changes.
fn never_written(operations: &[Operation]) -> Option<Change> {
    let unknown = Value::from(operations.iter().map(|one| largest(&one.argument)).max()? + 1);
    let added = |question: &Operation| {
        of_key(operations, &question.key)
            .any(|one| one.function == "add" && one.argument == question.argument)
    };
    let change = |place: usize| {
        let one = &operations[place];
        let result = match (one.function.as_str(), &one.result) {
            ("contains", _) if added(one) => return None,
            ("contains", _) => true.into(),
            ("txn", micros) => with_read(micros, &unknown)?,
            (_, found) => with(found, &unknown),
        };
        Some((place, result))
    };
    let found = from_the_middle(operations).into_iter().find_map(change)?;
    Some(Change {
        kind: "never-written",
        reason: "the returned value was never written".into(),
        results: vec![found],
    })
}

fn largest(argument: &Value) -> i64 {
    match argument {
        Value::List(parts) => parts.iter().map(largest).max().unwrap_or(0),
        _ => argument.as_integer().unwrap_or(0),
    }
}

/// Appends a value to a list, or replaces any other result by it.
fn with(found: &Value, value: &Value) -> Value {
    match found.as_list() {
        Some(list) => Value::list(list.iter().chain([value]).cloned()),
        None => value.clone(),
    }
}

/// The result of a transaction whose first read returns this value; `None` if it has no read.
fn with_read(micros: &Value, value: &Value) -> Option<Value> {
    let mut micros = micros.as_list()?.to_vec();
    let read = micros.iter_mut().find(|micro| is_read(micro))?;
    let [function, key, found] = read.as_list()? else { return None };
    *read = Value::list([function.clone(), key.clone(), with(found, value)]);
    Some(Value::list(micros))
}

fn is_read(micro: &Value) -> bool {
    micro.as_list().is_some_and(|parts| parts[0] == "r".into())
}
