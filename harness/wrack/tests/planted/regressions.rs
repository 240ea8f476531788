//! A kept regression of a user's program fails after an edit that shifts its run, and passes with the fix.

use std::path::Path;
use std::process::{Command, ExitCode};

use wrack::Catalogue;

use crate::AS_WRACK;
use crate::edit::{EDIT, FIX};

/// With this argument and a variant, the program acts as the project's `cargo test`.
pub const AS_TEST: &str = "as-test";
const KEPT: &str = "scenarios/regressions/001-bug.toml";

/// Each has a program, its variant, and the guarantee that this violates.
pub const BUGS: &[[&str; 3]] = &[
    ["sets", "reference", "no-lost-writes"],
    ["sets", "waits", "liveness"],
    #[cfg(feature = "service")]
    ["sets-service", "reference", "no-lost-writes"],
    #[cfg(feature = "service")]
    ["sets-service", "waits", "liveness"],
];

pub fn catalogue() -> Catalogue {
    let catalogue = Catalogue::builtin();
    #[cfg(feature = "service")]
    let catalogue = catalogue.service::<crate::service::SetsService>();
    catalogue.design::<crate::design::Sets>()
}

pub fn test_of_project(variant: &str) -> ExitCode {
    wrack::scenario(KEPT).catalogue(catalogue()).variant(variant).assert_ok();
    ExitCode::SUCCESS
}

pub fn stays_red_until_it_is_fixed([name, variant, guarantee]: [&str; 3]) {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let text = format!(
        "{}design.name = '{name}'\nvariants.{variant}.expect = 'valid'\n",
        include_str!("crash.toml")
    );
    std::fs::write(folder.join("crash.toml"), text).unwrap();
    let search = ["run", "crash.toml", "--variant", variant, "--seeds", "0..10", "--out", "."];
    check(folder, "0", &search, (1, guarantee));
    let summary: serde_json::Value =
        serde_json::from_slice(&std::fs::read(folder.join("summary.json")).unwrap()).unwrap();
    let found = summary["runs"].as_array().unwrap().iter().find(|run| run["verdict"] == "invalid");
    let result = found.unwrap()["report"].as_str().unwrap().replace("report.html", "result.json");
    check(folder, "0", &["keep", &result, "--name", "bug"], (0, "if the exact run passes"));
    let varied = format!("does not show the violation of {guarantee}; variation");
    for (command, code) in [(["gate", KEPT], 1), ([AS_TEST, variant], 101)] {
        check(folder, "9000", &command, (code, &varied));
        check(folder, FIX, &command, (0, "when it was kept, in 0 of"));
    }
}

fn check(folder: &Path, edit: &str, words: &[&str], (code, expected): (i32, &str)) {
    let mut command = Command::new(std::env::current_exe().unwrap());
    let output = command
        .current_dir(folder)
        .env(AS_WRACK, "1")
        .env(EDIT, edit)
        .args(words)
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(
        output.status.code() == Some(code) && text.contains(expected),
        "{edit} {words:?}: {text}"
    );
}
