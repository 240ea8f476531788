//! What to change so that an unknown objective can be judged.

use wrack_history::MetricId;
use wrack_scenario::Objective;

use super::observed::{EVENTS_MIN, Observed};

/// The figure of an unknown objective, followed by the advice.
pub(super) fn after(observed: &Observed, objective: &Objective) -> String {
    let metric = objective.metric;
    let figure = observed.beside(objective.bound);
    let more_events = |or: &str| format!("it needs {EVENTS_MIN} events: raise the `rate`, or {or}");
    let advice = match (observed, metric) {
        // Their values include the advice.
        (_, MetricId::FailoverTime | MetricId::Recovery) => return figure,
        (Observed::Nothing(_), _) if objective.selection.place.is_some() => return figure,
        (Observed::Nothing(_), _) => to_measure(metric).into(),
        (Observed::Unselected(super::visibility::RARE_READS), _) => return figure,
        (Observed::Unselected(_), _) => "change what the SLO selects".into(),
        // Its figure names what is in the way.
        (Observed::Unfinished { .. }, MetricId::Staleness) | (Observed::AtLeast { .. }, _) => {
            return figure;
        }
        (Observed::Unfinished { .. }, MetricId::SettlingTime) => "raise `settles_within`".into(),
        (Observed::Unfinished { .. }, MetricId::Latency) if objective.selection.place.is_some() => {
            "raise the caller's `timeout` above the limit, or lower the `quantile`".into()
        }
        (Observed::Unfinished { .. }, MetricId::Latency) => {
            "raise the clients' `timeout` above the limit, or lower the `quantile`".into()
        }
        (Observed::Unfinished { .. }, _) => "lengthen `quiet`".into(),
        (_, MetricId::Reconciliation) => more_events("make `quiet` longer than the `deadline`"),
        _ if !objective.selects_everything() => more_events("select more of the run"),
        _ => more_events("lengthen the phases"),
    };
    format!("{figure}; {advice}")
}

fn to_measure(metric: MetricId) -> &'static str {
    match metric {
        MetricId::Staleness => {
            "it needs bounded-staleness as a `[[guarantee]]`, and a workload that reads and writes"
        }
        MetricId::AuditCompleteness
        | MetricId::LostWrites
        | MetricId::Orphans
        | MetricId::SilentDrops
        | MetricId::UnauthorisedAccess => {
            "add that guarantee with `[[guarantee]]`, or remove the objective"
        }
        MetricId::DrainTime => "it needs a design with a queue or replicas, and a fault that ends",
        MetricId::QueueLength | MetricId::Utilisation => "add a `[[capacity]]`",
        MetricId::TimeToAlert => {
            "it needs a healthy start, and then a fault that makes requests fail"
        }
        MetricId::SettlingTime => {
            "it needs a running system with final reads or an invariant, and a limit that is not between two looks"
        }
        _ => "choose a design and a workload that have this metric, or remove the objective",
    }
}
