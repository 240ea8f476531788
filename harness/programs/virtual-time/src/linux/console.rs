//! The socket by which a person takes part in a run. While the supervisor waits there, no thread runs and no time passes.

use std::io::{self, Read, Write};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::os::unix::net::UnixStream;

use syscalls::Sysno;

use super::thread::Threads;
use crate::Notice;

/// Sends a notice, and returns the socket.
pub fn tell(notice: &Notice) -> io::Result<UnixStream> {
    let mut console = UnixStream::from(io::stderr().as_fd().try_clone_to_owned()?);
    let bytes = postcard::to_vec(notice).map_err(io::Error::other)?;
    console.write_all(&[&[0][..], &(bytes.len() as u32).to_le_bytes(), &bytes].concat())?;
    Ok(console)
}

pub fn input(run_ns: u64) -> io::Result<Vec<u8>> {
    let (mut console, mut length) = (tell(&Notice::AwaitsInput(run_ns))?, [0; 2]);
    console.read_exact(&mut length)?;
    let mut bytes = vec![0; u16::from_le_bytes(length).into()];
    console.read_exact(&mut bytes).and(Ok(bytes))
}

/// See [`Request::Awaited`](crate::Request::Awaited).
pub fn awaited(threads: &Threads, descriptor: i32) -> Option<bool> {
    let pipe =
        rustix::fs::stat(format!("/proc/{}/fd/{descriptor}", threads.director.0)).ok()?.st_ino;
    let programs = threads.alive().filter(|thread| !thread.is_wrack);
    let waiting = programs.filter(|thread| thread.wait.watched.iter().any(|it| reports(it, pipe)));
    let reads = [Sysno::read, Sysno::readv].map(|call| call as u64);
    waiting.map(|thread| reads.contains(&thread.registers.orig_rax)).max()
}

/// Whether a file is this pipe, or an `epoll` with it.
fn reports(file: &OwnedFd, pipe: u64) -> bool {
    let path = |folder| format!("/proc/self/{folder}/{}", file.as_raw_fd());
    match std::fs::read_link(path("fd")).unwrap_or_default().to_str() {
        Some("anon_inode:[eventpoll]") => std::fs::read_to_string(path("fdinfo"))
            .is_ok_and(|it| it.contains(&format!(" ino:{pipe:x} "))),
        name => name == Some(&format!("pipe:[{pipe}]")),
    }
}
