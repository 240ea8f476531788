//! Follows a request through its attempts, and through the calls that the nodes of an architecture made for it.

use std::cmp::Reverse;

use wrack_history::NodeIndex;
use wrack_history::call_graph::{CallError, RequestId, TaskSpan};
use wrack_history::term::Term;
use wrack_history::trace::MessageContent;
use wrack_history::waterfall::WaitKind;

use super::{Frame, Walk, margin_ns};
use crate::picture::objectives::harm::Period;
use crate::slice::flow::{Message, MessageId};

impl Walk<'_> {
    /// Adds the attempts of a client, and the pauses between them.
    pub(super) fn attempts(&mut self, client: NodeIndex, timeout_ns: u64, frame: Frame) {
        let tracer = self.tracer;
        let sends =
            Vec::from_iter(tracer.sends(client, frame.period).filter(|send| self.is_own(*send)));
        for (position, send) in sends.iter().enumerate() {
            let ns = tracer.flow.sent_ns(*send);
            let next_ns = sends.get(position + 1).map(|next| tracer.flow.sent_ns(*next));
            let expiry_ns = ns.saturating_add(timeout_ns);
            let until_ns = next_ns.map_or(frame.period.to_ns, |next_ns| next_ns.min(expiry_ns));
            let answered_ns = self.attempt(*send, frame.clip(ns, until_ns));
            if answered_ns.is_none() && until_ns >= expiry_ns {
                self.fail(
                    WaitKind::Failed(CallError::Timeout).between(client, tracer.flow[*send].to),
                    frame.inside(),
                    until_ns,
                );
            }
            let from_ns = answered_ns.unwrap_or(until_ns);
            let pause = Period { from_ns, to_ns: next_ns.unwrap_or(from_ns) };
            self.push(WaitKind::Backoff.at(client), frame, pause);
        }
    }

    /// Adds one attempt, which its caller gives up at the end of the frame. Returns when the answer arrived, if it did.
    fn attempt(&mut self, send: MessageId, frame: Frame) -> Option<u64> {
        let tracer = self.tracer;
        let flow = &tracer.flow;
        let Message { from: caller, to: callee, content, dropped_ns, .. } = flow[send];
        let MessageContent::Request { number, function, .. } = content else { return None };
        let ns = flow.sent_ns(send);
        let until_ns = frame.period.to_ns;
        // An answer that comes too late still shows where the time went.
        let answer = tracer.answer(send, until_ns + margin_ns(frame.period));
        let answered_ns = answer.and_then(|answer| tracer.delivered_ns(answer, until_ns));
        let frame = frame.clip(ns, answered_ns.unwrap_or(until_ns));
        self.push(WaitKind::Call(function.clone()).between(caller, callee), frame, frame.period);
        let frame = frame.inside();
        let replied_ns = answer.map(|answer| flow.sent_ns(answer));
        let refused_ns = dropped_ns.filter(|ns| replied_ns == Some(*ns));
        let Some(arrived_ns) = tracer.delivered_ns(send, until_ns).or(refused_ns) else {
            self.push(tracer.undelivered(send, until_ns), frame, frame.period);
            return answered_ns;
        };
        let way_there = frame.period.clip(ns, arrived_ns);
        let hop = match refused_ns {
            Some(_) => WaitKind::Network.between(caller, callee),
            None => tracer.hop(caller, callee, way_there),
        };
        self.push(hop, frame, way_there);
        let served = (caller, *number);
        let at_callee = frame.clip(arrived_ns, replied_ns.unwrap_or(until_ns));
        let rest = at_callee.clip(self.tasks(served, callee, at_callee), u64::MAX);
        match answer {
            _ if rest.period.length_ns() == 0 => {}
            Some(answer) => self.back_from((flow[answer].sent, Some(answer)), rest),
            None => self.idle(WaitKind::Held.at(callee), None, rest, rest.period),
        }
        let answer = answer?;
        let way_back = frame.period.clip(flow.sent_ns(answer), u64::MAX);
        let Some(answered_ns) = answered_ns else {
            self.push(tracer.undelivered(answer, until_ns), frame, way_back);
            return None;
        };
        self.push(tracer.hop(callee, caller, way_back), frame, way_back);
        // A node that only passes on the failure of its own call is not the root of that failure.
        let mut tasks = tracer.tasks_of(served).iter();
        let is_passed_on =
            tasks.any(|task| task.wait.kind.is_failure() && task.to_ns == way_back.from_ns);
        if !is_passed_on && let Some(refusal) = refusal(flow[answer].content) {
            self.fail(refusal.at(callee), frame, answered_ns);
        }
        Some(answered_ns)
    }

    /// Adds the waits of a node for one request. Of parallel calls, only the last to end counts. Returns when the last wait ended.
    pub(super) fn tasks(&mut self, served: RequestId, node: NodeIndex, frame: Frame) -> u64 {
        let Period { from_ns, to_ns } = frame.period;
        let tasks = self.tracer.tasks_of(served).iter();
        let tasks = tasks
            .filter(|task| task.wait.node == node && (from_ns..=to_ns).contains(&task.from_ns));
        let (failures, waits): (Vec<_>, Vec<_>) =
            tasks.partition(|task| task.wait.kind.is_failure());
        let mut ends = Vec::new();
        let mut cursor_ns = to_ns;
        loop {
            let begun = waits.iter().filter(|task| task.from_ns < cursor_ns.min(task.to_ns));
            let last = begun.min_by_key(|task| (Reverse(task.to_ns.min(cursor_ns)), task.to_ns));
            let Some(task) = last else { break };
            if !ends.is_empty() {
                let gap = frame.period.clip(task.to_ns, cursor_ns);
                self.idle(WaitKind::Held.at(node), None, frame, gap);
            }
            self.task(task, frame.clip(task.from_ns, task.to_ns.min(cursor_ns)));
            ends.push(task.to_ns);
            cursor_ns = task.from_ns;
        }
        for failure in failures {
            let is_root = match failure.wait.kind {
                WaitKind::Failed(CallError::Timeout) => ends.contains(&failure.to_ns),
                WaitKind::Failed(
                    CallError::Connection | CallError::Error | CallError::Overloaded,
                ) => false,
                _ => true,
            };
            if is_root {
                self.fail(failure.wait.clone(), frame, failure.to_ns);
            }
        }
        ends.first().copied().unwrap_or(from_ns)
    }

    /// Adds one wait. For a call, returns when its answer arrived.
    pub(super) fn task(&mut self, task: &TaskSpan, frame: Frame) -> Option<u64> {
        let tracer = self.tracer;
        let node = task.wait.node;
        if let Some(absence) = tracer.stopped(node, frame.period) {
            self.push(WaitKind::Stopped(absence).at(node), frame, frame.period);
            return None;
        }
        if !matches!(task.wait.kind, WaitKind::Call(_)) {
            self.push(task.wait.clone(), frame, frame.period);
            return None;
        }
        let mut sends = tracer.sends(node, frame.period.clip(0, task.from_ns));
        self.attempt(
            sends.find(|send| tracer.flow[*send].call_number() == Some((task.number, false)))?,
            frame,
        )
    }
}

/// The error or redirect in a response.
fn refusal(response: &MessageContent) -> Option<WaitKind> {
    let MessageContent::Response { is_ok: false, reply, kind, .. } = response else { return None };
    if kind == "Redirect" {
        return Some(WaitKind::Redirected);
    }
    let Term::Compound(reply) = reply.unpack() else { return None };
    let Term::Text(reason) = &reply.fields.first()?.value else { return None };
    Some(WaitKind::Rejected(reason.clone()))
}
