//! Accounts with transfers between them.
//!
//! ```text
//! a = 5, b = 0   transfer [a, b, 3] → a = 2, b = 3   transfer [a, b, 3] = false   read = [[a, 2], [b, 3]]
//! ```
//! Source: the bank workload of Jepsen.

use rustc_hash::FxHashMap;
use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::values::{number_in, numbered};
use crate::sequential::{Effect, Model, ModelError, learned};

/// `transfer` with `[from, to, amount]`, and `read` of `[account, balance]` pairs. At the start
/// every account is empty, or has the balance in the list of `[account, balance]` pairs given to
/// [`Model::start_at`].
#[derive(Clone, Debug, Default)]
pub struct Bank {
    numbers: FxHashMap<Value, u32>,
    initial: Vec<i128>,
    /// Whether the history opens accounts, so that the total grows.
    opens: bool,
}

/// The effect of an operation on a bank. Accounts are identified by their numbers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// The returned balances, sorted by account. `None` if the result is unknown.
    Read(Option<Vec<(u32, i64)>>),
    /// It returned two balances of one account, which is never legal.
    Twice,
    /// It moves money.
    Transfer {
        from: u32,
        to: u32,
        /// The amount; not negative.
        amount: i64,
    },
    /// An empty account receives new money.
    Open {
        account: u32,
        /// The amount; not negative.
        amount: i64,
    },
    /// A refused transfer: the balance of the account was less than the amount.
    Short { from: u32, amount: i64 },
}

impl Model for Bank {
    /// Balances by account number, without empty ones at the end; no sum overflows.
    type State = Vec<i128>;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "bank",
        doc: "Accounts with balances, initially 0. `transfer` with `[from, to, amount]` moves \
              money. A transfer that would make a balance negative is refused: it fails or returns \
              `false`. `read` returns a list of `[account, balance]`, for all accounts or some of \
              them; in a list of bare balances the position is the account, from 0. `open` with `[account, balance]` creates an account, which must be empty until \
              then.",
    };

    fn initial(&self) -> Vec<i128> {
        self.initial.clone()
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        let wrong = || ModelError::wrong_initial::<Self>(initial);
        for (account, balance) in balances(&as_pairs(initial)).ok_or_else(wrong)? {
            let account = self.account(account);
            *balance_mut(&mut self.initial, account) = balance.into();
        }
        trim(&mut self.initial);
        Ok(())
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        match operation.function.as_str() {
            "read" => self.compile_read(operation),
            "transfer" => self.compile_transfer(operation),
            "open" => self.compile_open(operation),
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn step(&self, state: &Vec<i128>, step: &Step) -> Option<Vec<i128>> {
        match step {
            Step::Read(found) => {
                let mut found = found.iter().flatten();
                let legal =
                    found.all(|(account, found)| balance(state, *account) == i128::from(*found));
                legal.then(|| state.clone())
            }
            Step::Twice => None,
            Step::Transfer { from, to, amount } => {
                let amount = i128::from(*amount);
                (balance(state, *from) >= amount).then(|| {
                    let mut next = state.clone();
                    *balance_mut(&mut next, *from) -= amount;
                    *balance_mut(&mut next, *to) += amount;
                    trim(&mut next);
                    next
                })
            }
            Step::Open { account, amount } => (balance(state, *account) == 0).then(|| {
                let mut next = state.clone();
                *balance_mut(&mut next, *account) = i128::from(*amount);
                trim(&mut next);
                next
            }),
            Step::Short { from, amount } => {
                (balance(state, *from) < i128::from(*amount)).then(|| state.clone())
            }
        }
    }

    fn show(&self, balances: &Vec<i128>) -> String {
        let told = |(account, balance): (usize, &i128)| {
            format!("{} {balance}", numbered(&self.numbers, account as u32))
        };
        balances.iter().enumerate().map(told).collect::<Vec<_>>().join(", ")
    }

    fn effect(&self, step: &Step) -> Effect {
        match step {
            Step::Transfer { .. } | Step::Open { .. } => Effect::Any,
            Step::Read(_) | Step::Twice | Step::Short { .. } => Effect::None,
        }
    }

    /// A transfer helps a read of its accounts, and a refused transfer from its source.
    fn helps(&self, _: &Vec<i128>, step: &Step, read: &Step) -> bool {
        let Step::Transfer { from, to, amount } = step else {
            return matches!(step, Step::Open { .. });
        };
        match read {
            _ if from == to || *amount == 0 => false,
            Step::Read(found) => {
                found.iter().flatten().any(|(account, _)| account == from || account == to)
            }
            Step::Short { from: short, .. } => short == from,
            Step::Twice | Step::Transfer { .. } | Step::Open { .. } => false,
        }
    }

    /// Transfers commute, unless one takes money from an account that the other changes.
    fn touches(&self, one: &Step, other: &Step) -> bool {
        let (Step::Transfer { from: a, to: b, .. }, Step::Transfer { from: c, to: d, .. }) =
            (one, other)
        else {
            return true;
        };
        a == c || a == d || b == c
    }
}

impl Bank {
    /// The sum of all balances, which no transfer changes; `None` if the history opens accounts.
    pub fn total(&self) -> Option<i128> {
        (!self.opens).then(|| self.initial.iter().sum())
    }

    /// The number of accounts that the history names.
    pub fn accounts(&self) -> usize {
        self.numbers.len()
    }

    fn account(&mut self, name: &Value) -> u32 {
        number_in(&mut self.numbers, name)
    }

    fn compile_read(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        let Some(list) = learned(operation) else {
            return Ok(Step::Read(None));
        };
        let wanted = "a list of [account, balance] as its result";
        let pairs = as_pairs(list);
        let found =
            balances(&pairs).ok_or_else(|| ModelError::wrong_value(operation, wanted, list))?;
        let mut found: Vec<(u32, i64)> =
            found.into_iter().map(|(account, balance)| (self.account(account), balance)).collect();
        found.sort_unstable();
        found.dedup();
        let twice = found.windows(2).any(|pair| pair[0].0 == pair[1].0);
        Ok(if twice { Step::Twice } else { Step::Read(Some(found)) })
    }

    fn compile_transfer(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        let argument = &operation.argument;
        let wrong = || {
            let wanted = "[from, to, amount] with an amount that is not negative";
            ModelError::wrong_value(operation, wanted, argument)
        };
        let [from, to, Value::Integer(amount @ 0..)] = argument.as_list().ok_or_else(wrong)? else {
            return Err(wrong());
        };
        let (from, to, amount) = (self.account(from), self.account(to), *amount);
        match learned(operation) {
            Some(Value::Bool(false)) => Ok(Step::Short { from, amount }),
            _ => Ok(Step::Transfer { from, to, amount }),
        }
    }

    fn compile_open(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        let wanted = "[account, balance] with a balance that is not negative";
        match operation.argument.as_pair() {
            Some((account, Value::Integer(amount @ 0..))) => {
                self.opens = true;
                Ok(Step::Open { account: self.account(account), amount: *amount })
            }
            _ => Err(ModelError::wrong_value(operation, wanted, &operation.argument)),
        }
    }
}

/// Converts a list of bare balances to `[position, balance]` pairs. Other values stay as they are.
pub fn as_pairs(balances: &Value) -> Value {
    match balances.as_list() {
        Some(list) if list.iter().all(|balance| balance.as_integer().is_some()) => {
            let pair =
                |(account, balance): (i64, &Value)| Value::pair(account.into(), balance.clone());
            Value::list((0..).zip(list).map(pair))
        }
        _ => balances.clone(),
    }
}

/// The pairs of a list of `[account, balance]`; none for nil.
fn balances(list: &Value) -> Option<Vec<(&Value, i64)>> {
    let pairs = if list.is_nil() { &[] } else { list.as_list()? };
    let pairs = pairs.iter().map(Value::as_pair);
    pairs.map(|pair| Some((pair?.0, pair?.1.as_integer()?))).collect()
}

fn balance(state: &[i128], account: u32) -> i128 {
    state.get(account as usize).copied().unwrap_or(0)
}

fn balance_mut(state: &mut Vec<i128>, account: u32) -> &mut i128 {
    let place = account as usize;
    if state.len() <= place {
        state.resize(place + 1, 0);
    }
    &mut state[place]
}

fn trim(state: &mut Vec<i128>) {
    while state.last() == Some(&0) {
        state.pop();
    }
}

#[cfg(test)]
mod tests {
    use super::Bank;
    use crate::sequential::testing::{check_from, check_refused, started};

    const START: &str = "[[a, 5], [b, 0]]";

    fn check(steps: &str, legal: bool) {
        check_from::<Bank>(START, steps, legal);
    }

    #[test]
    fn transfers_neither_create_nor_destroy_money() {
        check("transfer [a, b, 3]; read = [[a, 2], [b, 3]]; read = [[b, 3]]; read = []", true);
        check("transfer [a, b, 3]; read = [[a, 5], [b, 0]]", false);
        check("transfer [a, b, 3]; read = [[a, 2], [b, 2]]", false);
        check("transfer [a, b, 3]; read = [[a, 2], [a, 3]]", false);
        check("transfer [a, b, 1] = ?; read = [[a, 4]]", true);
        assert_eq!(started::<Bank>(START).unwrap().total(), Some(5));
    }

    #[test]
    fn an_account_is_opened_with_new_money() {
        check("open [c, 7]; transfer [c, a, 3]; read = [[a, 8], [b, 0], [c, 4]]", true);
        check("open [c, 7]; transfer [c, a, 3]; read = [[a, 5], [b, 0], [c, 7]]", false);
        check("open [c, 7]; open [c, 7]", false);
    }

    #[test]
    fn an_account_is_never_overdrawn() {
        check("transfer [a, b, 6]; read = [[a, -1], [b, 6]]", false);
        check("transfer [a, b, 6] = false; read = [[a, 5]]", true);
        check("transfer [a, b, 5] = false", false);
    }

    #[test]
    fn invalid_operations_are_refused() {
        check_refused::<Bank>(
            "transfer [a, b, -1]",
            "transfer needs [from, to, amount] with an amount that is not negative, not \
             [\"a\", \"b\", -1]",
        );
        let why = "read needs a list of [account, balance] as its result, not 7";
        check_refused::<Bank>("read = 7", why);
        check_refused::<Bank>("deposit 7", "the model bank has no function \"deposit\"");
        assert!(started::<Bank>("7").is_err());
    }
}
