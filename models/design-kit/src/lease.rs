//! A lease store on one node, and the side of its holders.
//!
//! A holder counts its lease from when it asked, and the store from when it granted it, so the holder stops first. A pause or a
//! wrong clock still lets two nodes consider themselves holders: what must be safe needs a condition in the database.

use std::cell::Cell;

use wrack_history::catalogue::NamedDoc;
use wrack_sim::NodeId;

use crate::{Address, Durable, Node, State, calls};

/// The failpoint of the store.
pub const GRANTED: NamedDoc =
    NamedDoc::new("lease.granted", "the grant is durable; its holder has not received it");

calls! {
    /// Takes or renews the lease. The answer is its epoch, or `None` if another node holds it.
    pub Acquire {
        /// The length of the lease, in nanoseconds. It is the same for all nodes.
        ttl_ns: u64,
    } -> Option<u64>;
}

#[derive(Default)]
struct Grant {
    holder: Option<NodeId>,
    epoch: u64,
}

impl State for Grant {
    type Record = NodeId;
    type Outcome = ();

    fn apply(&mut self, holder: NodeId, _: &Node) {
        *self = Self { holder: Some(holder), epoch: self.epoch + 1 };
    }
}

/// The node of the store.
pub async fn run(node: &Node, _rules: impl Sized) {
    let grant = Durable::recover(node, Grant::default());
    // The last renewal is not on the disk. It may have been just before the boot.
    let renewed_ns = Cell::new(node.now());
    node.on(async |Acquire { ttl_ns }, from| {
        let turn = grant.turn().await;
        let holder = grant.get().holder;
        if holder != Some(from) {
            if holder.is_some() && node.now() < renewed_ns.get() + ttl_ns {
                return Some(None);
            }
            turn.write(from).await?;
            node.failpoint(GRANTED.name);
        }
        renewed_ns.set(node.now());
        Some(Some(grant.get().epoch))
    })
    .await;
}

/// What a node knows of its lease.
#[derive(Debug, Default)]
pub struct Lease {
    until_ns: Cell<u64>,
}

impl Lease {
    /// Whether the node holds the lease, by its own clock.
    pub fn is_held(&self, node: &Node) -> bool {
        node.now() < self.until_ns.get()
    }

    /// Takes and renews the lease for ever. The node reports `role` while it holds it, and `standby` otherwise.
    pub async fn keep(&self, node: &Node, store: impl Address, role: &'static str, ttl_ns: u64) {
        let mut held = None;
        node.role("standby", 0);
        node.every(ttl_ns / 4, async || {
            let asked_ns = node.now();
            let epoch = match node.call(store, Acquire { ttl_ns }).await {
                Some(epoch) => {
                    self.until_ns.set(epoch.map_or(0, |_| asked_ns + ttl_ns));
                    epoch
                }
                None => held.filter(|_| self.is_held(node)),
            };
            if std::mem::replace(&mut held, epoch) != epoch {
                node.role(epoch.map_or("standby", |_| role), epoch.unwrap_or(0));
            }
        })
        .await;
    }
}
