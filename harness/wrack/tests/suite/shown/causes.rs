//! The sentence that says why a run failed.

use wrack_explain::narrator::cause::{Origin, find_all, slice_of};
use wrack_history::catalogue::{DesignInfo, VariantInfo};
use wrack_history::picture::{AnchorKind, CauseAccount};
use wrack_history::slice::Finding;
use wrack_plain_text::summary;
use wrack_runner::{Case, Catalogue};
use wrack_scenario::Expectation;

use crate::program::{root, run_in, write_scenario};

wrack_cases::tests!("causes.cases");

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
#[ignore = "slow"]
fn a_design_without_a_reference_gets_its_mechanism_with_anchors() {
    for (name, variant, mechanism) in [
        ("crdt/removed-item-returns", "naive_set_remove", "A removed item "),
        ("projection/old-event-comes-again", "unordered_apply", "had been overtaken, and set k"),
        (
            "single-writer/store-restarts-in-a-pause",
            "token_volatile",
            "store, which had restarted in between, accepted a request from owner-",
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
#[ignore = "slow"]
fn the_documented_bug_is_shown_only_for_the_expected_anomaly() {
    let cause = |setup| first_cause("outbox/relay-dies-with-its-claim", "dead_relay", setup);
    let expected = cause(Setup::BuiltIn);
    assert!(expected.documented_bug.unwrap().contains("never expires"));

    assert!(expected.trigger.unwrap().contains("F1"));
    let unexpected = cause(Setup::ExpectingAnotherAnomaly);
    assert_eq!(unexpected.documented_bug, None);
    assert_eq!(unexpected.summary, expected.summary);
}

#[test]
#[ignore = "slow"]
fn without_a_mechanism_the_cause_names_the_fault_and_where_to_look() {
    let cause = first_cause("event-sourcing/rebuild", "clock_in_handler", Setup::WithoutReference);
    let expected =
        "Wrack could not find the cause. The anomaly followed replay F1; see the timeline from 7";
    assert!(cause.summary.starts_with(expected), "{cause:?}");
}

/// The output of a run of a scenario with these sections.
fn printed(sections: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    write_scenario(&folder, "case.toml", sections);
    crate::causes::cause_in(&run_in(&folder, &["run", "case.toml"]).exits(1).out)
}

/// Raft's isolated leader, with so much load that its reruns stop early.
fn busy_raft() -> String {
    let path = root().join("scenarios/raft/leader-isolated.toml");
    std::fs::read_to_string(path)
        .unwrap()
        .replace("rate = \"50/s\"", "rate = \"1400/s\"")
        .replace("clients = 5", "clients = 40")
        .replace("keys = 5", "keys = 100")
}

#[test]
#[ignore = "slow"]
fn a_run_that_is_too_long_to_trace_whole_has_the_same_cause_as_a_short_one() {
    let catalogue = Catalogue::builtin();
    let scenario = wrack_scenario::read("long", &busy_raft(), &catalogue.names()).unwrap();
    let variant = scenario.variants.iter().find(|it| it.variant == "stale_local_read").unwrap();
    let case = Case { scenario: &scenario, design: catalogue.of(&scenario), variant };
    let run = case.run(0);
    assert!(run.messages > 400_000, "{} messages", run.messages);
    let slice =
        slice_of(&run, case, summary::first_anomaly(&run).unwrap(), None, Origin::BuiltIn).unwrap();
    assert!(slice.is_cause && matches!(slice.finding, Some(Finding::Deposed { .. })), "{slice:?}");
    assert_eq!(find_all(&run, case, &|| false)[0].faults, [1]);
}

/// An architecture whose endpoint `get` may be a second behind `put`, with these steps and further sections.
fn architecture(get: &str, put: &str, sections: &str) -> String {
    printed(&format!(
        r#"
        workload = {{ rate = "150/s", keys = 40, mix = {{ get = 5, put = 1 }} }}
        phases = {{ faults = "7s", quiet = "4s" }}
        {sections}
        [store.db]
        time = "20ms..80ms"
        [service.api]
        replicas = 2
        endpoint.get = {{ calls = [{get}], promises.bounded-staleness = "1s" }}
        endpoint.put = {{ calls = [{put}] }}
        "#
    ))
}

#[test]
#[ignore = "slow"]
fn a_stale_cache_entry_is_put_down_to_the_invalidation_and_never_to_the_cache() {
    let get = "{ read = 'db', cache = 'redis' }";
    let cache = "cache.redis = { ttl = '10s' }";
    let early = architecture(get, "{ invalidate = 'redis' }, { write = 'db' }", cache);
    assert!(
        early.starts_with("api-") && early.contains("before that change was committed"),
        "{early}"
    );
    let loss = format!(
        "{cache}\nfault = [{{ kind = 'lost-invalidation', share = '50%', at = '0s', for = '6s' }}]"
    );
    let lost = architecture(
        get,
        "{ write = 'db' }, { invalidate = 'redis', optional = true, timeout = '50ms' }",
        &loss,
    );
    assert!(lost.contains("but the fault lost or delayed that invalidation"), "{lost}");
    assert!(!lost.starts_with("redis"), "{lost}");
}
