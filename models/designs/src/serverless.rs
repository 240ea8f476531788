//! Serverless functions: an instance that was frozen trusts nothing that it remembers.
//!
//! ```text
//!   client ──▶ gateway ── Invoke ──▶ instance ── Read; Commit if the version is the same ──▶ store { counters }
//! ```
//! | rule | without it |
//! |---|---|
//! | each invocation reads the store | `warm_global` |
//! | a write has a condition, whatever lease the instance has | `thawed_lease` |
//!
//! # Limits
//! The number of instances is fixed. The fault `pause` with `clock = "stops"` freezes one.

use std::cell::{Cell, RefCell};
use std::sync::Arc;

use wrack_design_kit::database::{self, Commit, Read, Row, Rows, Transaction};
use wrack_design_kit::lease::{self, Lease};
use wrack_design_kit::{
    Lock, MILLISECOND, Node, SECOND, calls, crash_recovery, design, is_read, join,
};
use wrack_history::fact::Incident;
use wrack_sim::{Reply, Request};

design! {
    /// Serverless functions as a design.
    pub struct Serverless = DesignInfo {
        name: "serverless",
        codes: &["P35"],
        title: "Serverless functions: instances start cold, freeze and thaw, and keep no state",
        doc: "A gateway invokes a function on any instance. One that is new or was idle for long must \
              start first, which the metric `cold-starts` counts. The function reads a counter from a \
              store, and writes the new sum on condition that the counter is unchanged.\n\n\
              The guarantees: clients see a single counter, and no increment is lost. They hold \
              through frozen instances, crashes and any network fault.",
        failpoints: &[database::COMMITTED],
        roles: &["holder"],
        functions: &["read", "increment"],
        guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "LUPD"],
        tolerates: crash_recovery!(),
        sources: &["AWS Lambda Developer Guide: the lifecycle of the execution environment"],
        ..DesignInfo::BLANK
    };
    variants {
        /// Only the instance with a lease works, and it writes without a condition. After a thaw its clock says that it still has the
        /// lease.
        ThawedLease = "thawed_lease",
        /// Reads are answered from a global variable for a second. For a frozen instance, that second lasts as long as the freeze.
        WarmGlobal = "warm_global",
    }
    parameters {
        /// number of instances, named instance-1, instance-2 …
        instances: usize = integer((1, 100), 2).drawn_from(2, 3),
        /// time without an invocation after which an instance must start again
        idle: u64 = duration(SECOND),
    }
    nodes {
        STORE = "store" => database::run,
        LEASES = "leases" => lease::run,
        GATEWAY = "gateway" => gateway,
        INSTANCES = "instance" * instances => instance,
    }
    clients = GATEWAY;
}

calls! {
    /// The answer is `None` if the instance does not have the lease.
    Invoke { request: Arc<Request> } -> Option<Reply>;
}

const COLD_START_NS: u64 = 100 * MILLISECOND;

async fn gateway(node: &Node, _: Rules) {
    node.serve(async |request| {
        let mut instances = node.all(INSTANCES);
        node.random(|stream| stream.shuffle(&mut instances));
        for instance in instances {
            if let Some(Some(reply)) =
                node.call(instance, Invoke { request: Arc::clone(&request) }).await
            {
                return Some(reply);
            }
        }
        None
    })
    .await;
}

async fn instance(node: &Node, Rules { variant, idle, .. }: Rules) {
    let (lease, busy, used_ns) = (Lease::default(), Lock::default(), Cell::new(None));
    let global = RefCell::new(Rows::new());
    let invoke = async |Invoke { request }, _| {
        let _one_at_a_time = busy.take(node).await;
        if used_ns.get().is_none_or(|ns| node.now() - ns > idle) {
            node.count(Incident::ColdStart);
            node.sleep(COLD_START_NS).await;
        }
        used_ns.set(Some(node.now()));
        let key = &request.key;
        let warm = global.borrow().get(key).cloned().filter(|_| is_read(&request.function));
        match (variant, warm) {
            (Variant::ThawedLease, _) if !lease.is_held(node) => return Some(None),
            (Variant::WarmGlobal, Some(row)) => return Some(Some(Reply::Ok(row.value))),
            _ => {}
        }
        loop {
            let row = node.call(STORE, Read { keys: vec![key.clone()] }).await?.pop()?;
            global.borrow_mut().insert(key.clone(), row.clone());
            let Row { value, version } = row;
            if is_read(&request.function) {
                return Some(Some(Reply::Ok(value)));
            }
            let sum = value.as_integer().unwrap_or(0) + request.argument.as_integer()?;
            let mut transaction =
                Transaction::answering(Arc::clone(&request), Reply::Ok(sum.into()))
                    .write(key.clone(), sum);
            if variant != Variant::ThawedLease {
                transaction = transaction.when(key.clone(), version);
            }
            if let Some(reply) = node.call(STORE, Commit { transaction }).await? {
                return Some(Some(reply));
            }
        }
    };
    join!(
        node.on(invoke),
        node.every(SECOND, async || global.take()),
        lease.keep(node, LEASES, "holder", SECOND),
    );
}
