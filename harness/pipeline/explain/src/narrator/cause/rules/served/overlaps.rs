//! Changes that were in flight at the same time. They count as a race only if the anomaly needs concurrency.

use wrack_checkers::explanation::is_excess;
use wrack_history::Operation;
use wrack_plain_text::operation::request;
use wrack_plain_text::text;

use super::super::{Explanation, members};
use super::chosen;
use crate::narrator::cause::context::AnomalyContext;
use crate::narrator::cause::rerun::Seen;

/// Whether the anomaly's changes overlapped, and no stall has shown a race yet.
pub fn has_untested_overlaps(context: &AnomalyContext<'_>) -> bool {
    let told = || chosen::operations(context, &members::hits(context));
    context.race.is_none() && context.stall.is_none() && overlaps(context, &told()).is_some()
}

/// What the overlaps of these operations mean; `None` if they cannot explain the anomaly, or if that was not tested.
pub fn explain(context: &AnomalyContext<'_>, told: &[&Operation]) -> Option<Explanation> {
    let overlaps = overlaps(context, told)?;
    let race = Some(format!("Probably a race: {overlaps}"));
    let nothing = Explanation::default();
    Some(match context.when_serial {
        _ if context.stall.is_some() => Explanation { summary: race, ..nothing },
        Some(Seen::Nothing) => {
            let remark = "The guarantee holds if the same operations run one at a time".into();
            Explanation { summary: race, remarks: vec![remark], ..nothing }
        }
        None | Some(Seen::Unknown) => return None,
        Some(Seen::Elsewhere | Seen::Like | Seen::Same) => {
            let known = "the guarantee also breaks if the same operations run one at a time".into();
            Explanation { known: Some(known), ..nothing }
        }
    })
}

/// The changes and transactions that succeeded and were open at the same time.
fn overlaps(context: &AnomalyContext<'_>, told: &[&Operation]) -> Option<String> {
    // Operations overlap all the time. That explains something only where nothing has failed.
    if context.is_outage() || !context.is_of_timing() && context.needed().count() > 0 {
        return None;
    }
    let counts =
        |one: &&Operation| one.is_ok() && (one.function == "txn" || !context.only_reads(one));
    let all = Vec::from_iter(told.iter().copied().filter(counts));
    let pairs = (0..all.len()).flat_map(|late| (0..late).map(move |early| [early, late]));
    let overlap = |[one, other]: [&Operation; 2]| {
        let from_ns = one.invoke.ns.max(other.invoke.ns);
        let span = text::span(from_ns, one.complete.ns.min(other.complete.ns));
        let words =
            format!("{} and {} were both in flight from {span}", request(one), request(other));
        // In either order, two writes leave the value of one of them.
        let is_unseen = |it: &Operation| {
            it.function == "write" && context.read.is_some_and(|read| read.result != it.argument)
        };
        // Racing increments can lose an update, but do not make a counter too high.
        let only_adds = [one, other]
            .iter()
            .all(|change| change.function == "increment" && change.argument.as_integer() > Some(0));
        let is_overcount = only_adds && is_excess(context.anomaly);
        let can_explain = !(is_overcount || is_unseen(one) && is_unseen(other));
        (can_explain && !one.precedes(other) && !other.precedes(one)).then_some(words)
    };
    let all = Vec::from_iter(pairs.filter_map(|pair| overlap(pair.map(|at| all[at]))));
    (!all.is_empty()).then(|| all.join("; "))
}
