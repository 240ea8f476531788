//! Signals. The kernel queues and delivers them; the supervisor wakes the threads that may have
//! one.
//!
//! A thread for which a signal is pending can make its call in the kernel, which returns at once
//! and decides whether the call is repeated.

use rustix::io::{Errno, Result};
use syscalls::Sysno;

use super::arguments::{Fd, Signal};
use super::table::{AwaitSignal, Kill, SignalFile};
use super::{Caller, Outcome, Step};
use crate::linux::memory::Pointer;
use crate::linux::thread::Thread;

pub const fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

/// The signals that do nothing without a handler. Those that would stop a process are among them:
/// no host has a terminal.
const HARMLESS: u64 = bit(libc::SIGCHLD)
    | bit(libc::SIGURG)
    | bit(libc::SIGWINCH)
    | bit(libc::SIGCONT)
    | bit(libc::SIGSTOP)
    | bit(libc::SIGTSTP);

/// Sets of signals of a thread.
#[derive(Default)]
struct Signals {
    pending: u64,
    blocked: u64,
    ignored: u64,
}

impl Signals {
    /// Asks the kernel only about a thread that is alerted, which it stays if a signal is pending.
    fn look_up(thread: &mut Thread) -> Self {
        if !thread.is_alerted {
            return Self::default();
        }
        let status = thread.status();
        let set = |name: &str| u64::from_str_radix(status.field(name), 16).unwrap_or(0);
        let pending = set("SigPnd:") | set("ShdPnd:");
        thread.is_alerted = pending != 0;
        let ignored = set("SigIgn:") | HARMLESS & !set("SigCgt:");
        Self { pending, blocked: set("SigBlk:"), ignored }
    }
}

impl Caller<'_> {
    /// Whether a signal would interrupt a call that waits, with its own set of blocked signals if
    /// it has one.
    pub(super) fn is_interrupted(&mut self, mask: Option<u64>) -> bool {
        let Signals { pending, blocked, ignored } = Signals::look_up(self.thread());
        pending & !mask.unwrap_or(blocked) & !ignored != 0
    }

    /// Whether a descriptor from `signalfd` is readable. Only the process itself can see that.
    pub(super) fn has_readable_signal(&mut self) -> bool {
        let pending = Signals::look_up(self.thread()).pending;
        pending != 0 && self.process().signal_files.iter().any(|(_, set)| pending & set != 0)
    }
}

/// Reads a set of signals; `None` for a null pointer.
pub(crate) fn read_set(at: Pointer) -> Result<Option<u64>> {
    (!at.is_null()).then(|| at.word()).transpose()
}

pub fn kill(caller: &mut Caller<'_>, call: Kill) -> Outcome {
    if call.signal.0 == 0 {
        return Ok(Step::Kernel);
    }
    let result = caller.execute(call);
    match call.signal.0 {
        libc::SIGKILL => caller.machine.bury_killed().map_err(|_| Errno::SRCH)?,
        _ => alert_receivers(caller, call),
    }
    result.map(Step::Return)
}

fn alert_receivers(caller: &mut Caller<'_>, call: Kill) {
    let Kill { number, target, signal: Signal(signal), .. } = call;
    let threads = &mut caller.machine.threads;
    let (director, host) = (threads.director, threads[caller.tid].host);
    let is_director = threads[caller.tid].pid == director;
    let is_for_process = matches!(number, Sysno::kill | Sysno::rt_sigqueueinfo);
    let is_in_reach = |other: &Thread| other.pid != director && (is_director || other.host == host);
    for tid in threads.matching(is_in_reach) {
        let pid = threads[tid].pid;
        let named = if is_for_process { pid } else { tid };
        if target > 0 && target != if is_director { named.0 } else { threads[named].own_id() } {
            continue;
        }
        threads.alert(tid);
        // A stopped process gets no turns, so it never receives `SIGSTOP`: `SIGCONT` discards that.
        if matches!(signal, libc::SIGSTOP | libc::SIGCONT)
            && Signals::look_up(&mut threads[tid]).pending & bit(signal) != 0
        {
            for sibling in threads.matching(|other| other.pid == pid) {
                threads[sibling].is_stopped = signal == libc::SIGSTOP;
            }
        }
    }
}

pub fn suspend(caller: &mut Caller<'_>, call: AwaitSignal) -> Outcome {
    let mask = (call.number == Sysno::rt_sigsuspend).then(|| call.set.word()).transpose()?;
    Ok(if caller.is_interrupted(mask) { Step::Kernel } else { Step::Wait })
}

pub(crate) fn await_one_of(caller: &mut Caller<'_>, call: AwaitSignal) -> Outcome {
    let pending = Signals::look_up(caller.thread()).pending;
    if pending & call.set.word()? != 0 || caller.is_interrupted(None) {
        return Ok(Step::Kernel);
    }
    if caller.time_left_of(|| call.timeout.ns())? == 0 { Err(Errno::AGAIN) } else { Ok(Step::Wait) }
}

pub(crate) fn create_file(caller: &mut Caller<'_>, call: SignalFile) -> Outcome {
    let (set, result) = (call.set.word()?, caller.execute(call)?);
    let (fd, pid) = (Fd(result as i32), caller.thread().pid);
    if let Some(process) = caller.machine.threads.processes.get_mut(&pid).filter(|_| result >= 0) {
        process.signal_files.retain(|(other, _)| *other != fd);
        process.signal_files.push((fd, set));
    }
    Ok(Step::Return(result))
}
