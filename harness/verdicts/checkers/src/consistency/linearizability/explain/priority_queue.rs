//! Contradictions in a priority queue.

use super::containers::Stay;
use super::{Explainer, Explanation};

impl<'a> Explainer<'a> {
    pub(super) fn priority_queue(&self) -> Option<Explanation<'a>> {
        self.container().or_else(|| self.smaller_inside())
    }

    /// A removal did not return the smallest value.
    fn smaller_inside(&self) -> Option<Explanation<'a>> {
        let stays = self.stays();
        stays.iter().find_map(|stay| {
            let smaller = |other: &&Stay<'a>| other.value < stay.value;
            let smaller: Vec<Stay<'a>> = stays.iter().filter(smaller).copied().collect();
            self.inside_throughout(stay.removal?, &smaller, "something smaller")
        })
    }
}
