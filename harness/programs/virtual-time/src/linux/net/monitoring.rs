//! Serves the host of a test suite: summarises its traffic, and lets it reach members on `localhost`.

use std::net::SocketAddr;

use wrack_isolated_hosts::{
    BrokenConnections, MonitoredPacket, PacketContent, Traffic, TrafficMonitor,
};
use wrack_sim::NodeId;

use super::ports::{Addresses, Port};
use super::{Net, Packet, Payload, Socket, SocketId};
use crate::linux::host::{OUTSIDE, host_of, node_of};

impl Packet {
    /// `None` for a packet within a host, and for a bare acknowledgement.
    fn monitored(&self) -> Option<MonitoredPacket<'_>> {
        let content = match &self.payload {
            _ if self.link.from == self.link.to => return None,
            Payload::Segment(segment) => segment.monitored()?,
            Payload::Datagram(_) => PacketContent::Datagram,
            Payload::Unreachable(_) => return None,
        };
        let from = (node_of(self.link.from), self.addresses.from.port());
        let to = (node_of(self.link.to), self.addresses.to.port());
        Some(MonitoredPacket { from, to, content })
    }
}

impl Net {
    /// See [`Request::Monitor`](crate::Request::Monitor).
    pub fn monitor(&mut self, host: Option<NodeId>, now: u64) -> Option<Traffic> {
        self.notice_closes(now);
        let next = host.map(|host| TrafficMonitor::new(host, self.servers, now));
        std::mem::replace(&mut self.monitor, next).map(|monitor| monitor.finish(now))
    }

    /// See [`Request::BrokenConnections`](crate::Request::BrokenConnections).
    pub fn broken_connections(&mut self, now: u64) -> BrokenConnections {
        self.notice_closes(now);
        self.pools.broken(self.servers)
    }

    pub(super) fn runs_tests(&self, host: usize) -> bool {
        self.monitor.as_ref().is_some_and(|monitor| host_of(monitor.host()) == host)
    }

    pub(super) fn monitor_sent(&mut self, packet: &Packet, now: u64) {
        let Some(packet) = packet.monitored() else { return };
        self.pools.note_sent(packet);
        if let Some(monitor) = &mut self.monitor {
            monitor.note_sent(packet, now);
        }
    }

    /// A call has told a program that this connection is broken. No packet shows that.
    pub(super) fn note_noticed_end(&mut self, id: SocketId) {
        let Socket { host, local: Some(local), peer: Some(peer), .. } = self[id] else { return };
        let Ok(server) = self.host_at(host, peer.ip()) else { return };
        if host != OUTSIDE && server != OUTSIDE {
            self.pools.note_error((node_of(host), local.port()), (node_of(server), peer.port()));
        }
    }

    /// Takes a reset that comes from the link, and not from a host.
    pub(super) fn note_refusal(&mut self, reset: &Packet) {
        if let Some(reset) = reset.monitored() {
            self.pools.note_sent(reset);
        }
    }

    pub(super) fn monitor_arrived(&mut self, packet: &Packet, now: u64) {
        if let Some(monitor) = &mut self.monitor
            && let Some(packet) = packet.monitored()
        {
            monitor.note_arrived(packet, now);
        }
    }

    /// Remembers the ports of members, so that `localhost` still means a member while that member is down.
    pub(super) fn note_listener(&mut self, id: SocketId) {
        let host = self[id].host;
        let address = self[id].name();
        if self.is_member(host) && !address.ip().is_loopback() {
            self.stations[host].served_ports.insert(address.port());
        }
    }

    /// Where a connection to this address goes. On the monitored host, a port of `localhost` on which nothing listens
    /// leads to the first member with that port, unless several services have it.
    pub(super) fn destination(&mut self, id: SocketId, to: SocketAddr) -> SocketAddr {
        let host = self[id].host;
        if !self.runs_tests(host) || !to.is_ipv4() || !to.ip().is_loopback() {
            return to;
        }
        let port = Port { host, is_datagram: false, is_of_relay: false, number: to.port() };
        if self.receiver(port, Addresses { from: to, to }).is_some() {
            return to;
        }
        let mut serving = self.stations.iter().filter(|it| it.served_ports.contains(&to.port()));
        let first = serving.next().filter(|first| serving.all(|other| other.kind == first.kind));
        first.and_then(|first| first.address).map_or(to, |address| (address, to.port()).into())
    }
}
