//! Takes the steps of an endpoint.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::task::Poll;

use wrack_architecture::{Action, CacheUse, Call, PartKind, PublicEndpoint, Step, Verb};
use wrack_design_kit::{Signal, own_key};
use wrack_designs::failover::primary_replica::READ_REPLICA;
use wrack_history::digest::Digest;
use wrack_history::{SmolStr, Value};
use wrack_sim::{NodeId, Reply, Request};

use super::{Job, Replica};
use crate::caller::{CallContext, Failure};
use crate::message::{Command, Event};
use crate::process::{Answer, Outgoing};

type StepResult = Result<(), Failure>;
/// Steps contain steps, so their futures need a box.
type RunningStep<'a> = Pin<Box<dyn Future<Output = StepResult> + 'a>>;

/// The cache misses whose call is under way, by namespace and key.
#[derive(Default)]
pub struct SharedMisses(RefCell<BTreeMap<(u64, SmolStr), Rc<SharedMiss>>>);

#[derive(Default)]
struct SharedMiss {
    is_over: Cell<bool>,
    /// Absent if the request that made the call was cancelled.
    result: RefCell<Option<Result<Value, Failure>>>,
    ended: Signal,
}

/// Ends a shared miss when its call ends or is cancelled.
struct Leading<'a>(&'a SharedMisses, (u64, SmolStr));

impl Drop for Leading<'_> {
    fn drop(&mut self) {
        if let Some(miss) = self.0.0.borrow_mut().remove(&self.1) {
            miss.is_over.set(true);
            miss.ended.notify_all();
        }
    }
}

impl Replica<'_> {
    /// Takes steps in sequence. `origin` identifies the step of an earlier caller that led here.
    pub(super) async fn take_steps(
        &self,
        job: &Job<'_>,
        steps: &[Step],
        origin: u64,
    ) -> StepResult {
        for step in steps {
            self.take_step(job, step, origin).await?;
        }
        Ok(())
    }

    fn take_step<'a>(&'a self, job: &'a Job<'_>, step: &'a Step, origin: u64) -> RunningStep<'a> {
        Box::pin(async move {
            if !self.process.chance(step.share_per_million) {
                return Ok(());
            }
            let mut result = self.take_copies(job, step, origin).await;
            if result.is_err() && (step.is_optional || step.fallback.is_some()) {
                self.process.deployment.record_degraded(job.tag.operation());
            }
            if let Some(fallback) = &step.fallback
                && result.is_err()
            {
                result = self.take_step(job, fallback, origin).await;
            }
            if step.is_optional { Ok(()) } else { result }
        })
    }

    async fn take_copies(&self, job: &Job<'_>, step: &Step, origin: u64) -> StepResult {
        for round in 0..step.repeat {
            let act =
                |copy| self.act(job, &step.action, Digest::of(&(origin, step.id, round, copy)));
            if step.fan_out == 1 {
                act(0).await?;
            } else {
                let copies = (0..step.fan_out).map(|copy| Box::pin(act(copy)) as RunningStep<'_>);
                all(copies, &job.trials).await?;
            }
        }
        Ok(())
    }

    async fn act(&self, job: &Job<'_>, action: &Action, origin: u64) -> StepResult {
        let (call, value) = match action {
            Action::Call(call) => (call, self.make_call(job, call, origin).await?),
            Action::Cached(call, cache) => {
                (call, Box::pin(self.read_through(job, call, cache, origin)).await?)
            }
            Action::Sequence(steps) => return self.take_steps(job, steps, origin).await,
            Action::Parallel(steps) => {
                let steps = steps.iter().map(|step| self.take_step(job, step, origin));
                return all(steps, &job.trials).await;
            }
        };
        let returns_value = matches!(call.verb, Verb::Endpoint(_) | Verb::Read | Verb::ReadReplica);
        if returns_value && call.data == job.endpoint.returns && has_value(&value) {
            job.result.borrow_mut().get_or_insert(value);
        }
        Ok(())
    }

    /// Makes a call for a job, and returns its result.
    async fn make_call(&self, job: &Job<'_>, call: &Call, origin: u64) -> Result<Value, Failure> {
        let callee = self.process.architecture().part(self.caller.callee(call.link));
        let namespace = self.namespace(call);
        let work_ns = call.time.as_ref().map(|time| self.process.pick_ns(time));
        let (function, mut command) = match (&call.verb, &callee.kind) {
            (Verb::Endpoint(name), _) => (name.as_str(), Command::Serve),
            (Verb::External, _) => ("call", Command::Serve),
            (Verb::Read, PartKind::Cache(_)) => {
                // A miss says nothing about the store behind the cache.
                let miss = if self.holds_copies(call) {
                    PublicEndpoint::NO_VALUE.into()
                } else {
                    Value::Nil
                };
                return Ok(self.look_up(job, call, namespace, origin).await?.unwrap_or(miss));
            }
            (Verb::Read, _) => ("read", Command::Execute { work_ns }),
            (Verb::ReadReplica, _) => (READ_REPLICA, Command::Execute { work_ns }),
            (Verb::Write, PartKind::Store(store)) => {
                (store.write_function(), Command::Execute { work_ns })
            }
            (Verb::Write, _) => ("set", Command::Fill { namespace, ttl_ns: call.ttl_ns }),
            (Verb::Invalidate, _) => ("delete", Command::Invalidate),
            (Verb::Publish, _) => {
                ("publish", Command::Publish { events: vec![self.event(job, call)] })
            }
        };
        let is_read = matches!(call.verb, Verb::Read | Verb::ReadReplica | Verb::Invalidate);
        let mut argument = if is_read { Value::Nil } else { job.argument.clone() };
        // A request that only reads has no value of its own, and one element is not a set. Both store the value that they have read.
        if matches!(command, Command::Fill { .. })
            && (argument.is_nil() || self.is_about_sets(call))
        {
            let result = job.result.borrow().clone().filter(|_| call.data == job.endpoint.returns);
            match result {
                Some(result) => argument = result,
                // With nothing to store, the call still takes time and can fail.
                None => command = Command::Serve,
            }
        }
        self.send(job, call, self.outgoing(job, call, function, argument, command, origin)).await
    }

    /// Whether the cache that a call goes to stands in front of another part.
    fn holds_copies(&self, call: &Call) -> bool {
        call.data != Some(self.caller.callee(call.link))
    }

    fn is_about_sets(&self, call: &Call) -> bool {
        let store = call.data.and_then(|part| self.process.architecture().part(part).store());
        store.is_some_and(|store| store.has_sets)
    }

    fn outgoing(
        &self,
        job: &Job<'_>,
        call: &Call,
        function: &str,
        argument: Value,
        command: Command,
        origin: u64,
    ) -> Outgoing {
        let once = Cell::new(self.once(job, call));
        let request = Request {
            tag: job.tag,
            client: NodeId::default(),
            number: 0,
            // Services always pass the user's key on. Other parts get a key only through `once`.
            idempotency: job.idempotency.get().filter(|_| matches!(call.verb, Verb::Endpoint(_))),
            key: job.key.clone(),
            function: function.into(),
            argument,
        };
        Outgoing {
            request,
            command,
            deadline_ns: Cell::new(None),
            origin,
            once,
            served: job.served,
        }
    }

    async fn send(&self, job: &Job<'_>, call: &Call, outgoing: Outgoing) -> Result<Value, Failure> {
        let context = CallContext {
            deadline_ns: job.deadline_ns,
            possible_effects: call.has_effects.then_some(&job.possible_effects),
            trials: Some(&job.trials),
            once: job.once.filter(|_| call.has_effects && outgoing.once.get().is_none()),
        };
        match self.caller.call(call.link, &call.policy, outgoing, context).await? {
            Answer::Reply(Reply::Ok(value)) => Ok(value),
            _ => Ok(Value::Nil),
        }
    }

    /// The number that all attempts at a call share, if its callee is to apply them only once.
    fn once(&self, job: &Job<'_>, call: &Call) -> Option<u64> {
        if !call.policy.has_idempotency_key || !call.has_effects {
            // A balancer forwards a request with all its headers.
            let is_balancer = matches!(self.process.part.kind, PartKind::Balancer(_));
            return if is_balancer { job.once } else { None };
        }
        let new_key = || own_key(self.process.random(|stream| stream.word()), 0);
        let key = job.idempotency.get().unwrap_or_else(new_key);
        job.idempotency.set(Some(key));
        // A store ignores a command once it has seen a later one of the same session, so each request gets its own session.
        Some(Digest::of(&key))
    }

    fn event(&self, job: &Job<'_>, call: &Call) -> Event {
        let random = || self.process.random(|stream| stream.word());
        let id = self.once(job, call).unwrap_or_else(random);
        Event { id, tag: job.tag, key: job.key.clone(), value: job.argument.clone() }
    }

    /// The part of a cache in which the results of a call are stored.
    fn namespace(&self, call: &Call) -> u64 {
        match (call.data, &call.verb) {
            (Some(data), _) => data.0 as u64,
            (None, Verb::Endpoint(name)) => Digest::of(&(self.caller.callee(call.link), name)),
            (None, _) => Digest::of(&self.caller.callee(call.link)),
        }
    }

    async fn look_up(
        &self,
        job: &Job<'_>,
        call: &Call,
        namespace: u64,
        origin: u64,
    ) -> Result<Option<Value>, Failure> {
        let lookup =
            self.outgoing(job, call, "get", Value::Nil, Command::Lookup { namespace }, origin);
        let found = self.send(job, call, lookup).await?;
        Ok(found.as_list().and_then(<[Value]>::first).cloned())
    }

    /// Asks the cache. After a miss, it makes the call and stores the result.
    async fn read_through(
        &self,
        job: &Job<'_>,
        call: &Call,
        cache: &CacheUse,
        origin: u64,
    ) -> Result<Value, Failure> {
        let namespace = self.namespace(call);
        let is_cache_up = match self.look_up(job, &cache.call, namespace, origin).await {
            Ok(Some(value)) => return Ok(value),
            Ok(None) => true,
            Err(_) => false,
        };
        let load = async {
            let value = self.make_call(job, call, origin).await?;
            if is_cache_up && has_value(&value) {
                let command = Command::Fill { namespace, ttl_ns: cache.call.ttl_ns };
                let fill = self.outgoing(job, &cache.call, "set", value.clone(), command, !origin);
                // A failed fill only costs the next request a miss.
                _ = self.send(job, &cache.call, fill).await;
            }
            Ok(value)
        };
        if !cache.coalesces {
            return load.await;
        }
        self.shared_misses.share((namespace, job.key.clone()), load).await
    }
}

impl SharedMisses {
    /// Returns the result of the load that is under way for this key. If there is none, it runs this one.
    async fn share(
        &self,
        key: (u64, SmolStr),
        load: impl Future<Output = Result<Value, Failure>>,
    ) -> Result<Value, Failure> {
        let under_way = || self.0.borrow().get(&key).cloned();
        while let Some(miss) = under_way() {
            miss.ended.wait(|| miss.is_over.get()).await;
            if let Some(result) = miss.result.borrow().clone() {
                return result;
            }
        }
        let miss = Rc::new(SharedMiss::default());
        self.0.borrow_mut().insert(key.clone(), Rc::clone(&miss));
        let _leading = Leading(self, key);
        let result = load.await;
        miss.result.replace(Some(result.clone()));
        result
    }
}

fn has_value(result: &Value) -> bool {
    !matches!(result, Value::Text(text) if text == PublicEndpoint::NO_VALUE)
}

/// Runs steps at the same time until all have succeeded. The first failure cancels the others.
///
/// It waits for the trial calls of circuit breakers, though. An open breaker refuses the siblings of its trial, so it would
/// otherwise never learn that the callee works again.
async fn all<'a>(steps: impl Iterator<Item = RunningStep<'a>>, trials: &Cell<usize>) -> StepResult {
    let mut running = Vec::from_iter(steps);
    let mut failure = None;
    poll_fn(|task| {
        let mut position = 0;
        while let Some(step) = running.get_mut(position) {
            let Poll::Ready(result) = step.as_mut().poll(task) else {
                position += 1;
                continue;
            };
            drop(running.remove(position));
            failure = failure.take().or(result.err());
            if failure.is_some() && trials.get() == 0 {
                running.clear();
            }
        }
        if running.is_empty() || failure.is_some() && trials.get() == 0 {
            return Poll::Ready(failure.take().map_or(Ok(()), Err));
        }
        Poll::Pending
    })
    .await
}
