//! What to change so that an unknown objective can be judged.

use super::observed::{EVENTS_MIN, Observed};

pub(super) fn of(metric: &str, observed: &Observed) -> String {
    let change = match (observed, metric) {
        (Observed::Nothing(_), "staleness") => {
            "it needs the guarantee bounded-staleness, and reads of what was written"
        }
        (Observed::Nothing(_), "failover-time" | "recovery") => {
            "add a fault that begins and heals during the load"
        }
        (
            Observed::Nothing(_),
            "lost-writes" | "orphans" | "silent-drops" | "unauthorised-access",
        ) => "add that guarantee with `[[guarantee]]`, or remove the objective",
        (Observed::Nothing(_), _) => {
            "choose a design and a workload that have this metric, or remove the objective"
        }
        (Observed::Unfinished { .. }, _) => "lengthen `quiet`",
        (_, "reconciliation") => {
            return format!(
                "it needs {EVENTS_MIN} events: raise the `rate`, and make `quiet` longer than the `deadline`"
            );
        }
        _ => {
            return format!(
                "it needs {EVENTS_MIN} events: raise the `rate`, or lengthen the phases"
            );
        }
    };
    change.into()
}
