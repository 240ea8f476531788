//! Finds the error that ended a process among its last lines, which often contain errors that it handled, too.
//!
//! The best evidence is the report that a runtime prints when it ends a program. Next comes the last exception with a
//! stack trace, unless the program went on to log another error. Words such as "fatal" are the last resort.

use crate::log_errors::{self, TRACEBACK};

/// How runtimes begin the line that says why they end the program.
const CRASH_STARTS: &[&str] = &[
    // Go
    "panic: ",
    "fatal error: ",
    "SIGSEGV: ",
    // Node.js and Python
    "FATAL ERROR: ",
    "Fatal Python error: ",
    // The JVM
    "Exception in thread \"main\" ",
    "Terminating due to java.",
    "#  SIG",
    "#  Internal Error",
    // Rust
    "fatal runtime error: ",
    "memory allocation of ",
    // .NET
    "Unhandled exception. ",
    "Unhandled Exception: ",
    "Process terminated.",
    "Fatal error. ",
    "Stack overflow.",
    // C and C++
    "terminate called ",
    "libc++abi: terminating",
    "Assertion failed: ",
    "*** stack smashing detected",
    "*** buffer overflow detected",
    "double free or corruption",
    "free(): ",
    "malloc(): ",
];
/// The same after a prefix: from glibc, sanitizers, Ruby and PostgreSQL.
const CRASH_PARTS: [&str; 4] = [": Assertion `", "==ERROR: ", ": [BUG] ", "PANIC:  "];
/// The messages of Rust panics that only pass on an earlier panic.
const SECONDARY_PANICS: [&str; 6] = [
    "value: Any {",
    "JoinError::Panic",
    "PoisonError",
    "a scoped thread panicked",
    "panic in a destructor",
    "panic in a function that cannot unwind",
];
/// How Python introduces a traceback that does not end the program.
const HARMLESS_TRACEBACKS: [&str; 4] =
    ["Exception ignored", "Exception in thread", "Error in atexit", "future: <"];
/// What launchers and clean-up code print after the error that matters.
const AFTERMATH: [&str; 8] = [
    "exception was never retrieved",
    "npm error",
    "npm ERR!",
    "error Command failed",
    "make: ***",
    "(core dumped)",
    "Task was destroyed",
    "Unclosed c",
];

const FATAL_WORDS: [&str; 6] = ["abort", "assert", "corrupt", "crashed by", "fatal", "panic"];
const ERROR_WORDS: [&str; 2] = ["error", "exception"];
/// Routine errors that contain one of the fatal words.
const NOT_FATAL: [&str; 6] = [
    "connaborted",
    "connectionaborted",
    "connection abort",
    "aborterror",
    "non-fatal",
    "panic serving",
];
/// Lines with these levels report no error, although they may list settings such as `corrupt-check`.
const CALM_LEVELS: [&str; 5] = ["\"info\"", "=info ", " info ", "[info]", "[note]"];
/// The level is among so many first characters of a line.
const HEAD_CHARS: usize = 64;

/// Why a process ended.
pub struct Reason {
    /// The position of its first line.
    pub index: usize,
    pub text: String,
    /// Whether it has the format of a crash report or an exception. Otherwise it is a guess.
    pub is_recognised: bool,
}

impl Reason {
    pub fn guessed(lines: &[String], index: usize) -> Self {
        Self { index, text: lines[index].clone(), is_recognised: false }
    }

    fn recognised(lines: &[String], index: usize) -> Self {
        let mut text = lines[index].trim_start_matches([' ', '|', '#']).to_owned();
        // Rust and C++ print the message on the next line.
        if let Some(next) = lines.get(index + 1).map(|next| next.trim())
            && (is_rust_panic(&text) && text.ends_with(':') || next.starts_with("what():"))
        {
            text = format!("{text} {next}");
        }
        Self { index, text, is_recognised: true }
    }
}

/// The reason of a process that exited or aborted.
pub fn find(lines: &[String]) -> Option<Reason> {
    if let Some(report) = crash_report(lines) {
        return Some(report);
    }
    let Some(index) = (0..lines.len()).rfind(|index| is_exception(lines, *index)) else {
        return by_words(lines).map(|index| Reason::guessed(lines, index));
    };
    match (index + 1..lines.len()).rfind(|later| is_logged_error(lines, *later)) {
        Some(later) => Some(Reason::guessed(lines, later)),
        None => Some(Reason::recognised(lines, index)),
    }
}

/// The reason of a process that a signal such as `SIGSEGV` killed. An ordinary error does not explain that.
pub(crate) fn find_for_signal(lines: &[String]) -> Option<Reason> {
    crash_report(lines).or_else(|| Some(Reason::guessed(lines, first_fatal_line(lines)?)))
}

fn crash_report(lines: &[String]) -> Option<Reason> {
    let is_report = |index: &usize| {
        let line = &lines[*index];
        CRASH_STARTS.iter().any(|start| line.starts_with(start))
            || CRASH_PARTS.iter().any(|part| line.contains(part))
            || line.starts_with("thread 'main'") && is_primary_panic(lines, *index)
            || is_uncaught_in_node(lines, *index)
    };
    let index = (0..lines.len()).rfind(is_report)?;
    Some(Reason::recognised(lines, index))
}

/// Above an uncaught error, Node.js prints `file:line`, the source of that line, and a caret.
fn is_uncaught_in_node(lines: &[String], index: usize) -> bool {
    let [.., location, _source, caret] = &lines[..index] else { return false };
    caret.trim().chars().all(|c| c == '^')
        && location.rsplit_once(':').is_some_and(|(_, line)| line.parse::<u32>().is_ok())
}

fn is_rust_panic(line: &str) -> bool {
    line.starts_with("thread '") && line.contains(" panicked at ")
}

fn is_primary_panic(lines: &[String], index: usize) -> bool {
    let is_secondary = |line: &String| SECONDARY_PANICS.iter().any(|part| line.contains(part));
    is_rust_panic(&lines[index]) && !lines[index..].iter().take(2).any(is_secondary)
}

/// Whether a line names an exception or a panic, which the program may have survived.
fn is_exception(lines: &[String], index: usize) -> bool {
    let line = &lines[index];
    if traceback_start(lines, index).is_some() {
        return !is_harmless_exception(lines, index);
    }
    let has_stack = lines.get(index + 1).is_some_and(|next| next.trim_start().starts_with("at "));
    is_primary_panic(lines, index)
        || is_ruby_exception(line) && !is_ruby_cause(lines, index)
        || has_stack && is_headline(line) && log_errors::class(line).is_some()
}

/// Whether the program itself logged an error on this line.
fn is_logged_error(lines: &[String], index: usize) -> bool {
    let line = &lines[index];
    let is_of_panic = lines[..=index].iter().rev().take(2).any(|line| is_rust_panic(line));
    is_headline(line)
        && log_errors::class(line).is_some()
        && !is_of_panic
        && !is_ruby_exception(line)
        && !is_harmless_exception(lines, index)
}

/// The first line of the Python traceback that ends with this line.
fn traceback_start(lines: &[String], index: usize) -> Option<usize> {
    // An exception group has a margin.
    let is_frame = |line: &String| {
        line.strip_prefix("  | ").unwrap_or(line).starts_with(' ')
            && !(line.starts_with("  + ") && line.ends_with(TRACEBACK))
    };
    if is_frame(&lines[index]) {
        return None;
    }
    let start = lines[..index].iter().rposition(|line| !is_frame(line))?;
    lines[start].ends_with(TRACEBACK).then_some(start)
}

fn is_harmless_exception(lines: &[String], index: usize) -> bool {
    let introduction = match traceback_start(lines, index) {
        Some(start) => lines[..start].last(),
        None => lines.get(index),
    };
    introduction.is_some_and(|line| HARMLESS_TRACEBACKS.iter().any(|start| line.starts_with(start)))
}

/// `app.rb:3:in 'save': no space (Errno::ENOSPC)`
fn is_ruby_exception(line: &str) -> bool {
    line.contains(":in ") && line.contains("': ") && line.ends_with(')')
}

/// Ruby prints the cause of an exception right below its stack, in the same format. Only the main thread can end the program.
fn is_ruby_cause(lines: &[String], index: usize) -> bool {
    lines[..index]
        .last()
        .is_some_and(|line| line.starts_with("\tfrom ") && line.ends_with("<main>'"))
}

/// Whether a line can name an error, unlike a stack frame or the remark of a launcher.
fn is_headline(line: &str) -> bool {
    !line.starts_with(char::is_whitespace) && !line.starts_with("Caused by") && !is_aftermath(line)
}

fn is_aftermath(line: &str) -> bool {
    line == "Aborted" || AFTERMATH.iter().any(|part| line.contains(part))
}

/// An error on the last line, else the first fatal line, else the last error.
fn by_words(lines: &[String]) -> Option<usize> {
    let last = lines.iter().rposition(|line| !is_aftermath(line))?;
    if has_word(&lines[last], &FATAL_WORDS) || has_word(&lines[last], &ERROR_WORDS) {
        return Some(last);
    }
    first_fatal_line(lines).or_else(|| lines.iter().rposition(|line| has_word(line, &ERROR_WORDS)))
}

/// The first one counts, because the dump that follows it often has such words, too.
fn first_fatal_line(lines: &[String]) -> Option<usize> {
    lines.iter().position(|line| has_word(line, &FATAL_WORDS) && !has_word(line, &NOT_FATAL))
}

fn has_word(line: &str, words: &[&str]) -> bool {
    let lower = line.to_lowercase();
    let head = String::from_iter(lower.chars().take(HEAD_CHARS));
    words.iter().any(|word| lower.contains(word))
        && !CALM_LEVELS.iter().any(|level| head.contains(level))
        && !line.starts_with('\t')
        && !is_aftermath(line)
}

#[cfg(test)]
mod tests {
    use super::find;

    /// Errors that a program has survived.
    const HANDLED: [&str; 7] = [
        "",
        "Error: lost the cache",
        "Error: read ECONNABORTED\n    at abort (a.js:1:2)",
        "Traceback (most recent call last):\n  File \"a.py\", line 3, in f\nOSError: FATAL: shutting down",
        "Exception in thread \"pool-1\" java.io.IOException: gone\n\tat a.B.c(B.java:3)",
        "http: panic serving 10.0.0.1:1: nil map\ngoroutine 7 [running]:\n\t/go/panic.go:3",
        "thread 'worker' panicked at a.rs:1:1:\nno luck",
    ];

    /// The examples are separated by empty lines, and `>` marks the lines of each fatal error.
    #[test]
    fn the_fatal_error_is_found_whatever_surrounds_it() {
        for example in include_str!("fatal_errors.txt").split("\n\n") {
            let marked = example.lines().filter_map(|line| line.strip_prefix('>'));
            let marked = marked.map(|line| line.trim_start_matches([' ', '|', '#']));
            let expected = Vec::from_iter(marked).join(" ");
            for before in HANDLED {
                for after in ["", "bye", "npm error code 1", "Aborted (core dumped)"] {
                    let lines = [before, example, after].into_iter().flat_map(str::lines);
                    let lines =
                        Vec::from_iter(lines.map(|line| line.trim_start_matches('>').to_owned()));
                    let found = find(&lines).map(|reason| reason.text);
                    assert_eq!(found.as_ref(), Some(&expected), "{lines:#?}");
                }
            }
        }
    }
}
