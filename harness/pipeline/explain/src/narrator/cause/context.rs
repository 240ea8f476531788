//! An anomaly in its record, and the phrases that the rules share.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use wrack_checkers::{Code, EXIT};
use wrack_history::event::{LogEntry, LogLine};
use wrack_history::fault::ResolvedFault;
use wrack_history::picture::{Anchor, AnchorKind};
use wrack_history::sort::OrderBy;
use wrack_history::stack::Hit;
use wrack_history::{Anomaly, NodeIndex, Operation, Value};
use wrack_plain_text::{disk, text};
use wrack_runner::fault_profile::FaultProfile;

use super::bisection::NeededStall;
use super::confirm::Confirmed;
use super::needed::Blame;
use super::rerun::Seen;
use super::stalled::Race;
use super::stop::Stop;
use super::suspects::Reach;
use crate::narrator::observed::NOTICED_NS;
use crate::narrator::{Timeline, named, time_of};

/// An anomaly in its record.
pub(super) struct AnomalyContext<'a> {
    pub timeline: &'a Timeline<'a>,
    pub anomaly: &'a Anomaly,
    pub at_ns: u64,
    /// The places of the faults that it needs. Crashes and lost messages of other faults are not told.
    needed: &'a [usize],
    /// Whether it is known which they are.
    pub is_tested: bool,
    /// Whether a rerun without faults has shown the same anomaly.
    pub happens_without_faults: bool,
    /// Whether a client program is known to execute the operations.
    pub has_client_program: bool,
    pub confirmed: &'a Confirmed,
    /// The stall that a bisection has found.
    pub stall: Option<NeededStall<'a>>,
    /// The two operations around the stall of a thread that it needs.
    pub race: Option<Race<'a>>,
    /// What remains of it if the operations run one at a time; `None` if that was not tested.
    pub when_serial: Option<Seen>,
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
}

impl From<String> for Sentence {
    fn from(words: String) -> Self {
        Self { words, ..Self::default() }
    }
}

impl<'a> AnomalyContext<'a> {
    pub fn new(
        timeline: &'a Timeline<'a>,
        anomaly: &'a Anomaly,
        blame: &'a Blame,
        confirmed: &'a Confirmed,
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
            anomaly,
            at_ns,
            needed,
            is_tested,
            happens_without_faults: *blame == Blame::None { is_same: true },
            confirmed,
            has_client_program: false,
            stall: None,
            race: None,
            when_serial: None,
            stops,
            named,
            changes,
            read,
        }
    }

    /// Whether the anomaly is the exit of a member. Such an exit may also be a finding that breaks no guarantee.
    pub fn is_exit(&self) -> bool {
        self.anomaly.code == EXIT
    }

    /// The faults that the anomaly needs, with their places.
    pub fn needed(&self) -> impl Iterator<Item = (usize, &'a ResolvedFault)> {
        self.needed.iter().map(|at| (*at, &self.timeline.run.faults[*at]))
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

    /// The needed faults whose beginning or whose stop of a node these sentences tell.
    pub(crate) fn mentioned(&self, sentences: &[Sentence]) -> Vec<usize> {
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
        if self.anomaly.code == Code::Lost && self.read.is_none() {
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

    /// Whether it is known to need no faults, or only such as delay something.
    pub(crate) fn is_of_timing(&self) -> bool {
        let delays =
            |fault: &ResolvedFault| FaultProfile::of(&fault.kind, &fault.settings).only_delays;
        self.is_tested && self.needed().all(|(_, fault)| delays(fault))
    }

    /// For how long a stop held a thread back, if it is a stall.
    pub fn stall_ns(&self, stop: Stop<'_>) -> Option<u64> {
        if stop.hit != Hit::Stall {
            return None;
        }
        self.timeline.run.faults[stop.fault].settings.duration("down")
    }

    /// Whether it is a stall that ended before the last change of the anomaly began, and during none of its operations.
    pub(crate) fn is_past_stall(&self, stop: Stop<'_>) -> bool {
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

    /// The writes and syncs that these faults failed at members of the anomaly before it, in order of time.
    pub fn failed_calls(&self, faults: impl IntoIterator<Item = usize>) -> Vec<&'a LogLine> {
        let timeline = self.timeline;
        let reach = Reach::new(timeline, self.anomaly);
        let calls =
            faults.into_iter().flat_map(|at| timeline.failed_calls(&timeline.run.faults[at]));
        let mut calls = Vec::from_iter(calls.filter(|call| reach.is_earlier_call(timeline, call)));
        calls.order_by(|call| call.ns);
        calls
    }

    /// `At 1.000 s, n1's sync of log failed with EIO`
    pub(crate) fn failed_call(&self, call: &LogLine) -> Option<Sentence> {
        let what = match &call.entry {
            LogEntry::FailedSync(sync) => disk::failed_sync(sync),
            LogEntry::ShortWrite(write) => format!("full disk {}", disk::short_write(write)),
            _ => return None,
        };
        let words = format!("At {}, {}'s {what}", text::moment(call.ns), self.name(call.node));
        Some(Sentence::at(call.ns, words))
    }

    /// `n1 crashed at 1.000 s`
    pub fn stopped(&self, stop: Stop<'_>) -> Sentence {
        stop.within(format!("{} {stop}", self.name(stop.node)))
    }
}
