//! Decides when and how often a suite must run after a failure, before Wrack says that the system has recovered or not.
//!
//! Each run is costly, so the pauses between failed runs grow. That schedule must not decide the verdict. A system may need
//! requests to recover, and [`pools`] says when that is plausible. It may also recover only because it got no requests, so
//! a [long pause](longest_pause_ns) calls for a control run under [`SteadyLoad`].

mod pools;

use wrack_scenario::system::SteadyLoad;

use self::pools::PoolEvidence;
pub(super) use self::pools::most_broken;
use super::Ended;

/// The number of runs that must pass in a row after the faults, and that number if any run has failed.
const PASSES_IN_A_ROW: usize = 3;
const PASSES_AFTER_FAILURE: usize = 5;
/// The first failures after a fault are retried steadily for this many pauses, so most recoveries need no control run.
const FIRST_RETRIES: u64 = 8;
/// Later, the pause is this many times as long as the wait so far, and at most this fraction of the time for a recovery.
const PAUSE_GROWTH: u64 = 3;
const PAUSES_MIN: u64 = 5;
/// This many requests use each connection of most pools, and each worker of most servers.
const POOL_REQUESTS: u64 = 32;

/// The time that a system has for its recovery.
pub(super) struct Recovery {
    pub since_ns: u64,
    pub deadline_ns: u64,
    /// Whether Wrack sees when a call reports a reset to a member, as it does in virtual time.
    pub sees_errors: bool,
    /// Present in a control run.
    pub steady_load: Option<SteadyLoad>,
}

impl Recovery {
    /// When the next run after the faults begins, or `None` if the runs are over.
    pub(crate) fn next_run_ns(&self, runs: &[Ended]) -> Option<u64> {
        let last = runs.last()?;
        if last.has_passed() {
            // The original run has already looked for relapses.
            let is_over = match self.steady_load {
                Some(_) => last_passes(runs).len() >= PASSES_AFTER_FAILURE,
                None => has_recovered(runs),
            };
            return (!is_over).then_some(last.ended_ns);
        }
        let usual_ns = self.usual_retry_ns(runs, last);
        let Some(load) = self.steady_load else { return usual_ns };
        let end_ns = self.deadline_ns.min(self.since_ns.saturating_add(load.within_ns));
        let steady_ns = last.ended_ns + load.pause_ns;
        (last.run.began_ns < end_ns).then(|| usual_ns.unwrap_or(u64::MAX).min(steady_ns))
    }

    /// Whether the last failure came after the deadline, but the pools may only have needed more requests.
    pub fn may_need_requests(&self, runs: &[Ended]) -> bool {
        let Some(index) = runs.iter().rposition(Ended::has_failed) else { return false };
        self.is_late(&runs[index]) && PoolEvidence::new(self, &runs[..=index]).explains_failure()
    }

    fn is_late(&self, ended: &Ended) -> bool {
        ended.run.is_after_faults && ended.run.began_ns >= self.deadline_ns
    }

    fn bound_ns(&self) -> u64 {
        self.deadline_ns - self.since_ns
    }

    fn usual_retry_ns(&self, runs: &[Ended], last: &Ended) -> Option<u64> {
        let for_pools_ns = PoolEvidence::new(self, runs).pause_ns();
        if self.is_late(last) {
            let pause_ns = for_pools_ns.filter(|_| last.has_failed())?;
            return Some(last.ended_ns.saturating_add(pause_ns));
        }
        let waited_ns = last.ended_ns.saturating_sub(self.since_ns);
        let pause_ns = steady_pause_ns(runs, None)
            .unwrap_or(SteadyLoad::PAUSE_NS.max(PAUSE_GROWTH * waited_ns))
            .min(self.bound_ns() / PAUSES_MIN)
            .min(for_pools_ns.unwrap_or(u64::MAX));
        if last.ended_ns + pause_ns < self.deadline_ns {
            return Some(last.ended_ns + pause_ns);
        }
        let after = Vec::from_iter(runs.iter().filter(|ended| ended.run.is_after_faults));
        Some(if requests(&after) < POOL_REQUESTS { last.ended_ns } else { self.deadline_ns })
    }
}

/// The longest pause after the last run, if that run is to be retried as steady traffic would do.
pub(super) fn steady_pause_ns(runs: &[Ended], load: Option<SteadyLoad>) -> Option<u64> {
    let last = runs.last().filter(|last| last.has_outlasted_faults())?;
    if let Some(load) = load {
        return Some(load.pause_ns);
    }
    let since_fault = runs.iter().rposition(|ended| ended.overlaps_fault).unwrap_or(0);
    let first = runs[since_fault..].iter().find(|ended| ended.has_outlasted_faults())?;
    let is_early = last.ended_ns - first.ended_ns < FIRST_RETRIES * SteadyLoad::PAUSE_NS;
    is_early.then_some(SteadyLoad::PAUSE_NS)
}

/// The longest time without requests after a failure that outlasted the faults, if steady traffic would not have waited so long.
pub(super) fn longest_pause_ns(runs: &[Ended]) -> Option<u64> {
    let retries = runs.windows(2).filter(|pair| pair[0].has_outlasted_faults());
    let pauses = retries.map(|pair| pair[1].run.began_ns.saturating_sub(pair[0].ended_ns));
    // A sleep takes a little longer than planned.
    pauses.max().filter(|pause_ns| *pause_ns > SteadyLoad::PAUSE_NS * 11 / 10)
}

/// Whether enough runs have passed in a row after the faults. A failure while no fault was active raises the bar: the suite
/// must pass twice as often as it failed then, and twice as often as it had passed before such a failure.
pub(super) fn has_recovered(runs: &[Ended]) -> bool {
    let mut needed = PASSES_IN_A_ROW;
    let mut passes = 0;
    let mut late_failures = 0;
    for ended in runs {
        if !ended.has_passed() {
            let interrupted = if ended.overlaps_fault { 0 } else { passes };
            late_failures += usize::from(!ended.overlaps_fault);
            needed = needed.max(PASSES_AFTER_FAILURE).max(2 * interrupted).max(2 * late_failures);
        }
        passes = if ended.has_passed() && !ended.overlaps_fault { passes + 1 } else { 0 };
    }
    let last = last_passes(runs);
    // One of several workers can be stuck although no test has failed yet. Without the number of requests, only a
    // failure is worth that many runs.
    let needs_requests = late_failures > 0 || last.iter().any(|ended| ended.requests.is_some());
    last.len() >= needed && (!needs_requests || requests(&last) >= POOL_REQUESTS)
}

/// The runs after the faults that have passed since the last failure.
fn last_passes(runs: &[Ended]) -> Vec<&Ended> {
    runs.iter().rev().take_while(|it| it.has_passed() && it.run.is_after_faults).collect()
}

/// A run counts as one request if Wrack saw none.
fn requests(runs: &[&Ended]) -> u64 {
    runs.iter().map(|ended| ended.requests.unwrap_or(0).max(1)).sum()
}

#[cfg(test)]
mod tests;
