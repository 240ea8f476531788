//! The rules for a running system that follow a value through its messages and logs.

use wrack_checkers::Mention;
use wrack_history::{Fact, FactRecord};
use wrack_plain_text::text::{list, moment};
use wrack_plain_text::trail;

use super::Told;
use crate::narrator::why::scene::Scene;

/// Tells of a request with the values of its row that the member which was asked has received more than once, or else of
/// the last message with them.
pub fn broken_invariant(scene: &Scene<'_>) -> Option<Told> {
    (scene.anomaly.code == "ASSERT").then_some(())?;
    let all = trail::of(scene.timeline.run, scene.anomaly);
    let asked = scene.anomaly.nodes.first().copied();
    if let Some((_, again)) = all.iter().find(|(_, one)| one.is_repeated && one.to == asked) {
        let same = all.iter().filter(|(_, one)| (one.to, &one.text) == (again.to, &again.text));
        let (to, mut last) = (scene.name(asked?), None);
        let sends = same.map(|(sent, _)| match last.replace(sent.node) == Some(sent.node) {
            true => format!("at {}", moment(sent.ns)),
            false => format!("from {} at {}", scene.name(sent.node), moment(sent.ns)),
        });
        let sends = list(&Vec::from_iter(sends));
        let words = format!("{to} got the same request {sends}: {}", again.text);
        return Some(Told { sentences: vec![words.into()], explains: true });
    }
    end(scene, "its row", &all)
}

pub fn lost_element(scene: &Scene<'_>) -> Option<Told> {
    let run = scene.timeline.run;
    let subject = trail::subject(trail::lost_add(&run.history, scene.anomaly)?);
    end(scene, &subject, &trail::of(run, scene.anomaly))
}

/// Tells where a whole trail ends among the members, the error that followed, and when its last members went down next.
fn end(scene: &Scene<'_>, subject: &str, trail: &[(&FactRecord, Mention)]) -> Option<Told> {
    (trail.len() < trail::SHOWN_MAX).then_some(())?;
    let is_inside = |one: &Mention| one.to.is_none_or(|to| scene.timeline.is_server(to));
    let (sent, last) = trail.iter().rfind(|(_, one)| !one.is_error && is_inside(one))?;
    let told = |record: &FactRecord, one: &Mention| {
        let verb = one.to.map_or("logged".into(), |to| format!("sent to {}", scene.name(to)));
        let (from, at) = (scene.name(record.node), moment(record.ns));
        format!("{from} {verb} at {at}: {}", one.text.trim_end_matches('.'))
    };
    let crash = |node| {
        let mut later = scene.timeline.facts.iter().filter(|one| one.ns >= sent.ns);
        later.find(|one| one.node == node && one.fact == Fact::Crashed)
    };
    // After a crash, another process has logged it.
    let is_own = |error: &FactRecord| crash(error.node).is_none_or(|crash| error.ns <= crash.ns);
    let error = trail.iter().find(|(record, one)| one.is_error && is_own(record));
    let down = |crash: &FactRecord| {
        format!("{} went down at {}", scene.name(crash.node), moment(crash.ns))
    };
    let crashes =
        Vec::from_iter(last.to.into_iter().chain([sent.node]).filter_map(crash).map(down));
    let error = error.map(|(record, one)| told(record, one));
    let then =
        Vec::from_iter(error.into_iter().chain((!crashes.is_empty()).then(|| list(&crashes))));
    let trace = format!("The last trace of {subject} is what {}", told(sent, last));
    let sentences = [trace].into_iter().chain(then.iter().map(|what| format!("Then {what}")));
    Some(Told { sentences: sentences.map(Into::into).collect(), explains: !then.is_empty() })
}
