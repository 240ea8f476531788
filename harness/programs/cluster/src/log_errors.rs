//! Finds exceptions, panics and errors in the log of a member.
//!
//! Logs have no common format, but languages and libraries share some habits: a level such as `ERROR`, the name of a class
//! that ends in `Exception`, and an indented stack below it. Python prints its stack first, and the exception last.

use std::collections::VecDeque;

use wrack_history::duration::MILLISECOND;
use wrack_history::event::{ErrorClass, LogLine};
use wrack_history::sort::OrderBy;

use crate::clients::output::without_colours;

/// Lines that belong together follow each other within this time.
const TOGETHER_NS: u64 = 100 * MILLISECOND;
/// The number of lines that an error keeps.
const LINES_MAX: usize = 10;
/// The first line of a stack of Python.
pub(crate) const TRACEBACK: &str = "Traceback (most recent call last):";
/// The lines by which Python says that the exception above has led to the next one.
const CHAINS: [&str; 2] =
    ["During handling of the above exception", "The above exception was the direct cause"];

/// An error in a log.
#[derive(Debug)]
pub struct Found {
    /// The time of its first line.
    pub ns: u64,
    /// Its sort.
    pub class: ErrorClass,
    /// The line that names it.
    pub title: String,
    /// Its other lines, or all of them if the title is not the first.
    pub lines: Vec<String>,
}

/// The errors among the lines that the programs of one member wrote, each once.
pub fn find<'a>(lines: impl IntoIterator<Item = &'a LogLine>) -> Vec<Found> {
    let mut finder = Finder::default();
    for line in lines {
        let Some(text) = line.output() else { continue };
        let plain = text.contains('\x1b').then(|| without_colours(text));
        let text = plain.as_deref().unwrap_or(text);
        if is_blank(text) {
            continue;
        }
        finder.expire(line.ns);
        finder.read(line.ns, text);
        finder.last_ns = line.ns;
    }
    finder.expire(u64::MAX);
    finder.found.order_by(|one| one.ns);
    finder.found
}

#[derive(Default)]
struct Finder {
    found: Vec<Found>,
    /// Stacks of Python that wait for their exception. Threads can print several at once.
    tracebacks: VecDeque<Found>,
    /// Whether the last line belongs to the last error.
    is_open: bool,
    last_ns: u64,
}

impl Finder {
    /// Ends what a pause before this time has ended.
    fn expire(&mut self, ns: u64) {
        if ns - self.last_ns > TOGETHER_NS {
            self.is_open = false;
            self.found.extend(self.tracebacks.drain(..));
        }
    }

    fn read(&mut self, ns: u64, text: &str) {
        let is_indented = text.starts_with(char::is_whitespace) || text.starts_with("Caused by");
        let new = |class| Found { ns, class, title: text.trim().into(), lines: Vec::new() };
        if CHAINS.iter().any(|chain| text.starts_with(chain)) {
            self.found.pop_if(|_| std::mem::take(&mut self.is_open));
        } else if text.ends_with(TRACEBACK) && !is_indented {
            self.take_announcement();
            let lines = vec![text.to_string()];
            self.tracebacks.push_back(Found { lines, ..new(ErrorClass::Exception) });
        } else if let Some(traceback) = self.tracebacks.front_mut().filter(|_| is_indented) {
            // The last frames are those that matter.
            if traceback.lines.len() == LINES_MAX {
                traceback.lines.remove(2);
                traceback.lines[1] = "  …".into();
            }
            traceback.lines.push(text.to_string());
        } else if let Some(traceback) = self.tracebacks.pop_front_if(|_| names_a_class(text)) {
            self.found.push(Found { title: text.to_string(), ..traceback });
            self.is_open = true;
        } else if let Some(class) = class(text).filter(|_| !(is_indented && self.is_open)) {
            if class == ErrorClass::Exception && level(text).is_none() {
                self.take_announcement();
            }
            self.found.push(new(class));
            self.is_open = true;
        } else {
            self.go_on(text, is_indented);
        }
    }

    /// Removes a line of the logger that only announces the exception below it.
    fn take_announcement(&mut self) {
        let is_open = std::mem::take(&mut self.is_open);
        self.found.pop_if(|last| is_open && last.lines.is_empty() && level(&last.title).is_some());
    }

    /// Adds a line that is no error to the one before it, if it belongs there.
    fn go_on(&mut self, text: &str, is_indented: bool) {
        let Some(last) = self.found.last_mut().filter(|_| self.is_open) else { return };
        let is_panic = last.class == ErrorClass::Fatal && level(&last.title).is_none();
        if is_panic && last.lines.is_empty() && last.title.ends_with(':') {
            last.title += &format!(" {}", text.trim());
        } else if is_indented || is_panic && last.lines.len() < LINES_MAX {
            last.lines.extend((last.lines.len() < LINES_MAX).then(|| text.into()));
        } else {
            self.is_open = false;
        }
    }
}

/// Whether a line is empty, or only marks a place in the line above it.
fn is_blank(line: &str) -> bool {
    line.chars().all(|c| c.is_whitespace() || matches!(c, '^' | '~'))
}

/// Whether a line has the form `module.Class: message`.
fn names_a_class(line: &str) -> bool {
    let name = line.split_once(": ").map_or(line.trim_end_matches(':'), |(name, _)| name);
    let is_capitalised = name.starts_with(char::is_uppercase) && name.contains(char::is_lowercase);
    (is_capitalised || name.contains('.') && !name.starts_with(char::is_numeric))
        && name.chars().all(|c| c.is_alphanumeric() || "_.<>".contains(c))
}

/// The sort of error that a line reports, if it reports one.
pub(crate) fn class(line: &str) -> Option<ErrorClass> {
    let said = words(line).filter_map(|word| word.says()).min();
    said.into_iter().chain(level(line)).min()
}

/// The level of a line, if it is that of errors or a higher one.
fn level(line: &str) -> Option<ErrorClass> {
    words(line).find_map(|word| word.level()).flatten()
}

/// A word with the text around it.
struct Word<'a> {
    before: &'a str,
    text: &'a str,
    after: &'a str,
}

fn words(line: &str) -> impl Iterator<Item = Word<'_>> {
    let is_in_word = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
    let mut start = 0;
    line.split_inclusive(move |c| !is_in_word(c)).filter_map(move |piece| {
        let text = piece.trim_end_matches(|c| !is_in_word(c));
        let (before, after) = (&line[..start], &line[start + text.len()..]);
        start += piece.len();
        let is_key = after.starts_with('=') || after.starts_with("\":");
        // Paths and options are named, not reported.
        let is_named = before.ends_with(['/', '+']);
        (!text.is_empty() && !is_key && !is_named).then_some(Word { before, text, after })
    })
}

impl Word<'_> {
    fn is(&self, any: &[&str]) -> bool {
        any.iter().any(|one| one.eq_ignore_ascii_case(self.text))
    }

    /// If it is the level of its line: the sort of error, or `None` for a lower level.
    fn level(&self) -> Option<Option<ErrorClass>> {
        let class = match () {
            () if self.is(&["alert", "crit", "critical", "emerg", "fatal", "panic"]) => {
                Some(ErrorClass::Fatal)
            }
            () if self.is(&["error", "severe"]) => Some(ErrorClass::Logged),
            () if self.is(&["debug", "info", "log", "notice", "trace", "warn", "warning"]) => None,
            () => return None,
        };
        let key = self.before.trim_end_matches(['"', ' ']).strip_suffix(['=', ':']);
        let key = key.map(|key| key.trim_end_matches('"').to_lowercase()).unwrap_or_default();
        let is_level = !self.text.contains(char::is_lowercase)
            || self.before.ends_with('[') && self.after.starts_with(']')
            || ["level", "levelname", "lvl", "severity"].iter().any(|name| key.ends_with(name));
        is_level.then_some(class)
    }

    /// The sort of error that it names by itself.
    fn says(&self) -> Option<ErrorClass> {
        let is_class = self.text.starts_with(char::is_uppercase)
            && (self.text.ends_with("Error") || self.text.ends_with("Exception"));
        let is_bare = self.is(&["error", "exception"]);
        let is_thrown = self.after.starts_with(':')
            || self.after.starts_with(" [")
            || !is_bare && (self.after.is_empty() || self.after.starts_with(['(', ')']));
        let is_fatal = self.after.starts_with(':')
            || [" error", " serving"].iter().any(|next| self.after.starts_with(next));
        match () {
            () if self.is(&["fatal", "panic"]) && is_fatal || self.is(&["panicked"]) => {
                Some(ErrorClass::Fatal)
            }
            () if is_class && is_thrown || self.is(&["uncaught", "unhandled"]) => {
                Some(ErrorClass::Exception)
            }
            () if self.before.is_empty() && self.text == "error" && is_thrown => {
                Some(ErrorClass::Logged)
            }
            () => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::event::ErrorClass::{self, Exception, Fatal, Logged};
    use wrack_history::event::LogLine;

    use super::find;

    /// Each error has its sort, the end of its title, and the number of its other lines.
    #[track_caller]
    fn check(log: &str, expected: &[(ErrorClass, &str, usize)]) {
        let lines = log.lines().map(|text| LogLine::from_output(0, 0, text));
        let found = find(&Vec::from_iter(lines));
        assert_eq!(found.len(), expected.len(), "{found:#?}");
        for (one, (class, end, lines)) in found.iter().zip(expected) {
            let is_it = one.class == *class && one.title.ends_with(end);
            assert!(is_it && one.lines.len() == *lines, "{one:#?}");
        }
    }

    const STACK: &str =
        "Traceback (most recent call last):\n  File \"a.py\", line 3\n    f()\n    ^^^\n";

    #[test]
    fn a_traceback_is_one_error_with_what_announces_it_and_what_caused_it() {
        let announced = format!("[12:00: ERROR/pool-1] raised: Gone('x')\n{STACK}shop.Gone: x\n");
        check(&announced.repeat(2), &[(Exception, "shop.Gone: x", 3); 2]);
        let chain = "\nDuring handling of the above exception, another exception occurred:\n\n";
        check(&format!("{STACK}OSError: a\n{chain}{STACK}Stop\nok"), &[(Exception, "Stop", 3)]);
        let mixed = format!("{STACK}{STACK}KeyError: 1\nKeyError: 2");
        check(&mixed, &[(Exception, "1", 5), (Exception, "2", 1)]);
        check(&format!("{STACK}{}Gone: b", "  frame\n".repeat(30)), &[(Exception, "Gone: b", 10)]);
        check(&format!("{STACK}INFO: other\nsocket.timeout"), &[(Exception, "timeout", 3)]);
        check(STACK, &[(Exception, "last):", 3)]);
    }

    #[test]
    fn colours_neither_hide_an_error_nor_appear_in_its_title() {
        check("\x1b[31mERROR\x1b[0m no milk\x1b[0m\n\x1b[0m", &[(Logged, "ERROR no milk", 0)]);
    }

    #[test]
    fn a_stack_belongs_to_the_exception_or_panic_above_it() {
        let java = "12:00 ERROR a.B - failed\njava.lang.IllegalStateException: shut\n\tat a.B.c(B.java:3)\n\
                    Caused by: java.io.IOException: gone\n\t... 3 more\n12:01 INFO fine";
        check(java, &[(Exception, "shut", 3)]);
        check(&"ERROR ValueError: x\n".repeat(3), &[(Exception, "x", 0); 3]);
        let node = "Error: connect ECONNREFUSED\n    at f (a.js:1:2)\nTypeError [ERR_X]: no";
        check(node, &[(Exception, "ECONNREFUSED", 1), (Exception, "no", 0)]);
        let go =
            "http: panic serving 10.0.0.1:1: nil map\ngoroutine 7 [running]:\nmain.f()\n\t/a.go:3";
        check(&format!("{go}\n{go}"), &[(Fatal, "nil map", 3); 2]);
        check("thread 'a' panicked at a.rs:3:5:\nno order", &[(Fatal, "3:5: no order", 0)]);
        check("a.rb:3:in 'f': no (RuntimeError)\n\tfrom a.rb:9", &[(Exception, "Error)", 1)]);
    }

    #[test]
    fn a_level_is_recognised_in_the_usual_formats() {
        for line in ["ERROR:root:x", "12:00 [error] x", "level=error x", "{\"level\": \"error\"} x"]
        {
            check(line, &[(Logged, "x", 0)]);
        }
        check("[7] FATAL:  x\n[7] LOG:  y\nfatal error: z", &[(Fatal, "x", 0), (Fatal, "z", 0)]);
    }

    #[test]
    fn a_word_alone_is_no_error() {
        check(
            "GET /error 200\n0 errors, no error\n{\"level\":\"warn\",\"error\":\"slow\"}\nerror=none\n\
             -XX:+ExitOnOutOfMemoryError\nINFO state is ERROR\nnon-fatal: x\npanic=false\n\
             loaded ErrorHandler\nré–sumé",
            &[],
        );
    }
}
