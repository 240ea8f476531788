//! The crashes and pauses of nodes, each with the fault that caused it.

use std::fmt;

use wrack_history::event::{Event, LogEntry};
use wrack_history::fault::{ResolvedFault, failpoints};
use wrack_history::picture::AnchorKind;
use wrack_history::sort::OrderBy;
use wrack_history::stack::{FaultBacktrace, Hit, MissingFrames};
use wrack_history::{Fact, FactRecord, NodeIndex, SmolStr};
use wrack_plain_text::stack;
use wrack_plain_text::text::moment;
use wrack_runner::fault_profile::{FaultProfile, StopTime};

use super::context::Sentence;
use crate::narrator::Timeline;
use crate::narrator::observed::NOTICED_NS;
use crate::narrator::step::is_active;

/// A crash or a pause of a node.
#[derive(Clone, Copy)]
pub(crate) struct Stop<'a> {
    pub node: NodeIndex,
    pub ns: u64,
    pub hit: Hit,
    /// The failpoint of a design at which the node stopped.
    pub failpoint: Option<&'a str>,
    /// Where a member stood.
    pub stack: Option<&'a FaultBacktrace>,
    /// The place of its fault.
    pub fault: usize,
    /// Whether a member was asked to stop, as in a graceful stop or a deploy, instead of being killed at once.
    is_orderly: bool,
}

impl<'a> Stop<'a> {
    /// The stops by all faults, in order of time.
    pub fn of_run(timeline: &Timeline<'a>) -> Vec<Self> {
        Self::all(timeline, &Vec::from_iter(0..timeline.run.faults.len()))
    }

    /// The stops by these faults, in order of time.
    pub fn all(timeline: &Timeline<'a>, faults: &[usize]) -> Vec<Self> {
        if !timeline.is_observed() {
            return timeline
                .facts
                .iter()
                .filter_map(|one| Self::from_fact(timeline, one, faults))
                .collect();
        }
        let of_facts =
            timeline.facts.iter().filter_map(|one| Self::of_fact_of_member(timeline, one));
        let is_stall = |one: &&Event| one.backtrace().is_some_and(|stood| stood.hit == Hit::Stall);
        let stalls = timeline.run.events.iter().filter(is_stall);
        let stalls =
            stalls.filter_map(|one| Self::of_member(timeline, one.node, one.ns, &[Hit::Stall]));
        let mut stops = Vec::from_iter(of_facts.chain(stalls));
        // No fact tells of the power failure of a member that is already down.
        for line in &timeline.trace.logs {
            let is_known = |stop: &Self| {
                (stop.node, stop.hit) == (line.node, Hit::PowerFailure)
                    && stop.ns.abs_diff(line.ns) <= NOTICED_NS
            };
            if matches!(line.entry, LogEntry::LostChange(_)) && !stops.iter().any(is_known) {
                stops.extend(Self::of_member(timeline, line.node, line.ns, &[Hit::PowerFailure]));
            }
        }
        stops.retain(|stop| faults.contains(&stop.fault));
        stops.order_by(|stop| stop.ns);
        stops
    }

    /// The stop of a fact, if one of these faults caused it.
    fn from_fact(timeline: &Timeline<'a>, record: &FactRecord, faults: &[usize]) -> Option<Self> {
        let FactRecord { node, ns, fact: Fact::Crashed | Fact::Paused } = *record else {
            return None;
        };
        let failpoint = timeline.failpoint(node, ns).map(SmolStr::as_str);
        let is_its = |fault: &ResolvedFault| match failpoint {
            Some(_) => {
                fault.settings.choice("point").as_deref() == failpoint && is_active(fault, ns)
            }
            None => {
                (fault.injected_ns == Some(ns) || stops_later(fault) && is_active(fault, ns))
                    && fault.nodes.contains(&timeline.run.nodes[usize::from(node)])
            }
        };
        let fault = *faults.iter().find(|at| is_its(&timeline.run.faults[**at]))?;
        let hit = if record.fact == Fact::Crashed { Hit::Crash } else { Hit::Pause };
        Some(Self { node, ns, hit, failpoint, stack: None, fault, is_orderly: false })
    }

    /// The stop that a fact of a member of a running system tells of. An exit is none.
    fn of_fact_of_member(timeline: &Timeline<'a>, record: &FactRecord) -> Option<Self> {
        let FactRecord { node, ns, .. } = *record;
        let is_exit = |one: &Event| (one.node, one.ns) == (node, ns) && one.exit().is_some();
        let hits: &[Hit] = match record.fact {
            Fact::Crashed if !timeline.run.events.iter().any(is_exit) => {
                &[Hit::Crash, Hit::PowerFailure]
            }
            Fact::Paused => &[Hit::Pause],
            _ => return None,
        };
        Self::of_member(timeline, node, ns, hits)
    }

    /// The stop of a member in one of these ways, with the fault whose time fits best.
    fn of_member(timeline: &Timeline<'a>, node: NodeIndex, ns: u64, hits: &[Hit]) -> Option<Self> {
        let events = timeline.run.events.iter();
        let near = events.filter(|one| one.node == node && one.ns.abs_diff(ns) <= NOTICED_NS);
        let stacks = near.filter(|one| one.backtrace().is_some_and(|it| hits.contains(&it.hit)));
        let nearest = stacks.min_by_key(|one| one.ns.abs_diff(ns));
        let hit_ns = nearest.map_or(ns, |one| one.ns);
        let stack = nearest.and_then(Event::backtrace);
        let name = &timeline.run.nodes[usize::from(node)];
        let fitting = timeline.run.faults.iter().enumerate().filter_map(|(at, fault)| {
            let hit = hit_of(fault).filter(|hit| hits.contains(hit))?;
            let along = fault.settings.target("along");
            let is_aimed = fault.nodes.is_empty() || fault.nodes.contains(name) || along.is_some();
            if !is_aimed {
                return None;
            }
            // Wrack can notice several failpoints at once.
            let is_unlike =
                stack.map(|seen| (seen.hit != hit, fault.settings.choice("point") != point(seen)));
            Some((distance_ns(fault, ns)?, is_unlike, at, hit))
        });
        let (.., fault, hit) = fitting.min()?;
        let is_orderly = stops_later(&timeline.run.faults[fault]);
        // A member has stood still since it reached its failpoint.
        Some(Self { node, ns: hit_ns.min(ns), hit, failpoint: None, stack, fault, is_orderly })
    }

    pub(crate) fn is_crash(self) -> bool {
        matches!(self.hit, Hit::Crash | Hit::PowerFailure)
    }

    /// A sentence that tells of it.
    pub(super) fn within(self, words: String) -> Sentence {
        let label = match self.hit {
            Hit::Crash if self.is_orderly => "is stopped",
            Hit::Crash => "crashes",
            Hit::PowerFailure => "loses power",
            Hit::Pause => "is paused",
            Hit::Stall => "a thread stalls",
        };

        let sentence = Sentence { fault_ns: Some(self.ns), ..Sentence::at(self.ns, words) };
        sentence.anchor(self.node, AnchorKind::Fault, label)
    }

    pub fn verb(self) -> &'static str {
        match self.hit {
            Hit::Crash if self.is_orderly => "was stopped",
            Hit::Crash => "crashed",
            Hit::PowerFailure => "lost power",
            Hit::Pause => "was paused",
            Hit::Stall => "had a thread stalled",
        }
    }

    /// The failpoint of the place at which a member stood.
    pub fn point(self) -> Option<SmolStr> {
        point(self.stack?)
    }

    /// Where in its code a member stood: `in save (db.py:12)`.
    pub fn place(self) -> Option<String> {
        self.stack.map(stack::in_cause)
    }

    /// Its stack, unless the program has no symbols. That is usually somebody else's server, and its log has the stack.
    fn readable_stack(self) -> Option<&'a FaultBacktrace> {
        self.stack.filter(|it| !matches!(it.stack.missing, Some(MissingFrames::NoSymbols { .. })))
    }

    /// Why the line at which it stood is not known, without the remedy, which a note has.
    pub fn lack(self) -> Option<String> {
        let stack = &self.readable_stack()?.stack;
        if stack.frames.iter().any(|frame| frame.is_own && frame.line > 0) {
            return None;
        }
        stack.missing.as_ref().map(stack::missing)
    }
}

/// `crashed at 1.000 s`, with the failpoint of a design, or with where in its code a member stood.
impl fmt::Display for Stop<'_> {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = self.verb();
        let point = self.failpoint.map(|name| format!(" at `{name}`")).unwrap_or_default();
        write!(to, "{verb}{point} at {}", moment(self.ns))?;
        let Some(stood) = self.readable_stack() else { return Ok(()) };
        let has_moved_on = stood.passed_ns.is_some() && stood.place.is_some();
        write!(to, "{} {}", if has_moved_on { "," } else { "" }, stack::in_cause(stood))
    }
}

fn point(stood: &FaultBacktrace) -> Option<SmolStr> {
    if stood.passed_ns.is_some() {
        return None;
    }
    let (id, _) = stood.place?;
    Some(format!("{}{id:08x}", failpoints::PLACE).into())
}

/// How a fault stops its targets, if it does.
pub(super) fn hit_of(fault: &ResolvedFault) -> Option<Hit> {
    FaultProfile::of(&fault.kind, &fault.settings).hit()
}

/// Whether a fault gives its targets time to stop.
fn stops_later(fault: &ResolvedFault) -> bool {
    let time = FaultProfile::of_kind(&fault.kind).stop_time();
    matches!(time, Some(StopTime::Rolling | StopTime::WithinGrace))
}

/// How far a stop is from the time at which a fault is known to have acted; `None` if it cannot have caused the stop.
fn distance_ns(fault: &ResolvedFault, ns: u64) -> Option<u64> {
    let injected_ns = fault.injected_ns?;
    let between = |from_ns: u64, to_ns: u64| {
        let distance_ns = ns.abs_diff(from_ns).min(ns.abs_diff(to_ns));
        (distance_ns <= NOTICED_NS || (from_ns..=to_ns).contains(&ns)).then_some(distance_ns)
    };
    let end_ns = fault.healed_ns.unwrap_or(u64::MAX);
    match FaultProfile::of_kind(&fault.kind).stop_time()? {
        StopTime::AtFailpoint => {
            fault.effect_span_ns.and_then(|(from_ns, to_ns)| between(from_ns, to_ns))
        }
        StopTime::WithinGrace => {
            between(injected_ns, injected_ns + fault.settings.duration("grace").unwrap_or(0))
        }
        StopTime::Rolling => between(injected_ns, end_ns),
        StopTime::AtInjection => between(injected_ns, injected_ns),
    }
}
