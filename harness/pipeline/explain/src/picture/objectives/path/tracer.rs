//! The flow of a rerun in a few time windows, and what kept its nodes and messages from going on.

use std::collections::BTreeMap;

use wrack_history::call_graph::{RequestId, TaskSpan};
use wrack_history::capacity::{Interval, NodeUsage, SLOW_WORKER};
use wrack_history::fault_detail::FaultDetail;
use wrack_history::mechanism::Absence;
use wrack_history::waterfall::{Wait, WaitKind};
use wrack_history::{NodeIndex, Run};

use crate::narrator::Timeline;
use crate::picture::objectives::harm::Period;
use crate::picture::objectives::reach::Reach;
use crate::rerun::Traced;
use crate::slice::flow::{Flow, Message, MessageId, StepId};

pub(in crate::picture::objectives) struct Tracer<'a> {
    pub run: &'a Run,
    pub reach: Reach,
    pub flow: Flow<'a>,
    /// The waits inside the nodes of an architecture, by the request that they served.
    pub tasks: &'a [TaskSpan],
    /// When each piece of that work began, by its node and its end.
    pub work: BTreeMap<(NodeIndex, u64), u64>,
    /// Only designs have their queues in front of the delivery of a message.
    usage: &'a [NodeUsage],
}

impl<'a> Tracer<'a> {
    pub fn new(traced: &'a Traced, timeline: &'a Timeline<'a>) -> Self {
        let run = timeline.run;
        let tasks = traced.tasks.as_deref().unwrap_or_default();
        let work = tasks.iter().filter(|task| task.wait.kind == WaitKind::Work);
        let work = work.filter(|task| task.from_ns < task.to_ns);
        Self {
            run,
            reach: Reach::new(run, timeline.facts, &run.faults, 0..0),
            flow: Flow::new(timeline, &[], &traced.windows),
            tasks,
            work: work.map(|task| ((task.wait.node, task.to_ns), task.from_ns)).collect(),
            usage: if traced.tasks.is_none() { &traced.recording.usage } else { &[] },
        }
    }

    /// The steps of a node in a period, including its end.
    pub fn steps(
        &self,
        node: NodeIndex,
        period: Period,
    ) -> impl DoubleEndedIterator<Item = StepId> {
        self.flow.steps_of(node, self.flow.between(period.from_ns, period.to_ns))
    }

    pub fn sends(&self, node: NodeIndex, period: Period) -> impl Iterator<Item = MessageId> {
        self.flow.outbox(node, self.flow.between(period.from_ns, period.to_ns))
    }

    /// When a message was delivered, unless that was after this time.
    pub fn delivered_ns(&self, message: MessageId, until_ns: u64) -> Option<u64> {
        let ns = self.flow[self.flow[message].arrival()?].ns;
        (ns <= until_ns).then_some(ns)
    }

    /// The first answer that the callee sent to a call, or to another attempt with its number.
    pub fn answer(&self, send: MessageId, until_ns: u64) -> Option<MessageId> {
        let flow = &self.flow;
        let call = &flow[send];
        let (number, false) = call.call_number()? else { return None };
        self.sends(call.to, Period { from_ns: flow.sent_ns(send), to_ns: until_ns }).find(
            |answer| {
                flow[*answer].to == call.from && flow[*answer].call_number() == Some((number, true))
            },
        )
    }

    pub(crate) fn tasks_of(&self, served: RequestId) -> &[TaskSpan] {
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
    pub(crate) fn is_slowed(&self, node: NodeIndex, ns: u64) -> bool {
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
    pub fn undelivered(&self, send: MessageId, until_ns: u64) -> Wait {
        let Message { from: node, to: peer, dropped_ns, .. } = self.flow[send];
        let Some(ns) = dropped_ns else {
            return self.hop(
                node,
                peer,
                Period { from_ns: self.flow.sent_ns(send), to_ns: until_ns },
            );
        };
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
