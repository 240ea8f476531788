//! Contradictions in a source of identifiers.

use super::{Explainer, Explanation, explanation};
use crate::support::words::done_at;

impl<'a> Explainer<'a> {
    pub(super) fn unique_ids(&self) -> Option<Explanation<'a>> {
        let (a, b) = self.pairs().find(|(a, b)| a.is_ok() && b.is_ok() && a.result == b.result)?;
        let text = format!(
            "process {} received {} at {}, and process {} received it, too, at {}",
            a.process,
            a.result,
            done_at(self.full(a)),
            b.process,
            done_at(self.full(b)),
        );
        explanation(text, [a, b])
    }
}
