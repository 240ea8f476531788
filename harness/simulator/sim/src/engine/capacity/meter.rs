//! Measures the utilisation and the queue length of a node over time.

use wrack_history::NodeIndex;
use wrack_history::capacity::{Interval, NodeUsage, Overload};
use wrack_history::duration::{MILLISECOND, SECOND};

const INTERVAL_NS_MIN: u64 = 100 * MILLISECOND;
/// A run that would need more intervals gets intervals ten times as long, so that they still begin at round times.
const INTERVALS_MAX: u64 = 10_000;

/// The usage of one node so far.
#[derive(Default)]
pub struct Meter {
    workers: u32,
    interval_ns: u64,
    ends_ns: u64,
    intervals: Vec<Interval>,
    /// For each interval, the busy time of all workers together, since their number last changed.
    work_ns: Vec<u64>,
    /// When `busy` and `waiting` last changed.
    since_ns: u64,
    busy: u64,
    waiting: u64,
    /// Earlier time is not measured, because the node is not in service.
    starts_ns: u64,
    total: WorkerReading,
}

/// The usage of a node's workers since the start of the run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WorkerReading {
    /// The busy time of all workers together.
    pub busy_ns: u128,
    /// The time that they had together.
    pub available_ns: u128,
    /// The number of messages that wait for a worker now.
    pub waiting: u64,
}

impl Meter {
    /// A meter for this many idle workers, which measures until `ends_ns`.
    pub fn new(workers: u32, ends_ns: u64) -> Self {
        let mut interval_ns = INTERVAL_NS_MIN;
        while ends_ns / interval_ns > INTERVALS_MAX {
            interval_ns *= 10;
        }
        Self { workers, interval_ns, ends_ns, ..Self::default() }
    }

    /// Records the number of busy workers and of waiting messages from now on.
    pub fn set(&mut self, now_ns: u64, busy: usize, waiting: usize) {
        let until_ns = now_ns.min(self.ends_ns);
        self.since_ns = self.since_ns.max(self.starts_ns.min(until_ns));
        while self.since_ns < until_ns {
            let Self { since_ns, interval_ns, busy, waiting, .. } = *self;
            let step_ns = (until_ns - since_ns).min(interval_ns - since_ns % interval_ns);
            let interval = self.interval_at(since_ns);
            interval.length_ns += step_ns;
            interval.queue_max = interval.queue_max.max(waiting);
            self.work_ns[(since_ns / interval_ns) as usize] += step_ns * busy;
            self.total.busy_ns += u128::from(step_ns * busy);
            self.total.available_ns += u128::from(step_ns) * u128::from(self.workers);
            self.since_ns += step_ns;
        }
        self.busy = busy as u64;
        self.waiting = waiting as u64;
    }

    /// Measures nothing from now until `starts_ns`.
    pub fn suspend(&mut self, now_ns: u64, starts_ns: u64) {
        self.set(now_ns, self.busy as usize, self.waiting as usize);
        self.starts_ns = starts_ns;
    }

    /// The usage until now. Reading it does not change any result.
    pub fn read(&mut self, now_ns: u64) -> WorkerReading {
        self.set(now_ns, self.busy as usize, self.waiting as usize);
        WorkerReading { waiting: self.waiting, ..self.total }
    }

    /// Changes the number of workers from now on.
    pub fn resize(&mut self, now_ns: u64, workers: u32) {
        self.set(now_ns, self.busy as usize, self.waiting as usize);
        self.average_work();
        self.workers = workers;
    }

    /// Adds the work so far to the intervals, as the busy time of the average worker.
    fn average_work(&mut self) {
        for (interval, work_ns) in self.intervals.iter_mut().zip(&mut self.work_ns) {
            interval.busy_ns += std::mem::take(work_ns) / u64::from(self.workers);
        }
    }

    /// Counts a message that the node turned away.
    pub fn count_shed(&mut self, now_ns: u64) {
        if now_ns < self.ends_ns {
            self.interval_at(now_ns).shed += 1;
        }
    }

    /// Ends the measurement.
    pub fn finish(mut self, node: NodeIndex, now_ns: u64) -> NodeUsage {
        self.set(now_ns, 0, 0);
        self.average_work();
        let Self { interval_ns, intervals, .. } = self;
        let overloads = overloads(&intervals, interval_ns);
        NodeUsage { node, total: Interval::sum(&intervals), overloads, interval_ns, intervals }
    }

    fn interval_at(&mut self, ns: u64) -> &mut Interval {
        let index = (ns / self.interval_ns) as usize;
        if self.intervals.len() <= index {
            self.intervals.resize(index + 1, Interval::default());
            self.work_ns.resize(index + 1, 0);
        }
        &mut self.intervals[index]
    }
}

fn overloads(intervals: &[Interval], interval_ns: u64) -> Vec<Overload> {
    let is_overloaded = |interval: &Interval| {
        interval.shed > 0 || interval.busy_ns == interval.length_ns && interval.queue_max > 0
    };
    let mut overloads = Vec::new();
    let mut from_ns = 0;
    for stretch in intervals.chunk_by(|one, next| is_overloaded(one) == is_overloaded(next)) {
        let total = Interval::sum(stretch);
        if is_overloaded(&stretch[0])
            && total.length_ns >= SECOND
            && total.utilisation_per_million() > 900_000
        {
            overloads.push(Overload { from_ns, total });
        }
        from_ns += stretch.len() as u64 * interval_ns;
    }
    overloads
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_is_split_between_intervals_and_ends_with_the_load() {
        let mut meter = Meter::new(2, 250 * MILLISECOND);
        meter.set(50 * MILLISECOND, 1, 0);
        meter.set(150 * MILLISECOND, 2, 7);
        meter.count_shed(160 * MILLISECOND);
        meter.count_shed(260 * MILLISECOND);
        let usage = meter.finish(0, 900 * MILLISECOND);
        let seen = |one: &Interval| (one.utilisation_per_million(), one.queue_max, one.shed);
        let intervals = Vec::from_iter(usage.intervals.iter().map(seen));
        assert_eq!(intervals, [(250_000, 0, 0), (750_000, 7, 1), (1_000_000, 7, 0)]);
        assert_eq!(seen(&usage.total), (600_000, 7, 1));
    }

    #[test]
    fn utilisation_follows_the_number_of_workers_at_each_time() {
        let mut meter = Meter::new(1, 200 * MILLISECOND);
        meter.set(0, 1, 0);
        meter.resize(150 * MILLISECOND, 4);
        let usage = meter.finish(0, 200 * MILLISECOND);
        let shares = usage.intervals.iter().map(Interval::utilisation_per_million);
        assert_eq!(Vec::from_iter(shares), [1_000_000, 625_000]);
    }
}
