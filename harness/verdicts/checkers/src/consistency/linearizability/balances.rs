//! Which transfers each read of balances has seen.
//!
//! The balances that a read returns are the initial ones plus the sum of all transfers before it. All ok transfers
//! that completed before its invocation are among these. Of the others that were invoked before its completion,
//! only some selections add up to the rest. A transfer that is in all of these selections took effect before the
//! read completed; one that is in none of them did so after the read was invoked, or never. The calls get these
//! narrower intervals, which every legal order respects, so the answer of a search remains the same. An
//! indeterminate transfer costs the search only the configurations that the reads leave open.
//!
//! Finding the selections is the subset sum problem, with one sum per account. Transfers are decided account by
//! account: as soon as all transfers of an account are decided, its sum must be exact.

use wrack_guarantees::sequential::Model;
use wrack_guarantees::sequential::bank::{Bank, Step};
use wrack_history::sort::OrderBy;

use super::call::Call;

/// The number of decisions that are tried for one read, and for all reads.
const TRIED_MAX: (u32, u32) = (20_000, 1_000_000);
/// The number of transfers that one read may have seen or not; reads with more are skipped.
const CHOICES_MAX: usize = 256;

/// Narrows the intervals of transfers by each read, in order of completion.
///
/// Shape: the calls are in order of invocation, and remain so. None of them opens an account.
/// Errors: the completion of a read whose balances no selection explains.
pub(super) fn narrow(model: &Bank, calls: &mut [Call<Step>]) -> Result<(), u64> {
    let mut ledger = Ledger::new(model);
    let mut left = TRIED_MAX.1;
    for (read, since) in reads(calls) {
        let (invoke, complete) = (calls[read].invoke, calls[read].complete);
        ledger.advance(calls, complete, since);
        let mut selections = ledger.selections(calls, read);
        let budget = left.min(TRIED_MAX.0);
        let all_tried = selections.count(budget);
        left -= budget - selections.budget;
        if !all_tried {
            continue;
        }
        if selections.explained == 0 {
            return Err(complete);
        }
        for choice in selections.choices {
            let call = &mut calls[choice.transfer.call];
            if choice.seen == selections.explained {
                call.required = true;
                call.complete = call.complete.min(complete);
            } else if choice.seen == 0 {
                call.invoke = call.invoke.max(invoke);
            }
        }
    }
    calls.order_by(|call| call.invoke);
    Ok(())
}

/// The reads in order of completion, each with the first invocation among itself and all later ones.
fn reads(calls: &[Call<Step>]) -> Vec<(usize, u64)> {
    let reads = calls.iter().enumerate();
    let reads = reads.filter(|(_, call)| matches!(call.step, Step::Read(Some(_))));
    let mut reads: Vec<_> = reads.map(|(index, call)| (index, call.invoke)).collect();
    reads.sort_unstable_by_key(|(index, _)| calls[*index].complete);
    for place in (1..reads.len()).rev() {
        reads[place - 1].1 = reads[place - 1].1.min(reads[place].1);
    }
    reads
}

/// A transfer that changes balances.
#[derive(Clone, Copy)]
struct Transfer {
    /// Its index among the calls.
    call: usize,
    from: usize,
    to: usize,
    amount: i128,
}

impl Transfer {
    fn of(call: usize, step: &Step) -> Option<Self> {
        match *step {
            Step::Transfer { from, to, amount } if from != to && amount != 0 => {
                Some(Self { call, from: from as usize, to: to as usize, amount: amount.into() })
            }
            _ => None,
        }
    }

    /// Moves the amount (1), or moves it back (-1).
    fn change(&self, balances: &mut [i128], times: i128) {
        balances[self.from] -= times * self.amount;
        balances[self.to] += times * self.amount;
    }
}

/// The transfers that were invoked so far.
struct Ledger {
    /// The balances after the transfers that every further read has seen.
    settled: Vec<i128>,
    /// The other transfers.
    open: Vec<Transfer>,
    /// The number of calls that were invoked.
    invoked: usize,
}

impl Ledger {
    fn new(model: &Bank) -> Self {
        let mut settled = model.initial();
        settled.resize(model.accounts(), 0);
        Self { settled, open: Vec::new(), invoked: 0 }
    }

    /// Adds the transfers that were invoked before `now`; all further reads are invoked at `since` or later.
    fn advance(&mut self, calls: &[Call<Step>], now: u64, since: u64) {
        while let Some(call) = calls.get(self.invoked).filter(|call| call.invoke < now) {
            self.open.extend(Transfer::of(self.invoked, &call.step));
            self.invoked += 1;
        }
        let settled = self.open.extract_if(.., |transfer| calls[transfer.call].complete < since);
        settled.for_each(|transfer| transfer.change(&mut self.settled, 1));
    }

    /// The transfers that the read may have seen or not.
    fn selections(&self, calls: &[Call<Step>], read: usize) -> Selections {
        let mut balances = self.settled.clone();
        let mut open = self.open.clone();
        let seen = open.extract_if(.., |one| calls[one.call].complete < calls[read].invoke);
        seen.for_each(|transfer| transfer.change(&mut balances, 1));
        let mut found = vec![None; balances.len()];
        if let Step::Read(Some(list)) = &calls[read].step {
            list.iter().for_each(|(account, now)| found[*account as usize] = Some((*now).into()));
        }
        Selections::new(open, balances, found)
    }
}

/// A transfer that a read may have seen or not.
struct Choice {
    transfer: Transfer,
    /// The least and the greatest sum of the later choices, for the accounts `from` and `to`.
    later: [(i128, i128); 2],
    /// The number of selections that contain it.
    seen: u32,
}

/// The selections of transfers that explain the balances of a read.
struct Selections {
    choices: Vec<Choice>,
    /// The least and the greatest sum of all choices, for each account.
    bounds: Vec<(i128, i128)>,
    /// The choices that are selected now.
    selected: Vec<usize>,
    /// The balances after these.
    balances: Vec<i128>,
    /// The balances that the read returned.
    found: Vec<Option<i128>>,
    /// The number of selections that explain it.
    explained: u32,
    /// The number of decisions that may still be tried.
    budget: u32,
}

impl Selections {
    fn new(mut open: Vec<Transfer>, balances: Vec<i128>, found: Vec<Option<i128>>) -> Self {
        open.retain(|one| found[one.from].is_some() || found[one.to].is_some());
        open.order_by(|one| one.from.min(one.to));
        let mut later = vec![(0, 0); balances.len()];
        let choice = |transfer: Transfer| {
            let Transfer { from, to, amount, .. } = transfer;
            let choice = Choice { transfer, later: [later[from], later[to]], seen: 0 };
            later[from].0 -= amount;
            later[to].1 += amount;
            choice
        };
        let mut choices: Vec<Choice> = open.into_iter().rev().map(choice).collect();
        choices.reverse();
        Self {
            choices,
            bounds: later,
            selected: Vec::new(),
            balances,
            found,
            explained: 0,
            budget: 0,
        }
    }

    /// Counts all selections that explain the read. Returns whether the budget was sufficient.
    fn count(&mut self, budget: u32) -> bool {
        self.budget = budget;
        let mut accounts = 0..self.balances.len();
        let in_reach = accounts.all(|account| self.is_in_reach(account, self.bounds[account]));
        self.choices.len() <= CHOICES_MAX && (!in_reach || self.decide(0))
    }

    /// Decides the choices from this place on in every way. Returns whether the budget was sufficient.
    fn decide(&mut self, place: usize) -> bool {
        let Some(&Choice { transfer, later, .. }) = self.choices.get(place) else {
            self.explained += 1;
            self.selected.iter().for_each(|place| self.choices[*place].seen += 1);
            return true;
        };
        let Some(budget) = self.budget.checked_sub(1) else {
            return false;
        };
        self.budget = budget;
        let fits = |all: &Self| {
            all.is_in_reach(transfer.from, later[0]) && all.is_in_reach(transfer.to, later[1])
        };
        if fits(self) && !self.decide(place + 1) {
            return false;
        }
        transfer.change(&mut self.balances, 1);
        self.selected.push(place);
        let all_tried = !fits(self) || self.decide(place + 1);
        self.selected.pop();
        transfer.change(&mut self.balances, -1);
        all_tried
    }

    /// Whether changes between these bounds can lead to the balance that the read returned.
    fn is_in_reach(&self, account: usize, (least, most): (i128, i128)) -> bool {
        let missing = self.found[account].map(|found| found - self.balances[account]);
        missing.is_none_or(|missing| (least..=most).contains(&missing))
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Settings, Value, Verdict};

    use super::super::GUARANTEE;
    use crate::Evidence;
    use crate::support::story;

    /// Forty transfers of unknown outcome between ten accounts, and reads after some of them took effect. The
    /// last read returns `more` than one account has, and as much less of another one.
    fn verdict(more: i64) -> Verdict {
        let transfer = |number: i64| (number % 10, (number * 7 + 1) % 10, 1 + number * 13 % 20);
        let mut balances = [100; 10];
        let mut text = String::new();
        for number in 0..40 {
            let (from, to, amount) = transfer(number);
            text += &format!("p{number} transfer k [{from},{to},{amount}] {}..?\n", 1 + number);
        }
        for read in 0..20 {
            let (from, to, amount) = transfer(2 * read + read % 2);
            balances[from as usize] -= amount;
            balances[to as usize] += amount;
            if read == 19 {
                balances[3] += more;
                balances[8] -= more;
            }
            let found: Vec<String> =
                balances.iter().enumerate().map(|(at, now)| format!("[{at},{now}]")).collect();
            let at = 100 + 10 * read;
            text += &format!("p99 read k - {at}..{} [{}]\n", at + 5, found.join(","));
        }
        let history = story::history(&text);
        let accounts = (0..10).map(|account: i64| Value::pair(account.into(), 100.into()));
        let initial = Value::list(accounts);
        let few = Evidence {
            initial: &initial,
            states_max: 10_000,
            ..Evidence::of_history(&history, "bank")
        };
        GUARANTEE.judge(&few, &Settings::default()).verdict
    }

    #[test]
    fn many_transfers_of_unknown_outcome_are_decided_by_the_reads() {
        assert_eq!(verdict(0), Verdict::Valid);
        assert_eq!(verdict(1), Verdict::Invalid);
    }
}
