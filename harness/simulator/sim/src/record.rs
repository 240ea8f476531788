//! The recorder: history, facts and trace of a run, and the effects of its faults.

use std::collections::BTreeMap;
use std::hint::cold_path;
use std::sync::Arc;

use rustc_hash::FxHashSet;
use wrack_history::capacity::NodeUsage;
use wrack_history::history::NemesisEvent;
use wrack_history::monitoring::Monitoring;
use wrack_history::trace::{Aside, EventContent, Invocation, MessageContent};
use wrack_history::{
    Fact, FactRecord, History, Moment, Operation, SmolStr, Trace, TraceEvent, TraceKind,
    TracedMessage,
};

use crate::chance::{Digest, finish};
use crate::monitor::Monitor;
use crate::network::FaultHandle;
use crate::node::{Completed, NodeId};

/// How much of a trace is kept. Its hash is always computed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum TraceLevel {
    /// Only the hash.
    #[default]
    Hash,
    /// Every event.
    Events,
    /// Every event, with a description.
    Texts,
}

/// The effects of a fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FaultEffect {
    /// Number of effects, in the unit of the fault.
    pub count: u64,
    /// Times of the first and the last effect, in virtual nanoseconds.
    pub span_ns: Option<(u64, u64)>,
}

/// The results of a run.
#[derive(Debug)]
pub struct Recording {
    /// The events that clients and the nemesis recorded.
    pub history: History,
    /// The facts that nodes recorded.
    pub facts: Vec<FactRecord>,
    /// Situations that were reached, and how often.
    pub sometimes: BTreeMap<SmolStr, u64>,
    /// The recorded part of the trace.
    pub trace: Trace,
    /// A digest of everything that happened.
    pub trace_hash: u64,
    /// Number of messages sent.
    pub messages: u64,
    /// Number of messages between nodes, if the engine counts them.
    pub peer_messages: Option<u64>,
    /// Number of records and cells written to disks.
    pub writes: u64,
    /// Effects of each fault, by its handle.
    pub effects: Vec<FaultEffect>,
    /// How busy the nodes with a limited capacity were.
    pub usage: Vec<NodeUsage>,
    /// The measurements of the monitor, if it was started.
    pub monitoring: Option<Monitoring>,
}

/// Records a run, on any engine.
///
/// Units: every `ns` is true time since the run began, and never earlier than the previous one.
#[derive(Debug, Default)]
pub struct Recorder {
    history: History,
    /// Index of each operation in the history, by its id.
    places: Vec<u32>,
    facts: Vec<FactRecord>,
    keep_all_facts: bool,
    sometimes: BTreeMap<SmolStr, u64>,
    trace: Trace,
    /// The contents of the messages in the trace, by their numbers. All events of a message share it.
    contents: BTreeMap<u64, Arc<MessageContent>>,
    level: TraceLevel,
    /// Time windows in which events are recorded; empty for the whole run.
    windows: Vec<(u64, u64)>,
    /// The operations that messages have carried within those windows, and not yet outside of them.
    followed: FxHashSet<u64>,
    digest: Digest,
    messages: u64,
    writes: u64,
    faults: Vec<FaultEffect>,
    index: u64,
    open: u64,
    monitor: Option<Box<Monitor>>,
}

/// Creates a trace event. `peer` is the other node involved, and `detail` identifies the content.
#[inline]
pub fn traced(kind: TraceKind, ns: u64, (node, peer): (NodeId, NodeId), detail: u64) -> TraceEvent {
    TraceEvent { ns, detail, kind, node: node.0, peer: peer.0 }
}

impl Recorder {
    /// Creates a recorder without events.
    pub fn new(level: TraceLevel, keep_all_facts: bool) -> Self {
        Self { level, keep_all_facts, ..Self::default() }
    }

    /// Records trace events only within these time windows. The hash still covers all events.
    pub fn keep_within(&mut self, windows: Vec<(u64, u64)>) {
        self.windows = windows;
    }

    /// Also collects what a monitoring system would see. The monitor gets its messages where the trace gets them, so a run
    /// that keeps no trace gets a window that contains no event.
    pub(crate) fn start_monitor(&mut self, servers: usize) {
        self.monitor = Some(Box::new(Monitor::new(servers)));
        if self.level == TraceLevel::Hash {
            self.level = TraceLevel::Events;
            self.windows = vec![(u64::MAX, u64::MAX)];
        }
    }

    /// Tells the monitor something, if the run has one.
    #[inline]
    pub(crate) fn monitor(&mut self, tell: impl FnOnce(&mut Monitor)) {
        if let Some(monitor) = &mut self.monitor {
            cold_path();
            tell(monitor);
        }
    }

    /// Reserves memory for this many operations and facts.
    pub(crate) fn expect_operations(&mut self, operations: usize) {
        self.history.operations.reserve_exact(operations);
        self.places.reserve_exact(operations);
        self.facts.reserve_exact(operations);
    }

    fn moment(&mut self, ns: u64) -> Moment {
        self.index += 1;
        Moment { index: self.index - 1, ns }
    }

    /// Records that a client invokes an operation.
    ///
    /// # Panics
    /// If an operation with the same id was invoked before.
    #[inline]
    pub fn invoke(&mut self, mut operation: Operation, ns: u64) {
        self.open += 1;
        operation.invoke = self.moment(ns);
        let id = operation.id as usize;
        if self.places.len() <= id {
            self.places.resize(id + 1, u32::MAX);
        }
        assert_eq!(self.places[id], u32::MAX, "an operation is invoked once");
        self.places[id] = self.history.operations.len() as u32;
        self.history.operations.push(operation);
    }

    /// Records that a client completes an operation.
    ///
    /// # Panics
    /// If it was never invoked, or is already completed.
    pub fn complete(&mut self, completed: Completed, ns: u64) {
        let at = self.moment(ns);
        self.open -= 1;
        let place = self.places[completed.operation as usize];
        let operation = &mut self.history.operations[place as usize];
        assert_eq!(operation.complete, Moment::NEVER, "an operation completes once");
        operation.complete = at;
        operation.outcome = completed.outcome;
        operation.result = completed.result;
        if completed.attempts > 1 || !completed.error.is_empty() {
            let details = operation.details_mut();
            details.attempts = Some(completed.attempts);
            details.error = (!completed.error.is_empty()).then_some(completed.error);
        }
    }

    /// Like [`Recorder::invoke`], and adds the event of this client to the trace.
    #[inline]
    pub fn invoke_traced(&mut self, client: NodeId, operation: Operation, ns: u64) {
        let digest = Digest::of(&(operation.id, &operation.argument));
        self.trace_content(traced(TraceKind::Invoke, ns, (client, client), digest), || {
            EventContent::Invoke(Box::new(Invocation {
                function: operation.function.clone(),
                key: operation.key.clone(),
                argument: operation.argument.clone(),
            }))
        });
        self.invoke(operation, ns);
    }

    /// Like [`Recorder::complete`], and adds the event of this client to the trace.
    #[inline]
    pub fn complete_traced(&mut self, client: NodeId, completed: Completed, ns: u64) {
        let digest = Digest::of(&(completed.operation, &completed.result));
        self.trace_content(traced(TraceKind::Complete, ns, (client, client), digest), || {
            EventContent::Complete(completed.outcome, completed.result.clone())
        });
        self.monitor(|monitor| monitor.see_completion(client, completed.operation, ns));
        self.complete(completed, ns);
    }

    /// The session of the operation with this id, if it was invoked.
    pub(crate) fn session_of(&self, id: u64) -> Option<u32> {
        let place = *self.places.get(id as usize)?;
        Some(self.history.operations.get(place as usize)?.session)
    }

    /// Number of operations that are currently open.
    pub fn open_operations(&self) -> u64 {
        self.open
    }

    /// Returns the recording. Operations that are still open end `info`.
    pub fn finish(mut self, ns: u64) -> Recording {
        self.close(ns);
        Recording {
            history: self.history,
            facts: self.facts,
            sometimes: self.sometimes,
            trace: self.trace,
            trace_hash: finish(self.digest.0),
            messages: self.messages,
            peer_messages: None,
            writes: self.writes,
            effects: self.faults,
            usage: Vec::new(),
            monitoring: self.monitor.map(|monitor| monitor.finish()),
        }
    }

    /// Ends every open operation, with an unknown outcome.
    fn close(&mut self, ns: u64) {
        for place in 0..self.history.operations.len() {
            if self.history.operations[place].complete == Moment::NEVER {
                self.history.operations[place].complete = self.moment(ns);
            }
        }
    }

    /// Records an action of the nemesis.
    pub fn nemesis(&mut self, mut event: NemesisEvent, ns: u64) {
        event.at = self.moment(ns);
        let digest = Digest::of(&(&event.name, event.injected));
        self.trace_content(traced(TraceKind::Nemesis, ns, (NodeId(0), NodeId(0)), digest), || {
            EventContent::Fault(Box::new(event.clone()))
        });
        self.history.nemesis.push(event);
    }

    /// Number of messages sent so far.
    pub fn messages_sent(&self) -> u64 {
        self.messages
    }

    /// The history recorded so far.
    pub fn history(&self) -> &History {
        &self.history
    }

    /// The facts recorded so far, in order.
    pub fn facts(&self) -> &[FactRecord] {
        &self.facts
    }

    /// Counts a message, and returns its number, from 1.
    #[inline]
    pub fn send(&mut self) -> u64 {
        self.messages += 1;
        self.messages
    }

    /// Counts a write of a record or cell to a disk.
    #[inline]
    pub fn write(&mut self) {
        self.writes += 1;
    }

    /// Starts to count the effects of a fault.
    pub fn open_fault(&mut self) -> FaultHandle {
        self.faults.push(FaultEffect::default());
        self.faults.len() - 1
    }

    /// Counts effects of a fault at one instant.
    #[inline]
    pub fn touch(&mut self, fault: FaultHandle, count: u64, ns: u64) {
        self.touch_span(fault, count, (ns, ns));
    }

    /// Counts effects of a fault on the running callback.
    pub(crate) fn touch_step(&mut self, fault: FaultHandle, count: u64, ns: u64) {
        self.touch(fault, count, ns);
        if count > 0 {
            self.aside(Aside::StepTouched { fault }, ns);
        }
    }

    /// Counts the effect of a fault on the message with this number.
    pub(crate) fn touch_message(&mut self, fault: FaultHandle, message: u64, ns: u64) {
        self.touch(fault, 1, ns);
        self.aside(Aside::MessageTouched { fault, message }, ns);
    }

    /// Keeps an aside wherever the contents of events are kept.
    #[inline]
    pub(crate) fn aside(&mut self, aside: Aside, ns: u64) {
        if self.level == TraceLevel::Texts {
            cold_path();
            if self.is_within_windows(ns) {
                self.trace.asides.push((self.trace.events.len(), aside));
            }
        }
    }

    /// Counts effects of a fault between two times.
    pub fn touch_span(&mut self, fault: FaultHandle, count: u64, (from, to): (u64, u64)) {
        if count == 0 {
            return;
        }
        let effect = &mut self.faults[fault];
        effect.count += count;
        let (first, last) = effect.span_ns.unwrap_or((from, to));
        effect.span_ns = Some((first.min(from), last.max(to)));
    }

    /// The effects of a fault so far.
    pub fn effect(&self, fault: FaultHandle) -> FaultEffect {
        self.faults[fault]
    }

    /// Records a fact. Facts that are meant only for the observer are not kept.
    pub fn fact(&mut self, record: FactRecord) {
        match record.fact {
            Fact::Sometimes { name } => {
                *self.sometimes.entry(name).or_default() += 1;
                return;
            }
            Fact::Appended { .. } | Fact::Committed { .. } | Fact::Applied { .. }
                if !self.keep_all_facts =>
            {
                return;
            }
            _ => {}
        }
        self.facts.push(record);
    }

    /// Adds an event to the trace. `content` is called only if the trace stores contents.
    #[inline]
    pub fn trace_content(&mut self, event: TraceEvent, content: impl FnOnce() -> EventContent) {
        if self.digest(&event) {
            self.keep(event, content);
        }
    }

    /// Adds an event to the hash, and returns whether to [`keep`](Self::keep) it, too. For frequent
    /// events, this avoids preparing the description if it is not needed.
    #[inline]
    pub(crate) fn digest(&mut self, event: &TraceEvent) -> bool {
        let TraceEvent { ns, detail, kind, node, peer } = *event;
        // Deliveries contain the numbers of messages, so the hash needs no sends.
        if kind != TraceKind::Send {
            let who = (kind as u64) << 32 | u64::from(node) << 16 | u64::from(peer);
            self.digest.push(Digest::mix([ns, who, detail]));
        }
        let kept = self.level >= TraceLevel::Events;
        if kept {
            cold_path();
        }
        kept
    }

    /// Keeps an event if it is within the recorded time windows.
    #[cold]
    #[inline(never)]
    pub(crate) fn keep(&mut self, event: TraceEvent, content: impl FnOnce() -> EventContent) {
        if self.keep_event(event) && self.level == TraceLevel::Texts {
            self.trace.contents.push(content());
        }
    }

    /// Keeps the event of a message if it is within the recorded time windows, and returns whether it is.
    #[cold]
    #[inline(never)]
    pub(crate) fn keep_message(
        &mut self,
        event: TraceEvent,
        content: impl FnOnce() -> MessageContent,
    ) -> bool {
        self.monitor(|monitor| monitor.see_message(event));
        let is_kept = self.keep_event(event);
        if is_kept && self.level == TraceLevel::Texts {
            let shared = self.contents.entry(event.detail).or_insert_with(|| Arc::new(content()));
            self.trace.contents.push(EventContent::Message(Arc::clone(shared)));
        }
        is_kept
    }

    fn is_within_windows(&self, ns: u64) -> bool {
        self.windows.is_empty() || self.windows.iter().any(|(from, to)| (*from..=*to).contains(&ns))
    }

    fn keep_event(&mut self, event: TraceEvent) -> bool {
        let is_kept = self.is_within_windows(event.ns);
        if is_kept {
            self.trace.events.push(event);
        }
        is_kept
    }

    /// Keeps what the message of this number is about.
    pub(crate) fn describe(&mut self, number: u64, message: TracedMessage) {
        if self.level == TraceLevel::Texts && !self.windows.is_empty() {
            self.followed.extend(&message.operations);
        }
        self.trace.messages.insert(number, message);
    }

    /// Notes the operations whose way leaves the trace with a message that was not kept.
    pub(crate) fn skip_message(&mut self, ns: u64, message: impl FnOnce() -> TracedMessage) {
        if self.followed.is_empty() {
            return;
        }
        for operation in message().operations {
            if self.followed.remove(&operation) {
                let aside = Aside::Untraced { operation, ns };
                self.trace.asides.push((self.trace.events.len(), aside));
            }
        }
    }

    /// Keeps that a trap stopped a node at this failpoint.
    pub(crate) fn trapped(&mut self, ns: u64, node: NodeId, failpoint: &str) {
        if self.level >= TraceLevel::Events {
            self.trace.failpoints.push((ns, node.0, failpoint.into()));
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::fact::digest_of_fact;

    use super::*;

    fn hash_of_fault(name: &str, detail: &str) -> u64 {
        let event = NemesisEvent {
            at: Moment::NEVER,
            fault: 0,
            occurrence: 0,
            name: name.into(),
            injected: true,
            detail: detail.into(),
        };
        let mut recorder = Recorder::default();
        recorder.nemesis(event, 5);
        recorder.finish(9).trace_hash
    }

    #[test]
    fn the_hash_covers_values_and_no_sentence() {
        assert_eq!(hash_of_fault("crash", "n1"), hash_of_fault("crash", "the node n1"));
        assert_ne!(hash_of_fault("crash", "n1"), hash_of_fault("pause", "n1"));
        let failed =
            |name: &str, message: &str| digest_of_fact(&Fact::assertion_failed(name, message));
        assert_eq!(failed("panic", "at a.rs:1"), failed("panic", "at a.rs:2"));
        assert_ne!(failed("panic", ""), failed("sorted", ""));
    }
}
