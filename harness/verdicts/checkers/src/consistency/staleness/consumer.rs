//! The staleness of a consumer, which receives changes as events and answers no reads.
//!
//! A design has one if it queues changes in an `outbox`, or if the node that records the effects
//! also records them as `processed`. The consumer is judged as if it were read all the time: it
//! lacks a change from its acknowledgement until its effect.

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_guarantees::sequential::is_acknowledged_change;
use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, Conflict, Fact, FactRecord, NodeIndex, Operation, duration};

use super::measure::{Measure, VISIBILITY};
use crate::Evidence;
use crate::explanation::Wording;
use crate::phrase::request;
use crate::support::anomaly::anomaly_of;
use crate::support::tally::{KeepFirst, Sizes};
use crate::support::words::{done_at, node};

/// Returns the largest staleness of the consumer; `None` if there is none, or no change for it.
pub(super) fn judge<'h>(measure: &mut Measure<'_, 'h, '_>, evidence: &Evidence<'h>) -> Option<u64> {
    let consumer = consumer(evidence.facts)?;
    let mut arrived = FxHashMap::<u64, u64>::default();
    for effect in evidence.lasting_effects() {
        arrived.entry(effect.operation).or_insert(effect.ns);
    }
    let mut sizes = Sizes::new("staleness of the consumer", "ns");
    let (mut visibility, mut late) = (Sizes::new(VISIBILITY, "ns"), FxHashSet::default());
    let operations = evidence.history.operations.iter();
    let mut changes: Vec<&Operation> =
        operations.filter(|one| is_acknowledged_change(one)).collect();
    changes.order_by(|change| change.complete);
    for change in changes.iter().copied() {
        let arrived_ns = arrived.get(&change.id).copied();
        let ns = arrived_ns.unwrap_or(evidence.phases.end_ns).saturating_sub(change.complete.ns);
        sizes.record_alone(ns);
        measure.series.consumer.push((change.complete.ns, ns));
        visibility.record(change, ns);
        if ns > measure.bound {
            measure.judgement.census.note_at(change.complete.ns + measure.bound);
        }
        if ns > measure.bound && late.insert(&change.key) {
            let anomaly = anomaly(evidence, consumer, (change, arrived_ns), measure.bound);
            measure.judgement.keep_first(anomaly, Conflict::unmet(change));
        }
        if arrived_ns.is_none() {
            measure.never_arrives(change, ns, true);
            if ns <= measure.bound && late.is_empty() {
                let what = evidence.names().keyed(change);
                let why = format!(
                    "the run ended before the time limit was up, and the consumer had not yet \
                     processed {what}"
                );
                measure.judgement.doubt(why);
            }
        }
    }
    changes.first()?;
    measure.judgement.examine("changes for the consumer", changes.len() as u64);
    // Reads go to the source of the events, so a change is visible last at the consumer.
    if visibility.max() >= measure.visibility.max() {
        measure.visibility = visibility;
        if let Some(all) = &mut measure.series.visibility {
            all.clone_from(&measure.series.consumer);
        }
    }
    let most = sizes.max();
    sizes.tell(&mut measure.judgement);
    Some(most)
}

/// Whether there is a consumer, and its node if it has processed anything.
fn consumer(facts: &[FactRecord]) -> Option<Option<NodeIndex>> {
    let applies = facts.iter().find(|record| matches!(record.fact, Fact::Effect { .. }));
    let applies = applies.map(|record| record.node);
    let shows_one = |record: &FactRecord| match &record.fact {
        Fact::Queued { queue, .. } => queue == "outbox",
        Fact::Processed { .. } => Some(record.node) == applies,
        _ => false,
    };
    facts.iter().any(shows_one).then_some(applies)
}

fn anomaly(
    evidence: &Evidence<'_>,
    consumer: Option<NodeIndex>,
    (change, arrived_ns): (&Operation, Option<u64>),
    bound: u64,
) -> Anomaly {
    let name = consumer.map_or("the consumer".to_owned(), |index| node(evidence.nodes, index));
    let later = |ns: u64| duration::beside(ns - change.complete.ns, bound);
    let arrival = match arrived_ns {
        Some(ns) => format!("did not process it until {} later", later(ns)),
        None => format!(
            "still had not processed it when the run ended {} later",
            later(evidence.phases.end_ns)
        ),
    };
    let explanation = Wording::new(
        "Consumer lag",
        format!(
            "{} was acknowledged at {}, but {name} {arrival} (limit {})",
            request(change),
            done_at(change),
            duration::format(bound)
        ),
    );
    Anomaly {
        at_ns: Some(change.complete.ns + bound),
        nodes: consumer.into_iter().collect(),
        ..anomaly_of(change, explanation)
    }
}
