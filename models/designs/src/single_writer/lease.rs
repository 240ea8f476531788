//! The lease service: it determines the owner and its epoch, and never grants an epoch twice.
//!
//! It stands in for a consensus store (Chubby, ZooKeeper, etcd): one node whose grants are durable.
//! It follows two rules:
//!
//! - Each side measures a lease on *one* clock. The holder counts from when it *sent* its bid, and the
//!   service from when it granted it, which is later. So the holder stops first, with any network
//!   delay, as long as both clocks run at about the same rate.
//! - Every bid that wins gets an epoch of its own. So safety does not depend on clocks: the store keeps
//!   the highest epoch that it has seen, and rejects lower ones.
//!
//! One more rule saves time: a new bid from the node that holds the lease means that its previous
//! ownership is over, so it wins at once.

use serde::{Deserialize, Serialize};
use wrack_sim::{FlowContext, NodeId, Wire};

use super::message::{Message, Peer};
use super::{Rules, Variant};

/// The cell that holds the last grant.
const GRANT: &str = "grant";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Grant {
    epoch: u64,
    holder: NodeId,
    bid: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Decision {
    /// The bidder holds the lease already, and keeps it.
    Renew(Grant),
    /// The bidder wins the lease, under a new epoch.
    Win(Grant),
    /// Another node holds the lease.
    Refuse(NodeId),
}

/// The service as a flow, which handles one bid after the other.
pub async fn lease(cx: FlowContext<Message>, rules: Rules) {
    let mut grant = recover(&cx);
    // The time of the last renewal is not on the disk. After a restart it may have been a moment ago.
    let mut renewed_ns = cx.now();
    loop {
        let (from, message) = cx.recv().await;
        let Wire::Peer(Peer::Acquire { bid, sent_ns }) = message else {
            continue;
        };
        let runs = cx.now() < renewed_ns + rules.lease;
        let missed = cx.now() >= renewed_ns + rules.lease / 2;
        let decision = match rules.variant == Variant::DualOwner && missed {
            true => promote(grant, (from, bid)),
            false => decide(grant, runs, (from, bid)),
        };
        let won = match decision {
            Decision::Refuse(holder) => {
                cx.send(from, Wire::Peer(Peer::Refused { holder }));
                continue;
            }
            Decision::Renew(grant) => grant,
            Decision::Win(grant) => {
                cx.put(GRANT, &grant);
                // A grant that is not durable does not count, and the bidder tries again.
                if cx.sync().await.is_err() {
                    continue;
                }
                grant
            }
        };
        grant = Some(won);
        renewed_ns = cx.now();
        cx.failpoint("lease.granted");
        let epoch = won.epoch;
        cx.send(from, Wire::Peer(Peer::Granted { bid, sent_ns, epoch }));
    }
}

fn recover(cx: &FlowContext<Message>) -> Option<Grant> {
    cx.cell(GRANT).expect("the disk of the lease is sound")
}

fn decide(last: Option<Grant>, runs: bool, (bidder, bid): (NodeId, u64)) -> Decision {
    let fresh = |epoch| Grant { epoch, holder: bidder, bid };
    match last {
        None => Decision::Win(fresh(1)),
        Some(last) if (last.holder, last.bid) == (bidder, bid) => Decision::Renew(last),
        Some(last) if runs && last.holder != bidder => Decision::Refuse(last.holder),
        Some(last) => Decision::Win(fresh(last.epoch + 1)),
    }
}

/// The variant `dual_owner`: the holder has missed a renewal, so the next bidder replaces it under the
/// same epoch. The holder continues until its own lease is over.
fn promote(last: Option<Grant>, (bidder, bid): (NodeId, u64)) -> Decision {
    match last {
        Some(last) if last.holder != bidder => Decision::Win(Grant { holder: bidder, bid, ..last }),
        _ => decide(last, true, (bidder, bid)),
    }
}

#[cfg(test)]
mod tests {
    use wrack_sim::NodeId;

    use super::{Decision, Grant, decide, promote};

    const HELD: Grant = Grant { epoch: 7, holder: NodeId(0), bid: 40 };

    fn check(runs: bool, bidder: u16, bid: u64, expected: Decision) {
        assert_eq!(decide(Some(HELD), runs, (NodeId(bidder), bid)), expected);
    }

    fn win(bidder: u16, bid: u64) -> Decision {
        Decision::Win(Grant { epoch: 8, holder: NodeId(bidder), bid })
    }

    #[test]
    fn the_holder_keeps_its_epoch_even_after_a_late_renewal() {
        check(true, 0, 40, Decision::Renew(HELD));
        check(false, 0, 40, Decision::Renew(HELD));
    }

    #[test]
    fn another_node_wins_a_new_epoch_once_the_lease_has_expired() {
        check(true, 1, 50, Decision::Refuse(NodeId(0)));
        check(false, 1, 50, win(1, 50));
    }

    #[test]
    fn a_promotion_takes_the_lease_over_as_it_is() {
        let promoted = Grant { epoch: 7, holder: NodeId(1), bid: 50 };
        assert_eq!(promote(Some(HELD), (NodeId(1), 50)), Decision::Win(promoted));
        assert_eq!(promote(Some(HELD), (NodeId(0), 40)), Decision::Renew(HELD));
    }

    #[test]
    fn the_holder_wins_a_new_epoch_at_once_after_a_restart() {
        check(true, 0, 41, win(0, 41));
    }
}
