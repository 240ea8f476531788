//! Resumes a thread and waits for its next stop; follows threads as they are created, replace their programs, and end.

use std::fs;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use rustix::process::{Pid, PidfdFlags, pidfd_open};
use syscalls::Sysno;
use wrack_tracee::{ARCH_SET_CPUID, Clock as SharedClock, Reading, Registers, Resume, Status, Tid};

use crate::calls::with_arguments;
use crate::host::Clock;
use crate::machine::{Machine, OUTSIDE};
use crate::memory::Memory;
use crate::thread::{Process, State, Thread};

pub const CLOCK_FILE: &str = "/dev/shm/wrack/shared/clock";
/// The virtual time that a program needs to read a clock.
pub const READ_NS: u64 = 100;
/// The number of reads of a clock after which a program must make a system call, and that for Wrack itself.
const READS: [i64; 2] = [1_000, 100_000];
/// A run is given up if a thread computes for this many seconds without a system call.
const SPINS_AFTER: u64 = 10;
/// The same if it waits in the kernel, where the supervisor does not expect it.
const STUCK_AFTER: u64 = 20;
/// The path by which Wrack starts itself.
const WRACK: &str = "/proc/self/exe";
/// The code segment of a 64-bit program.
const CODE_64: u64 = 0x33;
/// The instruction `syscall`.
const SYSCALL: [u8; 2] = [0x0f, 0x05];

impl Machine {
    pub fn adopt_director(&mut self) -> io::Result<()> {
        let pid = self.director;
        self.threads.add(pid, Thread::first(pid, OUTSIDE, pid.registers()?));
        self.add_process(pid, pid)?;
        self.prepare_program(pid)
    }

    fn add_process(&mut self, pid: Tid, parent: Tid) -> io::Result<()> {
        let handle =
            pidfd_open(Pid::from_raw(pid.0).expect("it is positive"), PidfdFlags::empty())?;
        let signal_files = self.processes.get(&parent).map(|parent| parent.signal_files.clone());
        self.processes.insert(
            pid,
            Process { handle, parent, signal_files: signal_files.unwrap_or_default() },
        );
        Ok(())
    }

    /// Lets a thread run with the clock of its host, and returns how it stopped. All that it has killed is gone by then.
    pub fn resume(&mut self, tid: Tid, how: Resume) -> io::Result<Status> {
        let Thread { is_wrack, pid, .. } = self.threads[tid];
        let host = self.clock_host(tid);
        self.clock.set(Reading {
            monotonic_ns: self.hosts[host].read(Clock::Monotonic, self.now),
            offset_ns: self.hosts[host].offset_ns,
            step_ns: if is_wrack { 0 } else { READ_NS },
            reads_left: READS[usize::from(is_wrack)],
        });
        tid.resume(how)?;
        let mut watch = Watch::default();
        let status = loop {
            match wrack_tracee::wait()? {
                None => watch.tick(tid, self.program_of(tid))?,
                Some((_, Status::Executed)) => {
                    self.take_over(tid, pid);
                    break Status::Executed;
                }
                Some((who, status)) if who == tid => break status,
                Some((who, status)) => self.aside(who, status),
            }
        };
        self.now =
            self.now.max(self.hosts[host].when((Clock::Monotonic, self.clock.get().monotonic_ns)));
        if let Status::Ended(code) = status {
            self.bury(tid, code);
            if tid == pid || self.threads[tid].registers.orig_rax != Sysno::exit as u64 {
                self.bury_killed()?;
            }
        }
        Ok(status)
    }

    /// The host whose clocks a thread reads. Wrack itself has the true time.
    pub fn clock_host(&self, tid: Tid) -> usize {
        if self.threads[tid].is_wrack { OUTSIDE } else { self.threads[tid].host }
    }

    /// Handles what happened to a thread whose turn it is not.
    fn aside(&mut self, tid: Tid, status: Status) {
        match status {
            Status::Ended(code) => self.bury(tid, code),
            _ => self.early.push(tid),
        }
    }

    /// Waits for the ends of all threads that a signal is killing.
    pub fn bury_killed(&mut self) -> io::Result<()> {
        // The end of one process can kill others.
        while let Some(dying) = self.threads.alive.iter().copied().rfind(|tid| tid.event().is_err())
        {
            let mut watch = Watch::default();
            while self.threads[dying].state != State::Ended {
                match wrack_tracee::wait()? {
                    Some((tid, status)) => self.aside(tid, status),
                    None => watch.tick(dying, self.program_of(dying))?,
                }
            }
        }
        Ok(())
    }

    fn bury(&mut self, tid: Tid, code: i32) {
        if !self.threads.alive.contains(&tid) {
            return;
        }
        self.forget(tid);
        let Thread { pid, host, .. } = self.threads[tid];
        self.wake_joiners(tid);
        if tid != pid {
            // A first thread that has called `exit` waits for the others.
            let leader = &self.threads[pid];
            if leader.registers.orig_rax == Sysno::exit as u64 {
                self.wake(pid);
            }
            return;
        }
        self.ended = self.ended.or((pid == self.director).then_some(code));
        self.timers.retain(|timer| timer.pid != pid);
        let (parent, director) =
            (self.processes.remove(&pid).map(|process| process.parent), self.director);
        // The parent gets a signal, and so can children and the process that adopts orphans.
        let is_near = |other: &Thread| {
            other.pid != director && (other.host == host || Some(other.pid) == parent)
        };
        self.threads.such(is_near).into_iter().for_each(|other| self.alert(other));
        self.threads
            .such(|other| other.wait.is_for_child)
            .into_iter()
            .for_each(|other| self.wake(other));
    }

    fn forget(&mut self, tid: Tid) {
        self.unwatch(tid);
        self.threads[tid].state = State::Ended;
        self.threads.alive.retain(|other| *other != tid);
        self.give_back_memory(tid);
    }

    fn give_back_memory(&mut self, tid: Tid) {
        if let Some(lender) = self.threads[tid]
            .lender
            .take()
            .filter(|lender| self.threads[*lender].state == State::Lending)
        {
            self.threads[lender].state = State::Ready;
        }
    }

    /// A thread that replaces the program of its process takes the id of the first one.
    fn take_over(&mut self, tid: Tid, pid: Tid) {
        if tid != pid {
            let thread = self.threads[tid].child(pid);
            self.forget(tid);
            self.forget(pid);
            self.threads.add(pid, thread);
        }
    }

    pub fn cloned(&mut self, tid: Tid, waits: bool) -> io::Result<()> {
        let (child, registers) = (tid.event()?, tid.registers()?);
        while !self.early.contains(&child) {
            if let Some((who, status)) = wrack_tracee::wait()? {
                self.aside(who, status);
            }
        }
        self.early.retain(|other| *other != child);
        let [flags, _, cleared] = match Sysno::new(registers.orig_rax as usize) {
            Some(Sysno::clone3) => tid.words(registers.rdi)?,
            Some(Sysno::clone) => [registers.rdi, 0, registers.r10],
            _ => [0; 3],
        };
        let has = |flag: i32| flags & flag as u64 != 0;
        let parent = &self.threads[tid];
        let pid = if has(libc::CLONE_THREAD) { parent.pid } else { child };
        let cleared = if has(libc::CLONE_CHILD_CLEARTID) { cleared } else { 0 };
        let (thread, parent) =
            (Thread { cleared, lender: waits.then_some(tid), ..parent.child(pid) }, parent.pid);
        self.threads.add(child, thread);
        if waits {
            self.threads[tid].state = State::Lending;
        }
        if pid == child { self.add_process(pid, parent) } else { Ok(()) }
    }

    pub fn executed(&mut self, pid: Tid) -> io::Result<()> {
        self.give_back_memory(pid);
        self.timers.retain(|timer| timer.pid != pid || timer.survives_exec());
        self.processes.entry(pid).and_modify(|process| process.signal_files.clear());
        match self.resume(pid, Resume::ToEdgeOfCall)? {
            Status::Ended(_) => Ok(()),
            _ => self.prepare_program(pid),
        }
    }

    /// Before the first instruction of a program: replaces its random bytes and its clock, and forbids `cpuid`.
    fn prepare_program(&mut self, pid: Tid) -> io::Result<()> {
        let registers = pid.registers()?;
        if registers.cs != CODE_64 {
            return Err(io::Error::other("a 32-bit program cannot run in virtual time"));
        }
        let Start { arguments, auxiliary } = Start::read(pid, registers.rsp)?;
        let entry = |kind: u64| {
            auxiliary
                .iter()
                .find(|(_, [other, _])| *other == kind)
                .map(|(at, [_, value])| (*at, *value))
        };
        let path = pid.path(entry(libc::AT_EXECFN).map_or(0, |(_, address)| address))?;
        let program =
            self.name(path.file_name().unwrap_or_default().to_string_lossy().into_owned());
        let thread = &mut self.threads[pid];
        thread.is_wrack &= path == Path::new(WRACK);
        (thread.program, thread.cleared) = (program, 0);
        if !thread.is_wrack {
            let executable = fs::read_link(format!("/proc/{}/exe", pid.0)).ok();
            let named = arguments.iter().skip(1).filter_map(|address| pid.path(*address).ok());
            executable
                .into_iter()
                .chain(named)
                .for_each(|path| self.note_input(pid, libc::AT_FDCWD, &path, true));
        }
        self.fill_with_noise(pid, entry(libc::AT_RANDOM).map_or(0, |(_, address)| address), 16)?;
        let Some((entry, vdso)) = entry(libc::AT_SYSINFO_EHDR) else { return Ok(()) };
        match self.map_clock(pid, registers, vdso)? {
            true => self.clock.install(pid, vdso)?,
            // Without a vDSO, the program reads clocks by system calls.
            false => pid.put_words(entry, &[libc::AT_IGNORE])?,
        }
        pid.set_registers(&registers)
    }

    /// Returns whether the process could open the file of the clock.
    fn map_clock(&mut self, pid: Tid, registers: Registers, vdso: u64) -> io::Result<bool> {
        let code = pid.bytes(vdso, 2 * 4_096)?;
        let place = code.windows(2).position(|bytes| bytes == SYSCALL);
        let rip =
            vdso + place.ok_or_else(|| io::Error::other("the vDSO makes no system call"))? as u64;
        let path = registers.rsp - 256;
        pid.put(path, &[Path::new(CLOCK_FILE).as_os_str().as_bytes(), b"\0"].concat())?;
        let mut call = |number: Sysno, arguments: &[u64]| {
            pid.set_registers(&Registers {
                rip,
                rax: number as u64,
                ..with_arguments(registers, arguments)
            })?;
            // It stops at the beginning, perhaps for the filter, and at the return.
            for _ in 0..2 {
                while self.resume(pid, Resume::ToEdgeOfCall)? == Status::Call {}
            }
            io::Result::Ok(pid.registers()?.rax)
        };
        // Not every processor can do this. Programs then see the instructions for random numbers.
        call(Sysno::arch_prctl, &[ARCH_SET_CPUID, 0])?;
        let file = call(Sysno::open, &[path, libc::O_RDWR as u64])?;
        let access = (libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC) as u64;
        let flags = (libc::MAP_SHARED | libc::MAP_FIXED_NOREPLACE) as u64;
        let address = call(
            Sysno::mmap,
            &[SharedClock::ADDRESS, SharedClock::LENGTH as u64, access, flags, file, 0],
        )?;
        call(Sysno::close, &[file])?;
        Ok(address == SharedClock::ADDRESS)
    }
}

/// What the kernel puts on the stack of a new program. Source: the System V ABI for AMD64, section 3.4.1.
struct Start {
    /// The addresses of its arguments.
    arguments: Vec<u64>,
    /// The entries of the auxiliary vector, with their addresses.
    auxiliary: Vec<(u64, [u64; 2])>,
}

impl Start {
    fn read(pid: Tid, stack: u64) -> io::Result<Self> {
        let mut address = stack + 8;
        let mut list = || {
            let mut words = Vec::new();
            loop {
                let [word] = pid.words(address)?;
                address += 8;
                if word == 0 {
                    return io::Result::Ok(words);
                }
                words.push(word);
            }
        };
        let (arguments, _environment) = (list()?, list()?);
        let entries = (address..).step_by(16).map_while(|at| Some((at, pid.words(at).ok()?)));
        Ok(Self {
            arguments,
            auxiliary: entries.take_while(|(_, [kind, _])| *kind != libc::AT_NULL).collect(),
        })
    }
}

/// Notices a thread that does not stop. A busy machine alone does not alarm it.
#[derive(Default)]
struct Watch {
    /// The thread's processor time at the first tick, in hundredths of a second.
    first: Option<u64>,
    ticks_asleep: u64,
}

impl Watch {
    /// Errors: the run must be given up.
    fn tick(&mut self, tid: Tid, program: &str) -> io::Result<()> {
        let read = |name: &str| {
            fs::read_to_string(format!("/proc/{0}/task/{0}/{name}", tid.0)).unwrap_or_default()
        };
        let status = read("stat");
        let fields: Vec<&str> =
            status.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
        let time: u64 =
            fields.iter().skip(11).take(2).filter_map(|field| field.parse::<u64>().ok()).sum();
        self.ticks_asleep += u64::from(!matches!(fields.first(), Some(&("R" | "D"))));
        if time.saturating_sub(*self.first.get_or_insert(time)) >= 100 * SPINS_AFTER {
            return Err(io::Error::other(format!(
                "{program} spins: it has computed for {SPINS_AFTER} s without a system call, and only there can another thread take over"
            )));
        }
        if self.ticks_asleep >= STUCK_AFTER {
            let number = read("syscall").split(' ').next().and_then(|number| number.parse().ok());
            let call = number.map_or("an unknown call".into(), crate::calls::name_of);
            return Err(io::Error::other(format!(
                "{program} waits in {call}, which has no model for that"
            )));
        }
        Ok(())
    }
}
