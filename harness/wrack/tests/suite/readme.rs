//! Every command in the README and in some pages runs, and prints what the page shows.

use std::path::Path;

use crate::program::{Ran, root, wrack};

/// Commands in `sh` blocks that this module does not run, and why.
const ELSEWHERE: [(&str, &str); 3] = [
    (
        "cargo wrack play shop-day",
        "it serves a page until it is stopped, which `tools/play_browser.py` plays",
    ),
    ("bash ci/test.sh", "it runs this test"),
    (REAL_FAILURE, "it is among the tests of virtual time"),
];

/// The README's command that shows a failure of a real program.
pub const REAL_FAILURE: &str =
    "cargo wrack-systems run systems/failover --system redis --time virtual";

/// Later commands read what earlier ones have written.
const USUAL: &str = "```sh
wrack run raft/leader-isolated --variant stale_local_read
wrack list scenarios
wrack run raft --seeds 0..5 --variant all # exits 2
wrack sweep optimistic-lock --seeds 0..100
wrack sweep search/paxos --guided --seeds 0..100 --out search
wrack shrink wrack-out/raft/leader-isolated/stale_local_read/0
wrack replay wrack-out/raft/leader-isolated/stale_local_read/0
wrack gate crdt --seeds 0..2
wrack run raft/append-retried --engine turmoil
wrack check harness/data/importers/tests/data/lost-update.plume.txt --model rw-register # exits 1
wrack check wrack-out/raft/leader-isolated/stale_local_read/0/history.jsonl --model cas-register --follow # exits 1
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

/// A fenced block of a page.
struct Block<'a> {
    /// The text between the previous block and this one.
    before: &'a str,
    language: &'a str,
    text: &'a str,
}

impl Block<'_> {
    /// The file that the block shows, if the text before it ends with its name and a colon.
    fn file(&self) -> Option<&str> {
        let (_, name) = self.before.trim_end().strip_suffix("`:")?.rsplit_once('`')?;
        name.ends_with(".toml").then_some(name)
    }
}

fn blocks(page: &str) -> Vec<Block<'_>> {
    let parts = Vec::from_iter(page.split("```"));
    let blocks = parts.as_chunks().0.iter().map(|[before, block]| {
        let (language, text) = block.split_once('\n').unwrap();
        Block { before, language, text }
    });
    blocks.collect()
}

/// Runs a command of a page with the program under test.
fn execute(command: &str, folder: &Path) -> Ran {
    let programs = ["cargo wrack ", "wrack "];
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
    for name in ["docs", "scenarios", "harness"] {
        std::os::unix::fs::symlink(root().join(name), folder.path().join(name)).unwrap();
    }
    let executed = execute_all(page, folder.path());
    assert!(executed >= least, "only {executed} commands");
}

#[test]
#[ignore = "slow"]
fn the_commands_of_the_readme_print_what_it_shows() {
    follow(&page("README.md"), 4);
}

#[test]
#[ignore = "slow"]
fn the_commands_of_the_first_tutorials_print_what_they_show() {
    follow(&page("docs/start/first-bug.md"), 4);
    follow(&page("docs/start/scenario.md"), 5);
    follow(&page("docs/start/architecture.md"), 4);
}

#[test]
#[ignore = "slow"]
fn tier_all_the_commands_for_comparisons_histories_and_game_days_print_what_their_pages_show() {
    follow(&page("docs/guides/comparisons.md"), 3);
    follow(&page("docs/start/history.md"), 3);
    follow(&page("docs/guides/game-days.md"), 3);
    follow(&page("docs/guides/runbooks.md"), 2);
}

#[test]
#[ignore = "slow"]
fn tier_all_the_commands_of_the_search_print_what_their_page_shows() {
    follow(&page("docs/guides/search-a-design.md"), 3);
}

#[test]
#[ignore = "slow"]
fn tier_all_each_command_works_with_usual_arguments() {
    follow(USUAL, 20);
}

/// Writes the files of a page, and runs its commands. A `text` block right after a command is a part of its output, and
/// a `console` block has all of it.
fn execute_all(page: &str, folder: &Path) -> usize {
    let (mut executed, mut last) = (0, None);
    for block in blocks(page) {
        let previous = last.take().filter(|_| block.before.trim().is_empty());
        match (block.language, block.file(), previous) {
            ("sh", ..) => {
                for line in block.text.lines() {
                    last = execute_line(line, folder);
                    executed += usize::from(last.is_some());
                }
            }
            ("console", ..) => {
                let (command, shown) = block.text.split_once('\n').unwrap();
                let ran = execute(command.strip_prefix("$ ").unwrap(), folder);
                assert_eq!(ran.out.trim_end(), shown.trim_end(), "{command}");
                executed += 1;
            }
            ("text", _, Some(ran)) => assert_shows(&ran, block.text),
            ("toml", Some(name), _) => match std::fs::read_to_string(folder.join(name)) {
                Ok(text) => assert_eq!(text, block.text, "{name}"),
                Err(_) => std::fs::write(folder.join(name), block.text).unwrap(),
            },
            _ => {}
        }
    }
    executed
}

/// A command must succeed, unless its comment is `# exits N`.
fn execute_line(line: &str, folder: &Path) -> Option<Ran> {
    let (command, comment) = line.split_once(" # ").unwrap_or((line, ""));
    if ELSEWHERE.iter().any(|(other, _)| command.trim() == *other) {
        return None;
    }
    let ran = execute(command, folder);
    assert_eq!(
        ran.code.to_string(),
        comment.strip_prefix("exits ").unwrap_or("0"),
        "{line}: {ran}"
    );
    Some(ran)
}

/// The output has each line of the sample, in its order. `…` stands for any text.
fn assert_shows(ran: &Ran, sample: &str) {
    let spaced = |text: &str| Vec::from_iter(text.split_whitespace()).join(" ");
    let output = spaced(&ran.out);
    let mut rest = output.as_str();
    for part in sample.split(['\n', '…']).map(spaced) {
        rest = rest.split_once(&part).unwrap_or_else(|| panic!("no `{part}` in {ran}")).1;
    }
}

#[test]
#[ignore = "slow"]
fn the_readme_names_the_commands_that_other_tests_run() {
    let readme = page("README.md");
    for (command, _) in ELSEWHERE {
        assert!(readme.contains(command), "{command}");
    }
}

#[test]
#[ignore = "slow"]
fn the_readme_quotes_the_architecture_that_it_reviews() {
    let readme = page("README.md");
    let excerpt = blocks(&readme).into_iter().find(|block| block.language == "toml").unwrap();
    assert!(page("docs/start/shop.toml").contains(excerpt.text));
}
