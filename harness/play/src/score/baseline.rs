//! The run without the incident, and the seconds in which another run is worse than it.

use std::collections::BTreeMap;

use wrack_history::action::is_action_id;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::monitoring::Observation;
use wrack_history::served::{Due, Latencies, availability, due, time_without_service};
use wrack_history::service_map::SLOW_FACTOR;
use wrack_history::sort::OrderBy;
use wrack_history::{Moment, NodeIndex, Run};
use wrack_plain_text::text;
use wrack_reports::play::{Charts, EVENT_LAG, LATENCY, QUEUE_DEPTH, server_lines};

/// Runs are compared over these numbers of seconds. A small excess shows only in a long window.
const WINDOWS: [usize; 3] = [1, 5, 20];
/// The number of events by which a noisy measure can always differ.
pub(super) const STRAY_EVENTS: u64 = 2;
/// A healthy system fails at most this share of its requests.
pub(crate) const FAILED_PERCENT_MAX: u64 = 5;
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
    /// The number of its requests, if it is a whole run.
    pub(super) requests: Option<u64>,
    counts: Counts,
    charts: Charts,
    /// Whether it has faults that the team cannot end. They strike at other moments in each run.
    has_faults: bool,
    log_patterns: BTreeMap<(NodeIndex, String), u64>,
}

/// What users suffered.
#[derive(Clone)]
struct Counts {
    failed: Events,
    complaints: Events,
    /// The slow requests that were still waiting.
    overdue: Events,
    /// The times in which no request succeeded.
    outages: Events,
}

/// For each second, the number of events, and the times of the first and the last one.
#[derive(Clone)]
struct Events {
    counts: Vec<u64>,
    spans_ns: Vec<(u64, u64)>,
}

/// One way in which a run is worse than the baseline in one second.
#[derive(Clone, Copy)]
pub(super) struct Symptom {
    pub second: usize,
    pub from_ns: u64,
    pub to_ns: u64,
    pub kind: SymptomKind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SymptomKind {
    /// This many requests failed.
    Failures(u64),
    /// Requests wait.
    Waiting,
    /// The latency chart is above its limit, which a single timeout can cause.
    Latency,
    /// Data is wrong, missing or late, although requests may succeed.
    Data,
}

impl Baseline {
    /// Measures the run without the incident until the end of the exercise.
    pub fn new(observation: &Observation, charts: &Charts, end_ns: u64) -> Self {
        Self::of_requests(observation, charts, end_ns, u64::MAX)
    }

    /// For a system that cannot run again, the time before its first fault stands for the run without the incident.
    pub fn before_faults(observation: &Observation, charts: &Charts) -> Self {
        let run = &observation.run;
        let fault_ns = run.first_fault_ns();
        let calm_ns = fault_ns.map_or(0, |ns| ns - ns % SECOND);
        let mut baseline =
            Self::of_requests(observation, charts, calm_ns, fault_ns.unwrap_or(u64::MAX));
        let Counts { failed, overdue, .. } = &mut baseline.counts;
        for Events { counts, .. } in [failed, overdue] {
            *counts = counts.iter().copied().cycle().take(second_of(run.phases.end_ns)).collect();
        }
        Self { has_faults: false, ..baseline }
    }

    /// The requests that ended before `usual_until_ns` show the usual latency and error rate.
    fn of_requests(
        observation: &Observation,
        charts: &Charts,
        end_ns: u64,
        usual_until_ns: u64,
    ) -> Self {
        let run = &observation.run;
        let usual = || due(run).filter(|request| request.until_ns < usual_until_ns);
        let usual_ns = Latencies::of(usual()).map(|latencies| latencies.at(99));
        let usual_ns = usual_ns.or_else(|| Some(Latencies::of(due(run))?.at(50))).unwrap_or(0);
        let slow_ns = (usual_ns * SLOW_FACTOR).max(usual_ns + SLOWER_NS_MIN);
        let mut counts = Counts::new(observation, slow_ns, end_ns);
        // A baseline that has an outage of its own must not excuse one in another run.
        let (served, all) = availability(usual());
        if (all - served) * 100 > all * FAILED_PERCENT_MAX {
            let per_second = all / (run.phases.quiet_end_ns.min(usual_until_ns) / SECOND).max(1);
            let failed_max = (per_second * FAILED_PERCENT_MAX).div_ceil(100);
            counts.failed.counts.iter_mut().for_each(|count| *count = failed_max.min(*count));
        }
        Self {
            slow_ns,
            requests: (usual_until_ns == u64::MAX).then_some(all),
            counts,
            charts: charts.before(end_ns),
            has_faults: run.faults.iter().any(|fault| !is_action_id(fault.id)),
            log_patterns: log_patterns(observation, end_ns),
        }
    }

    /// Whether the baseline has failures of its own, beside which a small incident takes longer to show.
    pub(super) fn is_noisy(&self) -> bool {
        self.counts.failed.counts.iter().skip(WINDOWS[1]).any(|count| *count > 0)
    }

    /// The symptoms of a run from the second `first` on, in order of time.
    pub(super) fn symptoms(
        &self,
        observation: &Observation,
        charts: &Charts,
        first: usize,
        end_ns: u64,
    ) -> Vec<Symptom> {
        let found = Counts::new(observation, self.slow_ns, end_ns);
        let usual = &self.counts;
        let mut all = Vec::new();
        let mut compare = |found: &Events, usual: &Events, is_noisy, kind: fn(u64) -> _| {
            let usual = usual.counts.get(first..).unwrap_or_default();
            let noise = Noise { usual, is_noisy, is_bursty: self.has_faults };
            let excesses = noise.excesses(found.counts.get(first..).unwrap_or_default());
            all.extend(excesses.map(|offset| first + offset).map(|second| {
                let (from_ns, to_ns) = found.spans_ns[second];
                Symptom { second, from_ns, to_ns, kind: kind(found.counts[second]) }
            }));
        };
        compare(&found.failed, &usual.failed, self.has_faults, SymptomKind::Failures);
        compare(&found.complaints, &usual.complaints, false, |_| SymptomKind::Data);
        // Some request is always the slowest, so a few overdue requests are no symptom, unless all clients wait.
        compare(&found.overdue, &usual.overdue, true, |_| SymptomKind::Waiting);
        compare(&found.outages, &usual.outages, self.has_faults, |_| SymptomKind::Waiting);
        for (index, (from_ns, to_ns)) in charts.spans().enumerate() {
            for kind in self.high_gauges(charts, index) {
                all.extend((second_of(from_ns).max(first)..=second_of(to_ns - 1)).map(|second| {
                    let ns = to_ns.min((second as u64 + 1) * SECOND);
                    Symptom { second, from_ns: ns, to_ns: ns, kind }
                }));
            }
        }
        all.order_by(|symptom| (symptom.second, symptom.to_ns));
        all
    }

    /// A symptom for each chart that is above its limit in an interval, and one if events pile up.
    fn high_gauges(&self, charts: &Charts, index: usize) -> Vec<SymptomKind> {
        let is_above = |title: &str, limit: u64| {
            let peak = self.charts.peak(title).unwrap_or(0);
            charts.value(title, index) > Some(limit.max(peak + peak / 4))
        };
        let high = charts.limits().filter(|(title, limit)| is_above(title, *limit));
        let kind = |title| if title == LATENCY { SymptomKind::Latency } else { SymptomKind::Data };
        let has_no_slo = charts.limits().all(|(title, _)| title != EVENT_LAG);
        let has_backlog =
            has_no_slo && is_above(EVENT_LAG, BACKLOG_NS) && is_above(QUEUE_DEPTH, BACKLOG_EVENTS);
        high.map(|(title, _)| kind(title)).chain(has_backlog.then_some(SymptomKind::Data)).collect()
    }

    /// Whether a run's logs have a new or much more frequent kind of line that one of these nodes wrote, or that names one of them or its part.
    /// Without nodes, any such line counts.
    pub(crate) fn has_new_log_line(
        &self,
        observation: &Observation,
        nodes: &[NodeIndex],
        end_ns: u64,
    ) -> bool {
        let parts = observation.run.call_graph.iter().flat_map(|graph| &graph.parts);
        let parts = parts.filter(|part| nodes.iter().any(|node| part.nodes.contains(node)));
        let names = nodes.iter().map(|node| without_digits(&text::node(&observation.run, *node)));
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
    fn new(Observation { run, complaints, .. }: &Observation, slow_ns: u64, end_ns: u64) -> Self {
        let mut failed = Events::none(end_ns);
        let mut overdue = Events::none(end_ns);
        for request in due(run).filter(|request| request.is_counted) {
            let until_ns = answered_ns(&request);
            if !request.is_served {
                failed.add(until_ns, until_ns, 1, end_ns);
            }
            if request.at_ns + slow_ns < until_ns {
                overdue.add(request.at_ns + slow_ns, until_ns, 1, end_ns);
            }
        }
        let mut marks = Events::none(end_ns);
        complaints.iter().for_each(|mark| marks.add(mark.ns, mark.ns, mark.count, end_ns));
        Self { failed, complaints: marks, overdue, outages: outages(run, end_ns) }
    }
}

/// The wait for the first answer of a run is its start-up.
fn outages(run: &Run, end_ns: u64) -> Events {
    let start_ns = run.demand.as_ref().map_or(0, |demand| demand.from_ns);
    let mut events = Events::none(end_ns);
    for outage in time_without_service(run).iter().filter(|outage| outage.to_ns > start_ns) {
        events.add(outage.noticed_ns, outage.to_ns, 1, end_ns);
    }
    events
}

impl Events {
    fn none(end_ns: u64) -> Self {
        let seconds = second_of(end_ns.next_multiple_of(SECOND));
        Self { counts: vec![0; seconds], spans_ns: vec![(u64::MAX, 0); seconds] }
    }

    /// Counts events in each second of a span, as far as it is before `end_ns`.
    fn add(&mut self, from_ns: u64, to_ns: u64, count: u64, end_ns: u64) {
        if from_ns >= end_ns {
            return;
        }
        for second in second_of(from_ns)..=second_of(to_ns.min(end_ns - 1)) {
            let start_ns = second as u64 * SECOND;
            let (first_ns, last_ns) = &mut self.spans_ns[second];
            *first_ns = from_ns.max(start_ns).min(*first_ns);
            *last_ns = to_ns.min(start_ns + SECOND).max(*last_ns);
            self.counts[second] += count;
        }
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
    let mut counts = BTreeMap::new();
    for (node, line) in server_lines(observation, end_ns).take(LINES_MAX) {
        *counts.entry((node, without_digits(&line))).or_default() += 1;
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
