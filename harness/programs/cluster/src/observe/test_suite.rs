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
mod reach;
mod recovery;
mod usual_errors;
mod verdict;

use std::thread;
use std::time::{Duration, Instant};

use wrack_history::Fact;
use wrack_history::event::{TestOutcome, TestRun};
use wrack_isolated_hosts::{BrokenConnections, Traffic};
use wrack_scenario::system::{ControlRun, DuringFaults, SteadyLoad, TestSuite};
use wrack_sim::NodeId;

pub(crate) use self::baseline::Baseline;
pub(crate) use self::command::{CommandRun, run_once};
use self::excuse::{Excuse, FailedRun, FaultTimes};
use self::reach::Participants;
use self::recovery::{Recovery, steady_pause_ns};
pub(crate) use self::usual_errors::distinct_titles;
pub(crate) use self::verdict::record;
use crate::Patience;
use crate::cluster::net::Net;
use crate::context::SystemContext;
use crate::shared::Shared;

/// Each run starts a process, which is costly. So the fault phase has only this many runs, and further ones when faults
/// begin or end.
const RUNS_PER_FAULT_PHASE: u64 = 8;
/// How often Wrack looks whether the last fault has ended.
const FAULT_POLL: Duration = Duration::from_millis(100);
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

/// All runs of the suite.
pub(crate) struct SuiteRuns {
    runs: Vec<Ended>,
    /// Whether the last failure came after the time for a recovery, but the pools may only have needed more requests.
    may_need_requests: bool,
}

/// A run of the suite.
struct Ended {
    ended_ns: u64,
    run: TestRun,
    /// What its traffic says about its failure; `None` unless it has failed.
    excuse: Option<Excuse>,
    /// Whether a fault was active at any time during the run.
    overlaps_fault: bool,
    /// Whether a fault was still active when it ended, before the time for a recovery.
    ended_in_fault: bool,
    /// The background workers that sent nothing.
    silent_workers: Vec<NodeId>,
    /// The members that took part, if Wrack can see the traffic.
    participants: Option<Participants>,
    /// The number of its requests, if Wrack can see them.
    requests: Option<u64>,
    /// The broken connections that members held when it ended.
    broken: BrokenConnections,
}

impl Ended {
    fn has_failed(&self) -> bool {
        self.run.outcome == TestOutcome::Failed
    }

    fn has_passed(&self) -> bool {
        self.run.outcome == TestOutcome::Passed
    }

    /// Whether it did not pass, and the system was free to recover when it ended.
    fn has_outlasted_faults(&self) -> bool {
        !self.has_passed() && !self.ended_in_fault
    }

    /// Whether it is an anomaly, whatever later runs do.
    fn is_inexcusable(&self, during_faults: DuringFaults) -> bool {
        self.excuse == Some(Excuse::WrongAnswer)
            || self.has_failed() && during_faults == DuringFaults::MustPass
    }
}

impl Runner<'_> {
    /// Errors: the command cannot be started.
    pub fn run(&self) -> Result<SuiteRuns, String> {
        let mut runs = Vec::new();
        if self.suite.control == Some(ControlRun::WithoutFaults) {
            self.without_faults(&mut runs)?;
            return Ok(SuiteRuns { runs, may_need_requests: false });
        }
        if self.suite.during_faults != DuringFaults::Skip {
            self.during_faults(&mut runs)?;
        }
        let Some(recovery) = self.await_quiet(&mut runs)? else {
            return Ok(SuiteRuns { runs, may_need_requests: false });
        };
        self.after_faults(&mut runs, &recovery)?;
        Ok(SuiteRuns { may_need_requests: recovery.may_need_requests(&runs), runs })
    }

    fn steady_load(&self) -> Option<SteadyLoad> {
        match self.suite.control? {
            ControlRun::Steady(load) => Some(load),
            ControlRun::WithoutFaults => None,
        }
    }

    /// When steady traffic would retry the last run; never, if that run needs no retry.
    fn retry_ns(&self, runs: &[Ended]) -> u64 {
        let retry = runs.last().zip(steady_pause_ns(runs, self.steady_load()));
        retry.map_or(u64::MAX, |(last, pause_ns)| last.ended_ns + pause_ns)
    }

    fn is_decided(&self, runs: &[Ended]) -> bool {
        runs.last().is_some_and(|last| last.is_inexcusable(self.suite.during_faults))
    }

    fn without_faults(&self, runs: &mut Vec<Ended>) -> Result<(), String> {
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
            if runs.last().is_some_and(|last| last.has_failed() && last.ended_in_fault) {
                // It would only fail again, until a fault begins or ends.
                due_ns = u64::MAX;
                changes = self.changes();
            }
            let retry_ns = self.retry_ns(runs);
            while self.shared.now_ns() < due_ns.min(retry_ns) && !is_over() {
                let until_retry_ns = retry_ns.saturating_sub(self.shared.now_ns());
                thread::sleep(Duration::from_nanos(until_retry_ns.min(interval_ns / 4)));
                if self.changes() > changes {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Waits until the time for a recovery begins, and retries a failure meanwhile. `None` if a run has decided the verdict.
    fn await_quiet(&self, runs: &mut Vec<Ended>) -> Result<Option<Recovery>, String> {
        let shared = self.shared;
        self.retry_after_last_fault(runs)?;
        while !self.is_decided(runs) {
            let retry_ns = self.retry_ns(runs);
            shared.activity.sleep_until(|_| if shared.quiet().is_some() { 0 } else { retry_ns });
            let Some(quiet) = shared.quiet() else {
                self.run_suite(runs, false)?;
                continue;
            };
            let system = &self.context.system;
            let bound_ns = system.settles_within_ns.unwrap_or(self.patience.recovery_ns);
            return Ok(Some(Recovery {
                since_ns: quiet.since_ns,
                deadline_ns: quiet.since_ns.saturating_add(bound_ns),
                sees_errors: system.is_supervised,
                steady_load: self.steady_load(),
            }));
        }
        Ok(None)
    }

    /// Runs the suite once the faults are over, if it has been waiting for that since it last failed.
    fn retry_after_last_fault(&self, runs: &mut Vec<Ended>) -> Result<(), String> {
        let is_waiting = runs.last().is_some_and(|last| !last.has_passed() && last.ended_in_fault);
        if !is_waiting || self.is_decided(runs) {
            return Ok(());
        }
        while self.shared.quiet().is_none() {
            if !self.fault_times().is_lasting(self.shared.now_ns()) {
                return self.run_suite(runs, false);
            }
            thread::sleep(FAULT_POLL);
        }
        Ok(())
    }

    /// Repeats the suite until it keeps passing, or still fails when the time for a recovery is over.
    fn after_faults(&self, runs: &mut Vec<Ended>, recovery: &Recovery) -> Result<(), String> {
        let shared = self.shared;
        while !shared.is_read() {
            self.run_suite(runs, true)?;
            if self.is_decided(runs) {
                break;
            }
            let Some(due_ns) = recovery.next_run_ns(runs) else { break };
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
                .map_or(Excuse::Unclear(0, "Wrack cannot see the traffic of these tests"), excuse)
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
            ended_in_fault: !is_after_faults && faults.is_lasting(ended_ns),
            participants: traffic.as_ref().map(Participants::from),
            requests: traffic.as_ref().map(|traffic| traffic.requests),
            broken: self.net.broken_connections(),
            silent_workers: traffic.map(|it| self.baseline.silent_workers(&it)).unwrap_or_default(),
        });
        Ok(())
    }
}
