//! Signals. The kernel queues and delivers them; the supervisor wakes the threads that may have one.
//!
//! A thread for which a signal is pending can make its call in the kernel, which returns at once and decides whether the call
//! is repeated.

use std::fs;
use std::io;

use rustix::io::Errno;
use syscalls::Sysno;
use wrack_tracee::Tid;

use super::{Call, Outcome, Step};
use crate::machine::Machine;
use crate::memory::Memory;
use crate::thread::Thread;

const fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

/// The signals that do nothing without a handler. Those that would stop a process are among them: no host has a terminal.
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

/// The last word of a line of `/proc/TID/status`.
fn field<'a>(status: &'a str, name: &str) -> &'a str {
    let line = status.lines().find(|line| line.starts_with(name));
    line.and_then(|line| line.split_whitespace().next_back()).unwrap_or_default()
}

fn status(tid: Tid) -> String {
    fs::read_to_string(format!("/proc/{}/status", tid.0)).unwrap_or_default()
}

impl Machine {
    /// Wakes a thread for which a signal may be pending.
    pub fn alert(&mut self, tid: Tid) {
        self.threads[tid].is_alerted = true;
        self.wake(tid);
    }

    fn signals(&mut self, tid: Tid) -> Signals {
        if !self.threads[tid].is_alerted {
            return Signals::default();
        }
        let status = status(tid);
        let set = |name: &str| u64::from_str_radix(field(&status, name), 16).unwrap_or(0);
        let pending = set("SigPnd:") | set("ShdPnd:");
        self.threads[tid].is_alerted = pending != 0;
        Signals {
            pending,
            blocked: set("SigBlk:"),
            ignored: set("SigIgn:") | HARMLESS & !set("SigCgt:"),
        }
    }

    /// Whether a signal would interrupt a call that waits, with its own set of blocked signals if it has one.
    pub(super) fn is_interrupted(&mut self, tid: Tid, mask: Option<u64>) -> bool {
        let Signals { pending, blocked, ignored } = self.signals(tid);
        pending & !mask.unwrap_or(blocked) & !ignored != 0
    }

    /// Whether a descriptor from `signalfd` is readable. Only the process itself can see that.
    pub(super) fn has_readable_signal(&mut self, tid: Tid) -> bool {
        let pending = self.signals(tid).pending;
        pending != 0
            && self.processes[&self.threads[tid].pid]
                .signal_files
                .iter()
                .any(|(_, set)| pending & set != 0)
    }

    /// The id of a thread in its own namespace.
    pub(super) fn own_id(&mut self, tid: Tid) -> i32 {
        *self.threads[tid]
            .own_id
            .get_or_insert_with(|| field(&status(tid), "NSpid:").parse().unwrap_or(0))
    }

    /// The thread of the same process with this id.
    pub(super) fn sibling(&mut self, tid: Tid, id: i32) -> Option<Tid> {
        let pid = self.threads[tid].pid;
        self.threads
            .such(|other| other.pid == pid)
            .into_iter()
            .find(|other| self.own_id(*other) == id)
    }

    pub(super) fn kill(&mut self, call: Call) -> Outcome {
        let (target, signal) = match call.number {
            Sysno::tgkill | Sysno::rt_tgsigqueueinfo => (call.int(1), call.int(2)),
            Sysno::pidfd_send_signal => (0, call.int(1)),
            _ => (call.int(0), call.int(1)),
        };
        if signal == 0 {
            return Ok(Step::Kernel);
        }
        let result = self.execute(call);
        if signal == libc::SIGKILL {
            self.bury_killed().map_err(|_| Errno::SRCH)?;
            return result.map(Step::Return);
        }
        let (Thread { pid, host, .. }, director) = (&self.threads[call.tid], self.director);
        let (is_director, host) = (*pid == director, *host);
        let is_for_process = matches!(call.number, Sysno::kill | Sysno::rt_sigqueueinfo);
        for tid in
            self.threads.such(|other| other.pid != director && (is_director || other.host == host))
        {
            let named = if is_for_process { self.threads[tid].pid } else { tid };
            if target <= 0 || target == if is_director { named.0 } else { self.own_id(named) } {
                self.alert(tid);
                if matches!(signal, libc::SIGSTOP | libc::SIGCONT)
                    && self.signals(tid).pending & bit(signal) != 0
                {
                    self.set_stopped(self.threads[tid].pid, signal == libc::SIGSTOP);
                }
            }
        }
        result.map(Step::Return)
    }

    /// A stopped process gets no turns, so it never receives its `SIGSTOP`: `SIGCONT` discards that.
    fn set_stopped(&mut self, pid: Tid, is_stopped: bool) {
        for tid in self.threads.such(|other| other.pid == pid) {
            self.threads[tid].is_stopped = is_stopped;
        }
    }

    pub(super) fn await_signal(&mut self, call: Call) -> Outcome {
        let Call { tid, arguments: [set, _, timeout, ..], .. } = call;
        let has_come = match call.number {
            Sysno::pause => self.is_interrupted(tid, None),
            Sysno::rt_sigsuspend => self.is_interrupted(tid, Some(tid.words::<1>(set)?[0])),
            _ => {
                self.signals(tid).pending & tid.words::<1>(set)?[0] != 0
                    || self.is_interrupted(tid, None)
            }
        };
        if has_come {
            return Ok(Step::Kernel);
        }
        match call.number == Sysno::rt_sigtimedwait
            && self.time_left_of(tid, || tid.span_ns(timeout, 1))? == 0
        {
            true => Err(Errno::AGAIN),
            false => Ok(Step::Wait),
        }
    }

    pub(super) fn signalfd(&mut self, call: Call) -> Outcome {
        let ([set], descriptor) = (call.tid.words(call.arguments[1])?, self.execute(call)?);
        if let Some(process) =
            self.processes.get_mut(&self.threads[call.tid].pid).filter(|_| descriptor >= 0)
        {
            process.signal_files.retain(|(other, _)| i64::from(*other) != descriptor);
            process.signal_files.push((descriptor as i32, set));
        }
        Ok(Step::Return(descriptor))
    }

    /// Returns the signal that a thread receives, or 0.
    pub fn signalled(&mut self, tid: Tid, signal: i32) -> io::Result<i32> {
        Ok(match signal {
            libc::SIGSEGV if self.emulate_instruction(tid)? => 0,
            libc::SIGSTOP | libc::SIGTSTP | libc::SIGTTIN | libc::SIGTTOU => 0,
            signal => signal,
        })
    }
}
