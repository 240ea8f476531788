//! The run without the incident, and the seconds in which another run is worse than it.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::action::is_action_id;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::monitoring::Observation;
use wrack_history::served::{Due, Latencies, availability, due};
use wrack_history::service_map::SLOW_FACTOR;
use wrack_history::{Moment, NodeIndex};

use super::Charts;
use crate::gameday::dashboard::{Dashboard, EVENT_LAG, QUEUE_DEPTH};
use crate::gameday::logs::{self, Level};

/// Runs are compared over these numbers of seconds. A small excess shows only in a long window.
const WINDOWS: [usize; 3] = [1, 5, 20];
/// The number of events by which a noisy measure can always differ.
const STRAY_EVENTS: u64 = 2;
/// A healthy system fails at most this share of its requests.
pub const FAILED_PERCENT_MAX: u64 = 5;
/// No request is slow unless it takes this much longer than the baseline's 99th percentile.
const SLOWER_NS_MIN: u64 = 100 * MILLISECOND;
/// Without an SLO for the event lag, a backlog is a symptom once it is this old, and has this many more events than usual.
const BACKLOG_NS: u64 = 5 * SECOND;
const BACKLOG_EVENTS: u64 = 20;
/// A kind of log line stands out if it is this much more frequent than in the baseline.
const LINES_FACTOR: u64 = 2;
/// A search for evidence formats each line, so it stops after this many.
const LINES_MAX: usize = 100_000;

/// How the system behaves without the incident.
#[derive(Clone)]
pub struct Baseline {
    /// A request that takes longer is slow.
    pub(super) slow_ns: u64,
    counts: Counts,
    dashboard: Dashboard,
    /// Whether it has faults that the team cannot end. They strike at other moments in each run.
    has_faults: bool,
    log_patterns: BTreeMap<(NodeIndex, String), u64>,
}

/// What users suffered in each second.
#[derive(Clone)]
struct Counts {
    failed: Vec<u64>,
    complaints: Vec<u64>,
    /// The slow requests that were still waiting.
    overdue: Vec<u64>,
}

impl Baseline {
    /// Measures the run without the incident until the end of the exercise.
    pub fn new(observation: &Observation, charts: &Charts, end_ns: u64) -> Self {
        let run = &observation.run;
        let usual_ns = Latencies::of(due(run)).map_or(0, |latencies| latencies.at(99));
        let slow_ns = (usual_ns * SLOW_FACTOR).max(usual_ns + SLOWER_NS_MIN);
        let mut counts = Counts::new(observation, slow_ns, end_ns);
        // A baseline that has an outage of its own must not excuse one in another run.
        let (served, all) = availability(due(run));
        if (all - served) * 100 > all * FAILED_PERCENT_MAX {
            let per_second = all / (run.phases.quiet_end_ns / SECOND).max(1);
            let failed_max = (per_second * FAILED_PERCENT_MAX).div_ceil(100);
            counts.failed.iter_mut().for_each(|count| *count = failed_max.min(*count));
        }
        Self {
            slow_ns,
            counts,
            dashboard: charts.dashboard.until(end_ns),
            has_faults: run.faults.iter().any(|fault| !is_action_id(fault.id)),
            log_patterns: log_patterns(observation, end_ns),
        }
    }

    /// Whether the baseline has failures of its own, beside which a small incident takes longer to show.
    pub(super) fn is_noisy(&self) -> bool {
        self.counts.failed.iter().skip(WINDOWS[1]).any(|count| *count > 0)
    }

    /// The seconds from `first` on in which a run is worse, in ascending order.
    pub(super) fn symptoms(
        &self,
        observation: &Observation,
        dashboard: &Dashboard,
        first: usize,
        end_ns: u64,
    ) -> Vec<usize> {
        let counts = Counts::new(observation, self.slow_ns, end_ns);
        let mut seconds = BTreeSet::new();
        // Some request is always the slowest, so a few overdue requests are no symptom.
        for (found, usual, is_noisy) in [
            (&counts.failed, &self.counts.failed, self.has_faults),
            (&counts.complaints, &self.counts.complaints, false),
            (&counts.overdue, &self.counts.overdue, true),
        ] {
            let first = first.min(found.len());
            let noise = Noise { usual: &usual[first..], is_noisy, is_bursty: self.has_faults };
            seconds.extend(noise.excesses(&found[first..]).map(|second| first + second));
        }
        for (index, (from_ns, to_ns)) in dashboard.intervals.spans().enumerate() {
            if self.has_high_gauge(dashboard, index) {
                seconds.extend(second_of(from_ns).max(first)..=second_of(to_ns - 1));
            }
        }
        seconds.into_iter().collect()
    }

    /// Whether a chart is above its limit, or events pile up, in an interval.
    fn has_high_gauge(&self, dashboard: &Dashboard, index: usize) -> bool {
        let is_above = |title: &str, limit: u64| {
            let peak = self.dashboard.chart(title).and_then(|chart| chart.peak()).unwrap_or(0);
            let mut lines = dashboard.chart(title).into_iter().flat_map(|chart| &chart.lines);
            lines.any(|line| line.values[index] > Some(limit.max(peak + peak / 4)))
        };
        let mut limits =
            dashboard.charts.iter().filter_map(|chart| Some((chart.title, chart.limit?)));
        if limits.any(|(title, limit)| is_above(title, limit)) {
            return true;
        }
        let has_no_slo = dashboard.chart(EVENT_LAG).is_some_and(|chart| chart.limit.is_none());
        has_no_slo && is_above(EVENT_LAG, BACKLOG_NS) && is_above(QUEUE_DEPTH, BACKLOG_EVENTS)
    }

    /// Whether a run's logs have a new or much more frequent kind of line that one of these nodes wrote, or that names one of them or its part.
    /// Without nodes, any such line counts.
    pub fn has_new_log_line(
        &self,
        observation: &Observation,
        nodes: &[NodeIndex],
        end_ns: u64,
    ) -> bool {
        let parts = observation.run.call_graph.iter().flat_map(|graph| &graph.parts);
        let parts = parts.filter(|part| nodes.iter().any(|node| part.nodes.contains(node)));
        let names = nodes.iter().map(|node| without_digits(&logs::name(observation, *node)));
        let names = Vec::from_iter(names.chain(parts.map(|part| without_digits(&part.name))));
        log_patterns(observation, end_ns).iter().any(|(pattern, count)| {
            let (node, text) = pattern;
            let usual = self.log_patterns.get(pattern);
            let stands_out = usual.is_none_or(|usual| *count > LINES_FACTOR * usual + STRAY_EVENTS);
            let is_named = names.iter().any(|name| text.contains(name));
            stands_out && (nodes.is_empty() || nodes.contains(node) || is_named)
        })
    }
}

impl Counts {
    fn new(observation: &Observation, slow_ns: u64, end_ns: u64) -> Self {
        let zeros = vec![0; second_of(end_ns.next_multiple_of(SECOND))];
        let mut counts = Self { failed: zeros.clone(), complaints: zeros.clone(), overdue: zeros };
        for request in due(&observation.run).filter(|request| request.is_counted) {
            let until_ns = answered_ns(&request);
            if !request.is_served && until_ns < end_ns {
                counts.failed[second_of(until_ns)] += 1;
            }
            let overdue_ns = request.at_ns + slow_ns;
            if overdue_ns < until_ns.min(end_ns) {
                let seconds = second_of(overdue_ns)..=second_of(until_ns.min(end_ns - 1));
                counts.overdue[seconds].iter_mut().for_each(|count| *count += 1);
            }
        }
        for mark in observation.complaints.iter().filter(|mark| mark.ns < end_ns) {
            counts.complaints[second_of(mark.ns)] += mark.count;
        }
        counts
    }
}

/// When a request ended; the end of time if it never did.
fn answered_ns(request: &Due<'_>) -> u64 {
    let has_ended = request.operation.is_some_and(|operation| operation.complete != Moment::NEVER);
    if has_ended { request.until_ns } else { u64::MAX }
}

/// How far a count can differ from the baseline's by chance.
struct Noise<'a> {
    usual: &'a [u64],
    /// Whether events can occur by chance even if the baseline has none.
    is_noisy: bool,
    is_bursty: bool,
}

impl Noise<'_> {
    /// The largest count that is normal in this number of seconds: the baseline's worst, plus three standard deviations.
    fn allowance(&self, seconds: usize) -> u64 {
        let sums = self.usual.windows(seconds).map(|window| window.iter().sum::<u64>());
        let peak = sums.max().unwrap_or(0);
        if peak == 0 && !self.is_noisy {
            return 0;
        }
        let allowance = peak + (9 * peak).isqrt() + STRAY_EVENTS;
        if self.is_bursty { 2 * allowance } else { allowance }
    }

    /// The seconds with events that begin a window with too many.
    fn excesses(&self, found: &[u64]) -> impl Iterator<Item = usize> {
        let longest = WINDOWS[WINDOWS.len() - 1];
        let allowances = Vec::from_iter((1..=longest).map(|seconds| self.allowance(seconds)));
        (0..found.len()).filter(move |first| {
            let has_excess = |seconds: usize| {
                let window = &found[*first..found.len().min(first + seconds)];
                // A large burst is a symptom of its own seconds, and not of the calm seconds before it.
                let is_burst = |count: &&u64| **count > allowances[0];
                let sum: u64 = window.iter().take_while(|count| !is_burst(count)).sum();
                sum > allowances[window.len() - 1]
            };
            found[*first] > allowances[0]
                || found[*first] > 0 && WINDOWS.into_iter().any(has_excess)
        })
    }
}

pub(super) fn second_of(ns: u64) -> usize {
    (ns / SECOND) as usize
}

/// How often each server has logged each text, apart from its numbers.
fn log_patterns(observation: &Observation, end_ns: u64) -> BTreeMap<(NodeIndex, String), u64> {
    let entries = logs::of_servers(observation, end_ns).filter(|entry| entry.level >= Level::Info);
    let mut counts = BTreeMap::new();
    for entry in entries.take(LINES_MAX) {
        *counts.entry((entry.node, without_digits(&entry.text(observation)))).or_default() += 1;
    }
    counts
}

fn without_digits(text: &str) -> String {
    text.replace(|letter: char| letter.is_ascii_digit(), "")
}

#[cfg(test)]
mod tests {
    use super::Noise;

    fn excesses(usual: &[u64], found: &[u64]) -> Vec<usize> {
        Noise { usual, is_noisy: false, is_bursty: false }.excesses(found).collect()
    }

    #[test]
    fn a_symptom_is_what_the_baseline_does_not_explain() {
        assert_eq!(excesses(&[0; 4], &[0, 1, 0, 7]), [1, 3]);
        assert!(excesses(&[5, 3, 6, 4], &[7, 2, 8, 5]).is_empty());
        assert_eq!(excesses(&[5, 3, 6, 4], &[7, 2, 80, 5]), [2]);
        // No single second is unusual, but all of them together are.
        assert_eq!(excesses(&[5; 40], &[10; 40]), Vec::from_iter(0..38));
    }
}
