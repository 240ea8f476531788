//! Watches of etcd that break a promise.

use wrack_sequential::etcd::broken_watch;

use super::{Explainer, Explanation, explanation};

impl<'a> Explainer<'a> {
    pub(super) fn etcd(&self) -> Option<Explanation<'a>> {
        let broken = broken_watch(self.whole)?;
        explanation(
            format!("Broken watch: {}", broken.words),
            broken.operations.into_iter().map(|position| self.whole[position]),
        )
    }
}
