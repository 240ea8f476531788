//! Runs of the whole design with crashes at each failpoint, and tests of single nodes.

use wrack_history::duration::SECOND;
use wrack_history::{Setting, Settings};
use wrack_sim::{Control, Design};

use super::Outbox;
use crate::bench::{cluster, contents, request};
use crate::test_run::{Outcome, SEEDS, TestRun};

fn crashes(variant: &'static str, failpoint: &'static str, seed: u64) -> Outcome {
    TestRun { function: "add", variant, failpoint, seed }.run::<Outbox>()
}

#[test]
fn each_order_takes_effect_once_with_crashes_at_any_failpoint() {
    let variants = ["reference", "unclaimed_with_dedupe"];
    for failpoint in Outbox::INFO.failpoints.iter().map(|point| point.name) {
        for (variant, seed) in
            variants.into_iter().flat_map(|one| SEEDS.map(move |seed| (one, seed)))
        {
            let outcome = crashes(variant, failpoint, seed);
            let run = format!("{variant} with {failpoint}, seed {seed}");
            let expected = if failpoint == "outbox.marked_before_publish" { 0 } else { 3 };
            assert_eq!(outcome.crashes(), expected, "{run}");
            assert_eq!((outcome.doubled(), outcome.missing()), (0, 0), "{run}");
            assert!(outcome.ok() > 390, "{run}");
        }
    }
}

#[test]
fn rows_published_but_not_marked_are_delivered_again_and_recognised() {
    for seed in SEEDS {
        let outcome = crashes("reference", "outbox.published_before_mark", seed);
        assert!(outcome.reached("an event is delivered again and recognised"), "seed {seed}");
    }
}

#[test]
fn each_broken_variant_fails_at_the_failpoint_of_its_incident() {
    for seed in SEEDS {
        let missing = |variant, failpoint| crashes(variant, failpoint, seed).missing();
        let doubled = |variant, failpoint| crashes(variant, failpoint, seed).doubled();
        assert!(missing("dual_write", "outbox.committed_before_publish") > 0);
        assert!(missing("mark_before_publish", "outbox.marked_before_publish") > 0);
        assert!(missing("dead_relay", "outbox.claimed") > 0);
        assert!(doubled("claimed_without_dedupe", "outbox.published_before_mark") > 0);
        assert!(doubled("unclaimed_relays", "outbox.published_before_mark") > 0);
    }
}

#[test]
fn only_one_relay_has_a_row_until_its_lease_expires() {
    let claims = |variant| {
        let mut nodes = cluster::<Outbox>(variant);
        nodes[0].ask(&request(1, "add", 1.into()));
        nodes[0].synced();
        let claim = contents(nodes[3].fire(0_u64)).remove(0);
        [SECOND, 3 * SECOND - 1, 3 * SECOND].map(|now_ns| {
            nodes[0].now_ns = now_ns;
            format!("{:?}", nodes[0].receive(3, claim.clone())).contains("row: 1")
        })
    };
    assert_eq!(claims("reference"), [true, false, true]);
    assert_eq!(claims("dead_relay"), [true, false, false]);
    assert_eq!(claims("unclaimed_relays"), [true, true, true]);
}

#[test]
fn a_broker_with_limited_retention_keeps_only_the_newest_events() {
    let mut nodes = cluster::<Outbox>("dual_write");
    let [orders, broker, ..] = &mut nodes[..] else { unreachable!() };
    for number in 1..=3 {
        orders.ask(&request(number, "add", 1.into()));
        broker.receive_and_sync(0, contents(orders.synced()).remove(0));
    }
    let settings = Settings::default().with("retained", Setting::Integer(1));
    broker.control(&Control { name: "bus-outage", settings, is_over: false });
    let written = broker.disk.sync_point();
    broker.disk.make_durable(written);
    let again = format!("{:?}", broker.restart());
    assert_eq!([1, 2, 3].map(|row| again.contains(&format!("row: {row}"))), [false, false, true]);
}
