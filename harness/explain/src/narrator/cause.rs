//! Why the anomalies of a run happened, in a few sentences each.
//!
//! A cause has up to three parts, none of which knows a design or a variant by name:
//! 1. `rules` follow the operations of the anomaly through the messages and facts of the run.
//! 2. `departure` compares the run with that of the reference, to find the mistaken step.
//! 3. `needed` repeats the run without single faults, and `trials` a costly one without those that [`suspects`]
//!    names first. The rules tell only of faults that the anomaly needs.
//!
//! A run that is not repeated gets only the first part, and its cause says that its faults were not tested.

mod blame;
mod context;
mod contrast;
mod departure;
mod difference;
mod identity;
mod needed;
mod relevance;
mod rules;
mod runs;
mod steps;
mod stop;
pub mod suspects;
mod trials;
mod wording;

use std::cmp::Reverse;

use wrack_history::picture::Cause;
use wrack_history::{Anomaly, Run, SmolStr};
use wrack_plain_text::cause::{self, NOT_FOUND};
use wrack_plain_text::{summary, trail};
use wrack_runner::Case;

use super::{Timeline, time_of};
use context::{AnomalyContext, Sentence};
use departure::Comparison;
pub(crate) use needed::occurrences;
use needed::{Blame, Needed};
use rules::Explanation;
use steps::Step;
use stop::Stop;
use trials::Trials;
use wording::Wording;

/// Longer runs are not repeated with all their messages, which take about 200 bytes each.
const OPERATIONS_MAX: usize = 100_000;

/// The causes of a run of this case, whose scenario contains what its swarm drew. No costly run begins once the time
/// `is_over`.
pub fn find_all(run: &Run, case: Case<'_>, is_over: &dyn Fn() -> bool) -> Vec<Cause> {
    if run.anomalies().next().is_none() {
        return Vec::new();
    }
    if case.design.abilities.is_costly && run.trace.is_some() && case.design.abilities.repeats {
        let timeline = Timeline::from_run(run);
        let mut trials = Trials::new(case, &timeline, is_over);
        return causes(&timeline, &[], &[], |anomaly| trials.blame(anomaly));
    }
    let is_repeated = case.is_cheap_to_repeat() && run.history.operations.len() <= OPERATIONS_MAX;
    let Some(recording) = is_repeated.then(|| runs::again(case, run)).flatten() else {
        return untested(&Timeline::from_run(run));
    };
    let timeline = Timeline::new(run, &recording.facts, &recording.trace);
    let own = steps::from_timeline(&timeline);
    let references = if own.is_empty() { Vec::new() } else { runs::references(case, run.seed) };
    let theirs =
        Vec::from_iter(references.iter().map(|run| steps::from_timeline(&Timeline::from_run(run))));
    let comparisons = references.iter().zip(&theirs);
    let comparisons =
        Vec::from_iter(comparisons.filter_map(|(run, steps)| Comparison::new(&own, steps, run)));
    let mut needed = Needed::new(case, run);
    causes(&timeline, &own, &comparisons, |anomaly| needed.blame(anomaly, time_of(run, anomaly)))
}

/// The failpoint of the place at which a fault, by its position in the run, first stopped a member.
pub(crate) fn point_of(run: &Run, fault: usize) -> Option<SmolStr> {
    Stop::all(&Timeline::from_run(run), &[fault]).first()?.point()
}

/// The causes that the record shows by itself.
pub(crate) fn untested(timeline: &Timeline<'_>) -> Vec<Cause> {
    causes(timeline, &[], &[], |anomaly| Blame::NotRepeated {
        active: cause::active_faults(timeline.run, anomaly),
    })
}

/// Anomalies of one guarantee have one cause if the same rule explains them, and they have the same faults and no trails
/// of their own.
fn causes(
    timeline: &Timeline<'_>,
    steps: &[Step<'_>],
    comparisons: &[Comparison<'_>],
    mut blame: impl FnMut(&Anomaly) -> Blame,
) -> Vec<Cause> {
    let run = timeline.run;
    let mut causes: Vec<(_, Cause)> = Vec::new();
    for anomaly in summary::anomalies(run) {
        let place = cause::place(run, anomaly).expect("it is an anomaly of the run");
        let (code, anomaly) = (&anomaly.code, &identity::first_harm(anomaly, run));
        let blame = blame(anomaly);
        let context = AnomalyContext::new(timeline, steps, anomaly, &blame);
        let (rule, explanation) = rules::explain(&context);
        let followed = trail::of(run, anomaly).pop().map(|(_, mention)| &mention.subject);
        let key = (code, rule, blame.faults().to_vec(), followed);
        if let Some((_, cause)) = causes.iter_mut().find(|(other, _)| *other == key) {
            cause.anomalies.push(place);
            continue;
        }
        // A reference that breaks the guarantee, too, shows no better way.
        let holding = comparisons.iter().filter(|one| one.reference_keeps(code));
        let nearest = holding.min_by_key(|one| Reverse(one.first_ns()));
        let step = nearest.map(|one| one.tell(&context));
        let (text, faults) = text(&context, explanation, step.unwrap_or_default(), &blame);
        causes.push((key, Cause { anomalies: vec![place], text, faults }));
    }
    causes.into_iter().map(|(_, cause)| cause).collect()
}

/// The text of a cause, and the numbers of the faults that it names.
fn text(
    context: &AnomalyContext<'_>,
    mut explanation: Explanation,
    step: Vec<String>,
    blame: &Blame,
) -> (String, Vec<u32>) {
    let wording = Wording { context, own: context.steps, reference: &[], name: "" };
    let seen = context
        .witness()
        .map(|step| format!("The state first goes wrong in this step: {}", wording.step(step)));
    let step = if step.is_empty() { Vec::from_iter(seen) } else { step };
    let not_found = (!explanation.explains && step.is_empty()).then(|| NOT_FOUND.to_owned());
    explanation
        .sentences
        .extend(failpoint(context, &explanation.sentences).filter(|_| blame.needed().len() == 1));
    let (last, faults) =
        blame::sentence(context, blame, &context.mentioned(&explanation.sentences));
    let of_rule = explanation.sentences.into_iter().map(|sentence| sentence.words);
    let sentences = not_found.into_iter().chain(of_rule).chain(step).chain([last]);
    let text = sentences.map(|words| words + ".").collect::<Vec<_>>().join(" ");
    (text, faults.into_iter().map(|at| at as u32 + 1).collect())
}

/// The stop at a failpoint that the anomaly needs, if there was only one and its rule has not told it.
fn failpoint(context: &AnomalyContext<'_>, sentences: &[Sentence]) -> Option<Sentence> {
    let stops = context.stops(0..=context.at_ns).filter(|stop| stop.failpoint.is_some());
    let [stop] = Vec::from_iter(stops)[..] else { return None };
    let is_told = sentences.iter().any(|sentence| sentence.fault_ns == Some(stop.ns));
    (!is_told).then(|| context.stopped(stop))
}
