//! Tests of each rule on a single node, without a network.

use wrack_history::Value;
use wrack_sim::{NodeId, Tag};

use super::Quorum;
use super::message::{Cell, Peer, Stamp};
use crate::bench::{Bench, Sent, peers, read, told, write};

/// The first of the nodes, which the tests examine.
fn node(variant: &str) -> Bench<Quorum> {
    Bench::new(variant, 0)
}

fn cell(time: u64, node: u16) -> Cell {
    let stamp = Stamp { time, node: NodeId(node) };
    Cell { stamp, value: Value::Integer(time as i64), tag: Some(Tag::of(time)) }
}

/// The operation's number in the requests to both other nodes.
fn asked(sent: Sent<Quorum>) -> u64 {
    match &peers(sent)[..] {
        [(NodeId(1), Peer::Ask { number, .. }), (NodeId(2), Peer::Ask { .. })] => *number,
        other => panic!("{other:?}"),
    }
}

/// The stamp in the store requests to both other nodes.
fn storing(sent: Sent<Quorum>) -> Stamp {
    match &peers(sent)[..] {
        [(NodeId(1), Peer::Store { cell, .. }), (NodeId(2), Peer::Store { .. })] => cell.stamp,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_write_is_stamped_after_the_newest_of_a_majority_and_stored_at_one() {
    let mut node = node("reference");
    let number = asked(node.ask(&write(1)));
    assert!(node.receive(2, Peer::Held { number, cell: cell(7, 2) }).is_empty());
    // The coordinator sends the cell only after its own sync.
    assert_eq!(storing(node.synced()), Stamp { time: 8, node: NodeId(0) });
    assert_eq!(told(&node.receive(2, Peer::Stored { number })), [Value::Nil]);
    // The third response has no effect.
    assert!(node.receive(1, Peer::Stored { number }).is_empty());
}

#[test]
fn the_answers_of_one_node_count_once() {
    let mut node = node("reference");
    let number = asked(node.ask(&write(1)));
    node.receive_and_sync(2, Peer::Held { number, cell: Cell::default() });
    let early = Peer::Held { number, cell: cell(9, 1) };
    assert!(node.receive(1, early).is_empty(), "the first phase is over");
    let mut alone = Bench::<Quorum>::new("reference", 0);
    let number = asked(alone.ask(&read(1)));
    assert!(alone.receive(0, Peer::Held { number, cell: cell(9, 1) }).is_empty());
}

#[test]
fn a_read_stores_what_it_found_before_it_answers() {
    let found = |variant| {
        let mut node = node(variant);
        let number = asked(node.ask(&read(1)));
        let sent = node.receive(1, Peer::Held { number, cell: cell(7, 1) });
        (node, number, told(&sent))
    };
    let (mut node, number, early) = found("reference");
    assert_eq!(early, []);
    assert_eq!(storing(node.synced()), Stamp { time: 7, node: NodeId(1) });
    assert_eq!(told(&node.receive(2, Peer::Stored { number })), [Value::Integer(7)]);
    assert_eq!(found("no_write_back").2, [Value::Integer(7)]);
}

#[test]
fn one_node_is_enough_for_itself_in_r1w1() {
    let mut node = node("r1w1");
    node.ask(&write(3));
    assert_eq!(told(&node.synced()), [Value::Nil]);
    assert_eq!(told(&node.ask(&read(4))), [Value::Integer(3)]);
}

#[test]
fn a_cell_is_visible_once_durable_and_no_older_one_replaces_it() {
    let mut node = node("reference");
    let store = |cell| Peer::Store { number: 5, key: "k".into(), cell };
    let held = |node: &mut Bench<Quorum>| {
        let sent = peers(node.receive(1, Peer::Ask { number: 6, key: "k".into() }));
        match &sent[..] {
            [(NodeId(1), Peer::Held { cell, .. })] => cell.stamp.time,
            other => panic!("{other:?}"),
        }
    };
    assert!(node.receive(1, store(cell(3, 1))).is_empty());
    assert_eq!(held(&mut node), 0);
    node.sync_fails();
    assert_eq!(held(&mut node), 0);
    node.receive(1, store(cell(4, 1)));
    let sent = peers(node.synced());
    assert!(matches!(&sent[..], [(NodeId(1), Peer::Stored { number: 5 })]), "{sent:?}");
    // A newer cell is durable, which is enough.
    let sent = peers(node.receive(2, store(cell(2, 2))));
    assert!(matches!(&sent[..], [(NodeId(2), Peer::Stored { number: 5 })]), "{sent:?}");
    node.restart();
    assert_eq!(held(&mut node), 4);
}

#[test]
fn a_restarted_coordinator_never_reuses_a_stamp() {
    let mut node = node("reference");
    let number = asked(node.ask(&write(1)));
    node.receive(1, Peer::Held { number, cell: Cell::default() });
    let first = storing(node.synced());
    node.restart();
    let number = asked(node.ask(&write(2)));
    node.receive(1, Peer::Held { number, cell: Cell::default() });
    assert!(storing(node.synced()) > first);
}
