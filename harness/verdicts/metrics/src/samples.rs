//! The samples of a metric with their times, and its curve: the metric over the samples of each interval.

use std::collections::BTreeSet;
use std::ops::Range;

use wrack_history::duration::{SECOND, every};
use wrack_history::objective_chart::{Curve, Points, Shape};
use wrack_history::quantile::at_quantile;

use super::ages::oldest_ages;
use super::{Spans, Wait};

/// Bounds of the number of intervals. Between them, an interval has about [`SAMPLES_PER_INTERVAL`].
const INTERVALS_MIN: u64 = 30;
const INTERVALS_MAX: u64 = 125;
const SAMPLES_PER_INTERVAL: u64 = 10;
/// With more windows than this, a curve uses the usual intervals.
const WINDOWS_MAX: u64 = 1_000;

/// What a figure is computed from.
#[derive(Clone)]
pub struct Samples {
    /// How the samples become the figure.
    pub fold: Fold,
    /// Ascending times, each with a value. A sample of a share is 0 or a million.
    pub values: Vec<(u64, u64)>,
    /// The values that are waits without an end.
    unfinished: BTreeSet<(u64, u64)>,
    /// The time that the curve covers, if that is not the whole run.
    spans: Option<Spans>,
    /// The worst window. The intervals of the curve are aligned with it, so that the curve shows the judged value.
    pub(super) window: Option<Range<u64>>,
    plotted: Plotted,
}

/// Where a curve puts a sample. This does not affect the value of a metric, or which samples an SLO selects.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Plotted {
    /// At the sample's time.
    AsSampled,
    /// The sample is a wait that begins at its time. The curve rises while it lasts, as lag does in monitoring.
    WhileWaiting,
    /// The sample is a wait that is only reported when it ends.
    AtEnd,
}

/// How samples become a figure.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Fold {
    Mean,
    /// A quantile, in millionths.
    Quantile(u32),
    /// A quantile of one sample for each fault.
    Faults(u32),
    /// Each value lasts until the next one.
    Level,
    /// Each value is the figure so far.
    Total,
    /// The number of samples per second.
    Rate,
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
        Self {
            fold,
            values,
            unfinished: BTreeSet::new(),
            spans: None,
            window: None,
            plotted: Plotted::AsSampled,
        }
    }

    /// The same samples with another kind of curve.
    pub fn plotted(self, plotted: Plotted) -> Self {
        Self { plotted, ..self }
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

    /// The samples in these spans. A level carries over into a span, and a total starts again from zero.
    pub(super) fn within(&self, spans: &Spans) -> Self {
        let inside = |(ns, _): &(u64, u64)| spans.contain(*ns);
        let selected = match self.fold {
            Fold::Total => {
                let mut before = 0;
                let amount =
                    |&(ns, total): &(u64, u64)| (ns, total - std::mem::replace(&mut before, total));
                Self::total(self.values.iter().map(amount).filter(inside))
            }
            Fold::Level => {
                let carried =
                    spans.0.iter().map(|span| (span.start, self.last_before(span.start + 1)));
                Self::new(self.fold, self.values.iter().copied().filter(inside).chain(carried))
            }
            _ => Self::new(self.fold, self.values.iter().copied().filter(inside)),
        };
        Self {
            unfinished: self.unfinished.clone(),
            spans: Some(spans.clone()),
            plotted: self.plotted,
            ..selected
        }
    }

    /// The values as waits, with their times.
    pub(super) fn waits(&self) -> impl Iterator<Item = (u64, Wait)> {
        self.values.iter().map(|sample| {
            (sample.0, Wait { ns: sample.1, is_over: !self.unfinished.contains(sample), count: 1 })
        })
    }

    fn count_before(&self, ns: u64) -> usize {
        self.values.partition_point(|(at_ns, _)| *at_ns < ns)
    }

    fn last_before(&self, ns: u64) -> u64 {
        self.values[..self.count_before(ns)].last().map_or(0, |(_, value)| *value)
    }

    /// The figure of some of the samples; `None` without any. As in a metric, unfinished waits rank above all others.
    pub fn figure_of(&self, some: &[(u64, u64)]) -> Option<u64> {
        let values = some.iter().map(|(_, value)| *value);
        match self.fold {
            Fold::Mean => values.sum::<u64>().checked_div(some.len() as u64),
            Fold::Level | Fold::Total => values.max(),
            Fold::Rate => {
                (some.len() as u64 * SECOND).checked_div(self.spans.as_ref()?.length_ns())
            }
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
        if self.plotted == Plotted::AtEnd {
            let at_end = |&(ns, wait_ns): &(u64, u64)| {
                (ns.saturating_add(wait_ns).min(end_ns.saturating_sub(1)), wait_ns)
            };
            return Self::new(self.fold, self.values.iter().map(at_end)).curve(end_ns);
        }
        let shape = match self.fold {
            _ if self.plotted == Plotted::WhileWaiting => Shape::Ages,
            Fold::Mean | Fold::Quantile(_) | Fold::Rate => Shape::Intervals,
            Fold::Total if self.drawn_window().is_some() => Shape::Intervals,
            Fold::Faults(_) => Shape::Faults,
            Fold::Level => Shape::Peaks,
            Fold::Total => Shape::Total,
        };
        let points = match shape {
            _ if self.values.is_empty() => Vec::new(),
            Shape::Faults => self.values.iter().map(|(ns, it)| (*ns, Some(signed(*it)))).collect(),
            Shape::Ages => self.ages(end_ns),
            _ => self.in_intervals(end_ns),
        };
        Curve { shape, points }
    }

    fn drawn_window(&self) -> Option<&Range<u64>> {
        let length_ns = self.spans.as_ref()?.length_ns();
        self.window.as_ref().filter(|window| length_ns / (window.end - window.start) <= WINDOWS_MAX)
    }

    /// Outside the selected spans, the curve continues only while a selected wait lasts.
    fn ages(&self, end_ns: u64) -> Points {
        let width_ns = self.interval_ns(end_ns);
        let ages = oldest_ages(&self.values, width_ns, end_ns.div_ceil(width_ns) as usize);
        let point = |(index, age_ns): (u64, u64)| {
            let ns = index * width_ns;
            let is_selected = self.spans.as_ref().is_none_or(|spans| spans.contain(ns));
            (ns, (is_selected || age_ns > 0).then_some(signed(age_ns)))
        };
        let mut points = Vec::from_iter((0..).zip(ages).map(point));
        points.dedup_by(|next, point| next.1.is_none() && point.1.is_none());
        points
    }

    fn interval_ns(&self, end_ns: u64) -> u64 {
        let lasts = matches!(self.fold, Fold::Level | Fold::Total);
        let wanted =
            if lasts { INTERVALS_MAX } else { self.values.len() as u64 / SAMPLES_PER_INTERVAL };
        round_up(end_ns / wanted.clamp(INTERVALS_MIN, INTERVALS_MAX))
    }

    fn in_intervals(&self, end_ns: u64) -> Points {
        let width_ns = self.interval_ns(end_ns);
        let mut points = match &self.spans {
            Some(spans) => {
                Vec::from_iter(spans.0.iter().flat_map(|span| self.in_span(span, width_ns)))
            }
            None => Vec::from_iter(
                every(width_ns, 0..end_ns + 1).map(|ns| self.point(ns..ns + width_ns)),
            ),
        };
        points.dedup_by(|next, one| next.1.is_none() && one.1.is_none());
        points
    }

    /// The points of one span, followed by a gap.
    fn in_span(&self, span: &Range<u64>, usual_ns: u64) -> Points {
        let window = self.drawn_window();
        let width_ns = window.map_or(usual_ns, |window| window.end - window.start);
        let mut from_ns = span.start;
        if let Some(window) = window.filter(|window| span.contains(&window.start)) {
            from_ns += (window.start - span.start) % width_ns;
        }
        let count = ((span.end - from_ns) / width_ns).max(1);
        let mut points = Vec::new();
        for number in 1..=count {
            // The last interval takes the rest of the span, which would be too short to measure by itself.
            let to_ns =
                if number == count && window.is_none() { span.end } else { from_ns + width_ns };
            points.push(self.point(from_ns..to_ns));
            from_ns = to_ns;
        }
        points.push((from_ns, None));
        points
    }

    fn point(&self, Range { start, end }: Range<u64>) -> (u64, Option<i64>) {
        let inside = &self.values[self.count_before(start)..self.count_before(end)];
        let value = match self.fold {
            Fold::Rate => Some(inside.len() as u64 * SECOND / (end - start)),
            Fold::Total if self.drawn_window().is_some() => {
                Some(self.last_before(end) - self.last_before(start))
            }
            Fold::Level | Fold::Total => {
                self.figure_of(inside).max(Some(self.last_before(start + 1)))
            }
            _ => self.figure_of(inside),
        };
        (start, value.map(signed))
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
