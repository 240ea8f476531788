//! Metrics whose definition has changed. A figure of an earlier baseline is never compared with a corrected one.

/// A change of the definition of a metric.
pub(crate) struct Correction {
    /// The first revision with the new definition.
    revision: u32,
    /// The metric, without quantile and function.
    metric: &'static str,
    /// The metric that has the old definition now, if there is one.
    kept_as: Option<&'static str>,
}

/// All corrections. When a definition changes, add a row with the new number of `harness/runner/REVISION`.
const CORRECTIONS: &[Correction] = &[
    Correction { revision: 12, metric: "availability", kept_as: None },
    Correction { revision: 12, metric: "backlog", kept_as: None },
    Correction { revision: 12, metric: "backlog-age", kept_as: None },
    Correction { revision: 12, metric: "error-budget", kept_as: None },
    Correction { revision: 12, metric: "event-lag", kept_as: None },
    Correction { revision: 12, metric: "latency", kept_as: Some("service-time") },
    Correction { revision: 12, metric: "latency-p50", kept_as: Some("service-time-p50") },
    Correction { revision: 12, metric: "latency-p99", kept_as: Some("service-time-p99") },
    Correction { revision: 12, metric: "ok-share", kept_as: Some("invoked-ok-share") },
    Correction { revision: 12, metric: "pages", kept_as: None },
    Correction { revision: 12, metric: "propagation", kept_as: None },
    Correction { revision: 12, metric: "reconciliation", kept_as: None },
    Correction { revision: 12, metric: "recovery", kept_as: Some("failover-time") },
    Correction { revision: 12, metric: "replica-lag", kept_as: None },
    Correction { revision: 12, metric: "stale-hits", kept_as: None },
    Correction { revision: 12, metric: "staleness", kept_as: None },
    Correction { revision: 12, metric: "write-amplification", kept_as: None },
    Correction { revision: 12, metric: "write-success", kept_as: None },
];

/// The revision of today's definitions, which a baseline records.
pub(crate) fn revision() -> u32 {
    CORRECTIONS.iter().map(|correction| correction.revision).max().unwrap_or(0)
}

/// The first correction of a figure such as `latency p99 of read` after this revision.
pub(crate) fn since(revision: u32, name: &str) -> Option<&'static Correction> {
    let later = CORRECTIONS.iter().filter(|one| one.revision > revision);
    later.filter(|one| one.metric == metric_of(name)).min_by_key(|one| one.revision)
}

/// The metric that had the definition of this one before a correction.
pub(crate) fn formerly(name: &str) -> Option<&'static str> {
    CORRECTIONS.iter().find(|one| one.kept_as == Some(metric_of(name))).map(|one| one.metric)
}

/// The metric of a figure: `staleness` for `staleness p99`.
pub(crate) fn metric_of(name: &str) -> &str {
    name.split(' ').next().unwrap_or(name)
}

impl Correction {
    /// Today's name of a figure with the old definition.
    pub(crate) fn kept(&self, name: &str) -> Option<String> {
        self.kept_as.map(|kept| name.replacen(self.metric, kept, 1))
    }
}
