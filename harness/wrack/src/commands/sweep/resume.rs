//! The command that continues a sweep.

use wrack_history::shell;

/// This process's command line with `--resume`, and without `--replace`.
pub fn command() -> String {
    let mut words = Vec::from_iter(std::env::args_os().skip(1));
    words.retain(|word| word != "--resume" && word != "--replace");
    let end_of_flags = words.iter().position(|word| word == "--").unwrap_or(words.len());
    words.insert(end_of_flags, "--resume".into());
    let words = Vec::from_iter(words.iter().map(|word| shell::word(word.display())));
    format!("{} {}", shell::program(), words.join(" "))
}
