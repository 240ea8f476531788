//! `wrack init` and its tutorial: the test of a new project finds its bug, and passes with the fix of the page.

use std::path::Path;
use std::process::Command;

use crate::program::{Ran, ran, root, wrack};

fn init(words: &[&str], folder: &Path) -> Ran {
    ran(wrack().arg("init").args(words).current_dir(folder).output().unwrap())
}

/// Creates the project `my-check` in this folder, so that it can use the libraries that the workspace has built.
fn init_my_check(folder: &Path) -> Ran {
    let wrote = init(&["my-check"], folder);
    assert_eq!(wrote.code, 0, "{}", wrote.err);
    let manifest = folder.join("my-check/Cargo.toml");
    let text = std::fs::read_to_string(&manifest).unwrap();
    std::fs::write(manifest, text + include_str!("shared-features.toml")).unwrap();
    wrote
}

/// Runs cargo in the project, with the target folder of the workspace, so that dependencies are not built again.
pub fn cargo(words: &[&str], project: &Path) -> Ran {
    let mut command = Command::new(env!("CARGO"));
    // Cargo sets variables for the tests that it runs. The cargo in this test must not inherit them, except for its
    // home and its build mode.
    let is_of_test = |name: &str| {
        let kept = ["CARGO_HOME", "CARGO_INCREMENTAL", "CARGO_PROFILE_"];
        name.starts_with("CARGO_") && !kept.iter().any(|start| name.starts_with(start))
    };
    for (name, _) in std::env::vars().filter(|(name, _)| is_of_test(name)) {
        command.env_remove(name);
    }
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).parent().unwrap();
    command.args(words).current_dir(project).env("CARGO_TARGET_DIR", target);
    ran(command.env("CARGO_NET_OFFLINE", "true").output().unwrap())
}

/// The block that follows this line of the page.
fn block<'a>(page: &'a str, line: &str) -> &'a str {
    let (_, rest) = page.split_once(&format!("\n{line}\n")).unwrap_or_else(|| panic!("no {line}"));
    let (_, rest) = rest.split_once("```").expect("a block follows");
    let (_, rest) = rest.split_once('\n').expect("the block has a language");
    rest.split_once("```").expect("the block ends").0
}

#[test]
#[ignore = "slow"]
fn tier_all_the_test_of_a_new_project_finds_its_bug_and_passes_once_it_is_fixed() {
    let folder = tempfile::tempdir().unwrap();
    let wrote = init_my_check(folder.path());
    assert!(wrote.out.contains("cd my-check && cargo wrack sweep my-check"), "{}", wrote.out);
    let project = folder.path().join("my-check");

    let failed = cargo(&["test"], &project);
    assert_eq!(failed.code, 101, "{}", failed.out);
    let message = failed.out.as_str();
    let page = std::fs::read_to_string(root().join("docs/start/design.md")).unwrap();
    let anomaly = block(&page, "The test fails, and explains the anomaly:");
    assert!(message.contains(anomaly), "{message}{}", failed.err);
    let replay = "replay  cargo run --features wrack/cli -- run scenarios/orders-crash.toml";
    assert!(message.contains(replay), "{message}");

    let source = project.join("src/lib.rs");
    let text = std::fs::read_to_string(&source).unwrap();
    assert_eq!(text, block(&page, "`src/lib.rs`:"));
    let fix = block(&page, "Replace the rest of `orders`, from the comment `The bug` on:");
    assert!(std::fs::read_to_string(project.join("README.md")).unwrap().contains(fix));
    let (kept, _) = text.split_once("    // The bug").unwrap();
    std::fs::write(&source, format!("{kept}{fix}}}\n")).unwrap();

    let passed = cargo(&["test"], &project);
    assert_eq!(passed.code, 0, "{}{}", passed.out, passed.err);
    let searched = cargo(&["wrack", "sweep", "my-check", "--seeds", "0..40"], &project);
    assert_eq!(searched.code, 0, "{}{}", searched.out, searched.err);
    // The command line uses the libraries that the tests have built.
    let library = "wrack-checkers";
    assert!(std::fs::read_to_string(project.join("Cargo.lock")).unwrap().contains(library));
    assert!(!searched.err.contains(&format!("Compiling {library}")), "{}", searched.err);
    let explained = cargo(&["wrack", "explain", "my-check"], &project);
    let title = "Orders that send one mail each";
    assert!(explained.out.contains(title), "{}{}", explained.out, explained.err);
    errors_name_missing_features(&project);
}

/// New projects have no optional features. If a command needs one, the error names it.
fn errors_name_missing_features(project: &Path) {
    let libraries = "add `--features wrack/library-designs` to the command that builds it";
    let scenarios = root().join("scenarios/crdt");
    let ran = cargo(&["wrack", "run", scenarios.to_str().unwrap()], project);
    assert_eq!(ran.code, 65, "{}", ran.out);
    for design in ["crdts", "yrs"] {
        let message = format!("the design `{design}` is not in this program");
        assert!(ran.err.contains(&message) && ran.err.contains(libraries), "{}", ran.err);
    }
    let listed = cargo(&["wrack", "list", "designs"], project);
    let row = listed.out.lines().find(|row| row.starts_with("raft-tikv ")).unwrap();
    assert!(row.contains("Missing: ") && row.contains(libraries), "{row}");

    let openslo = "add `--features wrack/openslo` to the command that builds it";
    std::fs::write(project.join("scenarios/slos.yaml"), "apiVersion: openslo/v1\n").unwrap();
    let scenario = project.join("scenarios/orders-crash.toml");
    let text = std::fs::read_to_string(&scenario).unwrap();
    std::fs::write(&scenario, format!("openslo = \"slos.yaml\"\n{text}")).unwrap();
    let ran = cargo(&["wrack", "run", "scenarios"], project);
    assert_eq!(ran.code, 65, "{}", ran.out);
    assert!(ran.err.contains(openslo), "{}", ran.err);
    std::fs::write(&scenario, text).unwrap();
    let ran = cargo(&["wrack", "run", "scenarios"], project);
    assert_eq!(ran.code, 0, "{}", ran.err);
    let replay = "replay  cargo wrack run scenarios/orders-crash.toml";
    assert!(ran.out.contains(replay), "{}", ran.out);
    let exported = cargo(
        &["wrack", "export", "openslo", "wrack-out/scenarios/orders-crash/reference/0"],
        project,
    );
    assert_eq!(exported.code, 64, "{}", exported.out);
    assert!(exported.err.contains(openslo), "{}", exported.err);
}

#[test]
#[ignore = "slow"]
fn a_project_can_contain_the_configuration_of_a_ci_system() {
    let folder = tempfile::tempdir().unwrap();
    for (system, file) in [("github", ".github/workflows/wrack.yml"), ("gitlab", ".gitlab-ci.yml")]
    {
        let wrote = init(&[system, "--ci", system, "--wrack", "0.1"], folder.path());
        assert_eq!(wrote.code, 0, "{}", wrote.err);
        let project = folder.path().join(system);
        let steps = std::fs::read_to_string(project.join(file)).unwrap();
        assert!(steps.contains("cargo test"), "{steps}");
        let manifest = std::fs::read_to_string(project.join("Cargo.toml")).unwrap();
        assert!(manifest.contains("wrack = { version = \"0.1\""), "{manifest}");
        let lib = std::fs::read_to_string(project.join("tests/holds.rs")).unwrap();
        assert!(lib.contains(&format!("use {system}::MyDesign;")), "{lib}");
    }
}

#[test]
#[ignore = "slow"]
fn existing_files_are_not_overwritten() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::create_dir(folder.path().join("full")).unwrap();
    std::fs::write(folder.path().join("full/notes"), "mine").unwrap();
    assert_eq!(init(&["full"], folder.path()).code, 74);
    assert_eq!(init(&["a b"], folder.path()).code, 64);
    assert_eq!(init(&["new", "--wrack", "no-such-folder"], folder.path()).code, 64);
    assert!(!folder.path().join("new").exists());
}
