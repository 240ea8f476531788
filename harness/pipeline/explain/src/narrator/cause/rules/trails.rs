//! The rules for a running system that follow a value through its messages and logs.

use std::collections::BTreeSet;

use wrack_checkers::Code;
use wrack_checkers::explanation::is_excess;
use wrack_history::event::{Event, Mention, MentionedRequest};
use wrack_history::picture::AnchorKind;
use wrack_history::{Fact, NodeIndex};
use wrack_plain_text::text::{clip, moment};
use wrack_plain_text::trail;

use super::{Explanation, members};
use crate::narrator::cause::context::{AnomalyContext, Sentence};

/// The number of the last traces of a value that are told.
const TRACES_MAX: usize = 2;
const LABEL_CHARS_MAX: usize = 45;
const KEY_CHARS_MAX: usize = 80;

/// Tells of a request with the value that a member has received more than once, and of the stops that the anomaly needs.
/// For an invariant, the member is the one that it asks.
pub(crate) fn repeated_request(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let all = trail::of(context.timeline.run, context.anomaly);
    let is_doubled = is_excess(context.anomaly)
        || context.named.iter().filter(|one| one.function == "receive").count() > 1;
    let is_it = |one: &Mention| match Code::of(&context.anomaly.code) {
        Code::Assert => one.to == context.anomaly.nodes.first().copied(),
        _ => is_doubled,
    };
    let sends = all.iter().filter(|(_, mention)| is_it(mention)).filter_map(|(event, mention)| {
        Some(SentRequest { event, mention, request: mention.request.as_ref()? })
    });
    let mut sends = Vec::from_iter(sends);
    let mut groups = BTreeSet::new();
    let again = *sends
        .iter()
        .find(|sent| !groups.insert(sent.request.group) && !sent.request.is_deduplicated)?;
    sends.retain(|sent| sent.request.group == again.request.group);
    // If the anomaly needs no fault, a retry that a fault may have provoked does not explain it.
    let follows_fault = context
        .timeline
        .run
        .faults
        .iter()
        .any(|fault| fault.injected_ns.is_some_and(|ns| ns <= again.event.ns));
    let needs_no_fault = context.is_tested && context.needed().next().is_none();
    if is_retry(context, again.mention) && follows_fault && needs_no_fault {
        return None;
    }
    let to = context.name(again.mention.to?);
    let are_equal = sends[1..].iter().all(|sent| sent.mention.is_repeated);
    let steps = sends.iter().map(|SentRequest { event, mention, request }| {
        let from = context.name(event.node);
        let mut words = format!("{from} sent the request to {to} at {}", moment(event.ns));
        if let Some(key) = &request.idempotency_key {
            words += &format!(" with the idempotency key {}", clip(key, KEY_CHARS_MAX));
        }
        if !are_equal {
            words += &format!(": {}", mention.text);
        }
        anchored(event, mention, words)
    });
    let count = sends.len();
    let what = if are_equal {
        format!("the same request {count} times")
    } else {
        format!("{count} requests for the same change")
    };
    let keys = BTreeSet::from_iter(sends.iter().map(|sent| sent.request.idempotency_key.as_ref()));
    let how = match Vec::from_iter(&keys)[..] {
        [None] => "",
        [Some(_)] => ", with the same idempotency key",
        [None, ..] => ", not always with an idempotency key",
        _ => ", with different idempotency keys",
    };
    let summary = format!("{to} received {what}{how}: {}", again.mention.text);
    let mut own = Explanation::new(summary, steps);
    if again.request.is_http && keys.iter().all(Option::is_none) {
        own.remarks.push("Wrack found no idempotency key in these requests".into());
    }
    Some(own.and(members::harm(context, &members::hits(context))))
}

#[derive(Clone, Copy)]
struct SentRequest<'a> {
    event: &'a Event,
    mention: &'a Mention,
    request: &'a MentionedRequest,
}

/// Tells where a whole trail ends among the members, the error that followed, and the stops that the anomaly needs.
pub(crate) fn last_trace(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let (run, hits) = (context.timeline.run, members::hits(context));
    let (trail, change) =
        (trail::of(run, context.anomaly), trail::followed(&run.history, context.anomaly));
    // What a disk has lost says more than the last message.
    let has_lost = change.is_some() && hits.iter().any(|hit| !hit.losses.is_empty());
    if trail.len() >= trail::SHOWN_MAX || has_lost || context.is_outage() {
        return None;
    }
    let (sent, last) = trail.iter().rfind(|(_, one)| is_inside(context, one))?;
    let subject = change.map_or("its row".into(), trail::subject);
    let trace = format!("The last trace of {subject} is what {}", origin(context, sent, last));
    // After a crash, another process has logged it.
    let is_own = |error: &Event| {
        crash(context, error.node, sent.ns).is_none_or(|crash_ns| error.ns <= crash_ns)
    };
    let error = trail.iter().find(|(record, one)| one.is_error && is_own(record));
    let error = error.map(|(it, one)| anchored(it, one, describe_mention(context, it, one)));
    let down = |node| {
        if context.is_tested {
            return None;
        }
        let ns = crash(context, node, sent.ns)?;
        Some(Sentence::at(ns, format!("{} went down at {}", context.name(node), moment(ns))))
    };
    let crashes = last.to.into_iter().chain([sent.node]).filter_map(down);
    let inside = Vec::from_iter(trail.iter().filter(|(_, one)| is_inside(context, one)));
    let steps = inside[inside.len().saturating_sub(TRACES_MAX)..].iter();
    let steps = steps.map(|(it, one)| anchored(it, one, describe_mention(context, it, one)));
    let own = Explanation::from_steps(steps.chain(error).chain(crashes));
    let mut all = own.and(members::harm(context, &hits));
    if all.sentences.len() > inside.len().min(TRACES_MAX) || context.needed().next().is_some() {
        let stop = hits.iter().map(|hit| hit.stop).find(|stop| stop.ns >= sent.ns);
        let then = stop.map(|stop| format!(", before {} {}", context.name(stop.node), stop.verb()));
        all.summary.get_or_insert(trace + &then.unwrap_or_default());
    } else {
        all.remarks.push(trace);
    }
    Some(all)
}

/// The first trace of the value among the members since the read that missed it began.
pub(crate) fn later_trace(context: &AnomalyContext<'_>) -> Option<Sentence> {
    let (from_ns, trail) =
        (context.read?.invoke.ns, trail::of(context.timeline.run, context.anomaly));
    let (sent, one) =
        trail.iter().find(|(sent, one)| sent.ns >= from_ns && is_inside(context, one))?;
    Some(Sentence::at(
        sent.ns,
        format!("Its value was still in what {}", describe_mention(context, sent, one)),
    ))
}

/// The step of a message or a log line that contains the value.
fn anchored(record: &Event, mention: &Mention, words: String) -> Sentence {
    let kind = match mention.to {
        Some(to) => AnchorKind::Message { to, arrived_ns: Some(record.ns) },
        None => AnchorKind::State,
    };
    Sentence::at(record.ns, words).anchor(record.node, kind, clip(&mention.text, LABEL_CHARS_MAX))
}

/// Whether the message was picked because it was repeated, and not because it contains the anomaly's value.
fn is_retry(context: &AnomalyContext<'_>, mention: &Mention) -> bool {
    trail::retry_subject(context.anomaly).as_ref() == Some(&mention.subject)
}

fn is_inside(context: &AnomalyContext<'_>, one: &Mention) -> bool {
    !one.is_error
        && !is_retry(context, one)
        && one.to.is_none_or(|to| context.timeline.is_server(to))
}

/// `web sent to db at 1.000 s: …`
fn describe_mention(context: &AnomalyContext<'_>, record: &Event, one: &Mention) -> String {
    format!("{}: {}", origin(context, record, one), one.text.trim_end_matches('.'))
}

fn origin(context: &AnomalyContext<'_>, record: &Event, one: &Mention) -> String {
    let verb = one.to.map_or("logged".into(), |to| format!("sent to {}", context.name(to)));
    let (from, at) = (context.name(record.node), moment(record.ns));
    format!("{from} {verb} at {at}")
}

/// When a member next went down.
fn crash(context: &AnomalyContext<'_>, node: NodeIndex, from_ns: u64) -> Option<u64> {
    let mut later = context.timeline.facts.iter().filter(|one| one.ns >= from_ns);
    later.find(|one| one.node == node && one.fact == Fact::Crashed).map(|one| one.ns)
}
