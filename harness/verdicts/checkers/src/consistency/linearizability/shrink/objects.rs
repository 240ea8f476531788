//! The operations that can be left out of the history of each object.

use std::collections::{BTreeMap, BTreeSet};

use wrack_guarantees::sequential::kv::plain;
use wrack_guarantees::sequential::lock::{Action, Lock};
use wrack_guarantees::sequential::{Model, Specification, is_refused};
use wrack_history::{Moment, Operation, Outcome, Value};

use super::{selected, without_reads, without_values};
use crate::consistency::linearizability::kv::pieces::{Kind, Piece, Pieces};
use crate::support::register::left;

/// Logs. Without offsets, entries are removed as from a set. With offsets, removing an entry would
/// move the others, so only reads are removed, and appends lose first their result and then their
/// certainty. The same holds if an append repeats an initial entry.
pub(super) fn without_entries(initial: &Value, all: &[Operation], kept: &[bool]) -> Vec<Operation> {
    let initial = initial.as_list().unwrap_or_default();
    let whole = |operation: &Operation| match operation.function.as_str() {
        "read" => operation.argument.is_nil(),
        _ => operation.result.is_nil() && !initial.contains(&operation.argument),
    };
    if all.iter().all(whole) {
        return without_appended(all, kept);
    }
    let mut rest = Vec::with_capacity(all.len());
    for (operation, kept) in all.iter().zip(kept) {
        match operation.function.as_str() {
            _ if operation.outcome == Outcome::Fail => (),
            _ if *kept => rest.push(operation.clone()),
            "read" => (),
            _ if operation.result.is_nil() => rest.push(in_doubt(operation)),
            _ => rest.push(Operation { result: Value::Nil, ..operation.clone() }),
        }
    }
    rest
}

/// Removes the entries of the dropped appends, from appends and from reads.
fn without_appended(all: &[Operation], kept: &[bool]) -> Vec<Operation> {
    let appends = |operation: &Operation| operation.function != "read";
    let dropped = all.iter().zip(kept).filter(|(operation, kept)| !**kept && appends(operation));
    let gone: BTreeSet<&Value> = dropped.map(|(operation, _)| &operation.argument).collect();
    let project = |operation: &Operation| {
        if appends(operation) {
            return (!gone.contains(&operation.argument)).then(|| operation.clone());
        }
        let mut read = operation.clone();
        if let Value::List(found) = &operation.result {
            let rest = found.iter().filter(|entry| !gone.contains(entry));
            read.result = Value::list(rest.cloned());
        }
        Some(read)
    };
    selected(all, kept).filter_map(project).collect()
}

/// Texts. An appended text is removed from appends and reads. A written text is removed with all
/// reads that begin with it. The appends after it then extend the previous text, and no operation
/// reads that until the next write. A text that occurs more than once is removed with all its
/// operations.
pub(super) fn without_texts(initial: &Value, all: &[Operation], kept: &[bool]) -> Vec<Operation> {
    let initial = plain(initial);
    let empty = Value::from("");
    let changes = all.iter().enumerate().filter_map(|(index, operation)| {
        let text = if operation.argument.is_nil() { &empty } else { &operation.argument };
        match operation.function.as_str() {
            "read" => None,
            _ if operation.outcome == Outcome::Fail => None,
            "append" => Some((text, Kind::Append, index as u32)),
            _ => Some((text, Kind::Write, index as u32)),
        }
    });
    // The argument of a cas is not a text, and a number is not one either.
    let Some(pieces) = Pieces::new(&initial, changes) else {
        return without_values_or_reads(all, kept);
    };
    // Operations with the same text are removed together.
    let goes = |piece: &Piece<'_>| {
        piece.writes.iter().chain(&piece.appends).any(|owner| !kept[*owner as usize])
    };
    let gone: Vec<bool> = pieces.all().iter().map(goes).collect();
    let mut stays = kept.to_vec();
    for (piece, _) in pieces.all().iter().zip(&gone).filter(|(_, gone)| **gone) {
        for &owner in piece.writes.iter().chain(&piece.appends) {
            stays[owner as usize] = false;
        }
    }
    let project = |operation: &Operation| {
        let Value::Text(text) = plain(&operation.result) else {
            return Some(operation.clone());
        };
        let start = match pieces.start(&text) {
            Some(start) if operation.function == "read" && operation.is_ok() => start,
            _ => return Some(operation.clone()),
        };
        if start.written.is_some_and(|written| gone[written as usize]) {
            return None;
        }
        let Some(appended) = pieces.appended(&text, start) else {
            return Some(operation.clone());
        };
        let mut rest = text[..start.length].to_owned();
        let mut begin = start.length;
        for (piece, end) in appended {
            if !gone[piece as usize] {
                rest += &text[begin..end];
            }
            begin = end;
        }
        Some(Operation { result: rest.as_str().into(), ..operation.clone() })
    };
    selected(all, &stays).filter_map(project).collect()
}

/// Removes values if all operations are those of a register; otherwise removes only reads.
fn without_values_or_reads(all: &[Operation], kept: &[bool]) -> Vec<Operation> {
    let missing = |value: &Value| value.is_nil() || *value == "".into();
    let leaves = |operation: &Operation| match operation.function.as_str() {
        "read" => true,
        "write" | "cas" => left(operation).is_none_or(|value| !missing(value)),
        _ => false,
    };
    let values = if all.iter().all(leaves) { without_values(all, kept) } else { None };
    values.unwrap_or_else(|| without_reads(all, kept))
}

/// Several registers: removes a value of one of them, with its writes and its reads, and removes
/// reads from an operation.
pub(super) fn without_accesses(all: &[Operation], kept: &[bool]) -> Vec<Operation> {
    let operations = || all.iter().zip(kept).filter(|(one, _)| one.outcome != Outcome::Fail);
    let mut gone = BTreeSet::new();
    for (operation, _) in operations().filter(|(_, kept)| !**kept) {
        for access in accesses(operation).filter(|access| access[0] == "write".into()) {
            gone.insert((access[1].clone(), access[2].clone()));
        }
    }
    let mut rest = Vec::with_capacity(all.len());
    for (operation, kept) in operations() {
        let stays = |access: &&[Value; 3]| {
            let writes = access[0] == "write".into();
            let names_value = writes || operation.is_ok();
            let is_gone = names_value && gone.contains(&(access[1].clone(), access[2].clone()));
            (*kept || writes) && !is_gone
        };
        let accesses =
            Value::list(accesses(operation).filter(stays).map(|a| Value::list(a.clone())));
        if accesses.as_list().is_some_and(|left| !left.is_empty()) {
            let result = if operation.is_ok() { accesses.clone() } else { Value::Nil };
            rest.push(Operation { argument: accesses, result, ..operation.clone() });
        }
    }
    rest
}

/// The accesses of an operation, with the values that it read if they are known.
fn accesses(operation: &Operation) -> impl Iterator<Item = &[Value; 3]> {
    let list = if operation.result.is_nil() { &operation.argument } else { &operation.result };
    let list = list.as_list().unwrap_or_default().iter();
    list.filter_map(|access| access.as_list()?.try_into().ok())
}

/// Mutexes and banks. No operation that changes the state may be removed, because the rest may need
/// it. But it may become indeterminate, which forbids less.
pub(super) fn with_doubts(all: &[Operation], kept: &[bool]) -> Vec<Operation> {
    let stays = |(operation, kept): (&Operation, &bool)| match operation.outcome {
        Outcome::Fail => None,
        _ if *kept => Some(operation.clone()),
        _ if operation.function == "read" || operation.result == false.into() => None,
        _ => Some(in_doubt(operation)),
    };
    all.iter().zip(kept).filter_map(stays).collect()
}

/// Locks. A *hold* is an ok acquire and the next operations of its owner, if these are ok renewals
/// and an ok release, one after the other. It stays or goes as a whole, with its acquire: without
/// it the lock is free for longer. Other operations become indeterminate, and so do all of a
/// reentrant lock that expires, whose later holds may depend on this one.
pub(super) fn without_holds(
    specification: Specification<'_>,
    all: &[Operation],
    kept: &[bool],
) -> Vec<Operation> {
    let Ok(mut lock) = specification.start::<Lock>() else { return all.to_vec() };
    if lock.is_reentrant() && lock.ttl_ns().is_some() {
        return with_doubts(all, kept);
    }
    let (mut kept, mut gone) = (kept.to_vec(), vec![false; all.len()]);
    let mut holds = BTreeMap::<u32, Vec<usize>>::new();
    let changes = all.iter().enumerate().filter(|(_, one)| one.outcome != Outcome::Fail);
    for (place, operation) in changes.filter(|(_, one)| !is_refused(one)) {
        let Ok(step) = lock.compile(operation) else { continue };
        let hold = holds.entry(step.owner).or_default();
        let follows = hold.last().is_some_and(|last| all[*last].precedes(operation));
        match step.action {
            _ if !operation.is_ok() => hold.clear(),
            Action::Acquire(_) => *hold = vec![place],
            Action::Extend if follows => hold.push(place),
            Action::Release if follows => {
                let stays = kept[hold[0]];
                for place in hold.drain(..).chain([place]) {
                    (kept[place], gone[place]) = (stays, !stays);
                }
            }
            _ => hold.clear(),
        }
    }
    let rest = all.iter().zip(kept).zip(gone).filter(|(_, gone)| !gone);
    let (all, kept): (Vec<Operation>, Vec<bool>) =
        rest.map(|((operation, kept), _)| (operation.clone(), kept)).unzip();
    with_doubts(&all, &kept)
}

/// A bank that starts from a read of all accounts: the operations after it, and those that may be.
pub(super) fn since(read: &Operation, all: &[Operation]) -> Vec<Operation> {
    let later = all.iter().filter(|one| one.outcome != Outcome::Fail && !one.precedes(read));
    later
        .filter_map(|one| match read.precedes(one) {
            true => Some(one.clone()),
            false => (one.function != "read" && one.result != false.into()).then(|| in_doubt(one)),
        })
        .collect()
}

/// A mutex: the operations after the last moment at which none was open or indeterminate and the
/// state was the initial one. All earlier operations can be left out, because they left no effect.
pub(super) fn since_quiet(mut all: Vec<Operation>) -> Vec<Operation> {
    all.retain(|operation| operation.outcome != Outcome::Fail && !is_refused(operation));
    let (mut balance, mut open_until, mut start) = (0_i64, 0, 0);
    for (index, operation) in all.iter().enumerate() {
        if open_until < operation.invoke.index && balance == 0 {
            start = index;
        }
        balance += if operation.function == "acquire" { 1 } else { -1 };
        open_until = open_until.max(operation.effect_by().index);
    }
    all.split_off(start)
}

/// The same operation with an unknown outcome.
pub(in crate::consistency::linearizability) fn in_doubt(operation: &Operation) -> Operation {
    Operation {
        outcome: Outcome::Info,
        result: Value::Nil,
        complete: Moment::NEVER,
        ..operation.clone()
    }
}
