//! The library with this integration, tested on one node without the engine.

use ::raft::eraftpb::{Message, MessageType};
use wrack_history::Setting;
use wrack_sim::Design;

use super::{RaftTikv, Rpc, Timer};
use crate::bench::{Bench, peers};
use crate::raft::machine::Machine;

/// A request for a vote, from a candidate with an empty log.
fn ask(term: u64, from: u64) -> Rpc {
    let mut message = Message::default();
    message.set_msg_type(MessageType::MsgRequestVote);
    (message.from, message.to, message.term) = (from, 1, term);
    Rpc(message)
}

/// The candidates that were granted a vote.
fn granted(sent: crate::bench::Sent<RaftTikv>) -> Vec<u64> {
    let votes = peers(sent).into_iter().map(|(_, Rpc(message))| message);
    let vote = |message: &Message| {
        message.get_msg_type() == MessageType::MsgRequestVoteResponse && !message.reject
    };
    votes.filter(vote).map(|message| message.to).collect()
}

#[test]
fn a_vote_is_answered_only_once_it_is_durable() {
    let mut bench = Bench::<RaftTikv>::new("reference", 0);
    assert!(granted(bench.receive(1, ask(1, 2))).is_empty());
    assert_eq!(granted(bench.synced()), [2]);
}

#[test]
fn a_vote_that_is_sent_before_the_sync_is_given_twice() {
    for (variant, again) in [("reference", vec![]), ("send_before_sync", vec![3])] {
        let mut bench = Bench::<RaftTikv>::new(variant, 0);
        let mut first = bench.receive(1, ask(1, 2));
        if variant == "reference" {
            first.extend(bench.synced());
        }
        assert_eq!(granted(first), [2], "{variant}");
        bench.restart();
        let second = bench.receive_and_sync(2, ask(1, 3));
        assert_eq!(granted(second), again, "{variant}");
    }
}

/// The library panics if it starts an election while an installed snapshot is not applied.
#[test]
fn a_node_starts_no_election_before_its_snapshot_is_durable() {
    let mut bench = Bench::<RaftTikv>::new("reference", 0);
    let mut message = Message::default();
    message.set_msg_type(MessageType::MsgSnapshot);
    (message.from, message.to, message.term) = (2, 1, 1);
    let machine = Machine::new(true);
    let snapshot = message.mut_snapshot();
    snapshot.data = machine.encode(true).into();
    let metadata = snapshot.mut_metadata();
    (metadata.index, metadata.term) = (40, 1);
    metadata.set_conf_state((vec![1, 2, 3, 4, 5], vec![]).into());
    bench.receive(1, Rpc(message));
    let wait = |bench: &mut Bench<RaftTikv>| {
        let tick = |_| bench.fire(Timer::Tick);
        (0..100).flat_map(tick).count()
    };
    assert_eq!(wait(&mut bench), 0);
    bench.synced();
    assert!(wait(&mut bench) > 0, "then it asks for votes");
}

#[test]
fn every_variant_boots_without_check_quorum() {
    for variant in RaftTikv::INFO.variants {
        let parameters = [("check_quorum", Setting::Flag(false))];
        let mut bench = Bench::<RaftTikv>::with(variant.name, 0, &parameters);
        let answer = bench.receive_and_sync(1, ask(1, 2));
        assert_eq!(granted(answer), [2], "{}", variant.name);
    }
}

#[test]
fn a_message_survives_serialization() {
    let bytes = postcard(&ask(7, 2));
    assert_eq!(format!("{bytes:?}"), "MsgRequestVote { term: 7 }");
}

fn postcard(rpc: &Rpc) -> Rpc {
    let mut bytes = Vec::new();
    wrack_sim::disk::frame(rpc, &mut bytes);
    wrack_sim::disk::read(&bytes).expect("it is whole")
}
