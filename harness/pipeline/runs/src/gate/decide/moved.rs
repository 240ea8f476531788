//! A scenario whose file was moved or renamed keeps its place in baseline and policy, and so does a finding whose
//! name has changed in an upgrade.

use std::collections::BTreeSet;

use wrack_history::gate::{Class, Finding, Level, Problem};
use wrack_scenario::{Allowance, Policy};

use super::{Known, allowance, plain};
use crate::gate::baseline::{Baseline, BaselineGroup};
use crate::gate::observed::Observed;
use crate::tally::Breach;

/// The revision of the engine from which an exit is named by its fatal error.
const EXITS_RENAMED: u32 = 23;

/// Policy and baseline with today's names, and a note for each new name of a scenario.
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
    for group in observed {
        follow_objectives(group, &mut policy, &mut baseline);
        let mut groups = baseline.groups.iter_mut();
        if let Some(old) =
            groups.find(|old| old.scenario == group.scenario && old.variant == group.variant)
        {
            follow_excesses(group, &mut policy, old);
            if baseline.revision < EXITS_RENAMED {
                follow_exits(group, &mut policy, old);
            }
        }
    }
    (policy, Some(baseline), notes)
}

/// A short name that several objectives share stands for each of them that is a finding now.
fn follow_objectives(group: &Observed, policy: &mut Policy, baseline: &mut Baseline) {
    let today = |finding: &str| {
        let longer = group
            .short_names
            .iter()
            .filter(|(_, short)| Problem::named(finding) == Problem::Objective(short));
        let longer = longer.map(|(name, _)| Problem::Objective(name).name());
        let seen = Vec::from_iter(longer.filter(|name| group.seen.contains_key(name)));
        if seen.is_empty() { vec![finding.to_owned()] } else { seen }
    };
    let is_its =
        |scenario: &str, variant: &str| scenario == group.scenario && variant == group.variant;
    for one in
        Vec::from_iter(policy.allowed.extract_if(.., |one| is_its(&one.scenario, &one.variant)))
    {
        policy.allowed.extend(
            today(&one.finding).into_iter().map(|finding| Allowance { finding, ..one.clone() }),
        );
    }
    for old in baseline.groups.iter_mut().filter(|old| is_its(&old.scenario, &old.variant)) {
        for (name, count) in std::mem::take(&mut old.findings) {
            old.findings.extend(today(&name).into_iter().map(|name| (name, count)));
        }
    }
}

/// In a baseline of an earlier release, `SUM` also stands for `SUM (too many)`. So does an allowance, unless the baseline
/// shows that it is about a loss.
fn follow_excesses(group: &Observed, policy: &mut Policy, old: &mut BaselineGroup) {
    let names = BTreeSet::from_iter(group.seen.keys().chain(old.findings.keys()).cloned());
    for name in names {
        let Some(short) = name.strip_suffix(Breach::TOO_MANY) else { continue };
        let has_both = group.seen.contains_key(short);
        if let Some(count) = old.findings.get(short).copied() {
            if old.separates_too_many {
                continue;
            }
            old.findings.insert(name.clone(), count);
            if !has_both {
                old.findings.remove(short);
            }
        }
        let position = |finding: &str| {
            policy.allowed.iter().position(|one| {
                one.scenario == group.scenario
                    && one.variant == group.variant
                    && one.finding == finding
            })
        };
        let (Some(index), None) = (position(short), position(&name)) else { continue };
        if has_both {
            policy.allowed.push(policy.allowed[index].clone());
        }
        policy.allowed[index].finding = name;
    }
}

/// An exit of the baseline that no seed showed stands for one new exit whose name differs only in the error.
fn follow_exits(group: &Observed, policy: &mut Policy, old: &mut BaselineGroup) {
    for name in group.seen.keys().filter(|name| without_error(name).is_some()) {
        if old.findings.contains_key(name) {
            continue;
        }
        let is_former = |former: &String, _: &mut u64| {
            !group.seen.contains_key(former) && without_error(former) == without_error(name)
        };
        let Some((former, count)) = old.findings.extract_if(.., is_former).next() else { continue };
        old.findings.insert(name.clone(), count);
        if let Some(allowed) = allowance(policy, group, &former).cloned() {
            policy.allowed.push(Allowance { finding: name.clone(), ..allowed });
        }
    }
}

/// The parts around the error in a stored name such as `EXIT 'web exits with code 1, TypeError' after a restart`.
fn without_error(name: &str) -> Option<(&str, &str)> {
    let (exit, conditions) = name.strip_prefix("EXIT '")?.rsplit_once("' ")?;
    Some((exit.split(", ").next()?, conditions))
}
