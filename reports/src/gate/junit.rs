//! A gate's decision as JUnit XML.

use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use wrack_history::gate::{Case, Finding, Gate, Level};
use wrack_plain_text::account;

use super::{command_word, finding_word, heading, sentence};
use crate::plain::visible;

/// A gate's decision as JUnit XML.
///
/// Shape: one suite for each scenario with one test case for each variant, and a suite `gate` for findings
/// about the whole gate. Failures and regressions are JUnit failures, and unknown results are errors.
/// The account, warnings and notes are in `system-out`. The file contains neither times nor host names.
pub fn xml(gate: &Gate) -> String {
    let mut report = Report::new("wrack gate");
    let mut whole = TestSuite::new("gate");
    whole.add_test_case(case(None, &gate.findings));
    report.add_test_suite(whole);
    for cases in gate.cases.chunk_by(|a, b| a.scenario == b.scenario) {
        let mut suite = TestSuite::new(visible(&cases[0].scenario));
        for one in cases {
            suite.add_test_case(case(Some(one), &one.findings));
        }
        report.add_test_suite(suite);
    }
    report.to_string().expect("writing to memory succeeds")
}

/// One test case. `findings` begins with the most severe one, which sets the status.
fn case(group: Option<&Case>, findings: &[Finding]) -> TestCase {
    let scenario = group.map_or("gate", |group| &group.scenario);
    let variant = group.map_or("gate", |group| &group.variant);
    let worst = findings.first().filter(|finding| !finding.level.passes());
    let described = |findings: &mut dyn Iterator<Item = &Finding>| {
        findings.map(|finding| described(group, finding)).collect::<Vec<_>>().join("\n")
    };
    let status = worst.map_or_else(TestCaseStatus::success, |worst| {
        let kind = match worst.level {
            Level::Unknown => NonSuccessKind::Error,
            _ => NonSuccessKind::Failure,
        };
        let mut status = TestCaseStatus::non_success(kind);
        let stopping = &mut findings.iter().filter(|finding| !finding.level.passes());
        status
            .set_type(visible(&heading(worst)))
            .set_message(visible(&sentence(group, worst)))
            .set_description(described(stopping));
        status
    });
    let mut case = TestCase::new(visible(variant), status);
    case.set_classname(visible(scenario));
    let rest = described(&mut findings.iter().filter(|finding| finding.level.passes()));
    let checks = group.and_then(|group| account::line(&group.account)).unwrap_or_default();
    let out = format!("{}\n{rest}", visible(&checks));
    if !out.trim().is_empty() {
        case.set_system_out(out.trim());
    }
    case
}

fn described(group: Option<&Case>, finding: &Finding) -> String {
    let replay = finding.replay.as_ref();
    let replay = replay
        .map_or_else(String::new, |command| format!("\n  {}: {command}", command_word(finding)));
    let sentence = sentence(group, finding);
    visible(&format!("{} {}: {sentence}{replay}", finding_word(finding), heading(finding)))
}
