//! Every command in the README and in some pages runs, and prints what the page shows.

use std::path::Path;

use crate::program::{Ran, root, wrack};

/// Commands in `sh` blocks that this module does not run, and why.
const ELSEWHERE: [(&str, &str); 4] = [
    ("bash ci/test.sh", "it runs this test"),
    ("sudo apt install redis-server redis-sentinel", "`ci/install.sh` installs them"),
    (
        "cargo install --locked --path harness/wrack --features clients",
        "`ci/test.sh --all` installs from the repository",
    ),
    (REAL_FAILURE, "it is among the tests of virtual time"),
];

/// The README's command that shows a failure of a real program.
pub const REAL_FAILURE: &str = "wrack run systems/failover --system redis --time virtual";

/// Later commands read what earlier ones have written.
const USUAL: &str = "```sh
wrack run raft/leader-isolated --variant stale_local_read
wrack list scenarios
wrack run raft --seeds 0..5 --variant all
wrack sweep optimistic-lock --seeds 0..100
wrack sweep search/paxos --guided --seeds 0..100 --out search
wrack shrink wrack-out/raft/leader-isolated/stale_local_read/0
wrack replay wrack-out/raft/leader-isolated/stale_local_read/0
wrack gate crdt --seeds 0..2
wrack run raft/append-retried --engine turmoil
wrack check harness/importers/tests/data/lost-update.plume.txt --model rw-register
wrack check wrack-out/raft/leader-isolated/stale_local_read/0/history.jsonl --model cas-register --follow
wrack gameday run leaders-go-away
wrack scoreboard outbox
wrack references paxos --seeds 0..20
wrack explain linearizable
wrack explain charged twice
wrack new my-scenario
wrack run my-scenario.toml -v
wrack new --copy raft/leader-isolated
wrack verify-determinism raft
```";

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

pub fn page(name: &str) -> String {
    std::fs::read_to_string(root().join(name)).unwrap()
}

/// Runs the commands of a page, of which there must be this many or more, in a folder with what they refer to.
#[track_caller]
fn follow(page: &str, least: usize) {
    let folder = tempfile::tempdir().unwrap();
    for name in ["scenarios", "harness"] {
        std::os::unix::fs::symlink(root().join(name), folder.path().join(name)).unwrap();
    }
    let executed = execute_all(page, folder.path());
    assert!(executed >= least, "only {executed} commands");
}

#[test]
fn every_command_of_the_manual_runs_and_prints_what_it_shows() {
    follow(&page("README.md"), 1);
    follow(&page("docs/guides/comparisons.md"), 3);
    follow(&page("docs/start/history.md"), 3);
    follow(&page("docs/guides/game-days.md"), 3);
}

#[test]
fn the_commands_of_the_search_print_what_their_page_shows() {
    follow(&page("docs/guides/search-a-design.md"), 3);
}

#[test]
fn each_command_works_with_usual_arguments() {
    follow(USUAL, 20);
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
    let readme = page("README.md");
    for (command, _) in ELSEWHERE {
        assert!(readme.contains(command), "{command}");
    }
}
