//! The order of the steps. `scenarios/saga` tests each variant.

use super::Saga;
use crate::bench::{cluster, contents, request, settle};

#[test]
fn a_trip_without_a_car_is_cancelled_in_reverse_order() {
    let mut nodes = cluster::<Saga>("reference");
    let sent = nodes[0].ask(&request(1, "buy", 6.into()));
    let calls = settle(&mut nodes, 0, sent).into_iter().filter(|(to, _)| *to > 0);
    let calls =
        Vec::from_iter(calls.map(|(to, call)| format!("{} {to}", call.split(' ').next().unwrap())));
    assert_eq!(calls, ["Book 1", "Book 2", "Book 3", "Cancel 3", "Cancel 2", "Cancel 1"]);
}

#[test]
fn a_repeated_step_is_booked_once() {
    let mut nodes = cluster::<Saga>("reference");
    nodes[0].ask(&request(1, "buy", 2.into()));
    let book = contents(nodes[0].synced()).remove(0);
    // The second arrives during the sync of the first, and the third after it.
    nodes[1].receive(0, book.clone());
    nodes[1].receive_and_sync(0, book.clone());
    nodes[1].receive_and_sync(0, book);
    assert_eq!(nodes[1].facts.iter().filter(|fact| fact.kind() == "posted").count(), 1);
}
