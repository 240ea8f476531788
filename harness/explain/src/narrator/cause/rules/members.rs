//! What the faults that an anomaly needs did to the members of a running system.

use wrack_history::NodeIndex;
use wrack_history::event::{Event, LostChange};
use wrack_history::fault::ResolvedFault;
use wrack_plain_text::disk;
use wrack_plain_text::text::{clip, moment};

use super::Explanation;
use crate::narrator::cause::context::{AnomalyContext, Sentence};
use crate::narrator::cause::stop::Stop;

const LINE_CHARS_MAX: usize = 140;

/// One fault has stopped these members at one time.
pub struct FaultHit<'a> {
    /// The stop of the member that has most to do with the anomaly.
    pub stop: Stop<'a>,
    others: Vec<NodeIndex>,
    /// What that member lost. The likeliest to have held a change of the anomaly is first.
    pub taken_back: Vec<&'a LostChange>,
}

/// For each needed fault, its stops that most likely did the harm; in order of time.
pub fn hits<'a>(context: &AnomalyContext<'a>) -> Vec<FaultHit<'a>> {
    let hit = |(fault, _)| {
        let stop = context.decisive(fault)?;
        let others = context.together(stop).into_iter().filter(|node| *node != stop.node).collect();
        let mut taken_back = context.timeline.taken_back(stop.node, stop.ns);
        let answered =
            context.changes.iter().map(|one| one.complete.ns).filter(|ns| *ns <= stop.ns);
        let answered_ns = answered.max().unwrap_or(stop.ns);
        let is_key = |word: &str| context.anomaly.key.as_deref() == Some(word);
        let has_key = |file: &str| file.split(|c: char| !c.is_alphanumeric()).any(is_key);
        taken_back
            .sort_by_key(|lost| (lost.ns > answered_ns, !lost.files.iter().any(|it| has_key(it))));
        Some(FaultHit { stop, others, taken_back })
    };
    let mut all = Vec::from_iter(context.needed().filter_map(hit));
    all.sort_by_key(|hit| hit.stop.ns);
    all
}

impl FaultHit<'_> {
    /// `lost power at 2.104 s in …`, with the other members and with what was lost.
    pub fn predicate(&self, context: &AnomalyContext<'_>) -> String {
        let mut words = self.stop.to_string();
        words.extend(self.stop.lack().map(|why| format!(" (the line is not known: {why})")));
        if !self.others.is_empty() {
            words +=
                &format!(". The same happened to {}", context.names(self.others.iter().copied()));
        }
        if let [lost, more @ ..] = &self.taken_back[..] {
            let what = disk::lost_change(lost);
            let (name, more) = (context.name(self.stop.node), more.len());
            let among = (more > 0).then(|| format!("{} changes, among them ", more + 1));
            words += &format!(". The disk of {name} lost {}{what}", among.unwrap_or_default());
        }
        words
    }

    pub fn sentence(&self, context: &AnomalyContext<'_>) -> Sentence {
        self.stop.within(format!("{} {}", context.name(self.stop.node), self.predicate(context)))
    }

    /// The first error of a new kind that the member logged afterwards, and before the anomaly.
    pub fn first_error(&self, context: &AnomalyContext<'_>) -> Option<(u64, Sentence)> {
        first_error(context, |one| one.node == self.stop.node && one.ns > self.stop.ns)
    }
}

/// The first error that is the first of its kind in the log of a member, among those up to the anomaly that are wanted.
pub fn first_error(
    context: &AnomalyContext<'_>,
    is_wanted: impl Fn(&Event) -> bool,
) -> Option<(u64, Sentence)> {
    let errors = context.timeline.run.events.iter().filter_map(|event| {
        Some((event, event.errors().filter(|errors| errors.class.is_logged())?))
    });
    let wanted = errors.filter(|(record, _)| record.ns <= context.at_ns && is_wanted(record));
    let (record, errors) = wanted.min_by_key(|(record, errors)| (errors.class, record.ns))?;
    let (name, at) = (context.name(record.node), moment(record.ns));
    let line = clip(errors.title.trim_end_matches('.'), LINE_CHARS_MAX);
    Some((record.ns, format!("{name} logged at {at}: {line}").into()))
}

/// The last damage that each needed fault did to a disk before the anomaly.
pub fn damages(context: &AnomalyContext<'_>) -> Vec<(u64, Sentence)> {
    let of_fault = |(_, fault): (_, &ResolvedFault)| {
        let (from_ns, to_ns) = fault.effect_span_ns.filter(|_| fault.kind != "power-failure")?;
        context.timeline.run.events.iter().rev().find_map(|one| {
            let words = disk::damage(one.damage()?);
            let name = context.name(one.node);
            let is_its = (from_ns..=to_ns.min(context.at_ns)).contains(&one.ns)
                && fault.nodes.iter().any(|node| *node == name);
            is_its.then(|| (one.ns, format!("At {}, {name} {words}", moment(one.ns)).into()))
        })
    };
    context.needed().filter_map(of_fault).collect()
}

/// What the needed faults did, followed by these sentences, which explain nothing by themselves.
pub fn after_stops(context: &AnomalyContext<'_>, last: Vec<Sentence>) -> Explanation {
    let hits = hits(context).into_iter().map(|hit| (hit.stop.ns, hit.sentence(context)));
    let mut done = Vec::from_iter(hits.chain(damages(context)));
    done.sort_by_key(|(ns, _)| *ns);
    let explains = !done.is_empty();
    Explanation {
        sentences: done.into_iter().map(|(_, sentence)| sentence).chain(last).collect(),
        explains,
    }
}
