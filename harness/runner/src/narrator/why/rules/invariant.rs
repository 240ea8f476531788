//! The rule for a broken invariant of a running system.

use wrack_plain_text::asserted::mentions_at;
use wrack_plain_text::text::{list, moment};

use super::Told;
use crate::narrator::why::scene::Scene;

/// Tells of a request with the values of its row that the member which was asked has received more than once, or else of
/// the last message with them.
pub fn broken(scene: &Scene<'_>) -> Option<Told> {
    let all = mentions_at(scene.timeline.run, scene.anomaly);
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
    let (sent, last) = all.last()?;
    let (from, at) = (scene.name(sent.node), moment(sent.ns));
    let verb = last.to.map_or("logged".into(), |to| format!("sent to {}", scene.name(to)));
    let words = format!("The last trace of its row is what {from} {verb} at {at}: {}", last.text);
    Some(Told { sentences: vec![words.into()], explains: false })
}
