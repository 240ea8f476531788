//! The network: a FIFO link for each ordered pair of nodes, and the rules of faults.
//!
//! Clients with several sessions have a connection for each, so one slow message does not hold back their other messages.
//!
//! The nemesis decides which nodes a partition separates. This module drops the messages.

use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use wrack_history::SmolStr;
use wrack_history::setting::Delay;

use crate::chance::{Noise, NoisePurpose, delay_of, finish, scale};
use crate::links::{Link, Links};
use crate::node::{MessageClass, NodeId};

/// Identifies an active fault, to count its effects.
pub type FaultHandle = usize;

/// The kind of messages that carry changes to a replica. If a rule delays only these, they wait at their sender.
pub const REPLICATION: &str = "replication";

/// Identifies a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RuleId(u32);

impl RuleId {
    /// The rule with this number, for implementations of `World` outside the simulator.
    pub fn new(number: u32) -> Self {
        Self(number)
    }

    /// Its number.
    pub fn number(self) -> u32 {
        self.0
    }
}

/// A set of nodes as a bit set. The first 64 bits are stored inline.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeSet {
    first: u64,
    others: Vec<u64>,
}

impl NodeSet {
    /// Adds a node.
    pub fn insert(&mut self, node: NodeId) {
        let bit = 1 << (node.index() % 64);
        match (node.index() / 64).checked_sub(1) {
            None => self.first |= bit,
            Some(word) => {
                if self.others.len() <= word {
                    self.others.resize(word + 1, 0);
                }
                self.others[word] |= bit;
            }
        }
    }

    /// Whether the set contains the node.
    #[inline]
    pub fn contains(&self, node: NodeId) -> bool {
        let word = match (node.index() / 64).checked_sub(1) {
            None => self.first,
            Some(word) => self.others.get(word).copied().unwrap_or_default(),
        };
        word >> (node.index() % 64) & 1 == 1
    }
}

impl FromIterator<NodeId> for NodeSet {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> Self {
        let mut set = Self::default();
        nodes.into_iter().for_each(|node| set.insert(node));
        set
    }
}

/// The effect of a fault on the links from one set of nodes to another.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LinkRule {
    /// A stable identity, which keys the random draws of the rule.
    pub id: u64,
    /// Senders of the affected messages.
    pub from: NodeSet,
    /// Receivers of the affected messages.
    pub to: NodeSet,
    /// Kind of the affected messages.
    pub messages: Messages,
    /// The effect on these messages.
    pub action: LinkAction,
}

/// The messages to which a rule applies.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Messages {
    /// Every message.
    All,
    /// Messages from clients.
    Requests,
    /// Messages to clients.
    Responses,
    /// Messages between servers.
    Peers,
    /// Messages between servers of the kind that the design gives this name.
    Kind(SmolStr),
}

impl Messages {
    /// Whether it includes messages of this class.
    pub fn cover(&self, class: MessageClass) -> bool {
        match self {
            Self::All => true,
            Self::Requests => class == MessageClass::Request,
            Self::Responses => class == MessageClass::Response,
            Self::Peers => matches!(class, MessageClass::Peer(_)),
            Self::Kind(wanted) => {
                matches!(class, MessageClass::Peer(kind) if wanted.as_str() == kind)
            }
        }
    }
}

/// The source and the destination port of a packet.
pub type Ports = [u16; 2];

/// The effect of a rule on a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LinkAction {
    /// The message is dropped. The rule applies when it is sent and again when it arrives.
    Cut,
    /// The message is held until the rule is removed.
    Hold,
    /// The message is delayed.
    Delay {
        /// The additional delay.
        delay: Delay,
        /// Share of affected messages, in millionths.
        per_million: u32,
    },
    /// The message is dropped with this probability.
    Lose {
        /// In millionths.
        per_million: u32,
    },
    /// The message is delivered more than once.
    Duplicate {
        /// Share of affected messages, in millionths.
        per_million: u32,
        /// Number of additional copies.
        copies: u32,
        /// Additional delay of each copy.
        delay: Delay,
    },
    /// The link carries one message after the other, and drops those for which its queue has no room.
    Limit {
        /// The time that one message takes, in nanoseconds.
        each_ns: u64,
        /// The number of messages that can wait.
        queue: u32,
    },
    /// The message may overtake others, and others may overtake it.
    Reorder {
        /// Share of affected messages, in millionths.
        per_million: u32,
        /// Maximum additional delay, in nanoseconds.
        window_ns: u64,
    },
}

/// The result of sending a message under rules.
#[derive(Clone, Debug, Default)]
pub struct Routed {
    /// Arrival time of each copy, in true time, with its tie-breaker; empty if the message is lost.
    pub deliveries: smallvec::SmallVec<(u64, u32), 2>,
    /// The rule that holds the message, if there is one.
    pub held_by: Option<RuleId>,
    /// How long it waits at its sender, which loses it in a crash.
    pub backlog_ns: u64,
    /// The faults that affected the message.
    pub touched: smallvec::SmallVec<FaultHandle, 2>,
}

/// A message that a rule stops on arrival.
pub struct Stop {
    /// The rule.
    pub rule: RuleId,
    /// The fault that the rule belongs to.
    pub fault: FaultHandle,
    /// Whether the message is held instead of dropped.
    pub is_held: bool,
}

struct Rule {
    id: RuleId,
    /// Separates the draws of different rules.
    salt: u64,
    fault: FaultHandle,
    rule: LinkRule,
    /// Whether it is a cut that refuses the connections of clients.
    refuses: bool,
    /// If set, it applies only to packets from or to this port.
    port: Option<u16>,
}

impl Rule {
    fn covers(&self, class: MessageClass, ports: Option<Ports>) -> bool {
        let has_port = |port| ports.is_some_and(|ports| ports.contains(&port));
        self.rule.messages.cover(class) && self.port.is_none_or(has_port)
    }
}

/// All links of a run. Hidden: `wrack-isolated-hosts` carries real frames by it.
pub struct Network {
    servers: usize,
    /// The first member that has connections: the first client, or an architecture's first node that is not in a store.
    pub(crate) first_caller: usize,
    links: Links,
    /// The packets of a port that a rule singles out keep their own order, so that other ports do not queue behind them.
    lanes: Vec<((NodeId, NodeId, u16), Link)>,
    pub(crate) noise: Noise,
    peer_latency: Delay,
    client_latency: Delay,
    rules: Vec<Rule>,
    next_rule: u32,
    /// Whether the messages of a client travel on separate connections, and so can overtake each other.
    has_sessions: bool,
    /// Whether the packets between two servers travel on separate connections, too.
    has_peer_connections: bool,
    /// When the latest packet on each of those connections arrives, if messages are packets with ports.
    connections: FxHashMap<(NodeId, NodeId, Ports), u64>,
}

impl Network {
    /// A network without rules. The first `servers` nodes are servers, and the others are clients.
    pub fn new(
        nodes: usize,
        servers: usize,
        noise: Noise,
        (peer_latency, client_latency): (Delay, Delay),
    ) -> Self {
        Self {
            servers,
            first_caller: servers,
            links: Links::new(nodes),
            lanes: Vec::new(),
            noise,
            peer_latency,
            client_latency,
            rules: Vec::new(),
            next_rule: 0,
            has_sessions: false,
            has_peer_connections: false,
            connections: FxHashMap::default(),
        }
    }

    /// Lets the messages to and from a client overtake each other, unless they are packets between the same ports.
    pub fn separate_sessions(&mut self) {
        self.has_sessions = true;
    }

    /// Lets the packets between two servers overtake each other, unless they travel between the same ports.
    pub fn separate_peer_connections(&mut self) {
        self.has_peer_connections = true;
    }

    /// From now on, this noise determines the delays and losses.
    pub fn reseed(&mut self, noise: Noise) {
        self.noise = noise;
    }

    /// Adds a rule for all packets.
    pub fn add_rule(&mut self, fault: FaultHandle, rule: LinkRule) -> RuleId {
        self.add_port_rule(fault, rule, None)
    }

    /// Adds a rule for the packets of one port, or of all ports.
    pub fn add_port_rule(
        &mut self,
        fault: FaultHandle,
        rule: LinkRule,
        port: Option<u16>,
    ) -> RuleId {
        let id = RuleId(self.next_rule);
        self.next_rule += 1;
        let salt = finish(rule.id + 1);
        self.rules.push(Rule { id, salt, fault, rule, refuses: false, port });
        id
    }

    /// Removes a rule, if it is still present.
    pub fn remove_rule(&mut self, id: RuleId) {
        self.rules.retain(|rule| rule.id != id);
    }

    /// Makes a cut refuse the connections of clients, and returns it.
    pub(crate) fn make_refusing(&mut self, id: RuleId) -> Option<LinkRule> {
        let rule = self.rules.iter_mut().find(|rule| rule.id == id)?;
        rule.refuses = true;
        Some(rule.rule.clone())
    }

    /// Whether a client learns that its link has stopped a message. One silent rule prevents that.
    pub(crate) fn is_refused(&self, from: NodeId, to: NodeId, class: MessageClass) -> bool {
        let stops = |rule: &&Rule| {
            rule.rule.messages.cover(class)
                && matches!(rule.rule.action, LinkAction::Cut | LinkAction::Hold)
        };
        self.has_client(from, to) && self.matching(from, to).filter(stops).all(|rule| rule.refuses)
    }

    fn has_client(&self, from: NodeId, to: NodeId) -> bool {
        from.max(to).index() >= self.first_caller
    }

    /// Whether no rule applies to this pair of nodes.
    #[inline]
    pub fn calm(&self, from: NodeId, to: NodeId) -> bool {
        self.rules.is_empty() || self.matching(from, to).next().is_none()
    }

    /// The rule that stops a message on arrival, if there is one.
    #[inline]
    pub fn stopped(
        &self,
        link: (NodeId, NodeId),
        class: impl FnMut() -> MessageClass,
    ) -> Option<Stop> {
        if self.rules.is_empty() { None } else { self.packet_stopped(link, class, None) }
    }

    /// Like [`Self::stopped`], for a packet that may have ports.
    #[inline(never)]
    pub fn packet_stopped(
        &self,
        (from, to): (NodeId, NodeId),
        mut class: impl FnMut() -> MessageClass,
        ports: Option<Ports>,
    ) -> Option<Stop> {
        let covered = |rule: &&Rule| rule.covers(class(), ports);
        let stop = |rule: &Rule, is_held| Some(Stop { rule: rule.id, fault: rule.fault, is_held });
        self.matching(from, to).filter(covered).find_map(|rule| match rule.rule.action {
            LinkAction::Cut => stop(rule, false),
            LinkAction::Hold => stop(rule, true),
            _ => None,
        })
    }

    fn matching(&self, from: NodeId, to: NodeId) -> impl Iterator<Item = &Rule> {
        self.rules
            .iter()
            .filter(move |rule| rule.rule.from.contains(from) && rule.rule.to.contains(to))
    }

    /// Arrival time and tie-breaker of a message that is sent now on a link without rules.
    #[inline(always)]
    pub fn route(&mut self, now: u64, from: NodeId, to: NodeId) -> (u64, u32) {
        let between_servers = from.index() < self.servers && to.index() < self.servers;
        let delay = if between_servers { &self.peer_latency } else { &self.client_latency };
        let link = self.links.get(from, to, now);
        let (bucket, index) = link.number(now);
        let word = self.noise.word(from.0, to.0, NoisePurpose::Latency, bucket, index);
        let at = now + delay_of(delay, word);
        let is_ordered = from.max(to).index() < self.first_caller || !self.has_sessions;
        (if is_ordered { link.in_order(at) } else { at }, tie(word))
    }

    /// Sends a message on a link with rules.
    pub fn route_with_rules(
        &mut self,
        now: u64,
        from: NodeId,
        to: NodeId,
        class: MessageClass,
    ) -> Routed {
        self.route_packet(now, (from, to), class, None)
    }

    /// Like [`Self::route_with_rules`], for a packet that may have ports.
    pub fn route_packet(
        &mut self,
        now: u64,
        (from, to): (NodeId, NodeId),
        class: MessageClass,
        ports: Option<Ports>,
    ) -> Routed {
        let lane = ports.and_then(|ports| self.lane(now, (from, to), ports));
        let link = self.links.get(from, to, now);
        let (bucket, index) = link.number(now);
        let busy_until =
            lane.map_or(link.last_delivery(), |lane| self.lanes[lane].1.last_delivery());
        let noise = self.noise;
        let word = |purpose| noise.word(from.0, to.0, purpose, bucket, index);
        let mut routed = Routed::default();
        let mut at = now + self.latency(from, to, word(NoisePurpose::Latency));
        let mut is_reordered = false;
        let has_own_connection =
            if self.has_client(from, to) { self.has_sessions } else { self.has_peer_connections };
        let mut shares_link = !has_own_connection;
        let mut lost_by = smallvec::SmallVec::<FaultHandle, 2>::new();
        let mut copies = smallvec::SmallVec::<(u32, u64), 2>::new();
        let covered = |rule: &&Rule| rule.covers(class, ports);
        for rule in self.matching(from, to).filter(covered) {
            let word = |purpose| finish(word(purpose) ^ rule.salt);
            let hit = |purpose, per_million: u32| {
                scale(word(purpose), 1_000_000) < u64::from(per_million)
            };
            let mut lost = false;
            let touches = match &rule.rule.action {
                // The message is refused on arrival, so that a refusal takes a round trip.
                LinkAction::Cut if rule.refuses && self.has_client(from, to) => false,
                LinkAction::Cut => {
                    lost = true;
                    true
                }
                LinkAction::Hold => {
                    routed.held_by.get_or_insert(rule.id);
                    true
                }
                LinkAction::Lose { per_million } => {
                    let hit = hit(NoisePurpose::Loss, *per_million);
                    lost = hit;
                    hit
                }
                LinkAction::Delay { delay, per_million } => {
                    let mut delay_ns = 0;
                    if hit(NoisePurpose::Spike, *per_million) {
                        delay_ns = delay_of(delay, finish(word(NoisePurpose::Spike)));
                        at += delay_ns;
                        if matches!(&rule.rule.messages, Messages::Kind(kind) if kind == REPLICATION)
                        {
                            routed.backlog_ns += delay_ns;
                        }
                    }
                    delay_ns > 0
                }
                LinkAction::Duplicate { per_million, copies: count, delay } => {
                    let hit = hit(NoisePurpose::Duplicate, *per_million);
                    if hit {
                        let mut draw = word(NoisePurpose::Duplicate);
                        for copy in 0..*count {
                            draw = finish(draw ^ u64::from(copy));
                            copies.push((tie(draw), delay_of(delay, draw)));
                        }
                    }
                    hit
                }
                LinkAction::Limit { each_ns, queue } => {
                    let wait_ns = (busy_until + each_ns).saturating_sub(at);
                    shares_link = true;
                    lost = wait_ns > each_ns.saturating_mul(u64::from(*queue));
                    at += wait_ns;
                    wait_ns > 0
                }
                LinkAction::Reorder { per_million, window_ns } => {
                    let hit = hit(NoisePurpose::Reorder, *per_million);
                    if hit {
                        let again = finish(word(NoisePurpose::Reorder));
                        at += scale(again, window_ns + 1);
                        is_reordered = true;
                    }
                    hit
                }
            };
            if touches {
                routed.touched.push(rule.fault);
            }
            if lost {
                lost_by.push(rule.fault);
            }
        }
        // A message that never arrives has not been delayed, held or duplicated.
        if !lost_by.is_empty() {
            return Routed { touched: lost_by, ..Routed::default() };
        }
        if shares_link && !is_reordered {
            at = match lane {
                Some(lane) => self.lanes[lane].1.in_order(at),
                None => self.links.get(from, to, now).in_order(at),
            };
        }
        if let Some(ports) = ports
            && has_own_connection
            && !is_reordered
        {
            let last = self.connections.entry((from, to, ports)).or_default();
            at = at.max(*last + 1);
            *last = at;
        }
        routed.deliveries.push((at, tie(word(NoisePurpose::Latency))));
        routed.deliveries.extend(copies.into_iter().map(|(tie, later)| (at + later, tie)));
        routed
    }

    /// The index of the lane of a packet, if a rule names one of its ports or has done so earlier.
    fn lane(&mut self, now: u64, (from, to): (NodeId, NodeId), ports: Ports) -> Option<usize> {
        let known = self.lanes.iter().position(|((sender, receiver, port), _)| {
            (*sender, *receiver) == (from, to) && ports.contains(port)
        });
        if known.is_some() {
            return known;
        }
        let port = self
            .matching(from, to)
            .filter_map(|rule| rule.port)
            .find(|port| ports.contains(port))?;
        self.lanes.push(((from, to, port), *self.links.get(from, to, now)));
        Some(self.lanes.len() - 1)
    }

    #[inline]
    fn latency(&self, from: NodeId, to: NodeId, word: u64) -> u64 {
        let between_servers = from.index() < self.servers && to.index() < self.servers;
        let delay = if between_servers { &self.peer_latency } else { &self.client_latency };
        delay_of(delay, word)
    }
}

/// The lower half of a word breaks ties; the upper half decides everything else.
fn tie(word: u64) -> u32 {
    word as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    fn network() -> Network {
        let latency = Delay::uniform(1_000_000, 5_000_000);
        Network::new(4, 3, Noise::new(7), (latency.clone(), latency))
    }

    fn everyone() -> NodeSet {
        (0..4).map(NodeId).collect()
    }

    #[test]
    fn a_link_is_fifo() {
        let mut network = network();
        let mut last = 0;
        for step in 0..1_000 {
            let (at, _) = network.route(step * 100_000, NodeId(0), NodeId(1));
            assert!(at > last);
            last = at;
        }
    }

    #[test]
    fn only_the_messages_of_separate_sessions_overtake_each_other() {
        let mut network = network();
        network.separate_sessions();
        let mut is_fifo = |from, to| {
            (0..100)
                .map(|step| network.route(step * 100_000, NodeId(from), NodeId(to)).0)
                .is_sorted()
        };
        assert!(is_fifo(0, 1));
        assert!(!is_fifo(3, 0) && !is_fifo(0, 3));
    }

    #[test]
    fn the_packets_of_one_connection_stay_in_order() {
        for (from, class) in [(3, MessageClass::Request), (1, MessageClass::Peer(""))] {
            let mut network = network();
            network.separate_sessions();
            network.separate_peer_connections();
            let arrivals = Vec::from_iter((0..200).map(|step| {
                let ports = Some([40_000 + step % 2, 80]);
                let now = u64::from(step) * 100_000;
                network.route_packet(now, (NodeId(from), NodeId(0)), class, ports).deliveries[0].0
            }));
            assert!(arrivals.iter().step_by(2).is_sorted());
            assert!(!arrivals.is_sorted());
        }
    }

    #[test]
    fn a_slow_port_keeps_its_order_and_does_not_delay_another_one() {
        const SECOND: u64 = 1_000_000_000;
        let mut network = network();
        let action = LinkAction::Delay { delay: Delay::constant(SECOND), per_million: 1_000_000 };
        let messages = Messages::All;
        let rule = LinkRule { id: 0, from: everyone(), to: everyone(), messages, action };
        let rule = network.add_port_rule(0, rule, Some(80));
        let arrival = |network: &mut Network, ports| {
            let link = (NodeId(0), NodeId(1));
            network.route_packet(0, link, MessageClass::Peer(""), ports).deliveries[0].0
        };
        assert!(arrival(&mut network, Some([40_000, 80])) > SECOND);
        let last = arrival(&mut network, Some([80, 40_001]));
        assert!(last > SECOND);
        assert!(arrival(&mut network, Some([40_000, 81])) < SECOND);
        assert!(arrival(&mut network, None) < SECOND);
        network.remove_rule(rule);
        assert!(arrival(&mut network, Some([40_000, 80])) > last);
    }

    #[test]
    fn a_reordered_message_overtakes() {
        let mut network = network();
        let action = LinkAction::Reorder { per_million: 500_000, window_ns: 10_000_000 };
        let messages = Messages::All;
        let rule = LinkRule { id: 0, from: everyone(), to: everyone(), messages, action };
        network.add_rule(0, rule);
        let sends = (0..500u64).map(|step| {
            let routed = network.route_with_rules(
                step * 100_000,
                NodeId(0),
                NodeId(1),
                MessageClass::Peer(""),
            );
            routed.deliveries[0].0
        });
        assert!(!sends.collect::<Vec<_>>().is_sorted());
    }

    #[test]
    fn a_draw_does_not_depend_on_other_links() {
        let mut alone = network();
        let mut busy = network();
        for step in 0..100 {
            busy.route(step * 10_000, NodeId(2), NodeId(1));
            busy.route(step * 10_000, NodeId(1), NodeId(0));
            let now = step * 10_000;
            let expected = alone.route(now, NodeId(0), NodeId(1));
            assert_eq!(busy.route(now, NodeId(0), NodeId(1)), expected);
        }
    }

    #[test]
    fn loss_of_requests_does_not_affect_responses() {
        let mut network = network();
        let action = LinkAction::Lose { per_million: 1_000_000 };
        let messages = Messages::Requests;
        let rule = LinkRule { id: 0, from: everyone(), to: everyone(), messages, action };
        network.add_rule(3, rule);
        let request = network.route_with_rules(0, NodeId(3), NodeId(0), MessageClass::Request);
        assert!(request.deliveries.is_empty() && request.touched[..] == [3]);
        let response = network.route_with_rules(0, NodeId(0), NodeId(3), MessageClass::Response);
        assert!(response.deliveries.len() == 1 && response.touched.is_empty());
    }
}
