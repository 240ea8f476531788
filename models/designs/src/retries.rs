//! Retries that end: callers retry within a budget, and an outage ends with its cause.
//!
//! ```text
//!   client ── write ──▶ gateway ── Call ──▶ backend: a bounded queue, one call after the other
//!                          │   ◀── Answer ──
//!          ◀──── ok ────   │   ◀── Busy ────  the queue is full
//!                          └ retry, with a longer delay each time, while the budget lasts
//! ```
//! A service with a capacity of 100 requests a second receives 70, and has room to spare. Then it pauses for three
//! seconds. If each caller tries four times, the service receives 280 a second from then on. Requests now wait in the
//! queue for longer than their callers do, so all work is wasted, and every caller continues to retry. The pause is
//! over and no component is broken, but the overload persists until an operator removes the load. Such a failure is
//! called metastable.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `gateway` | limit retries to a small share of the load | `backoff_only` |
//! | `gateway` | delay retries, longer each time and at random | `retries_only`, which has no budget either |
//! | `breaker` | instead of budget and bound: stop calling, and probe soon | `slow_breaker` |
//! | `backend` | reject calls that would wait for too long | `unbounded_queue` |
//! | `backend` | store an answer with its effect | retries take effect twice |
//!
//! # Limits
//! Requests have no priorities, whereas a production system under overload rejects the less important ones first.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_history::duration::MILLISECOND;
use wrack_sim::{Cluster, Design, Flow, NodeId};

use self::message::{Message, Peer};

mod backend;
mod breaker;
mod gateway;
mod message;

/// The design of retries with a budget.
pub struct Retries;

const INFO: DesignInfo = DesignInfo {
    name: "retries",
    codes: &["P40"],
    title: "Retries that end: a budget for callers, and a bounded queue",
    doc: "Gateways call a backend that handles one call after the other. If an answer is late or \
          the queue is full, they retry with growing delays, but only while their budget lasts: \
          each request adds a tenth of a retry to it. The queue of the backend is short enough \
          that each call is done before its gateway gives up on it. The backend rejects all other \
          calls at once.\n\n\
          The guarantees: clients see a single state machine (linearizability), no acknowledged \
          command is lost, and no command takes effect twice. Soon after an outage the service \
          performs as well as before, which a scenario with enough load can check with RETRY. They \
          hold through crashes and restarts of any node, pauses, clocks that step or drift, and \
          any network fault. The backend needs spare capacity, and disks must keep what they \
          synced.",
    failpoints: &NamedDoc::all([
        ("backend.appended", "a command is in the log, not yet synced"),
        ("backend.done", "a call is done; its gateway has no answer yet"),
    ]),
    facts: &NamedDoc::all([
        ("acknowledged", "the backend executed a command, durably"),
        ("effect", "a command took effect"),
        ("recovered", "a backend that restarted found these commands in its log"),
    ]),
    situations: &NamedDoc::all([
        ("a retry is not affordable", "The budget is used up, and the client gets an answer."),
        ("there is no room for a call", "The backend rejects it at once."),
    ]),
    functions: wrack_design_kit::FUNCTIONS,
    guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "LOST", "LUPD", "PHANTOM"],
    tolerates: crate::crash_recovery!(),
    sources: &[
        "Bronson, Aghayev, Charapko, Zhu: Metastable Failures in Distributed Systems, HotOS 2021",
        "Huang et al.: Metastable Failures in the Wild, OSDI 2022",
        "Beyer, Jones, Petoff, Murphy: Site Reliability Engineering, 2016, chapters 21 and 22",
    ],
    ..Rules::INFO
};

declare_rules! {
    variants {
        /// Gateways wait before each retry, longer each time, but have no budget, and the backend
        /// accepts every call. Delays postpone retries without reducing their number: if the
        /// service is late for all requests, it receives all of their retries.
        BackoffOnly = "backoff_only",
        /// A circuit breaker instead of the budget and the bounded queue. After five failed calls
        /// in a row a gateway answers at once without calling. Twice a second it lets one call
        /// through, and a success closes the breaker.
        Breaker = "breaker" { broken: false },
        /// Gateways retry at once, and the backend accepts every call, as with a hand-written loop
        /// around a call.
        RetriesOnly = "retries_only",
        /// The same breaker, but it waits a minute before it tries again. An outage of seconds
        /// becomes one of a minute.
        SlowBreaker = "slow_breaker",
        /// Retries have a budget, but the backend accepts every call. After an outage it first
        /// works through calls whose callers have given up, while new requests time out behind
        /// them.
        UnboundedQueue = "unbounded_queue",
    }
    parameters {
        /// number of gateways, named gateway-1, gateway-2 …
        gateways: usize = integer((1, 100), 2).drawn_from(1, 5),
        /// time that the backend needs for a call, without the sync of its disk
        work: u64 = duration(10 * MILLISECOND)
            .drawn_from(MILLISECOND as i64, 5 * MILLISECOND as i64),
        /// maximum number of calls in the queue of the backend
        queue: usize = integer((1, 1_000_000), 12).drawn_from(3, 12),
        /// time that a gateway waits for an answer
        timeout: u64 = duration(250 * MILLISECOND),
        /// maximum number of calls for one request, the first one included
        attempts: usize = integer((1, 100), 4),
    }
    nodes { "backend", "gateway" * gateways }
}

const BACKEND: NodeId = NodeId(0);

impl Design for Retries {
    type Peer = Peer;
    type Node = Flow<Message>;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Flow<Message> {
        let rules = Rules::of(cluster);
        match id {
            BACKEND => Flow::new(move |cx| backend::backend(cx, rules)),
            _ => Flow::new(move |cx| gateway::gateway(cx, rules)),
        }
    }

    fn entries(cluster: &Cluster) -> Vec<NodeId> {
        cluster.servers().filter(|id| *id != BACKEND).collect()
    }
}

#[cfg(test)]
mod tests;
