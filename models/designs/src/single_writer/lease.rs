//! The lease service: it determines the owner and its epoch, and never grants an epoch twice.
//!
//! It stands in for a consensus store (Chubby, ZooKeeper, etcd): one node whose grants are durable. The holder counts a
//! lease from when it *sent* its bid, and the service from when it granted it. So the holder stops first, as long as both
//! clocks run at about the same rate. Every bid that wins gets an epoch of its own, so safety does not depend on that.

use std::cell::Cell;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{Durable, Node, State, calls, join};
use wrack_history::duration::short;
use wrack_sim::NodeId;

use super::{Rules, Variant};
use crate::promote;

// These are notices, so that an owner can bid often and still use a grant that is slow.
calls! {
    /// Asks for the lease, or renews it. `bid` is a random number for one attempt to become owner.
    pub Acquire { bid: u64, sent_ns: u64 } -> ();
    /// The bidder holds the lease from `sent_ns` on, by its own clock.
    pub Granted { bid: u64, sent_ns: u64, epoch: u64 } -> ();
    /// Gives the lease back before it expires, because its holder stops.
    pub Release { bid: u64 } -> ();
    pub Refused { holder: NodeId } -> ();
}

#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
struct Grant {
    holder: Option<NodeId>,
    bid: u64,
    epoch: u64,
}

impl State for Grant {
    type Record = Self;
    type Outcome = ();

    fn apply(&mut self, next: Self, _: &Node) {
        *self = next;
    }
}

pub(super) async fn run(node: &Node, Rules { variant, lease, first_leader, .. }: Rules) {
    // The first lease is reserved for that node. If it never asks, the reservation expires like a lease.
    let reserved = Grant { holder: first_leader.map(|first| first.0), ..Grant::default() };
    let grant = Durable::recover(node, reserved);
    // The last renewal is not on the disk. It may have been just before the boot.
    let renewed_ns = Cell::new(node.now());
    // The node whose next bid wins although the lease has not expired. Only the store's fence makes that safe.
    let promoted = Cell::new(None);
    let acquire = async |Acquire { bid, sent_ns }, bidder| {
        let turn = grant.turn().await;
        let (last, silent_ns) = (*grant.get(), node.now() - renewed_ns.get());
        let is_promoted = promoted.get() == Some(bidder);
        let epoch = match last.holder {
            Some(holder) if holder == bidder && last.bid == bid => last.epoch,
            // A new bid of the holder means that its previous ownership is over.
            Some(holder) if holder == bidder => last.epoch + 1,
            Some(_) if is_promoted => last.epoch + 1,
            Some(_) if variant == Variant::DualOwner && silent_ns >= lease / 2 => last.epoch.max(1),
            Some(holder) if silent_ns < lease => {
                node.log(|| {
                    format!(
                        "refused a bid: epoch {} was renewed {} ago, and lasts for another {}",
                        last.epoch,
                        short(silent_ns),
                        short(lease - silent_ns)
                    )
                });
                node.tell(bidder, &Refused { holder });
                return None;
            }
            // A renewal that its own release has overtaken.
            None if last.bid == bid && last.epoch > 0 => return None,
            _ => last.epoch + 1,
        };
        let next = Grant { holder: Some(bidder), bid, epoch };
        if next != last {
            turn.write(next).await?;
            node.log(|| format!("WARN granted the lease with the new epoch {epoch}; the last renewal was {} ago", short(silent_ns)));
        }
        if is_promoted {
            promoted.set(None);
        }
        renewed_ns.set(node.now());
        node.failpoint("lease.granted");
        node.tell(bidder, &Granted { bid, sent_ns, epoch });
        None
    };
    let release = async |Release { bid }, holder| {
        let turn = grant.turn().await;
        let last = *grant.get();
        if last.holder == Some(holder) && last.bid == bid {
            turn.write(Grant { holder: None, ..last }).await?;
        }
        Some(())
    };
    let promote = async |settings| promoted.set(promote::successor(&settings));
    join!(node.on(acquire), node.on(release), node.on_control(promote::CONTROL.name, promote));
}
