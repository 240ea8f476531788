//! The first contradiction of a key.
//!
//! A fast decision returns any contradiction. If the history up to some event has no legal order,
//! neither has a longer one, so bisection finds the first such event. Every second step tries the
//! event just before the known contradiction, which is usually the first one already.

use wrack_guarantees::sequential::Specification;
use wrack_history::{Operation, Outcome};

use super::call::{Answer, Core};
use super::decide;
use super::shrink::{STATES_MAX, prefix};

/// The operations in all decisions together: a constant, and an amount per operation.
const EFFORT_MAX: (usize, usize) = (600_000, 4);

/// The first contradiction among the operations of a key, and the index of the event that completes it.
///
/// Bounds: after `EFFORT_MAX`, the earliest one that is known.
pub(super) fn earliest(
    specification: Specification<'_>,
    operations: &[&Operation],
    known: &Core,
) -> (u64, Core) {
    let answered = operations.iter().filter(|operation| operation.outcome != Outcome::Info);
    let mut events: Vec<u64> = answered.map(|operation| operation.complete.index).collect();
    events.sort_unstable();
    let (mut end, mut core) = (end_of(operations, known, u64::MAX), known.clone());
    let (mut from, mut effort) = (0, 0);
    for step in 0.. {
        let to = events.partition_point(|index| *index < end);
        if from >= to || effort > EFFORT_MAX.0 + EFFORT_MAX.1 * operations.len() {
            break;
        }
        let place = if step % 2 == 0 { to - 1 } else { from.midpoint(to - 1) };
        let part = prefix(operations, events[place]);
        effort += part.len();
        match contradiction(specification, &part) {
            Some(found) => (end, core) = (end_of(operations, &found, events[place]), found),
            None => from = place + 1,
        }
    }
    // The known operations explain more, such as a write that was invoked after its read.
    let is_same = matches!(known, Core::Among(among)
        if among.iter().any(|place| operations[*place as usize].complete.index == end));
    (end, if is_same { known.clone() } else { core })
}

pub(super) fn contradiction(specification: Specification<'_>, part: &[Operation]) -> Option<Core> {
    let states_max = STATES_MAX.0 + STATES_MAX.1 * part.len() as u64;
    match decide(specification, &part.iter().collect::<Vec<_>>(), states_max) {
        Ok((Answer::Contradiction(core), _)) => Some(core),
        _ => None,
    }
}

/// The last event of a contradiction in the history up to the event `last`.
fn end_of(operations: &[&Operation], core: &Core, last: u64) -> u64 {
    match core {
        Core::Stuck(index) => last.min(*index),
        Core::Among(among) => {
            let ends = among.iter().map(|place| operations[*place as usize].effect_by().index);
            ends.filter(|index| *index <= last && *index < u64::MAX).max().unwrap_or(last)
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wrack_guarantees::sequential::Specification;
    use wrack_history::Operation;

    use super::super::GUARANTEE;
    use super::{contradiction, earliest, prefix};
    use crate::exhaustive::objects::ALL;
    use crate::exhaustive::random::{Random, XorShift, every_order};

    /// Key `a` has the last stale read and `l` the first; each key has a second one later.
    #[test]
    fn of_many_keys_with_two_stale_reads_the_first_ones_in_time_are_reported() {
        let key = |(place, key): (u64, char)| {
            let at = 900 - 10 * place;
            format!(
                "p1 write {key} 1 10..20\np1 write {key} 2 30..40\np2 read {key} - {}..{at} 1\n\
                 p1 write {key} 3 950..960\np2 read {key} - 970..980 2\np2 read {key} - 990..991 9",
                at - 1
            )
        };
        let text: Vec<String> = (0..).zip('a'..='l').map(key).collect();
        let judgement = GUARANTEE.on("register", &text.join("\n")).judge();
        let times = judgement.anomalies.iter().map(|one| one.at_ns.unwrap() / 1_000_000);
        assert_eq!(times.collect::<Vec<_>>(), (790..=880).step_by(10).collect::<Vec<_>>());
    }

    proptest! {
        #![proptest_config(crate::cases(6_000))]

        #[test]
        fn every_history_that_ends_earlier_has_a_legal_order(object in 0..ALL.len(), seed in any::<u64>()) {
            let Random { model, initial, history, .. } = &Random::new(&ALL[object], &mut XorShift::new(seed));
            let specification = Specification { model, initial, own: &[] };
            let all: Vec<&Operation> = history.operations.iter().collect();
            if let Some(known) = contradiction(specification, &history.operations) {
                let (end, _) = earliest(specification, &all, &known);
                prop_assert!(every_order(specification, &prefix(&all, end - 1)));
            }
        }
    }
}
