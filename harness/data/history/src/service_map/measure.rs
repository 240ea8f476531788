//! Summarises the call graph, the history and the usage of a run.

use std::collections::BTreeMap;

use super::{CallStats, MappedCall, MappedPart, SLOW_FACTOR, ServiceMap};
use crate::Run;
use crate::call_graph::{CallError, CallGraph, CallSample, PartSummary};
use crate::capacity::Interval;
use crate::duration::MILLISECOND;
use crate::quantile::{MEDIAN, at_quantile};
use crate::served::{FAST_ERROR_NS, due};

const INTERVAL_NS_MIN: u64 = 500 * MILLISECOND;
const INTERVALS_MAX: usize = 120;
const INTERVALS_MIN: usize = 12;
/// The number of intervals that all calls together should stay below.
const ALL_INTERVALS_MAX: usize = 12_000;
/// Fewer calls before the first fault do not show what is usual.
const USUAL_CALLS_MIN: usize = 10;

impl ServiceMap {
    /// Summarises a run of an architecture. `is_consumer` says whether one part consumes the events of another.
    pub fn measure(
        run: &Run,
        graph: &CallGraph,
        is_consumer: impl Fn(usize, usize) -> bool,
    ) -> Self {
        let end_ns = run.phases.quiet_end_ns.min(run.phases.end_ns);
        let interval_ns = interval_ns(end_ns, graph.calls.len() + 1);
        let start_ns = run.demand.as_ref().map_or(0, |demand| demand.from_ns).min(end_ns);
        let mut map = Self { start_ns, end_ns, interval_ns, ..Self::default() };
        map.parts = graph.parts.iter().map(|part| map.measure_part(run, part)).collect();
        let public = (0..graph.parts.len()).filter(|part| graph.parts[*part].is_public);
        let users = map.measure_call(run, &requests(run), &[]);
        map.calls.push(MappedCall { to: public.collect(), ..users });
        for log in &graph.calls {
            let call = MappedCall {
                from: Some(log.from),
                to: vec![log.to],
                is_consumer: is_consumer(log.from, log.to),
                ..map.measure_call(run, &log.samples, &log.abandoned_ns)
            };
            map.calls.push(call);
        }
        map
    }

    fn measure_part(&self, run: &Run, summary: &PartSummary) -> MappedPart {
        let count = self.intervals().count();
        let mut busy_percent = Vec::new();
        let mut queue_max = Vec::new();
        for usage in run.usage.nodes.iter().filter(|usage| summary.nodes.contains(&usage.node)) {
            busy_percent.resize(count, 0);
            queue_max.resize(count, 0);
            let chunk = (self.interval_ns / usage.interval_ns.max(1)).max(1) as usize;
            let first = (self.start_ns / usage.interval_ns.max(1)) as usize;
            let measured = usage.intervals.get(first..).unwrap_or_default();
            for (index, intervals) in measured.chunks(chunk).take(count).enumerate() {
                let sum = Interval::sum(intervals);
                let percent = ((sum.utilisation_per_million() + 5_000) / 10_000) as u8;
                busy_percent[index] = percent.max(busy_percent[index]);
                queue_max[index] = sum.queue_max.max(queue_max[index]);
            }
        }
        MappedPart { summary: summary.clone(), busy_percent, queue_max }
    }

    /// The measurements of a call, without its ends.
    fn measure_call(&self, run: &Run, samples: &[CallSample], abandoned_ns: &[u64]) -> MappedCall {
        let time = self.start_ns..self.end_ns;
        let index = |ns: u64| ((ns - self.start_ns) / self.interval_ns) as usize;
        let during_load = Vec::from_iter(samples.iter().filter(|one| time.contains(&one.start_ns)));
        let mut by_interval = vec![Vec::new(); self.intervals().count()];
        for sample in &during_load {
            by_interval[index(sample.start_ns)].push(*sample);
        }
        let usual_p99_ns = usual_p99_ns(run, &during_load, &by_interval);
        let slow_ns = usual_p99_ns.map_or(u64::MAX, |ns| ns.saturating_mul(SLOW_FACTOR));
        let mut call = MappedCall {
            from: None,
            to: Vec::new(),
            is_consumer: false,
            usual_p99_ns,
            total: stats(&during_load, slow_ns),
            intervals: by_interval.iter().map(|samples| stats(samples, slow_ns)).collect(),
        };
        for start_ns in abandoned_ns.iter().filter(|ns| time.contains(*ns)) {
            call.total.abandoned += 1;
            call.intervals[index(*start_ns)].abandoned += 1;
        }
        call
    }
}

/// The shortest of 500 ms, 1 s, 2 s, 5 s and so on that does not make too many intervals.
fn interval_ns(end_ns: u64, calls: usize) -> u64 {
    let count_max = (ALL_INTERVALS_MAX / calls).clamp(INTERVALS_MIN, INTERVALS_MAX) as u64;
    let decades = std::iter::successors(Some(INTERVAL_NS_MIN), |ns| ns.checked_mul(10));
    let mut lengths = decades.flat_map(|ns| [1, 2, 4].map(|factor| ns.saturating_mul(factor)));
    lengths.find(|ns| end_ns.div_ceil(*ns) <= count_max).unwrap_or(end_ns)
}

/// The requests of users, as calls.
fn requests(run: &Run) -> Vec<CallSample> {
    let samples = due(run).filter_map(|request| {
        let operation = request.operation?;
        let attempts = operation.details.as_ref().and_then(|details| details.attempts);
        let error = match operation.error() {
            Some(crate::answer::SHED) => CallError::Shed,
            _ if request.is_error() => CallError::Error,
            _ => CallError::Timeout,
        };
        Some(CallSample {
            origin: operation.id,
            start_ns: request.at_ns,
            end_ns: request.until_ns,
            attempts: attempts.unwrap_or(1),
            link: None,
            endpoint: None,
            error: (!request.is_served).then_some(error),
        })
    });
    samples.collect()
}

/// The 99th percentile before the first fault. Without a fault, or with few calls before it, that of the median interval.
fn usual_p99_ns(run: &Run, all: &[&CallSample], by_interval: &[Vec<&CallSample>]) -> Option<u64> {
    let calm_ns = run.first_fault_ns().unwrap_or(0);
    let calm = Vec::from_iter(all.iter().copied().filter(|sample| sample.end_ns < calm_ns));
    let p99_ns = |samples: &Vec<&CallSample>| p50_p99_ns(samples).map(|[_, p99_ns]| p99_ns);
    if calm.len() >= USUAL_CALLS_MIN {
        return p99_ns(&calm);
    }
    let mut of_intervals = Vec::from_iter(by_interval.iter().filter_map(p99_ns));
    of_intervals.sort_unstable();
    at_quantile(&of_intervals, MEDIAN)
}

fn stats(samples: &[&CallSample], slow_ns: u64) -> CallStats {
    let mut stats = CallStats { p50_p99_ns: p50_p99_ns(samples), ..CallStats::default() };
    let mut errors = BTreeMap::<CallError, u64>::new();
    for sample in samples {
        stats.calls += 1;
        stats.attempts += u64::from(sample.attempts);
        match sample.error {
            Some(error) => *errors.entry(error).or_default() += 1,
            None => stats.slow += u64::from(duration_ns(sample) > slow_ns),
        }
    }
    stats.failed = errors.values().sum();
    stats.main_error = errors.into_iter().max_by_key(|(_, count)| *count).map(|(error, _)| error);
    stats
}

fn duration_ns(sample: &CallSample) -> u64 {
    sample.end_ns.saturating_sub(sample.start_ns)
}

fn p50_p99_ns(samples: &[&CallSample]) -> Option<[u64; 2]> {
    let has_latency = |sample: &&&CallSample| match sample.error {
        None | Some(CallError::Timeout) => true,
        Some(_) => duration_ns(sample) >= FAST_ERROR_NS,
    };
    let mut latencies =
        Vec::from_iter(samples.iter().filter(has_latency).map(|sample| duration_ns(sample)));
    latencies.sort_unstable();
    Some([at_quantile(&latencies, MEDIAN)?, at_quantile(&latencies, 990_000)?])
}
