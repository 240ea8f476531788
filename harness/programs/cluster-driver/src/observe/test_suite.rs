//! Runs a team's test suite again and again: as the load during the faults, and as the oracle after them.
//!
//! ```text
//! faults      ── crash ────── partition ──┤
//! test runs   ✓  ✗   ✓   ✓    ✓ ✗         ✗  ✗   ✓✓✓     valid: they keep passing once the system has recovered
//! ```

mod attribution;
mod baseline;
mod command;
mod error_words;
mod excuse;
mod junit;
mod recovery;
mod usual_errors;
mod verdict;

use std::thread;
use std::time::{Duration, Instant};

use wrack_history::Fact;
use wrack_history::event::{TestOutcome, TestRun};
use wrack_isolated_hosts::{BrokenConnections, Traffic};
use wrack_scenario::system::{DuringFaults, TestSuite};
use wrack_sim::NodeId;

pub(crate) use self::baseline::Baseline;
pub(crate) use self::command::{CommandRun, run_once};
use self::excuse::{Excuse, FailedRun, FaultTimes};
use self::recovery::{Recovery, has_recovered};
pub(crate) use self::usual_errors::distinct_titles;
pub(crate) use self::verdict::record;
use crate::Patience;
use crate::cluster::net::Net;
use crate::context::SystemContext;
use crate::shared::Shared;

/// Each run starts a process, which is costly. So the fault phase has only this many runs, and further ones when faults
/// begin or end.
const RUNS_PER_FAULT_PHASE: u64 = 8;
/// A control run repeats the suite this often, or a quarter as often if that takes longer than the time limit.
const CONTROL_RUNS: usize = 20;
const CONTROL_TIME: Duration = Duration::from_secs(120);
/// Without `timeout`, a run may take this many times as long as without faults, and at least that long.
const SLOWDOWN_MAX: u32 = 5;
const TIMEOUT_MIN: Duration = Duration::from_secs(30);

/// Runs the suite from the host of this thread.
pub(crate) struct Runner<'a> {
    pub net: &'a Net,
    pub host: NodeId,
    pub context: &'a SystemContext,
    pub shared: &'a Shared,
    pub suite: &'a TestSuite,
    pub baseline: Baseline,
    pub patience: Patience,
}

/// A run of the suite.
pub(crate) struct Ended {
    ended_ns: u64,
    run: TestRun,
    /// What its traffic says about its failure; `None` unless it has failed.
    excuse: Option<Excuse>,
    /// Whether a fault was active at any time during the run.
    overlaps_fault: bool,
    /// The background workers that sent nothing.
    silent_workers: Vec<NodeId>,
    /// The number of its requests, and at least 1; 0 if Wrack cannot see them.
    requests: u64,
    /// The broken connections that members held when it ended.
    broken: BrokenConnections,
    /// Whether it failed after the time for a recovery, but the pools may only have needed more requests.
    may_need_requests: bool,
}

impl Ended {
    fn has_failed(&self) -> bool {
        self.run.outcome == TestOutcome::Failed
    }

    fn has_passed(&self) -> bool {
        self.run.outcome == TestOutcome::Passed
    }

    /// Whether it is an anomaly, whatever later runs do.
    fn is_inexcusable(&self, during_faults: DuringFaults) -> bool {
        self.excuse == Some(Excuse::WrongAnswer)
            || self.has_failed() && during_faults == DuringFaults::MustPass
    }
}

impl Runner<'_> {
    /// Returns all runs.
    ///
    /// Errors: the command cannot be started.
    pub fn run(&self) -> Result<Vec<Ended>, String> {
        let mut runs = Vec::new();
        if self.suite.is_control {
            self.as_control(&mut runs)?;
            return Ok(runs);
        }
        if self.suite.during_faults != DuringFaults::Skip {
            self.during_faults(&mut runs)?;
        }
        if !self.is_decided(&runs) {
            self.after_faults(&mut runs)?;
        }
        Ok(runs)
    }

    fn is_decided(&self, runs: &[Ended]) -> bool {
        runs.last().is_some_and(|last| last.is_inexcusable(self.suite.during_faults))
    }

    fn as_control(&self, runs: &mut Vec<Ended>) -> Result<(), String> {
        while runs.len() < CONTROL_RUNS && !self.shared.is_read() {
            self.run_suite(runs, true)?;
            if runs.len() >= CONTROL_RUNS / 4 && self.shared.began.elapsed() > CONTROL_TIME {
                break;
            }
        }
        Ok(())
    }

    fn during_faults(&self, runs: &mut Vec<Ended>) -> Result<(), String> {
        let interval_ns = (self.patience.heal_ns / RUNS_PER_FAULT_PHASE).max(1);
        let is_over = || self.shared.now_ns() > self.patience.heal_ns || self.shared.is_read();
        while !is_over() {
            let mut due_ns = self.shared.now_ns() + interval_ns;
            let mut changes = self.changes();
            self.run_suite(runs, false)?;
            if self.is_decided(runs) {
                break;
            }
            let now_ns = self.shared.now_ns();
            if runs.last().is_some_and(Ended::has_failed) && self.fault_times().is_lasting(now_ns) {
                // It would only fail again, until a fault begins or ends.
                due_ns = u64::MAX;
                changes = self.changes();
            }
            while self.shared.now_ns() < due_ns && !is_over() {
                thread::sleep(Duration::from_nanos(interval_ns / 4));
                if self.changes() > changes {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Repeats the suite until it keeps passing, or still fails when the time for a recovery is over.
    fn after_faults(&self, runs: &mut Vec<Ended>) -> Result<(), String> {
        let shared = self.shared;
        shared.activity.sleep_until(|_| if shared.quiet().is_some() { 0 } else { u64::MAX });
        let since_ns = shared.quieten().since_ns;
        let bound_ns = self.context.system.settles_within_ns.unwrap_or(self.patience.recovery_ns);
        let recovery = Recovery { since_ns, deadline_ns: since_ns.saturating_add(bound_ns) };
        while !shared.is_read() && !has_recovered(runs) {
            self.run_suite(runs, true)?;
            if self.is_decided(runs) {
                break;
            }
            let Some(due_ns) = recovery.plan_next_run(runs) else { break };
            if due_ns > shared.now_ns() {
                shared.activity.sleep_until(|_| if shared.is_read() { 0 } else { due_ns });
            }
        }
        Ok(())
    }

    /// The number of times that a fault has begun or ended, or that a member has restarted.
    fn changes(&self) -> usize {
        let recorder = self.shared.lock();
        let boots = recorder.facts().iter().filter(|one| matches!(one.fact, Fact::Booted { .. }));
        recorder.history().nemesis.len() + boots.count()
    }

    fn fault_times(&self) -> FaultTimes {
        let recorder = self.shared.lock();
        FaultTimes::new(&recorder.history().nemesis, recorder.facts())
    }

    /// Runs the suite once, and adds that run to the earlier ones.
    fn run_suite(&self, runs: &mut Vec<Ended>, is_after_faults: bool) -> Result<(), String> {
        let began_ns = self.shared.now_ns();
        let usual = TIMEOUT_MIN.max(self.baseline.duration * SLOWDOWN_MAX);
        let timeout = self.suite.timeout_ns.map_or(usual, Duration::from_nanos);
        // A test may wait for a member that a fault holds up.
        let heal = self.shared.began + Duration::from_nanos(self.patience.heal_ns);
        let from =
            if self.suite.timeout_ns.is_some() { Instant::now() } else { heal.max(Instant::now()) };
        self.shared.activity.note_operation();
        let command = run_once((self.net, self.host), self.context, self.suite, from + timeout)?;
        self.shared.activity.note_operation();
        let ended_ns = self.shared.now_ns();
        let outcome = self.baseline.outcome_of(&command);
        let faults = self.fault_times();
        let may_have_leftovers = self.suite.during_faults == DuringFaults::Auto
            && runs.last().is_some_and(Ended::has_failed);
        let timeline = &self.baseline.timeline(&command);
        let excuse = |traffic: &Traffic| {
            let span_ns = (began_ns, ended_ns);
            FailedRun {
                span_ns,
                traffic,
                timeline,
                failures: &command.failures,
                may_have_leftovers,
            }
            .excuse(&self.baseline, &faults)
        };
        let excuse = (outcome == TestOutcome::Failed).then(|| {
            command
                .traffic
                .as_ref()
                .map_or(Excuse::Assumed(0, "Wrack cannot see the traffic of these tests"), excuse)
        });
        let CommandRun { passed, failures, traffic, .. } = command;
        runs.push(Ended {
            ended_ns,
            run: TestRun {
                began_ns,
                is_after_faults,
                outcome,
                passed,
                failures,
                usual_errors: Vec::new(),
                silent_members: Vec::new(),
            },
            excuse,
            overlaps_fault: faults.overlap((began_ns, ended_ns)),
            requests: traffic.as_ref().map_or(0, |traffic| traffic.requests.max(1)),
            broken: self.net.broken_connections(),
            may_need_requests: false,
            silent_workers: traffic.map(|it| self.baseline.silent_workers(&it)).unwrap_or_default(),
        });
        Ok(())
    }
}
