//! Members and jobs during the start of a system: their first processes, their exits, and their restarts.

use std::time::{Duration, Instant};
use std::{io, thread};

use wrack_history::SmolStr;
use wrack_scenario::system::Kind;

use super::failure::Culprit;
use super::health::Monitor;
use super::{Ended, Members, Task, lines};
use crate::cluster::process::Process;
use crate::cluster::ready::PAUSE;
use crate::context::SystemContext;
use crate::faults::relay::Relay;

/// The delay between the starts of two members. Members that start at the same instant can wait for each other: half of
/// etcd's starts took 2 s longer.
const BETWEEN_STARTS: Duration = Duration::from_millis(100);
/// The delay before a restart by a policy. It doubles with each exit, as in Docker, up to a limit.
const DELAY_FIRST: Duration = Duration::from_millis(100);
const DELAY_MAX: Duration = Duration::from_secs(5);
const RESTARTS_MAX: u32 = 30;
/// A restarted member counts as up when it has run this much longer than before.
const TRIAL: Duration = Duration::from_millis(500);
/// The exit code of a shell that does not find a program.
const NOT_FOUND: i32 = 127;

/// What has happened during the start.
#[derive(Default)]
pub(crate) struct StartState {
    /// The members, and then the jobs.
    pub(super) units: Vec<Unit>,
    pub(super) culprit: Option<Culprit>,
    /// For the result, each with a member.
    pub notes: Vec<(usize, String)>,
}

impl StartState {
    /// Whether a member has exited, and stays down.
    pub fn has_ended(&self, member: usize) -> bool {
        matches!(self.units[member].stage, Stage::Finished | Stage::Failed)
    }
}

/// A member or a job.
#[derive(Default)]
pub(super) struct Unit {
    pub stage: Stage,
    pub restarts: u32,
    /// How long it must run to count as up.
    pub trial: Duration,
    /// Whether it has served its URL `ready`.
    pub is_ready: bool,
    pub health: Option<Monitor>,
    /// Only that of a job.
    process: Option<Process>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Stage {
    #[default]
    Waiting,
    Running {
        since: Instant,
    },
    Restarting {
        at: Instant,
    },
    /// It has exited with 0.
    Finished,
    /// It has failed, but is optional.
    Failed,
    /// It starts only when it joins.
    Spare,
}

/// The command of the member or job at this position.
pub(super) fn task(context: &SystemContext, unit: usize) -> Task<'_> {
    let job = unit.checked_sub(context.names.len()).map(|job| &context.system.jobs[job]);
    let (kind, member, name): (&Kind, _, &SmolStr) = match job {
        Some(job) => (job, job.members.start, &job.name),
        None => (context.system.kind_of(unit), unit, &context.names[unit]),
    };
    Task { kind, member, command: &kind.command, name }
}

impl Members {
    /// Gives these members and all providers their relays. That must precede their first connections.
    pub fn relay(&mut self, members: &[usize]) -> Result<(), String> {
        for (member, name) in self.context.names.iter().enumerate() {
            let failed = |error: io::Error| format!("cannot take the requests to {name}: {error}");
            let is_provider = self.context.system.kind_of(member).provider.is_some();
            if is_provider || members.contains(&member) {
                let mut relay = Relay::new(&self.net, &self.context, member).map_err(failed)?;
                // A provider opens when it starts.
                if !is_provider {
                    relay.open().map_err(failed)?;
                }
                self.relays.insert(member, relay);
            }
        }
        Ok(())
    }

    /// Starts all members and runs all jobs, and then the command `setup`.
    ///
    /// Errors: a member cannot be started, exits or is not ready in time, or a job fails.
    pub fn start(&mut self, until: Instant) -> Result<(), String> {
        let context = self.context.clone();
        let stage = if context.is_given() {
            Stage::Running { since: Instant::now() }
        } else {
            Stage::Waiting
        };
        let count = self.count() + context.system.jobs.len();
        self.start.units.resize_with(count, || Unit { stage, ..Unit::default() });
        for spare in (0..self.count()).filter(|member| context.system.is_spare(*member)) {
            self.start.units[spare].stage = Stage::Spare;
            self.write_files(spare).map_err(|error| {
                format!("cannot write the files of {}: {error}", context.names[spare])
            })?;
        }
        self.start_in_order(until)?;
        let Some(command) = &context.system.setup else { return Ok(()) };
        self.complete(Task { command, name: "setup", ..task(&context, 0) }, until)
    }

    /// Like [`Self::attend_units`], but also waits for the restarts.
    pub(crate) fn are_running(&mut self) -> Result<(), String> {
        self.attend_units()?;
        while self.start.units.iter().any(|unit| matches!(unit.stage, Stage::Restarting { .. })) {
            thread::sleep(DELAY_FIRST);
            self.attend_units()?;
        }
        Ok(())
    }

    /// Notes exits, and makes the restarts that are due.
    ///
    /// Errors: a required member or job has failed for good.
    pub(super) fn attend_units(&mut self) -> Result<(), String> {
        for unit in 0..self.start.units.len() {
            let Unit { stage, process, .. } = &mut self.start.units[unit];
            let process = self.processes.get_mut(unit).unwrap_or(process);
            match (*stage, Ended::take(process)) {
                (Stage::Running { since }, Some(ended)) => {
                    self.start.units[unit].stage = self.stage_after(unit, &ended, since)?;
                }
                (Stage::Restarting { at }, _) if at <= Instant::now() => self.launch(unit)?,
                _ => {}
            }
        }
        Ok(())
    }

    fn stage_after(&mut self, unit: usize, ended: &Ended, since: Instant) -> Result<Stage, String> {
        let (context, is_job) = (self.context.clone(), unit >= self.count());
        let (Task { kind, member, name, .. }, has_succeeded) =
            (task(&context, unit), ended.status.success());
        if has_succeeded && (is_job || context.system.can_finish(member)) {
            self.start.notes.extend(
                (!is_job)
                    .then(|| (member, format!("{name} finished with code 0 during the start"))),
            );
            return Ok(Stage::Finished);
        }
        let state = &mut self.start.units[unit];
        let is_wanted = kind.start.policy.is_some_and(|policy| policy.restarts(has_succeeded));
        if is_wanted && kind.is_restarted() && state.restarts < RESTARTS_MAX {
            let delay = DELAY_MAX.min(DELAY_FIRST * (1 << state.restarts));
            (state.restarts, state.trial) = (state.restarts + 1, since.elapsed() + TRIAL);
            return Ok(Stage::Restarting { at: Instant::now() + delay });
        }
        let how = self.how_ended(unit, ended);
        if context.system.is_optional(kind) {
            self.start
                .notes
                .push((member, format!("{how}; the start went on, because it is not required")));
            return Ok(Stage::Failed);
        }
        self.start.culprit = Some(Culprit { name: name.into(), is_quoted: true });
        Err(format!("{how}{}{}", lines(&ended.exit.lines), self.waiting()))
    }

    fn how_ended(&self, unit: usize, Ended { exit, status, .. }: &Ended) -> String {
        let (Task { kind, name, .. }, restarts) =
            (task(&self.context, unit), self.start.units[unit].restarts);
        let advice = match status.code() {
            Some(NOT_FOUND) => self.package(),
            Some(0) if kind.container.is_some() && !kind.name.is_empty() => {
                format!(" (if it is a job, write `setup = \"\"` in `[system.kinds.{}]`)", kind.name)
            }
            _ if restarts > 0 => format!(" after {restarts} restarts"),
            _ => String::new(),
        };
        match unit < self.count() {
            true => format!("{name} exited unexpectedly with {}{advice}", exit.status),
            false => format!("`{name}` failed with {status}{advice}"),
        }
    }

    /// Starts or restarts a member or a job.
    pub(super) fn launch(&mut self, unit: usize) -> Result<(), String> {
        let (context, is_job) = (self.context.clone(), unit >= self.count());
        let task @ Task { kind, name, .. } = task(&context, unit);
        if is_job {
            let process =
                self.process(task).map_err(|error| format!("cannot run `{name}`: {error}"))?;
            self.start.units[unit].process = Some(process);
        } else if self.start.units[unit].stage == Stage::Waiting {
            self.begin(task)?;
        } else {
            self.restart(unit).map_err(|error| format!("cannot restart {name}: {error}"))?;
        }
        let state = &mut self.start.units[unit];
        (state.stage, state.is_ready) = (Stage::Running { since: Instant::now() }, false);
        state.health = Monitor::new(kind).filter(|_| !is_job);
        Ok(())
    }

    /// Starts a member for the first time.
    fn begin(&mut self, Task { kind, member, command, name }: Task<'_>) -> Result<(), String> {
        if self.processes.iter().any(Option::is_some) {
            thread::sleep(BETWEEN_STARTS);
        }
        self.write_files(member).and_then(|()| self.run(member, command)).map_err(|error| {
            let program = &self.context.argv(member, command)[0];
            match kind.container {
                Some(_) => format!("cannot start {name}: {error}"),
                None => format!("cannot start {name}: {program}: {error}{}", self.package()),
            }
        })
    }

    /// Runs a command, and waits until it exits.
    ///
    /// Errors: it fails or does not end in time, or a member exited.
    fn complete(&mut self, task: Task<'_>, until: Instant) -> Result<(), String> {
        let name = task.name;
        let failed = |error: io::Error| format!("cannot run `{name}`: {error}");
        let mut process = self.process(task).map_err(failed)?;
        let how = loop {
            self.are_running()?;
            match process.exit_status().map_err(failed)? {
                Some(status) if status.success() => return Ok(()),
                Some(status) => break format!("failed with {status}"),
                None if Instant::now() > until => {
                    break "did not end within `starts_within`".into();
                }
                None => thread::sleep(PAUSE),
            }
        };
        self.start.culprit = Some(Culprit { name: name.into(), is_quoted: true });
        Err(format!("`{name}` {how}{}", lines(&process.log.log_tail().shown())))
    }
}
