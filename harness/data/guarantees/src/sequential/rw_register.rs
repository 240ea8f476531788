//! Registers that transactions read and write, several registers at once.
//!
//! ```text
//! x = 0, y = 0   txn [["w", "x", 1], ["r", "y", nil]] → x = 1, y = 0, answers y = 0
//! ```
//! With all registers together as one object, such a history is linearizable iff it is strict
//! serializable.
//! Source: the rw-register workload of Jepsen's Elle.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;
use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::values::number_in;
use crate::sequential::{INITIAL, Model, ModelError, Values, learned};

/// Transactions of reads and writes; every register has the same initial value, nil by default.
#[derive(Clone, Debug, Default)]
pub struct RwRegister {
    keys: FxHashMap<Value, u32>,
    values: Values,
    /// The number of nil.
    nil: u32,
}

/// An operation on one register. Registers and values are identified by their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Micro {
    /// Writes this value.
    Write(u32, u32),
    /// Reads this value; `None` is nil, which a register returns until it is written, whatever its initial value.
    Read(u32, Option<u32>),
}

impl Model for RwRegister {
    /// The value of each register that has been written.
    type State = BTreeMap<u32, u32>;
    type Step = Vec<Micro>;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "rw-register",
        doc: "Registers to which transactions write unique values, and which they read. The \
              argument of a `txn` is a list of `[\"w\", register, value]` and `[\"r\", register, \
              nil]`, executed atomically in this order; its result is the same list with the \
              values of the reads. Isolation levels judge these histories: `wrack check --model \
              rw-register` reports all levels, `--consistency` checks one.",
    };

    fn initial(&self) -> Self::State {
        BTreeMap::new()
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        self.values.start_at(initial);
        self.nil = self.values.number(&Value::Nil);
        Ok(())
    }

    fn compile(&mut self, operation: &Operation) -> Result<Vec<Micro>, ModelError> {
        let known = learned(operation).filter(|result| !result.is_nil());
        let list = known.unwrap_or(&operation.argument);
        let wrong = || {
            let wanted = "a list of [\"r\" or \"w\", register, value]";
            ModelError::wrong_value(operation, wanted, list)
        };
        let mut micros = Vec::new();
        for entry in list.as_list().ok_or_else(wrong)? {
            let Some([Value::Text(function), key, value]) = entry.as_list() else {
                return Err(wrong());
            };
            let key = number_in(&mut self.keys, key);
            match function.as_str() {
                "w" => micros.push(Micro::Write(key, self.values.number(value))),
                "r" if known.is_none() => (),
                "r" => {
                    let value = (!value.is_nil()).then(|| self.values.number(value));
                    micros.push(Micro::Read(key, value));
                }
                _ => return Err(wrong()),
            }
        }
        Ok(micros)
    }

    fn step(&self, state: &Self::State, step: &Vec<Micro>) -> Option<Self::State> {
        let mut next = state.clone();
        for micro in step {
            match micro {
                Micro::Write(key, value) => {
                    next.insert(*key, *value);
                }
                Micro::Read(key, found) => {
                    let unwritten = if found.is_some() { INITIAL } else { self.nil };
                    if *next.get(key).unwrap_or(&unwritten) != found.unwrap_or(self.nil) {
                        return None;
                    }
                }
            }
        }
        Some(next)
    }
}

#[cfg(test)]
mod tests {
    use super::RwRegister;
    use crate::sequential::testing::{check, check_from, check_refused, txn};

    #[test]
    fn a_transaction_reads_earlier_writes_and_its_own() {
        let (write, read) = (txn("[[w, 1, 7], [r, 1, 7]]"), txn("[[r, 1, 7], [r, 2, nil]]"));
        check::<RwRegister>(&format!("{write}; {read}"), true);
        check::<RwRegister>(&format!("{read}; {write}"), false);
        check::<RwRegister>("txn [[w, 1, 7], [r, 1, 7]] = ?", true);
    }

    #[test]
    fn the_initial_value_can_be_written_again() {
        let write = |value: &str| txn(&format!("[[w, x, {value}]]"));
        let read = |value: &str| txn(&format!("[[r, x, {value}]]"));
        let restored =
            |value: &str| [read(value), write("1"), write(value), read(value)].join("; ");
        check::<RwRegister>(&restored("nil"), true);
        check_from::<RwRegister>("0", &restored("0"), true);
        check_from::<RwRegister>("0", &[write("0"), write("1"), read("0")].join("; "), false);
        check_from::<RwRegister>("0", &[write("0"), read("nil")].join("; "), false);
    }

    #[test]
    fn invalid_transactions_are_refused() {
        check_refused::<RwRegister>(
            &txn("[[cas, 1, 1]]"),
            "txn needs a list of [\"r\" or \"w\", register, value], not [[\"cas\", 1, 1]]",
        );
    }
}
