//! Watches of etcd that break a promise.

use wrack_guarantees::sequential::etcd::broken_watch;

use super::{Explainer, Explanation, explanation};
use crate::explanation::Wording;
use crate::support::anomaly::conflict_among;

impl<'a> Explainer<'a> {
    pub(super) fn etcd(&self) -> Option<Explanation<'a>> {
        let broken = broken_watch(self.whole)?;
        let operations =
            Vec::from_iter(broken.operations.into_iter().map(|position| self.whole[position]));
        explanation(
            Wording::new("Broken watch", broken.words),
            conflict_among(&operations),
            operations,
        )
    }
}
