use wrack_history::Verdict;
use wrack_history::run::{Pooled, Slo};

use super::{Group, Standing};
use crate::tally::RunRecord;

/// A valid run with one objective.
fn with_objective(met: Option<bool>, pooled: Option<Pooled>) -> RunRecord {
    let slo =
        Slo { name: "recovery".into(), observed: "no fault".into(), met, pooled, ..Slo::default() };
    RunRecord { slos: vec![slo], ..RunRecord::default() }
}

/// A group whose seeds meet the objective (`+`), miss it (`-`), or cannot judge it (`?`).
fn group_of(seeds: &str, percent: u64, prepare: fn(&mut Group)) -> Group {
    let mut group = Group::new("s", "reference", "valid", percent * 10_000);
    prepare(&mut group);
    for seed in seeds.chars() {
        group.add(&with_objective((seed != '?').then_some(seed == '+'), None));
    }
    group
}

#[test]
fn an_objective_passes_if_no_seed_misses_it_and_enough_seeds_can_judge_it() {
    let check = |seeds, percent, expected| {
        assert_eq!(group_of(seeds, percent, |_| ()).standing(), expected, "{seeds}")
    };
    check("++", 100, Standing::AsExpected);
    check("+?", 100, Standing::Unknown);
    check("+?", 50, Standing::AsExpected);
    check("??", 1, Standing::Unknown);
    check("+?-", 1, Standing::NotAsExpected);
    let reasons = group_of("??", 100, |_| ()).reasons();
    assert_eq!(reasons, ["the recovery SLO could not be evaluated in any seed: no fault"]);
}

#[test]
fn an_expected_miss_must_show_in_the_required_share_of_seeds() {
    let check = |seeds, percent, expected| {
        let group = group_of(seeds, percent, |group| group.misses = ["recovery".into()].into());
        assert_eq!(group.standing(), expected, "{seeds}");
        assert_eq!(group.reasons().is_empty(), expected == Standing::AsExpected, "{seeds}");
    };
    check("--", 100, Standing::AsExpected);
    check("-+", 100, Standing::NotAsExpected);
    check("-+", 50, Standing::AsExpected);
    check("-?", 100, Standing::Unknown);
    check("+?", 100, Standing::NotAsExpected);
    check("+", 50, Standing::Unknown);
    check("++", 50, Standing::NotAsExpected);
}

#[test]
fn objectives_that_do_not_decide_are_warnings() {
    for seeds in ["-", "?"] {
        let group = group_of(seeds, 100, |group| group.objectives_decide = false);
        assert_eq!((group.standing(), group.found), (Standing::AsExpected, 1));
        assert!(group.reasons()[0].starts_with("warning: "));
    }
}

#[test]
fn a_missed_objective_outweighs_an_unknown_verdict() {
    let mut group = group_of("", 100, |_| ());
    group.add(&RunRecord { verdict: Verdict::Unknown, ..with_objective(Some(false), None) });
    assert_eq!(group.standing(), Standing::NotAsExpected);
}

#[test]
fn an_expected_anomaly_counts_as_found_beside_an_unexpected_one() {
    let mut group = Group::new("s", "broken", "DUP", 1_000_000);
    let (verdict, found) = (Verdict::Invalid, true);
    let foreign = vec!["LIN".into()];
    group.add(&RunRecord { verdict, found, foreign, ..RunRecord::default() });
    assert_eq!((group.found, group.share_standing()), (1, Standing::AsExpected));
    assert_eq!(group.standing(), Standing::NotAsExpected);
}

#[test]
fn the_share_of_valid_seeds_limits_the_inconclusive_ones() {
    let mut group = Group::new("s", "reference", "valid", 900_000);
    let outcome = |verdict| RunRecord { verdict, ..RunRecord::default() };
    assert_eq!(group.add(&outcome(Verdict::Unknown)), Standing::Unknown);
    assert_eq!(group.standing(), Standing::Unknown);
    for _ in 0..9 {
        group.add(&outcome(Verdict::Valid));
    }
    assert_eq!(group.standing(), Standing::AsExpected);
    group.add(&outcome(Verdict::Unknown));
    assert_eq!(group.standing(), Standing::Unknown);
}

#[test]
fn a_group_that_is_not_as_expected_says_why() {
    let run = |verdict, found| RunRecord { verdict, found, ..RunRecord::default() };
    let foreign = RunRecord { foreign: vec!["DUP".into()], ..run(Verdict::Invalid, false) };
    let pooled = Pooled { duplicates: 9, effects: 20_000, at_most_per_million: 1 };
    let valid = [
        run(Verdict::Valid, false),
        run(Verdict::Unknown, false),
        RunRecord { missed: Some("latency".into()), ..RunRecord::default() },
        with_objective(Some(false), None),
        with_objective(None, None),
        with_objective(None, Some(pooled)),
        foreign.clone(),
    ];
    let broken = [
        run(Verdict::Invalid, true),
        run(Verdict::Valid, false),
        run(Verdict::Unknown, false),
        RunRecord { cut_short: true, ..run(Verdict::Invalid, true) },
        foreign,
    ];
    for (expected, runs) in [("valid", &valid[..]), ("LIN", &broken[..])] {
        let pairs = runs.iter().flat_map(|one| runs.iter().map(move |other| [one, other]));
        for (pair, required) in
            pairs.flat_map(|pair| [0, 100_000, 500_000, 1_000_000].map(|share| (pair, share)))
        {
            let mut group = Group::new("s", "v", expected, required);
            pair.into_iter().for_each(|one| _ = group.add(one));
            let says_why = !group.reasons().is_empty() || !group.foreign.is_empty();
            assert!(says_why || group.standing() == Standing::AsExpected, "{group:?}");
        }
    }
}

#[test]
fn duplicates_of_all_seeds_are_judged_together() {
    let mut group = Group::new("s", "reference", "valid", 0);
    let mut add = |duplicates| {
        let pooled = Pooled { duplicates, effects: 15_000, at_most_per_million: 100 };
        group.add(&with_objective(None, Some(pooled)));
        (group.standing(), group.pooled.and_then(|pooled| pooled.met()))
    };
    assert_eq!(add(3), (Standing::Unknown, None), "15,000 effects are too few");
    assert_eq!(add(0), (Standing::AsExpected, Some(true)), "3 duplicates in 30,000 are allowed");
    assert_eq!(add(2), (Standing::NotAsExpected, Some(false)), "4 in 45,000 are allowed");
    assert_eq!(add(0), (Standing::AsExpected, Some(true)), "6 in 60,000 are allowed");
}
