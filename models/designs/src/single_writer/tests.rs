//! Single nodes, and a crash of the owner. `scenarios/single-writer` tests each variant.

mod by_hand;

use wrack_sim::{Idempotency, NodeId};

use super::SingleWriter;
use super::message::{Command, Peer};
use crate::bench::{Bench, peers, write};
use crate::test_run::TestRun;

const LEASE: NodeId = NodeId(2);
const STORE: NodeId = NodeId(3);

#[test]
fn a_command_that_a_crash_interrupted_is_finished_from_the_journal() {
    let (variant, failpoint) = ("reference", "owner.before_store");
    let run = TestRun { function: "add", variant, failpoint, seed: 0 }.run::<SingleWriter>();
    assert!(run.reached("a command is finished from the journal"));
    assert_eq!((run.crashes(), run.doubled(), run.missing()), (3, 0, 0));
}

/// Whether the store accepts a write, a `Confirm` and a `Load` of epoch 1 after a `Load` of epoch 2.
fn answers_a_former_owner(variant: &str) -> [bool; 3] {
    let mut store = Bench::<SingleWriter>::new(variant, STORE.0);
    store.receive_and_sync(1, Peer::Load { epoch: 2 });
    let request = write(1);
    let identity = request.idempotency.unwrap_or(Idempotency { session: 1, sequence: 1 });
    let command = Command { identity, request };
    let questions = [
        Peer::Write { epoch: 1, first: 1, commands: [command].into() },
        Peer::Confirm { epoch: 1, round: 1 },
        Peer::Load { epoch: 1 },
    ];
    questions.map(|question| {
        let sent = store.receive_and_sync(0, question);
        let answer = peers(sent).pop().expect("the store answers").1;
        !matches!(answer, Peer::Fenced { .. })
    })
}

#[test]
fn an_unchecked_token_lets_writes_pass_and_no_fence_everything() {
    assert_eq!(answers_a_former_owner("reference"), [false, false, false]);
    assert_eq!(answers_a_former_owner("unchecked_token"), [true, false, false]);
    assert_eq!(answers_a_former_owner("no_fencing"), [true, true, true]);
}
