//! Sockets of IPv4 and IPv6. Each is a Unix socket whose other end the supervisor has: see
//! [`crate::linux::net`]. Calls on all other sockets go to the kernel.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::os::fd::OwnedFd;

use libc::{SO_ACCEPTCONN, SO_ERROR, SO_RCVTIMEO, SO_SNDTIMEO, SO_TYPE, SOL_SOCKET};
use rustix::event::PollFlags;
use rustix::fs::fstat;
use rustix::io::{Errno, Result};
use syscalls::Sysno;

use super::arguments::{Family, Fd};
use super::table::{CreateSocket, GetAddress, SetAddress, SocketOption};
use super::transfer::{await_file, blocks};
use super::{Caller, DONE, Outcome, Step, is_ready};
use crate::linux::memory::Pointer;
use crate::linux::net::{Socket, SocketId};

/// The longest value of an option.
const OPTION_MAX: usize = 256;
/// The bits of a kind of socket that are no flags.
const KIND_MASK: i32 = 0xf;

/// Reads a `sockaddr_in` or a `sockaddr_in6`.
pub fn read_address(at: Pointer, length: u32) -> Result<SocketAddr> {
    let bytes = at.bytes(length.min(24) as usize)?;
    let (&[low, high, port_high, port_low], rest) =
        bytes.split_first_chunk().ok_or(Errno::INVAL)?;
    let ip = match i32::from(u16::from_ne_bytes([low, high])) {
        libc::AF_INET => IpAddr::from(*rest.first_chunk::<4>().ok_or(Errno::INVAL)?),
        libc::AF_INET6 if rest.len() == 20 => {
            IpAddr::from(*rest.last_chunk::<16>().ok_or(Errno::INVAL)?)
        }
        _ => return Err(Errno::AFNOSUPPORT),
    };
    Ok(SocketAddr::new(ip.to_canonical(), u16::from_be_bytes([port_high, port_low])))
}

/// Writes an address in the family of a socket, and its length.
pub fn put_address(at: Pointer, length: Pointer, address: SocketAddr, of: &Socket) -> Result<()> {
    if at.is_null() {
        return Ok(());
    }
    let between_flow_and_scope = |ip: Ipv6Addr| [&[0; 4][..], &ip.octets(), &[0; 4]].concat();
    let (family, rest) = match address.ip() {
        IpAddr::V4(ip) if !of.is_v6 => (libc::AF_INET, [&ip.octets()[..], &[0; 8]].concat()),
        IpAddr::V4(ip) => (libc::AF_INET6, between_flow_and_scope(ip.to_ipv6_mapped())),
        IpAddr::V6(ip) => (libc::AF_INET6, between_flow_and_scope(ip)),
    };
    let bytes = [&(family as u16).to_ne_bytes()[..], &address.port().to_be_bytes(), &rest].concat();
    at.put(&bytes[..bytes.len().min(length.int()? as usize)])?;
    length.put_int(bytes.len() as u32)
}

/// The socket behind a descriptor, with a copy of that; `None` if it is not of the network.
fn find(caller: &mut Caller<'_>, fd: Fd) -> Result<Option<(SocketId, OwnedFd)>> {
    let file = caller.file(fd)?;
    Ok(caller.net().socket_of(&fstat(&file)?).map(|id| (id, file)))
}

pub fn create(caller: &mut Caller<'_>, call: CreateSocket) -> Outcome {
    if !matches!(call.family.0, libc::AF_INET | libc::AF_INET6) {
        return Ok(Step::Kernel);
    }
    let is_datagram = match (call.kind.0 & KIND_MASK, call.protocol) {
        (libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => false,
        (libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => true,
        _ => return Err(Errno::PROTONOSUPPORT),
    };
    let family = Family(libc::AF_UNIX);
    let result = caller.execute(CreateSocket { family, protocol: 0, ..call })?;
    if let Ok(file) = caller.file(Fd(result as i32)) {
        let (host, is_v6) = (caller.thread().host, call.family.0 == libc::AF_INET6);
        caller.net().open(Socket { host, is_datagram, is_v6, ..Socket::default() }, &file)?;
    }
    Ok(Step::Return(result))
}

pub fn bind(caller: &mut Caller<'_>, call: SetAddress) -> Outcome {
    let Some((id, file)) = find(caller, call.fd)? else { return Ok(Step::Kernel) };
    caller.net().bind(id, &file, read_address(call.address.0, call.length)?).and(DONE)
}

pub fn listen(caller: &mut Caller<'_>, call: SetAddress) -> Outcome {
    let Some((id, file)) = find(caller, call.fd)? else { return Ok(Step::Kernel) };
    caller.net().listen(id, &file).map(|()| Step::Kernel)
}

pub fn connect(caller: &mut Caller<'_>, call: SetAddress) -> Outcome {
    let Some((id, file)) = find(caller, call.fd)? else { return Ok(Step::Kernel) };
    let address = || read_address(call.address.0, call.length);
    let is_first_try = caller.wait().until.is_none();
    let (now, net) = (caller.machine.now, caller.net());
    net[id].take_error(&file)?;
    if net[id].is_datagram {
        // An address of no family ends the connection.
        return net.connect_datagrams(id, address().ok()).and(DONE);
    }
    let error = match net[id].peer {
        None => net.connect(id, &file, address()?, now).map(|()| Errno::INPROGRESS)?,
        Some(_) if net[id].is_connecting => Errno::ALREADY,
        Some(_) if is_first_try && net[id].was_reported => return Err(Errno::ISCONN),
        // The first `connect` that finds the connection made succeeds.
        Some(_) => {
            net[id].was_reported = true;
            return DONE;
        }
    };
    if !blocks(&file) {
        return Err(error);
    }
    match await_file(caller, file, PollFlags::OUT) {
        Err(Errno::AGAIN) => Err(Errno::INPROGRESS),
        Ok(Step::Kernel) => Err(Errno::INTR),
        outcome => outcome,
    }
}

pub fn accept(caller: &mut Caller<'_>, call: GetAddress) -> Outcome {
    let file = caller.file(call.fd)?;
    if !is_ready(&file, PollFlags::IN) {
        return if blocks(&file) {
            await_file(caller, file, PollFlags::IN)
        } else {
            Ok(Step::Kernel)
        };
    }
    let Some(listener) = caller.net().socket_of(&fstat(&file)?) else { return Ok(Step::Kernel) };
    let null = Pointer::default();
    let result = caller.execute(GetAddress { address: null, length: null, ..call })?;
    if let Ok(file) = caller.file(Fd(result as i32)) {
        let id = caller.net().accept(listener, &file)?;
        let socket = &caller.net()[id];
        put_address(call.address, call.length, socket.peer.ok_or(Errno::CONNABORTED)?, socket)?;
    }
    Ok(Step::Return(result))
}

pub fn name(caller: &mut Caller<'_>, call: GetAddress) -> Outcome {
    let Some((id, _)) = find(caller, call.fd)? else { return Ok(Step::Kernel) };
    let socket = &caller.net()[id];
    let name = match call.number {
        Sysno::getsockname => socket.name(),
        _ => socket.peer.filter(|_| !socket.is_connecting).ok_or(Errno::NOTCONN)?,
    };
    put_address(call.address, call.length, name, socket).and(DONE)
}

impl SocketOption {
    /// Whether the Unix socket itself keeps it.
    fn is_of_kernel(self) -> bool {
        self.level.0 == SOL_SOCKET
            && matches!(self.name, SO_RCVTIMEO | SO_SNDTIMEO | SO_TYPE | SO_ACCEPTCONN)
    }
}

pub fn set_option(caller: &mut Caller<'_>, call: SocketOption) -> Outcome {
    let found = find(caller, call.fd)?.filter(|_| !call.is_of_kernel());
    let Some((id, _)) = found else { return Ok(Step::Kernel) };
    let bytes = call.value.bytes((call.length as usize).min(OPTION_MAX))?;
    caller.net()[id].options.insert((call.level.0, call.name), bytes);
    DONE
}

pub fn get_option(caller: &mut Caller<'_>, call: SocketOption) -> Outcome {
    let found = find(caller, call.fd)?.filter(|_| !call.is_of_kernel());
    let Some((id, file)) = found else { return Ok(Step::Kernel) };
    let socket = &mut caller.net()[id];
    let mut bytes = match (call.level.0, call.name) {
        (SOL_SOCKET, SO_ERROR) => {
            socket.take_error(&file).err().map_or(0, Errno::raw_os_error).to_ne_bytes().into()
        }
        (level, name) => socket.option(level, name),
    };
    bytes.truncate(call.room.int()? as usize);
    call.value.put(&bytes)?;
    call.room.put_int(bytes.len() as u32).and(DONE)
}
