//! Operations in bins of time, so that the size of a plot does not depend on the run.

use wrack_history::served::{Latencies, due};
use wrack_history::{Moment, Operation, Outcome, Run};

use super::round_step;
use super::time::TimeAxis;

const BINS_MAX: u64 = 120;
const BINS_MIN: u64 = 12;
/// Target number of operations in a bin; quantiles of fewer are not meaningful.
const OPERATIONS_PER_BIN: u64 = 20;

/// Equal intervals of time, from 0 to the end of the run.
pub(crate) struct Bins {
    pub(crate) width_ns: u64,
    pub(crate) bins: Vec<Bin>,
    /// Latency over the whole run.
    pub(crate) overall: Option<Quantiles>,
}

/// The operations that count in one bin, by outcome, and those that were due in it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Bin {
    pub(crate) ok: u64,
    pub(crate) fail: u64,
    pub(crate) info: u64,
    pub(crate) due: u64,
    /// Latency of the operations that were due.
    pub(crate) latency: Option<Quantiles>,
}

/// Latency in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Quantiles {
    pub(crate) p50: u64,
    pub(crate) p95: u64,
    pub(crate) p99: u64,
    pub(crate) max: u64,
}

/// When an operation counts for throughput. A success counts at its answer: by its invocation, an outage that clients wait out
/// would look like service.
pub(crate) fn counted_ns(operation: &Operation) -> u64 {
    let is_answered = operation.is_ok() && operation.complete != Moment::NEVER;
    if is_answered { operation.complete.ns } else { operation.invoke.ns }
}

impl Bins {
    /// Groups the operations of a run by time, and chooses the width of bins.
    pub(crate) fn gather(axis: &TimeAxis, run: &Run) -> Self {
        let operations = run.history.operations.len() as u64;
        let wanted = (operations / OPERATIONS_PER_BIN).clamp(BINS_MIN, BINS_MAX);
        Self::within(axis, round_step(axis.end_ns, wanted), run)
    }

    /// As [`Bins::gather`], with a given width above 0. Operations after the end of the axis are ignored.
    pub(crate) fn within(axis: &TimeAxis, width_ns: u64, run: &Run) -> Self {
        let count = axis.end_ns / width_ns + 1;
        let mut bins = vec![Bin::default(); count as usize];
        for operation in &run.history.operations {
            let ns = counted_ns(operation);
            // A bin that begins at the very end would have no width.
            let ns = if ns == axis.end_ns { ns.saturating_sub(1) } else { ns };
            let Some(bin) = bins.get_mut((ns / width_ns) as usize) else {
                continue;
            };
            match operation.outcome {
                Outcome::Ok => bin.ok += 1,
                Outcome::Fail => bin.fail += 1,
                Outcome::Info => bin.info += 1,
            }
        }
        let mut latencies = vec![Vec::new(); count as usize];
        for one in due(run).filter(|one| one.at_ns / width_ns < count) {
            let index = (one.at_ns / width_ns) as usize;
            bins[index].due += one.count;
            latencies[index].extend(one.latency_ns.map(|ns| (ns, one.count)));
        }
        let overall = quantiles(latencies.concat());
        for (bin, latencies) in bins.iter_mut().zip(latencies) {
            bin.latency = quantiles(latencies);
        }
        // The last bin is empty when the end is a multiple of the width.
        if axis.end_ns.is_multiple_of(width_ns) && bins.last().is_some_and(|bin| bin.total() == 0) {
            bins.pop();
        }
        Self { width_ns, bins, overall }
    }

    /// Bins with the time at which they begin.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (u64, &Bin)> {
        let starts = (0..).map(|index: u64| index * self.width_ns);
        starts.zip(&self.bins)
    }
}

impl Bin {
    pub(crate) fn total(&self) -> u64 {
        self.ok + self.fail + self.info
    }
}

/// The quantiles of these latencies, each with its number of operations; `None` if there are none.
pub(crate) fn quantiles(latencies: Vec<(u64, u64)>) -> Option<Quantiles> {
    let all = Latencies::counted(latencies)?;
    Some(Quantiles { p50: all.at(50), p95: all.at(95), p99: all.at(99), max: all.at(100) })
}

#[cfg(test)]
mod tests {
    use super::{Bins, Quantiles, quantiles};
    use crate::plot::time::TimeAxis;
    use wrack_history::Run;

    #[test]
    fn quantiles_are_latencies_that_occurred() {
        let found = quantiles((1..=200).rev().map(|ns| (ns, 1)).collect());
        assert_eq!(found, Some(Quantiles { p50: 100, p95: 190, p99: 198, max: 200 }));
        assert_eq!(quantiles(vec![(7, 1)]), Some(Quantiles { p50: 7, p95: 7, p99: 7, max: 7 }));
        assert_eq!(quantiles(Vec::new()), None);
    }

    #[test]
    fn a_run_without_operations_has_empty_bins() {
        let bins = Bins::gather(&TimeAxis::of(&Run::default()), &Run::default());
        assert!(bins.bins.iter().all(|bin| bin.total() == 0));
        assert_eq!(bins.overall, None);
    }
}
