//! Makes the Unix socket of a program as ready as the socket that it stands for, so that `poll`,
//! `select` and `epoll` stay with the kernel. No data passes through it.
//!
//! | the program sees | because the supervisor |
//! |---|---|
//! | `IN` | has sent it a byte, a token; each one is an edge |
//! | no `OUT` | has filled its send buffer |
//! | `RDHUP`, `HUP` | has shut its own end for writing, or in both directions |
//! | `ERR` | has left its own end with a byte unread, the error byte |
//!
//! Tokens are taken back, and filler and error byte are sent, through a copy of the program's descriptor.
//! Only calls of the program make that necessary. The supervisor keeps no such copy, so the kernel
//! reports the last `close`.

use std::os::fd::OwnedFd;
use std::path::Path;

use rustix::event::PollFlags;
use rustix::io::Result;
use rustix::net::{RecvFlags, SendFlags, Shutdown, SocketAddrUnix, recv, send, shutdown, sockopt};

/// A Unix socket is writable while a quarter of its send buffer is used at most.
pub const FILLER_BYTES: usize = 4_096;
/// The most unread tokens, far fewer than a Unix socket holds. A program that lets more edges pass
/// without a call on the socket misses the later ones.
const TOKENS_MAX: usize = 64;
const QUIETLY: SendFlags = SendFlags::DONTWAIT.union(SendFlags::NOSIGNAL);

/// Controls what `poll` reports for one socket of a program.
pub struct ReadinessProxy {
    /// The supervisor's end.
    own: OwnedFd,
    tokens: usize,
    is_full: bool,
    /// `RDHUP` and `HUP`, which cannot be taken back.
    hung_up: PollFlags,
}

impl ReadinessProxy {
    pub fn new(own: OwnedFd) -> Self {
        Self { own, tokens: 0, is_full: false, hung_up: PollFlags::empty() }
    }

    /// The supervisor's end, for snapshots.
    pub(crate) fn descriptor_mut(&mut self) -> &mut OwnedFd {
        &mut self.own
    }

    /// Prepares the program's end, once it is connected.
    pub(crate) fn arm_error(file: &OwnedFd) -> Result<()> {
        // The kernel doubles it.
        sockopt::set_socket_send_buffer_size(file, 2 * FILLER_BYTES)?;
        send(file, &[0], QUIETLY).map(drop)
    }

    pub(crate) fn signal_readable(&mut self) {
        if self.tokens < TOKENS_MAX && self.hung_up.is_empty() {
            self.tokens += send(&self.own, &[0], QUIETLY).unwrap_or(0);
        }
    }

    /// Without the program's descriptor, the socket can only become more ready.
    pub fn show(&mut self, ready: PollFlags, file: Option<&OwnedFd>) {
        let is_readable = ready.contains(PollFlags::IN);
        match file {
            _ if is_readable && self.tokens == 0 => self.signal_readable(),
            Some(file) if self.hung_up.is_empty() => self.keep_tokens(is_readable.into(), file),
            _ => {}
        }
        match (ready.contains(PollFlags::OUT), self.is_full, file) {
            (true, true, _) => self.drain_buffer(),
            (false, false, Some(file)) => self.fill_buffer(file),
            _ => {}
        }
        let hung_up = ready & (PollFlags::RDHUP | PollFlags::HUP);
        if !self.hung_up.contains(hung_up) {
            let how = if ready.contains(PollFlags::HUP) { Shutdown::Both } else { Shutdown::Write };
            let _ = shutdown(&self.own, how);
            self.hung_up |= hung_up;
        }
    }

    fn keep_tokens(&mut self, count: usize, file: &OwnedFd) {
        while self.tokens > count {
            match recv(file, &mut [0; TOKENS_MAX][..self.tokens - count], RecvFlags::DONTWAIT) {
                Ok((taken @ 1.., _)) => self.tokens -= taken,
                _ => return,
            }
        }
    }

    /// A new error byte follows the filler, because the old one is drained with it.
    fn fill_buffer(&mut self, file: &OwnedFd) {
        self.is_full =
            send(file, &[0; FILLER_BYTES], QUIETLY).and(send(file, &[0], QUIETLY)).is_ok();
    }

    fn drain_buffer(&mut self) {
        let _ = recv(&self.own, &mut [0; 1 + FILLER_BYTES], RecvFlags::DONTWAIT);
        self.is_full = false;
    }

    /// Whether a hang-up of its own end is the supervisor's doing. A token then stays unread, so the
    /// program's `close` adds an error to it.
    pub(crate) fn has_hung_up(&self) -> bool {
        self.hung_up.contains(PollFlags::HUP)
    }

    /// Gives an error to the datagram socket at this path. The readiness proxy of a stream is dropped for that.
    pub fn raise_error(&self, path: &Path) -> Result<()> {
        rustix::net::connect_unspec(&self.own)?;
        rustix::net::connect(&self.own, &SocketAddrUnix::new(path)?)
    }
}
