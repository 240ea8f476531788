//! A gate's decision as a code quality report for GitLab, in its part of the Code Climate format.

use serde::Serialize;
use wrack_history::gate::{Case, Finding, Gate, Level};

use super::{GateLocations, heading, open, place, sentence};

#[derive(Serialize)]
struct Issue {
    description: String,
    check_name: String,
    fingerprint: String,
    severity: &'static str,
    location: Location,
}

#[derive(Serialize)]
struct Location {
    path: String,
    lines: Lines,
}

#[derive(Serialize)]
struct Lines {
    begin: usize,
}

/// A gate's decision as a code quality report for GitLab.
pub fn json(gate: &Gate, locations: &GateLocations) -> String {
    let issue = |(case, finding, fingerprint): (Option<&Case>, &Finding, String)| Issue {
        description: format!("{}: {}: {}", place(case), heading(finding), sentence(case, finding)),
        check_name: finding.name.clone(),
        fingerprint,
        severity: severity(finding.level),
        location: Location {
            path: case
                .map_or(".", |case| {
                    locations.in_repository(case, finding).0.trim_start_matches("./")
                })
                .to_owned(),
            lines: Lines { begin: case.map_or(1, |case| locations.of(case, finding).1) },
        },
    };
    let issues: Vec<_> = open(gate).into_iter().map(issue).collect();
    serde_json::to_string_pretty(&issues).expect("a report is plain data") + "\n"
}

fn severity(level: Level) -> &'static str {
    match level {
        Level::Note => "info",
        Level::Warning => "minor",
        Level::Unknown => "major",
        Level::Regression => "critical",
        Level::Failure => "blocker",
    }
}
