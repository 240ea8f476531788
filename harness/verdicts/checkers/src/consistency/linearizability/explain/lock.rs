//! Contradictions in a lock.

use wrack_guarantees::sequential::lock::{Lock, token};
use wrack_guarantees::sequential::{Model, is_refused};
use wrack_history::duration::{format, seconds};
use wrack_history::{Conflict, Operation};

use super::{COMPARED_MAX, Explainer, Explanation, explanation};
use crate::explanation::Wording;
use crate::support::words::{done_at, of};

impl<'a> Explainer<'a> {
    pub(super) fn lock(&self) -> Option<Explanation<'a>> {
        let mut lock = Lock::default();
        if !self.initial.is_nil() {
            lock.start_at(self.initial).ok()?;
        }
        self.token_goes_back(&lock).or_else(|| self.held_twice(&lock)).or_else(|| {
            let mut told = self.certain_only("other operation");
            if let Some(ttl_ns) = lock.ttl_ns() {
                told.text.proof += &format!("; the lock lasts {} after each grant", format(ttl_ns));
            }
            Some(told)
        })
    }

    fn certain(&self) -> Vec<&'a Operation> {
        self.small.iter().filter(|one| one.is_ok() && !is_refused(one)).collect()
    }

    fn token_goes_back(&self, lock: &Lock) -> Option<Explanation<'a>> {
        let acquires = self.certain().into_iter().filter(|one| one.function == "acquire");
        let tokens = acquires.filter_map(|one| Some((one, token(&one.result)?)));
        let tokens: Vec<(&Operation, i64)> = tokens.take(COMPARED_MAX).collect();
        let ((a, first), (b, second)) = tokens.iter().enumerate().find_map(|(place, later)| {
            let contradicts = |(earlier, token): &&(&Operation, i64)| {
                *token > later.1 && earlier.precedes(later.0)
                    || *token == later.1 && !lock.is_reentrant()
            };
            Some((*tokens[..place].iter().find(contradicts)?, *later))
        })?;
        let text = if first == second {
            Wording::new(
                "Duplicate fencing token",
                format!(
                    "{} and {} both received token {first}{}",
                    self.names.client(a),
                    self.names.client(b),
                    of(b)
                ),
            )
        } else {
            Wording::new(
                "Fencing token went backwards",
                format!(
                    "{} received token {second}{} after {} had received {first}",
                    self.names.client(b),
                    of(b),
                    self.names.client(a)
                ),
            )
        };
        explanation(text, Conflict::of_rivals(a, b), [a, b])
    }

    /// An acquire follows the acquire and the renewals of another session, and nothing else is
    /// certain.
    fn held_twice(&self, lock: &Lock) -> Option<Explanation<'a>> {
        let certain = self.certain();
        let (second, earlier) = certain.split_last()?;
        let last = *earlier.last()?;
        let keeps = |one: &&Operation| one.session == last.session && one.function != "release";
        let is_other = second.function == "acquire" && second.session != last.session;
        let until_ns = lock.ttl_ns().map(|ttl_ns| last.invoke.ns.saturating_add(ttl_ns));
        let may_release = |one: &Operation| {
            one.function == "release"
                && one.session == last.session
                && one.invoke.index < second.complete.index
        };
        if !is_other
            || !earlier.iter().all(keeps)
            || !last.precedes(second)
            || until_ns.is_some_and(|until_ns| until_ns <= second.complete.ns)
            || self.small.iter().any(may_release)
            || lock.is_reentrant() && (last.function == "acquire" && earlier.len() > 1)
        {
            return None;
        }
        let end = match until_ns {
            Some(until_ns) => format!("and it did not expire before {}", seconds(until_ns)),
            None => "and had not released it".to_owned(),
        };
        let text = Wording::new(
            "Two lock holders",
            format!(
                "{} acquired the lock{} at {} while {} still held it",
                self.names.client(second),
                of(second),
                done_at(second),
                self.names.client(last)
            ),
        )
        .with_proof(format!(
            "the holder had {} it at {}, {end}",
            if last.function == "extend" { "extended" } else { "acquired" },
            done_at(last)
        ));
        explanation(text, Conflict::between(*second, last), certain)
    }
}
