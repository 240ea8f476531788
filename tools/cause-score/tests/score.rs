//! The marks of the variants, and the lowest scores that causes may have.

use wrack_cause_score::{Grade, Library, Search, SeedCache, Totals, Variant, marks, score};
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
    check(is_quick, Search { runs: 2, ..Search::default() }, 90.0, 0.0);
}

#[test]
fn tier_ci_gaps_in_the_trace_make_no_cause_wrong() {
    let is_quick = |variant: &Variant| QUICK.iter().any(|name| variant.matches(name));
    check(is_quick, Search { runs: 4, traced_one_in: Some(2), ..Search::default() }, 50.0, 0.0);
}

#[test]
fn tier_all_causes_of_all_variants_blame_the_faulty_step() {
    check(|_| true, Search::default(), 60.0, 5.0);
}

#[test]
fn tier_ci_each_broken_variant_marks_a_step_in_its_scenario_and_correct_variants_mark_none() {
    let library = Library::load();
    let all = library.variants();
    let broken = Vec::from_iter(all.iter().copied().filter(|variant| variant.is_broken));
    let problems = parallel::map(&broken, |variant| {
        let scenario = library.demonstration(*variant).expect("each broken variant has a scenario");
        let (seed, is_marked) = library.with_case(scenario, variant.name, |case| {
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
                .with_case(scenario, correct.name, |case| marks(case, &case.run(seed)).is_empty())
            {
                problems.push(format!("{correct} has a mark in {}", scenario.name));
            }
        }
        problems
    });
    assert_eq!(problems.concat(), Vec::<String>::new());
}
