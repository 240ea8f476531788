//! A source of timestamps: each is greater than all earlier ones.
//!
//! ```text
//! generate = 5 → 5   generate = 7 → 7   generate = 7: no
//! ```
//! Source: the timestamp oracle of Percolator (Peng and Dabek, 2010), as in TiDB.

use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::{Model, ModelError, learned};

/// `generate`, which returns a number greater than all earlier ones.
#[derive(Clone, Debug, Default)]
pub struct Timestamps;

impl Model for Timestamps {
    /// The last timestamp that a client received; `None` before the first.
    type State = Option<i64>;
    /// The returned timestamp; `None` if the result is unknown.
    type Step = Option<i64>;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "timestamps",
        doc: "`generate` returns an integer that is greater than all integers returned before it. \
              Gaps are allowed. For numbers in any order see `unique-ids`.",
    };

    fn initial(&self) -> Option<i64> {
        None
    }

    fn compile(&mut self, operation: &Operation) -> Result<Option<i64>, ModelError> {
        let wrong = |value: &Value| {
            ModelError::wrong_value(operation, "a whole number as its result", value)
        };
        match operation.function.as_str() {
            "generate" => learned(operation)
                .map(|value| value.as_integer().ok_or_else(|| wrong(value)))
                .transpose(),
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn show(&self, last: &Option<i64>) -> String {
        last.map_or("no timestamp yet".to_owned(), |last| last.to_string())
    }

    fn step(&self, last: &Option<i64>, step: &Option<i64>) -> Option<Option<i64>> {
        match (last, step) {
            (Some(last), Some(next)) if next <= last => None,
            (last, step) => Some(step.or(*last)),
        }
    }

    fn out_of_reach(&self, last: &Option<i64>, goal: &Option<i64>) -> bool {
        self.step(last, goal).is_none()
    }

    fn leads_to(&self, _: &Option<i64>, _: &Option<i64>) -> bool {
        false
    }
}

#[cfg(test)]
mod tests {
    use super::Timestamps;
    use crate::sequential::testing::{check, check_refused};

    #[test]
    fn timestamps_rise() {
        check::<Timestamps>("generate = 3; generate = ?; generate = 5", true);
        check::<Timestamps>("generate = 5; generate = 3", false);
        check::<Timestamps>("generate = 5; generate = 5", false);
        let why = "generate needs a whole number as its result, not \"a\"";
        check_refused::<Timestamps>("generate = a", why);
    }
}
