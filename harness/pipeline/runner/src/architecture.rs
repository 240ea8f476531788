//! Runs and judges an architecture.
//!
//! An architecture runs like a design whose workload calls its endpoints. Checkers know only the functions of a model, such as
//! `read` and `write`, so each promise is judged on a [`View`]: the requests that concern one part, in the terms of that part.
//! The promises about `outcomes` compare the changes that are left at the end.

pub(crate) mod clients;
pub(crate) mod guesses;
mod idle;
mod invariants;
mod ledger;
pub(crate) mod measures;
mod outcomes;
mod promises;
#[cfg(feature = "designs")]
mod start;
pub(crate) mod tails;
mod view;

use wrack_architecture::{Architecture, Part, PartId, Store, Trigger};
use wrack_history::Run;
use wrack_history::function::{Access, Functions};
use wrack_history::service_map::ServiceMap;
use wrack_scenario::Scenario;

pub(crate) use idle::{discount_idle_faults, idle_target};
pub(crate) use invariants::of_stores;
pub(crate) use promises::{judge, untested_promises, with_lease_promises};
#[cfg(feature = "designs")]
pub(crate) use start::execute;
pub use view::{View, views};

/// Replaces the nodes of an architecture in a build without the reference designs.
#[cfg(not(feature = "designs"))]
pub(crate) fn execute(request: &crate::RunRequest<'_>) -> crate::Record {
    let why = wrack_history::built_without!("designs").to_owned();
    crate::Record::refused(&request.scenario.nodes, crate::Refusal::NotStarted(why))
}

/// The usual timeout of calls inside a store, and the longest round trip of the stores that make such calls. These are the stores
/// that run the design `failover` on several nodes.
pub(crate) fn call_timeout_and_round_trip_ns(architecture: &Architecture) -> Option<(u64, u64)> {
    #[cfg(feature = "designs")]
    const USUAL_NS: Option<u64> =
        <wrack_designs::failover::Failover as wrack_sim::Design>::CALL_TIMEOUT_NS;
    #[cfg(not(feature = "designs"))]
    const USUAL_NS: Option<u64> = None;
    let stores = architecture.stores().map(|(_, store)| store);
    let calling = stores.filter(|store| store.can_undo_effects() && store.entries.len() > 1);
    USUAL_NS.zip(calling.map(|store| store.round_trip_ns).max())
}

/// Whether nothing can change the data of an architecture once its run has settled.
///
/// Such a run has waited for all requests, events and outbox rows. Only jobs, and stores that repair their replicas or are
/// still about to fail over or replicate, begin work later.
pub(crate) fn comes_to_rest(scenario: &Scenario) -> bool {
    let Some(architecture) = &scenario.architecture else { return false };
    let is_at_rest = |store: &Store| {
        let failover_ns = store.failover_after_ns().unwrap_or(0);
        store.is_primary_replica()
            && failover_ns.saturating_mul(2) <= scenario.phases.quiet_ns
            && !(store.is_synchronous() && store.send_lag_ns() > 0)
    };
    let versions = architecture.versions.iter().map(|version| &version.part);
    let services = architecture.parts.iter().chain(versions).filter_map(Part::service);
    let mut endpoints = services.flat_map(|service| &service.endpoints);
    endpoints.all(|endpoint| matches!(endpoint.trigger, Trigger::Request | Trigger::Event { .. }))
        && architecture.stores().all(|(_, store)| is_at_rest(store))
        && views(scenario).iter().any(View::needs_the_end)
}

/// Summarises the calls of a run for its result; `None` unless it is a run of an architecture.
pub(crate) fn service_map(scenario: &Scenario, run: &Run) -> Option<ServiceMap> {
    let architecture = scenario.architecture.as_ref()?;
    let is_consumer = |from: usize, to: usize| {
        let Some(service) = architecture.parts[from].service() else { return false };
        service.endpoints.iter().any(|endpoint| match &endpoint.trigger {
            Trigger::Event { queue, .. } => service.links[queue.link].to.contains(&PartId(to)),
            Trigger::Request | Trigger::Row { .. } | Trigger::Timer { .. } => false,
        })
    };
    let map = ServiceMap::measure(run, run.call_graph.as_ref()?, is_consumer);
    Some(ServiceMap { outcomes: outcomes::of_endpoints(architecture, run), ..map })
}

/// Says which endpoints only read.
pub(crate) fn functions(architecture: &Architecture) -> Functions {
    let declared = architecture.endpoints.iter().map(|endpoint| {
        let access = if endpoint.only_reads() { Access::Read } else { Access::Write };
        (endpoint.name.clone(), access)
    });
    Functions { own: declared.collect() }
}
