//! Quorum register: every node stores all keys, and any majority can serve an operation.
//!
//! ```text
//!   client ── write ─▶ n1 ── Ask ───▶ n2, n3      request the newest stamp
//!                         ◀── stamp 7 ── n2       a majority has responded
//!                      n1 ── fsync (8, n1) ── Store ──▶ n2, n3
//!          ◀── ok ───     ◀── stored ──── n3      a majority has stored it
//!   client ── read ──▶ n2 ── Ask … Store …                     the newest cell of a majority, stored at a
//!          ◀─ value ──                                         majority before the response
//! ```
//! Two majorities always share a node. So a coordinator that reads from a majority finds the newest
//! write that a majority has acknowledged, without a leader, an election or a clock. A value that a
//! read finds at a minority may be missing in the next read. So a read stores the value at a
//! majority before it answers. Implementations often omit this second phase.
//!
//! | rule | without it |
//! |---|---|
//! | both phases wait for a majority | `r1w1` |
//! | a read stores the value that it found before it answers | `no_write_back` |
//! | a coordinator stores a newly stamped value first | two writes with one stamp |
//! | a value is visible only after its sync | a crash removes a value that was read |
//!
//! # What it does not do
//! It does not recognise retries: the second attempt is a second write, with its own stamp, and the
//! first attempt may still take effect after it. So clients try each operation once (`attempts =
//! 1`), and requests must not be duplicated. Retries need consensus. For the same reason there is
//! no compare-and-set. Nodes in a minority serve no requests.

use std::cell::RefCell;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{
    Answers, Call, DONE, GroupCommit, Node, SECOND, State, calls, design, is_read, join,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::{SmolStr, Value};
use wrack_sim::{NodeId, Reply, Request, Tag};

design! {
    pub struct Quorum = DesignInfo {
        name: "quorum",
        codes: &["P18"],
        title: "Quorum register: reads and writes at a majority, and reads write back",
        doc: "Every node stores every key, and any node coordinates the requests of clients, in \
              two phases. A write requests the newest stamp from a majority, gives its value a \
              later stamp, and stores it at a majority. A read requests the values of a majority, \
              takes the newest, stores it at a majority, and answers. A node makes a value \
              durable before any other node or client can read it, and the coordinator stores it \
              first.\n\n\
              The promise: each key is a linearizable register, so no read misses an acknowledged \
              version (bounded-version-lag). This holds through crashes and restarts of any node, pauses, \
              arbitrarily wrong clocks, and a network that loses, delays and reorders messages. \
              Clients must try each operation once, because a retried write is a second write.",
        failpoints: &[NamedDoc::new(
            "coordinator.stored",
            "the coordinator has stored the value; no other node has it yet",
        )],
        facts: &[NamedDoc::new("effect", "a write is durable at a node")],
        situations: &NamedDoc::all([
            (
                "a read writes back what a minority holds",
                "Fewer than a majority of the nodes that responded have the newest value.",
            ),
            (
                "an answer comes for a phase that is over",
                "Other nodes completed the majority, or the client gave up.",
            ),
        ]),
        functions: &["read", "write"],
        guarantees: &["ASSERT", "KST", "LIN", "LIVE", "PHANTOM"],
        // Any number of nodes may fail at once: visible values are on disks, and others wait.
        tolerates: &Tolerance::any([
            "clock-step",
            "crash",
            "disk-error",
            "disk-full",
            "drift",
            "duplicate",
            "failpoint",
            "grey-link",
            "latency",
            "loss",
            "partition",
            "pause",
            "reorder",
            "slow-disk",
            "not client.attempts>1",
            "not duplicate.messages=all",
            "not duplicate.messages=requests",
        ]),
        sources: &[
            "Attiya, Bar-Noy and Dolev: Sharing Memory Robustly in Message-Passing Systems, JACM 1995",
            "Lynch and Shvartsman: Robust Emulation of Shared Memory Using Dynamic Quorum-Acknowledged \
             Broadcasts, FTCS 1997 (several writers)",
            "DeCandia et al.: Dynamo: Amazon's Highly Available Key-value Store, SOSP 2007",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// A read returns the newest value of a majority and does not store it. A value that only
        /// one node has appears in one read, is missing in the next, and then appears again.
        /// Cassandra's quorum reads behaved like this before they waited for read repair.
        NoWriteBack = "no_write_back",
        /// A read or write needs only one node, and the others receive the value later (Dynamo with
        /// R = W = 1, the fast setting of such stores). A node that is cut off serves stale values.
        R1W1 = "r1w1",
    }
    parameters {
        /// number of nodes, named n1, n2 …
        nodes: usize = integer((1, 100), 3).drawn_from(3, 5),
    }
    nodes { MEMBERS = "n{}" * nodes => member }
    clients = MEMBERS;
    call_timeout_ns = None;
}

/// How long a coordinator waits for the answers of a phase. It sends nothing twice.
const PHASE_NS: u64 = 3 * SECOND;

calls! {
    /// Returns the cell of a key.
    Ask { key: SmolStr } -> Cell;
    /// The answer says that this cell, or a newer one, is durable.
    Store { key: SmolStr, cell: Cell } -> ();
}

/// The position of a write in the order of all writes of its key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Stamp {
    /// A logical time: greater than all that a majority knew.
    time: u64,
    /// The coordinator of the write.
    node: NodeId,
}

/// The value of a key, and the write that it comes from.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Cell {
    stamp: Stamp,
    value: Value,
    tag: Option<Tag>,
}

#[derive(Default)]
struct Cells(BTreeMap<SmolStr, Cell>);

impl State for Cells {
    type Record = Store;
    type Outcome = ();

    fn apply(&mut self, Store { key, cell }: Store, node: &Node) {
        if let Some(tag) = cell.tag {
            node.effect(
                tag,
                &key,
                &cell.value,
                cell.stamp.time << 16 | u64::from(cell.stamp.node.0),
            );
        }
        let held = self.0.entry(key).or_default();
        if held.stamp < cell.stamp {
            *held = cell;
        }
    }
}

struct Member<'a> {
    node: &'a Node,
    rules: Rules,
    cells: GroupCommit<'a, Cells>,
    /// The greatest time that this node has stamped under each key since it booted.
    stamped: RefCell<BTreeMap<SmolStr, u64>>,
}

async fn member(node: &Node, rules: Rules) {
    let cells = GroupCommit::recover(node, Cells::default());
    let this = Member { node, rules, cells, stamped: RefCell::default() };
    join!(
        node.on(async |Ask { key }, _| Some(this.cell(&key))),
        node.on(async |store, _| this.store(store).await),
        node.serve(async |request| this.coordinate(&request).await),
    );
}

impl Member<'_> {
    fn cell(&self, key: &str) -> Cell {
        self.cells.get().0.get(key).cloned().unwrap_or_default()
    }

    /// `None` if the disk fails.
    async fn store(&self, store: Store) -> Option<()> {
        let is_new = self.cell(&store.key).stamp < store.cell.stamp;
        if is_new { self.cells.write(store).await } else { Some(()) }
    }

    /// Runs both phases of an operation. Returns the answer, unless the client has it.
    async fn coordinate(&self, request: &Request) -> Option<Reply> {
        let (node, key) = (self.node, &request.key);
        let mut found = vec![self.cell(key)];
        found.extend(self.quorum_of(&mut self.call_others(Ask { key: key.clone() })).await?);
        let newest = found.iter().max_by_key(|cell| cell.stamp)?.clone();
        let (reply, cell) = if !is_read(&request.function) {
            (DONE, self.stamp(request, newest.stamp))
        } else if self.rules.variant == Variant::NoWriteBack {
            return Some(Reply::Ok(newest.value));
        } else {
            if found.iter().any(|cell| cell.stamp < newest.stamp) {
                node.sometimes("a read writes back what a minority holds");
            }
            (Reply::Ok(newest.value.clone()), newest)
        };

        let store = Store { key: key.clone(), cell };
        self.store(store.clone()).await?;
        node.failpoint("coordinator.stored");
        let mut confirmations = self.call_others(store);
        self.quorum_of(&mut confirmations).await?;
        node.respond(request, reply);
        node.within(PHASE_NS, confirmations.next()).await??;
        node.sometimes("an answer comes for a phase that is over");
        None
    }

    /// The cell of a write, with a stamp that is later than `newest` and that no other write has.
    fn stamp(&self, write: &Request, newest: Stamp) -> Cell {
        let mut stamped = self.stamped.borrow_mut();
        let time = stamped.entry(write.key.clone()).or_default();
        *time = newest.time.max(*time) + 1;
        let stamp = Stamp { time: *time, node: self.node.id() };
        Cell { stamp, value: write.argument.clone(), tag: Some(write.tag) }
    }

    fn call_others<C: Call + Clone>(&self, call: C) -> Answers<'_, C> {
        self.node.call_each(self.node.others(MEMBERS).map(|other| (other, call.clone())))
    }

    /// The answers of as many nodes as form a quorum with this one.
    async fn quorum_of<C: Call>(&self, answers: &mut Answers<'_, C>) -> Option<Vec<C::Answer>> {
        let others = if self.rules.variant == Variant::R1W1 { 0 } else { self.rules.nodes / 2 };
        self.node.within(PHASE_NS, answers.take(others)).await
    }
}

#[cfg(test)]
mod tests {
    use crate::bench::{cluster, contents, settle, write};

    #[test]
    fn a_coordinator_syncs_a_stamp_before_it_sends_it_and_so_never_reuses_one() {
        let mut nodes = cluster::<super::Quorum>("reference");
        let ask = contents(nodes[0].ask(&write(1))).remove(0);
        let cell = contents(nodes[1].receive(0, ask)).remove(0);
        assert!(nodes[0].receive(1, cell).is_empty());
        // No other node receives these.
        assert_eq!(nodes[0].synced().len(), 2);
        nodes[0].restart();
        let sent = nodes[0].ask(&write(2));
        let delivered = settle(&mut nodes, 0, sent);
        let (_, store) = delivered.iter().find(|(_, text)| text.starts_with("Store {")).unwrap();
        assert!(store.contains("time: 2"), "{store}");
    }
}
