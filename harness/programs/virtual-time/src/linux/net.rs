//! The network between hosts: TCP and UDP over the links of the simulator.
//!
//! The kernel's TCP has timers in real time, so the supervisor has its own. It copies bytes from and
//! to the memory of programs. Their descriptors are Unix sockets, which it makes as ready as the
//! sockets that they stand for ([`readiness_proxy`]).

mod diversion;
mod monitoring;
mod options;
mod ports;
mod readiness_proxy;
mod resets;
mod socket;
mod tables;
mod tcp;
mod traced;
mod udp;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};
use std::ops::{Index, IndexMut};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixListener;
use std::path::PathBuf;
use std::{fs, io};

use rustc_hash::{FxHashMap, FxHashSet};
use rustix::event::epoll;
use rustix::io::{Errno, Result};
use wrack_history::SmolStr;
use wrack_history::duration::MICROSECOND;
use wrack_isolated_hosts::{ConnectionPools, TrafficMonitor};
use wrack_sim::MessageClass;
use wrack_sim::chance::{Digest, Noise};
use wrack_sim::network::{FaultHandle, LinkRule, Network, RuleId, Stop};
use wrack_tracee::Tid;

pub use options::{Treatment, treatment};
pub use readiness_proxy::FILLER_BYTES;
pub use socket::{Handle, Kind, Setting, Socket, SocketId};
pub use tcp::{RECEIVE_BYTES, SEND_BYTES, State};
pub use udp::{Datagram, Envelope, MTU, PACKET_MAX};

use super::host::node_of;
use super::snapshot::Renumbered;
use super::thread::NEVER;
use crate::{ResumeConfig, Segment};
use ports::{Addresses, Ports};

/// The folder with the paths of the Unix sockets.
pub(crate) const SOCKETS: &str = "/dev/shm/wrack/sockets";
/// The time after which a rule answers with a reset.
const REFUSAL_NS: u64 = 20 * MICROSECOND;
/// The number of bytes of a segment that a trace shows.
const SHOWN_MAX: usize = 120;
/// A datagram has only its text, which must not end within a secret that a trace would show.
const DATAGRAM_SHOWN_MAX: usize = 1_024;

/// The number of effects of each fault.
pub type Touched = BTreeMap<FaultHandle, u64>;

/// A sending and a receiving host.
#[derive(Clone, Copy)]
struct Link {
    from: usize,
    to: usize,
}

impl Link {
    fn reversed(self) -> Self {
        Self { from: self.to, to: self.from }
    }
}

/// What a link does with something that is sent.
enum DeliveryOutcome {
    /// Each copy arrives at its time.
    Arrives(Vec<u64>),
    Lost,
    /// It waits for the end of a rule.
    Held(RuleId),
    /// The sender's connection is reset.
    Refused,
    /// Both ends of the connection are reset.
    Reset,
}

#[derive(Clone)]
enum Payload {
    Segment(tcp::Segment),
    Datagram(Datagram),
    /// ICMP: no socket has taken this datagram.
    Unreachable(Datagram),
}

#[derive(Clone)]
struct Packet {
    link: Link,
    addresses: Addresses,
    /// That of the server.
    port: u16,
    payload: Payload,
}

impl Packet {
    /// `None` for ICMP.
    fn ports(&self) -> Option<[u16; 2]> {
        let ports = [self.addresses.from.port(), self.addresses.to.port()];
        (!matches!(self.payload, Payload::Unreachable(_))).then_some(ports)
    }

    /// What a trace shows of it.
    fn shown(&self) -> Option<&[u8]> {
        match &self.payload {
            Payload::Segment(segment) => segment.shown(),
            Payload::Datagram(datagram) => Some(&datagram.bytes),
            Payload::Unreachable(_) => None,
        }
    }
}

enum Event {
    Arrival(Packet),
    /// A rule answers a segment with this reset, which no rule stops.
    Refusal(Packet),
    /// A socket sends what its program has written.
    Push(SocketId),
    Timer(SocketId),
}

/// Events are ordered by their times, and then as they were planned.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Due {
    ns: u64,
    number: u64,
}

/// The processes in which `close` stops, and the socket for which each thread waits in it.
#[derive(Default)]
pub struct Lingering {
    pub processes: FxHashSet<Tid>,
    pub threads: FxHashMap<Tid, SocketId>,
}

/// A host as the network knows it.
#[derive(Default)]
struct Station {
    address: Option<Ipv4Addr>,
    kind: SmolStr,
    is_dark: bool,
    /// The port at which the director accepts the connections of other members.
    diverted_to: Option<u16>,
    /// Whether it has had a connection to itself.
    talks_to_itself: bool,
    /// The number of ports that it has chosen.
    ports: u16,
    /// The TCP ports on which a member has ever listened for other hosts.
    served_ports: BTreeSet<u16>,
    /// Of all that it has sent.
    digest: Digest,
}

pub struct Net {
    links: Network,
    servers: usize,
    stations: Vec<Station>,
    refusing: Vec<RuleId>,
    resets: resets::Resets,
    pub touched: Touched,
    events: BTreeMap<Due, Box<Event>>,
    planned: u64,
    held: Vec<(RuleId, Packet)>,
    sockets: Vec<Socket>,
    by_inode: FxHashMap<u64, SocketId>,
    ports: Ports,
    connections_begun: u64,
    /// Spreads connections over the sockets that share a port.
    seed: u64,
    pub lingering: Lingering,
    /// The inodes of the sockets that stand for those of `NETLINK_SOCK_DIAG`.
    pub diagnosing: FxHashSet<u64>,
    /// Contains the paths of the Unix sockets.
    folder: PathBuf,
    /// Accepts the sockets with which programs connect.
    switchboard: OwnedFd,
    /// An `epoll` that reports the connections that programs have closed.
    closes: OwnedFd,
    /// Whether no program has run since the last look at that.
    pub knows_closes: bool,
    /// When the run began, and what was sent since the system started; only if that is traced.
    trace: Option<(Option<u64>, Vec<Segment>)>,
    monitor: Option<TrafficMonitor>,
    pools: ConnectionPools,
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

fn links(hosts: usize, servers: usize, config: &ResumeConfig) -> Network {
    let environment = &config.environment;
    let latency = (environment.peer_latency.clone(), environment.client_latency.clone());
    let mut network = Network::new(hosts, servers, Noise::new(config.seed), latency);
    if config.has_separate_sessions {
        network.separate_sessions();
    }
    if config.has_separate_peer_connections {
        network.separate_peer_connections();
    }
    network
}

impl Net {
    /// `readiness` reports with this number that programs have closed connections.
    pub const MARK: u64 = 1 << 32;

    pub fn new(
        resume_config: &ResumeConfig,
        readiness: OwnedFd,
        folder: PathBuf,
    ) -> io::Result<Self> {
        fs::create_dir(&folder)?;
        let closes = epoll::create(epoll::CreateFlags::CLOEXEC)?;
        epoll::add(
            readiness,
            &closes,
            epoll::EventData::new_u64(Self::MARK),
            epoll::EventFlags::IN,
        )?;
        Ok(Self {
            links: links(0, 0, resume_config),
            servers: 0,
            stations: vec![Station::default()],
            refusing: Vec::new(),
            resets: resets::Resets::default(),
            touched: BTreeMap::new(),
            events: BTreeMap::new(),
            planned: 0,
            held: Vec::new(),
            sockets: Vec::new(),
            by_inode: FxHashMap::default(),
            ports: Ports::default(),
            connections_begun: 0,
            seed: resume_config.seed,
            lingering: Lingering::default(),
            diagnosing: FxHashSet::default(),
            switchboard: UnixListener::bind(folder.join(tcp::SWITCHBOARD))?.into(),
            folder,
            closes,
            knows_closes: false,
            trace: None,
            monitor: None,
            pools: ConnectionPools::default(),
        })
    }

    /// Adds those of the hosts that it does not have. All links begin anew.
    pub fn add_hosts(
        &mut self,
        hosts: Vec<(Ipv4Addr, SmolStr)>,
        servers: usize,
        resume_config: &ResumeConfig,
    ) {
        // The start can have had more hosts than the run, for its jobs.
        let count = hosts.len().max(self.stations.len() - 1);
        (self.links, self.servers) = (links(count, servers, resume_config), servers);
        for (address, kind) in hosts.into_iter().skip(self.stations.len() - 1) {
            self.stations.push(Station { address: Some(address), kind, ..Station::default() });
        }
    }

    /// The system has started. Its links follow the resume config from [`Self::add_hosts`] on.
    pub fn follow(&mut self, resume_config: &ResumeConfig) {
        (self.seed, self.trace) =
            (resume_config.seed, resume_config.is_traced.then(Default::default));
    }

    /// All descriptors of the network, for snapshots.
    pub(crate) fn descriptors_mut(&mut self) -> impl Iterator<Item = &mut OwnedFd> {
        let proxies = self.sockets.iter_mut().filter_map(|socket| socket.proxy.as_mut());
        proxies.map(|proxy| proxy.descriptor_mut()).chain([&mut self.switchboard, &mut self.closes])
    }

    pub fn renumber(&mut self, renumbered: &Renumbered) {
        let all = self.sockets.iter_mut().enumerate();
        for (place, inode) in
            all.filter_map(|(place, socket)| Some((place, socket.inode.as_mut()?)))
        {
            if self.by_inode.remove(&inode.1).is_some() {
                *inode = renumbered.of(*inode);
                self.by_inode.insert(inode.1, SocketId(place));
            }
        }
    }

    pub fn begin(&mut self, now: u64) {
        self.trace.iter_mut().for_each(|(began_ns, _)| *began_ns = Some(now));
    }

    pub fn reseed(&mut self, seed: u64) {
        self.links.reseed(Noise::new(seed));
    }

    pub(crate) fn into_segments(self) -> Vec<Segment> {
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
    pub(crate) fn host_at(&self, from: usize, ip: IpAddr) -> Result<usize> {
        let is_there = |station: &Station| station.address.is_some_and(|address| ip == address);
        match self.stations.iter().position(is_there) {
            _ if ip.is_loopback() || ip.is_unspecified() => Ok(from),
            Some(host) if self.stations[from].address.is_some() => Ok(host),
            _ => Err(Errno::NETUNREACH),
        }
    }

    fn link(&self, from: usize, to: IpAddr) -> Result<Link> {
        Ok(Link { from, to: self.host_at(from, to)? })
    }

    /// Whether an address is one of multicast or of broadcast. Hosts share the first half of theirs.
    pub(crate) fn is_for_many(&self, ip: IpAddr) -> bool {
        let all =
            |station: &Station| station.address.map(|own| own | Ipv4Addr::new(0, 0, 255, 255));
        ip.is_multicast()
            || ip == Ipv4Addr::BROADCAST
            || self.stations.last().and_then(all).is_some_and(|all| ip == all)
    }

    pub fn add_rule(&mut self, fault: FaultHandle, rule: LinkRule, port: Option<u16>) -> u32 {
        self.links.add_port_rule(fault, rule, port).number()
    }

    pub fn refuse(&mut self, rule: u32) {
        self.refusing.push(RuleId::new(rule));
    }

    pub fn remove_rule(&mut self, rule: u32, now: u64) {
        self.links.remove_rule(RuleId::new(rule));
        let released: Vec<_> = self.held.extract_if(.., |(by, _)| by.number() == rule).collect();
        released.into_iter().for_each(|(_, packet)| _ = self.plan(now, Event::Arrival(packet)));
    }

    fn plan(&mut self, ns: u64, event: Event) -> Due {
        self.planned += 1;
        let due = Due { ns, number: self.planned };
        self.events.insert(due, Box::new(event));
        due
    }

    pub fn next_ns(&self) -> u64 {
        self.events.first_key_value().map_or(NEVER, |(due, _)| due.ns)
    }

    /// Passes on all that is due.
    pub fn deliver(&mut self, now: u64) {
        while let Some(due) = self.events.first_entry().filter(|due| due.key().ns <= now) {
            match *due.remove() {
                Event::Arrival(packet) => match self.obstacle(self.link_for_cuts(&packet), &packet)
                {
                    Some(delivery) => self.suffer(delivery, packet, now),
                    None => self.arrive(packet, now),
                },
                Event::Refusal(packet) => self.arrive(packet, now),
                Event::Push(id) => self.push(id, now),
                Event::Timer(id) => self.expire(id, now),
            }
        }
    }

    fn send(&mut self, packet: Packet, now: u64) {
        self.monitor_sent(&packet, now);
        let delivery = self.route(&packet, now);
        self.suffer(delivery, packet, now);
    }

    fn suffer(&mut self, delivery: DeliveryOutcome, packet: Packet, now: u64) {
        match (delivery, &packet.payload) {
            (DeliveryOutcome::Arrives(times), _) => {
                let copies = std::iter::repeat_n(packet, times.len());
                for (ns, copy) in times.into_iter().zip(copies) {
                    self.plan(ns, Event::Arrival(copy));
                }
            }
            (DeliveryOutcome::Held(rule), _) => self.held.push((rule, packet)),
            (DeliveryOutcome::Refused, Payload::Segment(segment)) => {
                let Some(payload) = segment.refusal().map(Payload::Segment) else { return };
                let (link, addresses) = (packet.link.reversed(), packet.addresses.reversed());
                let reset = Packet { link, addresses, payload, ..packet };
                self.note_refusal(&reset);
                self.plan(now + REFUSAL_NS, Event::Refusal(reset));
            }
            (DeliveryOutcome::Reset, Payload::Segment(segment)) => {
                let payload = Payload::Segment(segment.as_reset());
                self.send(Packet { payload, ..packet }, now);
                self.suffer(DeliveryOutcome::Refused, packet, now);
            }
            (DeliveryOutcome::Lost | DeliveryOutcome::Refused | DeliveryOutcome::Reset, _) => {}
        }
    }

    fn arrive(&mut self, packet: Packet, now: u64) {
        self.monitor_arrived(&packet, now);
        let Packet { link, addresses, port, payload } = packet;
        let answer = match payload {
            Payload::Segment(segment) => {
                self.arrive_segment(link, addresses, segment, now).map(Payload::Segment)
            }
            Payload::Datagram(datagram) => self
                .arrive_datagram(link.to, Datagram { arrived_ns: now, ..datagram })
                .map(Payload::Unreachable),
            Payload::Unreachable(datagram) => return self.arrive_unreachable(link.to, datagram),
        };
        if let Some(payload) = answer {
            let (link, addresses) = (link.reversed(), addresses.reversed());
            self.send(Packet { link, addresses, port, payload }, now);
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
    fn obstacle(
        &mut self,
        link @ Link { from, to }: Link,
        packet: &Packet,
    ) -> Option<DeliveryOutcome> {
        let stop = (from != to)
            .then(|| {
                self.links.packet_stopped(
                    (node_of(from), node_of(to)),
                    || self.class(link),
                    packet.ports(),
                )
            })
            .flatten();
        let Some(Stop { rule, fault, is_held }) = stop else {
            return self.stations[to].is_dark.then_some(DeliveryOutcome::Lost);
        };
        *self.touched.entry(fault).or_default() += 1;
        Some(match is_held {
            true => DeliveryOutcome::Held(rule),
            false if self.refusing.contains(&rule) => DeliveryOutcome::Refused,
            false => DeliveryOutcome::Lost,
        })
    }

    /// Puts a packet on its link.
    fn route(&mut self, packet: &Packet, now: u64) -> DeliveryOutcome {
        let (link @ Link { from, to }, port, bytes) = (packet.link, packet.port, packet.shown());
        bytes.inspect(|bytes| self.stations[from].digest.push(Digest::of(bytes)));
        if from == to {
            return DeliveryOutcome::Arrives(vec![now]);
        }
        let obstacle = self.obstacle(link, packet).or_else(|| self.reset_response(packet));
        let delivery = obstacle.unwrap_or_else(|| {
            let routed = self.links.route_packet(
                now,
                (node_of(from), node_of(to)),
                self.class(link),
                packet.ports(),
            );
            routed.touched.iter().for_each(|fault| *self.touched.entry(*fault).or_default() += 1);
            let times: Vec<u64> = routed.deliveries.iter().map(|(ns, _)| *ns).collect();
            if times.is_empty() { DeliveryOutcome::Lost } else { DeliveryOutcome::Arrives(times) }
        });
        if let (Some((began_ns, segments)), Some(bytes)) = (&mut self.trace, bytes) {
            let is_before_run = began_ns.is_none();
            let began_ns = began_ns.unwrap_or(now);
            let data = packet.data();
            let shown_max = if data.is_some() { SHOWN_MAX } else { DATAGRAM_SHOWN_MAX };
            let shown = |byte: &u8| if byte.is_ascii_graphic() { char::from(*byte) } else { ' ' };
            let text: String = bytes.iter().take(shown_max).map(shown).collect();
            let arrival =
                if let DeliveryOutcome::Arrives(times) = &delivery { Some(times[0]) } else { None };
            segments.push(Segment {
                link: (node_of(from), node_of(to)),
                sent_ns: now - began_ns,
                arrives_ns: arrival.map(|ns| ns - began_ns),
                port,
                text: text.split_whitespace().collect::<Vec<_>>().join(" "),
                data,
                is_before_run,
            });
        }
        delivery
    }
}
