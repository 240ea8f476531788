//! What the kernel keeps for a process, and how it is saved.

mod build;
mod lineage;
mod owner;
mod settings;

use std::collections::{BTreeMap, BTreeSet};
use std::os::fd::RawFd;
use std::{fs, io};

use rustix::process::{PidfdGetfdFlags, pidfd_getfd};
use syscalls::Sysno;
use wrack_tracee::{KcmpResource, Tid};

use super::descriptions::{Holder, Id, Survey, handle};
use super::memory::{Mapped, Memory};
use super::mounts::Proc;
use super::remote_syscalls::RemoteSyscalls;
use super::segments::Segments;
use super::text::{self, Text};
use super::thread::{Ids, Thread};
use super::{LAST_ID, numbers_in, refuse};
use crate::linux::life::WRACK;
use crate::linux::machine::Machine;
use crate::linux::memory::bytes_of;
pub use build::Builder;
pub use lineage::Lineage;
use owner::Owner;
use settings::Settings;

pub struct Process {
    holder: Holder,
    /// The first one comes first.
    threads: Vec<Thread>,
    children: Vec<Self>,
    session: Ids,
    group: Ids,
    /// Its file, unless that is Wrack.
    program: Option<Id>,
    /// Its namespaces for mounts and for the host's name.
    namespaces: [Id; 2],
    /// That for users, unless it is the supervisor's.
    users: Option<Id>,
    /// Present if its parent has another namespace for them.
    segments: Option<Segments>,
    /// For the first process of a host: its `/proc`, and its last id.
    host: Option<(Proc, u64)>,
    /// Whether it has the filter of a container that began as root.
    has_identity: bool,
    descriptors: Vec<Descriptor>,
    owners: Vec<Owner>,
    settings: Settings,
    memory: Memory,
}

struct Descriptor {
    number: RawFd,
    file: Id,
    ends_at_exec: bool,
    /// Whether its file has `O_ASYNC`.
    sends_signals: bool,
    /// Lines such as `1: POSIX ADVISORY WRITE 7 00:1f:9 0 EOF`.
    locks: Vec<String>,
}

/// What is saved of each process before the rest.
type Open = BTreeMap<Tid, (Holder, Vec<Descriptor>)>;

fn namespace(process: impl std::fmt::Display, kind: &str) -> io::Result<std::path::PathBuf> {
    fs::read_link(format!("/proc/{process}/ns/{kind}"))
}

impl Process {
    /// Returns the director, and the files of all mappings.
    pub(crate) fn save_all(machine: &Machine, survey: &mut Survey) -> io::Result<(Self, Mapped)> {
        let (mut open, mut parents) = (Open::new(), BTreeMap::new());
        for pid in machine.threads.matching(|thread| thread.tid == thread.pid) {
            let thread = &machine.threads[pid];
            let program = if thread.is_wrack { "Wrack" } else { machine.record.program_of(thread) };
            let holder = survey.holder(pid.0, program)?;
            let descriptors = descriptors(machine, pid, &holder, survey)?;
            open.insert(pid, (holder, descriptors));
            parents.insert(pid, Tid(text::number(thread.status().field("PPid:"), 10)? as i32));
        }
        leave_locks_to_owners(&mut open);
        let mut saver = Saver { machine, survey, open, parents, mapped: Mapped::default() };
        let director = saver.save(machine.threads.director)?;
        match saver.open.values().next() {
            Some((orphan, _)) => {
                refuse(format!("{}, which a client has started, has no parent", orphan.program))
            }
            None => Ok((director, saver.mapped)),
        }
    }

    pub fn pid(&self) -> Tid {
        self.threads[0].tid
    }

    /// The ids of the threads, sessions and process groups of this process and its descendants.
    pub fn ids(&self) -> BTreeSet<Tid> {
        let threads = self.threads.iter().map(|thread| thread.tid);
        let own = threads.chain([self.session.outer, self.group.outer]);
        own.chain(self.children.iter().flat_map(Self::ids)).collect()
    }

    fn leads_session(&self) -> bool {
        self.session.outer == self.pid()
    }

    /// Adds the name of the program to an error.
    pub fn error(&self, why: io::Error) -> io::Error {
        io::Error::other(format!("{}: {why}", self.holder.program))
    }

    /// That of it and of its descendants.
    pub fn bytes(&self) -> usize {
        self.memory.bytes() + self.children.iter().map(Self::bytes).sum::<usize>()
    }

    /// The highest descriptor of it and of its descendants.
    pub fn last_number(&self) -> RawFd {
        let own = self.descriptors.last().map_or(0, |last| last.number);
        self.children.iter().map(Self::last_number).fold(own, RawFd::max)
    }
}

fn descriptors(
    machine: &Machine,
    pid: Tid,
    holder: &Holder,
    survey: &mut Survey,
) -> io::Result<Vec<Descriptor>> {
    let save = |number| {
        let info = Text::read(format!("/proc/{}/fdinfo/{number}", pid.0))?;
        let copy =
            pidfd_getfd(&machine.threads.processes[&pid].handle, number, PidfdGetfdFlags::empty())?;
        Ok(Descriptor {
            number,
            file: survey.add(copy, holder)?,
            ends_at_exec: info.number("flags:", 8)? & libc::O_CLOEXEC as u64 != 0,
            sends_signals: info.number("flags:", 8)? & libc::O_ASYNC as u64 != 0,
            locks: info.all("lock:").map(Into::into).collect(),
        })
    };
    numbers_in(&format!("/proc/{}/fd", pid.0))?.into_iter().map(save).collect()
}

/// Each process with a file shows its `flock`, and `/proc/locks` names the one that has taken it.
fn leave_locks_to_owners(open: &mut Open) {
    let files = open.iter().flat_map(|(pid, (_, all))| all.iter().map(|it| (pid.0, it.file)));
    let files = BTreeSet::from_iter(files);
    for (pid, (_, descriptors)) in open {
        for Descriptor { file, locks, .. } in descriptors {
            let owner = |line: &String| line.split_whitespace().nth(4)?.parse().ok();
            locks.retain(|line| {
                owner(line).is_none_or(|it| it == pid.0 || !files.contains(&(it, *file)))
            });
        }
    }
}

struct Saver<'a> {
    machine: &'a Machine,
    survey: &'a mut Survey,
    open: Open,
    parents: BTreeMap<Tid, Tid>,
    mapped: Mapped,
}

impl Saver<'_> {
    fn save(&mut self, pid: Tid) -> io::Result<Process> {
        let (holder, descriptors) = self.open.remove(&pid).expect("it has one parent");
        let program = holder.program.clone();
        let mut process = self
            .alone(pid, holder, descriptors)
            .or_else(|why| refuse(format!("{program}: {why}")))?;
        for child in self.machine.threads.matching(|it| self.parents.get(&it.tid) == Some(&pid)) {
            process.children.push(self.save(child)?);
        }
        Ok(process)
    }

    fn alone(
        &mut self,
        pid: Tid,
        holder: Holder,
        descriptors: Vec<Descriptor>,
    ) -> io::Result<Process> {
        let Self { machine, survey, .. } = self;
        let (parent, is_director) = (self.parents[&pid], pid == machine.threads.director);
        if !is_director && shared_resources(pid, parent)?.contains(&true) {
            return refuse("it shares memory or descriptors with its parent");
        }
        let mut threads = Vec::new();
        for tid in machine.threads.matching(|thread| thread.pid == pid) {
            if shared_resources(tid, pid)?.contains(&false) {
                return refuse("a thread has descriptors or folders of its own");
            }
            threads.push(Thread::save(
                &RemoteSyscalls::new(tid, &machine.clock)?,
                machine.threads[tid].is_spinning(),
                is_director,
                survey,
            )?);
        }
        let first = RemoteSyscalls::new(pid, &machine.clock)?;
        let has_own = |kind| io::Result::Ok(namespace(pid.0, kind)? != namespace(parent.0, kind)?);
        let thread = &machine.threads[pid];
        let is_host = has_own("pid")?;
        if is_host && (!thread.is_wrack || threads.len() > 1) {
            return refuse("it has a namespace for processes of its own");
        }
        let executable = format!("/proc/{}/exe", pid.0);
        let is_wrack = fs::read_link(&executable)? == fs::read_link(WRACK)? && thread.is_wrack;
        let has_users = namespace(pid.0, "user")? != namespace("self", "user")?;
        Ok(Process {
            program: (!is_wrack).then(|| survey.add(handle(executable)?, &holder)).transpose()?,
            namespaces: [survey.namespace(pid.0, "mnt")?, survey.namespace(pid.0, "uts")?],
            users: has_users.then(|| survey.namespace(pid.0, "user")).transpose()?,
            segments: (is_director || has_own("ipc")?).then(|| Segments::of(pid)).transpose()?,
            host: is_host
                .then(|| io::Result::Ok((Proc::of(pid)?, last_id(&first)?)))
                .transpose()?,
            has_identity: !thread.is_wrack
                && thread.container.as_ref().is_some_and(|it| it.identity.is_some()),
            owners: Owner::save_all(&first, &descriptors)?,
            settings: Settings::save(&first, &threads[0].status)?,
            memory: Memory::save(pid, &holder, survey, &mut self.mapped)?,
            children: Vec::new(),
            session: threads[0].ids("NSsid:")?,
            group: threads[0].ids("NSpgid:")?,
            holder,
            threads,
            descriptors,
        })
    }
}

fn last_id(process: &RemoteSyscalls<'_>) -> io::Result<u64> {
    let file = process.call(Sysno::open, &[process.lend(format!("{LAST_ID}\0").as_bytes())])?;
    let read: [u64; 2] = process.ask(Sysno::read, |room| [file, room, 16])?;
    text::number(String::from_utf8_lossy(&bytes_of(&read)).trim_end_matches('\0'), 10)
}

/// Whether two threads have the same memory, the same descriptors, and the same folders.
fn shared_resources(one: Tid, other: Tid) -> io::Result<Vec<bool>> {
    let resources = [KcmpResource::Vm, KcmpResource::Files, KcmpResource::Fs];
    resources.into_iter().map(|resource| one.kcmp(other, resource)).collect()
}
