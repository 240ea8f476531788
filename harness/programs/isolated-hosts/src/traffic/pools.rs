//! Counts the broken connections that the pools of members may still hold.
//!
//! A connection is broken if its server has ended it. A client that closes its own end has noticed that. After a reset,
//! closing sends no packet. In virtual time, the connection then counts until a call has reported the error, and in real time
//! until a new connection takes its place.
//!
//! A pool may keep a connection even after a request has failed on it. Only a new connection shows that the pool has let it go.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wrack_sim::NodeId;

use super::{MonitoredPacket, PacketContent};

/// A host and a port.
type Endpoint = (NodeId, u16);

/// The broken connections that members may still hold.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokenConnections {
    pub count: u64,
    /// How many of them have not been used since they broke. A write to such a connection still succeeds, and gets lost.
    pub unused: u64,
    /// The number of connections that members have used after they broke, and have not tried to replace. Members may have
    /// closed them, so `count` need not include them.
    pub kept: u64,
}

/// Follows how the TCP connections between all hosts open and end.
#[derive(Default)]
pub struct ConnectionPools {
    /// By the client's host and the server.
    pools: BTreeMap<(NodeId, Endpoint), Pool>,
}

/// The connections from one host to one server, by the client's port.
#[derive(Default)]
struct Pool {
    /// The connections that the server has not accepted yet.
    requested: BTreeSet<u16>,
    open: BTreeSet<u16>,
    /// The server has closed or forgotten these, and the client has not used them since.
    unused: BTreeSet<u16>,
    reset: BTreeSet<u16>,
    /// The client has used these after they broke. Each new connection removes one.
    used: BTreeSet<u16>,
    /// Whether the client has asked for a new connection, and has not got one yet.
    is_reconnecting: bool,
    /// The largest number of connections that were open at the same time.
    size: usize,
}

impl ConnectionPools {
    /// Takes a packet that leaves its host, whether or not it will arrive.
    pub fn note_sent(&mut self, MonitoredPacket { from, to, content }: MonitoredPacket) {
        let is_reset = match content {
            PacketContent::Open => return self.note_open(from, to),
            PacketContent::Data(_) => return self.note_use(from, to),
            PacketContent::Datagram => return,
            PacketContent::Close => false,
            PacketContent::Reset => true,
        };
        self.forget(from, to);
        if let Some(pool) = self.pools.get_mut(&(to.0, from)) {
            pool.note_end_by_server(to.1, is_reset);
        }
    }

    /// A call has reported an error of this connection. That matters only if the caller was its client.
    pub fn note_error(&mut self, own: Endpoint, peer: Endpoint) {
        self.note_use(own, peer);
        self.forget(own, peer);
    }

    fn note_use(&mut self, own: Endpoint, peer: Endpoint) {
        let Some(pool) = self.pools.get_mut(&(own.0, peer)) else { return };
        if pool.unused.contains(&own.1) || pool.reset.contains(&own.1) {
            pool.used.insert(own.1);
        }
    }

    fn forget(&mut self, own: Endpoint, peer: Endpoint) {
        if let Some(pool) = self.pools.get_mut(&(own.0, peer)) {
            pool.forget(own.1);
        }
    }

    /// A host without power forgets its connections, and sends no packet.
    pub fn power_off(&mut self, host: NodeId) {
        self.pools.retain(|(client, _), _| *client != host);
        for (_, pool) in self.pools.iter_mut().filter(|((_, server), _)| server.0 == host) {
            pool.unused.append(&mut pool.open);
        }
    }

    /// The first `members` hosts are the members. Only the connections that they have opened count.
    pub fn broken(&self, members: usize) -> BrokenConnections {
        let mut broken = BrokenConnections::default();
        for (_, pool) in self.pools.iter().filter(|((client, _), _)| client.index() < members) {
            let missing = pool.size - pool.open.len();
            let count = (pool.unused.len() + pool.reset.len()).min(missing);
            let used = pool.used.len().min(missing);
            broken.kept += used.saturating_sub(usize::from(pool.is_reconnecting)) as u64;
            broken.count += count as u64;
            broken.unused += pool.unused.len().min(count) as u64;
        }
        broken
    }

    fn note_open(&mut self, from: Endpoint, to: Endpoint) {
        if let Some(pool) = self.pools.get_mut(&(to.0, from)) {
            // The server answers, or repeats its answer.
            if pool.requested.remove(&to.1) {
                pool.open.insert(to.1);
                pool.used.pop_first();
                pool.is_reconnecting = false;
                pool.size = pool.size.max(pool.open.len());
            }
            return;
        }
        let pool = self.pools.entry((from.0, to)).or_default();
        if !pool.open.contains(&from.1) {
            pool.forget(from.1);
            pool.requested.insert(from.1);
            pool.is_reconnecting = true;
        }
    }
}

impl Pool {
    fn forget(&mut self, port: u16) {
        for ports in [&mut self.requested, &mut self.open, &mut self.unused, &mut self.reset] {
            ports.remove(&port);
        }
    }

    fn note_end_by_server(&mut self, port: u16, is_reset: bool) {
        self.requested.remove(&port);
        if !self.open.remove(&port) && !self.unused.remove(&port) {
            return;
        }
        let ports = if is_reset { &mut self.reset } else { &mut self.unused };
        ports.insert(port);
    }
}

#[cfg(test)]
mod tests {
    use PacketContent::{Close, Data, Open, Reset};

    use super::*;

    const WEB: NodeId = NodeId(0);
    const DB: Endpoint = (NodeId(1), 5432);

    /// The client's port, whether the client sends the packet, and its content.
    type Step = (u16, bool, PacketContent<'static>);

    /// Returns the number of broken connections, and how many of them are unused.
    fn replay(pools: &mut ConnectionPools, steps: &[Step]) -> (u64, u64) {
        for &(port, is_from_client, content) in steps {
            let (from, to) = if is_from_client { ((WEB, port), DB) } else { (DB, (WEB, port)) };
            pools.note_sent(MonitoredPacket { from, to, content });
        }
        let broken = pools.broken(2);
        (broken.count, broken.unused)
    }

    fn open(port: u16) -> [Step; 2] {
        [(port, true, Open), (port, false, Open)]
    }

    fn pool_of_three() -> ConnectionPools {
        let mut pools = ConnectionPools::default();
        assert_eq!(replay(&mut pools, &[open(1), open(2), open(3)].concat()), (0, 0));
        pools
    }

    #[test]
    fn a_connection_is_broken_until_its_client_closes_or_replaces_it() {
        let pools = &mut pool_of_three();
        assert_eq!(replay(pools, &[1, 2, 3].map(|port| (port, false, Close))), (3, 3));
        assert_eq!(pools.broken(0).count, 0, "the client is not a member");
        assert_eq!(replay(pools, &[(1, false, Reset)]), (3, 2));
        assert_eq!(replay(pools, &open(4)), (2, 2));
        assert_eq!(replay(pools, &[(2, true, Close), (3, true, Reset)]), (1, 0));
    }

    #[test]
    fn a_connection_is_kept_from_its_first_use_until_its_client_asks_for_another() {
        let pools = &mut pool_of_three();
        let mut kept = |steps: &[Step]| {
            replay(pools, steps);
            pools.broken(2).kept
        };
        assert_eq!(kept(&[(1, true, Data(b"?")), (1, false, Close), (2, false, Close)]), 0);
        assert_eq!(kept(&[(1, true, Data(b"?")), (1, false, Reset), (1, true, Close)]), 1);
        assert_eq!(kept(&[(2, true, Data(b"?")), (2, true, Data(b"?"))]), 2);
        assert_eq!(kept(&[(4, true, Open), (4, false, Reset), (5, true, Open)]), 1);
        assert_eq!(kept(&[(5, false, Open)]), 1);
        assert_eq!(kept(&[&open(6)[..], &[(3, false, Reset)]].concat()), 0);
        pools.note_error((WEB, 3), DB);
        assert_eq!(pools.broken(2), BrokenConnections { count: 1, unused: 1, kept: 1 });
    }

    #[test]
    fn a_power_failure_breaks_the_connections_to_a_server_and_removes_those_of_a_client() {
        let pools = &mut pool_of_three();
        pools.power_off(DB.0);
        assert_eq!(replay(pools, &[]), (3, 3));
        pools.power_off(WEB);
        assert_eq!(replay(pools, &[]), (0, 0));
    }

    #[test]
    fn connections_that_are_reset_one_after_the_other_count_as_one() {
        let request = |port| [&open(port)[..], &[(port, false, Reset)]].concat();
        let steps = Vec::from_iter((1..9).flat_map(request));
        assert_eq!(replay(&mut ConnectionPools::default(), &steps), (1, 0));
    }

    #[test]
    fn refused_and_repeated_packets_open_no_connection() {
        let pools = &mut ConnectionPools::default();
        assert_eq!(replay(pools, &[(1, true, Open), (1, true, Open), (1, false, Reset)]), (0, 0));
        assert_eq!(replay(pools, &[&open(1)[..], &open(1), &[(1, false, Close)]].concat()), (1, 1));
    }
}
