//! What the supervisor knows about threads and processes.

use std::ops::{Index, IndexMut};
use std::os::fd::OwnedFd;

use wrack_tracee::{Registers, Tid};

use crate::calls::Futex;
use crate::disk::Sync;
use crate::host::Time;

/// The time of a wait without a timeout.
pub const NEVER: u64 = u64::MAX;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// It continues at its next turn.
    Ready,
    /// It is before a system call, which is tried at its next turn.
    Calling,
    /// That call would wait. It is tried again at this true time, or if something wakes the thread.
    Waiting(u64),
    /// It has lent its memory to a new process.
    Lending,
    Ended,
}

pub struct Thread {
    /// Its process.
    pub pid: Tid,
    pub host: usize,
    pub state: State,
    /// Whether it belongs to Wrack itself.
    pub is_wrack: bool,
    /// Whether `SIGSTOP` has stopped its process.
    pub is_stopped: bool,
    /// It gets no turn before this true time, whatever wakes it.
    pub stalled_until_ns: u64,
    /// The position of its program's name in the report.
    pub program: u16,
    /// That of its last system call.
    pub last_call: u16,
    /// Its id as its program sees it, once that is known.
    pub own_id: Option<i32>,
    /// The registers at its last stop.
    pub registers: Registers,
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
    /// Whether its last system call was a write that synced.
    pub has_synced: bool,
}

/// The state of a system call over all its tries.
#[derive(Default)]
pub struct Wait {
    /// Its timeout, once that was read.
    pub until: Option<Option<Time>>,
    /// The futex on which it waits, and its place in the queue.
    pub futex: Option<(Futex, u64)>,
    /// Copies of the descriptors whose readiness wakes it.
    pub watched: Vec<OwnedFd>,
    /// Whether the end of a process wakes it.
    pub is_for_child: bool,
    /// The number of bytes that it has written.
    pub written: usize,
    /// What becomes of its sync.
    pub sync: Option<Sync>,
    /// Whether it has passed its failpoint.
    pub has_passed: bool,
}

pub struct Process {
    /// Gives access to its descriptors.
    pub handle: OwnedFd,
    pub parent: Tid,
    /// Its descriptors from `signalfd`, with their sets of signals.
    pub signal_files: Vec<(i32, u64)>,
}

/// All threads by their ids. One that has ended stays until its id is used again.
#[derive(Default)]
pub struct Threads {
    by_id: Vec<Option<Box<Thread>>>,
    /// In the order of their creation.
    pub alive: Vec<Tid>,
}

impl Threads {
    pub fn add(&mut self, tid: Tid, thread: Thread) {
        let place = tid.0 as usize;
        self.by_id.resize_with(self.by_id.len().max(place + 1), || None);
        self.by_id[place] = Some(Box::new(thread));
        self.alive.push(tid);
    }

    /// The living threads that satisfy a condition.
    pub fn such(&self, is_wanted: impl Fn(&Thread) -> bool) -> Vec<Tid> {
        self.alive.iter().copied().filter(|tid| is_wanted(&self[*tid])).collect()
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

impl Thread {
    /// The first thread of Wrack.
    pub fn first(pid: Tid, host: usize, registers: Registers) -> Self {
        Self {
            pid,
            host,
            state: State::Ready,
            is_wrack: true,
            is_stopped: false,
            stalled_until_ns: 0,
            program: 0,
            last_call: 0,
            own_id: None,
            registers,
            has_returned: false,
            is_alerted: false,
            wait: Wait::default(),
            cleared: 0,
            lender: None,
            has_sent_to: None,
            has_synced: false,
        }
    }

    /// A thread that this one has created in the process `pid`.
    pub fn child(&self, pid: Tid) -> Self {
        Self {
            is_wrack: self.is_wrack,
            program: self.program,
            last_call: self.last_call,
            ..Self::first(pid, self.host, self.registers)
        }
    }
}
