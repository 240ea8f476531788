//! An anomaly in its record, and the phrases that the rules share.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use wrack_history::duration::SECOND;
use wrack_history::fault::ResolvedFault;
use wrack_history::picture::{Anchor, AnchorKind};
use wrack_history::sort::OrderBy;
use wrack_history::stack::Hit;
use wrack_runner::fault_profile::FaultProfile;

use wrack_history::{
    Anomaly, Fact, FactRecord, FaultKind, NodeIndex, Operation, TraceEvent, TraceKind, Value,
};
use wrack_plain_text::operation::{self, request, result};
use wrack_plain_text::text::{self, moment};

use super::bisection::NeededStall;
use super::confirm::Confirmed;
use super::needed::Blame;
use super::stalled::Race;
use super::steps::Step;
use super::stop::Stop;
use super::suspects::Reach;
use crate::narrator::observed::NOTICED_NS;
use crate::narrator::paths::{Answer, Hop};
use crate::narrator::step::is_active;
use crate::narrator::{Role, Timeline, named, time_of};

/// An anomaly in its record.
pub(super) struct AnomalyContext<'a> {
    pub timeline: &'a Timeline<'a>,
    /// Empty if the trace does not show them.
    pub steps: &'a [Step<'a>],
    pub anomaly: &'a Anomaly,
    pub at_ns: u64,
    /// The places of the faults that it needs. Crashes and lost messages of other faults are not told.
    needed: &'a [usize],
    /// Whether it is known which they are.
    pub is_tested: bool,
    /// Whether a client program is known to execute the operations.
    pub has_client_program: bool,
    pub confirmed: &'a Confirmed,
    /// The stall that a bisection has found.
    pub stall: Option<NeededStall<'a>>,
    /// The two operations around the stall of a thread that it needs.
    pub race: Option<Race<'a>>,
    /// The stops of the needed members by these faults, in order of time.
    stops: Vec<Stop<'a>>,
    /// Its operations, in order of invocation.
    pub named: Vec<&'a Operation>,
    /// The named operations that changed something, and the last of the others that has a result.
    pub changes: Vec<&'a Operation>,
    pub read: Option<&'a Operation>,
}

/// A step of a cause, without its full stop.
#[derive(Clone, Default)]
pub(super) struct Sentence {
    pub words: String,
    /// When it happened. Without a time, it stays behind the sentence before it.
    pub ns: Option<u64>,
    /// The time of the stop, or of the beginning of the fault, that it tells.
    pub fault_ns: Option<u64>,
    /// The lines of a stack.
    pub frames: Vec<String>,
    pub anchors: Vec<Anchor>,
}

impl Sentence {
    pub fn at(ns: u64, words: String) -> Self {
        Self { ns: Some(ns), ..words.into() }
    }

    /// Anchors the sentence to a node, at the sentence's time.
    pub fn anchor(mut self, node: NodeIndex, kind: AnchorKind, label: impl Into<String>) -> Self {
        self.anchors.extend(self.ns.map(|ns| Anchor { ns, node, label: label.into(), kind }));
        self
    }

    pub fn state(self, node: NodeIndex, label: impl Into<String>) -> Self {
        self.anchor(node, AnchorKind::State, label)
    }

    pub fn mistake(self, node: NodeIndex, label: impl Into<String>) -> Self {
        self.anchor(node, AnchorKind::Mistake, label)
    }

    /// Anchors it to the first arrival of each of these messages, or to its loss.
    pub fn hops<'h>(mut self, hops: impl IntoIterator<Item = &'h Hop<'h>>) -> Self {
        for hop in hops {
            let kind =
                AnchorKind::Message { to: hop.to, arrived_ns: hop.arrived_ns.first().copied() };
            self.anchors.push(Anchor {
                ns: hop.sent_ns,
                node: hop.from,
                label: String::new(),
                kind,
            });
        }
        self
    }

    /// Anchors it to the message of a delivery or a drop.
    pub fn message(mut self, timeline: &Timeline<'_>, event: &TraceEvent) -> Self {
        let (node, kind) = match event.kind {
            TraceKind::Deliver => {
                (event.peer, AnchorKind::Message { to: event.node, arrived_ns: Some(event.ns) })
            }
            TraceKind::Drop => {
                (event.node, AnchorKind::Message { to: event.peer, arrived_ns: None })
            }
            _ => return self,
        };
        self.anchors.push(Anchor { ns: timeline.sent_ns(event), node, label: String::new(), kind });
        self
    }
}

fn skews_clock_of(fault: &ResolvedFault, node: &str) -> bool {
    let kinds = [FaultKind::ClockStep, FaultKind::ClockUncertainty, FaultKind::Drift];
    kinds.iter().any(|kind| fault.kind == *kind) && fault.nodes.iter().any(|name| name == node)
}

impl From<String> for Sentence {
    fn from(words: String) -> Self {
        Self { words, ..Self::default() }
    }
}

impl<'a> AnomalyContext<'a> {
    pub fn new(
        timeline: &'a Timeline<'a>,
        steps: &'a [Step<'a>],
        anomaly: &'a Anomaly,
        (blame, confirmed): (&'a Blame, &'a Confirmed),
    ) -> Self {
        let needed = blame.needed();
        let is_tested = !matches!(blame, Blame::Untested | Blame::NotRepeated { .. });
        let mut named = Vec::from_iter(named(timeline.run, anomaly));
        named.order_by(|one| one.invoke.index);
        let (reads, changes): (Vec<&Operation>, Vec<_>) =
            named.iter().copied().partition(|one| timeline.run.functions.only_reads(one));
        let read = reads.into_iter().filter(|one| one.is_ok()).max_by_key(|one| one.complete.ns);
        let mut stops = Stop::all(timeline, needed);
        stops.retain(|stop| !confirmed.spared.contains(&(stop.fault, stop.node)));
        let at_ns = time_of(timeline.run, anomaly);
        Self {
            timeline,
            steps,
            anomaly,
            at_ns,
            needed,
            is_tested,
            confirmed,
            has_client_program: false,
            stall: None,
            race: None,
            stops,
            named,
            changes,
            read,
        }
    }

    /// The faults that the anomaly needs, with their places.
    pub fn needed(&self) -> impl Iterator<Item = (usize, &'a ResolvedFault)> {
        self.needed.iter().map(|at| (*at, &self.timeline.run.faults[*at]))
    }

    /// Until when steps can have led to the anomaly: to the end if it needs a fault that came after its operations.
    pub fn until_ns(&self) -> u64 {
        let is_later = |(_, fault): (_, &ResolvedFault)| fault.injected_ns > Some(self.at_ns);
        if self.needed().any(is_later) { u64::MAX } else { self.at_ns }
    }

    /// The step in which a checker first saw the state of a node go wrong: that of this anomaly, or of an earlier one with
    /// its key.
    pub fn witness(&self) -> Option<&'a Step<'a>> {
        let (steps, own) = (self.steps, self.anomaly);
        let is_related =
            |one: &&Anomaly| own.nodes.is_empty() && own.key.is_some() && one.key == own.key;
        let related = self.timeline.run.anomalies().filter(is_related).chain([own]);
        let seen = related.filter_map(|one| {
            let ns = one.at_ns.filter(|ns| *ns <= self.at_ns && !one.nodes.is_empty())?;
            let then = &steps[steps.partition_point(|step| step.ns() < ns)..];
            let mut then = then.iter().take_while(|step| step.ns() == ns);
            then.find(|step| step.actions.iter().any(|action| action.fact.is_some()))
        });
        seen.min_by_key(|step| step.ns())
    }

    /// The crashes and pauses that the anomaly needs, within a time.
    pub fn stops(&self, time: RangeInclusive<u64>) -> impl DoubleEndedIterator<Item = Stop<'a>> {
        self.stops.iter().copied().filter(move |stop| time.contains(&stop.ns))
    }

    /// The stop by one of these faults that most likely did the harm.
    pub fn decisive(&self, fault: usize) -> Option<Stop<'a>> {
        let own = Vec::from_iter(self.stops.iter().copied().filter(|stop| stop.fault == fault));
        Reach::new(self.timeline, self.anomaly).decisive(self.timeline, &own)
    }

    /// The node of a stop, and the others that its fault stopped at the same time.
    pub fn together(&self, stop: Stop<'_>) -> Vec<NodeIndex> {
        let near = self.stops(stop.ns.saturating_sub(NOTICED_NS)..=stop.ns + NOTICED_NS);
        near.filter(|other| other.fault == stop.fault).map(|other| other.node).collect()
    }

    /// The first of them at a node.
    pub fn stop(&self, node: NodeIndex, time: RangeInclusive<u64>) -> Option<Stop<'a>> {
        self.stops(time).find(|stop| stop.node == node)
    }

    /// The crashes among them at a node.
    pub fn crashes(
        &self,
        node: NodeIndex,
        time: RangeInclusive<u64>,
    ) -> impl DoubleEndedIterator<Item = Stop<'a>> {
        self.stops(time).filter(move |stop| stop.is_crash() && stop.node == node)
    }

    /// Whether the anomaly needs the crash from which a node boots at this time.
    pub fn is_restart_needed(&self, node: NodeIndex, ns: u64) -> bool {
        let mut earlier = self.timeline.events(0..=ns).iter();
        let crash = earlier.rfind(|one| (one.kind, one.node) == (TraceKind::Crash, node));
        crash.is_some_and(|crash| self.stop(node, crash.ns..=crash.ns).is_some())
    }

    /// Whether a needed fault had its effects at the time at which a message was lost.
    pub fn is_loss_needed(&self, drop: &TraceEvent) -> bool {
        self.needed().any(|(_, fault)| {
            FaultProfile::of_kind(&fault.kind).loses_messages && is_active(fault, drop.ns)
        })
    }

    /// The needed faults whose beginning or whose stop of a node these sentences tell.
    pub fn mentioned(&self, sentences: &[Sentence]) -> Vec<usize> {
        let is_told = |ns| sentences.iter().any(|one| one.fault_ns == Some(ns));
        let stopping = self.stops.iter().filter(|stop| is_told(stop.ns)).map(|stop| stop.fault);
        let begun = self.needed().filter(|(_, fault)| fault.injected_ns.is_some_and(is_told));
        Vec::from_iter(stopping.chain(begun.map(|(at, _)| at)).collect::<BTreeSet<_>>())
    }

    pub fn name(&self, node: NodeIndex) -> String {
        self.timeline.name(node)
    }

    pub fn names(&self, nodes: impl IntoIterator<Item = NodeIndex>) -> String {
        let nodes: BTreeSet<_> = nodes.into_iter().collect();
        text::list(&nodes.into_iter().map(|node| self.name(node)).collect::<Vec<_>>())
    }

    /// The changes that were acknowledged and that the read did not return, the latest first.
    pub fn acknowledged(&self) -> impl Iterator<Item = &Operation> {
        let is_shown = |one: &Operation| {
            let written = one.argument.as_list().and_then(<[_]>::last).unwrap_or(&one.argument);
            matches!(one.function.as_str(), "write" | "cas")
                && self.read.is_some_and(|read| read.result == *written)
        };
        let mut changes = Vec::from_iter(self.changes.iter().rev().copied());
        // The headline names the first of the writes that a node lost together.
        if self.anomaly.code == "LOST" && self.read.is_none() {
            changes.order_by(|change| self.anomaly.operations.first() != Some(&change.id));
        }
        changes
            .into_iter()
            .filter(move |one| one.is_ok() && one.result != false.into() && !is_shown(one))
    }

    /// Whether the result of a read shows that it lacks a change that was acknowledged before it began.
    pub fn misses(&self, read: &Operation, change: &Operation) -> bool {
        if !change.is_ok() || !change.precedes(read) || change.key != read.key {
            return false;
        }
        let has = |value: &Value| {
            read.result == *value || read.result.as_list().is_some_and(|all| all.contains(value))
        };
        match change.function.as_str() {
            "add" | "write" => !has(&change.argument) && read.result != true.into(),
            "cas" => change.argument.as_list().and_then(<[_]>::last).is_some_and(|new| !has(new)),
            "remove" => has(&change.argument) || read.result == true.into(),
            "delete" => !read.result.is_nil(),
            _ => false,
        }
    }

    /// The facts of all nodes within a time.
    pub fn facts(&self, time: RangeInclusive<u64>) -> &'a [FactRecord] {
        let facts = self.timeline.facts;
        let facts = &facts[..facts.partition_point(|record| record.ns <= *time.end())];
        &facts[facts.partition_point(|record| record.ns < *time.start())..]
    }

    /// The facts of one node within a time.
    pub fn facts_of(
        &self,
        node: NodeIndex,
        time: RangeInclusive<u64>,
    ) -> impl DoubleEndedIterator<Item = &'a FactRecord> + Clone + use<'a> {
        self.facts(time).iter().filter(move |record| record.node == node)
    }

    /// Whether the anomaly needs a fault of this node's clock.
    pub fn has_wrong_clock(&self, node: NodeIndex) -> bool {
        let name = &self.timeline.run.nodes[usize::from(node)];
        self.needed().any(|(at, fault)| {
            skews_clock_of(fault, name) && !self.confirmed.spared.contains(&(at, node))
        })
    }

    /// Like [`Self::has_wrong_clock`], for any fault that was active at this time.
    pub fn has_clock_fault_at(&self, node: NodeIndex, ns: u64) -> bool {
        let run = self.timeline.run;
        let name = &run.nodes[usize::from(node)];
        run.faults.iter().any(|fault| skews_clock_of(fault, name) && is_active(fault, ns))
    }

    /// The message with which an operation first reached a node.
    pub fn arrival(&self, operation: &Operation, node: NodeIndex) -> Option<&'a Hop<'a>> {
        let hops = self
            .timeline
            .path(operation)
            .filter(|hop| hop.to == node && !hop.arrived_ns.is_empty());
        hops.min_by_key(|hop| hop.arrived_ns[0])
    }

    /// Whether it is known to need no faults, or only such as delay something.
    pub fn is_of_timing(&self) -> bool {
        let delays =
            |fault: &ResolvedFault| FaultProfile::of(&fault.kind, &fault.settings).only_delays;
        self.is_tested && self.needed().all(|(_, fault)| delays(fault))
    }

    /// For how long a stop held a thread back, if it is a stall.
    pub fn stall_ns(&self, stop: Stop<'_>) -> Option<u64> {
        let settings = &self.timeline.run.faults[stop.fault].settings;
        settings.duration("down").filter(|_| stop.hit == Hit::Stall)
    }

    /// Whether it is a stall that ended before the last change of the anomaly began, and during none of its operations.
    pub fn is_past_stall(&self, stop: Stop<'_>) -> bool {
        let Some(end_ns) = self.stall_ns(stop).map(|ns| stop.ns + ns) else { return false };
        self.race.is_none()
            && self.changes.last().is_some_and(|one| end_ns < one.invoke.ns)
            && self.named.iter().all(|one| end_ns < one.invoke.ns || one.complete.ns < stop.ns)
    }

    /// Whether clients waited in vain.
    pub fn is_outage(&self) -> bool {
        wrack_checkers::profile(&self.anomaly.code).is_liveness
    }

    /// Whether the operation asks for no change.
    pub fn only_reads(&self, operation: &Operation) -> bool {
        self.timeline.run.functions.only_reads(operation)
    }

    pub fn has_effect(&self, operation: &Operation) -> bool {
        self.timeline.noted(operation).any(|noted| matches!(noted.fact, Fact::Effect { .. }))
    }

    /// `n1 crashed at 1.000 s`
    pub fn stopped(&self, stop: Stop<'_>) -> Sentence {
        stop.within(format!("{} {stop}", self.name(stop.node)))
    }

    /// `n1 became leader at 1.000 s`
    pub fn became(&self, role: Role<'_>) -> Sentence {
        let (name, at) = (self.name(role.node), moment(role.since_ns));
        Sentence::at(role.since_ns, format!("{name} became {} at {at}", text::label(role.name)))
            .state(role.node, format!("becomes {}", text::label(role.name)))
    }

    /// The last crash of a node within a time.
    pub fn last_crash(&self, node: NodeIndex, time: RangeInclusive<u64>) -> Option<Sentence> {
        let crash = self.crashes(node, time).next_back()?;
        Some(self.stopped(crash))
    }

    /// Who answered an operation, when, and on what basis.
    pub fn answered(&self, operation: &Operation) -> Option<(Answer, Sentence)> {
        let answer = self.timeline.origin(operation)?;
        let cached = self
            .timeline
            .noted(operation)
            .find(|one| matches!(one.fact, Fact::CacheRead { hit: true, .. }));
        let consulted = self.timeline.consulted(&answer);
        let how = match (cached, consulted.len()) {
            (Some(hit), _) if hit.node == answer.node => " from its cache".into(),
            (Some(hit), _) => format!(" from the cache of {}", self.name(hit.node)),
            // The only node of its kind need not involve another one.
            (None, 0) if self.timeline.kin(answer.node) == self.name(answer.node) => String::new(),
            (None, 0) if self.timeline.questions(answer).next().is_none() => {
                " without asking another node".into()
            }
            (None, 0) => " without waiting for another node".into(),
            (None, 1..=3) => format!(" after hearing from {}", self.names(consulted)),
            (None, _) => String::new(),
        };
        let (name, what, at) = (self.name(answer.node), request(operation), moment(answer.sent_ns));
        let role = self.timeline.role(answer.node, answer.sent_ns);
        let role = role
            .filter(|role| !role.is_exclusive() && role.name != self.timeline.group(answer.node));
        let name = role
            .map_or_else(|| name.clone(), |role| format!("{name} ({})", text::label(role.name)));
        let words = match (
            operation.is_ok(),
            self.only_reads(operation) || operation.result == false.into(),
        ) {
            (true, false) => format!("{name} acknowledged {what} at {at}{how}"),
            (true, true) => {
                format!("{name} {} at {at}{how}", operation::answer(operation, self.timeline.run))
            }
            (false, _) => format!("{name} answered {what} at {at}{how}: {}", result(operation)),
        };
        let kind = AnchorKind::Answer { operation: operation.id };
        Some((answer, Sentence::at(answer.sent_ns, words).anchor(answer.node, kind, "")))
    }

    /// Until when a stop of a node that has had an operation since this time can be what went wrong with it.
    pub fn soon_after(&self, ns: u64) -> u64 {
        (ns + SECOND).min(self.read.map_or(u64::MAX, |read| read.complete.ns))
    }

    /// A node that had an operation, and stopped within a second.
    pub fn interrupted(&self, operation: &Operation) -> Option<Sentence> {
        let mut hops = self.timeline.path(operation).filter(|hop| self.timeline.is_server(hop.to));
        hops.find_map(|hop| {
            let ns = *hop.arrived_ns.first().filter(|ns| **ns <= operation.complete.ns)?;
            let stop = self.stop(hop.to, ns..=self.soon_after(ns))?;
            let (name, what) = (self.name(hop.to), request(operation));
            Some(
                stop.within(format!("{name} received {what} at {}, and {stop}", moment(ns)))
                    .hops([hop]),
            )
        })
    }

    /// What a node did with an operation, and when: `committed add(7) at 1.000 s`.
    pub fn took(&self, operation: &Operation, node: NodeIndex) -> Option<(u64, Sentence)> {
        let verb = |fact: &Fact| match fact {
            Fact::Effect { .. }
            | Fact::Queued { .. }
            | Fact::Posted { .. }
            | Fact::Acknowledged { .. } => Some("committed"),
            Fact::Prepared { .. } => Some("prepared"),
            _ => None,
        };
        let mut own = self.timeline.noted(operation).filter(|one| one.node == node);
        let done = own.find_map(|one| Some((one.ns, verb(&one.fact)?)));
        let (ns, verb) =
            done.or_else(|| Some((self.timeline.reached(operation, node)?, "received")))?;
        let words = format!("{} {verb} {} at {}", self.name(node), request(operation), moment(ns));
        Some((ns, Sentence::at(ns, words).hops(self.arrival(operation, node))))
    }
}
