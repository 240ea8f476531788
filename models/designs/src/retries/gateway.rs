//! A gateway: it calls the backend for its clients, and retries failed calls within a budget.
//!
//! Retries help against independent failures, like a lost message or the restart of a node. If the backend is
//! overloaded, each retry makes it worse. The budget needs no knowledge of the cause: each request adds a fraction
//! of a retry, so retries are never more than this fraction of the load.
//! Source: Beyer et al., "Site Reliability Engineering", 2016, chapter 21 (per-client retry budget).

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::{keyed, own_key};
use wrack_history::SmolStr;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_sim::{FlowContext, Reply, Request, Wire};

use super::breaker::Breaker;
use super::message::{Message, Peer};
use super::{BACKEND, Rules, Variant};

/// What a request adds to the budget, what a retry costs, and the maximum of the budget.
const SHARE: u64 = 1;
const RETRY: u64 = 10 * SHARE;
const BUDGET_MAX: u64 = 10 * RETRY;
/// The delay before the first retry; it doubles each time.
const BACKOFF_NS: u64 = 50 * MILLISECOND;

/// A call without an answer.
struct Call {
    request: Arc<Request>,
    attempts: usize,
    /// When the current attempt times out or, if `waits` is set, when the next one is due.
    due_ns: u64,
    waits: bool,
}

struct Gateway {
    cx: FlowContext<Message>,
    rules: Rules,
    calls: BTreeMap<u64, Call>,
    budget: u64,
    breaker: Breaker,
}

/// A gateway as a flow. It has no durable state: after a crash its clients retry.
pub async fn gateway(cx: FlowContext<Message>, rules: Rules) {
    let (calls, breaker) = Default::default();
    let mut this = Gateway { cx, rules, calls, budget: BUDGET_MAX, breaker };
    loop {
        let now_ns = this.cx.now();
        let due_ns = this.calls.values().map(|call| call.due_ns).min();
        let wait_ns = due_ns.map_or(SECOND, |due_ns| due_ns.saturating_sub(now_ns));
        let batch = this.cx.within(wait_ns, this.cx.recv_all()).await;
        for (_, message) in batch.unwrap_or_default() {
            this.receive(message);
        }
        this.check_timeouts();
    }
}

impl Gateway {
    fn receive(&mut self, message: Message) {
        match message {
            // A retry of a client waits for the pending call: impatient clients add no load.
            Wire::Request(request) if self.is_pending(&request) => {}
            Wire::Request(request) => {
                self.budget = (self.budget + SHARE).min(BUDGET_MAX);
                let number = self.cx.random(|stream| stream.word());
                let request = keyed(request, || own_key(number, 0));
                let call = Call { request, attempts: 0, due_ns: 0, waits: true };
                self.calls.insert(number, call);
                self.attempt(number);
            }
            Wire::Peer(Peer::Answer { number, reply }) => {
                if let Some(call) = self.calls.remove(&number) {
                    self.breaker.count(false);
                    self.cx.respond(&call.request, reply);
                }
            }
            Wire::Peer(Peer::Busy { number }) => self.failed(number),
            _ => {}
        }
    }

    fn is_pending(&self, request: &Request) -> bool {
        let mut calls = self.calls.values();
        request.idempotency.is_some()
            && calls.any(|call| call.request.idempotency == request.idempotency)
    }

    fn attempt(&mut self, number: u64) {
        // How long a circuit breaker stays open, if there is one.
        let open_ns = match self.rules.variant {
            Variant::Breaker => Some(500 * MILLISECOND),
            Variant::SlowBreaker => Some(60_000 * MILLISECOND),
            _ => None,
        };
        if open_ns.is_some_and(|ns| !self.breaker.allows(self.cx.now(), ns)) {
            return self.give_up(number);
        }
        let due_ns = self.cx.now() + self.rules.timeout;
        if let Some(call) = self.calls.get_mut(&number) {
            (call.attempts, call.waits, call.due_ns) = (call.attempts + 1, false, due_ns);
            let request = Arc::clone(&call.request);
            self.cx.send(BACKEND, Wire::Peer(Peer::Call { number, request }));
        }
    }

    /// An attempt has failed. Schedules the next one, or answers the client.
    fn failed(&mut self, number: u64) {
        let Some(call) = self.calls.get_mut(&number).filter(|call| !call.waits) else {
            return;
        };
        self.breaker.count(true);
        let budgeted = matches!(self.rules.variant, Variant::Reference | Variant::UnboundedQueue);
        let affordable = !budgeted || self.budget >= RETRY;
        if call.attempts < self.rules.attempts && affordable {
            self.budget = self.budget.saturating_sub(RETRY);
            let longest_ns = match self.rules.variant {
                Variant::RetriesOnly => 0,
                _ => BACKOFF_NS << call.attempts.min(6),
            };
            let wait_ns = self.cx.random(|stream| stream.between(longest_ns / 2, longest_ns));
            (call.waits, call.due_ns) = (true, self.cx.now() + wait_ns);
            return;
        }
        if !affordable {
            self.cx.sometimes("a retry is not affordable");
        }
        self.give_up(number);
    }

    fn give_up(&mut self, number: u64) {
        let call = self.calls.remove(&number).expect("the call is pending");
        // The outcome is unknown: an earlier attempt, or a duplicate in the network, may still take effect.
        let reply = Reply::Unknown(SmolStr::new_static("the backend is busy"));
        self.cx.respond(&call.request, reply);
    }

    fn check_timeouts(&mut self) {
        let now_ns = self.cx.now();
        let due = self.calls.iter().filter(|(_, call)| call.due_ns <= now_ns);
        let due: Vec<u64> = due.map(|(number, _)| *number).collect();
        for number in due {
            if self.calls[&number].waits {
                self.attempt(number);
            } else {
                self.failed(number);
            }
        }
    }
}
