//! Puts a cause together: its summary, its steps in order of time, and what reruns have shown.

use wrack_history::Fact;
use wrack_history::event::LogLine;
use wrack_history::picture::{Cause, CauseAccount, CauseStep};
use wrack_history::sort::OrderBy;
use wrack_plain_text::cause::NOT_FOUND;
use wrack_plain_text::text::moment;

use super::context::{AnomalyContext, Sentence};
use super::needed::Blame;
use super::rules::Explanation;
use super::{blame, trigger};

/// The cause that a slice or a rule has found, without its anomalies and its diagram.
pub(super) fn tell(context: &AnomalyContext<'_>, mut rule: Explanation, blame: &Blame) -> Cause {
    if blame.needed().len() == 1 {
        rule.sentences.extend(failpoint(context, &rule.sentences));
    }
    let is_open =
        rule.summary.is_none() || !context.is_tested || matches!(blame, Blame::Suspected(_));
    let failed_call = is_open.then(|| last_failed_call(context)).flatten();
    let failed_ns = failed_call.as_ref().and_then(|call| call.ns);
    if rule.sentences.iter().all(|sentence| sentence.ns != failed_ns) {
        // No rerun has shown that the suspected fault matters more to an exit than the failed call.
        if context.is_exit() && failed_call.is_some() && rule.summary.take().is_some() {
            rule.known = Some("a write or sync had failed before the exit".into());
        }
        rule.sentences.extend(failed_call);
    }
    let (remarks, faults) = blame::remarks(context, blame, &context.mentioned(&rule.sentences));
    let trigger = trigger::sentence(context, blame, &faults, &rule.sentences);
    let account = CauseAccount {
        is_unexplained: rule.summary.is_none(),
        summary: rule.summary.unwrap_or_else(|| not_found(context, &faults, rule.known, failed_ns))
            + ".",
        steps: in_order(rule.sentences.into_iter()),
        remarks: remarks.into_iter().chain(rule.remarks).map(|words| words + ".").collect(),
        documented_bug: None,
        trigger: trigger.map(|words| words + "."),
        comparison: None,
    };
    Cause {
        account,
        necessity: blame::necessity(context, blame),
        has_spared_nodes: context.confirmed.spared.iter().any(|(at, _)| faults.contains(at)),
        faults: faults.into_iter().map(|at| at as u32 + 1).collect(),
        ..Cause::default()
    }
}

/// The last write or sync that failed at a member since its last start. The member may never have recovered from that.
fn last_failed_call(context: &AnomalyContext<'_>) -> Option<Sentence> {
    let has_restarted = |call: &LogLine| {
        context.timeline.facts.iter().any(|one| {
            one.node == call.node
                && matches!(one.fact, Fact::Booted { .. })
                && (call.ns..=context.at_ns).contains(&one.ns)
        })
    };
    let calls = context.failed_calls(0..context.timeline.run.faults.len());
    context.failed_call(calls.into_iter().rfind(|call| !has_restarted(call))?)
}

/// What is known about an anomaly that nothing explains, and where to look. `failed_ns` is the time of a failed write or sync.
fn not_found(
    context: &AnomalyContext<'_>,
    faults: &[usize],
    known: Option<String>,
    failed_ns: Option<u64>,
) -> String {
    if let Some(known) = known {
        return format!("{NOT_FOUND}. What is known: {known}");
    }
    let run = context.timeline.run;
    let began_ns =
        |at: &usize| context.decisive(*at).map(|stop| stop.ns).or(run.faults[*at].injected_ns);
    if let Some(ns) = faults.iter().filter_map(began_ns).min() {
        let faults = trigger::names(context, faults, &[]);
        return format!(
            "{NOT_FOUND}. The anomaly followed {faults}; see the timeline from {}",
            moment(ns.min(failed_ns.unwrap_or(ns)))
        );
    }
    let from_ns = context.named.first().map_or(context.at_ns, |first| first.invoke.ns);
    format!(
        "{NOT_FOUND}. See the timeline from {}",
        moment(from_ns.min(failed_ns.unwrap_or(from_ns)))
    )
}

fn in_order(sentences: impl Iterator<Item = Sentence>) -> Vec<CauseStep> {
    let mut timed = Vec::from_iter(sentences.scan(0, |ns, sentence| {
        *ns = sentence.ns.unwrap_or(*ns);
        let Sentence { words, frames, anchors, .. } = sentence;
        Some((*ns, CauseStep { text: words + ".", frames, anchors }))
    }));
    timed.order_by(|(ns, _)| *ns);
    timed.into_iter().map(|(_, step)| step).collect()
}

/// The stop at a failpoint that the anomaly needs, if there was only one and its rule has not told it.
fn failpoint(context: &AnomalyContext<'_>, sentences: &[Sentence]) -> Option<Sentence> {
    let stops = context.stops(0..=context.at_ns).filter(|stop| stop.failpoint.is_some());
    let [stop] = Vec::from_iter(stops)[..] else { return None };
    let is_told = sentences.iter().any(|sentence| sentence.fault_ns == Some(stop.ns));
    (!is_told).then(|| context.stopped(stop))
}
