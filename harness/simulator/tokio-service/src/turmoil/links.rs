//! Carries the packets of turmoil by the rules of the simulator's network.
//!
//! turmoil holds every packet, and this module says when each one arrives. A datagram that a fault drops is gone. A segment of
//! TCP is sent again until it gets through, as the kernel does, so a connection survives a partition.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use ::turmoil::{Protocol, Segment, SentRef, Sim};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::sort::OrderBy;
use wrack_history::trace::EventContent;
use wrack_history::{SmolStr, TraceKind};
use wrack_sim::NodeId;
use wrack_sim::chance::Noise;
use wrack_sim::driver::{Connections, Doubt};
use wrack_sim::network::{FaultHandle, LinkAction, LinkRule, Network, RuleId};

use crate::engine::TICK_NS;
use crate::messages::{Body, Packet};
use crate::run::Wiring;
use crate::state::{State, class_of};

/// The first retransmission timeout of Linux. It doubles with each attempt.
const RETRANSMIT_NS_MIN: u64 = 200 * MILLISECOND;
/// The timeout of a connection request. No backoff grows beyond it here, so that the wait after a long partition does not
/// count against the liveness of the service.
const RETRANSMIT_NS_MAX: u64 = SECOND;

pub(super) struct Links {
    network: Network,
    hosts: BTreeMap<IpAddr, NodeId>,
    /// The hosts that turmoil has, in their order.
    linked: Vec<IpAddr>,
    /// The packets on each link, both in the order of turmoil.
    links: Vec<Vec<Flight>>,
    /// No packet arrives or is sent again before this time.
    next_ns: u64,
    /// Whether the peers of a host that loses power learn nothing until they send. If not, its boot closes the connections.
    has_half_open: bool,
    /// The bytes of TCP data that hosts have sent.
    pub data_bytes: u64,
}

struct Flight {
    packet: Packet,
    stage: Stage,
    /// Its number in the trace, from the attempt that is in flight or held.
    number: Option<u64>,
    /// How long it waits after its next loss; 0 before the first one.
    backoff_ns: u64,
    /// For a packet that a crash has caused: its position among those.
    farewell: Option<usize>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Arrives(u64),
    IsSentAgain(u64),
    /// It waits for the end of a fault.
    Held,
    Lost,
}

impl Flight {
    fn ends(&self) -> (NodeId, NodeId) {
        (self.packet.from.0, self.packet.to.0)
    }

    fn due_ns(&self) -> u64 {
        match self.stage {
            Stage::Arrives(ns) | Stage::IsSentAgain(ns) => ns,
            Stage::Held | Stage::Lost => u64::MAX,
        }
    }

    /// Whether the trace shows it. An orderly close says nothing that the reader needs.
    fn is_traced(&self) -> bool {
        !matches!(self.packet.body, Body::Close) || self.farewell.is_some()
    }

    /// Adds an attempt to the trace, unless it is already there.
    fn trace_send(&mut self, state: &mut State) {
        if self.number.is_none() && self.is_traced() {
            let number = *self.number.insert(state.recorder.send());
            state.messages.add(number, &self.packet);
            state.trace(TraceKind::Send, self.ends(), number, EventContent::Plain);
        }
    }

    /// The trace shows only the first loss of a segment, and the attempt that gets through.
    fn lose(&mut self, state: &mut State) {
        if self.backoff_ns == 0 {
            self.trace_send(state);
        }
        if let Some(number) = self.number.take() {
            state.trace(TraceKind::Drop, self.ends(), number, EventContent::Plain);
        }
        self.backoff_ns = match self.packet.body {
            Body::Datagram(_) => return self.stage = Stage::Lost,
            Body::Connect => RETRANSMIT_NS_MAX,
            _ => (2 * self.backoff_ns).clamp(RETRANSMIT_NS_MIN, RETRANSMIT_NS_MAX),
        };
        self.stage = Stage::IsSentAgain(state.now_ns + self.backoff_ns);
    }

    fn transmit(&mut self, network: &mut Network, state: &mut State) {
        let (from, to) = self.ends();
        // No fault reaches the observer of roles, and the trace does not show it.
        if from.max(to).index() >= state.names.len() {
            return self.stage = Stage::Arrives(state.now_ns);
        }
        if state.members[from.index()].is_silent() {
            return self.stage = Stage::Held;
        }
        let class = class_of(state.servers, from, to);
        let ports = [self.packet.from.1, self.packet.to.1];
        let routed = network.route_packet(state.now_ns, (from, to), class, Some(ports));
        state.touch(routed.touched, 1);
        let Some((arrives_ns, _)) = routed.deliveries.first() else { return self.lose(state) };
        self.trace_send(state);
        self.stage =
            if routed.held_by.is_some() { Stage::Held } else { Stage::Arrives(*arrives_ns) };
    }

    /// Returns whether it reaches its host.
    fn arrive(&mut self, network: &Network, state: &mut State) -> bool {
        let (from, to) = self.ends();
        if from.max(to).index() >= state.names.len() {
            return true;
        }
        let stopped = |from, to| network.stopped((from, to), || class_of(state.servers, from, to));
        // turmoil completes a handshake without a second packet, so the way back is tested here.
        let is_connect = matches!(self.packet.body, Body::Connect);
        if let Some(stop) = stopped(from, to).or_else(|| stopped(to, from).filter(|_| is_connect)) {
            state.touch([stop.fault], 1);
            if stop.is_held {
                self.stage = Stage::Held
            } else {
                self.lose(state)
            }
            return false;
        }
        let receiver = &state.members[to.index()];
        let is_silent = receiver.is_silent();
        state.touch(receiver.down.clone(), 1);
        if is_silent {
            self.lose(state);
            return false;
        }
        if let Some(number) = self.number {
            state.trace(TraceKind::Deliver, (to, from), number, EventContent::Plain);
        }
        if from.index() < state.servers
            && matches!(self.packet.body, Body::Data(_) | Body::Datagram(_))
        {
            state.members[to.index()].heard_ns.insert(from, state.now_ns);
        }
        true
    }
}

impl Links {
    pub fn new(sim: &Sim<'_>, wiring: &Wiring, has_half_open: bool, names: &[SmolStr]) -> Self {
        let config = &wiring.config;
        let addresses = Vec::from_iter(names.iter().map(|name| sim.lookup(name.as_str())));
        let latencies =
            (config.environment.peer_latency.clone(), config.environment.client_latency.clone());
        let mut network =
            Network::new(config.names.len(), config.servers, Noise::new(config.seed), latencies);
        if wiring.connections != Connections::PerClient {
            network.separate_sessions();
        }
        network.separate_peer_connections();
        Self {
            network,
            hosts: addresses.into_iter().zip((0..).map(NodeId)).collect(),
            linked: Vec::new(),
            links: Vec::new(),
            next_ns: u64::MAX,
            has_half_open,
            data_bytes: 0,
        }
    }

    /// Takes over the links of a host that was just added to turmoil.
    pub fn add_host(&mut self, sim: &Sim<'_>, name: &str) {
        let address = sim.lookup(name);
        for other in &self.linked {
            sim.hold(address, *other);
            self.links.push(Vec::new());
        }
        self.linked.push(address);
    }

    pub fn add_rule(&mut self, fault: FaultHandle, rule: LinkRule) -> Result<RuleId, &'static str> {
        if matches!(rule.action, LinkAction::Duplicate { .. }) {
            return Err("duplicated messages");
        }
        Ok(self.network.add_rule(fault, rule))
    }

    pub fn remove_rule(&mut self, rule: RuleId, state: &mut State) {
        self.network.remove_rule(rule);
        self.release(state);
    }

    /// Drops the segments that a host would have sent again, because it has lost power.
    pub fn lose_unsent(&mut self, host: NodeId) {
        for flight in self.links.iter_mut().flatten().filter(|_| self.has_half_open) {
            if flight.ends().0 == host && matches!(flight.stage, Stage::IsSentAgain(_)) {
                flight.stage = Stage::Lost;
            }
        }
    }

    /// Sends the held packets on, unless another fault holds them.
    pub fn release(&mut self, state: &mut State) {
        for flights in &mut self.links {
            let held = flights.iter_mut().filter(|flight| flight.stage == Stage::Held);
            for flight in in_order(held) {
                flight.transmit(&mut self.network, state);
                self.next_ns = self.next_ns.min(flight.due_ns());
            }
        }
    }

    /// Sends the packets that hosts have produced since the last call. `are_farewells` says that a crash has caused them.
    pub fn collect(&mut self, sim: &Sim<'_>, state: &mut State, are_farewells: bool) {
        let mut emptied = Vec::new();
        sim.links(|links| {
            for (mut link, flights) in links.zip(&mut self.links) {
                let known = flights.len();
                if known > 0 && link.nth(known - 1).is_none() {
                    let doubt = "the service has changed a link through turmoil's own functions: use the faults of a scenario";
                    state.doubts.insert(Doubt::Unsupported(doubt.into()));
                }
                let pair = link.pair();
                flights.extend(link.map(|sent| flight_of(&sent, &self.hosts)));
                if are_farewells {
                    number_farewells(flights, known);
                }
                for flight in in_order(flights[known..].iter_mut()) {
                    if let Body::Data(bytes) = &flight.packet.body {
                        self.data_bytes += bytes.len() as u64;
                    }
                    // A host without power closes nothing.
                    if self.has_half_open && state.members[flight.ends().0.index()].is_silent() {
                        flight.stage = Stage::Lost;
                        continue;
                    }
                    flight.transmit(&mut self.network, state);
                    self.next_ns = self.next_ns.min(flight.due_ns());
                }
                if !flights.is_empty() && flights.iter().all(|flight| flight.stage == Stage::Lost) {
                    flights.clear();
                    emptied.push(pair);
                }
            }
        });
        // turmoil can drop only all packets of a link.
        for (one, other) in emptied {
            sim.partition(one, other);
            sim.hold(one, other);
        }
    }

    /// Makes the packets that are due arrive in the next step.
    pub fn deliver(&mut self, sim: &Sim<'_>, state: &mut State) {
        let until_ns = state.now_ns + TICK_NS / 2;
        if self.next_ns > until_ns {
            return;
        }
        self.next_ns = u64::MAX;
        sim.links(|links| {
            for (link, flights) in
                links.zip(&mut self.links).filter(|(_, flights)| !flights.is_empty())
            {
                let arrived = advance(flights, until_ns, &mut self.network, state);
                if !arrived.is_empty() {
                    let sent = link.enumerate().filter(|(index, _)| arrived.contains(index));
                    sent.for_each(|(_, sent)| sent.deliver());
                    let mut indices = 0..;
                    flights
                        .retain(|_| indices.next().is_some_and(|index| !arrived.contains(&index)));
                }
                self.next_ns = flights.iter().map(Flight::due_ns).fold(self.next_ns, u64::min);
            }
        });
    }
}

/// Moves the packets of a link that are due, and returns the indices of those that arrive.
fn advance(
    flights: &mut [Flight],
    until_ns: u64,
    network: &mut Network,
    state: &mut State,
) -> Vec<usize> {
    let mut due =
        Vec::from_iter((0..flights.len()).filter(|index| flights[*index].due_ns() <= until_ns));
    due.order_by(|index| flights[*index].farewell);
    let mut arrived = Vec::new();
    for index in due {
        let flight = &flights[index];
        let is_same_stream = |other: &usize| {
            let other = &flights[*other].packet;
            (other.from, other.to) == (flight.packet.from, flight.packet.to)
        };
        // turmoil puts data in order, but would let a reset overtake it.
        let overtakes = matches!(flight.packet.body, Body::Reset)
            && (0..index).filter(is_same_stream).any(|earlier| !arrived.contains(&earlier));
        let is_second_farewell = flight.farewell.is_some()
            && arrived.iter().any(|other: &usize| flights[*other].farewell.is_some());
        if matches!(flight.stage, Stage::IsSentAgain(_)) {
            flights[index].transmit(network, state);
        } else if !overtakes && !is_second_farewell && flights[index].arrive(network, state) {
            arrived.push(index);
        }
    }
    arrived
}

/// tokio drops the tasks of a crashed host in an order that depends on other runs. So the packets of their sockets get an order
/// of their own, and arrive in different ticks.
fn number_farewells(flights: &mut [Flight], first: usize) {
    let next = flights[..first]
        .iter()
        .filter_map(|flight| flight.farewell)
        .max()
        .map_or(0, |last| last + 1);
    let mut new = Vec::from_iter(&mut flights[first..]);
    new.order_by(|flight| (flight.packet.from, flight.packet.to));
    for (position, flight) in (next..).zip(new) {
        flight.farewell = Some(position);
    }
}

fn in_order<'a>(flights: impl Iterator<Item = &'a mut Flight>) -> Vec<&'a mut Flight> {
    let mut flights = Vec::from_iter(flights);
    flights.order_by(|flight| flight.farewell);
    flights
}

fn flight_of(sent: &SentRef<'_>, hosts: &BTreeMap<IpAddr, NodeId>) -> Flight {
    let end = |address: SocketAddr| (hosts[&address.ip()], address.port());
    let (from, to) = sent.pair();
    let body = match sent.protocol() {
        Protocol::Tcp(Segment::Syn(_)) => Body::Connect,
        Protocol::Tcp(Segment::Data(_, bytes)) => Body::Data(bytes.clone()),
        Protocol::Tcp(Segment::Fin(_)) => Body::Close,
        Protocol::Tcp(Segment::Rst) => Body::Reset,
        Protocol::Udp(datagram) => Body::Datagram(datagram.0.clone()),
    };
    Flight {
        packet: Packet { from: end(from), to: end(to), body },
        stage: Stage::Held,
        number: None,
        backoff_ns: 0,
        farewell: None,
    }
}
