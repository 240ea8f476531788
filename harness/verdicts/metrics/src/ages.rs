//! Lag as a monitoring system shows it: the age of the oldest item that is still waiting.

/// The highest age that any wait reaches in each of `count` intervals; 0 where nothing waits.
///
/// Shape: each wait is its start and its length, in order of their starts.
pub fn oldest_ages(waits: &[(u64, u64)], interval_ns: u64, count: usize) -> Vec<u64> {
    let mut ages = vec![0; count];
    // An older wait outlasts the intervals before this one, so no later wait can raise them.
    let mut first_open = 0;
    for &(from_ns, length_ns) in waits {
        let to_ns = from_ns.saturating_add(length_ns);
        let first = first_open.max((from_ns / interval_ns) as usize);
        let end = to_ns.div_ceil(interval_ns) as usize;
        for (index, oldest_ns) in ages.iter_mut().enumerate().take(end).skip(first) {
            let age_ns = to_ns.min((index as u64 + 1) * interval_ns) - from_ns;
            *oldest_ns = age_ns.max(*oldest_ns);
        }
        first_open = first_open.max((to_ns / interval_ns) as usize);
    }
    ages
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{prop, prop_assert_eq, proptest};

    use super::oldest_ages;

    #[test]
    fn lag_rises_during_an_outage_and_drops_when_it_ends() {
        let waits = [(5, 1), (10, 32), (20, 22), (30, 13), (55, 2)];
        assert_eq!(oldest_ages(&waits, 10, 7), [1, 10, 20, 30, 32, 2, 0]);
    }

    proptest! {
        #[test]
        fn it_agrees_with_looking_at_every_instant(
            mut waits in prop::collection::vec((0..60u64, 0..30u64), 0..8),
        ) {
            waits.sort_by_key(|(from_ns, _)| *from_ns);
            let mut expected = [0; 20];
            for (from_ns, length_ns) in &waits {
                for age_ns in 1..=*length_ns {
                    let oldest = &mut expected[((from_ns + age_ns - 1) / 5) as usize];
                    *oldest = age_ns.max(*oldest);
                }
            }
            prop_assert_eq!(&oldest_ages(&waits, 5, 10)[..], &expected[..10]);
        }
    }
}
