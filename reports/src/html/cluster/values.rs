//! The lines of a node's box about the affected key and the affected write.

use wrack_history::{NodeIndex, Run};
use wrack_plain_text::cluster::{caveat, progress, value};

use super::track::Track;

/// The CSS class of a line with a value.
pub(super) const CLASS: &str = "datum";

/// Each line's class and text.
pub(super) fn lines(run: &Run, node: NodeIndex, is_compact: bool) -> Vec<(&'static str, Track)> {
    let Some(cluster) = &run.picture.cluster else { return Vec::new() };
    let replica = cluster.replicas.iter().find(|replica| replica.node == node);
    let readings = replica.iter().flat_map(|replica| &replica.readings);
    let steps = cluster.progress.iter().filter(|step| step.node == node);
    vec![
        (
            CLASS,
            readings.clone().map(|(ns, reading)| (*ns, value(&cluster.key, reading))).collect(),
        ),
        ("detail", readings.map(|(ns, reading)| (*ns, caveat(*ns, reading, is_compact))).collect()),
        (CLASS, steps.filter_map(|step| Some((step.ns, progress(run, step)?))).collect()),
    ]
}
