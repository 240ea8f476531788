//! Contradictions in a source of timestamps.

use wrack_history::{Conflict, Operation};

use super::{Explainer, Explanation, explanation};
use crate::explanation::Wording;

impl<'a> Explainer<'a> {
    pub(super) fn timestamps(&self) -> Option<Explanation<'a>> {
        let goes_back = |(a, b): &(&Operation, &Operation)| {
            let answers = a.result.as_integer().zip(b.result.as_integer());
            let contradicts = |(one, other)| {
                one > other && a.precedes(b) || one == other && a.invoke.index < b.invoke.index
            };
            a.is_ok() && b.is_ok() && answers.is_some_and(contradicts)
        };
        let (a, b) = self.pairs().find(goes_back)?;
        let text = if a.result == b.result {
            Wording::new(
                "Duplicate timestamp",
                format!(
                    "{} and {} both received {}",
                    self.names.client(a),
                    self.names.client(b),
                    a.result
                ),
            )
        } else {
            Wording::new(
                "Timestamp went backwards",
                format!(
                    "{} received {} after {} had received {}",
                    self.names.client(b),
                    b.result,
                    self.names.client(a),
                    a.result
                ),
            )
        };
        explanation(text, Conflict::of_rivals(a, b), [a, b])
    }
}
