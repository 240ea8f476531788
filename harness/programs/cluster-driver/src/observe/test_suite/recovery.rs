//! Decides when and how often a suite must run after the faults, before Wrack says that the system has recovered or not.
//!
//! A pool may only notice a broken connection when a request uses it. So a few failed runs do not show that the pool stays
//! broken, and a few passes do not show that all of its connections work. A failure counts as lasting only when the tests
//! have failed more often after the deadline than the lost connections of all members can explain.

use wrack_history::duration::SECOND;

use super::Ended;

/// The number of runs that must pass in a row after the faults, and that number if any run has failed.
const PASSES_IN_A_ROW: usize = 3;
const PASSES_AFTER_FAILURE: usize = 5;
/// After a failure, the pause is this many times as long as the wait so far.
const PAUSE_GROWTH: u64 = 3;
/// This many requests use each connection of most pools.
const POOL_REQUESTS: u64 = 32;
/// The first write to a broken connection can succeed and get lost, so that only the second one reports the error.
const FAILURES_PER_CONNECTION: u64 = 2;
/// Wrack stops repeating a suite for the sake of pools when its failed runs have reached both of these numbers.
const FAILED_RUNS_MAX: usize = 64;
const FAILED_REQUESTS_MAX: u64 = 256;

/// The time that a system has for its recovery.
pub(super) struct Recovery {
    pub since_ns: u64,
    pub deadline_ns: u64,
}

impl Recovery {
    /// When the next run begins, or `None` if there is none. `lost_before` counts the lost connections from before a time.
    /// Marks the last run if it has failed after the deadline, and lost connections can explain that.
    pub fn plan_next_run(
        &self,
        runs: &mut [Ended],
        lost_before: impl Fn(u64) -> u64,
    ) -> Option<u64> {
        let last = runs.last()?;
        if last.has_passed() {
            return Some(last.ended_ns);
        }
        let ended_ns = last.ended_ns;
        if !self.is_late(last) {
            // Before the last pause, pools get the requests that they need.
            let is_last_pause = |ended: &Ended| self.pause_end_ns(ended) == self.deadline_ns;
            let failed = failed_runs(runs, is_last_pause);
            let after = Vec::from_iter(runs.iter().filter(|ended| ended.run.is_after_faults));
            let needs_requests = requests(&after) < POOL_REQUESTS
                || explaining_connections(&failed, lost_before).is_some() && !is_limit(&failed);
            let is_repeated = is_last_pause(last) && needs_requests;
            return Some(if is_repeated { ended_ns } else { self.pause_end_ns(last) });
        }
        if !last.has_failed() {
            return None;
        }
        // Earlier failures may have had other reasons, which time has removed. They show nothing about the pools.
        let failed = failed_runs(runs, |ended| self.is_late(ended));
        let lost = explaining_connections(&failed, lost_before);
        let is_repeated = lost.is_some() && !is_limit(&failed);
        runs.last_mut()?.lost_connections = lost;
        is_repeated.then_some(ended_ns)
    }

    fn is_late(&self, ended: &Ended) -> bool {
        ended.run.began_ns >= self.deadline_ns
    }

    fn pause_end_ns(&self, failed: &Ended) -> u64 {
        let pause_ns = SECOND.max(PAUSE_GROWTH * failed.ended_ns.saturating_sub(self.since_ns));
        (failed.ended_ns + pause_ns).min(self.deadline_ns)
    }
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
    let last = runs.iter().rev().take_while(|it| it.has_passed() && it.run.is_after_faults);
    let last = Vec::from_iter(last);
    last.len() >= needed && (late_failures == 0 || requests(&last) >= POOL_REQUESTS)
}

/// The runs after the faults that did not pass, and meet this condition.
fn failed_runs(runs: &[Ended], counts: impl Fn(&Ended) -> bool) -> Vec<&Ended> {
    let after = runs.iter().filter(|ended| ended.run.is_after_faults);
    after.filter(|ended| !ended.has_passed() && counts(ended)).collect()
}

/// The number of connections that were lost before these runs, if it is large enough to explain all of their failures.
fn explaining_connections(failed: &[&Ended], lost_before: impl Fn(u64) -> u64) -> Option<u64> {
    let (_, earlier) = failed.split_last()?;
    let lost = lost_before(failed[0].run.began_ns);
    // One broken connection can fail many requests of a test, and one failed request can fail many tests.
    let failures = |ended: &&Ended| ended.server_errors.min(ended.run.failures.len() as u64).max(1);
    let used: u64 = earlier.iter().map(failures).sum();
    (used < FAILURES_PER_CONNECTION * lost).then_some(lost)
}

fn is_limit(failed: &[&Ended]) -> bool {
    failed.len() >= FAILED_RUNS_MAX && requests(failed) >= FAILED_REQUESTS_MAX
}

/// A run whose requests Wrack cannot see counts as one request.
fn requests(runs: &[&Ended]) -> u64 {
    runs.iter().map(|ended| ended.requests.max(1)).sum()
}

#[cfg(test)]
mod tests;
