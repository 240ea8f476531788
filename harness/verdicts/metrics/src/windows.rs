//! Finds the worst of all sliding windows. Fixed windows would halve an outage that crosses the boundary between two.

use std::ops::Range;

use super::{Fold, Spans};

/// A window, and the positions of its samples.
struct Window {
    time: Range<u64>,
    samples: Range<usize>,
}

/// The earliest window with the worst value. Windows without samples only count for rates and totals.
///
/// Shape: `values` are ascending times with values, and no span is shorter than a window.
pub(super) fn worst(
    values: &[(u64, u64)],
    fold: Fold,
    spans: &Spans,
    length_ns: u64,
    higher_is_better: bool,
) -> Option<Range<u64>> {
    let windows = distinct(values, spans, length_ns);
    let filled = || windows.iter().filter(|window| !window.samples.is_empty());
    let worst = match fold {
        Fold::Rate => windows.iter().min_by_key(|window| window.samples.len()),
        Fold::Total => {
            let before = |position: usize| values[..position].last().map_or(0, |(_, total)| *total);
            windows
                .iter()
                .rev()
                .max_by_key(|window| before(window.samples.end) - before(window.samples.start))
        }
        Fold::Mean => {
            let sums = prefix_sums(values.iter().map(|(_, value)| *value));
            filled().min_by(|one, other| {
                let left = u128::from(one.sum(&sums)) * other.samples.len() as u128;
                let right = u128::from(other.sum(&sums)) * one.samples.len() as u128;
                if higher_is_better { left.cmp(&right) } else { right.cmp(&left) }
            })
        }
        Fold::Quantile(per_million) => {
            // A quantile reaches a value if fewer samples than its rank are below that value.
            let first_to_reach = |least: u64| {
                let below = prefix_sums(values.iter().map(|(_, value)| u64::from(*value < least)));
                filled().find(|window| {
                    window.sum(&below) * 1_000_000
                        < window.samples.len() as u64 * u64::from(per_million)
                })
            };
            let mut rising = Vec::from_iter(values.iter().map(|(_, value)| *value));
            rising.sort_unstable();
            let reached = rising.partition_point(|value| first_to_reach(*value).is_some());
            first_to_reach(*rising[..reached].last()?)
        }
        Fold::Faults(_) | Fold::Level => None,
    };
    worst.map(|window| window.time.clone())
}

/// The first window of each span, and every window at which a sample enters or leaves.
fn distinct(values: &[(u64, u64)], spans: &Spans, length_ns: u64) -> Vec<Window> {
    let before = |ns: u64| values.partition_point(|(at_ns, _)| *at_ns < ns);
    let mut starts = Vec::new();
    for span in &spans.0 {
        let inside = &values[before(span.start)..before(span.end)];
        let changes =
            inside.iter().flat_map(|(ns, _)| [ns + 1, (ns + 1).saturating_sub(length_ns)]);
        starts.push(span.start);
        starts.extend(changes.filter(|ns| (span.start..=span.end - length_ns).contains(ns)));
    }
    starts.sort_unstable();
    let window =
        |ns: u64| Window { time: ns..ns + length_ns, samples: before(ns)..before(ns + length_ns) };
    starts.into_iter().map(window).collect()
}

fn prefix_sums(values: impl Iterator<Item = u64>) -> Vec<u64> {
    let mut sums = vec![0];
    for value in values {
        sums.push(sums[sums.len() - 1] + value);
    }
    sums
}

impl Window {
    fn sum(&self, prefix_sums: &[u64]) -> u64 {
        prefix_sums[self.samples.end] - prefix_sums[self.samples.start]
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{prop_assert_eq, proptest};
    use wrack_history::quantile::at_quantile;

    use super::{Fold, Spans, worst};
    use crate::Samples;

    proptest! {
        #[test]
        fn the_worst_window_is_the_one_that_trying_every_start_finds(
            raw in proptest::collection::vec((0..60u64, 0..9u64), 0..30),
            length in 1..20u64,
            quantile in 1..=1_000_000u32,
        ) {
            let spans = Spans(vec![3..25, 30..55]);
            for fold in [Fold::Rate, Fold::Total, Fold::Mean, Fold::Quantile(quantile)] {
                let badness = |start: u64| {
                    let inside = raw.iter().filter(|(ns, _)| (start..start + length).contains(ns));
                    let mut values = Vec::from_iter(inside.map(|(_, value)| *value));
                    values.sort_unstable();
                    let sum: u64 = values.iter().sum();
                    match fold {
                        Fold::Rate => Some(100 - values.len() as u64),
                        Fold::Total => Some(sum),
                        Fold::Mean => (sum * 1_000_000).checked_div(values.len() as u64),
                        _ => at_quantile(&values, quantile),
                    }
                };
                let samples = match fold {
                    Fold::Total => Samples::total(raw.iter().copied()),
                    _ => Samples::new(fold, raw.clone()),
                };
                let found = worst(&samples.values, fold, &spans, length, false);
                let starts = spans.0.iter().flat_map(|span| span.start..=span.end - length);
                let expected = starts.filter_map(badness).max();
                prop_assert_eq!(found.and_then(|window| badness(window.start)), expected);
            }
        }
    }
}
