//! Runs the `inject` and `heal` commands of `[system.faults]`.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use wrack_history::SmolStr;
use wrack_sim::NodeId;

use crate::clients::protocol::command::{self, Ended, Running};
use crate::cluster::members::COMMAND_WITHIN;
use crate::cluster::net::Net;
use crate::context::SystemContext;
use crate::faults::ledger;

const POLL_EVERY: Duration = Duration::from_millis(2);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    Inject,
    Heal,
}

/// The commands of one fault at one member.
#[derive(Clone)]
pub(crate) struct FaultCommands {
    pub context: SystemContext,
    pub member: usize,
    pub fault: SmolStr,
    /// Set if the commands must enter the member's host.
    net: Option<Net>,
}

impl FaultCommands {
    pub fn new(context: &SystemContext, member: usize, fault: &str) -> Self {
        Self { context: context.clone(), member, fault: fault.into(), net: None }
    }

    /// Runs the commands on the member's host.
    pub fn on(self, net: &Net) -> Self {
        Self { net: Some(Net::clone(net)), ..self }
    }

    /// Injects the fault. A command that fails may have done half of its work, so `heal` follows it immediately.
    pub fn inject(&self) -> Result<(), String> {
        if self.template(Step::Inject).is_none() {
            return Err(format!("`[system.faults]` has no {}", self.fault));
        }
        let was_active = ledger::is_active(self);
        self.run(Step::Inject).inspect_err(|_| {
            // `heal` would end the earlier occurrence ahead of its schedule.
            if was_active {
                return ledger::forget_failed(self);
            }
            // Many heal commands fail if there is nothing to undo.
            let _ = self.heal();
        })
    }

    pub fn heal(&self) -> Result<(), String> {
        self.run(Step::Heal)
    }

    fn run(&self, step: Step) -> Result<(), String> {
        let Some(template) = self.template(step) else { return Ok(()) };
        if self.context.system.is_supervised {
            let words = self.context.argv(self.member, template);
            let ended = self.on_host(|| command::run(&words, Instant::now() + COMMAND_WITHIN));
            return self.verify(step, ended);
        }
        let Some(started) = self.start(step).transpose() else { return Ok(()) };
        let ended = started.and_then(|process| process.finish_within(COMMAND_WITHIN));
        let result = self.verify(step, ended);
        ledger::forget_healed();
        if step == Step::Heal && result.is_err() {
            ledger::mark_stuck(self);
        }
        result
    }

    /// Starts a command; `None` if there is nothing to heal.
    pub fn start(&self, step: Step) -> io::Result<Option<CommandProcess>> {
        // In virtual time, the members and their network end with the run.
        if self.context.system.is_supervised {
            return self.spawn(step).map(Some);
        }
        match step {
            Step::Inject => ledger::start_inject(self).map(Some),
            Step::Heal => ledger::start_heal(self),
        }
    }

    /// Starts a command without recording it.
    pub(super) fn spawn(&self, step: Step) -> io::Result<CommandProcess> {
        let words = self.words(step);
        self.on_host(|| CommandProcess::start(&words))
    }

    fn on_host<T: Send>(&self, work: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
        let Some(net) = &self.net else { return work() };
        net.on(NodeId(self.member as u16), work).map_err(io::Error::other)?
    }

    fn template(&self, step: Step) -> Option<&str> {
        let commands = self.context.system.faults.get(&self.fault)?;
        match step {
            Step::Inject => Some(&commands.inject),
            Step::Heal => commands.heal.as_deref(),
        }
    }

    pub fn words(&self, step: Step) -> Vec<String> {
        self.template(step).map(|text| self.context.argv(self.member, text)).unwrap_or_default()
    }

    /// A command as the user would type it, without secrets.
    pub(super) fn shown(&self, step: Step) -> Option<String> {
        Some(self.context.command_line(self.member, self.template(step)?))
    }

    /// Errors: why the command failed, without secrets.
    pub(super) fn verify(&self, step: Step, ended: io::Result<Ended>) -> Result<(), String> {
        let why = match ended {
            Ok(ended) if ended.status.success() => return Ok(()),
            Ok(ended) if ended.err.is_empty() => format!("ended with {}", ended.status),
            Ok(ended) => format!("ended with {}: {}", ended.status, ended.err),
            Err(error) => format!("failed: {error}"),
        };
        Err(format!("`{}` {}", self.shown(step).unwrap_or_default(), self.context.mask(&why)))
    }
}

/// A command in its own process group, where Ctrl-C cannot stop it halfway. Both the run and the ledger can wait for it.
#[derive(Clone)]
pub(crate) struct CommandProcess(Arc<Mutex<Running>>);

impl CommandProcess {
    pub fn start(words: &[String]) -> io::Result<Self> {
        Ok(Self(Arc::new(Mutex::new(Running::start_group(words)?))))
    }

    pub fn lock(&self) -> MutexGuard<'_, Running> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn has_ended(&self) -> bool {
        self.lock().exit_status().is_some()
    }

    /// `None` while it runs, or if a signal ended it.
    pub(super) fn exit_code(&self) -> Option<i32> {
        self.lock().exit_status()?.code()
    }

    /// Errors: `TimedOut` if the command and its children had to be killed.
    pub(super) fn finish_within(&self, limit: Duration) -> io::Result<Ended> {
        let began = Instant::now();
        while !self.has_ended() {
            if began.elapsed() > limit {
                self.lock().kill_group();
                return Err(io::ErrorKind::TimedOut.into());
            }
            thread::sleep(POLL_EVERY);
        }
        self.lock().wait(Instant::now())
    }
}
