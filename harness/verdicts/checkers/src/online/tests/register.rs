//! Registers.

use proptest::prelude::*;

use super::Reference;
use crate::exhaustive::histories;
use crate::support::story;

#[test]
fn online_and_offline_agree_on_unique_values_at_every_event() {
    let unique = histories("register", 2..40).prop_filter("values repeat", |one| one.style.unique);
    let seen =
        Reference::new("LIN", "register").agrees_on(6_000, &unique, |one| one.history.clone());
    assert!(seen.valid > 1_000 && seen.invalid > 1_000 && seen.doubted == 0, "{seen:?}");
}

#[test]
fn values_that_come_again_are_decided_or_doubted() {
    for model in ["register", "cas-register"] {
        let any = histories(model, 2..30).prop_filter("values are unique", |one| !one.style.unique);
        let seen = Reference::new("LIN", model).agrees_on(6_000, &any, |one| one.history.clone());
        assert!(seen.valid > 100 && seen.invalid > 50 && seen.doubted > 300, "{seen:?}");
    }
}

#[test]
fn what_is_said_of_cas_is_never_too_much() {
    let unique =
        histories("cas-register", 2..30).prop_filter("values repeat", |one| one.style.unique);
    let seen =
        Reference::new("LIN", "cas-register").agrees_on(4_000, &unique, |one| one.history.clone());
    assert!(seen.valid > 100 && seen.invalid > 300, "{seen:?}");
}

#[test]
fn what_random_operations_do_is_judged_alike() {
    let write = (0..60u64, 0..12u64, prop::bool::weighted(0.8));
    let raws =
        (prop::collection::vec(write, 1..7), prop::collection::vec((0..70u64, 0..8i64), 0..8));
    let seen = Reference::new("LIN", "register").agrees_on(6_000, &raws, |(writes, reads)| {
        story::history(&story::writes_and_reads(writes, reads))
    });
    assert!(seen.valid > 300 && seen.invalid > 1_000 && seen.doubted == 0, "{seen:?}");
}
