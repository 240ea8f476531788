//! The rules, each tested on one node without the engine.

use std::collections::BTreeMap;

use wrack_history::duration::SECOND;
use wrack_history::{Fact, Setting, Value};

use super::message::Peer;
use super::{Inventory, PAYMENTS, REGIONS};
use crate::bench::{Bench, contents, peers, request, told};

/// The region that owns the item `k`, with three pieces, and the other one.
fn regions(variant: &str) -> [Bench<Inventory>; 2] {
    let owner = usize::from(b'k') % 2;
    let stock = [("stock", Setting::Integer(3))];
    [owner, 1 - owner].map(|region| Bench::with(variant, REGIONS[region].0, &stock))
}

/// Orders pieces, and returns what the region tells the client or sends to other nodes at once.
fn buy(region: &mut Bench<Inventory>, number: u64, pieces: i64) -> (Vec<Value>, Vec<Peer>) {
    let mut sent = region.ask(&request(number, "buy", pieces.into()));
    sent.extend(region.synced());
    (told(&sent), contents(sent))
}

/// The decision of the payment service about the order with this number.
fn paid(region: &mut Bench<Inventory>, number: u64, pieces: i64, paid: bool) -> Vec<Value> {
    let order = request(number, "buy", pieces.into());
    let sent = region.receive_and_sync(PAYMENTS.0, Peer::Paid(order, paid));
    told(&sent)
}

#[test]
fn the_owner_reserves_what_it_has_and_sells_it_once_it_is_paid() {
    let [mut owner, _] = regions("reference");
    let (told, sent) = buy(&mut owner, 1, 2);
    assert!(told.is_empty() && matches!(sent[..], [Peer::Pay(_)]), "{sent:?}");
    assert_eq!(buy(&mut owner, 2, 2).0, [false.into()]);
    assert_eq!(paid(&mut owner, 1, 2, true), [true.into()]);
    // A retry gets the same answer, also after a restart.
    owner.restart();
    assert_eq!(buy(&mut owner, 1, 2).0, [true.into()]);
    assert_eq!(buy(&mut owner, 3, 2).0, [false.into()]);
}

#[test]
fn another_region_forwards_its_orders() {
    let sent = |variant| buy(&mut regions(variant)[1], 1, 2).1;
    assert!(matches!(sent("reference")[..], [Peer::Reserve { checked: false, .. }]));
    assert!(matches!(sent("replica_check")[..], [Peer::Reserve { checked: true, .. }]));
    assert!(matches!(sent("crdt_counter")[..], [Peer::Pay(_)]));
}

#[test]
fn the_pieces_of_a_reservation_return_when_its_payment_is_void() {
    let after = |variant| {
        let [mut owner, _] = regions(variant);
        buy(&mut owner, 1, 2);
        owner.now_ns += 2 * SECOND;
        let sent = owner.receive_and_sync(PAYMENTS.0, Peer::Stock(BTreeMap::new()));
        let voids = peers(sent).iter().any(|(_, peer)| matches!(peer, Peer::Void(_)));
        let sells = buy(&mut owner, 2, 2).0.is_empty();
        (voids, sells, owner)
    };
    let (voids, sells, mut owner) = after("reference");
    assert_eq!((voids, sells), (true, false));
    assert_eq!(paid(&mut owner, 1, 2, false), [false.into()]);
    assert!(buy(&mut owner, 3, 2).0.is_empty());
    let (voids, sells, _) = after("unsafe_expiry");
    assert_eq!((voids, sells), (false, true));
}

#[test]
fn the_first_decision_about_a_payment_is_final() {
    let mut payments = Bench::<Inventory>::new("reference", PAYMENTS.0);
    let mut decide = |peer| {
        let sent = payments.receive_and_sync(0, peer);
        matches!(peers(sent)[..], [(_, Peer::Paid(_, true))])
    };
    let order = |number| request(number, "buy", 1.into());
    assert!(decide(Peer::Pay(order(1))) && decide(Peer::Void(order(1))));
    assert!(!decide(Peer::Void(order(2))) && !decide(Peer::Pay(order(2))));
    let effects = payments.facts.iter().filter(|fact| matches!(fact, Fact::Effect { .. }));
    assert_eq!(effects.count(), 1);
}
