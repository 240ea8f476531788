//! Names of metrics, and the codes that earlier releases used for some of them.
//!
//! Scenarios, policies and playlists can still use codes, and stored results contain them.

use serde::{Deserialize, Deserializer};

use crate::gate::Problem;

/// Codes with the names that replaced them.
const CODES: [(&str, &str); 10] = [
    ("M1", "write-success"),
    ("M2", "staleness"),
    ("M3", "reconciliation"),
    ("M4", "event-lag"),
    ("M4-as-seen", "event-lag-as-seen"),
    ("M5", "duplicate-effects"),
    ("M6", "cache-hits"),
    ("M7", "replica-lag"),
    ("M7-positions", "replica-lag-positions"),
    ("M8", "reconciler-backlog"),
];

/// Replaces a metric's code at the start of a text by its name: `M2 p99` becomes `staleness p99`.
pub fn by_name(text: &str) -> String {
    let end = text.find(' ').unwrap_or(text.len());
    let (metric, rest) = text.split_at(end);
    let name = CODES.iter().find(|(code, _)| *code == metric).map_or(metric, |(_, name)| name);
    format!("{name}{rest}")
}

/// Does the same for the name of a gate's finding: `slo M5` becomes `slo duplicate-effects`.
pub fn finding(text: &str) -> String {
    match Problem::named(text) {
        Problem::Objective(slo) => Problem::Objective(&by_name(slo)).name(),
        _ => text.into(),
    }
}

/// The code that earlier releases used for the metric.
pub fn code(name: &str) -> Option<&'static str> {
    CODES.iter().find(|(_, known)| *known == name).map(|(code, _)| *code)
}

/// Deserializes the name of a metric in a stored result, which can contain a code.
pub(crate) fn stored<'de, D: Deserializer<'de>, T: From<String>>(from: D) -> Result<T, D::Error> {
    String::deserialize(from).map(|text| by_name(&text).into())
}

#[cfg(test)]
mod tests {
    use super::{by_name, code, finding};

    #[test]
    fn a_code_is_replaced_by_the_name_of_the_metric() {
        assert_eq!(by_name("M2 p99"), "staleness p99");
        assert_eq!(by_name("M4-as-seen"), "event-lag-as-seen");
        assert_eq!(by_name("latency p99 of M2"), "latency p99 of M2");
        assert_eq!(finding("slo M5"), "slo duplicate-effects");
        assert_eq!(finding("LIN"), "LIN");
        assert_eq!(code("staleness"), Some("M2"));
        assert_eq!(code("latency"), None);
    }
}
