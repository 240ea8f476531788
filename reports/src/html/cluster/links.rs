//! The state of the link between each two nodes over time, from the recorded details of the faults.

use std::ops::Range;

use wrack_history::SmolStr;
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::{
    Direction, FaultDetail, LinkEffect, MemberSet, MessageFilter, Partition, PartitionSides,
};

use super::ActiveFault;
use super::nodes::Node;
use super::track::Track;

/// In a larger cluster, healthy links would hide the faulty ones.
const MESH_NODES_MAX: usize = 6;
/// A partition that flaps more often is drawn as unreliable throughout.
const FLAPS_MAX: u64 = 100;

/// What a fault does to a link, from mild to severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Harm {
    Slow,
    Unreliable,
    Cut,
}

impl Harm {
    fn class(self) -> &'static str {
        match self {
            Self::Slow => "slow",
            Self::Unreliable => "unreliable",
            Self::Cut => "cut",
        }
    }
}

/// The link between two nodes, which are given by their positions in the view.
pub(super) struct Link {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) class: Track,
    harms: Vec<Harm>,
}

pub(super) fn between(nodes: &[Node<'_>], faults: &[ActiveFault<'_>]) -> Vec<Link> {
    let healthy = if nodes.len() <= MESH_NODES_MAX { "healthy" } else { "" };
    let mut links = Vec::new();
    for (to, second) in nodes.iter().enumerate() {
        for (from, first) in nodes[..to].iter().enumerate() {
            let mut spans = Vec::new();
            for active in faults {
                let forward = harm(active, first.name, second.name);
                let backward = harm(active, second.name, first.name);
                if forward.or(backward).is_some() {
                    spans
                        .extend(phases(active).into_iter().map(|time| (time, (forward, backward))));
                }
            }
            let class = Track::from_spans(&spans, |active| {
                let forward = active.iter().filter_map(|(forward, _)| *forward).max();
                let backward = active.iter().filter_map(|(_, backward)| *backward).max();
                let direction = match forward.cmp(&backward) {
                    std::cmp::Ordering::Greater => " forward",
                    std::cmp::Ordering::Less => " backward",
                    std::cmp::Ordering::Equal => "",
                };
                format!("{}{direction}", forward.max(backward).map_or(healthy, Harm::class))
            });
            let harms = spans
                .iter()
                .filter_map(|&(_, (forward, backward))| forward.max(backward))
                .collect();
            links.push(Link { from, to, class, harms });
        }
    }
    links.retain(|link| !link.class.is_empty());
    links
}

/// The classes of the faulty links in this run.
pub(super) fn legend(links: &[Link]) -> Vec<&'static str> {
    let occurs = |harm: &Harm| links.iter().any(|link| link.harms.contains(harm));
    [Harm::Cut, Harm::Unreliable, Harm::Slow].into_iter().filter(occurs).map(Harm::class).collect()
}

/// The length of each phase of a flapping partition.
fn flap_ns(fault: &ResolvedFault) -> Option<u64> {
    let FaultDetail::Partition(partition) = &fault.detail else { return None };
    partition.flap_ns.filter(|ns| *ns > 0)
}

fn flaps_too_often(ActiveFault { fault, time, .. }: &ActiveFault<'_>) -> bool {
    flap_ns(fault).is_some_and(|ns| (time.end - time.start) / ns > FLAPS_MAX)
}

/// The times in which a fault is in force.
pub(super) fn phases(active: &ActiveFault<'_>) -> Vec<Range<u64>> {
    let Range { start, end } = active.time;
    let Some(phase_ns) = flap_ns(active.fault).filter(|_| !flaps_too_often(active)) else {
        return vec![active.time.clone()];
    };
    let starts =
        (0..(end - start).div_ceil(phase_ns)).step_by(2).map(|phase| start + phase * phase_ns);
    starts.map(|ns| ns..end.min(ns.saturating_add(phase_ns))).collect()
}

/// What a fault does to the messages from one node to another.
fn harm(active: &ActiveFault<'_>, from: &SmolStr, to: &SmolStr) -> Option<Harm> {
    let fault = active.fault;
    match &fault.detail {
        FaultDetail::Partition(partition) if separates(partition, from, to) => {
            match fault.settings.choice("messages").as_deref() {
                Some("requests" | "responses") => None,
                None | Some("all" | "peers")
                    if partition.port.is_none() && !flaps_too_often(active) =>
                {
                    Some(Harm::Cut)
                }
                _ => Some(Harm::Unreliable),
            }
        }
        FaultDetail::Offline { .. } => {
            (fault.nodes.contains(from) || fault.nodes.contains(to)).then_some(Harm::Cut)
        }
        FaultDetail::Links {
            messages: MessageFilter::Requests | MessageFilter::Responses, ..
        } => None,
        FaultDetail::Links { effect, links, .. } => {
            let has = |end: &Option<MemberSet>, node: &SmolStr| {
                end.as_ref().is_none_or(|members| members.servers.contains(node))
            };
            let is_inbound = has(&links.target, to) && has(&links.towards, from);
            let is_outbound = has(&links.target, from) && has(&links.towards, to);
            links.direction.allows(is_inbound, is_outbound).then(|| harm_of(effect))
        }
        _ => None,
    }
}

fn harm_of(effect: &LinkEffect) -> Harm {
    match effect {
        LinkEffect::Bandwidth { .. }
        | LinkEffect::GreyLink { .. }
        | LinkEffect::Latency { .. }
        | LinkEffect::LostInvalidation { delay: Some(_), .. }
        | LinkEffect::ReplicaLag { .. } => Harm::Slow,
        LinkEffect::Duplicate { .. }
        | LinkEffect::Loss { .. }
        | LinkEffect::LostInvalidation { delay: None, .. }
        | LinkEffect::Reorder { .. } => Harm::Unreliable,
    }
}

fn separates(Partition { sides, direction, .. }: &Partition, from: &SmolStr, to: &SmolStr) -> bool {
    let has_sender = |side: &MemberSet| side.servers.contains(from);
    let has_receiver = |side: &MemberSet| side.servers.contains(to);
    match sides {
        PartitionSides::Isolated(target) => {
            has_sender(target) != has_receiver(target)
                && direction.allows(has_receiver(target), has_sender(target))
        }
        PartitionSides::Two { target, others, .. } => direction.allows(
            has_receiver(target) && has_sender(others),
            has_sender(target) && has_receiver(others),
        ),
        PartitionSides::Groups(groups) => {
            groups.iter().any(has_sender)
                && groups.iter().any(has_receiver)
                && !groups.iter().any(|group| has_sender(group) && has_receiver(group))
                && (*direction == Direction::Both
                    || direction.allows(has_receiver(&groups[0]), has_sender(&groups[0])))
        }
        PartitionSides::Ring(MemberSet { servers, .. }) => {
            let place = |node: &SmolStr| servers.iter().position(|server| server == node);
            let Some((from, to)) = place(from).zip(place(to)) else { return false };
            let heard = servers.len() / 2;
            let ahead = (from + servers.len() - to) % servers.len();
            ahead > heard.div_ceil(2) && servers.len() - ahead > heard / 2
        }
    }
}
