//! Each metric in runs whose true value follows from the scenario alone, as a person outside the system would work it out.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use serde_json::Value;

use crate::manual::scenarios;
use crate::program::{run, write_scenario};

mod shown;

/// A metric, and the range of its true value: in seconds, percent or as a count. Quantiles are p100.
type Truth = (&'static str, RangeInclusive<f64>);

/// The figures of a run by metric; those that it does not measure are absent.
type Figures = BTreeMap<String, f64>;

/// The length of a run is 14 s, and faults last from 2 s to 8 s.
const PHASES: &str = "[phases]\nfaults = '8s'\nquiet = '6s'\nbeyond_model = true\n";
const LAGS: [&str; 6] =
    ["backlog-age", "convergence", "event-lag", "event-lag-as-seen", "propagation", "replica-lag"];

/// For each design that measures a lag, the nodes without which changes do not arrive, and the share of the copies that
/// they hold.
const CONSUMERS: &[(&str, &str, f64)] = &[
    ("access", "'api-1'", 1.0),
    ("audit", "'trail'", 1.0),
    ("cdc", "'consumer'", 1.0),
    ("crdt", "'region-2'", 1.0),
    ("crdts", "'region-2'", 1.0),
    ("event-sourcing", "'mail'", 1.0),
    ("failover", "'db-1'", 1.0),
    ("flags", "'app-1'", 1.0),
    ("fleet", "'device-1'", 1.0),
    ("inventory", "'payments'", 0.0),
    ("last-writer-wins", "'region-2'", 1.0),
    ("operator", "'operator-2'", 1.0),
    ("outbox", "'consumer'", 1.0),
    ("partitioned-log", "['consumer-1', 'consumer-2']", 1.0),
    ("payments", "'ledger'", 1.0),
    ("projection", "'projection-1'", 1.0 / 3.0),
    ("raft", "'n1'", 1.0),
    ("raft-tikv", "'n1'", 1.0),
    ("reconciler", "['index', 'reconciler']", 0.0),
    ("replicas", "'replica-1'", 1.0),
    ("saga", "'hotel'", 0.0),
    ("tiers", "'replica'", 1.0),
    ("yrs", "'region-2'", 1.0),
];

fn fault(kind: &str, keys: &str) -> String {
    format!("[[fault]]\nkind = '{kind}'\n{keys}\nat = '2s'\nfor = '6s'\nmin_effect = 0\n")
}

/// An objective for every metric, so wide that no figure misses it.
fn objectives() -> String {
    use wrack_history::catalogue::ParameterKind::{Duration, PerMillion};
    let objective = |info: &&wrack_history::catalogue::MetricInfo| {
        let keys = match (info.name, info.kind) {
            ("reconciliation", _) => "at_least = '0%'\ndeadline = '1s'",
            ("slow-requests", _) => "at_most = '100%'\ndeadline = '1s'",
            ("throughput", _) => "at_least = '1/s'",
            ("budget-spent", _) => "at_most = '100%'\nobjective = '99%'",
            ("time-to-alert", _) => "at_most = '1h'\nobjective = '99%'",
            ("drain-time", _) => "at_most = '1h'",
            (_, PerMillion) if info.higher_is_better => "at_least = '0%'",
            (_, PerMillion) => "at_most = '100%'",
            ("dual-belief" | "leaderless" | "settling-time", _) => "at_most = '1h'",
            (_, Duration) => "at_most = '1h'\nquantile = 'p100'",
            _ => "at_most = 1000000",
        };
        format!("[[slo]]\nmetric = '{}'\n{keys}\n", info.name)
    };
    wrack_runner::Catalogue::builtin().names().metrics.iter().map(objective).collect()
}

/// Runs scenarios, each a name and its sections, with the last variant that they list.
fn measure(all: impl IntoIterator<Item = (String, String)>) -> BTreeMap<String, Figures> {
    let (folder, objectives) = (tempfile::tempdir().unwrap(), objectives());
    for (name, sections) in all {
        write_scenario(&folder, &format!("{name}.toml"), &format!("{sections}\n{objectives}"));
    }
    let out = tempfile::tempdir().unwrap();
    let [folder, out] = [&folder, &out].map(|one| one.path().to_str().unwrap());
    let flags = ["--variant", "all", "--keep", "none", "--format", "json", "--out", out];
    let ran = run(&[&["run", folder][..], &flags].concat());
    let json = ran.json();
    let figure = |slo: &Value| {
        let number = slo["measured"]["number"].as_f64().filter(|_| slo["measured"]["events"] != 0);
        assert!(number.is_some() || slo["met"].is_null(), "judged without a figure: {slo}");
        let scale = match slo["measured"]["unit"].as_str()? {
            "ns" => 1e9,
            "count" => 1.0,
            _ => 1e4,
        };
        Some((slo["name"].as_str()?.split(' ').next()?.to_owned(), number? / scale))
    };
    let figures = |one: &Value| {
        let name = one["scenario"].as_str().unwrap().rsplit('/').next().unwrap().to_owned();
        (name, one["slos"].as_array().unwrap().iter().filter_map(figure).collect())
    };
    json["runs"].as_array().unwrap().iter().map(figures).collect()
}

/// Each design with the workload of one of its scenarios, for 20 clients and 40 operations a second.
fn designs() -> BTreeMap<String, String> {
    let mut designs = BTreeMap::new();
    for scenario in scenarios(&wrack_runner::Catalogue::builtin().names()) {
        let file: toml::Table = scenario.source.parse().unwrap();
        let (Some(design), None) = (file.get("design"), &scenario.operations) else { continue };
        let mut workload = file["workload"].as_table().unwrap().clone();
        workload.retain(|key, _| !["operations", "pace", "mix"].contains(&key));
        workload.extend([("clients".into(), 20.into()), ("rate".into(), "40/s".into())]);
        let design = if scenario.design == "fleet" {
            "{ name = 'fleet' }".into()
        } else {
            design.to_string()
        };
        let sections = format!("design = {design}\nworkload = {}\n", toml::Value::from(workload));
        designs.entry(scenario.design.to_string()).or_insert(sections);
    }
    designs
}

/// The truths that the figures of a run contradict.
fn errors(name: &str, figures: &Figures, truths: &[Truth]) -> Vec<String> {
    let error = |(metric, range): &Truth| {
        let found = figures.get(*metric);
        (!found.is_some_and(|found| range.contains(found)))
            .then(|| format!("{name}: {metric} is {found:?}, not {range:?}"))
    };
    truths.iter().filter_map(error).collect()
}

#[track_caller]
fn assert_none(errors: impl IntoIterator<Item = String>) {
    let errors = Vec::from_iter(errors);
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}

#[test]
#[ignore = "slow"]
fn an_outage_of_every_design_shows_in_full() {
    let frozen = fault("pause", "target = { some = 'all' }");
    let client = "[client]\ntimeout = '2s'\nattempts = 1\n";
    let all = measure(
        designs()
            .into_iter()
            .map(|(name, design)| (name, format!("{design}{client}{PHASES}{frozen}"))),
    );
    // Of 14 s, all that is due from 2 s to 6 s fails, and at most all until one timeout after the heal. A redirect
    // at the heal can begin a second timeout.
    let truths = [
        ("availability", 42.0..=72.5),
        ("latency", 2.0..=4.1),
        ("service-time", 0.0..=2.1),
        ("recovery", 0.000_1..=2.1),
        ("write-success", 30.0..=77.0),
    ];
    let failover = [("failover-time", 6.0..=8.1)];
    for name in ["backup", "failover", "raft", "single-writer"] {
        assert_none(errors(name, &all[name], &failover));
    }
    let with_lag =
        all.iter().filter(|(_, figures)| LAGS.iter().any(|lag| figures.contains_key(*lag)));
    assert_eq!(
        Vec::from_iter(with_lag.map(|(name, _)| name.as_str())),
        Vec::from_iter(CONSUMERS.iter().map(|(name, ..)| *name))
    );
    assert_none(all.iter().flat_map(|(name, figures)| errors(name, figures, &truths)));
}

#[test]
#[ignore = "slow"]
fn a_consumer_that_stops_shows_in_every_lag_of_its_design() {
    let designs = designs();
    let stopped = |(name, nodes, _): &(&str, &str, f64)| {
        let stop = fault("pause", &format!("target = {nodes}"));
        (name.to_string(), format!("{}{PHASES}{stop}", designs[*name]))
    };
    let all = measure(CONSUMERS.iter().map(stopped));
    assert_none(CONSUMERS.iter().flat_map(|(name, _, share)| {
        let mut truths = Vec::from_iter(LAGS.map(|lag| (lag, 5.5..=7.5)));
        // Changes of five of the 14 seconds are more than a second late, unless the stop holds up other work, too.
        let in_time = 100.0 - share * 100.0 * 5.0 / 14.0;
        truths.push((
            "reconciliation",
            if *share > 0.0 { in_time - 9.0..=in_time + 5.0 } else { 40.0..=95.0 },
        ));
        truths.retain(|(metric, _)| all[*name].contains_key(*metric));
        errors(name, &all[*name], &truths)
    }));
}

#[test]
#[ignore = "slow"]
fn a_consumer_that_never_starts_shows_in_every_lag_of_its_design() {
    let designs = designs();
    let wanted = ["cdc", "crdt", "flags", "fleet", "outbox", "projection", "replicas"];
    let absent = |(name, node, _): &(&str, &str, f64)| {
        let crash = format!(
            "stays_down = [{node}]\n[[fault]]\nkind = 'crash'\ntarget = {node}\nat = '0s'\n"
        );
        (name.to_string(), format!("{}{PHASES}{crash}", designs[*name]))
    };
    let all = measure(CONSUMERS.iter().filter(|(name, ..)| wanted.contains(name)).map(absent));
    assert_none(all.iter().flat_map(|(name, figures)| {
        let lags = LAGS.into_iter().filter(|lag| figures.contains_key(*lag));
        let truths = Vec::from_iter(lags.map(|lag| (lag, 13.0..=f64::MAX)));
        assert!(!truths.is_empty(), "{name} has no lag");
        errors(name, figures, &truths)
    }));
}

/// Operations of client-1, each as its second, function, key, value, and further keys.
fn operations(all: &[(f64, &str, &str, &str)]) -> String {
    let one = |(at, function, key, rest): &(f64, &str, &str, &str)| {
        format!(
            "{{ at = '{at}s', client = 'client-1', function = '{function}', key = '{key}'{rest} }},\n"
        )
    };
    format!("operation = [\n{}]\n", all.iter().map(one).collect::<String>())
}

/// The sections of a scenario, without its phases.
fn of(design: &str, variant: &str, workload: &str, rest: &str) -> String {
    format!(
        "[design]\nname = {design}\n[variants.{variant}]\nexpect = 'valid'\n[workload]\nname = {workload}\n{rest}\n"
    )
}

fn other_cases() -> Vec<(String, Vec<Truth>)> {
    let writes = "'register'\nmix = { write = 1 }\narrivals = 'even'";
    let both = "'register'\nmix = { read = 1, write = 1 }\narrivals = 'even'";
    let split = fault("loss", "messages = 'peers'\nshare = '100%'");
    let at_both = |function| {
        let [one, other] = [", value = 1, to = 'region-1'", ", value = 2, to = 'region-2'"];
        operations(&[(3.0, function, "k0", one), (5.0, function, "k0", other)])
    };
    let crash = |node: &str| {
        format!("stays_down = ['{node}']\n{}", fault("crash", &format!("target = '{node}'")))
    };
    let three = |function, key| [3.0, 4.0, 5.0].map(|at| (at, function, key, ", value = 1"));
    let unread = "'register'\nfinal_reads = false";
    let mut cached =
        Vec::from([1.0, 1.05, 1.5, 2.0, 2.9, 4.0].map(|at| (at, "read", "k0", ", to = 'app-1'")));
    cached.insert(2, (1.1, "write", "k0", ", value = 1, to = 'app-2'"));
    let deploy = "[[fault]]\nkind = 'deploy'\ntarget = 'app-1'\ndown = '0s'\nat = '2s'\n";
    let migration = |rest: &str| {
        of("'schema-migration'\napps = 1", "reference", &format!("{both}\nkeys = 100"), PHASES)
            + deploy
            + rest
    };
    let case = |design: &str, variant: &str, workload: &str, rest: &str| {
        of(design, variant, workload, PHASES) + rest
    };
    vec![
        // Without all nodes there is no leader until the next election.
        (
            case("'raft'", "reference", both, &fault("crash", "target = { some = 'all' }")),
            vec![
                ("leaderless", 6.0..=6.8),
                ("leader-churn", 1.0..=1.0),
                ("dual-belief", 0.0..=0.0),
            ],
        ),
        (
            case(
                "'raft'\ncheck_quorum = false",
                "reference",
                both,
                &fault("partition", "target = { role = 'leader' }"),
            ),
            vec![
                ("dual-belief", 5.3..=6.1),
                ("leaderless", 0.0..=0.0),
                ("failover-time", 0.1..=1.0),
            ],
        ),
        // The first operation after the heal succeeds, however long the earlier ones wait.
        (
            case(
                "'raft'",
                "reference",
                both,
                &(fault("loss", "messages = 'requests'\nshare = '100%'")
                    + "[client]\ntimeout = '4s'"),
            ),
            vec![("recovery", 0.001..=0.1)],
        ),
        // Three disks store each write, and the few votes.
        (
            case("'raft'\nnodes = 3", "reference", writes, ""),
            vec![("write-amplification", 300.0..=310.0)],
        ),
        // Each operation makes three attempts in the six seconds, and one otherwise.
        (
            case(
                "'sessions'",
                "reference",
                both,
                &(fault("loss", "messages = 'requests'\nshare = '100%'")
                    + "[client]\ntimeout = '25ms'\nbackoff = '1ms'"),
            ),
            vec![("retry-amplification", 183.0..=205.0)],
        ),
        // Twelve seconds of 50 changes never arrive. A hundredth of the samples of three copies lie above the p99.
        (
            case(
                "'outbox'",
                "reference",
                "'append-set'\nmix = { add = 1 }\narrivals = 'even'",
                &crash("consumer"),
            ),
            vec![("backlog", 595.0..=605.0), ("peak-backlog", 595.0..=605.0)],
        ),
        (
            case("'projection'", "reference", writes, &crash("projection-3")),
            vec![("reconciler-backlog", 595.0..=605.0), ("replica-lag-positions", 570.0..=585.0)],
        ),
        // Only the first of 700 reads of each of five keys misses.
        (
            case("'write-through'", "reference", "'register'\nmix = { read = 1 }", ""),
            vec![("cache-hits", 98.5..=99.3), ("db-reads", 1.0..=2.0), ("stale-hits", 0.0..=0.0)],
        ),
        (case("'write-through'", "reference", "'append-set'", ""), vec![("stale-hits", 0.0..=5.0)]),
        // An app keeps the row that it read at 1 s for two seconds, and another one overwrites it at 1.1 s.
        (
            operations(&cached)
                + &case(
                    "'cache'\nttl = '2s'",
                    "no_invalidation",
                    unread,
                    "[[guarantee]]\ncode = 'STALE'\nbound = '9s'",
                ),
            vec![("staleness", 1.75..=1.8), ("stale-hits", 75.0..=75.0)],
        ),
        (
            case("'optimistic-lock'", "reference", "'counter'\nkeys = 1", ""),
            vec![("conflicts", 100.0..=100.0)],
        ),
        (
            case("'optimistic-lock'", "blind_rmw", "'counter'\nkeys = 1", ""),
            vec![("conflicts", 0.0..=0.0)],
        ),
        // Every request arrives twice, and has no key by which to tell.
        (
            case(
                "'raft'",
                "reference",
                writes,
                "[client]\nkey = 'none'\nlate_duplicates = '100%'\nlate_after = '100ms'",
            ),
            vec![("duplicate-effects", 48.0..=50.5)],
        ),
        // The entries of six of 14 seconds are sent once, and lost.
        (
            case(
                "'audit'",
                "async_audit",
                writes,
                &fault("partition", "groups = [['store'], ['trail']]"),
            ),
            vec![("audit-completeness", 56.0..=58.0)],
        ),
        (
            at_both("write")
                + &case("'crdt'\nobjects = 'register'", "reference", "'register'", &split),
            vec![("siblings", 2.0..=2.0)],
        ),
        (
            at_both("increment")
                + &case(
                    "'regions'\nregions = 2",
                    "two_homes",
                    "'counter'",
                    &(split.clone() + "[client]\ntimeout = '2s'"),
                ),
            vec![("region-conflicts", 1.0..=1.0)],
        ),
        // The later write loses, because the clock of the earlier one is ahead.
        (
            at_both("write")
                + &case("'last-writer-wins'", "reference", "'register'", &split)
                + &fault("clock-step", "target = 'region-1'\noffset = '20s'")
                + "[[guarantee]]\ncode = 'LOST'\norder = 'causal'",
            vec![("silent-drops", 1.0..=1.0)],
        ),
        (
            operations(&[
                (0.5, "write", "k0", ", value = 1"),
                (3.0, "write", "k1", ", value = 2"),
                (4.0, "write", "k2", ", value = 3"),
            ]) + &case("'backup'\npods = 1", "no_log_replay", "'register'", "")
                + "[[fault]]\nkind = 'backup'\ntarget = 'pod-1'\nat = '2s'\n[[fault]]\nkind = 'restore'\ntarget = 'pod-1'\nat = '6s'\nfor = '1s'",
            vec![("lost-writes", 2.0..=2.0)],
        ),
        (
            operations(&[3.0, 3.5, 6.0, 9.0].map(|at| (at, "read", "k0", "")))
                + &case(
                    "'serverless'\ninstances = 1",
                    "reference",
                    "'counter'\nfinal_reads = false",
                    "",
                ),
            vec![("cold-starts", 3.0..=3.0)],
        ),
        // Two of three orders are placed while the broker is down.
        (
            operations(&[
                (1.0, "add", "k0", ", value = 1"),
                (3.0, "add", "k0", ", value = 2"),
                (5.0, "add", "k0", ", value = 3"),
            ]) + &case(
                "'outbox'\nattempts = 1",
                "reference",
                "'append-set'",
                &fault("bus-outage", "target = 'broker'"),
            ),
            vec![("dead-letters", 2.0..=2.0)],
        ),
        // The principal logs in, is revoked, and comes back three times after the bound of two seconds.
        (
            operations(
                &[
                    &[
                        (0.1, "add", "k0", ", value = 1"),
                        (0.5, "contains", "k0", ", value = 1"),
                        (0.8, "remove", "k0", ", value = 1"),
                    ],
                    &three("contains", "k0")[..],
                ]
                .concat(),
            ) + &case("'access'", "no_revocation", "'access'\nfinal_reads = false", ""),
            vec![("unauthorised-access", 3.0..=3.0)],
        ),
        // Each of two operators makes a machine for each of two objects.
        (
            operations(&[(1.0, "add", "k0", ", value = 1"), (2.0, "add", "k0", ", value = 2")])
                + &case("'operator'", "two_operators", "'cart'", ""),
            vec![("orphans", 2.0..=2.0)],
        ),
        // Half a second after the deploy, the migrator begins to try a step about every 100 ms.
        (migration(""), vec![("failed-migrations", 0.0..=0.0)]),
        (
            migration(&fault("migration-failure", "share = '100%'")),
            vec![("failed-migrations", 40.0..=55.0)],
        ),
    ]
}

#[test]
#[ignore = "slow"]
fn every_other_metric_has_the_value_that_its_scenario_implies() {
    let cases = other_cases();
    let all = measure(
        cases
            .iter()
            .enumerate()
            .map(|(place, (sections, _))| (format!("case-{place}"), sections.clone())),
    );
    let of_case = |(place, (_, truths)): (usize, &(String, Vec<Truth>))| {
        let name = format!("case-{place}");
        errors(&name, &all[&name], truths)
    };
    assert_none(cases.iter().enumerate().flat_map(of_case));
    let mut tested =
        BTreeSet::from_iter(cases.iter().flat_map(|(_, truths)| truths).map(|(metric, _)| *metric));
    tested.extend(LAGS.into_iter().chain([
        "availability",
        "latency",
        "reconciliation",
        "service-time",
        // The tests of running systems have this one.
        "settling-time",
        "write-success",
    ]));
    // `sre::slo` and the unit tests of `wrack-metrics` work out the values of these.
    tested.extend([
        "budget-spent",
        "drain-time",
        "queue-length",
        "slow-requests",
        "throughput",
        "time-to-alert",
        "utilisation",
    ]);
    let metrics = wrack_runner::Catalogue::builtin().names().metrics;
    assert_eq!(tested, metrics.iter().map(|info| info.name).collect());
}
