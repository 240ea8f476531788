//! A gate's decision as the rows of an index page.

use wrack_history::gate::{Case, Class, Finding, Gate, Level};
use wrack_history::sort::OrderBy;

use super::{heading, lines};
use crate::index::{Index, IndexDetail, IndexRow};
use crate::text;

/// The index of a gate. A row links to the stored run of its most important finding, if there is one.
pub fn of(gate: &Gate, has_baseline: bool) -> Index {
    Index {
        command: "gate",
        has_baseline,
        general: gate
            .findings
            .iter()
            .map(|finding| (finding.level, detail(None, finding)))
            .collect(),
        rows: gate.cases.iter().map(|case| row(case, has_baseline)).collect(),
    }
}

fn row(case: &Case, has_baseline: bool) -> IndexRow {
    let mut findings = Vec::from_iter(&case.findings);
    findings.order_by(|finding| (finding.level.passes(), !is_new(finding)));
    let details = Vec::from_iter(findings.into_iter().map(|finding| detail(Some(case), finding)));
    IndexRow {
        scenario: case.scenario.clone(),
        variant: case.variant.clone(),
        title: String::new(),
        level: case.level,
        is_new: has_baseline && case.findings.iter().any(is_new),
        expected: case.expected.clone(),
        found: case.found,
        seeds: case.seeds,
        report: details.iter().find_map(|detail| detail.report.clone()),
        details,
    }
}

/// Nondeterminism is always new, because it prevents a baseline from being written.
fn is_new(finding: &Finding) -> bool {
    matches!(finding.class, Class::New | Class::Nondeterminism)
        || finding.level == Level::Regression
}

fn detail(case: Option<&Case>, finding: &Finding) -> IndexDetail {
    let (text, table) = lines(case, finding);
    IndexDetail {
        heading: text::sentence(&heading(finding)),
        text,
        table: table.into_iter().map(String::from).collect(),
        command: finding.replay.clone(),
        report: finding.result.as_ref().map(|folder| format!("{folder}/report.html")),
    }
}
