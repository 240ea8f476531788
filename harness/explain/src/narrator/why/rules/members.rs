//! What the faults that an anomaly needs did to the members of a running system.

use wrack_checkers::{ErrorClass, MemberEvent, Monitored};
use wrack_history::fault::ResolvedFault;
use wrack_history::{FactRecord, NodeIndex};
use wrack_plain_text::text::{clip, moment};

use super::Told;
use crate::narrator::why::scene::{Scene, Sentence};
use crate::narrator::why::stop::Stop;

const LINE_CHARS_MAX: usize = 140;

/// One fault has stopped these members at one time.
pub struct Blow<'a> {
    /// The stop of the member that has most to do with the anomaly.
    pub stop: Stop<'a>,
    others: Vec<NodeIndex>,
    /// What that member lost. The likeliest to have held a change of the anomaly is first.
    pub taken_back: Vec<(u64, &'a str)>,
}

/// For each needed fault, its stops that most likely did the harm; in order of time.
pub fn blows<'a>(scene: &Scene<'a>) -> Vec<Blow<'a>> {
    let blow = |(fault, _)| {
        let stop = scene.decisive(fault)?;
        let others = scene.together(stop).into_iter().filter(|node| *node != stop.node).collect();
        let mut taken_back = scene.timeline.taken_back(stop.node, stop.ns);
        let answered = scene.changes.iter().map(|one| one.complete.ns).filter(|ns| *ns <= stop.ns);
        let answered_ns = answered.max().unwrap_or(stop.ns);
        let is_key = |word: &str| scene.anomaly.key.as_deref() == Some(word);
        let has_key = |what: &str| what.split(|c: char| !c.is_alphanumeric()).any(is_key);
        taken_back.sort_by_key(|(ns, what)| (*ns > answered_ns, !has_key(what)));
        Some(Blow { stop, others, taken_back })
    };
    let mut all = Vec::from_iter(scene.needed().filter_map(blow));
    all.sort_by_key(|blow| blow.stop.ns);
    all
}

impl Blow<'_> {
    /// `lost power at 2.104 s in …`, with the other members and with what was lost.
    pub fn predicate(&self, scene: &Scene<'_>) -> String {
        let mut words = self.stop.to_string();
        words.extend(self.stop.lack().map(|why| format!(" (the line is not known: {why})")));
        if !self.others.is_empty() {
            words +=
                &format!(". The same happened to {}", scene.names(self.others.iter().copied()));
        }
        if let [(_, what), more @ ..] = &self.taken_back[..] {
            let (name, more) = (scene.name(self.stop.node), more.len());
            let among = (more > 0).then(|| format!("{} changes, among them ", more + 1));
            words += &format!(". The disk of {name} lost {}{what}", among.unwrap_or_default());
        }
        words
    }

    pub fn sentence(&self, scene: &Scene<'_>) -> Sentence {
        self.stop.within(format!("{} {}", scene.name(self.stop.node), self.predicate(scene)))
    }

    /// The first error of a new kind that the member logged afterwards, and before the anomaly.
    pub fn first_error(&self, scene: &Scene<'_>) -> Option<(u64, Sentence)> {
        first_error(scene, |one| one.node == self.stop.node && one.ns > self.stop.ns)
    }
}

/// The first error that is the first of its kind in the log of a member, among those up to the anomaly that are wanted.
pub fn first_error(
    scene: &Scene<'_>,
    is_wanted: impl Fn(&FactRecord) -> bool,
) -> Option<(u64, Sentence)> {
    let errors = Monitored::all(scene.timeline.facts).filter_map(|(record, found)| match found {
        Monitored::Errors(errors) if errors.class != ErrorClass::Status => Some((record, errors)),
        _ => None,
    });
    let wanted = errors.filter(|(record, _)| record.ns <= scene.at_ns && is_wanted(record));
    let (record, errors) = wanted.min_by_key(|(record, errors)| (errors.class, record.ns))?;
    let (name, at) = (scene.name(record.node), moment(record.ns));
    let line = clip(errors.title.trim_end_matches('.'), LINE_CHARS_MAX);
    Some((record.ns, format!("{name} logged at {at}: {line}").into()))
}

/// The last damage that each needed fault did to a disk before the anomaly.
pub fn damages(scene: &Scene<'_>) -> Vec<(u64, Sentence)> {
    let of_fault = |(_, fault): (_, &ResolvedFault)| {
        let (from_ns, to_ns) = fault.effect_span_ns.filter(|_| fault.kind != "power-failure")?;
        scene.timeline.facts.iter().rev().find_map(|one| {
            let MemberEvent::Damaged(words) = MemberEvent::from_fact(&one.fact)? else {
                return None;
            };
            let name = scene.name(one.node);
            let is_its = (from_ns..=to_ns.min(scene.at_ns)).contains(&one.ns)
                && fault.nodes.iter().any(|node| *node == name);
            is_its.then(|| (one.ns, format!("At {}, {name} {words}", moment(one.ns)).into()))
        })
    };
    scene.needed().filter_map(of_fault).collect()
}

/// What the needed faults did, followed by these sentences, which explain nothing by themselves.
pub fn after_stops(scene: &Scene<'_>, last: Vec<Sentence>) -> Told {
    let blows = blows(scene).into_iter().map(|blow| (blow.stop.ns, blow.sentence(scene)));
    let mut done = Vec::from_iter(blows.chain(damages(scene)));
    done.sort_by_key(|(ns, _)| *ns);
    let explains = !done.is_empty();
    Told {
        sentences: done.into_iter().map(|(_, sentence)| sentence).chain(last).collect(),
        explains,
    }
}
