//! Findings about an owner that takes over from another one, and loads their data from a store.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::sync::Arc;

use wrack::kit::{DONE, MILLISECOND, Node, calls, design, join};
use wrack::{Reply, Request, SmolStr, Value};
use wrack_history::slice::Finding;

use super::findings::{check, finds, is_first};

design! {
    /// The first owner serves all keys for two seconds, and the second owner serves them afterwards.
    pub struct Handover = DesignInfo {
        name: "handover",
        functions: &["read", "write"],
        guarantees: &["linearizable"],
        ..DesignInfo::BLANK
    };
    variants {
        /// The store hands out only the first value of each key.
        OldCopy = "old_copy",
    }
    parameters {
        /// number of owners
        owners: usize = integer((2, 2), 2),
    }
    nodes { OWNERS = "owner-{}" * owners => owner, STORE = "store" => store }
    clients = OWNERS;
}

type Rows = BTreeMap<SmolStr, Value>;

calls! {
    /// Stores a write.
    Put { request: Arc<Request> } -> ();
    /// Returns all rows.
    Load {} -> Rows;
    /// Stands for a check of the owner's lease.
    Check {} -> ();
}

const HANDOVER_NS: u64 = 2_000 * MILLISECOND;

async fn owner(node: &Node, _: Rules) {
    let rows = RefCell::new(Rows::new());
    let is_owner = Cell::new(is_first(node));
    let hand_over = async {
        if is_first(node) {
            node.role("leader", 1);
            node.sleep(HANDOVER_NS).await;
            is_owner.set(false);
            return node.role("follower", 1);
        }
        node.sleep(HANDOVER_NS + 200 * MILLISECOND).await;
        node.role("leader", 2);
        rows.replace(node.insist(STORE, Load {}).await);
        is_owner.set(true);
    };
    let serve = node.serve(async |request| {
        if !is_owner.get() {
            return Some(Reply::Redirect(node.others(OWNERS).next()));
        }
        if request.function == "read" {
            node.call(STORE, Check {}).await?;
            return Some(Reply::Ok(rows.borrow().get(&request.key).cloned().unwrap_or(Value::Nil)));
        }
        node.call(STORE, Put { request: request.clone() }).await?;
        rows.borrow_mut().insert(request.key.clone(), request.argument.clone());
        Some(DONE)
    });
    join!(hand_over, serve);
}

async fn store(node: &Node, Rules { variant, .. }: Rules) {
    let rows = RefCell::new(Rows::new());
    let put = async |Put { request }, _| {
        if variant != Variant::OldCopy || !rows.borrow().contains_key(&request.key) {
            rows.borrow_mut().insert(request.key.clone(), request.argument.clone());
        }
        Some(())
    };
    join!(
        node.on(put),
        node.on(async |Load {}, _| Some(rows.borrow().clone())),
        node.on(async |Check {}, _| Some(())),
    );
}

#[test]
#[ignore = "slow"]
fn an_owner_that_gets_an_old_copy_has_loaded_it_without_the_change() {
    let scenario = "design.name = 'handover'
        workload = { name = 'register', rate = '20/s', clients = 1, keys = 4, mix = { read = 1, write = 1 } }
        phases = { faults = '3s', quiet = '1s' }";
    check::<Handover>(scenario, "old_copy", "store", finds!(Finding::LoadedWithout { .. }));
}
