//! Why the anomalies of a run happened, in a few steps each.
//!
//! A cause has two parts, neither of which knows a design or a variant:
//! 1. What happened. If messages name their operations, that is the anomaly's `slice`. For real programs, whose messages
//!    are only bytes, `rules` read the logs, disks and stacks instead.
//! 2. Which faults it needs. `needed` repeats the run without each fault that touched the slice, and `trials` repeats a costly
//!    run without the faults that [`suspects`] names first. `confirm` tests their members, and `stalled` and `bisection` the
//!    stalls of threads.
//!
//! A run that is not repeated gets only the first part, and its cause says that its faults were not tested.

mod account;
mod bisection;
mod blame;
pub mod budget;
pub mod conditions;
mod confirm;
mod context;
mod identity;
mod needed;
mod rerun;
mod rules;
mod runs;
mod stalled;
pub(crate) mod stop;
pub mod suspects;
pub(crate) mod targets;
mod test_runs;
mod trials;
mod trigger;

use std::mem::discriminant;

use wrack_checkers::explanation::is_excess;
use wrack_history::picture::Cause;
use wrack_history::slice::Slice;
use wrack_history::{Anomaly, Run, SmolStr};
use wrack_plain_text::slice::Words;
use wrack_plain_text::{cause, summary, text, trail};
use wrack_runner::Case;
use wrack_scenario::Expectation;

use super::Timeline;
pub use crate::slice::Origin;
use crate::slice::{self, Flow};
use context::AnomalyContext;
use identity::Identity;
use needed::{Blame, Needed};
use rerun::{Reruns, Seen, Trial};
use stop::Stop;
use trials::Trials;

use crate::rerun::{Limit, Traced, serial};
use crate::tcp::TcpReruns;

const PARTLY_TRACED: &str = "This run is too large to trace whole. With shorter phases or a lower rate, Wrack may find the cause.";

/// The causes of a run of this case, whose scenario contains what its swarm drew. No rerun with fewer faults begins once the
/// time `is_over`.
pub fn find_all(run: &Run, case: Case<'_>, is_over: &dyn Fn() -> bool) -> Vec<Cause> {
    find_within(run, case, Limit::Until(is_over))
}

pub(crate) fn find_within(run: &Run, case: Case<'_>, limit: Limit<'_>) -> Vec<Cause> {
    if run.anomalies().next().is_none() {
        return Vec::new();
    }
    if case.design.abilities.is_costly && run.trace.is_some() && case.design.abilities.repeats {
        let timeline = Timeline::from_run(run);
        let is_over = || limit.is_over();
        let mut trials = Trials::new(case, &timeline, &is_over);
        return causes(&timeline, &mut trials);
    }
    if !case.is_cheap_to_repeat() || case.design.is_service && limit.is_over() {
        return untested(&Timeline::from_run(run));
    }
    // A stored result lacks its conflicts.
    let lacks_conflicts = run.anomalies().all(|anomaly| anomaly.conflict.is_none());
    let judged = lacks_conflicts.then(|| with_conflicts(run, &case.run(run.seed)));
    let run = judged.as_ref().unwrap_or(run);
    let Some(traced) = runs::again(case, run) else { return untested(&Timeline::from_run(run)) };
    let timeline = traced.timeline(run);
    let mut flow = Flow::new(&timeline, &traced.recording.effects, &traced.windows);
    let is_built_in = !case.design.is_service && case.design.own.is_empty();
    let origin = if is_built_in { Origin::BuiltIn } else { Origin::Unknown };
    let mut causes = causes_in(&mut flow, &mut Needed::new(case, &timeline, limit), origin);
    if let Some(mut reruns) = TcpReruns::new(case, run, limit) {
        causes.iter_mut().for_each(|cause| reruns.add_finding(cause));
    }
    for cause in &mut causes {
        if case.variant.anomaly.is_none() || limit.is_over() {
            break;
        }
        let anomaly = run.anomalies().nth(cause.anomalies[0] as usize);
        cause.account.documented_bug =
            anomaly.and_then(|anomaly| documented_bug(case, run, anomaly));
    }
    causes
}

/// A stored run with the conflicts that a repeated run has found. An earlier release may have worded its anomalies differently.
fn with_conflicts(stored: &Run, repeated: &Run) -> Run {
    let mut run = stored.clone();
    for anomaly in run.judgements.iter_mut().flat_map(|judgement| &mut judgement.anomalies) {
        let equal = repeated.anomalies().find(|other| *other == anomaly);
        let same =
            equal.or_else(|| repeated.anomalies().find(|other| other.has_subject_of(anomaly)));
        anomaly.conflict = same.and_then(|other| other.conflict.clone());
    }
    run
}

/// The slice of one anomaly of a cheap run, without the reruns that test its faults. With `room_ns`, only about that much of the
/// run is traced, as if it were a large one.
pub fn slice_of(
    run: &Run,
    case: Case<'_>,
    anomaly: &Anomaly,
    room_ns: Option<u64>,
    origin: Origin,
) -> Option<Slice> {
    let traced = match room_ns {
        Some(room_ns) => Traced::record(case, run, runs::around_anomalies(run, room_ns))?,
        None => runs::again(case, run)?,
    };
    let timeline = traced.timeline(run);
    let mut flow = Flow::new(&timeline, &traced.recording.effects, &traced.windows);
    Some(slice::derive(&mut flow, anomaly, origin))
}

/// The description of a broken variant, if its scenario expects this anomaly of it. The cause itself never uses it.
fn documented_bug(case: Case<'_>, run: &Run, anomaly: &Anomaly) -> Option<String> {
    let expected = case.variant.anomaly.as_ref()?;
    if *expected != anomaly.code && !case.variant.consequences().contains(&anomaly.code) {
        return None;
    }
    let variants = case.design.info.variants;
    let variant = variants.iter().find(|info| info.name == case.variant.variant)?;
    if !variant.broken || variant.doc.is_empty() {
        return None;
    }
    // If the correct design fails in the same way, the variant's bug may have nothing to do with it.
    let fails_too = variants.iter().find(|info| !info.broken).is_some_and(|correct| {
        let variant = Expectation { variant: correct.name.into(), ..case.variant.clone() };
        Case { variant: &variant, ..case }
            .run(run.seed)
            .anomalies()
            .any(|other| other.code == anomaly.code)
    });
    (!fails_too).then(|| text::full_sentence(variant.doc.trim()))
}

/// The failpoint of the place at which a fault, by its position in the run, first stopped a member.
pub(crate) fn point_of(run: &Run, fault: usize) -> Option<SmolStr> {
    Stop::all(&Timeline::from_run(run), &[fault]).first()?.point()
}

/// The causes that the record shows by itself.
pub(crate) fn untested(timeline: &Timeline<'_>) -> Vec<Cause> {
    causes(timeline, &mut NoReruns(timeline.run))
}

struct NoReruns<'a>(&'a Run);

impl Reruns for NoReruns<'_> {
    fn blame(&mut self, anomaly: &Anomaly, _: Option<&[usize]>) -> Blame {
        Blame::NotRepeated { active: cause::active_faults(self.0, anomaly) }
    }

    fn seen(&mut self, _: &Trial, _: &Identity<'_>) -> Option<Seen> {
        None
    }
}

/// The causes that the run's own trace shows.
fn causes(timeline: &Timeline<'_>, reruns: &mut dyn Reruns) -> Vec<Cause> {
    causes_in(&mut Flow::new(timeline, &[], &[]), reruns, Origin::Unknown)
}

/// Checks a slice against what reruns have shown about its faults. `test` finds the needed faults among other candidates.
fn verify(
    slice: &mut Slice,
    blame: &mut Blame,
    origin: Origin,
    test: impl FnOnce(&[usize]) -> Blame,
) {
    match blame {
        Blame::None { is_same: true } => slice.rule_out_faults(),
        // The anomaly needs a fault that touched none of the steps, so the mistake lies before them.
        Blame::Remote if origin == Origin::Unknown => {
            slice.withdraw_cause();
            if !slice.earlier_crashes.is_empty() {
                *blame = test(&slice.earlier_crashes);
            }
        }
        _ => {}
    }
}

/// Anomalies of one guarantee share a cause if they have the same kind of finding, the same faults, and no trails of their own.
fn causes_in(flow: &mut Flow<'_>, reruns: &mut dyn Reruns, origin: Origin) -> Vec<Cause> {
    let timeline = flow.timeline;
    let run = timeline.run;
    let is_observed = timeline.is_observed();
    let mut causes: Vec<(_, Cause)> = Vec::new();
    let mut alike: Vec<(_, usize)> = Vec::new();
    for listed in summary::anomalies(run) {
        let place = cause::place(run, listed).expect("it is an anomaly of the run");
        let anomaly = &identity::first_harm(listed, run);
        let mut slice = (!is_observed).then(|| slice::derive(flow, listed, origin));
        let touched = match &slice {
            Some(slice) if flow.shows_disks => Some(&slice.faults[..]),
            _ => None,
        };
        let finding = slice.as_ref().and_then(|slice| slice.finding.as_ref()).map(discriminant);
        // The same mistake under the same faults needs no reruns of its own.
        let likeness =
            touched.zip(finding).map(|(faults, finding)| (&listed.code, finding, faults.to_vec()));
        if let Some((_, index)) = alike.iter().find(|(other, _)| likeness.as_ref() == Some(other)) {
            causes[*index].1.anomalies.push(place);
            continue;
        }
        let mut blame = reruns.blame(anomaly, touched);
        let is_traced = touched.is_some();
        if let Some(slice) = &mut slice {
            verify(slice, &mut blame, origin, |faults| reruns.blame(anomaly, Some(faults)));
        }
        let this = Identity::from_anomaly(anomaly, run);
        let mut seen = |trial: &Trial| reruns.seen(trial, &this);
        let aside =
            slice.as_ref().map(|slice| blame.set_aside(&slice.side_faults)).unwrap_or_default();
        let confirmed = confirm::confirm(timeline, anomaly, &blame, &mut seen);
        let mut context = AnomalyContext::new(timeline, anomaly, &blame, &confirmed);
        (context.race, context.stall) = stalled::find(&context, &mut seen);
        if is_observed && rules::has_untested_overlaps(&context) && serial::is_affordable(run) {
            let faults = Trial::with(blame.needed().iter().copied());
            context.when_serial = seen(&Trial { is_serial: true, ..faults });
        }
        context.has_client_program = reruns.has_client_program();
        reruns.conclude(&context, &blame);
        let (rule, explanation) = rules::explain(&context, slice.as_ref());

        let followed = trail::of(run, anomaly).pop().map(|(_, mention)| &mention.subject);
        let key =
            (&listed.code, is_excess(anomaly), rule, finding, blame.faults().to_vec(), followed);
        let index = causes.iter().position(|(other, _)| *other == key).unwrap_or(causes.len());
        alike.extend(likeness.map(|likeness| (likeness, index)));
        if let Some((_, cause)) = causes.get_mut(index) {
            cause.anomalies.push(place);
            continue;
        }
        let mut cause = account::tell(&context, explanation, &blame);
        cause.account.remarks.extend(blame::side_remark(&context, &aside));
        if is_traced && finding.is_none() && !flow.covers(0, u64::MAX) {
            cause.account.remarks.push(PARTLY_TRACED.into());
        }
        if origin == Origin::Unknown {
            let advice = slice.as_ref().and_then(|slice| Words(run).where_to_look(slice));
            cause.account.remarks.extend(advice);
        }
        cause.anomalies.push(place);
        cause.diagram = super::diagram::draw(flow, listed, &cause);
        causes.push((key, cause));
    }
    causes.into_iter().map(|(_, cause)| cause).collect()
}
