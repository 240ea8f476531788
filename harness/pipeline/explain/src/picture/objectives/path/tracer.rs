//! The trace of a rerun in a few time windows, with lookups for messages, calls and syncs. An event is its position.

use std::collections::{BTreeMap, VecDeque};

use wrack_history::call_graph::{RequestId, TaskSpan};
use wrack_history::capacity::{Interval, NodeUsage, SLOW_WORKER};
use wrack_history::fault_detail::FaultDetail;
use wrack_history::mechanism::Absence;
use wrack_history::sort::OrderBy;
use wrack_history::typed_trace::{Aside, EventContent, MessageContent};
use wrack_history::waterfall::{Wait, WaitKind};
use wrack_history::{Fact, NodeIndex, Run, TraceEvent, TraceKind, TypedTrace};
use wrack_runner::{Case, RunRequest, Sampling};
use wrack_sim::TraceLevel;

use crate::picture::objectives::harm::Period;
use crate::picture::objectives::reach::Reach;

pub(in crate::picture::objectives) struct Tracer<'a> {
    pub run: &'a Run,
    pub reach: Reach,
    pub trace: TypedTrace,
    /// The waits inside the nodes of an architecture, by the request that they served.
    pub tasks: Vec<TaskSpan>,
    /// When each piece of that work began, by its node and its end.
    pub work: BTreeMap<(NodeIndex, u64), u64>,
    /// When each sync ended, or else when its window did, by the event after which it began.
    pub syncs: BTreeMap<usize, u64>,
    /// For the end of a sync or a timer, the event after which it began.
    pub starts: BTreeMap<usize, usize>,
    by_node: Vec<Vec<usize>>,
    /// The first event of each kind, by the number of its message.
    messages: BTreeMap<(u64, u8), usize>,
    /// Only designs have their queues in front of the delivery of a message.
    usage: Vec<NodeUsage>,
}

impl<'a> Tracer<'a> {
    /// `None` if the run cannot be repeated.
    pub fn record(case: Case<'_>, run: &'a Run, windows: &[(u64, u64)]) -> Option<Self> {
        if windows.is_empty() || !case.is_cheap_to_repeat() {
            return None;
        }
        let sampling = Some(&Sampling {
            windows: windows.to_vec(),
            step_ns: run.phases.end_ns,
            is_monitored: false,
        });
        let request =
            RunRequest { trace: TraceLevel::Texts, sampling, ..RunRequest::repeating(case, run) };
        let record = request.execute();
        let recording = record.recording;
        if format!("{:016x}", recording.trace_hash) != run.trace_hash {
            return None;
        }
        let mut tracer = Self {
            run,
            reach: Reach::new(run, &recording.facts, &run.faults, 0..0),
            trace: recording.trace,
            usage: if record.call_graph.is_none() { recording.usage } else { Vec::new() },
            tasks: record.call_graph.map(|graph| graph.spans).unwrap_or_default(),
            work: BTreeMap::new(),
            syncs: BTreeMap::new(),
            starts: BTreeMap::new(),
            by_node: vec![Vec::new(); run.nodes.len()],
            messages: BTreeMap::new(),
        };
        tracer.index(windows);
        Some(tracer)
    }

    fn index(&mut self, windows: &[(u64, u64)]) {
        self.tasks.order_by(|task| task.served);
        let work = self.tasks.iter().filter(|task| task.wait.kind == WaitKind::Work);
        let work = work.filter(|task| task.from_ns < task.to_ns);
        self.work = work.map(|task| ((task.wait.node, task.to_ns), task.from_ns)).collect();
        let mut asides = self.trace.asides.iter().peekable();
        let mut windows = windows.iter().peekable();
        // A disk completes its syncs in order.
        let mut open_syncs = BTreeMap::<(NodeIndex, u64), VecDeque<usize>>::new();
        let mut armed = BTreeMap::new();
        for (position, event) in self.trace.events.iter().enumerate() {
            while windows.next_if(|(_, to_ns)| *to_ns < event.ns).is_some() {
                open_syncs.clear();
                armed.clear();
            }
            let key = (event.node, event.detail);
            match event.kind {
                TraceKind::Nemesis => continue,
                TraceKind::Crash => {
                    let lost = open_syncs.extract_if(.., |(node, _), _| *node == event.node);
                    self.syncs.extend(lost.flat_map(|(_, all)| all).map(|began| (began, event.ns)));
                }
                TraceKind::Timer => {
                    self.starts.extend(armed.remove(&key).map(|start| (position, start)))
                }
                TraceKind::Send | TraceKind::Deliver | TraceKind::Drop => {
                    self.messages.entry((event.detail, event.kind as u8)).or_insert(position);
                }
                TraceKind::Synced => {
                    if let Some(began) = open_syncs.get_mut(&key).and_then(VecDeque::pop_front) {
                        self.syncs.insert(began, event.ns);
                        self.starts.insert(position, began);
                    }
                }
                _ => {}
            }
            if let Some(events) = self.by_node.get_mut(usize::from(event.node)) {
                events.push(position);
            }
            while let Some((_, aside)) = asides.next_if(|(before, _)| *before <= position + 1) {
                match *aside {
                    Aside::BeganSync(tag) => {
                        open_syncs.entry((event.node, tag)).or_default().push_back(position);
                        self.syncs
                            .insert(position, windows.peek().map_or(event.ns, |(_, to_ns)| *to_ns));
                    }
                    Aside::Armed(timer) => _ = armed.insert((event.node, timer), position),
                    _ => {}
                }
            }
        }
    }

    pub fn event(&self, event: usize) -> TraceEvent {
        self.trace.events[event]
    }

    /// The events of a node in a period, including its end.
    pub fn events(
        &self,
        node: NodeIndex,
        period: Period,
    ) -> impl DoubleEndedIterator<Item = usize> {
        let all = &self.by_node[usize::from(node)];
        let first = all.partition_point(|event| self.event(*event).ns < period.from_ns);
        let count = all[first..].partition_point(|event| self.event(*event).ns <= period.to_ns);
        all[first..first + count].iter().copied()
    }

    pub fn sends(&self, node: NodeIndex, period: Period) -> impl Iterator<Item = usize> {
        self.events(node, period).filter(|event| self.event(*event).kind == TraceKind::Send)
    }

    /// The event of this kind that concerns the same message.
    pub fn same_message(&self, event: usize, kind: TraceKind) -> Option<usize> {
        self.messages.get(&(self.event(event).detail, kind as u8)).copied()
    }

    /// When a message was delivered, unless that was after this time.
    pub fn delivered_ns(&self, send: usize, until_ns: u64) -> Option<u64> {
        let ns = self.event(self.same_message(send, TraceKind::Deliver)?).ns;
        (ns <= until_ns).then_some(ns)
    }

    pub fn content(&self, event: usize) -> Option<&MessageContent> {
        self.trace.contents.get(event)?.message()
    }

    /// The number of a call or of its answer, and whether it is the answer.
    pub fn call_number(&self, event: usize) -> Option<(u64, bool)> {
        match *self.content(event)? {
            MessageContent::Request { number, .. } => Some((number, false)),
            MessageContent::Response { number, .. } => Some((number, true)),
            MessageContent::Call { number, is_answer, .. } => Some((number, is_answer)),
            _ => None,
        }
    }

    /// The event that sent the first answer to a call.
    pub fn answer(&self, send: usize, until_ns: u64) -> Option<usize> {
        let (number, false) = self.call_number(send)? else { return None };
        let call = self.event(send);
        self.sends(call.peer, Period { from_ns: call.ns, to_ns: until_ns }).find(|answer| {
            self.event(*answer).peer == call.node
                && self.call_number(*answer) == Some((number, true))
        })
    }

    /// The operations that a message carries, or that a fact is about.
    pub fn operations(&self, event: usize) -> Vec<u64> {
        match self.trace.contents.get(event) {
            Some(EventContent::Fact(fact)) => match &**fact {
                Fact::Delivered { updates, .. } => {
                    updates.iter().map(|one| one.operation).collect()
                }
                other => Vec::from_iter(other.operation()),
            },
            _ => {
                let message = self.trace.message(&self.event(event));
                message.map(|message| message.operations.clone()).unwrap_or_default()
            }
        }
    }

    pub fn tasks_of(&self, served: RequestId) -> &[TaskSpan] {
        let first = self.tasks.partition_point(|task| task.served < served);
        let count = self.tasks[first..].partition_point(|task| task.served == served);
        &self.tasks[first..first + count]
    }

    /// Why a node was stopped for at least half of a period.
    pub fn stopped(&self, node: NodeIndex, period: Period) -> Option<Absence> {
        let stops = self.reach.spans_until(u64::MAX, |ns| self.reach.stop(node, ns).is_some());
        let overlaps = stops.into_iter().map(|stop| stop.clip(period.from_ns, period.to_ns));
        let longest = overlaps.max_by_key(|overlap| overlap.length_ns())?;
        if longest.length_ns() == 0 || 2 * longest.length_ns() < period.length_ns() {
            return None;
        }
        self.reach.stop(node, longest.from_ns)
    }

    /// Whether a fault slowed the workers of a node at this time.
    pub fn is_slowed(&self, node: NodeIndex, ns: u64) -> bool {
        let name = &self.run.nodes[usize::from(node)];
        let mut slowing = self.run.faults.iter().filter(|fault| fault.kind == SLOW_WORKER);
        slowing.any(|fault| {
            fault.nodes.contains(name)
                && Period::of_fault(fault, self.run).is_some_and(|active| active.contains(ns))
        })
    }

    /// What a message that was not lost waited for. The time of its delivery includes its wait for a worker.
    pub fn hop(&self, from: NodeIndex, to: NodeIndex, period: Period) -> Wait {
        if let Some(absence) = self.stopped(to, period) {
            return WaitKind::Unreachable(absence).between(from, to);
        }
        let faults = self.run.faults.iter();
        let mut link_faults =
            faults.filter(|fault| matches!(fault.detail, FaultDetail::Links { .. }));
        let regions = self.run.regions.by_member();
        let region = |node: NodeIndex| regions.get(self.run.nodes[usize::from(node)].as_str());
        let may_be_far = region(from) != region(to)
            || link_faults.any(|fault| {
                Period::of_fault(fault, self.run).is_some_and(|active| active.overlaps(period))
            });
        match self.load(to, period.from_ns.midpoint(period.to_ns)) {
            Some(load) if load.queue_max > 0 && 10 * load.busy_ns >= 7 * load.length_ns => {
                WaitKind::Queue.at(to)
            }
            Some(_) if !may_be_far => WaitKind::Work.at(to),
            _ => WaitKind::Network.between(from, to),
        }
    }

    /// What kept a message from arriving by this time.
    pub fn undelivered(&self, send: usize, until_ns: u64) -> Wait {
        let TraceEvent { node, peer, ns, .. } = self.event(send);
        let Some(drop) = self.same_message(send, TraceKind::Drop) else {
            return self.hop(node, peer, Period { from_ns: ns, to_ns: until_ns });
        };
        let ns = self.event(drop).ns;
        match self.reach.stop(peer, ns) {
            Some(Absence::Down) => WaitKind::Unreachable(Absence::Down).between(node, peer),
            _ if !self.reach.are_linked(node, peer, ns) => {
                WaitKind::Unreachable(Absence::CutOff).between(node, peer)
            }
            _ if self.load(peer, ns).is_some_and(|load| load.shed > 0) => WaitKind::Queue.at(peer),
            _ => WaitKind::Lost.between(node, peer),
        }
    }

    fn load(&self, node: NodeIndex, ns: u64) -> Option<Interval> {
        let usage = self.usage.iter().find(|usage| usage.node == node)?;
        let interval = usage.intervals.get((ns / usage.interval_ns.max(1)) as usize);
        interval.or(usage.intervals.last()).copied()
    }
}
