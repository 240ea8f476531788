//! The ways in which an operation goes wrong. The first rule that applies tells the cause.
//!
//! A rule states only what the record shows, and only of faults that the anomaly needs.

mod answers;
mod changes;
mod nodes;
mod outage;

use super::scene::{Scene, only_reads};

/// Sentences without their full stops.
#[derive(Default)]
pub(super) struct Told {
    pub sentences: Vec<String>,
    /// Whether they say what went wrong, and not only what happened before.
    pub explains: bool,
}

fn told(sentences: impl IntoIterator<Item = Option<String>>) -> Option<Told> {
    Some(Told { sentences: sentences.into_iter().flatten().collect(), explains: true })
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
    interrupted,
];

/// The number of the rule that applies, and what it tells.
pub(super) fn tell(scene: &Scene<'_>) -> (Option<usize>, Told) {
    let mut rules = RULES.iter().enumerate();
    rules.find_map(|(number, rule)| Some((Some(number), rule(scene)?))).unwrap_or_default()
}

/// The stops that the last operations met.
fn interrupted(scene: &Scene<'_>) -> Option<Told> {
    let last = &scene.named[scene.named.len().saturating_sub(2)..];
    let mut sentences = Vec::from_iter(last.iter().filter_map(|one| match only_reads(one) {
        true => scene.record.origin(one).and_then(|by| scene.last_restart(by.node, 0, by.sent_ns)),
        false => scene.interrupted(one),
    }));
    sentences.dedup();
    Some(Told { sentences, explains: false })
}
