//! The network between hosts: TCP and UDP over the links of the simulator.
//!
//! The kernel's TCP has timers in real time, so programs get Unix sockets instead. The supervisor
//! has the other end of each, takes what a program writes, and passes it on when the link says so.
//! Reading, writing and `epoll` stay with the kernel.
//!
//! ```text
//!   program ─ Unix socket ─▶ supervisor: segments in flight ─ Unix socket ─▶ program
//! ```

mod socket;
mod tcp;
mod udp;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::ops::{Index, IndexMut};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixListener;
use std::path::PathBuf;
use std::{fs, io};

use rustc_hash::FxHashMap;
use rustix::io::{Errno, Result};
use wrack_history::SmolStr;
use wrack_history::duration::MICROSECOND;
use wrack_sim::MessageClass;
use wrack_sim::chance::{Digest, Noise};
use wrack_sim::network::{FaultHandle, LinkRule, Network, RuleId, Stop};

pub use socket::{Socket, SocketId};

use super::host::node_of;
use super::thread::NEVER;
use crate::{Segment, Setup};

/// The folder with the paths of the Unix sockets.
pub const SOCKETS: &str = "/dev/shm/wrack/sockets";
/// The latency within a host.
const LOOPBACK_NS: u64 = 20 * MICROSECOND;
/// The number of bytes of a segment that a trace shows.
const SHOWN_MAX: usize = 120;

/// The number of effects of each fault.
pub type Touched = BTreeMap<FaultHandle, u64>;

/// A sending and a receiving host.
#[derive(Clone, Copy)]
struct Link {
    from: usize,
    to: usize,
}

/// What a link does with something that is sent.
enum Fate {
    /// Each copy arrives at its time.
    Arrives(Vec<u64>),
    Lost,
    /// It waits for the end of a rule.
    Held(RuleId),
    /// The sender's connection is reset.
    Refused,
}

enum Event {
    /// The first segments of this end of a connection are due.
    Arrival(tcp::EndId),
    /// It sends those again that were lost.
    Retry(tcp::EndId),
    /// It finds its connection gone.
    Break(tcp::EndId, Errno),
    Datagram(udp::Datagram),
}

/// A host as the network knows it.
#[derive(Default)]
struct Station {
    address: Option<Ipv4Addr>,
    kind: SmolStr,
    is_dark: bool,
    /// The number of ports that it has chosen.
    ports: u16,
    /// Of all that it has sent.
    digest: Digest,
}

pub struct Net {
    links: Network,
    servers: usize,
    stations: Vec<Station>,
    refusing: Vec<RuleId>,
    pub touched: Touched,
    /// By their times, and then in the order in which they were planned.
    events: BTreeMap<(u64, u64), Event>,
    planned: u64,
    held: Vec<(RuleId, Event)>,
    sockets: Vec<Socket>,
    by_inode: FxHashMap<u64, SocketId>,
    /// The last socket that was bound to each address of a host.
    bound: BTreeMap<socket::Binding, SocketId>,
    ends: Vec<tcp::End>,
    /// Contains the paths of the Unix sockets.
    folder: PathBuf,
    /// Accepts the sockets with which programs connect.
    switchboard: UnixListener,
    readiness: OwnedFd,
    /// When the run began, and what was sent since then; only if that is traced.
    trace: Option<(Option<u64>, Vec<Segment>)>,
    buffer: Vec<u8>,
}

impl Index<SocketId> for Net {
    type Output = Socket;

    fn index(&self, id: SocketId) -> &Socket {
        &self.sockets[id.0]
    }
}

impl IndexMut<SocketId> for Net {
    fn index_mut(&mut self, id: SocketId) -> &mut Socket {
        &mut self.sockets[id.0]
    }
}

fn links(hosts: usize, servers: usize, Setup { seed, environment, .. }: &Setup) -> Network {
    let latency = (environment.peer_latency.clone(), environment.client_latency.clone());
    Network::new(hosts, servers, Noise::new(*seed), latency)
}

impl Net {
    /// The descriptors of the network are reported with this number or a greater one.
    pub const MARK: u64 = 1 << 32;

    pub fn new(setup: &Setup, readiness: OwnedFd, folder: PathBuf) -> io::Result<Self> {
        fs::create_dir(&folder)?;
        Ok(Self {
            links: links(0, 0, setup),
            servers: 0,
            stations: vec![Station::default()],
            refusing: Vec::new(),
            touched: BTreeMap::new(),
            events: BTreeMap::new(),
            planned: 0,
            held: Vec::new(),
            sockets: Vec::new(),
            by_inode: FxHashMap::default(),
            bound: BTreeMap::new(),
            ends: Vec::new(),
            switchboard: UnixListener::bind(folder.join(tcp::SWITCHBOARD))?,
            folder,
            readiness,
            trace: setup.is_traced.then(Default::default),
            buffer: vec![0; tcp::SEGMENT_MAX],
        })
    }

    pub fn add_hosts(&mut self, hosts: Vec<(Ipv4Addr, SmolStr)>, servers: usize, setup: &Setup) {
        (self.links, self.servers) = (links(hosts.len(), servers, setup), servers);
        for (address, kind) in hosts {
            self.stations.push(Station { address: Some(address), kind, ..Station::default() });
        }
    }

    pub fn begin(&mut self, now: u64) {
        self.trace.iter_mut().for_each(|(began_ns, _)| *began_ns = Some(now));
    }

    pub fn reseed(&mut self, seed: u64) {
        self.links.reseed(Noise::new(seed));
    }

    pub fn into_segments(self) -> Vec<Segment> {
        self.trace.map(|(_, segments)| segments).unwrap_or_default()
    }

    pub fn is_member(&self, host: usize) -> bool {
        (1..=self.servers).contains(&host)
    }

    pub fn kind_of(&self, host: usize) -> &str {
        &self.stations[host].kind
    }

    pub fn digest(&self, host: usize) -> u16 {
        (self.stations[host].digest.0 >> 48) as u16
    }

    /// The host that another one reaches at an address.
    pub fn host_at(&self, from: usize, ip: IpAddr) -> Result<usize> {
        let is_there = |station: &Station| station.address.is_some_and(|address| ip == address);
        match self.stations.iter().position(is_there) {
            _ if ip.is_loopback() || ip.is_unspecified() => Ok(from),
            Some(host) if self.stations[from].address.is_some() => Ok(host),
            _ => Err(Errno::NETUNREACH),
        }
    }

    pub fn add_rule(&mut self, fault: FaultHandle, rule: LinkRule) -> u32 {
        self.links.add_rule(fault, rule).number()
    }

    pub fn refuse(&mut self, rule: u32) {
        self.refusing.push(RuleId::new(rule));
    }

    pub fn remove_rule(&mut self, rule: u32, now: u64) {
        self.links.remove_rule(RuleId::new(rule));
        let released: Vec<_> = self.held.extract_if(.., |(by, _)| by.number() == rule).collect();
        released.into_iter().for_each(|(_, event)| self.plan(now, event));
    }

    fn plan(&mut self, ns: u64, event: Event) {
        self.planned += 1;
        self.events.insert((ns, self.planned), event);
    }

    pub fn next_ns(&self) -> u64 {
        self.events.first_key_value().map_or(NEVER, |((ns, _), _)| *ns)
    }

    /// Passes on all that is due.
    pub fn deliver(&mut self, now: u64) {
        while let Some(due) = self.events.first_entry().filter(|due| due.key().0 <= now) {
            match due.remove() {
                Event::Arrival(end) => self.arrive(end, now),
                Event::Retry(end) => self.retry(end, now),
                Event::Break(end, error) => self.break_off(end, error),
                Event::Datagram(datagram) => self.arrive_datagram(datagram),
            }
        }
    }

    fn class(&self, Link { from, to }: Link) -> MessageClass {
        match (self.is_member(from), self.is_member(to)) {
            (true, true) => MessageClass::Peer(""),
            (false, _) => MessageClass::Request,
            (true, false) => MessageClass::Response,
        }
    }

    /// What a rule or a missing power supply does to something that arrives now; `None` if it gets
    /// through.
    fn obstacle(&mut self, link @ Link { from, to }: Link) -> Option<Fate> {
        let stop = (from != to)
            .then(|| self.links.stopped((node_of(from), node_of(to)), || self.class(link)))
            .flatten();
        let Some(Stop { rule, fault, is_held }) = stop else {
            return self.stations[to].is_dark.then_some(Fate::Lost);
        };
        *self.touched.entry(fault).or_default() += 1;
        Some(match is_held {
            true => Fate::Held(rule),
            false if self.refusing.contains(&rule) => Fate::Refused,
            false => Fate::Lost,
        })
    }

    /// Sends something over a link. `port` is that of the server.
    fn route(&mut self, link: Link, port: u16, bytes: &[u8], now: u64) -> Fate {
        let Link { from, to } = link;
        self.stations[from].digest.push(Digest::of(&bytes));
        if from == to {
            return Fate::Arrives(vec![now + LOOPBACK_NS]);
        }
        let fate = self.obstacle(link).unwrap_or_else(|| {
            let routed =
                self.links.route_with_rules(now, node_of(from), node_of(to), self.class(link));
            routed.touched.iter().for_each(|fault| *self.touched.entry(*fault).or_default() += 1);
            let times: Vec<u64> = routed.deliveries.iter().map(|(ns, _)| *ns).collect();
            if times.is_empty() { Fate::Lost } else { Fate::Arrives(times) }
        });
        if let Some((Some(began_ns), segments)) = &mut self.trace {
            let shown = |byte: &u8| if byte.is_ascii_graphic() { char::from(*byte) } else { ' ' };
            let text: String = bytes.iter().take(SHOWN_MAX).map(shown).collect();
            let arrival = if let Fate::Arrives(times) = &fate { Some(times[0]) } else { None };
            segments.push(Segment {
                link: (node_of(from), node_of(to)),
                sent_ns: now - *began_ns,
                arrives_ns: arrival.map(|ns| ns - *began_ns),
                kind: format!("port {port}").into(),
                text: text.split_whitespace().collect::<Vec<_>>().join(" "),
            });
        }
        fate
    }
}
