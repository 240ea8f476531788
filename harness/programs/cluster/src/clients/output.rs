//! The part of a failed command's output that people should see.

use anstream::adapter::strip_str;
use wrack_history::SmolStr;

use crate::context::SystemContext;

const LINES_MAX: usize = 20;
const CHARS_MAX: usize = 240;
/// Words by which a line names a failure, the most specific ones first.
const SIGNS: [&[&str]; 2] = [
    &["Error:", "Exception:", "error:", "level=error", "panic", "_test.go:"],
    &["FAIL", "Error", "assert", "error", "fail"],
];

/// Its texts have no secrets.
pub(crate) struct Excerpt {
    /// The line that best says what went wrong; empty if there is no output.
    pub summary: SmolStr,
    /// The last lines.
    pub lines: Vec<SmolStr>,
}

impl Excerpt {
    pub fn of(output: &str, context: &SystemContext) -> Self {
        let masked = context.mask(&without_colours(output));
        let all = Vec::from_iter(masked.lines().filter(|line| !line.trim().is_empty()));
        let names_failure =
            |signs: &&[&str]| all.iter().rfind(|line| signs.iter().any(|sign| line.contains(sign)));
        // Hurl, like compilers, frames its message with lines of `|` and `^`.
        let last_words = all.iter().rfind(|line| line.contains(char::is_alphanumeric));
        let summary = SIGNS.iter().find_map(names_failure).or(last_words);
        let summary = summary.map(|line| line.trim_start_matches([' ', '|', '^']));
        let last = &all[all.len().saturating_sub(LINES_MAX)..];
        Self {
            summary: summary.map(|line| shown(line.trim())).unwrap_or_default(),
            lines: last.iter().map(|line| shown(line)).collect(),
        }
    }

    /// The first line of a message, if it has one.
    pub fn first_line(message: &str, context: &SystemContext) -> Option<SmolStr> {
        let masked = context.mask(&without_colours(message));
        masked.lines().map(str::trim).find(|line| !line.is_empty()).map(shown)
    }
}

/// Removes the escape sequences of terminals. It works line by line, so an unfinished sequence cannot hide later lines.
pub(crate) fn without_colours(text: &str) -> String {
    // XML forbids the escape character, so pytest spells it out in its reports.
    let text = text.replace("#x1B[", "\x1b[");
    text.split_inclusive('\n').flat_map(strip_str).collect()
}

fn shown(line: &str) -> SmolStr {
    let line = line.trim_end().replace('\t', "    ");
    let printable = String::from_iter(line.chars().filter(|c| !c.is_control()));
    wrack_plain_text::text::clip(&printable, CHARS_MAX).into()
}

#[cfg(test)]
mod tests {
    use super::Excerpt;
    use crate::tests::context;

    #[test]
    fn the_summary_is_the_last_line_that_names_an_error() {
        for (output, summary) in [
            (
                "FAIL: adds\nAssertionError: 1 != 2\n\nRan 1 test\nFAILED (failures=1)",
                "AssertionError: 1 != 2",
            ),
            ("--- FAIL: TestAdds\nexit status 1", "--- FAIL: TestAdds"),
            ("--- FAIL: TestAdds\n    add_test.go:6: got 3\nFAIL", "add_test.go:6: got 3"),
            ("one\n  two\n\n", "two"),
            (" 2 | HTTP 200\n   |      ^^^ actual value is <503>\n   |", "actual value is <503>"),
            ("\x1b[1;31mError\x1b[0m: gone\n\x1b[0m\n1 failed", "Error: gone"),
            ("#x1B[1m#x1B[31mE assert 1 == 2#x1B[0m", "E assert 1 == 2"),
            ("", ""),
        ] {
            assert_eq!(Excerpt::of(output, &context("")).summary, summary);
        }
    }
}
