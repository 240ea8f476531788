//! The counts and latencies of a run. Unlike quantiles, they can be added up over seeds and shards.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_history::Run;
use wrack_history::alert::Alert;
use wrack_history::call_graph::{CallGraph, CallLog};
use wrack_history::served::{availability, due};

/// What the gate computes its metrics from.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Traffic {
    /// The operations that clients invoked.
    pub operations: u64,
    /// Their attempts.
    pub attempts: u64,
    /// All messages.
    pub messages: u64,
    /// The operations that were due.
    pub due: u64,
    /// The due operations that were served in time.
    pub served: u64,
    /// Whether an alert would have paged, if the scenario has alerts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paged: Option<bool>,
    /// Latencies, from when each operation was due.
    pub latencies: Durations,
    /// The times from invocation to completion of successful operations.
    pub service_times: Durations,
    /// In an architecture, the served operations that did without an optional step or used a fallback.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub degraded: Option<u64>,
    /// The calls between the parts of an architecture, by a name such as `api -> db`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub calls: BTreeMap<String, CallTraffic>,
}

/// The calls of one part to another.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallTraffic {
    /// The number of calls that succeeded.
    pub ok: u64,
    /// The number of calls that failed after all their attempts.
    pub failed: u64,
    /// The sum of the natural logarithms of the successful calls' latencies in nanoseconds, in thousandths.
    log_latency_milli: u64,
}

impl CallTraffic {
    fn of(log: &CallLog) -> Self {
        let mut traffic = Self::default();
        for sample in &log.samples {
            if sample.error.is_some() {
                traffic.failed += 1;
                continue;
            }
            let latency_ns = sample.end_ns.saturating_sub(sample.start_ns).max(1);
            traffic.ok += 1;
            traffic.log_latency_milli += (libm::log(latency_ns as f64) * 1e3).round() as u64;
        }
        traffic
    }

    pub fn add(&mut self, other: Self) {
        self.ok += other.ok;
        self.failed += other.failed;
        self.log_latency_milli += other.log_latency_milli;
    }

    /// The geometric mean of the successful calls' latencies. Unlike the mean, it hardly depends on a few slow calls, and
    /// unlike the median, it does not jump between a fast and a slow endpoint.
    pub(crate) fn typical_latency_ns(&self) -> u64 {
        libm::exp(self.log_latency_milli as f64 / 1e3 / self.ok.max(1) as f64) as u64
    }
}

impl Traffic {
    pub(crate) fn of(run: &Run) -> Self {
        let operations = run.history.operations.iter();
        let attempts = operations.clone().map(|operation| operation.details.as_ref()?.attempts);
        let successful = operations.filter(|operation| operation.is_ok());
        let times = successful.map(|operation| (operation.complete.ns - operation.invoke.ns, 1));
        let latencies = due(run).filter_map(|request| Some((request.latency_ns?, request.count)));
        let (served, due) = availability(due(run));
        let pages = |alert: &Alert| alert.severity == "page" && alert.fired_ns.is_some();
        Self {
            operations: run.counts.total(),
            attempts: attempts.map(|count| u64::from(count.unwrap_or(1))).sum(),
            messages: run.messages,
            due,
            served,
            paged: (!run.alerts.is_empty()).then(|| run.alerts.iter().any(pages)),
            latencies: Durations::new(latencies),
            service_times: Durations::new(times),
            degraded: run
                .call_graph
                .as_deref()
                .map(|graph| wrack_metrics::figures::degraded(run, graph)),
            calls: run.call_graph.as_deref().map(calls).unwrap_or_default(),
        }
    }
}

fn calls(graph: &CallGraph) -> BTreeMap<String, CallTraffic> {
    let name =
        |log: &CallLog| format!("{} -> {}", graph.parts[log.from].name, graph.parts[log.to].name);
    let used = graph.calls.iter().filter(|log| !log.samples.is_empty());
    used.map(|log| (name(log), CallTraffic::of(log))).collect()
}

/// A histogram with the buckets of a three-digit HDR histogram, packed into about one character per bucket.
///
/// For each bucket in use, the text has twice its distance from the previous one, plus 1 if a count follows. Numbers
/// have five bits per character, lowest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct Durations(String);

/// Each power of two has 2^10 buckets.
const BUCKET_BITS: u32 = 10;
const NS_BITS_MAX: u32 = 61;
/// The zeros of a number's last digit and of its other digits. JSON escapes no character in either range.
const LAST_DIGIT: u8 = b'0';
const INNER_DIGIT: u8 = b']';

impl Durations {
    /// Packs durations in nanoseconds, each with its count.
    pub fn new(samples: impl Iterator<Item = (u64, u64)>) -> Self {
        let mut buckets = Vec::from_iter(samples.map(|(ns, count)| (bucket_of(ns), count)));
        buckets.sort_unstable_by_key(|(bucket, _)| *bucket);
        let mut text = String::new();
        let mut previous = 0;
        for equal in buckets.chunk_by(|left, right| left.0 == right.0) {
            let (bucket, _) = equal[0];
            let count: u64 = equal.iter().map(|(_, count)| count).sum();
            push_number(&mut text, 2 * (bucket - previous) + u64::from(count != 1));
            if count != 1 {
                push_number(&mut text, count);
            }
            previous = bucket;
        }
        Self(text)
    }

    /// The lowest duration of each bucket, with its count.
    pub fn samples(&self) -> Vec<(u64, u64)> {
        unpack(&self.0).expect("the text was checked when it was read")
    }
}

impl TryFrom<String> for Durations {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        unpack(&text).ok_or("the latency histogram is damaged")?;
        Ok(Self(text))
    }
}

fn bucket_of(ns: u64) -> u64 {
    let ns = ns.clamp(1, 1 << NS_BITS_MAX);
    let shift = ns.ilog2().saturating_sub(BUCKET_BITS);
    (u64::from(shift) << BUCKET_BITS) + (ns >> shift)
}

fn unpack(text: &str) -> Option<Vec<(u64, u64)>> {
    let mut digits = text.bytes();
    let mut samples = Vec::new();
    let mut bucket = 0;
    while digits.len() > 0 {
        let step = take_number(&mut digits)?;
        let count = if step % 2 == 1 { take_number(&mut digits)? } else { 1 };
        bucket += step / 2;
        if bucket > bucket_of(u64::MAX) {
            return None;
        }
        let shift = (bucket >> BUCKET_BITS).saturating_sub(1);
        samples.push(((bucket - (shift << BUCKET_BITS)) << shift, count));
    }
    Some(samples)
}

fn push_number(text: &mut String, mut number: u64) {
    while number >= 32 {
        text.push(char::from(INNER_DIGIT + (number % 32) as u8));
        number /= 32;
    }
    text.push(char::from(LAST_DIGIT + number as u8));
}

fn take_number(digits: &mut impl Iterator<Item = u8>) -> Option<u64> {
    let mut number = 0;
    for shift in (0..u64::BITS).step_by(5) {
        let digit = digits.next()?;
        let zero = if digit < INNER_DIGIT { LAST_DIGIT } else { INNER_DIGIT };
        number |= u64::from(digit.checked_sub(zero).filter(|value| *value < 32)?) << shift;
        if zero == LAST_DIGIT {
            return Some(number);
        }
    }
    None
}
