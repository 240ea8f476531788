//! Sessions of a web application: any server can continue one.
//!
//! ```text
//!   client ──▶ balancer ── Handle ──▶ web-1, or the next one if it does not answer ── Commit ──▶ store { sessions }
//! ```
//! | rule | without it |
//! |---|---|
//! | sessions are in the store | `sticky_memory` |
//! | a server does not rely on getting all requests of a session | `sticky_only` |
//!
//! # Limits
//! A key is a session, and never expires. The design `replicas` has the tokens that let a session read from replicas.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::database::{self, Commit, Transaction};
use wrack_design_kit::{Machine, Node, calls, crash_recovery, design, is_read};
use wrack_history::catalogue::NamedDoc;
use wrack_sim::{Reply, Request};

design! {
    pub struct WebSessions = DesignInfo {
        name: "sessions",
        codes: &["P31"],
        title: "Sessions: sticky routing, with the state in a store that all servers share",
        doc: "A balancer sends all requests of a session to the same web server, and to the next one \
              while that does not answer. The servers keep nothing, and use a store.\n\n\
              The guarantee: a session sees its last change (linearizability). It holds through \
              crashes, rolling deploys, pauses and any network fault.",
        failpoints: &[database::COMMITTED],
        controls: &NamedDoc::all([("deploy", "a server runs a new version, which treats sessions alike")]),
        functions: &["read", "write"],
        guarantees: &["ASSERT", "LIN", "LIVE", "PHANTOM"],
        tolerates: crash_recovery!("deploy"),
        sources: &["Wiggins: The Twelve-Factor App, 2011, factor VI (processes)"],
        ..DesignInfo::BLANK
    };
    variants {
        /// Sessions are in the memory of their server. They are gone with it, and its users are logged out.
        StickyMemory = "sticky_memory",
        /// A server writes to the store, but reads from its own copy. It misses what another server did in its absence.
        StickyOnly = "sticky_only",
    }
    parameters {
        /// number of web servers, named web-1, web-2 …
        servers: usize = integer((2, 100), 3).drawn_from(2, 3),
    }
    nodes { STORE = "store" => database::run, BALANCER = "balancer" => balancer, WEB = "web" * servers => web }
    clients = BALANCER;
}

calls! {
    Handle { request: Arc<Request> } -> Reply;
}

async fn balancer(node: &Node, _: Rules) {
    node.serve(async |request| {
        let mut servers = node.all(WEB);
        let home = request.key.bytes().map(usize::from).sum::<usize>() % servers.len();
        servers.rotate_left(home);
        for server in servers {
            if let Some(reply) = node.call(server, Handle { request: Arc::clone(&request) }).await {
                return Some(reply);
            }
        }
        None
    })
    .await;
}

async fn web(node: &Node, rules: Rules) {
    let (memory, copies) = (RefCell::new(Machine::default()), RefCell::new(BTreeMap::new()));
    node.on(async |Handle { request }, _| {
        node.fault("deploy");
        let copy =
            copies.borrow().get(&request.key).cloned().filter(|_| is_read(&request.function));
        match (rules.variant, copy) {
            (Variant::StickyMemory, _) => {
                return Some(memory.borrow_mut().execute(&request)?.reply);
            }
            (Variant::StickyOnly, Some(copy)) => {
                return Some(Reply::Ok(copy));
            }
            _ => {}
        }
        let reply =
            node.call(STORE, Commit { transaction: Transaction::of(Arc::clone(&request)) }).await?;
        if !is_read(&request.function) {
            copies.borrow_mut().insert(request.key.clone(), request.argument.clone());
        }
        reply
    })
    .await;
}
