//! The rules that no scenario shows. `scenarios/single-writer` tests each variant.

use wrack_design_kit::SECOND;
use wrack_sim::{NodeId, Reply};

use super::SingleWriter;
use crate::bench::{Bench, Sent, contents, read, replies, write};
use crate::test_run::TestRun;

const LEASE: u16 = 2;
const STORE: u16 = 3;

#[test]
fn a_command_that_a_crash_interrupted_is_finished_from_the_journal() {
    let (variant, failpoint) = ("reference", "owner.before_store");
    let run = TestRun { function: "add", variant, failpoint, seed: 0 }.run::<SingleWriter>();
    assert!(run.reached("a command is finished from the journal"));
    assert_eq!((run.crashes(), run.doubled(), run.missing()), (3, 0, 0));
}

/// Restarts an owner, and returns its `Load` after a grant that takes this long.
fn bid(
    owner: &mut Bench<SingleWriter>,
    lease: &mut Bench<SingleWriter>,
    delay_ns: u64,
) -> Sent<SingleWriter> {
    let granted = lease.deliver(0, owner.restart());
    owner.now_ns += delay_ns;
    owner.deliver(LEASE, granted)
}

#[test]
fn a_standby_never_reports_a_command_as_failed() {
    let [mut owner, mut standby, mut lease] = [0, 1, LEASE].map(|id| Bench::new("reference", id));
    assert!(matches!(replies(&standby.ask(&write(1)))[..], [Reply::Unknown(_)]));
    assert_eq!(replies(&standby.ask(&read(2))), [Reply::Redirect(None)]);
    bid(&mut owner, &mut lease, 0);
    let refused = lease.deliver(1, standby.restart());
    standby.deliver(LEASE, refused);
    assert_eq!(replies(&standby.ask(&write(3))), [Reply::Redirect(Some(NodeId(0)))]);
}

#[test]
fn a_lease_counts_from_when_its_bid_was_sent() {
    let [mut owner, mut lease, mut store] = [0, LEASE, STORE].map(|id| Bench::new("reference", id));
    let load = bid(&mut owner, &mut lease, 4 * SECOND);
    owner.deliver(STORE, store.deliver(0, load));
    owner.now_ns = 9 * SECOND;
    assert_eq!(replies(&owner.ask(&write(1))), []);
    owner.now_ns += 1;
    assert!(matches!(replies(&owner.synced())[..], [Reply::Unknown(_)]));
}

/// Whether the store accepts a `Write`, a `Confirm` and a `Load` of epoch 1 after a `Load` of epoch 2.
fn answers_a_former_owner(variant: &str) -> [bool; 3] {
    let [mut owner, mut lease, mut store] = [0, LEASE, STORE].map(|id| Bench::new(variant, id));
    let load = bid(&mut owner, &mut lease, 0);
    owner.deliver(STORE, store.deliver(0, load.clone()));
    let confirm = owner.ask(&read(1));
    owner.ask(&write(2));
    let late_write = owner.synced();
    store.deliver(0, bid(&mut owner, &mut lease, 0));
    [late_write, confirm, load].map(|call| {
        let answer = contents(store.deliver(0, call)).pop().expect("the store answers");
        !format!("{answer:?}").contains("Fenced")
    })
}

#[test]
fn an_unchecked_token_lets_writes_pass_and_no_fence_everything() {
    assert_eq!(answers_a_former_owner("reference"), [false, false, false]);
    assert_eq!(answers_a_former_owner("unchecked_token"), [true, false, false]);
    assert_eq!(answers_a_former_owner("no_fencing"), [true, true, true]);
}
