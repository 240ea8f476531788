//! A change means the same in braces and with dots, and in an alternative, in `--set` and in a file that builds on another.

use wrack_scenario::{Axis, ImportKind, Remarks, bring_in_files, with_overrides};

const SHOP: &str = "
[workload]
mix = { product = 9, order = 1 }
distribution.zipf = 1
[balancer.lb]
to = 'api'
health = { every = '1s', failures = 4 }
[service.api]
replicas = 2
time = { p50 = '1ms', p90 = '2ms', max = '9ms' }
to.db = { timeout = '1s', breaker = { failures = 3, for = '5s' } }
endpoint.product.calls = [{ read = 'db', attempts = 2 }]
endpoint.order.calls = [{ write = 'db' }]
[store.db]
time = { exponential = '5ms', min = '1ms' }
replicas = 1
[[fault]]
kind = 'crash'
target = { count = 1 }
at = '1s'
for = '2s'
[[slo]]
metric = 'latency'
at_most = '1s'
";

/// The settings of a scenario that can build on [`SHOP`].
fn settings(text: &str) -> toml::Table {
    let names = wrack_runner::Catalogue::builtin().names();
    let complete = bring_in_files("a.toml", text, |_, _: ImportKind| Ok(SHOP.to_owned())).unwrap();
    let scenario = wrack_scenario::read("a.toml", &complete.text, &names)
        .unwrap_or_else(|mistakes| panic!("{mistakes}"));
    let written = wrack_scenario::write(&scenario, &names, &Remarks::default());
    let mut settings: toml::Table = written.parse().unwrap();
    settings.retain(|key, _| !["title", "story", "hypothesis"].contains(&key));
    settings
}

fn set(text: &str, argument: &str) -> String {
    with_overrides(text, argument.parse::<Axis>().unwrap().values())
}

#[test]
fn every_way_to_write_a_change_equals_an_edit_of_the_file() {
    let percentiles = "p50 = '1ms', p90 = '2ms', max = '9ms'";
    for (key, value, from, to) in [
        ("store.db.replicas", "2", "replicas = 1", "replicas = 2"),
        ("store.db.design", "'raft'", "replicas = 1", "design = 'raft'"),
        ("store.db.time.exponential", "'7ms'", "'5ms'", "'7ms'"),
        ("service.api.to.db.breaker.failures", "4", "failures = 3", "failures = 4"),
        ("service.api.time.p90", "'3ms'", "'2ms'", "'3ms'"),
        ("service.api.time.exponential", "'3ms'", percentiles, "exponential = '3ms'"),
        (
            "service.api.time",
            "{ p50 = '3ms', p99 = '4ms' }",
            percentiles,
            "p50 = '3ms', p99 = '4ms'",
        ),
        (
            "service.api.endpoint.product.calls.0.from",
            "'replica'",
            "attempts = 2",
            "attempts = 2, from = 'replica'",
        ),
        ("balancer.lb.health.pause", "'2s'", "every = '1s'", "pause = '2s'"),
        ("workload.mix.order", "3", "order = 1", "order = 3"),
        ("workload.distribution.hot", "'50%'", "zipf = 1", "hot = '50%'"),
        ("fault.0.for", "'3s'", "for = '2s'", "for = '3s'"),
        ("fault.0.kind", "'pause'", "'crash'", "'pause'"),
        ("fault.0.target.role", "'leader'", "count = 1", "role = 'leader'"),
        (
            "slo.0",
            "{ metric = 'availability', at_least = '9%' }",
            "'latency'\nat_most = '1s'",
            "'availability'\nat_least = '9%'",
        ),
    ] {
        let edited = settings(&SHOP.replacen(from, to, 1));
        assert_ne!(edited, settings(SHOP), "{key}");
        let names = Vec::from_iter(key.split('.'));
        for dotted in 1..=names.len() {
            let braces = |inner: String, name: &&str| format!("{{ {name} = {inner} }}");
            let value = names[dotted..].iter().rev().fold(value.to_owned(), braces);
            let change = format!("{}={value}", names[..dotted].join("."));
            let alternative = format!("{SHOP}[alternatives.other]\n{change}\n");
            for text in [
                set(SHOP, &change),
                set(&alternative, "alternative=other"),
                format!("architecture = 'shop.toml'\n{change}\n"),
            ] {
                assert_eq!(settings(&text), edited, "{text}");
            }
        }
    }
}

#[test]
fn empty_braces_remove_the_keys_of_a_table() {
    let edited = SHOP.replace("timeout = '1s', breaker = { failures = 3, for = '5s' }", "");
    assert_eq!(settings(&set(SHOP, "service.api.to.db={}")), settings(&edited));
}
