//! Decides whether some of a list of sizes add up to a target.
//!
//! The sums that can be reached are kept as ranges. A range that is as long as the largest size
//! has no gaps however it grows, so small sizes are decided after a few of them.

/// The largest number of ranges; sizes that need more are undecided.
const RANGES_MAX: usize = 1 << 13;

/// What is known about the sizes without looking at each.
#[derive(Clone, Copy)]
pub(super) struct Sizes {
    /// Their sum.
    pub total: u128,
    /// None is greater.
    pub largest: u128,
}

/// `None` if it is undecided. Shape: the target is at most the total. It takes no more sizes than
/// add up to the total.
pub(super) fn reaches(
    mut sizes: impl Iterator<Item = u128>,
    Sizes { total, largest }: Sizes,
    target: u128,
) -> Option<bool> {
    // The sizes that are left out add up to the rest.
    let target = target.min(total - target);
    let (mut ranges, mut left) = (vec![(0, 0)], total);
    while ranges.len() <= RANGES_MAX {
        let end = |(from, to): (u128, u128)| if to - from + 1 >= largest { to + left } else { to };
        if ranges.iter().any(|range| (range.0..=end(*range)).contains(&target)) {
            return Some(true);
        }
        let Some(size) = (left > 0 && !ranges.is_empty()).then(|| sizes.next()).flatten() else {
            return Some(false);
        };
        left = left.saturating_sub(size);
        ranges.extend_from_within(..);
        let half = ranges.len() / 2;
        ranges[half..].iter_mut().for_each(|(from, to)| (*from, *to) = (*from + size, *to + size));
        ranges.retain(|(from, to)| *from <= target && to + left >= target);
        join(&mut ranges);
    }
    None
}

/// Sorts ranges, and joins those that overlap or touch.
fn join(ranges: &mut Vec<(u128, u128)>) {
    ranges.sort();
    ranges.dedup_by(|(from, to), (_, end)| {
        let touches = *from <= *end + 1;
        if touches {
            *end = (*end).max(*to);
        }
        touches
    });
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{Sizes, reaches};

    fn decide(sizes: &[u128], target: u128) -> Option<bool> {
        let largest = sizes.iter().copied().max().unwrap_or(0);
        reaches(sizes.iter().copied(), Sizes { total: sizes.iter().sum(), largest }, target)
    }

    #[test]
    fn many_large_sizes_are_undecided() {
        let sizes: Vec<u128> = (1..40_u128).map(|number| 2 * number.pow(7)).collect();
        assert_eq!(decide(&sizes, sizes.iter().sum::<u128>() / 2 / 2 * 2 - 1), None);
    }

    proptest! {
        #![proptest_config(crate::cases(3_000))]

        #[test]
        fn the_ranges_agree_with_trying_every_subset(
            sizes in prop::collection::vec(prop_oneof![0..4_u128, 0..30_u128], 0..8),
            target in 0..200_u128,
        ) {
            let target = target % (sizes.iter().sum::<u128>() + 1);
            let sum = |subset: u32| -> u128 {
                (0..).zip(&sizes).filter(|(bit, _)| subset >> bit & 1 == 1).map(|(_, size)| size).sum()
            };
            let expected = (0..1 << sizes.len()).any(|subset| sum(subset) == target);
            prop_assert_eq!(decide(&sizes, target), Some(expected));
        }
    }
}
