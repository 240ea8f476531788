//! The start of a system: its members and jobs in their order, and the command `setup`.

use std::time::{Duration, Instant};
use std::{io, thread};

use wrack_scenario::system::{Kind, Step};

use super::{Members, Task, lines};
use crate::ready::{self, PAUSE};
use crate::relay::Relay;

/// The delay between the starts of two members. Members that start at the same instant can wait for each other: half of
/// etcd's starts took 2 s longer.
const BETWEEN_STARTS: Duration = Duration::from_millis(100);

impl Members {
    /// Gives these members and all providers their relays. That must precede their first connections.
    pub fn relay(&mut self, members: &[usize]) -> Result<(), String> {
        for (member, name) in self.places.names.iter().enumerate() {
            let failed = |error: io::Error| format!("cannot take the requests to {name}: {error}");
            let is_provider = self.places.system.kind_of(member).provider.is_some();
            if is_provider || members.contains(&member) {
                let mut relay = Relay::new(&self.net, &self.places, member).map_err(failed)?;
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
        let places = self.places.clone();
        for step in places.system.steps().into_iter().filter(|_| !places.is_given()) {
            let is_awaited = |kind: &&Kind| step.kind().start.after.contains(&kind.name);
            let mut awaited = places.system.kinds.iter().filter(is_awaited);
            awaited.try_for_each(|kind| ready::wait(self, kind.members.clone(), until))?;
            match step {
                Step::Members(kind) => kind.members.clone().try_for_each(|one| self.begin(one))?,
                Step::Job(kind) => {
                    let (member, command, name) = (kind.members.start, &kind.command, &kind.name);
                    self.complete(Task { kind, member, command, name }, until)?;
                }
            }
        }
        ready::wait(self, 0..self.count(), until)?;
        let Some(command) = &places.system.setup else { return Ok(()) };
        let kind = places.system.kind_of(0);
        self.complete(Task { kind, member: 0, command, name: "setup" }, until)
    }

    /// Starts a member for the first time.
    fn begin(&mut self, member: usize) -> Result<(), String> {
        if self.processes.iter().any(Option::is_some) {
            thread::sleep(BETWEEN_STARTS);
        }
        let places = self.places.clone();
        let command = &places.system.kind_of(member).command;
        self.write_files(member).and_then(|()| self.run(member, command)).map_err(|error| {
            let (name, program) = (&places.names[member], &places.argv(member, command)[0]);
            format!("cannot start {name}: {program}: {error}{}", self.package())
        })
    }

    /// Runs a command, and waits until it exits.
    ///
    /// Errors: the command failed or did not end in time, or a member exited. The message contains the last lines of the
    /// log.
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
        Err(format!("`{name}` {how}{}", lines(&process.log.last_words().shown())))
    }
}
