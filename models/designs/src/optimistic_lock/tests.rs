//! Tests of a service that check the messages it sends in response to a message.

use std::sync::Arc;

use wrack_design_kit::Cell;
use wrack_history::Setting;
use wrack_sim::{NodeId, Reply, Wire};

use super::OptimisticLock;
use super::message::{Message, Peer, Versioned, Write};
use crate::bench::{Bench, CLIENT, Sent, request};

const STORE: NodeId = NodeId(3);

fn found(version: u64, sum: i64) -> Versioned {
    Versioned { version, cell: Cell::Counter(sum) }
}

/// The messages that a service sends after it receives this one.
fn receive(variant: &str, peer: Peer) -> Sent<OptimisticLock> {
    Bench::<OptimisticLock>::with(variant, 0, &[("conflicts", Setting::Integer(2))])
        .receive(STORE.0, peer)
}

/// The store's answer to the first step of an operation: the counter is 5, in version 7.
fn got(function: &'static str) -> Peer {
    Peer::Got(request(0, function, 1.into()), found(7, 5))
}

/// The one write that the service sends to the store.
fn write(sent: Vec<(NodeId, Message)>) -> Arc<Write> {
    match &sent[..] {
        [(STORE, Wire::Peer(Peer::Put(write) | Peer::Check(write)))] => Arc::clone(write),
        _ => panic!("{sent:?}"),
    }
}

#[test]
fn a_write_contains_the_version_it_was_computed_from() {
    let put = write(receive("reference", got("increment")));
    assert_eq!((put.base, put.conditional, &put.cell), (7, true, &Cell::Counter(6)));
    assert!(!write(receive("blind_rmw", got("increment"))).conditional);
    let sent = receive("check_then_write", got("increment"));
    assert!(matches!(sent[..], [(STORE, Wire::Peer(Peer::Check(_)))]));
}

#[test]
fn after_a_conflict_the_service_recomputes_from_the_new_value() {
    let first = write(receive("reference", got("increment")));
    let second = write(receive("reference", Peer::Conflict(first, found(9, 8))));
    assert_eq!((second.base, second.conflicts, &second.cell), (9, 1, &Cell::Counter(9)));
    let last_attempt = Arc::new(Write { conflicts: 2, ..(*second).clone() });
    let sent = receive("reference", Peer::Conflict(last_attempt, found(10, 9)));
    let [(CLIENT, Wire::Response(response))] = &sent[..] else {
        panic!("{sent:?}");
    };
    assert!(matches!(response.reply, Reply::Unknown(_)));
}

#[test]
fn a_read_is_answered_at_once() {
    let sent = receive("reference", got("read"));
    let [(CLIENT, Wire::Response(response))] = &sent[..] else {
        panic!("{sent:?}");
    };
    assert_eq!(response.reply, Reply::Ok(5.into()));
}
