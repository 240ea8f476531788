//! The rules, each on one database, and crashes at each failpoint. `scenarios/failover` tests each variant.

use wrack_history::Value;
use wrack_sim::Reply;

use super::Failover;
use super::log::{Entry, Place};
use super::message::Peer;
use crate::bench::{Bench, contents, read, replies, told, write};
use crate::test_run::check_failpoints;

const MONITOR: u16 = 3;

/// Delivers a message, and returns what the database sends then and after its sync.
fn receive(database: &mut Bench<Failover>, from: u16, peer: Peer) -> Vec<Peer> {
    contents(database.receive_and_sync(from, peer))
}

/// db-1 as primary of epoch 1. Its log contains the start of the epoch.
fn primary(variant: &str) -> Bench<Failover> {
    let mut database = Bench::new(variant, 0);
    receive(&mut database, MONITOR, Peer::Fence { epoch: 1 });
    receive(&mut database, MONITOR, Peer::Lead { epoch: 1, check: 7 });
    database
}

fn has(epoch: u64, position: usize) -> Peer {
    Peer::Joined { epoch, history: vec![Place { epoch, position }] }
}

fn stream(epoch: u64, after: usize, epochs: &[u64], committed: usize) -> Peer {
    let entry =
        |(number, epoch): (u64, &u64)| Entry { epoch: *epoch, request: Some(write(number)) };
    let entries = (after as u64 + 1..).zip(epochs).map(entry).collect();
    Peer::Stream { epoch, after, entries, committed }
}

#[test]
fn each_command_takes_effect_once_after_crashes_at_any_failpoint() {
    check_failpoints::<Failover>("add", 300, |_, _| {});
}

#[test]
fn a_write_is_answered_once_a_majority_has_it() {
    let answers = |variant| {
        let mut primary = primary(variant);
        primary.ask(&write(1));
        let alone = told(&primary.synced());
        receive(&mut primary, 1, has(1, 1));
        let none = told(&primary.receive(1, has(1, 1)));
        (alone, none, told(&primary.receive(2, has(1, 2))))
    };
    assert_eq!(answers("reference"), (vec![], vec![], vec![Value::Nil]));
    assert_eq!(answers("async_failover"), (vec![Value::Nil], vec![], vec![]));
}

#[test]
fn a_new_primary_commits_earlier_entries_with_one_of_its_own_epoch() {
    let mut database = Bench::<Failover>::new("reference", 0);
    receive(&mut database, 1, stream(1, 0, &[1, 1], 0));
    receive(&mut database, MONITOR, Peer::Fence { epoch: 2 });
    receive(&mut database, MONITOR, Peer::Lead { epoch: 2, check: 7 });
    let committed = |sent: Vec<Peer>| match sent.last() {
        Some(Peer::Stream { committed, .. }) => *committed,
        _ => 0,
    };
    let old = Peer::Joined { epoch: 2, history: vec![Place { epoch: 1, position: 2 }] };
    assert_eq!(committed(receive(&mut database, 2, old)), 0);
    assert_eq!(committed(receive(&mut database, 2, has(2, 3))), 3);
}

#[test]
fn a_database_that_joined_an_epoch_refuses_the_former_primary() {
    let mut replica = Bench::<Failover>::new("reference", 1);
    assert_eq!(receive(&mut replica, 0, stream(1, 0, &[1], 0)).len(), 1);
    receive(&mut replica, MONITOR, Peer::Fence { epoch: 2 });
    assert_eq!(receive(&mut replica, 0, stream(1, 1, &[1], 0)).len(), 0);
    replica.restart();
    assert_eq!(receive(&mut replica, 0, stream(1, 1, &[1], 0)).len(), 0);
}

#[test]
fn a_former_primary_discards_the_entries_that_only_it_has() {
    let mut former = primary("reference");
    former.ask(&write(1));
    former.synced();
    let sent = receive(&mut former, 1, stream(2, 1, &[2, 2], 2));
    let Some(Peer::Joined { epoch: 2, history }) = sent.last() else { panic!("{sent:?}") };
    let place = |epoch, position| Place { epoch, position };
    assert_eq!(history[..], [place(2, 3), place(1, 1)]);
}

#[test]
fn only_the_primary_answers_reads() {
    let answer = |variant| {
        let mut replica = Bench::<Failover>::new(variant, 1);
        receive(&mut replica, 0, stream(1, 0, &[1, 1], 2));
        replies(&replica.ask(&read(9)))
    };
    assert_eq!(answer("reference"), [Reply::Redirect(Some(wrack_sim::NodeId(0)))]);
    assert_eq!(answer("replica_as_authority"), [Reply::Ok(2.into())]);
}
