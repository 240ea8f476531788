//! Runs a team's test suite again and again: as the load during the faults, and as the oracle after them.
//!
//! ```text
//! faults      ── crash ────── partition ──┤
//! test runs   ✓  ✗ ✗ ✓   ✓    ✓ ✗   ✗     ✗  ✗   ✓     valid: they pass once the system has recovered
//! ```

mod command;
mod junit;
mod verdict;

use std::thread;
use std::time::{Duration, Instant};

use wrack_history::duration::SECOND;
use wrack_history::event::{TestOutcome, TestRun};
use wrack_scenario::system::{DuringFaults, TestSuite};

pub(crate) use self::command::{CommandRun, run_once};
pub(crate) use self::verdict::record;
use crate::Patience;
use crate::context::SystemContext;
use crate::shared::Shared;

/// Each run starts a process, which is costly. So the fault phase has only this many runs, and further ones when faults
/// begin or end.
const RUNS_PER_FAULT_PHASE: u64 = 8;
/// After the faults, each pause is this many times as long as the wait so far.
const PAUSE_GROWTH: u64 = 3;
/// Without `timeout`, a run may take this many times as long as without faults, and at least that long.
const SLOWDOWN_MAX: u32 = 5;
const TIMEOUT_MIN: Duration = Duration::from_secs(30);

/// How the suite did in the smoke test.
#[derive(Clone, Copy, Default)]
pub(crate) struct Baseline {
    pub duration: Duration,
    pub passed: Option<u32>,
}

/// Runs the suite from the host of this thread.
pub(crate) struct Runner<'a> {
    pub context: &'a SystemContext,
    pub shared: &'a Shared,
    pub suite: &'a TestSuite,
    pub baseline: Baseline,
    pub patience: Patience,
}

/// A run of the suite, and the time of its end.
pub(crate) type Ended = (u64, TestRun);

impl Runner<'_> {
    /// Returns all runs.
    ///
    /// Errors: the command cannot be started.
    pub fn run(&self) -> Result<Vec<Ended>, String> {
        let mut runs = self.during_faults()?;
        let is_decided = self.suite.during_faults == DuringFaults::MustPass
            && runs.last().is_some_and(has_failed);
        if !is_decided {
            runs.extend(self.after_faults()?);
        }
        Ok(runs)
    }

    fn during_faults(&self) -> Result<Vec<Ended>, String> {
        let mut runs = Vec::new();
        if self.suite.during_faults == DuringFaults::Skip {
            return Ok(runs);
        }
        let interval_ns = (self.patience.heal_ns / RUNS_PER_FAULT_PHASE).max(1);
        let must_pass = self.suite.during_faults == DuringFaults::MustPass;
        let changes = || self.shared.lock().history().nemesis.len();
        let is_over = || self.shared.now_ns() > self.patience.heal_ns || self.shared.is_read();
        while !is_over() {
            let due_ns = self.shared.now_ns() + interval_ns;
            let changes_before = changes();
            runs.push(self.run_suite(false)?);
            if must_pass && runs.last().is_some_and(has_failed) {
                break;
            }
            while self.shared.now_ns() < due_ns && !is_over() {
                thread::sleep(Duration::from_nanos(interval_ns / 4));
                if changes() > changes_before {
                    break;
                }
            }
        }
        Ok(runs)
    }

    /// Repeats the suite with growing pauses, until it passes or the time for a recovery is over.
    fn after_faults(&self) -> Result<Vec<Ended>, String> {
        let shared = self.shared;
        shared.activity.sleep_until(|_| if shared.quiet().is_some() { 0 } else { u64::MAX });
        let since_ns = shared.quieten().since_ns;
        let bound_ns = self.context.system.settles_within_ns.unwrap_or(self.patience.recovery_ns);
        let last_ns = since_ns.saturating_add(bound_ns);
        let mut runs = Vec::new();
        while !shared.is_read() {
            let (ended_ns, run) = self.run_suite(true)?;
            let is_last = run.outcome == TestOutcome::Passed
                || run.began_ns >= last_ns
                || (run.outcome == TestOutcome::Failed
                    && self.suite.during_faults == DuringFaults::MustPass);
            runs.push((ended_ns, run));
            if is_last {
                break;
            }
            let due_ns = (ended_ns + SECOND.max(PAUSE_GROWTH * (ended_ns - since_ns))).min(last_ns);
            shared.activity.sleep_until(|_| if shared.is_read() { 0 } else { due_ns });
        }
        Ok(runs)
    }

    fn run_suite(&self, is_after_faults: bool) -> Result<Ended, String> {
        let began_ns = self.shared.now_ns();
        let usual = TIMEOUT_MIN.max(self.baseline.duration * SLOWDOWN_MAX);
        let timeout = self.suite.timeout_ns.map_or(usual, Duration::from_nanos);
        // A test may wait for a member that a fault holds up.
        let heal = self.shared.began + Duration::from_nanos(self.patience.heal_ns);
        let from =
            if self.suite.timeout_ns.is_some() { Instant::now() } else { heal.max(Instant::now()) };
        self.shared.activity.note_operation();
        let CommandRun { passed, failures, .. } =
            run_once(self.context, self.suite, from + timeout)?;
        self.shared.activity.note_operation();
        let outcome = if !failures.is_empty() {
            TestOutcome::Failed
        } else if passed < self.baseline.passed {
            TestOutcome::Skipped
        } else {
            TestOutcome::Passed
        };
        Ok((self.shared.now_ns(), TestRun { began_ns, is_after_faults, outcome, passed, failures }))
    }
}

fn has_failed((_, run): &Ended) -> bool {
    run.outcome == TestOutcome::Failed
}
