//! The last sentence of a cause, which names the faults.

use wrack_history::duration::SECOND;
use wrack_history::fault::failpoints::NEW_PLACE;
use wrack_plain_text::{cause, fault, text};

use super::context::AnomalyContext;
use super::needed::Blame;
use super::trials::{Doubt, Shown};

const BREAKS_ANYWAY: &str = "The guarantee is also violated without faults, but this anomaly";

/// The faults that change only what happens to messages.
const OF_MESSAGES: [&str; 10] = [
    "bandwidth",
    "bus-outage",
    "byzantine",
    "duplicate",
    "grey-link",
    "latency",
    "loss",
    "offline",
    "partition",
    "reorder",
];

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
        told.contains(at) || !(is_over && OF_MESSAGES.contains(&fault.kind.as_str()))
    };
    for is_preferred in [&has_effect as &dyn Fn(&usize) -> bool, &is_near] {
        if named.iter().any(is_preferred) {
            named.retain(is_preferred);
        }
    }
    named.sort_by_key(|at| {
        let fault = &run.faults[*at];
        std::cmp::Reverse((
            told.contains(at),
            fault.effect_span_ns.map(|(_, last_ns)| last_ns).or(fault.injected_ns),
        ))
    });
    named.truncate(cause::NAMED_MAX.max(told.len()));
    named.sort_by_key(|at| run.faults[*at].injected_ns);
    named
}

/// The sentence, and the places of the faults that it names. The story has told the faults in `told`.
pub(super) fn sentence(
    context: &AnomalyContext<'_>,
    blame: &Blame,
    told: &[usize],
) -> (String, Vec<usize>) {
    let (run, all) = (context.timeline.run, blame.faults());
    let named = nearest(context, all, told);
    let list = list(context, &named);
    let words = match blame {
        Blame::None { .. } | Blame::EarlierStart if run.faults.is_empty() => {
            "The run had no faults".into()
        }
        Blame::EarlierStart => "It occurred before any fault had an effect".into(),
        Blame::Tried(shown) => return (tried(context, shown), shown.needed.clone()),
        Blame::Suspected(_) => format!("It was not tested whether it needs {list}"),
        Blame::None { is_same: true } => "It also occurs without faults".into(),
        Blame::None { is_same: false } => {
            "The guarantee is also violated without faults, at another time".into()
        }
        Blame::Each { is_complete, breaks_anyway, .. } => {
            let others = match (all.len() - named.len(), is_complete) {
                (0, true) => String::new(),
                (0, false) => "; earlier faults were not tested".into(),
                (count, _) => format!(
                    ", and {} that led up to it",
                    text::counted(count as u64, "other faults")
                ),
            };
            let subject = match breaks_anyway {
                true => BREAKS_ANYWAY,
                false => "It",
            };
            format!("{subject} occurs only with {list}{others}")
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
                cause::untested(run, active),
                active[..active.len().min(cause::NAMED_MAX)].to_vec(),
            );
        }
        Blame::Untested => {
            "The limit of reruns was reached before the faults that it needs were found".into()
        }
    };
    (words, named)
}

fn list(context: &AnomalyContext<'_>, faults: &[usize]) -> String {
    let words = |at: &usize| {
        let usual = || fault::in_time(&context.timeline.run.faults[*at]);
        triggered(context, *at).unwrap_or_else(usual)
    };
    text::list(&Vec::from_iter(faults.iter().map(words)))
}

/// What a failpoint did to a member: `the crash of n1 at 1.000 s (failpoint synced)`.
fn triggered(context: &AnomalyContext<'_>, at: usize) -> Option<String> {
    let point = context.timeline.run.faults[at].settings.choice("point")?;
    let stop = context.timeline.is_observed().then(|| context.decisive(at))??;
    let point = stop.point().filter(|_| point == NEW_PLACE).unwrap_or(point);
    let (hit, names) = (stop.hit.name(), context.names(context.together(stop)));
    Some(format!("the {hit} of {names} at {} (failpoint {point})", text::moment(stop.ns)))
}

/// The last sentences for a costly run.
fn tried(context: &AnomalyContext<'_>, shown: &Shown) -> String {
    let Shown { needed, doubt, breaks_anyway, others, near, are_others_tested } = shown;
    let mut faults = list(context, needed);
    if needed.iter().any(|at| context.timeline.run.faults[*at].effect == 0) {
        faults += ", which acted while no operation was open";
    }
    let words = match (doubt, breaks_anyway) {
        (None, false) => format!("It occurs only with {faults}"),
        (None, true) => {
            format!("{BREAKS_ANYWAY} occurs only with {faults}")
        }
        (Some(Doubt::Timing), _) => format!(
            "It disappears without {faults}. That fault may only affect timing: it also \
             disappears with other random draws after the fault"
        ),
        (Some(Doubt::Untested), _) => format!(
            "It disappears without {faults}. It was not tested whether that fault only affects \
             timing"
        ),
    };
    let (earlier, they) = match (others, &near[..]) {
        (0, _) => return words,
        (1, [_]) => (list(context, near), "that"),
        (1, _) => ("one earlier fault".to_owned(), "that"),
        (_, []) => (format!("the {others} earlier faults"), "they"),
        _ => (format!("the {others} earlier faults, such as {}", list(context, near)), "they"),
    };
    match are_others_tested {
        true => format!(
            "{words}. It also disappears without {earlier}, but {they} may only affect timing"
        ),
        false => format!("{words}. It was not tested without {earlier}"),
    }
}
