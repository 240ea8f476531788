//! The members of the system: their processes, addresses, data folders and logs.

use std::fs::{self, File};
use std::ops::Deref;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant, SystemTime};
use std::{io, thread};

use wrack_history::SmolStr;
use wrack_isolated_hosts::{Disk, Program};
use wrack_scenario::System;
use wrack_scenario::placeholder::fill;
use wrack_sim::NodeId;

use crate::log::Log;
use crate::net::Net;
use crate::process::{Plain, Process, Running};
use crate::proxies::loopback;

/// The delay between the starts of two members. Members that start at the same instant can wait for each other: half of
/// etcd's starts took 2 s longer.
const BETWEEN_STARTS: Duration = Duration::from_millis(100);
/// The number of log lines that an error message shows.
const LINES_SHOWN: usize = 8;

/// Addresses and folders of the members, and the values of placeholders.
#[derive(Clone)]
pub(crate) struct Places(Arc<Inner>);

#[derive(Clone)]
pub(crate) struct Inner {
    pub system: System,
    pub names: Vec<SmolStr>,
    /// Where the members listen.
    pub addresses: Vec<String>,
    /// For each member, the addresses at which it reaches all members.
    seen: Vec<Vec<String>>,
    /// The addresses at which any other member reaches a member.
    advertised: Vec<String>,
    /// Contains a data folder and a log for each member.
    folder: PathBuf,
    /// Ends every key, so that a system that already runs has no data of earlier runs under it.
    run: String,
    /// When the run began, after all members were ready.
    pub began: OnceLock<Instant>,
}

impl Deref for Places {
    type Target = Inner;

    fn deref(&self) -> &Inner {
        &self.0
    }
}

impl Places {
    pub fn new(system: &System, net: &Net, folder: PathBuf) -> Self {
        let address = |place: usize| match (system.addresses.get(place), net) {
            (Some(address), _) => address.clone(),
            (None, Net::Isolated(hosts)) => hosts.address(NodeId(place as u16)).to_string(),
            (None, Net::Open(_) | Net::Proxied(_)) => loopback(0, place),
        };
        let members = 0..system.nodes.len();
        let addresses: Vec<String> = members.clone().map(address).collect();
        let (seen, advertised) = match net {
            Net::Proxied(proxies) if system.addresses.is_empty() => {
                let seen = members.clone().map(|member| proxies.seen_by(NodeId(member as u16)));
                (seen.collect(), members.map(|member| loopback(1, member)).collect())
            }
            _ => (vec![addresses.clone(); addresses.len()], addresses.clone()),
        };
        let names = system.nodes.clone();
        let folder = std::path::absolute(&folder).unwrap_or(folder);
        let run = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis();
        let run = if system.addresses.is_empty() { String::new() } else { format!("r{run}") };
        let (system, began) = (system.clone(), OnceLock::new());
        Self(Arc::new(Inner { system, names, addresses, seen, advertised, folder, run, began }))
    }

    /// The places as a client sees them: it reaches members through its own proxies, if there are any.
    pub fn seen_by(&self, net: &Net, client: NodeId) -> Self {
        let Net::Proxied(proxies) = net else { return self.clone() };
        let addresses = proxies.seen_by(client);
        let seen = vec![addresses.clone(); addresses.len()];
        Self(Arc::new(Inner { addresses, seen, ..Inner::clone(&self.0) }))
    }

    /// Replaces the placeholders of a text with their values for a member. Values from `more` take precedence.
    pub fn fill(&self, member: usize, text: &str, more: &dyn Fn(&str) -> Option<String>) -> String {
        self.system.secrets.reveal(&self.plain(member, text, more))
    }

    /// The same, without the secrets of the description.
    fn plain(&self, member: usize, text: &str, more: &dyn Fn(&str) -> Option<String>) -> String {
        let value = |name: &str| more(name).or_else(|| self.value(member, name));
        let each = |template: &str| {
            let members = self.system.kind_of(member).members.clone();
            let fill = |member: usize| {
                let address =
                    |name: &str| (name == "address").then(|| self.advertised[member].clone());
                self.plain(member, template, &address)
            };
            members.map(fill).collect()
        };
        fill(text, &value, &each)
    }

    fn value(&self, member: usize, name: &str) -> Option<String> {
        let kind = self.system.kind_of(member);
        let addresses = |members: &mut dyn Iterator<Item = usize>| {
            members.map(|other| self.seen[member][other].as_str()).collect::<Vec<_>>().join(" ")
        };
        Some(match name {
            "host" => self.names[member].to_string(),
            "address" => self.addresses[member].clone(),
            "data" => self.folder_of(member).display().to_string(),
            "advertised" => self.advertised[member].clone(),
            "first" => self.seen[member][kind.members.start].clone(),
            "here" => self.here().display().to_string(),
            "peers" => addresses(&mut kind.members.clone().filter(|peer| *peer != member)),
            name => {
                let kind = self.system.kinds.iter().find(|kind| kind.name == name)?;
                addresses(&mut kind.members.clone())
            }
        })
    }

    /// The name of a key in the system.
    pub fn key(&self, key: &str) -> String {
        format!("{key}{}", self.run)
    }

    /// Whether the system already runs, so that Wrack does not start its members.
    pub fn is_given(&self) -> bool {
        !self.system.addresses.is_empty()
    }

    fn here(&self) -> PathBuf {
        let here = self.system.here();
        std::path::absolute(here).unwrap_or_else(|_| here.to_owned())
    }

    /// Splits a command into arguments, as a shell does. The paths `{data}` and `{here}` are quoted, so spaces do not
    /// split them.
    pub fn argv(&self, member: usize, command: &str) -> Vec<String> {
        let quoted = |name: &str| {
            let path = matches!(name, "data" | "here").then(|| self.value(member, name))??;
            shlex::try_quote(&path).ok().map(Into::into)
        };
        let text = self.plain(member, command, &quoted);
        let words = shlex::split(&text).filter(|words| !words.is_empty());
        let words = words.unwrap_or_else(|| vec![text]);
        words.iter().map(|word| self.system.secrets.reveal(word)).collect()
    }

    fn folder_of(&self, member: usize) -> PathBuf {
        self.folder.join(self.names[member].as_str())
    }

    fn log_of(&self, member: usize) -> PathBuf {
        self.folder.join(format!("{}.log", self.names[member]))
    }

    /// The log for the standard error of client programs.
    pub fn client_log(&self) -> io::Result<File> {
        File::options().create(true).append(true).open(self.folder.join("clients.log"))
    }

    /// Starts a program on the host of a member.
    fn start(&self, net: &Net, member: usize, command: &str, log: PathBuf) -> io::Result<Process> {
        let argv = self.argv(member, command);
        let folder = self.folder_of(member);
        fs::create_dir_all(&folder)?;
        let environment = self.system.kind_of(member).environment.iter();
        let fill = |text: &String| self.fill(member, text, &|_| None);
        let environment: Vec<_> =
            environment.map(|(name, value)| (name.clone(), fill(value))).collect();
        let (log, output) = Log::open(log, self)?;
        let Net::Isolated(hosts) = net else {
            let plain = Plain::start(&argv, &environment, folder, output)?;
            return Ok(Process { running: Running::Plain(plain), log });
        };
        let program = Program::new(&argv[0], &folder).args(&argv[1..]).sees(&self.here());
        let add = |program: Program, (name, value): (String, String)| program.env(name, value);
        let program = environment.into_iter().fold(program, add);
        let isolated =
            wrack_isolated_hosts::Process::start(hosts, NodeId(member as u16), &program, output)?;
        Ok(Process { running: Running::Isolated(isolated), log })
    }

    /// Runs the configured command that injects a fault into a member, or heals it. Only for a system that Wrack did
    /// not start.
    ///
    /// Errors: no command is configured for the fault, or the command failed.
    pub fn command(&self, member: usize, fault: &str, is_injected: bool) -> Result<(), String> {
        let Some(commands) = self.system.faults.get(fault) else {
            return Err(format!("`[system.faults]` has no {fault}"));
        };
        let command = if is_injected { &commands.inject } else { &commands.heal };
        let argv = self.argv(member, command);
        let output = Command::new(&argv[0]).args(&argv[1..]).stdin(Stdio::null()).output();
        match output {
            Ok(output) if output.status.success() => Ok(()),
            Ok(output) => {
                let said = String::from_utf8_lossy(&output.stderr);
                Err(format!("`{}` ended with {}: {}", argv.join(" "), output.status, said.trim()))
            }
            Err(error) => Err(format!("`{}`: {error}", argv.join(" "))),
        }
    }
}

/// The processes of all members.
pub(crate) struct Members<'a> {
    net: &'a Net,
    places: Places,
    processes: Vec<Option<Process>>,
    /// The disk of each member, if a fault fills it up.
    disks: Vec<Disk>,
}

impl<'a> Members<'a> {
    /// Starts all members with empty data folders. With `has_disks`, each gets its own disk.
    ///
    /// Errors: the name of the member that cannot be started, and the reason.
    pub fn start(net: &'a Net, places: &Places, has_disks: bool) -> Result<Self, String> {
        let (processes, disks) = (Vec::new(), Vec::new());
        let mut members = Self { net, places: places.clone(), processes, disks };
        members.clear().map_err(|error| format!("{}: {error}", places.folder.display()))?;
        if has_disks {
            let disks =
                (0..places.names.len()).map(|member| Disk::mount(&places.folder_of(member)));
            let disks = disks.collect::<io::Result<_>>();
            members.disks = disks.map_err(|error| format!("cannot create a disk: {error}"))?;
        }
        for member in 0..places.names.len() {
            if places.is_given() {
                members.processes.push(None);
                continue;
            }
            if member > 0 {
                thread::sleep(BETWEEN_STARTS);
            }
            members.processes.push(None);
            let command = places.system.kind_of(member).command.as_str();
            let started = members.write_files(member).and_then(|()| members.run(member, command));
            started.map_err(|error| {
                let program = &places.argv(member, command)[0];
                let package = places.system.package.as_ref();
                let package = package.map(|package| format!(" (Debian package: {package})"));
                let package = package.unwrap_or_default();
                format!("cannot start {}: {program}: {error}{package}", places.names[member])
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

    /// Deletes the files of an earlier run with the same seed.
    fn clear(&self) -> io::Result<()> {
        if self.places.folder.exists() {
            fs::remove_dir_all(&self.places.folder)?;
        }
        fs::create_dir_all(&self.places.folder)
    }

    fn write_files(&self, member: usize) -> io::Result<()> {
        let folder = self.places.folder_of(member);
        fs::create_dir_all(&folder)?;
        self.places.system.kind_of(member).files.iter().try_for_each(|(path, text)| {
            let fill = |text: &str| self.places.fill(member, text, &|_| None);
            let path = folder.join(fill(path));
            path.parent().map_or(Ok(()), fs::create_dir_all)?;
            fs::write(path, fill(text))
        })
    }

    fn run(&mut self, member: usize, command: &str) -> io::Result<()> {
        let log = self.places.log_of(member);
        self.processes[member] = Some(self.places.start(self.net, member, command, log)?);
        Ok(())
    }

    /// Restarts a crashed member with the data that it had stored.
    pub fn restart(&mut self, member: usize) -> io::Result<()> {
        if self.places.is_given() {
            return self.places.command(member, "crash", false).map_err(io::Error::other);
        }
        let kind = self.places.system.kind_of(member);
        let command = kind.restart.as_ref().unwrap_or(&kind.command).clone();
        self.run(member, &command)
    }

    /// Runs the command `setup`, and waits until it exits.
    ///
    /// Errors: the command failed. The message contains the last lines of its log.
    pub fn set_up(&self) -> Result<(), String> {
        let Some(setup) = &self.places.system.setup else { return Ok(()) };
        let log = self.places.folder.join("setup.log");
        let failed = |error: io::Error| format!("cannot start `setup`: {error}");
        let mut process = self.places.start(self.net, 0, setup, log).map_err(failed)?;
        match process.wait() {
            Ok(status) if status.success() => Ok(()),
            Ok(status) => Err(format!("`setup` failed with {status}{}", lines(&process))),
            Err(error) => Err(format!("`setup`: {error}")),
        }
    }

    pub fn kill(&mut self, member: usize) -> io::Result<()> {
        // Dropping the process kills it. This fails only if the process has exited already.
        self.processes[member] = None;
        match self.places.is_given() {
            true => self.places.command(member, "crash", true).map_err(io::Error::other),
            false => Ok(()),
        }
    }

    pub fn pause(&mut self, member: usize, is_paused: bool) -> io::Result<()> {
        match &mut self.processes[member] {
            Some(process) => process.pause(is_paused),
            None if self.places.is_given() => match self.net {
                Net::Proxied(proxies) if !self.places.system.faults.contains_key("pause") => {
                    proxies.pause(member, is_paused);
                    Ok(())
                }
                _ => self.places.command(member, "pause", is_paused).map_err(io::Error::other),
            },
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
        let ended = |process: &mut Option<Process>| {
            let process = process.as_mut()?;
            let status = process.exit_status().ok()??;
            Some(format!("{status}{}", lines(process)))
        };
        let mut processes = self.processes.iter_mut().enumerate();
        let (member, how) =
            processes.find_map(|(member, process)| Some((member, ended(process)?)))?;
        Some((member, format!("{} exited unexpectedly with {how}", self.places.names[member])))
    }

    /// Kills all members and deletes their data folders. Their logs are kept.
    pub fn end(mut self) {
        self.processes.clear();
        self.disks.clear();
        for member in 0..self.places.names.len() {
            let _ = fs::remove_dir_all(self.places.folder_of(member));
        }
    }
}

/// The last log lines of a process, each on its own line.
fn lines(process: &Process) -> String {
    let lines = process.log.tail(LINES_SHOWN);
    if lines.is_empty() {
        return " and no output".to_owned();
    }
    lines.iter().map(|line| format!("\n    {line}")).collect()
}

#[cfg(test)]
mod tests {
    use super::Places;
    use crate::net::{Net, Open};
    use crate::tests::names;

    #[test]
    fn only_a_system_that_already_runs_has_new_keys_in_each_run() {
        let key = |members: &str| {
            let client =
                "[system.client]\nurl = \"http://{address}\"\nread = { request = \"GET /\" }";
            let text = format!("[system]\n{members}\n{client}");
            let system = wrack_scenario::read_system("a.toml", &text, &names()).unwrap();
            Places::new(&system, &Net::Open(Open::default()), "data".into()).key("k1")
        };
        assert_eq!(key("command = \"serve\""), "k1");
        let given = key("members = { n1 = \"127.0.0.1:8080\" }");
        assert!(given.starts_with("k1r") && given.len() > 10, "{given}");
    }
}
