//! Watches of etcd that break a promise.

use wrack_guarantees::sequential::etcd::broken_watch;
use wrack_history::duration::seconds;

use super::{Explainer, Explanation, explanation};
use crate::explanation::Wording;
use crate::support::anomaly::conflict_among;

impl<'a> Explainer<'a> {
    pub(super) fn etcd(&self) -> Option<Explanation<'a>> {
        let broken = broken_watch(self.whole)?;
        let operations =
            Vec::from_iter(broken.operations.into_iter().map(|position| self.whole[position]));
        let other = operations.get(1).map_or(String::new(), |other| {
            let function = &other.function;
            let at = seconds(other.complete.ns);
            match function.as_str() {
                "watch" => format!("another watch at {at}"),
                _ => format!("the {function} of {} at {at}", self.names.client(other)),
            }
        });
        explanation(
            Wording::new("Broken watch", broken.words + &other),
            conflict_among(&operations),
            operations,
        )
    }
}
