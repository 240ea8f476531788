//! The tutorial `docs/test-your-design.md`: its files build, its test finds the bug, and its change fixes the bug.

use std::sync::PoisonError;

use crate::init::{MY_CHECK, cargo, init_my_check};
use crate::program::root;

/// The block that follows this line of the page.
fn block<'a>(page: &'a str, line: &str) -> &'a str {
    let (_, rest) = page.split_once(&format!("\n{line}\n")).unwrap_or_else(|| panic!("no {line}"));
    let (_, rest) = rest.split_once("```").expect("a block follows");
    let (_, rest) = rest.split_once('\n').expect("the block has a language");
    rest.split_once("```").expect("the block ends").0
}

#[test]
fn each_step_of_the_tutorial_works() {
    let page = std::fs::read_to_string(root().join("docs/test-your-design.md")).unwrap();
    let _alone = MY_CHECK.lock().unwrap_or_else(PoisonError::into_inner);
    let folder = tempfile::tempdir().unwrap();
    init_my_check(folder.path());
    let project = folder.path().join("my-check");
    for file in ["src/lib.rs", "scenarios/follower-isolated.toml", "tests/holds.rs"] {
        std::fs::write(project.join(file), block(&page, &format!("`{file}`:"))).unwrap();
    }
    let test = || cargo(&["test", "--test", "holds"], &project);

    let failed = test();
    assert_ne!(failed.code, 0, "{}", failed.out);
    let anomaly = block(&page, "The test fails, and explains the anomaly:").trim();
    assert!(failed.out.contains(anomaly), "{anomaly}\n{}{}", failed.out, failed.err);

    let change = block(&page, "Change this line of `src/lib.rs`:");
    let line = |sign: char| {
        let line = change.lines().find_map(|line| line.strip_prefix(sign));
        line.expect("the change replaces a line")
    };
    let source = std::fs::read_to_string(project.join("src/lib.rs")).unwrap();
    assert!(source.contains(line('-')), "{source}");
    std::fs::write(project.join("src/lib.rs"), source.replace(line('-'), line('+'))).unwrap();
    let passed = test();
    assert_eq!(passed.code, 0, "{}{}", passed.out, passed.err);
}
