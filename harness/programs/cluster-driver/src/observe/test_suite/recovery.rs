//! Decides how often a suite must run after the faults, before Wrack says that the system has recovered or not.
//!
//! A pool may only notice a broken connection when a request uses it. So a few failed runs do not show that the pool stays
//! broken, and a few passes do not show that all of its connections work.

use super::Ended;

/// The number of runs that must pass in a row after the faults, and that number if any run has failed.
const PASSES_IN_A_ROW: usize = 3;
const PASSES_AFTER_FAILURE: usize = 5;
/// This many requests use each connection of most pools.
const POOL_REQUESTS: u64 = 32;
/// While members keep replacing connections in failed runs, the suite repeats until it has reached both of these numbers.
const REPLACING_RUNS: usize = 12;
const REPLACING_REQUESTS: u64 = 128;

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

/// Whether more requests may still repair the system, after a run that has failed.
pub(super) fn may_recover_by_use(runs: &[Ended]) -> bool {
    let after = Vec::from_iter(runs.iter().filter(|ended| ended.run.is_after_faults));
    // A member may answer the tests first, and close its broken connection during the next run.
    let failed = after.iter().rev().filter(|ended| !ended.has_passed());
    if failed.take(2).any(|ended| ended.has_replaced_connections) {
        return after.len() < REPLACING_RUNS || requests(&after) < REPLACING_REQUESTS;
    }
    requests(&after) < POOL_REQUESTS
}

/// A run whose requests Wrack cannot see counts as one request.
fn requests(runs: &[&Ended]) -> u64 {
    runs.iter().map(|ended| ended.requests.max(1)).sum()
}

#[cfg(test)]
mod tests {
    use wrack_history::event::{TestOutcome, TestRun};

    use super::*;

    /// A run after the faults.
    fn ended(has_passed: bool, requests: u64, has_replaced_connections: bool) -> Ended {
        let run = TestRun {
            began_ns: 0,
            is_after_faults: true,
            outcome: if has_passed { TestOutcome::Passed } else { TestOutcome::Failed },
            passed: None,
            failures: Vec::new(),
            usual_errors: Vec::new(),
            silent_members: Vec::new(),
        };
        Ended {
            ended_ns: 0,
            run,
            excuse: None,
            overlaps_fault: false,
            silent_workers: Vec::new(),
            requests,
            has_replaced_connections,
        }
    }

    /// Runs a suite against a pool that takes its connections in turn, and returns whether Wrack sees it recover. A request
    /// repairs a stale connection, but not the dead one.
    fn recovers(size: u64, requests: u64, dead: Option<u64>) -> bool {
        let mut runs = Vec::new();
        loop {
            let first = runs.len() as u64 * requests;
            let is_stale = first < size;
            let is_dead = (first..first + requests).any(|request| Some(request % size) == dead);
            runs.push(ended(!is_stale && !is_dead, requests, is_stale));
            if has_recovered(&runs) {
                return true;
            }
            if (is_stale || is_dead) && !may_recover_by_use(&runs) {
                return false;
            }
        }
    }

    /// The law: a pool has recovered if, and only if, all of its connections work again.
    #[test]
    fn a_pool_of_stale_connections_recovers_unless_one_stays_dead() {
        for (size, requests) in (1..=120).flat_map(|size| [1, 2, 5, 23].map(|it| (size, it))) {
            assert!(recovers(size, requests, None), "{size} connections, {requests} requests");
            for dead in [0, size / 2, size - 1] {
                assert!(
                    !recovers(size, requests, Some(dead)),
                    "{dead} of {size}, {requests} requests"
                );
            }
        }
    }

    #[test]
    fn a_system_that_keeps_replacing_connections_is_not_tested_for_ever() {
        let runs = Vec::from_iter((0..REPLACING_REQUESTS).map(|_| ended(false, 0, true)));
        assert!(may_recover_by_use(&runs[1..]) && !may_recover_by_use(&runs));
    }
}
