//! Contradictions in a bank.

use std::collections::{BTreeMap, BTreeSet};

use wrack_guarantees::sequential::bank::as_pairs;
use wrack_history::{Conflict, Operation, Value};

use super::{Explainer, Explanation, explanation};
use crate::explanation::{Wording, wrong_total};
use crate::support::words::{count, done_at};

/// The number of accounts whose wrong balance the text mentions.
const BALANCES_MAX: usize = 3;

/// The accounts of a read or of the initial value, with their balances.
fn balances(value: &Value) -> Vec<(Value, i64)> {
    let pairs = as_pairs(value);
    let pairs = pairs.as_list().unwrap_or_default().iter().filter_map(Value::as_pair);
    pairs.filter_map(|(account, balance)| Some((account.clone(), balance.as_integer()?))).collect()
}

impl<'a> Explainer<'a> {
    pub(super) fn bank(&self) -> Option<Explanation<'a>> {
        // The patterns below expect only transfers and reads.
        if self.whole.iter().any(|one| one.function == "open") {
            return None;
        }
        self.overdrawn()
            .or_else(|| self.wrong_total())
            .or_else(|| Some(self.since_a_read(self.certain_only("other transfer"))))
    }

    /// Extends an explanation. If the bank starts from a read, the text mentions that read. If the
    /// only other read is wrong for any outcome of the indeterminate transfers, the text lists its
    /// impossible balances.
    fn since_a_read(&self, mut told: Explanation<'a>) -> Explanation<'a> {
        if let Some(read) = self.since {
            told.text.proof = format!(
                "starting from the balances that {} found at {}, {}",
                self.the_read(read),
                done_at(self.full(read)),
                told.text.proof
            );
            told.operations.push(self.full(read));
        }
        let mut reads = self.statements();
        if let (Some((read, found)), None) = (reads.next(), reads.next()) {
            let wrong: Vec<String> = self.impossible(&found).take(BALANCES_MAX).collect();
            if let Some(first) = wrong.first() {
                told.text.kind = "Wrong balance".into();
                told.text.statement = format!("{} {first}", self.the_read(read));
                told.conflict = Conflict::alone(read);
            }
            for balance in wrong.iter().skip(1) {
                told.text.proof += &format!("; it also {balance}");
            }
        }
        told
    }

    /// Balances that do not result from the certain transfers, alone or with any of the others.
    fn impossible(&self, found: &[(Value, i64)]) -> impl Iterator<Item = String> {
        let mut left: BTreeMap<Value, (i128, i128)> = BTreeMap::new();
        for (account, balance) in balances(self.initial) {
            left.insert(account, (balance.into(), balance.into()));
        }
        let moves = |one: &&Operation| one.function == "transfer" && one.result != false.into();
        for transfer in self.small.iter().filter(moves) {
            if let Some([from, to, amount]) = transfer.argument.as_list()
                && let Some(amount) = amount.as_integer().map(i128::from)
            {
                let certain = if transfer.is_ok() { amount } else { 0 };
                let (least, most) = left.entry(from.clone()).or_default();
                (*least, *most) = (*least - amount, *most - certain);
                let (least, most) = left.entry(to.clone()).or_default();
                (*least, *most) = (*least + certain, *most + amount);
            }
        }
        found.iter().filter_map(move |(account, found)| {
            let (least, most) = left.get(account).copied().unwrap_or_default();
            let between = match least == most {
                true => least.to_string(),
                false => format!("{least} to {most}"),
            };
            (!(least..=most).contains(&i128::from(*found))).then(|| {
                format!("found {found} in account {account}, but the transfers leave {between}")
            })
        })
    }

    /// Reads, with the balances that they found.
    fn statements(&self) -> impl Iterator<Item = (&'a Operation, Vec<(Value, i64)>)> {
        self.ok_reads().map(|read| (read, balances(&read.result)))
    }

    fn overdrawn(&self) -> Option<Explanation<'a>> {
        self.statements().find_map(|(read, found)| {
            let (account, balance) = found.iter().find(|(_, balance)| *balance < 0)?;
            let text = Wording::new(
                "Overdrawn account",
                format!(
                    "{} found {balance} in account {account}, but no transfer may overdraw an \
                     account",
                    self.the_read(read)
                ),
            );
            explanation(text, Conflict::alone(read), [read])
        })
    }

    fn wrong_total(&self) -> Option<Explanation<'a>> {
        let initial = balances(self.initial);
        let total: i128 = initial.iter().map(|(_, balance)| i128::from(*balance)).sum();
        let transfers = self.whole.iter().filter(|one| one.function == "transfer");
        let mut accounts: BTreeSet<&Value> = transfers
            .flat_map(|one| one.argument.as_list().unwrap_or_default().iter().take(2))
            .collect();
        accounts.extend(initial.iter().map(|(account, _)| account));
        self.statements().find_map(|(read, found)| {
            let sum: i128 = found.iter().map(|(_, balance)| i128::from(*balance)).sum();
            let seen: BTreeSet<&Value> = found.iter().map(|(account, _)| account).collect();
            if sum == total || !accounts.is_subset(&seen) || seen.len() < found.len() {
                return None;
            }
            let read_name = self.the_read(read);
            let text = Wording::new(
                wrong_total(sum, total),
                format!("{read_name} found {sum} across all accounts instead of {total}"),
            );
            explanation(text, Conflict::alone(read), [read])
        })
    }

    /// Lists the operations that certainly took effect. The others make no difference.
    pub(super) fn certain_only(&self, noun: &str) -> Explanation<'a> {
        let mut told = self.list_of(self.small.iter().filter(|operation| operation.is_ok()));
        let others = self.small.len() - told.operations.len();
        if others > 0 {
            let others = count(others, noun);
            told.text.proof = format!("whether or not {others} took effect, {}", told.text.proof);
        }
        told
    }
}
