//! Why the anomalies of a run happened, in a few steps each.
//!
//! A cause has up to three parts, none of which knows a design or a variant by name:
//! 1. `rules` follow the operations of the anomaly through the messages and facts of the run.
//! 2. `departure` compares the run with that of the reference, to find the mistaken step.
//! 3. `needed` repeats the run without single faults, and `trials` a costly one without those that [`suspects`]
//!    names first. `confirm` tests their members, and `stalled` and `bisection` the stalls of threads. The rules tell only of what the
//!    anomaly needs.
//!
//! A run that is not repeated gets only the first part, and its cause says that its faults were not tested.

mod account;
mod bisection;
mod blame;
pub mod budget;
pub mod conditions;
mod confirm;
mod context;
mod contrast;
mod deed;
mod departure;
mod difference;
mod identity;
mod needed;
mod relevance;
mod rerun;
mod rules;
mod runs;
mod stalled;
mod steps;
mod stop;
pub mod suspects;
pub(crate) mod targets;
mod trials;
mod trigger;
mod wording;

use std::cmp::Reverse;

use wrack_checkers::explanation::is_excess;
use wrack_history::picture::Cause;
use wrack_history::{Anomaly, Run, SmolStr};
use wrack_plain_text::{cause, summary, text, trail};
use wrack_runner::Case;

use super::Timeline;
use context::AnomalyContext;
use departure::Comparison;
use identity::Identity;
use needed::{Blame, Needed};
use rerun::{Reruns, Seen, Trial};
use steps::Step;
use stop::Stop;
use trials::Trials;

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
        return causes(&timeline, &[], &[], &mut trials);
    }
    let is_repeated = case.is_cheap_to_repeat() && run.history.operations.len() <= OPERATIONS_MAX;
    let Some(recording) = is_repeated.then(|| runs::again(case, run)).flatten() else {
        return untested(&Timeline::from_run(run));
    };
    let timeline = Timeline::new(run, &recording.facts, &recording.trace);
    // The bytes of a service do not show its steps.
    let own = if timeline.is_observed() { Vec::new() } else { steps::from_timeline(&timeline) };
    let references = if own.is_empty() { Vec::new() } else { runs::references(case, run.seed) };
    let theirs =
        Vec::from_iter(references.iter().map(|run| steps::from_timeline(&Timeline::from_run(run))));
    let comparisons = references.iter().zip(&theirs);
    let comparisons =
        Vec::from_iter(comparisons.filter_map(|(run, steps)| Comparison::new(&own, steps, run)));
    let mut causes = causes(&timeline, &own, &comparisons, &mut Needed::new(case, &timeline));
    for cause in &mut causes {
        let anomaly = run.anomalies().nth(cause.anomalies[0] as usize);
        cause.account.documented_bug =
            anomaly.and_then(|anomaly| documented_bug(case, anomaly, &references));
    }
    causes
}

/// The description of a broken variant, if its scenario expects this anomaly of it.
fn documented_bug(case: Case<'_>, anomaly: &Anomaly, references: &[Run]) -> Option<String> {
    let expected = case.variant.anomaly.as_ref()?;
    if *expected != anomaly.code && !case.variant.consequences().contains(&anomaly.code) {
        return None;
    }
    // If the correct design fails in the same way, the variant's bug may have nothing to do with it.
    let fails_too = |run: &Run| run.anomalies().any(|other| other.code == anomaly.code);
    if !references.is_empty() && references.iter().all(fails_too) {
        return None;
    }
    let variant =
        case.design.info.variants.iter().find(|info| info.name == case.variant.variant)?;
    (variant.broken && !variant.doc.is_empty()).then(|| text::full_sentence(variant.doc.trim()))
}

/// The failpoint of the place at which a fault, by its position in the run, first stopped a member.
pub(crate) fn point_of(run: &Run, fault: usize) -> Option<SmolStr> {
    Stop::all(&Timeline::from_run(run), &[fault]).first()?.point()
}

/// The causes that the record shows by itself.
pub(crate) fn untested(timeline: &Timeline<'_>) -> Vec<Cause> {
    causes(timeline, &[], &[], &mut NoReruns(timeline.run))
}

struct NoReruns<'a>(&'a Run);

impl Reruns for NoReruns<'_> {
    fn blame(&mut self, anomaly: &Anomaly) -> Blame {
        Blame::NotRepeated { active: cause::active_faults(self.0, anomaly) }
    }

    fn seen(&mut self, _: &Trial, _: &Identity<'_>) -> Option<Seen> {
        None
    }
}

/// Anomalies of one guarantee have one cause if the same rule explains them, and they have the same faults and no trails
/// of their own.
fn causes(
    timeline: &Timeline<'_>,
    steps: &[Step<'_>],
    comparisons: &[Comparison<'_>],
    reruns: &mut dyn Reruns,
) -> Vec<Cause> {
    let run = timeline.run;
    let mut causes: Vec<(_, Cause)> = Vec::new();
    for anomaly in summary::anomalies(run) {
        let place = cause::place(run, anomaly).expect("it is an anomaly of the run");
        let (code, anomaly) = (&anomaly.code, &identity::first_harm(anomaly, run));
        let (blame, this) = (reruns.blame(anomaly), Identity::from_anomaly(anomaly, run));
        let mut seen = |trial: &Trial| reruns.seen(trial, &this);
        let confirmed = confirm::confirm(timeline, anomaly, &blame, &mut seen);
        let mut context = AnomalyContext::new(timeline, steps, anomaly, (&blame, &confirmed));
        (context.race, context.stall) = stalled::find(&context, &mut seen);
        context.has_client_program = reruns.has_client_program();
        reruns.conclude(&context, &blame);
        let (rule, explanation) = rules::explain(&context);
        let followed = trail::of(run, anomaly).pop().map(|(_, mention)| &mention.subject);
        let key = (code, is_excess(anomaly), rule, blame.faults().to_vec(), followed);
        if let Some((_, cause)) = causes.iter_mut().find(|(other, _)| *other == key) {
            cause.anomalies.push(place);
            continue;
        }
        // A reference that breaks the guarantee, too, shows no better way.
        let holding = comparisons.iter().filter(|one| one.reference_keeps(code));
        let nearest = holding.min_by_key(|one| Reverse(one.first_ns()));
        let departure = nearest.map(|one| one.tell(&context)).unwrap_or_default();
        let mut cause = account::tell(&context, explanation, departure, &blame);
        cause.anomalies.push(place);
        cause.diagram = super::diagram::draw(timeline, anomaly, &cause);
        causes.push((key, cause));
    }
    causes.into_iter().map(|(_, cause)| cause).collect()
}
