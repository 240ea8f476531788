//! Keeps the faults that a swarm has drawn for a running system within its `[system.search]`.

use wrack_history::fault::failpoints::is_aiming_pause;
use wrack_history::setting::Delay;
use wrack_history::sort::OrderBy;
use wrack_history::{Fault, FaultKind, ScheduledFault, Setting, SmolStr, Target};
use wrack_nemesis::profile::{FaultProfile, StopTime};
use wrack_nemesis::swarm::stream;
use wrack_scenario::System;
use wrack_scenario::system::SearchLimits;

pub(super) fn narrow(faults: &mut Vec<ScheduledFault>, system: &System, seed: u64) {
    let limits = &system.search;
    faults.retain(|one| {
        let Fault { kind, settings } = &one.fault;
        let only_aims = is_aiming_pause(kind, settings);
        limits.allows(kind) && (limits.allows(&acts_as(&one.fault)) || only_aims && may_aim(limits))
    });
    faults.iter_mut().for_each(|fault| bound(fault, limits));
    if !limits.spared.is_empty() {
        faults.retain_mut(|ScheduledFault { id, fault, .. }| {
            let mut exposed = system.nodes.clone();
            exposed.retain(|name| !limits.spared.contains(name));
            stream(seed, "exposed members", (*id).into()).shuffle(&mut exposed);
            let first = system.first_members();
            exposed.order_by(|name| !first.contains(name));
            aim_only_at(&exposed, fault).is_some()
        });
    }
}

/// Whether a brief pause may aim a disk fault at a call. `faults` need not list `pause` for that.
pub(super) fn may_aim(limits: &SearchLimits) -> bool {
    !limits.without.iter().any(|kind| *kind == FaultKind::Pause)
}

/// The kind of a fault; for a failpoint, that of its action. A stall is the pause of one thread.
fn acts_as(fault: &Fault) -> SmolStr {
    match FaultProfile::of(&fault.kind, &fault.settings).stops {
        Some((hit, StopTime::AtFailpoint)) => FaultKind::from(hit).into(),
        _ => fault.kind.clone(),
    }
}

/// Limits the size of a fault that has one, and otherwise its duration.
pub(crate) fn bound(
    ScheduledFault { fault, lasts_ns, .. }: &mut ScheduledFault,
    limits: &SearchLimits,
) {
    let bounds = [fault.kind.clone(), acts_as(fault)].map(|kind| limits.fault_bounds_ns.get(&kind));
    let Some(&most_ns) = bounds.into_iter().flatten().min() else { return };
    let is_size = |name: &str| matches!(name, "delay" | "down" | "length" | "offset");
    match fault.settings.0.iter_mut().find(|(name, _)| is_size(name)).map(|(_, size)| size) {
        Some(Setting::Offset(ns)) => {
            *ns = ns.signum() * ns.unsigned_abs().min(most_ns).cast_signed()
        }
        Some(Setting::Duration(ns)) => *ns = most_ns.min(*ns),
        Some(Setting::Delay(Delay::Uniform { min_ns, max_ns })) => {
            (*min_ns, *max_ns) = (most_ns.min(*min_ns), most_ns.min(*max_ns));
        }
        _ => *lasts_ns = lasts_ns.map(|ns| ns.min(most_ns)),
    }
}

/// Replaces the targets of a fault by some of these members. `None` if it names only others.
fn aim_only_at(exposed: &[SmolStr], Fault { kind, settings }: &mut Fault) -> Option<()> {
    if FaultProfile::of_kind(kind).changes_load {
        return Some(());
    }
    let mut target = settings.target("target").unwrap_or(Target::All);
    if *kind == FaultKind::Partition {
        // Other shapes choose their sides among all members.
        settings.0.insert("shape".into(), Setting::Choice("isolate".into()));
        target = settings.target("target").unwrap_or(Target::Count(1));
    }
    settings.0.insert("target".into(), among(exposed, &target)?);
    if let Some(along) = settings.target("along") {
        settings.0.insert("along".into(), among(exposed, &along)?);
    }
    Some(())
}

fn among(exposed: &[SmolStr], target: &Target) -> Option<Setting> {
    let mut names = exposed.to_vec();
    match target {
        Target::All => {}
        Target::Node(name) => names.retain(|one| one == name),
        Target::Nodes(named) => names.retain(|one| named.contains(one)),
        Target::Count(count) => names.truncate(*count as usize),
        Target::Majority => names.truncate(exposed.len() / 2 + 1),
        // A spared member may have the role.
        Target::Role(_) | Target::Random(_) | Target::Minority | Target::Source => {
            names.truncate(1)
        }
        Target::Clients => return Some(Setting::Target(Target::Clients)),
    }
    names.sort();
    (!names.is_empty()).then_some(Setting::Target(Target::Nodes(names)))
}
