//! Reads and writes of any kind of descriptor.

use std::mem::offset_of;
use std::os::fd::OwnedFd;

use libc::{mmsghdr, msghdr};
use rustix::event::PollFlags;
use rustix::fs::{FileType, OFlags, fcntl_getfl, fstat, major, minor};
use rustix::io::{Errno, Result, ioctl_fionread};
use rustix::net::sockopt::{self, Timeout};
use rustix::net::{SendFlags, SocketType};
use syscalls::Sysno;

use super::arguments::MessageFlags;
use super::sockets::{put_address, read_address};
use super::stat::kind;
use super::table::{Splice, Transfer};
use super::{Caller, Outcome, Step, files, is_ready, proc};
use crate::linux::memory::{Buffers, Pointer};
use crate::linux::net::SocketId;

/// A writable pipe takes this many bytes without waiting, and a writable socket that many.
const PIPE_BYTES: usize = libc::PIPE_BUF;
const SOCKET_BYTES: usize = 32 << 10;
/// The longest payload of UDP.
const DATAGRAM_MAX: usize = 65_507;

/// What a call reads or writes.
pub struct Message {
    pub buffers: Buffers,
    /// The address of the other side, its length if the call sends, and otherwise the place of
    /// that.
    address: Pointer,
    length: u32,
    length_at: Pointer,
    has_control: bool,
}

impl Transfer {
    fn has(&self, flag: i32) -> bool {
        self.flags.0 & flag != 0
    }

    fn blocks(&self, file: &OwnedFd) -> bool {
        !self.has(libc::MSG_DONTWAIT) && blocks(file)
    }

    /// Its only message, or its first one.
    pub fn message(&self) -> Result<Message> {
        let Self { number, data, count, to, to_length: length, from, from_length, .. } = *self;
        let buffers = match number {
            Sysno::readv | Sysno::writev | Sysno::pwritev => data.buffers(count)?,
            Sysno::sendmsg | Sysno::sendmmsg | Sysno::recvmsg | Sysno::recvmmsg => {
                return Message::of_header(data);
            }
            _ => Buffers(vec![(data, count as usize)]),
        };
        let address = if number == Sysno::sendto { to.0 } else { from };
        Ok(Message { buffers, address, length, length_at: from_length, has_control: false })
    }

    /// The result after one message of this length.
    fn finish(&self, length: usize) -> Outcome {
        if matches!(self.number, Sysno::sendmmsg | Sysno::recvmmsg) {
            (self.data + offset_of!(mmsghdr, msg_len) as u64).put_int(length as u32)?;
            return Ok(Step::Return(1));
        }
        Ok(Step::Return(length as i64))
    }
}

impl Message {
    fn of_header(header: Pointer) -> Result<Self> {
        let [address, length, buffers, count, _, control_length] = header.words()?;
        Ok(Self {
            buffers: header.to(buffers).buffers(count)?,
            address: header.to(address),
            length: length as u32,
            length_at: header + offset_of!(msghdr, msg_namelen) as u64,
            has_control: control_length > 0,
        })
    }
}

pub fn blocks(file: &OwnedFd) -> bool {
    fcntl_getfl(file).is_ok_and(|flags| !flags.contains(OFlags::NONBLOCK))
}

/// Waits until a descriptor is ready, or for the timeout of its socket.
pub fn await_file(caller: &mut Caller<'_>, file: OwnedFd, events: PollFlags) -> Outcome {
    let which = if events == PollFlags::IN { Timeout::Recv } else { Timeout::Send };
    let timeout = || sockopt::socket_timeout(&file, which).ok().flatten();
    if caller.time_left_of(|| Ok(timeout().map(|span| span.as_nanos() as u64)))? == 0 {
        return Err(Errno::AGAIN);
    }
    if caller.is_interrupted(None) {
        return Ok(Step::Kernel);
    }
    caller.watch(file, events);
    Ok(Step::Wait)
}

pub fn receive(caller: &mut Caller<'_>, call: Transfer) -> Outcome {
    let file = caller.file(call.fd)?;
    let stat = fstat(&file)?;
    let is_random = matches!((major(stat.st_rdev), minor(stat.st_rdev)), (1, 8 | 9));
    match kind(&stat) {
        FileType::CharacterDevice if is_random => return receive_noise(caller, call),
        FileType::RegularFile => return proc::renew(caller, &file, &stat).and(Ok(Step::Kernel)),
        FileType::Directory | FileType::CharacterDevice => return Ok(Step::Kernel),
        FileType::Unknown if caller.process().signal_files.iter().any(|(fd, _)| *fd == call.fd) => {
            let is_done =
                !blocks(&file) || caller.has_readable_signal() || caller.is_interrupted(None);
            return Ok(if is_done { Step::Kernel } else { Step::Wait });
        }
        _ => {}
    }
    if let Some(id) = caller.net().socket_of(&stat) {
        let socket = &mut caller.net()[id];
        if socket.is_datagram {
            return receive_datagram(caller, call, file, id);
        } else if socket.error.is_some() && ioctl_fionread(&file)? == 0 {
            socket.take_error(&file)?;
        } else if socket.peer.is_none() {
            return Err(Errno::NOTCONN);
        }
    }
    if call.blocks(&file) { receive_blocking(caller, call, file) } else { Ok(Step::Kernel) }
}

fn receive_noise(caller: &mut Caller<'_>, call: Transfer) -> Outcome {
    let buffers = call.message()?.buffers;
    buffers.0.iter().try_for_each(|(start, length)| start.put(&caller.noise(*length)))?;
    call.finish(buffers.length())
}

fn receive_blocking(caller: &mut Caller<'_>, call: Transfer, file: OwnedFd) -> Outcome {
    if !is_ready(&file, PollFlags::IN) {
        return await_file(caller, file, PollFlags::IN);
    }
    let lacks_some = call.has(libc::MSG_WAITALL)
        && (ioctl_fionread(&file)? as usize) < call.message()?.buffers.length().min(SOCKET_BYTES);
    if lacks_some && !is_ready(&file, PollFlags::RDHUP) {
        return Ok(Step::Retry);
    }
    // More than a socket holds arrives in parts, as after a signal.
    if call.number == Sysno::recvmmsg || call.number == Sysno::recvfrom && call.flags.0 != 0 {
        let flags = MessageFlags(call.flags.0 | libc::MSG_DONTWAIT);
        return caller.execute(Transfer { flags, ..call }).map(Step::Return);
    }
    Ok(Step::Kernel)
}

fn receive_datagram(
    caller: &mut Caller<'_>,
    call: Transfer,
    file: OwnedFd,
    id: SocketId,
) -> Outcome {
    let (from, bytes) = match caller.net().receive_datagram(id, &file, call.has(libc::MSG_PEEK)) {
        Some(datagram) => datagram?,
        None if call.blocks(&file) => return await_file(caller, file, PollFlags::IN),
        None => return Err(Errno::AGAIN),
    };
    let message = call.message()?;
    let length = message.buffers.scatter(&bytes)?;
    put_address(message.address, message.length_at, from, &caller.net()[id])?;
    if matches!(call.number, Sysno::recvmsg | Sysno::recvmmsg) {
        // It has no control messages, and these flags.
        let flags = if length < bytes.len() { libc::MSG_TRUNC as u64 } else { 0 };
        (call.data + offset_of!(msghdr, msg_controllen) as u64).put_words(&[0, flags])?;
    }
    call.finish(if call.has(libc::MSG_TRUNC) { bytes.len() } else { length })
}

pub fn send(caller: &mut Caller<'_>, call: Transfer) -> Outcome {
    let file = caller.file(call.fd)?;
    let stat = fstat(&file)?;
    match kind(&stat) {
        FileType::RegularFile => return files::write(caller, call, &file, &stat),
        FileType::CharacterDevice => return Ok(Step::Kernel),
        _ => {}
    }
    if let Some(id) = caller.net().socket_of(&stat) {
        let socket = &mut caller.net()[id];
        socket.take_error(&file)?;
        if socket.is_datagram {
            return send_datagram(caller, call, id);
        }
        let to = socket.peer.ok_or(Errno::NOTCONN)?;
        if caller.machine.try_trap_before_send(caller.tid, to.ip()) {
            return Ok(Step::Retry);
        }
    }
    if !call.blocks(&file) {
        return Ok(Step::Kernel);
    }
    let (message, is_pipe) = (call.message()?, kind(&stat) == FileType::Fifo);
    let part_max = if is_pipe { PIPE_BYTES } else { SOCKET_BYTES };
    let is_stream = || is_pipe || sockopt::socket_type(&file) == Ok(SocketType::STREAM);
    if message.buffers.length() > part_max && !message.has_control && is_stream() {
        return send_in_parts(caller, call, file, is_pipe);
    }
    match is_ready(&file, PollFlags::OUT) {
        true => Ok(Step::Kernel),
        false => await_file(caller, file, PollFlags::OUT),
    }
}

fn send_datagram(caller: &mut Caller<'_>, call: Transfer, id: SocketId) -> Outcome {
    let (Message { buffers, address, length, .. }, now) = (call.message()?, caller.machine.now);
    let to = match address.is_null() {
        true => caller.net()[id].peer.ok_or(Errno::DESTADDRREQ)?,
        false => read_address(address, length)?,
    };
    if caller.machine.try_trap_before_send(caller.tid, to.ip()) {
        return Ok(Step::Retry);
    }
    if buffers.length() > DATAGRAM_MAX {
        return Err(Errno::MSGSIZE);
    }
    caller.net().send_datagram(id, to, buffers.gather(0, DATAGRAM_MAX)?, now)?;
    call.finish(buffers.length())
}

/// Writes more than a pipe or socket takes at once.
fn send_in_parts(caller: &mut Caller<'_>, call: Transfer, file: OwnedFd, is_pipe: bool) -> Outcome {
    let (buffers, flags) = (call.message()?.buffers, SendFlags::DONTWAIT | SendFlags::NOSIGNAL);
    let (mut written, mut is_broken) = (caller.wait().written, false);
    while written < buffers.length() && !is_broken && is_ready(&file, PollFlags::OUT) {
        let result = match is_pipe {
            true => rustix::io::write(&file, &buffers.gather(written, PIPE_BYTES)?),
            false => rustix::net::send(&file, &buffers.gather(written, SOCKET_BYTES)?, flags),
        };
        (written, is_broken) = (written + result.unwrap_or(0), result.is_err());
    }
    caller.wait().written = written;
    let is_over = written == buffers.length() || is_broken;
    match if is_over { Ok(Step::Kernel) } else { await_file(caller, file, PollFlags::OUT) } {
        Ok(Step::Kernel) | Err(_) if written > 0 => call.finish(written),
        outcome => outcome,
    }
}

/// `sendfile` and `splice`, which may copy less than was asked for.
pub fn splice(caller: &mut Caller<'_>, mut call: Splice) -> Outcome {
    for (fd, events) in [(call.from, PollFlags::IN), (call.to, PollFlags::OUT)] {
        let file = caller.file(fd)?;
        let stat = fstat(&file)?;
        match kind(&stat) {
            FileType::RegularFile | FileType::CharacterDevice => {}
            _ if call.flags & libc::SPLICE_F_NONBLOCK != 0 || !blocks(&file) => {}
            _ if !is_ready(&file, events) => return await_file(caller, file, events),
            FileType::Fifo => call.count = call.count.min(PIPE_BYTES as u64),
            _ => call.count = call.count.min(SOCKET_BYTES as u64),
        }
    }
    files::splice(caller, call)
}
