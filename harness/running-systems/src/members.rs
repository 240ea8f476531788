//! The processes of the members, with their data folders and logs.

use std::path::PathBuf;
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use wrack_isolated_hosts::Disk;
use wrack_sim::NodeId;
use wrack_virtual_time::Request;

use crate::log::Log;
use crate::net::Net;
use crate::places::Places;
use crate::process::{Launch, Process};
use crate::protocol::command;
use crate::ready::PAUSE;

/// The delay between the starts of two members. Members that start at the same instant can wait for each other: half of
/// etcd's starts took 2 s longer.
const BETWEEN_STARTS: Duration = Duration::from_millis(100);
/// The number of log lines that an error message shows.
const LINES_SHOWN: usize = 8;

/// The longest time that the command of a fault may take.
const COMMAND_WITHIN: Duration = Duration::from_secs(30);
/// The exit code of a shell that does not find a program.
const NOT_FOUND: i32 = 127;

/// Runs the configured command that injects a fault into a member, or heals it, on the host of this thread.
///
/// Errors: no command is configured for the fault, or the command failed.
pub(crate) fn command(
    places: &Places,
    member: usize,
    fault: &str,
    is_injected: bool,
) -> Result<(), String> {
    let Some(commands) = places.system.faults.get(fault) else {
        return Err(format!("`[system.faults]` has no {fault}"));
    };
    let Some(text) = (if is_injected { Some(&commands.inject) } else { commands.heal.as_ref() })
    else {
        return Ok(());
    };
    let argv = places.argv(member, text);
    match command::run(&argv, Instant::now() + COMMAND_WITHIN) {
        Ok(ended) if ended.status.success() => Ok(()),
        Ok(ended) => {
            Err(format!("`{}` ended with {}: {}", argv.join(" "), ended.status, ended.err))
        }
        Err(error) => Err(format!("`{}`: {error}", argv.join(" "))),
    }
}

/// The processes of all members. When this is dropped, they are killed and their data folders are deleted; their logs stay.
pub(crate) struct Members {
    pub net: Net,
    pub places: Places,
    processes: Vec<Option<Process>>,
    /// The disk of each member, if a fault fills it up.
    disks: Vec<Disk>,
    /// Whether each member has its command `upgrade`.
    upgraded: Vec<bool>,
}

impl Members {
    /// Starts all members with empty data folders. With `has_disks`, each gets its own disk.
    ///
    /// Errors: the name of the member that cannot be started, and the reason.
    pub fn start(net: &Net, places: &Places, has_disks: bool) -> Result<Self, String> {
        let (processes, disks) = (Vec::new(), Vec::new());
        let mut members = Self {
            net: Net::clone(net),
            places: places.clone(),
            processes,
            disks,
            upgraded: vec![false; places.names.len()],
        };
        members.clear().map_err(|error| format!("{}: {error}", places.folder.display()))?;
        if has_disks {
            let disks =
                (0..places.names.len()).map(|member| Disk::mount(&places.folder_of(member)));
            let disks = disks.collect::<io::Result<_>>();
            members.disks = disks.map_err(|error| format!("cannot create a disk: {error}"))?;
        }
        for member in 0..places.names.len() {
            if has_disks {
                net.intervene(&Request::Mount(NodeId(member as u16), places.folder_of(member)));
            }
            members.processes.push(None);
            if places.is_given() {
                continue;
            }
            if member > 0 {
                thread::sleep(BETWEEN_STARTS);
            }
            let command = places.system.kind_of(member).command.as_str();
            let started = members.write_files(member).and_then(|()| members.run(member, command));
            started.map_err(|error| {
                let program = &places.argv(member, command)[0];
                format!(
                    "cannot start {}: {program}: {error}{}",
                    places.names[member],
                    members.package()
                )
            })?;
        }
        Ok(members)
    }

    pub fn count(&self) -> usize {
        self.processes.len()
    }

    pub fn disk(&self, member: usize) -> Option<&Disk> {
        self.disks.get(member)
    }

    /// Names the package of the system's programs, at the end of a sentence.
    fn package(&self) -> String {
        let package = self.places.system.package.as_ref();
        package.map(|package| format!(" (Debian package: {package})")).unwrap_or_default()
    }

    /// Deletes the files of an earlier run with the same seed, and writes those that come with the description.
    fn clear(&self) -> io::Result<()> {
        if self.places.folder.exists() {
            fs::remove_dir_all(&self.places.folder)?;
        }
        fs::create_dir_all(&self.places.folder)?;
        let work = &mut fs::DirBuilder::new();
        // Files of members may contain secrets.
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(work, 0o700);
        work.create(&self.places.work)?;
        self.places
            .system
            .helpers
            .iter()
            .try_for_each(|(path, text)| write(self.places.here().join(path), text))
    }

    fn write_files(&self, member: usize) -> io::Result<()> {
        let folder = self.places.folder_of(member);
        fs::create_dir_all(&folder)?;
        self.places.system.kind_of(member).files.iter().try_for_each(|(path, text)| {
            write(folder.join(self.places.fill(member, path)), &self.places.fill(member, text))
        })
    }

    fn run(&mut self, member: usize, command: &str) -> io::Result<()> {
        self.processes[member] = Some(self.process(member, command, &self.places.names[member])?);
        Ok(())
    }

    /// Starts a program on the host of a member.
    fn process(&self, member: usize, command: &str, log: &str) -> io::Result<Process> {
        let places = &self.places;
        let argv = places.argv(member, command);
        let folder = places.folder_of(member);
        fs::create_dir_all(&folder)?;
        let environment = places.system.kind_of(member).environment.iter();
        let fill = |text: &String| places.fill(member, text);
        let environment: Vec<_> =
            environment.map(|(name, value)| (name.clone(), fill(value))).collect();
        let (log, output) = Log::open(log, places)?;
        let (host, here) = (NodeId(member as u16), places.here());
        let running = self.net.start(Launch { host, argv, environment, folder, here, output })?;
        Ok(Process { running, log })
    }

    /// Asks a member to end, so that it can restart with its new or its old version. Returns its process.
    pub fn stop_for(&mut self, member: usize, is_upgraded: bool) -> Option<Process> {
        self.upgraded[member] = is_upgraded;
        let mut process = self.processes[member].take()?;
        // If this fails, the process has ended or will be killed.
        let _ = process.terminate();
        Some(process)
    }

    pub fn runs(&self, member: usize) -> bool {
        self.processes[member].is_some()
    }

    /// Restarts a crashed member with the data that it had stored.
    pub fn restart(&mut self, member: usize) -> io::Result<()> {
        if self.places.is_given() {
            return command(&self.places, member, "crash", false).map_err(io::Error::other);
        }
        // A failpoint or a power failure has paused its host.
        self.net.intervene(&Request::Resume(NodeId(member as u16)));
        let kind = self.places.system.kind_of(member);
        let upgrade = kind.upgrade.as_ref().filter(|_| self.upgraded[member]);
        let text = upgrade.or(kind.restart.as_ref()).unwrap_or(&kind.command).clone();
        self.run(member, &text)
    }

    /// Runs the command `setup`, and waits until it exits.
    ///
    /// Errors: the command failed or did not end in time, or a member exited. The message contains the last lines of the
    /// log.
    pub fn set_up(&mut self, until: Instant) -> Result<(), String> {
        let Some(setup) = &self.places.system.setup else { return Ok(()) };
        let failed = |error: io::Error| format!("cannot run `setup`: {error}");
        let mut process = self.process(0, setup, "setup").map_err(failed)?;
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
        Err(format!("`setup` {how}{}", lines(&process)))
    }

    /// Errors: a member has exited.
    pub fn are_running(&mut self) -> Result<(), String> {
        self.fallen().map_or(Ok(()), |(_, how)| Err(how))
    }

    pub fn kill(&mut self, member: usize) -> io::Result<()> {
        // Dropping the process kills it. This fails only if the process has exited already.
        self.processes[member] = None;
        match self.places.is_given() {
            true => command(&self.places, member, "crash", true).map_err(io::Error::other),
            false => Ok(()),
        }
    }

    pub fn pause(&mut self, member: usize, is_paused: bool) -> io::Result<()> {
        if self.net.pause(NodeId(member as u16), is_paused) {
            return Ok(());
        }
        match &mut self.processes[member] {
            Some(process) => process.pause(is_paused),
            None if self.places.is_given() => {
                command(&self.places, member, "pause", is_paused).map_err(io::Error::other)
            }
            None => Ok(()),
        }
    }

    /// Sets how far the wall clock of a member is ahead of the real time.
    pub fn shift_clock(&mut self, member: usize, offset_ns: i64) -> io::Result<()> {
        self.processes[member].as_mut().map_or(Ok(()), |process| process.shift_clock(offset_ns))
    }

    /// A member that exited although no fault killed it: its index, and a message with its exit status and last log
    /// lines.
    pub fn fallen(&mut self) -> Option<(usize, String)> {
        let package = self.package();
        let ended = |process: &mut Option<Process>| {
            let process = process.as_mut()?;
            let status = process.exit_status().ok()??;
            let package = if status.code() == Some(NOT_FOUND) { &package } else { "" };
            Some(format!("{status}{package}{}", lines(process)))
        };
        let mut processes = self.processes.iter_mut().enumerate();
        let (member, how) =
            processes.find_map(|(member, process)| Some((member, ended(process)?)))?;
        Some((member, format!("{} exited unexpectedly with {how}", self.places.names[member])))
    }
}

impl Drop for Members {
    fn drop(&mut self) {
        self.processes.clear();
        self.disks.clear();
        let _ = fs::remove_dir_all(&self.places.work);
    }
}

fn write(path: PathBuf, text: &str) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(path, text)
}

/// The last log lines of a process, each on its own line.
fn lines(process: &Process) -> String {
    let lines = process.log.tail(LINES_SHOWN);
    if lines.is_empty() {
        return " and no output".to_owned();
    }
    lines.iter().map(|line| format!("\n    {line}")).collect()
}
