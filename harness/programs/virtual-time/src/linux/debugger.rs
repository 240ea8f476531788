//! Serves gdb's remote protocol for one program of one member.
//!
//! The debugger lies below all other parts of the supervisor. Its breakpoints are in memory only while a thread of that
//! program runs, and its stops end within [`Machine::run_debugged`]. So neither clocks nor the scheduler nor the owners of
//! other breakpoints notice it, and the run stays the same.
//!
//! gdb sees all processes of the member with that program as threads of one, also those after a restart: programs have no
//! random addresses.

mod breakpoints;
mod files;
mod registers;
mod session;
mod target;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::{fs, io};

use gdbstub::common::Signal;
use gdbstub::stub::MultiThreadStopReason;
use wrack_history::duration::seconds;
use wrack_tracee::{Registers, Resume, Status, Tid};

use super::console;
use super::coverage::block_trap_again;
use super::host::host_of;
use super::machine::Machine;
use super::thread::Thread;
use super::watchdog::Watchdog;
use crate::{Debugged, Notice};
use session::Session;
use target::{Target, id_of};

/// The flag with which the processor does not stop a second time for a debug register.
const RESUME_FLAG: u64 = 1 << 16;

type Reason = MultiThreadStopReason<u64>;

pub struct Debugger {
    host: usize,
    executable: PathBuf,
    session: Session,
    target: Target,
}

fn executable(tid: Tid) -> PathBuf {
    fs::read_link(format!("/proc/{}/exe", tid.0)).unwrap_or_default()
}

fn with_signal(tid: Tid, signal: Signal) -> Reason {
    Reason::SignalWithThread { tid: id_of(tid), signal }
}

impl Machine {
    /// Between two turns: attaches when the time has come, and stops for Ctrl-C in gdb.
    ///
    /// Errors: the member is down at that time.
    pub(crate) fn attend_debugger(&mut self) -> io::Result<()> {
        if let Some(wanted) =
            self.setup.debugged.as_ref().filter(|it| self.has_begun() && it.at_ns <= self.run_ns())
        {
            return self.attach(&wanted.clone());
        }
        self.with_debugger(|debugger, machine| {
            if debugger.session.is_interrupted(&mut debugger.target) {
                let threads = machine.threads.matching(|thread| debugger.follows(thread));
                if let Some(tid) =
                    threads.into_iter().max_by_key(|tid| debugger.target.resumes(*tid))
                {
                    debugger.stop(machine, with_signal(tid, Signal::SIGINT));
                }
            }
        });
        Ok(())
    }

    fn attach(&mut self, wanted: &Debugged) -> io::Result<()> {
        let host = host_of(wanted.member);
        let name = |thread: &Thread| self.record.program_of(thread).to_owned();
        let all = || self.threads.alive().filter(|it| it.host == host && !it.is_wrack);
        let is_named = |it: &&Thread| {
            wanted
                .program
                .as_ref()
                .is_none_or(|one| *one == name(it) || executable(it.tid).ends_with(one))
        };
        let Some(chosen) = all().filter(is_named).max_by_key(|it| it.usage.process_ns) else {
            let (member, at) = (&self.setup.members[wanted.member.index()], seconds(wanted.at_ns));
            let why = format!(
                "{member} is down at {at}: choose another time, or wait for a program with {member}:PROGRAM"
            );
            return if wanted.program.is_some() { Ok(()) } else { Err(io::Error::other(why)) };
        };
        let file = executable(chosen.tid);
        let others = BTreeSet::from_iter(all().filter(|it| executable(it.tid) != file).map(name));
        let notice = Notice::Attached {
            program: name(chosen),
            others: Vec::from_iter(others),
            at_ns: self.run_ns(),
        };
        let mut target = Target::default();
        let session = Session::new(console::tell(&notice)?, &mut target)?;
        self.debugger = Some(Box::new(Debugger { host, executable: file, session, target }));
        self.setup.debugged = None;
        self.with_debugger(|debugger, machine| {
            debugger.describe(machine);
            debugger.session.serve(&mut debugger.target);
        });
        Ok(())
    }

    /// Does what [`Self::run_once`] does, and meanwhile stops wherever gdb wants that.
    pub fn run_debugged(
        &mut self,
        tid: Tid,
        how: Resume,
        watchdog: &mut Watchdog,
    ) -> io::Result<Status> {
        let status = self.with_debugger(|debugger, machine| {
            let runs_code =
                !matches!(how, Resume::ToEdgeOfCall) && debugger.follows(&machine.threads[tid]);
            runs_code.then(|| debugger.run(machine, (tid, how), watchdog))
        });
        status.flatten().unwrap_or_else(|| self.run_once(tid, how, watchdog))
    }

    /// A thread is about to receive a signal. gdb stops for those of a crash.
    pub(crate) fn show_signal(&mut self, tid: Tid, signal: i32) {
        let signal = match signal {
            libc::SIGABRT => Signal::SIGABRT,
            libc::SIGBUS => Signal::SIGBUS,
            libc::SIGFPE => Signal::SIGFPE,
            libc::SIGILL => Signal::SIGILL,
            libc::SIGSEGV => Signal::SIGSEGV,
            _ => return,
        };
        self.with_debugger(|debugger, machine| {
            if debugger.follows(&machine.threads[tid]) && debugger.target.resumes(tid) {
                debugger.stop(machine, with_signal(tid, signal));
            }
        });
    }

    /// The run is over.
    pub(crate) fn end_debugger(&mut self) {
        self.with_debugger(|debugger, machine| debugger.stop(machine, Reason::Exited(0)));
    }

    fn with_debugger<T>(&mut self, act: impl FnOnce(&mut Debugger, &mut Self) -> T) -> Option<T> {
        let mut debugger = self.debugger.take()?;
        let result = act(&mut debugger, self);
        self.debugger = debugger.session.is_open().then_some(debugger);
        Some(result)
    }
}

impl Debugger {
    fn follows(&self, thread: &Thread) -> bool {
        thread.host == self.host && !thread.is_wrack && executable(thread.tid) == self.executable
    }

    /// Returns the first stop of a thread that is not only for gdb.
    fn run(
        &mut self,
        machine: &mut Machine,
        (tid, how): (Tid, Resume),
        watchdog: &mut Watchdog,
    ) -> io::Result<Status> {
        self.end_locked_step(machine, tid);
        let is_single = matches!(how, Resume::OneInstruction);
        let (mut pending, mut passed) =
            (if let Resume::With(signal) = how { signal } else { 0 }, None);
        loop {
            let signal = std::mem::take(&mut pending);
            let steps = is_single || passed.is_some() || self.target.steps(tid);
            let how = if steps { Resume::OneInstructionWith(signal) } else { Resume::With(signal) };
            let planted = self.target.breakpoints.plant(tid, passed.take())?;
            let status = machine.run_once(tid, how, watchdog)?;
            let planted = planted.remove(tid, status)?;
            if status != Status::Signal(libc::SIGTRAP) {
                return Ok(status);
            }
            let (code, registers) = (tid.signal_code()?, tid.registers()?);
            let rip = registers.rip.wrapping_sub(1);
            match code {
                libc::SI_KERNEL if planted.contains(&rip) => {
                    tid.set_registers(&Registers {
                        rip,
                        eflags: registers.eflags | RESUME_FLAG,
                        ..registers
                    })?;
                    match self.target.resumes(tid) {
                        true => self.stop(machine, Reason::SwBreak(id_of(tid))),
                        false => passed = Some(rip),
                    }
                }
                // After an instruction, after a system call, and at the beginning of a handler.
                libc::TRAP_TRACE | libc::TRAP_BRKPT | libc::SIGTRAP if steps => {
                    if self.target.steps(tid) {
                        self.stop(machine, with_signal(tid, Signal::SIGTRAP));
                    }
                    if is_single || code == libc::TRAP_TRACE && tid.watch_hits()?.contains(&true) {
                        return Ok(status);
                    }
                }
                _ => return Ok(status),
            }
            // Whoever makes single steps takes care of that.
            if !is_single {
                block_trap_again(tid)?;
            }
        }
    }

    /// gdb expects no stop of other threads while it steps one past a breakpoint. If that one waits in a system call, its
    /// step ends there, before the next thread runs.
    fn end_locked_step(&mut self, machine: &mut Machine, next: Tid) {
        let Some((tid, from)) = self.target.step.filter(|_| !self.target.resumes(next)) else {
            return;
        };
        match tid.registers() {
            Ok(registers) if registers.rip == from => {}
            Ok(_) => self.stop(machine, with_signal(tid, Signal::SIGTRAP)),
            Err(_) => self.target.is_locked = false,
        }
    }

    /// Tells gdb of a stop, and serves it until it continues.
    fn stop(&mut self, machine: &mut Machine, reason: Reason) {
        self.describe(machine);
        self.session.report(&mut self.target, reason);
    }

    fn describe(&mut self, machine: &mut Machine) {
        let threads = machine.threads.matching(|thread| self.follows(thread)).into_iter();
        let described = threads.map(|tid| {
            let name = fs::read_to_string(format!("/proc/{}/comm", tid.0)).unwrap_or_default();
            let Thread { pid, stall_end_ns, .. } = machine.threads[tid];
            let stalled = if stall_end_ns > machine.now { ", stalled" } else { "" };
            (tid, format!("{}, process {}{stalled}", name.trim(), machine.threads[pid].own_id()))
        });
        self.target.threads = described.collect();
        self.target.run_ns = machine.run_ns();
    }
}
