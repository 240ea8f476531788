//! What `shrink` and `keep` share: their runs take place on other threads, so that the command can show its progress,
//! and end at any moment with the best scenario so far.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use wrack_plain_text::text::counted;
use wrack_runner::catalogue::DesignEntry;
use wrack_runs::search::shrink::{Budget, Goal, NoStory, Shrunk, Size};
use wrack_scenario::Scenario;

use super::now;
use super::rerun::Rerun;
use super::system::snapshots;
use super::work::{Queue, Task, Terms, Work, signal, unless_interrupted};
use crate::exit::Failure;

/// The share of the time limit in which costly runs are reduced. The rest is for the cause of the result.
const SHARE_OF_SEARCH: f64 = 0.8;

type Outcome = Result<Shrunk, NoStory>;

/// A way from a run to a scenario.
pub struct Reduction {
    pub method:
        fn(&Scenario, &DesignEntry, &wrack_history::Catalogue, &Goal, &Budget<'_>) -> Outcome,
    pub runs_max: Option<u64>,
    pub time_limit: Option<Duration>,
    pub is_verbose: bool,
}

/// What the method has told so far.
#[derive(Default)]
struct Interim {
    runs: u64,
    best: Option<Shrunk>,
}

impl Reduction {
    /// The scenario, or why there is none; `None` if the time was over before there was one.
    ///
    /// Errors: a signal has arrived before there was one.
    pub fn apply(&self, rerun: &Rerun, goal: &Goal) -> Result<Option<Outcome>, Failure> {
        let Self { runs_max: runs, time_limit, .. } = *self;
        let mut work =
            Work::begin(Terms { runs, time_limit, logs_progress: true, ..Terms::default() });
        let (interim, mut queue) = (Arc::new(Mutex::default()), Queue::serial());
        queue.push(self.task(rerun.clone(), goal.clone(), Arc::clone(&interim)));
        let look = || interim.lock().unwrap_or_else(PoisonError::into_inner);
        let ended = work.wait_for(&mut queue, |runs| look().status(runs));
        let outcome = unless_interrupted(ended)?.flatten().transpose()?.unwrap_or_else(|| {
            let best = look().take()?;
            work.tell("left out: the cause, because the command had to end\n");
            if rerun.design().abilities.is_costly {
                work.tell("run the scenario to confirm it from a cold start\n");
            }
            Some(Ok(best))
        });
        work.tell(&snapshots(self.is_verbose));
        if outcome.is_none() {
            signal::verify_none()?;
        }
        Ok(outcome)
    }

    fn task(
        &self,
        rerun: Rerun,
        goal: Goal,
        interim: Arc<Mutex<Interim>>,
    ) -> Task<Result<Option<Outcome>, Failure>> {
        let Self { method, runs_max, time_limit, .. } = *self;
        let share = if rerun.design().abilities.is_costly { SHARE_OF_SEARCH } else { 1.0 };
        let (began, limit) = (now(), time_limit.map(|limit| limit.mul_f64(share)));
        Box::new(move || {
            let rerun = rerun.with_effective_faults()?;
            let budget = Budget {
                runs_max: runs_max.unwrap_or(u64::MAX),
                is_over: &|| limit.is_some_and(|limit| began.elapsed() >= limit),
                tell: &|runs, better| {
                    let mut interim = interim.lock().unwrap_or_else(PoisonError::into_inner);
                    *interim = Interim { runs, best: better.or(interim.best.take()) };
                },
            };
            Ok(
                match method(
                    &rerun.scenario,
                    rerun.design(),
                    &rerun.designs.names(),
                    &goal,
                    &budget,
                ) {
                    Err(NoStory::Lost) if (budget.is_over)() => None,
                    outcome => Some(outcome),
                },
            )
        })
    }
}

impl Interim {
    /// Updates the number of runs, and returns the rest of the line of progress.
    fn status(&self, runs: &mut u64) -> String {
        *runs = self.runs;
        let Some(Shrunk { after: Size { operations, faults, .. }, .. }) = self.best else {
            return "repeating the run".into();
        };
        let operations = counted(operations as u64, "operations");
        format!("{operations} and {} so far", counted(faults as u64, "faults"))
    }

    fn take(&mut self) -> Option<Shrunk> {
        Some(Shrunk { runs: self.runs, ..self.best.take()? })
    }
}
