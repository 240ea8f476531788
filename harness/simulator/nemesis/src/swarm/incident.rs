//! Incidents: typical outages of a cluster, drawn as one fault or two.
//!
//! Faults at random times rarely combine to these: the node in charge is cut off together with
//! clients that continue to use it, a node stops for long between two steps, the node in charge
//! fails several times, or all nodes restart. While a node stops, another one may restart, soon
//! after a successor has taken over. While the node in charge is cut off, its successor may be cut
//! off as soon as it has taken over. Incidents consist of ordinary faults, which replace the random
//! faults of their kinds.

use wrack_history::catalogue::defaults;
use wrack_history::{Fault, ScheduledFault, Setting, SmolStr, Swarm, Target, When};
use wrack_sim::Stream;

use super::kind::KindSampler;
use super::theme::{CRASH, FAILPOINT, PARTITION, PAUSE};
use super::{
    Conditions, SHORTEST_NS, WITHIN_NS, failpoint, first_id, log_uniform, probability, stream,
};
use crate::failpoint::POWER_FAILURE;

/// How often nodes pass a failpoint, at most, before one of them stops there.
const PASSES_MAX: u64 = 20;
/// How often the node in charge fails.
const CRASHES: u32 = 4;

/// What the first fault of an incident does.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Incident {
    LeaderCutOff,
    LongPause,
    RepeatedCrashes,
    FullRestart,
}

/// All incidents, which are equally likely.
const INCIDENTS: [Incident; 4] =
    [Incident::LeaderCutOff, Incident::LongPause, Incident::RepeatedCrashes, Incident::FullRestart];

/// Draws the incident of a seed. It is empty if the seed has none, or if the swarm does not draw a
/// fault like this.
pub(super) fn draw(swarm: &Swarm, conditions: &Conditions<'_>) -> Vec<ScheduledFault> {
    let Some(first) = first(swarm, conditions) else {
        return Vec::new();
    };
    let second = second(&first, swarm, conditions);
    std::iter::once(first).chain(second).collect()
}

/// What follows when the role of the node in charge has passed on: its successor is cut off, too, or
/// a node restarts soon.
fn second(
    first: &ScheduledFault,
    swarm: &Swarm,
    conditions: &Conditions<'_>,
) -> Option<ScheduledFault> {
    let mut stream = stream(conditions.seed, "incident", 1);
    let role = conditions.design.roles.first()?;
    // The first time is the election at the start, which a branch has behind it.
    if !stream.chance(probability::SECOND_FAULT) || conditions.from_ns > 0 {
        return None;
    }
    let phase_ns = conditions.length_ns();
    match first.fault.kind.as_str() {
        PARTITION => Some(successor(first, role)),
        FAILPOINT if is_drawn(swarm, conditions, CRASH, 1) => {
            let when = passes_on(role, log_uniform(&mut stream, SHORTEST_NS, phase_ns / 8));
            let lasts_ns = log_uniform(&mut stream, SHORTEST_NS, phase_ns / 8);
            let any = vec![("target", Setting::Target(Target::Count(1)))];
            Some(ordinary(CRASH, when, lasts_ns, any))
        }
        _ => None,
    }
}

/// The same partition for the next node with a role, as soon as it has taken over.
pub(super) fn successor(partition: &ScheduledFault, role: &'static str) -> ScheduledFault {
    let mut successor =
        ScheduledFault { id: partition.id + 1, when: passes_on(role, 0), ..partition.clone() };
    let in_charge = Setting::Target(Target::Role(SmolStr::new_static(role)));
    successor.fault.settings.0.insert("target".into(), in_charge);
    successor
}

fn passes_on(role: &str, delay_ns: u64) -> When {
    When::OnFact { fact: format!("role.{role}").into(), by: None, nth: 2, delay_ns }
}

/// The settings of a partition that cuts a node off, together with some of the clients.
pub(super) fn cut_off(
    node: Target,
    conditions: &Conditions<'_>,
    stream: &mut Stream,
) -> Vec<(&'static str, Setting)> {
    let clients = u64::from(conditions.workload.clients).saturating_sub(1).max(1);
    vec![
        ("shape", Setting::Choice(SmolStr::new_static("isolate"))),
        ("target", Setting::Target(node)),
        ("clients_with_target", Setting::Integer(stream.between(1, clients) as i64)),
    ]
}

fn first(swarm: &Swarm, conditions: &Conditions<'_>) -> Option<ScheduledFault> {
    let mut stream = stream(conditions.seed, "incident", 0);
    let design = conditions.design;
    let phase_ns = conditions.length_ns();
    if !stream.chance(probability::INCIDENT) || phase_ns < SHORTEST_NS {
        return None;
    }
    let in_charge = match design.roles.first() {
        Some(role) => Target::Role(SmolStr::new_static(role)),
        None => Target::Count(1),
    };
    let incident = INCIDENTS[stream.below(INCIDENTS.len() as u64) as usize];
    let long_ns = log_uniform(&mut stream, phase_ns / 8, phase_ns / 2);
    let at_ns = stream.below(phase_ns - long_ns);
    let mut lasts_ns = long_ns;
    let mut every_ns = None;
    let mut times = 1;
    let name = |name: &'static str| Setting::Choice(SmolStr::new_static(name));
    let (kind, settings) = match incident {
        Incident::LeaderCutOff => (PARTITION, cut_off(in_charge, conditions, &mut stream)),
        Incident::LongPause => {
            lasts_ns = phase_ns - at_ns;
            (
                FAILPOINT,
                vec![
                    ("point", name(failpoint(conditions, &mut stream))),
                    ("action", name(PAUSE)),
                    ("nth", Setting::Integer(stream.between(1, PASSES_MAX) as i64)),
                    ("down", Setting::Duration(long_ns)),
                ],
            )
        }
        Incident::RepeatedCrashes => {
            let interval_ns =
                log_uniform(&mut stream, phase_ns / 32, (phase_ns - at_ns) / u64::from(CRASHES));
            lasts_ns = interval_ns / 8 * stream.between(1, 7);
            (every_ns, times) = (Some(interval_ns), CRASHES);
            (CRASH, vec![("target", Setting::Target(in_charge))])
        }
        // The crash of a program leaves its data to the operating system.
        Incident::FullRestart
            if conditions.has_programs && is_drawn(swarm, conditions, POWER_FAILURE, 1) =>
        {
            (POWER_FAILURE, vec![("target", Setting::Target(Target::All))])
        }
        Incident::FullRestart => (CRASH, vec![("target", Setting::Target(Target::All))]),
    };
    let affected = if incident == Incident::FullRestart { conditions.nodes.len() } else { 1 };
    let when = When::At(conditions.from_ns + at_ns);
    is_drawn(swarm, conditions, kind, affected).then(|| ScheduledFault {
        every_ns,
        times,
        ..ordinary(kind, when, lasts_ns, settings)
    })
}

/// Whether the swarm draws faults of this kind, and the design tolerates them at so many nodes.
fn is_drawn(swarm: &Swarm, conditions: &Conditions<'_>, kind: &str, nodes: usize) -> bool {
    let info = crate::find(kind).expect("the kind exists").info;
    swarm.faults.iter().any(|name| name == kind)
        && KindSampler::new(info, swarm, conditions).nodes_max >= nodes
}

/// A fault that occurs once, with these settings and defaults for all others.
pub(super) fn ordinary(
    kind: &str,
    when: When,
    lasts_ns: u64,
    settings: impl IntoIterator<Item = (&'static str, Setting)>,
) -> ScheduledFault {
    let usual = defaults(crate::find(kind).expect("the kind exists").info.parameters);
    let settings = settings.into_iter().fold(usual, |all, (name, setting)| all.with(name, setting));
    ScheduledFault {
        id: first_id(kind),
        occurrence: 0,
        when,
        lasts_ns: Some(lasts_ns),
        every_ns: None,
        times: 1,
        jitter_ns: 0,
        within_ns: WITHIN_NS,
        min_effect: 0,
        fault: Fault { kind: kind.into(), settings },
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use wrack_history::catalogue::{DesignInfo, Extent, NamedDoc, Tolerance};

    use super::*;
    use crate::swarm::tests::with_conditions;

    const MINORITY: DesignInfo = DesignInfo {
        roles: &["leader"],
        failpoints: &[NamedDoc::new("sent", "A message was sent.")],
        tolerates: &[
            Tolerance { fault: "crash", nodes: Extent::Minority },
            Tolerance { fault: "failpoint", nodes: Extent::Minority },
            Tolerance { fault: "partition", nodes: Extent::Any },
        ],
        ..DesignInfo::BLANK
    };
    const ANY: DesignInfo =
        DesignInfo { tolerates: &Tolerance::any(["crash"]), ..DesignInfo::BLANK };

    /// What the incidents of many seeds do to a cluster of three nodes.
    fn drawn(design: &DesignInfo, faults: &[&str]) -> BTreeSet<String> {
        let one = |seed| {
            let tell = |one: &ScheduledFault| {
                let target = one.fault.settings.target("target");
                let target = target.map_or("any node".into(), |target| target.to_string());
                format!("{} {target} {}", one.fault.kind, one.times)
            };
            let incident = with_conditions(design, faults, |swarm, conditions| {
                draw(swarm, &Conditions { seed, ..conditions })
            });
            incident.iter().map(tell).collect::<Vec<_>>().join(", ")
        };
        let mut drawn: BTreeSet<String> = (0..200).map(one).collect();
        assert!(drawn.remove(""), "some seeds have no incident");
        drawn
    }

    #[test]
    fn an_incident_stays_within_what_the_design_tolerates() {
        let all = ["crash", "failpoint", "partition"];
        let expected = [
            "crash the leader 4",
            "failpoint any node 1",
            "failpoint any node 1, crash 1 nodes 1",
            "partition the leader 1",
            "partition the leader 1, partition the leader 1",
        ];
        assert_eq!(drawn(&MINORITY, &all), expected.map(str::to_owned).into());
        let expected = ["crash 1 nodes 4", "crash all nodes 1"];
        assert_eq!(drawn(&ANY, &all), expected.map(str::to_owned).into());
        assert!(drawn(&MINORITY, &["loss"]).is_empty());
    }
}
