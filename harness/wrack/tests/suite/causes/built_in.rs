//! Findings that the broken variants of the reference designs show.

use std::fs;
use std::ops::Range;

use wrack_history::Fact;
use wrack_history::slice::{Act, Finding};
use wrack_runner::Catalogue;

use super::findings::{Failure, finds};
use crate::program::root;

/// A design or a scenario file, a variant, the group of nodes that the slice blames, and the finding.
type Row = (&'static str, &'static str, Option<&'static str>, fn(&Failure) -> bool);

#[rustfmt::skip]
const ROWS: [Row; 5] = [
    ("backup", "no_dedupe_restore", Some("pod"), finds!(Finding::Unrecognised { .. })),
    ("event-sourcing", "early_serve", Some("view"), finds!(Finding::Reloading { .. })),
    ("outbox/sale-out-of-order.toml", "apply_as_it_comes", None, finds!(Finding::Overtook { .. })),
    ("regions", "two_homes", Some("region"), finds!(Finding::FellBack { .. })),
    ("retries/retry-storm.toml", "unbounded_queue", Some("backend"), finds!(Finding::Backlogged { .. })),
];

#[test]
#[ignore = "slow"]
fn each_variant_has_its_finding_and_blames_the_node_with_the_bug() {
    let catalogue = Catalogue::builtin();
    let names = catalogue.names();
    for (source, variant, faulty, expected) in ROWS {
        let text = match names.design(source) {
            Some(design) => wrack_scenario::search(design, &names).unwrap(),
            None => fs::read_to_string(root().join("scenarios").join(source)).unwrap(),
        };
        let scenario = wrack_scenario::read(source, &text, &names).unwrap();
        let mut failures =
            (13_000..13_300).filter_map(|seed| Failure::of(&catalogue, &scenario, variant, seed));
        // Some findings blame a step only if no later one could have been at fault.
        let failure =
            failures.find(|one| expected(one) && one.blamed.is_some() == faulty.is_some());
        let failure = failure.unwrap_or_else(|| panic!("{source}: {variant} lacks its finding"));
        let is_numbering = |it: char| it == '-' || it.is_ascii_digit();
        let group = failure.blamed.as_ref().map(|node| node.trim_end_matches(is_numbering));
        assert_eq!(group, faulty, "{}", failure.description);
    }
}

/// The failures of a variant in some seeds of the general search.
fn failures(design: &str, variant: &str, seeds: Range<u64>) -> Vec<Failure> {
    let catalogue = Catalogue::builtin();
    let names = catalogue.names();
    let text = wrack_scenario::search(names.design(design).unwrap(), &names).unwrap();
    let scenario = wrack_scenario::read(design, &text, &names).unwrap();
    let failures =
        Vec::from_iter(seeds.filter_map(|seed| Failure::of(&catalogue, &scenario, variant, seed)));
    assert!(!failures.is_empty(), "{design}/{variant} does not fail in these seeds");
    failures
}

#[test]
#[ignore = "slow"]
fn a_counter_that_is_too_low_is_not_blamed_on_a_duplicate() {
    for failure in failures("event-sourcing", "early_serve", 53_000..53_010) {
        assert!(!finds!(Finding::Duplicated { .. })(&failure), "{}", failure.description);
    }
}

#[test]
#[ignore = "slow"]
fn neither_node_is_blamed_for_two_snapshots_that_differ() {
    let mut failures = failures("raft", "snapshot_without_sessions", 53_028..53_040);
    failures.retain(finds!(Finding::Contradicted { fact: Fact::Compacted { .. }, .. }));
    assert!(!failures.is_empty());
    for failure in failures {
        assert!(!failure.slice.is_cause, "{}", failure.description);
    }
}

/// The law: a copy is said to be behind only if the change reached it after its answer.
#[test]
#[ignore = "slow"]
fn a_copy_that_received_the_change_in_time_is_not_behind() {
    let variants = [("quorum", "r1w1"), ("regions", "two_homes")];
    let all = variants
        .into_iter()
        .flat_map(|(design, variant)| failures(design, variant, 70_000..70_010));
    let mut checked = 0;
    for Failure { slice, description, .. } in all {
        let Some(Finding::Behind { node, arrived_ns: Some(arrived_ns), .. }) = slice.finding else {
            continue;
        };
        let mut answers =
            slice.events.iter().filter(|event| matches!(event.act, Act::Answered { .. }));
        let answer = answers.rfind(|event| event.node == node);
        assert!(answer.is_none_or(|answer| answer.ns <= arrived_ns), "{description}");
        checked += 1;
    }
    assert!(checked > 0);
}

#[test]
#[ignore = "slow"]
fn a_writer_is_not_blamed_for_a_race_if_its_store_refuses_other_outdated_writes() {
    let mut failures = failures("optimistic-lock", "check_then_write", 70_000..70_003);
    failures.retain(finds!(Finding::BlindWrite { .. }));
    assert!(!failures.is_empty());
    for failure in failures {
        assert_eq!(failure.blamed, None, "{}", failure.description);
    }
}
