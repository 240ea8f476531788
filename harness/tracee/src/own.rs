//! What the supervisor does to itself and to its own descriptors, to save and restore programs.

use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};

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

/// Makes an open descriptor refer to another file. Its owner notices nothing.
pub fn replace(number: RawFd, file: BorrowedFd<'_>) -> io::Result<()> {
    // SAFETY: the call takes numbers, and leaves the descriptor open.
    checked(unsafe { libc::dup3(file.as_raw_fd(), number, libc::O_CLOEXEC) }.into()).map(drop)
}

/// Lends a file under another number. An `epoll` knows its entries by file and number.
pub fn with_number<T>(
    number: RawFd,
    file: BorrowedFd<'_>,
    work: impl FnOnce(BorrowedFd<'_>) -> T,
) -> io::Result<T> {
    // SAFETY: whatever has the number gets it back, and the new descriptors have no other owner.
    unsafe {
        let earlier = libc::fcntl(number, libc::F_DUPFD_CLOEXEC, 0);
        let earlier = (earlier >= 0).then(|| OwnedFd::from_raw_fd(earlier));
        replace(number, file)?;
        let result = work(BorrowedFd::borrow_raw(number));
        match earlier {
            Some(earlier) => replace(number, BorrowedFd::borrow_raw(earlier.as_raw_fd()))?,
            None => drop(OwnedFd::from_raw_fd(number)),
        }
        Ok(result)
    }
}

/// Creates a `signalfd` for a set of signals.
pub fn signal_file(set: u64) -> io::Result<OwnedFd> {
    // SAFETY: the call reads one word, and the new descriptor has no other owner.
    unsafe {
        let number = libc::syscall(libc::SYS_signalfd4, -1, &raw const set, 8, libc::SFD_CLOEXEC);
        Ok(OwnedFd::from_raw_fd(checked(number)? as RawFd))
    }
}

/// Source: kcmp(2).
fn is_same([one, other]: [i32; 2], kind: i32, [first, second]: [usize; 2]) -> io::Result<bool> {
    // SAFETY: the call only reads.
    Ok(checked(unsafe { libc::syscall(libc::SYS_kcmp, one, other, kind, first, second) })? == 0)
}

fn own_id() -> i32 {
    std::process::id().cast_signed()
}

/// Whether two descriptors are copies of each other.
pub fn are_copies(files: [BorrowedFd<'_>; 2]) -> io::Result<bool> {
    is_same([own_id(); 2], 0, files.map(|file| file.as_raw_fd() as usize))
}

/// Whether a file is the `nth` of those that an `epoll` knows by this number.
pub fn is_entry(file: BorrowedFd<'_>, epoll: BorrowedFd<'_>, number: RawFd, nth: i32) -> bool {
    let slot = [epoll.as_raw_fd(), number, nth];
    let arguments = [file.as_raw_fd() as usize, slot.as_ptr().expose_provenance()];
    is_same([own_id(); 2], 7, arguments).unwrap_or(false)
}

impl Tid {
    /// Whether two threads have the same memory, the same descriptors, and the same folders.
    pub fn shares_with(self, other: Self) -> io::Result<[bool; 3]> {
        let shares = |kind| is_same([self.0, other.0], kind, [0; 2]);
        Ok([shares(1)?, shares(2)?, shares(3)?])
    }
}
