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
                    "process {} and process {} both received {}",
                    a.process, b.process, a.result
                ),
            )
        } else {
            Wording::new(
                "Timestamp went backwards",
                format!(
                    "process {} received {} after process {} had received {}",
                    b.process, b.result, a.process, a.result
                ),
            )
        };
        explanation(text, Conflict::of_rivals(a, b), [a, b])
    }
}
