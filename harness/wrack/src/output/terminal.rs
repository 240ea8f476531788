//! Standard output and standard error.
//!
//! Text for people goes through [`show`]. On a terminal it is wrapped and, unless `NO_COLOR` is set, coloured.

use std::io::{self, BufWriter, ErrorKind, IsTerminal, Write};
#[cfg(unix)]
use std::os::fd::AsFd as AsHandle;
#[cfg(windows)]
use std::os::windows::io::AsHandle;

use anstyle::{AnsiColor, Style};
use terminal_size::{Width, terminal_size_of};
use wrack_plain_text::document::{Document, Tone};

use crate::exit::Failure;

/// The width of a terminal that does not report its size.
const DEFAULT_WIDTH: usize = 100;

/// Like `eprint!`, but never panics.
macro_rules! err {
    ($($argument:tt)*) => {
        $crate::output::terminal::print_diagnostic(format_args!($($argument)*), "")
    };
}

/// Like `eprintln!`, but never panics.
macro_rules! errln {
    ($($argument:tt)*) => {
        $crate::output::terminal::print_diagnostic(format_args!($($argument)*), "\n")
    };
}

/// Like `errln!`, for sentences that a terminal may wrap. Put commands in backticks.
macro_rules! notice {
    ($($argument:tt)*) => {
        $crate::output::show_diagnostic(format!($($argument)*))
    };
}

/// Writes text for people to standard output.
pub fn show(document: impl Into<Document>) -> Result<(), Failure> {
    print(render(&document.into(), io::stdout()))
}

/// Writes text for people to standard error.
pub fn show_diagnostic(document: impl Into<Document>) {
    err!("{}", render(&document.into(), io::stderr()));
}

/// Lays a document out for a stream. `anstream` later removes the colours where they are not wanted.
fn render(document: &Document, stream: impl AsHandle + IsTerminal) -> String {
    let width = if stream.is_terminal() {
        terminal_size_of(stream).map_or(DEFAULT_WIDTH, |(Width(columns), _)| columns.into())
    } else {
        usize::MAX
    };
    let mut text = String::new();
    for row in document.rows(width) {
        for span in row.spans() {
            let style = style(span.tone);
            text += &format!("{style}{}{style:#}", span.text);
        }
        text.truncate(text.trim_end_matches(' ').len());
        text.push('\n');
    }
    text
}

fn style(tone: Tone) -> Style {
    match tone {
        Tone::Plain => Style::new(),
        Tone::Good => AnsiColor::Green.on_default().bold(),
        Tone::Bad => AnsiColor::Red.on_default().bold(),
        Tone::Doubt => AnsiColor::Yellow.on_default().bold(),
        Tone::Strong => Style::new().bold(),
        Tone::Faint => Style::new().dimmed(),
    }
}

/// Writes to standard error. A failure is ignored: there is nowhere to report it, and the exit code still carries the result.
pub fn print_diagnostic(text: std::fmt::Arguments<'_>, end: &str) {
    let text = without_ci_commands(&format!("{text}{end}"));
    let _ = anstream::stderr().lock().write_all(text.as_bytes());
}

/// Writes text to standard output without wrapping it, such as JSON or Markdown.
pub fn print(text: impl AsRef<str>) -> Result<(), Failure> {
    let text = without_ci_commands(text.as_ref());
    let mut out = anstream::stdout().lock();
    let written = out.write_all(text.as_bytes()).and_then(|()| out.flush());
    ignore_closed_pipe(written).map_err(|error| Failure::file("standard output", error))
}

/// Writes bytes to standard output unchanged, without holding all of them in memory.
pub fn print_with(content: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> Result<(), Failure> {
    stream(io::stdout().lock(), content).map_err(|error| Failure::file("standard output", error))
}

/// Writes through a buffer.
pub(super) fn stream(
    to: impl Write,
    content: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<()> {
    let mut to = BufWriter::with_capacity(1 << 16, to);
    ignore_closed_pipe(content(&mut to).and_then(|()| to.flush()))
}

/// A reader that closes the pipe early, such as `head`, is not an error.
fn ignore_closed_pipe(written: io::Result<()>) -> io::Result<()> {
    match written {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        other => other,
    }
}

/// Quotes each line that a CI runner would execute. Such a line can only come from a user's file or from a program's log.
fn without_ci_commands(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for line in text.split_inclusive(['\n', '\r']) {
        if is_ci_command(line) {
            safe.push_str("> ");
        }
        safe.push_str(line);
    }
    safe
}

/// The commands of GitHub Actions, Azure Pipelines, TeamCity and GitLab.
fn is_ci_command(line: &str) -> bool {
    const STARTS: [&str; 5] = ["##[", "##vso[", "##teamcity[", "section_start:", "section_end:"];
    if !line.contains([':', '#']) {
        return false;
    }
    // Colours are removed on the way to a log.
    let line = anstream::adapter::strip_str(line).to_string();
    let line = line.trim_start();
    if let Some(rest) = line.strip_prefix("::") {
        return rest.starts_with(char::is_alphabetic) && rest.contains("::");
    }
    STARTS.iter().any(|start| line.starts_with(start))
}

#[cfg(test)]
mod tests {
    use super::without_ci_commands;

    #[test]
    fn only_lines_that_a_runner_would_execute_are_quoted() {
        let check = |text, expected: &str| assert_eq!(without_ci_commands(text), expected);
        check("a\n  ::error::b\n", "a\n>   ::error::b\n");
        check("a\r##[group]b", "a\r> ##[group]b");
        check("\x1b[1m::warning::b", "> \x1b[1m::warning::b");
        for harmless in ["## wrack gate\n", " ::: other.toml:3:1\n", "::1 localhost\n", "a::b::c"] {
            check(harmless, harmless);
        }
    }
}
