//! Makes the calls of a node, with their timeouts, retries, hedges and limits.
//!
//! ```text
//! call ─▶ attempt ─▶ deadline, breaker, limit ─▶ pick a replica ─▶ exchange ─▶ answer or timeout
//!           ▲  └─ a hedge runs a second attempt beside the first                      │
//!           └──────────────── back off, if attempts and budget are left ◀─────────────┘
//! ```
//! The back-off and the retry budget are those of the simulator's clients.

mod breaker;
mod health;
mod leader;
mod link;

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;

use wrack_architecture::{CallPolicy, GuessedKey, Link, PartId, RetryReason};
use wrack_history::call_graph::{CallError, CallSample, RestraintReason};
use wrack_history::digest::Digest;
use wrack_history::waterfall::WaitKind;
use wrack_history::{NodeIndex, SmolStr};
use wrack_sim::client::backoff_ns;
use wrack_sim::wire::{OVERLOADED, REFUSED, RESET};
use wrack_sim::{NodeId, Reply};

use crate::process::{Answer, InProgress, Outgoing, Process};
use crate::slots::Slot;
use crate::spans::OpenSpan;
pub use link::shard_weight;
use link::{LinkState, Tried};

/// Why a call or a request has failed.
#[derive(Clone, Debug)]
pub struct Failure {
    pub error: CallError,
    /// The first thing that went wrong, for the user's error message.
    pub reason: SmolStr,
}

/// The links of one node.
pub struct Caller<'a> {
    process: &'a Process<'a>,
    links: Vec<LinkState<'a>>,
    health: health::Health,
}

/// What a call knows about the request that it is made for.
#[derive(Clone, Copy, Default)]
pub struct CallContext<'a> {
    /// When that request's caller gives up, if the node knows.
    pub deadline_ns: Option<u64>,
    /// Counts the attempts that have had an effect, or may have. Absent if the call can have none.
    pub possible_effects: Option<&'a Cell<u32>>,
    /// Counts the attempts in flight that decide whether a circuit breaker closes.
    pub trials: Option<&'a Cell<usize>>,
    /// Present if that request is applied only once, but this call has no idempotency key of its own.
    pub once: Option<u64>,
    pub slot: SlotUse,
}

/// How a call uses the connection pool of its link.
#[derive(Clone, Copy, Default, PartialEq)]
pub enum SlotUse {
    /// Each attempt takes a slot while it lasts.
    #[default]
    Borrow,
    /// It begins a transaction. If it succeeds, [`Caller::kept_slot`] must take its slot over.
    Keep,
    /// It belongs to a transaction, which has a slot.
    Held,
}

/// A call that is under way.
struct OpenCall<'a> {
    link: &'a LinkState<'a>,
    policy: &'a CallPolicy,
    outgoing: Outgoing,
    context: CallContext<'a>,
    /// When its total timeout ends, on the node's clock.
    ends_ns: Option<u64>,
    /// Whether the connection of its latest attempt was reset.
    is_reset: Cell<bool>,
    /// The nodes that its attempts went to.
    tried: Tried,
    attempts_sent: Cell<u32>,
    /// The number of its attempts that have had an effect, or may have.
    possible_effects: Cell<u32>,
}

impl<'a> OpenCall<'a> {
    /// Whether its attempts have a time limit, which can be the deadline of its request.
    fn has_timeout(&self) -> bool {
        self.policy.timeout_ns().is_some() || self.context.deadline_ns.is_some()
    }

    /// The time that is left of its total timeout.
    fn time_left_ns(&self, process: &Process<'_>) -> u64 {
        self.ends_ns.map_or(u64::MAX, |ns| ns.saturating_sub(process.now()))
    }

    /// A caller does not retry what its own limits have stopped.
    fn is_worth_a_retry(&self, error: CallError) -> bool {
        let reason = match error {
            CallError::Deadline | CallError::BreakerOpen | CallError::Limit => return false,
            CallError::Connection if self.is_reset.get() => RetryReason::Reset,
            CallError::Connection | CallError::NoReplica => RetryReason::Refused,
            CallError::Timeout => RetryReason::Timeout,
            CallError::Overloaded => RetryReason::Overload,
            _ => RetryReason::Error,
        };
        self.policy.retry_on.as_ref().is_none_or(|reasons| reasons.contains(&reason))
    }

    fn count_trial(&self, is_trial: bool) -> Option<InProgress<'a>> {
        if is_trial { self.context.trials.map(InProgress::new) } else { None }
    }

    fn count_effects(&self, change: fn(u32) -> u32) {
        self.possible_effects.update(change);
        self.context.possible_effects.inspect(|count| count.update(change));
    }
}

/// Counts a call that is dropped before it ends: its node crashed, a parallel step failed, or the run is over.
struct AbandonWatch<'a, 'b> {
    caller: &'a Caller<'b>,
    call: &'a OpenCall<'a>,
    start_ns: u64,
    has_ended: bool,
}

impl Drop for AbandonWatch<'_, '_> {
    fn drop(&mut self) {
        if self.has_ended {
            return;
        }
        let process = self.caller.process;
        let callee = self.caller.last_callee(self.call);
        let Some(end_ns) = process.deployment.end_ns.get() else {
            return process.deployment.record_abandoned_call(
                process.part_id,
                callee,
                self.start_ns,
            );
        };
        // A call that outlasts the run has had no answer in time. Leaving it out would hide the worst calls.
        let sample = CallSample {
            origin: self.call.outgoing.origin,
            start_ns: self.start_ns,
            end_ns,
            attempts: self.call.attempts_sent.get(),
            link: self.caller.link_of(self.call),
            endpoint: self.caller.endpoint_of(self.call),
            error: Some(CallError::Timeout),
        };
        process.deployment.record_call(process.part_id, callee, sample);
    }
}

impl<'a> Caller<'a> {
    pub fn new(process: &'a Process<'a>, links: &'a [Link]) -> Self {
        let links = links.iter().enumerate();
        let links = links.map(|(position, link)| LinkState::new(process, link, position)).collect();
        Self { process, links, health: health::Health::default() }
    }

    /// The first callee of a link.
    pub fn callee(&self, link: usize) -> PartId {
        self.links[link].settings.to[0]
    }

    /// The slot that a call with [`SlotUse::Keep`] has left taken.
    pub fn kept_slot(&self, link: usize) -> Slot<'_> {
        self.links[link].slots.kept()
    }

    /// Sends a message to the node of a store that has answered last, and waits for no answer.
    pub async fn tell_leader(&self, link: usize, outgoing: &Outgoing) {
        self.process
            .within(0, self.process.exchange(self.links[link].leader.get(), outgoing))
            .await;
    }

    /// Makes a call that belongs to no request.
    pub(crate) async fn call_alone(
        &self,
        link: usize,
        policy: &CallPolicy,
        outgoing: Outgoing,
    ) -> Result<Answer, Failure> {
        let origin = self.process.random(|stream| stream.word());
        self.call(link, policy, Outgoing { origin, ..outgoing }, CallContext::default()).await
    }

    /// Makes a call with all its attempts, and measures it. An answer is never a failure or a redirect.
    pub async fn call(
        &self,
        link: usize,
        policy: &CallPolicy,
        outgoing: Outgoing,
        context: CallContext<'_>,
    ) -> Result<Answer, Failure> {
        let deployment = self.process.deployment;
        let start_ns = deployment.true_ns.get();
        let link = &self.links[link];
        let tried = Tried::default();
        let call = OpenCall {
            link,
            policy,
            outgoing,
            context,
            ends_ns: policy.total_timeout_ns.map(|ns| self.process.now().saturating_add(ns)),
            is_reset: Cell::new(false),
            tried,
            attempts_sent: Cell::new(0),
            possible_effects: Cell::new(0),
        };
        let mut watch = AbandonWatch { caller: self, call: &call, start_ns, has_ended: false };
        let result = self.retry(&call).await;
        watch.has_ended = true;
        let sample = CallSample {
            origin: call.outgoing.origin,
            start_ns,
            end_ns: deployment.true_ns.get(),
            attempts: call.attempts_sent.get(),
            link: self.link_of(&call),
            endpoint: self.endpoint_of(&call),
            error: result.as_ref().err().map(|failure| failure.error),
        };
        deployment.record_call(self.process.part_id, self.last_callee(&call), sample);
        result
    }

    async fn retry(&self, call: &OpenCall<'_>) -> Result<Answer, Failure> {
        let retries = &call.policy.retries;
        call.link.earn_retries();
        let mut result = match call.policy.hedge_after_ns {
            Some(after_ns) => Box::pin(self.hedged_attempt(call, after_ns)).await,
            None => self.attempt(call).await,
        };
        for attempts in 1..retries.attempts_max {
            let can_retry =
                result.as_ref().is_err_and(|failure| call.is_worth_a_retry(failure.error));
            if !can_retry || call.time_left_ns(self.process) == 0 {
                break;
            }
            if !call.link.pay_for_retry() {
                let callee = call.tried.last().unwrap_or(call.link.replicas[0].id);
                let reason = RestraintReason::RetryBudget;
                self.process.deployment.record_restraint(self.process.id(), callee, reason);
                break;
            }
            self.process.rely_on(GuessedKey::Backoff, call.link.position);
            let pick = |most| self.process.random(|stream| stream.between(0, most));
            let pause_ns = backoff_ns(retries, attempts, pick);
            self.back_off(call, pause_ns.min(call.time_left_ns(self.process))).await;
            if call.time_left_ns(self.process) == 0 {
                return Err(self.failure(call, CallError::Timeout));
            }
            self.process.log(|| {
                let callee = &self.process.architecture().part(self.last_callee(call)).name;
                format!("RETRY attempt {} of a call to {callee}", attempts + 1)
            });
            result = Box::pin(self.attempt(call)).await;
        }
        result
    }

    async fn back_off(&self, call: &OpenCall<'_>, ns: u64) {
        let _span = self.span(call, WaitKind::Backoff);
        self.process.sleep(ns).await;
    }

    fn span(&self, call: &OpenCall<'_>, kind: WaitKind) -> Option<Box<OpenSpan<'a>>> {
        let callee = call.tried.last().unwrap_or(call.link.replicas[0].id);
        self.process.span(call.outgoing.served, callee, || kind)
    }

    /// Runs a second attempt beside the first one if that is slow. The first success counts, or else the last failure.
    async fn hedged_attempt(&self, call: &OpenCall<'_>, after_ns: u64) -> Result<Answer, Failure> {
        let mut first = pin!(self.attempt(call));
        if let Some(result) = self.process.within(after_ns, first.as_mut()).await {
            return result;
        }
        if !call.link.pay_for_retry() {
            return first.await;
        }
        let mut second = pin!(self.attempt(call));
        let (result, is_first) = poll_fn(|task| match first.as_mut().poll(task) {
            Poll::Ready(result) => Poll::Ready((result, true)),
            Poll::Pending => second.as_mut().poll(task).map(|result| (result, false)),
        })
        .await;
        match result {
            Ok(answer) => Ok(answer),
            Err(_) if is_first => second.await,
            Err(_) => first.await,
        }
    }

    async fn attempt(&self, call: &OpenCall<'_>) -> Result<Answer, Failure> {
        let OpenCall { link, policy, .. } = call;
        let process = self.process;
        let remaining_ns = || {
            call.context
                .deadline_ns
                .map_or(u64::MAX, |deadline_ns| deadline_ns.saturating_sub(process.now()))
        };
        let fail = |error| self.failure(call, error);
        if remaining_ns() == 0 {
            return Err(fail(CallError::Deadline));
        }
        let pass = link.breaker.admit(process).ok_or_else(|| fail(CallError::BreakerOpen))?;
        let _trial = call.count_trial(pass.is_trial);
        let needs_slot = call.context.slot != SlotUse::Held;
        let mut slot = needs_slot.then(|| link.slots.try_take()).flatten();
        if needs_slot && slot.is_none() {
            let _span = self.span(call, WaitKind::Pool);
            if link.settings.waiters_max.is_some_and(|most| link.slots.waiting() >= most) {
                return Err(fail(CallError::Limit));
            }
            let wait_ns = link.settings.wait_ns.min(remaining_ns()).min(call.time_left_ns(process));
            let taken = process.within(wait_ns, link.slots.take()).await;
            slot = Some(taken.ok_or_else(|| fail(CallError::Limit))?);
        }
        let timeout_ns =
            policy.retries.timeout_ns.min(remaining_ns()).min(call.time_left_ns(process));
        if policy.passes_deadline && call.has_timeout() || call.context.deadline_ns.is_some() {
            call.outgoing.deadline_ns.set(Some(process.now().saturating_add(timeout_ns)));
        }
        let result = match process.architecture().part(link.settings.to[0]).store() {
            Some(store) => Box::pin(self.ask_store(call, store, timeout_ns)).await,
            None => self.ask_replica(call, timeout_ns).await,
        };
        if result.is_err() {
            process.rely_on(GuessedKey::BreakerFailures, link.position);
            process.rely_on(GuessedKey::EjectionFailures, link.position);
            process.rely_on(GuessedKey::EjectionTime, link.position);
        }
        if link.breaker.record(process, pass, result.is_ok(), || true) {
            process.rely_on(GuessedKey::BreakerTime, link.position);
            let callee = &process.architecture().part(self.last_callee(call)).name;
            process.log(|| format!("WARN the circuit breaker for {callee} has opened"));
        }
        if let Some(slot) = slot.filter(|_| call.context.slot == SlotUse::Keep && result.is_ok()) {
            slot.keep();
        }
        result
    }

    async fn ask_replica(&self, call: &OpenCall<'_>, timeout_ns: u64) -> Result<Answer, Failure> {
        let picked = self.pick(call, None);
        let replica = picked.ok_or_else(|| self.failure(call, CallError::NoReplica))?;
        call.attempts_sent.update(|attempts| attempts + 1);
        let request = replica.begin(self.process);
        let _trial = call.count_trial(request.is_trial());
        let answer = self.process.within(timeout_ns, pin!(self.send(call, replica.id))).await;
        let result = self.interpret(call, answer);
        request.end(call.link, self.process, result.as_ref().err());
        result
    }

    /// Sends an attempt to one node, and waits for its answer.
    async fn send(&self, call: &OpenCall<'_>, node: NodeId) -> Answer {
        let responsible = call.tried.responsible.get();
        call.tried.add(node);
        if let Some(once) = call.context.once {
            // A repeated request repeats these numbers, but this node's own retry of a change that may have happened gets a new one.
            call.outgoing.once.set(Some(Digest::of(&(once, call.possible_effects.get()))));
        }
        call.count_effects(|count| count + 1);
        let answer = if call.has_timeout() {
            self.process.exchange(node, &call.outgoing).await
        } else {
            self.process.exchange_without_timeout(node, &call.outgoing).await
        };
        let is_redirect = matches!(answer, Answer::Reply(Reply::Redirect(_)));
        call.tried.responsible.set(if is_redirect { responsible } else { Some(node) });
        if matches!(answer, Answer::Reply(Reply::Fail(_) | Reply::Redirect(_))) {
            call.count_effects(|count| count - 1);
        }
        answer
    }

    /// The result of an attempt that got this answer, or none in time.
    fn interpret(&self, call: &OpenCall<'_>, answer: Option<Answer>) -> Result<Answer, Failure> {
        let failure = match answer {
            Some(Answer::Reply(Reply::Fail(reason) | Reply::Unknown(reason))) => {
                match reason.as_str() {
                    REFUSED | RESET => {
                        call.is_reset.set(reason == RESET);
                        self.failure(call, CallError::Connection)
                    }
                    OVERLOADED => self.failure(call, CallError::Overloaded),
                    _ => {
                        drop(self.span(call, WaitKind::Failed(CallError::Error)));
                        self.log_failure(call, CallError::Error);
                        Failure { error: CallError::Error, reason }
                    }
                }
            }
            Some(answer) => return Ok(answer),
            None => self.failure(call, CallError::Timeout),
        };
        Err(failure)
    }

    fn failure(&self, call: &OpenCall<'_>, error: CallError) -> Failure {
        let callee = &self.process.architecture().part(self.last_callee(call)).name;
        drop(self.span(call, WaitKind::Failed(error)));
        let reason = format!("{} -> {callee}: {}", self.process.part.name, error.words());
        self.log_failure(call, error);
        Failure { error, reason: reason.into() }
    }

    fn log_failure(&self, call: &OpenCall<'_>, error: CallError) {
        self.process.log(|| {
            let callee = &self.process.architecture().part(self.last_callee(call)).name;
            format!("WARN the call to {callee} failed: {}", error.words())
        });
    }

    fn link_of(&self, call: &OpenCall<'_>) -> Option<[NodeIndex; 2]> {
        Some([self.process.id().0, call.tried.responsible.get()?.0])
    }

    fn endpoint_of(&self, call: &OpenCall<'_>) -> Option<u16> {
        let service = self.process.architecture().part(self.last_callee(call)).service()?;
        service.endpoint(&call.outgoing.request.function).map(|position| position as u16)
    }

    /// The part that the latest attempt went to, or else the link's first callee.
    fn last_callee(&self, call: &OpenCall<'_>) -> PartId {
        let last = call.tried.last().map(|node| self.process.deployment.part_of(node));
        last.unwrap_or(call.link.settings.to[0])
    }
}
