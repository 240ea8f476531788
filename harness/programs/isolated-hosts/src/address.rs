//! Assigns addresses to hosts.

use std::net::Ipv4Addr;

use wrack_sim::NodeId;

/// The maximum number of members, and also of clients.
pub(crate) const KIND_MAX: usize = 250;

/// The address plan: members have 10.77.0.1 and following, clients have 10.77.1.1 and following.
#[derive(Clone, Copy)]
pub(crate) struct Plan {
    pub hosts: usize,
    /// The number of members, which are the first hosts.
    pub servers: usize,
}

impl Plan {
    pub fn ids(self) -> impl Iterator<Item = NodeId> {
        (0..self.hosts as u16).map(NodeId)
    }

    pub fn address(self, host: NodeId) -> Ipv4Addr {
        let (kind, number) = match host.index().checked_sub(self.servers) {
            None => (0, host.index()),
            Some(client) => (1, client),
        };
        Ipv4Addr::new(10, 77, kind, number as u8 + 1)
    }

    /// The host with this address, if there is one.
    pub fn host(self, address: Ipv4Addr) -> Option<NodeId> {
        let [10, 77, kind @ (0 | 1), number] = address.octets() else { return None };
        let first = usize::from(kind) * self.servers;
        let host = NodeId((first + usize::from(number).checked_sub(1)?) as u16);
        (host.index() < self.hosts && self.address(host) == address).then_some(host)
    }

    /// Whether packets to this address go to every host.
    pub(crate) fn is_for_all(self, address: Ipv4Addr) -> bool {
        address.is_multicast() || address.is_broadcast() || address.octets() == [10, 77, 255, 255]
    }

    /// The hardware address of a host. It is unique, because some programs derive their own number from it.
    pub(crate) fn hardware(host: NodeId) -> [u8; 6] {
        let [high, low] = host.0.to_be_bytes();
        [0x02, b'w', b'r', b'k', high, low]
    }
}

#[cfg(test)]
mod tests {
    use super::Plan;

    #[test]
    fn a_host_is_found_by_its_address() {
        let plan = Plan { hosts: 8, servers: 3 };
        for host in plan.ids() {
            assert_eq!(plan.host(plan.address(host)), Some(host));
        }
        for stranger in ["10.77.0.0", "10.77.0.4", "10.77.1.6", "10.77.2.1", "10.78.0.1"] {
            assert_eq!(plan.host(stranger.parse().unwrap()), None, "{stranger}");
        }
    }
}
