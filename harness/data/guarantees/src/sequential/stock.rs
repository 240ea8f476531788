//! A stock of equal pieces, which clients buy until it is sold out.
//!
//! ```text
//! 3 left  buy 2 → true, 1 left   buy 2 → false   read → 1
//! ```
//! Nothing returns to the stock: a refused order has taken nothing.

use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::{Effect, Model, ModelError, learned};

/// `buy` and `read`; initially empty, so a workload gives the number of pieces.
#[derive(Clone, Debug, Default)]
pub struct Stock {
    pieces: i64,
}

/// The effect of an operation on a stock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// Takes this many pieces if there are enough.
    Buy {
        /// The number of pieces.
        count: i64,
        /// Whether it was successful, if that is known.
        sold: Option<bool>,
    },
    /// Returns what is left; `None` if the result is unknown.
    Read(Option<i64>),
}

impl Model for Stock {
    /// The number of pieces that are left.
    type State = i64;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "stock",
        doc: "A number of pieces. `buy` takes as many as its argument says and returns true, or \
              returns false if fewer are left. `read` returns what is left; nil is 0.",
    };

    fn initial(&self) -> i64 {
        self.pieces
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        match initial {
            Value::Integer(pieces @ 0..) => self.pieces = *pieces,
            _ => return Err(ModelError::wrong_initial::<Self>(initial)),
        }
        Ok(())
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        let wrong = |found| ModelError::wrong_value(operation, "a positive number", found);
        match operation.function.as_str() {
            "buy" => match operation.argument {
                Value::Integer(count @ 1..) => {
                    let sold = learned(operation).map(|sold| *sold != Value::Bool(false));
                    Ok(Step::Buy { count, sold })
                }
                ref other => Err(wrong(other)),
            },
            "read" => match learned(operation) {
                None => Ok(Step::Read(None)),
                Some(Value::Nil) => Ok(Step::Read(Some(0))),
                Some(Value::Integer(left)) => Ok(Step::Read(Some(*left))),
                Some(other) => {
                    Err(ModelError::wrong_value(operation, "a number as its result", other))
                }
            },
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn step(&self, left: &i64, step: &Step) -> Option<i64> {
        match *step {
            Step::Buy { count, sold } => {
                let enough = *left >= count;
                let next = if enough { left - count } else { *left };
                sold.is_none_or(|sold| sold == enough).then_some(next)
            }
            Step::Read(found) => found.is_none_or(|found| found == *left).then_some(*left),
        }
    }

    fn effect(&self, step: &Step) -> Effect {
        match step {
            Step::Read(_) | Step::Buy { sold: Some(false), .. } => Effect::None,
            Step::Buy { .. } => Effect::Any,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Stock;
    use crate::sequential::testing::{check_from, check_refused, started};

    #[test]
    fn a_stock_is_sold_once() {
        check_from::<Stock>("3", "buy 2 = true; buy 2 = false; read = 1", true);
        check_from::<Stock>("3", "buy 2 = true; buy 2 = true", false);
        check_from::<Stock>("3", "buy 2 = false", false);
        // The outcome is unknown, and it took the last piece or nothing.
        check_from::<Stock>("3", "buy 2 = true; buy 1 = ?; read = 0", true);
        check_from::<Stock>("3", "buy 2 = true; buy 2 = ?; read = 1", true);
    }

    #[test]
    fn an_order_has_at_least_one_piece() {
        check_refused::<Stock>("buy 0 = true", "buy needs a positive number, not 0");
        assert!(started::<Stock>("-1").is_err());
    }
}
