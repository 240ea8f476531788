//! Lets the director accept the connections that other members open to a member, as `TPROXY` of Linux would.

use std::net::SocketAddr;

use super::ports::{Addresses, Port};
use super::{Net, SocketId};

impl Net {
    /// From now on, the listener at this port of a host gets those connections. They keep their addresses.
    pub fn divert(&mut self, host: usize, port: u16) {
        self.stations[host].diverted_to = Some(port);
    }

    /// The socket that accepts a connection. One that no program of the host would accept is still refused.
    pub(super) fn acceptor(&mut self, port: Port, addresses: Addresses) -> Option<SocketId> {
        let meant = self.receiver(port, addresses)?;
        let Some(number) = self.stations[port.host].diverted_to else { return Some(meant) };
        let caller = self.host_at(port.host, addresses.from.ip());
        if !caller.is_ok_and(|caller| caller != port.host && self.is_member(caller)) {
            return Some(meant);
        }
        let to = SocketAddr::new(addresses.to.ip(), number);
        self.receiver(Port { number, ..port }, Addresses { to, ..addresses }).or(Some(meant))
    }
}
