//! Puts a cause together: its decisive statement, its steps in order of time, and what was tested.

use wrack_history::picture::{CauseAccount, CauseStep};
use wrack_plain_text::cause::NOT_FOUND;

use super::blame;
use super::context::{AnomalyContext, Sentence};
use super::needed::Blame;
use super::rules::Explanation;
use super::wording::Wording;

/// The account of what a rule and the comparison with the reference have found, and the numbers of the faults that it names.
pub(super) fn tell(
    context: &AnomalyContext<'_>,
    mut rule: Explanation,
    departure: Explanation,
    blame: &Blame,
) -> (CauseAccount, Vec<u32>) {
    rule.sentences
        .extend(failpoint(context, &rule.sentences).filter(|_| blame.needed().len() == 1));
    let (mut remarks, faults) = blame::remarks(context, blame, &context.mentioned(&rule.sentences));
    let summary = match departure.summary.or_else(|| witness(context)).or(rule.summary) {
        Some(summary) => summary,
        None if rule.explains => remarks.remove(0),
        None => NOT_FOUND.into(),
    };
    let account = CauseAccount {
        documented_bug: None,
        trigger: None,
        comparison: None,
        summary: summary + ".",
        steps: in_order(rule.sentences.into_iter().chain(departure.sentences)),
        remarks: remarks.into_iter().chain(rule.remarks).map(|words| words + ".").collect(),
    };
    (account, faults.into_iter().map(|at| at as u32 + 1).collect())
}

fn in_order(sentences: impl Iterator<Item = Sentence>) -> Vec<CauseStep> {
    let mut timed = Vec::from_iter(sentences.scan(0, |ns, sentence| {
        *ns = sentence.ns.unwrap_or(*ns);
        Some((*ns, CauseStep { text: sentence.words + ".", frames: sentence.frames, anchors: vec![] }))
    }));
    timed.sort_by_key(|(ns, _)| *ns);
    timed.into_iter().map(|(_, step)| step).collect()
}

fn witness(context: &AnomalyContext<'_>) -> Option<String> {
    let wording = Wording { context, own: context.steps, reference: &[], name: "" };
    Some(format!("The state first goes wrong in this step: {}", wording.step(context.witness()?)))
}

/// The stop at a failpoint that the anomaly needs, if there was only one and its rule has not told it.
fn failpoint(context: &AnomalyContext<'_>, sentences: &[Sentence]) -> Option<Sentence> {
    let stops = context.stops(0..=context.at_ns).filter(|stop| stop.failpoint.is_some());
    let [stop] = Vec::from_iter(stops)[..] else { return None };
    let is_told = sentences.iter().any(|sentence| sentence.fault_ns == Some(stop.ns));
    (!is_told).then(|| context.stopped(stop))
}
