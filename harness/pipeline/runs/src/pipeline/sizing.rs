//! Fits the runs of a real system into what is left of a sweep's budget.
//!
//! With 20 s left, a 44 s outage of a costly system would only be abandoned, and several short seeds fit in its place. The
//! budget decides only which seeds run first. It never changes a seed, so each seed still repeats on its own.

use std::collections::VecDeque;
use std::time::Duration;

use wrack_history::Seed;

/// If this many seeds in a row are too long, then so are all others, because their lengths repeat.
const LOOK_AHEAD: usize = 16;

/// The cost of the runs of one group, and the seeds that it has put off.
#[derive(Default)]
pub struct Sizing {
    /// The lowest cost so far, in CPU seconds for each simulated second. A run that looks for races costs far more than
    /// others, so an average would put off seeds that fit.
    rate: Option<f64>,
    postponed: VecDeque<Seed>,
    /// The postponed seeds that a later seed has overtaken are the first ones.
    overtaken: usize,
}

impl Sizing {
    /// Adds the cost of a completed run.
    pub fn learn(&mut self, cpu_time: Duration, simulated_ns: u64) {
        let rate = cpu_time.as_nanos() as f64 / simulated_ns.max(1) as f64;
        self.rate = Some(self.rate.map_or(rate, |lowest| lowest.min(rate)));
    }

    /// The next seed that may end within the time that is `left`. If no seed does, the oldest one gets its chance,
    /// because the estimate can be too high. `length_ns` returns the length of a seed's fault phase.
    pub fn next(
        &mut self,
        seeds: impl Iterator<Item = Seed>,
        length_ns: impl Fn(&Seed) -> u64,
        left: Duration,
    ) -> Option<Seed> {
        let rate = self.rate.unwrap_or(0.0);
        let room = LOOK_AHEAD - (self.postponed.len() - self.overtaken);
        for seed in seeds.take(room) {
            if rate * length_ns(&seed) as f64 <= left.as_nanos() as f64 {
                self.overtaken = self.postponed.len();
                return Some(seed);
            }
            self.postponed.push_back(seed);
        }
        self.overtaken = self.overtaken.saturating_sub(1);
        self.postponed.pop_front()
    }

    /// The seeds that have not run, although later seeds have.
    pub fn skipped(&self) -> impl Iterator<Item = &Seed> {
        self.postponed.iter().take(self.overtaken)
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::{prop_assert, prop_assert_eq, proptest};
    use wrack_history::duration::SECOND;

    use super::*;

    /// The seeds that start within a budget, and those that are reported as skipped. Each simulated second costs a second.
    fn sweep(lengths: &[u64], budget: u64) -> (Vec<u64>, Vec<u64>) {
        let mut sizing = Sizing::default();
        let mut seeds = (0..lengths.len() as u64).map(Seed::from);
        let length_ns = |seed: &Seed| lengths[seed.first as usize] * SECOND;
        let mut left = Duration::from_secs(budget);
        let mut started = Vec::new();
        while !left.is_zero()
            && let Some(seed) = sizing.next(&mut seeds, length_ns, left)
        {
            let cost = Duration::from_nanos(length_ns(&seed));
            sizing.learn(cost, length_ns(&seed));
            left = left.saturating_sub(cost);
            started.push(seed.first);
        }
        (started, sizing.skipped().map(|seed| seed.first).collect())
    }

    #[test]
    fn short_seeds_take_the_place_of_a_seed_that_cannot_end_in_time() {
        assert_eq!(sweep(&[1, 4, 44, 4, 44, 8, 3, 9], 20), (vec![0, 1, 3, 5, 6], vec![2, 4]));
    }

    proptest! {
        #[test]
        fn a_sufficient_budget_keeps_the_order(lengths in vec(1..50u64, 0..60)) {
            let all = Vec::from_iter(0..lengths.len() as u64);
            prop_assert_eq!(sweep(&lengths, lengths.iter().sum()), (all, vec![]));
        }

        #[test]
        fn every_gap_is_reported_and_no_seed_runs_twice(lengths in vec(1..50u64, 1..60), budget in 1..600u64) {
            let (started, skipped) = sweep(&lengths, budget);
            let spent: u64 = started.iter().map(|seed| lengths[*seed as usize]).sum();
            prop_assert!(spent >= budget || started.len() == lengths.len());
            let mut seeds = [started, skipped].concat();
            seeds.sort_unstable();
            prop_assert_eq!(&seeds, &Vec::from_iter(0..seeds.len() as u64));
        }
    }
}
