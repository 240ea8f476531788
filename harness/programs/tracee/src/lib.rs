//! Safe wrappers of `ptrace` and `seccomp`, and a clock that traced programs read without a system
//! call.
//!
//! This crate decides nothing: `wrack-virtual-time` does. It is empty except on x86-64 Linux.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod clock;
mod debug_registers;
mod epoll;
mod filter;
mod kcmp;
mod own;
mod refusal;
mod thread;
mod watch;

use std::io;
use std::os::fd::RawFd;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::time::Duration;

use refusal::Call;

pub use clock::{Clock, Reading};
pub use debug_registers::Watch;
pub use epoll::{EpollEntry, epoll_add_as};
pub use filter::{Rule, Stops, Test};
pub use kcmp::{KcmpResource, kcmp_epoll_tfd, kcmp_file};
pub use own::{fork, signalfd, withhold_descriptors};
pub use thread::{
    BREAKPOINTS, Expiry, NO_REGISTERS, ProcessorTime, Registers, Resume, Status, Tid, wait,
};
pub use watch::{Watched, compiled, poll, spawn_watched, stop_at};

/// The number of the system call with which a traced program reaches its supervisor. No kernel has
/// it.
pub const ASK: u64 = 0x57_524b;
/// The number of a call that the kernel skips.
pub const SKIPPED: u64 = u64::MAX;
/// The code segment of a 64-bit program. Others have other numbers for their calls.
pub const CODE_64: u64 = 0x33;

fn checked(result: libc::c_long) -> io::Result<libc::c_long> {
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(result) }
}

/// Starts a program under the supervision of this thread, and returns when it has stopped before
/// its first instruction.
///
/// It and its descendants have no random addresses, stop at each system call that no rule permits,
/// and get `SIGSEGV` for reading the time stamp counter. They are killed when this thread ends.
/// It inherits no ignored or blocked signals, and below `inherited` only the three standard descriptors.
pub fn spawn(command: &mut Command, rules: &[Rule], inherited: RawFd) -> io::Result<Tid> {
    refusal::check_access()?;
    let program = filter::compile(rules, true);
    let prepare = move || {
        let filter =
            libc::sock_fprog { len: program.len() as u16, filter: program.as_ptr().cast_mut() };
        // SAFETY: the calls take numbers, and a set and a filter that outlive them.
        unsafe {
            for signal in 1..=libc::SIGRTMAX() {
                libc::signal(signal, libc::SIG_DFL);
            }
            libc::sigprocmask(libc::SIG_SETMASK, &std::mem::zeroed(), std::ptr::null_mut());
            withhold_descriptors(inherited - 1);
            Call::Personality
                .checked(libc::personality(libc::ADDR_NO_RANDOMIZE as libc::c_ulong).into())?;
            Call::Ptrace.checked(libc::ptrace(libc::PTRACE_TRACEME, 0, 0, 0))?;
            Call::Prctl.checked(libc::prctl(libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV).into())?;
            let (mode, flags) =
                (libc::SECCOMP_SET_MODE_FILTER, libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW);
            Call::Seccomp.checked(libc::syscall(libc::SYS_seccomp, mode, flags, &filter))?;
        }
        Ok(())
    };
    // SAFETY: between `fork` and `exec`, the closure only makes system calls.
    let child = unsafe { command.pre_exec(prepare) }.spawn().map_err(refusal::of_child)?;
    let first = Tid(child.id().cast_signed());
    wait()?;
    first.follow_descendants()?;
    clock::forgo_counter();
    Ok(first)
}

/// Passes bytes to the supervisor of this program, and returns its answer.
///
/// Errors: the program has no supervisor.
pub fn ask(question: &[u8]) -> io::Result<Vec<u8>> {
    let mut answer = vec![0_u8; 4_096];
    // SAFETY: the supervisor reads and writes only within the two buffers.
    let length = checked(unsafe {
        let (from, to) = (question.as_ptr(), answer.as_mut_ptr());
        libc::syscall(ASK as libc::c_long, from, question.len(), to, answer.len())
    })?;
    answer.truncate(length as usize);
    Ok(answer)
}

/// The real time between two ticks.
pub const TICK: Duration = Duration::from_millis(5);

/// Interrupts [`wait`] at each [`TICK`].
pub fn start_ticks() -> io::Result<()> {
    extern "C" fn tick(_: i32) {}
    let span = libc::timeval { tv_sec: 0, tv_usec: TICK.subsec_micros().into() };
    let timer = libc::itimerval { it_interval: span, it_value: span };
    // SAFETY: zeroes are a valid `sigaction`, and the handler does nothing.
    unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        action.sa_sigaction = tick as extern "C" fn(i32) as usize;
        checked(libc::sigaction(libc::SIGALRM, &action, std::ptr::null_mut()).into())?;
        checked(libc::syscall(libc::SYS_setitimer, libc::ITIMER_REAL, &timer, 0))?;
    }
    Ok(())
}

/// Ends these interruptions.
pub fn stop_ticks() {
    // SAFETY: the call takes a number. It uses the same timer.
    unsafe { libc::alarm(0) };
}

/// The code of `arch_prctl` that permits or forbids the instruction `cpuid`.
pub const ARCH_SET_CPUID: u64 = 0x1012;

/// Executes `cpuid`, and returns `eax`, `ebx`, `ecx` and `edx`.
///
/// Afterwards the instruction is forbidden for this thread, as it is for traced ones. Otherwise
/// each switch between them would write a register of the processor, which is slow in a virtual
/// machine.
pub fn cpuid(leaf: u32, subleaf: u32) -> [u32; 4] {
    // SAFETY: the call takes numbers.
    let permit = |is_permitted: u64| unsafe {
        libc::syscall(libc::SYS_arch_prctl, ARCH_SET_CPUID, is_permitted)
    };
    permit(1);
    let answer = std::arch::x86_64::__cpuid_count(leaf, subleaf);
    // Libraries ask this later, and it executes the instruction only the first time.
    std::hint::black_box(is_x86_feature_detected!("avx2"));
    permit(0);
    [answer.eax, answer.ebx, answer.ecx, answer.edx]
}
