//! Contradictions in a stack.

use wrack_history::{Conflict, Operation};

use super::containers::{Stay, cover};
use super::{Explainer, Explanation, explanation};
use crate::explanation::Wording;
use crate::support::anomaly::conflict_among;
use crate::support::words::list;

impl<'a> Explainer<'a> {
    pub(super) fn stack(&self) -> Option<Explanation<'a>> {
        self.container().or_else(|| self.under_another()).or_else(|| self.no_bottom())
    }

    /// A removed value was below another one.
    fn under_another(&self) -> Option<Explanation<'a>> {
        let stays = self.stays();
        let pairs = stays.iter().flat_map(|below| stays.iter().map(move |above| (below, above)));
        let (below, above) = { pairs }.find(|(below, above)| is_crossing(below, above))?;
        let (pushed, popped) = (above.insertion?, below.removal?);
        let under = match below.insertion {
            Some(insertion) => format!("after {}", self.noun(insertion)),
            None => format!("and {} was present initially", below.value),
        };
        let is_take = |one: &Operation| one.is_info() && one.argument.is_nil();
        if above.removal.is_none() && self.small.iter().any(is_take) {
            return None;
        }
        let text = Wording::new(
            "Wrong order",
            format!("{} while {} was on top of the stack", self.sentence(popped), above.value),
        )
        .with_proof(format!(
            "{}, {under}, and {}",
            self.completed(pushed),
            self.was_not_removed_before(above)
        ));
        explanation(
            text,
            Conflict::between(popped, pushed),
            below.operations().chain(above.operations()),
        )
    }

    /// Values that were inside without a gap, none of which can have been below the others.
    fn no_bottom(&self) -> Option<Explanation<'a>> {
        let stays = self.stays();
        let first = stays.iter().map(|stay| stay.presence().0).min()?;
        let last = stays.iter().map(|stay| stay.presence().1).max()?;
        cover(&stays, (first, last))?;
        let is_bottom = |stay: &Stay<'_>| {
            stay.insertion.is_none_or(|insertion| insertion.invoke.index < first)
                && stay.removal.is_none_or(|removal| last < removal.effect_by().index)
        };
        if stays.iter().any(is_bottom) || stays.iter().any(|stay| stay.removal.is_none()) {
            return None;
        }
        let spans: Vec<String> = stays.iter().map(|stay| self.presence(stay)).collect();
        let text = Wording::new(
            "Wrong order",
            "elements left the stack in an order that is not last in, first out",
        )
        .with_proof(format!(
            "the stack was never empty: {}; but none of these was pushed before and popped \
                 after all others, so none of them can have been at the bottom",
            list(&spans)
        ));
        let operations = Vec::from_iter(stays.iter().flat_map(Stay::operations));
        explanation(text, conflict_among(&operations), operations)
    }
}

/// Whether `below` was certainly inserted before `above`, and removed while `above` was inside.
fn is_crossing(below: &Stay<'_>, above: &Stay<'_>) -> bool {
    let (Some(pushed), Some(popped)) = (above.insertion, below.removal) else {
        return false;
    };
    below.insertion.is_none_or(|insertion| insertion.precedes(pushed))
        && pushed.precedes(popped)
        && above.removal.is_none_or(|removal| popped.precedes(removal))
        && below.value != above.value
}
