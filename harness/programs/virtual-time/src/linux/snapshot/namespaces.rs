//! Takes the supervisor into the namespaces and folders of a host, and back.

use std::fs::File;
use std::io;
use std::os::fd::{AsFd, BorrowedFd};

use rustix::process::{chroot, fchdir};
use rustix::thread::move_into_link_name_space;

fn enter([root, working]: [BorrowedFd<'_>; 2]) -> io::Result<()> {
    Ok(fchdir(root).and_then(|()| chroot(".")).and_then(|()| fchdir(working))?)
}

/// Does something that changes the root or the working folder.
fn with_return<T>(work: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    let folders = [super::descriptions::handle("/")?, super::descriptions::handle(".")?];
    let result = work();
    enter([folders[0].as_fd(), folders[1].as_fd()]).and(result)
}

/// Does something in a namespace of a kind such as `net`.
pub fn visit<T>(
    kind: &str,
    namespace: BorrowedFd<'_>,
    work: impl FnOnce() -> io::Result<T>,
) -> io::Result<T> {
    let own = File::open(format!("/proc/self/ns/{kind}"))?;
    with_return(|| {
        move_into_link_name_space(namespace, None)?;
        let result = work();
        move_into_link_name_space(own.as_fd(), None)?;
        result
    })
}

/// Does something with this root and this working folder.
pub fn within<T>(
    folders: [BorrowedFd<'_>; 2],
    work: impl FnOnce() -> io::Result<T>,
) -> io::Result<T> {
    with_return(|| enter(folders).and_then(|()| work()))
}
