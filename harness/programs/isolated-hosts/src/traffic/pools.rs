//! Counts the broken connections that the pools of members may still hold.
//!
//! Packets do not show what a pool holds: a program can close a broken socket and keep the object around it. But a pool holds
//! at most as many connections as were ever open at the same time, and those that are still open are not broken.

use std::collections::BTreeMap;

use wrack_sim::NodeId;

use super::{MonitoredPacket, PacketContent};

/// A host and a port.
type Endpoint = (NodeId, u16);

/// Follows when the TCP connections between all hosts open and end.
#[derive(Default)]
pub struct ConnectionPools {
    /// By the client's host and the server.
    pools: BTreeMap<(NodeId, Endpoint), Pool>,
}

/// The connections from one host to one server, by the client's port.
#[derive(Default)]
struct Pool {
    /// The connections that the server has not accepted yet.
    requested: Vec<u16>,
    opened_ns: BTreeMap<u16, u64>,
    /// When one connection was open for the first time, when two were, and so on.
    grew_ns: Vec<u64>,
}

impl ConnectionPools {
    /// Takes a packet that leaves its host, whether or not it will arrive.
    pub fn note_sent(&mut self, MonitoredPacket { from, to, content }: MonitoredPacket, ns: u64) {
        match content {
            PacketContent::Open => self.note_open(from, to, ns),
            PacketContent::Close | PacketContent::Reset => {
                self.remove(from, to);
                self.remove(to, from);
            }
            PacketContent::Data(_) | PacketContent::Datagram => {}
        }
    }

    /// How many connections from before this time are gone, without a replacement from before this time. The first
    /// `members` hosts are the members, and only connections that they opened count.
    ///
    /// After a power failure, a connection looks open until its first use. The number then grows with each failed request.
    pub fn lost(&self, members: usize, before_ns: u64) -> u64 {
        let of_members = self.pools.iter().filter(|((client, _), _)| client.index() < members);
        let lost = of_members.map(|(_, pool)| {
            let size = pool.grew_ns.partition_point(|ns| *ns < before_ns);
            size - pool.opened_ns.values().filter(|ns| **ns < before_ns).count()
        });
        lost.sum::<usize>() as u64
    }

    fn note_open(&mut self, from: Endpoint, to: Endpoint, ns: u64) {
        if let Some(pool) = self.pools.get_mut(&(to.0, from)) {
            if pool.requested.contains(&to.1) {
                return pool.accept(to.1, ns);
            }
            if pool.opened_ns.contains_key(&to.1) {
                // The server has repeated its answer.
                return;
            }
        }
        let pool = self.pools.entry((from.0, to)).or_default();
        if !pool.requested.contains(&from.1) {
            pool.requested.push(from.1);
        }
    }

    fn remove(&mut self, client: Endpoint, server: Endpoint) {
        if let Some(pool) = self.pools.get_mut(&(client.0, server)) {
            pool.requested.retain(|port| *port != client.1);
            pool.opened_ns.remove(&client.1);
        }
    }
}

impl Pool {
    fn accept(&mut self, port: u16, ns: u64) {
        self.requested.retain(|other| *other != port);
        self.opened_ns.insert(port, ns);
        if self.opened_ns.len() > self.grew_ns.len() {
            self.grew_ns.push(ns);
        }
    }
}

#[cfg(test)]
mod tests {
    use PacketContent::{Close, Open, Reset};

    use super::*;

    const DB: Endpoint = (NodeId(1), 5432);

    /// Each step takes a nanosecond. A step names the client's port, and whether the client sends the packet.
    fn replay(client: u16, steps: &[(u16, bool, PacketContent<'_>)]) -> ConnectionPools {
        let mut pools = ConnectionPools::default();
        for (ns, &(port, is_from_client, content)) in (0..).zip(steps) {
            let client = (NodeId(client), port);
            let (from, to) = if is_from_client { (client, DB) } else { (DB, client) };
            pools.note_sent(MonitoredPacket { from, to, content }, ns);
        }
        pools
    }

    fn open(port: u16) -> [(u16, bool, PacketContent<'static>); 2] {
        [(port, true, Open), (port, false, Open)]
    }

    #[test]
    fn a_connection_is_lost_until_an_earlier_one_has_replaced_it() {
        let steps = [open(1), open(2), [(1, false, Close), (2, false, Reset)], open(3)].concat();
        let pools = replay(0, &steps);
        assert_eq!([0, 2, 6, 8].map(|before_ns| pools.lost(2, before_ns)), [0, 1, 2, 1]);
        assert_eq!(replay(2, &steps).lost(2, 8), 0, "the client is not a member");
    }

    #[test]
    fn connections_that_follow_each_other_count_as_one() {
        let request = |port| [&open(port)[..], &[(port, true, Close)]].concat();
        assert_eq!(replay(0, &Vec::from_iter((1..9).flat_map(request))).lost(2, 99), 1);
    }

    #[test]
    fn refused_and_repeated_packets_open_no_connection() {
        let refused = [(1, true, Open), (1, true, Open), (1, false, Reset)];
        assert_eq!(replay(0, &refused).lost(2, 99), 0);
        let repeated = [(1, true, Open), (1, false, Open), (1, false, Open), (1, true, Open)];
        assert_eq!(replay(0, &[&repeated[..], &[(1, true, Reset)]].concat()).lost(2, 99), 1);
    }
}
