//! Findings about a quorum register and an election, in which only `n1` has the bug.

use std::cell::Cell;
use std::collections::BTreeMap;

use wrack::kit::{DONE, GroupCommit, MILLISECOND, Node, SECOND, State, calls, design, join};
use wrack::{Fact, NodeId, Reply, Request, SmolStr, Tag, Value};
use wrack_history::slice::Finding;

use super::findings::{check, finds, is_first};

design! {
    /// Each operation reads from a majority, and then writes to a majority.
    pub struct Register = DesignInfo {
        name: "majority",
        functions: &["read", "write"],
        guarantees: &["linearizable", "raft-safety"],
        tolerates: &Tolerance::any(["disk-error", "loss", "not client.attempts>1"]),
        ..DesignInfo::BLANK
    };
    variants {
        /// Acknowledges a write without waiting for a peer.
        WritesAlone = "writes_alone",
        /// Acknowledges a write that its disk has refused.
        HidesError = "hides_error",
        /// Becomes the leader even if no peer votes for it.
        NeedsNoVote = "needs_no_vote",
    }
    parameters {
        /// number of members
        members: usize = integer((3, 3), 3),
        /// whether the members also elect a leader, which the register does not use
        elects: bool = flag(false),
    }
    nodes { MEMBERS = "n{}" * members => member }
    clients = MEMBERS;
}

calls! {
    /// Returns the cell of a key.
    Ask { key: SmolStr } -> Store;
    /// Returns once this cell, or a newer one, is durable.
    Store { key: SmolStr, stamp: u64, value: Value, tag: Option<Tag> } -> ();
    /// Is answered only if the receiver votes for the sender.
    Vote { term: u64 } -> ();
}

#[derive(Default)]
struct Cells(BTreeMap<SmolStr, Store>);

impl State for Cells {
    type Record = Store;
    type Outcome = ();

    fn apply(&mut self, cell: Store, node: &Node) {
        if let Some(tag) = cell.tag {
            node.effect(tag, &cell.key, &cell.value, cell.stamp);
        }
        if self.0.get(&cell.key).is_none_or(|held| held.stamp < cell.stamp) {
            self.0.insert(cell.key.clone(), cell);
        }
    }
}

async fn member(node: &Node, rules: Rules) {
    let has = |bug| rules.variant == bug && is_first(node);
    let cells = GroupCommit::recover(node, Cells::default());
    let cell = |key: SmolStr| {
        let held = cells.get().0.get(&key).cloned();
        held.unwrap_or(Store { key, stamp: 0, value: Value::Nil, tag: None })
    };
    let coordinate = async |request: &Request| {
        let ask = |peer| (peer, Ask { key: request.key.clone() });
        let mut answers = node.call_each(node.others(MEMBERS).map(ask));
        let mut found = node.within(SECOND, answers.take(1)).await?;
        found.push(cell(request.key.clone()));
        let mut newest = found.into_iter().max_by_key(|cell| cell.stamp)?;
        let is_write = request.function == "write";
        if is_write {
            // The low bits make the stamp unique.
            newest.stamp = ((newest.stamp >> 20) + 1) << 20 | request.tag.operation();
            (newest.value, newest.tag) = (request.argument.clone(), Some(request.tag));
        }
        if cells.write(newest.clone()).await.is_none() {
            return (is_write && has(Variant::HidesError)).then_some(DONE);
        }
        let mut stored = node.call_each(node.others(MEMBERS).map(|it| (it, newest.clone())));
        if !(is_write && has(Variant::WritesAlone)) {
            node.within(SECOND, stored.take(1)).await?;
        }
        Some(if is_write { DONE } else { Reply::Ok(newest.value) })
    };
    join!(
        node.on(async |Ask { key }, _| Some(cell(key))),
        node.on(async |store: Store, _| cells.write(store).await),
        node.serve(async |request| coordinate(&request).await),
        elect(node, rules),
    );
}

/// If the scenario asks for elections, stands as a candidate again and again, and votes once in each term.
async fn elect(node: &Node, rules: Rules) {
    node.until(|| rules.elects).await;
    let latest = Cell::new(0);
    let vote = |term, candidate: NodeId| {
        (term > latest.get()).then(|| {
            latest.set(term);
            node.note(Fact::Voted { term, candidate: candidate.0 });
        })
    };
    let stand = async || {
        let term = latest.get() + 1;
        vote(term, node.id());
        let mut votes = node.call_each(node.others(MEMBERS).map(|it| (it, Vote { term })));
        let has_won = node.within(50 * MILLISECOND, votes.take(1)).await.is_some();
        if has_won || rules.variant == Variant::NeedsNoVote && is_first(node) {
            node.role("leader", term);
        }
    };
    join!(
        node.on(async |Vote { term }, candidate| vote(term, candidate)),
        node.every(500 * MILLISECOND, stand)
    );
}

fn scenario(elects: bool, fault: &str) -> String {
    format!(
        "design = {{ name = 'majority', elects = {elects} }}
        workload = {{ name = 'register', rate = '40/s', clients = 6, keys = 1, mix = {{ read = 2, write = 1 }} }}
        client = {{ timeout = '300ms', attempts = 1 }}
        phases = {{ faults = '3s', quiet = '2s' }}
        fault = [{{ {fault}, at = '500ms', for = '2s' }}]"
    )
}

const LOSS: &str = "kind = 'loss', messages = 'peers', share = '40%'";

#[test]
#[ignore = "slow"]
fn a_write_that_only_its_coordinator_has_lacks_a_quorum() {
    let expected = finds!(Finding::NoQuorum { supporters: 1, members: 3, .. });
    check::<Register>(&scenario(false, LOSS), "writes_alone", "n1", expected);
}

#[test]
#[ignore = "slow"]
fn a_write_that_no_member_stores_is_acknowledged_in_vain() {
    let scenario = scenario(false, "kind = 'disk-error', target = 'n1', share = '30%'");
    check::<Register>(&scenario, "hides_error", "n1", finds!(Finding::AcknowledgedInVain { .. }));
}

#[test]
#[ignore = "slow"]
fn a_leader_without_votes_is_elected_by_too_few() {
    let expected = finds!(Finding::ElectedByTooFew { votes: 1, members: 3, .. });
    check::<Register>(&scenario(true, LOSS), "needs_no_vote", "n1", expected);
}
