//! Reads and writes of any kind of descriptor.

use std::mem::offset_of;
use std::os::fd::OwnedFd;

use libc::{mmsghdr, msghdr};
use rustix::event::PollFlags;
use rustix::fs::{FileType, OFlags, Stat, fcntl_getfl, fstat};
use rustix::io::{Errno, Result, ioctl_fionread};
use rustix::net::sockopt::{self, Timeout};
use rustix::net::{RecvFlags, SendFlags, SocketType};
use syscalls::Sysno;
use wrack_history::event::FileAccess;

use super::addresses::put_address;
use super::arguments::MessageFlags;
use super::sockets::find;
use super::stat::kind;
use super::table::{Splice, Transfer};
use super::{
    Caller, DONE, Outcome, Step, datagrams, files, interfaces, is_ready, noise, proc, streams,
};
use crate::linux::memory::{Buffers, Pointer};
use crate::linux::net::Handle;

/// A writable pipe takes this many bytes without waiting, and a writable socket that many.
pub(crate) const PIPE_BYTES: usize = libc::PIPE_BUF;
const SOCKET_BYTES: usize = 32 << 10;

/// What a call reads or writes.
pub struct Message {
    pub buffers: Buffers,
    /// The address of the other side, its length if the call sends, and otherwise the place of
    /// that.
    pub address: Pointer,
    pub length: u32,
    length_at: Pointer,
    has_control: bool,
}

impl Transfer {
    pub fn has(&self, flag: i32) -> bool {
        self.flags.0 & flag != 0
    }

    /// Errors: it names an offset, which a socket does not have.
    fn without_offset(self) -> Result<Self> {
        let is_placed = matches!(
            self.number,
            Sysno::pwrite64 | Sysno::pwritev | Sysno::pread64 | Sysno::preadv
        );
        if is_placed { Err(Errno::SPIPE) } else { Ok(self) }
    }

    pub fn blocks(&self, file: &OwnedFd) -> bool {
        !self.has(libc::MSG_DONTWAIT) && blocks(file)
    }

    /// Whether the call waits in a file of the kernel, which answers at once if the call is wrong for
    /// a pipe or has nothing to do there. `other_end` is how the end is opened that cannot make the call.
    fn blocks_in(&self, file: &OwnedFd, stat: &Stat, other_end: OFlags) -> Result<bool> {
        let is_plain =
            matches!(self.number, Sysno::read | Sysno::readv | Sysno::write | Sysno::writev);
        let flags = fcntl_getfl(file)?;
        Ok(!self.has(libc::MSG_DONTWAIT)
            && !flags.contains(OFlags::NONBLOCK)
            && (kind(stat) != FileType::Fifo
                || is_plain
                    && flags & OFlags::ACCMODE != other_end
                    && self.message()?.buffers.length() > 0))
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
    pub fn finish(&self, length: usize) -> Outcome {
        if matches!(self.number, Sysno::sendmmsg | Sysno::recvmmsg) {
            (self.data + offset_of!(mmsghdr, msg_len) as u64).put_int(length as u32)?;
            return Ok(Step::Return(1));
        }
        Ok(Step::Return(length as i64))
    }
}

impl Message {
    pub(crate) fn put_sender(&self, address: &[u8]) -> Result<()> {
        put_address(self.address, self.length_at, address)
    }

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
pub(crate) fn await_file(caller: &mut Caller<'_>, file: OwnedFd, events: PollFlags) -> Outcome {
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
    match kind(&stat) {
        _ if noise::is_random(&stat) => {
            return call.finish(noise::fill(caller, &call.message()?.buffers)?);
        }
        FileType::RegularFile => {
            caller.note_access(&stat, FileAccess::Read);
            return proc::renew(caller, call.fd, &file, &stat).and(Ok(Step::Kernel));
        }
        FileType::Directory | FileType::CharacterDevice => return Ok(Step::Kernel),
        FileType::Unknown if caller.process().signal_files.iter().any(|(fd, _)| *fd == call.fd) => {
            let is_done =
                !blocks(&file) || caller.has_readable_signal() || caller.is_interrupted(None);
            return Ok(if is_done { Step::Kernel } else { Step::Wait });
        }
        _ => {}
    }
    if let Some(id) = caller.net().socket_of(&stat) {
        caller.notice_close_of_peer(id);
        let is_datagram = caller.net()[id].kind.is_datagram;
        let receive = if is_datagram { datagrams::receive } else { streams::receive };
        return receive(caller, call.without_offset()?, Handle { id, file });
    }
    if !call.blocks_in(&file, &stat, OFlags::WRONLY)? {
        return Ok(Step::Kernel);
    }
    receive_blocking(caller, call, file)
}

fn receive_blocking(caller: &mut Caller<'_>, call: Transfer, file: OwnedFd) -> Outcome {
    let wants_all =
        call.has(libc::MSG_WAITALL) && sockopt::socket_type(&file) == Ok(SocketType::STREAM);
    let is_plain = || Ok::<_, Errno>(!call.has(libc::MSG_PEEK) && !call.message()?.has_control);
    if wants_all && is_plain()? {
        return receive_in_parts(caller, call, file);
    }
    if !is_ready(&file, PollFlags::IN) {
        return await_file(caller, file, PollFlags::IN);
    }
    let lacks_some = wants_all
        && (ioctl_fionread(&file)? as usize) < call.message()?.buffers.length().min(SOCKET_BYTES);
    if lacks_some && !is_ready(&file, PollFlags::RDHUP) {
        return Ok(Step::Retry);
    }
    if call.number == Sysno::recvmmsg || call.flags.0 != 0 {
        let flags = MessageFlags(call.flags.0 | libc::MSG_DONTWAIT);
        return caller.execute(Transfer { flags, ..call }).map(Step::Return);
    }
    Ok(Step::Kernel)
}

/// Fills the buffers from a Unix socket, which may hold less than that.
fn receive_in_parts(caller: &mut Caller<'_>, call: Transfer, file: OwnedFd) -> Outcome {
    let (message, mut done) = (call.message()?, caller.wait().written);
    let mut part = vec![0; SOCKET_BYTES];
    let stopped = loop {
        let room = &mut part[..SOCKET_BYTES.min(message.buffers.length() - done)];
        match rustix::net::recv(&file, &mut *room, RecvFlags::DONTWAIT) {
            Ok((length @ 1.., _)) => {
                done += message.buffers.after(done).scatter(&room[..length])?
            }
            Err(Errno::AGAIN) if !room.is_empty() => break await_file(caller, file, PollFlags::IN),
            Ok(_) | Err(Errno::AGAIN) => break DONE,
            Err(error) => break Err(error),
        }
    };
    caller.wait().written = done;
    match stopped {
        Ok(Step::Wait) => stopped,
        Ok(Step::Kernel) | Err(_) if done == 0 => stopped,
        _ => message.put_sender(&[]).and(call.put_control(&[], 0)).and(call.finish(done)),
    }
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
        caller.notice_close_of_peer(id);
        let send = if caller.net()[id].kind.is_datagram { datagrams::send } else { streams::send };
        return send(caller, call.without_offset()?, Handle { id, file });
    }
    if kind(&stat) == FileType::Socket && caller.net().diagnosing.contains(&stat.st_ino) {
        return interfaces::refuse_diagnosis(call, &file);
    }
    if !call.blocks_in(&file, &stat, OFlags::RDONLY)? {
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
    for (fd, is_source) in [(call.from, true), (call.to, false)] {
        let Some(handle) = find(caller, fd)? else { continue };
        if caller.net()[handle.id].kind.is_datagram {
            caller.note_unmodelled(&format!("calls {} with a socket of UDP", call.number));
            return Err(Errno::INVAL);
        }
        let splice = if is_source { streams::splice_from } else { streams::splice_into };
        return splice(caller, call, handle);
    }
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
