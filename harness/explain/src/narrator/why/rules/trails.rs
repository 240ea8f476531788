//! The rules for a running system that follow a value through its messages and logs.

use wrack_checkers::Mention;
use wrack_history::{Fact, FactRecord, NodeIndex};
use wrack_plain_text::text::{list, moment};
use wrack_plain_text::trail;

use super::{Told, members};
use crate::narrator::why::scene::{Scene, Sentence};

/// Tells of a request with the value that a member has received more than once, and of the stops that the anomaly needs.
/// For an invariant, the member is the one that it asks.
pub fn repeated_request(scene: &Scene<'_>) -> Option<Told> {
    let all = trail::of(scene.timeline.run, scene.anomaly);
    let is_doubled = scene.named.iter().filter(|one| one.function == "receive").count() > 1;
    let is_it = |one: &Mention| match scene.anomaly.code.as_str() {
        "ASSERT" => one.to == scene.anomaly.nodes.first().copied(),
        _ => is_doubled,
    };
    let (_, again) = all.iter().find(|(_, one)| one.is_repeated && is_it(one))?;
    let same = all.iter().filter(|(_, one)| (one.to, &one.text) == (again.to, &again.text));
    let (to, mut last) = (scene.name(again.to?), None);
    let sends = same.map(|(sent, _)| match last.replace(sent.node) == Some(sent.node) {
        true => format!("at {}", moment(sent.ns)),
        false => format!("from {} at {}", scene.name(sent.node), moment(sent.ns)),
    });
    let sends = list(&Vec::from_iter(sends));
    let mut sentences =
        vec![format!("{to} received the same request {sends}: {}", again.text).into()];
    sentences.extend(members::after_stops(scene, Vec::new()).sentences);
    Some(Told { sentences, explains: true })
}

/// Tells where a whole trail ends among the members, the error that followed, and the stops that the anomaly needs.
pub fn last_trace(scene: &Scene<'_>) -> Option<Told> {
    let (run, blows) = (scene.timeline.run, members::blows(scene));
    let (trail, change) =
        (trail::of(run, scene.anomaly), trail::followed(&run.history, scene.anomaly));
    // What a disk has lost says more than the last message.
    let has_lost = change.is_some() && blows.iter().any(|blow| !blow.taken_back.is_empty());
    (trail.len() < trail::SHOWN_MAX && !has_lost).then_some(())?;
    let (sent, last) = trail.iter().rfind(|(_, one)| is_inside(scene, one))?;
    let subject = change.map_or("its row".into(), trail::subject);
    let trace = format!("The last trace of {subject} is what {}", told(scene, sent, last));
    // After a crash, another process has logged it.
    let is_own = |error: &FactRecord| {
        crash(scene, error.node, sent.ns).is_none_or(|crash_ns| error.ns <= crash_ns)
    };
    let error = trail.iter().find(|(record, one)| one.is_error && is_own(record));
    let error = error.map(|(record, one)| (record.ns, told(scene, record, one).into()));
    let stops = blows.iter().map(|blow| (blow.stop.ns, blow.sentence(scene)));
    let mut around = Vec::from_iter(stops.chain(error));
    around.sort_by_key(|(ns, _)| (*ns < sent.ns, *ns));
    let mut sentences = vec![Sentence::from(trace)];
    sentences.extend(around.into_iter().map(|(ns, Sentence { words, fault_ns })| {
        let when = if ns < sent.ns { "Earlier," } else { "Then" };
        Sentence { words: format!("{when} {words}"), fault_ns }
    }));
    let down = |node| {
        let ns = crash(scene, node, sent.ns).filter(|_| !scene.is_tested)?;
        Some(format!("{} went down at {}", scene.name(node), moment(ns)))
    };
    let crashes = Vec::from_iter(last.to.into_iter().chain([sent.node]).filter_map(down));
    sentences.extend((!crashes.is_empty()).then(|| format!("Then {}", list(&crashes)).into()));
    Some(Told { explains: sentences.len() > 1 || scene.needed().next().is_some(), sentences })
}

/// The first trace of the value among the members since the read that missed it began.
pub fn later_trace(scene: &Scene<'_>) -> Option<(u64, Sentence)> {
    let (from_ns, trail) = (scene.read?.invoke.ns, trail::of(scene.timeline.run, scene.anomaly));
    let (sent, one) =
        trail.iter().find(|(sent, one)| sent.ns >= from_ns && is_inside(scene, one))?;
    Some((sent.ns, format!("Its value was still in what {}", told(scene, sent, one)).into()))
}

fn is_inside(scene: &Scene<'_>, one: &Mention) -> bool {
    !one.is_error && one.to.is_none_or(|to| scene.timeline.is_server(to))
}

/// `web sent to db at 1.000 s: …`
fn told(scene: &Scene<'_>, record: &FactRecord, one: &Mention) -> String {
    let verb = one.to.map_or("logged".into(), |to| format!("sent to {}", scene.name(to)));
    let (from, at) = (scene.name(record.node), moment(record.ns));
    format!("{from} {verb} at {at}: {}", one.text.trim_end_matches('.'))
}

/// When a member next went down.
fn crash(scene: &Scene<'_>, node: NodeIndex, from_ns: u64) -> Option<u64> {
    let mut later = scene.timeline.facts.iter().filter(|one| one.ns >= from_ns);
    later.find(|one| one.node == node && one.fact == Fact::Crashed).map(|one| one.ns)
}
