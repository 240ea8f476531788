//! Contradictions in a source of identifiers.

use wrack_history::Conflict;

use super::{Explainer, Explanation, explanation};
use crate::explanation::Wording;

impl<'a> Explainer<'a> {
    pub(super) fn unique_ids(&self) -> Option<Explanation<'a>> {
        let (a, b) = self.pairs().find(|(a, b)| a.is_ok() && b.is_ok() && a.result == b.result)?;
        let text = Wording::new(
            "Duplicate ID",
            format!(
                "{} and {} both received {}",
                self.names.client(a),
                self.names.client(b),
                a.result
            ),
        );
        explanation(text, Conflict::of_rivals(a, b), [a, b])
    }
}
