//! What on-call would have seen of a run, interval by interval.
//!
//! These types have no place for a fault, a variant, a verdict or a cause. Their only texts from a run are the names of
//! nodes, roles and functions. An operation counts when it ends, and a lag as far as it has grown, so no value tells of
//! a later time.

mod alerts;
mod gauges;
mod nodes;
mod traffic;

use wrack_history::Run;
use wrack_history::duration::SECOND;
use wrack_history::monitoring::Observation;
use wrack_history::served::{Demand, Pacing};
use wrack_plain_text::gauge::interval_ns;
use wrack_scenario::metric_of;

use super::logs;
use crate::graph::scale::Quantity;
use traffic::Traffic;

/// The title of the chart of wrong answers and missing effects.
pub const COMPLAINTS: &str = "Complaints";
/// The title of the chart of request latency.
pub const LATENCY: &str = "Latency";
/// The title of the chart of how long events wait.
pub const EVENT_LAG: &str = "Event lag";
/// The title of the chart of how many events wait.
pub const QUEUE_DEPTH: &str = "Queue depth";
const RETRIES: &str = "Retries";
/// This line appears with the first retry, because a design need not report its retries.
const SERVER_RETRIES: &str = "server retries";

#[derive(Clone)]
pub(super) struct Dashboard {
    pub intervals: Intervals,
    pub charts: Vec<Chart>,
    /// Pages, tickets, and the limits of charts. Empty if the scenario has none of them.
    pub alerts: Vec<Lane>,
    pub nodes: Vec<Lane>,
    pub clients: Vec<Lane>,
    /// Of lag and staleness, what the run has not measured.
    pub unmeasured: Vec<&'static str>,
    pub pacing: Option<Pacing>,
}

/// Intervals of one length from the start of a run; at least one.
#[derive(Clone, Copy)]
pub(super) struct Intervals {
    pub length_ns: u64,
    pub count: usize,
}

#[derive(Clone)]
pub(super) struct Chart {
    pub title: &'static str,
    /// What a value means.
    pub caption: &'static str,
    pub quantity: Quantity,
    /// The limit of an objective or a guarantee.
    pub limit: Option<u64>,
    pub lines: Vec<Line>,
}

#[derive(Clone)]
pub(super) struct Line {
    pub name: String,
    /// One for each interval; `None` where nothing was measured.
    pub values: Vec<Option<u64>>,
}

/// The state of a node, a client or an alert in each interval.
#[derive(Clone)]
pub(super) struct Lane {
    pub name: String,
    pub states: Vec<State>,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum State {
    NoData,
    Ok,
    Firing,
    Up,
    /// Crashed or paused: a health check cannot tell which.
    Down,
    /// Its process has started again in this interval.
    Started,
    Role {
        name: String,
        epoch: u64,
        is_exclusive: bool,
    },
    /// This many of several nodes are down.
    SomeDown(usize),
    /// Operations were open throughout, and none ended.
    Waiting,
    SomeFail,
    AllFail,
}

impl Dashboard {
    pub fn of(run: &Run) -> Self {
        let intervals = Intervals::of(run);
        let traffic = Traffic::of(run, intervals);
        let (lag, staleness) = (gauges::lag(run, intervals), gauges::staleness(run, intervals));
        let unmeasured = [
            (!lag.iter().any(Chart::has_values)).then_some("lag"),
            (!staleness.has_values()).then_some("staleness"),
        ];
        let mut charts = traffic.charts();
        charts.extend(lag.into_iter().chain([staleness]));
        charts.extend(gauges::of_nodes(run, intervals));
        charts.retain(Chart::has_values);
        Self {
            intervals,
            alerts: alerts::lanes(run, intervals, &charts),
            charts,
            nodes: nodes::lanes(run, intervals),
            clients: traffic.clients(),
            unmeasured: unmeasured.into_iter().flatten().collect(),
            pacing: Demand::pacing_of(run),
        }
    }

    /// Adds the chart of complaints, after those of requests and errors, and the retries of servers.
    pub fn add(&mut self, observation: &Observation) {
        let values =
            self.intervals.rates(observation.complaints.iter().map(|mark| (mark.ns, mark.count)));
        let line = Line { name: "customers".into(), values };
        let chart = Chart::new(COMPLAINTS, "wrong or missing data", Quantity::Rate, vec![line]);
        self.charts.insert(self.charts.len().min(2), chart);
        let values = match &observation.run.call_graph {
            Some(graph) => {
                let calls = graph.calls.iter().flat_map(|log| &log.samples);
                self.intervals
                    .rates(calls.map(|it| (it.end_ns, it.attempts.saturating_sub(1).into())))
            }
            None => self.intervals.rates(logs::retries_ns(observation).map(|ns| (ns, 1))),
        };
        let line = Line { name: SERVER_RETRIES.into(), values };
        if let Some(chart) = self.charts.iter_mut().find(|chart| chart.title == RETRIES)
            && line.is_ever_above_zero()
        {
            chart.lines.push(line);
        }
    }

    /// Only the complete intervals before this time, and only the charts that have had a value by then.
    pub fn until(&self, until_ns: u64) -> Self {
        let intervals = self.intervals.until(until_ns);
        let cut = |lanes: &[Lane]| {
            let lane = |lane: &Lane| Lane {
                name: lane.name.clone(),
                states: lane.states[..intervals.count].to_vec(),
            };
            lanes.iter().map(lane).collect()
        };
        let mut charts = self.charts.clone();
        for chart in &mut charts {
            chart.lines.iter_mut().for_each(|line| line.values.truncate(intervals.count));
            chart.lines.retain(|line| line.values.iter().any(Option::is_some));
            chart.lines.retain(|line| line.name != SERVER_RETRIES || line.is_ever_above_zero());
        }
        charts.retain(Chart::has_values);
        Self {
            intervals,
            charts,
            alerts: cut(&self.alerts),
            nodes: cut(&self.nodes),
            clients: cut(&self.clients),
            unmeasured: Vec::new(),
            // Whether clients run out of sessions can depend on a later time.
            pacing: self.pacing.filter(|pacing| *pacing == Pacing::Closed),
        }
    }

    /// The names of its alerts; empty if it has none.
    pub fn watched(&self) -> String {
        Vec::from_iter(self.alerts.iter().map(|lane| lane.name.as_str())).join(" · ")
    }

    pub fn chart(&self, title: &str) -> Option<&Chart> {
        self.charts.iter().find(|chart| chart.title == title)
    }
}

impl Intervals {
    /// They end with the load, whose end would look like an outage, unless an alert fires later.
    fn of(run: &Run) -> Self {
        let length_ns = interval_ns(run);
        let fired = alerts::of(run).into_iter().filter_map(|alert| alert.fired_ns);
        let counts = fired.map(|ns| ns / length_ns + 1);
        let count = counts.fold(run.phases.quiet_end_ns / length_ns, u64::max);
        Self { length_ns, count: count.max(1) as usize }
    }

    /// Those that are complete at this time, but at least the first.
    pub fn until(self, until_ns: u64) -> Self {
        Self { count: self.index(until_ns).clamp(1, self.count), ..self }
    }

    pub fn end_ns(self) -> u64 {
        self.length_ns * self.count as u64
    }

    pub fn end_of(self, index: usize) -> u64 {
        self.length_ns * (index as u64 + 1)
    }

    /// The start and the end of each.
    pub fn spans(self) -> impl Iterator<Item = (u64, u64)> {
        (0..self.count as u64).map(move |it| (it * self.length_ns, (it + 1) * self.length_ns))
    }

    /// The index of the interval of a time. It can be beyond the last one.
    pub fn index(self, ns: u64) -> usize {
        (ns / self.length_ns) as usize
    }

    /// The rate in each interval, from the times and numbers of events.
    pub fn rates(self, events: impl Iterator<Item = (u64, u64)>) -> Vec<Option<u64>> {
        let mut counts = vec![0; self.count];
        for (ns, number) in events {
            if let Some(count) = counts.get_mut(self.index(ns)) {
                *count += number;
            }
        }
        counts.into_iter().map(|count| Some(self.rate(count))).collect()
    }

    /// A number of events in one interval, as a [`Quantity::Rate`].
    pub fn rate(self, count: u64) -> u64 {
        (u128::from(count) * 1_000 * u128::from(SECOND) / u128::from(self.length_ns)) as u64
    }
}

impl Chart {
    pub fn new(
        title: &'static str,
        caption: &'static str,
        quantity: Quantity,
        lines: Vec<Line>,
    ) -> Self {
        Self { title, caption, quantity, limit: None, lines }
    }

    fn has_values(&self) -> bool {
        self.lines.iter().flat_map(|line| &line.values).any(Option::is_some)
    }

    /// All lines as one: the sum of rates, or else the highest value.
    pub fn combined(&self) -> Vec<Option<u64>> {
        match self.quantity {
            Quantity::Rate => self.reduced(u64::saturating_add),
            _ => self.highest(),
        }
    }

    pub fn peak(&self) -> Option<u64> {
        self.lines.iter().flat_map(|line| &line.values).flatten().copied().max()
    }

    /// The highest value of each interval.
    pub fn highest(&self) -> Vec<Option<u64>> {
        self.reduced(u64::max)
    }

    fn reduced(&self, combine: fn(u64, u64) -> u64) -> Vec<Option<u64>> {
        let count = self.lines.first().map_or(0, |line| line.values.len());
        let at = |index| self.lines.iter().filter_map(move |line| line.values[index]);
        (0..count).map(|index: usize| at(index).reduce(combine)).collect()
    }
}

impl Line {
    fn is_ever_above_zero(&self) -> bool {
        self.values.iter().any(|value| *value > Some(0))
    }

    /// A node has no line until it first reports something. Otherwise a legend would name the next leader.
    fn without_leading_zeros(mut self) -> Self {
        let leading = self.values.iter_mut().take_while(|value| value.is_none_or(|it| it == 0));
        leading.for_each(|value| *value = None);
        self
    }
}

/// The limit of the objectives with one of these names or metrics. Charts show peaks, so the highest limit applies.
fn limit(run: &Run, names: &[&str]) -> Option<u64> {
    let is_named = |name: &str| names.contains(&name) || names.contains(&metric_of(name));
    run.slos.iter().filter(|slo| is_named(&slo.name)).filter_map(|slo| slo.limit).max()
}
