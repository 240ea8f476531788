//! The charts of a run that is played: its dashboard, and the charts of each node.

use wrack_history::capacity::Interval;
use wrack_history::monitoring::Observation;
use wrack_history::picture::series::CLOCK_OFFSET;
use wrack_history::served::Latencies;
use wrack_history::{NodeIndex, Run};
use wrack_plain_text::gauge::Gauge;

use super::calls;
use crate::gameday::board::Board;
use crate::gameday::board::plot::{Plot, Plots};
use crate::gameday::dashboard::{COMPLAINTS, Chart, Dashboard, Intervals, Line, State};
use crate::gameday::{logs, system};
use crate::graph::axis::Axis;
use crate::graph::scale::Quantity;
use crate::plot::band::bands;
use crate::text;

/// More nodes than this get no line of their own on the dashboard.
const LINES_MAX: usize = 8;

/// The dashboard of a run, from which each view takes the time that it may show.
#[derive(Clone)]
pub struct Charts {
    pub(in crate::gameday) dashboard: Dashboard,
}

/// An alert that fired.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct FiredAlert {
    /// The end of the interval in which it fired.
    pub at_ns: u64,
    pub name: String,
    /// Whether it was already firing before the time from which it was looked for.
    pub is_early: bool,
}

impl Charts {
    pub fn new(observation: &Observation) -> Self {
        let mut charts = Self::of_result(&observation.run);
        charts.dashboard.add(observation);
        let graph = observation.run.call_graph.as_deref();
        let of_calls = graph.and_then(|graph| calls::overview(graph, charts.dashboard.intervals));
        charts.dashboard.charts.extend(of_calls);
        charts
    }

    /// The charts of a run that was not observed, which has no complaints and no retries of servers.
    pub fn of_result(run: &Run) -> Self {
        let mut dashboard = Dashboard::of(run);
        let busiest = Vec::from_iter(run.usage.nodes.iter().take(LINES_MAX).map(|it| it.node));
        if !busiest.is_empty() {
            dashboard.charts.extend(of_workers(run, &busiest, dashboard.intervals));
        }
        Self { dashboard }
    }

    /// The length of an interval of the charts, in nanoseconds.
    pub fn interval_ns(&self) -> u64 {
        self.dashboard.intervals.length_ns
    }

    /// The end of the time axis of [`Self::whole`].
    pub fn end_ns(&self) -> u64 {
        self.dashboard.intervals.end_ns()
    }

    /// The start and the end of each interval.
    pub fn spans(&self) -> impl Iterator<Item = (u64, u64)> {
        self.dashboard.intervals.spans()
    }

    /// Only the complete intervals before this time.
    pub fn before(&self, until_ns: u64) -> Self {
        Self { dashboard: self.dashboard.until(until_ns) }
    }

    /// Only the charts with these titles, in this order.
    pub fn only(mut self, titles: &[&str]) -> Self {
        let named = titles.iter().filter_map(|title| self.dashboard.chart(title));
        self.dashboard.charts = named.cloned().collect();
        self.dashboard.nodes.clear();
        self.dashboard.clients.clear();
        self
    }

    /// The highest value of a chart; `None` if the run does not have that chart.
    pub fn peak(&self, title: &str) -> Option<u64> {
        self.dashboard.chart(title)?.peak()
    }

    /// The highest value of a chart in the interval with this index.
    pub fn value(&self, title: &str, index: usize) -> Option<u64> {
        self.dashboard.chart(title)?.lines.iter().filter_map(|line| line.values[index]).max()
    }

    /// The title and the limit of each chart that has a limit.
    pub fn limits(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.dashboard.charts.iter().filter_map(|chart| Some((chart.title, chart.limit?)))
    }

    /// The first alert that fires from this time on.
    pub fn first_alert(&self, from_ns: u64) -> Option<FiredAlert> {
        let intervals = self.dashboard.intervals;
        let first = intervals.index(from_ns);
        let fired = self.dashboard.alerts.iter().filter_map(|lane| {
            let mut later = lane.states.iter().enumerate().skip(first);
            let (index, _) = later.find(|(_, state)| **state == State::Firing)?;
            let is_early = index == first && first > 0 && lane.states[first - 1] == State::Firing;
            Some(FiredAlert { at_ns: intervals.end_of(index), name: lane.name.clone(), is_early })
        });
        fired.min()
    }

    /// The whole run with its faults.
    pub fn whole(&self, observation: &Observation) -> String {
        Board::new(&self.dashboard, &bands(&observation.run)).without_changes().to_string()
    }

    /// The complete intervals before this time, without faults.
    pub fn until(&self, until_ns: u64) -> String {
        Board::new(&self.dashboard.until(until_ns), &[]).to_string()
    }

    /// The alerts that fired in the last complete interval before this time.
    pub fn firing(&self, until_ns: u64) -> Vec<String> {
        let last = self.dashboard.intervals.until(until_ns).count - 1;
        let firing = self.dashboard.alerts.iter().filter(|lane| lane.states[last] == State::Firing);
        firing.map(|lane| lane.name.clone()).collect()
    }

    /// The symptom that a page at this time would report.
    pub fn page(&self, until_ns: u64) -> &'static str {
        let charts = self.before(until_ns);
        let has_any = |title| charts.peak(title) > Some(0);
        if has_any(COMPLAINTS) {
            "Customers report wrong or missing data."
        } else if has_any("Errors") {
            "Requests are failing."
        } else {
            "No request has failed so far, but something is slower than usual."
        }
    }

    /// What the alerts watch; empty if the run has too few requests for any.
    pub fn watched(&self) -> String {
        self.dashboard.watched()
    }

    /// The calls, disk latency, clock offset, queue and messages of one node before this time.
    pub fn of_node(&self, observation: &Observation, node: NodeIndex, until_ns: u64) -> String {
        let intervals = self.dashboard.intervals.until(until_ns);
        let charts = if observation.monitoring.traffic.is_empty() {
            of_member(observation, node, intervals).into()
        } else {
            of_simulated_node(observation, node, intervals)
        };
        let axis = Axis::time(intervals.end_ns());
        let plot = |chart: &Chart| {
            let lines = Vec::from_iter(chart.lines.iter().map(|line| (line, intervals)));
            Plot::with_lines(chart, &lines, &axis)
        };
        Plots { plots: charts.iter().map(plot).collect() }.to_string()
    }
}

fn of_simulated_node(
    observation: &Observation,
    node: NodeIndex,
    intervals: Intervals,
) -> Vec<Chart> {
    let run = &observation.run;
    let graph = run.call_graph.as_deref();
    let mut charts = graph.map(|graph| calls::charts(graph, node, intervals)).unwrap_or_default();
    charts.push(messages(observation, node, intervals));
    if node < logs::clients(observation) {
        charts.extend([disk(observation, node, intervals), clock(observation, node, intervals)]);
        if run.usage.nodes.iter().any(|usage| usage.node == node) {
            charts.extend(of_workers(run, &[node], intervals));
        }
        charts.extend(queue(observation, node, intervals));
    }
    charts
}

/// Of a real program, Wrack knows only the requests that it answered.
fn of_member(observation: &Observation, node: NodeIndex, intervals: Intervals) -> [Chart; 2] {
    let is_clients = node == logs::clients(observation);
    let mut latencies = vec![Vec::new(); intervals.count];
    for (_, request) in system::answers(observation).filter(|(by, _)| is_clients || *by == node) {
        if let Some(latencies) = latencies.get_mut(intervals.index(request.complete.ns)) {
            latencies.push((request.complete.ns - request.invoke.ns, 1));
        }
    }
    let rates = latencies.iter().map(|all| Some(intervals.rate(all.len() as u64))).collect();
    let p99 = latencies.into_iter().map(|all| Some(Latencies::counted(all)?.at(99))).collect();
    [
        Chart::new("Answered requests", "", Quantity::Rate, vec![line("answered", rates)]),
        Chart::new("Latency", "answered requests", Quantity::Ns, vec![line("p99", p99)]),
    ]
}

fn line(name: &str, values: Vec<Option<u64>>) -> Line {
    Line { name: name.into(), values }
}

fn messages(observation: &Observation, node: NodeIndex, intervals: Intervals) -> Chart {
    let mut received = vec![0; intervals.count];
    let mut sent = vec![0; intervals.count];
    let mut lost = vec![0; intervals.count];
    for traffic in
        observation.monitoring.traffic.iter().take_while(|traffic| traffic.ns <= intervals.end_ns())
    {
        let index = intervals.index(traffic.ns - 1);
        if traffic.to == node {
            received[index] += u64::from(traffic.delivered);
        }
        if traffic.from == node {
            sent[index] += u64::from(traffic.delivered);
            lost[index] += u64::from(traffic.lost);
        }
    }
    let rates =
        |counts: Vec<u64>| counts.into_iter().map(|count| Some(intervals.rate(count))).collect();
    let lines = vec![
        line("received", rates(received)),
        line("sent and arrived", rates(sent)),
        line("sent and lost", rates(lost)),
    ];
    Chart::new("Messages", "", Quantity::Rate, lines)
}

fn disk(observation: &Observation, node: NodeIndex, intervals: Intervals) -> Chart {
    let mut slowest = vec![None; intervals.count];
    for sync in observation.monitoring.syncs.iter().filter(|sync| sync.node == node) {
        if let Some(slowest) = slowest.get_mut(intervals.index(sync.ns)) {
            *slowest = Some(sync.took_ns).max(*slowest);
        }
    }
    let caption = if slowest.iter().any(Option::is_some) { "" } else { "no fsync so far" };
    Chart::new("Disk latency", caption, Quantity::Ns, vec![line("slowest fsync", slowest)])
}

fn clock(observation: &Observation, node: NodeIndex, intervals: Intervals) -> Chart {
    let mut all = observation.run.picture.series.iter();
    let series = all.find(|series| series.name == CLOCK_OFFSET && series.node == Some(node));
    let points = series.map_or(&[][..], |series| &series.points);
    let offsets = intervals.spans().map(|(_, to_ns)| {
        points.iter().rfind(|(ns, _)| *ns <= to_ns).map_or(0, |(_, offset)| *offset)
    });
    let offsets = Vec::from_iter(offsets);
    let side = |sign: i64| {
        offsets.iter().map(|offset| Some((offset * sign).max(0).unsigned_abs())).collect()
    };
    Chart::new(
        "Clock offset",
        "from true time",
        Quantity::Ns,
        vec![line("ahead", side(1)), line("behind", side(-1))],
    )
}

/// The durable queue that a node reports, such as an outbox; `None` if it has had none so far.
fn queue(observation: &Observation, node: NodeIndex, intervals: Intervals) -> Option<Chart> {
    let series = Gauge::Queued.series(&observation.run).find(|series| series.node == Some(node))?;
    let depth = |(_, to_ns)| {
        series.points.iter().find(|(ns, _)| *ns == to_ns).map(|(_, depth)| depth.unsigned_abs())
    };
    let depths = Vec::from_iter(intervals.spans().map(depth));
    depths
        .iter()
        .any(|depth| *depth > Some(0))
        .then(|| Chart::new("Queue depth", "items", Quantity::Count, vec![line("queued", depths)]))
}

/// The request queues and the utilisation of nodes with a capacity.
fn of_workers(run: &Run, nodes: &[NodeIndex], intervals: Intervals) -> [Chart; 2] {
    let lines = |value: fn(Interval) -> u64| {
        let selected = run.usage.nodes.iter().filter(|usage| nodes.contains(&usage.node));
        let lines = selected.map(|usage| {
            let values = intervals.spans().map(|(from_ns, to_ns)| {
                let first = (from_ns / usage.interval_ns) as usize;
                let last = (to_ns.div_ceil(usage.interval_ns) as usize).min(usage.intervals.len());
                (first < last).then(|| value(Interval::sum(&usage.intervals[first..last])))
            });
            line(&text::node(run, usage.node), values.collect())
        });
        lines.collect()
    };
    [
        Chart::new(
            "Request queue",
            "waiting for a worker",
            Quantity::Count,
            lines(|interval| interval.queue_max),
        ),
        Chart::new(
            "Utilisation",
            "of the workers",
            Quantity::PerMillion,
            lines(|interval| interval.utilisation_per_million().into()),
        ),
    ]
}
