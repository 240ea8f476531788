//! The sentence that says why a run failed.

use wrack_explain::narrator::cause::{Origin, find_all, slice_of};
use wrack_history::catalogue::{DesignInfo, VariantInfo};
use wrack_history::picture::{AnchorKind, CauseAccount};
use wrack_history::slice::Finding;
use wrack_plain_text::summary;
use wrack_runner::{Case, Catalogue};
use wrack_scenario::Expectation;

use crate::program::{root, run_in, write, write_scenario};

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
fn the_cause_of_diverged_sets_names_the_item_in_which_they_differ() {
    let out = tempfile::tempdir().unwrap();
    let ran = run_in(&out, &["run", "crdt/removed-item-returns", "--variant", "naive_set_remove"]);
    ran.prints("[2 and 8 shared elements]").prints("still had item 2 after");
}

#[test]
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

#[test]
fn a_lost_update_blames_the_writer_that_read_too_early_and_not_the_store() {
    let cause = printed(
        r#"
        variant = "blind_writers"
        design = { name = "single-writer" }
        network = { client_latency = "4ms", peer_latency = "4ms" }
        workload = { name = "register", clients = 2 }
        phases = { faults = "1s", quiet = "1s" }
        minimum = { ok_operations = 0, open_in_fault = 0, overlapping_pairs = 0, reads = 0 }
        operation = [
            { at = "200ms", client = "client-2", function = "write", key = "k1", value = 8, to = "owner-2" },
            { at = "201ms", client = "client-1", function = "cas", key = "k1", value = 9, to = "owner-1" },
            { at = "500ms", client = "client-2", function = "read", key = "k1", to = "owner-2" },
        ]
        "#,
    );
    let race = "A race: owner-1 read from store for cas(nil, 9) on k1, and wrote back without noticing that write(8)";
    assert!(cause.starts_with(race), "{cause}");
}

#[test]
fn increments_that_a_failover_loses_are_put_down_to_the_early_acknowledgement() {
    let cause = printed(
        r#"
        variant = "async_failover"
        design = { name = "failover" }
        workload = { name = "counter", keys = 2 }
        phases = { faults = "5s", quiet = "3s" }
        fault = [{ kind = "partition", shape = "isolate", target = { role = "leader" }, messages = "peers", at = "1500ms", for = "2500ms" }]
        "#,
    );
    assert!(cause.contains("then took over as leader"), "{cause}");
    assert!(cause.contains("Triggered by partition F1"), "{cause}");
}

#[test]
fn a_fault_that_only_shifts_the_timing_is_not_the_trigger() {
    let cause = printed(
        r#"
        variant = "no_dedupe"
        design = { name = "partitioned-log" }
        workload = { name = "append-set", rate = "50/s" }
        phases = { faults = "3s", quiet = "3s" }
        fault = [
            { kind = "latency", delay = "30ms", at = "200ms", for = "300ms" },
            { kind = "duplicate", messages = "apply", share = "100%", at = "2s", for = "200ms" },
        ]
        "#,
    );
    assert!(cause.starts_with("The network delivered add("), "{cause}");
    assert!(cause.contains("Triggered by message duplication F2."), "{cause}");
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
fn tier_ci_a_run_that_is_too_long_to_trace_whole_has_the_same_cause_as_a_short_one() {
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

#[test]
fn tier_ci_a_missing_effect_has_a_cause_in_a_run_that_is_too_long_to_trace_whole() {
    let out = printed(
        r#"
        design = { name = "outbox", batch = 500 }
        variant = "mark_before_publish"
        workload = { name = "append-set", rate = "2000/s", keys = 500, mix = { add = 1 } }
        phases = { faults = "30s", quiet = "5s" }
        fault = [{ kind = "bus-outage", at = "10s", for = "500ms" }]
        "#,
    );
    assert!(out.contains("before it had passed that change on"), "{out}");
}

#[test]
fn tier_ci_the_explanation_of_a_long_run_stops_at_the_cpu_limit_and_says_so() {
    let folder = tempfile::tempdir().unwrap();
    write(&folder, "busy.toml", busy_raft());
    let sweep = "sweep busy.toml --variant stale_local_read --cpu-limit 1ms --jobs 1 --out swept";
    let ran = run_in(&folder, &Vec::from_iter(sweep.split(' ')));
    ran.prints("answered from its own copy").prints("it used up its share of the sweep's budget");
    assert!(!ran.out.contains("Triggered by"), "{ran}");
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

#[test]
fn a_change_that_waits_for_a_paused_consumer_names_that_consumer() {
    let sections = "queue.jobs = {}
        service.worker = { consumes = 'jobs', calls = [{ write = 'db' }] }
        fault = [{ kind = 'pause', target = 'worker', at = '2s', for = '4s' }]";
    let cause = architecture("{ read = 'db' }", "{ publish = 'jobs' }", sections);
    assert!(cause.contains("because worker, which passes such changes on, was paused"), "{cause}");
}
