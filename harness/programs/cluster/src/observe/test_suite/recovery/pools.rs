//! Decides whether broken connections in a pool can explain why a suite still fails.
//!
//! A pool may only notice a broken connection when a request uses it, and only replace it after several errors. A circuit
//! breaker in front of the pool may also let just one request through at a time, so the runs must be spread out.

use wrack_isolated_hosts::BrokenConnections;

use super::{Ended, Recovery, requests};

/// A pool may keep a connection until it has failed this often.
pub(super) const ERRORS_MAX: u64 = 5;
/// Wrack allows this many rounds through the pool for those errors, because an open breaker can waste every second run.
const ROUNDS: u64 = 2 * (ERRORS_MAX - 1);
/// Wrack stops repeating a suite for the sake of pools when its failed runs have reached both of these numbers.
const FAILED_RUNS_MAX: usize = 100;
const FAILED_REQUESTS_MAX: u64 = 256;

/// What the runs so far show about the pools of members. The last run has not passed.
pub(super) struct PoolEvidence<'a> {
    recovery: &'a Recovery,
    runs: &'a [Ended],
    last: &'a Ended,
    /// The runs after the faults that have not passed. Failures before the deadline may have had other reasons, which time
    /// has removed. So the list starts again at the deadline.
    failed: Vec<&'a Ended>,
    /// The runs that used or replaced a broken connection.
    progress: Vec<&'a Ended>,
    /// A system that recovers in time needs at most this long for each of its broken connections.
    step_ns: u64,
}

impl<'a> PoolEvidence<'a> {
    pub fn new(recovery: &'a Recovery, runs: &'a [Ended]) -> Self {
        let last = runs.last().expect("a run has not passed");
        let is_late = recovery.is_late(last);
        let is_alike = |ended: &&Ended| {
            ended.run.is_after_faults && !ended.has_passed() && recovery.is_late(ended) == is_late
        };
        let progress = runs.windows(2).filter(|pair| is_progress(pair[0].broken, pair[1].broken));
        Self {
            recovery,
            runs,
            last,
            failed: runs.iter().filter(is_alike).collect(),
            progress: progress.map(|pair| &pair[1]).collect(),
            step_ns: recovery.bound_ns() / most_broken(runs),
        }
    }

    pub(crate) fn explains_failure(&self) -> bool {
        self.may_need_first_use() || self.may_need_more_errors() || self.may_only_poll()
    }

    /// The pause before the next run, or `None` if the pools are no reason for another run.
    pub fn pause_ns(&self) -> Option<u64> {
        if self.failed.len() >= FAILED_RUNS_MAX && requests(&self.failed) >= FAILED_REQUESTS_MAX {
            return None;
        }
        if self.may_need_more_errors() || self.may_only_poll() {
            return Some(self.error_step_ns());
        }
        let pause_ns = if self.recovery.is_late(self.last) {
            self.step_ns.min(self.recovery.bound_ns() / 2)
        } else {
            self.step_ns / 2
        };
        self.may_need_first_use().then_some(pause_ns)
    }

    /// Whether the last run may have been the first to use a broken connection, or have met a breaker that such a use opened.
    fn may_need_first_use(&self) -> bool {
        // The first run after the faults may have used a connection that had only just broken.
        let first = self.runs.iter().find(|ended| ended.run.is_after_faults);
        let first = first.filter(|first| first.broken.count > 0).map(|first| first.ended_ns);
        let Some(progress_ns) = self.progress_ns().max(first) else { return false };
        if self.last.run.began_ns.saturating_sub(progress_ns) < self.step_ns {
            return true;
        }
        // A connection that was reset fails without a packet, so each one can explain a run without progress. One more run
        // may have met an open breaker.
        let failures = self.failed.iter().filter(|ended| ended.ended_ns > progress_ns).count();
        self.last.broken.count > 0 && failures as u64 <= self.reset_count() + 1
    }

    /// Whether the pools may be waiting for further errors on their connections. Nothing shows those errors: the connection
    /// sends no packets, and the driver may even have closed it.
    fn may_need_more_errors(&self) -> bool {
        // A system that is slow to start may have reached its pool only at the deadline.
        let start_ns = if self.unobservable_count() > 0 && self.recovery.is_late(self.last) {
            self.recovery.deadline_ns
        } else {
            self.recovery.since_ns
        };
        let since_ns = start_ns.max(self.progress_ns().unwrap_or(0));
        let failures = self.failed_since(since_ns).len() as u64;
        let waited_ns = self.last.run.began_ns.saturating_sub(since_ns);
        let allowed = ROUNDS * self.runs_per_round();
        failures < allowed || waited_ns < allowed * self.error_step_ns()
    }

    /// Whether the tests have sent too few requests for a pool that only polls its connections, which shows no use at all.
    fn may_only_poll(&self) -> bool {
        let since_ns = self.recovery.since_ns.max(self.progress_ns().unwrap_or(0));
        let failed = self.failed_since(since_ns);
        let count = self.last.broken.count;
        // If the pool picks at random, a whole run may hit only one of its last broken connections.
        requests(&failed) < ERRORS_MAX * count || (failed.len() as u64) < ERRORS_MAX * count.min(3)
    }

    fn failed_since(&self, ns: u64) -> Vec<&Ended> {
        self.runs.iter().filter(|ended| !ended.has_passed() && ended.ended_ns > ns).collect()
    }

    /// The number of runs that it takes to use each connection that the pools keep after an error.
    fn runs_per_round(&self) -> u64 {
        // The run that first found the connections broken shows no progress.
        let seen = self.last.broken.kept.min(self.progress.len() as u64 + 1);
        seen + self.unobservable_count()
    }

    /// The number of broken connections that members may have used without Wrack seeing it.
    fn unobservable_count(&self) -> u64 {
        if self.recovery.sees_errors {
            return 0;
        }
        self.reset_count().saturating_sub(self.last.broken.kept)
    }

    /// A system that recovers in time needs at most this long for each error, if it waits for as many as it may.
    fn error_step_ns(&self) -> u64 {
        let round_step_ns = self.recovery.bound_ns() / self.runs_per_round().max(1);
        self.step_ns.min(round_step_ns) / ERRORS_MAX
    }

    fn progress_ns(&self) -> Option<u64> {
        self.progress.last().map(|ended| ended.ended_ns)
    }

    /// The number of connections that were reset, and that still count as broken.
    fn reset_count(&self) -> u64 {
        self.last.broken.count - self.last.broken.unused
    }
}

fn is_progress(before: BrokenConnections, after: BrokenConnections) -> bool {
    after.count + after.unused < before.count + before.unused || after.kept < before.kept
}

/// The largest number of broken connections after any run. The first run may already have removed the only one.
pub(in super::super) fn most_broken(runs: &[Ended]) -> u64 {
    runs.iter().map(|ended| ended.broken.count).fold(1, u64::max)
}
