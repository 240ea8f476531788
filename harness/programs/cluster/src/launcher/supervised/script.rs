//! Up to which moment two runs with one start are the same.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::Arc;

use wrack_history::load::Pace;
use wrack_history::{Branch, ScheduledFault, When};
use wrack_nemesis::Nemesis;
use wrack_scenario::ExplicitOperation;
use wrack_sim::Controller;
use wrack_sim::client::SURGE;

use super::director::Job;
use crate::Setup;

/// All that decides a run, in parts. Each is a hash, after the first time of the run at which it can matter.
///
/// A run that continues from a snapshot of another one gets only its own faults, operations and branches. So all else
/// matters from the time 0, also what is derived from those at the beginning.
#[derive(Clone)]
pub(super) struct Script {
    parts: Arc<BTreeSet<Part>>,
    /// The end of the quiet period.
    end_ns: u64,
}

type Part = (u64, [u8; 32]);

fn part(ns: u64, content: impl Debug) -> Part {
    (ns, *blake3::hash(format!("{content:?}").as_bytes()).as_bytes())
}

impl Script {
    pub fn new(
        job: &Job,
        setup: &Setup,
        branches: &[Branch],
        stalls_until_ns: Option<u64>,
    ) -> Self {
        let Job { scenario, seed, is_traced, task } = job;
        let mut rest = scenario.clone();
        (rest.path, rest.hash, rest.faults) = Default::default();
        if let Some(operations) = &mut rest.operations {
            operations.clear();
            // The weights count them, and only those of 0 matter.
            rest.workload.mix.iter_mut().for_each(|(_, weight)| *weight = 1.min(*weight));
        }
        let rest = serde_json::to_string(&(rest, seed, is_traced, task)).expect("it is data");
        let watched = Nemesis::new(&scenario.faults, *seed, 0, &[]).watched();
        let mut parts = BTreeSet::from([part(0, (rest, setup, watched))]);
        parts.extend(stalls_until_ns.map(|ns| part(ns, "the end of stalls")));
        parts.extend(branches.iter().map(|branch| part(branch.at_ns, branch)));
        parts.extend(scenario.faults.iter().map(|entry| part(earliest_ns(entry), entry)));
        parts.extend(of_operations(scenario.operations.iter().flatten(), scenario.workload.pace));
        Self { parts: parts.into(), end_ns: scenario.phases.faults_ns + scenario.phases.quiet_ns }
    }

    /// The first time at which the runs can differ.
    pub fn shared_ns(&self, other: &Self) -> u64 {
        let first = self.parts.symmetric_difference(&other.parts).next();
        first.map_or(self.end_ns, |(ns, _)| self.end_ns.min(*ns))
    }
}

fn earliest_ns(entry: &ScheduledFault) -> u64 {
    match entry.when {
        // A surge adds to the plans of clients.
        When::At(ns) if entry.fault.kind != SURGE => ns.saturating_sub(entry.jitter_ns),
        _ => 0,
    }
}

/// A client looks at an operation when it invokes the one before. At a closed pace, the times of those are only waits.
fn of_operations<'a>(
    all: impl Iterator<Item = &'a ExplicitOperation>,
    pace: Pace,
) -> impl Iterator<Item = Part> {
    let mut clients = BTreeMap::new();
    all.map(move |operation| {
        let (place, last_ns) = clients.entry(operation.client).or_insert((0, 0));
        *place += 1;
        let due_ns = if pace == Pace::Open { operation.at_ns } else { 0 };
        part(std::mem::replace(last_ns, due_ns), (*place, operation))
    })
}

#[cfg(test)]
mod tests {
    use wrack_history::Value;

    use super::*;

    /// Each operation is a client and a time.
    fn shared_ns(pace: Pace, both: [&[(u32, u64)]; 2]) -> u64 {
        let operation = |&(client, at_ns): &(u32, u64)| {
            let (key, function, argument) = ("k".into(), "read".into(), Value::Nil);
            ExplicitOperation { client, number: 0, at_ns, to: None, key, function, argument }
        };
        let [one, other] = both.map(|all| {
            let all = Vec::from_iter(all.iter().map(operation));
            Script { parts: Arc::new(of_operations(all.iter(), pace).collect()), end_ns: 99 }
        });
        one.shared_ns(&other)
    }

    #[test]
    fn an_operation_matters_from_the_one_before_it_of_its_client() {
        let all = &[(0, 10), (1, 20), (0, 30), (1, 40), (0, 50)][..];
        assert_eq!(shared_ns(Pace::Open, [all, all]), 99);
        assert_eq!(shared_ns(Pace::Open, [all, &all[..4]]), 30);
        assert_eq!(shared_ns(Pace::Open, [all, &all[..3]]), 20);
        assert_eq!(shared_ns(Pace::Open, [all, &all[1..]]), 0);
        assert_eq!(shared_ns(Pace::Closed, [all, &all[..4]]), 0);
        assert_eq!(shared_ns(Pace::Open, [&[(0, 5); 2], &[(0, 5); 3]]), 5);
    }
}
