//! Adds progress, a time limit and signals to the [pipeline](wrack_runs::pipeline).
//!
//! A run cannot be interrupted. After a signal the loop abandons the runs that are under way, and returns an error, so
//! that no command mistakes a part of its work for the whole. The processes of a run end with this process.

mod progress;
mod running;
pub mod signal;

use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::task::Poll;
use std::time::{Duration, Instant};

use wrack_explain::narrator::cause::budget::Budget;
use wrack_explain::picture;
use wrack_history::Run;
use wrack_plain_text::document::Document;
use wrack_runner::Case;
use wrack_runs::pipeline::{self, Executed, Interruption, Plan};
pub use wrack_runs::pipeline::{SharedCase, Task};
use wrack_runs::tally::Tally;

use super::causes::{cause_of_exit, has_only_exits};
use super::now;
use crate::exit::{Exit, Failure};
use progress::Progress;
pub use progress::{Spent, runs_of};
use signal::NOTICED_WITHIN;

/// The default time limit of searches whose runs take seconds.
pub const TIME_LIMIT_IF_COSTLY: Duration = Duration::from_secs(600);
/// The time for which a command whose time is over waits for the explanation of what it has found.
const OVERTIME: Duration = Duration::from_secs(2);

pub type Queue<Done> = pipeline::Queue<Done, Signal>;

pub struct Signal;

impl Interruption for Signal {
    fn has_arrived() -> bool {
        signal::has_arrived()
    }
}

/// What a command knows about its work in advance.
#[derive(Default)]
pub struct Terms {
    /// The number of all runs.
    pub runs: Option<u64>,
    /// Those of them that an earlier command has done.
    pub runs_before: u64,
    /// No run begins after this time. Those that are under way still count, unless a sweep abandons them.
    pub time_limit: Option<Duration>,
    /// The same for the CPU time that is [`Spent`].
    pub cpu_limit: Option<Duration>,
    /// The number of runs that are done in spite of the time limit.
    pub runs_min: u64,
    /// Whether a pipe or a file gets lines of progress, too.
    pub logs_progress: bool,
    /// Whether progress must not reveal what runs.
    pub is_secret: bool,
    /// Whether runs take seconds.
    pub is_costly: bool,
}

/// The work of one command.
pub struct Work {
    progress: Progress,
    /// When the overtime began.
    late_since: Option<Instant>,
    /// Whether the overtime has no end.
    pub is_patient: bool,
}

impl Work {
    /// Starts the clock, and handles signals from now on.
    pub fn begin(terms: Terms) -> Self {
        signal::listen();
        Self { progress: Progress::new(terms), late_since: None, is_patient: false }
    }

    /// Counts the runs that an earlier command has done.
    pub fn resume(&mut self, runs: u64) {
        self.progress.terms.runs_before = runs;
    }

    /// Makes this moment the time limit.
    pub fn end(&mut self) {
        let terms = &mut self.progress.terms;
        (terms.time_limit, terms.runs_min) = (Some(Duration::ZERO), 0);
    }

    /// What this command has taken so far.
    pub fn spent(&self) -> Spent {
        self.progress.spent()
    }

    /// Writes lines to standard error, in the place of the line of progress.
    pub fn tell(&mut self, lines: &str) {
        self.progress.clear();
        err!("{lines}");
    }

    /// Like [`Self::tell`], but a terminal wraps and colours the lines.
    pub fn show(&mut self, lines: impl Into<Document>) {
        self.progress.clear();
        crate::output::show_diagnostic(lines);
    }

    /// Waits for the oldest task of a queue; `None` if the time limit and the overtime pass first. `status` returns the end
    /// of the line of progress, and can correct the number of runs.
    ///
    /// Errors: a signal has arrived.
    pub fn wait_for<Done>(
        &mut self,
        queue: &mut Queue<Done>,
        status: impl Fn(&mut u64) -> String,
    ) -> Result<Option<Done>, Failure> {
        let mut polled = Poll::Pending;
        while polled.is_pending() && !signal::has_arrived() && !self.is_overdue() {
            let status = status(&mut self.progress.runs);
            self.progress.show(&status);
            polled = queue.poll(NOTICED_WITHIN);
        }
        self.progress.clear();
        match polled {
            Poll::Ready(Some(done)) => Ok(Some(done)),
            _ => self.verify_uninterrupted().map(|()| None),
        }
    }

    fn is_overdue(&mut self) -> bool {
        self.progress.is_time_over()
            && self.late_since.get_or_insert_with(now).elapsed() > OVERTIME
            && !self.is_patient
    }

    /// Runs tasks in parallel. If `tasks` has none while others are under way, it is asked again after their results.
    pub fn tasks<Done, Tasks>(&mut self, status: &str, tasks: Tasks) -> Results<'_, Done, Tasks> {
        let queue = Queue::parallel(self.progress.terms.is_costly);
        Results { work: self, queue, tasks, status: status.into() }
    }

    /// Executes a plan. Processes that do not start are an error.
    pub fn execute(&mut self, plan: &Plan) -> impl Iterator<Item = Result<Executed, Failure>> {
        let Case { scenario, design, variant } = plan.case.get();
        let queue = Queue::for_runs(design.abilities);
        let status = wrack_plain_text::text::case(&scenario.name, &variant.variant);
        Results { work: self, queue, tasks: plan.tasks(), status }.map(move |executed| {
            let executed = executed?;
            match &executed.run.refusal {
                Some(refusal) if design.abilities.is_black_box => Err(refusal.clone().into()),
                _ => Ok(executed),
            }
        })
    }

    /// Sums up the runs of a plan. Further seeds follow while the tally `needs_more`, up to `seeds_max` in all.
    pub fn sum_up(
        &mut self,
        plan: Plan,
        seeds_max: u64,
        needs_more: impl Fn(&Tally) -> bool,
    ) -> Result<Tally, Failure> {
        let mut tally = plan.tally();
        for executed in self.execute(&plan) {
            tally.add(&executed?.record);
        }
        let further =
            Plan { seeds: plan.seeds.end..plan.seeds.start.saturating_add(seeds_max), ..plan };
        let mut further = self.execute(&further);
        while needs_more(&tally)
            && let Some(executed) = further.next()
        {
            tally.add(&executed?.record);
        }
        Ok(tally)
    }

    /// Whether the time is over, or a signal has arrived.
    pub fn is_over(&self) -> bool {
        self.progress.is_time_over() || signal::has_arrived()
    }

    /// What is left of the nearer limit; `None` without a limit, and unless runs are costly.
    pub fn budget_left(&self) -> Option<Duration> {
        self.progress.terms.is_costly.then(|| self.progress.budget_left())?
    }

    /// Whether costly runs are still in progress although a limit was passed some time ago.
    pub fn is_overspent(&mut self) -> bool {
        self.progress.terms.is_costly && self.progress.is_overspent()
    }

    /// Errors: a signal has arrived.
    pub fn verify_uninterrupted(&self) -> Result<(), Failure> {
        signal::verify_none().map_err(|failure| Failure {
            message: format!("{} after {}", failure.message, self.progress.done()),
            ..failure
        })
    }
}

/// The results of tasks, in their order. They end with the tasks or with the time limit; after a signal, they end with an error.
/// A command that has enough drops them.
pub struct Results<'a, Done, Tasks> {
    pub work: &'a mut Work,
    queue: Queue<Done>,
    /// A search changes them according to its results.
    pub tasks: Tasks,
    /// The end of the progress line.
    pub status: String,
}

impl<Done: Send + 'static, Tasks: Iterator<Item = Task<Done>>> Results<'_, Done, Tasks> {
    /// Waits briefly for the next one.
    pub fn poll(&mut self) -> Poll<Option<Result<Done, Failure>>> {
        if self.work.is_over() {
            self.queue.close();
        }
        self.queue.fill(&mut self.tasks);
        self.work.progress.show(&self.status);
        match (self.queue.poll(NOTICED_WITHIN), self.work.verify_uninterrupted()) {
            (Poll::Ready(Some(done)), _) => {
                self.work.progress.runs += 1;
                Poll::Ready(Some(Ok(done)))
            }
            (_, Err(interruption)) => Poll::Ready(Some(Err(interruption))),
            (polled, Ok(())) => polled.map(|_| None),
        }
    }

    /// After a signal, the results that had waited for an older task.
    pub fn take_ended(&mut self) -> Vec<Done> {
        let ended = Vec::from_iter(self.queue.take_ended());
        self.work.progress.runs += ended.len() as u64;
        ended
    }
}

impl<Done: Send + 'static, Tasks: Iterator<Item = Task<Done>>> Iterator
    for Results<'_, Done, Tasks>
{
    type Item = Result<Done, Failure>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Poll::Ready(next) = self.poll() {
                return next;
            }
        }
    }
}

impl<Done, Tasks> Drop for Results<'_, Done, Tasks> {
    fn drop(&mut self) {
        self.work.progress.clear();
    }
}

/// Turns an interruption into `None`, for a command that goes on to write what it has.
pub fn unless_interrupted<T>(result: Result<T, Failure>) -> Result<Option<T>, Failure> {
    match result {
        Err(Failure { exit: Exit::Interrupted, .. }) => Ok(None),
        other => other.map(Some),
    }
}

/// Does something on this thread, and shows a line of progress meanwhile. Unlike [`Work`], it leaves signals alone.
pub fn with_progress<Done>(activity: &str, work: impl FnOnce() -> Done) -> Done {
    std::thread::scope(|scope| {
        let (_working, has_ended) = mpsc::channel::<()>();
        scope.spawn(move || {
            let mut progress = Progress::new(Terms::default());
            while has_ended.recv_timeout(NOTICED_WITHIN) == Err(RecvTimeoutError::Timeout) {
                progress.show_task(activity, "this run");
            }
            progress.clear();
        });
        work()
    })
}

/// Waits for one long task, such as a smoke test, without a line of progress.
///
/// Errors: a signal has arrived.
pub fn wait_for<Done: Send + 'static>(task: Task<Done>) -> Result<Done, Failure> {
    wait_and(task, || {})
}

/// The same, and calls `meanwhile` several times a second.
fn wait_and<Done: Send + 'static>(
    task: Task<Done>,
    mut meanwhile: impl FnMut(),
) -> Result<Done, Failure> {
    signal::listen();
    signal::verify_none()?;
    let mut queue = Queue::serial();
    queue.push(task);
    loop {
        let polled = queue.poll(NOTICED_WITHIN);
        signal::verify_none()?;
        if let Poll::Ready(Some(done)) = polled {
            return Ok(done);
        }
        meanwhile();
    }
}

/// Why a member exited in a run without an anomaly, if the run repeats. That takes further runs, until a signal arrives.
pub fn explain_exit(case: Case<'_>, run: &Run) -> Option<Document> {
    if !has_only_exits(run) || !case.design.abilities.repeats {
        return None;
    }
    let seed = run.seed;
    let task = SharedCase::of(case).task(move |case| {
        cause_of_exit(case, seed, &Budget { wanted: &[], grant_rerun: &|| true, command: "" })
    });
    let mut progress = Progress::new(Terms::default());
    let cause = wait_and(task, || progress.show_explanation(&run.whole_seed()));
    progress.clear();
    cause.ok()?
}

/// Adds its picture to a run, which takes further runs. After a signal, the run gets only what its own trace tells.
pub fn draw(case: Case<'_>, run: &mut Run) {
    let shared = Arc::new(std::mem::take(run));
    let drawn = Arc::clone(&shared);
    let task = SharedCase::of(case).task(move |case| picture::draw(case, &drawn));
    let mut progress = Progress::new(Terms::default());
    let picture = wait_and(task, || progress.show_explanation(&shared.whole_seed()));
    progress.clear();
    *run = Arc::unwrap_or_clone(shared);
    match picture {
        Ok(picture) => run.picture = picture,
        Err(_) => {
            if let Some(partial) = picture::from_trace(run) {
                run.picture = partial;
            }
            errln!(
                "left out: the charts and the cause of seed {}, because the command was interrupted",
                run.whole_seed()
            );
        }
    }
}
