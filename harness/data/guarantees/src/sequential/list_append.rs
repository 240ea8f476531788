//! Lists that transactions append to and read, several lists at once.
//!
//! ```text
//! x = [], y = [1]   txn [["append", "x", 2], ["r", "y", nil]] → x = [2], y = [1], answers y = [1]
//! ```
//! With all lists together as one object, such a history is linearizable iff it is strict
//! serializable.
//! Source: the list-append workload of Jepsen's Elle.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;
use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::values::number_in;
use crate::sequential::{Model, ModelError, Values, learned};

/// Transactions of appends and reads; every list is initially empty.
#[derive(Clone, Debug, Default)]
pub struct ListAppend {
    keys: FxHashMap<Value, u32>,
    values: Values,
}

/// An operation on one list. Lists and elements are identified by their numbers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Micro {
    /// Appends this element.
    Append(u32, u32),
    /// Reads the list and returns these elements; `None` if the result is unknown.
    Read(u32, Option<Vec<u32>>),
}

impl Model for ListAppend {
    /// The elements of each non-empty list.
    type State = BTreeMap<u32, Vec<u32>>;
    type Step = Vec<Micro>;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "list-append",
        doc: "Lists to which transactions append unique elements, and which they read. The \
              argument of a `txn` is a list of `[\"append\", list, element]` and `[\"r\", list, \
              nil]`, executed atomically in this order; its result is the same list with the \
              values of the reads. Isolation levels judge these histories: `wrack check --model \
              list-append` reports all levels, `--consistency` checks one.",
    };

    fn initial(&self) -> Self::State {
        BTreeMap::new()
    }

    fn compile(&mut self, operation: &Operation) -> Result<Vec<Micro>, ModelError> {
        let known = learned(operation).filter(|result| !result.is_nil());
        let list = known.unwrap_or(&operation.argument);
        let wrong = || {
            let wanted = "a list of [\"append\", list, element] or [\"r\", list, elements]";
            ModelError::wrong_value(operation, wanted, list)
        };
        let mut micros = Vec::new();
        for entry in list.as_list().ok_or_else(wrong)? {
            let Some([Value::Text(function), key, value]) = entry.as_list() else {
                return Err(wrong());
            };
            let key = number_in(&mut self.keys, key);
            micros.push(match function.as_str() {
                "append" => Micro::Append(key, self.values.number(value)),
                "r" if known.is_none() => Micro::Read(key, None),
                "r" => {
                    let elements = value.as_list().unwrap_or(&[]);
                    let elements = elements.iter().map(|element| self.values.number(element));
                    Micro::Read(key, Some(elements.collect()))
                }
                _ => return Err(wrong()),
            });
        }
        Ok(micros)
    }

    fn step(&self, state: &Self::State, step: &Vec<Micro>) -> Option<Self::State> {
        let mut next = state.clone();
        for micro in step {
            match micro {
                Micro::Append(key, element) => next.entry(*key).or_default().push(*element),
                Micro::Read(_, None) => (),
                Micro::Read(key, Some(found)) => {
                    let elements = next.get(key).map_or(&[][..], Vec::as_slice);
                    if elements != found.as_slice() {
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
    use super::ListAppend;
    use crate::sequential::testing::{check, check_refused, txn};

    #[test]
    fn a_transaction_reads_earlier_appends_and_its_own() {
        let write = txn("[[append, 1, 7]]");
        let read = txn("[[r, 1, [7]], [append, 1, 8], [r, 1, [7, 8]], [r, 2, []]]");
        check::<ListAppend>(&format!("{write}; {read}"), true);
        check::<ListAppend>(&format!("{read}; {write}"), false);
        check::<ListAppend>("txn [[append, 1, 7]] = ?", true);
    }

    #[test]
    fn invalid_transactions_are_refused() {
        check_refused::<ListAppend>(
            "txn 1 = 1",
            "txn needs a list of [\"append\", list, element] or [\"r\", list, elements], not 1",
        );
    }
}
