//! `transfers`: money moves between the accounts of a bank.

use wrack_history::catalogue::{ParameterInfo, WorkloadInfo};
use wrack_history::{Settings, Value};

use crate::Stream;
use crate::client::Argument;
use crate::workloads::{Entry, Question};

const ACCOUNTS_MAX: i64 = 1_000;
/// Upper bound of balances and amounts.
const AMOUNT_MAX: i64 = 1_000_000;

/// The workload `transfers`.
pub const ENTRY: Entry = Entry {
    info: &WorkloadInfo {
        name: "transfers",
        doc: "Each key is a bank with `accounts` accounts, numbered from 0, which start with `balance` \
              each. `transfer` takes `[from, to, amount]` with an amount from 1 to `amount_max` and two \
              different accounts; it returns nil, or `false` if the balance is too low. `read` takes a \
              list of accounts, which always contains all of them here, and returns `[account, balance]` \
              for each. Most scenarios use one bank (`keys = 1`).",
        functions: &["transfer", "read"],
        model: "bank",
        parameters: &[
            ParameterInfo::integer(
                "accounts",
                (2, ACCOUNTS_MAX),
                10,
                "number of accounts in a bank",
            )
            .drawn_from(2, 20),
            ParameterInfo::integer(
                "balance",
                (0, AMOUNT_MAX),
                100,
                "initial balance of each account; the design must use the same value",
            )
            .drawn_from(10, 1_000),
            ParameterInfo::integer(
                "amount_max",
                (1, AMOUNT_MAX),
                20,
                "largest amount of one transfer",
            )
            .drawn_from(1, 100),
        ],
    },
    argument,
    initial,
    last_read,
};

fn accounts(settings: &Settings) -> i64 {
    settings.integer("accounts").unwrap_or(10)
}

fn argument(question: &Question<'_>, stream: &mut Stream) -> Argument {
    let settings = question.settings;
    let accounts = accounts(settings);
    Argument::Value(match question.function {
        "transfer" => {
            let from = stream.below(accounts as u64) as i64;
            // Another account than `from`.
            let to = (from + 1 + stream.below(accounts as u64 - 1) as i64) % accounts;
            let amount_max = settings.integer("amount_max").unwrap_or(20);
            let amount = 1 + stream.below(amount_max as u64) as i64;
            Value::list([from, to, amount].map(Value::from))
        }
        _ => last_read(settings).1,
    })
}

fn initial(settings: &Settings) -> Value {
    let balance = settings.integer("balance").unwrap_or(100);
    Value::list((0..accounts(settings)).map(|account| Value::pair(account.into(), balance.into())))
}

fn last_read(settings: &Settings) -> (&'static str, Value) {
    ("read", Value::list((0..accounts(settings)).map(Value::from)))
}

#[cfg(test)]
mod tests {
    use wrack_history::{Setting, Settings, Value};

    use super::ENTRY;
    use crate::client::Argument;
    use crate::workloads::plan::tests::arguments_with;

    #[test]
    fn a_transfer_is_between_two_accounts_and_a_read_is_of_all() {
        let settings = Settings::default()
            .with("accounts", Setting::Integer(3))
            .with("balance", Setting::Integer(7))
            .with("amount_max", Setting::Integer(2));
        for drawn in arguments_with(&ENTRY, "transfer", &settings) {
            let Argument::Value(value) = drawn else { panic!("a value") };
            let [from, to, amount] = value.as_list().unwrap() else { panic!("three") };
            assert!(from != to && (1..=2).contains(&amount.as_integer().unwrap()), "{value}");
            let account = |account: &Value| (0..3).contains(&account.as_integer().unwrap());
            assert!(account(from) && account(to), "{value}");
        }
        let all = Value::list([0, 1, 2].map(Value::from));
        assert_eq!(arguments_with(&ENTRY, "read", &settings)[0], Argument::Value(all));
        assert_eq!((ENTRY.initial)(&settings).to_string(), "[[0, 7], [1, 7], [2, 7]]");
    }
}
