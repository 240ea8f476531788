//! Paxos without a leader: a majority agrees on the state of each key.
//!
//! ```text
//!   client ── cas ──▶ node 2 ── Prepare(b) ──▶ all        reject lower ballots, and send your state
//!                            ◀── Promise ───── a majority
//!                            ── Accept(b, changed) ─▶ all
//!          ◀─── ok ──        ◀── Accepted ──── a majority
//! ```
//! Each key is an independent register. There is no leader election and no log of commands, so a
//! crash of one node does not interrupt the others. The price is two round trips for every
//! operation, reads included, and repeated attempts on a contended key.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `acceptor` | sync promises and accepted states before the response | `amnesiac_acceptor` |
//! | `node` | continue from the state with the highest ballot | `ignore_highest` |
//! | `node` | never use a ballot twice, not even after a crash | two states with one ballot |
//! | `state` | the idempotency keys are part of the state | retries take effect twice |
//! | `node` | a command has an idempotency key before it is proposed, its client's or one of the node | a chosen command is chosen again |
//!
//! # What it does not do
//! Every message contains the whole state of a key. Competing proposers wait for random times,
//! which usually resolves the conflict soon but guarantees nothing. The membership never changes.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_sim::{Cluster, Design, Flow, NodeId};

use self::message::{Message, Peer};

mod acceptor;
mod message;
mod node;
mod state;

/// Paxos as a design.
pub struct Paxos;

const INFO: DesignInfo = DesignInfo {
    name: "paxos",
    codes: &["P20"],
    title: "Paxos without a leader: a majority agrees on the state of each key",
    doc: "Every node is an acceptor, and the proposer for the clients that send it requests. A \
          proposer has a majority promise to reject lower ballots, and takes the state with the \
          highest ballot from the responses. It changes this state and has a majority accept the \
          result. If another proposer interrupts it, it waits for a random time and starts again \
          with a higher ballot. Promises and accepted states are on disk before any node receives \
          them.\n\n\
          The promise: operations are linearizable, no command takes effect twice, and for each \
          key one change is chosen at each position of its history (AGREE). This holds through \
          crashes and restarts of any node, pauses, clocks that step or drift, and any network \
          faults. It needs disks that keep synced data. A minority serves no requests.",
    failpoints: &NamedDoc::all([
        ("acceptor.appended", "promises and states are on the log, not yet synced"),
        ("acceptor.synced", "they are durable; no proposer has a response yet"),
        ("proposer.prepared", "a majority has promised; no acceptor has the new state yet"),
        ("proposer.chosen", "a majority has the new state; the client has no response yet"),
    ]),
    messages: &NamedDoc::all([
        ("prepare", "requests for the state of a key, and promises"),
        ("accept", "new states, and their confirmations"),
        ("refusal", "rejections of a ballot that is too low"),
    ]),
    facts: &[NamedDoc::new("effect", "a proposer learned that a change was chosen")],
    situations: &[NamedDoc::new(
        "a proposer is overtaken",
        "Another one has a higher ballot for the same key.",
    )],
    functions: wrack_design_kit::FUNCTIONS,
    guarantees: &["AGREE", "ASSERT", "DUP", "LIN", "LIVE", "LUPD", "PHANTOM"],
    tolerates: crate::crash_recovery!(),
    sources: &[
        "Lamport: Paxos Made Simple, 2001",
        "Rystsov: CASPaxos: Replicated State Machines without Logs, 2018",
    ],
    ..Rules::INFO
};

declare_rules! {
    variants {
        /// Acceptors keep their promises and accepted states in memory only, because the cluster is
        /// replicated. An acceptor that restarts has lost them, and forms a majority with acceptors
        /// that never received the last change.
        AmnesiacAcceptor = "amnesiac_acceptor",
        /// A proposer continues from the first state that it receives, instead of the one with the
        /// highest ballot. Both are the same as long as no message is lost or delayed.
        IgnoreHighest = "ignore_highest",
    }
    parameters {
        /// number of nodes, named n1, n2 …
        nodes: usize = integer((1, 99), 5).drawn_from(3, 5),
    }
}

impl Design for Paxos {
    type Peer = Peer;
    type Node = Flow<Message>;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, _: NodeId) -> Flow<Message> {
        let rules = Rules::of(cluster);
        Flow::new(move |cx| node::node(cx, rules))
    }

    fn kind(message: &Peer) -> &'static str {
        match message {
            Peer::Prepare(..) | Peer::Promise(..) => "prepare",
            Peer::Accept(..) | Peer::Accepted(..) => "accept",
            Peer::Refused(..) => "refusal",
        }
    }
}

#[cfg(test)]
mod tests;
