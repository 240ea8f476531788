//! Decides for each frame which host receives it, when it arrives, and which faults affect it. This module uses no
//! socket and no clock.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;

use wrack_history::load::Environment;
use wrack_history::sort::OrderBy;
use wrack_sim::chance::Noise;
use wrack_sim::network::{FaultHandle, Network, Ports, Routed, RuleId, Stop};
use wrack_sim::{MessageClass, NodeId};

use crate::address::Plan;
use crate::diversion::{Diversions, Hairpinned};
use crate::health::Health;
use crate::port::PREAMBLE;
use crate::reset;
use crate::tap::Tap;
use crate::traffic::{ConnectionPools, MonitoredPacket, PacketContent, TrafficMonitor};

/// The offsets of the receiver's hardware address and of the receiver's IP address.
const TO_HARDWARE: usize = PREAMBLE;
const TO_ADDRESS: usize = PREAMBLE + 14 + 16;

type Frame = Arc<[u8]>;

/// A frame in flight. The order of the fields determines the order of deliveries.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Flight {
    at_ns: u64,
    number: u64,
    from: NodeId,
    to: NodeId,
    frame: Frame,
}

/// All frames in flight, and the link rules.
pub(crate) struct Fabric {
    pub network: Network,
    /// The number of frames that each fault has affected.
    pub touched: Vec<u64>,
    pub health: Health,
    pub is_over: bool,
    pub diversions: Diversions,
    /// The frames between relays and their members, which are due at once.
    pub hairpinned: Vec<(NodeId, Vec<u8>)>,
    pub tap: Option<Tap>,
    pub monitor: Option<TrafficMonitor>,
    pub pools: ConnectionPools,
    plan: Plan,
    flights: BinaryHeap<Reverse<Flight>>,
    held: Vec<(RuleId, Flight)>,
    /// The rules that refuse connections: the sender of a cut frame receives a TCP reset.
    refusing: Vec<RuleId>,
    resets: Vec<((NodeId, NodeId), Frame)>,
    number: u64,
}

impl Fabric {
    pub fn new(seed: u64, plan: Plan, environment: &Environment) -> Self {
        let latency = (environment.peer_latency.clone(), environment.client_latency.clone());
        let mut network = Network::new(plan.hosts, plan.servers, Noise::new(seed), latency);
        network.separate_sessions();
        network.separate_peer_connections();
        Self {
            network,
            touched: Vec::new(),
            health: Health::default(),
            is_over: false,
            diversions: Diversions::default(),
            hairpinned: Vec::new(),
            tap: None,
            monitor: None,
            pools: ConnectionPools::default(),
            plan,
            flights: BinaryHeap::new(),
            held: Vec::new(),
            refusing: Vec::new(),
            resets: Vec::new(),
            number: 0,
        }
    }

    /// Records that frames may have been delayed by this time.
    pub fn stalled(&mut self, ns: u64) {
        self.health.stall_ns_max = self.health.stall_ns_max.max(ns);
    }

    /// The time at which the next frame is due.
    pub fn next_ns(&self) -> Option<u64> {
        self.flights.peek().map(|Reverse(flight)| flight.at_ns)
    }

    /// Accepts a frame from a host, and writes the hardware address of the receiver into it.
    pub fn take(&mut self, from: NodeId, frame: &mut [u8], now_ns: u64) {
        self.health.frames += 1;
        if let Some(hairpinned) = self.diversions.hairpin(frame) {
            return self.send_back(from, frame, hairpinned);
        }
        self.diversions.outward(frame);
        let address = frame.get(TO_ADDRESS..TO_ADDRESS + 4).and_then(|bytes| bytes.try_into().ok());
        let Some(address) = address.map(<[u8; 4]>::into) else { return };
        let hardware = &mut frame[TO_HARDWARE..TO_HARDWARE + 6];
        if let Some(to) = self.plan.host(address) {
            hardware.copy_from_slice(&Plan::hardware(to));
            self.send((from, to), (&*frame).into(), now_ns);
        } else if self.plan.is_for_all(address) {
            hardware.fill(0xff);
            let frame = Frame::from(&*frame);
            for to in self.plan.ids().filter(|to| *to != from) {
                self.send((from, to), Arc::clone(&frame), now_ns);
            }
        }
    }

    /// A cut of the caller's link stops these frames too, so that the member's own timers notice it.
    fn send_back(&mut self, host: NodeId, sent: &[u8], hairpinned: Hairpinned) {
        let Some(caller) = self.plan.host(hairpinned.caller) else { return };
        let link = if hairpinned.is_for_member { (caller, host) } else { (host, caller) };
        let class = self.class(link.0, link.1);
        let frame = match self.network.packet_stopped(link, || class, ports(&hairpinned.frame)) {
            Some(Stop { rule, fault, is_held: false }) => {
                self.touch(fault);
                reset::answer(sent).filter(|_| self.refusing.contains(&rule))
            }
            _ => Some(hairpinned.frame),
        };
        if let Some(mut frame) = frame {
            frame[TO_HARDWARE..TO_HARDWARE + 6].copy_from_slice(&Plan::hardware(host));
            self.hairpinned.push((host, frame));
        }
    }

    fn send(&mut self, (from, to): (NodeId, NodeId), frame: Frame, now_ns: u64) {
        if let Some(packet) = monitored((from, to), &frame) {
            self.pools.note_sent(packet);
            if let Some(monitor) = &mut self.monitor {
                monitor.note_sent(packet, now_ns);
            }
        }
        let class = self.class(from, to);
        if !self.refusing.is_empty() && self.refuses((from, to), class, &frame) {
            return;
        }
        let Routed { deliveries, held_by, touched, .. } =
            self.network.route_packet(now_ns, (from, to), class, ports(&frame));
        touched.iter().for_each(|fault| self.touch(*fault));
        self.number += 1;
        let mut flight = Flight { at_ns: now_ns, number: self.number, from, to, frame };
        if let Some(rule) = held_by {
            self.held.push((rule, flight));
            return;
        }
        for (at_ns, _) in deliveries {
            flight.at_ns = at_ns;
            self.flights.push(Reverse(flight.clone()));
        }
    }

    /// Whether a rule that refuses connections has cut the frame. If the frame belongs to a TCP connection, its sender
    /// then receives a reset.
    fn refuses(
        &mut self,
        (from, to): (NodeId, NodeId),
        class: MessageClass,
        frame: &Frame,
    ) -> bool {
        let stopped = self.network.packet_stopped((from, to), || class, ports(frame));
        let Some(Stop { rule, fault, is_held: false }) = stopped else { return false };
        if !self.refusing.contains(&rule) {
            return false;
        }
        self.touch(fault);
        if let Some(mut answer) = reset::answer(frame) {
            answer[TO_HARDWARE..TO_HARDWARE + 6].copy_from_slice(&Plan::hardware(from));
            if let Some(reset) = monitored((to, from), &answer) {
                self.pools.note_sent(reset);
            }
            self.resets.push(((to, from), answer.into()));
        }
        true
    }

    /// The next frame that is due, and its receiver. Frames that a newer rule stops are skipped.
    pub fn due(&mut self, now_ns: u64) -> Option<(NodeId, Frame)> {
        // Resets come from the link itself, so link rules do not apply to them.
        if let Some((link, reset)) = self.resets.pop() {
            self.monitor_arrived(link, &reset, now_ns);
            return Some((link.1, reset));
        }
        while self.next_ns().is_some_and(|at| at <= now_ns) {
            let Reverse(flight) = self.flights.pop()?;
            let (from, to) = (flight.from, flight.to);
            let class = self.class(from, to);
            match self.network.packet_stopped((from, to), || class, ports(&flight.frame)) {
                None => {
                    self.stalled(now_ns - flight.at_ns);
                    self.tap.iter_mut().for_each(|tap| tap.keep((from, to), &flight.frame, now_ns));
                    self.monitor_arrived((from, to), &flight.frame, now_ns);
                    return Some((to, flight.frame));
                }
                Some(Stop { rule, fault, is_held }) => {
                    self.touch(fault);
                    if is_held {
                        self.held.push((rule, flight));
                    }
                }
            }
        }
        None
    }

    fn monitor_arrived(&mut self, link: (NodeId, NodeId), frame: &[u8], now_ns: u64) {
        if let Some(monitor) = &mut self.monitor
            && let Some(packet) = monitored(link, frame)
        {
            monitor.note_arrived(packet, now_ns);
        }
    }

    /// From now on, the rule refuses the connections that it cuts.
    pub fn refuse(&mut self, rule: RuleId) {
        self.refusing.push(rule);
    }

    /// Removes a rule. The frames that it held back are sent on in their original order.
    pub fn remove_rule(&mut self, rule: RuleId, now_ns: u64) {
        self.network.remove_rule(rule);
        self.refusing.retain(|other| *other != rule);
        let (mut released, held) = std::mem::take(&mut self.held)
            .into_iter()
            .partition::<Vec<_>, _>(|(by, _)| *by == rule);
        self.held = held;
        released.order_by(|(_, flight)| flight.number);
        for (_, flight) in released {
            let (at_ns, _) = self.network.route(now_ns, flight.from, flight.to);
            self.flights.push(Reverse(Flight { at_ns, ..flight }));
        }
    }

    fn touch(&mut self, fault: FaultHandle) {
        if self.touched.len() <= fault {
            self.touched.resize(fault + 1, 0);
        }
        self.touched[fault] += 1;
    }

    fn class(&self, from: NodeId, to: NodeId) -> MessageClass {
        let is_server = |node: NodeId| node.index() < self.plan.servers;
        match (is_server(from), is_server(to)) {
            (true, true) => MessageClass::Peer(""),
            (false, _) => MessageClass::Request,
            (true, false) => MessageClass::Response,
        }
    }
}

/// The ports of a TCP or UDP packet. Only the first fragment of a datagram has them (RFC 791).
fn ports(frame: &[u8]) -> Option<Ports> {
    const UDP: u8 = 17;
    let packet = frame.get(PREAMBLE + reset::ETHERNET..).filter(|it| it.len() >= reset::HEADER)?;
    let fragment_offset = u16::from_be_bytes([packet[6], packet[7]]) & 0x1fff;
    if fragment_offset > 0 || ![reset::TCP, UDP].contains(&packet[9]) {
        return None;
    }
    let header = usize::from(packet[0] & 15) * 4;
    let bytes = packet.get(header..header + 4)?;
    Some([0, 2].map(|at| u16::from_be_bytes([bytes[at], bytes[at + 1]])))
}

/// `None` for a bare acknowledgement, and for other protocols than TCP and UDP.
fn monitored((from, to): (NodeId, NodeId), frame: &[u8]) -> Option<MonitoredPacket<'_>> {
    let [from_port, to_port] = ports(frame)?;
    let packet = &frame[PREAMBLE + reset::ETHERNET..];
    let segment = &packet[usize::from(packet[0] & 15) * 4..];
    let content = if packet[9] == reset::TCP {
        let flags = *segment.get(13)?;
        match segment.get(usize::from(segment[12] >> 4) * 4..)? {
            _ if flags & reset::RST != 0 => PacketContent::Reset,
            _ if flags & reset::SYN != 0 => PacketContent::Open,
            [] if flags & reset::FIN != 0 => PacketContent::Close,
            [] => return None,
            data => PacketContent::Data(data),
        }
    } else {
        PacketContent::Datagram
    };
    Some(MonitoredPacket { from: (from, from_port), to: (to, to_port), content })
}

#[cfg(test)]
mod tests {
    use wrack_history::setting::Delay;
    use wrack_sim::network::{LinkAction, LinkRule, Messages};

    use super::*;

    const MEMBER: NodeId = NodeId(0);
    const CLIENT: NodeId = NodeId(2);

    fn fabric() -> Fabric {
        let latency = Delay::constant(1_000);
        let environment = Environment {
            peer_latency: latency.clone(),
            client_latency: latency.clone(),
            sync_latency: latency,
        };
        Fabric::new(7, Plan { hosts: 4, servers: 2 }, &environment)
    }

    fn send(fabric: &mut Fabric, address: [u8; 4], now_ns: u64) {
        let mut frame = [0; TO_ADDRESS + 4];
        frame[TO_ADDRESS..].copy_from_slice(&address);
        fabric.take(CLIENT, &mut frame, now_ns);
    }

    fn create(fabric: &mut Fabric, messages: Messages, action: LinkAction) -> RuleId {
        let everyone = || (0..4).map(NodeId).collect();
        let rule = LinkRule { id: 0, from: everyone(), to: everyone(), messages, action };
        fabric.network.add_rule(3, rule)
    }

    #[test]
    fn a_frame_arrives_after_its_latency_at_the_host_of_its_address() {
        let mut fabric = fabric();
        send(&mut fabric, [10, 77, 0, 1], 5_000);
        assert!(fabric.due(5_999).is_none());
        let (to, frame) = fabric.due(6_000).unwrap();
        assert_eq!((to, &frame[TO_HARDWARE..][..6]), (MEMBER, &Plan::hardware(MEMBER)[..]));
        assert_eq!(fabric.health.stall_ns_max, 0);
    }

    #[test]
    fn a_broadcast_arrives_at_all_others() {
        let mut fabric = fabric();
        send(&mut fabric, [10, 77, 255, 255], 0);
        let receivers: Vec<_> =
            std::iter::from_fn(|| fabric.due(9_999)).map(|(to, _)| to).collect();
        assert_eq!(receivers, [NodeId(0), NodeId(1), NodeId(3)]);
    }

    #[test]
    fn a_cut_stops_frames_in_flight() {
        let mut fabric = fabric();
        send(&mut fabric, [10, 77, 0, 1], 0);
        create(&mut fabric, Messages::Requests, LinkAction::Cut);
        send(&mut fabric, [10, 77, 0, 1], 10);
        assert!(fabric.due(9_999).is_none());
        assert_eq!(fabric.touched[3], 2);
    }

    #[test]
    fn a_rule_for_answers_spares_requests() {
        let mut fabric = fabric();
        create(&mut fabric, Messages::Responses, LinkAction::Cut);
        send(&mut fabric, [10, 77, 0, 1], 0);
        assert!(fabric.due(9_999).is_some());
    }

    #[test]
    fn held_frames_are_sent_on_when_the_rule_is_removed() {
        let mut fabric = fabric();
        let rule = create(&mut fabric, Messages::All, LinkAction::Hold);
        send(&mut fabric, [10, 77, 0, 1], 0);
        assert!(fabric.due(9_999).is_none());
        fabric.remove_rule(rule, 10_000);
        assert!(fabric.due(10_999).is_none());
        assert!(fabric.due(11_000).is_some());
    }

    #[test]
    fn a_frame_for_a_stranger_goes_nowhere() {
        let mut fabric = fabric();
        send(&mut fabric, [192, 0, 2, 1], 0);
        assert_eq!(fabric.next_ns(), None);
    }
}
