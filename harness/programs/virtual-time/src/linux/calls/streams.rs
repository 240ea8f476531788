//! Reads and writes of TCP. The supervisor copies the bytes between the memory of a program and the
//! queues of its connection. Sources: recv(2), send(2); `tcp.c` of Linux.

use std::os::fd::OwnedFd;

use rustix::event::PollFlags;
use rustix::fs::{FileType, SeekFrom, fstat, seek, tell};
use rustix::io::{Errno, Result};
use syscalls::Sysno;

use super::sockets::await_socket;
use super::stat::kind;
use super::table::{Splice, Transfer};
use super::transfer::{PIPE_BYTES, await_file, blocks};
use super::{Caller, DONE, Outcome, Step, is_ready};
use crate::linux::net::Handle;

/// The most bytes that `sendfile` and `splice` take from a file at once.
const PART_BYTES: usize = 64 << 10;

/// The number of bytes that can be read. With 0, the call must wait; `None` is the end.
///
/// Errors: that of the connection, unless the call `has_some` bytes to return first.
fn readable(caller: &mut Caller<'_>, handle: &Handle, has_some: bool) -> Result<Option<usize>> {
    let net = caller.net();
    let Some(connection) = &net[handle.id].connection else {
        return net.take_error(handle).and(Err(Errno::NOTCONN));
    };
    match connection.incoming.unread() {
        0 if connection.incoming.has_ended => Ok(None),
        0 if connection.is_shut_for_reading() && has_some => Ok(None),
        0 if connection.is_shut_for_reading() => net.take_error(handle).and(Ok(None)),
        count => Ok(Some(count)),
    }
}

fn peek(caller: &mut Caller<'_>, handle: &Handle, length: usize) -> Vec<u8> {
    let connection = caller.net()[handle.id].connection.as_ref();
    connection.map(|connection| connection.incoming.peek(length)).unwrap_or_default()
}

pub fn receive(caller: &mut Caller<'_>, call: Transfer, handle: Handle) -> Outcome {
    if call.has(libc::MSG_OOB | libc::MSG_ERRQUEUE) {
        return Err(if call.has(libc::MSG_OOB) { Errno::INVAL } else { Errno::AGAIN });
    }
    let (message, now, peeks) = (call.message()?, caller.machine.now, call.has(libc::MSG_PEEK));
    let (wanted, mut done) = (message.buffers.length(), caller.wait().written);
    if wanted == 0 && matches!(call.number, Sysno::read | Sysno::readv) {
        return DONE;
    }
    let finish =
        |length| message.put_sender(&[]).and(call.put_control(&[], 0)).and(call.finish(length));
    loop {
        let Some(unread) = readable(caller, &handle, done > 0)? else { return finish(done) };
        if unread == 0 {
            break;
        }
        let bytes = peek(caller, &handle, wanted - done);
        if !call.has(libc::MSG_TRUNC) {
            message.buffers.after(done).scatter(&bytes)?;
        }
        done += bytes.len();
        if peeks {
            break;
        }
        caller.net().consume(&handle, bytes.len(), now);
        if done == wanted {
            return finish(done);
        }
    }
    let connection = caller.net()[handle.id].connection.as_ref().ok_or(Errno::NOTCONN)?;
    let least =
        if call.has(libc::MSG_WAITALL) { wanted } else { connection.settings().readable_bytes };
    let is_enough = done >= least.min(wanted).max(1) || connection.is_shut_for_reading();
    // Neither the rest of a peek nor a few bytes below `SO_RCVLOWAT` make the socket ready anew.
    let looks_again = peeks && done > 0 || connection.settings().readable_bytes > 1;
    if is_enough || !call.blocks(&handle.file) {
        return if done > 0 { finish(done) } else { Err(Errno::AGAIN) };
    }
    caller.wait().written = if peeks { 0 } else { done };
    let events = if looks_again { PollFlags::RDHUP } else { PollFlags::IN };
    let wait = if done > 0 { await_file } else { await_socket };
    match wait(caller, handle.file, events) {
        Ok(Step::Kernel) | Err(_) if done > 0 => finish(done),
        Ok(Step::Wait) if looks_again => Ok(Step::Retry),
        outcome => outcome,
    }
}

/// The number of bytes that can be written.
///
/// Errors: that of the connection, which stays if the call `has_some` bytes to report first.
fn writable(caller: &mut Caller<'_>, handle: &Handle, has_some: bool) -> Result<usize> {
    let net = caller.net();
    match net[handle.id].connection.as_ref().filter(|one| !one.is_shut_for_writing()) {
        Some(connection) => Ok(connection.room()),
        None if has_some => Err(Errno::PIPE),
        None => net.take_error(handle).and(Err(Errno::PIPE)),
    }
}

/// A call that writes to a connection.
struct Writing {
    length: usize,
    /// Whether it waits if its descriptor blocks.
    may_wait: bool,
    signals: bool,
}

/// Writes what `source` returns for a number of bytes that are done and one that there is room for,
/// until that is nothing.
fn write(
    caller: &mut Caller<'_>,
    handle: Handle,
    writing: Writing,
    mut source: impl FnMut(usize, usize) -> Result<Vec<u8>>,
) -> Outcome {
    let (mut done, now) = (caller.wait().written, caller.machine.now);
    if let Some(peer) = caller.net()[handle.id].peer
        && caller.stops_at_send(peer.ip())
    {
        return Ok(Step::Retry);
    }
    let stopped = loop {
        let room = match writable(caller, &handle, done > 0) {
            Ok(_) if done == writing.length => break DONE,
            Ok(0) if !(writing.may_wait && blocks(&handle.file)) => break Err(Errno::AGAIN),
            Ok(0) if done > 0 => break await_file(caller, handle.file, PollFlags::OUT),
            Ok(0) => return await_socket(caller, handle.file, PollFlags::OUT),
            Ok(room) => room,
            Err(Errno::PIPE) if done == 0 && writing.signals => return break_pipe(caller),
            Err(error) => break Err(error),
        };
        match source(done, room.min(writing.length - done)) {
            Ok(bytes) if !bytes.is_empty() => {
                caller.net().write(&handle, &bytes, now);
                done += bytes.len();
            }
            result => break result.and(DONE),
        }
    };
    caller.wait().written = done;
    match stopped {
        Ok(Step::Wait) => stopped,
        Err(error) if done == 0 => Err(error),
        _ => Ok(Step::Return(done as i64)),
    }
}

fn break_pipe(caller: &mut Caller<'_>) -> Outcome {
    let own = caller.thread().own_id();
    caller.thread().is_alerted = true;
    caller.execute_raw(Sysno::tkill, &[own as u64, libc::SIGPIPE as u64]).and(Err(Errno::PIPE))
}

pub fn send(caller: &mut Caller<'_>, call: Transfer, handle: Handle) -> Outcome {
    if call.has(libc::MSG_OOB) {
        caller.note_unmodelled("sends urgent data (MSG_OOB)");
    }
    // Linux refuses Fast Open in the same way where it is switched off.
    if call.has(libc::MSG_OOB | libc::MSG_FASTOPEN) {
        return Err(Errno::OPNOTSUPP);
    }
    let buffers = call.message()?.buffers;
    let (may_wait, signals) = (!call.has(libc::MSG_DONTWAIT), !call.has(libc::MSG_NOSIGNAL));
    let writing = Writing { length: buffers.length(), may_wait, signals };
    match write(caller, handle, writing, |done, room| buffers.gather(done, room))? {
        Step::Return(length @ 0..) => call.finish(length as usize),
        step => Ok(step),
    }
}

impl Splice {
    fn await_pipe(self, caller: &mut Caller<'_>, pipe: OwnedFd, events: PollFlags) -> Outcome {
        let blocks = self.flags & libc::SPLICE_F_NONBLOCK == 0 && blocks(&pipe);
        if blocks { await_socket(caller, pipe, events) } else { Err(Errno::AGAIN) }
    }

    /// Reads from its file, and advances the offset.
    fn read(self, file: &OwnedFd, length: usize) -> Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        let offset =
            if self.from_offset.is_null() { tell(file)? } else { self.from_offset.word()? };
        let length = rustix::io::pread(file, &mut bytes, offset)?;
        bytes.truncate(length);
        let end = offset + length as u64;
        match self.from_offset.is_null() {
            true => seek(file, SeekFrom::Start(end)).and(Ok(bytes)),
            false => self.from_offset.put_words(&[end]).and(Ok(bytes)),
        }
    }
}

/// `sendfile` from a file, or `splice` from a pipe.
pub(crate) fn splice_into(caller: &mut Caller<'_>, call: Splice, handle: Handle) -> Outcome {
    let from = caller.file(call.from)?;
    let writing = Writing { length: call.count as usize, may_wait: true, signals: true };
    match (call.number, kind(&fstat(&from)?)) {
        (Sysno::sendfile, FileType::RegularFile) => {
            write(caller, handle, writing, |_, room| call.read(&from, room.min(PART_BYTES)))
        }
        (Sysno::splice, FileType::Fifo) => {
            if caller.wait().written == 0 && !is_ready(&from, PollFlags::IN) {
                return call.await_pipe(caller, from, PollFlags::IN);
            }
            write(caller, handle, writing, |_, room| {
                let mut bytes = vec![0; room.min(PART_BYTES)];
                let has_more = is_ready(&from, PollFlags::IN);
                let length = if has_more { rustix::io::read(&from, &mut bytes)? } else { 0 };
                bytes.truncate(length);
                Ok(bytes)
            })
        }
        _ => Err(Errno::INVAL),
    }
}

/// `splice` or `sendfile` into a pipe.
pub(crate) fn splice_from(caller: &mut Caller<'_>, call: Splice, handle: Handle) -> Outcome {
    let (pipe, now, mut done) = (caller.file(call.to)?, caller.machine.now, 0);
    if kind(&fstat(&pipe)?) != FileType::Fifo {
        return Err(Errno::INVAL);
    }
    if !is_ready(&pipe, PollFlags::OUT) {
        return call.await_pipe(caller, pipe, PollFlags::OUT);
    }
    while done < call.count as usize && is_ready(&pipe, PollFlags::OUT) {
        match readable(caller, &handle, done > 0)? {
            Some(0) if done == 0 && !blocks(&handle.file) => return Err(Errno::AGAIN),
            Some(0) if done == 0 => return await_socket(caller, handle.file, PollFlags::IN),
            Some(0) | None => break,
            Some(_) => {}
        }
        let bytes = peek(caller, &handle, PIPE_BYTES.min(call.count as usize - done));
        let length = rustix::io::write(&pipe, &bytes)?;
        caller.net().consume(&handle, length, now);
        done += length;
    }
    Ok(Step::Return(done as i64))
}
