//! Every command in the README and in the pages below runs, and prints what the page shows.

use std::path::Path;

use crate::program::{Ran, root, wrack};

const PAGES: [&str; 4] =
    ["README.md", "docs/judge-a-history.md", "docs/game-days.md", "docs/search.md"];

/// Commands in `sh` blocks that another test runs.
const ELSEWHERE: [(&str, &str); 3] = [
    ("cd my-check && cargo test", "the tests in `init` run it"),
    ("bash ci/test.sh", "it runs this test"),
    ("cargo install --path harness/wrack", "`ci/test.sh --all` installs from the repository"),
];

/// The lines of all fenced blocks of this language.
fn blocks(text: &str, language: &str) -> Vec<Vec<String>> {
    let mut blocks = Vec::new();
    let mut lines = text.lines();
    while let Some(line) = lines.next() {
        if line.trim() == format!("```{language}") {
            let block = lines.by_ref().take_while(|line| line.trim() != "```");
            blocks.push(block.map(str::to_owned).collect());
        }
    }
    blocks
}

/// Runs a command of a page with the program under test.
fn execute(command: &str, folder: &Path) -> crate::program::Ran {
    let programs = ["cargo run --release -- ", "cargo run -- ", "cargo wrack ", "wrack "];
    let words = programs.iter().find_map(|program| command.strip_prefix(program));
    let words = words.unwrap_or_else(|| panic!("`{command}` is not a command of wrack"));
    Ran::of(wrack().args(words.split_whitespace()).current_dir(folder))
}

#[test]
fn every_command_of_the_manual_runs_and_prints_what_it_shows() {
    // The commands run in a folder of their own, which contains what the pages refer to.
    let folder = tempfile::tempdir().unwrap();
    for name in ["scenarios", "harness"] {
        std::os::unix::fs::symlink(root().join(name), folder.path().join(name)).unwrap();
    }
    for page in PAGES {
        let text = std::fs::read_to_string(root().join(page)).unwrap();
        let executed = execute_all(&text, folder.path());
        assert!(executed >= 3, "{page} has only {executed} commands");
    }
}

fn execute_all(page: &str, folder: &Path) -> usize {
    let mut executed = 0;
    for command in blocks(page, "sh").concat() {
        let command = command.split(" #").next().unwrap().trim().to_owned();
        if command.is_empty() || ELSEWHERE.iter().any(|(other, _)| command == *other) {
            continue;
        }
        let ran = execute(&command, folder);
        assert!(ran.code <= 1, "{command} exits {}: {}{}", ran.code, ran.out, ran.err);
        executed += 1;
    }
    for block in blocks(page, "console") {
        let (command, shown) = block.split_first().unwrap();
        let ran = execute(command.strip_prefix("$ ").unwrap(), folder);
        assert_eq!(ran.out.trim_end(), shown.join("\n").trim_end(), "{command}");
        executed += 1;
    }
    executed
}

#[test]
fn the_readme_names_the_commands_that_other_tests_run() {
    let readme = std::fs::read_to_string(root().join("README.md")).unwrap();
    for (command, _) in ELSEWHERE {
        assert!(readme.contains(command), "{command}");
    }
}
