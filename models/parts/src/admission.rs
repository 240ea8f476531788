//! What every part does with a call before its own code runs: it applies faults and limits, waits for a worker, and spends time.

use std::cell::Cell;

use wrack_architecture::Cost;
use wrack_design_kit::external::UNRELIABLE;
use wrack_history::call_graph::RequestId;
use wrack_history::capacity::SLOW_WORKER;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::waterfall::WaitKind;
use wrack_history::{FaultKind, SmolStr};
use wrack_sim::Reply;
use wrack_sim::wire::OVERLOADED;

use crate::knowledge::Knowledge;
use crate::message::{Call, Command};
use crate::process::Process;
use crate::slots::{Slot, Slots};
use crate::spans::id_of;

/// The control that makes a part answer with errors.
const ERRORS: &str = FaultKind::DownstreamFailure.name();
/// How often a worker that a fault has stopped looks whether it may go on.
const STOPPED_NS: u64 = 10 * MILLISECOND;
/// A node logs a request whose own work, or whose wait for a worker, takes this long.
const SLOW_NS: u64 = 250 * MILLISECOND;
/// A node logs its state after this many requests.
const REQUESTS_PER_LINE: u64 = 50;

/// The workers of a node, and the limits in front of them.
pub struct Admission {
    limits: wrack_architecture::Admission,
    workers: Slots,
    /// When the rate limit will have room for a whole burst again.
    refilled_ns: Cell<u64>,
    /// A second of the node's clock, and the number of calls in it, while a fault sets a quota.
    quota_used: Cell<(u64, i64)>,
    /// The busy workers and the waiting requests that were last measured.
    measured: Cell<(usize, usize)>,
    /// The requests that have got a worker since the process started.
    handled: Cell<u64>,
}

/// A request that has a worker, and whose own work is done.
pub struct Admitted<'a> {
    _worker: Slot<'a>,
    /// When its caller gives up, on this node's clock, if the caller has said so.
    pub deadline_ns: Option<u64>,
}

impl Admission {
    pub fn new(limits: wrack_architecture::Admission) -> Self {
        Self {
            limits,
            workers: Slots::new(limits.workers),
            refilled_ns: Cell::new(0),
            quota_used: Cell::new((0, 0)),
            measured: Cell::new((0, 0)),
            handled: Cell::new(0),
        }
    }

    /// Puts the workers to use that an operator has added.
    pub(crate) fn adopt_workers(&self, process: &Process<'_>) {
        if let Some(workers) = process.deployment.workers(process.id()) {
            self.workers.resize(workers);
        }
    }

    /// Reports the busy workers and the waiting requests, if their numbers have changed.
    pub fn measure(&self, process: &Process<'_>) {
        let (busy, waiting) = (self.workers.taken(), self.workers.waiting());
        if self.measured.replace((busy, waiting)) != (busy, waiting) {
            process.deployment.measure_workers(process.id(), busy, waiting);
        }
    }
}

impl Process<'_> {
    /// Admits a call, and does the part's own work for it. After `None`, the caller already has its answer.
    pub async fn admit(&self, call: &Call, cost: &Cost) -> Option<Admitted<'_>> {
        let deadline_ns = call.remaining_ns.map(|ns| self.now().saturating_add(ns));
        let served = id_of(&call.request);
        let admitted = match call.command {
            Command::Health { needs_worker } => {
                let worker = if needs_worker { self.probe(served).await } else { Ok(()) };
                let reply = worker.map_or_else(Reply::Fail, |()| wrack_design_kit::DONE);
                self.reply(call, reply);
                return None;
            }
            Command::Execute { work_ns } | Command::Write { work_ns, .. } => {
                self.begin(served, cost, work_ns, deadline_ns).await
            }
            Command::Begin { .. } => self.begin(served, &Cost::FREE, Some(0), deadline_ns).await,
            _ => self.begin(served, cost, None, deadline_ns).await,
        };
        admitted.map_err(|reason| self.reply(call, Reply::Fail(reason))).ok()
    }

    /// Takes a worker for a request, an event or a job, and does the part's own work for it.
    ///
    /// Errors: the reason for which it has failed without an effect.
    pub async fn begin(
        &self,
        served: RequestId,
        cost: &Cost,
        work_ns: Option<u64>,
        deadline_ns: Option<u64>,
    ) -> Result<Admitted<'_>, SmolStr> {
        self.fail_under_faults()?;
        if self.is_over_quota() || self.is_over_rate_limit() {
            return Err(self.shed("the rate limit is exceeded"));
        }
        let arrived_ns = self.deployment.true_ns.get();
        let worker = self.worker(served).await?;
        self.log_if_slow("waiting for a worker", arrived_ns);
        self.log_progress();
        if deadline_ns.is_some_and(|deadline_ns| self.now() >= deadline_ns) {
            return Err(self.failed("deadline exceeded"));
        }
        let mut time_ns = work_ns.unwrap_or_else(|| self.usual_work_ns(cost));
        let cpu_ns = cost.cpu_ns.unwrap_or(time_ns);
        time_ns = time_ns.max(cpu_ns);
        self.wait_for_cpu(served, cpu_ns, time_ns).await;
        self.work(served, time_ns).await;
        self.deployment.count_cpu(self.id(), self.admission.limits.millicores, cpu_ns);
        if self.chance(cost.errors_per_million) {
            return Err(self.failed("error"));
        }
        Ok(Admitted { _worker: worker, deadline_ns })
    }

    /// Waits for what a shallow health check needs: a worker, and a moment of the CPU.
    pub(crate) async fn probe(&self, served: RequestId) -> Result<(), SmolStr> {
        let _worker = self.worker(served).await?;
        self.wait_for_cpu(served, 1, 0).await;
        Ok(())
    }

    async fn wait_for_cpu(&self, served: RequestId, cpu_ns: u64, time_ns: u64) {
        let Some(millicores) = self.admission.limits.millicores else { return };
        let wait_ns = self.deployment.book_cpu(self.id(), millicores, cpu_ns, time_ns);
        if wait_ns > 0 {
            let _span = self.span(served, self.id(), || WaitKind::Throttled);
            self.sleep(wait_ns).await;
        }
    }

    /// Does the work of a statement, whose transaction already has a worker.
    pub async fn work_on_connection(
        &self,
        served: RequestId,
        work_ns: Option<u64>,
    ) -> Result<(), SmolStr> {
        let cost = &self.part.cost;
        self.fail_under_faults()?;
        self.work(served, work_ns.unwrap_or_else(|| self.usual_work_ns(cost))).await;
        if self.chance(cost.errors_per_million) { Err(self.failed("error")) } else { Ok(()) }
    }

    fn fail_under_faults(&self) -> Result<(), SmolStr> {
        let share = self.control(ERRORS).and_then(|fault| fault.per_million("share"));
        if self.chance(share.unwrap_or(0)) {
            self.touched(ERRORS, 1);
            return Err(self.failed("error"));
        }
        Ok(())
    }

    fn failed(&self, words: &str) -> SmolStr {
        self.log(|| format!("ERROR failed to handle a request: {words}"));
        format!("{}: {words}", self.part.name).into()
    }

    /// Answers a call that was admitted, unless a fault withholds the answer.
    pub fn answer(&self, call: &Call, reply: Reply) {
        self.answer_with(call, reply, None);
    }

    /// The same, with what the request has learned here.
    pub fn answer_with(&self, call: &Call, reply: Reply, knowledge: Option<Box<Knowledge>>) {
        let share = self.control(UNRELIABLE.name).and_then(|fault| fault.per_million("timeout"));
        if self.chance(share.unwrap_or(0)) {
            self.withheld.borrow_mut().extend(call.connection.clone());
            return self.touched(UNRELIABLE.name, 1);
        }
        self.reply_with(call, reply, knowledge);
    }

    async fn worker(&self, served: RequestId) -> Result<Slot<'_>, SmolStr> {
        let Admission { limits, workers, .. } = &self.admission;
        if let Some(worker) = workers.try_take() {
            return Ok(worker);
        }
        if limits.queue.is_some_and(|queue| workers.waiting() >= queue as usize) {
            return Err(self.shed("all workers are busy, and the queue is full"));
        }
        let _span = self.span(served, self.id(), || WaitKind::Queue);
        let Some(wait_ns) = limits.wait_ns_max else { return Ok(workers.take().await) };
        let worker = self.within(wait_ns, workers.take()).await;
        worker.ok_or_else(|| self.shed("it has waited too long for a worker"))
    }

    fn shed(&self, why: &str) -> SmolStr {
        self.deployment.count_shed(self.id());
        self.log(|| format!("WARN rejected a request: {why}"));
        SmolStr::new_static(OVERLOADED)
    }

    /// A token bucket, stored as the time at which it will be full again (the generic cell rate algorithm).
    fn is_over_rate_limit(&self) -> bool {
        let Some(rate) = self.admission.limits.rate_per_kilosecond else { return false };
        let interval_ns = 1_000 * SECOND / rate;
        let now_ns = self.now();
        let refilled_ns = self.admission.refilled_ns.get().max(now_ns) + interval_ns;
        if refilled_ns - now_ns > interval_ns.max(SECOND) {
            return true;
        }
        self.admission.refilled_ns.set(refilled_ns);
        false
    }

    fn is_over_quota(&self) -> bool {
        let fault = self.control(UNRELIABLE.name);
        let Some(quota) = fault.and_then(|fault| fault.integer("quota")) else { return false };
        let second = self.now() / SECOND;
        let (counted, calls) = self.admission.quota_used.get();
        let calls = if counted == second { calls + 1 } else { 1 };
        self.admission.quota_used.set((second, calls));
        if calls > quota {
            self.touched(UNRELIABLE.name, 1);
        }
        calls > quota
    }

    fn usual_work_ns(&self, cost: &Cost) -> u64 {
        match &cost.slow {
            Some((share, time)) if self.chance(*share) => self.pick_ns(time),
            _ => self.pick_ns(&cost.time),
        }
    }

    /// Spends time on a request. The fault `slow-worker` makes that take longer, or stops it.
    async fn work(&self, served: RequestId, usual_ns: u64) {
        let _span = self.span(served, self.id(), || WaitKind::Work);
        let start_ns = self.deployment.true_ns.get();
        let delay_ns = self.fault(SLOW_WORKER).and_then(|slow| slow.duration("delay"));
        self.sleep(usual_ns.saturating_add(delay_ns.unwrap_or(0))).await;
        while self.control(SLOW_WORKER).is_some_and(|slow| slow.flag("stopped") == Some(true)) {
            self.sleep(STOPPED_NS).await;
        }
        self.log_if_slow("on this node's own work", start_ns);
    }

    fn log_if_slow(&self, activity: &str, start_ns: u64) {
        let took_ns = self.deployment.true_ns.get() - start_ns;
        if took_ns >= SLOW_NS {
            self.log(|| format!("WARN a request spent {} ms {activity}", took_ns / MILLISECOND));
        }
    }

    fn log_progress(&self) {
        let Admission { handled, workers, .. } = &self.admission;
        handled.update(|count| count + 1);
        if handled.get() % REQUESTS_PER_LINE == 1 {
            self.log(|| {
                format!(
                    "handling request {} since the start: {} in progress, {} waiting",
                    handled.get(),
                    workers.taken(),
                    workers.waiting()
                )
            });
        }
    }
}
