//! Takes the steps of an endpoint: in sequence or in parallel, again after a conflict, and backwards to undo them.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;

use wrack_architecture::{Action, Call, PublicEndpoint, Step, Verb};
use wrack_history::Value;
use wrack_history::answer::Decline;
use wrack_history::digest::Digest;

use super::transaction::OpenTransaction;
use super::{Job, Replica};
use crate::caller::Failure;

/// Why a request does not go on to its next step.
#[derive(Clone)]
pub enum Stop {
    Failed(Failure),
    Declined(Decline),
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

/// Where in a request a step runs.
#[derive(Clone, Copy)]
pub struct Place {
    /// Identifies the steps of this and of earlier callers that led here.
    pub origin: u64,
    /// The transaction that surrounds the step.
    pub transaction: Option<OpenTransaction>,
}

/// A step that may have taken effect, and that has an undo step.
#[derive(Clone, Copy, PartialEq)]
pub struct Undoable {
    step: u32,
    origin: u64,
}

pub type StepResult = Result<(), Stop>;
/// A step inside another one needs a box.
type RunningStep<'a> = Pin<Box<dyn Future<Output = StepResult> + 'a>>;

impl Replica<'_> {
    /// Takes the steps of a job's endpoint. If one of them stops the job, the steps before it are undone.
    pub(super) async fn take_all_steps(&self, job: &Job<'_>, origin: u64) -> StepResult {
        let place = Place { origin, transaction: None };
        let result = self.take_steps(job, &job.endpoint.steps, place).await;
        if result.is_err() && !job.undoable.borrow().is_empty() {
            job.is_undone.set(Box::pin(self.undo(job, &job.endpoint.steps)).await);
        }
        result
    }

    /// Takes steps in sequence.
    pub(super) async fn take_steps(
        &self,
        job: &Job<'_>,
        steps: &[Step],
        place: Place,
    ) -> StepResult {
        for step in steps.iter().filter(|step| !step.is_background) {
            self.take_step(job, step, step.share_per_million, place).await?;
        }
        Ok(())
    }

    /// Takes the steps that follow the response. Nobody waits for them, so they have no deadline.
    pub(super) async fn take_background_steps(&self, job: &Job<'_>, origin: u64) {
        job.deadline_ns.set(None);
        for step in job.endpoint.steps.iter().filter(|step| step.is_background) {
            _ = self.take_inner_step(job, step, Place { origin, transaction: None }).await;
        }
    }

    /// Takes a step inside another step.
    fn take_inner_step<'a>(
        &'a self,
        job: &'a Job<'_>,
        step: &'a Step,
        place: Place,
    ) -> RunningStep<'a> {
        Box::pin(self.take_step(job, step, step.share_per_million, place))
    }

    /// Takes a step with this probability.
    async fn take_step(
        &self,
        job: &Job<'_>,
        step: &Step,
        per_million: u32,
        place: Place,
    ) -> StepResult {
        if !self.process.chance(per_million) {
            return Ok(());
        }
        let mut retries = step.conflict_retries;
        let mut result = loop {
            match self.take_once(job, step, place).await {
                Err(Stop::Declined(Decline::Conflict)) if retries > 0 => retries -= 1,
                result => break result,
            }
            self.process.deployment.record_retried_conflict(job.tag.operation());
        };
        if result.is_err() && (step.is_optional || step.fallback.is_some()) {
            if matches!(result, Err(Stop::Failed(_))) {
                self.process.deployment.record_degraded(job.tag.operation());
            }
            Box::pin(self.undo(job, std::slice::from_ref(step))).await;
            if let Some(fallback) = &step.fallback {
                result = self.take_inner_step(job, fallback, place).await;
            }
        }
        if step.is_optional { Ok(()) } else { result }
    }

    /// Takes a step with all its copies, and notes whether it may have to be undone.
    async fn take_once(&self, job: &Job<'_>, step: &Step, place: Place) -> StepResult {
        // The note comes first, because the failure of a parallel step can cancel this one at any time.
        let undoable = Undoable { step: step.id, origin: place.origin };
        let is_noted = step.undo.is_some() && !job.undoable.borrow().contains(&undoable);
        if is_noted {
            job.undoable.borrow_mut().push(undoable);
        }
        let effects_before = job.possible_effects.get();
        let result = self.take_copies(job, step, place).await;
        if let (true, Err(stop)) = (is_noted, &result) {
            // A service that declines has undone its own steps.
            let is_declined_call = matches!(
                (stop, &step.action),
                (Stop::Declined(_), Action::Call(Call { verb: Verb::Endpoint(_), .. }))
            );
            if job.possible_effects.get() <= effects_before + u32::from(is_declined_call) {
                job.undoable.borrow_mut().retain(|other| *other != undoable);
            }
        }
        result
    }

    async fn take_copies(&self, job: &Job<'_>, step: &Step, place: Place) -> StepResult {
        for round in 0..step.repeat {
            let act = |copy| {
                let origin = Digest::of(&(place.origin, step.id, round, copy));
                self.act(job, &step.action, Place { origin, ..place })
            };
            if step.fan_out == 1 {
                act(0).await?;
            } else {
                let copies = (0..step.fan_out).map(|copy| Box::pin(act(copy)) as RunningStep<'_>);
                all(copies, &job.trials).await?;
            }
        }
        Ok(())
    }

    async fn act(&self, job: &Job<'_>, action: &Action, place: Place) -> StepResult {
        let (call, value) = match action {
            Action::Call(call) => (call, self.make_call(job, call, place).await?),
            Action::Cached(call, cache) => {
                (call, Box::pin(self.read_through(job, call, cache, place)).await?)
            }
            Action::Sequence(steps) => return Box::pin(self.take_steps(job, steps, place)).await,
            Action::Parallel(steps) => {
                let steps = steps.iter().map(|step| self.take_inner_step(job, step, place));
                return all(steps, &job.trials).await;
            }
            Action::OneOf(steps) => {
                return Box::pin(self.take_step(job, self.pick_one(steps), 1_000_000, place)).await;
            }
            Action::Transaction(steps, transaction) => {
                return Box::pin(self.transact(job, steps, transaction, place.origin)).await;
            }
        };
        let returns_value = matches!(call.verb, Verb::Endpoint(_) | Verb::Read | Verb::ReadReplica);
        if !returns_value || !has_value(&value) {
            return Ok(());
        }
        if let Some(data) = call.data {
            let architecture = self.process.architecture();
            let quantity = || architecture.table(data).quantity(&architecture.shown(data, &value));
            if !call.rules.bounds.is_unlimited() && !call.rules.bounds.allow(quantity()) {
                return Err(Stop::Declined(Decline::SoldOut));
            }
            if call.is_remembered {
                job.knowledge.borrow_mut().remember(data, value.clone());
            }
        }
        if call.data == job.endpoint.returns {
            job.result.borrow_mut().get_or_insert(value);
        }
        Ok(())
    }

    fn pick_one<'s>(&self, steps: &'s [Step]) -> &'s Step {
        let total = steps.iter().map(|step| u64::from(step.share_per_million)).sum();
        let mut point = self.process.random(|stream| stream.below(total));
        let contains_point = |step: &&Step| {
            let share = u64::from(step.share_per_million);
            let is_inside = point < share;
            point = point.saturating_sub(share);
            is_inside
        };
        steps.iter().find(contains_point).expect("the point is below the total")
    }

    /// Undoes those of these steps, and of the steps inside them, that may have taken effect. The latest comes first.
    ///
    /// Returns whether all undo steps have succeeded. They run even if the request's deadline has passed.
    async fn undo(&self, job: &Job<'_>, steps: &[Step]) -> bool {
        let find = |id| steps.iter().find_map(|step| step.find(id));
        let is_inside = |undoable: &mut Undoable| find(undoable.step).is_some();
        let pending = Vec::from_iter(job.undoable.borrow_mut().extract_if(.., is_inside));
        if pending.is_empty() {
            return true;
        }
        let deadline_ns = job.deadline_ns.take();
        let mut is_complete = true;
        for Undoable { step, origin } in pending.into_iter().rev() {
            let undo = find(step).and_then(|step| step.undo.as_deref()).expect("it was noted");
            let place = Place { origin, transaction: None };
            is_complete &= self.take_inner_step(job, undo, place).await.is_ok();
        }
        job.deadline_ns.set(deadline_ns);
        is_complete
    }
}

pub fn has_value(result: &Value) -> bool {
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
