//! Serverless functions: an instance that was frozen trusts nothing that it remembers.
//!
//! ```text
//!   client ──▶ gateway ── Invoke ──▶ instance ── Commit ──▶ store { counters }
//! ```
//! | rule | without it |
//! |---|---|
//! | each invocation reads the store | `warm_global` |
//! | the store makes the change, whatever lease the instance has | `thawed_lease` |
//!
//! # Limits
//! The number of instances is fixed. The fault `pause` with `clock = "stops"` freezes one.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::database::{self, Commit, Read, Transaction};
use wrack_design_kit::lease::{self, Lease};
use wrack_design_kit::{
    Lock, MILLISECOND, Node, SECOND, calls, crash_recovery, design, is_read, join,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::fact::Incident;
use wrack_sim::{Reply, Request};

design! {
    pub struct Serverless = DesignInfo {
        name: "serverless",
        codes: &["P35"],
        title: "Serverless functions: instances start cold, freeze and thaw, and keep no state",
        doc: "A gateway invokes a function on any instance. One that is new or was idle for long must \
              start first, which the metric `cold-starts` counts. The function has a store read or \
              increment a counter in one step.\n\n\
              The guarantees: clients see a single counter, and no increment is lost. They hold \
              through frozen instances, crashes and any network fault.",
        failpoints: &[database::COMMITTED, NamedDoc::new("instance.working", "an invocation has begun; it has written nothing")],
        roles: &["holder"],
        facts: &[Incident::ColdStart.declared()],
        functions: &["read", "increment"],
        guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "LUPD"],
        tolerates: crash_recovery!(),
        sources: &["AWS Lambda Developer Guide: the lifecycle of the execution environment"],
        ..DesignInfo::BLANK
    };
    variants {
        /// The instance with a lease reads a counter, and writes the new sum. One that is frozen in between writes when it thaws,
        /// long after its lease.
        ThawedLease = "thawed_lease",
        /// Reads are answered from a global variable for a second. For a frozen instance, that second lasts as long as the freeze.
        WarmGlobal = "warm_global",
    }
    parameters {
        /// number of instances, named instance-1, instance-2 …
        instances: usize = integer((1, 100), 2).drawn_from(2, 3),
        /// time without an invocation after which an instance must start again
        idle: u64 = duration(SECOND).drawn_from(100_000_000, 2_000_000_000),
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
    let global = RefCell::new(BTreeMap::new());
    let commit = async |transaction| node.call(STORE, Commit { transaction }).await;
    let read_and_write = async |request: Arc<Request>| {
        let (_one_at_a_time, key) = (busy.take(node).await, request.key.clone());
        let row = node.call(STORE, Read { keys: vec![key.clone()] }).await?.pop()?;
        node.failpoint("instance.working");
        let sum = row.value.as_integer().unwrap_or(0) + request.argument.as_integer()?;
        commit(Transaction::answering(request, Reply::Ok(sum.into())).write(key, sum)).await
    };
    let invoke = async |Invoke { request }, _| {
        if used_ns.replace(Some(node.now())).is_none_or(|ns| node.now() - ns > idle) {
            node.count(Incident::ColdStart);
            node.sleep(COLD_START_NS).await;
        }
        let (key, reads) = (request.key.clone(), is_read(&request.function));
        if variant != Variant::ThawedLease {
            node.failpoint("instance.working");
        }
        let warm = global.borrow().get(&key).cloned();
        let reply = match (variant, warm) {
            (Variant::ThawedLease, _) if !lease.is_held(node) => None,
            (Variant::ThawedLease, _) if !reads => read_and_write(request).await?,
            (Variant::WarmGlobal, Some(reply)) if reads => reply,
            _ => commit(Transaction::of(request)).await?,
        };
        global.borrow_mut().insert(key, reply.clone());
        Some(reply)
    };
    join!(
        node.on(invoke),
        node.every(SECOND, async || global.take()),
        lease.keep(node, LEASES, "holder", SECOND)
    );
}
