//! Undirected faults: the faults of a scenario at random times instead of at the chosen ones.
//!
//! Many scenarios inject a fault at the exact point where a bug is known. The success rate of the
//! same faults at random times shows how likely it is to find the bug without that knowledge.

use wrack_history::catalogue::defaults;
use wrack_history::stack::Hit;
use wrack_history::{Fault, FaultKind, ScheduledFault, Setting, SmolStr, Target, When};
use wrack_nemesis::profile::FaultProfile;
use wrack_scenario::Scenario;
use wrack_sim::chance::{Purpose, Stream};

/// The maximum number of crashes that replace a failpoint.
const CRASHES_MAX: u64 = 10;
/// The first id of faults that replace failpoints; each entry reserves `CRASHES_MAX` ids.
const FIRST_ID: u32 = 2_000_000;

/// The scenario with faults that do not depend on facts. A fault with a trigger gets a random time
/// in the fault phase, and a failpoint becomes crashes (or pauses) of random nodes at random times.
pub fn undirected(scenario: &Scenario, seed: u64) -> Scenario {
    let within_ns = scenario.phases.faults_ns;
    let faults = scenario.faults.iter().flat_map(|entry| loosened(entry, seed, within_ns));
    Scenario { faults: faults.collect(), ..scenario.clone() }
}

fn loosened(entry: &ScheduledFault, seed: u64, within_ns: u64) -> Vec<ScheduledFault> {
    let mut stream = Stream::new(seed, Purpose::Swarm, u64::from(entry.id), u64::MAX);
    if entry.fault.kind == FaultKind::Failpoint {
        return without_failpoint(entry, &mut stream, within_ns);
    }
    let mut loose = entry.clone();
    if matches!(entry.when, When::OnFact { .. }) {
        let later_ns = u64::from(entry.times - 1) * entry.every_ns.unwrap_or(0);
        let length_ns = later_ns.saturating_add(entry.lasts_ns.unwrap_or(0));
        loose.when = When::At(stream.below(within_ns.saturating_sub(length_ns).max(1)));
    }
    for setting in loose.fault.settings.0.values_mut() {
        if matches!(setting, Setting::Target(Target::Source)) {
            *setting = Setting::Target(Target::Count(1));
        }
    }
    // A fault at a random time may have no effect.
    loose.min_effect = 0;
    vec![loose]
}

/// Random crashes or pauses that replace a failpoint.
pub fn without_failpoint(
    entry: &ScheduledFault,
    stream: &mut Stream,
    within_ns: u64,
) -> Vec<ScheduledFault> {
    let given = &entry.fault.settings;
    let down_ns = given.duration("down").expect("`down` has a default");
    let count = given.integer("count").unwrap_or(1).clamp(1, CRASHES_MAX as i64) as u32;
    let hit = FaultProfile::of(&entry.fault.kind, given).hit();
    let pauses = matches!(hit, Some(Hit::Pause | Hit::Stall));
    let info = wrack_nemesis::entry(if pauses { FaultKind::Pause } else { FaultKind::Crash }).info;
    let kind = SmolStr::new_static(info.name);
    let target = match given.target("target") {
        None | Some(Target::Source) => Target::Count(1),
        Some(target) => target,
    };
    let mut settings = defaults(info.parameters).with("target", Setting::Target(target));
    if pauses {
        let clock = given.choice("clock").expect("`clock` has a default");
        settings = settings.with("clock", Setting::Choice(clock));
    }
    let begins = |stream: &mut Stream| stream.below(within_ns.saturating_sub(down_ns).max(1));
    (0..count)
        .map(|number| ScheduledFault {
            id: FIRST_ID + entry.id * CRASHES_MAX as u32 + number,
            occurrence: 0,
            when: When::At(begins(stream)),
            lasts_ns: Some(down_ns),
            every_ns: None,
            times: 1,
            jitter_ns: 0,
            within_ns: entry.within_ns,
            min_effect: 0,
            fault: Fault { kind: kind.clone(), settings: settings.clone() },
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use wrack_history::When;
    use wrack_scenario::Scenario;

    use super::undirected;
    use crate::Catalogue;

    const DIRECTED: &str = r#"
title = "t"
story = "s"
hypothesis = "h"
[design]
name = "raft"
[variants.reference]
expect = "valid"
[workload]
name = "register"
clients = 2
rate = "10/s"
[[fault]]
kind = "partition"
shape = "isolate"
target = { role = "leader" }
on = { fact = "role.leader", after = "1s" }
for = "1s"
every = "2s"
times = 2
[[fault]]
kind = "failpoint"
point = "raft.vote_sent"
count = 3
down = "5ms"
at = "1s"
for = "4s"
[phases]
faults = "5s"
quiet = "1s"
"#;

    fn scenario() -> Scenario {
        let catalogue = Catalogue::builtin().names();
        wrack_scenario::read("t.toml", DIRECTED, &catalogue).expect("the scenario is valid")
    }

    #[test]
    fn nothing_waits_for_a_fact_or_a_failpoint_and_all_fits_into_the_fault_phase() {
        let directed = scenario();
        for seed in 0..50 {
            let loose = undirected(&directed, seed);
            let kinds: Vec<&str> =
                loose.faults.iter().map(|entry| entry.fault.kind.as_str()).collect();
            assert_eq!(kinds, ["partition", "crash", "crash", "crash"]);
            for entry in &loose.faults {
                let When::At(at_ns) = entry.when else {
                    panic!("seed {seed}: the fault has a trigger")
                };
                let later_ns = u64::from(entry.times - 1) * entry.every_ns.unwrap_or(0);
                let end_ns = at_ns + later_ns + entry.lasts_ns.unwrap();
                assert!(end_ns <= directed.phases.faults_ns, "seed {seed}");
            }
        }
        assert_ne!(
            undirected(&directed, 1).faults[0].when,
            undirected(&directed, 2).faults[0].when
        );
    }
}
