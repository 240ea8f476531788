//! The sequence diagram of an anomaly.

use std::fs;

use wrack_explain::picture;
use wrack_history::Run;
use wrack_history::diagram::{Row, Shape, Tone};
use wrack_plain_text::{diagram, summary};
use wrack_runner::{Case, Catalogue};

use crate::program::{check_text, inside, root};

fn explained(scenario: &str, variant: &str) -> Run {
    let catalogue = Catalogue::builtin();
    let path = format!("scenarios/{scenario}.toml");
    let text = std::fs::read_to_string(root().join(&path)).unwrap();
    let scenario = &wrack_scenario::read(&path, &text, &catalogue.names()).unwrap();
    let variant = scenario.variants.iter().find(|other| other.variant == variant).unwrap();
    let case = Case { scenario, design: catalogue.of(scenario), variant };
    let mut run = case.run(0);
    run.picture = picture::draw(case, &run);
    run
}

fn rows(run: &Run) -> Vec<Row> {
    diagram::rows(run, summary::first_anomaly(run).unwrap())
}

/// The diagram in the report of a register's history, given as lines of `process,f,value,call,return`.
fn imported(lines: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let report = inside(&folder, "report.html");
    let history = format!("process,f,value,call,return\n{lines}");
    check_text("history.csv", &history, &["--report", &report]).exits(1);
    let page = fs::read_to_string(report).unwrap();
    let (_, figure) = page.split_once("<figure class=\"diagram").unwrap();
    figure.split_once("</figure>").unwrap().0.to_owned()
}

#[test]
fn a_single_value_is_expected_only_if_no_other_is_legal() {
    let stale = "0,write,1,10,20\n0,write,2,30,40\n1,read,1,70,80\n";
    let alone = imported(stale);
    assert!(alone.contains("read → 1 <em>expected 2</em>"), "{alone}");
    assert!(alone.contains("Violation. the system to "), "{alone}");
    let concurrent = imported(&format!("{stale}2,write,3,75,90\n"));
    assert!(concurrent.contains("<em>expected 2 or newer</em>"), "{concurrent}");
}

#[test]
fn a_duplicate_shows_the_lost_response_and_marks_the_second_effect() {
    let rows = rows(&explained("raft/append-retried", "no_client_dedupe"));
    let lost = rows.iter().position(|row| matches!(row.shape, Shape::Arrow { is_lost: true, .. }));
    let marked = rows.iter().position(|row| row.tone == Tone::Violation).unwrap();
    assert!(lost.is_some_and(|lost| lost < marked), "{rows:#?}");
    assert_eq!(rows[marked].expected.as_deref(), Some("expected only once"));
}

#[test]
#[ignore = "slow"]
fn the_timeline_keeps_the_late_write_although_it_is_full() {
    let mut run = explained("single-writer/lease-expires-in-a-pause", "no_fencing");
    let stored = run.picture.space_time.as_ref().unwrap();
    assert!(stored.left_out > 0);
    let mut marked = stored.messages.iter().filter(|sent| diagram::is_cause_message(&run, sent));
    assert!(marked.any(|message| message.text.contains("Write { epoch: 1")));
    // A result of an earlier release has no diagram, but its report still marks the violation.
    run.picture.why.clear();
    assert_eq!(rows(&run).iter().filter(|row| row.tone == Tone::Violation).count(), 1);
}
