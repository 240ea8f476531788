//! What the latencies of a scenario and its clients leave time for.
//!
//! No design makes progress if messages and syncs take longer than everyone waits for them. A run
//! with such settings says nothing about the guarantees that have a deadline.

pub(crate) mod bounds;
pub mod derived;
pub(crate) mod overtime;
#[cfg(all(test, feature = "designs"))]
mod tests;
mod timers;

use wrack_guarantees::Code;
use wrack_history::Settings;
use wrack_history::duration::{MILLISECOND, SECOND, format};
use wrack_history::load::RetryPolicy;
use wrack_history::setting::Delay;
use wrack_scenario::{Scenario, typical_ns};
use wrack_sim::client::reconfigure;

use crate::clients::keys;
use crate::request::{RunRequest, phases};

/// The number of messages in a row, each with a sync, that an operation may need.
const OPERATION_HOPS: u64 = 4;
/// The number of such messages for work in the background: an election, a repair, or a poll and what it finds.
const REPAIR_HOPS: u64 = 10;
/// From this typical time of a call between nodes on, with one sync, their usual timeouts expire.
const SLOW_CALL_NS: u64 = 150 * MILLISECOND;
/// A message or sync counts with at most this duration.
const DELAY_NS_MAX: u64 = 30 * SECOND;

/// A run does not wait longer than this for pending work after the clients stop.
pub const SETTLES_WITHIN_NS: u64 = 30 * SECOND;
/// The longest wait if latencies may exceed the timeouts inside of a design. Work without progress then
/// proves no bug, so the run gives up before the engine considers it stuck.
const SLOW_SETTLES_WITHIN_NS: u64 = 9 * SECOND;
/// The least time between the quiet phase and the final reads.
const FINAL_READS_AFTER_NS: u64 = SECOND;
/// The least time limit of the final reads.
const FINAL_READS_WITHIN_NS: u64 = 30 * SECOND;

/// When the final reads are due.
///
/// The engine cannot tell that a poll or gossip carries an operation, so such work is not known to
/// be pending. It gets the time after the quiet phase, which grows with the latencies of links and
/// disks.
pub(crate) fn final_reads_ns(scenario: &Scenario) -> u64 {
    let rest_ns = match scenario.system() {
        Some(system) => system.abilities().rests_ns,
        None => repair_ns(scenario) + REPAIR_HOPS * service_ns(scenario),
    };
    phases(scenario).quiet_end_ns + rest_ns.max(FINAL_READS_AFTER_NS)
}

/// The longest time for which final reads wait for work on simulated links and disks.
pub(crate) fn settles_within_ns(scenario: &Scenario) -> u64 {
    let usual_ns = if is_slow(scenario) { SLOW_SETTLES_WITHIN_NS } else { SETTLES_WITHIN_NS };
    usual_ns + scenario.architecture.as_ref().map_or(0, |parts| parts.recovery_ns())
}

/// The time limit of the final reads. A reader reads one key after the other.
pub(crate) fn final_reads_within_ns(scenario: &Scenario) -> u64 {
    let keys = u64::from(scenario.workload.keys) * u64::from(keys::generations(scenario).count());
    let read_ns = operation_ns(scenario) + OPERATION_HOPS * service_ns(scenario);
    let reads_ns = FINAL_READS_WITHIN_NS.max(keys.saturating_mul(read_ns));
    reads_ns.saturating_add(detours_ns(scenario))
}

/// The longest time for which a client waits for an attempt when the run begins.
pub(crate) fn first_timeout_ns(Scenario { client, patience, .. }: &Scenario) -> u64 {
    client.timeout_ns.max(if patience.clients > 0 { patience.timeout_ns } else { 0 })
}

/// The longest time for which a client ever waits for an attempt.
fn client_timeout_ns(scenario: &Scenario) -> u64 {
    first_timeout_ns(scenario).max(most_patient(scenario).timeout_ns)
}

/// A retry policy that waits at least as long as every policy that the actions of a scenario set.
pub(crate) fn most_patient(scenario: &Scenario) -> RetryPolicy {
    let mut longest = scenario.client.clone();
    for changes in scenario.changes("client") {
        let mut changed = longest.clone();
        reconfigure(&mut changed, &changes);
        longest.timeout_ns = longest.timeout_ns.max(changed.timeout_ns);
        longest.attempts_max = longest.attempts_max.max(changed.attempts_max);
        longest.backoff_ns = longest.backoff_ns.max(changed.backoff_ns);
        longest.backoff_max_ns = longest.backoff_max_ns.max(changed.backoff_max_ns);
        longest.jitter_per_million = longest.jitter_per_million.max(changed.jitter_per_million);
    }
    longest
}

/// The shortest timeout that clients have at any time.
fn shortest_timeout_ns(scenario: &Scenario) -> u64 {
    let changed = scenario.changes("client").filter_map(|changes| changes.duration("timeout"));
    changed.fold(scenario.client.timeout_ns, u64::min)
}

/// The time that a client can lose at nodes that stay down.
fn detours_ns(scenario: &Scenario) -> u64 {
    client_timeout_ns(scenario).saturating_mul(scenario.stays_down.len() as u64)
}

/// The longest pause of a client between two attempts.
fn backoff_ns(scenario: &Scenario) -> u64 {
    let client = most_patient(scenario);
    let doublings = client.attempts_max.checked_sub(2).map(|doublings| doublings.min(32));
    let backoff_ns =
        doublings.map_or(0, |doublings| client.backoff_ns.saturating_mul(1 << doublings));
    backoff_ns.min(client.backoff_max_ns)
}

/// The time of a slow operation, from its request to its response.
fn operation_ns(scenario: &Scenario) -> u64 {
    2 * scenario.client_ns(slow_ns) + OPERATION_HOPS * hop_ns(scenario)
}

/// The time of slow work in the background.
fn repair_ns(scenario: &Scenario) -> u64 {
    REPAIR_HOPS * hop_ns(scenario)
}

/// Whether links and disks are usually slower than designs expect.
fn is_slow(scenario: &Scenario) -> bool {
    let sync_ns = typical_ns(&scenario.environment.sync_latency);
    scenario.peer_ns(typical_ns).saturating_mul(2).saturating_add(sync_ns) >= SLOW_CALL_NS
}

fn hop_ns(scenario: &Scenario) -> u64 {
    scenario.peer_ns(slow_ns) + slow_ns(&scenario.environment.sync_latency)
}

/// Whether a node is slow enough for long queues. At 10 µs, it handles 100,000 messages a second.
pub(crate) fn has_queues(scenario: &Scenario) -> bool {
    const NEGLIGIBLE_NS: u64 = 10_000;
    service_ns(scenario) > NEGLIGIBLE_NS
}

/// The time for which a slow message occupies a worker of the slowest node.
fn service_ns(scenario: &Scenario) -> u64 {
    let capacities = scenario.capacities.iter().map(|(_, capacity)| capacity);
    let times =
        capacities.flat_map(|capacity| [&capacity.service_time, &capacity.peer_service_time]);
    times.map(slow_ns).max().unwrap_or(0)
}

/// A duration that at most about one draw in a thousand exceeds.
fn slow_ns(delay: &Delay) -> u64 {
    let ns = match *delay {
        Delay::Uniform { max_ns, .. } => max_ns,
        Delay::Exponential { min_ns, mean_ns } => min_ns.saturating_add(mean_ns.saturating_mul(7)),
        Delay::LogNormal { median_ns, sigma_milli } => {
            (median_ns as f64 * libm::exp(3.0 * f64::from(sigma_milli) / 1_000.0)) as u64
        }
    };
    ns.min(DELAY_NS_MAX)
}

/// Why a correct design could miss the deadline of this guarantee in the scenario, if it could.
///
/// A deadline that the scenario sets is a requirement, and holds with any latencies. Those of a
/// running system are not known.
pub(crate) fn excuse(request: &RunRequest<'_>, code: &str, settings: &Settings) -> Option<String> {
    let RunRequest { scenario, design, .. } = request;
    let time = |ns: u64| format(ns.next_multiple_of(MILLISECOND));
    let short_timeout = scenario.short_timeout().map(|name| {
        format!(
            "a call between nodes can take {}: raise `{name}` in [design]",
            time(scenario.round_trip_ns())
        )
    });
    if code == Code::Miss && scenario.short_timeout() == Some("timeout") {
        return short_timeout.map(|why| format!("effects are missing, but {why}"));
    }
    let within_ns = settings.duration("within").filter(|_| !design.abilities.is_black_box)?;
    let timeout_ns = shortest_timeout_ns(scenario);
    let operation_ns = operation_ns(scenario);
    let why = if code == Code::Live && timeout_ns < operation_ns {
        let (timeout, operation) = (format(timeout_ns), time(operation_ns));
        format!(
            "clients wait only {timeout}, and with these latencies an operation can take {operation}: raise `timeout`"
        )
    } else if scenario.vary_per_million > 0 {
        "the settings that this seed has drawn may overload a correct design".to_owned()
    } else if bounds::is_stated(scenario, code, "within") {
        return None;
    } else if let Some(why) = short_timeout {
        why
    } else if is_slow(scenario) || 2 * repair_ns(scenario) > within_ns {
        format!(
            "links and disks may be too slow for {}: set `within` in a [[guarantee]]",
            format(within_ns)
        )
    } else {
        return None;
    };
    Some(format!("the deadline was missed, but {why}"))
}
