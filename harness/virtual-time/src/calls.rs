//! System calls: which of them stop a thread, and what happens then. Each family has a file below this one.
//!
//! A handler is called again each time that its thread is woken, until the call is done. It never lets a thread wait in the
//! kernel.

mod children;
mod files;
mod futex;
mod harmless;
mod machine;
mod names;
mod poll;
mod signals;
mod sockets;
mod stat;
mod time;
mod timers;
mod transfer;

use std::io;
use std::os::fd::{AsFd, OwnedFd};

use rustix::event::{PollFd, PollFlags, Timespec, epoll};
use rustix::io::{Errno, Result};
use rustix::process::{PidfdGetfdFlags, pidfd_getfd};
use syscalls::Sysno;
use wrack_history::duration::{MICROSECOND, MILLISECOND};
use wrack_tracee::{ASK, Registers, Resume, Status, Tid};

pub use futex::Futex;
pub use harmless::rules;
pub use stat::FileTimes;
pub use timers::Timer;

use crate::host::{Clock, Time};
use crate::machine::Machine;
use crate::thread::{NEVER, State};

/// Timeouts of programs last this much longer, as in the kernel.
const SLACK_NS: u64 = 50 * MICROSECOND;
/// The interval at which a call is tried again if nothing reports its readiness.
const RETRY_NS: u64 = MILLISECOND;

/// The system call of a thread.
#[derive(Clone, Copy)]
pub struct Call {
    pub tid: Tid,
    pub number: Sysno,
    pub arguments: [u64; 6],
}

impl Call {
    /// An argument of the type `int`.
    pub fn int(&self, place: usize) -> i32 {
        self.arguments[place] as i32
    }

    /// The same call with another argument.
    pub fn with(mut self, place: usize, argument: u64) -> Self {
        self.arguments[place] = argument;
        self
    }
}

/// What becomes of a call.
pub enum Step {
    /// The kernel executes it. It will not wait.
    Kernel,
    /// It returns this; a negative number is an error.
    Return(i64),
    /// It waits for its timeout, its descriptors, or another thread.
    Wait,
    /// The same, and it is tried again soon.
    Retry,
}

/// An error is returned to the program.
pub type Outcome = Result<Step>;

pub const DONE: Outcome = Ok(Step::Return(0));

pub fn name_of(number: u64) -> String {
    Sysno::new(number as usize)
        .map_or_else(|| format!("system call {number}"), |known| known.name().into())
}

pub fn with_arguments(mut registers: Registers, arguments: &[u64]) -> Registers {
    let Registers { rdi, rsi, rdx, r10, r8, r9, .. } = &mut registers;
    [rdi, rsi, rdx, r10, r8, r9]
        .into_iter()
        .zip(arguments)
        .for_each(|(register, argument)| *register = *argument);
    registers
}

impl Machine {
    /// Tries the system call before which a thread has stopped.
    pub fn try_call(&mut self, tid: Tid) -> io::Result<()> {
        let registers = self.threads[tid].registers;
        let Registers { orig_rax, rdi, rsi, rdx, r10, r8, r9, .. } = registers;
        let arguments = [rdi, rsi, rdx, r10, r8, r9];
        let outcome = match Sysno::new(orig_rax as usize) {
            Some(number) => self.handle(Call { tid, number, arguments }),
            None if orig_rax == ASK => self.request(tid, arguments),
            // A kernel without it answers in the same way.
            None => Err(Errno::NOSYS),
        };
        if self.threads[tid].state == State::Ended {
            return Ok(());
        }
        let step = outcome.unwrap_or_else(|error| Step::Return(-i64::from(error.raw_os_error())));
        if let Step::Return(result) = step {
            // The number -1 makes the kernel skip the call.
            let number = if std::mem::take(&mut self.threads[tid].has_returned) {
                orig_rax
            } else {
                u64::MAX
            };
            tid.set_registers(&Registers {
                orig_rax: number,
                rax: result.cast_unsigned(),
                ..registers
            })?;
        } else {
            self.go_back(tid)?;
        }
        let timeout = self.threads[tid].wait.until.flatten();
        let due_ns = timeout.map_or(NEVER, |until| self.hosts[self.clock_host(tid)].when(until));
        self.threads[tid].state = match step {
            _ if self.threads[tid].state == State::Ended => State::Ended,
            Step::Wait => State::Waiting(due_ns),
            Step::Retry => State::Waiting(due_ns.min(self.now + RETRY_NS)),
            Step::Kernel | Step::Return(_) => State::Ready,
        };
        Ok(())
    }

    fn handle(&mut self, call: Call) -> Outcome {
        use Sysno as S;
        match call.number {
            S::futex => self.futex(call),
            S::read | S::readv | S::recvfrom | S::recvmsg | S::recvmmsg => self.receive(call),
            S::write
            | S::writev
            | S::pwrite64
            | S::pwritev
            | S::sendto
            | S::sendmsg
            | S::sendmmsg => self.send(call),
            S::sendfile | S::splice => self.copy(call),
            S::epoll_wait | S::epoll_pwait => self.epoll_wait(call),
            S::poll | S::ppoll => self.poll(call),
            S::select | S::pselect6 => self.select(call),
            S::clock_gettime | S::gettimeofday | S::time => self.read_clock(call),
            S::nanosleep | S::clock_nanosleep => self.sleep(call),
            S::sched_yield => self.give_way(call),
            S::alarm | S::setitimer | S::getitimer => self.interval_timer(call),
            S::timer_create | S::timerfd_create => self.create_timer(call),
            S::timer_settime | S::timer_gettime | S::timerfd_settime | S::timerfd_gettime => {
                self.set_timer(call)
            }
            S::timer_delete => self.delete_timer(call),
            S::timer_getoverrun => DONE,
            S::socket => self.socket(call),
            S::accept | S::accept4 => self.accept(call),
            S::bind
            | S::listen
            | S::connect
            | S::getsockname
            | S::getpeername
            | S::getsockopt
            | S::setsockopt => self.use_socket(call),
            S::open | S::openat | S::creat => self.open(call),
            S::truncate | S::utime | S::utimes | S::utimensat | S::fchmod => self.touch(call),
            S::mkdir
            | S::mkdirat
            | S::rmdir
            | S::unlink
            | S::unlinkat
            | S::rename
            | S::renameat
            | S::renameat2 => self.rename(call),
            S::stat | S::lstat | S::fstat | S::newfstatat | S::statx => self.stat(call),
            S::fsync | S::fdatasync | S::sync | S::syncfs => self.sync(call),
            S::ftruncate | S::fallocate => self.resize(call),
            S::mmap => self.map_shared(call),
            S::flock | S::fcntl | S::semop | S::semtimedop => self.lock(call),
            S::kill
            | S::tkill
            | S::tgkill
            | S::rt_sigqueueinfo
            | S::rt_tgsigqueueinfo
            | S::pidfd_send_signal => self.kill(call),
            S::pause | S::rt_sigsuspend | S::rt_sigtimedwait => self.await_signal(call),
            S::signalfd | S::signalfd4 => self.signalfd(call),
            S::wait4 | S::waitid => self.await_child(call),
            S::exit | S::set_tid_address => self.exit(call),
            _ => self.describe_machine(call),
        }
    }

    /// Executes a call in the place of the thread's own, which is then to be answered or to wait.
    fn execute(&mut self, call: Call) -> Result<i64> {
        let tid = call.tid;
        let mut execute = || {
            self.go_back(tid)?;
            let registers = with_arguments(self.threads[tid].registers, &call.arguments);
            tid.set_registers(&Registers { orig_rax: call.number as u64, ..registers })?;
            self.resume(tid, Resume::ToEdgeOfCall)?;
            self.threads[tid].has_returned = true;
            tid.registers()
        };
        execute().map(|registers| registers.rax.cast_signed()).map_err(|_| Errno::SRCH)
    }

    /// After [`Self::execute`]: takes the thread back to the beginning of its own call. No signal with a handler may be pending.
    fn go_back(&mut self, tid: Tid) -> io::Result<()> {
        if std::mem::take(&mut self.threads[tid].has_returned) {
            let registers = self.threads[tid].registers;
            tid.set_registers(&Registers {
                rip: registers.rip - 2,
                rax: registers.orig_rax,
                orig_rax: u64::MAX,
                ..registers
            })?;
            let mut signal = 0;
            while let Status::Signal(number) = self.resume(tid, Resume::With(signal))? {
                signal = number;
            }
        }
        Ok(())
    }

    /// A copy of one of the thread's descriptors.
    fn file(&self, tid: Tid, descriptor: i32) -> Result<OwnedFd> {
        pidfd_getfd(
            &self.processes[&self.threads[tid].pid].handle,
            descriptor,
            PidfdGetfdFlags::empty(),
        )
    }

    /// Wakes the thread when one of these events occurs.
    fn watch(&mut self, tid: Tid, file: OwnedFd, events: PollFlags) {
        let events = epoll::EventFlags::from_bits_retain(events.bits().into());
        if epoll::add(&self.readiness, &file, epoll::EventData::new_u64(tid.0 as u64), events)
            .is_ok()
        {
            self.threads[tid].wait.watched.push(file);
        }
    }

    /// What a clock of the thread reads now.
    pub fn clock_of(&self, tid: Tid, clock: Clock) -> u64 {
        self.hosts[self.clock_host(tid)].read(clock, self.now)
    }

    /// The end of a timeout that begins now.
    fn after(&self, tid: Tid, ns: u64) -> Time {
        let slack_ns = if ns == 0 || self.threads[tid].is_wrack { 0 } else { SLACK_NS };
        (
            Clock::Monotonic,
            self.clock_of(tid, Clock::Monotonic).saturating_add(ns).saturating_add(slack_ns),
        )
    }

    /// The nanoseconds until the timeout of a call, which `until` determines at the first try.
    fn time_left(
        &mut self,
        tid: Tid,
        until: impl FnOnce(&mut Self) -> Result<Option<Time>>,
    ) -> Result<u64> {
        let until = match self.threads[tid].wait.until {
            Some(known) => known,
            None => until(self)?,
        };
        self.threads[tid].wait.until = Some(until);
        Ok(until.map_or(NEVER, |(clock, ns)| ns.saturating_sub(self.clock_of(tid, clock))))
    }

    /// The same for a timeout that is a duration.
    fn time_left_of(
        &mut self,
        tid: Tid,
        span_ns: impl FnOnce() -> Result<Option<u64>>,
    ) -> Result<u64> {
        self.time_left(tid, |this| Ok(span_ns()?.map(|ns| this.after(tid, ns))))
    }
}

/// Whether one of these events, an error or a hang-up has occurred.
fn is_ready(file: &impl AsFd, events: PollFlags) -> bool {
    rustix::event::poll(&mut [PollFd::new(file, events)], Some(&Timespec::default()))
        .is_ok_and(|count| count > 0)
}
