//! The ways in which an operation goes wrong. The first rule that applies tells the cause.
//!
//! A rule states only what the record shows. [`as_it_ran`] applies to any anomaly.

mod answers;
mod changes;
mod nodes;
mod outage;

use wrack_history::{Anomaly, Fact, NodeIndex, Operation, SmolStr};

use super::record::Record;
use super::scene::{Scene, only_reads};

/// Sentences without their full stops, and the nodes that they are about.
#[derive(Default)]
pub(super) struct Told {
    pub sentences: Vec<String>,
    pub nodes: Vec<NodeIndex>,
}

fn told(
    nodes: impl IntoIterator<Item = NodeIndex>,
    sentences: impl IntoIterator<Item = Option<String>>,
) -> Option<Told> {
    Some(Told {
        sentences: sentences.into_iter().flatten().collect(),
        nodes: nodes.into_iter().collect(),
    })
}

type Rule = fn(&Scene<'_>) -> Option<Told>;

const RULES: [Rule; 14] = [
    nodes::orphan,
    outage::no_leader,
    outage::overload,
    changes::executed_twice,
    answers::replaced_leader,
    changes::acknowledged_before_sync,
    changes::stopped_midway,
    changes::lost_message,
    changes::not_passed_on,
    answers::outdated_answer,
    changes::overtaken,
    changes::race,
    nodes::of_nodes,
    as_it_ran,
];

/// The number of the rule that applies, and what it tells.
pub(super) fn tell(record: &Record<'_>, anomaly: &Anomaly, needed: &[SmolStr]) -> (usize, Told) {
    let named = record.named(anomaly);
    let (reads, changes): (Vec<&Operation>, Vec<_>) =
        named.iter().copied().partition(|one| only_reads(one));
    let read = reads.into_iter().filter(|one| one.is_ok()).max_by_key(|one| one.complete.ns);
    let (at_ns, needs_faults) = (record.time_of(anomaly), !needed.is_empty());
    let scene = Scene { record, anomaly, at_ns, needs_faults, named, changes, read };
    RULES
        .iter()
        .enumerate()
        .find_map(|(number, rule)| Some((number, rule(&scene)?)))
        .unwrap_or_default()
}

/// What became of the last operations.
fn as_it_ran(scene: &Scene<'_>) -> Option<Told> {
    let record = scene.record;
    let mut told = Told::default();
    for one in &scene.named[scene.named.len().saturating_sub(2)..] {
        let (answer, words) = scene.answered(one).unzip();
        let effect = record.noted(one).find(|noted| matches!(noted.fact, Fact::Effect { .. }));
        let elsewhere =
            effect.filter(|effect| answer.is_none_or(|answer| answer.node != effect.node));
        told.sentences.extend(elsewhere.and_then(|effect| Some(scene.took(one, effect.node)?.1)));
        told.sentences.extend(words);
        told.sentences.extend(match only_reads(one) {
            true => answer.and_then(|by| scene.last_restart(by.node, 0, by.sent_ns)),
            false => scene.interrupted(one),
        });
        told.nodes.extend(answer.map(|answer| answer.node));
    }
    Some(told)
}
