//! Contradictions in a queue.

use wrack_history::Conflict;

use super::containers::Stay;
use super::{Explainer, Explanation, explanation};
use crate::explanation::Wording;

impl<'a> Explainer<'a> {
    pub(super) fn queue(&self) -> Option<Explanation<'a>> {
        self.container().or_else(|| self.out_of_turn())
    }

    /// Two values were removed in the wrong order.
    fn out_of_turn(&self) -> Option<Explanation<'a>> {
        let stays = self.stays();
        let pairs = stays.iter().flat_map(|first| stays.iter().map(move |last| (first, last)));
        let (first, last) = { pairs }.find(|(first, last)| is_inversion(first, last))?;
        let (removal, inserted) = (last.removal?, last.insertion?);
        let went_in = match first.insertion {
            Some(insertion) => self.completed_before(insertion, inserted),
            None => format!("{} was present initially", first.value),
        };
        let came_out = match first.removal {
            Some(later) => format!("before {} began", self.noun(later)),
            None if self.small.iter().any(|one| one.is_info() && one.argument.is_nil()) => {
                return None;
            }
            None => format!("and no client removed {}", first.value),
        };
        let text = Wording::new(
            "Wrong order",
            format!(
                "{} while {} was still ahead of it in the queue",
                self.sentence(removal),
                first.value
            ),
        )
        .with_proof(format!("{went_in}, but {} was removed {came_out}", last.value));
        explanation(
            text,
            Conflict::new(removal, first.insertion),
            first.operations().chain(last.operations()),
        )
    }
}

/// Whether `first` was certainly inserted before `last`, and removed after it.
fn is_inversion(first: &Stay<'_>, last: &Stay<'_>) -> bool {
    let (Some(inserted), Some(removal)) = (last.insertion, last.removal) else {
        return false;
    };
    first.insertion.is_none_or(|insertion| insertion.precedes(inserted))
        && first.removal.is_none_or(|later| removal.precedes(later))
        && first.value != last.value
}
