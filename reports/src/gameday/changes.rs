//! The change log that a team reads: deploys, restores and other changes that somebody made on purpose.

use wrack_history::monitoring::Observation;
use wrack_history::sort::OrderBy;
use wrack_history::trace::ControlContent;
use wrack_history::{FaultKind, NodeIndex};
use wrack_scenario::Change;

use crate::text;

/// The changes of the story and of the run before this time, the latest first.
pub(super) fn until(observation: &Observation, of_story: &[Change], until_ns: u64) -> Vec<Change> {
    let run = &observation.run;
    let mut all = of_story.to_vec();
    for (at_ns, node, control) in &observation.monitoring.controls {
        let node = run.nodes.get(usize::from(*node)).cloned();
        all.extend(of_control(control).map(|text| Change { at_ns: *at_ns, node, text }));
    }
    for fault in &run.faults {
        let (at_ns, text) = match FaultKind::from_name(&fault.kind) {
            Some(FaultKind::Backup) => (fault.injected_ns, "Backup of the disk completed"),
            Some(FaultKind::Restore) => (fault.healed_ns, "Disk restored from the latest backup"),
            _ => continue,
        };
        let Some(at_ns) = at_ns else { continue };
        all.extend(fault.nodes.iter().map(|node| Change {
            at_ns,
            node: Some(node.clone()),
            text: text.into(),
        }));
    }
    all.retain(|change| change.at_ns < until_ns);
    all.order_by(|change| std::cmp::Reverse(change.at_ns));
    all
}

/// Controls that stand for a failure are no changes, so nobody logs them.
fn of_control(control: &ControlContent) -> Option<String> {
    let setting =
        |name: &str| control.settings.0.get(name).map(|setting| text::label(&setting.to_string()));
    Some(match (control.name.as_str(), control.is_over) {
        ("deploy", false) => "Version 2 deployed".into(),
        ("deploy", true) => "Rolled back to version 1".into(),
        ("relay-scale", false) => format!("Relays scaled to {}", setting("count")?),
        ("ttl", false) => format!("Time to live changed to {}", setting("ttl")?),
        ("retention-cut", false) => format!("Retention changed to {}", setting("retention")?),
        ("relay-scale" | "ttl" | "retention-cut", true) => "The last change was reverted".into(),
        ("replay", false) => "A replay was started by hand".into(),
        _ => return None,
    })
}

/// Whether a node runs the version of a deploy just before this time.
pub(super) fn has_new_version(observation: &Observation, node: NodeIndex, until_ns: u64) -> bool {
    let mut controls = observation.monitoring.controls.iter();
    let last = controls.rfind(|(ns, other, control)| {
        *ns < until_ns && *other == node && control.name == FaultKind::Deploy
    });
    last.is_some_and(|(.., control)| !control.is_over)
}
