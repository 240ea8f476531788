//! A snapshot of all hosts, at a moment at which every thread waits.
//!
//! The supervisor saves what the kernel has as plain data, and ends all programs. Its own state needs
//! no copy: for each run it forks, and the fork builds the programs anew, under their old ids.
//! Whatever has no place in a snapshot is an error that names it.
//!
//! A run without a snapshot waits for the same moment, so that both agree. A restore reuses the
//! mount, network and user namespaces, and creates new namespaces for processes and System V.
//!
//! A fork that takes a later snapshot serves runs in the same way while its parent waits, so going
//! back to an earlier snapshot discards the later ones. No later snapshot is taken while a thread
//! is stalled, paused, spinning or syncing, or while a power failure could still bring back a
//! removed file.
//!
//! A restored program can see four differences from a cold start: the lines of `/proc/self/maps`,
//! the inodes of `/proc`, the process id in `SO_PEERCRED` of a connected Unix socket, and the order
//! of the next events of an `epoll` at which no thread was waiting.

mod attributes;
mod contents;
mod descriptions;
mod epolls;
mod memory;
mod model_descriptors;
mod mounts;
mod nameless;
mod namespaces;
mod process;
mod remote_syscalls;
mod segments;
mod sockets;
mod text;
mod thread;
mod trees;

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;
use std::time::Duration;
use std::{fs, io};

use rustix::process::{Pid, Signal, getpid};
use wrack_tracee::Tid;

use super::calls;
use super::life::{CLOCK_FILE, WRACK};
use super::machine::{Machine, Stage};
use super::thread::{State, Thread};
use descriptions::{Descriptions, Id, Survey};
use model_descriptors::ModelDescriptors;
pub use model_descriptors::open_descriptors;
use mounts::Mounts;
use process::{Builder, Lineage, Process};
use remote_syscalls::RemoteSyscalls;
use text::Text;

/// The last id that was given to a thread, in the namespace of the process that reads or writes it.
const LAST_ID: &str = "/proc/sys/kernel/ns_last_pid";
/// The most milliseconds for which the kernel may need to remove the processes of a run.
const GONE_WITHIN_MS: u32 = 20_000;

/// A device and an inode.
pub type FileId = (u64, u64);

/// The inodes that files, pipes and sockets have after a restore.
#[derive(Default)]
pub struct Renumbered(BTreeMap<FileId, u64>);

impl Renumbered {
    pub fn of(&self, id: FileId) -> FileId {
        (id.0, self.0.get(&id).copied().unwrap_or(id.1))
    }
}

pub struct Snapshot {
    mounts: Mounts,
    descriptions: Descriptions,
    /// The supervisor's own descriptors.
    own: ModelDescriptors,
    director: Process,
    clock: Id,
    /// [`LAST_ID`], and its value.
    last_id: (Id, i32),
    /// The ids of all threads, sessions and process groups.
    ids: BTreeSet<Tid>,
}

/// The error for something that a snapshot cannot contain, or bring back.
fn refuse<T>(why: impl Into<String>) -> io::Result<T> {
    Err(io::Error::other(why.into()))
}

/// The numbers among the names in a folder of `/proc`, sorted.
fn numbers_in(folder: &str) -> io::Result<BTreeSet<i32>> {
    let names = fs::read_dir(folder)?.flatten().map(|entry| entry.file_name());
    Ok(names.filter_map(|name| name.to_str()?.parse().ok()).collect())
}

/// The processes of this namespace, apart from its first one and the supervisor with those of which it is a copy.
fn other_processes() -> io::Result<BTreeSet<i32>> {
    let (mut all, mut own) = (numbers_in("/proc")?, getpid().as_raw_pid());
    while all.remove(&own) {
        own = Text::read(format!("/proc/{own}/status"))?.number("PPid:", 10)? as i32;
    }
    all.remove(&1);
    Ok(all)
}

fn set_last_id(id: i32) -> io::Result<()> {
    fs::write(LAST_ID, id.to_string())
}

impl Snapshot {
    /// Saves all programs, and ends them, also after an error.
    pub fn take(machine: &mut Machine) -> io::Result<Self> {
        wrack_tracee::stop_ticks();
        let snapshot = verify_rest(machine).and_then(|()| Self::save(machine));
        for pid in machine.threads.processes.keys().filter_map(|pid| Pid::from_raw(pid.0)) {
            let _ = rustix::process::kill_process(pid, Signal::KILL);
        }
        while wrack_tracee::wait().is_ok() {}
        snapshot
    }

    fn save(machine: &mut Machine) -> io::Result<Self> {
        ModelDescriptors::verify_complete(machine)?;
        let last = text::number(&fs::read_to_string(LAST_ID)?, 10)? as i32;
        let mut survey = Survey::new()?;
        let (director, mapped) = Process::save_all(machine, &mut survey)?;
        let own = ModelDescriptors::save(machine, &mut survey)?;
        let writable = |path| fs::File::options().read(true).write(true).open(path);
        let [clock, last_id] = [writable(CLOCK_FILE)?, writable(LAST_ID)?].map(Into::into);
        let (clock, last_id) = (survey.keep(clock)?, (survey.keep(last_id)?, last));
        let mounts = Mounts::save(machine, &survey)?;
        mapped.verify_restorable(machine, &mounts)?;
        let descriptions = survey.finish(&mounts)?;
        let ids = director.ids();
        Ok(Self { mounts, descriptions, own, director, clock, last_id, ids })
    }

    /// The memory that it takes.
    pub fn bytes(&self) -> u64 {
        (self.director.bytes() + self.mounts.bytes() + self.descriptions.bytes()) as u64
    }

    /// Copies the supervisor, once the programs of the last run are gone. The copy gets `None`, and an
    /// id that no thread will need.
    pub fn fork(&self) -> io::Result<Option<Tid>> {
        let is_empty = |_: &u32| {
            other_processes().is_ok_and(|all| all.is_empty()) || {
                std::thread::sleep(Duration::from_millis(1));
                false
            }
        };
        if (0..GONE_WITHIN_MS).find(is_empty).is_none() {
            return refuse("the processes of the last run do not end");
        }
        let first = self.director.pid().0;
        let used = numbers_in("/proc")?;
        let is_free = |id: &i32| !self.ids.contains(&Tid(*id)) && !used.contains(id);
        match (first..self.last_id.1).find(is_free) {
            Some(free) => set_last_id(free - 1).and_then(|()| wrack_tracee::fork()),
            None => refuse("no id is free for the supervisor"),
        }
    }

    /// Gives a copy of the supervisor its programs.
    pub fn restore(&self, machine: &mut Machine) -> io::Result<()> {
        let mut renumbered = Renumbered::default();
        self.mounts.roll_back()?;
        let above =
            self.director.last_number().max(*numbers_in("/proc/self/fd")?.last().unwrap_or(&0));
        let opened = self.descriptions.open(above, &mut renumbered)?;
        self.mounts.renumber(&mut renumbered);
        self.own.restore(machine, &opened)?;

        set_last_id(machine.threads.director.0 - 1)?;
        let first = wrack_tracee::spawn(&mut Command::new(WRACK), &calls::filter(), opened.first)?;
        let first = RemoteSyscalls::after_exec(first, &machine.clock, opened.number(self.clock))?;
        let (director, clock, last_id) = (&self.director, self.clock, self.last_id.0);
        let epolls = &self.descriptions.epolls;
        let spare_id = Tid(self.last_id.1 + 1);
        let builder = Builder { opened: &opened, epolls, director, clock };
        for blank in Lineage::create(director, first, opened.number(last_id), spare_id)? {
            builder.complete(blank).map_err(|why| blank.saved.error(why))?;
        }
        epolls.iter().try_for_each(|(id, epoll)| epoll.verify(opened.get(*id)))?;
        set_last_id(self.last_id.1)?;
        machine.file_status.changed.clear();
        machine.file_status.first_changed.clear();
        machine.follow_restore(&renumbered)
    }

    /// Errors: the run has changed something that the next restore would not take back.
    pub(crate) fn verify_reusable(&self, machine: &Machine) -> io::Result<()> {
        let changed = &machine.file_status.changed;
        let devices = changed.iter().map(|(device, _)| device);
        if let Some(device) = devices.filter(|device| machine.devices.contains(device)).min() {
            let path = machine.file_status.first_changed.get(device);
            let example = path.map_or("one in `{here}`".into(), |path| path.display().to_string());
            return refuse(format!(
                "a run has changed a file of the machine, such as {example}; keep logs and state in `{{data}}`"
            ));
        }
        self.descriptions.verify_unchanged(|id| changed.contains(&id))
    }
}

/// Errors: a thread is in a state that no snapshot has.
pub(crate) fn verify_rest(machine: &Machine) -> io::Result<()> {
    // Later moments can be passed over, but a thread that polls or spins may never wait.
    let is_start = matches!(machine.stage, Stage::Started(_));
    let can_be_saved = |thread: &Thread| match thread.state {
        State::Waiting(_) => true,
        State::Calling => is_start,
        _ => is_start && thread.is_spinning(),
    };
    let mut others = machine.threads.alive().filter(|it| it.tid != machine.threads.director);
    if let Some(busy) = others.find(|it| !can_be_saved(it)) {
        return refuse(format!(
            "{} was still busy when the system was reported ready; use a `ready` check that waits for its startup to finish",
            machine.record.program_of(busy)
        ));
    }
    match other_processes()?.iter().find(|id| !machine.threads.processes.contains_key(&Tid(**id))) {
        Some(ended) => {
            let name = fs::read_to_string(format!("/proc/{ended}/comm"))?;
            refuse(format!(
                "{} has exited, but its parent has not waited for it; make the parent call `wait`",
                name.trim()
            ))
        }
        None => Ok(()),
    }
}
