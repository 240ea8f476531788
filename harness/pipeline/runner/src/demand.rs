//! What the clients of a run asked for: whether they kept their pace, how long they wait, and from when that counts.

use std::collections::BTreeMap;

use wrack_history::load::{Pace, RetryPolicy};
use wrack_history::load_shape::Arrivals;
use wrack_history::served::{Demand, Pacing, Patience};
use wrack_history::{Operation, Run};
use wrack_scenario::Scenario;
use wrack_sim::client::SURGE;

use crate::timing;

const MILLION: u64 = 1_000_000;

pub(crate) fn from_run(scenario: &Scenario, run: &Run) -> Demand {
    let pacing = match scenario.workload.pace {
        Pace::Closed => Pacing::Closed,
        Pace::Open if lacked_sessions(scenario, run) || Demand::has_late_start(run) => {
            Pacing::TooFast
        }
        Pace::Open => Pacing::Open,
    };
    let clients = patience_of_clients(scenario);
    Demand { pacing, clients, from_ns: started_ns(scenario, run), backlog: None }
}

/// How long each client of the workload waits.
pub(crate) fn patience_of_clients(scenario: &Scenario) -> Vec<Patience> {
    let policy = timing::most_patient(scenario);
    let patience = |client| {
        let is_patient = client < scenario.patience.clients;
        let first_ns =
            if is_patient { scenario.patience.timeout_ns } else { scenario.client.timeout_ns };
        let timeouts =
            || scenario.changes("client").filter_map(|changes| changes.duration("timeout"));
        // A request counts as timed out by the shortest timeout, and as late only by the longest.
        let longest = patience(&policy, timeouts().fold(first_ns, u64::max));
        Patience { timeout_ns: timeouts().fold(first_ns, u64::min), ..longest }
    };
    (0..scenario.workload.clients).map(patience).collect()
}

/// The operations of the workload, without the final reads.
pub(crate) fn load<'a>(scenario: &Scenario, run: &'a Run) -> impl Iterator<Item = &'a Operation> {
    run.history.operations.iter().filter(|one| one.client(run.clients) < scenario.workload.clients)
}

/// When the system first served, or the first fault began: an outage from the start is no slow start. 0 if the start took
/// longer than [`Demand::start_ns_max`], so that it counts as an outage.
fn started_ns(scenario: &Scenario, run: &Run) -> u64 {
    // The smoke test of a running system is recorded at the time 0, and is no load.
    let served = load(scenario, run).filter(|one| one.is_ok()).map(|one| one.complete.ns.max(1));
    let served_ns =
        served.min().filter(|ns| *ns <= Demand::start_ns_max(run.phases.quiet_end_ns)).unwrap_or(0);
    run.first_fault_ns().map_or(served_ns, |fault_ns| fault_ns.min(served_ns))
}

/// Whether a client reached its cap on sessions. A single session suffices as long as it keeps up.
fn lacked_sessions(scenario: &Scenario, run: &Run) -> bool {
    let mut load = load(scenario, run);
    match (scenario.sessions_max(), &scenario.operations) {
        (1, None) if scenario.arrivals() == Arrivals::Even => {
            let interval_ns =
                (interval_ns(scenario) as f64 / scenario.rate_curve().peak_factor()) as u64;
            load.any(|one| one.complete.ns - one.invoke.ns > interval_ns)
        }
        (1, Some(explicit)) => {
            let due = explicit.iter().map(|one| ((one.client, u64::from(one.number)), one.at_ns));
            let (due_ns, mut idle_ns) = (BTreeMap::from_iter(due), BTreeMap::new());
            load.any(|one| {
                let idle_ns = idle_ns.insert(one.session, one.complete.ns).unwrap_or(0);
                let number = one.id / u64::from(run.clients);
                due_ns.get(&(one.session, number)).is_some_and(|due_ns| *due_ns < idle_ns)
            })
        }
        (cap, _) => load.any(|one| one.session / run.clients + 1 == cap),
    }
}

/// The time between two operations of a client at the starting rate, in the largest surge.
fn interval_ns(scenario: &Scenario) -> u64 {
    let Scenario { workload, faults, .. } = scenario;
    let surges = faults.iter().filter(|entry| entry.fault.kind == SURGE);
    let multiplier =
        surges.filter_map(|entry| entry.fault.settings.integer("multiplier")).fold(1, i64::max);
    u64::from(workload.clients) * MILLION * MILLION
        / workload.rate_per_kilosecond.max(scenario.highest_set_rate().unwrap_or(0))
        / multiplier.cast_unsigned()
}

fn patience(policy: &RetryPolicy, timeout_ns: u64) -> Patience {
    let pause_ns = |retry: u32| {
        let ns = policy.backoff_ns.saturating_mul(1 << retry.min(32)).min(policy.backoff_max_ns);
        u128::from(ns) * u128::from(MILLION + u64::from(policy.jitter_per_million))
            / u128::from(MILLION)
    };
    // From the 32nd retry on, all pauses are equal.
    let (retries, growing) = (policy.attempts_max - 1, (policy.attempts_max - 1).min(32));
    let pauses_ns =
        (0..growing).map(pause_ns).sum::<u128>() + u128::from(retries - growing) * pause_ns(32);
    let deadline_ns = u128::from(timeout_ns) * u128::from(policy.attempts_max) + pauses_ns;
    Patience { timeout_ns, deadline_ns: deadline_ns.try_into().unwrap_or(u64::MAX) }
}
