//! Banks: no read may show a changed total or an overdrawn account.
//!
//! In any order, transfers keep the sum of all balances, and no balance falls below zero. So a read
//! of all accounts with a different sum is a contradiction by itself. So is a read of a negative
//! balance that is lower than the initial one. The general search decides all other cases, after
//! [`balances`] has narrowed the intervals of transfers.

use wrack_guarantees::sequential::bank::{Bank, Step};
use wrack_guarantees::sequential::{Model, ModelError, Specification};
use wrack_history::Operation;

use super::balances;
use super::call::{Answer, Call, Core, Decision, Task, calls};
use super::search::by_search;

pub(super) fn decide(task: Task<'_>) -> Result<Decision, ModelError> {
    let (model, mut calls) = task.compile::<Bank>()?;
    let wrong = calls.iter().filter(|call| is_wrong(&model, call));
    if let Some(call) = wrong.min_by_key(|call| call.complete) {
        return Ok((Answer::Contradiction(Core::Among(vec![call.operation])), "totals"));
    }
    let is_doubtful = |call: &Call<Step>| !call.required;
    if model.total().is_some()
        && calls.iter().any(is_doubtful)
        && let Err(stuck) = balances::narrow(&model, &mut calls)
    {
        return Ok((Answer::Contradiction(Core::Stuck(stuck)), "totals"));
    }
    Ok(by_search(&model, &calls, task.states_max))
}

/// Reads of every account that occurs in the operations.
pub(super) fn full_reads<'a>(
    specification: Specification<'_>,
    operations: &[&'a Operation],
) -> Result<Vec<&'a Operation>, ModelError> {
    let mut model: Bank = specification.start()?;
    let calls = calls(&mut model, operations)?;
    let names_all = |call: &&Call<Step>| match &call.step {
        Step::Read(Some(found)) => found.len() == model.accounts(),
        _ => false,
    };
    let full = calls.iter().filter(names_all);
    Ok(full.map(|call| operations[call.operation as usize]).collect())
}

fn is_wrong(model: &Bank, call: &Call<Step>) -> bool {
    let found = match &call.step {
        Step::Read(Some(found)) => found,
        Step::Twice => return true,
        _ => return false,
    };
    let sum: i128 = found.iter().map(|(_, balance)| i128::from(*balance)).sum();
    let initial = model.initial();
    let overdrawn = |(account, balance): &(u32, i64)| {
        let first = initial.get(*account as usize).copied().unwrap_or(0);
        *balance < 0 && i128::from(*balance) < first
    };
    let total = model.total().filter(|_| found.len() == model.accounts());
    total.is_some_and(|total| sum != total) || found.iter().any(overdrawn)
}
