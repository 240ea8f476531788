//! Explains why a system refuses the calls that tracing needs, and how to allow them.

use std::{fs, io};

use crate::checked;

/// A call of a child before its `exec`.
#[derive(Clone, Copy)]
pub(crate) enum Call {
    Personality = 1,
    Ptrace,
    Prctl,
    Seccomp,
}

const NAMES: [&str; 4] = ["personality", "ptrace", "prctl", "seccomp"];
/// A child passes only the number of an error to its parent. The call is stored above any such number.
const ERRNO_LIMIT: i32 = 4_096;

impl Call {
    /// Marks the error of this call for [`of_child`]. This allocates nothing.
    pub(crate) fn checked(self, result: libc::c_long) -> io::Result<()> {
        checked(result).map(drop).map_err(|error| {
            let errno = error.raw_os_error().unwrap_or_default();
            io::Error::from_raw_os_error(self as i32 * ERRNO_LIMIT + errno)
        })
    }
}

/// Adds advice if a child did not start because of a [`Call`].
pub(crate) fn of_child(error: io::Error) -> io::Error {
    let Some(code @ ERRNO_LIMIT..) = error.raw_os_error() else { return error };
    let name = NAMES[(code / ERRNO_LIMIT - 1) as usize];
    explain(name, &io::Error::from_raw_os_error(code % ERRNO_LIMIT))
}

/// Tries the calls that reach into a traced program, which the filter of a container can refuse although it allows `ptrace`.
pub(crate) fn check_access() -> io::Result<()> {
    for (name, number) in [
        ("pidfd_open", libc::SYS_pidfd_open),
        ("pidfd_getfd", libc::SYS_pidfd_getfd),
        ("process_vm_readv", libc::SYS_process_vm_readv),
        ("process_vm_writev", libc::SYS_process_vm_writev),
    ] {
        // SAFETY: the arguments name no process and no memory.
        let result =
            checked(unsafe { libc::syscall(number, -1_i64, 0_u64, 0_u64, 0_u64, 0_u64, 0_u64) });
        if let Err(error) = result
            && matches!(error.raw_os_error(), Some(libc::EPERM | libc::EACCES | libc::ENOSYS))
        {
            return Err(explain(name, &error));
        }
    }
    Ok(())
}

fn explain(call: &str, error: &io::Error) -> io::Error {
    let read = |path| fs::read_to_string(path).unwrap_or_default();
    let is_filtered = read("/proc/self/status").lines().any(|line| line == "Seccomp:\t2");
    let advice = match (call, read("/proc/sys/kernel/yama/ptrace_scope").trim()) {
        ("ptrace", "3") => {
            "Yama forbids it; set `kernel.yama.ptrace_scope = 1` in /etc/sysctl.d, and reboot"
        }
        _ if is_filtered => {
            "a seccomp filter is active; start a container with `--privileged`, a pod with \
             `securityContext: { privileged: true }`, or a service without `SystemCallFilter`"
        }
        ("ptrace", "2") => {
            "Yama restricts it; allow it by `sudo sysctl kernel.yama.ptrace_scope=1`"
        }
        _ if error.kind() == io::ErrorKind::PermissionDenied => {
            "run Wrack outside of `strace -f` and debuggers, and of profiles of AppArmor or SELinux that deny it"
        }
        _ => "use Linux 5.9 or later on an x86-64 processor, without an emulator",
    };
    io::Error::other(format!("this system refuses `{call}` ({error}): {advice}"))
}
