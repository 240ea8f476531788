//! Where the threads of members wait, if a request got no answer.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use wrack_history::duration::MILLISECOND;
use wrack_history::stack::ThreadGroup;
use wrack_history::{NodeIndex, Operation, TraceKind};
use wrack_plain_text::operation::request;
use wrack_plain_text::stack;
use wrack_plain_text::text::{counted, moment};

use super::Explanation;
use crate::narrator::cause::context::{AnomalyContext, Sentence};

/// A member that sends a client nothing for so long has not answered it.
const SILENCE_NS: u64 = 90 * MILLISECOND;
/// The number of different stacks that are shown.
const GROUPS_MAX: usize = 3;
const NONE_WAITS: &str = "No thread waited in the program's own code when the run ended, except idle ones. \
    Wrack does not see where goroutines and asynchronous tasks wait";

/// A member has received a request, and sent its client nothing.
struct Silence<'a> {
    operation: &'a Operation,
    node: NodeIndex,
    time: Range<u64>,
}

/// Tells the first request without an answer, and the stacks of the threads that are not idle.
pub fn waits(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let threads = &context.timeline.trace.threads;
    context.is_outage().then_some(())?;
    let silence = context.named.iter().find_map(|one| silence(context, one))?;
    let mut groups = busy(threads);
    let end_ns = context.timeline.run.phases.end_ns;
    let is_stuck = |group: &ThreadGroup| silence.is_explained_by(group, end_ns);
    if groups.iter().any(is_stuck) {
        groups.retain(|group| is_stuck(group) || silence.has_waited_long(group, end_ns));
    }
    groups.sort_by_key(|group| {
        let delay_ns = silence.delay_ns(group).unwrap_or(u64::MAX);
        (delay_ns, group.node != silence.node, Reverse(group.since_ns.len()), group.since_ns[0])
    });
    let (name, what) = (context.name(silence.node), request(silence.operation));
    let summary = groups.first().filter(|group| is_stuck(group)).map(|group| {
        let place = stack::words(&group.stack);
        format!("{name} did not answer {what}, with {} stuck {place}", subject(context, group))
    });
    let asked_ns = silence.time.start;
    let asked = format!("{name} was sent {what} at {}, and did not answer", moment(asked_ns));
    let mut sentences =
        vec![Sentence::at(asked_ns, asked).mistake(silence.node, "does not answer")];
    sentences.extend(groups.iter().take(GROUPS_MAX).map(|group| step(context, group)));
    let remarks = match groups.len() {
        0 if !threads.is_empty() => vec![NONE_WAITS.into()],
        0..=GROUPS_MAX => Vec::new(),
        count => {
            vec![format!("Not shown: {}", counted((count - GROUPS_MAX) as u64, "other stacks"))]
        }
    };
    Some(Explanation { summary, sentences, remarks, ..Explanation::default() })
}

/// The threads in the program's own code that are not idle. Groups whose stacks are shown alike are one.
fn busy(threads: &[ThreadGroup]) -> Vec<ThreadGroup> {
    let has_own = |group: &ThreadGroup| group.stack.frames.iter().any(|frame| frame.is_own);
    let mut groups: BTreeMap<_, ThreadGroup> = BTreeMap::new();
    for group in threads.iter().filter(|it| !it.is_idle && has_own(it)) {
        let shown = (group.node, group.stack.call.clone(), stack::excerpt(&group.stack));
        let empty = || ThreadGroup { since_ns: Vec::new(), ..group.clone() };
        let since_ns = &mut groups.entry(shown).or_insert_with(empty).since_ns;
        since_ns.extend(&group.since_ns);
        since_ns.sort_unstable();
    }
    groups.into_values().collect()
}

/// The first long time in which a member left the client of an operation waiting.
fn silence<'a>(context: &AnomalyContext<'_>, operation: &'a Operation) -> Option<Silence<'a>> {
    let timeline = context.timeline;
    let end_ns = operation.complete.ns.min(timeline.run.phases.end_ns);
    if let Some((node, sent_ns)) = timeline.unanswered(operation) {
        return Some(Silence { operation, node, time: sent_ns..end_ns });
    }
    let caller = timeline.served(operation)?.caller;
    let events = timeline.events(operation.invoke.ns..=end_ns).iter();
    let own =
        events.filter(|it| it.kind == TraceKind::Deliver && [it.node, it.peer].contains(&caller));
    let ends = own.clone().skip(1).map(|next| next.ns).chain([end_ns]);
    let (asked, until_ns) = own
        .zip(ends)
        .find(|(one, until_ns)| one.peer == caller && one.ns + SILENCE_NS <= *until_ns)?;
    Some(Silence { operation, node: asked.node, time: asked.ns..until_ns })
}

impl Silence<'_> {
    /// How soon after the request a thread of the group began to wait.
    fn delay_ns(&self, group: &ThreadGroup) -> Option<u64> {
        Some(group.since_ns.iter().find(|ns| self.time.contains(ns))? - self.time.start)
    }

    /// Whether a thread has waited for most of the time since the request. A signal can have interrupted it before.
    fn has_waited_long(&self, group: &ThreadGroup, end_ns: u64) -> bool {
        (1..self.time.start.midpoint(end_ns)).contains(&group.since_ns[0])
    }

    /// Threads that poll have not waited since the request, but each request leaves one more of them.
    fn is_explained_by(&self, group: &ThreadGroup, end_ns: u64) -> bool {
        let is_stuck = self.has_waited_long(group, end_ns) || group.since_ns.len() > 1;
        self.delay_ns(group).is_some() || group.node == self.node && is_stuck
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
