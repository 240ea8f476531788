//! The short sentence that says which faults triggered an anomaly.

use wrack_history::FaultKind;
use wrack_plain_text::text;

use super::context::{AnomalyContext, Sentence};
use super::needed::Blame;
use super::rerun::Seen;

/// `Triggered by partition F1`; `None` if reruns have shown nothing. `named` has the faults that the cause names.
pub(super) fn sentence(
    context: &AnomalyContext<'_>,
    blame: &Blame,
    named: &[usize],
    steps: &[Sentence],
) -> Option<String> {
    let faults = names(context, named, steps);
    Some(match blame {
        _ if context.timeline.run.faults.is_empty() => "The run had no faults".into(),
        Blame::EarlierStart => "It happened before any fault had an effect".into(),
        Blame::None { is_same: true } => "It also happens without faults".into(),
        Blame::None { is_same: false } => WITHOUT_FAULTS.into(),
        Blame::Each { faults: all, breaks_anyway, .. } => {
            let more = match all.len() - named.len() {
                0 => String::new(),
                count => format!(", together with {}", text::counted(count as u64, "other faults")),
            };
            format!("Triggered by {faults}{more}{}", other_triggers(context, *breaks_anyway))
        }
        Blame::Tried(shown) => {
            let verb = if shown.doubt.is_some() { "Possibly triggered" } else { "Triggered" };
            format!("{verb} by {faults}{}", other_triggers(context, shown.breaks_anyway))
        }
        Blame::Several { enough: Some(_) } => {
            format!("Triggered by {faults}. {}", other_faults(context))
        }
        Blame::Several { enough: None } => "Several faults in this run trigger it".into(),
        Blame::Remote | Blame::Suspected(_) | Blame::Untested | Blame::NotRepeated { .. } => {
            return None;
        }
    })
}

const WITHOUT_FAULTS: &str = "The guarantee is also violated without faults";

fn other_faults(context: &AnomalyContext<'_>) -> &'static str {
    if context.is_exit() {
        return "Without it, other faults still make a member exit";
    }
    "Without it, other faults still break the guarantee"
}

fn other_triggers(context: &AnomalyContext<'_>, breaks_anyway: bool) -> String {
    if breaks_anyway {
        return format!(". {WITHOUT_FAULTS}");
    }
    if !matches!(context.confirmed.without, Some(Seen::Elsewhere | Seen::Like | Seen::Same)) {
        return String::new();
    }
    // Otherwise the rerun still had some of the named faults, or the same fault on other nodes.
    if context.needed().count() == 1 && context.confirmed.spared.is_empty() {
        return format!(". {}", other_faults(context));
    }
    ". That is not the only way to trigger it".into()
}

/// `partition F1 and the crash of n2 (F3)`
pub(super) fn names(context: &AnomalyContext<'_>, faults: &[usize], steps: &[Sentence]) -> String {
    text::list(&Vec::from_iter(faults.iter().map(|at| name(context, *at, steps))))
}

fn name(context: &AnomalyContext<'_>, at: usize, steps: &[Sentence]) -> String {
    let number = at + 1;
    let kind = &context.timeline.run.faults[at].kind;
    let mut stops = Vec::from_iter(context.stops(0..=u64::MAX).filter(|stop| stop.fault == at));
    // A failpoint can fire many times. The steps say which time mattered.
    let is_told = |ns| steps.iter().any(|step| step.fault_ns == Some(ns));
    if stops.iter().any(|stop| stop.failpoint.is_some() && is_told(stop.ns)) {
        stops.retain(|stop| is_told(stop.ns));
    }
    match (FaultKind::from_name(kind), &stops[..]) {
        (
            Some(
                FaultKind::Crash
                | FaultKind::Pause
                | FaultKind::PowerFailure
                | FaultKind::Failpoint,
            ),
            [stop],
        ) => format!("the {} of {} (F{number})", stop.hit.name(), context.name(stop.node)),
        (Some(FaultKind::Failpoint), [stop, ..]) => format!("{} F{number}", stop.hit.name()),
        (Some(FaultKind::Loss), _) => format!("message loss F{number}"),
        (Some(FaultKind::Duplicate), _) => format!("message duplication F{number}"),
        (Some(FaultKind::Reorder), _) => format!("message reordering F{number}"),
        (Some(FaultKind::Drift), _) => format!("clock drift F{number}"),
        _ => format!("{} F{number}", kind.replace('-', " ")),
    }
}
