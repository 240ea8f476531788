//! A scenario whose file was moved or renamed keeps its place in baseline and policy.

use wrack_history::gate::{Class, Finding, Level};
use wrack_scenario::Policy;

use super::{Known, plain};
use crate::baseline::{Baseline, BaselineGroup};
use crate::observed::Observed;

/// Policy and baseline with today's names of scenarios, and a note for each new name.
///
/// A group has moved if its name did not run, and a group with a new name has the same variant and the same runs.
pub(super) fn follow(
    known: &Known<'_>,
    observed: &[Observed],
) -> (Policy, Option<Baseline>, Vec<Finding>) {
    let (mut policy, mut notes) = (known.policy.clone(), Vec::new());
    let Some(mut baseline) = known.baseline.cloned() else { return (policy, None, notes) };
    for group in observed {
        if baseline.group(&group.scenario, &group.variant).is_some() {
            continue;
        }
        let has_moved = |old: &&mut BaselineGroup| {
            old.variant == group.variant
                && old.has_runs_of(group)
                && observed.iter().all(|other| other.scenario != old.scenario)
        };
        let candidates = baseline.groups.iter_mut().filter(has_moved);
        let Some(old) = candidates.min_by_key(|old| old.scenario_hash != group.scenario_hash)
        else {
            continue;
        };
        let name = std::mem::replace(&mut old.scenario, group.scenario.clone());
        let allowed = policy.allowed.iter_mut();
        let allowed = allowed.filter(|one| one.scenario == name && one.variant == group.variant);
        allowed.for_each(|one| one.scenario.clone_from(&group.scenario));
        let text = format!("the scenario {name} of the baseline is now {}", group.scenario);
        notes.push(plain(Level::Note, Class::Ongoing, "baseline", &text));
    }
    notes.dedup();
    (policy, Some(baseline), notes)
}
