//! The last sentences of a cause, which name the faults.

use wrack_history::FaultKind;
use wrack_history::duration::SECOND;
use wrack_history::fault::failpoints::NEW_PLACE;
use wrack_history::picture::Necessity;
use wrack_history::sort::OrderBy;
use wrack_plain_text::cause::ONLY_TIMING;
use wrack_plain_text::{cause, fault, text};
use wrack_runner::fault_profile::FaultProfile;
use wrack_scenario::system::UPGRADE;

use super::context::AnomalyContext;
use super::needed::Blame;
use super::rerun::Seen;
use super::targets;
use super::trials::{Doubt, Shown};

const LOST_RESPONSE: &str = "Each reset discards a response that the server has already sent, so check how the caller retries and reconnects";
const NEW_VERSION: &str =
    "Suspect the new version, although no rerun with different timing has confirmed it";

/// The places of the faults that a cause names: those of its story, and the nearest others.
fn nearest(context: &AnomalyContext<'_>, all: &[usize], told: &[usize]) -> Vec<usize> {
    let run = context.timeline.run;
    let mut named = all.to_vec();
    let has_effect = |at: &usize| told.contains(at) || run.faults[*at].effect > 0;
    // A fault of the network that was over before the operations began has only brought the nodes into their state.
    let begin_ns =
        context.named.first().map(|one| one.invoke.ns).filter(|ns| *ns < run.phases.quiet_end_ns);
    let is_near = |at: &usize| {
        let fault = &run.faults[*at];
        let is_over = fault
            .healed_ns
            .zip(begin_ns)
            .is_some_and(|(healed_ns, begin_ns)| healed_ns + SECOND < begin_ns);
        told.contains(at) || !(is_over && FaultProfile::of_kind(&fault.kind).is_transient)
    };
    for is_preferred in [&has_effect as &dyn Fn(&usize) -> bool, &is_near] {
        if named.iter().any(is_preferred) {
            named.retain(is_preferred);
        }
    }
    named.order_by(|at| {
        let fault = &run.faults[*at];
        std::cmp::Reverse((
            told.contains(at),
            fault.effect_span_ns.map(|(_, last_ns)| last_ns).or(fault.injected_ns),
        ))
    });
    named.truncate(cause::NAMED_MAX.max(told.len()));
    named.order_by(|at| run.faults[*at].injected_ns);
    named
}

/// The sentences, and the places of the faults that they name. The story has told the faults in `told`.
pub(super) fn remarks(
    context: &AnomalyContext<'_>,
    blame: &Blame,
    told: &[usize],
) -> (Vec<String>, Vec<usize>) {
    let (run, all) = (context.timeline.run, blame.faults());
    let named = nearest(context, all, told);
    let list = list(context, &named);
    let words = match blame {
        // The trigger says all there is to say.
        _ if run.faults.is_empty() => return (Vec::new(), named),
        Blame::None { .. } | Blame::EarlierStart => return (Vec::new(), named),
        Blame::Tried(shown) => return (tried(context, shown), shown.needed.clone()),
        Blame::Suspected(_) => format!("Wrack did not test whether it needs {list}"),
        Blame::Each { is_complete, breaks_anyway, .. } => {
            let others = match (all.len() - named.len(), is_complete) {
                (0, true) => String::new(),
                (0, false) => "; earlier faults were not tested".into(),
                (count, _) => format!(
                    ", and {} that led up to it",
                    text::counted(count as u64, "other faults")
                ),
            };
            let mut all = necessity_remarks(context, &(list + &others), *breaks_anyway);
            all.extend(members(context, &named));
            return (all, named);
        }
        Blame::Several { enough: Some(_) } => {
            format!("No single fault is needed: {list} is enough, but so are others")
        }
        Blame::Several { enough: None } => {
            "No single fault is needed: it disappears without faults, but not if only one is removed"
                .into()
        }
        Blame::NotRepeated { active } => {
            return (
                vec![cause::untested(run, active)],
                active[..active.len().min(cause::NAMED_MAX)].to_vec(),
            );
        }
        Blame::Remote if run.faults.len() == 1 => {
            format!("It disappears without {}, but Wrack could not trace these steps back to that", self::list(context, &[0]))
        }
        Blame::Remote => {
            "It disappears without faults, but Wrack could not trace these steps back to one of them".into()
        }
        Blame::Untested => {
            "Wrack ran out of reruns before it found which faults the anomaly needs".into()
        }
    };
    (vec![words], named)
}

/// The remark on faults that the anomaly needs, although they only hit calls that its data does not pass through.
pub(super) fn side_remark(context: &AnomalyContext<'_>, faults: &[usize]) -> Option<String> {
    if faults.is_empty() {
        return None;
    }
    let faults = list(context, faults);
    Some(format!(
        "This instance also needs {faults}, which did not touch the wrong data and {ONLY_TIMING}."
    ))
}

/// What the remarks and the trigger claim, as data.
pub(super) fn necessity(context: &AnomalyContext<'_>, blame: &Blame) -> Necessity {
    match blame {
        Blame::None { .. }
        | Blame::Each { breaks_anyway: true, .. }
        | Blame::Tried(Shown { breaks_anyway: true, .. }) => Necessity::ViolatedWithoutFaults,
        Blame::Several { .. } => Necessity::NoSingleFault,
        Blame::Each { .. } | Blame::Tried(Shown { doubt: None, .. }) => {
            match context.confirmed.without {
                Some(Seen::Nothing) => Necessity::NeededForViolation,
                Some(Seen::Same) => Necessity::Unknown,
                _ => Necessity::NeededForAnomaly,
            }
        }
        _ => Necessity::Unknown,
    }
}

fn list(context: &AnomalyContext<'_>, faults: &[usize]) -> String {
    let words = |at: &usize| {
        let spared = &context.confirmed.spared;
        let usual = || fault::in_time(&targets::narrowed(context.timeline, *at, spared));
        triggered(context, *at).unwrap_or_else(usual)
    };
    text::list(&Vec::from_iter(faults.iter().map(words)))
}

/// What a failpoint did to a member: `the crash of n1 at 1.000 s (failpoint synced)`.
fn triggered(context: &AnomalyContext<'_>, at: usize) -> Option<String> {
    let point = context.timeline.run.faults[at].settings.choice("point")?;
    if !context.timeline.is_observed() {
        return None;
    }
    let stop = context.decisive(at)?;
    let point = if point == NEW_PLACE { stop.point().unwrap_or(point) } else { point };
    let (hit, names) = (stop.hit.name(), context.names(context.together(stop)));
    Some(format!("the {hit} of {names} at {} (failpoint {point})", text::moment(stop.ns)))
}

/// It says "only with" if the guarantee holds in the whole run without each one of the faults.
fn necessity_remarks(
    context: &AnomalyContext<'_>,
    faults: &str,
    breaks_anyway: bool,
) -> Vec<String> {
    let them = if context.needed().count() == 1 { "that fault" } else { "one of these faults" };
    let mut remarks = vec![format!("This instance needs {faults}")];
    match context.confirmed.without {
        _ if breaks_anyway => {}
        Some(Seen::Nothing) => return vec![format!("It occurs only with {faults}")],
        Some(Seen::Same) => return vec![format!("It occurs with {faults}")],
        Some(Seen::Elsewhere | Seen::Like) => {}
        Some(Seen::Unknown) => remarks.push(format!("A rerun without {them} was inconclusive")),
        None => {
            let outcome =
                if context.is_exit() { "all members stay up" } else { "the guarantee holds" };
            remarks.push(format!("Wrack did not test whether {outcome} without {them}"));
        }
    }
    remarks
}

/// What is known about the members of these faults.
fn members(context: &AnomalyContext<'_>, faults: &[usize]) -> Vec<String> {
    let mut remarks = Vec::new();
    for at in faults {
        let kind = &context.timeline.run.faults[*at].kind;
        let spared = context.confirmed.spared.iter().filter(|(fault, _)| fault == at);
        let names = context.names(spared.map(|(_, node)| *node));
        // A bus outage is sent to all nodes by default, but only the broker reacts to it.
        if !names.is_empty() && *kind != FaultKind::BusOutage {
            remarks.push(format!(
                "F{} also hit {names}, but the anomaly does not depend on that",
                at + 1
            ));
        }
        if context.confirmed.untested.contains(at) {
            remarks.push(format!(
                "Wrack did not test whether the {kind} fault has to hit all these nodes"
            ));
        }
    }
    remarks
}

/// The last sentences for a costly run.
fn tried(context: &AnomalyContext<'_>, shown: &Shown) -> Vec<String> {
    let faults = list(context, &shown.needed);
    let mut remarks = match (shown.doubt, context.confirmed.without) {
        (Some(_), Some(Seen::Nothing)) => vec![format!("It disappears without {faults}")],
        _ => necessity_remarks(context, &faults, shown.breaks_anyway),
    };
    let is_reset = |at: &usize| context.timeline.run.faults[*at].kind == FaultKind::ConnectionReset;
    let has_failed_call = !context.failed_calls(shown.needed.iter().copied()).is_empty();
    let doubt = |doubt| match doubt {
        _ if has_upgrade(context, &shown.needed) => NEW_VERSION.into(),
        // With other timing, resets hit other responses, so the instance always disappears.
        Doubt::Timing if shown.needed.iter().any(is_reset) => LOST_RESPONSE.into(),
        Doubt::Timing if has_failed_call => {
            "This instance disappears when later events are timed differently".into()
        }
        Doubt::Untested if has_failed_call => {
            "Wrack did not try a rerun with different timing".into()
        }
        Doubt::Timing => format!(
            "That fault {ONLY_TIMING}: this instance disappears when later events are timed differently"
        ),
        Doubt::Untested => "Wrack did not test whether that fault only affects timing".into(),
    };
    remarks.extend(shown.doubt.map(doubt));
    if shown.doubt.is_none() && context.stops(0..=u64::MAX).any(|it| context.is_past_stall(it)) {
        remarks
            .push(format!("That stall was over before these operations began, and {ONLY_TIMING}"));
    }
    if context.confirmed.is_crash_enough {
        remarks.push(
            "It also occurs with crashes instead of power failures, so unsynced data is not the cause"
                .into(),
        );
    }
    remarks.extend(members(context, &shown.needed));
    remarks.extend(earlier(context, shown));
    remarks
}

/// An upgrade changes the program, and not only its timing.
fn has_upgrade(context: &AnomalyContext<'_>, faults: &[usize]) -> bool {
    faults.iter().any(|at| context.timeline.run.faults[*at].kind == UPGRADE)
}

/// The earlier faults that were shown neither to be needed nor not to be.
fn earlier(context: &AnomalyContext<'_>, shown: &Shown) -> Option<String> {
    let Shown { others, near, are_others_tested, .. } = shown;
    // A fault that failed a write or a sync has changed more than the timing.
    let failed_call = context.failed_calls(others.iter().copied()).pop();
    let failed_call = failed_call.and_then(|call| context.failed_call(call));
    let others = others.len();
    let (earlier, they) = match (others, &near[..]) {
        (0, _) => return None,
        (1, [_]) => (list(context, near), "that"),
        (1, _) => ("one earlier fault".to_owned(), "that"),
        (_, []) => (format!("the {others} earlier faults"), "they"),
        _ => (format!("the {others} earlier faults, such as {}", list(context, near)), "they"),
    };
    let words = match are_others_tested {
        true if has_upgrade(context, near) => {
            format!("This anomaly did not recur without {earlier}. {NEW_VERSION}")
        }
        true if failed_call.is_some() => {
            format!("This anomaly did not recur without {earlier}")
        }
        true => format!("This anomaly did not recur without {earlier}, but {they} {ONLY_TIMING}"),
        false => format!("Wrack did not try a rerun without {earlier}"),
    };
    Some(match failed_call {
        Some(call) => format!("{words}. {}", call.words),
        None => words,
    })
}
