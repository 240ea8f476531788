//! Whole runs of the design, with crashes between any two steps, and one shard without the engine.

use std::sync::Arc;

use wrack_design_kit::{Cell, Sessions};
use wrack_history::duration::SECOND;
use wrack_history::{Setting, Value};
use wrack_sim::{NodeId, Request};

use super::Sharding;
use super::message::{Handover, Peer, Versioned};
use super::shard::slot_of;
use crate::bench::{Bench, peers, read, told, write};
use crate::test_run::check_failpoints;

#[test]
fn each_command_takes_effect_once_through_crashes_at_every_failpoint() {
    check_failpoints::<Sharding>("increment", 391, |outcome, run| {
        assert!(outcome.reached("a slot changes hands"), "{run}");
    });
}

/// The only owner of one slot, in which `k` is 5 at version 7. Also returns an old copy, in which `k` is 1.
fn owner(variant: &str) -> (Bench<Sharding>, Peer) {
    let mut shard = Bench::<Sharding>::with(variant, 0, &[("slots", Setting::Integer(1))]);
    let cells = |version, value: i64| {
        vec![Versioned { key: "k".into(), version, cell: Cell::Register(value.into()) }]
    };
    let sessions = Sessions::default();
    let handover = Handover { slot: 0, epoch: 2, version: 7, cells: cells(7, 5), sessions };
    shard.receive(1, Peer::Hand(Arc::new(handover)));
    let sent = peers(shard.synced());
    assert!(matches!(sent.last(), Some((_, Peer::Taken { slot: 0, epoch: 2 }))), "{sent:?}");
    (shard, Peer::Copy { slot: 0, number: 9, cells: cells(3, 1).into() })
}

#[test]
fn a_delayed_copy_changes_nothing() {
    for (variant, expected) in [("reference", 5), ("backfill_overwrites", 1)] {
        let (mut shard, copy) = owner(variant);
        shard.receive_and_sync(1, copy);
        assert_eq!(told(&shard.ask(&read(1))), [Value::Integer(expected)], "{variant}");
    }
}

#[test]
fn a_former_owner_forwards_requests_to_the_new_one() {
    let (mut shard, _) = owner("reference");
    shard.receive(2, Peer::Moved { slot: 0, epoch: 4, owner: NodeId(3) });
    let sent = peers(shard.ask(&write(1)));
    assert!(matches!(sent[..], [(NodeId(3), Peer::Forward(_))]), "{sent:?}");
}

#[test]
fn a_shard_that_has_given_two_slots_away_owns_neither_after_a_crash() {
    let parameters = [("slots", 2), ("filled", 1), ("shards", 2)];
    let parameters = parameters.map(|(name, number)| (name, Setting::Integer(number)));
    let mut shard = Bench::<Sharding>::with("reference", 0, &parameters);
    let mut given = Vec::new();
    while given.len() < 2 {
        shard.now_ns += SECOND;
        // Any message makes the shard check whether a move is due.
        let copied = peers(shard.receive(1, Peer::Copied { slot: 0, number: 0 }));
        let [(_, Peer::Copy { slot, number, .. })] = copied[..] else { panic!("{copied:?}") };
        shard.receive(1, Peer::Copied { slot, number });
        let handed = peers(shard.synced());
        let [(_, Peer::Hand(handover))] = &handed[..] else { panic!("{handed:?}") };
        shard.receive(1, Peer::Taken { slot, epoch: handover.epoch });
        given.push(slot);
    }
    assert_eq!(given, [0, 1]);
    shard.restart();
    let key = (0..).map(|key| format!("k{key}").into()).find(|key| slot_of(key, 2) == 0).unwrap();
    let request = Request { key, ..Request::clone(&read(1)) };
    let sent = peers(shard.ask(&request.into()));
    assert!(matches!(sent[0], (NodeId(1), Peer::Forward(_))), "{sent:?}");
}
