//! Follows one write through the nodes.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::cluster::{Progress, Stage};
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, FactRecord, Operation};

use super::Response;

const STEPS_MAX: usize = 200;

pub(super) fn follow(
    facts: &[FactRecord],
    responses: &[Response<'_>],
    write: &Operation,
) -> Vec<Progress> {
    let operation = write.id;
    let mut positions = BTreeMap::<_, BTreeSet<u64>>::new();
    let mut steps = Vec::new();
    for FactRecord { ns, node, fact } in facts {
        let stage = match fact {
            Fact::Delivered { updates, .. }
                if updates.iter().any(|update| update.operation == operation) =>
            {
                Stage::Applied(1)
            }
            _ if fact.operation() != Some(operation) => continue,
            Fact::Effect { key, position, .. } => {
                // A node that replays its log reports the same position again.
                let known = positions.entry((node, key)).or_default();
                known.insert(*position);
                Stage::Applied(known.len() as u32)
            }
            Fact::Queued { .. } => Stage::Queued,
            Fact::Taken { .. } => Stage::Dequeued,
            Fact::Prepared { .. } => Stage::Prepared,
            Fact::Settled { committed: true, .. } => Stage::Committed,
            Fact::Settled { committed: false, .. } => Stage::Aborted,
            _ => continue,
        };
        steps.push(Progress { ns: *ns, node: *node, operation, stage });
    }
    if let Some(&(node, _)) = responses.iter().find(|(_, answered)| answered.id == operation)
        && steps.iter().all(|step| step.node != node)
    {
        steps.push(Progress { ns: write.complete.ns, node, operation, stage: Stage::Acknowledged });
    }
    steps.order_by(|step| step.ns);
    steps.truncate(STEPS_MAX);
    steps
}
