//! The work of a replica that no request starts: it consumes events, polls tables, and runs jobs.

use std::cell::Cell;
use std::rc::Rc;

use wrack_architecture::{Call, Endpoint, EndpointId, GuessedKey, PartKind, Trigger};
use wrack_design_kit::declare::Task;
use wrack_design_kit::own_key;
use wrack_history::Value;
use wrack_history::answer::Decline;
use wrack_history::call_graph::{CallError, CallSample};
use wrack_history::digest::Digest;
use wrack_history::duration::MILLISECOND;
use wrack_sim::{NodeId, Tag};

use super::steps::Stop;
use super::{Job, Replica};
use crate::message::{Command, Event, FIRST_JOB};
use crate::outbox::{self, Reader};
use crate::process::{Answer, Connection, InProgress, Outgoing};
use crate::queue::LONG_POLL_NS;

/// How long a consumer waits before it connects to its queue again.
const RECONNECT_NS: u64 = 200 * MILLISECOND;
/// The number of keys that jobs use. No user reads or writes them.
const JOB_KEYS: u64 = 1_000;

impl Replica<'_> {
    /// The tasks that run for as long as the replica does.
    pub(super) fn background_tasks(&self) -> Vec<Task<'_>> {
        let mut tasks = Vec::<Task<'_>>::new();
        if let Some(lease) = &self.service.lease {
            tasks.push(Box::pin(self.compete_for(lease)));
        }
        for (index, endpoint) in self.service.endpoints.iter().enumerate() {
            match &endpoint.trigger {
                Trigger::Request => {}
                Trigger::Timer { pause_ns } => {
                    tasks.push(Box::pin(self.run_job(endpoint, *pause_ns)))
                }
                Trigger::Row { table, pause_ns, skips_locked } => {
                    tasks.push(Box::pin(self.poll(index, table, *pause_ns, *skips_locked)));
                }
                Trigger::Event { queue, concurrency, .. } => {
                    let busy = Rc::new(Cell::new(0));
                    for _ in 0..*concurrency {
                        let consuming = self.consume(index, queue, *concurrency, Rc::clone(&busy));
                        tasks.push(Box::pin(consuming));
                    }
                }
            }
        }
        tasks
    }

    /// Waits until the replica may start another piece of background work.
    async fn until_active(&self) {
        self.process.ready().await;
        self.process.until_in_service().await;
        let takes_events = || self.process.deployment.takes_events(self.process.id());
        self.activated.wait(|| self.is_active.get() && takes_events()).await;
    }

    /// Does the endpoint's own work and takes its steps. An error means that the work has to be done again.
    pub(super) async fn work_on(&self, job: &Job<'_>, origin: u64) -> Result<(), CallError> {
        if self.service.lease.is_some() && self.process.architecture().tracks_holders {
            job.knowledge.borrow_mut().holder = Some((self.process.id().0, self.term.get()));
        }
        let begun = self.process.begin(job.served, &job.endpoint.cost, None, None).await;
        let _worker = begun.map_err(|_| CallError::Error)?;
        match self.take_all_steps(job, origin).await {
            Err(_) if job.is_undone.get() => Ok(()),
            Err(Stop::Failed(failure)) => Err(failure.error),
            Err(Stop::Declined(Decline::Conflict)) => Err(CallError::Error),
            Ok(()) | Err(Stop::Declined(_)) => Ok(()),
        }
    }

    /// Fetches the pending rows of a table again and again, and marks each row when it has processed it.
    async fn poll(&self, index: usize, call: &Call, pause_ns: u64, skips_locked: bool) {
        let process = self.process;
        let reader = Reader::Job { part: process.part_id.0, index };
        let ask = async |outgoing| self.caller.call_alone(call.link, &call.policy, outgoing).await;
        process.sleep(process.phase(pause_ns)).await;
        for wait_ns in process.periods(pause_ns) {
            self.until_active().await;
            let lock = skips_locked.then(Connection::default);
            let poll = Outgoing::housekeeping("poll", Command::Poll { reader, lock: lock.clone() });
            if let Ok(Answer::Events(rows)) = ask(poll).await {
                let _in_progress = process.begin_work();
                for row in rows {
                    if self.process_event(index, call, row.1.clone()).await.is_none() {
                        _ = ask(outbox::marking(&[row])).await;
                    }
                }
            }
            drop(lock);
            process.sleep(wait_ns).await;
        }
    }

    /// Runs a job again and again, until the users stop.
    async fn run_job(&self, endpoint: &Endpoint, pause_ns: u64) {
        let process = self.process;
        process.sleep(process.phase(pause_ns)).await;
        loop {
            self.until_active().await;
            if process.deployment.has_load_ended() {
                return;
            }
            let number = process.random(|stream| stream.below(FIRST_JOB));
            let key = format!("job/k{}", number % JOB_KEYS).into();
            let value = Value::Integer(number.cast_signed());
            let in_progress = process.begin_work();
            _ = self
                .work_on(&Job::new(endpoint, Tag::of(FIRST_JOB + number), key, value), number)
                .await;
            drop(in_progress);
            process.sleep(pause_ns).await;
        }
    }

    /// Processes one event after the other, for ever. `busy` counts the endpoint's consumers that have an event.
    async fn consume(&self, index: usize, call: &Call, concurrency: u32, busy: Rc<Cell<usize>>) {
        let process = self.process;
        let queue_id = self.caller.callee(call.link);
        let queue = process.architecture().part(queue_id);
        let PartKind::Queue(settings) = &queue.kind else {
            unreachable!("only queues are consumed")
        };
        let id = EndpointId { part: process.part_id, index };
        let consumer = settings.consumers.iter().position(|other| {
            other.endpoint == id && other.node.is_none_or(|node| node == process.id().0)
        });
        let consumer = consumer.expect("the queue lists its consumers");
        let broker = NodeId(queue.nodes.start);
        let ask = async |outgoing: &Outgoing, poll_ns: u64| match call.policy.timeout_ns() {
            Some(ns) => process.within(poll_ns + ns, process.exchange(broker, outgoing)).await,
            None => Some(process.exchange_without_timeout(broker, outgoing).await),
        };
        let receive = Outgoing::housekeeping("receive", Command::Receive { consumer });
        loop {
            self.until_active().await;
            let Some(Answer::Events(events)) = ask(&receive, LONG_POLL_NS).await else {
                process.sleep(RECONNECT_NS).await;
                continue;
            };
            for (offset, event) in events {
                let _in_progress = process.begin_work();
                let _busy = InProgress::new(&busy);
                if busy.get() == concurrency as usize {
                    process.rely_on(GuessedKey::Concurrency, index);
                }
                let poison = process.deployment.poison.borrow().get(&(queue_id, consumer)).copied();
                let is_done = self.consume_event(index, call, event, poison == Some(offset)).await;
                let report =
                    Outgoing::housekeeping("report", Command::Report { consumer, offset, is_done });
                ask(&report, 0).await;
            }
        }
    }

    /// Processes an event, measures that as a call to the queue, and returns whether it succeeded.
    async fn consume_event(
        &self,
        index: usize,
        call: &Call,
        event: Event,
        is_poison: bool,
    ) -> bool {
        let deployment = self.process.deployment;
        let start_ns = deployment.true_ns.get();
        let origin = self.origin(index, &event);
        let error = if is_poison {
            self.process.log(|| format!("ERROR cannot process the event for {}", event.key));
            Some(CallError::Error)
        } else {
            self.process_event(index, call, event).await
        };
        let end_ns = deployment.true_ns.get();
        let sample = CallSample {
            origin,
            start_ns,
            end_ns,
            attempts: 1,
            link: None,
            endpoint: Some(index as u16),
            error,
        };
        deployment.record_call(self.process.part_id, self.caller.callee(call.link), sample);
        error.is_none()
    }

    /// Processes an event or a row that `call` has fetched. Returns the error if that fails.
    async fn process_event(&self, index: usize, call: &Call, event: Event) -> Option<CallError> {
        let origin = self.origin(index, &event);
        let job = Job {
            idempotency: Cell::new(Some(own_key(event.id, 0))),
            served: (self.process.id().0, origin),
            ..Job::new(&self.service.endpoints[index], event.tag, event.key, event.value)
        };
        job.knowledge.borrow_mut().version = event.version;
        let error = self.work_on(&job, origin).await.err();
        if let Some(failpoint) = call.failpoint.filter(|_| error.is_none()) {
            self.process.failpoint(failpoint);
        }
        error
    }

    fn origin(&self, index: usize, event: &Event) -> u64 {
        Digest::of(&(event.tag.operation(), self.process.part_id, index))
    }
}
