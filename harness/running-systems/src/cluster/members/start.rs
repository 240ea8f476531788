//! The start of a system: its members and jobs in their order, and the command `setup`.

use std::time::{Duration, Instant};
use std::{io, thread};

use wrack_scenario::system::{Kind, Step};

use super::{Ended, Members, Task, lines};
use crate::cluster::ready::{self, PAUSE};
use crate::faults::relay::Relay;

/// The delay between the starts of two members. Members that start at the same instant can wait for each other: half of
/// etcd's starts took 2 s longer.
const BETWEEN_STARTS: Duration = Duration::from_millis(100);
/// The delay before a service with a policy is restarted during the start, and how often that happens at most.
const BEFORE_RESTART: Duration = Duration::from_secs(1);
const RESTARTS_MAX: u32 = 30;
/// The exit code of a shell that does not find a program.
const NOT_FOUND: i32 = 127;

/// A member during the start.
pub(super) struct Started {
    /// When its present process began.
    pub at: Instant,
    pub is_healthy: bool,
    restarts: u32,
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

    /// Starts all members and runs all jobs, each when those that it waits for are ready.
    ///
    /// Errors: a member cannot be started, exits or is not ready in time, or a job fails.
    pub fn start(&mut self, until: Instant) -> Result<(), String> {
        let context = self.context.clone();
        for step in context.system.steps().into_iter().filter(|_| !context.is_given()) {
            let is_awaited = |kind: &&Kind| step.kind().start.after.contains(&kind.name);
            let mut awaited = context.system.kinds.iter().filter(is_awaited);
            awaited.try_for_each(|kind| ready::wait(self, kind.members.clone(), until))?;
            match step {
                Step::Members(kind) => kind.members.clone().try_for_each(|one| self.begin(one))?,
                Step::Job(kind) => self.do_job(kind, until)?,
            }
        }
        ready::wait(self, 0..self.count(), until)?;
        let Some(command) = &context.system.setup else { return Ok(()) };
        let kind = context.system.kind_of(0);
        self.complete(Task { kind, member: 0, command, name: "setup" }, until)?.map_or(Ok(()), Err)
    }

    /// Runs a job. One with a policy is repeated until it succeeds.
    fn do_job(&mut self, kind: &Kind, until: Instant) -> Result<(), String> {
        let (member, command, name) = (kind.members.start, &kind.command, &kind.name);
        let mut restarts = kind.start.policy.map_or(0, |_| RESTARTS_MAX);
        while let Some(failure) = self.complete(Task { kind, member, command, name }, until)? {
            if restarts == 0 || Instant::now() > until {
                return Err(failure);
            }
            restarts -= 1;
            thread::sleep(BEFORE_RESTART);
        }
        Ok(())
    }

    /// Restarts the members that have exited, if their policies say so.
    ///
    /// Errors: another member has exited, or one keeps exiting.
    pub fn are_running(&mut self) -> Result<(), String> {
        let context = self.context.clone();
        for member in 0..self.count() {
            let Some(Ended { exit, status, .. }) = self.take_ended(member) else { continue };
            let (kind, name) = (context.system.kind_of(member), &context.names[member]);
            let restarts = self.starts.get(&member).map_or(0, |started| started.restarts);
            let is_wanted =
                kind.start.policy.is_some_and(|policy| policy.restarts(status.success()));
            if is_wanted && kind.is_restarted() && restarts < RESTARTS_MAX {
                thread::sleep(BEFORE_RESTART);
                self.restart(member).map_err(|error| format!("cannot restart {name}: {error}"))?;
                self.note_start(member, restarts + 1);
                continue;
            }
            let advice = match status.code() {
                Some(NOT_FOUND) => self.package(),
                Some(0) if kind.container.is_some() && !kind.name.is_empty() => {
                    format!(
                        " (if it is a job, write `setup = \"\"` in `[system.kinds.{}]`)",
                        kind.name
                    )
                }
                _ if restarts > 0 => format!(" after {restarts} restarts"),
                _ => String::new(),
            };
            return Err(format!(
                "{name} exited unexpectedly with {}{advice}{}",
                exit.status,
                lines(&exit.lines)
            ));
        }
        Ok(())
    }

    fn note_start(&mut self, member: usize, restarts: u32) {
        self.starts.insert(member, Started { at: Instant::now(), is_healthy: false, restarts });
    }

    /// Starts a member for the first time.
    fn begin(&mut self, member: usize) -> Result<(), String> {
        if self.processes.iter().any(Option::is_some) {
            thread::sleep(BETWEEN_STARTS);
        }
        self.note_start(member, 0);
        let context = self.context.clone();
        let command = &context.system.kind_of(member).command;
        self.write_files(member).and_then(|()| self.run(member, command)).map_err(|error| {
            let (name, program) = (&context.names[member], &context.argv(member, command)[0]);
            match context.system.kind_of(member).container {
                Some(_) => format!("cannot start {name}: {error}"),
                None => format!("cannot start {name}: {program}: {error}{}", self.package()),
            }
        })
    }

    /// Runs a command, and waits until it exits. If it fails or does not end in time, returns how, with its last lines.
    ///
    /// Errors: it cannot be started, or a member exited.
    fn complete(&mut self, task: Task<'_>, until: Instant) -> Result<Option<String>, String> {
        let name = task.name;
        let failed = |error: io::Error| format!("cannot run `{name}`: {error}");
        let mut process = self.process(task).map_err(failed)?;
        let how = loop {
            self.are_running()?;
            match process.exit_status().map_err(failed)? {
                Some(status) if status.success() => return Ok(None),
                Some(status) => break format!("failed with {status}"),
                None if Instant::now() > until => {
                    break "did not end within `starts_within`".into();
                }
                None => thread::sleep(PAUSE),
            }
        };
        Ok(Some(format!("`{name}` {how}{}", lines(&process.log.log_tail().shown()))))
    }
}
