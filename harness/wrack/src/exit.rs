//! Exit codes, their reasons, and how errors and panics are mapped to them.

use std::panic::{self, AssertUnwindSafe};
use std::process::ExitCode;
use std::sync::{Mutex, PoisonError, mpsc};
use std::thread;
use std::time::Duration;

use cpu_time::ProcessTime;
use wrack_history::gameday::Standing;
use wrack_plain_text::document::{Document, Line, Tone};
use wrack_plain_text::{account, text};
use wrack_runner::Refusal;
use wrack_runs::group::{GroupSummary, ObjectiveSummary};
use wrack_sim::wait_for_stuck;

use crate::output::{show_diagnostic, unreadable};
use crate::results::not_listed;

/// How a process ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// All results are as expected.
    AsExpected = 0,
    /// An unexpected anomaly, a missed objective, or a broken variant that did not show its anomaly.
    NotAsExpected = 1,
    /// The results are inconclusive: too little data, or a fault without effect.
    Unknown = 2,
    /// A metric is worse than in the baseline.
    Regression = 3,
    /// The command line is invalid.
    Usage = 64,
    /// An input file is invalid: a scenario, a history, a result or a policy.
    BadInput = 65,
    /// A bug in Wrack.
    Bug = 70,
    /// A file cannot be read or written.
    File = 74,
    /// The user interrupted the command.
    Interrupted = 130,
}

impl From<Standing> for Exit {
    fn from(standing: Standing) -> Self {
        match standing {
            Standing::AsExpected | Standing::Open => Self::AsExpected,
            Standing::Unknown => Self::Unknown,
            Standing::NotAsExpected => Self::NotAsExpected,
        }
    }
}

/// What falls short in a group, as indented lines: the reason for its exit code.
pub fn shortfalls(group: &GroupSummary) -> String {
    let reasons = group.reasons.iter().map(|line| format!("  {line}\n"));
    not_listed(group) + &reasons.collect::<String>()
}

/// The result of a group in one line: `FAIL failover: missed the availability SLO in 5 of 5 seeds`.
pub fn headline(group: &GroupSummary, standing: Standing) -> Line {
    let subject = text::case(&group.scenario, &group.variant);
    Line::from(standing).text(format!(" {subject}: {}", outcome(group, "seeds"))).hang_at(2)
}

/// What the runs of a group showed, problems first. `runs` is the plural noun for them.
pub fn outcome(group: &GroupSummary, runs: &str) -> String {
    let share =
        |count: u64| format!("in {} of {}", text::count(count), text::counted(group.seeds, runs));
    let violations = |code: &str, count| format!("{} {}", text::shown(code), share(count));
    let mut parts =
        Vec::from_iter(group.foreign.iter().map(|(code, count)| violations(code, *count)));
    for slo in group.objectives.iter().filter(|slo| slo.is_missed() && !slo.miss_expected) {
        parts.push(format!("missed the {} SLO {}", slo.name, share(slo.missed)));
    }
    if group.unknown > 0 {
        parts.push(format!("no verdict {}", share(group.unknown)));
    }
    let is_broken = group.expected != "valid";
    if parts.is_empty() || group.verdicts > 0 {
        let has_only_slo_problems = group.foreign.is_empty() && group.verdicts == group.seeds;
        let is_expected = is_broken && (group.as_expected || has_only_slo_problems);
        let note = if is_expected { ", as expected" } else { "" };
        let only_missed_slos =
            !is_broken && !group.as_expected && !parts.is_empty() && group.verdicts == group.seeds;
        let link = if only_missed_slos { "otherwise " } else { "" };
        let result = format!("{link}{}{note}", violations(&group.expected, group.verdicts));
        parts.insert(if group.as_expected { 0 } else { parts.len() }, result);
    }
    parts.join("; ")
}

/// An indented line for each SLO of a group, for each note on how they count, and for its account.
pub fn objectives(group: &GroupSummary) -> Document {
    let line = |slo: &ObjectiveSummary| {
        let line = Line::from(format!("  SLO {} {}: ", slo.name, slo.objective));
        let line = line.toned(slo.standing, slo.seeds()).hang_at(4);
        // The reasons of the group explain an SLO that no seed could measure.
        if slo.met + slo.missed == 0 { line } else { line.text(format!("; {}", slo.figure())) }
    };
    let note = |note: &String| Line::from("  note: ").hang().text(note);
    let checks = account::line(&group.account).map(|text| Line::from("  ").text(text).hang_at(4));
    group.objectives.iter().map(line).chain(group.notes.iter().map(note)).chain(checks).collect()
}

/// The table that `wrack explain exit-codes` prints.
pub const TABLE: &[(u8, &str)] = &[
    (0, "as expected"),
    (1, "not as expected: an anomaly, a missed objective, or a broken variant without its anomaly"),
    (
        2,
        "inconclusive: too little data, an objective that cannot be judged, or a fault without effect",
    ),
    (3, "regression: a metric is worse than in the baseline"),
    (64, "invalid command line"),
    (65, "invalid input file: a scenario, a history, a result or a policy"),
    (70, "bug in Wrack"),
    (74, "a file cannot be read or written"),
    (75, "temporary failure of a CI script: try again"),
    (130, "interrupted"),
];

/// The error that ended a command.
#[derive(Debug)]
pub struct Failure {
    /// The exit code.
    pub exit: Exit,
    /// What is wrong, and what to do instead.
    pub message: String,
    /// Why a run did not take place, if that is the error.
    pub refusal: Option<Refusal>,
}

/// A description that does not fit its system is a mistake in the input.
impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        let is_of_input = matches!(refusal, Refusal::Unfit(_) | Refusal::Misnamed(_));
        let exit = if is_of_input { Exit::BadInput } else { Exit::Unknown };
        Self { exit, message: refusal.to_string(), refusal: Some(refusal) }
    }
}

impl From<wrack_store::Error> for Failure {
    fn from(error: wrack_store::Error) -> Self {
        use wrack_store::Error;
        match error {
            Error::Text(path, error) => unreadable(&path, &error),
            Error::File(path, reason) => Self::file(path.display(), reason),
            Error::Invalid(message) => Self::input(message),
            Error::Nondeterministic(message) => Self::new(Exit::NotAsExpected, message),
        }
    }
}

impl Failure {
    /// An error with this exit code.
    pub fn new(exit: Exit, message: impl Into<String>) -> Self {
        Self { exit, message: message.into(), refusal: None }
    }

    /// Prints the error. Only its first line is wrapped, because the others are often commands or logs.
    pub fn print(&self) {
        let label = if self.exit == Exit::Interrupted { "" } else { "error: " };
        let mut lines = self.message.splitn(2, '\n');
        show_diagnostic(Line::styled(Tone::Bad, label).hang().text(lines.next().unwrap_or("")));
        if let Some(rest) = lines.next() {
            errln!("{rest}");
        }
    }

    /// The command line is invalid.
    pub fn usage(message: impl Into<String>) -> Self {
        Self::new(Exit::Usage, message)
    }

    /// An input file is invalid.
    pub fn input(message: impl Into<String>) -> Self {
        Self::new(Exit::BadInput, message)
    }

    /// An error that only a bug in Wrack can cause.
    pub fn bug(message: impl std::fmt::Display) -> Self {
        Self::new(Exit::Bug, format!("this is a bug in Wrack: {message}"))
    }

    /// A file that cannot be read or written.
    pub fn file(path: impl std::fmt::Display, error: impl std::fmt::Display) -> Self {
        Self::new(Exit::File, format!("{path}: {error}"))
    }
}

/// Message and location of the last panic.
static LAST_PANIC: Mutex<String> = Mutex::new(String::new());

/// Runs a command, and maps its result to an exit code.
///
/// The engine catches panics of a design and reports them as anomalies, so the panic hook prints nothing. Any other
/// panic is a bug in Wrack and is reported as one.
#[expect(
    clippy::disallowed_methods,
    reason = "the thread does no work: it ends the process if a design blocks a run"
)]
pub fn guarded(command: impl FnOnce() -> Result<Exit, Failure>) -> ExitCode {
    panic::set_hook(Box::new(|info| {
        *LAST_PANIC.lock().unwrap_or_else(PoisonError::into_inner) = info.to_string();
    }));
    thread::spawn(end_if_stuck);
    let exit = match panic::catch_unwind(AssertUnwindSafe(command)) {
        Ok(Ok(exit)) => exit,
        Ok(Err(failure)) => {
            failure.print();
            failure.exit
        }
        Err(_) => {
            // The hook needs the lock if another thread panics during the print.
            let panic = LAST_PANIC.lock().unwrap_or_else(PoisonError::into_inner).clone();
            errln!("error: this is a bug in Wrack: {panic}");
            Exit::Bug
        }
    };
    ExitCode::from(exit as u8)
}

/// A callback of a design that runs for this time is considered to be in an endless loop.
const STUCK_AFTER_SECONDS: u64 = 30;

/// Ends the process if a callback of a design does not return. A thread in an endless loop cannot be stopped.
fn end_if_stuck() {
    let (node, seed) = wait_for_stuck(Duration::from_secs(STUCK_AFTER_SECONDS), || {
        ProcessTime::now().as_duration()
    });
    let message = format!(
        "error: a callback of {node} has not returned for {STUCK_AFTER_SECONDS} s with seed {seed}: the design is in \
         an endless loop"
    );
    exit_now(Exit::NotAsExpected, &message);
}

/// Heals active faults, prints a last line and ends the process, even if standard error is a pipe that nobody reads.
pub fn exit_now(exit: Exit, message: &str) -> ! {
    #[cfg(feature = "systems")]
    wrack_cluster::launcher::healing::heal_all();
    let message = message.to_owned();
    let (done, printed) = mpsc::channel();
    let _ = thread::Builder::new().spawn(move || {
        #[cfg(feature = "systems")]
        crate::healing::report();
        errln!("{message}");
        done.send(())
    });
    let _ = printed.recv_timeout(Duration::from_secs(2));
    std::process::exit(exit as i32)
}
