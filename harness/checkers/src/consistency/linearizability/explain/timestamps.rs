//! Contradictions in a source of timestamps.

use wrack_history::Operation;

use super::{Explainer, Explanation, explanation};
use crate::support::words::done_at;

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
        let answer = match a.result == b.result {
            true => "received it, too,".to_owned(),
            false => format!("had already received {}", a.result),
        };
        let text = format!(
            "process {} received {} at {}, but process {} {answer} at {}",
            b.process,
            b.result,
            done_at(self.full(b)),
            a.process,
            done_at(self.full(a)),
        );
        explanation(text, [a, b])
    }
}
