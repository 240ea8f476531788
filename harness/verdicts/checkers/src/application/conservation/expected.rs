//! The accounts and the total that each read of a bank must show.
//!
//! The initial value or the first read has the accounts that every read shows. Others come with an
//! `open`, which adds its money to the total, or with the first transfer to them.

use std::collections::{BTreeMap, BTreeSet};

use wrack_guarantees::sequential::bank::as_pairs;
use wrack_guarantees::sequential::is_refused;
use wrack_history::{Operation, Outcome, Settings, Value};

use crate::explanation::wrong_total;
use crate::support::words::list;

type Balances = Vec<(Value, i64)>;

/// What the reads of one bank must show.
pub(super) struct Expected<'a> {
    /// The ok reads of all accounts.
    pub reads: Vec<&'a Operation>,
    /// The total without the money of opened accounts, once it is known.
    pub total: Option<i128>,
    /// The accounts that exist from the start, once they are known.
    first: Option<BTreeSet<Value>>,
    /// Each `open` that may have taken effect, with its account and its balance.
    opens: Vec<(&'a Operation, &'a Value, i64)>,
    /// The accounts that a transfer may have created.
    created: BTreeMap<&'a Value, Created>,
    overdraft: bool,
    same_accounts: bool,
}

/// The indexes of the events after which reads may show an account, and must show it.
struct Created {
    may: u64,
    must: u64,
}

impl<'a> Expected<'a> {
    pub fn new(initial: &Value, settings: &Settings, operations: &[&'a Operation]) -> Self {
        let opens = operations.iter().filter(|one| has_effect(one, "open")).filter_map(|open| {
            let (account, balance) = open.argument.as_pair()?;
            Some((*open, account, balance.as_integer()?))
        });
        let opens: Vec<_> = opens.collect();
        // Without an initial value, a bank that opens accounts starts without any.
        let initial = balances(initial).ok().or_else(|| (!opens.is_empty()).then(Vec::new));
        let first = initial.as_ref().map(accounts);
        let reads = of_all_accounts(operations, first.as_ref().map(BTreeSet::len));
        let mut created = created(operations, &reads);
        created.retain(|account, _| !first.as_ref().is_some_and(|first| first.contains(account)));
        Self {
            total: settings.integer("total").map(i128::from).or(initial.as_ref().map(total)),
            overdraft: settings.flag("overdraft").expect("it has a default"),
            same_accounts: settings.flag("same_accounts").expect("it has a default"),
            reads,
            first,
            opens,
            created,
        }
    }

    /// The kind of a wrong read, and why it is wrong. The first read sets what is expected if nothing else does.
    pub fn contradiction(&mut self, read: &Operation) -> Option<(&'static str, String)> {
        const OTHER: &str = "Wrong balances";
        let found = match balances(&read.result) {
            Ok(found) => found,
            Err(why) => return Some((OTHER, why)),
        };
        let (names, sum) = (accounts(&found), total(&found));
        let start = *self.total.get_or_insert(sum);
        self.first.get_or_insert_with(|| {
            names.iter().filter(|name| !self.created.contains_key(name)).cloned().collect()
        });
        if let Some(why) = self.wrong_accounts(read, &found, &names) {
            return Some((OTHER, why));
        }
        let (least, most) = self.opened_money(read, &names);
        let (least, most) = (start + least, start + most);
        if !(least..=most).contains(&sum) {
            let up_to = if least == most { String::new() } else { format!(" to {most}") };
            return Some((
                wrong_total(sum, most),
                format!("a total of {sum} instead of {least}{up_to}"),
            ));
        }
        let negative = found.iter().find(|(_, balance)| *balance < 0 && !self.overdraft);
        negative.map(|(name, balance)| {
            (OTHER, format!("a negative balance of {balance} in account {name}"))
        })
    }

    fn wrong_accounts(
        &self,
        read: &Operation,
        found: &Balances,
        names: &BTreeSet<Value>,
    ) -> Option<String> {
        let opened = self.opens.iter().filter(|(open, name, _)| {
            open.precedes(read) || open.invoke.index < read.complete.index && names.contains(name)
        });
        let created = self.created.iter().filter(|(name, created)| {
            let may = created.may < read.complete.index;
            may && (created.must < read.invoke.index || names.contains(name))
        });
        let later = opened.map(|(_, name, _)| *name).chain(created.map(|(name, _)| *name));
        let right: BTreeSet<&Value> = match self.same_accounts {
            true => self.first.iter().flatten().chain(later).collect(),
            false => names.iter().collect(),
        };
        let mut shown: Vec<&Value> = found.iter().map(|(name, _)| name).collect();
        shown.sort_unstable();
        if shown.iter().eq(&right) {
            return None;
        }
        let missing = right.iter().find(|name| !names.contains(name));
        let more = names.iter().find(|name| !right.contains(name));
        Some(match (self.opens.is_empty(), missing, more) {
            (false, Some(missing), _) => format!("no account {missing}, although it existed,"),
            (false, _, Some(more)) => format!("an account {more}, which had not been opened,"),
            _ => {
                let right: Vec<&Value> = right.into_iter().collect();
                format!("the accounts {} instead of {}", list(&shown), list(&right))
            }
        })
    }

    /// The least and the most money that opens can have added for a read of these accounts.
    fn opened_money(&self, read: &Operation, names: &BTreeSet<Value>) -> (i128, i128) {
        if self.opens.is_empty() {
            return (0, 0);
        }
        let mut origins = BTreeMap::<&Value, usize>::new();
        let opened = self.opens.iter().map(|(_, name, _)| *name);
        for name in opened.chain(self.created.keys().copied()).chain(self.first.iter().flatten()) {
            *origins.entry(name).or_default() += 1;
        }
        let (mut least, mut most) = (0, 0);
        for (open, name, balance) in &self.opens {
            let is_shown = names.contains(name);
            let may = open.invoke.index < read.complete.index && (is_shown || !self.same_accounts);
            let must = open.precedes(read) || may && is_shown && origins[name] == 1;
            least += if must { i128::from(*balance) } else { 0 };
            most += if must || may { i128::from(*balance) } else { 0 };
        }
        (least, most)
    }
}

fn has_effect(operation: &Operation, function: &str) -> bool {
    operation.function == function && operation.outcome != Outcome::Fail && !is_refused(operation)
}

/// The ok reads, without those that ask for fewer accounts than there are.
fn of_all_accounts<'a>(operations: &[&'a Operation], known: Option<usize>) -> Vec<&'a Operation> {
    let reads = operations.iter().copied().filter(|one| one.is_ok() && one.function == "read");
    let named = |read: &Operation| read.argument.as_list().map(<[Value]>::len);
    let most = reads.clone().filter_map(named).chain(known).max();
    reads.filter(|read| named(read).is_none_or(|count| Some(count) == most)).collect()
}

/// The targets of transfers, without the accounts of the first read that are older than any
/// transfer to them.
fn created<'a>(operations: &[&'a Operation], reads: &[&Operation]) -> BTreeMap<&'a Value, Created> {
    let mut created = BTreeMap::new();
    for transfer in operations.iter().filter(|one| has_effect(one, "transfer")) {
        if let Some([_, to, _]) = transfer.argument.as_list() {
            created.entry(to).or_insert(Created { may: transfer.invoke.index, must: u64::MAX });
        }
    }
    let shown = |read: &Operation| accounts(&balances(&read.result).unwrap_or_default());
    let first = reads.first().map(|read| shown(read)).unwrap_or_default();
    for read in reads {
        for account in shown(read) {
            match created.get_mut(&account) {
                Some(one) if one.may < read.complete.index => {
                    one.must = one.must.min(read.complete.index);
                }
                Some(_) if first.contains(&account) => drop(created.remove(&account)),
                _ => (),
            }
        }
    }
    created
}

/// Accounts with their balances. Errors: what is wrong with the value, as a part of a sentence.
fn balances(value: &Value) -> Result<Balances, String> {
    let pairs = as_pairs(value);
    let entries =
        pairs.as_list().ok_or_else(|| format!("{value}, which is not a list of balances,"))?;
    let balance = |entry: &Value| match entry.as_pair() {
        Some((account, Value::Integer(balance))) => Ok((account.clone(), *balance)),
        _ => Err(format!("{entry}, which is not an account with a balance,")),
    };
    entries.iter().map(balance).collect()
}

fn total(balances: &Balances) -> i128 {
    balances.iter().map(|(_, balance)| i128::from(*balance)).sum()
}

fn accounts(balances: &Balances) -> BTreeSet<Value> {
    balances.iter().map(|(account, _)| account.clone()).collect()
}
