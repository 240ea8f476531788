//! The detail of a fault in words, and the parts of which these consist: members, links, shares and durations.

use wrack_history::duration::{self, MILLISECOND, SECOND};
use wrack_history::fault_detail::{
    Direction, Failpoint, FaultDetail, LinkSet, MemberSet, MessageFilter, NodeEffect, Obstacle,
    Partition, PartitionMode, PartitionSides,
};
use wrack_history::setting::{Delay, percent};

use crate::{disk, text};

/// More servers than this are counted instead of named.
const SERVERS_MAX: usize = 30;
/// So many clients are counted in a sentence.
const CLIENTS_MIN: usize = 3;
/// More clients than this are counted everywhere but in the exact wording.
const CLIENTS_MAX: usize = 30;
const DAMAGES_MAX: usize = 3;
const CERTAIN: u32 = 1_000_000;

/// How precisely a fault is told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wording {
    /// With every digit, and without markup. Histories store this wording, so it does not change.
    Exact,
    /// With the values that a swarm draws rounded: `19%` for 19.103%.
    Rounded,
    /// Rounded, and with many clients counted, for a part of a sentence.
    Brief,
}

impl Wording {
    /// What a fault did, and where.
    pub fn detail(self, detail: &FaultDetail) -> String {
        match detail {
            FaultDetail::NotInjected(obstacle) => self.obstacle(obstacle),
            FaultDetail::Nodes { effect: NodeEffect::Action(effect), members }
                if *members == MemberSet::default() =>
            {
                self.action(effect, "")
            }
            FaultDetail::Nodes { effect, members } => self.on_nodes(effect, &self.members(members)),
            FaultDetail::Links { effect, messages, links } => {
                let effect = self.on_links(effect, &self.messages(messages));
                format!("{effect} on {}", self.links(links))
            }
            FaultDetail::Partition(partition) => {
                self.sides(&partition.sides) + &self.manner(partition)
            }
            FaultDetail::Failpoint(failpoint) => self.failpoint(failpoint),
            FaultDetail::Offline { offline, devices } => format!("{offline} of {devices} devices"),
            FaultDetail::DamagedFiles(damages) => {
                let all =
                    damages.iter().map(|(member, one)| format!("{member} {}", disk::damage(one)));
                text::first_few(all, DAMAGES_MAX).join("; ")
            }
            FaultDetail::Stored(words) => words.to_string(),
        }
    }

    fn obstacle(self, obstacle: &Obstacle) -> String {
        match obstacle {
            Obstacle::RunEnded => "the run ended before it was due".into(),
            Obstacle::InjectFailed => "its `inject` command did not succeed".into(),
            Obstacle::AfterHeal => "it was scheduled after the fault phase had ended".into(),
            Obstacle::NoTrigger { fact } => format!("{fact} did not occur often enough"),
            Obstacle::NotTriggered(condition) => super::condition::not_met(condition),
            Obstacle::NoSuccessor { nodes } => {
                format!("{} could not take over: down, or not a standby", nodes.join(" and "))
            }
            Obstacle::NoTarget { role, waited_ns: None } => format!("no node was {role}"),
            Obstacle::NoTarget { role, waited_ns: Some(ns) } => {
                format!("no node was {role} within {}", self.duration(*ns))
            }
        }
    }

    fn sides(self, sides: &PartitionSides) -> String {
        match sides {
            PartitionSides::Isolated(target) => format!("{} from the others", self.members(target)),
            PartitionSides::Two { target, others, bridge } => {
                let bridge =
                    bridge.iter().map(|nodes| format!(", bridged by {}", self.members(nodes)));
                let bridge = String::from_iter(bridge);
                format!("{} from {}{bridge}", self.members(target), self.members(others))
            }
            PartitionSides::Groups(groups) => {
                Vec::from_iter(groups.iter().map(|group| self.members(group))).join(" | ")
            }
            PartitionSides::Ring(ring) => {
                format!("ring {}: each node receives messages from a majority", self.members(ring))
            }
        }
    }

    /// How a partition differs from a plain one, each part after a comma.
    pub(crate) fn manner(
        self,
        Partition { sides, direction, mode, flap_ns, port }: &Partition,
    ) -> String {
        let mut words = String::new();
        if let PartitionSides::Isolated(target) | PartitionSides::Two { target, .. } = sides {
            match direction {
                Direction::Both => {}
                Direction::In => {
                    words += &format!(", stops only messages to {}", self.members(target))
                }
                Direction::Out => {
                    words += &format!(", stops only messages from {}", self.members(target))
                }
            }
        }
        words.extend(port.map(|port| format!(", only on port {port}")));
        words += match mode {
            PartitionMode::Drop => "",
            PartitionMode::Hold => ", messages held",
            PartitionMode::Refuse => ", connections refused",
        };
        words.extend(flap_ns.map(|ns| format!(", on and off every {}", self.duration(ns))));
        words
    }

    fn failpoint(self, failpoint: &Failpoint) -> String {
        let Failpoint { point, action, down_ns, target, nth, chance, along } = failpoint;
        let place = target.as_ref().map_or("any node".into(), |nodes| self.members(nodes));
        let mut words =
            format!("{} for {} at {point} on {place}", action.name(), self.duration(*down_ns));
        if *nth > 1 || *chance == CERTAIN {
            words += &format!(", starting at hit {nth}");
        }
        if *chance != CERTAIN {
            words += &format!(", {} chance at each hit", self.share(*chance));
        }
        words.extend(along.iter().map(|nodes| format!(", along with {}", self.members(nodes))));
        words
    }

    /// `n1, n2 and all clients`
    pub fn members(self, MemberSet { servers, clients, has_all_clients }: &MemberSet) -> String {
        if servers.len() > SERVERS_MAX {
            return format!("{} members", servers.len() + clients.len());
        }
        if let [only] = &servers[..]
            && clients.is_empty()
            && !has_all_clients
        {
            return only.as_str().into();
        }
        let mut names = Vec::from_iter(servers.iter().map(ToString::to_string));
        let numbered = || clients.iter().filter(|name| name.starts_with("client-")).count();
        let are_counted = match self {
            Self::Exact => false,
            Self::Rounded => numbered() > CLIENTS_MAX,
            Self::Brief => numbered() >= CLIENTS_MIN,
        };
        if *has_all_clients {
            names.push("all clients".into());
        } else if are_counted {
            names.push(format!("{} clients", numbered()));
            let others = clients.iter().filter(|name| !name.starts_with("client-"));
            names.extend(others.map(ToString::to_string));
        } else {
            names.extend(clients.iter().map(ToString::to_string));
        }
        if names.is_empty() { "no member".into() } else { text::list(&names) }
    }

    /// `links from n1 to all others`
    pub fn links(self, LinkSet { target, towards, direction }: &LinkSet) -> String {
        if target.is_none() && towards.is_none() && *direction == Direction::Both {
            return "every link".into();
        }
        let target = target.as_ref().map_or("all nodes".into(), |nodes| self.members(nodes));
        let everyone = if self == Self::Exact { "everybody" } else { "all others" };
        let others = towards.as_ref().map_or(everyone.into(), |nodes| self.members(nodes));
        match direction {
            Direction::Both => format!("links between {target} and {others}"),
            Direction::In => format!("links from {others} to {target}"),
            Direction::Out => format!("links from {target} to {others}"),
        }
    }

    /// `messages between nodes`
    pub fn messages(self, messages: &MessageFilter) -> String {
        match messages {
            MessageFilter::All => "messages".into(),
            MessageFilter::Requests => "requests".into(),
            MessageFilter::Responses => "responses".into(),
            MessageFilter::Peers => "messages between nodes".into(),
            MessageFilter::Kind(kind) if self == Self::Exact => format!("{kind} messages"),
            MessageFilter::Kind(kind) => format!("`{kind}` messages"),
            MessageFilter::OnPort(port, messages) => {
                format!("{} of port {port}", self.messages(messages))
            }
        }
    }

    /// A share in millionths. One near 0 or 100% needs all its digits, and one with two decimals keeps them.
    pub(super) fn share(self, per_million: u32) -> String {
        let exact = f64::from(per_million) / 10_000.0;
        match per_million {
            _ if self == Self::Exact || per_million.is_multiple_of(100) => percent(per_million),
            10_000..100_000 => format!("{exact:.1}%"),
            100_000..990_000 => format!("{exact:.0}%"),
            _ => percent(per_million),
        }
    }

    /// A duration. One with up to three decimals keeps them.
    pub(super) fn duration(self, ns: u64) -> String {
        if self == Self::Exact {
            return duration::format(ns);
        }
        let unit = if ns < SECOND { MILLISECOND } else { SECOND };
        if ns.is_multiple_of(unit / 1_000) { duration::beside(ns, ns) } else { duration::short(ns) }
    }

    pub(super) fn delay(self, delay: &Delay) -> String {
        match *delay {
            Delay::Uniform { min_ns, max_ns } if min_ns == max_ns => self.duration(min_ns),
            Delay::Uniform { min_ns, max_ns } => {
                let to = if self == Self::Exact { ".." } else { " to " };
                format!("{}{to}{}", self.duration(min_ns), self.duration(max_ns))
            }
            Delay::Exponential { .. } | Delay::LogNormal { .. } => delay.to_string(),
        }
    }
}

/// The sets of members that the words for a detail mention.
pub(super) fn member_sets(detail: &FaultDetail) -> Vec<&MemberSet> {
    match detail {
        FaultDetail::Nodes { effect: NodeEffect::RelayScale { .. }, .. } => Vec::new(),
        FaultDetail::Nodes { members, .. } => vec![members],
        FaultDetail::Links { links, .. } => links.target.iter().chain(&links.towards).collect(),
        FaultDetail::Failpoint(failpoint) => failpoint.target.iter().collect(),
        FaultDetail::Partition(Partition { sides, .. }) => match sides {
            PartitionSides::Isolated(members) | PartitionSides::Ring(members) => vec![members],
            PartitionSides::Two { target, others, .. } => vec![target, others],
            PartitionSides::Groups(groups) => groups.iter().collect(),
        },
        _ => Vec::new(),
    }
}

/// Whether the words for a set of members contain this name.
pub(super) fn names(members: &MemberSet, name: &str) -> bool {
    let are_unnamed = members.has_all_clients || members.clients.len() > CLIENTS_MAX;
    let clients = if are_unnamed { &[] } else { &members.clients[..] };
    members.servers.len() <= SERVERS_MAX
        && members.servers.iter().chain(clients).any(|one| one == name)
}
