//! Lets a relay of the director accept the connections that other members open to a member, and connect to that member
//! from their addresses, as `TPROXY` and `IP_TRANSPARENT` of Linux would.
//!
//! ```text
//! caller ── link ──▶ Role::Relay   Role::Relay ── within the host ──▶ Role::Relayed
//! ```
//! Both connections have the same addresses, so the sockets of a relay have ports of their own.

use std::net::{IpAddr, SocketAddr};

use super::ports::{Addresses, Port};
use super::{Link, Net, Packet, Payload, SocketId};

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Role {
    #[default]
    Direct,
    /// A socket of a relay.
    Relay,
    /// A socket of a member, whose peer is its relay.
    Relayed,
}

impl Net {
    /// From now on, the listener at this port of a host gets those connections. They keep their addresses.
    pub fn divert(&mut self, host: usize, port: u16) {
        self.stations[host].diverted_to = Some(port);
    }

    /// Gives a socket of a relay the address of a caller. Returns false if it is no such address.
    pub fn bind_as_caller(&mut self, id: SocketId, address: SocketAddr) -> bool {
        let is_caller = self.is_diverted(self[id].host, address.ip());
        if is_caller {
            let socket = &mut self[id];
            (socket.role, socket.bound, socket.local) = (Role::Relay, Some(address), Some(address));
        }
        is_caller
    }

    fn is_diverted(&self, host: usize, caller: IpAddr) -> bool {
        self.stations[host].diverted_to.is_some()
            && self.host_at(host, caller).is_ok_and(|it| it != host && self.is_member(it))
    }

    /// Whether programs would not see a socket without the relay.
    pub(super) fn is_of_relay(&self, id: SocketId) -> bool {
        let socket = &self[id];
        let has_its_port = self.stations[socket.host].diverted_to == Some(socket.name().port());
        socket.role == Role::Relay || socket.backlog.is_some() && has_its_port
    }

    /// The connection that sends with these addresses.
    pub(super) fn sender(&self, host: usize, addresses: Addresses, role: Role) -> Option<SocketId> {
        let (number, is_of_relay) = (addresses.from.port(), role == Role::Relay);
        let port = Port { host, is_datagram: false, is_of_relay, number };
        self.ports.connected.get(&(port, addresses)).copied().filter(|id| self[*id].role == role)
    }

    /// The connection that receives a segment.
    pub(super) fn connection_for(&self, link: Link, addresses: Addresses) -> Option<SocketId> {
        let find = |role| self.sender(link.to, addresses.reversed(), role);
        match link.from == link.to && self.is_diverted(link.to, addresses.from.ip()) {
            true => find(Role::Relayed),
            false => find(Role::Direct).or_else(|| find(Role::Relay)),
        }
    }

    /// The socket that accepts a connection, and the role of the new one. The relay accepts only what the member would.
    pub(super) fn acceptor(
        &mut self,
        link: Link,
        addresses: Addresses,
    ) -> Option<(SocketId, Role)> {
        let host = link.to;
        self.host_at(host, addresses.to.ip()).ok().filter(|owner| *owner == host)?;
        let port = |number| Port { host, is_datagram: false, is_of_relay: false, number };
        let meant = self.receiver(port(addresses.to.port()), addresses);
        let meant = meant.filter(|id| !self.is_of_relay(*id))?;
        if !self.is_diverted(host, addresses.from.ip()) || !self[meant].has_room_in_backlog() {
            return Some((meant, Role::Direct));
        }
        if link.from == host {
            return Some((meant, Role::Relayed));
        }
        Some((self.receiver(port(self.stations[host].diverted_to?), addresses)?, Role::Relay))
    }

    /// The link whose cuts stop a packet. Between a relay and its member it is that of the caller, so that the member's
    /// own timers notice a cut.
    pub(super) fn link_for_cuts(&self, Packet { link, addresses, payload, .. }: &Packet) -> Link {
        let has_relay = self.stations[link.to].diverted_to.is_some();
        if !has_relay || link.from != link.to || !matches!(payload, Payload::Segment(_)) {
            return *link;
        }
        let host = |address: SocketAddr| self.host_at(link.to, address.ip()).unwrap_or(link.to);
        Link { from: host(addresses.from), to: host(addresses.to) }
    }
}
