//! Adds files to an `epoll` under the numbers that they have in another process.
//!
//! An `epoll` knows an entry by its file and by the number with which it was added. In this process,
//! that number can belong to any other code. So a child with a copy of the table of descriptors
//! calls `dup3` and `epoll_ctl`. Sources: epoll(7), clone(2).

use std::ffi::{c_int, c_void};
use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, RawFd};
use std::ptr::null_mut;

use crate::checked;

const STACK_BYTES: usize = 64 << 10;

/// An entry of an `epoll`.
#[derive(Clone, Copy, Debug)]
pub struct EpollEntry<'a> {
    /// The file that is watched.
    pub file: BorrowedFd<'a>,
    /// The number by which the `epoll` knows the file.
    pub number: RawFd,
    /// The flags, such as `EPOLLIN`.
    pub events: u32,
    /// What an event of the entry carries.
    pub data: u64,
}

/// Adds entries in their order. No descriptor of this process changes, not even for a moment. The
/// call uses a process id, which is free again afterwards.
///
/// Errors: the descriptors of the `epoll` and of the files are not above all numbers of the
/// entries; or the kernel refuses an entry, and has added those before it.
pub fn epoll_add_as(epoll: BorrowedFd<'_>, entries: &[EpollEntry<'_>]) -> io::Result<()> {
    let Some(highest) = entries.iter().map(|entry| entry.number).max() else { return Ok(()) };
    let mut needed = entries.iter().map(|entry| entry.file).chain([epoll]);
    if needed.any(|file| file.as_raw_fd() <= highest) {
        return Err(io::ErrorKind::InvalidInput.into());
    }
    let status = run_child(&Job { epoll, entries })?;
    if !libc::WIFEXITED(status) {
        return Err(io::Error::other("the process that fills an epoll was killed"));
    }
    match libc::WEXITSTATUS(status) {
        0 => Ok(()),
        errno => Err(io::Error::from_raw_os_error(errno)),
    }
}

struct Job<'a> {
    epoll: BorrowedFd<'a>,
    entries: &'a [EpollEntry<'a>],
}

/// Returns the child's status from `waitpid`. The child shares the memory of this process, as that
/// of `posix_spawn` does: a `fork` would copy the page tables of a whole snapshot.
fn run_child(job: &Job<'_>) -> io::Result<c_int> {
    extern "C" fn child(job: *mut c_void) -> c_int {
        // SAFETY: `run_child` passes a job, and waits until the child has ended.
        let job = unsafe { &*job.cast::<Job<'_>>() };
        for entry in job.entries {
            let mut event = libc::epoll_event { events: entry.events, u64: entry.data };
            let epoll = job.epoll.as_raw_fd();
            // SAFETY: without `CLONE_FILES`, the table is a copy that only this function uses.
            unsafe {
                if libc::dup3(entry.file.as_raw_fd(), entry.number, 0) < 0
                    || libc::epoll_ctl(epoll, libc::EPOLL_CTL_ADD, entry.number, &mut event) < 0
                {
                    return *libc::__errno_location();
                }
            }
        }
        0
    }

    // The type of the elements gives the stack its alignment.
    let mut stack = Box::<[u128]>::new_uninit_slice(STACK_BYTES / size_of::<u128>());
    let stack_top = stack.as_mut_ptr_range().end.cast();
    let argument = std::ptr::from_ref(job).cast_mut().cast();
    let mut status = 0;
    // SAFETY: `CLONE_VFORK` suspends this thread while the child uses the job, the stack and this
    // thread's `errno`. The child only makes system calls, and runs no handler of a signal.
    unsafe {
        let mut all_signals = std::mem::zeroed();
        let mut earlier_mask = std::mem::zeroed();
        libc::sigfillset(&mut all_signals);
        libc::pthread_sigmask(libc::SIG_SETMASK, &all_signals, &mut earlier_mask);
        let id = libc::clone(child, stack_top, libc::CLONE_VM | libc::CLONE_VFORK, argument);
        let waited = checked(id.into())
            .and_then(|_| checked(libc::waitpid(id, &mut status, libc::__WCLONE).into()));
        libc::pthread_sigmask(libc::SIG_SETMASK, &earlier_mask, null_mut());
        waited?;
    }
    Ok(status)
}

#[cfg(test)]
mod tests {
    use std::io::{self, ErrorKind};
    use std::os::fd::{AsFd, AsRawFd, OwnedFd, RawFd};
    use std::{fs, thread};

    use rustix::event::{EventfdFlags, epoll, eventfd};
    use rustix::io::{FdFlags, fcntl_dupfd_cloexec, fcntl_getfd, fcntl_setfd};

    use super::{EpollEntry, epoll_add_as};
    use crate::{kcmp_epoll_tfd, kcmp_file};

    /// A number that nothing in the tests has open.
    const FREE: RawFd = 400;

    fn new_epoll() -> OwnedFd {
        fcntl_dupfd_cloexec(epoll::create(epoll::CreateFlags::CLOEXEC).unwrap(), FREE + 1).unwrap()
    }

    fn new_file() -> OwnedFd {
        fcntl_dupfd_cloexec(eventfd(0, EventfdFlags::CLOEXEC).unwrap(), FREE + 1).unwrap()
    }

    fn add(epoll: &OwnedFd, file: &OwnedFd, numbers: &[RawFd]) -> io::Result<()> {
        let events = libc::EPOLLIN as u32;
        let entry = |&number| EpollEntry { file: file.as_fd(), number, events, data: 0 };
        epoll_add_as(epoll.as_fd(), &Vec::from_iter(numbers.iter().map(entry)))
    }

    #[test]
    fn entries_get_their_numbers_and_a_free_number_stays_free() {
        let epoll = new_epoll();
        let file = new_file();
        add(&epoll, &file, &[1, FREE]).unwrap();
        let is_known_as = |number| kcmp_epoll_tfd(file.as_fd(), epoll.as_fd(), number, 0);
        assert_eq!([1, FREE, file.as_raw_fd()].map(is_known_as), [true, true, false]);
        assert!(fs::read_link(format!("/proc/self/fd/{FREE}")).is_err());
    }

    #[test]
    fn the_owner_of_a_number_keeps_its_file_and_flags_at_all_times() {
        let owned = eventfd(0, EventfdFlags::CLOEXEC).unwrap();
        fcntl_setfd(&owned, FdFlags::empty()).unwrap();
        let copy = owned.try_clone().unwrap();
        let number = owned.as_raw_fd();
        thread::scope(|scope| {
            let adder = scope.spawn(|| {
                (0..50).for_each(|_| add(&new_epoll(), &new_file(), &[number]).unwrap());
            });
            while !adder.is_finished() {
                assert!(kcmp_file([owned.as_fd(), copy.as_fd()]).unwrap());
            }
        });
        assert!(kcmp_file([owned.as_fd(), copy.as_fd()]).unwrap());
        assert_eq!(fcntl_getfd(&owned), Ok(FdFlags::empty()));
    }

    #[test]
    fn an_entry_that_cannot_be_added_is_an_error() {
        let epoll = new_epoll();
        let file = new_file();
        let error = |numbers: &[RawFd]| add(&epoll, &file, numbers).unwrap_err();
        assert_eq!(error(&[7, 7]).raw_os_error(), Some(libc::EEXIST));
        assert_eq!(error(&[-1]).raw_os_error(), Some(libc::EBADF));
        assert_eq!(error(&[epoll.as_raw_fd()]).kind(), ErrorKind::InvalidInput);
    }
}
