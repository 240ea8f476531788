//! Progress of a check on a terminal, and the time limit.
//!
//! A search cannot be interrupted, so another thread ends the process when the time limit expires.
//! Judgements that are complete by then count, and the rest is unknown.

use std::io::{IsTerminal, Write};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use wrack_history::check::Check;
use wrack_history::history::Counts;
use wrack_history::{Judgement, Run, Verdict, duration};
use wrack_importers::Imported;
use wrack_runner::recorded::Progress;

use super::outcome::Outcome;
use crate::cli;
use crate::commands::now;
use crate::exit::Exit;

/// The progress of a running check.
#[derive(Default)]
pub struct Watch(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    path: String,
    /// The current activity: `reading`, `judging LIN`; empty while the outcome is printed.
    doing: String,
    counts: Counts,
    judged: Vec<Judgement>,
    /// Whether the terminal shows a progress line that must be cleared.
    told: bool,
    outcome: Outcome,
}

/// Time before the first progress line, and between two updates.
const PAUSE: Duration = Duration::from_secs(1);

impl Watch {
    /// Starts the progress thread if standard error is a terminal or a time limit is set.
    pub fn start(options: &cli::Check, histories: usize) -> Self {
        let state = Arc::new(Mutex::new(State::default()));
        if options.time_limit.is_some() || std::io::stderr().is_terminal() {
            let (state, options, began) = (Arc::clone(&state), options.clone(), now());
            #[expect(clippy::disallowed_methods, reason = "the thread does no work")]
            thread::spawn(move || wait(&state, &options, began, histories));
        }
        Self(state)
    }

    /// Records that the command starts to read this history.
    pub fn begin(&self, path: &str) {
        let mut state = lock(&self.0);
        (state.path, state.doing) = (path.into(), "reading".into());
        (state.counts, state.judged) = Default::default();
    }

    /// Records the counts of the history after reading.
    pub fn has_read(&self, imported: &Imported) {
        lock(&self.0).counts = imported.history.counts();
    }

    /// Records the progress of the checkers.
    pub fn update(&self, progress: &Progress<'_>) {
        let mut state = lock(&self.0);
        match progress {
            Progress::Judging(what) => state.doing = format!("judging {what}"),
            Progress::Judged(judgement) => state.judged.push((*judgement).clone()),
        }
    }

    /// Passes the outcome to `tell`. The time limit cannot end the process during this call.
    pub fn outcome<T>(&self, tell: impl FnOnce(&mut Outcome) -> T) -> T {
        let mut state = lock(&self.0);
        state.clear();
        state.doing.clear();
        tell(&mut state.outcome)
    }
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Updates the progress line, and ends the process when the time limit expires.
fn wait(state: &Mutex<State>, options: &cli::Check, began: Instant, histories: usize) {
    let is_terminal = std::io::stderr().is_terminal();
    loop {
        let left = options.time_limit.map(|limit| limit.saturating_sub(began.elapsed()));
        #[expect(clippy::disallowed_methods, reason = "people wait in real time")]
        thread::sleep(left.unwrap_or(PAUSE).clamp(Duration::from_millis(1), PAUSE));
        let mut state = lock(state);
        if state.doing.is_empty() {
            continue;
        }
        if options.time_limit.is_some_and(|limit| began.elapsed() >= limit) {
            std::process::exit(state.end(options, histories) as i32);
        }
        if is_terminal {
            state.tell(began.elapsed());
        }
    }
}

impl State {
    fn tell(&mut self, elapsed: Duration) {
        let (path, doing, seconds) = (&self.path, &self.doing, elapsed.as_secs());
        let _ = write!(std::io::stderr(), "\r{path}: {doing}, {seconds} s\x1b[K");
        self.told = true;
    }

    fn clear(&mut self) {
        if std::mem::take(&mut self.told) {
            let _ = write!(std::io::stderr(), "\r\x1b[K");
        }
    }

    /// Prints the judgements that are complete at the time limit, and returns the exit code.
    fn end(&mut self, options: &cli::Check, histories: usize) -> Exit {
        self.clear();
        let limit = options.time_limit.unwrap_or_default();
        let limit = duration::format(limit.as_nanos().min(u128::from(u64::MAX)) as u64);
        let judgements = std::mem::take(&mut self.judged);
        let known = judgements.iter().map(|judgement| judgement.verdict).max();
        let run = Run {
            verdict: known.unwrap_or_default().max(Verdict::Unknown),
            doubts: vec![format!("the time limit of {limit} expired while {}", self.doing)],
            counts: self.counts,
            judgements,
            ..Run::default()
        };
        let check = Check { path: self.path.clone(), run, ..Check::default() };
        // The search did not finish, so there are no orders to certify.
        let options = &cli::Check { certificate: None, ..options.clone() };
        let told = self.outcome.add(&check, options);
        let told = told.and_then(|()| self.outcome.tell(options, histories));
        told.unwrap_or_else(|failure| {
            failure.print();
            failure.exit
        })
    }
}
