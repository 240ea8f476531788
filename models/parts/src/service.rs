//! A replica of a service or a balancer: it serves requests, consumes events and runs jobs.

mod background;
mod caching;
mod calls;
mod lease;
mod probes;
mod steps;
mod transaction;
mod writes;

use std::cell::{Cell, RefCell};

use wrack_architecture::{Endpoint, PublicEndpoint, Service};
use wrack_design_kit::Signal;
use wrack_history::call_graph::{NO_REQUEST, RequestId};
use wrack_history::capacity::KillReason;
use wrack_history::{SmolStr, Value};
use wrack_sim::{Idempotency, Reply, Tag};

use crate::cache::CacheNode;
use crate::caller::Caller;
use crate::knowledge::Knowledge;
use crate::message::Call;
use crate::process::Process;
use crate::spans::id_of;
use steps::{StepResult, Stop, Undoable, has_value};

struct Replica<'a> {
    process: &'a Process<'a>,
    service: &'a Service,
    caller: Caller<'a>,
    shared_misses: caching::SharedMisses,
    local_cache: Option<CacheNode<'a>>,
    /// The term of the lease that it holds, or has held last.
    term: Cell<u64>,
    /// Whether it may run jobs and consume events: it holds the service's lease, or the service has none.
    is_active: Cell<bool>,
    activated: Signal,
}

/// A request, an event or a run of a job, on its way through the steps of an endpoint.
struct Job<'a> {
    endpoint: &'a Endpoint,
    tag: Tag,
    served: RequestId,
    key: SmolStr,
    /// The value that it writes.
    argument: Value,
    /// The idempotency key that came with it, or that it has made up.
    idempotency: Cell<Option<Idempotency>>,
    /// Present if its caller expects its changes to be applied only once.
    once: Option<u64>,
    /// When its caller gives up, if the replica knows.
    deadline_ns: Cell<Option<u64>>,
    /// The number of its attempts that have had an effect, or may have.
    possible_effects: Cell<u32>,
    /// The number of its attempts in flight that decide whether a circuit breaker closes.
    trials: Cell<usize>,
    /// The value that it has read for its response.
    result: RefCell<Option<Value>>,
    knowledge: RefCell<Knowledge>,
    /// The steps to undo if it stops, the earliest first.
    undoable: RefCell<Vec<Undoable>>,
    /// Whether it has stopped, and has undone its steps.
    is_undone: Cell<bool>,
}

pub async fn run(process: &Process<'_>, service: &Service) {
    let replica = Replica {
        process,
        service,
        caller: Caller::new(process, &service.links),
        shared_misses: caching::SharedMisses::default(),
        local_cache: service.local_cache.as_ref().map(|settings| CacheNode::new(process, settings)),
        term: Cell::new(0),
        is_active: Cell::new(service.lease.is_none()),
        activated: Signal::default(),
    };
    let mut tasks = replica.caller.health_checks();
    tasks.extend(replica.background_tasks());
    tasks.extend(replica.probes());
    let upkeep = || {
        if service.lifecycle.requests_max.is_some_and(|most| process.load() > most) {
            process.deployment.doom(process.id(), KillReason::Memory);
        }
        0
    };
    process.run(tasks, async |call| replica.serve(call).await, upkeep).await;
}

impl Replica<'_> {
    async fn serve(&self, call: Call) {
        let process = self.process;
        let request = &call.request;
        // A shallow health check names no endpoint, and ends with its admission.
        let position = self.service.endpoint(&request.function);
        let endpoint = position.map(|position| &self.service.endpoints[position]);
        let cost = endpoint.map_or(&process.part.cost, |endpoint| &endpoint.cost);
        let Some(admitted) = process.admit(&call, cost).await else { return };
        let endpoint = endpoint.expect("the reader checks the endpoints that calls name");
        let job = Job {
            idempotency: Cell::new(request.idempotency),
            once: call.once,
            deadline_ns: Cell::new(admitted.deadline_ns),
            knowledge: RefCell::new(call.knowledge.as_deref().cloned().unwrap_or_default()),
            served: id_of(request),
            ..Job::new(endpoint, request.tag, request.key.clone(), request.argument.clone())
        };
        let result = self.take_all_steps(&job, call.origin).await;
        let is_ok = result.is_ok();
        self.respond(&call, &job, result);
        drop(admitted);
        if is_ok && endpoint.steps.iter().any(|step| step.is_background) {
            Box::pin(self.take_background_steps(&job, call.origin)).await;
        }
    }

    fn respond(&self, call: &Call, job: &Job<'_>, result: StepResult) {
        let process = self.process;
        let architecture = process.architecture();
        if call.request.client.index() < architecture.nodes.len() {
            let knowledge = job.knowledge.borrow().to_send();
            return process.answer_with(call, job.reply(result), knowledge);
        }
        // Services pass rows on as their stores hold them, but users see only the value.
        if let (Some(data), Some(row)) = (job.endpoint.returns, &mut *job.result.borrow_mut())
            && has_value(row)
        {
            *row = architecture.shown(data, row);
        }
        process.answer(call, job.reply(result));
    }
}

impl<'a> Job<'a> {
    fn new(endpoint: &'a Endpoint, tag: Tag, key: SmolStr, argument: Value) -> Self {
        Self {
            endpoint,
            tag,
            served: NO_REQUEST,
            key,
            argument,
            idempotency: Cell::new(None),
            once: None,
            deadline_ns: Cell::new(None),
            possible_effects: Cell::new(0),
            trials: Cell::new(0),
            result: RefCell::new(None),
            knowledge: RefCell::default(),
            undoable: RefCell::default(),
            is_undone: Cell::new(false),
        }
    }

    /// The response. A failure is certain only if no call can have had an effect.
    fn reply(&self, result: StepResult) -> Reply {
        match result {
            Ok(()) if self.endpoint.returns.is_none() => Reply::Ok(Value::Nil),
            Ok(()) => Reply::Ok(self.result.take().unwrap_or(PublicEndpoint::NO_VALUE.into())),
            Err(Stop::Declined(decline)) => Reply::Ok(decline.into()),
            Err(Stop::Failed(failure)) if self.possible_effects.get() > 0 => {
                Reply::Unknown(failure.reason)
            }
            Err(Stop::Failed(failure)) => Reply::Fail(failure.reason),
        }
    }
}
