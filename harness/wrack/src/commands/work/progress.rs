//! How far the work of a command is, and the line on standard error that says so.

use std::io::{IsTerminal, Write as _, stderr};
use std::time::{Duration, Instant};

use wrack_plain_text::text::counted;

use super::Terms;
use crate::commands::now;

/// The time between two lines.
const PAUSE_ON_TERMINAL: Duration = Duration::from_secs(1);
const PAUSE_IN_LOG: Duration = Duration::from_secs(10);

pub struct Progress {
    terms: Terms,
    began: Instant,
    /// The runs of this command.
    runs: u64,
    is_terminal: bool,
    /// When the last line was printed, unless it was cleared since.
    shown: Option<Instant>,
}

impl Progress {
    pub fn new(terms: Terms) -> Self {
        Self { terms, began: now(), runs: 0, is_terminal: stderr().is_terminal(), shown: None }
    }

    pub fn count_run(&mut self) {
        self.runs += 1;
    }

    pub fn is_time_over(&self) -> bool {
        self.runs >= self.terms.runs_min
            && self.terms.time_limit.is_some_and(|limit| self.began.elapsed() >= limit)
    }

    pub fn done(&self) -> String {
        runs_of(self.terms.runs_before + self.runs, self.terms.runs)
    }

    /// Prints the line if it is due: `54 of 3000 runs, 27/s, 109 s left, ` and the status.
    pub fn show(&mut self, status: &str) {
        let pause = if self.is_terminal { PAUSE_ON_TERMINAL } else { PAUSE_IN_LOG };
        let is_wanted = self.is_terminal || self.terms.logs_progress;
        if !is_wanted || self.shown.unwrap_or(self.began).elapsed() < pause {
            return;
        }
        self.shown = Some(now());
        let rate = self.runs as f64 / self.began.elapsed().as_secs_f64();
        let decimals = usize::from(rate < 10.0);
        let mut parts = vec![self.done(), format!("{rate:.decimals$}/s")];
        parts.extend(self.seconds_left(rate).map(|seconds| format!("{seconds} s left")));
        parts.extend((!self.terms.is_secret).then(|| status.into()));
        let line = parts.join(", ");
        let _ = match self.is_terminal {
            // A line that wraps could not be replaced, so the terminal is told to cut it off.
            true => write!(stderr(), "\r\x1b[?7l{line}\x1b[K\x1b[?7h"),
            false => writeln!(stderr(), "{line}"),
        };
    }

    fn seconds_left(&self, rate: f64) -> Option<u64> {
        let Terms { time_limit, runs, runs_before, .. } = self.terms;
        let of_limit = time_limit.map(|limit| limit.saturating_sub(self.began.elapsed()).as_secs());
        let runs_left = runs.map(|all| all.saturating_sub(runs_before + self.runs));
        let of_runs = runs_left.filter(|_| self.runs > 0).map(|left| (left as f64 / rate) as u64);
        of_limit.into_iter().chain(of_runs).min()
    }

    /// Removes the line from a terminal.
    pub fn clear(&mut self) {
        if self.is_terminal && self.shown.take().is_some() {
            let _ = write!(stderr(), "\r\x1b[K");
        }
    }
}

/// `54 of 3000 runs`, or `54 runs` if the number of all is not known.
pub fn runs_of(done: u64, all: Option<u64>) -> String {
    all.map_or_else(|| counted(done, "runs"), |all| format!("{done} of {all} runs"))
}
