//! A small part of the comparisons in `examples/exhaustive`. `PROPTEST_RNG_SEED` selects other
//! histories for the oracles; those of registers are different in each run.

#[path = "../examples/exhaustive/locks.rs"]
mod locks;
#[path = "../examples/exhaustive/objects.rs"]
mod objects;
#[path = "../examples/exhaustive/random.rs"]
mod random;
#[path = "../examples/exhaustive/small.rs"]
mod small;

use std::hash::{BuildHasher, Hasher, RandomState};

use objects::ALL;
use proptest::prelude::*;
use random::oracles::oracle;
use random::{Random, XorShift};
use small::{compare, shapes};
use wrack_checkers::{Evidence, by_code, witnesses};
use wrack_history::Settings;

/// A new seed for each run, which is printed.
fn fresh_seed() -> u64 {
    let seed = RandomState::new().build_hasher().finish();
    println!("seed {seed}");
    seed
}

#[test]
fn every_history_of_two_operations_is_judged_as_by_the_reference() {
    let mut valid = 0;
    for shape in shapes(1).iter().chain(&shapes(2)) {
        let histories = (0..shape.contents()).filter_map(|number| shape.history(number));
        valid += histories.filter(|history| compare(history)).count();
    }
    assert_eq!(valid, 386);
}

#[test]
fn histories_of_three_and_four_operations_are_judged_as_by_the_reference() {
    let mut dice = XorShift::new(fresh_seed());
    let shapes = [shapes(3), shapes(4)].concat();
    for _ in 0..20_000 {
        let shape = &shapes[dice.below(shapes.len() as u64) as usize];
        if let Some(history) = shape.history(dice.below(shape.contents())) {
            compare(&history);
        }
    }
}

proptest! {
    // Each case has many histories, so that it can check how many of them are valid.
    #![proptest_config(ProptestConfig {
        cases: 3,
        max_shrink_iters: 0,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn random_histories_of_every_model_are_judged_as_by_its_oracle(seed: u64) {
        for object in &ALL {
            let mut dice = XorShift::new(seed);
            let keys = (0..130).flat_map(|_| Random::of_keys(object, &mut dice).valid_keys());
            let valid = keys.filter(|is_valid| *is_valid).count();
            prop_assert!((160..385).contains(&valid), "{}: {valid} of 390 are valid", object.model);
        }
    }

    #[test]
    fn locks_with_clients_and_all_settings_are_judged_as_by_the_oracle(seed: u64) {
        let mut dice = XorShift::new(seed);
        let valid = (0..400).filter(|_| is_valid_and_shown(&locks::history(&mut dice))).count();
        prop_assert!((190..380).contains(&valid), "{valid} of 400 are valid");
    }
}

/// Compares the verdicts. A valid history must have an order, and an invalid one an explanation.
fn is_valid_and_shown(random: &Random) -> bool {
    let (Random { history, initial, model, .. }, is_valid) = (random, random.compare());
    let evidence = Evidence { initial, ..Evidence::of_history(history, model) };
    let is_proven = witnesses(&evidence).iter().all(|(_, order)| order.is_ok());
    assert_eq!(is_proven, is_valid, "an order of {random}");
    let judgement = by_code("LIN").unwrap().judge(&evidence, &Settings::default());
    let is_explained = judgement.anomalies.iter().any(|anomaly| !anomaly.operations.is_empty());
    assert_eq!(is_explained, !is_valid, "{judgement:?} of {random}");
    is_valid
}

#[test]
fn every_model_has_an_oracle_and_random_histories() {
    // The oracles of these models stand beside their checkers.
    let transactional = ["etcd", "list-append", "rw-register"];
    let all = wrack_guarantees::sequential::ALL.iter().map(|info| info.name);
    let expected: Vec<&str> = all.filter(|name| !transactional.contains(name)).collect();
    for model in &expected {
        assert!(
            oracle(model).is_some(),
            "{model} needs an oracle in examples/exhaustive/oracles.rs"
        );
    }
    assert_eq!(ALL.map(|object| object.model).to_vec(), expected);
}
