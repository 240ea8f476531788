//! The marks of the variants, and the lowest scores that causes may have.

use wrack_cause_score::{Grade, Library, Search, SeedCache, Totals, Variant, marks, score};
use wrack_explain::narrator::cause::Origin;
use wrack_history::Run;
use wrack_runner::parallel;

/// Variants in view that the general search finds with its first seeds.
const QUICK: [&str; 5] = [
    "audit/async_audit",
    "cdc/position_lost",
    "outbox/dual_write",
    "payments/no_key",
    "quorum/r1w1",
];

/// Asserts the percentages of right and wrong causes.
fn check(selects: impl Fn(&Variant) -> bool, search: Search, right_min: f64, wrong_max: f64) {
    let library = Library::load();
    let variants = Vec::from_iter(
        library.variants().into_iter().filter(|variant| variant.is_broken && selects(variant)),
    );
    let runs = score(&library, &variants, search, &SeedCache::default(), &|_| ());
    let totals = Totals { variants: &variants, runs: &runs };
    assert!(runs.len() >= variants.len(), "{totals}");
    assert!(totals.percent(Grade::Right) >= right_min, "{totals}");
    assert!(totals.percent(Grade::Wrong) <= wrong_max, "{totals}");
}

#[test]
fn tier_ci_causes_of_a_few_variants_blame_the_faulty_step() {
    let is_quick = |variant: &Variant| QUICK.iter().any(|name| variant.matches(name));
    check(is_quick, Search { runs: 6, ..Search::default() }, 80.0, 0.0);
}

#[test]
fn tier_ci_causes_in_a_design_of_a_user_name_a_faulty_node() {
    let is_quick = |variant: &Variant| QUICK.iter().any(|name| variant.matches(name));
    check(is_quick, Search { runs: 2, origin: Origin::Unknown, ..Search::default() }, 50.0, 0.0);
}

#[test]
fn tier_ci_gaps_in_the_trace_make_no_cause_wrong() {
    let is_quick = |variant: &Variant| QUICK.iter().any(|name| variant.matches(name));
    check(is_quick, Search { runs: 4, traced_one_in: Some(2), ..Search::default() }, 50.0, 0.0);
}

/// In each of these runs, a correct step is close to the faulty one and easy to mistake for it.
#[test]
fn tier_ci_causes_blame_no_correct_step_beside_the_faulty_one() {
    let runs = [
        ("audit/early_rotation", 61_002),
        ("backup/no_dedupe_restore", 80_002),
        ("crdt/place_not_name", 61_005),
        ("crdt/tombstones_expire_early", 61_008),
        ("failover/falls_back_to_async", 61_002),
        ("inventory/crdt_counter", 62_002),
        ("inventory/crdt_counter", 62_005),
        ("partitioned-log/random_partition", 80_000),
        ("partitioned-log/short_retention", 61_008),
        ("paxos/ignore_highest", 62_004),
        ("payments/short_key_ttl", 61_002),
        ("raft-tikv/lease_reads", 61_013),
        ("reconciler/non_idempotent_repair", 61_001),
        ("reconciler/non_idempotent_repair", 80_003),
        ("serverless/warm_global", 61_000),
        ("sharding/retries_left_behind", 61_000),
        ("sharding/retries_left_behind", 80_009),
        ("snapshot-store/last_writer_wins", 80_002),
    ];
    for (name, first_seed) in runs {
        let search = Search { first_seed, seeds_max: 1, runs: 1, ..Search::default() };
        check(|variant| variant.matches(name), search, 0.0, 0.0);
    }
}

#[test]
fn tier_all_causes_of_all_variants_blame_the_faulty_step() {
    check(|_| true, Search::default(), 65.0, 3.0);
}

#[test]
fn tier_ci_each_broken_variant_marks_a_step_in_its_scenario_and_correct_variants_mark_none() {
    let library = Library::load();
    let all = library.variants();
    let broken = Vec::from_iter(all.iter().copied().filter(|variant| variant.is_broken));
    let problems = parallel::map(&broken, |variant| {
        let scenario = library.demonstration(*variant).expect("each broken variant has a scenario");
        let (seed, is_marked) = library.with_case(scenario, *variant, |case| {
            let run = scenario
                .seeds(0..100)
                .map(|seed| case.run(seed))
                .find(Run::found)
                .expect("a seed shows it");
            (run.seed, !marks(case, &run).is_empty())
        });
        let mut problems = Vec::new();
        if !is_marked {
            problems.push(format!("{variant} has no mark in {}", scenario.name));
        }
        for correct in all.iter().filter(|other| other.design == variant.design && !other.is_broken)
        {
            if !library
                .with_case(scenario, *correct, |case| marks(case, &case.run(seed)).is_empty())
            {
                problems.push(format!("{correct} has a mark in {}", scenario.name));
            }
        }
        problems
    });
    assert_eq!(problems.concat(), Vec::<String>::new());
}
