//! What the record of a running system shows. Its messages do not name operations, so only their times tie them to one.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use wrack_history::duration::MILLISECOND;
use wrack_history::event::{EventKind, FailedSync, LogEntry, LogLine, LostChange, ShortWrite};
use wrack_history::fault::ResolvedFault;
use wrack_history::trace::EventContent;
use wrack_history::{FaultKind, NodeIndex, Operation, TraceEvent, TraceKind};

use super::Timeline;

/// A member stands still at a failpoint for at most this time, until Wrack sees it and carries out the fault.
pub(super) const NOTICED_NS: u64 = 20 * MILLISECOND;

/// A node's part in an answer.
#[derive(Clone, Copy)]
pub(super) struct Answer {
    pub node: NodeIndex,
    pub caller: NodeIndex,
    pub asked_ns: u64,
    pub sent_ns: u64,
}

impl<'a> Timeline<'a> {
    /// Whether it is that of a running system.
    pub(super) fn is_observed(&self) -> bool {
        let is_carried = self.trace.messages.values().any(|one| !one.operations.is_empty());
        // A system that its scenario describes has no source of its own.
        let is_system = !self.run.system_source.is_empty()
            || !self.observed_responders.is_empty()
            || self.run.events.iter().any(|one| matches!(one.kind, EventKind::Results { .. }))
            || !self.trace.threads.is_empty();
        is_system && !is_carried
    }

    /// The member that answered an operation, or else the last one that its client reached meanwhile. Without messages, the
    /// times are those of the client.
    pub(super) fn served(&self, operation: &Operation) -> Option<Answer> {
        let (from_ns, to_ns) = (operation.invoke.ns, operation.complete.ns);
        let caller = self.servers() + operation.client(self.run.clients) as NodeIndex;
        let delivered =
            self.events(from_ns..=to_ns).iter().filter(|one| one.kind == TraceKind::Deliver);
        let reached = || Some(delivered.clone().rfind(|one| one.peer == caller)?.node);
        let node = self.observed_responders.get(&operation.id).copied().or_else(reached)?;
        let request = delivered.clone().find(|one| (one.node, one.peer) == (node, caller));
        let answer = delivered.clone().rfind(|one| (one.node, one.peer) == (caller, node));
        let sent_ns = |one: &TraceEvent| self.sends.get(&one.detail).copied().unwrap_or(one.ns);
        Some(Answer {
            node,
            caller,
            asked_ns: request.map_or(from_ns, |one| one.ns),
            sent_ns: answer.map_or(to_ns, sent_ns),
        })
    }

    /// Whether the trace records messages. Without them, as on madsim, silence proves nothing.
    pub(super) fn has_messages(&self) -> bool {
        self.trace.events.iter().any(|one| matches!(one.kind, TraceKind::Send | TraceKind::Deliver))
    }

    /// The messages that a node received from other nodes of the design.
    pub(super) fn heard(
        &self,
        node: NodeIndex,
        time: RangeInclusive<u64>,
    ) -> impl DoubleEndedIterator<Item = &'a TraceEvent> + Clone {
        self.events(time).iter().filter(move |one| {
            (one.kind, one.node) == (TraceKind::Deliver, node) && self.is_server(one.peer)
        })
    }

    /// The members that a member asked after a request, and from which it then heard before its answer.
    pub(super) fn consulted(&self, answer: &Answer) -> BTreeSet<NodeIndex> {
        let is_answered_question = |asked: &&TraceEvent| {
            let mut heard = self.heard(answer.node, asked.ns + 1..=answer.sent_ns);
            (asked.kind, asked.node) == (TraceKind::Send, answer.node)
                && asked.peer != answer.caller
                && heard.any(|one| one.peer == asked.peer)
        };
        let meanwhile = self.events(answer.asked_ns..=answer.sent_ns).iter();
        meanwhile.filter(is_answered_question).map(|asked| asked.peer).collect()
    }

    /// Whether the trace shows that a member answered without hearing from another member.
    pub(super) fn answered_alone(&self, answer: &Answer) -> bool {
        self.heard(answer.node, answer.asked_ns..=answer.sent_ns).next().is_none()
            && self.has_messages()
    }

    /// The member that never answered an attempt at an operation, and when that was sent.
    pub(super) fn unanswered(&self, operation: &Operation) -> Option<(NodeIndex, u64)> {
        let attempts = self.run.events.iter().filter_map(|event| match event.kind {
            EventKind::Unanswered(it) if it.operation == operation.id => {
                Some((event.node, it.sent_ns))
            }
            _ => None,
        });
        attempts.min_by_key(|(_, sent_ns)| *sent_ns)
    }

    /// The writes that a fault cut short or refused, in order of time.
    pub(super) fn short_writes(
        &self,
        fault: &ResolvedFault,
    ) -> impl Iterator<Item = (&'a LogLine, &'a ShortWrite)> {
        self.failed_calls(fault).filter_map(|line| match &line.entry {
            LogEntry::ShortWrite(write) => Some((line, &**write)),
            _ => None,
        })
    }

    /// The syncs that a fault failed, in order of time.
    pub(super) fn failed_syncs(
        &self,
        fault: &ResolvedFault,
    ) -> impl Iterator<Item = (&'a LogLine, &'a FailedSync)> {
        self.failed_calls(fault).filter_map(|line| match &line.entry {
            LogEntry::FailedSync(sync) => Some((line, &**sync)),
            _ => None,
        })
    }

    /// The log lines of the writes and syncs that a fault failed, in order of time.
    pub(super) fn failed_calls(&self, fault: &ResolvedFault) -> impl Iterator<Item = &'a LogLine> {
        self.trace.logs.iter().filter(move |line| self.has_failed(fault, line))
    }

    fn has_failed(&self, fault: &ResolvedFault, line: &LogLine) -> bool {
        let is_aimed = |fault: &ResolvedFault| {
            let name = self.run.nodes.get(usize::from(line.node));
            name.is_some_and(|name| fault.nodes.contains(name))
                && fault.injected_ns.is_some_and(|ns| ns <= line.ns)
        };
        let is_active = |fault: &ResolvedFault| fault.healed_ns.is_none_or(|ns| line.ns <= ns);
        match line.entry {
            LogEntry::ShortWrite(_) => {
                fault.kind == FaultKind::DiskFull && is_aimed(fault) && is_active(fault)
            }
            // A sync that began during a fault can return its error after the fault has ended.
            LogEntry::FailedSync(_) if fault.kind == FaultKind::DiskError => {
                let begun = self.run.faults.iter().filter(|other| {
                    other.kind == FaultKind::DiskError && other.effect > 0 && is_aimed(other)
                });
                begun.max_by_key(|other| (is_active(other), other.injected_ns)) == Some(fault)
            }
            _ => false,
        }
    }

    /// Whether a member completed a sync without an error in this time.
    pub(super) fn has_synced(&self, node: NodeIndex, time: RangeInclusive<u64>) -> bool {
        self.events(time).iter().any(|one| (one.kind, one.node) == (TraceKind::Synced, node))
    }

    /// The changes that a member lost when it went down at this time: the latest first.
    pub(super) fn taken_back(&self, node: NodeIndex, ns: u64) -> Vec<&'a LostChange> {
        let first = self.trace.events.partition_point(|one| one.ns + NOTICED_NS < ns);
        let near = self.trace.with_contents().skip(first).take_while(|(one, _)| one.ns <= ns);
        let lost = near.filter_map(|(event, content)| match content {
            EventContent::LostChange(lost) if event.node == node => Some(&**lost),
            _ => None,
        });
        lost.collect()
    }
}
