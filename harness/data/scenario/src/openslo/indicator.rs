//! Which metric an indicator measures. OpenSLO leaves that to its queries, so in doubt the file must say it.

use serde_json::Value;

use super::query::{Query, says};
use super::selector::{Selector, narrowing, selectors};

/// Words for the duration of requests. The count of such a histogram is a plain count of requests.
const DURATION: &[&str] = &["duration", "durations", "latency", "latencies", "elapsed"];
const REQUEST: &[&str] = &["request", "requests", "response", "handling", "http", "rpc", "grpc"];
const SPEED: &[&str] = &["apdex", "fast", "faster", "quick", "slow", "slower", "under", "within"];
const OUTCOME: &[&str] = &["availability", "available", "error", "errors", "success", "uptime"];

/// Words for what is neither the outcome nor the duration of a request, and the nearest metric.
const OTHERS: &[(&[&str], &str)] = &[
    (&["fresh", "freshness", "stale", "staleness", "age"], "staleness"),
    (&["replication"], "replica-lag"),
    (&["lag", "delay"], "event-lag"),
    (&["backlog"], "peak-backlog"),
    (&["duplicate", "duplicates"], "duplicate-effects"),
    (&["durability", "correctness"], "write-success"),
];

pub(super) struct Indicator {
    /// The threshold metric, the raw ratio, or the good or bad events.
    pub query: Query,
    pub is_ratio: bool,
    total: Option<Query>,
    counts_bad: bool,
    /// The selectors that restrict it to some of the service's requests.
    pub narrowing: Vec<Selector>,
}

/// Why an indicator is not read, and the metric that it probably means.
pub(super) struct Unclear {
    pub why: &'static str,
    pub metric: &'static str,
}

impl Indicator {
    pub fn threshold(source: &Value) -> Self {
        let narrowing = narrowing(&[], &selectors(source));
        Self {
            query: Query::of(source),
            is_ratio: false,
            total: None,
            counts_bad: false,
            narrowing,
        }
    }

    pub fn ratio(ratio: &Value) -> Self {
        let part = ["good", "bad", "raw"].into_iter().find_map(|key| ratio.get(key));
        let of_part = part.map(selectors).unwrap_or_default();
        let (total, counted) = match ratio.get("total") {
            Some(total) => (selectors(total), of_part),
            None if part.is_some_and(|raw| Query::of(raw).outside.contains('/')) => {
                of_part.into_iter().partition(|selector| selector.is_in_divisor)
            }
            None => (of_part, Vec::new()),
        };
        Self {
            narrowing: narrowing(&counted, &total),
            query: part.map(Query::of).unwrap_or_default(),
            is_ratio: true,
            total: ratio.get("total").map(Query::of),
            counts_bad: ratio.get("bad").is_some() || ratio["rawType"] == "failure",
        }
    }

    /// Whether it queries the metrics that Wrack exports. The annotations of such an SLO are complete.
    pub(crate) fn is_exported(&self) -> bool {
        self.query.outside.split(['(', ' ']).any(|name| name.starts_with("wrack_"))
    }

    /// The limit of the one bucket whose events are the good ones, in the unit of the metric.
    pub fn bucket(&self) -> Option<f64> {
        let [limit] = self.query.buckets()[..] else { return None };
        let is_of_all = self.total.as_ref().is_none_or(|total| total.buckets().is_empty());
        let is_good = self.query.outside.matches('-').count() == usize::from(self.counts_bad);
        let limit = limit.parse().ok().filter(|limit| *limit > 0.0);
        limit.filter(|_| self.is_ratio && is_of_all && is_good)
    }

    /// The metric that it measures. `names` are those of the SLO and the indicator.
    pub fn metric(&self, names: &str) -> Result<&'static str, Unclear> {
        // The name of a service can contain any word.
        let names = if says(names, OUTCOME) && !says(names, DURATION) { "" } else { names };
        let text = format!("{names} {}", self.query.outside);
        if let Some(metric) = self.other(&text) {
            return Err(Unclear {
                why: "this is not about the outcome or duration of requests",
                metric,
            });
        }
        let is_of_time =
            says(&text, DURATION) || says(&text, REQUEST) && self.query.unit_ns().is_some();
        let why = match (self.is_ratio, self.query.buckets().is_empty()) {
            (true, true) if self.selects_by_time(names) => {
                "this ratio is about speed, but has no bucket with a limit `le`"
            }
            (true, true) => return Ok("availability"),
            _ if !is_of_time => "this is not named like the duration of requests",
            (false, _) if self.query.quantile().is_none() => "this threshold is no quantile",
            (true, _) if self.bucket().is_none() => "the good events are not those of one bucket",
            (true, _) if self.has_further_condition() => {
                "good events must be quick and meet a further condition, which needs an SLO of its own"
            }
            _ => return Ok("latency"),
        };
        Err(Unclear { why, metric: "latency" })
    }

    fn other(&self, text: &str) -> Option<&'static str> {
        let hits = |text: &str| says(text, &["hit", "hits", "miss", "misses"]);
        let has_hits = hits(text) || self.query.conditions.iter().any(|one| hits(one));
        let other = OTHERS.iter().find(|(words, _)| says(text, words)).map(|(_, metric)| *metric);
        other.or((has_hits && says(text, &["cache", "keyspace"])).then_some("cache-hits"))
    }

    /// Whether a ratio without a bucket tells good events from bad ones by their speed.
    fn selects_by_time(&self, names: &str) -> bool {
        let text = &self.query.outside;
        let is_of_speed = |text: &str| says(text, SPEED) || says(text, DURATION);
        let only_counts = says(text, &["count", "bucket"])
            && !text.contains(['<', '>'])
            && !says(text, &["fraction"]);
        is_of_speed(names)
            || says(names, &["ms"])
            || says(text, SPEED)
            || self.own_conditions().any(|one| is_of_speed(one))
            || (says(text, DURATION) || self.query.unit_ns().is_some()) && !only_counts
    }

    fn has_further_condition(&self) -> bool {
        self.own_conditions().any(|one| !one.starts_with("le=") && !one.starts_with("le:"))
    }

    /// The conditions on the counted events that the total does not have.
    fn own_conditions(&self) -> impl Iterator<Item = &String> {
        self.total.iter().flat_map(|total| self.query.conditions.difference(&total.conditions))
    }
}
