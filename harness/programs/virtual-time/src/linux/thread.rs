//! What the supervisor knows about threads and processes.

use std::ops::{Index, IndexMut};
use std::os::fd::OwnedFd;
use std::{fs, io};

use rustc_hash::FxHashMap;
use rustix::event::{PollFlags, epoll};
use rustix::process::{Pid, PidfdFlags, pidfd_open};
use syscalls::Sysno;
use wrack_isolated_hosts::Identity;
use wrack_tracee::{NO_REGISTERS, Registers, Tid};

use super::calls::{Container, Fd, Opening};
use super::disk::Sync;
use super::host::{OUTSIDE, Time};
use super::races::ThreadState;
use super::snapshot::Renumbered;
use super::spin::Spin;
use super::stacks::{Passing, Space};

/// The time of a wait without a timeout.
pub const NEVER: u64 = u64::MAX;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// It continues at its next turn.
    Ready,
    /// It is before a system call, which is tried at its next turn.
    Calling,
    /// That call would wait. It is tried again at this true time, or if the thread is woken.
    Waiting(u64),
    /// It has lent its memory to a new process.
    Lending,
    Ended,
}

pub struct Thread {
    pub tid: Tid,
    /// Its process.
    pub pid: Tid,
    pub host: usize,
    pub container: Option<Container>,
    pub state: State,
    /// Whether it belongs to Wrack itself.
    pub is_wrack: bool,
    /// Whether `SIGSTOP` has stopped its process.
    pub is_stopped: bool,
    /// It gets no turn before this true time, whatever wakes it.
    pub stall_end_ns: u64,
    /// The position of its program's name in the report.
    pub program: u16,
    /// That of its last system call.
    pub last_call: u16,
    /// Its id as its program sees it, once that is known.
    pub own_id: Option<i32>,
    /// The first process of the namespace in which it has that id.
    pub namespace: Tid,
    pub usage: Usage,
    pub spin: Spin,
    pub races: ThreadState,
    /// The registers at its last system call.
    pub registers: Registers,
    /// The registers when the filter last stopped it, which can also be for a call of the supervisor or for a large mapping.
    pub latest_stop: Registers,
    /// Whether the supervisor has executed a system call in the place of the current one.
    pub has_returned: bool,
    /// Whether a signal may be pending.
    pub is_alerted: bool,
    pub wait: Wait,
    /// The address of the word that the kernel clears when it ends.
    pub cleared: u64,
    /// The thread whose memory it has borrowed.
    pub lender: Option<Tid>,
    /// The host to which its last system call has sent something, if a trap needs that.
    pub has_sent_to: Option<usize>,
    /// The file of `/proc` that it has opened last, and the true time of that.
    pub stand_in: Option<(Fd, u64)>,
}

/// The virtual processor time of a thread. A first thread also has that of its process.
#[derive(Clone, Copy, Default)]
pub struct Usage {
    /// The monotonic clock of its host when it was created.
    pub started_ns: u64,
    pub thread_ns: u64,
    pub process_ns: u64,
    /// That of the children for which the process has waited, with that of theirs.
    pub children_ns: u64,
}

/// The state of a system call over all its tries.
#[derive(Default)]
pub struct Wait {
    /// The time of the run at which a program began it.
    pub since_ns: u64,
    /// Its timeout, once that was read.
    pub until: Option<Option<Time>>,
    /// Copies of the descriptors whose readiness wakes it.
    pub watched: Vec<OwnedFd>,
    /// Whether none of them was ready when its turn began.
    pub has_no_events: bool,
    /// Whether the end of a process wakes it.
    pub is_for_child: bool,
    /// The number of bytes that it has written.
    pub written: usize,
    /// The named pipe that it opens.
    pub opening: Option<Opening>,
    /// What becomes of its sync.
    pub sync: Option<Sync>,
    /// Its place, until it has taken effect.
    pub passing: Option<Passing>,
    /// Whether it has passed its failpoint.
    pub has_passed: bool,
    /// The number of its line in the log of calls, until that has its result.
    pub strace_line: Option<usize>,
}

impl Thread {
    /// The first thread of a process of Wrack.
    pub fn first(pid: Tid) -> Self {
        Self {
            tid: pid,
            pid,
            host: OUTSIDE,
            container: None,
            state: State::Ready,
            is_wrack: true,
            is_stopped: false,
            stall_end_ns: 0,
            program: 0,
            last_call: 0,
            own_id: None,
            namespace: pid,
            usage: Usage::default(),
            spin: Spin::default(),
            races: ThreadState::default(),
            registers: NO_REGISTERS,
            latest_stop: NO_REGISTERS,
            has_returned: false,
            is_alerted: false,
            wait: Wait::default(),
            cleared: 0,
            lender: None,
            has_sent_to: None,
            stand_in: None,
        }
    }

    /// A thread that this one has created in the process `pid`.
    pub fn child(&self, tid: Tid, pid: Tid) -> Self {
        let Self { host, is_wrack, program, last_call, namespace, registers, .. } = *self;
        let first = Self { container: self.container.clone(), ..Self::first(pid) };
        Self { tid, host, is_wrack, program, last_call, namespace, registers, ..first }
    }

    /// Absent unless it is in a container that began as root.
    pub fn identity(&mut self) -> Option<&mut Identity> {
        self.container.as_mut()?.identity.as_mut()
    }

    /// The host whose clocks it reads. Wrack itself has the true time.
    pub(crate) fn clock_host(&self) -> usize {
        if self.is_wrack { OUTSIDE } else { self.host }
    }

    /// Notes that it has stopped before a system call.
    pub(crate) fn enter_call(&mut self) {
        self.registers = self.latest_stop;
        (self.state, self.wait) = (State::Calling, Wait::default());
    }

    /// Whether it can be resumed at this true time.
    pub(crate) fn can_continue(&self, now: u64) -> bool {
        self.state == State::Ready && !self.is_stopped && self.stall_end_ns <= now
    }

    /// Whether it has stopped in a loop of its own code, and not at a system call.
    pub(crate) fn is_spinning(&self) -> bool {
        self.state == State::Ready && self.spin.is_preempted()
    }

    pub(crate) fn has_called_exit(&self) -> bool {
        self.registers.orig_rax == Sysno::exit as u64
    }

    /// Its id in its own namespace.
    pub fn own_id(&mut self) -> i32 {
        let id = self.own_id.or_else(|| self.status().field("NSpid:").parse().ok());
        *self.own_id.insert(id.unwrap_or(0))
    }

    pub fn status(&self) -> ProcStatus {
        ProcStatus(fs::read_to_string(format!("/proc/{}/status", self.tid.0)).unwrap_or_default())
    }
}

/// The text of `/proc/TID/status`.
pub struct ProcStatus(String);

impl ProcStatus {
    /// The last word of a line.
    pub fn field(&self, name: &str) -> &str {
        let line = self.0.lines().find(|line| line.starts_with(name));
        line.and_then(|line| line.split_whitespace().next_back()).unwrap_or_default()
    }
}

pub struct Process {
    /// Gives access to its descriptors.
    pub handle: OwnedFd,
    pub parent: Tid,
    /// Whether a child may exist, perhaps as a zombie.
    pub has_forked: bool,
    /// Its descriptors from `signalfd`, with their sets of signals.
    pub signal_files: Vec<(Fd, u64)>,
    pub space: Space,
}

fn handle_of(Tid(pid): Tid) -> io::Result<OwnedFd> {
    Ok(pidfd_open(Pid::from_raw(pid).expect("it is positive"), PidfdFlags::empty())?)
}

/// All threads by their ids. One that has ended stays until its id is used again.
pub struct Threads {
    by_id: Vec<Option<Box<Thread>>>,
    /// In the order of their creation.
    alive: Vec<Tid>,
    /// New threads that stopped before their creator was seen to create them.
    pub early: Vec<Tid>,
    pub processes: FxHashMap<Tid, Process>,
    pub director: Tid,
    /// That of the director, once it has ended.
    pub exit_code: Option<i32>,
    /// An `epoll` that reports watched descriptors by the ids of their threads. The network adds
    /// its own.
    pub readiness: OwnedFd,
}

impl Threads {
    pub fn new(director: Tid, readiness: OwnedFd) -> Self {
        let (by_id, alive, early, processes, exit_code) = Default::default();
        let mut threads = Self { by_id, alive, early, processes, director, exit_code, readiness };
        threads.add(Thread::first(director));
        threads
    }

    pub fn add(&mut self, thread: Thread) {
        let place = thread.tid.0 as usize;
        self.alive.push(thread.tid);
        self.by_id.resize_with(self.by_id.len().max(place + 1), || None);
        self.by_id[place] = Some(Box::new(thread));
    }

    pub(crate) fn add_process(&mut self, pid: Tid, parent: Tid) -> io::Result<()> {
        let handle = handle_of(pid)?;
        let inherited = self.processes.get(&parent).map(|parent| parent.signal_files.clone());
        let signal_files = inherited.unwrap_or_default();
        self.processes.entry(parent).and_modify(|parent| parent.has_forked = true);
        self.processes.insert(
            pid,
            Process { handle, parent, has_forked: false, signal_files, space: Space::default() },
        );
        Ok(())
    }

    /// All descriptors except the handles of processes, for snapshots.
    pub(crate) fn descriptors_mut(&mut self) -> impl Iterator<Item = &mut OwnedFd> {
        let watched = self.by_id.iter_mut().flatten().flat_map(|thread| &mut thread.wait.watched);
        let perf_maps =
            self.processes.values_mut().filter_map(|it| it.space.perf_map.descriptor_mut());
        watched.chain(perf_maps).chain([&mut self.readiness])
    }

    /// After a restore, named pipes can have other inodes.
    pub fn renumber(&mut self, renumbered: &Renumbered) {
        for opening in self.by_id.iter_mut().flatten().flat_map(|it| &mut it.wait.opening) {
            opening.pipe = renumbered.of(opening.pipe);
        }
    }

    /// After a restore, other processes have the ids.
    pub(crate) fn renew_handles(&mut self) -> io::Result<()> {
        self.processes
            .iter_mut()
            .try_for_each(|(pid, it)| handle_of(*pid).map(|new| it.handle = new))
    }

    pub fn remove(&mut self, tid: Tid) {
        self.wake(tid);
        self[tid].state = State::Ended;
        self.alive.retain(|other| *other != tid);
        self.give_back_memory(tid);
    }

    /// Lets the thread continue whose memory this one has borrowed.
    pub(crate) fn give_back_memory(&mut self, tid: Tid) {
        let lender = self[tid].lender.take();
        if let Some(lender) = lender.filter(|lender| self[*lender].state == State::Lending) {
            self[lender].state = State::Ready;
        }
    }

    /// In the order of their creation.
    pub fn alive(&self) -> impl DoubleEndedIterator<Item = &Thread> {
        self.alive.iter().map(|tid| &self[*tid])
    }

    /// The living threads that satisfy a condition.
    pub fn matching(&self, is_wanted: impl Fn(&Thread) -> bool) -> Vec<Tid> {
        self.alive().filter(|thread| is_wanted(thread)).map(|thread| thread.tid).collect()
    }

    /// The thread that has this id in the namespace of another one. It can have ended.
    pub(crate) fn known_to(&mut self, viewer: Tid, id: i32) -> Option<Tid> {
        let namespace = self[viewer].namespace;
        let all = self.by_id.iter_mut().rev().flatten();
        let mut neighbours = all.filter(|thread| thread.namespace == namespace);
        neighbours.find_map(|thread| (thread.own_id() == id).then_some(thread.tid))
    }

    /// Adds to the processor time of a thread and of its process.
    pub fn charge(&mut self, tid: Tid, ns: u64) {
        let pid = self[tid].pid;
        self[tid].usage.thread_ns += ns;
        self[pid].usage.process_ns += ns;
    }

    /// Wakes the thread when one of these events occurs.
    pub fn watch(&mut self, tid: Tid, file: OwnedFd, events: PollFlags) {
        let events = epoll::EventFlags::from_bits_retain(events.bits().into());
        let mark = epoll::EventData::new_u64(tid.0 as u64);
        if epoll::add(&self.readiness, &file, mark, events).is_ok() {
            self[tid].wait.watched.push(file);
        }
    }

    /// Lets a thread try its system call again.
    pub fn wake(&mut self, tid: Tid) {
        if let State::Waiting(_) = self[tid].state {
            self[tid].state = State::Calling;
        }
        for file in std::mem::take(&mut self[tid].wait.watched) {
            let _ = epoll::delete(&self.readiness, file);
        }
    }

    pub fn wake_all(&mut self, is_wanted: impl Fn(&Thread) -> bool) {
        self.matching(is_wanted).into_iter().for_each(|tid| self.wake(tid));
    }

    /// Wakes a thread for which a signal may be pending.
    pub fn alert(&mut self, tid: Tid) {
        self[tid].is_alerted = true;
        self.wake(tid);
    }

    pub(crate) fn alert_all(&mut self, is_wanted: impl Fn(&Thread) -> bool) {
        self.matching(is_wanted).into_iter().for_each(|tid| self.alert(tid));
    }
}

impl Index<Tid> for Threads {
    type Output = Thread;

    fn index(&self, tid: Tid) -> &Thread {
        self.by_id[tid.0 as usize].as_ref().expect("the thread was added")
    }
}

impl IndexMut<Tid> for Threads {
    fn index_mut(&mut self, tid: Tid) -> &mut Thread {
        self.by_id[tid.0 as usize].as_mut().expect("the thread was added")
    }
}
