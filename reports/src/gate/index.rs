//! A gate's decision as the rows of an index page.

use wrack_history::Run;
use wrack_history::gate::{Case, Class, Finding, Gate, Level, Problem};
use wrack_history::sort::OrderBy;
use wrack_plain_text::{account, objective};

use super::{heading, sentence};
use crate::index::{Index, IndexDetail, IndexRow};
use crate::{cause, text};

/// The index of a gate. A row links to the stored run of its most important finding, if there is one.
///
/// `stored_run` reads the run in a finding's folder, which has its cause.
pub fn of(gate: &Gate, has_baseline: bool, stored_run: &dyn Fn(&str) -> Option<Run>) -> Index {
    Index {
        command: "gate",
        has_baseline,
        general: gate
            .findings
            .iter()
            .map(|finding| (finding.level, detail(None, finding)))
            .collect(),
        rows: gate.cases.iter().map(|case| row(case, has_baseline, stored_run)).collect(),
    }
}

fn row(case: &Case, has_baseline: bool, stored_run: &dyn Fn(&str) -> Option<Run>) -> IndexRow {
    let mut findings = Vec::from_iter(&case.findings);
    findings.order_by(|finding| (finding.level.passes(), !is_new(finding)));
    let with_cause = |finding: &Finding| {
        let run = finding.result.as_deref().and_then(stored_run);
        IndexDetail {
            cause: run.and_then(|run| cause_of(finding, &run)),
            ..detail(Some(case), finding)
        }
    };
    let details = Vec::from_iter(findings.into_iter().map(with_cause));
    IndexRow {
        scenario: case.scenario.clone(),
        variant: case.variant.clone(),
        title: String::new(),
        level: case.level,
        is_new: has_baseline && case.findings.iter().any(is_new),
        expected: case.expected.clone(),
        found: case.found,
        seeds: case.seeds,
        checks: account::summary(&case.account),
        report: details.iter().find_map(|detail| detail.report.clone()),
        details,
    }
}

/// Why the SLO of a finding was missed, or what caused the anomaly that it reports. In the search of a system, the text of a
/// finding already includes its cause.
fn cause_of(finding: &Finding, run: &Run) -> Option<String> {
    if let Problem::Objective(name) = Problem::named(&finding.name) {
        return objective::cause(run, run.slos.iter().position(|slo| slo.name == name)?);
    }
    let headline = finding.headline.as_ref()?;
    let anomaly = run.anomalies().find(|anomaly| anomaly.headline() == *headline)?;
    Some(cause::of(run, anomaly)?.account.summary.clone())
}

/// Nondeterminism is always new, because it prevents a baseline from being written.
fn is_new(finding: &Finding) -> bool {
    matches!(finding.class, Class::New | Class::Nondeterminism)
        || finding.level == Level::Regression
}

fn detail(case: Option<&Case>, finding: &Finding) -> IndexDetail {
    IndexDetail {
        heading: text::sentence(&heading(finding)),
        text: sentence(case, finding),
        cause: None,
        command: finding.replay.clone(),
        report: finding.result.as_ref().map(|folder| format!("{folder}/report.html")),
    }
}
