//! The system calls that the kernel executes without a stop. They neither wait nor show time or chance.

use syscalls::Sysno::{self, *};
use wrack_tracee::Rule;

#[rustfmt::skip]
const HARMLESS: &[Sysno] = &[
    // Frequent ones first.
    close, epoll_ctl, rt_sigprocmask, rt_sigreturn, rt_sigaction, getpid, gettid, lseek, pread64, preadv, madvise, brk, munmap, mprotect,
    // Memory.
    mremap, msync, mincore, mlock, mlock2, munlock, mlockall, munlockall, membarrier, memfd_create, mbind, get_mempolicy, set_mempolicy,
    shmget, shmat, shmdt, shmctl, semget, semctl,
    // Descriptors.
    ioctl, dup, dup2, dup3, close_range, pipe, pipe2, socketpair, shutdown, eventfd, eventfd2, epoll_create, epoll_create1,
    inotify_init, inotify_init1, inotify_add_watch, inotify_rm_watch, pidfd_open,
    // Files.
    access, faccessat, faccessat2, getdents, getdents64, getcwd, chdir, fchdir, chroot, readlink, readlinkat, link, linkat, symlink,
    symlinkat, mknod, mknodat, chmod, fchmodat, fchmodat2, chown, fchown, lchown, fchownat, umask, statfs, fstatfs, fadvise64, readahead,
    sync_file_range, getxattr, lgetxattr, fgetxattr, setxattr, lsetxattr, fsetxattr, listxattr, llistxattr, flistxattr, removexattr,
    lremovexattr, fremovexattr, mount, umount2,
    // Processes. Their creation and their new programs are reported as events.
    clone, clone3, fork, vfork, execve, execveat, exit_group, unshare, setns, set_robust_list, get_robust_list, arch_prctl, prctl,
    sigaltstack, rt_sigpending, getppid, getpgid, getpgrp, setpgid, getsid, setsid, getuid, geteuid, getgid, getegid, getresuid, getresgid,
    getgroups, setuid, setgid, setreuid, setregid, setresuid, setresgid, setfsuid, setfsgid, setgroups, capget, capset, getrlimit,
    setrlimit, prlimit64, getpriority, setpriority, ioprio_get, ioprio_set, sched_getparam, sched_setparam, sched_getscheduler,
    sched_setscheduler, sched_getattr, sched_setattr, sched_get_priority_min, sched_get_priority_max, uname, sethostname, clock_getres,
];

/// The filter of all programs.
pub fn rules() -> Vec<Rule> {
    let rule = |call: Sysno, only_if, stops| Rule { number: call as u32, only_if, stops };
    let is = |place: u32, value: i32| Some((place, u32::MAX, value.cast_unsigned()));
    let mut rules = vec![
        rule(futex, None, true),
        rule(read, None, true),
        rule(write, None, true),
        // Without a timeout.
        rule(epoll_wait, is(3, 0), false),
        rule(epoll_pwait, is(3, 0), false),
        rule(mmap, Some((3, libc::MAP_SHARED as u32, 0)), false),
        rule(fcntl, is(1, libc::F_SETLKW), true),
        rule(fcntl, is(1, libc::F_OFD_SETLKW), true),
        rule(fcntl, None, false),
        // `SO_RCVTIMEO` and `SO_SNDTIMEO`, which clients set before each request.
        rule(setsockopt, Some((2, !1, libc::SO_RCVTIMEO as u32)), false),
    ];
    rules.extend(HARMLESS.iter().map(|call| rule(*call, None, false)));
    rules
}
