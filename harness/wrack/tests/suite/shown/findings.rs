//! The sentence that says what broke.

use crate::program::{check_text, run_in, write_scenario};

/// The first line that a short run of a broken variant prints.
fn headline(variant: &str, sections: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let sections = format!("{sections}\n[phases]\nfaults = '2s'\nquiet = '2s'\n");
    let scenario = write_scenario(&folder, "short.toml", &sections);
    let ran = run_in(&folder, &["run", &scenario, "--variant", variant]);
    ran.prints("INVALID: ").out.lines().next().unwrap().to_owned()
}

#[test]
fn diverged_replicas_show_both_values() {
    let line = headline(
        "naive_set_remove",
        "design = { name = 'crdt', objects = 'cart', form = 'states' }
         variants.naive_set_remove.expect = 'SEC'
         network.peer_latency = '20ms..60ms'
         workload = { name = 'cart', clients = 6, keys = 1, rate = '40/s' }",
    );
    assert!(line.starts_with("INVALID: Replicas diverged: "), "{line}");
    assert!(line.contains(" had k0 = [") && line.contains(" had ["), "{line}");
}

#[test]
fn reordered_effects_are_named_by_their_requests() {
    let line = headline(
        "apply_as_it_comes",
        "design = { name = 'outbox', active = 3, order = 'rows' }
         guarantee = [{ code = 'ORD' }]
         variants.apply_as_it_comes.expect = 'ORD'
         network.peer_latency = '1ms..80ms'
         workload = { name = 'append-set', keys = 1, rate = '60/s' }",
    );
    assert!(line.starts_with("INVALID: Out of order: consumer applied add("), "{line}");
    assert!(!line.contains("operation"), "{line}");
    assert_eq!(line.matches("add(").count(), 3, "{line}");
    assert!(!line.contains(". "), "the headline is one sentence, without its proof: {line}");
}

#[test]
fn an_imported_history_keeps_the_names_of_its_clients() {
    let history = r#"{"client":"web","f":"write","key":"k1","value":249,"start_ms":0,"end_ms":1}
{"client":"web","f":"write","key":"k1","value":340,"start_ms":2,"end_ms":3}
{"client":"batch","f":"read","key":"k1","value":249,"start_ms":4,"end_ms":5}
"#;
    check_text("stale.jsonl", history, &[])
        .exits(1)
        .prints("INVALID: Stale read: batch read k1 = 249 after it had been overwritten with 340");
}
