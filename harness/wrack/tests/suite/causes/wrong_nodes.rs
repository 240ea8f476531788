//! The law: under the faults of the general search, a cause never sends the reader to a node without the bug.

use std::marker::PhantomData;
use std::ops::Range;

use wrack::{Cluster, Design, DesignInfo, NodeId};
use wrack_designs::crdt::Crdt;
use wrack_designs::raft::RaftDesign;
use wrack_history::SmolStr;
use wrack_runner::{Case, Catalogue, parallel};
use wrack_scenario::Expectation;

use super::findings::Failure;
use super::search;

const SEEDS: Range<u64> = 5_000..5_030;
/// The number of failing runs that are checked for each variant.
const RUNS: usize = 3;

/// A design, a broken variant, and the beginnings of the names of the nodes that run its faulty code.
type Row = (&'static str, &'static str, &'static [&'static str]);

/// Checks a few failures of each variant, with a whole trace and with half of one, and returns them.
fn check_nodes(catalogue: &Catalogue, rows: &[Row]) -> Vec<Failure> {
    let failures = parallel::map(rows, |(design, variant, _)| failures(catalogue, design, variant));
    let mut wrong = Vec::new();
    for ((design, variant, faulty), failures) in rows.iter().zip(&failures) {
        if failures.is_empty() {
            wrong.push(format!("{design}/{variant} does not fail in these seeds"));
        }
        let has_bug = |node: &SmolStr| faulty.iter().any(|start| node.starts_with(start));
        for failure in failures {
            let is_suspected = failure.suspects.is_empty() || failure.suspects.iter().any(has_bug);
            if !is_suspected || !failure.blamed.as_ref().is_none_or(has_bug) {
                wrong.push(failure.description.clone());
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    failures.into_iter().flatten().collect()
}

/// Also checks that enough causes name a node, because causes that never do would satisfy the law too.
fn check(catalogue: &Catalogue, rows: &[Row]) {
    let failures = check_nodes(catalogue, rows);
    let all = failures.iter();
    let blaming = all.clone().filter(|failure| failure.blamed.is_some()).count();
    let suspecting = all.clone().filter(|failure| !failure.suspects.is_empty()).count();
    let count = all.count();
    assert!(3 * blaming.min(suspecting) >= count, "{blaming} and {suspecting} of {count}");
}

fn failures(catalogue: &Catalogue, design: &str, variant: &str) -> Vec<Failure> {
    let scenario = search(catalogue, design);
    let [broken, correct] = [variant, "reference"]
        .map(|name| Expectation { variant: name.into(), ..scenario.variants[0].clone() });
    let case = Case { scenario: &scenario, design: catalogue.of(&scenario), variant: &broken };
    let mut failures = Vec::new();
    let runs = SEEDS.map(|seed| case.run(seed)).filter(|run| {
        run.anomalies().next().is_some()
            && Case { variant: &correct, ..case }.run(run.seed).anomalies().next().is_none()
    });
    for run in runs.take(RUNS) {
        failures.extend(Failure::in_run(case, &run, None));
        failures.extend(Failure::in_run(case, &run, Some(run.phases.end_ns / 2)));
    }
    failures
}

#[test]
#[ignore = "slow"]
fn no_cause_names_a_wrong_part_of_a_central_design() {
    let rows: &[Row] = &[
        ("outbox", "claimed_without_dedupe", &["consumer"]),
        ("outbox", "dead_relay", &["orders"]),
        ("outbox", "dual_write", &["orders"]),
        ("outbox", "mark_before_publish", &["relay"]),
        ("outbox", "unclaimed_relays", &["orders", "consumer"]),
        ("single-writer", "ack_early", &["owner"]),
        ("single-writer", "blind_writers", &["owner", "store"]),
        ("single-writer", "dual_owner", &["lease"]),
        ("single-writer", "no_fencing", &["store"]),
        ("single-writer", "token_volatile", &["store"]),
        ("single-writer", "unchecked_token", &["store"]),
    ];
    check(&Catalogue::builtin(), rows);
}

#[test]
#[ignore = "slow"]
fn no_cause_names_a_wrong_part_of_another_design() {
    let rows: &[Row] = &[
        ("audit", "async_audit", &["store", "trail"]),
        ("audit", "early_rotation", &["trail"]),
        ("backup", "no_dedupe_restore", &["pod"]),
        ("backup", "no_log_replay", &["pod", "archive"]),
        ("cdc", "position_lost", &["connector"]),
        ("inventory", "crdt_counter", &["east", "west"]),
        ("partitioned-log", "short_retention", &["log"]),
        ("payments", "no_key", &["payments"]),
        ("payments", "short_key_ttl", &["payments"]),
        ("replicas", "forgets_what_it_read", &["gateway"]),
        ("saga", "lossy_compensation", &["orchestrator"]),
        ("serverless", "warm_global", &["instance"]),
        ("two-phase-commit", "heuristic_abort", &["shard"]),
    ];
    check(&Catalogue::builtin(), rows);
}

#[test]
#[ignore = "slow"]
fn no_cause_names_a_wrong_part_for_a_bug_without_a_pattern() {
    let rows: &[Row] = &[
        ("partitioned-log", "random_partition", &["service"]),
        ("reconciler", "non_idempotent_repair", &["reconciler", "index"]),
        ("schema-migration", "in_place", &["app"]),
        ("snapshot-store", "last_writer_wins", &["store"]),
    ];
    check_nodes(&Catalogue::builtin(), rows);
}

/// A design of equal members, of which only the first runs the broken variant.
struct FirstIsBroken<D>(PhantomData<D>);

impl<D: Design> Design for FirstIsBroken<D> {
    type Peer = D::Peer;
    type Node = D::Node;
    const INFO: &'static DesignInfo = D::INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> D::Node {
        let mut cluster = cluster.clone();
        if id.index() > 0 {
            cluster.variant = "reference".into();
        }
        D::boot(&cluster, id)
    }

    fn kind(message: &D::Peer) -> &'static str {
        D::kind(message)
    }
}

#[test]
#[ignore = "slow"]
fn no_cause_names_a_correct_member_beside_a_broken_one() {
    let catalogue =
        Catalogue::default().design::<FirstIsBroken<Crdt>>().design::<FirstIsBroken<RaftDesign>>();
    let rows: &[Row] = &[
        ("crdt", "bad_merge", &["region-1"]),
        ("crdt", "naive_set_remove", &["region-1"]),
        ("crdt", "op_no_dedupe", &["region-1"]),
        ("raft", "ack_before_majority", &["n1"]),
        ("raft", "no_client_dedupe", &["n1"]),
        ("raft", "stale_local_read", &["n1"]),
        ("raft", "truncate_committed", &["n1"]),
        ("raft", "vote_volatile", &["n1"]),
    ];
    check(&catalogue, rows);
}
