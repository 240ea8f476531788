//! Runs a command of an operator beside the faults of the nemesis, and paces its repetitions.

use std::io;
use std::time::{Duration, Instant};

use wrack_sim::NodeId;
use wrack_sim::network::FaultHandle;
use wrack_sim::world::World;

use crate::clients::protocol::command::Ended;
use crate::cluster::log;
use crate::cluster::members::COMMAND_WITHIN;
use crate::faults::commands::CommandProcess;
use crate::testbed::Testbed;

/// The name of the log with the output of the commands.
const LOG: &str = "operator";
/// The pause after a failure grows by this much each time.
const PAUSE_STEP: Duration = Duration::from_millis(200);

/// The attempts at one step. Dropping them kills the one that runs.
#[derive(Default)]
pub(crate) struct Attempts {
    running: Option<(io::Result<CommandProcess>, Instant)>,
    failed_at: Option<Instant>,
    pub failures: u32,
    /// How the last one has failed.
    pub error: Option<String>,
}

pub(crate) enum Outcome {
    Open,
    Succeeded,
    /// With the exit code, if there is one.
    Failed(Option<i32>),
}

impl Attempts {
    pub fn is_running(&self) -> bool {
        self.running.is_some()
    }

    /// Whether the next one may start.
    pub fn is_due(&self) -> bool {
        !self.is_running()
            && self.failed_at.is_none_or(|at| at.elapsed() >= PAUSE_STEP * self.failures)
    }

    pub fn start(&mut self, testbed: &Testbed, host: NodeId, words: &[String]) {
        let start = || testbed.net.on(host, || CommandProcess::start(words));
        self.start_with(testbed, words, || start().map_err(io::Error::other)?.map(Some));
    }

    /// Logs a command, and lets `start` start it. No attempt runs if that returns `None`.
    pub fn start_with(
        &mut self,
        testbed: &Testbed,
        words: &[String],
        start: impl FnOnce() -> io::Result<Option<CommandProcess>>,
    ) {
        log::append(LOG, &format!("$ {}", words.join(" ")), &testbed.context);
        self.running = start().transpose().map(|started| (started, Instant::now()));
    }

    pub fn poll(&mut self, testbed: &Testbed) -> Outcome {
        let (ended, since) = match &mut self.running {
            None => return Outcome::Open,
            Some((Ok(running), since)) => (running.lock().wait(Instant::now()), *since),
            Some((Err(error), since)) => (Err(io::Error::other(error.to_string())), *since),
        };
        match ended {
            Ok(ended) => self.complete(&ended, testbed),
            Err(error)
                if error.kind() == io::ErrorKind::TimedOut && since.elapsed() < COMMAND_WITHIN =>
            {
                Outcome::Open
            }
            Err(error) => {
                self.fail(error.to_string());
                Outcome::Failed(None)
            }
        }
    }

    fn complete(&mut self, Ended { status, out, err, .. }: &Ended, testbed: &Testbed) -> Outcome {
        let output = format!("{out}\n{err}");
        log::append(LOG, format!("{}\n{status}", output.trim()).trim(), &testbed.context);
        if status.success() {
            *self = Self::default();
            return Outcome::Succeeded;
        }
        let said =
            output.trim().lines().last().map(|line| format!(" ({})", testbed.context.shown(line)));
        self.fail(format!("{status}{}", said.unwrap_or_default()));
        Outcome::Failed(status.code())
    }

    /// Ends the current attempt as a failure.
    pub fn fail(&mut self, why: String) {
        self.kill();
        (self.failures, self.failed_at, self.error) =
            (self.failures + 1, Some(Instant::now()), Some(why));
    }

    fn kill(&mut self) {
        if let Some((Ok(running), _)) = self.running.take() {
            running.lock().kill_group();
        }
    }
}

impl Drop for Attempts {
    fn drop(&mut self) {
        self.kill();
    }
}

impl Testbed {
    /// Whether the fault phase is over, so that no further action begins.
    pub fn is_healed(&self) -> bool {
        self.now_ns() >= self.restarts.patience.heal_ns
    }

    /// Whether the time is up for the actions that have begun.
    pub fn is_overdue(&self) -> bool {
        self.now_ns() > self.restarts.patience.heal_ns + self.context.system.starts_within_ns
    }

    /// Counts an action as an effect of its fault.
    pub(crate) fn count_action(&self, fault: FaultHandle, began_ns: u64) {
        self.shared.record(|recorder, now| recorder.touch_span(fault, 1, (began_ns, now)));
    }

    /// Gives up a step whose outcome stays unknown.
    pub fn give_up(&self, step: &str, attempts: &Attempts) {
        let error = attempts.error.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
        let _ = self.shared.unfinished.set(format!(
            "{step} did not succeed within `starts_within` after the fault phase{error}"
        ));
    }
}
