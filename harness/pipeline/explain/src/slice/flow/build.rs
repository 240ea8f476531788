//! Reads the events of a trace into a [`Flow`].

use std::cell::OnceCell;
use std::collections::{BTreeMap, VecDeque};

use rustc_hash::FxHashMap;
use wrack_history::trace::{Aside, EventContent, MessageContent};
use wrack_history::{Fact, NodeIndex, TraceEvent, TraceKind};
use wrack_sim::record::FaultEffect;

use super::{Flow, Message, MessageId, Step, StepId, Trigger, call_number, operations_of};
use crate::narrator::Timeline;

/// A reply may follow its call after this many timers or syncs. A longer chain is periodic work.
const DELAYS_MAX: usize = 3;

struct Builder<'a> {
    flow: Flow<'a>,
    /// The indices of the faults behind each handle.
    faults: Vec<Vec<usize>>,
    by_number: FxHashMap<u64, MessageId>,
    /// The requests and calls by their caller and their number.
    calls: FxHashMap<(NodeIndex, u64), Vec<MessageId>>,
    timers: FxHashMap<(NodeIndex, u64), StepId>,
    /// The open syncs by their node and their tag. A disk completes them in order.
    syncs: BTreeMap<(NodeIndex, u64), VecDeque<OpenSync>>,
    /// The steps of each node whose writes no sync covers yet.
    unsynced: BTreeMap<NodeIndex, Vec<StepId>>,
    /// When the current window of the trace ends.
    window_end_ns: u64,
}

/// The step that began a sync, and the steps whose writes the sync covers.
type OpenSync = (StepId, Vec<StepId>);

impl<'a> Flow<'a> {
    /// The flow of a trace that has its contents. The asides of the trace refer to the `effects` of faults.
    pub fn new(
        timeline: &'a Timeline<'a>,
        effects: &[FaultEffect],
        windows: &'a [(u64, u64)],
    ) -> Self {
        let trace = timeline.trace;
        let flow = Self {
            timeline,
            shows_disks: !trace.asides.is_empty(),
            windows,
            steps: Vec::new(),
            messages: Vec::new(),
            by_node: vec![Vec::new(); timeline.run.nodes.len()],
            carrying: BTreeMap::new(),
            noting: BTreeMap::new(),
            untraced_ns: BTreeMap::new(),
            focus: None,
        };
        // A fault does not know its handle, but it has the times of that handle's first and last effect.
        let owners = |effect: &FaultEffect| {
            let with = |is_it: &dyn Fn(Option<(u64, u64)>) -> bool| {
                let faults = timeline.run.faults.iter().enumerate();
                Vec::from_iter(
                    faults.filter(|(_, it)| is_it(it.effect_span_ns)).map(|(index, _)| index),
                )
            };
            let owners = with(&|span_ns| span_ns == effect.span_ns);
            if !owners.is_empty() {
                return owners;
            }
            // A rerun that stopped early lacks the last effects.
            with(&|span_ns| span_ns.unzip().0 == effect.span_ns.unzip().0)
        };
        let mut builder = Builder {
            flow,
            faults: effects.iter().map(owners).collect(),
            by_number: FxHashMap::default(),
            calls: FxHashMap::default(),
            timers: FxHashMap::default(),
            syncs: BTreeMap::new(),
            unsynced: BTreeMap::new(),
            window_end_ns: timeline.run.phases.end_ns,
        };
        let mut asides = trace.asides.iter().peekable();
        let mut windows = windows.iter().peekable();
        for (index, (event, content)) in trace.with_contents().enumerate() {
            while let Some((_, to_ns)) = windows.next_if(|(from_ns, _)| *from_ns <= event.ns) {
                // These may have ended between the windows.
                builder.timers.clear();
                builder.syncs.clear();
                builder.window_end_ns = *to_ns;
            }
            builder.add_event(event, content);
            while let Some((_, aside)) = asides.next_if(|(before, _)| *before <= index + 1) {
                builder.add_aside(*aside);
            }
        }
        builder.flow
    }
}

impl<'a> Builder<'a> {
    fn add_event(&mut self, event: &TraceEvent, content: &'a EventContent) {
        let own = (event.node, event.detail);
        let trigger = match (event.kind, content) {
            (TraceKind::Send, EventContent::Message(message)) => {
                return self.add_message(event, message);
            }
            (TraceKind::Note, EventContent::Fact(fact)) => return self.add_fact(event, fact),
            (TraceKind::Deliver, _) => self
                .by_number
                .get(&event.detail)
                .copied()
                .map_or(Trigger::Unknown, Trigger::Message),
            (TraceKind::Drop, _) => {
                if let Some(message) = self.by_number.get(&event.detail) {
                    self.flow.messages[message.0].dropped_ns.get_or_insert(event.ns);
                }
                return;
            }
            (TraceKind::Timer, _) => Trigger::Timer(self.timers.remove(&own)),
            (TraceKind::Synced, _) => {
                let sync = self.syncs.get_mut(&own).and_then(VecDeque::pop_front);
                if let Some((begun, _)) = sync {
                    self.flow.steps[begun.0].syncs_until_ns = Some(event.ns);
                }
                let ended = Some(StepId(self.flow.steps.len()));
                for written in sync.iter().flat_map(|(_, covered)| covered) {
                    let written = &mut self.flow.steps[written.0];
                    if *content == EventContent::Sync(Ok(())) {
                        written.synced_by = ended;
                    } else {
                        written.failed_in = ended;
                    }
                }
                Trigger::Synced(sync.map(|(begun, _)| begun))
            }
            (TraceKind::Boot, _) => Trigger::Boot,
            (TraceKind::Crash, _) => {
                self.unsynced.remove(&event.node);
                let lost = self.syncs.extract_if(.., |(node, _), _| *node == event.node);
                for (begun, _) in lost.flat_map(|(_, syncs)| syncs) {
                    self.flow.steps[begun.0].syncs_until_ns = Some(event.ns);
                }
                Trigger::Crash
            }
            (TraceKind::Pause, _) => Trigger::Pause,
            (TraceKind::Resume, _) => Trigger::Resume(self.interrupted(event.node)),
            (TraceKind::Control, EventContent::Control(control)) => Trigger::Control(&control.name),
            _ => return,
        };
        self.add_step(event, trigger);
    }

    /// The step that a node was in when it was paused, if a failpoint did that.
    fn interrupted(&self, node: NodeIndex) -> Option<StepId> {
        let [.., step, pause] = self.flow.by_node[usize::from(node)][..] else { return None };
        (self.flow[step].ns == self.flow[pause].ns).then_some(step)
    }

    fn add_step(&mut self, event: &TraceEvent, trigger: Trigger<'a>) -> StepId {
        let flow = &mut self.flow;
        let id = StepId(flow.steps.len());
        let step = Step {
            node: event.node,
            ns: event.ns,
            trigger,
            sender: (event.kind == TraceKind::Deliver).then_some(event.peer),
            sent: Vec::new(),
            facts: Vec::new(),
            continued_by: Vec::new(),
            has_written: false,
            synced_by: None,
            failed_in: None,
            syncs_until_ns: None,
            faults: Vec::new(),
        };
        if let Some(earlier) = step.continues() {
            flow.steps[earlier.0].continued_by.push(id);
        }
        if let Some(message) = step.message() {
            flow.messages[message.0].received.push(id);
        }
        flow.steps.push(step);
        flow.by_node[usize::from(event.node)].push(id);
        id
    }

    /// The step to which a message or a fact belongs.
    fn current(&mut self, event: &TraceEvent) -> StepId {
        match self.flow.steps.last() {
            Some(step) if (step.node, step.ns) == (event.node, event.ns) => {
                StepId(self.flow.steps.len() - 1)
            }
            _ => self.add_step(event, Trigger::Unknown),
        }
    }

    fn add_fact(&mut self, event: &TraceEvent, fact: &'a Fact) {
        let step = self.current(event);
        self.flow.steps[step.0].facts.push(fact);
        for operation in operations_of(fact) {
            self.flow.noting.entry(operation).or_default().push((step, fact));
        }
    }

    fn add_message(&mut self, event: &TraceEvent, content: &'a MessageContent) {
        let Some(about) = self.flow.timeline.trace.message(event) else { return };
        let sent = self.current(event);
        let id = MessageId(self.flow.messages.len());
        let call = match call_number(content) {
            Some((number, false)) => {
                self.calls.entry((event.node, number)).or_default().push(id);
                None
            }
            Some((number, true)) => self.numbered_call(event, number),
            None => self.inferred_call(event, sent),
        };
        let flow = &mut self.flow;
        if let Some(call) = call {
            flow.messages[call.0].replies.push(id);
        }
        for operation in &about.operations {
            let carrying = flow.carrying.entry(*operation).or_default();
            if carrying.last() != Some(&id) {
                carrying.push(id);
            }
        }
        flow.steps[sent.0].sent.push(id);
        flow.messages.push(Message {
            from: event.node,
            to: event.peer,
            sent,
            received: Vec::new(),
            dropped_ns: None,
            kind: &about.kind,
            operations: &about.operations,
            content,
            call,
            replies: Vec::new(),
            faults: Vec::new(),
            term: OnceCell::new(),
        });
        self.by_number.insert(event.detail, id);
    }

    /// The attempt that a reply answers. A node may answer a request that another node has forwarded to it.
    fn numbered_call(&self, reply: &TraceEvent, number: u64) -> Option<MessageId> {
        let attempts = self.calls.get(&(reply.peer, number))?.iter().copied();
        let rank = |call: &MessageId| {
            let call = &self.flow[*call];
            (call.arrival().is_some(), call.to == reply.node)
        };
        attempts.max_by_key(rank)
    }

    /// A message without a number answers the one that set its step in motion, if it goes back to that sender.
    fn inferred_call(&self, reply: &TraceEvent, sent: StepId) -> Option<MessageId> {
        let flow = &self.flow;
        let earlier = std::iter::successors(Some(sent), |step| flow[*step].continues());
        let call = earlier.take(DELAYS_MAX + 1).find_map(|step| flow[step].message())?;
        // A call with a number gets its answer with that number.
        let is_open =
            flow[call].call.is_none() && !matches!(flow[call].content, MessageContent::Call { .. });
        (flow[call].from == reply.peer && is_open).then_some(call)
    }

    fn add_aside(&mut self, aside: Aside) {
        let Some(last) = self.flow.steps.len().checked_sub(1) else { return };
        let step = &mut self.flow.steps[last];
        match aside {
            Aside::Wrote if step.has_written => {}
            Aside::Wrote => {
                step.has_written = true;
                self.unsynced.entry(step.node).or_default().push(StepId(last));
            }
            Aside::BeganSync(tag) => {
                let covered = self.unsynced.remove(&step.node).unwrap_or_default();
                self.syncs.entry((step.node, tag)).or_default().push_back((StepId(last), covered));
                step.syncs_until_ns = Some(self.window_end_ns);
            }
            Aside::Armed(timer) => {
                self.timers.insert((step.node, timer), StepId(last));
            }
            Aside::Untraced { operation, ns } => {
                self.flow.untraced_ns.entry(operation).or_insert(ns);
            }
            Aside::StepTouched { fault } => {
                step.faults.extend(self.faults.get(fault).into_iter().flatten())
            }
            Aside::MessageTouched { fault, message } => {
                if let Some(message) = self.by_number.get(&message) {
                    self.flow.messages[message.0]
                        .faults
                        .extend(self.faults.get(fault).into_iter().flatten());
                }
            }
        }
    }
}
