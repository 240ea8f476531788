//! A test of the system's own suite has failed. What a member logged during that run of the suite often says why.

use wrack_history::event::Errors;
use wrack_history::fault::ResolvedFault;
use wrack_plain_text::text::{clip, moment};

use super::Explanation;
use super::members::{self, FaultHit};
use crate::narrator::cause::context::{AnomalyContext, Sentence};
use crate::narrator::cause::{test_runs, trigger};

const TITLE_CHARS_MAX: usize = 160;

/// An error that began after the needed faults did, if there are any, and that went on while the test failed.
pub(crate) fn logged_error(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let run = context.timeline.run;
    let failed = test_runs::of_anomaly(run, context.anomaly)?;
    // In real time, no rerun says which faults are needed. Any earlier fault may already have done the same lasting harm.
    let is_suspect = |fault: &&ResolvedFault| {
        let is_alike =
            |other: &ResolvedFault| other.kind == fault.kind && other.nodes == fault.nodes;
        !context.is_tested
            || failed.is_after_faults && context.needed().next().is_some()
            || context.needed().any(|(_, needed)| is_alike(needed))
    };
    let fault_ns = run.faults.iter().filter(is_suspect).filter_map(|it| it.injected_ns).min();
    let needs_faults = !context.happens_without_faults;
    let since_ns = if needs_faults { fault_ns? } else { 0 };
    // An error that stopped while the test kept failing, such as "the database is starting up", is not its cause.
    let last_failure = if failed.is_after_faults { test_runs::last_failure(run) } else { None };
    let last_failure = last_failure.unwrap_or(failed.began_ns..=context.at_ns);
    let errors = run.events.iter().filter_map(|event| Some((event, event.errors()?)));
    let fitting = errors.filter(|(event, errors)| {
        errors.class.is_logged()
            && (since_ns..=*last_failure.end()).contains(&event.ns)
            && errors.last_ns >= *last_failure.start()
            && !failed.usual_errors.iter().any(|usual| is_like(errors, usual))
    });
    let (first, errors) = fitting.max_by_key(|(_, errors)| errors.count)?;
    let name = context.name(first.node);
    let title = clip(errors.title.trim_end_matches('.'), TITLE_CHARS_MAX);
    let mut hits = members::hits(context);
    // If the tests have passed since the error first appeared, a later fault has brought the error back.
    let passed = test_runs::last_pass_before(run, failed);
    let passed_ns = passed.filter(|passed| first.ns < *passed.start()).map(|passed| *passed.end());
    let error_ns = if passed_ns.is_some() { context.at_ns } else { first.ns };
    hits.retain(|hit| hit.stop.ns <= error_ns);
    let logged = format!("{name} logged this error while the test failed: {title}");
    let summary = if needs_faults {
        format!("{}, {logged}", after(context, &hits, error_ns))
    } else {
        logged
    };
    let (ns, words) = match passed_ns.map(moment) {
        Some(passed) => {
            let words = format!(
                "{name} logged the error again until {}. It had first done so at {}, but the tests passed after that, at {passed}",
                moment(errors.last_ns),
                moment(first.ns)
            );
            (context.at_ns.min(errors.last_ns), words)
        }
        None => (first.ns, format!("{name} first logged the error at {}", moment(first.ns))),
    };
    let sentence = Sentence::at(ns, words).mistake(first.node, format!("logs {title}"));
    Some(Explanation::new(summary, [sentence]).and(members::harm(context, &hits)))
}

/// A background worker that was active in the smoke test, and has sent nothing since the faults ended.
pub(crate) fn silent_member(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let failed = test_runs::of_anomaly(context.timeline.run, context.anomaly)?;
    let silent = *failed.silent_members.first()?;
    let hits = members::hits(context);
    let fault_ns = context.needed().filter_map(|(_, fault)| fault.injected_ns).min().unwrap_or(0);
    let is_usual = |errors: &Errors| failed.usual_errors.iter().any(|usual| is_like(errors, usual));
    let error = members::first_error(context, |event| {
        event.node == silent && event.ns >= fault_ns && !event.errors().is_some_and(is_usual)
    });
    let guess = if error.is_some() {
        ". Before that, it logged an error"
    } else {
        ", so a thread may have ended, or may be waiting on a dead connection"
    };
    let summary = format!(
        "{}, {} went silent. In the smoke test it called other members, but it sent nothing in any test run after the \
         faults{guess}",
        after(context, &hits, context.at_ns),
        context.name(silent)
    );
    Some(Explanation::new(summary, error).and(members::harm(context, &hits)))
}

/// `After db crashed`, or `After partition F4` if the needed faults before this time stopped no member.
pub(super) fn after(context: &AnomalyContext<'_>, hits: &[FaultHit<'_>], ns: u64) -> String {
    if let Some(hit) = hits.last() {
        return format!("After {} {}", context.name(hit.stop.node), hit.stop.verb());
    }
    let earlier =
        context.needed().filter(|(_, fault)| fault.injected_ns.is_some_and(|it| it <= ns));
    let faults = Vec::from_iter(earlier.map(|(at, _)| at));
    if faults.is_empty() {
        return "After the faults began".into();
    }
    format!("After {}", trigger::names(context, &faults, &[]))
}

/// Whether two titles differ only in their numbers, and in at most one word of four, such as a name that a test has generated.
fn is_like(errors: &Errors, usual: &str) -> bool {
    let [own, usual] = [&errors.title, usual].map(|title| Errors::shape(errors.class, title));
    let [own, usual] = [&own, &usual].map(|shape| Vec::from_iter(shape.split(' ')));
    let differences = own.iter().zip(&usual).filter(|(one, other)| one != other).count();
    own.len() == usual.len() && differences <= usize::from(own.len() >= 4)
}
