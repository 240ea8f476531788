//! The keys of a run: which of them its clients use when, and which the final reads cover.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use wrack_history::SmolStr;
use wrack_scenario::{ExplicitOperation, Scenario};
use wrack_sim::client::Operations;
use wrack_sim::workloads::generations::WRITES_PER_KEY;
use wrack_sim::workloads::{Generations, Planner, transactions};

use super::surplus_ns;
use crate::Catalogue;
use crate::request::{RunRequest, phases};

/// The planner of a run that generates its operations.
pub(crate) fn planner(request: &RunRequest<'_>) -> Planner {
    let planner = Planner::new(request.workload(), &request.scenario.workload, request.seed);
    let planner = planner
        .with(generations(request.scenario))
        .with_arrivals(request.scenario.arrivals(), request.scenario.rate_curve())
        .with_phase(request.scenario.has_load_phase())
        .with_hot_key(request.scenario.load_shape.hot_per_million);
    if let Some(architecture) = request.scenario.architecture.clone() {
        return crate::architecture::clients::with_values(planner, architecture);
    }
    let Some(subject) = request.scenario.subject.clone() else { return planner };
    planner.beside(Box::new(move |question, stream| {
        subject.system.client.draw(question.function, question.unique, |bound| stream.below(bound))
    }))
}

/// Every key that operations use.
pub fn all(request: &RunRequest<'_>) -> Vec<SmolStr> {
    let Some(operations) = &request.scenario.operations else {
        return planner(request).keys();
    };
    // Sorted by length first, so that numbered keys are in the order of their numbers.
    let place = |key: &SmolStr| (key.len(), key.clone());
    // The objects of transactions are all under the empty key.
    let is_transactional = wrack_checkers::is_transactional(request.workload().info.model);
    let key = |one: &ExplicitOperation| {
        if is_transactional && one.function != "txn" { "".into() } else { one.key.clone() }
    };
    let keys: BTreeSet<_> = operations.iter().map(|one| place(&key(one))).collect();
    keys.into_iter().map(|(_, key)| key).collect()
}

/// The final reads of every key, from `due_ns` on.
pub fn final_reads(request: &RunRequest<'_>, due_ns: u64) -> Operations {
    if request.scenario.operations.is_none() {
        return planner(request).final_reads(due_ns);
    }
    let (function, argument) = (request.workload().last_read)(&request.scenario.workload.settings);
    let mut reads = Vec::from_iter(all(request).into_iter().map(|key| (key, argument.clone())));
    if request.scenario.subject.is_some() && transactions::is_model(request.workload().info.model) {
        let moved = |generation| {
            transactions::moved(&argument, &request.scenario.workload.settings, |_| generation)
        };
        reads.extend(
            later_generations(request.scenario).into_iter().map(|one| ("".into(), moved(one))),
        );
    }
    wrack_sim::workloads::final_reads(function, reads, due_ns)
}

/// The generations of objects that explicit transactions use, beside the first one.
fn later_generations(scenario: &Scenario) -> BTreeSet<u32> {
    let size = scenario.workload.settings.integer("objects").unwrap_or(i64::MAX);
    let micros =
        scenario.operations.iter().flatten().filter_map(|one| one.argument.as_list()).flatten();
    let objects = micros.filter_map(|micro| micro.as_list()?.get(1)?.as_integer());
    objects.filter_map(|object| (object / size).try_into().ok()).filter(|one| *one > 0).collect()
}

/// When keys whose objects grow are retired.
pub fn generations(scenario: &Scenario) -> Generations {
    let on_sets = crate::architecture::clients::on_sets(scenario);
    let workload = on_sets.as_ref().unwrap_or(&scenario.workload);
    let length_ns = u128::from(phases(scenario).quiet_end_ns).max(1);
    let usual = u128::from(scenario.operations_expected().saturating_sub(workload.keys.into()));
    let with_surges = usual + usual * u128::from(surplus_ns(scenario)) / length_ns;
    // Nobody knows how short the quiet period will be, so it gets no keys of its own.
    let counted_ns =
        if scenario.follows_recovery { scenario.phases.faults_ns.into() } else { length_ns };
    let with_surges = with_surges * counted_ns / length_ns;
    let generations = Generations::of(workload, with_surges.try_into().unwrap_or(u64::MAX));
    let is_asked = workload.settings.integer(WRITES_PER_KEY.name).is_some();
    let retires = generations.count() > 1
        && scenario.operations.is_none()
        && (is_asked || on_sets.is_some() || takes_new_keys(scenario));
    if retires { generations } else { Generations::ONE }
}

/// Whether the subject is known to keep new keys apart. With `keys = 1`, a user's design or system may be a single object,
/// and the setup of a system may create exactly the objects of its transactions.
fn takes_new_keys(scenario: &Scenario) -> bool {
    static BUILT_IN: LazyLock<Vec<&str>> =
        LazyLock::new(|| Catalogue::builtin().names().designs.iter().map(|one| one.name).collect());
    let workload = &scenario.workload;
    match (&scenario.subject, workload.settings.integer("objects")) {
        (Some(_), objects) => objects.is_none() && workload.keys > 1,
        (None, objects) => {
            objects.unwrap_or(workload.keys.into()) > 1
                || BUILT_IN.contains(&scenario.design.as_str())
        }
    }
}
