//! Sockets of IPv4 and IPv6. Each is a Unix socket whose other end the supervisor has: see [`crate::net`].

use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::os::fd::OwnedFd;

use rustix::event::PollFlags;
use rustix::fs::fstat;
use rustix::io::{Errno, Result};
use rustix::net::sockopt;
use syscalls::Sysno;
use wrack_tracee::Tid;

use super::transfer::blocks;
use super::{Call, DONE, Outcome, Step, is_ready};
use crate::machine::Machine;
use crate::memory::Memory;
use crate::net::{Socket, SocketId};

/// The longest value of an option.
const OPTION_MAX: usize = 256;

/// Reads a `sockaddr_in` or a `sockaddr_in6`.
pub(super) fn address_at(tid: Tid, address: u64, length: u64) -> Result<SocketAddr> {
    let bytes = tid.bytes(address, (length as u32).min(24) as usize)?;
    let (Some(&[low, high, port_high, port_low]), rest) =
        (bytes.first_chunk(), bytes.get(4..).unwrap_or_default())
    else {
        return Err(Errno::INVAL);
    };
    let ip = match i32::from(u16::from_ne_bytes([low, high])) {
        libc::AF_INET => IpAddr::from(*rest.first_chunk::<4>().ok_or(Errno::INVAL)?),
        libc::AF_INET6 if rest.len() == 20 => {
            IpAddr::from(*rest.last_chunk::<16>().ok_or(Errno::INVAL)?)
        }
        _ => return Err(Errno::AFNOSUPPORT),
    };
    Ok(SocketAddr::new(ip.to_canonical(), u16::from_be_bytes([port_high, port_low])))
}

/// Writes an address and its length.
pub(super) fn put_address(
    tid: Tid,
    (place, length_at): (u64, u64),
    address: SocketAddr,
    is_v6: bool,
) -> Result<()> {
    if place == 0 {
        return Ok(());
    }
    let (family, rest) = match address.ip() {
        IpAddr::V4(ip) if !is_v6 => (libc::AF_INET, [&ip.octets()[..], &[0; 8]].concat()),
        IpAddr::V4(ip) => (libc::AF_INET6, in_six(ip.to_ipv6_mapped())),
        IpAddr::V6(ip) => (libc::AF_INET6, in_six(ip)),
    };
    let bytes = [&(family as u16).to_ne_bytes()[..], &address.port().to_be_bytes(), &rest].concat();
    tid.put(place, &bytes[..bytes.len().min(tid.int(length_at)? as usize)])?;
    tid.put(length_at, &(bytes.len() as u32).to_ne_bytes())
}

/// An address between an empty flow and an empty scope.
fn in_six(ip: Ipv6Addr) -> Vec<u8> {
    [&[0; 4][..], &ip.octets(), &[0; 4]].concat()
}

/// Whether the Unix socket itself keeps this option.
fn is_of_kernel(level: i32, name: i32) -> bool {
    level == libc::SOL_SOCKET
        && matches!(
            name,
            libc::SO_RCVTIMEO | libc::SO_SNDTIMEO | libc::SO_TYPE | libc::SO_ACCEPTCONN
        )
}

impl Machine {
    pub(super) fn socket(&mut self, call: Call) -> Outcome {
        let (tid, family) = (call.tid, call.int(0));
        if !matches!(family, libc::AF_INET | libc::AF_INET6) {
            return Ok(Step::Kernel);
        }
        let is_datagram = match (call.int(1) & 0xf, call.int(2)) {
            (libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => false,
            (libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => true,
            _ => return Err(Errno::PROTONOSUPPORT),
        };
        let descriptor = self.execute(call.with(0, libc::AF_UNIX as u64).with(2, 0))?;
        if let Ok(file) = self.file(tid, descriptor as i32) {
            let socket = Socket::new(self.threads[tid].host, is_datagram, family == libc::AF_INET6);
            self.net.open(socket, &file)?;
        }
        Ok(Step::Return(descriptor))
    }

    pub(super) fn accept(&mut self, call: Call) -> Outcome {
        let Call { tid, arguments: [_, address, length, ..], .. } = call;
        let file = self.file(tid, call.int(0))?;
        if !is_ready(&file, PollFlags::IN) {
            return if blocks(&file, 0) {
                self.await_file(call, file, PollFlags::IN)
            } else {
                Ok(Step::Kernel)
            };
        }
        let Some(listener) = self.net.socket_of(&fstat(&file)?) else { return Ok(Step::Kernel) };
        let descriptor = self.execute(call.with(1, 0).with(2, 0))?;
        if let Ok(file) = self.file(tid, descriptor as i32) {
            let socket = self.net.accept(listener, &file)?;
            put_address(
                tid,
                (address, length),
                self.net[socket].peer.ok_or(Errno::CONNABORTED)?,
                self.net[socket].is_v6,
            )?;
        }
        Ok(Step::Return(descriptor))
    }

    pub(super) fn use_socket(&mut self, call: Call) -> Outcome {
        let Call { tid, arguments: [_, second, third, value, length, _], .. } = call;
        let file = self.file(tid, call.int(0))?;
        let Some(id) = self.net.socket_of(&fstat(&file)?) else { return Ok(Step::Kernel) };
        let (socket, option) = (&mut self.net[id], (call.int(1), call.int(2)));
        match call.number {
            Sysno::connect => return self.connect(call, file, id),
            Sysno::bind => self.net.bind(id, &file, address_at(tid, second, third)?)?,
            Sysno::listen => return self.net.listen(id, &file).map(|()| Step::Kernel),
            Sysno::getsockname => put_address(tid, (second, third), socket.name(), socket.is_v6)?,
            Sysno::getpeername => {
                let peer = socket.peer.filter(|_| !socket.is_connecting).ok_or(Errno::NOTCONN)?;
                put_address(tid, (second, third), peer, socket.is_v6)?;
            }
            _ if is_of_kernel(option.0, option.1) => return Ok(Step::Kernel),
            Sysno::setsockopt => {
                _ = socket
                    .options
                    .insert(option, tid.bytes(value, (length as u32 as usize).min(OPTION_MAX))?)
            }
            _ => {
                let mut bytes = match option {
                    (libc::SOL_SOCKET, libc::SO_ERROR) => self
                        .take_error(id, &file)
                        .err()
                        .map_or(0, Errno::raw_os_error)
                        .to_ne_bytes()
                        .into(),
                    _ => socket.option(option),
                };
                bytes.truncate(tid.int(length)? as usize);
                tid.put(value, &bytes)?;
                tid.put(length, &(bytes.len() as u32).to_ne_bytes())?;
            }
        }
        DONE
    }

    fn connect(&mut self, call: Call, file: OwnedFd, id: SocketId) -> Outcome {
        let Call { tid, arguments: [_, address, length, ..], .. } = call;
        let is_first_try = self.threads[tid].wait.until.is_none();
        self.take_error(id, &file)?;
        let socket = &mut self.net[id];
        if socket.is_datagram {
            // An address of no family ends the connection.
            return self.net.connect_datagrams(id, address_at(tid, address, length).ok()).and(DONE);
        }
        let error = match (socket.peer, socket.is_connecting) {
            (Some(_), false) => {
                return if is_first_try && socket.was_reported {
                    Err(Errno::ISCONN)
                } else {
                    socket.report()
                };
            }
            (Some(_), true) => Errno::ALREADY,
            (None, _) => self
                .net
                .connect(id, &file, address_at(tid, address, length)?, self.now)
                .map(|()| Errno::INPROGRESS)?,
        };
        if !blocks(&file, 0) {
            return Err(error);
        }
        match self.await_file(call, file, PollFlags::OUT) {
            Err(Errno::AGAIN) => Err(Errno::INPROGRESS),
            Ok(Step::Kernel) => Err(Errno::INTR),
            outcome => outcome,
        }
    }

    /// Errors: the socket's error, which is then forgotten.
    pub(super) fn take_error(&mut self, id: SocketId, file: &OwnedFd) -> Result<()> {
        let Some(error) = self.net[id].error.take() else { return Ok(()) };
        // The Unix socket has one of its own if the supervisor left bytes unread.
        let _ = sockopt::socket_error(file);
        Err(error)
    }
}

impl Socket {
    /// The first `connect` that finds the connection made succeeds.
    fn report(&mut self) -> Outcome {
        self.was_reported = true;
        DONE
    }
}
