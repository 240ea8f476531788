//! The texts below `/proc/net`, from which `ss`, `netstat` and `lsof` learn the sockets of a host.
//! Source: proc_net(5).

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use wrack_history::duration::MILLISECOND;

use super::socket::Kind;
use super::tcp::State;
use super::{Net, Socket, SocketId};
use crate::linux::thread::NEVER;

/// The user of all programs.
const USER: u32 = 1_000;
/// The unit of timers.
const TICK_NS: u64 = 10 * MILLISECOND;
const HEAD: &str = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   \
                    uid  timeout inode";
const HEAD_OF_DEVICES: &str = "Inter-|   Receive                                                |  \
    Transmit\n face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets \
    errs drop fifo colls carrier compressed\n";
const HEAD_OF_ROUTES: &str =
    "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n";

/// Turns the device and the inode of a file into the inode that programs see.
pub type Renumber<'a> = &'a mut dyn FnMut(u64, u64) -> u64;

/// Words in the order of this processor, and the port.
fn spell(address: SocketAddr, kind: Kind) -> String {
    let bytes = match address.ip() {
        IpAddr::V4(ip) if kind.is_v6 => ip.to_ipv6_mapped().octets().to_vec(),
        IpAddr::V4(ip) => ip.octets().into(),
        IpAddr::V6(ip) => ip.octets().into(),
    };
    let words = bytes.as_chunks().0.iter().map(|word| format!("{:08X}", u32::from_ne_bytes(*word)));
    format!("{}:{:04X}", words.collect::<String>(), address.port())
}

impl Socket {
    /// What waits to be acknowledged, and to be read or accepted.
    fn queues(&self) -> [usize; 2] {
        match (&self.connection, &self.backlog) {
            (Some(connection), _) => [connection.outgoing.queued(), connection.incoming.unread()],
            (_, Some(backlog)) => [0, backlog.waiting.len()],
            _ => [0, self.mailbox.used_bytes],
        }
    }

    /// The kind of its timer, the ticks until that expires, and its retransmissions.
    fn timer_column(&self, now: u64) -> String {
        let Some(connection) = self.connection.as_ref().filter(|one| one.due_ns() != NEVER) else {
            return "00:00000000 00000000".into();
        };
        let kind = match connection.state {
            State::TimeWait => 3,
            _ if connection.outgoing.is_in_flight() => 1,
            _ if connection.outgoing.is_done() => 2,
            _ => 4,
        };
        let ticks = connection.due_ns().saturating_sub(now) / TICK_NS;
        format!("{kind:02X}:{ticks:08X} {:08X}", connection.timers.retries)
    }

    fn line(&self, now: u64, renumber: Renumber<'_>) -> String {
        let is_lost = self.connection.as_ref().is_some_and(|one| one.is_orphan || one.is_over());
        let inode = self.inode.filter(|_| !is_lost).map_or(0, |(at, inode)| renumber(at, inode));
        let [local, peer] =
            [self.name(), self.peer.unwrap_or(self.any_address())].map(|one| spell(one, self.kind));
        let ([sent, received], state) = (self.queues(), self.state() as u8);
        let rest = match self.kind.is_datagram {
            true => self.mailbox.drops.to_string(),
            false => "100 0 0 10 0".into(),
        };
        format!(
            "{local} {peer} {state:02X} {sent:08X}:{received:08X} {} {USER:5} {:8} {inode} 1 \
             0000000000000000 {rest}",
            self.timer_column(now),
            0,
        )
    }
}

impl Net {
    /// The text of a file below `/proc/net`, as a host sees it.
    pub fn table(
        &mut self,
        host: usize,
        name: &str,
        now: u64,
        renumber: Renumber<'_>,
    ) -> Option<String> {
        let address = self.stations[host].address.filter(|_| self.is_member(host));
        let idle = |name: &str| format!("{name:>6}:{}\n", "       0".repeat(16));
        Some(match name {
            "tcp" | "tcp6" | "udp" | "udp6" => {
                let kind = Kind { is_datagram: name.starts_with('u'), is_v6: name.ends_with('6') };
                let all = self.listed(host, kind, now).into_iter().enumerate();
                let line = |(place, id)| format!("{place:4}: {}\n", self[id].line(now, renumber));
                format!("{HEAD}\n{}", all.map::<_, _>(line).collect::<String>())
            }
            "raw" | "raw6" => format!("{HEAD}\n"),
            "if_inet6" => format!("{:032x} 01 80 10 80       lo\n", 1),
            "dev" => {
                let own = address.map(|_| idle("eth0")).unwrap_or_default();
                format!("{HEAD_OF_DEVICES}{}{own}", idle("lo"))
            }
            "route" => format!("{HEAD_OF_ROUTES}{}", address.map(route).unwrap_or_default()),
            _ => return None,
        })
    }

    /// Those that listen or receive datagrams, and then the connections.
    fn listed(&mut self, host: usize, kind: Kind, now: u64) -> Vec<SocketId> {
        self.notice_closes(now);
        let mut all = self.all_bound();
        all.retain(|id| kind.is_datagram || self[*id].backlog.is_some());
        all.extend(self.ports.connected.values());
        all.retain(|id| self[*id].host == host && self[*id].kind == kind && !self.is_of_relay(*id));
        all
    }

    /// Whether the Unix socket with this inode stands for a socket of the network.
    pub(crate) fn has_inode(&self, inode: u64) -> bool {
        self.by_inode.contains_key(&inode)
    }
}

/// The route to the other hosts, which share the first half of the address.
fn route(address: Ipv4Addr) -> String {
    let network = u32::from_ne_bytes(address.octets()) & 0xffff;
    format!("eth0\t{network:08X}\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0\n")
}
