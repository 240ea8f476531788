//! A gate's decision as SARIF 2.1.0.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use wrack_history::account::Outcome;
use wrack_history::gate::{Case, Class, Finding, Gate, Level};
use wrack_plain_text::account;

use super::{GateLocations, heading, open, sentence};
use crate::text;

/// GitHub shows this many results of an upload.
const RESULTS_MAX: usize = 5_000;

/// A gate's decision as SARIF 2.1.0, with each finding at the line of its program or scenario.
pub fn json(gate: &Gate, locations: &GateLocations) -> String {
    let open = open(gate);
    let of_cases = || {
        let open = open.iter().filter_map(|(case, finding, id)| Some(((*case)?, *finding, id)));
        open.take(RESULTS_MAX)
    };
    let rules: BTreeMap<_, _> =
        of_cases().map(|(_, finding, _)| (&finding.name, rule(&finding.name))).collect();
    // GitHub discards an unsuccessful upload with all its results. That is right only for a failed gate without any:
    // accepting its empty list would close every alert.
    let is_successful =
        of_cases().next().is_some() || gate.findings.iter().all(|finding| finding.level.passes());
    // Findings about the whole gate have no file, so they are notifications.
    let mut notifications: Vec<_> =
        gate.findings.iter().map(|finding| notification(finding, is_successful)).collect();
    if let Some(more) = open.len().checked_sub(RESULTS_MAX).filter(|more| *more > 0) {
        let text = format!("gate.json has {}", text::counted(more as u64, "more findings"));
        notifications.push(json!({ "level": "warning", "message": { "text": text } }));
    }
    let sarif = json!({
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [{
            "tool": { "driver": {
                "name": "wrack",
                "semanticVersion": gate.wrack_version,
                "rules": rules.into_values().collect::<Vec<_>>(),
            } },
            "results": of_cases().map(|one| result(one, locations)).collect::<Vec<_>>(),
            "invocations": [{
                "executionSuccessful": is_successful,
                "toolExecutionNotifications": notifications,
            }],
            "properties": { "checks": checks(gate) },
            "columnKind": "unicodeCodePoints",
        }],
    });
    serde_json::to_string_pretty(&sarif).expect("a report is plain data") + "\n"
}

/// The counts of all accounts, and the summary of each group in which something did not hold.
fn checks(gate: &Gate) -> Value {
    let whole = gate.whole_account();
    let has_shortfall =
        |case: &&Case| case.account.entries.iter().any(|entry| entry.outcome != Outcome::Held);
    let summary = |case: &Case| (super::place(Some(case)), account::summary(&case.account));
    json!({
        "held": whole.count(Outcome::Held),
        "broken": whole.count(Outcome::Broken),
        "notTested": whole.count(Outcome::NotTested),
        "groups": BTreeMap::from_iter(gate.cases.iter().filter(has_shortfall).map(summary)),
    })
}

fn rule(name: &str) -> Value {
    let (title, code) = (super::title(name), name.split(' ').next().unwrap_or(name));
    let help = match title == text::label(name) {
        true => "The message of each alert contains the command that replays the run.".into(),
        false => format!(
            "`wrack explain {code}` defines the guarantee. The message of each alert contains the command that \
             replays the run."
        ),
    };
    json!({
        "id": name,
        "shortDescription": { "text": title },
        "fullDescription": { "text": format!("Wrack's gate reports a problem with {title}.") },
        "help": { "text": help },
    })
}

fn result(
    (case, finding, identity): (&Case, &Finding, &String),
    locations: &GateLocations,
) -> Value {
    let (path, line) = locations.in_repository(case, finding);
    let replay = finding.replay.as_ref();
    let replay = replay.map_or_else(String::new, |command| format!(" Replay: {command}"));
    let words = format!(
        "{}: {}: {}{replay}",
        super::place(Some(case)),
        heading(finding),
        sentence(Some(case), finding)
    );
    let mut result = json!({
        "ruleId": finding.name,
        "level": level(finding.level),
        "message": { "text": words },
        "locations": [{ "physicalLocation": {
            "artifactLocation": { "uri": uri(path) },
            "region": { "startLine": line },
        } }],
        // GitHub recognises an alert by this fingerprint alone.
        "partialFingerprints": { "primaryLocationLineHash": identity },
    });
    // The schema does not allow null.
    if let Some(state) = baseline_state(finding.class) {
        result["baselineState"] = state.into();
    }
    result
}

fn level(level: Level) -> &'static str {
    match level {
        Level::Note => "note",
        Level::Warning => "warning",
        Level::Unknown | Level::Regression | Level::Failure => "error",
    }
}

fn baseline_state(class: Class) -> Option<&'static str> {
    match class {
        Class::New => Some("new"),
        Class::Ongoing => Some("unchanged"),
        _ => None,
    }
}

/// A notification of an error means that the execution has failed. Source: SARIF 2.1.0, section 3.20.21.
fn notification(finding: &Finding, is_successful: bool) -> Value {
    let words = format!("{}: {}", heading(finding), sentence(None, finding));
    let severity = if is_successful { finding.level.min(Level::Warning) } else { finding.level };
    json!({ "level": level(severity), "message": { "text": words } })
}

/// Converts a path to a URI reference (RFC 3986).
fn uri(path: &str) -> String {
    let path = path.strip_prefix("./").unwrap_or(path);
    let encoded = crate::plain::url_path(path);
    if encoded.starts_with('/') { format!("file://{encoded}") } else { encoded }
}

#[cfg(test)]
mod tests {
    use super::uri;

    #[test]
    fn a_path_becomes_a_reference() {
        assert_eq!(uri("./scenarios/raft/a b.toml"), "scenarios/raft/a%20b.toml");
        assert_eq!(uri("/home/ä.toml"), "file:///home/%C3%A4.toml");
    }
}
