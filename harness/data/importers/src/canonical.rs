//! Converts arguments and results to the form that the model expects.

use wrack_history::operation::{Operation, Outcome};
use wrack_history::value::Value;

use super::transactions;
use super::vocabulary::{Function, Gives, Takes, part};

/// Converts argument and result to the form that the model expects.
pub(crate) fn canonical(operation: &mut Operation, function: &Function) -> Result<(), String> {
    let abandons = super::broker::abandons(operation);
    let (argument, result) = (&mut operation.argument, &mut operation.result);
    match function.takes {
        Takes::Nothing if abandons => {}
        Takes::Nothing => *argument = Value::Nil,
        Takes::Value => {}
        Takes::Amount(times) => *argument = amount(argument, times)?,
        Takes::Cas if argument.as_pair().is_some() => {
            let is_map = argument.as_pair().is_some_and(|(first, _)| first.as_pair().is_some());
            let names = [["expected", "new"], ["old", "new"], ["from", "to"]];
            if is_map && let Some(pair) = names.iter().find_map(|names| parts(argument, names)) {
                *argument = pair;
            }
        }
        Takes::Cas => {
            return Err(format!("the argument of a cas must be [expected new], not {argument}"));
        }
        Takes::Transfer => *argument = transfer(argument)?,
        Takes::Account => *argument = account(argument)?,
        Takes::Micros => *argument = micros(argument)?,
        Takes::MicrosOf(micro) => *argument = micros_of(micro, argument)?,
        Takes::Transaction(objects) => *argument = transactions::asked(objects, argument)?,
    }
    if operation.outcome != Outcome::Ok {
        *result = Value::Nil;
        return Ok(());
    }
    match (function.gives, &*result) {
        (Gives::Nothing, _) => *result = Value::Nil,
        (Gives::Sum, Value::Integer(_)) => {}
        (Gives::Sum, _) => *result = Value::Nil,
        (Gives::Value | Gives::Read, _) | (Gives::Success | Gives::Truth, Value::Bool(_)) => {}
        (Gives::Success, _) => *result = true.into(),
        (Gives::Truth, _) => *result = Value::Nil,
        (Gives::Balances, _) => *result = balances(result)?,
        (Gives::Transaction, _) => {
            let Takes::Transaction(objects) = function.takes else {
                unreachable!("only transactions return results of transactions")
            };
            *result = transactions::answered(objects, argument, result)?;
        }
        (Gives::Micros, _) => {
            *result = match function.takes {
                Takes::MicrosOf(micro) => micros_of(micro, result)?,
                _ => micros(result)?,
            };
            same_micros(argument, result)?;
        }
    }
    Ok(())
}

/// The amount that an operation adds to a counter; 1 if it has no argument.
fn amount(value: &Value, times: i64) -> Result<Value, String> {
    let amount = if value.is_nil() { Some(1) } else { value.as_integer() };
    let amount = amount.and_then(|amount| amount.checked_mul(times));
    amount
        .map(Value::Integer)
        .ok_or_else(|| format!("the amount added to a counter must be a whole number, not {value}"))
}

fn transfer(value: &Value) -> Result<Value, String> {
    let wrong =
        || format!("a transfer must be {{:from :to :amount}} or [from to amount], not {value}");
    let list = value.as_list().ok_or_else(wrong)?;
    if list.iter().all(|part| part.as_integer().is_some()) && list.len() == 3 {
        return Ok(value.clone());
    }
    parts(value, &["from", "to", "amount"]).ok_or_else(wrong)
}

/// The account that an operation opens, with its initial balance.
fn account(value: &Value) -> Result<Value, String> {
    let list = value.as_list().unwrap_or_default();
    match (parts(value, &["account", "balance"]), list) {
        (Some(parts), _) => Ok(parts),
        (None, [one]) if one.as_pair().is_some() => Ok(one.clone()),
        (None, [_, Value::Integer(_)]) => Ok(value.clone()),
        _ => Err(format!(
            "the argument of open must be [account balance] or {{:account :balance}}, not {value}"
        )),
    }
}

/// The values of these keys of a map, as a list; `None` if one is missing.
fn parts(map: &Value, names: &[&str]) -> Option<Value> {
    names.iter().map(|name| part(map, name).cloned()).collect::<Option<Vec<_>>>().map(Value::list)
}

fn balances(value: &Value) -> Result<Value, String> {
    let wrong =
        || format!("the result of a bank read must be a map of accounts and balances, not {value}");
    let list = value.as_list().filter(|list| list.iter().all(|pair| pair.as_pair().is_some()));
    let mut pairs = list.ok_or_else(wrong)?.to_vec();
    pairs.sort_unstable();
    Ok(Value::list(pairs))
}

/// Micro-operations `[function key value]` with the full names of their functions.
fn micros(value: &Value) -> Result<Value, String> {
    let wrong = |what: &Value| {
        format!("a micro-operation must be [:read key value] or [:write key value], not {what}")
    };
    let micro = |micro: &Value| {
        let Some([Value::Text(function), key, value]) = micro.as_list() else {
            return Err(wrong(micro));
        };
        let function = match function.as_str() {
            "read" | "r" => "read",
            "write" | "w" => "write",
            _ => return Err(wrong(micro)),
        };
        Ok(Value::list([function.into(), key.clone(), value.clone()]))
    };
    let list = value.as_list().ok_or_else(|| wrong(value))?;
    Ok(Value::list(list.iter().map(micro).collect::<Result<Vec<_>, _>>()?))
}

/// One micro-operation for each entry of a map.
fn micros_of(function: &str, value: &Value) -> Result<Value, String> {
    let wrong =
        || format!("a {function} of a multi-register needs a map of keys and values, not {value}");
    let micro = |pair: &Value| {
        let (key, value) = pair.as_pair().ok_or_else(wrong)?;
        Ok(Value::list([function.into(), key.clone(), value.clone()]))
    };
    let list = value.as_list().ok_or_else(wrong)?;
    Ok(Value::list(list.iter().map(micro).collect::<Result<Vec<_>, String>>()?))
}

/// Refuses a result whose micro-operations differ from those that were invoked.
fn same_micros(argument: &Value, result: &Value) -> Result<(), String> {
    let asked = |list: &Value| {
        let parts = |micro: &Value| micro.as_list().map(|parts| parts[..2].to_vec());
        list.as_list().map(|list| list.iter().map(parts).collect::<Vec<_>>())
    };
    match asked(argument) == asked(result) {
        true => Ok(()),
        false => Err(format!(
            "the result {result} does not match the invoked micro-operations {argument}"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{check, refused};

    #[test]
    fn the_argument_of_open_is_read_in_each_notation() {
        let text = |function: &str, value: &str| {
            format!(
                "{{:type :invoke :process 0 :f {function} :value {value}}}
                 {{:type :ok :process 0 :f {function} :value {value}}}"
            )
        };
        for value in ["[7 10]", "{7 10}", "{:account 7 :balance 10}"] {
            check("bank", &text(":open", value), &["0 open([7, 10]) ok nil [0, 1]"]);
        }
        check("bank", &text(":create-account", "[7 10]"), &["0 open([7, 10]) ok nil [0, 1]"]);
        refused(
            "bank",
            &text(":open", "7"),
            "f:1:1: the argument of open must be [account balance] or {:account :balance}, not 7",
        );
    }
}
