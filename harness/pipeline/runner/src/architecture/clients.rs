//! The users of an architecture, and the readers of its final state.

use std::sync::Arc;

use wrack_architecture::{Architecture, DataId, Shape, WORKLOAD};
use wrack_history::load::Workload;
use wrack_history::{SmolStr, Value};
use wrack_scenario::Scenario;
use wrack_sim::NodeId;
use wrack_sim::workloads::{Entry, Planner, append_set};

use super::views;

/// The workload of every architecture. [`with_values`] gives its operations their arguments.
pub(crate) static ENDPOINTS: Entry =
    Entry::new(&WORKLOAD, |_, _| unreachable!("the planner has the arguments of endpoints"));

/// Gives each request that changes something a value of its own.
pub(crate) fn with_values(planner: Planner, architecture: Arc<Architecture>) -> Planner {
    planner.beside(Box::new(move |question, _| {
        let only_reads = architecture.endpoint(question.function)?.only_reads();
        Some(if only_reads { Value::Nil } else { question.unique.into() })
    }))
}

/// The load on the sets that users read, as the workload `append-set`. It decides when a long run moves on to new keys.
///
/// `None` if users read no set, or if they use a counter, whose initial value would be there again for each new key.
pub(crate) fn on_sets(scenario: &Scenario) -> Option<Workload> {
    let architecture = scenario.architecture.as_deref()?;
    let shape = |data: DataId| architecture.table(data).shape;
    let returned = architecture.endpoints.iter().filter_map(|endpoint| endpoint.returns);
    let sets = Vec::from_iter(returned.filter(|data| shape(*data) == Shape::Set));
    let mut tables = architecture.stores().flat_map(|(_, store)| &store.tables);
    if sets.is_empty() || tables.any(|table| table.shape == Shape::Counter) {
        return None;
    }
    let weight = |(name, weight): &(SmolStr, u32)| {
        let mut changes = architecture.endpoint(name).into_iter().flat_map(|it| &it.changes);
        let adds = changes.any(|change| sets.contains(&change.data));
        (if adds { "add" } else { "read" }.into(), *weight)
    };
    let mix = scenario.workload.mix.iter().map(weight).collect();
    Some(Workload { name: append_set::ENTRY.info.name.into(), mix, ..scenario.workload.clone() })
}

/// The public endpoints that only read.
pub(crate) fn reads(architecture: &Architecture) -> Arc<[SmolStr]> {
    let reads = architecture.endpoints.iter().filter(|endpoint| endpoint.only_reads());
    reads.map(|endpoint| endpoint.name.clone()).collect()
}

/// Each final reader's table, and the nodes that it asks. These readers go straight to the stores whose final state a promise
/// is about. Each replica of a store without a leader has a reader of its own.
pub(crate) fn final_readers(scenario: &Scenario) -> Vec<(DataId, Vec<NodeId>)> {
    let Some(architecture) = scenario.architecture.as_ref().filter(|_| scenario.final_reads) else {
        return Vec::new();
    };
    let views = views(scenario);
    let mut tables =
        Vec::from_iter(views.iter().filter(|view| view.has_final_reads()).map(|view| view.data));
    tables.sort_unstable();
    tables.dedup();
    let mut readers = Vec::new();
    for data in tables {
        let store = architecture.part(data.part).store().expect("only stores have a final state");
        let nodes = store.entries.clone().map(NodeId);
        if store.is_leaderless() {
            readers.extend(nodes.map(|node| (data, vec![node])));
        } else {
            readers.push((data, nodes.collect()));
        }
    }
    readers
}
