//! Samples the lengths of the durable queues that nodes report.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::cluster::Queue;
use wrack_history::{Fact, FactRecord, NodeIndex, SmolStr};
use wrack_runner::Sampling;

const QUEUES_MAX: usize = 60;

/// Samples are evenly spaced, with an extra one at the time of the anomaly.
pub(super) fn sample(facts: &[FactRecord], end_ns: u64, anomaly_ns: u64) -> Vec<Queue> {
    let mut times =
        BTreeSet::from_iter((0..Sampling::COUNT).map(|sample| end_ns / Sampling::COUNT * sample));
    times.extend([anomaly_ns, end_ns]);
    let mut waiting = BTreeMap::<(NodeIndex, &SmolStr), BTreeSet<u64>>::new();
    let mut lengths = BTreeMap::<_, Vec<(u64, u64)>>::new();
    // A node that replays its log reports old entries again.
    let mut taken = BTreeSet::new();
    let mut facts = facts.iter().peekable();
    for ns in times {
        while let Some(record) = facts.next_if(|record| record.ns <= ns) {
            match &record.fact {
                Fact::Queued { queue, operation } if !taken.contains(&(queue, *operation)) => {
                    waiting.entry((record.node, queue)).or_default().insert(*operation);
                }
                // The node that takes an entry need not be the one that stores it.
                Fact::Taken { queue, operation } => {
                    taken.insert((queue, *operation));
                    for (_, entries) in waiting.iter_mut().filter(|((_, name), _)| *name == queue) {
                        entries.remove(operation);
                    }
                }
                _ => {}
            }
        }
        for (queue, entries) in waiting.iter().take(QUEUES_MAX) {
            lengths.entry(*queue).or_default().push((ns, entries.len() as u64));
        }
    }
    let mut queues = Vec::new();
    for ((node, name), mut lengths) in lengths.into_iter().take(QUEUES_MAX) {
        lengths.dedup_by_key(|(_, length)| *length);
        queues.push(Queue { node, name: name.clone(), lengths });
    }
    queues
}
