//! The rules for a running system that follow a value through its messages and logs.

use wrack_history::event::{Event, Mention};
use wrack_history::{Fact, NodeIndex};
use wrack_plain_text::text::{list, moment};
use wrack_plain_text::trail;

use super::{Explanation, members};
use crate::narrator::cause::context::{AnomalyContext, Sentence};

/// Tells of a request with the value that a member has received more than once, and of the stops that the anomaly needs.
/// For an invariant, the member is the one that it asks.
pub fn repeated_request(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let all = trail::of(context.timeline.run, context.anomaly);
    let is_doubled = context.named.iter().filter(|one| one.function == "receive").count() > 1;
    let is_it = |one: &Mention| match context.anomaly.code.as_str() {
        "ASSERT" => one.to == context.anomaly.nodes.first().copied(),
        _ => is_doubled,
    };
    let (_, again) = all.iter().find(|(_, one)| one.is_repeated && is_it(one))?;
    let same = all.iter().filter(|(_, one)| (one.to, &one.text) == (again.to, &again.text));
    let (to, mut last) = (context.name(again.to?), None);
    let sends = same.map(|(sent, _)| match last.replace(sent.node) == Some(sent.node) {
        true => format!("at {}", moment(sent.ns)),
        false => format!("from {} at {}", context.name(sent.node), moment(sent.ns)),
    });
    let sends = list(&Vec::from_iter(sends));
    let mut sentences =
        vec![format!("{to} received the same request {sends}: {}", again.text).into()];
    sentences.extend(members::after_stops(context, Vec::new()).sentences);
    Some(Explanation { sentences, explains: true })
}

/// Tells where a whole trail ends among the members, the error that followed, and the stops that the anomaly needs.
pub fn last_trace(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let (run, hits) = (context.timeline.run, members::hits(context));
    let (trail, change) =
        (trail::of(run, context.anomaly), trail::followed(&run.history, context.anomaly));
    // What a disk has lost says more than the last message.
    let has_lost = change.is_some() && hits.iter().any(|hit| !hit.taken_back.is_empty());
    (trail.len() < trail::SHOWN_MAX && !has_lost).then_some(())?;
    let (sent, last) = trail.iter().rfind(|(_, one)| is_inside(context, one))?;
    let subject = change.map_or("its row".into(), trail::subject);
    let trace =
        format!("The last trace of {subject} is what {}", describe_mention(context, sent, last));
    // After a crash, another process has logged it.
    let is_own = |error: &Event| {
        crash(context, error.node, sent.ns).is_none_or(|crash_ns| error.ns <= crash_ns)
    };
    let error = trail.iter().find(|(record, one)| one.is_error && is_own(record));
    let error =
        error.map(|(record, one)| (record.ns, describe_mention(context, record, one).into()));
    let stops = hits.iter().map(|hit| (hit.stop.ns, hit.sentence(context)));
    let mut around = Vec::from_iter(stops.chain(error));
    around.sort_by_key(|(ns, _)| (*ns < sent.ns, *ns));
    let mut sentences = vec![Sentence::from(trace)];
    sentences.extend(around.into_iter().map(|(ns, Sentence { words, fault_ns })| {
        let when = if ns < sent.ns { "Earlier," } else { "Then" };
        Sentence { words: format!("{when} {words}"), fault_ns }
    }));
    let down = |node| {
        let ns = crash(context, node, sent.ns).filter(|_| !context.is_tested)?;
        Some(format!("{} went down at {}", context.name(node), moment(ns)))
    };
    let crashes = Vec::from_iter(last.to.into_iter().chain([sent.node]).filter_map(down));
    sentences.extend((!crashes.is_empty()).then(|| format!("Then {}", list(&crashes)).into()));
    Some(Explanation {
        explains: sentences.len() > 1 || context.needed().next().is_some(),
        sentences,
    })
}

/// The first trace of the value among the members since the read that missed it began.
pub fn later_trace(context: &AnomalyContext<'_>) -> Option<(u64, Sentence)> {
    let (from_ns, trail) =
        (context.read?.invoke.ns, trail::of(context.timeline.run, context.anomaly));
    let (sent, one) =
        trail.iter().find(|(sent, one)| sent.ns >= from_ns && is_inside(context, one))?;
    Some((
        sent.ns,
        format!("Its value was still in what {}", describe_mention(context, sent, one)).into(),
    ))
}

fn is_inside(context: &AnomalyContext<'_>, one: &Mention) -> bool {
    !one.is_error && one.to.is_none_or(|to| context.timeline.is_server(to))
}

/// `web sent to db at 1.000 s: …`
fn describe_mention(context: &AnomalyContext<'_>, record: &Event, one: &Mention) -> String {
    let verb = one.to.map_or("logged".into(), |to| format!("sent to {}", context.name(to)));
    let (from, at) = (context.name(record.node), moment(record.ns));
    format!("{from} {verb} at {at}: {}", one.text.trim_end_matches('.'))
}

/// When a member next went down.
fn crash(context: &AnomalyContext<'_>, node: NodeIndex, from_ns: u64) -> Option<u64> {
    let mut later = context.timeline.facts.iter().filter(|one| one.ns >= from_ns);
    later.find(|one| one.node == node && one.fact == Fact::Crashed).map(|one| one.ns)
}
