//! A traced thread: its stops, registers and memory. Source: ptrace(2).

use std::io;

pub use libc::user_regs_struct as Registers;

use crate::checked;

/// The registers of a thread that has not stopped yet.
// SAFETY: the structure consists of numbers.
pub const NO_REGISTERS: Registers = unsafe { std::mem::zeroed() };

/// The id of a traced thread, as the supervisor sees it. That of a process's first thread is the id
/// of the process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Tid(pub i32);

/// How far a thread runs.
#[derive(Clone, Copy, Debug)]
pub enum Resume {
    /// To its next stop, after it has received this signal; 0 for none.
    With(i32),
    /// Also stops where a system call begins or returns.
    ToEdgeOfCall,
    /// Also stops with `SIGTRAP` after one instruction.
    OneInstruction,
    /// The same, after it has received this signal. It stops before the first instruction of a handler.
    OneInstructionWith(i32),
}

/// What happened to a thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// It stopped before a system call, because no rule permits that.
    Call,
    /// It stopped for [`Resume::ToEdgeOfCall`].
    EdgeOfCall,
    /// It has created the thread [`Tid::event`].
    Cloned {
        /// Whether it cannot continue until the new process has replaced its program, or ended.
        waits: bool,
    },
    /// Its process has replaced its program. [`Tid::event`] is its id before that.
    Executed,
    /// It is about to receive this signal.
    Signal(i32),
    /// It has ended, with this exit code, or 128 plus the number of a signal.
    Ended(i32),
}

/// The signal of a timer.
#[derive(Clone, Copy, Debug)]
pub struct Expiry {
    /// The thread that receives it, unless any of the process may.
    pub thread: Option<Tid>,
    /// Its number.
    pub signal: i32,
    pub id: i32,
    /// What the program has attached to the timer.
    pub value: u64,
}

/// The real time for which a process has run.
#[derive(Clone, Copy, Debug)]
pub struct ProcessorTime {
    /// Outside the kernel. It grows in steps of a few milliseconds.
    pub user_ns: u64,
    /// In all.
    pub total_ns: u64,
}

/// Waits until any traced thread stops or ends. `None` if a [tick](crate::start_ticks) came first.
pub fn wait() -> io::Result<Option<(Tid, Status)>> {
    wait_for(-1)
}

fn wait_for(who: i32) -> io::Result<Option<(Tid, Status)>> {
    let mut word = 0;
    // SAFETY: the call writes one number.
    let tid = match checked(unsafe { libc::waitpid(who, &mut word, libc::__WALL) }.into()) {
        Err(error) if error.kind() == io::ErrorKind::Interrupted => return Ok(None),
        result => Tid(result? as i32),
    };
    Ok(Some((tid, status_of(word))))
}

pub(crate) fn status_of(word: i32) -> Status {
    match word >> 16 {
        _ if libc::WIFEXITED(word) => Status::Ended(libc::WEXITSTATUS(word)),
        _ if libc::WIFSIGNALED(word) => Status::Ended(128 + libc::WTERMSIG(word)),
        libc::PTRACE_EVENT_SECCOMP => Status::Call,
        libc::PTRACE_EVENT_EXEC => Status::Executed,
        0 if libc::WSTOPSIG(word) == libc::SIGTRAP | 0x80 => Status::EdgeOfCall,
        0 => Status::Signal(libc::WSTOPSIG(word)),
        event => Status::Cloned { waits: event == libc::PTRACE_EVENT_VFORK },
    }
}

/// A tracer follows all descendants, which end with it.
pub(crate) const OPTIONS: i32 = libc::PTRACE_O_TRACESECCOMP
    | libc::PTRACE_O_TRACECLONE
    | libc::PTRACE_O_TRACEFORK
    | libc::PTRACE_O_TRACEVFORK
    | libc::PTRACE_O_TRACEEXEC
    | libc::PTRACE_O_TRACESYSGOOD
    | libc::PTRACE_O_EXITKILL;

const NT_X86_XSTATE: u64 = 0x202;
const CPUCLOCK_VIRT: i32 = 1;
const CPUCLOCK_SCHED: i32 = 2;

/// The number of breakpoints that the processor has for a thread.
pub const BREAKPOINTS: usize = 4;

impl Tid {
    /// # Safety
    /// `data` must be what the request takes.
    pub(crate) unsafe fn request(
        self,
        request: libc::c_uint,
        address: u64,
        data: usize,
    ) -> io::Result<()> {
        // SAFETY: the caller guarantees it.
        checked(unsafe { libc::syscall(libc::SYS_ptrace, request, self.0, address, data) })
            .map(drop)
    }

    pub(crate) fn follow_descendants(self) -> io::Result<()> {
        // SAFETY: the request takes a number.
        unsafe { self.request(libc::PTRACE_SETOPTIONS, 0, OPTIONS as usize) }
    }

    /// Lets a stopped thread run.
    pub fn resume(self, how: Resume) -> io::Result<()> {
        let (request, signal) = match how {
            Resume::With(signal) => (libc::PTRACE_CONT, signal),
            Resume::ToEdgeOfCall => (libc::PTRACE_SYSCALL, 0),
            Resume::OneInstruction => (libc::PTRACE_SINGLESTEP, 0),
            Resume::OneInstructionWith(signal) => (libc::PTRACE_SINGLESTEP, signal),
        };
        // SAFETY: the request takes a number.
        unsafe { self.request(request, 0, signal as usize) }
    }

    /// Waits until it stops or ends.
    pub fn wait(self) -> io::Result<Status> {
        loop {
            if let Some((_, status)) = wait_for(self.0)? {
                return Ok(status);
            }
        }
    }

    /// As [`wait`], but for this thread alone, which saves the kernel a look at all others. Also `None` if its id is gone.
    pub fn wait_until_tick(self) -> Option<(Self, Status)> {
        wait_for(self.0).ok().flatten()
    }

    /// The thread that its last [`Status`] is about.
    ///
    /// Errors: it is not stopped, or a signal is killing it.
    pub fn event(self) -> io::Result<Self> {
        let mut word = 0_u64;
        // SAFETY: the request writes one word.
        unsafe { self.request(libc::PTRACE_GETEVENTMSG, 0, &raw mut word as usize) }?;
        Ok(Self(word as i32))
    }

    /// The `si_code` of the signal that it is about to receive.
    pub fn signal_code(self) -> io::Result<i32> {
        let mut info = [0_i32; 32];
        // SAFETY: the request writes the 128 bytes of a `siginfo_t`.
        unsafe { self.request(libc::PTRACE_GETSIGINFO, 0, &raw mut info as usize) }?;
        Ok(info[2])
    }

    /// The registers of a stopped thread.
    pub fn registers(self) -> io::Result<Registers> {
        let mut registers = NO_REGISTERS;
        // SAFETY: the request writes the structure.
        unsafe { self.request(libc::PTRACE_GETREGS, 0, &raw mut registers as usize) }?;
        Ok(registers)
    }

    pub fn set_registers(self, registers: &Registers) -> io::Result<()> {
        // SAFETY: the request reads the structure.
        unsafe { self.request(libc::PTRACE_SETREGS, 0, std::ptr::from_ref(registers) as usize) }
    }

    /// Its registers for floating-point numbers and vectors, as `xsave` stores them.
    pub fn extended_state(self) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0_u8; 16_384];
        let mut room = libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() };
        // SAFETY: the request writes only into the buffer, and its length.
        unsafe { self.request(libc::PTRACE_GETREGSET, NT_X86_XSTATE, &raw mut room as usize) }?;
        bytes.truncate(room.iov_len);
        Ok(bytes)
    }

    pub fn set_extended_state(self, bytes: &[u8]) -> io::Result<()> {
        let mut room =
            libc::iovec { iov_base: bytes.as_ptr().cast_mut().cast(), iov_len: bytes.len() };
        // SAFETY: the request reads the buffer, and writes only its length.
        unsafe { self.request(libc::PTRACE_SETREGSET, NT_X86_XSTATE, &raw mut room as usize) }
    }

    /// The same registers, in a form that depends only on their values.
    pub fn vector_registers(self) -> io::Result<Vec<u8>> {
        /// These bytes say how the rest was saved.
        const HEADER: std::ops::Range<usize> = 464..576;
        let mut bytes = self.extended_state()?;
        bytes.resize(4_096, 0);
        bytes[HEADER].fill(0);
        Ok(bytes)
    }

    /// The set of signals that a stopped thread blocks.
    pub fn blocked_signals(self) -> io::Result<u64> {
        let mut set = 0_u64;
        // SAFETY: the request writes one word.
        unsafe { self.request(libc::PTRACE_GETSIGMASK, 8, &raw mut set as usize) }?;
        Ok(set)
    }

    /// Replaces that set.
    pub fn block_signals(self, set: u64) -> io::Result<()> {
        // SAFETY: the request reads one word.
        unsafe { self.request(libc::PTRACE_SETSIGMASK, 8, &raw const set as usize) }
    }

    /// Makes a running thread stop with `SIGSTOP`, unless it stops for another reason first.
    pub fn interrupt(self) -> io::Result<()> {
        // SAFETY: the call takes numbers.
        checked(unsafe { libc::syscall(libc::SYS_tkill, self.0, libc::SIGSTOP) }).map(drop)
    }

    /// The real processor time that this process has used; none if it has ended.
    pub fn processor_time(self) -> ProcessorTime {
        ProcessorTime { user_ns: self.read_clock(CPUCLOCK_VIRT), total_ns: self.processor_ns() }
    }

    /// Only the total of that.
    pub fn processor_ns(self) -> u64 {
        self.read_clock(CPUCLOCK_SCHED)
    }

    /// Source: `make_process_cpuclock` of Linux.
    fn read_clock(self, kind: i32) -> u64 {
        let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
        // SAFETY: the call writes the structure.
        unsafe { libc::syscall(libc::SYS_clock_gettime, !self.0 << 3 | kind, &raw mut time) };
        (time.tv_sec * 1_000_000_000 + time.tv_nsec).cast_unsigned()
    }

    /// Writes a word of its code, which it cannot write itself.
    pub fn patch(self, address: u64, word: u64) -> io::Result<()> {
        // SAFETY: the request takes a number, and changes only the other process.
        unsafe { self.request(libc::PTRACE_POKETEXT, address, word as usize) }
    }

    /// Reads its memory until the buffer is full or the mapping ends. Returns the number of bytes.
    pub fn read(self, address: u64, bytes: &mut [u8]) -> io::Result<usize> {
        let own = libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() };
        let theirs = libc::iovec { iov_base: address as *mut _, ..own };
        // SAFETY: the call writes only into the buffer.
        checked(unsafe { libc::process_vm_readv(self.0, &own, 1, &theirs, 1, 0) } as _)
            .map(|count| count as usize)
    }

    pub fn write(self, address: u64, bytes: &[u8]) -> io::Result<()> {
        let own = libc::iovec { iov_base: bytes.as_ptr().cast_mut().cast(), iov_len: bytes.len() };
        let theirs = libc::iovec { iov_base: address as *mut _, ..own };
        // SAFETY: the call reads the buffer, and changes only the other process.
        checked(unsafe { libc::process_vm_writev(self.0, &own, 1, &theirs, 1, 0) } as _).map(drop)
    }

    /// Sends this process a signal as if one of its timers had expired.
    pub fn signal_expiry(self, Expiry { thread, signal, id, value }: Expiry) -> io::Result<()> {
        let mut info = [0_u64; 16];
        let code = u64::from(libc::SI_TIMER as u32);
        info[..4].copy_from_slice(&[signal as u64, code, id as u64, value]);
        // SAFETY: the calls read the 128 bytes of a `siginfo_t`.
        checked(unsafe {
            match thread {
                Some(thread) => {
                    libc::syscall(libc::SYS_rt_tgsigqueueinfo, self.0, thread.0, signal, &info)
                }
                None => libc::syscall(libc::SYS_rt_sigqueueinfo, self.0, signal, &info),
            }
        })
        .map(drop)
    }
}
