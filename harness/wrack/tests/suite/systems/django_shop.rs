//! The page `docs/test-an-application.md`.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::needs::{Need, lacks};
use super::{commands, missing, program, run};
use crate::program::root;

/// Follows all steps with `WRACK_ALL_CASES`. Otherwise it only mends the shop, and runs one seed.
#[test]
fn a_search_finds_each_bug_of_the_shop_and_none_after_the_fixes() {
    if lacks(&[Need::Namespaces, Need::Django, Need::PostgreSql, Need::Redis]) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let (folder, example) = (folder.path(), root().join("harness/examples/django-shop/."));
    assert!(Command::new("cp").arg("-R").args([&example, folder]).status().unwrap().success());
    let page = fs::read_to_string(root().join("docs/test-an-application.md")).unwrap();
    let is_whole = std::env::var_os("WRACK_ALL_CASES").is_some();
    let mut fixes = 0;
    for block in page.split("```").skip(1).step_by(2) {
        match block.split_once('\n').unwrap() {
            ("diff", diff) => {
                apply(folder, diff);
                fixes += 1;
            }
            ("console", console) if is_whole => {
                commands(console).for_each(|(command, shown)| follow(folder, command, shown));
            }
            _ => {}
        }
    }
    if !is_whole {
        follow(folder, "sweep --system shop.toml --seeds 0..1", "anomalies in 0 of 1 seeds");
    }
    assert_eq!((fixes, failing_seeds(folder)), (3, vec![]));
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
    let Some((start, _)) = command.split_once("--seed ") else {
        let _ = fs::remove_dir_all(folder.join("swept"));
        return assert_eq!(lacking(&format!("{command} --out swept")), None);
    };
    let Some(why) = lacking(command) else { return };
    let shows_it = |seed: &u64| lacking(&format!("{start}--seed {seed}")).is_none();
    assert!(failing_seeds(folder).iter().any(shows_it), "{command}: {why}");
}

fn failing_seeds(folder: &Path) -> Vec<u64> {
    let text = fs::read_to_string(folder.join("swept/runs.jsonl")).unwrap();
    let runs = text.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
    runs.filter(|run| run["verdict"] != "valid").map(|run| run["seed"].as_u64().unwrap()).collect()
}
