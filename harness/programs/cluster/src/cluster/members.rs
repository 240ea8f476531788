//! The processes of the members, with their data folders and logs.

mod binds;
mod containers;
mod failure;
mod health;
mod order;
mod own_binds;
mod start;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::time::Duration;
use std::{fs, io};

pub(crate) use containers::Contained;
use containers::Containers;
use wrack_history::event::Exit;
use wrack_history::{FaultKind, SmolStr};
use wrack_isolated_hosts::Disk;
use wrack_scenario::system::Kind;
use wrack_sim::NodeId;
use wrack_virtual_time::Request;

use crate::cluster::log::Log;
use crate::cluster::names::Names;
use crate::cluster::net::Net;
use crate::cluster::process::{Launch, Process};
use crate::context::SystemContext;
use crate::faults::bit_rot::Sectors;
use crate::faults::commands::FaultCommands;
use crate::faults::ledger;
use crate::faults::relay::Relay;
use crate::observe::assertions::{self, Assertions};

/// The longest time that the command of a fault may take.
pub(crate) const COMMAND_WITHIN: Duration = Duration::from_secs(30);

/// The end of a member that no fault has killed.
pub(crate) struct Ended {
    pub exit: Exit,
    pub status: ExitStatus,
    /// The time of the run at which its output ended.
    pub ns: Option<u64>,
}

impl Ended {
    /// Removes a process if it has exited.
    fn take(process: &mut Option<Process>) -> Option<Self> {
        let status = process.as_mut()?.exit_status().ok()??;
        let Process { running, log } = process.take()?;
        // Its children would keep the log open.
        drop(running);
        let ns = log.complete();
        Some(Self { exit: log.log_tail().exit(status), status, ns })
    }
}

/// A command for the host of a member.
#[derive(Clone, Copy)]
struct Task<'a> {
    /// Has its environment and its working folder.
    kind: &'a Kind,
    member: usize,
    command: &'a str,
    /// That of its log.
    name: &'a str,
}

/// The processes of all members. When this is dropped, they are killed and their data folders are deleted; their logs stay.
pub(crate) struct Members {
    pub net: Net,
    pub context: SystemContext,
    pub assertions: Option<Assertions>,
    processes: Vec<Option<Process>>,
    /// Absent without isolated hosts.
    pub names: Option<Names>,
    /// Those of providers, and of the members whose requests faults can affect.
    pub relays: BTreeMap<usize, Relay>,
    /// The disk of each member, if a fault fills it up.
    disks: Vec<Disk>,
    containers: Containers,
    /// Absent unless a provider serves HTTPS.
    #[cfg(feature = "tls")]
    trust: Option<super::tls::Trust>,
    /// Whether each member has its command `upgrade`.
    upgraded: Vec<bool>,
    /// Whether each member has not been started since it lost its disk.
    emptied: Vec<bool>,
    /// Whether each member starts as one that joins.
    joined: Vec<bool>,
    pub start: start::StartState,
}

impl Members {
    /// Gives all members empty data folders. With `has_disks`, each gets its own disk.
    ///
    /// Errors: what cannot be created, and the reason.
    pub fn new(net: &Net, context: &SystemContext, has_disks: bool) -> Result<Self, String> {
        if let Some(stuck) = ledger::stuck(context) {
            return Err(format!("no further run was started, because {stuck}"));
        }
        let mut members = Self {
            net: Net::clone(net),
            context: context.clone(),
            processes: context.names.iter().map(|_| None).collect(),
            assertions: None,
            names: None,
            relays: BTreeMap::new(),
            disks: Vec::new(),
            containers: Containers::default(),
            #[cfg(feature = "tls")]
            trust: super::tls::Trust::new(context),
            upgraded: vec![false; context.names.len()],
            emptied: vec![false; context.names.len()],
            joined: vec![false; context.names.len()],
            start: start::StartState::default(),
        };
        let assertions = members.clear().and_then(|()| Assertions::collect(context));
        members.assertions =
            Some(assertions.map_err(|error| format!("{}: {error}", context.folder.display()))?);
        if has_disks {
            let disks =
                (0..context.names.len()).map(|member| Disk::mount(&context.folder_of(member)));
            let disks = disks.collect::<io::Result<_>>();
            members.disks = disks.map_err(|error| format!("cannot create a disk: {error}"))?;
        }
        members.containers = Containers::create(context).map_err(|error| error.to_string())?;
        (0..members.count()).for_each(|member| members.settle(member));
        let names = net.table().map(|table| Names::write(table, context)).transpose();
        members.names = names.map_err(|error| format!("cannot name the hosts: {error}"))?;
        Ok(members)
    }

    /// Gives the system the clients and the workload of a run. `hosts` has the names of members and clients.
    ///
    /// Errors: there are too many clients.
    pub fn admit(&mut self, hosts: &[SmolStr], context: &SystemContext) -> Result<(), String> {
        self.context = context.clone();
        let named = self.net.set_clients(hosts).and_then(|()| {
            let both = self.names.as_mut().zip(self.net.table());
            both.map_or(Ok(()), |(names, table)| names.rewrite(table))
        });
        named.map_err(|error| format!("cannot create the hosts: {error}"))
    }

    pub fn count(&self) -> usize {
        self.processes.len()
    }

    pub fn disk(&self, member: usize) -> Option<&Disk> {
        self.disks.get(member)
    }

    /// Makes what the data folder of a member contains now the durable state of its disk.
    pub fn settle(&self, member: usize) {
        if self.disk(member).is_some() {
            let (host, folder) = (NodeId(member as u16), self.context.folder_of(member));
            self.net.intervene(&Request::Mount(host, folder));
        }
    }

    /// The data of a member, without the files of its description and the unchanged ones of binds.
    pub fn sectors(&self, member: usize) -> io::Result<Sectors> {
        let mut described = Vec::from_iter(self.files(member).map(|(path, _)| path));
        described.extend(self.containers.unchanged_copies());
        Sectors::read(&self.context.folder_of(member), &described)
    }

    /// Gives a member that is down the data folder that it had before its first start.
    pub fn replace_disk(&mut self, member: usize) -> io::Result<()> {
        for entry in fs::read_dir(self.context.folder_of(member))? {
            let entry = entry?;
            match entry.file_type()?.is_dir() {
                true => fs::remove_dir_all(entry.path())?,
                false => fs::remove_file(entry.path())?,
            }
        }
        self.emptied[member] = true;
        self.write_files(member).map(|()| self.settle(member))
    }

    /// Makes a member that is down a new one, which starts as one that joins.
    pub fn renew(&mut self, member: usize) -> io::Result<()> {
        (self.joined[member], self.upgraded[member]) = (true, false);
        self.replace_disk(member)
    }

    /// Names the package of the system's programs, at the end of a sentence.
    fn package(&self) -> String {
        let package = self.context.system.package.as_ref();
        package.map(|package| format!(" (Debian package: {package})")).unwrap_or_default()
    }

    /// Deletes the files of an earlier run with the same seed, and writes those that come with the description.
    fn clear(&self) -> io::Result<()> {
        if self.context.folder.exists() {
            fs::remove_dir_all(&self.context.folder)?;
        }
        fs::create_dir_all(&self.context.folder)?;
        let work = &mut fs::DirBuilder::new();
        // Files of members may contain secrets.
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(work, 0o700);
        work.create(&self.context.work)?;
        self.context
            .system
            .helpers
            .iter()
            .try_for_each(|(path, text)| write(self.context.here().join(path), text))
    }

    /// The paths and texts of the files that the description gives a member.
    fn files(&self, member: usize) -> impl Iterator<Item = (PathBuf, String)> {
        let context = &self.context;
        let kind = context.system.kind_of(member);
        // An absolute path of a container is not one of this machine.
        let is_here = |(path, _): &(&String, _)| kind.container.is_none() || !path.starts_with('/');
        kind.files.iter().filter(is_here).map(move |(path, text)| {
            (context.folder_of(member).join(context.fill(member, path)), context.fill(member, text))
        })
    }

    fn write_files(&self, member: usize) -> io::Result<()> {
        fs::create_dir_all(self.context.folder_of(member))?;
        self.files(member).try_for_each(|(path, text)| write(path, &text))
    }

    /// The relay of a member that is a provider, and has no process.
    fn provider(&mut self, member: usize) -> Option<&mut Relay> {
        self.relays.get_mut(&member).filter(|relay| relay.inner.provider.is_some())
    }

    fn run(&mut self, member: usize, command: &str) -> io::Result<()> {
        if let Some(provider) = self.provider(member) {
            return provider.open();
        }
        let (kind, name) = (self.context.system.kind_of(member), &self.context.names[member]);
        self.processes[member] = Some(self.process(Task { kind, member, command, name })?);
        Ok(())
    }

    /// Starts a program on the host of a member.
    fn process(&self, task: Task<'_>) -> io::Result<Process> {
        let (Task { kind, member, command, name }, context) = (task, &self.context);
        let argv = context.argv(member, command);
        let folder = context.folder_of(member);
        fs::create_dir_all(&folder)?;
        let environment = kind.environment.iter();
        let fill = |text: &String| context.fill(member, text);
        let environment: Vec<_> =
            environment.map(|(name, value)| (name.clone(), fill(value))).collect();
        let (log, output) = Log::open(name, context)?;
        let (host, here) = (NodeId(member as u16), context.here());
        let contained = self.containers.prepare(context, &task)?;
        let working = kind.start.folder.as_ref().filter(|_| contained.is_none());
        let working = working.map(|folder| here.join(fill(folder)));
        if let Some(missing) = working.as_ref().filter(|folder| !folder.is_dir()) {
            return Err(io::Error::other(format!("`folder`: {} is no folder", missing.display())));
        }
        let names = self.names.as_ref().map(|names| names.file(member));
        // The description can name another file.
        let environment =
            [assertions::variable(context, host)].into_iter().chain(environment).collect();
        let assertions = assertions::folder(context);
        let job = context.system.jobs_with_hosts().position(|job| job.name == kind.name);
        let launch = Launch {
            host: job.and_then(|nth| self.net.host_of_job(nth)).unwrap_or(host),
            argv,
            environment,
            folder,
            working,
            here,
            names,
            assertions,
            replaced: Vec::new(),
            output,
            contained,
        };
        let running = self.net.start(self.equip(launch, kind)?)?;
        Ok(Process { running, log })
    }

    /// Gives a program its name server, and lets it trust the providers.
    #[cfg_attr(
        not(feature = "tls"),
        expect(unused_variables, reason = "only HTTPS needs the kind")
    )]
    fn equip(&self, launch: Launch, kind: &Kind) -> io::Result<Launch> {
        if let Some(names) = self.names.as_ref().filter(|_| launch.contained.is_some()) {
            names.serve(&self.net, launch.host)?;
        }
        #[cfg(feature = "tls")]
        if let Some(trust) = &self.trust {
            return trust.apply(launch, kind);
        }
        Ok(launch)
    }

    /// Asks a member to end, so that it can restart with its new or its old version. Returns its process.
    pub(crate) fn stop_for(&mut self, member: usize, is_upgraded: bool) -> Option<Process> {
        self.upgraded[member] = is_upgraded;
        self.terminate(member);
        self.processes[member].take()
    }

    /// Sends SIGTERM to a member that has a process.
    pub fn terminate(&mut self, member: usize) {
        // If this fails, the process has ended or will be killed.
        let _ = self.processes[member].as_mut().map(Process::terminate);
    }

    pub fn runs(&self, member: usize) -> bool {
        self.processes[member].is_some()
    }

    /// Restarts a crashed member with the data that it had stored.
    pub fn restart(&mut self, member: usize) -> io::Result<()> {
        if self.context.is_given() {
            return FaultCommands::new(&self.context, member, FaultKind::Crash.name())
                .heal()
                .map_err(io::Error::other);
        }
        // A failpoint or a power failure has paused its host.
        self.net.intervene(&Request::Resume(NodeId(member as u16)));
        let kind = self.context.system.kind_of(member);
        let upgrade = kind.upgrade.as_ref().filter(|_| self.upgraded[member]);
        // With `restart`, a member that has stored nothing of its join could found a system of its own.
        let has_data = !std::mem::take(&mut self.emptied[member]) && self.context.is_listed(member);
        let restart = kind.restart.as_ref().filter(|_| has_data && kind.is_restarted());
        let joining = kind
            .join_command()
            .filter(|_| self.joined[member])
            .map(|text| self.context.with_peer(member, text));
        let text = upgrade.or(restart).or(joining.as_ref()).unwrap_or(&kind.command).clone();
        self.run(member, &text)
    }

    pub fn kill(&mut self, member: usize) -> io::Result<()> {
        // Dropping the process kills it. This fails only if the process has exited already.
        self.processes[member] = None;
        self.provider(member).into_iter().for_each(Relay::close);
        if !self.context.is_given() {
            return Ok(());
        }
        let commands = |fault| FaultCommands::new(&self.context, member, fault);
        // A crash ends a pause, and commands such as `docker unpause` fail once the member is down.
        commands(FaultKind::Pause.name()).heal().map_err(io::Error::other)?;
        commands(FaultKind::Crash.name()).inject().map_err(io::Error::other)
    }

    pub fn pause(&mut self, member: usize, is_paused: bool) -> io::Result<()> {
        if let Some(provider) = self.relays.get(&member).and_then(|one| one.inner.provider.as_ref())
        {
            provider.is_paused.send_replace(is_paused);
        }
        if self.net.pause(NodeId(member as u16), is_paused) {
            return Ok(());
        }
        match &mut self.processes[member] {
            Some(process) => process.pause(is_paused),
            None if self.context.is_given() => {
                let commands = FaultCommands::new(&self.context, member, FaultKind::Pause.name());
                let result = if is_paused { commands.inject() } else { commands.heal() };
                result.map_err(io::Error::other)
            }
            None => Ok(()),
        }
    }

    /// Sets how far the wall clock of a member is ahead of the real time.
    pub fn shift_clock(&mut self, member: usize, offset_ns: i64) -> io::Result<()> {
        self.processes[member].as_mut().map_or(Ok(()), |process| process.shift_clock(offset_ns))
    }

    /// If a member has exited although no fault killed it, removes its process and tells how it ended.
    pub fn take_ended(&mut self, member: usize) -> Option<Ended> {
        Ended::take(&mut self.processes[member])
    }
}

impl Drop for Members {
    fn drop(&mut self) {
        // This also runs after an error or a panic, while the members are still there.
        ledger::heal_run(&self.context);
        self.processes.clear();
        self.start.units.clear();
        self.relays.clear();
        self.assertions = None;
        if self.context.system.is_supervised {
            // Mounts and files end with the supervisor, whose snapshot needs them until then.
            let Self { containers, disks, names, .. } = self;
            return std::mem::forget((
                std::mem::take(containers),
                std::mem::take(disks),
                names.take(),
            ));
        }
        self.containers = Containers::default();
        self.disks.clear();
        self.names = None;
        let _ = fs::remove_dir_all(&self.context.work);
    }
}

fn write(path: PathBuf, text: &str) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(path, text)
}

/// Lines of a log at the end of a message, each on its own line.
fn lines(lines: &[SmolStr]) -> String {
    if lines.is_empty() {
        return " and no output".to_owned();
    }
    lines.iter().map(|line| format!("\n    {line}")).collect()
}
