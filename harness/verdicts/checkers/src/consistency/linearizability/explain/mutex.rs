//! Contradictions in a mutex.

use wrack_guarantees::sequential::is_refused;
use wrack_history::duration::seconds;
use wrack_history::{Conflict, Outcome};

use super::{Explainer, Explanation, explanation};
use crate::explanation::Wording;
use crate::support::words::{count, of};

impl<'a> Explainer<'a> {
    pub(super) fn mutex(&self) -> Option<Explanation<'a>> {
        self.too_many("acquire", "release", ["Two lock holders", "the mutex was already held"])
            .or_else(|| {
                self.too_many("release", "acquire", ["Invalid release", "the mutex was free"])
            })
            .or_else(|| Some(self.certain_only("other operation")))
    }

    /// More operations of one kind completed than the other kind allows.
    fn too_many(
        &self,
        kind: &str,
        other: &str,
        [title, state]: [&str; 2],
    ) -> Option<Explanation<'a>> {
        let changes = || self.small.iter().filter(|one| !is_refused(one));
        let certain = || changes().filter(|one| one.is_ok() && one.function == kind);
        let last = certain().max_by_key(|operation| operation.complete)?;
        let end = self.full(last).complete;
        let possible = changes().filter(|one| {
            one.function == other && one.outcome != Outcome::Fail && one.invoke.index < end.index
        });
        let held = *self.initial == true.into();
        let (done, possible) = (certain().count(), possible.count());
        if done <= possible + usize::from(held == (kind == "release")) {
            return None;
        }
        let previous =
            certain().filter(|other| other.id != last.id).max_by_key(|other| other.complete);
        let has_refused = self.whole.iter().any(|one| one.function == other && is_refused(one));
        let not_refused = if has_refused { " and not refused" } else { "" };
        let text = Wording::new(title, format!("one {kind}{} succeeded while {state}", of(last)))
            .with_proof(format!(
                "from {} on, when the mutex{} was {}, {} had completed by {}, but only {} had \
                 been invoked{not_refused}",
                seconds(self.small[0].invoke.ns),
                of(last),
                if held { "held" } else { "free" },
                count(done, kind),
                seconds(end.ns),
                count(possible, other)
            ));
        explanation(text, Conflict::new(last, previous).mutual(), certain())
    }
}
