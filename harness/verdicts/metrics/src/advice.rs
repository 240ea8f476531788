//! What to change so that an unknown objective can be judged.

use wrack_scenario::Objective;

use super::observed::{EVENTS_MIN, Observed};

/// The figure of an unknown objective, followed by the advice.
pub(super) fn after(observed: &Observed, objective: &Objective) -> String {
    let (metric, figure) = (objective.metric.as_str(), observed.beside(objective.bound));
    let more_events = |or: &str| format!("it needs {EVENTS_MIN} events: raise the `rate`, or {or}");
    let advice = match (observed, metric) {
        // Their values include the advice.
        (_, "failover-time" | "recovery") => return figure,
        (Observed::Nothing(_), _) if objective.selection.place.is_some() => return figure,
        (Observed::Nothing(_), _) => to_measure(metric).into(),
        (Observed::Unselected(super::visibility::RARE_READS), _) => return figure,
        (Observed::Unselected(_), _) => "change what the SLO selects".into(),
        // Its figure names what is in the way.
        (Observed::Unfinished { .. }, "staleness") | (Observed::AtLeast { .. }, _) => {
            return figure;
        }
        (Observed::Unfinished { .. }, "settling-time") => "raise `settles_within`".into(),
        (Observed::Unfinished { .. }, "latency") if objective.selection.place.is_some() => {
            "raise the caller's `timeout` above the limit, or lower the `quantile`".into()
        }
        (Observed::Unfinished { .. }, "latency") => {
            "raise the clients' `timeout` above the limit, or lower the `quantile`".into()
        }
        (Observed::Unfinished { .. }, _) => "lengthen `quiet`".into(),
        (_, "reconciliation") => more_events("make `quiet` longer than the `deadline`"),
        _ if !objective.selects_everything() => more_events("select more of the run"),
        _ => more_events("lengthen the phases"),
    };
    format!("{figure}; {advice}")
}

fn to_measure(metric: &str) -> &'static str {
    match metric {
        "staleness" => {
            "it needs bounded-staleness as a `[[guarantee]]`, and a workload that reads and writes"
        }
        "audit-completeness"
        | "lost-writes"
        | "orphans"
        | "silent-drops"
        | "unauthorised-access" => {
            "add that guarantee with `[[guarantee]]`, or remove the objective"
        }
        "drain-time" => "it needs a design with a queue or replicas, and a fault that ends",
        "queue-length" | "utilisation" => "add a `[[capacity]]`",
        "time-to-alert" => "it needs a healthy start, and then a fault that makes requests fail",
        "settling-time" => {
            "it needs a running system with final reads or an invariant, and a limit that is not between two looks"
        }
        _ => "choose a design and a workload that have this metric, or remove the objective",
    }
}
