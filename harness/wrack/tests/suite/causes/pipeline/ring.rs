//! The stages of the pipeline as a ring of copies, in which only `n1` has the bug.

use std::collections::BTreeSet;

use wrack::kit::{Node, crash_recovery, design, join};
use wrack_history::slice::Finding;

use super::{Orders, Pass, Queue, forward, pass, serve};
use crate::causes::findings::{check, finds, is_first};

design! {
    /// Each member answers from its own copy, and passes each order on to the next member.
    pub struct Ring = DesignInfo {
        name: "ring",
        functions: &["add", "read"],
        guarantees: &["convergence"],
        tolerates: crash_recovery!(),
        ..DesignInfo::BLANK
    };
    variants {
        /// Sends each order only once.
        SendsOnce = "sends_once",
    }
    parameters {
        /// number of members
        members: usize = integer((2, 9), 2),
    }
    nodes { MEMBERS = "n{}" * members => member }
    clients = MEMBERS;
}

async fn member(node: &Node, rules: Rules) {
    let queue = Queue::recover(node, Orders::default());
    let next = node.all(MEMBERS)[(node.id().index() + 1) % rules.members];
    let sends_once = rules.variant == Variant::SendsOnce && is_first(node);
    let send = async |order| pass(node, next, order).await || sends_once;
    join!(
        node.on(async |Pass { order }, _| queue.write(order.clone()).await.map(|()| order.tag)),
        serve(node, &queue),
        forward(node, &queue, BTreeSet::new(), send),
    );
}

#[test]
#[ignore = "slow"]
fn a_copy_that_nothing_repairs_blames_no_step() {
    let scenario = "design.name = 'ring'
        workload = { name = 'append-set', rate = '10/s', clients = 4, mix = { add = 3, read = 1 } }
        phases = { faults = '3s', quiet = '4s' }
        fault = [{ kind = 'loss', messages = 'peers', share = '50%', at = '1s', for = '1s' }]";
    let expected = finds!(Finding::NotRepaired { .. });
    for failure in check::<Ring>(scenario, "sends_once", "n1", expected) {
        assert!(!expected(&failure) || failure.blamed.is_none(), "{}", failure.description);
    }
}
