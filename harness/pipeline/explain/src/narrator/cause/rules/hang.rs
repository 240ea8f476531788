//! Where the threads of members wait, if a request got no answer.
//!
//! Healthy members have waiting threads, too. So only the member that got the request counts, and the members that
//! it called in vain.

mod threads;

use std::cmp::Reverse;
use std::ops::Range;

use wrack_history::duration::MILLISECOND;
use wrack_history::sort::OrderBy;
use wrack_history::stack::ThreadGroup;
use wrack_history::trace::UnansweredCall;
use wrack_history::{NodeIndex, Operation, TraceKind};
use wrack_plain_text::operation::request;
use wrack_plain_text::stack;
use wrack_plain_text::text::{counted, moment, short_duration};

use super::Explanation;
use crate::narrator::cause::context::{AnomalyContext, Sentence};

/// A member that sends a client nothing for so long has not answered it.
const SILENCE_NS: u64 = 90 * MILLISECOND;
/// The number of different stacks that are shown.
const GROUPS_MAX: usize = 3;
const TASKS_ARE_INVISIBLE: &str = "The request may be waiting in an asynchronous task, such as a promise or a goroutine. \
    Wrack sees only threads, so it cannot show where such a task waits";

/// A member has received a request, and sent its client nothing.
struct Silence<'a> {
    operation: &'a Operation,
    node: NodeIndex,
    time: Range<u64>,
    /// Whether the member sent something in the end, such as an error response.
    has_ended: bool,
}

/// Reports the first request without an answer, the calls that it waited for, and the stacks of the stuck threads.
pub fn waits(context: &AnomalyContext<'_>) -> Option<Explanation> {
    if !context.is_outage() {
        return None;
    }
    let silences = context.named.iter().filter_map(|operation| silence(context, operation));
    let silence = silences.min_by_key(|silence| silence.operation.is_ok())?;
    let all_threads = &context.timeline.trace.threads;
    let busy = threads::busy(all_threads);
    let calls = blocked_calls(context, &silence, &busy);
    let last_member = calls.last().map_or(silence.node, |call| call.callee);

    let end_ns = context.timeline.run.phases.end_ns;
    let is_stuck = |group: &ThreadGroup| {
        if group.node == silence.node {
            return silence.is_explained_by(group, end_ns);
        }
        calls.iter().any(|call| is_stuck_callee(context, &silence, call, group))
    };
    let has_stuck = busy.iter().any(is_stuck);
    let mut groups = Vec::from_iter(busy.iter().filter(|group| {
        let is_suspect = group.node == silence.node && !threads::awaits_events(group);
        is_stuck(group) || is_suspect && (!has_stuck || silence.has_waited_long(group, end_ns))
    }));
    groups.order_by(|group| {
        let delay_ns = silence.delay_ns(group, end_ns).unwrap_or(u64::MAX);
        (
            !is_stuck(group),
            group.node != last_member,
            delay_ns,
            Reverse(group.since_ns.len()),
            group.since_ns[0],
        )
    });

    let mut explanation = Explanation::from_steps([silence.step(context)]);
    explanation.sentences.extend(calls.iter().map(|call| call_step(context, call)));
    explanation.sentences.extend(groups.iter().take(GROUPS_MAX).map(|group| step(context, group)));
    if groups.len() > GROUPS_MAX {
        let others = counted((groups.len() - GROUPS_MAX) as u64, "other stacks");
        explanation.remarks.push(format!("Not shown: {others}"));
    }
    let is_running = all_threads.iter().any(|group| group.node == last_member);
    if is_running && !groups.iter().any(|group| group.node == last_member && is_stuck(group)) {
        explanation.remarks.push(TASKS_ARE_INVISIBLE.into());
    }
    let unanswered = format!(
        "{} did not answer {}{}",
        context.name(silence.node),
        request(silence.operation),
        silence.length()
    );
    if has_stuck && let Some(group) = groups.first() {
        let place = stack::words(&group.stack);
        explanation.summary =
            Some(format!("{unanswered}, with {} stuck {place}", subject(context, group)));
    } else if !calls.is_empty() {
        explanation.summary = Some(format!(
            "{unanswered}, and {} had stopped answering too",
            context.name(last_member)
        ));
    } else if is_running && groups.is_empty() {
        explanation.summary =
            Some(format!("{unanswered}, but Wrack found no thread stuck in its code"));
    }
    Some(Explanation { is_symptom: !has_stuck, ..explanation })
}

/// The chain of unanswered calls from the silent member to its dependency, and on to the dependency of that member.
fn blocked_calls(
    context: &AnomalyContext<'_>,
    silence: &Silence<'_>,
    busy: &[ThreadGroup],
) -> Vec<UnansweredCall> {
    let mut chain: Vec<UnansweredCall> = Vec::new();
    loop {
        let (caller, asked_ns) = chain
            .last()
            .map_or((silence.node, silence.time.start), |call| (call.callee, call.arrived_ns));
        let is_next = |call: &&UnansweredCall| {
            let is_new = call.callee != silence.node
                && chain.iter().all(|earlier| earlier.callee != call.callee);
            if call.caller != caller || !is_new || call.arrived_ns > asked_ns + SILENCE_NS {
                return false;
            }
            // An earlier call can be a goodbye or a long poll, unless it has left a thread stuck.
            let is_for_request = call.arrived_ns >= asked_ns;
            let has_stuck_thread = busy.iter().any(|group| has_waited_since(call, group));
            has_stuck_thread && (is_for_request || call.has_gone_silent)
                || is_for_request && call.has_gone_silent
        };
        let Some(call) = context.timeline.trace.unanswered_calls.iter().find(is_next) else {
            return chain;
        };
        chain.push(*call);
    }
}

/// Whether a thread of the callee began its last wait when the call arrived.
fn has_waited_since(call: &UnansweredCall, group: &ThreadGroup) -> bool {
    let arrival = call.arrived_ns..call.arrived_ns + SILENCE_NS;
    group.node == call.callee
        && !threads::awaits_events(group)
        && group.since_ns.iter().any(|ns| arrival.contains(ns))
}

/// A callee that still answers other calls shows only the threads that wait with this call.
fn is_stuck_callee(
    context: &AnomalyContext<'_>,
    silence: &Silence<'_>,
    call: &UnansweredCall,
    group: &ThreadGroup,
) -> bool {
    let is_of_silent_member = group.node == call.callee && call.has_gone_silent;
    has_waited_since(call, group)
        || is_of_silent_member
            && !threads::awaits_events(group)
            && silence.has_waited_long(group, context.timeline.run.phases.end_ns)
}

/// The first long time in which a member left the client of an operation waiting.
fn silence<'a>(context: &AnomalyContext<'_>, operation: &'a Operation) -> Option<Silence<'a>> {
    let timeline = context.timeline;
    let end_ns = operation.complete.ns.min(timeline.run.phases.end_ns);
    if let Some((node, sent_ns)) = timeline.unanswered(operation) {
        return Some(Silence { operation, node, time: sent_ns..end_ns, has_ended: false });
    }
    let caller = timeline.served(operation)?.caller;
    let events = timeline.events(operation.invoke.ns..=end_ns).iter();
    let own =
        events.filter(|it| it.kind == TraceKind::Deliver && [it.node, it.peer].contains(&caller));
    let ends = own.clone().skip(1).map(|next| (next.ns, next.node == caller));
    let (asked, (until_ns, has_ended)) = own
        .zip(ends.chain([(end_ns, false)]))
        .find(|(one, (until_ns, _))| one.peer == caller && one.ns + SILENCE_NS <= *until_ns)?;
    Some(Silence { operation, node: asked.node, time: asked.ns..until_ns, has_ended })
}

impl Silence<'_> {
    /// ` for 2 s`, or nothing if the member never sent anything.
    fn length(&self) -> String {
        if !self.has_ended {
            return String::new();
        }
        format!(" for {}", short_duration(self.time.end - self.time.start))
    }

    fn step(&self, context: &AnomalyContext<'_>) -> Sentence {
        let asked_ns = self.time.start;
        let words = format!(
            "{} was sent {} at {}, and did not answer{}",
            context.name(self.node),
            request(self.operation),
            moment(asked_ns),
            self.length()
        );
        Sentence::at(asked_ns, words).mistake(self.node, "does not answer")
    }

    /// How soon after the request a thread of the group began to wait. A periodic job began its last wait near the end.
    fn delay_ns(&self, group: &ThreadGroup, end_ns: u64) -> Option<u64> {
        let soon = self.time.start..self.time.end.min(self.time.start.midpoint(end_ns));
        Some(group.since_ns.iter().find(|ns| soon.contains(ns))? - self.time.start)
    }

    /// Whether a thread has waited for most of the time since the request. A signal can have interrupted it before.
    fn has_waited_long(&self, group: &ThreadGroup, end_ns: u64) -> bool {
        (1..self.time.start.midpoint(end_ns)).contains(&group.since_ns[0])
    }

    /// Threads that poll have not waited since the request, but each request leaves one more of them.
    fn is_explained_by(&self, group: &ThreadGroup, end_ns: u64) -> bool {
        let is_stuck = self.has_waited_long(group, end_ns) || group.since_ns.len() > 1;
        let delay_ns = self.delay_ns(group, end_ns);
        // Later requests wake an event loop, but not a thread that waits for one socket in the same system call.
        if threads::awaits_events(group) {
            return delay_ns.is_some_and(|ns| ns < SILENCE_NS);
        }
        delay_ns.is_some() || is_stuck
    }
}

fn subject(context: &AnomalyContext<'_>, group: &ThreadGroup) -> String {
    format!("{} of {}", counted(group.since_ns.len() as u64, "threads"), context.name(group.node))
}

fn step(context: &AnomalyContext<'_>, group: &ThreadGroup) -> Sentence {
    let (threads, since) = (subject(context, group), moment(group.since_ns[0]));
    let first = if group.since_ns.len() > 1 { "the first " } else { "" };
    let words = match group.stack.call.as_str() {
        "" => format!("When the run ended, {threads} still ran"),
        call => format!("When the run ended, {threads} waited in {call}, {first}since {since}"),
    };
    Sentence { frames: stack::excerpt(&group.stack), ..Sentence::at(u64::MAX, words) }
}

fn call_step(context: &AnomalyContext<'_>, call: &UnansweredCall) -> Sentence {
    let [caller, callee] = [call.caller, call.callee].map(|node| context.name(node));
    let words = format!(
        "{callee} received a request from {caller} at {}, and never answered it",
        moment(call.arrived_ns)
    );
    Sentence::at(call.arrived_ns, words).state(call.callee, format!("does not answer {caller}"))
}
