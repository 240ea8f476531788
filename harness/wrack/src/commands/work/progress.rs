//! How far the work of a command is, and the line on standard error that says so.

use std::fmt;
use std::io::{IsTerminal, Write as _, stderr};
use std::time::{Duration, Instant};

use serde::Serialize;
use wrack_history::Seed;
use wrack_plain_text::text::counted;
use wrack_runner::progress::{self, RunProgress};

use super::Terms;
use super::running::{RunningCpuTime, from_stat};
use crate::commands::now;
use crate::commands::system::supervised_cpu_time;

/// The time between two lines. In a log, it grows with the time that has passed.
const PAUSE_ON_TERMINAL: Duration = Duration::from_secs(1);
const PAUSE_IN_LOG_MIN: Duration = Duration::from_secs(10);
const PAUSE_IN_LOG_MAX: Duration = Duration::from_secs(60);

/// A sweep that takes longer than this is worth an optimised build.
const HINT_AFTER: Duration = Duration::from_secs(30);

/// What a command has taken so far.
#[derive(Clone, Copy, Serialize)]
pub struct Spent {
    pub runs: u64,
    pub seconds: f64,
    /// With that of the processes of runs that have ended.
    pub cpu_seconds: f64,
}

pub struct Progress {
    pub terms: Terms,
    began: Instant,
    /// The CPU time of this process and of its children at the start. Under `cargo run`, they include the build.
    own_before: Duration,
    children_before: Duration,
    supervised_before: Duration,
    /// The runs of this command.
    pub runs: u64,
    is_terminal: bool,
    /// When the last line was printed, unless it was cleared since.
    shown: Option<Instant>,
    /// The long run that the last line was about, as it was when it was first seen.
    watched: Option<(RunProgress, Instant)>,
    /// Whether the hint about an unoptimised build was printed.
    has_hinted: bool,
    running: RunningCpuTime,
}

impl Progress {
    pub fn new(terms: Terms) -> Self {
        Self {
            terms,
            began: now(),
            own_before: cpu_time::ProcessTime::now().as_duration(),
            children_before: of_children().unwrap_or_default(),
            supervised_before: supervised_cpu_time(),
            runs: 0,
            is_terminal: stderr().is_terminal(),
            shown: None,
            watched: None,
            has_hinted: false,
            running: RunningCpuTime::default(),
        }
    }

    pub fn spent(&self) -> Spent {
        let seconds = |time: Duration| time.as_millis() as f64 / 1_000.0;
        Spent {
            runs: self.runs,
            seconds: seconds(self.began.elapsed()),
            cpu_seconds: seconds(self.cpu_time()),
        }
    }

    fn cpu_time(&self) -> Duration {
        // The kernel does not count the members of a supervisor among the children, and other children have no supervisor.
        let children = of_children().unwrap_or_default().saturating_sub(self.children_before);
        let own = cpu_time::ProcessTime::now().as_duration().saturating_sub(self.own_before);
        own + children.max(supervised_cpu_time().saturating_sub(self.supervised_before))
    }

    pub fn is_time_over(&self) -> bool {
        let Terms { time_limit, cpu_limit, runs_min, .. } = self.terms;
        self.runs >= runs_min
            && (time_limit.is_some_and(|limit| self.began.elapsed() >= limit)
                || cpu_limit.is_some_and(|limit| self.cpu_time() >= limit))
    }

    pub fn budget_left(&self) -> Option<Duration> {
        let Terms { time_limit, cpu_limit, .. } = self.terms;
        let time = time_limit.map(|limit| limit.saturating_sub(self.began.elapsed()));
        let cpu_time = cpu_limit.map(|limit| limit.saturating_sub(self.cpu_time()));
        time.into_iter().chain(cpu_time).min()
    }

    /// Whether the runs in progress have taken the command a tenth beyond a limit. Their CPU time counts, too.
    pub fn is_overspent(&mut self) -> bool {
        let Terms { time_limit, cpu_limit, runs_min, .. } = self.terms;
        let exceeds = |time: Duration, limit: Duration| time >= limit.saturating_add(limit / 10);
        self.runs >= runs_min
            && (time_limit.is_some_and(|limit| exceeds(self.began.elapsed(), limit))
                || cpu_limit.is_some_and(|it| exceeds(self.cpu_time() + self.running.time(), it)))
    }

    pub fn done(&self) -> String {
        runs_of(self.terms.runs_before + self.runs, self.terms.runs)
    }

    /// Prints the line if it is due: `54 of 3000 runs, 27/s, 109 s left, ` and the status.
    pub fn show(&mut self, status: &str) {
        if !self.is_due() {
            return;
        }
        self.hint_at_build();
        let rate = self.runs as f64 / self.began.elapsed().as_secs_f64();
        let pace = match rate {
            _ if self.runs == 0 => format!("{} s so far", self.began.elapsed().as_secs()),
            ..1.0 => format!("one in {:.1} s", rate.recip()),
            ..10.0 => format!("{rate:.1}/s"),
            _ => format!("{rate:.0}/s"),
        };
        let mut parts = vec![self.done(), pace];
        parts.extend(self.seconds_left(rate).map(|seconds| format!("{seconds} s left")));
        if let Some(limit) = self.terms.cpu_limit {
            parts.push(format!(
                "{} of {} CPU seconds used",
                self.cpu_time().as_secs(),
                limit.as_secs_f64()
            ));
        }
        parts.extend((!self.terms.is_secret).then(|| status.into()));
        parts.extend(self.long_run("this run").filter(|_| rate < 1.0));
        self.print(&parts.join(", "));
    }

    /// Prints the line of one long task if it is due: `explaining seed 3, 9 s so far, this rerun is 40% done (2 s left)`.
    pub fn show_task(&mut self, activity: &str, run_name: &str) {
        if self.is_due() {
            let so_far = format!("{activity}, {} s so far", self.began.elapsed().as_secs());
            let parts = Vec::from_iter([so_far].into_iter().chain(self.long_run(run_name)));
            self.print(&parts.join(", "));
        }
    }

    pub fn show_explanation(&mut self, seed: &Seed) {
        self.show_task(&format!("explaining seed {seed}"), "this rerun");
    }

    /// Notes when a long run is first seen, so that the next line can estimate its end.
    fn watch(&mut self) -> Option<RunProgress> {
        let run = progress::oldest()?;
        if self.watched.is_none_or(|(first, _)| first.number != run.number) {
            self.watched = Some((run, now()));
        }
        Some(run)
    }

    fn long_run(&mut self, name: &str) -> Option<String> {
        let run = self.watch()?;
        let (first, since) = self.watched?;
        Some(describe(name, first.share, run.share, since.elapsed()))
    }

    /// A sweep of designs takes several times as long in the build of `cargo run`.
    fn hint_at_build(&mut self) {
        let is_long =
            self.began.elapsed() > HINT_AFTER && self.terms.logs_progress && !self.terms.is_costly;
        if option_env!("WRACK_PROFILE") == Some("debug") && is_long && !self.has_hinted {
            self.has_hinted = true;
            self.clear();
            errln!(
                "hint: this build is not optimised; for long sweeps, install Wrack with `cargo install`, or build with --release"
            );
        }
    }

    fn is_due(&mut self) -> bool {
        let pause = match self.is_terminal {
            true => PAUSE_ON_TERMINAL,
            false => (self.began.elapsed() / 10).clamp(PAUSE_IN_LOG_MIN, PAUSE_IN_LOG_MAX),
        };
        let is_wanted = self.is_terminal || self.terms.logs_progress;
        if is_wanted {
            self.watch();
        }
        is_wanted && self.shown.unwrap_or(self.began).elapsed() >= pause
    }

    fn print(&mut self, line: &str) {
        self.shown = Some(now());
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
        let of_runs = runs_left
            .filter(|_| self.runs > 0 && self.terms.cpu_limit.is_none())
            .map(|left| (left as f64 / rate) as u64);
        of_limit.into_iter().chain(of_runs).min()
    }

    /// Removes the line from a terminal.
    pub fn clear(&mut self) {
        if self.is_terminal && self.shown.take().is_some() {
            let _ = write!(stderr(), "\r\x1b[K");
        }
    }
}

/// The progress of a run that has gone from one share to another within a time.
fn describe(name: &str, first_share: f64, share: f64, elapsed: Duration) -> String {
    if share >= 1.0 {
        return format!("{name} is ending");
    }
    let done = format!("{name} is {:.0}% done", (100.0 * share).floor());
    if share <= first_share {
        return done;
    }
    let seconds = elapsed.as_secs_f64() * (1.0 - share) / (share - first_share);
    format!("{done} ({} s left)", seconds.ceil())
}

/// The processor time of the child processes that have ended; `None` on systems that do not tell it like Linux.
fn of_children() -> Option<Duration> {
    // `cutime` and `cstime`.
    from_stat("self", 13..15)
}

impl fmt::Display for Spent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} and {:.1} s of CPU time", counted(self.runs, "runs"), self.cpu_seconds)
    }
}

/// `54 of 3000 runs`, or `54 runs` if the number of all is not known.
pub fn runs_of(done: u64, all: Option<u64>) -> String {
    all.map_or_else(|| counted(done, "runs"), |all| format!("{done} of {all} runs"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_of_a_run_is_estimated_from_the_part_that_was_watched() {
        let after_two_seconds = |from, to| describe("this run", from, to, Duration::from_secs(2));
        assert_eq!(after_two_seconds(0.25, 0.5), "this run is 50% done (4 s left)");
        assert_eq!(after_two_seconds(0.5, 0.5), "this run is 50% done");
        assert_eq!(after_two_seconds(0.5, 1.0), "this run is ending");
    }

    #[test]
    fn cpu_time_from_before_the_start_does_not_count() {
        let total = || cpu_time::ProcessTime::now().as_duration();
        while total() < Duration::from_millis(50) {}
        let before = total();
        let spent = Progress::new(Terms::default()).spent();
        assert!(spent.cpu_seconds <= (total() - before).as_secs_f64() + 0.02);
    }
}
