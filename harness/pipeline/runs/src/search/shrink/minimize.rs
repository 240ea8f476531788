//! Delta debugging: finds a minimal part of a list that still passes a test.

/// Returns a part of `0..length` that passes, and from which no single item can be removed.
///
/// The list is divided into at most `parts_max` parts, which limits the duration of the search.
/// Then none of these parts can be removed, but possibly some of their items.
///
/// `attempt` receives a round of parts to keep, each in order, and returns the index of the first
/// one that passes. It may also return `None` if it is out of time. The whole list must pass.
///
/// Source: Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002
/// (ddmin).
/// Change: single parts are only tried in the first round, because the complements find them later
/// as well.
pub fn minimize(
    length: usize,
    parts_max: usize,
    mut attempt: impl FnMut(Vec<Vec<usize>>) -> Option<usize>,
) -> Vec<usize> {
    let mut kept: Vec<usize> = (0..length).collect();
    if kept.is_empty() || attempt(vec![Vec::new()]).is_some() {
        return Vec::new();
    }
    let mut parts = 2;
    while kept.len() > 1 {
        parts = usize::min(parts, kept.len());
        let chunks: Vec<&[usize]> = kept.chunks(kept.len().div_ceil(parts)).collect();
        let alone = chunks.iter().filter(|_| parts == 2).map(|chunk| chunk.to_vec());
        let complement = |chunk: &&[usize]| {
            let (first, last) = (chunk[0], chunk[chunk.len() - 1]);
            kept.iter().copied().filter(|item| !(first..=last).contains(item)).collect()
        };
        // With two parts, each is the complement of the other.
        let without = chunks.iter().filter(|_| parts > 2).map(complement);
        let round: Vec<Vec<usize>> = alone.chain(without).collect();
        match attempt(round.clone()) {
            Some(place) => {
                kept.clone_from(&round[place]);
                parts = usize::max(parts - 1, 2);
            }
            None if chunks.len() == kept.len() || parts >= parts_max => break,
            None => parts *= 2,
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::minimize;

    /// The first part of a round that passes, as in a shrinker.
    fn first(round: &[Vec<usize>], will_do: impl Fn(&[usize]) -> bool) -> Option<usize> {
        round.iter().position(|part| will_do(part))
    }

    /// Removes single items as long as the rest passes: slow, but simple.
    fn one_by_one(length: usize, will_do: impl Fn(&[usize]) -> bool) -> Vec<usize> {
        let mut kept: Vec<usize> = (0..length).collect();
        let mut place = 0;
        while place < kept.len() {
            let mut less = kept.clone();
            less.remove(place);
            match will_do(&less) {
                true => (kept, place) = (less, 0),
                false => place += 1,
            }
        }
        kept
    }

    proptest! {
        #[test]
        fn no_item_of_the_result_can_be_removed(
            length in 0usize..40,
            needed in prop::collection::vec(prop::collection::vec(0usize..40, 0..5), 1..4),
            odd in any::<bool>(),
        ) {
            // One of several groups is needed, and sometimes an odd number of items.
            let will_do = |part: &[usize]| {
                let whole = |group: &Vec<usize>| group.iter().all(|item| part.contains(item));
                needed.iter().any(whole) && (!odd || part.len() == length || part.len() % 2 == 1)
            };
            prop_assume!(will_do(&(0..length).collect::<Vec<_>>()));
            let kept = minimize(length, usize::MAX, |round| first(&round, will_do));
            prop_assert!(will_do(&kept));
            for place in 0..kept.len() {
                let mut less = kept.clone();
                less.remove(place);
                prop_assert!(!will_do(&less), "{kept:?}");
            }
            if needed.len() == 1 && !odd {
                prop_assert_eq!(kept, one_by_one(length, will_do));
            }
        }
    }

    #[test]
    fn a_thousand_items_take_a_few_hundred_tries() {
        let mut tries = 0;
        let needed = [3, 500, 501, 990];
        let kept = minimize(1_000, usize::MAX, |round| {
            let found = first(&round, |part| needed.iter().all(|item| part.contains(item)));
            tries += found.map_or(round.len(), |place| place + 1);
            found
        });
        assert_eq!(kept, needed);
        assert!(tries < 200, "{tries}");
    }

    #[test]
    fn nothing_is_removed_if_every_part_is_needed() {
        let needed: Vec<usize> = (0..64).step_by(4).collect();
        let left = |parts_max| {
            let will_do = |part: &[usize]| needed.iter().all(|item| part.contains(item));
            minimize(64, parts_max, |round| first(&round, will_do))
        };
        assert_eq!(left(8).len(), 64);
        assert_eq!(left(usize::MAX), needed);
    }

    #[test]
    fn when_time_is_over_the_best_result_so_far_is_returned() {
        let mut left = 5;
        let kept = minimize(100, usize::MAX, |round| {
            left = usize::saturating_sub(left, 1);
            if left == 0 { None } else { first(&round, |part| part.contains(&42)) }
        });
        assert!(kept.contains(&42) && kept.len() < 100);
    }
}
