//! Makes the faults that a swarm has drawn for a running system act on it.

use wrack_history::duration::SECOND;
use wrack_history::{FaultKind, ScheduledFault, Setting, Target, When};
use wrack_nemesis::http_failure::{ACTIONS, OF_ACTIONS};
use wrack_nemesis::swarm::stream;
use wrack_scenario::System;
use wrack_scenario::system::{EXTERNAL_API, GRACEFUL_STOP, HTTP_FAILURE};

/// A member that needs all of its grace must still be back within the bound of LIVE.
const GRACE_NS_MAX: u64 = 5 * SECOND;

/// Gives the faults targets and settings with which they can act.
pub(super) fn aim(faults: &mut Vec<ScheduledFault>, system: &System, seed: u64) {
    aim_at_one_member(faults, system, seed);
    aim_at_applications(faults, system, seed);
    faults.iter_mut().for_each(|fault| aim_at_links(fault, system, seed));
    super::limits::narrow(faults, system, seed);
}

/// Moves the faults that a system lists in `tolerates` to one member that tolerates them. Damage outlasts its fault, so
/// on several members it could destroy all copies of a value.
fn aim_at_one_member(faults: &mut Vec<ScheduledFault>, system: &System, seed: u64) {
    let kinds = system.kinds.iter().filter(|kind| !kind.tolerates.is_empty());
    let members = Vec::from_iter(
        kinds.flat_map(|kind| kind.members.clone()).filter(|one| !system.is_spare(*one)),
    );
    let Some(&member) = stream(seed, "damaged member", 0).pick(&members) else { return };
    let target = Setting::Target(Target::Node(system.nodes[member].clone()));
    // A disk error that waits for a pause at a call site needs that pause on its own member.
    let waits_for_pause = faults.iter().any(|one| {
        matches!(&one.when, When::OnFact { fact, .. } if fact == "paused")
            && system.tolerates(&one.fault.kind)
    });
    faults.retain_mut(|ScheduledFault { fault, .. }| {
        if waits_for_pause && fault.kind == FaultKind::Failpoint {
            fault.settings.0.insert("target".into(), target.clone());
        }
        if !system.tolerates(&fault.kind) {
            return true;
        }
        fault.settings.0.insert("target".into(), target.clone());
        system.kind_of(member).tolerates.contains(&fault.kind)
    });
}

/// A member has no link to itself, so one that is alone has only those to its clients.
fn aim_at_links(ScheduledFault { id, fault, .. }: &mut ScheduledFault, system: &System, seed: u64) {
    let (settings, mut members) = (&mut fault.settings, system.first_members());
    stream(seed, "link", (*id).into()).shuffle(&mut members);
    let has_far_end = settings.0.contains_key("towards");
    let mut set = |name: &str, setting| _ = settings.0.insert(name.into(), setting);
    match &members[..] {
        [one, other, ..] if has_far_end => {
            set("target", Setting::Target(Target::Node(one.clone())));
            set("towards", Setting::Target(Target::Node(other.clone())));
        }
        [_] if has_far_end => set("towards", Setting::Target(Target::Clients)),
        [_] if fault.kind == FaultKind::Partition => {
            set("shape", Setting::Choice("isolate".into()));
            set("clients_with_target", Setting::Integer(0));
        }
        _ => {}
    }
    let is_between_members = has_far_end && members.len() > 1;
    let is_idle =
        |messages: &str| if messages == "peers" { members.len() == 1 } else { is_between_members };
    if settings.choice("messages").is_some_and(|messages| is_idle(&messages)) {
        settings.0.insert("messages".into(), Setting::Choice("all".into()));
    }
}

/// Aims faults of HTTP at a member that others call, gives all their actions the same chance, and limits the grace of stops.
fn aim_at_applications(faults: &mut [ScheduledFault], system: &System, seed: u64) {
    for ScheduledFault { id, fault, .. } in faults {
        let settings = &mut fault.settings;
        if let (GRACEFUL_STOP, Some(ns)) = (fault.kind.as_str(), settings.duration("grace")) {
            settings.0.insert("grace".into(), Setting::Duration(ns.min(GRACE_NS_MAX)));
        }
        if fault.kind == HTTP_FAILURE {
            let action =
                *stream(seed, "action", (*id).into()).pick(ACTIONS).expect("there are some");
            settings.0.insert("action".into(), Setting::Choice(action.into()));
            let unused = OF_ACTIONS.into_iter().filter(|(name, _)| *name != action);
            settings.0.extend(unused.map(|(name, usual)| (name.into(), usual)));
        }
        if matches!(fault.kind.as_str(), EXTERNAL_API | HTTP_FAILURE)
            && let Some(member) =
                stream(seed, "called member", (*id).into()).pick(&system.called_by_http())
        {
            let target = Target::Node(system.nodes[*member].clone());
            settings.0.insert("target".into(), Setting::Target(target));
        }
    }
}
