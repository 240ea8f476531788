//! Commands that are printed to be copied into a shell.

use std::fmt::Display;
use std::sync::OnceLock;

/// The command that started this program, if it is known.
static PROGRAM: OnceLock<String> = OnceLock::new();

/// The name of the program in the commands that it prints. It is the command that started the
/// program, so a printed command can be pasted into the same shell; `wrack` if that is unknown.
pub fn program() -> &'static str {
    PROGRAM.get().map_or("wrack", String::as_str)
}

/// The name of the program for files that are read on other machines: without its folder.
pub fn program_elsewhere() -> &'static str {
    program().rsplit('/').next().unwrap_or_default().trim_end_matches('\'')
}

/// Sets the command that started the program, as shell words. Call it once, before any output.
pub fn started_as(words: String) {
    // Only the first call has an effect.
    let _ = PROGRAM.set(words);
}

/// Replaces `wrack` in the commands of a constant text by the name of the program.
pub fn named(text: &str) -> String {
    named_as(text, program())
}

/// Does the same for a file that is read on other machines.
pub fn named_elsewhere(text: &str) -> String {
    named_as(text, program_elsewhere())
}

fn named_as(text: &str, program: &str) -> String {
    text.replace("wrack ", &format!("{program} "))
}

/// Quotes `text`, such as a path, as one word of a POSIX shell if necessary.
pub fn word(text: impl Display) -> String {
    let text = text.to_string();
    // A text with a zero byte cannot be quoted, but no system accepts it as a path either.
    shlex::try_quote(&text).map(Into::into).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use super::{named, named_elsewhere, started_as, word};

    #[test]
    fn commands_begin_as_the_program_was_started() {
        assert_eq!(named("see `wrack list models`"), "see `wrack list models`");
        started_as("'my dir/my-check'".into());
        assert_eq!(named("see `wrack list models`"), "see `'my dir/my-check' list models`");
        assert_eq!(named_elsewhere("# wrack run THIS_FILE"), "# my-check run THIS_FILE");
    }

    #[test]
    fn a_path_is_quoted_where_a_shell_would_take_it_apart() {
        assert_eq!(
            word("scenarios/raft/leader-isolated.toml"),
            "scenarios/raft/leader-isolated.toml"
        );
        assert_eq!(word("my scenario.toml"), "'my scenario.toml'");
        assert_eq!(word("$(rm).toml"), "'$(rm).toml'");
        let both = word("it's \"mine\".toml");
        assert_eq!(shlex::split(&both), Some(vec!["it's \"mine\".toml".into()]));
    }
}
