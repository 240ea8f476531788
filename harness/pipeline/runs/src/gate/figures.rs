//! The figures of one run, or of several together.

use std::collections::{BTreeMap, BTreeSet};

use hdrhistogram::Histogram;
use wrack_history::catalogue::{MetricInfo, ParameterKind};
use wrack_history::figure::Figure;
use wrack_history::gate::{Measured, Unit};

pub(crate) use wrack_metrics::figures::DEGRADED_ANSWERS;
use wrack_metrics::figures::PRICES;

use crate::tally::{CallTraffic, Caveat, Durations, RunRecord, Traffic};

/// The metrics of a sweep that [`METRICS`] already cover. They do not cover those of single endpoints.
const COVERED: [&str; 5] = [
    "availability",
    "latency p50 of all",
    "latency p99 of all",
    "retry-amplification",
    "service-time p99 of all",
];

/// Each call of an architecture has these two metrics, as in `call-errors of api -> db`.
pub(crate) const CALL_ERRORS: &str = "call-errors";
pub(crate) const CALL_LATENCY: &str = "call-latency";

/// The metrics that the gate measures over all seeds together. It also compares SLOs, and the other metrics of a sweep.
pub const METRICS: &[&MetricInfo] = &[
    &count("attempts", "Attempts of clients per 1,000 operations over all seeds, rounded up."),
    &errors(CALL_ERRORS, "For each call of an architecture, the share that failed over all seeds."),
    &time(
        CALL_LATENCY,
        "For each call of an architecture, the geometric mean of its successful latencies over all seeds.",
    ),
    &errors(
        DEGRADED_ANSWERS,
        "Share of an architecture's successful answers that lack an optional step or used a fallback, over all seeds.",
    ),
    &share(
        "invoked-ok-share",
        "Share of the operations that clients invoked that ended ok, however late, over all seeds.",
    ),
    &time("latency-p50", "Median latency of operations from when they were due, over all seeds."),
    &time(
        "latency-p99",
        "99th percentile of the latency of operations from when they were due, over all seeds.",
    ),
    &count("messages", "Messages per 1,000 operations over all seeds, rounded up."),
    &share(
        "ok-share",
        "Share of the operations that were due that ended ok within their deadline, over all seeds.",
    ),
    &count(
        "pages",
        "Seeds in which an alert would have paged the on-call engineer, if the scenario has alerts.",
    ),
    &time(
        "service-time-p50",
        "Median time from invocation to completion of operations that ended ok, over all seeds.",
    ),
    &time(
        "service-time-p99",
        "99th percentile of the time from invocation to completion of operations that ended ok, over all seeds.",
    ),
];

const fn time(name: &'static str, doc: &'static str) -> MetricInfo {
    MetricInfo { name, doc, higher_is_better: false, kind: ParameterKind::Duration }
}

const fn count(name: &'static str, doc: &'static str) -> MetricInfo {
    MetricInfo { kind: ParameterKind::Integer { min: 0, max: i64::MAX }, ..time(name, doc) }
}

const fn share(name: &'static str, doc: &'static str) -> MetricInfo {
    MetricInfo { name, doc, higher_is_better: true, kind: ParameterKind::PerMillion }
}

const fn errors(name: &'static str, doc: &'static str) -> MetricInfo {
    MetricInfo { higher_is_better: false, ..share(name, doc) }
}

pub(crate) struct Figures {
    operations: u64,
    messages: u64,
    attempts: u64,
    latency_ns: Histogram<u64>,
    service_ns: Histogram<u64>,
    /// Operations that were served in time, and all that were due.
    served: (u64, u64),
    /// Runs of scenarios with alerts, and those in which an alert would have paged.
    alerted: (u64, u64),
    /// The degraded answers, if the runs are of an architecture.
    degraded: Option<u64>,
    calls: BTreeMap<String, CallTraffic>,
    /// Whether the clients of a run could not keep the rate. Figures from due times would measure them.
    pub is_too_fast: bool,
    /// The worst value of each SLO, and of each other metric that a sweep shows.
    worst: BTreeMap<String, Measured>,
    /// The names of those other metrics.
    pub without_slo: BTreeSet<String>,
    /// The metrics that are only a lower bound in some run.
    pub lower_bounds: BTreeSet<String>,
}

impl Figures {
    pub fn new() -> Self {
        let (operations, messages, attempts, served, alerted) = Default::default();
        let [latency_ns, service_ns] =
            [(); 2].map(|()| Histogram::new(3).expect("three digits are allowed"));
        Self {
            operations,
            messages,
            attempts,
            latency_ns,
            service_ns,
            served,
            alerted,
            degraded: None,
            calls: BTreeMap::new(),
            is_too_fast: false,
            worst: BTreeMap::new(),
            without_slo: BTreeSet::new(),
            lower_bounds: BTreeSet::new(),
        }
    }

    pub fn add(&mut self, record: &RunRecord, traffic: &Traffic) {
        self.operations += traffic.operations;
        self.messages += traffic.messages;
        self.attempts += traffic.attempts;
        self.alerted.0 += u64::from(traffic.paged.is_some());
        self.alerted.1 += u64::from(traffic.paged == Some(true));
        add_durations(&mut self.service_ns, &traffic.service_times);
        if let Some(degraded) = traffic.degraded {
            *self.degraded.get_or_insert(0) += degraded;
        }
        for (name, call) in &traffic.calls {
            self.calls.entry(name.clone()).or_default().add(*call);
        }
        self.add_metrics_of_sweep(record);
        self.is_too_fast |= record.caveats.contains(&Caveat::ReducedLoad);
        if self.is_too_fast {
            self.latency_ns.reset();
            self.served = (0, 0);
            return;
        }
        add_durations(&mut self.latency_ns, &traffic.latencies);
        self.served.0 += traffic.served;
        self.served.1 += traffic.due;
    }

    /// Those that have events, by name.
    pub fn by_name(&self) -> BTreeMap<String, Measured> {
        let Self { operations, served: (served, due), alerted: (judged, paged), .. } = *self;
        let for_every_thousand =
            |count: u64| ((count * 1_000).div_ceil(operations.max(1)), Unit::Count, operations);
        let share =
            |part: u64, whole: u64| (part * 1_000_000 / whole.max(1), Unit::PerMillion, whole);
        let quantile =
            |times: &Histogram<u64>, at| (times.value_at_quantile(at), Unit::Ns, times.len());
        let own = [
            ("attempts", for_every_thousand(self.attempts)),
            ("invoked-ok-share", share(self.service_ns.len(), operations)),
            ("latency-p50", quantile(&self.latency_ns, 0.5)),
            ("latency-p99", quantile(&self.latency_ns, 0.99)),
            ("messages", for_every_thousand(self.messages)),
            ("ok-share", share(served, due)),
            ("pages", (paged, Unit::Count, judged)),
            ("service-time-p50", quantile(&self.service_ns, 0.5)),
            ("service-time-p99", quantile(&self.service_ns, 0.99)),
        ];
        let own = own.map(|(name, (number, unit, events))| {
            (
                name.to_owned(),
                Measured { number, unit, higher_is_better: unit == Unit::PerMillion, events },
            )
        });
        let own = own.into_iter().chain(self.of_architecture());
        own.filter(|(_, figure)| figure.events > 0).chain(self.worst.clone()).collect()
    }

    fn of_architecture(&self) -> Vec<(String, Measured)> {
        let measured =
            |number, unit, events| Measured { number, unit, higher_is_better: false, events };
        let share = |part: u64, whole: u64| {
            measured(part * 1_000_000 / whole.max(1), Unit::PerMillion, whole)
        };
        let mut all = Vec::new();
        if let Some(degraded) = self.degraded {
            all.push((DEGRADED_ANSWERS.into(), share(degraded, self.served.0)));
        }
        for (name, call) in &self.calls {
            let errors = share(call.failed, call.ok + call.failed);
            let latency = measured(call.typical_latency_ns(), Unit::Ns, call.ok);
            all.push((format!("{CALL_ERRORS} of {name}"), errors));
            all.push((format!("{CALL_LATENCY} of {name}"), latency));
        }
        all
    }

    fn add_metrics_of_sweep(&mut self, record: &RunRecord) {
        for slo in &record.slos {
            if let Some(measured) = slo.measured {
                self.keep_worst(&slo.name, measured);
            }
        }
        for Figure { name, amount, unit, higher_is_better } in record.figures.iter().cloned() {
            if amount.at_least {
                self.lower_bounds.insert(name.to_string());
            }
            let has_slo = record.slos.iter().any(|slo| slo.name == name);
            if !has_slo && !COVERED.contains(&name.as_str()) && !PRICES.contains(&name.as_str()) {
                // A record has only the value, which counts as one measurement.
                let measured =
                    Measured { number: amount.number, unit, higher_is_better, events: 1 };
                self.keep_worst(&name, measured);
                self.without_slo.insert(name.into());
            }
        }
    }

    fn keep_worst(&mut self, name: &str, measured: Measured) {
        let worst = self.worst.entry(name.into()).or_insert(measured);
        let is_worse = if measured.higher_is_better {
            measured.number < worst.number
        } else {
            measured.number > worst.number
        };
        if is_worse {
            *worst = measured;
        }
    }
}

fn add_durations(histogram: &mut Histogram<u64>, durations: &Durations) {
    for (ns, count) in durations.samples() {
        histogram.record_n(ns, count).expect("the histogram grows");
    }
}

#[cfg(test)]
mod tests {
    use super::{Durations, Histogram, add_durations};

    #[test]
    fn stored_durations_fill_the_same_buckets_as_the_original_samples() {
        let edges = (1..61).flat_map(|bits| [(1 << bits) - 1, 1 << bits, (1 << bits) + 1]);
        let scattered = (1..5_000_u64).map(|index| index.pow(4) % 9_999_999_967);
        let samples =
            Vec::from_iter(edges.chain(scattered).zip([1, 1, 2, 40_000].into_iter().cycle()));
        let mut direct = Histogram::<u64>::new(3).unwrap();
        let mut restored = direct.clone();
        for (ns, count) in &samples {
            direct.record_n(*ns, *count).unwrap();
        }
        let stored = serde_json::to_string(&Durations::new(samples.into_iter())).unwrap();
        add_durations(&mut restored, &serde_json::from_str(&stored).unwrap());
        assert!(direct.iter_recorded().eq(restored.iter_recorded()));
        for damaged in ["3", "]", " ", "]]]]]]O"] {
            assert!(Durations::try_from(damaged.to_owned()).is_err(), "{damaged}");
        }
    }
}
