//! What users notice when it happens: wrong answers, acknowledged requests without an effect, and leaked resources.
//!
//! Violations that only the end of the run proves are left out, because they would tell the future.

use std::collections::{BTreeMap, BTreeSet};

use wrack_checkers::extent::stale_reads;
use wrack_checkers::profile::End;
use wrack_checkers::{Code, Evidence, orphans, owing_an_effect};
use wrack_history::duration::SECOND;
use wrack_history::extent::{Extent, Mark};
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, Run};

/// Somebody complains if an effect is missing, or a resource has no owner, for this long.
const PATIENCE_NS: u64 = 5 * SECOND;

/// The complaints of a run, in order of time.
pub(super) fn find(run: &Run, evidence: &Evidence<'_>, extents: &[Extent]) -> Vec<Mark> {
    let is_promised = |code: &str| run.judgements.iter().any(|judgement| judgement.code == code);
    let is_noticed = |extent: &&Extent| {
        let profile = wrack_checkers::profile(&extent.code);
        !profile.is_liveness
            && profile.end == End::Any
            && extent.code != Code::Orph
            && extent.code != Code::Lin
    };
    let mut marks =
        Vec::from_iter(extents.iter().filter(is_noticed).flat_map(|extent| extent.marks.clone()));
    // The search for other violations of linearizability stops after an effort that depends on the whole run, so their
    // number cannot be compared between runs. They count only if nothing else shows the problem.
    if let Some(linearizable) = extents.iter().find(|extent| extent.code == Code::Lin) {
        marks.extend(stale_reads(evidence));
        if marks.is_empty() {
            marks.clone_from(&linearizable.marks);
        }
    }
    if is_promised("MISS") {
        marks.extend(overdue_effects(evidence));
    }
    if is_promised("ORPH") {
        let mut noticed = BTreeSet::new();
        let leaked = orphans(evidence.facts)
            .into_iter()
            .filter(|orphan| orphan.until_ns - orphan.from_ns > PATIENCE_NS)
            .filter(|orphan| noticed.insert(orphan.resource.clone()));
        marks.extend(leaked.map(|orphan| Mark {
            ns: orphan.from_ns + PATIENCE_NS,
            operation: None,
            count: 1,
        }));
    }
    marks.order_by(|mark| (mark.ns, mark.operation));
    // One wrong answer can violate several guarantees.
    let mut seen = BTreeSet::new();
    marks.retain(|mark| mark.operation.is_none_or(|operation| seen.insert(operation)));
    marks
}

fn overdue_effects(evidence: &Evidence<'_>) -> Vec<Mark> {
    let mut effects_ns = BTreeMap::new();
    for record in evidence.facts {
        if let Fact::Effect { operation, .. } = record.fact {
            effects_ns.entry(operation).or_insert(record.ns);
        }
    }
    // A design that records no effects gives no evidence of missing ones.
    if effects_ns.is_empty() {
        return Vec::new();
    }
    let overdue = owing_an_effect(evidence).filter_map(|write| {
        let ns = write.complete.ns + PATIENCE_NS;
        let is_overdue = effects_ns.get(&write.id).is_none_or(|effect_ns| *effect_ns > ns);
        is_overdue.then_some(Mark { ns, operation: Some(write.id), count: 1 })
    });
    overdue.collect()
}
