//! A client: it runs the operations of a workload, and applies the retry policy.
//!
//! Each of its sessions has one operation open at a time. An operation that is due goes to the first idle session of its
//! connection pool, or to a new one, and waits only if the plan allows no more. The sessions share the values that they see.
//!
//! An operation ends as its answer says, `ok` or `fail`, even after redirects: those servers did nothing. If an earlier
//! attempt has an unknown outcome, `fail` and a refused cas end `info`, because that attempt may have had an effect. An
//! operation without an answer ends `info` as well, because a duplicate of a redirected request may arrive when that
//! server accepts requests. After `info` the process is never reused, but the session continues.
//!
//! An operation whose attempts were all refused or shed ends `fail`, unless something in the run duplicates requests.

use std::collections::VecDeque;
use std::sync::Arc;

use rustc_hash::FxHashMap;
use wrack_history::load::{Pace, RetryKey, RetryPolicy};
use wrack_history::{Operation, Outcome, SmolStr, Value, answer};

use crate::chance::{Purpose, Stream};
use crate::node::{Completed, Control, Cx, Node, NodeId, Payload, Tag};
use crate::wire::{Idempotency, OVERLOADED, REFUSED, RESET, Reply, Request, Response, Wire};

mod alarms;
mod budget;
mod driver;
mod failover;
mod hedge;
mod home;
mod operator;
mod plan;
mod pools;
mod sessions;
mod surge;
#[cfg(test)]
mod tests;

use alarms::Alarms;
pub use budget::RetryBudget;
pub use driver::{Action, Driver, Event};
use hedge::Hedge;
pub use home::Home;
use operator::Routing;
pub use operator::{DRAIN, RECONFIGURE, SHED, reconfigure};
pub use plan::ClientOptions;
use plan::Coming;
pub use plan::{Argument, ClientPlan, Operations, PlannedOperation};
pub use pools::Pools;
use sessions::{Lane, Open, Sessions};
use surge::Surge;
pub use surge::{SURGE, SurgePlan};

crate::timers! {
    /// Timers of a client.
    pub enum ClientTimer {
        /// The next operation is due.
        Next,
        /// An attempt has timed out.
        Timeout,
        /// The back-off before the next attempt is over, or a hedge is due.
        Retry,
        /// A delayed duplicate is due.
        Late,
    }
}

/// A client, run by the engine like any other node.
pub struct Client<P> {
    plan: ClientPlan,
    next: Option<PlannedOperation>,
    coming: Coming,
    sessions: Sessions,
    timeouts: Alarms,
    backoffs: Alarms,
    pools: Pools,
    /// The last value that it saw under each key, for a later cas.
    seen: FxHashMap<SmolStr, Value>,
    budget: Option<RetryBudget>,
    late: VecDeque<(u64, NodeId, Arc<Request>)>,
    surge: Option<Surge>,
    routing: Option<Box<Routing>>,
    peer: std::marker::PhantomData<fn(P)>,
}

impl<P> Client<P> {
    /// Whether it has completed all its operations and sent all delayed duplicates.
    pub fn is_done(&self) -> bool {
        self.sessions.are_idle() && self.next.is_none() && self.late.is_empty()
    }

    /// Creates a client that has not started its plan.
    pub fn new(plan: ClientPlan) -> Self {
        assert!(!plan.entries.is_empty(), "a client needs a server to send requests to");
        let shared_budget = plan.operations.options().budget.clone();
        let mut coming = plan.operations.begin();
        Self {
            pools: Pools::from_plan(&plan),
            sessions: Sessions::of(&plan),
            timeouts: Alarms::new(ClientTimer::Timeout),
            backoffs: Alarms::new(ClientTimer::Retry),
            budget: shared_budget.or_else(|| plan.policy.budget_per_million.map(RetryBudget::new)),
            plan,
            next: coming.next(),
            coming,
            seen: FxHashMap::default(),
            late: VecDeque::new(),
            surge: None,
            routing: None,
            peer: std::marker::PhantomData,
        }
    }
}

impl<P: Payload> Node for Client<P> {
    type Message = Wire<P>;
    type Timer = ClientTimer;

    fn start(&mut self, cx: &mut Cx<'_, Self>) {
        self.wait_for_next(cx);
    }

    fn on_message(&mut self, from: NodeId, message: Wire<P>, cx: &mut Cx<'_, Self>) {
        let Wire::Response(Response { number, reply }) = message else {
            return;
        };
        let Some(session) = self.sessions.find(number) else { return };
        if self.wait_for_other_copy(session, from, &reply, cx) {
            return;
        }
        match reply {
            Reply::Fail(why) if self.is_rejection(&why) => self.on_error(session, from, why, cx),
            Reply::Unknown(why) if why == RESET && self.knows_errors() => {
                self.sessions[session].doubt = true;
                self.on_error(session, from, why, cx);
            }
            reply => self.on_reply(session, from, reply, cx),
        }
    }

    fn awaited_from(&self, server: NodeId) -> Vec<u64> {
        let Some(server) = self.entry(server) else { return Vec::new() };
        let awaited = self.sessions.open().filter(|open| open.awaits(server));
        awaited.map(|open| open.request.number).collect()
    }

    fn on_timer(&mut self, timer: ClientTimer, cx: &mut Cx<'_, Self>) {
        match timer {
            ClientTimer::Next => self.invoke(cx),
            ClientTimer::Timeout => {
                if let Some(session) = self.timeouts.take_first(cx) {
                    let open = &mut self.sessions[session];
                    open.doubt = true;
                    open.why = SmolStr::new_static(answer::TIMEOUT);
                    self.fail_over(session, cx);
                    self.retry(session, cx);
                }
            }
            ClientTimer::Retry => {
                let Some(session) = self.backoffs.take_first(cx) else { return };
                if self.sessions[session].hedge == Hedge::Planned {
                    self.hedge(session, cx);
                } else {
                    self.attempt(session, cx);
                }
            }
            ClientTimer::Late => self.send_late(cx),
        }
    }

    fn on_control(&mut self, control: &Control, cx: &mut Cx<'_, Self>) {
        if control.name == SURGE && self.plan.surge.is_some() {
            let now_ns = self.plan.operations.options().rate_curve.load_ns(cx.now());
            let before = self.surge.take().unwrap_or_default();
            self.surge = Some(before.turned(now_ns, control));
            if self.sessions.have_room() {
                self.wait_for_next(cx);
            }
        }
        self.obey_operator(control, cx);
    }
}

impl<P: Payload> Client<P> {
    fn on_reply(&mut self, session: usize, from: NodeId, reply: Reply, cx: &mut Cx<'_, Self>) {
        let open = &mut self.sessions[session];
        match reply {
            Reply::Ok(result) => {
                let mut outcome = Outcome::Ok;
                if open.doubt && refused(&open.request, &result) {
                    open.why = answer::DECLINED_ON_RETRY.into();
                    outcome = Outcome::Info;
                }
                if let Some(place) = self.entry(from) {
                    self.note_success(session, place);
                }
                self.complete(session, (outcome, result), cx);
            }
            Reply::Fail(why) => {
                let outcome = if open.doubt { Outcome::Info } else { Outcome::Fail };
                open.why = why;
                self.complete(session, (outcome, Value::Nil), cx);
            }
            Reply::Redirect(hint) if self.plan.entries[open.target] == from => {
                self.redirect(session, hint, cx);
            }
            Reply::Redirect(_) => {}
            Reply::Unknown(why) => {
                open.doubt = true;
                open.why = why;
                self.retry(session, cx);
            }
        }
    }

    fn knows_errors(&self) -> bool {
        !self.plan.operations.options().has_foreign_errors
    }

    /// Whether an error says that a request was turned away before a server looked at it.
    fn is_rejection(&self, why: &str) -> bool {
        self.plan.operations.options().retries_failures
            || matches!(why, OVERLOADED | REFUSED) && self.knows_errors()
    }

    /// Handles a rejection or a reset, unless the client has already given up on that attempt.
    fn on_error(&mut self, session: usize, from: NodeId, why: SmolStr, cx: &mut Cx<'_, Self>) {
        let open = &mut self.sessions[session];
        if !open.is_waiting || self.plan.entries[open.target] != from {
            return;
        }
        open.why = why;
        match open.why.as_str() {
            REFUSED => self.on_refusal(session, cx),
            RESET => {
                self.fail_over(session, cx);
                self.retry(session, cx);
            }
            _ => self.retry(session, cx),
        }
    }

    fn wait_for_next(&mut self, cx: &mut Cx<'_, Self>) {
        if cx.now() >= self.plan.stops_ns {
            self.next = None;
        }
        let Some(planned) = &self.next else {
            return;
        };
        let after_ns = match (self.plan.pace, &self.surge) {
            (Pace::Open, None) => planned.due_ns.saturating_sub(cx.now()),
            (Pace::Closed, None) => planned.due_ns,
            (Pace::Open, Some(surge)) => {
                // A surge multiplies the current rate, and does not bring later rate changes forward.
                let curve = &self.plan.operations.options().rate_curve;
                let now_ns = cx.now();
                let load_ns = curve.load_ns(now_ns);
                let wait_ns = surge.until_ns(load_ns, curve.load_ns(planned.due_ns));
                curve.run_ns(load_ns.saturating_add(wait_ns)).saturating_sub(now_ns)
            }
            (Pace::Closed, Some(surge)) => surge.think_time_ns(planned.due_ns),
        };
        let over = |plan: &SurgePlan| cx.now().saturating_add(after_ns) >= plan.ends_ns;
        if self.plan.surge.as_ref().is_some_and(over) {
            self.next = None;
            return;
        }
        cx.arm(ClientTimer::Next, after_ns);
    }

    /// Applies a load surge to the next operation, which may move to the hot key.
    fn apply_surge(&self, planned: &mut PlannedOperation, cx: &mut Cx<'_, Self>) {
        let (Some(surge), Some(plan)) = (&self.surge, &self.plan.surge) else {
            return;
        };
        if surge.is_on() {
            cx.touched(SURGE, 1);
            let client = u64::from(self.plan.client);
            if surge.is_hot(cx.seed(), client, planned.number) {
                planned.key = plan.hot_key.clone();
            }
        }
    }

    fn invoke(&mut self, cx: &mut Cx<'_, Self>) {
        let Some(mut planned) = self.next.take() else { return };
        self.next = self.coming.next();
        let client = u64::from(self.plan.client);
        if self
            .surge
            .as_ref()
            .is_some_and(|surge| surge.skips(cx.seed(), client, planned.number, &planned.function))
        {
            return self.wait_for_next(cx);
        }
        self.apply_surge(&mut planned, cx);
        let placement = self.pools.place(cx.seed(), self.plan.client, planned.number);
        let choice = self.pick_target(placement, &planned, cx);
        if let Some(budget) = &self.budget {
            budget.deposit();
        }
        let argument = match planned.argument {
            Argument::Value(value) => value,
            Argument::FromSeen(new) => {
                let seen = self.seen.get(&planned.key).cloned().unwrap_or_default();
                Value::pair(seen, new)
            }
        };
        let number = u64::from(planned.number);
        let id = number * u64::from(self.plan.clients) + u64::from(self.plan.client);
        let sequence = match self.plan.policy.key {
            RetryKey::Unique => Some(number),
            RetryKey::Colliding => Some(number / 2),
            RetryKey::None => None,
        };
        let session = self.sessions.take_idle(Lane { pool: placement.pool, rank: choice.rank });
        let (session_id, process) = self.sessions.ids(session);
        let request = Request {
            tag: Tag::of(id),
            client: cx.id(),
            number,
            idempotency: sequence
                .map(|sequence| Idempotency { session: session_id.into(), sequence }),
            key: planned.key,
            function: planned.function,
            argument: argument.clone(),
        };
        cx.invoke(Operation {
            id,
            process,
            session: session_id,
            key: request.key.clone(),
            function: request.function.clone(),
            argument,
            ..Operation::default()
        });
        let is_read = self.plan.operations.options().is_read(&request.function);
        self.sessions.begin(session, Open::new(id, request, is_read, placement, choice.server));
        let is_shed = self.is_shed(number, cx);
        if !is_shed {
            self.attempt(session, cx);
            self.plan_hedge(session, cx);
        }
        if self.sessions.have_room() {
            self.wait_for_next(cx);
        }
        if is_shed {
            self.sessions[session].why = SmolStr::new_static(answer::SHED);
            self.complete(session, (Outcome::Fail, Value::Nil), cx);
        }
    }

    /// Sends the open request of a session to its target.
    fn attempt(&mut self, session: usize, cx: &mut Cx<'_, Self>) {
        self.avoid_drained(session, cx);
        let open = &mut self.sessions[session];
        open.attempts += 1;
        open.is_waiting = true;
        let mut pool = self.pools.lock(open.placement);
        pool.attempts += 1;
        open.last_attempt = pool.attempts;
        drop(pool);
        let to = self.plan.entries[open.target];
        cx.send(to, Wire::Request(Arc::clone(&open.request)));
        self.timeouts.set(session, self.plan.policy.timeout_ns, cx);
        let share = self.plan.policy.late_duplicate_per_million;
        if share > 0 && stream(cx, self.plan.client, &open.request, open.attempts).chance(share) {
            let after_ns = self.plan.policy.late_duplicate_after_ns;
            self.late.push_back((cx.now() + after_ns, to, Arc::clone(&open.request)));
            if self.late.len() == 1 {
                cx.arm(ClientTimer::Late, after_ns);
            }
        }
    }

    fn send_late(&mut self, cx: &mut Cx<'_, Self>) {
        let (_, to, request) = self.late.pop_front().expect("its timer was armed");
        cx.send(to, Wire::Request(request));
        if let Some((due, ..)) = self.late.front() {
            cx.arm(ClientTimer::Late, due.saturating_sub(cx.now()));
        }
    }

    /// Takes a token from the retry budget. Returns `false` if the budget is used up.
    fn pay_for_retry(&self) -> bool {
        self.budget.as_ref().is_none_or(RetryBudget::withdraw)
    }

    fn give_up(&mut self, session: usize, cx: &mut Cx<'_, Self>) {
        let open = &self.sessions[session];
        let had_no_effect = !open.doubt
            && self.is_rejection(&open.why)
            && self.plan.operations.options().is_never_duplicated;
        let outcome = if had_no_effect { Outcome::Fail } else { Outcome::Info };
        self.complete(session, (outcome, Value::Nil), cx);
    }

    /// Starts the back-off for the next attempt, or gives up.
    fn retry(&mut self, session: usize, cx: &mut Cx<'_, Self>) {
        let policy = &self.plan.policy;
        if self.sessions[session].attempts >= policy.attempts_max || !self.pay_for_retry() {
            return self.give_up(session, cx);
        }
        let open = &mut self.sessions[session];
        open.is_waiting = false;
        open.hedge = Hedge::None;
        open.refused_by.clear();
        let wait_ns = backoff_ns(policy, open.attempts, |most| {
            stream(cx, self.plan.client, &open.request, open.attempts).between(0, most)
        });
        self.timeouts.clear(session, cx);
        self.backoffs.set(session, wait_ns, cx);
    }

    fn complete(
        &mut self,
        session: usize,
        (outcome, result): (Outcome, Value),
        cx: &mut Cx<'_, Self>,
    ) {
        let is_next_armed = self.sessions.have_room();
        let open = self.sessions.end(session, outcome);
        let ok = outcome == Outcome::Ok;
        if ok && !self.plan.operations.options().needs_no_values {
            self.remember(&open.request, &result);
        }
        cx.complete(Completed {
            operation: open.id,
            outcome,
            result: if ok { result } else { Value::Nil },
            attempts: open.attempts + u32::from(open.was_hedged),
            error: if ok { SmolStr::default() } else { open.why },
        });
        self.timeouts.clear(session, cx);
        self.backoffs.clear(session, cx);
        if !is_next_armed {
            self.wait_for_next(cx);
        }
    }

    fn remember(&mut self, request: &Request, result: &Value) {
        let seen = match request.function.as_str() {
            "read" => result.clone(),
            "write" => request.argument.clone(),
            "cas" if *result == Value::Bool(true) => {
                request.argument.as_pair().map_or(Value::Nil, |(_, new)| new.clone())
            }
            _ => return,
        };
        self.seen.insert(request.key.clone(), seen);
    }
}

/// The wait after this number of failed attempts, from 1. `pick` returns a random number from 0 up to its argument.
pub fn backoff_ns(policy: &RetryPolicy, attempts: u32, pick: impl FnOnce(u64) -> u64) -> u64 {
    jittered_ns(policy.backoff_after(attempts), policy.jitter_per_million, pick)
}

/// A duration that is changed at random by up to this share, in both directions.
pub fn jittered_ns(ns: u64, per_million: u32, pick: impl FnOnce(u64) -> u64) -> u64 {
    let share = u64::from(per_million);
    let spread_ns = ns / 1_000_000 * share + ns % 1_000_000 * share / 1_000_000;
    if spread_ns == 0 { ns } else { ns - spread_ns + pick(2 * spread_ns) }
}

/// Whether the result is that of a cas whose expected value did not match.
fn refused(request: &Request, result: &Value) -> bool {
    request.function == "cas" && *result == Value::Bool(false)
}

fn stream<M, T>(
    cx: &mut crate::node::Context<'_, M, T>,
    client: u32,
    request: &Request,
    attempt: u32,
) -> Stream {
    let operation = request.number << 16 | u64::from(attempt);
    Stream::new(cx.seed(), Purpose::Operation, u64::from(client), operation)
}
