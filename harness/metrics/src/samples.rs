//! The samples of a metric with their times, and its curve: the metric over the samples of each interval.

use std::collections::BTreeSet;

use wrack_history::objective_chart::{Curve, Points, Shape};

use super::{Wait, at_quantile};

/// Bounds of the number of intervals. Between them, an interval has about [`SAMPLES_PER_INTERVAL`].
const INTERVALS_MIN: u64 = 30;
const INTERVALS_MAX: u64 = 125;
const SAMPLES_PER_INTERVAL: u64 = 10;

/// What a figure is computed from.
pub struct Samples {
    /// How the samples become the figure.
    pub fold: Fold,
    /// Ascending times, each with a value. A sample of a share is 0 or a million.
    pub values: Vec<(u64, u64)>,
    /// The values that are waits without an end.
    unfinished: BTreeSet<(u64, u64)>,
}

/// How samples become a figure.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Fold {
    /// The arithmetic mean.
    Mean,
    /// A quantile, in millionths.
    Quantile(u32),
    /// A quantile of one sample for each fault.
    Faults(u32),
    /// Each value lasts until the next one.
    Level,
    /// Each value is the figure so far.
    Total,
}

impl Fold {
    /// The maximum.
    pub const LARGEST: Self = Self::Quantile(1_000_000);
}

impl Samples {
    /// Sorts the values by their times.
    pub fn new(fold: Fold, values: impl IntoIterator<Item = (u64, u64)>) -> Self {
        let mut values = Vec::from_iter(values);
        values.sort_by_key(|(ns, _)| *ns);
        Self { fold, values, unfinished: BTreeSet::new() }
    }

    pub(super) fn of_waits(fold: Fold, waits: impl IntoIterator<Item = (u64, Wait)>) -> Self {
        let waits = Vec::from_iter(waits);
        let sample = |(ns, wait): &(u64, Wait)| (*ns, wait.ns);
        let unfinished = waits.iter().filter(|(_, wait)| !wait.is_over).map(sample).collect();
        Self { unfinished, ..Self::new(fold, waits.iter().map(sample)) }
    }

    /// The share of events for which something holds.
    pub fn share(events: impl Iterator<Item = (u64, bool)>) -> Self {
        Self::new(Fold::Mean, events.map(|(ns, holds)| (ns, u64::from(holds) * 1_000_000)))
    }

    /// The sum of amounts so far.
    pub fn total(amounts: impl Iterator<Item = (u64, u64)>) -> Self {
        let (mut samples, mut sum) = (Self::new(Fold::Total, amounts), 0);
        for (_, value) in &mut samples.values {
            sum += *value;
            *value = sum;
        }
        samples
    }

    /// The figure of some of the samples; `None` without any. As in a metric, unfinished waits rank above all others.
    pub fn figure_of(&self, some: &[(u64, u64)]) -> Option<u64> {
        let values = some.iter().map(|(_, value)| *value);
        match self.fold {
            Fold::Mean => values.sum::<u64>().checked_div(some.len() as u64),
            Fold::Level | Fold::Total => values.max(),
            Fold::Quantile(per_million) | Fold::Faults(per_million) => {
                let mut ranked =
                    Vec::from_iter(some.iter().map(|one| (self.unfinished.contains(one), one.1)));
                ranked.sort_unstable();
                // A quantile among the unfinished ones is at least that of the times so far.
                if at_quantile(&ranked, per_million)?.0 {
                    ranked.sort_unstable_by_key(|(_, value)| *value);
                }
                at_quantile(&ranked, per_million).map(|(_, value)| value)
            }
        }
    }

    /// The curve over a run that ends at `end_ns`; it has no points without samples.
    pub fn curve(&self, end_ns: u64) -> Curve {
        let shape = match self.fold {
            Fold::Mean | Fold::Quantile(_) => Shape::Intervals,
            Fold::Faults(_) => Shape::Faults,
            Fold::Level => Shape::Peaks,
            Fold::Total => Shape::Total,
        };
        let points = match shape {
            _ if self.values.is_empty() => Vec::new(),
            Shape::Faults => self.values.iter().map(|(ns, it)| (*ns, Some(signed(*it)))).collect(),
            _ => self.in_intervals(end_ns),
        };
        Curve { shape, points }
    }

    fn in_intervals(&self, end_ns: u64) -> Points {
        let lasts = matches!(self.fold, Fold::Level | Fold::Total);
        let wanted =
            if lasts { INTERVALS_MAX } else { self.values.len() as u64 / SAMPLES_PER_INTERVAL };
        let width_ns = round_up(end_ns / wanted.clamp(INTERVALS_MIN, INTERVALS_MAX));
        let before = |ns| self.values.partition_point(|(at_ns, _)| *at_ns < ns);
        let point = |from_ns: u64| {
            let (first, end) = (before(from_ns), before(from_ns + width_ns));
            let carried = lasts
                .then(|| self.values[..before(from_ns + 1)].last().map_or(0, |(_, level)| *level));
            (from_ns, self.figure_of(&self.values[first..end]).max(carried).map(signed))
        };
        let mut points = Vec::from_iter((0..=end_ns).step_by(width_ns as usize).map(point));
        points.dedup_by(|next, one| next.1.is_none() && one.1.is_none());
        points
    }
}

fn signed(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

/// The next number that is 1, 2 or 5 times a power of ten.
fn round_up(least: u64) -> u64 {
    let power = 10u64.pow(least.max(1).ilog10());
    [1, 2, 5].map(|factor| factor * power).into_iter().find(|it| *it >= least).unwrap_or(10 * power)
}

#[cfg(test)]
mod tests {
    use super::{Fold, Samples};

    #[test]
    fn an_interval_without_samples_is_a_gap() {
        let points = Samples::new(Fold::Mean, [(55, 0), (12, 4), (17, 8)]).curve(300).points;
        assert_eq!(points, [(0, None), (10, Some(6)), (20, None), (50, Some(0)), (60, None)]);
        assert_eq!(Samples::new(Fold::Level, []).curve(300).points, []);
    }

    #[test]
    fn a_level_lasts_and_keeps_its_peak() {
        let points = Samples::new(Fold::Level, [(12, 9), (13, 2), (35, 0)]).curve(1_000).points;
        assert_eq!(Vec::from_iter(points[..5].iter().filter_map(|(_, it)| *it)), [0, 9, 2, 2, 0]);
    }
}
