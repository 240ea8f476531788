//! Tracks the faults that commands inject in real time, and heals them on every way out.
//!
//! Only these faults can outlive Wrack: proxies, link rules and the members that it started end with the process. The ledger is
//! global because a signal abandons the thread of a run, so another thread has to heal. Commands start under its lock, so no
//! injection can slip in after [`heal_all`].

use std::path::PathBuf;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{io, thread};

use crate::cluster::members::COMMAND_WITHIN;
use crate::context::SystemContext;
use crate::faults::commands::{CommandProcess, FaultCommands, Step};
use crate::faults::journal::{ActiveFault, JournalFile};

/// How long the final heal waits for a running `inject`. CI runners send SIGKILL about ten seconds after their first signal.
const INJECT_GRACE: Duration = Duration::from_secs(5);
const HEAL_ATTEMPTS: u32 = 3;
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// What became of a fault that was still active when its run ended.
#[derive(Debug)]
pub enum FinalHeal {
    /// The heal command succeeded.
    Healed(ActiveFault),
    /// The fault may still be active.
    Failed {
        fault: ActiveFault,
        /// How the last attempt failed.
        error: String,
        /// The file that reminds later commands.
        journal: PathBuf,
    },
}

#[derive(Default)]
struct Ledger {
    /// Oldest first.
    injections: Vec<Injection>,
    final_heals: Vec<FinalHeal>,
    is_closed: bool,
}

struct Injection {
    commands: FaultCommands,
    inject: CommandProcess,
    /// The latest attempt.
    heal: Option<CommandProcess>,
    /// `None` if the fault has no heal command.
    journal: Option<JournalFile>,
    /// Whether the fault has outlasted its schedule because `heal` failed.
    is_stuck: bool,
}

fn lock() -> MutexGuard<'static, Ledger> {
    static LEDGER: LazyLock<Mutex<Ledger>> = LazyLock::new(Mutex::default);
    LEDGER.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Records a fault, and then starts its `inject` command.
pub(super) fn start_inject(commands: &FaultCommands) -> io::Result<CommandProcess> {
    let context = &commands.context;
    let mut ledger = lock();
    if ledger.is_closed {
        return Err(io::Error::other("not started because Wrack is exiting"));
    }
    // One more fault could take down a majority that the scenario never meant to hit.
    if let Some(stuck) = ledger.stuck(context) {
        return Err(io::Error::other(format!("not started because {stuck}")));
    }
    let fault = commands.shown(Step::Heal).map(|heal| ActiveFault {
        system: context.system.name.clone(),
        fault: commands.fault.clone(),
        member: context.names[commands.member].clone(),
        heal,
    });
    let journal = fault.map(|fault| JournalFile::create(&fault, &context.out)).transpose();
    let journal = journal.map_err(|error| {
        io::Error::other(format!("not started because the fault cannot be recorded: {error}"))
    })?;
    let inject = commands.spawn(Step::Inject);
    let inject = inject.inspect_err(|_| journal.iter().for_each(JournalFile::remove))?;
    ledger.injections.push(Injection {
        commands: commands.clone(),
        inject: inject.clone(),
        heal: None,
        journal,
        is_stuck: false,
    });
    Ok(inject)
}

/// Starts the `heal` command of a fault; `None` if the fault is not active.
pub(super) fn start_heal(commands: &FaultCommands) -> io::Result<Option<CommandProcess>> {
    let mut ledger = lock();
    ledger.forget_healed();
    let Some(injection) = ledger.newest(commands) else { return Ok(None) };
    injection.heal = Some(commands.spawn(Step::Heal)?);
    Ok(injection.heal.clone())
}

/// Whether the fault is active at its member.
pub(super) fn is_active(commands: &FaultCommands) -> bool {
    lock().newest(commands).is_some()
}

/// Deletes the record of an `inject` that reported a failure, without healing it.
pub(super) fn forget_failed(commands: &FaultCommands) {
    if let Some(injection) = lock().newest(commands).filter(|injection| injection.has_failed()) {
        injection.journal.take().iter().for_each(JournalFile::remove);
    }
}

/// Deletes the records of the faults whose `heal` has succeeded.
pub(super) fn forget_healed() {
    lock().forget_healed();
}

/// Notes that the scheduled `heal` of a fault has failed.
pub(super) fn mark_stuck(commands: &FaultCommands) {
    if let Some(injection) = lock().newest(commands) {
        injection.is_stuck = !injection.has_failed();
    }
}

/// Names a fault of this system that should be over and is not.
pub(crate) fn stuck(context: &SystemContext) -> Option<String> {
    lock().stuck(context)
}

/// Heals the faults that one run has left active.
pub(crate) fn heal_run(context: &SystemContext) {
    lock().heal(|injection| injection.commands.context.is_same_run(context));
}

/// Heals every active fault, and refuses further injections. Call it before the process exits.
pub fn heal_all() {
    let mut ledger = lock();
    ledger.is_closed = true;
    ledger.heal(|_| true);
}

/// The results of the heals that no schedule asked for. Each is returned once.
pub fn take_final_heals() -> Vec<FinalHeal> {
    std::mem::take(&mut lock().final_heals)
}

impl Ledger {
    fn newest(&mut self, commands: &FaultCommands) -> Option<&mut Injection> {
        self.injections.iter_mut().rfind(|injection| {
            let known = &injection.commands;
            known.context.is_same_run(&commands.context)
                && known.member == commands.member
                && known.fault == commands.fault
        })
    }

    fn forget_healed(&mut self) {
        for injection in self.injections.extract_if(.., |injection| injection.is_over()) {
            injection.journal.iter().for_each(JournalFile::remove);
        }
    }

    fn stuck(&self, context: &SystemContext) -> Option<String> {
        let in_this_run = self
            .injections
            .iter()
            .filter(|injection| {
                injection.is_stuck && injection.commands.context.is_same_run(context)
            })
            .filter_map(|injection| Some(&injection.journal.as_ref()?.fault));
        // Members that Wrack starts are new in every run.
        let in_earlier_runs = self.final_heals.iter().filter_map(|heal| match heal {
            FinalHeal::Failed { fault, .. } if context.is_given() => Some(fault),
            _ => None,
        });
        let stuck =
            in_this_run.chain(in_earlier_runs).find(|fault| fault.system == context.system.name)?;
        Some(format!("the fault {} at {} could not be healed", stuck.fault, stuck.member))
    }

    /// Heals the newest fault first. Retries come after all first attempts, because one fault can block another's heal command.
    fn heal(&mut self, is_selected: impl Fn(&Injection) -> bool) {
        for injection in self.injections.iter().filter(|injection| is_selected(injection)) {
            // `is_over` looks at how they ended.
            let _ = injection.inject.finish_within(INJECT_GRACE);
            let _ = injection.heal.as_ref().map(|heal| heal.finish_within(COMMAND_WITHIN));
        }
        self.forget_healed();
        let mut active =
            Vec::from_iter(self.injections.extract_if(.., |injection| is_selected(injection)));
        active.reverse();
        for attempt in 1..=HEAL_ATTEMPTS {
            active.retain(|injection| !self.attempt_heal(injection, attempt));
            if active.is_empty() {
                return;
            }
            thread::sleep(RETRY_AFTER);
        }
    }

    /// Returns whether this was the last attempt for the fault.
    fn attempt_heal(&mut self, injection: &Injection, attempt: u32) -> bool {
        let Some(journal) = &injection.journal else { return true };
        let commands = &injection.commands;
        let ended = commands.spawn(Step::Heal).and_then(|heal| heal.finish_within(COMMAND_WITHIN));
        // A command that hangs or cannot start would do the same again.
        let may_retry = attempt < HEAL_ATTEMPTS && ended.is_ok();
        let fault = journal.fault.clone();
        match commands.verify(Step::Heal, ended) {
            _ if injection.has_failed() => journal.remove(),
            Ok(()) => {
                journal.remove();
                self.final_heals.push(FinalHeal::Healed(fault));
            }
            Err(_) if may_retry => return false,
            Err(error) => {
                let journal = journal.path.clone();
                self.final_heals.push(FinalHeal::Failed { fault, error, journal });
            }
        }
        true
    }
}

impl Injection {
    /// Whether `inject` itself reported a failure. If it was killed, nobody knows what it did.
    fn has_failed(&self) -> bool {
        self.inject.exit_code().is_some_and(|code| code != 0)
    }

    fn is_over(&self) -> bool {
        match &self.heal {
            None => self.journal.is_none() && self.inject.has_ended(),
            Some(heal) if self.has_failed() => heal.has_ended(),
            Some(heal) => heal.exit_code() == Some(0),
        }
    }
}
