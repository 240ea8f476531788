//! A single projection, which gets the events of a real owner in any order.

use wrack_design_kit::Message;
use wrack_history::Fact;

use super::Projection;
use crate::bench::{Bench, cluster, contents, settle, write};

const OWNER: u16 = 3;
const BUS: u16 = 4;

/// All nodes after five writes that no projection has seen, and the events of these.
fn written(variant: &str) -> (Vec<Bench<Projection>>, Vec<Message>) {
    let mut nodes = cluster::<Projection>(variant);
    let first_comparison = nodes[0].restart();
    settle(&mut nodes, 0, first_comparison);
    let event = |number| {
        let command = contents(nodes[0].ask(&write(number))).remove(0);
        let publish = contents(nodes[usize::from(OWNER)].receive_and_sync(0, command)).remove(0);
        contents(nodes[usize::from(BUS)].receive(OWNER, publish)).remove(0)
    };
    let events = (1..=5).map(event).collect();
    (nodes, events)
}

/// The numbers in the facts of one kind: the values that it derived, the versions on its disk, the processed operations.
fn noted(view: &Bench<Projection>, kind: &str) -> Vec<u64> {
    let number = |fact: &Fact| match fact {
        Fact::Derived { value, .. } => value.as_integer().map(i64::cast_unsigned),
        Fact::Durable { version: number, .. } | Fact::Processed { operation: number, .. } => {
            Some(*number)
        }
        _ => None,
    };
    view.facts.iter().filter(|fact| fact.kind() == kind).filter_map(number).collect()
}

#[test]
fn only_the_reference_applies_each_event_once_and_in_order() {
    let applied = |variant| {
        let (mut nodes, events) = written(variant);
        for sequence in [1, 3, 2, 1] {
            nodes[0].receive(BUS, events[sequence - 1].clone());
        }
        assert_eq!(noted(&nodes[0], "processed"), noted(&nodes[0], "derived"));
        noted(&nodes[0], "derived")
    };
    assert_eq!(applied("reference"), [1, 2, 3]);
    assert_eq!(applied("no_resync"), [1, 3]);
    assert_eq!(applied("unordered_apply"), [1, 2, 3, 1]);
}

#[test]
fn the_events_of_a_gap_are_requested_once() {
    let (mut nodes, events) = written("reference");
    let comparison = nodes[0].receive(BUS, events[3].clone());
    assert!(nodes[0].receive(BUS, events[4].clone()).is_empty());
    settle(&mut nodes, 0, comparison);
    assert_eq!(noted(&nodes[0], "derived"), [1, 2, 3, 4, 5]);
}

#[test]
fn a_restart_continues_from_the_versions_that_were_noted_as_durable() {
    let (mut nodes, events) = written("reference");
    let view = &mut nodes[0];
    view.receive_and_sync(BUS, events[0].clone());
    view.receive(BUS, events[1].clone());
    view.sync_fails();
    assert_eq!((noted(view, "derived"), noted(view, "durable")), (vec![1, 2], vec![1]));
    assert_eq!(format!("{:?}", contents(view.restart())), "[Compare { applied: 1 }]");
}
