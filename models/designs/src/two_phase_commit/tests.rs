//! The coordinator and a shard without the engine.

use std::sync::Arc;

use wrack_history::Value;
use wrack_history::duration::SECOND;
use wrack_sim::{Idempotency, Reply, Tag};

use super::TwoPhaseCommit;
use super::message::{Part, Peer, Vote};
use crate::bench::{Bench, contents, peers};

fn part(sequence: u64, change: i64) -> Arc<Part> {
    Arc::new(Part {
        tag: Tag::of(sequence),
        identity: Some(Idempotency { session: 1, sequence }),
        changes: vec![("k0/1".into(), change)],
        reads: Vec::new(),
    })
}

/// Sends a message to a shard, and returns its answers once its disk has synced.
fn answers(bench: &mut Bench<TwoPhaseCommit>, peer: Peer) -> Vec<Peer> {
    contents(bench.receive_and_sync(0, peer))
}

fn vote(sent: &[Peer]) -> Vote {
    match sent {
        [Peer::Vote(_, vote)] => vote.clone(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_prepared_part_survives_a_crash_and_the_shard_asks_for_the_decision() {
    let mut shard = Bench::<TwoPhaseCommit>::new("reference", 2);
    assert_eq!(vote(&answers(&mut shard, Peer::Prepare(7, part(1, -5)))), Vote::Yes(Vec::new()));
    shard.restart();
    // Its account is still locked.
    assert_eq!(vote(&answers(&mut shard, Peer::Prepare(8, part(2, -5)))), Vote::Busy);
    shard.now_ns += SECOND;
    let asked = peers(shard.fire(0_u64));
    assert!(asked.iter().all(|(to, peer)| to.0 == 0 && matches!(peer, Peer::Inquire(7))));
    let sent = answers(&mut shard, Peer::Decision(7, true));
    assert!(matches!(sent[..], [Peer::Acknowledge(7)]), "{sent:?}");
    // A retry of the same request gets the first answer, and has no effect.
    let done = Vote::Done(Reply::Ok(Value::Nil));
    assert_eq!(vote(&answers(&mut shard, Peer::Prepare(9, part(1, -5)))), done);
    // The balance is 95.
    let refused = answers(&mut shard, Peer::Prepare(10, part(3, -96)));
    assert_eq!(vote(&refused), Vote::Refused);
    assert_eq!(vote(&answers(&mut shard, Peer::Prepare(11, part(3, -96)))), Vote::Refused);
    assert_eq!(vote(&answers(&mut shard, Peer::Prepare(12, part(2, -1)))), Vote::Stale);
}

#[test]
fn a_prepared_part_that_was_not_synced_is_lost() {
    let mut shard = Bench::<TwoPhaseCommit>::new("no_prepare_fsync", 2);
    let sent = peers(shard.receive(0, Peer::Prepare(7, part(1, -5))));
    assert!(matches!(sent[..], [(_, Peer::Vote(7, Vote::Yes(_)))]), "{sent:?}");
    shard.restart();
    let sent = answers(&mut shard, Peer::Decision(7, true));
    assert!(matches!(sent[..], [Peer::Acknowledge(7)]), "{sent:?}");
    assert_eq!(vote(&answers(&mut shard, Peer::Prepare(8, part(1, -5)))), Vote::Yes(Vec::new()));
}

#[test]
fn a_shard_whose_disk_fails_does_not_vote() {
    let mut shard = Bench::<TwoPhaseCommit>::new("reference", 2);
    assert!(shard.receive(0, Peer::Prepare(7, part(1, -5))).is_empty());
    shard.sync_fails();
    assert_eq!(vote(&answers(&mut shard, Peer::Prepare(8, part(2, -5)))), Vote::Yes(Vec::new()));
}

#[test]
fn a_coordinator_answers_that_an_unknown_transaction_was_aborted_unless_it_is_volatile() {
    let answer = |variant: &str| {
        let mut coordinator = Bench::<TwoPhaseCommit>::new(variant, 0);
        coordinator.synced();
        peers(coordinator.receive(2, Peer::Inquire(1 << 50)))
    };
    assert!(matches!(answer("reference")[..], [(_, Peer::Decision(_, false))]));
    assert!(answer("volatile_coordinator").is_empty());
}

/// Two transfers of a client end in reverse order. Then a duplicate of the newer one arrives.
#[test]
fn a_delayed_duplicate_of_a_transfer_has_no_effect() {
    for identity in [Some(()), None] {
        let part = |sequence, account: &str, change| {
            let part = Part::clone(&part(sequence, change));
            let changes = vec![(account.into(), change)];
            Arc::new(Part {
                identity: part.identity.filter(|_| identity.is_some()),
                changes,
                ..part
            })
        };
        let mut shard = Bench::<TwoPhaseCommit>::new("reference", 2);
        answers(&mut shard, Peer::Prepare(7, part(1, "k0/1", -50)));
        answers(&mut shard, Peer::Prepare(8, part(2, "k0/4", -50)));
        answers(&mut shard, Peer::Decision(8, true));
        answers(&mut shard, Peer::Decision(7, true));
        for late in [Peer::Prepare(8, part(2, "k0/4", -50)), Peer::Decision(8, true)] {
            answers(&mut shard, late);
        }
        // The balance of the second account is 50.
        let rest = answers(&mut shard, Peer::Prepare(9, part(3, "k0/4", -50)));
        assert_eq!(vote(&rest), Vote::Yes(Vec::new()), "{identity:?}");
    }
}
