//! The page `docs/start/application.md`.

use std::fs;
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;

use super::needs::{Need, lacks};
use super::{commands, missing, program, run};
use crate::program::root;

#[test]
#[ignore = "slow"]
fn tier_all_a_search_finds_each_bug_of_the_shop_and_none_after_the_fixes() {
    let Some(shop) = fixed_shop(follow) else { return };
    assert_eq!(failing_seeds(shop.path()), [0_u64; 0]);
}

#[test]
#[ignore = "slow"]
fn one_seed_of_the_fixed_shop_is_valid() {
    let Some(shop) = fixed_shop(|_, _, _| {}) else { return };
    let words = ["sweep", "--system", "shop.toml", "--seeds", "0..1"];
    run(program(shop.path(), true), &words).exits(0).prints("valid in 1 of 1 seed");
    assert_eq!(failing_seeds(shop.path()), [0_u64; 0]);
}

/// A copy of the shop after the fixes of the page. `step` gets each command between them, with the output that the page
/// shows. `None` if this machine cannot run the shop.
fn fixed_shop(step: impl FnMut(&Path, &str, &str)) -> Option<TempDir> {
    if lacks(&[Need::Namespaces, Need::Django, Need::PostgreSql, Need::Redis]) {
        return None;
    }
    Some(after_tutorial("django-shop", "application.md", 5, step))
}

/// A copy of an example after this number of edits in its tutorial.
pub(super) fn after_tutorial(
    example: &str,
    page: &str,
    edits_expected: usize,
    mut step: impl FnMut(&Path, &str, &str),
) -> TempDir {
    let copy = tempfile::tempdir().unwrap();
    let folder = copy.path();
    let example = root().join(format!("harness/examples/{example}/."));
    assert!(Command::new("cp").arg("-R").args([&example, folder]).status().unwrap().success());
    let page = fs::read_to_string(root().join("docs/start").join(page)).unwrap();
    let mut edits = 0;
    for block in page.split("```").skip(1).step_by(2) {
        match block.split_once('\n').unwrap() {
            ("diff", diff) => {
                apply(folder, diff);
                edits += 1;
            }
            ("console", console) => {
                commands(console).for_each(|(command, shown)| step(folder, command, shown));
            }
            _ => {}
        }
    }
    assert_eq!(edits, edits_expected);
    copy
}

fn apply(folder: &Path, diff: &str) {
    let (file, lines) = diff.strip_prefix("--- ").unwrap().split_once('\n').unwrap();
    let without = |sign| -> String {
        let kept = lines.split_inclusive('\n').filter(|line| !line.starts_with(sign));
        kept.map(|line| &line[1..]).collect()
    };
    let (text, old) = (fs::read_to_string(folder.join(file)).unwrap(), without('+'));
    assert_eq!(text.matches(&old).count(), 1, "{diff}");
    fs::write(folder.join(file), text.replace(&old, &without('-'))).unwrap();
}

/// With other versions of the programs, another failing seed of the last sweep can show what the page shows.
fn follow(folder: &Path, command: &str, shown: &str) {
    let lacking = |command: &str| {
        let ran = run(program(folder, true), &Vec::from_iter(command.split(' ')));
        missing(shown, &ran.out).map(|part| format!("no {part:?} in\n{}{}", ran.out, ran.err))
    };
    if let Some((start, given)) = command.split_once("--seed ") {
        let flags = given.trim_start_matches(|c: char| c.is_ascii_digit());
        let Some(why) = lacking(command) else { return };
        wrack_skip::retry(&format!("`{command}` differs from the page; trying other seeds"));
        let shows_it = |seed: u64| lacking(&format!("{start}--seed {seed}{flags}")).is_none();
        assert!(failing_seeds(folder).into_iter().any(shows_it), "{command}: {why}");
    } else if command.starts_with("shrink") {
        let seed = failing_seeds(folder)[0];
        assert_eq!(lacking(&command.replace("reference/0", &format!("reference/{seed}"))), None);
    } else {
        assert_eq!(lacking(command), None);
    }
}

fn failing_seeds(folder: &Path) -> Vec<u64> {
    let text = fs::read_to_string(folder.join("wrack-sweep/runs.jsonl")).unwrap();
    let runs = text.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
    runs.filter(|run| run["verdict"] != "valid").map(|run| run["seed"].as_u64().unwrap()).collect()
}
