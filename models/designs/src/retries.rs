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
//! | rule | without it |
//! |---|---|
//! | limit retries to a small share of the load | `backoff_only` |
//! | delay retries, longer each time and at random | `retries_only`, which has no budget either |
//! | instead of budget and bound: stop calling, and probe soon | `slow_breaker` |
//! | reject calls that would wait for too long | `unbounded_queue` |
//! | store an answer with its effect | retries take effect twice |
//!
//! # Limits
//! Requests have no priorities, whereas a production system under overload rejects the less important ones first.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use wrack_design_kit::{
    Durable, MILLISECOND, Machine, Node, Recall, SECOND, State, calls, crash_recovery, design,
    is_read, join, recover,
};
use wrack_history::Fact;
use wrack_history::catalogue::NamedDoc;
use wrack_sim::{Reply, Request};

design! {
    /// The design of retries with a budget.
    pub struct Retries = DesignInfo {
        name: "retries",
        codes: &["P40"],
        title: "Retries that end: a budget for callers, and a bounded queue",
        doc: "Gateways call a backend that handles one call after the other. If an answer is late \
              or the queue is full, they retry with growing delays, but only while their budget \
              lasts: each request adds a tenth of a retry to it. The queue of the backend is \
              short enough that each call is done before its gateway gives up on it. The backend \
              rejects all other calls at once.\n\n\
              The guarantees: clients see a single state machine (linearizability), no \
              acknowledged command is lost, and no command takes effect twice. Soon after an \
              outage the service performs as well as before, which a scenario with enough load \
              can check with goodput. They hold through crashes and restarts of any node, pauses, \
              clocks that step or drift, and any network fault. The backend needs spare capacity, \
              and disks must keep what they synced.",
        failpoints: &NamedDoc::all([
            ("backend.appended", "a command is in the log, not yet synced"),
            ("backend.done", "a call is done; its gateway has no answer yet"),
        ]),
        facts: &NamedDoc::all([
            ("acknowledged", "the backend executed a command, durably"),
            ("effect", "a command took effect"),
            ("recovered", "a backend that restarted found these commands in its log"),
        ]),
        controls: &[NamedDoc::new("set.attempts", "an operator can change `attempts` with a restart")],
        situations: &NamedDoc::all([
            ("a retry is not affordable", "The budget is used up, and the client gets an answer."),
            ("there is no room for a call", "The backend rejects it at once."),
        ]),
        functions: wrack_design_kit::FUNCTIONS,
        guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "LOST", "LUPD", "PHANTOM"],
        tolerates: crash_recovery!(),
        sources: &[
            "Bronson, Aghayev, Charapko, Zhu: Metastable Failures in Distributed Systems, HotOS 2021",
            "Huang et al.: Metastable Failures in the Wild, OSDI 2022",
            "Beyer, Jones, Petoff, Murphy: Site Reliability Engineering, 2016, chapters 21 and 22",
        ],
        ..DesignInfo::BLANK
    };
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
        /// The circuit breaker stays open for a minute before it tries the backend again, so an
        /// outage of a few seconds lasts a minute.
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
    nodes { BACKEND = "backend" => backend, GATEWAYS = "gateway" * gateways => gateway }
    clients = GATEWAYS;
}

/// Each request adds 1 to the budget, and a retry costs this much.
const RETRY: u64 = 10;
const BUDGET_MAX: u64 = 10 * RETRY;
/// The delay before the first retry; it doubles each time.
const BACKOFF_NS: u64 = 50 * MILLISECOND;
/// The number of failed calls in a row that opens a circuit breaker (Nygard, "Release It!", 2007).
const FAILURES: u32 = 5;
/// How long an open circuit breaker waits before it lets a call through.
const PROBE_NS: u64 = 500 * MILLISECOND;

// All attempts of a request have one number, so a late answer to any of them ends it.
calls! {
    Call { number: u64, request: Arc<Request> } -> ();
    Answer { number: u64, reply: Reply } -> ();
    /// The queue is full, and this attempt is dropped.
    Busy { number: u64 } -> ();
}

#[derive(Default)]
struct Service {
    machine: Machine,
    effects: u64,
}

impl State for Service {
    type Record = Arc<Request>;
    type Outcome = Option<Reply>;

    fn apply(&mut self, request: Arc<Request>, node: &Node) -> Option<Reply> {
        let applied = self.machine.execute(&request)?;
        if let Some(change) = applied.change {
            self.effects += 1;
            node.effect(request.tag, &request.key, &change, self.effects);
        }
        Some(applied.reply)
    }
}

/// It cannot know which callers still wait. But if they wait for longer than a full queue takes, no work is wasted.
async fn backend(node: &Node, rules: Rules) {
    let log: Vec<Arc<Request>> = recover(node);
    node.note(Fact::Recovered { operations: log.iter().map(|one| one.tag.operation()).collect() });
    let service = Durable::of(node, Service::default(), log).with_failpoint("backend.appended");
    let queue = RefCell::new(VecDeque::new());
    let admit = async |call: Call, gateway| {
        if rules.variant == Variant::Reference && queue.borrow().len() >= rules.queue {
            node.sometimes("there is no room for a call");
            node.tell(gateway, &Busy { number: call.number });
        } else {
            queue.borrow_mut().push_back((gateway, call));
        }
        None
    };
    let work = async {
        loop {
            node.until(|| !queue.borrow().is_empty()).await;
            // A duplicate takes as long as a new call.
            node.sleep(rules.work).await;
            let (gateway, Call { number, request }) =
                queue.borrow_mut().pop_front().expect("a call waits");
            if let Some(reply) = execute(node, &service, request).await {
                node.failpoint("backend.done");
                node.tell(gateway, &Answer { number, reply });
            }
        }
    };
    join!(node.on(admit), work);
}

async fn execute(
    node: &Node,
    service: &Durable<'_, Service>,
    request: Arc<Request>,
) -> Option<Reply> {
    if is_read(&request.function) {
        return Some(Reply::Ok(service.get().machine.table.read(&request.key)));
    }
    match service.get().machine.sessions.recall(request.idempotency) {
        Recall::New => {}
        known => return known.reply(),
    }
    let operation = request.tag.operation();
    service.write(request).await?.inspect(|_| node.note(Fact::Acknowledged { operation }))
}

/// What has come back for a request.
#[derive(Clone, Default)]
struct Pending {
    reply: Option<Reply>,
    is_rejected: bool,
}

struct Gateway<'a> {
    node: &'a Node,
    rules: Rules,
    pending: RefCell<BTreeMap<u64, Pending>>,
    /// It needs no knowledge of why calls fail: retries are never more than a fraction of the load.
    budget: Cell<u64>,
    /// For the circuit breaker: the failed calls in a row, and the time of the last call.
    failures: Cell<u32>,
    called_ns: Cell<u64>,
}

async fn gateway(node: &Node, rules: Rules) {
    let (pending, failures, called_ns) = Default::default();
    let this = Gateway { node, rules, pending, budget: BUDGET_MAX.into(), failures, called_ns };
    let keys = RefCell::new(BTreeSet::new());
    join!(
        node.on(async |Answer { number, reply }, _| {
            this.pending.borrow_mut().get_mut(&number).map(|one| one.reply = Some(reply))
        }),
        node.on(async |Busy { number }, _| {
            this.pending.borrow_mut().get_mut(&number).map(|one| one.is_rejected = true)
        }),
        node.serve(async |request| {
            // A retry of a client waits for the pending call: impatient clients add no load.
            keys.borrow_mut().insert(request.idempotency).then_some(())?;
            this.budget.update(|budget| BUDGET_MAX.min(budget + 1));
            let number = node.random(|stream| stream.word());
            let reply = this.call(Call { number, request: Arc::clone(&request) }).await;
            this.pending.borrow_mut().remove(&number);
            keys.borrow_mut().remove(&request.idempotency);
            if reply.is_some() {
                this.failures.set(0);
            }
            // An earlier attempt, or a duplicate in the network, may still take effect.
            reply.or(Some(Reply::Unknown("the backend is busy".into())))
        }),
    );
}

impl Gateway<'_> {
    /// Calls the backend until it answers. `None` if the gateway gives up.
    async fn call(&self, call: Call) -> Option<Reply> {
        let node = self.node;
        let state = || self.pending.borrow()[&call.number].clone();
        for attempt in 1.. {
            self.pass_breaker()?;
            self.pending.borrow_mut().insert(call.number, Pending::default());
            if attempt > 1 {
                node.log(|| format!("RETRY sending attempt {attempt} to the backend"));
            }
            node.tell(BACKEND, &call);
            let has_ended = || state().reply.is_some() || state().is_rejected;
            node.within(self.rules.timeout, node.until(has_ended)).await;
            if state().reply.is_none() {
                node.log(|| format!("WARN attempt {attempt} of a call to the backend failed"));
                self.failures.update(|failures| failures + 1);
                node.within(self.retry_delay(attempt)?, node.until(|| state().reply.is_some()))
                    .await;
            }
            if state().reply.is_some() {
                break;
            }
        }
        state().reply
    }

    /// `None` if a circuit breaker is open. Now and then it lets a call through.
    fn pass_breaker(&self) -> Option<()> {
        let open_ns = match self.rules.variant {
            Variant::Breaker => PROBE_NS,
            Variant::SlowBreaker => 60 * SECOND,
            _ => 0,
        };
        let now_ns = self.node.now();
        let passes = self.failures.get() < FAILURES || now_ns >= self.called_ns.get() + open_ns;
        passes.then(|| self.called_ns.set(now_ns))
    }

    /// Pays for a retry after this attempt, and returns its delay. `None` if there is none.
    fn retry_delay(&self, attempt: usize) -> Option<u64> {
        let has_budget = matches!(self.rules.variant, Variant::Reference | Variant::UnboundedQueue);
        if has_budget && self.budget.get() < RETRY {
            self.node.sometimes("a retry is not affordable");
            return None;
        }
        (attempt < self.rules.attempts).then_some(())?;
        self.budget.update(|budget| budget.saturating_sub(RETRY));
        let longest_ns = match self.rules.variant {
            Variant::RetriesOnly => 0,
            _ => BACKOFF_NS << attempt.min(6),
        };
        Some(self.node.random(|stream| stream.between(longest_ns / 2, longest_ns)))
    }
}

#[cfg(test)]
mod tests {
    use super::Retries;
    use crate::bench::{Bench, peers, read};
    use crate::test_run::check_failpoints;

    #[test]
    fn each_command_takes_effect_once_through_crashes_at_every_failpoint() {
        check_failpoints::<Retries>("increment", 301, |_, _| ());
    }

    #[test]
    fn retries_are_a_tenth_of_the_load_at_most() {
        let attempts = |variant| {
            let (mut gateway, mut sent, mut timer) = (Bench::<Retries>::new(variant, 1), 0, 0);
            for number in 0..200 {
                sent += peers(gateway.ask(&read(number))).len();
                while timer < gateway.armed as u64 {
                    sent += peers(gateway.fire(timer)).len();
                    timer += 1;
                }
            }
            sent
        };
        // A full budget pays for ten retries, and it is full at the first request.
        assert_eq!((attempts("reference"), attempts("retries_only")), (200 + 10 + 19, 4 * 200));
    }
}
