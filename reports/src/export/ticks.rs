//! The times at which metrics are sampled.

use wrack_history::Run;
use wrack_history::duration::SECOND;

/// Maximum number of sampling times, apart from the first.
const TICKS_MAX: u64 = 600;
/// Approximate maximum number of samples over all series.
const SAMPLES_MAX: u64 = 200_000;

/// Sampling times at a fixed interval, including the beginning and the end of the run.
pub(crate) struct Ticks {
    step_ns: u64,
    end_ns: u64,
}

impl Ticks {
    /// Chooses an interval of at least one second that respects the limits for about `series` series.
    pub fn of(run: &Run, series: u64) -> Self {
        let end_ns = end_of(run);
        let most = (SAMPLES_MAX / series.max(1)).clamp(2, TICKS_MAX);
        Self { step_ns: end_ns.div_ceil(most).max(SECOND), end_ns }
    }

    pub fn step_ns(&self) -> u64 {
        self.step_ns
    }

    /// The end of the run.
    pub fn end_ns(&self) -> u64 {
        self.end_ns
    }

    pub fn count(&self) -> usize {
        self.end_ns.div_ceil(self.step_ns) as usize + 1
    }

    /// All sampling times with their indices.
    pub fn moments(&self) -> impl Iterator<Item = (usize, u64)> {
        let (step_ns, end_ns) = (self.step_ns, self.end_ns);
        (0..self.count()).map(move |tick| (tick, (tick as u64 * step_ns).min(end_ns)))
    }

    /// The index of the first sampling time at or after `ns`.
    pub fn after(&self, ns: u64) -> usize {
        (ns.min(self.end_ns).div_ceil(self.step_ns) as usize).min(self.count() - 1)
    }

    /// Cumulative counts: the number of `times` up to each sampling time.
    pub(crate) fn cumulate(&self, times: impl Iterator<Item = u64>) -> Vec<u64> {
        self.sum(times.map(|ns| (ns, 1)))
    }

    /// The same for times that each count several times.
    pub fn sum(&self, times: impl Iterator<Item = (u64, u64)>) -> Vec<u64> {
        let mut counts = vec![0; self.count()];
        times.for_each(|(ns, count)| counts[self.after(ns)] += count);
        for tick in 1..counts.len() {
            counts[tick] += counts[tick - 1];
        }
        counts
    }
}

/// The end of a run, or its last completion if that is later.
pub(super) fn end_of(run: &Run) -> u64 {
    let completed = run.history.operations.iter().map(|one| one.complete.ns);
    completed.filter(|ns| *ns < u64::MAX).fold(run.phases.end_ns, u64::max)
}

#[cfg(test)]
mod tests {
    use wrack_history::Run;
    use wrack_history::duration::SECOND;
    use wrack_history::run::Phases;

    use super::Ticks;

    fn ticks(end_ns: u64, series: u64) -> Ticks {
        let phases = Phases { end_ns, ..Phases::default() };
        Ticks::of(&Run { phases, ..Run::default() }, series)
    }

    #[test]
    fn samples_include_the_beginning_and_the_end() {
        let moments: Vec<u64> = ticks(2 * SECOND + 5, 1).moments().map(|(_, ns)| ns).collect();
        assert_eq!(moments, [0, SECOND, 2 * SECOND, 2 * SECOND + 5]);
        assert_eq!(ticks(0, 1).moments().count(), 1);
    }

    #[test]
    fn an_event_counts_from_the_next_sample_on() {
        let counts = ticks(3 * SECOND, 1).cumulate([0, 1, SECOND, 9 * SECOND].into_iter());
        assert_eq!(counts, [1, 3, 3, 4]);
    }

    #[test]
    fn the_number_of_samples_is_bounded() {
        assert!(ticks(100_000 * SECOND, 1).count() <= 601);
        assert!(ticks(100_000 * SECOND, 20_000).count() <= 12);
    }
}
