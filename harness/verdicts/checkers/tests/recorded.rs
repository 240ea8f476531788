//! Recorded histories of other projects, each with the expected verdict of a guarantee.

use wrack_checkers::{Evidence, by_code};
use wrack_history::Verdict::{Invalid, Valid};
use wrack_history::{Judgement, Setting, Settings, Verdict, codec};

/// The file, the model, the guarantee, the verdict, and the behaviour of the node.
type Row = (&'static str, &'static str, &'static str, Verdict, &'static str);

const ROWS: [Row; 18] = [
    ("bc-dup", "g-set", "SETFULL", Invalid, "returns every value twice"),
    ("bc-dup", "g-set", "PHANTOM", Valid, "all returned values were added"),
    ("bc-phantom", "g-set", "SETFULL", Invalid, "returns a value that no client sent"),
    ("bc-phantom", "g-set", "PHANTOM", Invalid, "returns a value that no client sent"),
    ("bc-teivah3a-n5", "g-set", "SETFULL", Invalid, "does not forward values"),
    ("bc-teivah3a-n5", "g-set", "CONV", Invalid, "does not forward values"),
    ("x-bc-amnesiac", "g-set", "SETFULL", Valid, "a later read from another node has all values"),
    ("x-bc-amnesiac", "g-set", "CONV", Invalid, "one node receives no values from the others"),
    ("gs-js-part", "g-set", "SETFULL", Valid, "gossips until all nodes have all values"),
    ("gs-js-part", "g-set", "CONV", Valid, "gossips until all nodes have all values"),
    ("pn-js-part", "counter", "SUM", Invalid, "guarantees only convergence"),
    ("pn-js-part", "counter", "SUM settled", Valid, "converges"),
    ("pn-js-part", "counter", "CONV", Valid, "converges"),
    ("x-pn-gcounter", "counter", "SUM settled", Invalid, "merges a falling sum by the maximum"),
    ("x-pn-gcounter", "counter", "CONV", Valid, "all nodes end with the same wrong sum"),
    ("x-ids", "unique-ids", "UNIQ", Invalid, "counts from 1 on every node"),
    ("ka-rak", "log", "LOG", Valid, "keeps the log in one place"),
    ("ka-lossy", "log", "LOG", Invalid, "drops entries that it has acknowledged"),
];

fn judge(file: &str, model: &str, code: &str) -> Judgement {
    let path = format!("{}/tests/recorded/{file}.jsonl", env!("CARGO_MANIFEST_DIR"));
    let bytes = std::fs::read(path).expect("the recorded file exists");
    let recorded = codec::read(bytes.as_slice()).expect("it is a history");
    let evidence = Evidence::of_history(&recorded.history, model);
    let (code, settings) = match code.strip_suffix(" settled") {
        None => (code, Settings::default()),
        Some(code) => (code, Settings::default().with("reads", Setting::Choice("settled".into()))),
    };
    by_code(code).expect("it is in the catalogue").judge(&evidence, &settings)
}

#[test]
#[ignore = "slow"]
fn every_recorded_history_has_the_expected_verdict() {
    for (file, model, code, verdict, why) in ROWS {
        let judgement = judge(file, model, code);
        assert_eq!(judgement.verdict, verdict, "{file} {code}: {why}\n{judgement:#?}");
    }
}

#[test]
#[ignore = "slow"]
fn what_is_lost_is_counted() {
    let lost =
        |file, model, code| judge(file, model, code).observed.expect("the verdict contains counts");
    assert!(lost("ka-lossy", "log", "LOG").contains("19 lost"));
    assert!(
        lost("bc-teivah3a-n5", "g-set", "SETFULL").starts_with("5 stable, 37 lost, 0 never read")
    );
}
