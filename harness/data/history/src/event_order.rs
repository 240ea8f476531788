//! Walks through the invocations and completions of a history in order, without a sorted copy of them.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::{Moment, Operation};

/// One end of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum End {
    Invocation,
    Completion,
}

impl End {
    pub fn moment(self, operation: &Operation) -> Moment {
        match self {
            Self::Invocation => operation.invoke,
            Self::Completion => operation.complete,
        }
    }
}

/// All invocations and recorded completions, ordered by this key.
///
/// If the operations are in that order, it holds only those in flight. A history with skewed clocks may not be.
pub(crate) fn in_order<K: Ord + Copy>(
    operations: &[Operation],
    key: impl Fn(Moment) -> K,
) -> impl Iterator<Item = (&Operation, End)> {
    let is_sorted = operations.is_sorted_by_key(|one| key(one.invoke))
        && operations.iter().all(|one| key(one.invoke) <= key(one.complete));
    let mut waiting = BinaryHeap::new();
    let mut unseen = operations.iter().enumerate().peekable();
    std::iter::from_fn(move || {
        while let Some((position, operation)) = unseen.next_if(|(_, next)| {
            let is_later =
                |Reverse((first, _, _)): &Reverse<(K, usize, End)>| *first < key(next.invoke);
            !is_sorted || !waiting.peek().is_some_and(is_later)
        }) {
            waiting.push(Reverse((key(operation.invoke), position, End::Invocation)));
            if operation.complete != Moment::NEVER {
                waiting.push(Reverse((key(operation.complete), position, End::Completion)));
            }
        }
        let Reverse((_, position, end)) = waiting.pop()?;
        Some((&operations[position], end))
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::Outcome;
    use crate::served::testing::history;

    proptest! {
        #[test]
        fn the_order_is_that_of_a_sort(
            spans in prop::collection::vec((0..40_u64, 0..40_u64, prop::bool::weighted(0.9)), 0..30),
            is_regular: bool,
        ) {
            let template = history([(0, "read", 0, 1, Outcome::Ok)]).operations.remove(0);
            let mut spans = spans;
            if is_regular {
                spans.sort_unstable();
                spans.iter_mut().for_each(|(from, to, _)| *to += *from);
            }
            let at = |ns| Moment { index: ns, ns };
            let operation = |(id, (from, to, is_complete))| Operation {
                id,
                invoke: at(from),
                complete: if is_complete { at(to) } else { Moment::NEVER },
                ..template.clone()
            };
            let operations = Vec::from_iter((0..).zip(spans).map(operation));
            let row = |(one, end): (&Operation, End)| (end.moment(one), one.id, end);
            let all = operations.iter().flat_map(|one| [(one, End::Invocation), (one, End::Completion)]);
            let mut sorted = Vec::from_iter(all.map(row).filter(|row| row.0 != Moment::NEVER));
            sorted.sort_unstable();
            prop_assert_eq!(Vec::from_iter(in_order(&operations, |at| at.ns).map(row)), sorted);
        }
    }
}
