//! The sentence that says why a run failed.

use wrack::Catalogue;
use wrack_explain::narrator::cause::find_all;
use wrack_history::catalogue::{DesignInfo, VariantInfo};
use wrack_history::picture::{AnchorKind, CauseAccount};
use wrack_runner::Case;
use wrack_scenario::Expectation;

use crate::program::{root, run_in};

#[derive(Clone, Copy, PartialEq)]
enum Setup {
    BuiltIn,
    /// As if the variant were a user's whole design.
    WithoutReference,
    ExpectingAnotherAnomaly,
}

fn first_cause(name: &str, variant: &'static str, setup: Setup) -> CauseAccount {
    let catalogue = Catalogue::builtin();
    let text = std::fs::read_to_string(root().join(format!("scenarios/{name}.toml"))).unwrap();
    let scenario = wrack_scenario::read(name, &text, &catalogue.names()).unwrap();
    let mut design = catalogue.of(&scenario).clone();
    if setup == Setup::WithoutReference {
        let variants = Vec::leak(vec![VariantInfo { name: variant, doc: "Mine.", broken: false }]);
        design.info = Box::leak(Box::new(DesignInfo { variants, ..*design.info }));
    }
    let mut variant =
        scenario.variants.iter().find(|other| other.variant == variant).unwrap().clone();
    if setup == Setup::ExpectingAnotherAnomaly {
        variant = Expectation { anomaly: Some("LIVE".into()), follows: Vec::new(), ..variant };
    }
    let case = Case { scenario: &scenario, design: &design, variant: &variant };
    find_all(&case.run(0), case, &|| false).remove(0).account
}

#[test]
fn a_design_without_a_reference_gets_its_mechanism_with_anchors() {
    for (name, variant, mechanism) in [
        ("crdt/removed-item-returns", "naive_set_remove", "A removed item "),
        ("projection/old-event-comes-again", "unordered_apply", "a late duplicate of Event"),
        (
            "single-writer/store-restarts-in-a-pause",
            "token_volatile",
            "store restarted, and afterwards",
        ),
    ] {
        let cause = first_cause(name, variant, Setup::WithoutReference);
        assert!(cause.summary.contains(mechanism), "{cause:?}");
        assert!(cause.documented_bug.is_none() && cause.comparison.is_none(), "{cause:?}");
        let kinds = Vec::from_iter(
            cause.steps.iter().flat_map(|step| &step.anchors).map(|anchor| anchor.kind),
        );
        assert!(kinds.contains(&AnchorKind::Mistake), "{cause:?}");
        assert!(kinds.iter().any(|kind| matches!(kind, AnchorKind::Message { .. })), "{cause:?}");
    }
}

#[test]
fn the_cause_of_diverged_sets_names_the_item_in_which_they_differ() {
    let out = tempfile::tempdir().unwrap();
    let ran = run_in(&out, &["run", "crdt/removed-item-returns", "--variant", "naive_set_remove"]);
    ran.prints("(without 1)").prints("had removed item 1.");
}

#[test]
fn the_documented_bug_is_shown_only_for_the_expected_anomaly() {
    let cause = |setup| first_cause("outbox/relay-dies-with-its-claim", "dead_relay", setup);
    let expected = cause(Setup::BuiltIn);
    assert!(expected.documented_bug.unwrap().contains("never expires"));
    assert!(expected.comparison.unwrap().contains("correct design"));
    assert_eq!(expected.trigger.unwrap(), "Triggered by the crash of relay-2 (F1).");
    let unexpected = cause(Setup::ExpectingAnotherAnomaly);
    assert_eq!(unexpected.documented_bug, None);
    assert_eq!(unexpected.summary, expected.summary);
}

#[test]
fn without_a_mechanism_the_cause_names_the_fault_and_where_to_look() {
    let cause = first_cause("event-sourcing/rebuild", "clock_in_handler", Setup::WithoutReference);
    let expected =
        "Wrack could not find the cause. The anomaly followed replay F1; see the timeline from 7";
    assert!(cause.summary.starts_with(expected), "{cause:?}");
}
