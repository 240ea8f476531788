//! A source of unique identifiers.
//!
//! ```text
//! {}  generate = 7 → {7}   generate = "a" → {7, "a"}
//! ```
//! Source: the unique-ids workload of Jepsen and Maelstrom.

use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::set::Elements;
use crate::sequential::{Model, ModelError, Values, learned};

/// `generate`, which returns a new identifier each time.
#[derive(Clone, Debug, Default)]
pub struct UniqueIds {
    /// The numbers of the identifiers.
    pub values: Values,
}

/// The number of the returned identifier; `None` if the result is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Generate(pub Option<u32>);

impl Model for UniqueIds {
    /// The identifiers that were returned.
    type State = Elements;
    type Step = Generate;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "unique-ids",
        doc: "`generate` returns an identifier: any value that it has not returned before.",
    };

    fn initial(&self) -> Elements {
        Elements::default()
    }

    fn compile(&mut self, operation: &Operation) -> Result<Generate, ModelError> {
        match operation.function.as_str() {
            "generate" => Ok(Generate(learned(operation).map(|id| self.values.number(id)))),
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn show(&self, given: &Elements) -> String {
        let known =
            0..u32::try_from(self.values.count()).expect("a key has fewer than 2^32 values");
        let given = known.filter(|id| given.has(*id));
        Value::list(given.map(|id| self.values.value(id))).to_string()
    }

    fn step(&self, given: &Elements, step: &Generate) -> Option<Elements> {
        match step.0 {
            None => Some(given.clone()),
            Some(id) => (!given.has(id)).then(|| given.with(id)),
        }
    }

    fn out_of_reach(&self, given: &Elements, goal: &Generate) -> bool {
        goal.0.is_some_and(|id| given.has(id))
    }

    fn leads_to(&self, _: &Generate, _: &Generate) -> bool {
        false
    }

    fn touches(&self, one: &Generate, other: &Generate) -> bool {
        one == other
    }
}

#[cfg(test)]
mod tests {
    use super::UniqueIds;
    use crate::sequential::testing::{check, check_refused};

    #[test]
    fn no_identifier_is_returned_twice() {
        check::<UniqueIds>("generate = 1; generate = ?; generate = 2; generate = ?", true);
        check::<UniqueIds>("generate = 1; generate = 2; generate = 1", false);
        check_refused::<UniqueIds>("read", "the model unique-ids has no function \"read\"");
    }
}
