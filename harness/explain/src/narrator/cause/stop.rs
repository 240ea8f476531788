//! The crashes and pauses of nodes, each with the fault that caused it.

use std::fmt;

use wrack_checkers::MemberEvent;
use wrack_history::fault::{ResolvedFault, failpoints};
use wrack_history::stack::{FaultBacktrace, Hit};
use wrack_history::{Fact, FactRecord, NodeIndex, SmolStr, fact::Observed};
use wrack_plain_text::stack;
use wrack_plain_text::text::moment;

use super::context::Sentence;
use crate::narrator::Timeline;
use crate::narrator::observed::NOTICED_NS;
use crate::narrator::step::is_active;

/// A crash or a pause of a node.
#[derive(Clone, Copy)]
pub(super) struct Stop<'a> {
    pub node: NodeIndex,
    pub ns: u64,
    pub hit: Hit,
    /// The failpoint of a design at which the node stopped.
    pub failpoint: Option<&'a str>,
    /// The fact with the stack of a member.
    stack: Option<&'a Fact>,
    /// The place of its fault.
    pub fault: usize,
}

impl<'a> Stop<'a> {
    /// The stops by these faults, in order of time.
    pub fn all(timeline: &Timeline<'a>, faults: &[usize]) -> Vec<Self> {
        if !timeline.is_observed() {
            return timeline
                .facts
                .iter()
                .filter_map(|one| Self::from_fact(timeline, one, faults))
                .collect();
        }
        let stops = timeline.facts.iter().filter_map(|one| Self::of_member(timeline, one));
        let mut stops = Vec::from_iter(stops.filter(|stop| faults.contains(&stop.fault)));
        stops.sort_by_key(|stop| stop.ns);
        stops
    }

    /// The stop of a fact, if one of these faults caused it.
    fn from_fact(timeline: &Timeline<'a>, record: &FactRecord, faults: &[usize]) -> Option<Self> {
        let FactRecord { node, ns, fact: Fact::Crashed | Fact::Paused } = *record else {
            return None;
        };
        let reached =
            timeline.trace.failpoints.iter().find(|(at_ns, at, _)| (*at_ns, *at) == (ns, node));
        let failpoint = reached.map(|(.., name)| name.as_str());
        let is_its = |fault: &ResolvedFault| match failpoint {
            Some(_) => {
                fault.settings.choice("point").as_deref() == failpoint && is_active(fault, ns)
            }
            None => {
                let is_rolling = fault.kind == "deploy" && is_active(fault, ns);
                (fault.injected_ns == Some(ns) || is_rolling)
                    && fault.nodes.contains(&timeline.run.nodes[usize::from(node)])
            }
        };
        let fault = *faults.iter().find(|at| is_its(&timeline.run.faults[**at]))?;
        let hit = if record.fact == Fact::Crashed { Hit::Crash } else { Hit::Pause };
        Some(Self { node, ns, hit, failpoint, stack: None, fault })
    }

    /// The stop of a member of a running system, with the fault whose time fits best.
    fn of_member(timeline: &Timeline<'a>, record: &'a FactRecord) -> Option<Self> {
        let FactRecord { node, ns, .. } = *record;
        let own = timeline.facts.iter().filter(|one| one.node == node);
        let is_exit = |one: &FactRecord| {
            one.ns == ns
                && matches!(MemberEvent::from_fact(&one.fact), Some(MemberEvent::Exited(_)))
        };
        let hits: &[Hit] = match &record.fact {
            Fact::Crashed if !own.clone().any(is_exit) => &[Hit::Crash, Hit::PowerFailure],
            Fact::Paused => &[Hit::Pause],
            other if stood(other)?.hit == Hit::Stall => &[Hit::Stall],
            _ => return None,
        };
        let near = own.filter(|one| one.ns.abs_diff(ns) <= NOTICED_NS);
        let stacks = near.filter(|one| stood(&one.fact).is_some_and(|it| hits.contains(&it.hit)));
        let stack = stacks.min_by_key(|one| one.ns.abs_diff(ns));
        let (hit_ns, stack) = (stack.map_or(ns, |one| one.ns), stack.map(|one| &one.fact));
        let (name, seen) = (&timeline.run.nodes[usize::from(node)], stack.and_then(stood));
        let fitting = timeline.run.faults.iter().enumerate().filter_map(|(at, fault)| {
            let hit = hit_of(fault).filter(|hit| hits.contains(hit))?;
            let along = fault.settings.target("along");
            let is_aimed = fault.nodes.is_empty() || fault.nodes.contains(name) || along.is_some();
            // Wrack can notice several failpoints at once.
            let is_unlike = seen
                .as_ref()
                .map(|seen| (seen.hit != hit, fault.settings.choice("point") != point(seen)));
            Some((distance_ns(fault, ns).filter(|_| is_aimed)?, is_unlike, at, hit))
        });
        let (.., fault, hit) = fitting.min()?;
        // A member has stood still since it reached its failpoint.
        Some(Self { node, ns: hit_ns.min(ns), hit, failpoint: None, stack, fault })
    }

    pub fn is_crash(self) -> bool {
        matches!(self.hit, Hit::Crash | Hit::PowerFailure)
    }

    /// A sentence that tells of it.
    pub fn within(self, words: String) -> Sentence {
        Sentence { words, fault_ns: Some(self.ns) }
    }

    /// The failpoint of the place at which a member stood.
    pub fn point(self) -> Option<SmolStr> {
        point(&stood(self.stack?)?)
    }

    /// Why the line at which it stood is not known, without the remedy, which a note has.
    pub fn lack(self) -> Option<String> {
        let stack = stood(self.stack?)?.stack;
        let has_line = stack.frames.iter().any(|frame| frame.is_own && frame.line > 0);
        let why = stack.lack.split(": ").next().filter(|why| !has_line && !why.is_empty());
        why.map(Into::into)
    }
}

/// `crashed at 1.000 s`, with the failpoint of a design, or with where in its code a member stood.
impl fmt::Display for Stop<'_> {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = match self.hit {
            Hit::Crash => "crashed",
            Hit::PowerFailure => "lost power",
            Hit::Pause => "was paused",
            Hit::Stall => "had a thread stalled",
        };
        let point = self.failpoint.map(|name| format!(" at `{name}`")).unwrap_or_default();
        write!(to, "{verb}{point} at {}", moment(self.ns))?;
        match self.stack.and_then(stood).map(|stood| stack::in_cause(&stood)) {
            Some(place) if place.starts_with("in ") => write!(to, " {place}"),
            Some(place) => write!(to, ", {place}"),
            None => Ok(()),
        }
    }
}

fn point(stood: &FaultBacktrace) -> Option<SmolStr> {
    let (id, _) = stood.place.filter(|_| stood.passed_ns.is_none())?;
    Some(format!("{}{id:08x}", failpoints::PLACE).into())
}

fn stood(fact: &Fact) -> Option<FaultBacktrace> {
    if let Observed::Stack(stood) = Observed::of(fact)? { Some(stood) } else { None }
}

/// How a fault stops the members of a running system, if it does.
fn hit_of(fault: &ResolvedFault) -> Option<Hit> {
    let action = fault.settings.choice("action").filter(|_| fault.kind == "failpoint");
    Some(match action.as_deref().unwrap_or(&fault.kind) {
        "crash" | "disk-loss" | "failpoint" | "graceful-stop" | "upgrade" => Hit::Crash,
        "power-failure" => Hit::PowerFailure,
        "pause" => Hit::Pause,
        "stall" => Hit::Stall,
        _ => return None,
    })
}

/// How far a stop is from the time at which a fault is known to have acted; `None` if it cannot have caused the stop.
fn distance_ns(fault: &ResolvedFault, ns: u64) -> Option<u64> {
    let injected_ns = fault.injected_ns?;
    let between = |from_ns: u64, to_ns: u64| {
        let distance_ns = ns.abs_diff(from_ns).min(ns.abs_diff(to_ns));
        (distance_ns <= NOTICED_NS || (from_ns..=to_ns).contains(&ns)).then_some(distance_ns)
    };
    let end_ns = fault.healed_ns.unwrap_or(u64::MAX);
    match fault.kind.as_str() {
        "failpoint" => fault.effect_span_ns.and_then(|(from_ns, to_ns)| between(from_ns, to_ns)),
        "graceful-stop" => {
            between(injected_ns, injected_ns + fault.settings.duration("grace").unwrap_or(0))
        }
        "upgrade" => between(injected_ns, end_ns),
        _ => between(injected_ns, injected_ns),
    }
}
