//! Sockets of IPv4 and IPv6. A Unix socket stands for each: see [`crate::linux::net`]. Calls on all
//! other sockets go to the kernel.

use std::net::SocketAddr;
use std::os::fd::OwnedFd;

use rustix::event::PollFlags;
use rustix::fs::{fcntl_getfl, fcntl_setfl, fstat};
use rustix::io::{Errno, Result};
use rustix::net::Shutdown;
use rustix::net::sockopt::{self, Timeout};
use syscalls::Sysno;

use super::addresses::{address_bytes, family_at, put_address, read_address_for};
use super::arguments::{Family, Fd};
use super::poll::{Interest, interests_in};
use super::table::{CreateSocket, GetAddress, SetAddress};
use super::transfer::{await_file, blocks};
use super::{Caller, DONE, Outcome, Step, interfaces};
use crate::linux::memory::Pointer;
use crate::linux::net::{Handle, Kind, SocketId, State};

/// The bits of a kind of socket that are no flags.
const KIND_MASK: i32 = 0xf;
/// The result with which the kernel repeats a call after a signal, if its handler wants that.
pub const RESTART: i64 = -512;

/// The socket behind a descriptor; `None` if it is not of the network.
pub fn find(caller: &mut Caller<'_>, fd: Fd) -> Result<Option<Handle>> {
    let file = caller.file(fd)?;
    caller.notice_closes();
    Ok(caller.net().socket_of(&fstat(&file)?).map(|id| Handle { id, file }))
}

impl Caller<'_> {
    /// `close` does not stop, but within a host its effect must be there at the next call.
    pub(super) fn notice_closes(&mut self) {
        let (host, now) = (self.thread().host, self.machine.now);
        self.net().notice_closes_within(host, now);
    }

    /// A `close` on another host was noticed at the end of its turn.
    pub(super) fn notice_close_of_peer(&mut self, id: SocketId) {
        if self.net().is_local(id) {
            self.notice_closes();
        }
    }

    /// Executes a call of the supervisor's own in the thread.
    pub(super) fn execute_or_fail(&mut self, number: Sysno, arguments: &[u64]) -> Result<u64> {
        let result = self.execute_raw(number, arguments)?;
        u64::try_from(result).map_err(|_| Errno::from_raw_os_error(-result as i32))
    }

    /// Names a program that sends to many hosts at once.
    pub(super) fn check_single(&mut self, to: SocketAddr) -> Result<()> {
        if !self.net().is_for_many(to.ip()) {
            return Ok(());
        }
        self.note_unmodelled("sends to a multicast or broadcast address");
        Err(Errno::NETUNREACH)
    }
}

/// Waits until a socket is ready, for its timeout, or for a signal. Source: signal(7).
pub(crate) fn await_socket(caller: &mut Caller<'_>, file: OwnedFd, events: PollFlags) -> Outcome {
    match await_file(caller, file, events)? {
        Step::Kernel if caller.wait().until.flatten().is_some() => Err(Errno::INTR),
        Step::Kernel => restart(caller),
        step => Ok(step),
    }
}

/// Lets a signal interrupt the call. The kernel repeats only a call that it has not skipped.
pub fn restart(caller: &mut Caller<'_>) -> Outcome {
    caller.execute_raw(Sysno::getpid, &[]).and(Ok(Step::Return(RESTART)))
}

pub fn create(caller: &mut Caller<'_>, call: CreateSocket) -> Outcome {
    match call.family.0 {
        libc::AF_INET | libc::AF_INET6 => {}
        libc::AF_NETLINK => return interfaces::create_netlink(caller, call),
        _ => return Ok(Step::Kernel),
    }
    let is_datagram = match (call.kind.0 & KIND_MASK, call.protocol) {
        (libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => false,
        (libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => true,
        (libc::SOCK_DGRAM, libc::IPPROTO_ICMP | libc::IPPROTO_ICMPV6) => return Err(Errno::ACCESS),
        (libc::SOCK_RAW, 1..) => return Err(Errno::PERM),
        _ => return Err(Errno::PROTONOSUPPORT),
    };
    let family = Family(libc::AF_UNIX);
    let result = caller.execute(CreateSocket { family, protocol: 0, ..call })?;
    if let Ok(file) = caller.file(Fd(result as i32)) {
        let (host, is_v6) = (caller.thread().host, call.family.0 == libc::AF_INET6);
        caller.net().open(host, Kind { is_datagram, is_v6 }, file)?;
    }
    Ok(Step::Return(result))
}

fn copy_timeouts(from: &OwnedFd, to: &OwnedFd) -> Result<()> {
    for which in [Timeout::Recv, Timeout::Send] {
        if let timeout @ Some(_) = sockopt::socket_timeout(from, which)? {
            sockopt::set_socket_timeout(to, which, timeout)?;
        }
    }
    Ok(())
}

/// Puts a new Unix socket behind the descriptor of a socket that connects or listens once more.
fn renew_if_spent(caller: &mut Caller<'_>, fd: Fd, old: Handle) -> Result<Handle> {
    if !caller.net()[old.id].is_spent {
        return Ok(old);
    }
    let flags = caller.execute_or_fail(Sysno::fcntl, &[fd.0 as u64, libc::F_GETFD as u64])?;
    let flags = if flags == 0 { 0 } else { libc::O_CLOEXEC as u64 };
    let kind = [libc::AF_UNIX as u64, libc::SOCK_STREAM as u64, 0];
    let (new, interests) =
        (caller.execute_or_fail(Sysno::socket, &kind)?, interests_in(caller, fd));
    caller.execute_or_fail(Sysno::dup3, &[new, fd.0 as u64, flags])?;
    caller.execute_or_fail(Sysno::close, &[new])?;
    for Interest { epoll, events, data } in interests {
        let event = caller.lend(&[&events.to_ne_bytes()[..], &data.to_ne_bytes()].concat());
        let add = [epoll, libc::EPOLL_CTL_ADD as u64, fd.0 as u64, event.address];
        caller.execute_or_fail(Sysno::epoll_ctl, &add)?;
    }
    let handle = Handle { id: old.id, file: caller.file(fd)? };
    fcntl_setfl(&handle.file, fcntl_getfl(&old.file)?)?;
    copy_timeouts(&old.file, &handle.file)?;
    caller.net().renew(&handle).and(Ok(handle))
}

pub fn bind(caller: &mut Caller<'_>, call: SetAddress) -> Outcome {
    let Some(mut handle) = find(caller, call.fd)? else { return Ok(Step::Kernel) };
    let (now, socket) = (caller.machine.now, &caller.net()[handle.id]);
    let address = read_address_for(socket.kind, call.address.0, call.length)?;
    if socket.connection.is_none() && socket.backlog.is_none() {
        handle = renew_if_spent(caller, call.fd, handle)?;
    }
    if caller.is_wrack() && caller.net().bind_as_caller(handle.id, address) {
        return DONE;
    }
    caller.net().bind(&handle, address, now).and(DONE)
}

pub fn listen(caller: &mut Caller<'_>, call: SetAddress) -> Outcome {
    let Some(mut handle) = find(caller, call.fd)? else { return Ok(Step::Kernel) };
    let (now, socket) = (caller.machine.now, &caller.net()[handle.id]);
    if socket.kind.is_datagram {
        return Err(Errno::OPNOTSUPP);
    }
    if socket.connection.is_none() && socket.backlog.is_none() {
        handle = renew_if_spent(caller, call.fd, handle)?;
    }
    caller.net().listen(&handle, call.backlog as u32, now).and(DONE)
}

pub fn connect(caller: &mut Caller<'_>, call: SetAddress) -> Outcome {
    let Some(mut handle) = find(caller, call.fd)? else { return Ok(Step::Kernel) };
    let (now, kind) = (caller.machine.now, caller.net()[handle.id].kind);
    let to = match family_at(call.address.0, call.length)? {
        libc::AF_UNSPEC => None,
        _ => Some(read_address_for(kind, call.address.0, call.length)?),
    };
    if kind.is_datagram {
        to.map(|to| caller.check_single(to)).transpose()?;
        return caller.net().associate(&handle, to, now).and(DONE);
    }
    let Some(to) = to else {
        caller.net().disconnect(&handle, now);
        return DONE;
    };
    let socket = &caller.net()[handle.id];
    if socket.was_reported || socket.backlog.is_some() {
        return Err(Errno::ISCONN);
    }
    if socket.connection.is_none() {
        handle = renew_if_spent(caller, call.fd, handle)?;
        caller.net().connect(&handle, to, now)?;
        if !blocks(&handle.file) {
            return Err(Errno::INPROGRESS);
        }
    }
    await_connection(caller, handle)
}

/// The first `connect` that finds the handshake over reports its result. Source:
/// `__inet_stream_connect`.
fn await_connection(caller: &mut Caller<'_>, handle: Handle) -> Outcome {
    let (now, net) = (caller.machine.now, caller.net());
    match net[handle.id].state() {
        State::SynSent | State::SynReceived if !blocks(&handle.file) => Err(Errno::ALREADY),
        State::SynSent | State::SynReceived => await_socket(caller, handle.file, PollFlags::OUT)
            .map_err(|error| if error == Errno::AGAIN { Errno::INPROGRESS } else { error }),
        State::Closed | State::TimeWait => {
            let error = net.take_error(&handle);
            net.disconnect(&handle, now);
            error.and(Err(Errno::CONNABORTED))
        }
        _ => {
            net[handle.id].was_reported = true;
            DONE
        }
    }
}

pub fn accept(caller: &mut Caller<'_>, call: GetAddress) -> Outcome {
    let Some(listener) = find(caller, call.fd)? else { return accept_in_kernel(caller, call) };
    let socket = &caller.net()[listener.id];
    match socket.backlog.as_ref().map(|backlog| backlog.waiting.is_empty()) {
        None if socket.kind.is_datagram => return Err(Errno::OPNOTSUPP),
        None => return Err(Errno::INVAL),
        Some(true) if !blocks(&listener.file) => return Err(Errno::AGAIN),
        Some(true) => return await_socket(caller, listener.file, PollFlags::IN),
        Some(false) => {}
    }
    let null = Pointer::default();
    let result = caller.execute(GetAddress { address: null, length: null, ..call })?;
    if let Ok(file) = caller.file(Fd(result as i32)) {
        copy_timeouts(&listener.file, &file)?;
        let id = caller.net().accept(listener.id, file)?.id;
        let socket = &caller.net()[id];
        let peer = address_bytes(socket.peer.ok_or(Errno::CONNABORTED)?, socket.kind);
        put_address(call.address, call.length, &peer)?;
    }
    Ok(Step::Return(result))
}

fn accept_in_kernel(caller: &mut Caller<'_>, call: GetAddress) -> Outcome {
    let file = caller.file(call.fd)?;
    let waits = blocks(&file) && !super::is_ready(&file, PollFlags::IN);
    if waits { await_file(caller, file, PollFlags::IN) } else { Ok(Step::Kernel) }
}

pub fn name(caller: &mut Caller<'_>, call: GetAddress) -> Outcome {
    let Some(Handle { id, .. }) = find(caller, call.fd)? else { return Ok(Step::Kernel) };
    let socket = &caller.net()[id];
    let name = match (call.number, socket.state()) {
        (Sysno::getsockname, _) => socket.name(),
        (_, State::SynSent | State::Closed | State::TimeWait) => return Err(Errno::NOTCONN),
        _ => socket.peer.ok_or(Errno::NOTCONN)?,
    };
    put_address(call.address, call.length, &address_bytes(name, socket.kind)).and(DONE)
}

pub fn shut(caller: &mut Caller<'_>, call: SetAddress) -> Outcome {
    let Some(handle) = find(caller, call.fd)? else { return Ok(Step::Kernel) };
    let how = match call.how {
        libc::SHUT_RD => Shutdown::Read,
        libc::SHUT_WR => Shutdown::Write,
        libc::SHUT_RDWR => Shutdown::Both,
        _ => return Err(Errno::INVAL),
    };
    let (now, net) = (caller.machine.now, caller.net());
    match net[handle.id].kind.is_datagram {
        true => net.shut_mailbox(&handle, how).and(DONE),
        false => net.shut(&handle, how, now).and(DONE),
    }
}
