//! What the latencies of a scenario and its clients leave time for.
//!
//! No design makes progress if messages and syncs take longer than everyone waits for them. A run
//! with such settings says nothing about the guarantees that have a deadline.

use wrack_history::Settings;
use wrack_history::duration::{MILLISECOND, SECOND, format};
use wrack_history::setting::Delay;
use wrack_scenario::{Environment, Scenario, typical_ns};

use crate::clients::keys;
use crate::order::{Order, phases};

/// The number of messages in a row, each with a sync, that an operation may need.
const OPERATION_HOPS: u64 = 4;
/// The same for work in the background: an election, a repair, or a poll and what it finds.
const REPAIR_HOPS: u64 = 10;
/// From this typical time of a call between nodes on, with one sync, their usual timeouts expire.
const SLOW_CALL_NS: u64 = 150 * MILLISECOND;
/// A message or sync counts with at most this duration.
const DELAY_NS_MAX: u64 = 30 * SECOND;

/// A run does not wait longer than this for pending work after the clients stop.
pub(crate) const SETTLES_WITHIN_NS: u64 = 30 * SECOND;
/// The same if latencies may exceed the timeouts inside of a design. Work without progress then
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
        None => repair_ns(&scenario.environment),
    };
    phases(scenario).quiet_end_ns + rest_ns.max(FINAL_READS_AFTER_NS)
}

/// The longest time for which final reads wait for work on simulated links and disks.
pub(crate) fn settles_within_ns(environment: &Environment) -> u64 {
    if is_slow(environment) { SLOW_SETTLES_WITHIN_NS } else { SETTLES_WITHIN_NS }
}

/// The time limit of the final reads. A reader reads one key after the other.
pub(crate) fn final_reads_within_ns(scenario: &Scenario) -> u64 {
    let keys = u64::from(scenario.workload.keys) * u64::from(keys::generations(scenario).count());
    FINAL_READS_WITHIN_NS.max(keys.saturating_mul(operation_ns(&scenario.environment)))
}

/// The time of a slow operation, from its request to its response.
fn operation_ns(environment: &Environment) -> u64 {
    2 * slow_ns(&environment.client_latency) + OPERATION_HOPS * hop_ns(environment)
}

/// The time of slow work in the background.
fn repair_ns(environment: &Environment) -> u64 {
    REPAIR_HOPS * hop_ns(environment)
}

/// Whether links and disks are usually slower than designs expect.
fn is_slow(Environment { peer_latency, sync_latency, .. }: &Environment) -> bool {
    typical_ns(peer_latency).saturating_mul(2).saturating_add(typical_ns(sync_latency))
        >= SLOW_CALL_NS
}

fn hop_ns(environment: &Environment) -> u64 {
    slow_ns(&environment.peer_latency) + slow_ns(&environment.sync_latency)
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
pub(crate) fn excuse(order: &Order<'_>, code: &str, settings: &Settings) -> Option<String> {
    let Order { scenario, design, .. } = order;
    let within_ns = settings.duration("within").filter(|_| !design.abilities.is_black_box)?;
    let (environment, client) = (&scenario.environment, &scenario.client);
    let time = |ns: u64| format(ns.next_multiple_of(MILLISECOND));
    let (operation_ns, repair_ns) = (operation_ns(environment), repair_ns(environment));
    let doublings = client.attempts_max.checked_sub(2).map(|doublings| doublings.min(32));
    let backoff_ns =
        doublings.map_or(0, |doublings| client.backoff_ns.saturating_mul(1 << doublings));
    let backoff_ns = backoff_ns.min(client.backoff_max_ns);
    let is_required = scenario.guarantees.iter().any(|promise| promise.code == code);
    let why = if code == "LIVE" && client.timeout_ns < operation_ns {
        let (timeout, operation) = (format(client.timeout_ns), time(operation_ns));
        format!(
            "clients wait only {timeout}, and with these latencies an operation can take {operation}: raise `timeout`"
        )
    } else if scenario.vary_per_million > 0 {
        "the settings that this seed has drawn may overload a correct design".to_owned()
    } else if is_required {
        return None;
    } else if code == "LIVE" && backoff_ns >= within_ns / 2 {
        format!(
            "clients pause for {} between attempts: lower `backoff_max`, or set `within`",
            time(backoff_ns)
        )
    } else if is_slow(environment) || 2 * repair_ns > within_ns {
        format!(
            "links and disks may be too slow for {}: set `within` in a [[guarantee]]",
            format(within_ns)
        )
    } else {
        return None;
    };
    Some(format!("the deadline was missed, but {why}"))
}
