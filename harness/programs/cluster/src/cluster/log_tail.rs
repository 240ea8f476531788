//! Tells how a process ended: its signal or exit code, and the lines of its log that show why.

mod fatal_error;

use std::process::ExitStatus;

use fatal_error::Reason;
use wrack_history::SmolStr;
use wrack_history::event::{self, Exit};

/// The number of last lines that are kept.
const LINES: usize = 8;
/// The number of lines that are kept from an earlier reason on.
const LINES_OF_REASON: usize = 3;
const CHARS_MAX: usize = 400;
/// Signals that kill a process without warning, so that its last line is there by chance.
const SUDDEN_SIGNALS: [&str; 6] = ["SIGBUS", "SIGFPE", "SIGILL", "SIGKILL", "SIGPIPE", "SIGSEGV"];

/// The lines of a process that are not empty.
pub(crate) struct LogTail {
    pub lines: Vec<String>,
    /// How many of them it wrote just before it ended.
    pub recent: usize,
}

impl LogTail {
    pub fn exit(&self, status: ExitStatus) -> Exit {
        let status = exit_status(status);
        let is_sudden = status.signal.as_deref().is_some_and(|name| SUDDEN_SIGNALS.contains(&name));
        let reason =
            if is_sudden { self.find_recent(fatal_error::find_for_signal) } else { self.reason() };
        Exit {
            status,
            lines: self.shown_with(reason.as_ref()),
            is_reason_recognised: reason.as_ref().is_some_and(|reason| reason.is_recognised),
            reason: reason.map(|reason| clipped(&reason.text)).unwrap_or_default(),
        }
    }

    /// The last few lines, after those of an earlier reason.
    pub fn shown(&self) -> Vec<SmolStr> {
        self.shown_with(self.reason().as_ref())
    }

    fn shown_with(&self, reason: Option<&Reason>) -> Vec<SmolStr> {
        let last = self.lines.len().saturating_sub(LINES);
        let earlier = |at: usize| at.min(last)..(at + LINES_OF_REASON).min(last);
        let earlier = reason.map_or(0..0, |reason| earlier(reason.index));
        let gap = (!earlier.is_empty() && earlier.end < last).then(|| "…".to_owned());
        let shown = self.lines[earlier].iter().chain(&gap).chain(&self.lines[last..]);
        shown.map(|line| clipped(line)).collect()
    }

    /// The fatal error, or else the last line.
    fn reason(&self) -> Option<Reason> {
        let last = self.lines.len().checked_sub(1)?;
        self.find_recent(fatal_error::find).or_else(|| Some(Reason::guessed(&self.lines, last)))
    }

    fn find_recent(&self, find: fn(&[String]) -> Option<Reason>) -> Option<Reason> {
        let first = self.lines.len() - self.recent;
        find(&self.lines[first..]).map(|reason| Reason { index: first + reason.index, ..reason })
    }
}

pub(crate) fn clipped(line: &str) -> SmolStr {
    line.chars().take(CHARS_MAX).collect()
}

/// Hosts and shells report a signal as the code 128 plus its number.
#[cfg(unix)]
fn exit_status(status: ExitStatus) -> event::ExitStatus {
    use std::os::unix::process::ExitStatusExt;
    let name = |number| Some(nix::sys::signal::Signal::try_from(number).ok()?.as_str().into());
    let signal = match status.signal() {
        Some(number) => name(number).or_else(|| Some(number.to_string().into())),
        None => status.code().and_then(|code| name(code - 128)),
    };
    event::ExitStatus { code: status.code(), signal }
}

#[cfg(not(unix))]
fn exit_status(status: ExitStatus) -> event::ExitStatus {
    event::ExitStatus { code: status.code(), signal: None }
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::process::ExitStatusExt;

    use super::{ExitStatus, LogTail, exit_status};

    /// The lines are words here.
    fn check(log: &str, recent: usize, reason: &str, shown: &str) {
        let lines = log.split_whitespace().map(str::to_owned).collect();
        let exit = LogTail { lines, recent }.exit(ExitStatus::default());
        assert_eq!((exit.reason.as_str(), exit.lines.join(" ").as_str()), (reason, shown));
    }

    #[test]
    fn the_reason_is_kept_although_a_dump_follows_it() {
        check("", 0, "", "");
        check("a b", 0, "b", "a b");
        check("raise_error ValueError", 2, "ValueError", "raise_error ValueError");
        check("[INFO]corrupt-check panic a", 3, "panic", "[INFO]corrupt-check panic a");
        let dump = "up error PANIC a b c 1 2 3 4 5 6 7 8";
        check(dump, 14, "PANIC", "PANIC a b … 1 2 3 4 5 6 7 8");
        check(dump, 11, "8", "1 2 3 4 5 6 7 8");
        check("fatal 1 2 3 4 5 6 7 8", 9, "fatal", "fatal 1 2 3 4 5 6 7 8");
    }

    #[test]
    fn a_handled_error_does_not_explain_a_segmentation_fault() {
        let tail = LogTail { lines: vec!["error: no cache".into()], recent: 1 };
        let exit = tail.exit(ExitStatus::from_raw(11));
        assert_eq!((exit.reason.as_str(), exit.lines.len()), ("", 1));
    }

    #[test]
    fn a_signal_has_its_name() {
        let all = [0, 3 << 8, 6, 134 << 8, 255 << 8]
            .map(|raw| exit_status(ExitStatus::from_raw(raw)).to_string());
        let expected =
            ["code 0", "code 3", "signal SIGABRT", "signal SIGABRT (code 134)", "code 255"];
        assert_eq!(all, expected);
    }
}
