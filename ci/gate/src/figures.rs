//! The figures of one run, or of several together.

use std::collections::BTreeMap;

use hdrhistogram::Histogram;
use wrack_history::alert::Alert;
use wrack_history::catalogue::{MetricInfo, ParameterKind};
use wrack_history::gate::{Measured, Unit};
use wrack_history::served::{Demand, Pacing, availability, due};
use wrack_history::{Outcome, Run};

/// Metrics of all groups that are expected to be valid beside the declared objectives.
pub const METRICS: &[&MetricInfo] = &[
    &count("attempts", "Attempts of clients per 1,000 operations over all seeds, rounded up."),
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
    /// Whether the clients of a run could not keep the rate. Figures from due times would measure them.
    pub is_too_fast: bool,
    /// The worst figure of each objective.
    objectives: BTreeMap<String, Measured>,
}

impl Figures {
    pub fn new() -> Self {
        let (operations, messages, attempts, served, alerted, objectives) = Default::default();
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
            is_too_fast: false,
            objectives,
        }
    }

    pub fn add(&mut self, run: &Run) {
        self.add_operations(run);
        self.add_load(run);
        self.add_objectives(run);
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
        own.into_iter()
            .filter(|(_, figure)| figure.events > 0)
            .chain(self.objectives.clone())
            .collect()
    }

    fn add_operations(&mut self, run: &Run) {
        self.operations += run.counts.total();
        self.messages += run.messages;
        for operation in &run.history.operations {
            let tried = operation.details.as_ref().and_then(|details| details.attempts);
            self.attempts += u64::from(tried.unwrap_or(1));
            if operation.outcome == Outcome::Ok {
                let ns = operation.complete.ns - operation.invoke.ns;
                self.service_ns.record(ns.max(1)).expect("the histogram grows");
            }
        }
    }

    fn add_load(&mut self, run: &Run) {
        self.is_too_fast |= Demand::pacing_of(run) == Some(Pacing::TooFast);
        if self.is_too_fast {
            self.latency_ns.reset();
            self.served = (0, 0);
            return;
        }
        for (ns, count) in due(run).filter_map(|one| Some((one.latency_ns?, one.count))) {
            self.latency_ns.record_n(ns.max(1), count).expect("the histogram grows");
        }
        let (served, all) = availability(due(run));
        self.served = (self.served.0 + served, self.served.1 + all);
    }

    fn add_objectives(&mut self, run: &Run) {
        let pages = |alert: &Alert| alert.severity == "page" && alert.fired_ns.is_some();
        self.alerted.0 += u64::from(!run.alerts.is_empty());
        self.alerted.1 += u64::from(run.alerts.iter().any(pages));
        for slo in &run.slos {
            if let Some(measured) = slo.measured {
                let worst = self.objectives.entry(slo.name.clone()).or_insert(measured);
                let is_worse = match measured.higher_is_better {
                    true => measured.number < worst.number,
                    false => measured.number > worst.number,
                };
                if is_worse {
                    *worst = measured;
                }
            }
        }
    }
}
