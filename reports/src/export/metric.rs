//! All exported metrics. The OpenMetrics text, the dashboard and the objectives take their names from here.

pub(crate) struct Metric {
    /// The name without suffixes such as `_total`.
    pub name: &'static str,
    /// Its type in OpenMetrics.
    pub kind: &'static str,
    /// The unit, which is also the end of the name; may be empty.
    pub unit: &'static str,
    /// The description in the export.
    pub help: &'static str,
}

const fn metric(name: &'static str, kind: &'static str, help: &'static str) -> Metric {
    Metric { name, kind, unit: "", help }
}

const fn age(name: &'static str, help: &'static str) -> Metric {
    Metric { name, kind: "gauge", unit: "seconds", help }
}

pub(crate) const RUN: Metric =
    metric("wrack_run", "info", "The scenario, design and engine of the run.");
pub(crate) const VERDICT: Metric =
    metric("wrack_verdict", "stateset", "The verdict of the checkers.");
pub(crate) const AS_EXPECTED: Metric = metric(
    "wrack_as_expected",
    "gauge",
    "Whether the result is the one that the scenario expects.",
);
pub(crate) const ANOMALIES: Metric =
    metric("wrack_anomalies", "counter", "Violations of a guarantee, counted when they happen.");
pub(crate) const OPERATIONS: Metric =
    metric("wrack_operations", "counter", "Completed operations, counted at completion.");
pub(crate) const DUE: Metric = metric(
    "wrack_operations_due",
    "counter",
    "Operations that availability counts, when they were due, by whether they ended ok in time.",
);
pub(crate) const OPEN: Metric =
    metric("wrack_operations_open", "gauge", "Operations that are invoked but not completed.");
pub(crate) const DURATION: Metric = Metric {
    name: "wrack_operation_duration_seconds",
    kind: "histogram",
    unit: "seconds",
    help: "Latency of operations, from when they were due. Quick failures are left out.",
};
pub(crate) const SERVICE: Metric = Metric {
    name: "wrack_operation_service_seconds",
    kind: "histogram",
    unit: "seconds",
    help: "Time from invocation to completion of operations that ended ok.",
};
pub(crate) const FAULT: Metric =
    metric("wrack_fault_active", "gauge", "Whether a fault is active.");
pub(crate) const FAULT_EFFECT: Metric = metric(
    "wrack_fault_effect",
    "gauge",
    "The effect of a fault, such as the messages that it dropped.",
);
pub(crate) const NODE_UP: Metric =
    metric("wrack_node_up", "gauge", "Whether a node is running, neither crashed nor paused.");
pub(crate) const NODE_ROLE: Metric =
    metric("wrack_node_role", "gauge", "Whether a node considers itself to have the role.");
pub(crate) const NODE_EPOCH: Metric =
    metric("wrack_node_epoch", "gauge", "The term or epoch of a node's role.");
pub(crate) const NODE_CRASHES: Metric =
    metric("wrack_node_crashes", "counter", "Number of crashes of a node.");
pub(crate) const SLO_MET: Metric =
    metric("wrack_slo_met", "gauge", "Whether an objective was met over the whole run.");
pub(crate) const SLO_OBSERVED: Metric = metric(
    "wrack_slo_observed",
    "gauge",
    "The measured value of an objective, in seconds, as a ratio or as a count.",
);
pub(crate) const ALERT: Metric =
    metric("wrack_alert_firing", "gauge", "Whether a pair of burn-rate windows would be firing.");
pub(crate) const EVENT_LAG: Metric =
    age("wrack_event_lag_seconds", "Age of the oldest event that has not taken effect.");
pub(crate) const REPLICA_LAG: Metric =
    age("wrack_replica_lag_seconds", "Age of the oldest change that a replica or copy lacks.");
pub(crate) const STALENESS: Metric = age(
    "wrack_staleness_seconds",
    "Age of the oldest acknowledged change that a read or a consumer lacks.",
);
pub(crate) const BACKLOG: Metric =
    metric("wrack_backlog", "gauge", "Events in queues, or else changes that replicas lack.");
