//! Executes system calls in a stopped thread.

use std::io;

use syscalls::Sysno;
use wrack_tracee::{ARCH_SET_CPUID, ASK, Clock, Registers, Resume, SKIPPED, Status, Tid};

use super::refuse;
use super::thread::Ids;
use crate::linux::calls::with_arguments;
use crate::linux::memory::{Pointer, bytes_of, word};

/// `syscall; mov rdi, rax; mov eax, ASK; syscall`. The second call stops, and shows the result of the
/// first one. A breakpoint would change how the program handles `SIGTRAP`.
const CODE: [u8; 16] = {
    let [a, b, c, d] = (ASK as u32).to_le_bytes();
    [0x0f, 0x05, 0x48, 0x89, 0xc7, 0xb8, a, b, c, d, 0x0f, 0x05, 0, 0, 0, 0]
};
const CODE_BYTES: u64 = 12;

/// Makes a stopped thread execute system calls. Their code and data are in the page of the clock.
#[derive(Clone, Copy)]
pub struct RemoteSyscalls<'a> {
    pub tid: Tid,
    clock: &'a Clock,
    registers: Registers,
    code: u64,
}

impl<'a> RemoteSyscalls<'a> {
    pub fn new(tid: Tid, clock: &'a Clock) -> io::Result<Self> {
        Ok(Self { tid, clock, registers: tid.registers()?, code: clock.lend(&CODE) })
    }

    /// Takes over a program before its first instruction. It has the file of the clock with this number.
    pub(crate) fn after_exec(tid: Tid, clock: &'a Clock, file: u64) -> io::Result<Self> {
        let remote = Self::new(tid, clock)?;
        let code = remote.registers.rip;
        tid.patch(code, word(&CODE)).and(tid.patch(code + 8, word(&CODE[8..])))?;
        let access = (libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC) as u64;
        let flags = (libc::MAP_SHARED | libc::MAP_FIXED_NOREPLACE) as u64;
        let arguments = [Clock::ADDRESS, Clock::LENGTH as u64, access, flags, file, 0];
        Self { code, ..remote }.call(Sysno::mmap, &arguments)?;
        // Not every processor can do this.
        let _ = remote.call(Sysno::arch_prctl, &[ARCH_SET_CPUID, 0]);
        Ok(remote)
    }

    /// Executes a call, and returns its result. Further arguments are 0.
    pub fn call(&self, number: Sysno, arguments: &[u64]) -> io::Result<u64> {
        let registers = with_arguments(with_arguments(self.registers, &[0; 6]), arguments);
        let (rip, rax) = (self.code, number as u64);
        let result = self.run(Registers { rip, rax, ..registers }, rip + CODE_BYTES)?;
        u64::try_from(result).or_else(|_| {
            refuse(format!("{number}: {}", io::Error::from_raw_os_error(-result as i32)))
        })
    }

    /// Runs up to the call that ends at an address, and returns its first argument.
    fn run(&self, registers: Registers, end: u64) -> io::Result<i64> {
        self.tid.set_registers(&Registers { orig_rax: SKIPPED, ..registers })?;
        let mut how = Resume::With(0);
        loop {
            self.tid.resume(how)?;
            match self.tid.wait()? {
                Status::Call => match self.tid.registers()? {
                    Registers { rip, rdi, .. } if rip == end => return Ok(rdi.cast_signed()),
                    _ => {}
                },
                Status::Executed => how = Resume::ToEdgeOfCall,
                Status::EdgeOfCall => return Ok(0),
                Status::Cloned { .. } | Status::Signal(libc::SIGSTOP | libc::SIGCHLD) => {}
                other => return refuse(format!("a thread has stopped with {other:?}")),
            }
        }
    }

    /// The address at which the thread sees these bytes, until the next ones.
    pub fn lend(&self, bytes: &[u8]) -> u64 {
        self.clock.lend(&[&CODE, bytes].concat()) + CODE.len() as u64
    }

    pub(crate) fn lend_words(&self, words: &[u64]) -> u64 {
        self.lend(&bytes_of(words))
    }

    /// Returns what a call writes at the address that its arguments get.
    pub fn ask<const N: usize, const A: usize>(
        &self,
        number: Sysno,
        arguments: impl FnOnce(u64) -> [u64; A],
    ) -> io::Result<[u64; N]> {
        let buffer = self.lend_words(&[0; N]);
        self.call(number, &arguments(buffer))?;
        Ok(Pointer::new(self.tid, buffer).words()?)
    }

    /// Replaces its program by the file with this number.
    pub fn execute(self, file: u64, clock_file: u64) -> io::Result<Self> {
        let nothing = self.lend_words(&[0]);
        self.call(Sysno::execveat, &[file, nothing, nothing, nothing, libc::AT_EMPTY_PATH as u64])?;
        Self::after_exec(self.tid, self.clock, clock_file)
    }

    /// Takes the thread to the beginning of the call at which it had these registers.
    pub fn release(self, own: Registers) -> io::Result<()> {
        self.run(Registers { rip: own.rip - 2, rax: own.orig_rax, ..own }, own.rip).map(drop)
    }

    /// Stops the thread in its own code, with these registers. It must leave the current call, which would swallow a single step.
    pub(crate) fn release_in_loop(self, own: Registers) -> io::Result<()> {
        self.tid.set_registers(&Registers { orig_rax: SKIPPED, ..own })?;
        self.tid.interrupt()?;
        self.tid.resume(Resume::With(0))?;
        match self.tid.wait()? {
            Status::Signal(libc::SIGSTOP) => Ok(()),
            other => refuse(format!("a thread has stopped with {other:?}")),
        }
    }
}

/// Chooses the ids of new threads and processes. The default is for those outside all hosts.
#[derive(Clone, Copy, Default)]
pub struct IdSource<'a> {
    /// The first process of the host, and its descriptor of the file that sets the last id.
    host: Option<(RemoteSyscalls<'a>, u64)>,
}

impl<'a> IdSource<'a> {
    pub fn of_host(first: RemoteSyscalls<'a>, last_id_file: u64) -> Self {
        Self { host: Some((first, last_id_file)) }
    }

    pub(crate) fn set_last_id(&self, id: u64) -> io::Result<()> {
        let Some((host, file)) = self.host else { return Ok(()) };
        let text = id.to_string();
        host.call(Sysno::pwrite64, &[file, host.lend(text.as_bytes()), text.len() as u64]).map(drop)
    }

    /// Creates a thread or a process with these ids.
    pub(crate) fn clone_as(
        &self,
        parent: &RemoteSyscalls<'a>,
        ids: Ids,
        flags: i32,
    ) -> io::Result<RemoteSyscalls<'a>> {
        self.set_last_id(ids.own - 1)?;
        super::set_last_id(ids.outer.0 - 1)?;
        parent.call(Sysno::clone, &[flags as u64])?;
        ids.outer.wait().map(|_| RemoteSyscalls { tid: ids.outer, ..*parent })
    }
}
