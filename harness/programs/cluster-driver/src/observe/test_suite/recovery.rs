//! Decides when and how often a suite must run after the faults, before Wrack says that the system has recovered or not.
//!
//! A pool may only notice a broken connection when a request uses it. So a few failed runs do not show that the pool stays
//! broken, and a few passes do not show that all of its connections work. A circuit breaker in front of the pool may also let
//! only one request through at a time, so the runs must be spread out.

use wrack_history::duration::SECOND;
use wrack_isolated_hosts::BrokenConnections;

use super::Ended;

/// The number of runs that must pass in a row after the faults, and that number if any run has failed.
const PASSES_IN_A_ROW: usize = 3;
const PASSES_AFTER_FAILURE: usize = 5;
/// After a failure, the pause is this many times as long as the wait so far.
const PAUSE_GROWTH: u64 = 3;
/// This many requests use each connection of most pools, and each worker of most servers.
const POOL_REQUESTS: u64 = 32;
/// Wrack stops repeating a suite for the sake of pools when its failed runs have reached both of these numbers.
const FAILED_RUNS_MAX: usize = 100;
const FAILED_REQUESTS_MAX: u64 = 256;

/// The time that a system has for its recovery.
pub(super) struct Recovery {
    pub since_ns: u64,
    pub deadline_ns: u64,
}

impl Recovery {
    /// When the next run begins, or `None` if there is none. Marks the last run if it has failed after the deadline, but the
    /// pools may only need more requests.
    pub fn plan_next_run(&self, runs: &mut [Ended]) -> Option<u64> {
        let last = runs.last()?;
        let ended_ns = last.ended_ns;
        if last.has_passed() {
            return Some(ended_ns);
        }
        let after = Vec::from_iter(runs.iter().filter(|ended| ended.run.is_after_faults));
        let bound_ns = self.deadline_ns - self.since_ns;
        // A system that recovers in time needs at most this long for each of its broken connections.
        let step_ns = bound_ns / most_broken(runs);
        // Failures before the deadline may have had other reasons, which time has removed. So the count starts again.
        let is_late = |ended: &Ended| ended.run.began_ns >= self.deadline_ns;
        let is_alike = |ended: &&Ended| !ended.has_passed() && is_late(ended) == is_late(last);
        let failed = Vec::from_iter(after.iter().copied().filter(is_alike));
        let may_need_requests = can_pools_explain(&failed, last_progress_ns(&after), step_ns);
        let is_repeated = may_need_requests && !is_limit(&failed);
        if is_late(last) {
            let has_failed = last.has_failed();
            runs.last_mut()?.may_need_requests = may_need_requests && has_failed;
            let due_ns = ended_ns.saturating_add(step_ns.min(bound_ns / 2));
            return (is_repeated && has_failed).then_some(due_ns);
        }
        let mut pause_ns = SECOND.max(PAUSE_GROWTH * ended_ns.saturating_sub(self.since_ns));
        if is_repeated {
            pause_ns = pause_ns.min(step_ns / 2);
        }
        if ended_ns + pause_ns < self.deadline_ns {
            return Some(ended_ns + pause_ns);
        }
        Some(if requests(&after) < POOL_REQUESTS { ended_ns } else { self.deadline_ns })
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
    // One of several workers can be stuck although no test has failed yet. Without the number of requests, only a
    // failure is worth that many runs.
    let needs_requests = late_failures > 0 || last.iter().any(|ended| ended.requests > 0);
    last.len() >= needed && (!needs_requests || requests(&last) >= POOL_REQUESTS)
}

/// The largest number of broken connections after the faults. The first run may already have removed the only one.
pub(super) fn most_broken(runs: &[Ended]) -> u64 {
    let after = runs.iter().filter(|ended| ended.run.is_after_faults);
    after.map(|ended| ended.broken.count).fold(1, u64::max)
}

/// When the last run ended that used or replaced a broken connection. The first run may have done so, too.
fn last_progress_ns(after: &[&Ended]) -> Option<u64> {
    let remaining = |ended: &Ended| ended.broken.count + ended.broken.unused;
    let progress = after.windows(2).rfind(|pair| remaining(pair[1]) < remaining(pair[0]));
    let first = after.first().filter(|first| first.broken.count > 0);
    progress.map(|pair| &pair[1]).or(first).map(|ended| ended.ended_ns)
}

/// Whether broken connections can explain the last of these failed runs.
fn can_pools_explain(failed: &[&Ended], progress_ns: Option<u64>, step_ns: u64) -> bool {
    let Some((last, progress_ns)) = failed.last().zip(progress_ns) else { return false };
    // The failure that made progress may have opened a circuit breaker.
    if last.run.began_ns.saturating_sub(progress_ns) < step_ns {
        return true;
    }
    // A connection that was reset fails without a packet, so each one can explain a run without progress. One more run
    // may have met an open breaker.
    let BrokenConnections { count, unused } = last.broken;
    let without_progress = failed.iter().filter(|ended| ended.ended_ns > progress_ns).count();
    count > 0 && without_progress as u64 <= count - unused + 1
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
