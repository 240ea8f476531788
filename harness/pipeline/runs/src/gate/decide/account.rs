//! The account of a group in the gate. It decides the result, and the findings explain it.

use wrack_history::account::{Account, Conclusion, Entry, Outcome, Subject, Waiver};
use wrack_history::gate::{Class, Finding, Level, Problem};
use wrack_plain_text::text::name_of;

use super::{UNKNOWN, plain};
use crate::gate::observed::{Gap, Observed};
use crate::group::Group;

/// The entries of a group's runs, with a waiver on those that the policy allows.
pub(super) fn with_policy(group: &Observed, findings: &[Finding]) -> Account {
    let mut of_runs = group.gaps.keys().filter(|gap| gap.is_of_runs()).peekable();
    let is_allowed = |gap: &Gap| {
        findings.iter().any(|finding| finding.name == gap.name() && finding.level.passes())
    };
    let accepts_unknown_runs =
        group.unknown.is_none() && of_runs.peek().is_some() && of_runs.all(is_allowed);
    let apply = |entry: &Entry| {
        let is_accepted = match entry.outcome {
            Outcome::Broken => is_known_problem(entry, findings),
            Outcome::NotTested => accepts_unknown_runs && entry.kind != Subject::Slo,
            Outcome::Held => false,
        };
        entry.clone().accepted(is_accepted.then_some(Waiver::Policy))
    };
    group.account.entries.iter().map(apply).collect()
}

/// Whether the policy allows every finding that breaks this entry. A finding that has grown gets an entry of its own.
fn is_known_problem(entry: &Entry, findings: &[Finding]) -> bool {
    let breaks_it = |finding: &&Finding| {
        let (kind, name) = subject(&finding.name);
        is_problem(finding)
            && finding.level > Level::Note
            && kind == entry.kind
            && name == entry.name
    };
    let worst = findings.iter().filter(breaks_it).map(|finding| finding.level).max();
    worst.is_some_and(|level| level < Level::Failure)
}

/// Adds an entry for each finding that the account lacks, and a finding for each entry that no finding explains.
pub(super) fn reconcile(account: &mut Account, findings: &mut Vec<Finding>) {
    for finding in findings.iter().filter(|finding| finding.level > Level::Note) {
        let entry = entry_of(finding);
        // These findings sum up entries that have other names.
        let is_summary = finding.name == UNKNOWN || finding.class == Class::Metric;
        let is_same = |other: &Entry| {
            other.outcome == entry.outcome
                && other.conclusion() >= entry.conclusion()
                && (is_summary || other.kind == entry.kind && other.name == entry.name)
        };
        if !account.entries.iter().any(is_same) {
            account.entries.push(entry);
        }
    }
    let worst = findings.iter().map(|finding| finding.level).max().unwrap_or_default();
    for entry in &account.entries {
        let text = entry.reason.as_deref().unwrap_or(&entry.name);
        match entry.conclusion() {
            Conclusion::Pass => {}
            conclusion if Level::from(conclusion) <= worst => {}
            Conclusion::Unknown => {
                findings.push(plain(Level::Unknown, Class::Unknown, UNKNOWN, text))
            }
            conclusion => findings.push(plain(conclusion.into(), Class::New, &entry.name, text)),
        }
    }
}

/// The result of an account. A pass is a warning if one of the findings was accepted.
pub(super) fn level(account: &Account, findings: &[Finding]) -> Level {
    let has_warning = findings.iter().any(|finding| finding.level == Level::Warning);
    match account.conclusion() {
        Conclusion::Pass if has_warning => Level::Warning,
        conclusion => conclusion.into(),
    }
}

fn entry_of(finding: &Finding) -> Entry {
    let name = &finding.name;
    let (kind, name) = match (finding.class, finding.level) {
        (Class::New | Class::Ongoing, Level::Failure | Level::Warning) => subject(name),
        (Class::New | Class::Ongoing, _) => (Subject::Metric, format!("growth of {name}")),
        (Class::Metric, _) => (Subject::Metric, name.clone()),
        (Class::Rare, _) => (Subject::Run, format!("the fix of {name}")),
        (Class::Nondeterminism, _) => (Subject::Run, "determinism".into()),
        _ if name == UNKNOWN => (Subject::Run, "a verdict".into()),
        _ => (Subject::Run, name.clone()),
    };
    let outcome = match finding.level {
        Level::Failure | Level::Regression => Outcome::Broken,
        Level::Warning if is_problem(finding) => Outcome::Broken,
        Level::Warning | Level::Unknown => Outcome::NotTested,
        Level::Note => Outcome::Held,
    };
    Entry { reason: Some(finding.text.clone()), ..Entry::new(kind, name, outcome) }
        .accepted((finding.level == Level::Warning).then_some(Waiver::Policy))
}

fn is_problem(finding: &Finding) -> bool {
    matches!(finding.class, Class::New | Class::Ongoing)
}

/// The kind and name of the entry that a finding of this name breaks.
fn subject(finding: &str) -> (Subject, String) {
    match Problem::named(finding) {
        // In a search, the name of an anomaly continues after its code.
        Problem::Anomaly(name) => {
            (Subject::Promise, name_of(name.split_once(' ').map_or(name, |(code, _)| code)))
        }
        Problem::Objective(name) => (Subject::Slo, name.into()),
        Problem::Missed(_) => (Subject::Run, Group::EXPECTED_VIOLATION.into()),
        Problem::Invalid => (Subject::Run, Group::VALID_VERDICT.into()),
    }
}
