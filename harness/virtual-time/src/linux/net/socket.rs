//! Sockets with their addresses and options. Sources: ip(7), ipv6(7), socket(7).

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixDatagram;
use std::path::PathBuf;

use rustix::fs::{FileType, Stat, fstat};
use rustix::io::{Errno, Result};
use rustix::net::{SocketAddrUnix, sockopt};

use super::Net;
use super::udp::Mail;
use crate::linux::memory::word;

/// The size of the buffers of all sockets, whatever this machine's default is.
pub(super) const BUFFER_BYTES: usize = 128 << 10;
/// The ports that a host chooses itself.
const CHOSEN: std::ops::Range<u16> = 32_768..61_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SocketId(pub(super) usize);

/// A host, whether it is for datagrams, a port and an address.
pub(super) type Binding = (usize, bool, u16, IpAddr);

/// A socket as its program knows it.
#[derive(Clone, Default)]
pub struct Socket {
    pub host: usize,
    pub is_datagram: bool,
    pub is_v6: bool,
    pub local: Option<SocketAddr>,
    /// The address that `bind` gave it.
    pub bound_ip: Option<IpAddr>,
    pub peer: Option<SocketAddr>,
    pub is_connecting: bool,
    /// Whether a `connect` has returned its success.
    pub was_reported: bool,
    /// What its next call returns.
    pub error: Option<Errno>,
    /// By their levels and names.
    pub options: BTreeMap<(i32, i32), Vec<u8>>,
    /// The sockets that `accept` will return.
    pub backlog: VecDeque<SocketId>,
    /// The datagrams or errors that have arrived.
    pub inbox: VecDeque<Mail>,
}

impl fmt::Display for Socket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", if self.is_datagram { "udp" } else { "tcp" }, self.name())?;
        self.peer.map_or(Ok(()), |peer| write!(f, " to {peer}"))
    }
}

impl Socket {
    /// Errors: its error, which is then forgotten.
    pub fn take_error(&mut self, file: &OwnedFd) -> Result<()> {
        let Some(error) = self.error.take() else { return Ok(()) };
        // The Unix socket has one of its own if the supervisor left bytes unread.
        let _ = sockopt::socket_error(file);
        Err(error)
    }

    /// Its own address.
    pub fn name(&self) -> SocketAddr {
        let any =
            if self.is_v6 { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() };
        self.local.unwrap_or(SocketAddr::new(any, 0))
    }

    /// The value of an option.
    pub fn option(&self, level: i32, name: i32) -> Vec<u8> {
        let usual = match (level, name, self.options.get(&(level, name))) {
            (libc::IPPROTO_IP, libc::IP_OPTIONS, _) => return Vec::new(),
            (_, _, Some(value)) => return value.clone(),
            (libc::SOL_SOCKET, libc::SO_LINGER, _) => return vec![0; 8],
            (libc::SOL_SOCKET, libc::SO_DOMAIN, _) if self.is_v6 => libc::AF_INET6,
            (libc::SOL_SOCKET, libc::SO_DOMAIN, _) => libc::AF_INET,
            (libc::SOL_SOCKET, libc::SO_PROTOCOL, _) if self.is_datagram => libc::IPPROTO_UDP,
            (libc::SOL_SOCKET, libc::SO_PROTOCOL, _) => libc::IPPROTO_TCP,
            (libc::SOL_SOCKET, libc::SO_SNDBUF | libc::SO_RCVBUF, _) => BUFFER_BYTES as i32,
            (libc::IPPROTO_TCP, libc::TCP_KEEPIDLE, _) => 7_200,
            (libc::IPPROTO_TCP, libc::TCP_MAXSEG, _) => 1_448,
            _ => 0,
        };
        usual.to_ne_bytes().into()
    }

    /// The value of an option, as a number.
    pub(super) fn number(&self, level: i32, name: i32) -> u64 {
        word(&self.option(level, name))
    }

    /// Whether its address includes this one.
    fn covers(&self, ip: IpAddr) -> bool {
        match self.name().ip() {
            IpAddr::V6(Ipv6Addr::UNSPECIFIED) => {
                ip.is_ipv6() || self.number(libc::IPPROTO_IPV6, libc::IPV6_V6ONLY) == 0
            }
            IpAddr::V4(Ipv4Addr::UNSPECIFIED) => ip.is_ipv4(),
            own => own == ip,
        }
    }
}

impl Net {
    /// Where the supervisor reaches a socket that listens or receives datagrams.
    pub(super) fn path(&self, id: SocketId) -> PathBuf {
        self.folder.join(id.0.to_string())
    }

    fn bind_to_path(&self, id: SocketId, file: &OwnedFd) -> Result<()> {
        rustix::net::bind(file, &SocketAddrUnix::new(self.path(id))?)
    }

    /// Whether a program still has it. A stream socket that exists refuses datagrams with another
    /// error.
    fn is_open(&self, id: SocketId) -> bool {
        let reached = UnixDatagram::unbound().and_then(|probe| probe.connect(self.path(id)));
        let code = reached.err().and_then(|error| error.raw_os_error());
        code.is_none_or(|code| code == libc::EPROTOTYPE)
    }

    pub fn socket_of(&self, stat: &Stat) -> Option<SocketId> {
        let is_socket = FileType::from_raw_mode(stat.st_mode) == FileType::Socket;
        is_socket.then(|| self.by_inode.get(&stat.st_ino).copied()).flatten()
    }

    pub(super) fn add(&mut self, socket: Socket) -> SocketId {
        self.sockets.push(socket);
        SocketId(self.sockets.len() - 1)
    }

    /// Notes the Unix socket that a program has got for a socket.
    pub(super) fn attach(&mut self, id: SocketId, file: &OwnedFd) -> Result<()> {
        self.by_inode.insert(fstat(file)?.st_ino, id);
        // The kernel doubles it.
        sockopt::set_socket_send_buffer_size(file, BUFFER_BYTES / 2)
    }

    pub fn open(&mut self, socket: Socket, file: &OwnedFd) -> Result<()> {
        let id = self.add(socket);
        self.attach(id, file)?;
        if self[id].is_datagram { self.bind_to_path(id, file) } else { Ok(()) }
    }

    pub fn bind(&mut self, id: SocketId, file: &OwnedFd, address: SocketAddr) -> Result<()> {
        if self[id].local.is_some() {
            return Err(Errno::INVAL);
        }
        if self.host_at(self[id].host, address.ip()) != Ok(self[id].host) {
            return Err(Errno::ADDRNOTAVAIL);
        }
        self.take_address(id, address)?;
        self[id].bound_ip = Some(address.ip());
        if self[id].is_datagram { Ok(()) } else { self.bind_to_path(id, file) }
    }

    pub fn listen(&mut self, id: SocketId, file: &OwnedFd) -> Result<()> {
        if self[id].local.is_some() { Ok(()) } else { self.bind(id, file, self[id].name()) }
    }

    /// The sockets of a host that are bound to a port, and still open.
    fn bound_to(
        &self,
        host: usize,
        is_datagram: bool,
        port: u16,
    ) -> impl Iterator<Item = SocketId> {
        let first = (host, is_datagram, port, IpAddr::V4(Ipv4Addr::UNSPECIFIED));
        let all = self.bound.range(first..).take_while(move |((other, kind, at, _), _)| {
            (*other, *kind, *at) == (host, is_datagram, port)
        });
        all.map(|(_, id)| *id).filter(|id| self.is_open(*id))
    }

    /// The socket that receives what is sent to an address of a host.
    pub(super) fn receiver(
        &self,
        host: usize,
        is_datagram: bool,
        address: SocketAddr,
    ) -> Option<SocketId> {
        self.bound_to(host, is_datagram, address.port()).find(|id| self[*id].covers(address.ip()))
    }

    /// Gives a socket an address; with the port 0, a free port.
    pub(super) fn take_address(&mut self, id: SocketId, mut address: SocketAddr) -> Result<()> {
        let Socket { host, is_datagram, .. } = self[id];
        if address.port() == 0 {
            address.set_port(self.free_port(host, is_datagram));
        }
        let wanted = Socket { local: Some(address), ..self[id].clone() };
        let shares = |socket: &Socket| socket.number(libc::SOL_SOCKET, libc::SO_REUSEPORT) != 0;
        let collides = |other: &Socket| {
            (other.covers(address.ip()) || wanted.covers(other.name().ip()))
                && !(shares(other) && shares(&wanted))
        };
        if self.bound_to(host, is_datagram, address.port()).any(|other| collides(&self[other])) {
            return Err(Errno::ADDRINUSE);
        }
        self[id] = wanted;
        self.bound.insert((host, is_datagram, address.port(), address.ip()), id);
        Ok(())
    }

    pub(super) fn free_port(&mut self, host: usize, is_datagram: bool) -> u16 {
        loop {
            let station = &mut self.stations[host];
            station.ports = (station.ports + 1) % (CHOSEN.end - CHOSEN.start);
            let port = CHOSEN.start + station.ports;
            if self.bound_to(host, is_datagram, port).next().is_none() {
                return port;
            }
        }
    }

    /// The addresses of the sender and of the receiver, if a socket sends to `to`.
    pub(super) fn addresses(&self, id: SocketId, mut to: SocketAddr) -> [SocketAddr; 2] {
        if to.ip().is_unspecified() {
            let (four, six) = (Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into());
            to.set_ip(if to.is_ipv4() { four } else { six });
        }
        let mut from = self[id].name();
        if from.ip().is_unspecified() {
            let own = self.stations[self[id].host].address.filter(|_| !to.ip().is_loopback());
            from.set_ip(own.map_or(to.ip(), IpAddr::V4));
        }
        [from, to]
    }
}
