//! Follows programs that run freely, in real time, and stop only before a few system calls.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

use crate::refusal::{self, Call};
use crate::thread::{OPTIONS, status_of};
use crate::{Rule, Status, Tid, checked, filter};

/// Makes a program and its descendants stop before the calls that these rules name, for whoever traces them. The process
/// must have `CAP_SYS_ADMIN` in its user namespace.
pub fn stop_at(command: &mut Command, rules: &[Rule]) {
    let program = filter::compile(rules, false);
    let install = move || {
        let filter =
            libc::sock_fprog { len: program.len() as u16, filter: program.as_ptr().cast_mut() };
        let mode = libc::c_ulong::from(libc::SECCOMP_MODE_FILTER);
        // SAFETY: the filter outlives the call.
        checked(unsafe { libc::prctl(libc::PR_SET_SECCOMP, mode, &raw const filter) }.into())
            .map(drop)
    };
    // SAFETY: between `fork` and `exec`, the closure only makes a system call.
    unsafe { command.pre_exec(install) };
}

/// The instructions of the filter that [`stop_at`] installs.
pub fn compiled(rules: &[Rule]) -> Vec<u64> {
    let word = |libc::sock_filter { code, jt, jf, k }| {
        u64::from(code) | u64::from(jt) << 16 | u64::from(jf) << 24 | u64::from(k) << 32
    };
    filter::compile(rules, false).into_iter().map(word).collect()
}

/// Starts a program that this thread traces, with its descendants. The caller must [`poll`] until it has ended.
pub fn spawn_watched(command: &mut Command) -> io::Result<Tid> {
    // SAFETY: between `fork` and `exec`, the closure only makes a system call, which takes numbers.
    unsafe {
        command.pre_exec(|| Call::Ptrace.checked(libc::ptrace(libc::PTRACE_TRACEME, 0, 0, 0)))
    };
    let pid = command.spawn().map_err(refusal::of_child)?.id().cast_signed();
    // Only a thread that was seized can stay stopped by a signal, so the program is released as a stopped one, and seized.
    // SAFETY: the calls take numbers.
    unsafe {
        let await_stop =
            || checked(libc::waitpid(pid, std::ptr::null_mut(), libc::WUNTRACED).into());
        await_stop()?;
        checked(libc::ptrace(libc::PTRACE_DETACH, pid, 0_usize, libc::SIGSTOP as usize))?;
        await_stop()?;
        checked(libc::ptrace(libc::PTRACE_SEIZE, pid, 0_usize, OPTIONS as usize))?;
        checked(libc::kill(pid, libc::SIGCONT).into())?;
    }
    Ok(Tid(pid))
}

/// What has happened to a thread of a watched program.
#[derive(Clone, Copy, Debug)]
pub enum Watched {
    /// It is new, or `SIGCONT` has ended its stop. It waits to be resumed.
    Waits,
    /// Anything else.
    Has(Status),
}

/// The next thread that has stopped or ended, without waiting. Threads that a signal has stopped stay so.
pub fn poll() -> Option<(Tid, Watched)> {
    loop {
        let mut word = 0;
        // SAFETY: the call writes one number.
        let tid = unsafe { libc::waitpid(-1, &mut word, libc::__WALL | libc::WNOHANG) };
        match word >> 16 {
            _ if tid <= 0 => return None,
            libc::PTRACE_EVENT_STOP if libc::WSTOPSIG(word) == libc::SIGTRAP => {
                return Some((Tid(tid), Watched::Waits));
            }
            libc::PTRACE_EVENT_STOP => {
                // SAFETY: the request takes numbers. It fails only if the thread is being killed.
                unsafe { libc::ptrace(libc::PTRACE_LISTEN, tid, 0_usize, 0_usize) };
            }
            _ => return Some((Tid(tid), Watched::Has(status_of(word)))),
        }
    }
}
