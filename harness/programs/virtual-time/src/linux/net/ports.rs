//! The addresses of sockets: who may bind to one, and who receives what is sent to it. Sources:
//! ip(7), ipv6(7), socket(7); `inet_connection_sock.c` and `udp.c` of Linux.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ops::Range;
use std::os::unix::net::UnixDatagram;

use libc::{SO_REUSEADDR, SO_REUSEPORT, SOL_SOCKET};
use rustix::io::{Errno, Result};
use rustix::net::SocketAddrUnix;
use wrack_isolated_hosts::DOCKER_NAME_SERVER;
use wrack_sim::chance::Digest;

use super::diversion::Role;
use super::{Handle, Net, Socket, SocketId};

/// The ports that a host chooses itself.
const CHOSEN: Range<u16> = 32_768..61_000;
const LOWEST: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Port {
    pub host: usize,
    pub is_datagram: bool,
    pub is_of_relay: bool,
    pub number: u16,
}

/// The addresses of a sender and of a receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Addresses {
    pub from: SocketAddr,
    pub to: SocketAddr,
}

impl Addresses {
    pub(super) fn reversed(self) -> Self {
        Self { from: self.to, to: self.from }
    }
}

#[derive(Default)]
pub(super) struct Ports {
    /// The sockets that are bound. One that was closed stays until that is noticed.
    bound: BTreeSet<(Port, SocketId)>,
    /// When it has this many, all are checked.
    bound_max: usize,
    /// The connections until their last state ends, with the addresses of what they send.
    pub connected: BTreeMap<(Port, Addresses), SocketId>,
}

impl Socket {
    pub(super) fn port(&self, number: u16) -> Port {
        Port {
            host: self.host,
            is_datagram: self.kind.is_datagram,
            is_of_relay: self.role == Role::Relay,
            number,
        }
    }

    /// Whether the address `own` of this socket includes another one.
    fn covers(&self, own: IpAddr, ip: IpAddr) -> bool {
        match own {
            IpAddr::V6(Ipv6Addr::UNSPECIFIED) => self.speaks(ip),
            IpAddr::V4(Ipv4Addr::UNSPECIFIED) => ip.is_ipv4(),
            own => own == ip,
        }
    }

    /// Whether it keeps another socket from its port at this address.
    fn excludes(&self, other: &Self, ip: IpAddr) -> bool {
        let both = |name| [self, other].iter().all(|one| one.options.is_on((SOL_SOCKET, name)));
        let own = self.name().ip();
        // Docker's name server does not take its port from a container.
        self.name() != DOCKER_NAME_SERVER
            && (self.covers(own, ip) || other.covers(ip, own))
            && !(both(SO_REUSEPORT) || both(SO_REUSEADDR) && self.backlog.is_none())
    }

    /// How well it suits a packet; `None` if it does not take it. Source: `compute_score`.
    fn score(&self, Addresses { from, to }: Addresses) -> Option<[bool; 3]> {
        let own = self.name().ip();
        let takes = match self.kind.is_datagram {
            true => self.peer.is_none_or(|peer| peer == from),
            false => self.backlog.is_some(),
        };
        (takes && self.covers(own, to.ip())).then_some([
            !own.is_unspecified(),
            self.peer.is_some(),
            !self.kind.is_v6,
        ])
    }
}

impl Net {
    pub(super) fn bind_to_path(&self, Handle { id, file }: &Handle) -> Result<()> {
        let _ = fs::remove_file(self.path(*id));
        rustix::net::bind(file, &SocketAddrUnix::new(self.path(*id))?)
    }

    /// Whether a program still has a socket that is bound. One that exists refuses a stranger with
    /// another error.
    fn is_open(&self, id: SocketId) -> bool {
        let reached = UnixDatagram::unbound().and_then(|probe| probe.connect(self.path(id)));
        reached.err().and_then(|error| error.raw_os_error()) != Some(libc::ECONNREFUSED)
    }

    /// Those of these bound sockets that are open. The others are forgotten.
    fn sift(&mut self, all: Vec<(Port, SocketId)>) -> Vec<SocketId> {
        let (open, closed): (Vec<_>, Vec<_>) = all.iter().partition(|(_, id)| self.is_open(*id));
        for &(port, id) in &closed {
            self.ports.bound.remove(&(port, id));
            let _ = fs::remove_file(self.path(id));
            if port.is_datagram {
                (self[id].proxy, self[id].mailbox) = Default::default();
            }
        }
        open.into_iter().map(|(_, id)| id).collect()
    }

    /// The open sockets of all hosts that are bound.
    pub(super) fn all_bound(&mut self) -> Vec<SocketId> {
        self.sift(self.ports.bound.iter().copied().collect())
    }

    fn bound_to(&mut self, port: Port) -> Vec<SocketId> {
        let all = self.ports.bound.range((port, SocketId(0))..=(port, SocketId(usize::MAX)));
        self.sift(all.copied().collect())
    }

    fn connected_at(&self, port: Port) -> impl Iterator<Item = SocketId> {
        let later = self.ports.connected.range((port, Addresses { from: LOWEST, to: LOWEST })..);
        later.take_while(move |((other, _), _)| *other == port).map(|(_, id)| *id)
    }

    /// Errors: another socket has the address, or a connection that has not left `TIME_WAIT`.
    pub(super) fn check_free(&mut self, id: SocketId, address: SocketAddr) -> Result<()> {
        let port = self[id].port(address.port());
        let mut others = self.bound_to(port).into_iter().chain(self.connected_at(port));
        match others.any(|other| other != id && self[other].excludes(&self[id], address.ip())) {
            true => Err(Errno::ADDRINUSE),
            false => Ok(()),
        }
    }

    pub fn bind(&mut self, handle: &Handle, mut address: SocketAddr, now: u64) -> Result<()> {
        self.notice_closes(now);
        let (id, socket, ip) = (handle.id, &self[handle.id], address.ip());
        let binds_freely = socket.options.is_on((libc::IPPROTO_IP, libc::IP_FREEBIND))
            || socket.options.is_on((libc::IPPROTO_IPV6, libc::IPV6_FREEBIND));
        let is_own = self.host_at(socket.host, ip) == Ok(socket.host);
        if !is_own && !binds_freely && !self.is_for_many(ip) {
            return Err(Errno::ADDRNOTAVAIL);
        }
        if socket.bound.is_some() || socket.connection.is_some() || !socket.speaks(ip) {
            return Err(Errno::INVAL);
        }
        let asked = address;
        if address.port() == 0 {
            let is_unused = |net: &mut Self, port| net.connected_at(port).next().is_none();
            address.set_port(self.choose_port(id, is_unused).ok_or(Errno::ADDRINUSE)?);
        }
        self.check_free(id, address)?;
        self.bind_to_path(handle)?;
        (self[id].bound, self[id].local) = (Some(asked), Some(address));
        if self.ports.bound.len() >= self.ports.bound_max {
            self.ports.bound_max = 2 * self.all_bound().len() + 64;
        }
        self.ports.bound.insert((self[id].port(address.port()), id));
        if self[id].kind.is_datagram { self.attach_proxy(handle) } else { Ok(()) }
    }

    /// Binds a socket to a free port unless it has one.
    pub(super) fn bind_anywhere(&mut self, handle: &Handle, now: u64) -> Result<()> {
        match self[handle.id].bound {
            Some(_) => Ok(()),
            None => self.bind(handle, self[handle.id].any_address(), now),
        }
    }

    /// The next port that suits, and to which no socket is bound.
    pub(super) fn choose_port(
        &mut self,
        id: SocketId,
        suits: impl Fn(&mut Self, Port) -> bool,
    ) -> Option<u16> {
        CHOSEN.into_iter().find_map(|_| {
            let station = &mut self.stations[self.sockets[id.0].host];
            station.ports = (station.ports + 1) % (CHOSEN.end - CHOSEN.start);
            let port = self.sockets[id.0].port(CHOSEN.start + station.ports);
            (self.bound_to(port).is_empty() && suits(self, port)).then_some(port.number)
        })
    }

    /// The bound socket that receives a packet. Among those that share the port, a hash of the
    /// addresses and the seed chooses; otherwise the last one.
    pub(super) fn receiver(&mut self, port: Port, addresses: Addresses) -> Option<SocketId> {
        let mut sockets = self.bound_to(port);
        let best = sockets.iter().filter_map(|id| self[*id].score(addresses)).max()?;
        sockets.retain(|id| self[*id].score(addresses) == Some(best));
        let last = *sockets.last()?;
        let place = Digest::of(&(self.seed, addresses)) as usize % sockets.len();
        let shares = self[last].options.is_on((SOL_SOCKET, SO_REUSEPORT));
        Some(if shares { sockets[place] } else { last })
    }

    /// The addresses of what a socket sends to `to`.
    pub(super) fn addresses(&self, id: SocketId, mut to: SocketAddr) -> Result<Addresses> {
        let (socket, mut from) = (&self[id], self[id].name());
        let loopback =
            if to.is_ipv4() { Ipv4Addr::LOCALHOST.into() } else { Ipv6Addr::LOCALHOST.into() };
        if to.ip().is_unspecified() {
            to.set_ip(if from.ip().is_unspecified() { loopback } else { from.ip() });
        }
        let is_far = self.host_at(socket.host, to.ip())? != socket.host;
        if from.ip().is_unspecified() || self.is_for_many(from.ip()) {
            let own = self.stations[socket.host].address.filter(|_| !to.ip().is_loopback());
            from.set_ip(own.map_or(loopback, IpAddr::V4));
        }
        match socket.speaks(to.ip()) && from.is_ipv4() == to.is_ipv4() {
            false => Err(Errno::NETUNREACH),
            true if is_far && from.ip().is_loopback() => Err(Errno::INVAL),
            true => Ok(Addresses { from, to }),
        }
    }
}
