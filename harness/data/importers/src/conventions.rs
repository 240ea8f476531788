//! How clients of locks and banks report their results, and what a verdict on them assumes.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::operation::Operation;
use wrack_history::value::Value;

use super::source::Place;
use super::vocabulary::{part, token};
use super::{Assumption, Reading, Stop, broker};

/// Converts results to the form that the model expects, and states each reading that it chose.
/// The operations have the model's names, and their recorded values.
///
/// Errors: bare balances that cannot be compared with the transfers.
pub fn apply(
    reading: &Reading<'_>,
    operations: &mut [Operation],
    places: &[Place],
) -> Result<Vec<Assumption>, Stop> {
    let said = match reading.model {
        "bank" => {
            let transfers = answered_transfers(operations);
            vec![transfers, bare_balances(operations, places, reading.initial.as_ref())?]
        }
        "lock" => vec![
            truths(operations, true),
            refusals(operations),
            renewals(operations),
            successors(operations),
        ],
        "mutex" => vec![truths(operations, false), tokens(operations), refusals(operations)],
        "queue" | "unordered-queue" => {
            vec![broker::empties(operations), broker::answers(operations)]
        }
        "semaphore" => vec![refusals(operations)],
        _ => Vec::new(),
    };
    Ok(said.into_iter().flatten().collect())
}

fn said(name: &'static str, value: &str, words: String) -> Option<Assumption> {
    Some(Assumption { name, value: value.into(), words })
}

/// Reads 1 and 0 as true and false if there are no other numbers, and 0 or 1 is not the name of
/// something that the completion repeats. If the model has tokens, a release must return one, too.
fn truths(operations: &mut [Operation], has_tokens: bool) -> Option<Assumption> {
    let numbers = || operations.iter().filter(|one| one.result.as_integer().is_some());
    let are_bits = numbers().all(|one| matches!(one.result, Value::Integer(0 | 1)));
    let mut answers = numbers().filter(|one| one.result != one.argument);
    if !are_bits || !answers.any(|one| !has_tokens || one.function != "acquire") {
        return None;
    }
    for operation in operations {
        if let Value::Integer(bit) = operation.result {
            operation.result = (bit == 1).into();
        }
    }
    said("truths", "numbers", "the results 1 and 0 mean true and false, not fencing tokens".into())
}

/// Counts the operations that returned false, in any spelling.
fn refusals(operations: &mut [Operation]) -> Option<Assumption> {
    let mut count = 0;
    for Operation { result, .. } in operations {
        if matches!(result, Value::Text(text) if text.eq_ignore_ascii_case("false")) {
            *result = false.into();
        }
        count += u64::from(*result == false.into());
    }
    let words = format!(
        "operations that returned false ({count}) had no effect; whether they could have \
         succeeded is not judged"
    );
    said("refusals", "no-effect", words).filter(|_| count > 0)
}

fn tokens(operations: &[Operation]) -> Option<Assumption> {
    let acquires = operations.iter().filter(|one| one.function == "acquire");
    let count = acquires.filter(|one| token(&one.result).is_some()).count();
    let words = format!(
        "the numbers that acquires returned ({count}) are not judged: --model lock judges them as \
         fencing tokens"
    );
    said("tokens", "ignored", words).filter(|_| count > 0)
}

fn renewals(operations: &[Operation]) -> Option<Assumption> {
    let is_plain = |one: &Operation| matches!(one.argument, Value::Integer(_) | Value::Text(_));
    let count = operations.iter().filter(|one| one.function == "extend" && is_plain(one)).count();
    let words = format!(
        "the arguments of extend ({count}) are not used: each renewal lasts the ttl of the model"
    );
    said("renewals", "ttl", words).filter(|_| count > 0)
}

/// Counts the sessions that end with an unknown outcome before another one begins.
fn successors(operations: &[Operation]) -> Option<Assumption> {
    let (mut last, mut youngest) = (BTreeMap::new(), 0);
    for operation in operations {
        if last.insert(operation.session, operation).is_none() {
            youngest = operation.invoke.index;
        }
    }
    let count = last.values().filter(|one| one.is_info() && one.invoke.index < youngest).count();
    let words = format!(
        "each client whose last operation has an unknown outcome ({count}) may continue as one \
         client that begins later, and keeps its locks"
    );
    said("owners", "continue", words).filter(|_| count > 0)
}

/// Takes a transfer from its completion if the client chose other accounts or another amount.
fn answered_transfers(operations: &mut [Operation]) -> Option<Assumption> {
    let mut count = 0;
    for transfer in operations.iter_mut().filter(|one| one.function == "transfer" && one.is_ok()) {
        let parts = |map| ["from", "to", "amount"].map(|name| part(map, name));
        let done = parts(&transfer.result);
        if done.iter().all(Option::is_some) && done != parts(&transfer.argument) {
            transfer.argument = transfer.result.clone();
            count += 1;
        }
    }
    let words = format!(
        "transfers whose completion differs from their invocation ({count}) moved what the completion says"
    );
    said("transfers", "completion", words).filter(|_| count > 0)
}

/// Gives each balance of a list its position as its account. Positions count from the first account
/// of the initial value. Without one they count from 0, unless the transfers fit only 1.
fn bare_balances(
    operations: &mut [Operation],
    places: &[Place],
    initial: Option<&Value>,
) -> Result<Option<Assumption>, Stop> {
    let length = |one: &Operation| {
        let list = one.result.as_list().filter(|_| one.function == "read" && one.is_ok())?;
        let is_bare = !list.is_empty() && list.iter().all(|one| one.as_integer().is_some());
        is_bare.then_some(list.len() as i64)
    };
    let lengths = operations.iter().enumerate().filter_map(|(at, one)| Some((length(one)?, at)));
    let Some((longest, at)) = lengths.max_by_key(|(length, _)| *length) else { return Ok(None) };
    let transfers = operations.iter().filter(|one| one.function == "transfer");
    let named: BTreeSet<&Value> = transfers.flat_map(|one| accounts(&one.argument)).collect();
    let names = |account: i64| named.contains(&Value::from(account));
    let first = match initial.and_then(Value::as_list) {
        Some(initial) => {
            let accounts = initial.iter().filter_map(|pair| pair.as_pair()?.0.as_integer());
            accounts.min().unwrap_or(0)
        }
        None => i64::from(names(longest) && !names(0)),
    };
    let has_position = |account: &Value| {
        account
            .as_integer()
            .is_some_and(|account| (first..first.saturating_add(longest)).contains(&account))
    };
    // With an initial value, the balances are compared with the transfers.
    if let Some(account) = named.iter().find(|one| initial.is_some() && !has_position(one)) {
        let reason = format!(
            "this read has balances without accounts, and none is that of the account {account} \
             if positions count from {first}"
        );
        return Err(Stop::at(places[at], reason).suggest(
            "record a map of accounts and balances, or number the accounts in --initial: {1 10, 2 10}",
        ));
    }
    for read in operations.iter_mut().filter(|one| length(one).is_some()) {
        let balances = (first..).zip(read.result.as_list().unwrap_or_default());
        let pairs = balances.map(|(account, balance)| Value::pair(account.into(), balance.clone()));
        read.result = Value::list(pairs);
    }
    let words = format!("the position of a balance in a read is its account, counted from {first}");
    Ok(said("accounts", "positions", words))
}

/// The source and the target of a recorded transfer.
fn accounts(transfer: &Value) -> impl Iterator<Item = &Value> {
    let list = transfer.as_list().unwrap_or_default();
    let account = move |(position, name)| part(transfer, name).or(list.get(position));
    [(0, "from"), (1, "to")].into_iter().filter_map(account)
}
