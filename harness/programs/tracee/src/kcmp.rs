//! Compares objects of the kernel. Source: kcmp(2).

use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, RawFd};

use crate::{Tid, checked};

const KCMP_FILE: i32 = 0;
const KCMP_EPOLL_TFD: i32 = 7;

/// What two threads can share.
#[derive(Clone, Copy, Debug)]
pub enum KcmpResource {
    /// `KCMP_VM`: the memory.
    Vm = 1,
    /// `KCMP_FILES`: the table of descriptors.
    Files = 2,
    /// `KCMP_FS`: the root, the working folder and the umask.
    Fs = 3,
}

impl Tid {
    /// Whether this thread shares a resource with another one.
    pub fn kcmp(self, other: Self, resource: KcmpResource) -> io::Result<bool> {
        kcmp([self.0, other.0], resource as i32, [0; 2])
    }
}

/// Whether two descriptors refer to one open file description, as after `dup`.
pub fn kcmp_file(files: [BorrowedFd<'_>; 2]) -> io::Result<bool> {
    kcmp([own_id(); 2], KCMP_FILE, files.map(|file| file.as_raw_fd() as usize))
}

/// Whether a file is the `nth` of those that an `epoll` knows by this number.
pub fn kcmp_epoll_tfd(
    file: BorrowedFd<'_>,
    epoll: BorrowedFd<'_>,
    number: RawFd,
    nth: i32,
) -> bool {
    let slot = [epoll.as_raw_fd(), number, nth];
    let indices = [file.as_raw_fd() as usize, slot.as_ptr().expose_provenance()];
    kcmp([own_id(); 2], KCMP_EPOLL_TFD, indices).unwrap_or(false)
}

/// Whether the two objects are the same.
fn kcmp(ids: [i32; 2], kind: i32, indices: [usize; 2]) -> io::Result<bool> {
    // SAFETY: the call only reads.
    let order =
        unsafe { libc::syscall(libc::SYS_kcmp, ids[0], ids[1], kind, indices[0], indices[1]) };
    Ok(checked(order)? == 0)
}

fn own_id() -> i32 {
    std::process::id().cast_signed()
}
