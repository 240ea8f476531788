//! What the faults that an anomaly needs did to the members of a running system.

use wrack_history::NodeIndex;
use wrack_history::event::Event;
use wrack_history::sort::OrderBy;
use wrack_plain_text::text::{clip, moment};

use super::Explanation;
use super::disks::{self, Loss};
use crate::narrator::cause::context::{AnomalyContext, Sentence};
use crate::narrator::cause::stop::Stop;

const LINE_CHARS_MAX: usize = 140;

/// One fault has stopped these members at one time.
pub struct FaultHit<'a> {
    /// The stop of the member that has most to do with the anomaly.
    pub stop: Stop<'a>,
    others: Vec<NodeIndex>,
    /// What that member lost and read afterwards. The likeliest to have led to the anomaly is first.
    pub losses: Vec<Loss<'a>>,
}

/// For each needed fault, its stops that most likely did the harm; in order of time.
pub fn hits<'a>(context: &AnomalyContext<'a>) -> Vec<FaultHit<'a>> {
    let hit = |(fault, _)| {
        let stop = context.decisive(fault).filter(|stop| !context.is_past_stall(*stop))?;
        let others = context.together(stop).into_iter().filter(|node| *node != stop.node).collect();
        Some(FaultHit { stop, others, losses: disks::losses(context, stop) })
    };
    let mut all = Vec::from_iter(context.needed().filter_map(hit));
    all.order_by(|hit| hit.stop.ns);
    all
}

/// The stops, and what the needed faults did to disks. Of several power failures, only the last loss that was read counts.
pub fn harm(context: &AnomalyContext<'_>, hits: &[FaultHit<'_>]) -> Explanation {
    let mut stops = Explanation::from_steps(hits.iter().map(|hit| hit.sentence(context)));
    // An ignored error says more than the loss that followed it.
    stops.summary = disks::ignored_sync(context);
    let is_read = |hit: &FaultHit<'_>| hit.losses.iter().any(Loss::is_read);
    let lossy = hits.iter().rev().filter(|hit| is_read(hit) || !hits.iter().any(is_read));
    let losses = lossy.filter_map(|hit| disks::lost(context, hit)).take(1);
    losses.chain(disks::damages(context)).fold(stops, Explanation::and)
}

impl FaultHit<'_> {
    /// `n1 lost power at 2.104 s in …`, with the other members.
    fn sentence(&self, context: &AnomalyContext<'_>) -> Sentence {
        let mut words = context.stopped(self.stop).words;
        words.extend(self.stop.lack().map(|why| format!(" (the line is not known: {why})")));
        if !self.others.is_empty() {
            words +=
                &format!(". The same happened to {}", context.names(self.others.iter().copied()));
        }
        self.stop.within(words)
    }

    /// The first error of a new kind that the member logged afterwards, and before the anomaly.
    pub fn first_error(&self, context: &AnomalyContext<'_>) -> Option<Sentence> {
        first_error(context, |one| one.node == self.stop.node && one.ns > self.stop.ns)
    }
}

/// The first error that is the first of its kind in the log of a member, among those up to the anomaly that are wanted.
pub fn first_error(
    context: &AnomalyContext<'_>,
    is_wanted: impl Fn(&Event) -> bool,
) -> Option<Sentence> {
    let errors = context.timeline.run.events.iter().filter_map(|event| {
        Some((event, event.errors().filter(|errors| errors.class.is_logged())?))
    });
    let wanted = errors.filter(|(record, _)| record.ns <= context.at_ns && is_wanted(record));
    let (record, errors) = wanted.min_by_key(|(record, errors)| (errors.class, record.ns))?;
    let (name, at) = (context.name(record.node), moment(record.ns));
    let line = clip(errors.title.trim_end_matches('.'), LINE_CHARS_MAX);
    Some(Sentence::at(record.ns, format!("{name} logged at {at}: {line}")))
}
