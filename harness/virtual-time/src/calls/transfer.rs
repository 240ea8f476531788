//! Reads and writes of any kind of descriptor.

use std::os::fd::OwnedFd;

use rustix::event::PollFlags;
use rustix::fs::{FileType, OFlags, Stat, fcntl_getfl, fstat, major, minor};
use rustix::io::{Errno, Result, ioctl_fionread};
use rustix::net::sockopt::{self, Timeout};
use rustix::net::{SendFlags, SocketType};
use syscalls::Sysno;

use super::sockets::{address_at, put_address};
use super::{Call, Outcome, Step, is_ready};
use crate::machine::Machine;
use crate::memory::{Buffers, Memory};
use crate::net::SocketId;

/// A writable pipe takes this many bytes without waiting, and a writable socket that many.
const PIPE_BYTES: usize = libc::PIPE_BUF;
const SOCKET_BYTES: usize = 32 << 10;
/// The longest payload of UDP.
const DATAGRAM_MAX: usize = 65_507;
/// The length of a `msghdr`, which the length of the message follows in a `mmsghdr`.
const HEADER_BYTES: u64 = 56;

/// What a call reads or writes.
pub(super) struct Message {
    pub buffers: Buffers,
    /// The place of the other side's address, and its length or the place of that.
    address: (u64, u64),
    has_control: bool,
}

impl Call {
    fn flags(&self) -> i32 {
        match self.number {
            Sysno::sendto | Sysno::recvfrom | Sysno::sendmmsg | Sysno::recvmmsg => self.int(3),
            Sysno::sendmsg | Sysno::recvmsg => self.int(2),
            _ => 0,
        }
    }

    /// Its only message, or its first one.
    pub(super) fn message(&self) -> Result<Message> {
        let Self { tid, number, arguments: [_, data, count, _, address, length] } = *self;
        let plain = |buffers, address| Ok(Message { buffers, address, has_control: false });
        match number {
            Sysno::read | Sysno::write | Sysno::pwrite64 => {
                plain(Buffers(vec![(data, count as usize)]), (0, 0))
            }
            Sysno::sendto | Sysno::recvfrom => {
                plain(Buffers(vec![(data, count as usize)]), (address, length))
            }
            Sysno::readv | Sysno::writev | Sysno::pwritev => {
                plain(tid.buffers(data, count)?, (0, 0))
            }
            _ => {
                let [address, length, buffers, count, _, control] = tid.words(data)?;
                let length = if matches!(number, Sysno::sendmsg | Sysno::sendmmsg) {
                    length
                } else {
                    data + 8
                };
                Ok(Message {
                    buffers: tid.buffers(buffers, count)?,
                    address: (address, length),
                    has_control: control > 0,
                })
            }
        }
    }

    /// The result after one message of this length.
    fn transferred(&self, length: usize) -> Outcome {
        if matches!(self.number, Sysno::sendmmsg | Sysno::recvmmsg) {
            self.tid.put(self.arguments[1] + HEADER_BYTES, &(length as u32).to_ne_bytes())?;
            return Ok(Step::Return(1));
        }
        Ok(Step::Return(length as i64))
    }
}

pub(super) fn kind(stat: &Stat) -> FileType {
    FileType::from_raw_mode(stat.st_mode)
}

pub(super) fn blocks(file: &OwnedFd, flags: i32) -> bool {
    flags & libc::MSG_DONTWAIT == 0
        && fcntl_getfl(file).is_ok_and(|flags| !flags.contains(OFlags::NONBLOCK))
}

impl Machine {
    pub(super) fn receive(&mut self, call: Call) -> Outcome {
        let tid = call.tid;
        let file = self.file(tid, call.int(0))?;
        let stat = fstat(&file)?;
        let signal_files = &self.processes[&self.threads[tid].pid].signal_files;
        match kind(&stat) {
            FileType::CharacterDevice
                if matches!((major(stat.st_rdev), minor(stat.st_rdev)), (1, 8 | 9)) =>
            {
                let buffers = call.message()?.buffers;
                buffers.0.iter().try_for_each(|(address, length)| {
                    self.fill_with_noise(tid, *address, *length)
                })?;
                return call.transferred(buffers.length());
            }
            FileType::RegularFile | FileType::Directory | FileType::CharacterDevice => {
                return Ok(Step::Kernel);
            }
            FileType::Unknown
                if signal_files.iter().any(|(descriptor, _)| *descriptor == call.int(0)) =>
            {
                let is_done = !blocks(&file, 0)
                    || self.has_readable_signal(tid)
                    || self.is_interrupted(tid, None);
                return Ok(if is_done { Step::Kernel } else { Step::Wait });
            }
            _ => {}
        }
        match self.net.socket_of(&stat) {
            Some(socket) if self.net[socket].is_datagram => {
                return self.receive_datagram(call, file, socket);
            }
            Some(socket) if self.net[socket].error.is_some() && ioctl_fionread(&file)? == 0 => {
                self.take_error(socket, &file)?
            }
            Some(socket) if self.net[socket].peer.is_none() => return Err(Errno::NOTCONN),
            _ => {}
        }
        if !blocks(&file, call.flags()) {
            return Ok(Step::Kernel);
        }
        if !is_ready(&file, PollFlags::IN) {
            return self.await_file(call, file, PollFlags::IN);
        }
        let lacks_some = call.flags() & libc::MSG_WAITALL != 0
            && (ioctl_fionread(&file)? as usize)
                < call.message()?.buffers.length().min(SOCKET_BYTES);
        match call.number {
            _ if lacks_some && !is_ready(&file, PollFlags::RDHUP) => Ok(Step::Retry),
            // More than a socket holds arrives in parts, as after a signal.
            Sysno::recvfrom | Sysno::recvmmsg
                if call.flags() != 0 || call.number == Sysno::recvmmsg =>
            {
                self.execute(call.with(3, (call.flags() | libc::MSG_DONTWAIT) as u64))
                    .map(Step::Return)
            }
            _ => Ok(Step::Kernel),
        }
    }

    /// Waits until a descriptor is ready, or for the timeout of its socket.
    pub(super) fn await_file(&mut self, call: Call, file: OwnedFd, events: PollFlags) -> Outcome {
        let which = if events == PollFlags::IN { Timeout::Recv } else { Timeout::Send };
        let timeout = || {
            Ok(sockopt::socket_timeout(&file, which)
                .ok()
                .flatten()
                .map(|timeout| timeout.as_nanos() as u64))
        };
        if self.time_left_of(call.tid, timeout)? == 0 {
            return Err(Errno::AGAIN);
        }
        if self.is_interrupted(call.tid, None) {
            return Ok(Step::Kernel);
        }
        self.watch(call.tid, file, events);
        Ok(Step::Wait)
    }

    fn receive_datagram(&mut self, call: Call, file: OwnedFd, socket: SocketId) -> Outcome {
        let (tid, flags) = (call.tid, call.flags());
        let Some(datagram) = self.net.receive_datagram(socket, &file, flags & libc::MSG_PEEK != 0)
        else {
            return if blocks(&file, flags) {
                self.await_file(call, file, PollFlags::IN)
            } else {
                Err(Errno::AGAIN)
            };
        };
        let ((from, bytes), message) = (datagram?, call.message()?);
        let length = message.buffers.scatter(tid, &bytes)?;
        put_address(tid, message.address, from, self.net[socket].is_v6)?;
        if matches!(call.number, Sysno::recvmsg | Sysno::recvmmsg) {
            // It has no control messages, and these flags.
            tid.put_words(
                call.arguments[1] + 40,
                &[0, if length < bytes.len() { libc::MSG_TRUNC as u64 } else { 0 }],
            )?;
        }
        call.transferred(if flags & libc::MSG_TRUNC == 0 { length } else { bytes.len() })
    }

    pub(super) fn send(&mut self, call: Call) -> Outcome {
        let tid = call.tid;
        let file = self.file(tid, call.int(0))?;
        let stat = fstat(&file)?;
        match kind(&stat) {
            FileType::RegularFile => return self.write_file(call, &file, &stat),
            FileType::CharacterDevice => return Ok(Step::Kernel),
            _ => {}
        }
        if let Some(socket) = self.net.socket_of(&stat) {
            self.take_error(socket, &file)?;
            let message = self.net[socket].is_datagram.then(|| call.message()).transpose()?;
            let named = message
                .as_ref()
                .map(|message| message.address)
                .filter(|(address, _)| *address != 0);
            let to = named
                .map(|(address, length)| address_at(tid, address, length))
                .transpose()?
                .or(self.net[socket].peer);
            let to =
                to.ok_or(if message.is_some() { Errno::DESTADDRREQ } else { Errno::NOTCONN })?;
            if self.before_send(tid, to.ip()) {
                return Ok(Step::Retry);
            }
            if let Some(Message { buffers, .. }) = message {
                let length = Some(buffers.length())
                    .filter(|length| *length <= DATAGRAM_MAX)
                    .ok_or(Errno::MSGSIZE)?;
                self.net.send_datagram(socket, to, buffers.gather(tid, 0, length)?, self.now)?;
                return call.transferred(length);
            }
        }
        if !blocks(&file, call.flags()) {
            return Ok(Step::Kernel);
        }
        let (message, is_pipe) = (call.message()?, kind(&stat) == FileType::Fifo);
        let part_max = if is_pipe { PIPE_BYTES } else { SOCKET_BYTES };
        let is_stream = || is_pipe || sockopt::socket_type(&file) == Ok(SocketType::STREAM);
        if message.buffers.length() > part_max && !message.has_control && is_stream() {
            return self.write_in_parts(call, file, &message.buffers, part_max);
        }
        if is_ready(&file, PollFlags::OUT) {
            Ok(Step::Kernel)
        } else {
            self.await_file(call, file, PollFlags::OUT)
        }
    }

    /// Writes more than a pipe or socket takes at once.
    fn write_in_parts(
        &mut self,
        call: Call,
        file: OwnedFd,
        buffers: &Buffers,
        part_max: usize,
    ) -> Outcome {
        let (tid, length) = (call.tid, buffers.length());
        let mut written = self.threads[tid].wait.written;
        let mut is_broken = false;
        while written < length && !is_broken && is_ready(&file, PollFlags::OUT) {
            let part = buffers.gather(tid, written, part_max)?;
            let result = match part_max {
                PIPE_BYTES => rustix::io::write(&file, &part),
                _ => rustix::net::send(&file, &part, SendFlags::DONTWAIT | SendFlags::NOSIGNAL),
            };
            (written, is_broken) = (written + result.unwrap_or(0), result.is_err());
        }
        self.threads[tid].wait.written = written;
        let outcome = if written == length || is_broken {
            Ok(Step::Kernel)
        } else {
            self.await_file(call, file, PollFlags::OUT)
        };
        match outcome {
            Ok(Step::Kernel) | Err(_) if written > 0 => call.transferred(written),
            outcome => outcome,
        }
    }

    /// `sendfile` and `splice`, which may copy less than was asked for.
    pub(super) fn copy(&mut self, call: Call) -> Outcome {
        let (from, to, count) = if call.number == Sysno::sendfile { (1, 0, 3) } else { (0, 2, 4) };
        let mut length = call.arguments[count];
        for (place, events) in [(from, PollFlags::IN), (to, PollFlags::OUT)] {
            let file = self.file(call.tid, call.int(place))?;
            let stat = fstat(&file)?;
            let waits =
                call.number == Sysno::sendfile || call.int(5) & libc::SPLICE_F_NONBLOCK as i32 == 0;
            match kind(&stat) {
                FileType::RegularFile if place == to => self.changed_for_good(call.tid, &stat),
                FileType::RegularFile | FileType::CharacterDevice => {}
                _ if !waits || !blocks(&file, 0) => {}
                _ if !is_ready(&file, events) => return self.await_file(call, file, events),
                other => {
                    length =
                        length
                            .min(if other == FileType::Fifo { PIPE_BYTES } else { SOCKET_BYTES }
                                as u64)
                }
            }
        }
        self.execute(call.with(count, length)).map(Step::Return)
    }
}
