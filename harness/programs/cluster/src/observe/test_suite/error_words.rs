//! Reads the error of a failed test: whether its client reported an outage, or whether it got an answer and objected to it.

use wrack_isolated_hosts::{IncidentKind, Traffic};

/// In lower case and without spaces, so that `ConnectionRefusedError` and `Connection refused` are the same.
const BROKEN_CONNECTION: [&str; 29] = [
    "badconnection",
    "brokenpipe",
    "closedtheconnection",
    "communicationslinkfailure",
    "connectexception",
    "connectionaborted",
    "connectionalreadyclosed",
    "connectionbroken",
    "connectionclosed",
    "connectionerror",
    "connectionisclosed",
    "connectionlost",
    "connectionrefused",
    "connectionreset",
    "connectionterminated",
    "connectionwasclosed",
    "disconnect",
    "econnrefused",
    "econnreset",
    "incompleteread",
    "lostconnection",
    "othersideclosed",
    "prematureclose",
    "serverhasgoneaway",
    "socketclosed",
    "sockethangup",
    "unexpectedeof",
    "whilesendingtothebackend",
    "writeepipe",
];
/// How PostgreSQL and Redis say that they are starting or stopping. Their drivers often leave out the error's code.
const NOT_SERVING: [&str; 7] = [
    "databasesystemisinrecoverymode",
    "databasesystemisnotyetaccepting",
    "databasesystemisshuttingdown",
    "databasesystemisstartingup",
    "isloadingthedataset",
    "terminatingconnectionbecauseof",
    "terminatingconnectiondueto",
];
const TIMEOUT: [&str; 2] = ["timedout", "timeout"];

/// Whether the message of a failed test reports something that its traffic confirms. For example, "timed out" counts
/// only if the tests gave up on a request, because a test that polls for a lost value times out too.
pub(super) fn reports_outage(message: &str, traffic: &Traffic) -> bool {
    let squeezed = message.to_lowercase().replace(' ', "");
    let has_any = |phrases: &[&str]| phrases.iter().any(|phrase| squeezed.contains(phrase));
    traffic.incidents.iter().any(|incident| match &incident.kind {
        IncidentKind::Refused | IncidentKind::Reset | IncidentKind::Closed => {
            has_any(&BROKEN_CONNECTION)
        }
        IncidentKind::Delayed => traffic.has_given_up && has_any(&TIMEOUT),
        IncidentKind::ServerError(code) => {
            let mut words = message.split(|letter: char| !letter.is_alphanumeric());
            words.any(|word| word == code) || has_any(&NOT_SERVING)
        }
        IncidentKind::ClientError | IncidentKind::Unreadable => false,
    })
}

/// Whether a test failed on one of its own checks, as pytest, JUnit, jest, mocha and testify word that.
pub(super) fn is_assertion(message: &str) -> bool {
    let message = message.to_lowercase();
    let mut words = message.split(|letter: char| !letter.is_alphanumeric());
    words.any(|word| word.starts_with("assert") || matches!(word, "expect" | "expected"))
}

#[cfg(test)]
mod tests {
    use IncidentKind::{Delayed, Refused, Reset, ServerError};
    use wrack_isolated_hosts::Incident;
    use wrack_sim::NodeId;

    use super::*;

    #[test]
    fn assertions_differ_from_errors_of_a_client() {
        let assertions = ["assert 404 == 200", "AssertionError", "expect(received).toBe(expected)"];
        assert!(assertions.into_iter().all(is_assertion));
        assert!(!["Unexpected end of JSON input", "KeyError: 'id'"].into_iter().any(is_assertion));
    }

    #[test]
    fn a_message_counts_only_if_the_traffic_confirms_it() {
        let unavailable = || ServerError("503".into());
        for (message, kind, has_given_up, expected) in [
            ("ConnectionRefusedError: [Errno 111]", Refused, false, true),
            ("read ECONNRESET", Reset, false, true),
            (
                "Connection broken: IncompleteRead(0 bytes read, 5 more expected)",
                Reset,
                false,
                true,
            ),
            ("read ECONNRESET", unavailable(), false, false),
            ("assert connection.get('k') == 'milk'", Refused, false, false),
            ("assert 503 == 200", unavailable(), false, true),
            ("order 15030 is missing", unavailable(), false, false),
            ("assert 404 == 200", unavailable(), false, false),
            (
                "FATAL:  the database system is starting up",
                ServerError("57P03".into()),
                false,
                true,
            ),
            ("Redis is loading the dataset in memory", ServerError("LOADING".into()), false, true),
            ("FATAL:  the database system is starting up", Delayed, true, false),
            ("Read timed out", Delayed, true, true),
            ("timed out waiting for the order", Delayed, false, false),
            ("timed out waiting for the order", Refused, true, false),
        ] {
            let incident =
                Incident { member: NodeId(0), kind, count: 1, span_ns: (0, 0), served_ns: None };
            let traffic = Traffic { incidents: vec![incident], has_given_up, ..Traffic::default() };
            assert_eq!(reports_outage(message, &traffic), expected, "{message}");
        }
    }
}
