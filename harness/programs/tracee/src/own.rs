//! What the supervisor does to itself and to its own descriptors, to save and restore programs.

use std::io;
use std::os::fd::{FromRawFd, OwnedFd, RawFd};

use crate::{Tid, checked};

/// Copies this process, which must have only one thread. The copy gets `None`.
pub fn fork() -> io::Result<Option<Tid>> {
    if std::fs::read_dir("/proc/self/task")?.count() != 1 {
        return Err(io::Error::other("the supervisor has several threads"));
    }
    // SAFETY: no other thread can hold a lock.
    let child = checked(unsafe { libc::fork() }.into())?;
    Ok((child != 0).then_some(Tid(child as i32)))
}

/// Keeps the descriptors from 3 up to `last` from the programs that this process executes. Linux can do this since 5.11.
pub fn withhold_descriptors(last: RawFd) {
    // SAFETY: the call takes numbers, and leaves the descriptors open.
    unsafe { libc::syscall(libc::SYS_close_range, 3, last, libc::CLOSE_RANGE_CLOEXEC) };
}

/// Creates a `signalfd` for a set of signals.
pub fn signalfd(set: u64) -> io::Result<OwnedFd> {
    // SAFETY: the call reads one word, and the new descriptor has no other owner.
    unsafe {
        let number = libc::syscall(libc::SYS_signalfd4, -1, &raw const set, 8, libc::SFD_CLOEXEC);
        Ok(OwnedFd::from_raw_fd(checked(number)? as RawFd))
    }
}
