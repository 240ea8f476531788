//! Measures the alerts and metrics that actions wait for, from what has completed so far.
//!
//! Requests count as they do for SLOs, and from the time at which their outcome is known.

use std::collections::{BTreeMap, VecDeque};

use wrack_history::condition::{Condition, LiveMetric, NodeGroup, Threshold};
use wrack_history::quantile::at_quantile;
use wrack_history::served::{Demand, Pacing};
use wrack_history::sort::OrderBy;
use wrack_history::{History, Moment, SmolStr};
use wrack_metrics::alerts;
use wrack_nemesis::Monitor;
use wrack_scenario::{Alerting, Scenario};
use wrack_sim::engine::WorkerReading;
use wrack_sim::platform::Platform;
use wrack_sim::{NodeId, World};

use crate::demand;
use crate::request::phases;

const MILLION: u64 = 1_000_000;

/// The monitoring of one run.
pub(crate) struct LiveMonitor {
    alerting: Option<Alerting>,
    demand: Demand,
    /// The longest start-up that metrics ignore, until it is known when the start-up ended.
    start_ns_max: Option<u64>,
    /// The number of operations in the history that it has seen.
    seen: usize,
    /// The positions of those that have not been counted yet.
    open: Vec<usize>,
    /// When the first request was sent that counts.
    load_starts_ns: Option<u64>,
    /// In the order of their ends.
    requests: Vec<Request>,
    /// For each threshold on utilisation, the readings of each node within its window, with their times.
    readings: BTreeMap<(SmolStr, u64, NodeId), VecDeque<(u64, WorkerReading)>>,
}

/// A request that has ended.
struct Request {
    end_ns: u64,
    function: SmolStr,
    is_served: bool,
    latency_ns: Option<u64>,
    /// The number of earlier requests that were not served.
    errors_before: u64,
}

impl LiveMonitor {
    pub fn new(scenario: &Scenario) -> Self {
        let is_closed = scenario.workload.pace == wrack_history::load::Pace::Closed;
        Self {
            alerting: scenario.alert,
            demand: Demand {
                pacing: if is_closed { Pacing::Closed } else { Pacing::Open },
                clients: demand::patience_of_clients(scenario),
                from_ns: 0,
                backlog: None,
            },
            start_ns_max: Some(Demand::start_ns_max(phases(scenario).quiet_end_ns)),
            seen: 0,
            open: Vec::new(),
            load_starts_ns: None,
            requests: Vec::new(),
            readings: BTreeMap::new(),
        }
    }

    /// Counts the requests that have ended since the last call.
    fn catch_up(&mut self, world: &dyn World) {
        let Some(history) = world.history() else { return };
        if !self.has_started(history, world.now_ns()) {
            return;
        }
        let operations = &history.operations;
        let from_ns = self.demand.from_ns;
        let new = (self.seen..operations.len()).filter(|at| operations[*at].invoke.ns >= from_ns);
        self.open.extend(new);
        self.seen = operations.len();
        let first_ns = self.open.first().map(|at| operations[*at].invoke.ns);
        self.load_starts_ns = self.load_starts_ns.or(first_ns);
        let ended = self.open.extract_if(.., |at| operations[*at].complete != Moment::NEVER);
        let clients = (world.names().len() - world.servers()) as u32;
        let mut ended =
            Vec::from_iter(ended.filter_map(|at| self.demand.judge(&operations[at], clients)));
        ended.order_by(|due| due.until_ns);
        for due in ended {
            self.requests.push(Request {
                end_ns: due.until_ns,
                function: due.function,
                is_served: due.is_served,
                latency_ns: due.latency_ns,
                errors_before: errors_until_last(&self.requests),
            });
        }
    }

    /// Whether the start-up is over. It ends with the first success or fault, or else counts as an outage.
    fn has_started(&mut self, history: &History, now_ns: u64) -> bool {
        let Some(start_ns_max) = self.start_ns_max else { return true };
        let served = history.operations.iter().filter(|one| one.is_ok());
        let served_ns =
            served.map(|one| one.complete.ns.max(1)).filter(|ns| *ns <= start_ns_max).min();
        let fault_ns = history.nemesis.first().map(|event| event.at.ns);
        if served_ns.is_none() && now_ns <= start_ns_max && fault_ns != Some(0) {
            return false;
        }
        self.demand.from_ns = served_ns.unwrap_or(0).min(fault_ns.unwrap_or(u64::MAX));
        self.start_ns_max = None;
        true
    }

    /// The requests that have ended within this time before now.
    fn recent(&self, now_ns: u64, window_ns: u64) -> &[Request] {
        let from_ns = now_ns.saturating_sub(window_ns);
        &self.requests[self.requests.partition_point(|request| request.end_ns < from_ns)..]
    }

    fn is_firing(&self, alert: &str, now_ns: u64, interval_ns: u64) -> bool {
        let (Some(alerting), Some(start_ns)) = (&self.alerting, self.load_starts_ns) else {
            return false;
        };
        let count = |window_ns| {
            let recent = self.recent(now_ns, window_ns);
            let errors_before = recent.first().map_or(0, |request| request.errors_before);
            (errors_until_last(recent) - errors_before, recent.len() as u64)
        };
        alerts::is_firing(alert, alerting, now_ns - (start_ns - start_ns % interval_ns), count)
    }

    /// The current value of a threshold's metric; `None` without data.
    fn measure(
        &mut self,
        threshold: &Threshold,
        world: &mut dyn World,
        platform: Option<&dyn Platform>,
    ) -> Option<u64> {
        let Threshold { metric, window_ns, .. } = threshold;
        let now_ns = world.now_ns();
        let is_selected = |request: &&Request| {
            metric.function().is_none_or(|function| *function == request.function)
        };
        let selected = || self.recent(now_ns, *window_ns).iter().filter(is_selected);
        let share = |is_served: bool| {
            let count = selected().filter(|request| request.is_served == is_served).count();
            (count as u64 * MILLION).checked_div(selected().count() as u64)
        };
        match metric {
            LiveMetric::Availability { .. } => share(true),
            LiveMetric::ErrorRate { .. } => share(false),
            LiveMetric::Latency { quantile_per_million, .. } => {
                let latencies = selected().filter_map(|request| request.latency_ns);
                let mut latencies = Vec::from_iter(latencies);
                latencies.sort_unstable();
                at_quantile(&latencies, *quantile_per_million)
            }
            LiveMetric::QueueLength(group) => read_workers(group, world, platform)
                .iter()
                .map(|(_, reading)| reading.waiting)
                .max(),
            LiveMetric::Utilisation(group) => self.utilisation(group, *window_ns, world, platform),
        }
    }

    /// The share of time within the window in which the workers of the running nodes were busy.
    fn utilisation(
        &mut self,
        group: &NodeGroup,
        window_ns: u64,
        world: &mut dyn World,
        platform: Option<&dyn Platform>,
    ) -> Option<u64> {
        let now_ns = world.now_ns();
        let mut busy_ns = 0;
        let mut available_ns = 0;
        for (node, reading) in read_workers(group, world, platform) {
            let readings = self.readings.entry((group.name.clone(), window_ns, node));
            let readings = readings.or_insert_with(|| [(0, WorkerReading::default())].into());
            readings.push_back((now_ns, reading));
            while readings[0].0 < now_ns.saturating_sub(window_ns) {
                readings.pop_front();
            }
            let (_, earlier) = readings[0];
            busy_ns += reading.busy_ns - earlier.busy_ns;
            available_ns += reading.available_ns - earlier.available_ns;
        }
        Some((busy_ns * u128::from(MILLION)).checked_div(available_ns)? as u64)
    }
}

impl Monitor for LiveMonitor {
    fn holds(
        &mut self,
        condition: &Condition,
        world: &mut dyn World,
        platform: Option<&dyn Platform>,
    ) -> bool {
        self.catch_up(world);
        match condition {
            Condition::Alert(name) => self.is_firing(name, world.now_ns(), condition.interval_ns()),
            Condition::Metric(threshold) => self
                .measure(threshold, world, platform)
                .is_some_and(|value| threshold.is_crossed_by(value)),
        }
    }
}

/// The number of requests of the run that were not served, up to the last of these.
fn errors_until_last(requests: &[Request]) -> u64 {
    requests.last().map_or(0, |last| last.errors_before + u64::from(!last.is_served))
}

/// The workers of those nodes in a group that are running.
fn read_workers(
    group: &NodeGroup,
    world: &mut dyn World,
    platform: Option<&dyn Platform>,
) -> Vec<(NodeId, WorkerReading)> {
    let servers = (0..world.servers() as u16).map(NodeId);
    let running = servers
        .filter(|node| group.nodes.contains(&world.names()[node.index()]) && world.is_up(*node));
    let running = Vec::from_iter(running);
    let read = |node| match platform {
        Some(platform) => Some((node, platform.read_workers(node, world.now_ns())?)),
        None => Some((node, world.read_workers(node)?)),
    };
    running.into_iter().filter_map(read).collect()
}
