//! Contradictions in a counter.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use wrack_guarantees::sequential::counter::is_increment;
use wrack_history::sort::OrderBy;
use wrack_history::{Conflict, Operation, Outcome};

use super::{Explainer, Explanation, explanation};
use crate::explanation::{Wording, wrong_counter};
use crate::support::words::{count, done_at};

/// The maximum number of operations that are compared with all others.
const COMPARED_MAX: usize = 20;

/// An operation that returned the sum.
#[derive(Clone, Copy)]
struct Learned<'a> {
    operation: &'a Operation,
    /// The sum before it.
    base: i64,
    sum: i64,
}

impl<'a> Explainer<'a> {
    pub(super) fn counter(&self) -> Option<Explanation<'a>> {
        let adds = || self.whole.iter().filter(|operation| is_increment(&operation.function));
        let mut deltas = adds().filter_map(|add| add.argument.as_integer());
        if !deltas.all(|delta| delta >= 0) {
            return self.out_of_range().or_else(|| Some(self.learned_only()));
        }
        self.same_base()
            .or_else(|| self.out_of_bounds())
            .or_else(|| self.fell())
            .or_else(|| Some(self.learned_only()))
    }

    fn learned(&self) -> impl Iterator<Item = Learned<'a>> {
        self.small.iter().filter(|operation| operation.is_ok()).filter_map(|operation| {
            let sum = operation.result.as_integer();
            match operation.function.as_str() {
                function if is_increment(function) => {
                    let (sum, delta) = (sum?, operation.argument.as_integer()?);
                    Some(Learned { operation, base: sum.checked_sub(delta)?, sum })
                }
                "read" => {
                    Some(Learned { operation, base: sum.unwrap_or(0), sum: sum.unwrap_or(0) })
                }
                _ => None,
            }
        })
    }

    /// Of the operations that returned the sum, the last to complete: they show the contradiction.
    fn last_learned(&self) -> Vec<Learned<'a>> {
        let mut learned: Vec<Learned<'a>> = self.learned().collect();
        learned.order_by(|one| std::cmp::Reverse(one.operation.complete));
        learned.truncate(COMPARED_MAX);
        learned
    }

    fn same_base(&self) -> Option<Explanation<'a>> {
        let mut bases = BTreeMap::<i64, Learned<'a>>::new();
        self.learned().filter(|add| add.base < add.sum).find_map(|b| {
            let a = bases.insert(b.base, b)?;
            let text = Wording::new(
                "Lost update",
                format!(
                    "{} and {}, so both started from {}",
                    self.sentence(a.operation),
                    self.sentence(b.operation),
                    a.base
                ),
            );
            explanation(
                text,
                Conflict::of_rivals(a.operation, b.operation),
                [a.operation, b.operation],
            )
        })
    }

    /// The sum is less than what had been added before, or more than all adds together.
    fn out_of_bounds(&self) -> Option<Explanation<'a>> {
        self.last_learned().into_iter().find_map(|learned| {
            let own = learned.operation;
            let before = self.sum(|add| add.precedes(own));
            let ever = self.sum(|add| add.id != own.id && !own.precedes(add));
            let first = self.initial.as_integer().unwrap_or(0);
            let added = learned.base.saturating_sub(first);
            let (bound, side, words) = match (added.cmp(&before.0), added.cmp(&ever.0)) {
                (Ordering::Less, _) => (before, "least", "had already completed"),
                (_, Ordering::Greater) => (ever, "most", "were all that had been invoked by then"),
                _ => return None,
            };
            let (sum, adds) = bound;
            let kind = wrong_counter(added, sum);
            let text = Wording::new(
                kind,
                format!(
                    "{}, but the result should have been at {side} {}",
                    self.sentence(own),
                    first.saturating_add(sum).saturating_add(learned.sum - learned.base)
                ),
            )
            .with_proof(format!("{} totalling {sum} {words}", count(adds, "increment")));
            explanation(text, self.wrong_sum(learned, added < sum), [own])
        })
    }

    /// The sum is outside the range that the adds allow, where some deltas are negative.
    fn out_of_range(&self) -> Option<Explanation<'a>> {
        self.last_learned().into_iter().find_map(|learned| {
            let own = learned.operation;
            let open =
                |add: &Operation| add.id != own.id && !add.precedes(own) && !own.precedes(add);
            let first = self.initial.as_integer().unwrap_or(0);
            let before = first.saturating_add(self.sum(|add| add.precedes(own)).0);
            let some = |sign: i64| {
                self.sum(|add| {
                    open(add) && add.argument.as_integer().is_some_and(|d| d.signum() == sign)
                })
            };
            let least = before.saturating_add(some(-1).0);
            let most = before.saturating_add(some(1).0);
            if (least..=most).contains(&learned.base) {
                return None;
            }
            let kind = wrong_counter(learned.base, most);
            let text = Wording::new(
                kind,
                format!(
                    "{}, although the counter was between {least} and {most}",
                    self.sentence(own)
                ),
            )
            .with_proof(format!(
                "the result implies a value of {}, but the completed adds total {before}, \
                     and those in flight cannot make up the difference",
                learned.base
            ));
            explanation(text, self.wrong_sum(learned, learned.base < least), [own])
        })
    }

    fn wrong_sum(
        &self,
        Learned { operation, base, .. }: Learned<'_>,
        is_too_low: bool,
    ) -> Conflict {
        if !is_too_low {
            return Conflict::alone(operation);
        }
        Conflict::new(operation, self.applied.missed_increment(self.whole, operation, base))
    }

    /// The sum and the number of the selected adds, including indeterminate ones.
    fn sum(&self, chosen: impl Fn(&Operation) -> bool) -> (i64, usize) {
        let adds = self.whole.iter().filter(|add| {
            is_increment(&add.function) && add.outcome != Outcome::Fail && chosen(add)
        });
        let deltas = adds.filter_map(|add| add.argument.as_integer());
        deltas.fold((0, 0), |(sum, adds), delta| (i64::saturating_add(sum, delta), adds + 1))
    }

    fn fell(&self) -> Option<Explanation<'a>> {
        let learned: Vec<Learned<'a>> = self.learned().collect();
        self.last_learned().into_iter().find_map(|later| {
            let higher = |earlier: &&Learned<'_>| {
                earlier.sum > later.base && earlier.operation.precedes(later.operation)
            };
            let earlier = learned.iter().find(higher)?;
            let full = self.full(earlier.operation);
            let text = Wording::new(
                "Counter went backwards",
                format!(
                    "{} after {} had already seen {}",
                    self.sentence(later.operation),
                    self.names.client(full),
                    earlier.sum
                ),
            )
            .with_proof(format!(
                "that was at {}, and no operation decreases the counter",
                done_at(full)
            ));
            explanation(
                text,
                Conflict::between(later.operation, earlier.operation),
                [earlier.operation, later.operation],
            )
        })
    }

    /// Lists the operations that returned the sum, without the many that only added.
    fn learned_only(&self) -> Explanation<'a> {
        let mut told = self.list_of(self.learned().map(|learned| learned.operation));
        let others = self.small.len() - told.operations.len();
        if others > 0 {
            told.text.proof =
                format!("together with {}, {}", count(others, "other add"), told.text.proof);
        }
        told
    }
}
