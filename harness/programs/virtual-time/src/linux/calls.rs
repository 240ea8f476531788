//! System calls: the [`table`] says how each is treated, and each family of handlers has a file.
//!
//! A handler is called again each time that its thread is woken, until the call is done. It never
//! lets a thread wait in the kernel.

mod about;
mod accesses;
mod addresses;
mod arguments;
mod certificates;
mod children;
mod containers;
mod datagrams;
mod declare;
mod fifo;
mod files;
mod futex;
mod interfaces;
mod linger;
mod listing;
mod names;
mod noise;
mod open;
mod places;
mod poll;
mod proc;
mod signals;
mod socket_options;
mod sockets;
mod stat;
mod streams;
mod syncs;
mod table;
mod time;
mod timers;
mod times;
mod transfer;
mod usage;

use std::io;
use std::os::fd::{AsFd, OwnedFd};

use rustix::event::{PollFd, PollFlags, Timespec};
use rustix::fs::{Stat, fstat};
use rustix::io::{Errno, Result};
use rustix::process::{PidfdGetfdFlags, pidfd_getfd};
use syscalls::Sysno;
use wrack_history::duration::{MICROSECOND, MILLISECOND};
use wrack_tracee::{ASK, Registers, Resume, Rule, SKIPPED, Status, Tid};

pub use arguments::{Fd, Signal};
pub use containers::{Container, Origin};
pub use fifo::Opening;
pub use futex::Futexes;
pub use names::reached;
pub use open::note_program;
pub use signals::bit;
pub use stat::FileStatus;
pub use syncs::{PendingPowerFailure, delays_power_failure, note_unseen_stores};
pub use timers::Timers;

use super::host::{Clock, Host, Time};
use super::machine::Machine;
use super::memory::Pointer;
use super::net::Net;
use super::strace::UNFINISHED;
use super::thread::{NEVER, Process, State, Thread, Wait};
use super::{placement, requests};
use arguments::Span;
use declare::{Arguments, RawCall};

/// Timeouts of programs last this much longer, as in the kernel.
const SLACK_NS: u64 = 50 * MICROSECOND;
/// The interval at which a call is tried again if nothing reports its readiness.
const RETRY_NS: u64 = MILLISECOND;

/// What becomes of a call.
pub enum Step {
    /// The kernel executes it. It will not wait.
    Kernel,
    /// It returns this; a negative number is an error.
    Return(i64),
    /// It waits for its timeout, its descriptors, or another thread.
    Wait,
    /// It waits, and is tried again soon, because nothing reports its readiness.
    Retry,
}

/// An error is returned to the program.
pub type Outcome = Result<Step>;

pub const DONE: Outcome = Ok(Step::Return(0));

/// The machine, as the handler of a thread's system call sees it.
pub struct Caller<'a> {
    pub machine: &'a mut Machine,
    pub tid: Tid,
}

impl Caller<'_> {
    /// Tries the system call before which the thread has stopped.
    pub(crate) fn try_call(&mut self) -> io::Result<()> {
        let (tid, registers) = (self.tid, self.thread().registers);
        let step = self.dispatch(registers);
        let step = step.unwrap_or_else(|error| Step::Return(-i64::from(error.raw_os_error())));
        if self.thread().state == State::Ended {
            return Ok(());
        }
        if let Step::Kernel | Step::Return(_) = step {
            self.machine.leave_place(tid);
        }
        if let Step::Return(result) = step {
            let has_returned = std::mem::take(&mut self.thread().has_returned);
            let orig_rax = if has_returned { registers.orig_rax } else { SKIPPED };
            tid.set_registers(&Registers { orig_rax, rax: result.cast_unsigned(), ..registers })?;
            self.machine.strace_result(tid, result);
        } else {
            self.go_back()?;
        }
        let timeout = self.wait().until.flatten();
        let host = self.thread().clock_host();
        let due_ns = timeout.map_or(NEVER, |until| self.machine.hosts[host].when(until));
        self.thread().state = match step {
            _ if self.thread().state == State::Ended => State::Ended,
            Step::Wait => State::Waiting(due_ns),
            Step::Retry => State::Waiting(due_ns.min(self.machine.now + RETRY_NS)),
            Step::Kernel | Step::Return(_) => State::Ready,
        };
        Ok(())
    }

    fn dispatch(&mut self, registers: Registers) -> Outcome {
        let (tid, Registers { orig_rax, rdi, rsi, rdx, r10, r8, r9, .. }) = (self.tid, registers);
        let call = match Sysno::new(orig_rax as usize) {
            Some(number) => RawCall { tid, number, arguments: [rdi, rsi, rdx, r10, r8, r9] },
            None if orig_rax == ASK => return requests::answer(self, [rdi, rsi, rdx, r10]),
            // A kernel without it answers in the same way.
            None => return Err(Errno::NOSYS),
        };
        if self.machine.strace.follows(&self.machine.threads[tid])
            && self.wait().strace_line.is_none()
        {
            let line = format!("{}({}){UNFINISHED}", call.number, table::show(&call, self));
            self.wait().strace_line = self.machine.strace_event(tid, || line);
        }
        containers::treat(self, call.number).unwrap_or_else(|| table::handle(self, &call))
    }

    /// Executes a call in the place of the thread's own, which is then to be answered or to wait.
    fn execute(&mut self, mut call: impl Arguments) -> Result<i64> {
        self.execute_raw(call.number(), &declare::encode(&mut call))
    }

    /// Further arguments are those of the thread's own call.
    fn execute_raw(&mut self, number: Sysno, arguments: &[u64]) -> Result<i64> {
        let mut execute = || {
            self.go_back()?;
            let registers = with_arguments(self.thread().registers, arguments);
            self.tid.set_registers(&Registers { orig_rax: number as u64, ..registers })?;
            self.machine.resume(self.tid, Resume::ToEdgeOfCall)?;
            self.thread().has_returned = true;
            self.tid.registers()
        };
        execute().map(|registers| registers.rax.cast_signed()).map_err(|_| Errno::SRCH)
    }

    /// After [`Self::execute`]: takes the thread back to the beginning of its own call. No signal
    /// with a handler may be pending.
    fn go_back(&mut self) -> io::Result<()> {
        if std::mem::take(&mut self.thread().has_returned) {
            let own = self.thread().registers;
            let (rip, rax) = (own.rip - 2, own.orig_rax);
            self.tid.set_registers(&Registers { rip, rax, orig_rax: SKIPPED, ..own })?;
            let mut how = Resume::With(0);
            while let Status::Signal(signal) = self.machine.resume(self.tid, how)? {
                how = Resume::With(signal);
            }
        }
        Ok(())
    }

    pub fn thread(&mut self) -> &mut Thread {
        &mut self.machine.threads[self.tid]
    }

    pub fn wait(&mut self) -> &mut Wait {
        &mut self.thread().wait
    }

    /// The living thread that the caller means by an id, which is 0 for itself.
    fn find_thread(&mut self, id: i32) -> Option<Tid> {
        let threads = &mut self.machine.threads;
        let tid = if id == 0 { Some(self.tid) } else { threads.known_to(self.tid, id) };
        tid.filter(|tid| threads[*tid].state != State::Ended)
    }

    fn is_wrack(&self) -> bool {
        self.machine.threads[self.tid].is_wrack
    }

    fn process(&self) -> &Process {
        &self.machine.threads.processes[&self.machine.threads[self.tid].pid]
    }

    fn program(&self) -> &str {
        self.machine.record.program_of(&self.machine.threads[self.tid])
    }

    fn host(&mut self) -> &mut Host {
        &mut self.machine.hosts[self.machine.threads[self.tid].host]
    }

    fn net(&mut self) -> &mut Net {
        &mut self.machine.net
    }

    /// A copy of one of the thread's descriptors.
    fn file(&self, fd: Fd) -> Result<OwnedFd> {
        pidfd_getfd(&self.process().handle, fd.0, PidfdGetfdFlags::empty())
    }

    fn stat(&self, fd: Fd) -> Result<Stat> {
        fstat(self.file(fd)?)
    }

    /// Wakes the thread when one of these events occurs.
    fn watch(&mut self, file: OwnedFd, events: PollFlags) {
        self.machine.threads.watch(self.tid, file, events);
    }

    /// Shows bytes to the thread, as an argument of the next [`Self::execute`].
    fn lend(&self, bytes: &[u8]) -> Pointer {
        Pointer::new(self.tid, self.machine.clock.lend(bytes))
    }

    /// Lends a timeout of zero.
    fn zero_timeout(&self) -> Span {
        Span { at: self.lend(&[0; 16]), unit_ns: 1 }
    }

    fn noise(&mut self, length: usize) -> Vec<u8> {
        self.machine.hosts.noise(&self.machine.threads[self.tid], length)
    }

    /// What a clock of the thread reads now.
    fn read(&self, clock: Clock) -> u64 {
        let Machine { hosts, threads, now, .. } = &*self.machine;
        hosts[threads[self.tid].clock_host()].read(clock, *now)
    }

    /// The end of a timeout that begins now.
    fn after(&self, ns: u64) -> Time {
        let slack_ns = if ns == 0 || self.is_wrack() { 0 } else { SLACK_NS };
        Clock::Monotonic.at(self.read(Clock::Monotonic).saturating_add(ns).saturating_add(slack_ns))
    }

    /// The nanoseconds until the timeout of the call, which `until` determines at the first try.
    fn time_left(&mut self, until: impl FnOnce(&mut Self) -> Result<Option<Time>>) -> Result<u64> {
        let until = match self.wait().until {
            Some(known) => known,
            None => until(self)?,
        };
        self.wait().until = Some(until);
        Ok(until.map_or(NEVER, |Time { clock, ns }| ns.saturating_sub(self.read(clock))))
    }

    /// The time that is left of a timeout that is a duration.
    fn time_left_of(&mut self, span_ns: impl FnOnce() -> Result<Option<u64>>) -> Result<u64> {
        self.time_left(|caller| Ok(span_ns()?.map(|ns| caller.after(ns))))
    }

    /// Notes that the program does something for which there is no model.
    fn note_unmodelled(&mut self, what: &str) {
        self.machine.record.note_unmodelled(format!("{} {what}", self.program()));
    }
}

/// The rules of the `seccomp` filter of all programs.
pub fn filter() -> Vec<Rule> {
    [&placement::RULES[..], &table::rules()].concat()
}

pub fn name_of(number: u64) -> String {
    let known = Sysno::new(number as usize);
    known.map_or_else(|| format!("system call {number}"), |known| known.name().into())
}

pub(crate) fn with_arguments(mut registers: Registers, arguments: &[u64]) -> Registers {
    let Registers { rdi, rsi, rdx, r10, r8, r9, .. } = &mut registers;
    for (register, argument) in [rdi, rsi, rdx, r10, r8, r9].into_iter().zip(arguments) {
        *register = *argument;
    }
    registers
}

/// Whether one of these events, an error or a hang-up has occurred.
pub fn is_ready(file: &impl AsFd, events: PollFlags) -> bool {
    rustix::event::poll(&mut [PollFd::new(file, events)], Some(&Timespec::default()))
        .is_ok_and(|count| count > 0)
}
