//! Resumes a thread and waits for its next stop; follows threads as they are created, replace
//! their programs, and end.
//!
//! Programs read clocks without a stop. Their vDSO is patched to read a page that the supervisor
//! sets before it resumes a thread (`clock.s` in the crate `tracee`).

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::{fs, io};

use syscalls::Sysno;
use wrack_tracee::{
    ARCH_SET_CPUID, CODE_64, Clock as SharedClock, Reading, Registers, Resume, Status, Tid,
};

use super::calls::{Caller, note_program, with_arguments};
use super::devices::devices_of_host;
use super::host::Clock;
use super::machine::Machine;
use super::memory::Pointer;
use super::placement;
use super::races::{Reached, ThreadState};
use super::spin::Spin;
use super::thread::{State, Thread};
use super::watchdog::Watchdog;

pub(crate) const CLOCK_FILE: &str = "/dev/shm/wrack/shared/clock";
/// The virtual time that a program needs to read a clock.
pub(crate) const READ_NS: u64 = 100;
/// After so many reads without a system call, each takes longer. Computation takes no time, so a program that doubles its work
/// until it measures more than a microsecond would never end. .NET does that when it starts.
const SHORT_READS_MAX: i64 = 16;
const LONG_READ_NS: u64 = 1_100;
/// The number of reads of a clock after which a program must make a system call.
const READS_MAX: i64 = 1_000;
const READS_OF_WRACK_MAX: i64 = 100_000;
/// The path by which Wrack starts itself.
pub const WRACK: &str = "/proc/self/exe";
/// The instruction `syscall`.
const SYSCALL: [u8; 2] = [0x0f, 0x05];

impl Machine {
    pub(crate) fn adopt_director(&mut self) -> io::Result<()> {
        let pid = self.threads.director;
        self.threads.add_process(pid, pid)?;
        self.prepare_program(pid)
    }

    /// Lets a thread run with the clock of its host, and returns how it stopped. All that it has
    /// killed is gone by then.
    pub fn resume(&mut self, tid: Tid, how: Resume) -> io::Result<Status> {
        let Thread { is_wrack, pid, .. } = self.threads[tid];
        let host = self.threads[tid].clock_host();
        self.clock.set(Reading {
            monotonic_ns: self.hosts[host].read(Clock::Monotonic, self.now),
            offset_ns: self.hosts[host].offset_ns,
            step_ns: if is_wrack { 0 } else { READ_NS },
            short_steps_left: SHORT_READS_MAX,
            long_step_ns: if is_wrack { 0 } else { LONG_READ_NS },
            reads_left: if is_wrack { READS_OF_WRACK_MAX } else { READS_MAX },
        });
        let status = match how {
            Resume::With(signal) if !is_wrack => self.run_or_preempt(tid, signal)?,
            _ => self.run_to_stop(tid, how, &mut Watchdog::default())?,
        };
        let reading = Clock::Monotonic.at(self.clock.get().monotonic_ns);
        self.now = self.now.max(self.hosts[host].when(reading));
        if let Status::Ended(code) = status {
            self.bury(tid, code);
            // A child can have asked for a signal at the end of the thread that created it.
            if tid == pid || !self.threads[tid].has_called_exit() || self.has_children(pid) {
                self.bury_killed()?;
            }
        }
        Ok(status)
    }

    fn has_children(&self, pid: Tid) -> bool {
        self.threads.processes.values().any(|process| process.parent == pid)
    }

    /// The part of [`Self::resume`] that leaves clocks and ended threads alone.
    pub fn run_to_stop(
        &mut self,
        tid: Tid,
        how: Resume,
        watchdog: &mut Watchdog,
    ) -> io::Result<Status> {
        let again = if let Resume::With(_) = how { Resume::With(0) } else { how };
        let mut next = how;
        loop {
            match self.run_debugged(tid, std::mem::replace(&mut next, again), watchdog)? {
                Status::Call => {
                    self.threads[tid].latest_stop = tid.registers()?;
                    if !self.is_at_large_mapping(tid) {
                        return Ok(Status::Call);
                    }
                    match self.place_mapping(tid, watchdog)? {
                        Some(Status::EdgeOfCall) if !matches!(how, Resume::ToEdgeOfCall) => {}
                        Some(status) => return Ok(status),
                        None => {}
                    }
                }
                // An earlier interruption has arrived late.
                Status::Signal(libc::SIGSTOP) if !watchdog.has_interrupted => {}
                Status::Signal(libc::SIGTRAP)
                    if let Some(reached) = self.reach_site(tid, how)? =>
                {
                    if reached == Reached::Stalls {
                        // An interruption that is still pending arrives after the stall.
                        watchdog.has_interrupted = false;
                        return Ok(Status::Signal(libc::SIGSTOP));
                    }
                }
                Status::Signal(libc::SIGTRAP)
                    if !matches!(how, Resume::OneInstruction) && self.pass_breakpoint(tid)? => {}
                status => return Ok(status),
            }
        }
    }

    /// Resumes a thread, and returns its very next stop.
    pub fn run_once(
        &mut self,
        tid: Tid,
        how: Resume,
        watchdog: &mut Watchdog,
    ) -> io::Result<Status> {
        tid.resume(how)?;
        self.net.knows_closes = false;
        let mut waits_for_all = false;
        loop {
            let stop = if waits_for_all { wrack_tracee::wait()? } else { tid.wait_until_tick() };
            // The kernel reports the end of a process, or its new program, only after the ends of its other threads.
            waits_for_all |= stop.is_none();
            self.cost.after_wait(self.threads[tid].pid, stop.is_none());
            match stop {
                None => watchdog.tick(self, tid)?,
                Some((_, Status::Executed)) => {
                    self.take_over(tid, self.threads[tid].pid);
                    return Ok(Status::Executed);
                }
                Some((who, status)) if who == tid => return Ok(status),
                Some((who, status)) => self.note_out_of_turn(who, status),
            }
        }
    }

    fn note_out_of_turn(&mut self, tid: Tid, status: Status) {
        match status {
            Status::Ended(code) => self.bury(tid, code),
            _ => self.threads.early.push(tid),
        }
    }

    /// Waits for the ends of all threads that a signal is killing.
    pub(crate) fn bury_killed(&mut self) -> io::Result<()> {
        // A signal kills all threads of a process, and the kernel reports the first thread last.
        let is_dying = |thread: &&Thread| thread.tid == thread.pid && thread.tid.event().is_err();
        // The end of one process can kill others.
        while let Some(&Thread { tid, .. }) = { self.threads.alive().rfind(is_dying) } {
            let mut watchdog = Watchdog::default();
            while self.threads[tid].state != State::Ended {
                match wrack_tracee::wait()? {
                    Some((who, status)) => self.note_out_of_turn(who, status),
                    None => watchdog.tick(self, tid)?,
                }
            }
        }
        Ok(())
    }

    fn bury(&mut self, tid: Tid, code: i32) {
        if !self.threads.alive().any(|thread| thread.tid == tid) {
            return;
        }
        self.forget(tid);
        self.futexes.wake_after_end(tid, &mut self.threads);
        let Thread { pid, host, .. } = self.threads[tid];
        if tid != pid {
            // A first thread that has called `exit` waits for the others.
            if self.threads[pid].has_called_exit() {
                self.threads.wake(pid);
            }
            return;
        }
        self.strace_event(pid, || format!("+++ ended with code {code} +++"));
        self.races.forget(pid, host);
        self.timers.end_process(pid);
        if self.threads[pid].namespace == pid {
            self.notify_director();
        }
        let (director, threads) = (self.threads.director, &mut self.threads);
        threads.exit_code = threads.exit_code.or((pid == director).then_some(code));
        let parent = threads.processes.remove(&pid).map(|process| process.parent);
        // The parent gets a signal, and so can children and the process that adopts orphans.
        let is_near = |other: &Thread| other.host == host || Some(other.pid) == parent;
        threads.alert_all(|other| other.pid != director && is_near(other));
        threads.wake_all(|other| other.wait.is_for_child);
    }

    fn forget(&mut self, tid: Tid) {
        self.futexes.leave(tid);
        self.threads.remove(tid);
    }

    /// A thread that replaces the program of its process takes the id of the first one.
    fn take_over(&mut self, tid: Tid, pid: Tid) {
        if tid != pid {
            let Thread { usage, own_id, .. } = self.threads[pid];
            let thread = Thread { usage, own_id, ..self.threads[tid].child(pid, pid) };
            self.forget(tid);
            self.forget(pid);
            self.threads.add(thread);
        }
    }

    /// Adds the thread or process that a thread has created.
    pub(crate) fn adopt_child(&mut self, tid: Tid, waits: bool) -> io::Result<()> {
        let (child, registers) = (tid.event()?, tid.registers()?);
        while !self.threads.early.contains(&child) {
            if let Some((who, status)) = wrack_tracee::wait()? {
                self.note_out_of_turn(who, status);
            }
        }
        self.threads.early.retain(|other| *other != child);
        let [flags, _, cleared] = match Sysno::new(registers.orig_rax as usize) {
            Some(Sysno::clone3) => Pointer::new(tid, registers.rdi).words()?,
            Some(Sysno::clone) => [registers.rdi, 0, registers.r10],
            _ => [0; 3],
        };
        let has = |flag: i32| flags & flag as u64 != 0;
        let parent = self.threads[tid].pid;
        let pid = if has(libc::CLONE_THREAD) { parent } else { child };
        let cleared = if has(libc::CLONE_CHILD_CLEARTID) { cleared } else { 0 };
        let lender = waits.then_some(tid);
        self.threads.add(Thread { cleared, lender, ..self.threads[tid].child(child, pid) });
        let thread = &mut self.threads[child];
        thread.usage.started_ns = self.hosts[thread.host].read(Clock::Monotonic, self.now);
        // The kernel forgets the id of a process when its parent has waited for it.
        if pid == child && thread.own_id() == 1 {
            thread.namespace = pid;
        }
        self.strace_event(child, || "+++ created +++".into());
        if waits {
            self.threads[tid].state = State::Lending;
        }
        self.coverage.inherit(pid, parent);
        self.races.inherit(pid, parent);
        if pid == child { self.threads.add_process(pid, parent) } else { Ok(()) }
    }

    /// Follows a process that has replaced its program.
    pub(crate) fn adopt_program(&mut self, pid: Tid) -> io::Result<()> {
        self.threads.give_back_memory(pid);
        self.futexes.wake_after_end(pid, &mut self.threads);
        self.races.forget(pid, self.threads[pid].host);
        self.timers.end_program(pid);
        self.threads
            .processes
            .entry(pid)
            .and_modify(|process| (process.signal_files, process.space) = Default::default());
        match self.resume(pid, Resume::ToEdgeOfCall)? {
            Status::Ended(_) => Ok(()),
            _ => self.prepare_program(pid),
        }
    }

    /// Before the first instruction of a program: replaces its random bytes and its clock, and
    /// forbids `cpuid`.
    fn prepare_program(&mut self, pid: Tid) -> io::Result<()> {
        let registers = pid.registers()?;
        if registers.cs != CODE_64 {
            return Err(io::Error::other("a 32-bit program cannot run in virtual time"));
        }
        let start = Start::read(Pointer::new(pid, registers.rsp))?;
        let path = start.value(libc::AT_EXECFN).path()?;
        self.record.note_executed(&path)?;
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let thread = &mut self.threads[pid];
        let was_wrack = thread.is_wrack;
        thread.is_wrack &= path == Path::new(WRACK);
        // A health check has a later id, and finds the file systems of its host in use.
        if was_wrack && !thread.is_wrack && thread.own_id() != pid.0 && thread.own_id() == 2 {
            for device in devices_of_host(pid)? {
                self.file_status.forget(device);
                self.hosts.disks().for_each(|disk| disk.forget(device));
            }
        }
        (thread.program, thread.cleared) = (self.record.intern(name.into_owned()), 0);
        (thread.spin, thread.races) = (Spin::default(), ThreadState::default());
        thread.identity().into_iter().for_each(|identity| identity.begin_program());
        start.value(libc::AT_RANDOM).put(&self.hosts.noise(thread, 16))?;
        if !thread.is_wrack {
            let executable = fs::read_link(format!("/proc/{}/exe", pid.0)).ok();
            let named = start.arguments.iter().skip(1).filter_map(|argument| argument.path().ok());
            for path in executable.into_iter().chain(named) {
                note_program(&mut Caller { machine: self, tid: pid }, &path);
            }
            self.note_started(pid, &path);
        }
        self.strace_event(pid, || format!("+++ executes \"{}\" +++", path.display()));
        self.watch_functions(pid);
        let Some(&(entry, vdso)) = start.auxiliary.get(&libc::AT_SYSINFO_EHDR) else {
            return Ok(());
        };
        match self.map_clock(pid, registers, vdso)? {
            true => self.clock.install(pid, vdso.address)?,
            // Without a vDSO, the program reads clocks by system calls.
            false => entry.put_words(&[libc::AT_IGNORE])?,
        }
        pid.set_registers(&registers)
    }

    /// Returns whether the process could open the file of the clock.
    fn map_clock(&mut self, pid: Tid, registers: Registers, vdso: Pointer) -> io::Result<bool> {
        let place = vdso.bytes(2 * 4_096)?.windows(2).position(|bytes| bytes == SYSCALL);
        let place = place.ok_or_else(|| io::Error::other("the vDSO makes no system call"))?;
        let (rip, path) = (vdso.address + place as u64, registers.rsp - 256);
        Pointer::new(pid, path).put(format!("{CLOCK_FILE}\0").as_bytes())?;
        let mut call = |number: Sysno, arguments: &[u64]| {
            let registers = with_arguments(registers, arguments);
            pid.set_registers(&Registers { rip, rax: number as u64, ..registers })?;
            // It stops at the beginning, perhaps for the filter, and at the return.
            for _ in 0..2 {
                while self.resume(pid, Resume::ToEdgeOfCall)? == Status::Call {}
            }
            io::Result::Ok(pid.registers()?.rax)
        };
        // Not every processor can do this. Programs then see the instructions for random numbers.
        call(Sysno::arch_prctl, &[ARCH_SET_CPUID, 0])?;
        let file = call(Sysno::open, &[path, libc::O_RDWR as u64])?;
        let (wanted, length) = (SharedClock::ADDRESS, SharedClock::LENGTH as u64);
        let access = (libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC) as u64;
        let flags = (libc::MAP_SHARED | libc::MAP_FIXED_NOREPLACE) as u64;
        let address = call(Sysno::mmap, &[wanted, length, access, flags, file, 0])?;
        call(Sysno::close, &[file])?;
        if let Some(Range { start, end }) = placement::padding_of_vdso(pid) {
            let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE;
            call(
                Sysno::mmap,
                &[start, end - start, libc::PROT_NONE as u64, flags as u64, u64::MAX, 0],
            )?;
        }
        Ok(address == wanted)
    }
}

/// What the kernel puts on the stack of a new program. Source: the System V ABI for AMD64,
/// section 3.4.1.
struct Start {
    arguments: Vec<Pointer>,
    /// The entries of the auxiliary vector by their kinds: where each is, and its value.
    auxiliary: BTreeMap<u64, (Pointer, Pointer)>,
}

impl Start {
    fn read(stack: Pointer) -> io::Result<Self> {
        let mut next = stack;
        let mut list = || {
            let mut pointers = Vec::new();
            loop {
                next = next + 8;
                match next.word()? {
                    0 => return io::Result::Ok(pointers),
                    address => pointers.push(stack.to(address)),
                }
            }
        };
        let (arguments, _environment) = (list()?, list()?);
        let entry = |at: Pointer| {
            let [kind, value] = at.words().ok()?;
            (kind != libc::AT_NULL).then_some((kind, (at, at.to(value))))
        };
        let auxiliary = (8..).step_by(16).map_while(|offset| entry(next + offset)).collect();
        Ok(Self { arguments, auxiliary })
    }

    /// The null pointer if there is no entry of this kind.
    fn value(&self, kind: u64) -> Pointer {
        self.auxiliary.get(&kind).map(|(_, value)| *value).unwrap_or_default()
    }
}
