//! The rules, each tested on one node without the engine.

use std::sync::Arc;

use wrack_history::Value;
use wrack_sim::{NodeId, Request};

use super::message::Peer;
use super::{ORCHESTRATOR, SERVICES, Saga};
use crate::bench::{Bench, Sent, peers, request, told};

fn order(number: u64) -> Arc<Request> {
    request(number, "buy", 2.into())
}

/// Delivers a message, and returns what the node sends until its disk has synced.
fn sent(node: &mut Bench<Saga>, from: NodeId, peer: Peer) -> Sent<Saga> {
    node.receive_and_sync(from.0, peer)
}

/// The receivers of the steps and of the compensations in these messages.
fn steps(sent: Sent<Saga>) -> Vec<(NodeId, &'static str)> {
    let step = |(to, peer)| match peer {
        Peer::Book(_) => (to, "book"),
        Peer::Cancel(_) => (to, "cancel"),
        other => panic!("{other:?}"),
    };
    peers(sent).into_iter().map(step).collect()
}

/// An orchestrator that has booked a flight and a hotel and was refused a car, and the answer to its client.
fn refused(variant: &str) -> (Bench<Saga>, Vec<Value>) {
    let mut node = Bench::<Saga>::new(variant, ORCHESTRATOR.0);
    let [flight, hotel, car] = SERVICES;
    let mut first = node.ask(&order(1));
    first.extend(node.synced());
    assert_eq!(steps(first), [(flight, "book")]);
    assert_eq!(steps(sent(&mut node, flight, Peer::Booked(order(1), true))), [(hotel, "book")]);
    assert_eq!(steps(sent(&mut node, hotel, Peer::Booked(order(1), true))), [(car, "book")]);
    let last = sent(&mut node, car, Peer::Booked(order(1), false));
    let answer = told(&last);
    assert_eq!(steps(last), [(car, "cancel")]);
    (node, answer)
}

#[test]
fn a_trip_that_fails_is_cancelled_in_reverse_order() {
    let (mut node, answer) = refused("reference");
    assert_eq!(answer, [false.into()]);
    let [flight, hotel, car] = SERVICES;
    let cancelled = || Peer::Cancelled(order(1));
    assert_eq!(steps(sent(&mut node, car, cancelled())), [(hotel, "cancel")]);
    assert_eq!(steps(sent(&mut node, hotel, cancelled())), [(flight, "cancel")]);
    assert_eq!(steps(sent(&mut node, flight, cancelled())), []);
}

#[test]
fn an_orchestrator_that_restarts_continues_to_cancel_unless_it_forgets() {
    let after_restart = |variant| {
        let (mut node, _) = refused(variant);
        steps(node.restart())
    };
    assert_eq!(after_restart("reference"), [(SERVICES[2], "cancel")]);
    assert_eq!(after_restart("lossy_compensation"), []);
}

#[test]
fn a_step_that_was_cancelled_first_is_never_booked() {
    let books = |variant| {
        let mut hotel = Bench::<Saga>::new(variant, SERVICES[1].0);
        sent(&mut hotel, ORCHESTRATOR, Peer::Cancel(order(1)));
        let answers = peers(sent(&mut hotel, ORCHESTRATOR, Peer::Book(order(1))));
        matches!(answers[..], [(ORCHESTRATOR, Peer::Booked(_, true))])
    };
    assert!(!books("reference"));
    assert!(books("non_commutative"));
}

#[test]
fn a_repeated_step_is_booked_once() {
    let mut hotel = Bench::<Saga>::new("reference", SERVICES[1].0);
    for _ in 0..2 {
        sent(&mut hotel, ORCHESTRATOR, Peer::Book(order(1)));
    }
    hotel.restart();
    sent(&mut hotel, ORCHESTRATOR, Peer::Book(order(1)));
    let posted = hotel.facts.iter().filter(|fact| fact.kind() == "posted");
    // The restarted service has recorded its only entry again.
    assert_eq!(posted.count(), 2);
}
