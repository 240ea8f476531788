//! A kept regression of a user's program fails after an edit that shifts its run, and passes with the fix.

use std::path::Path;
use std::process::{Command, ExitCode};

use wrack::{Catalogue, Verdict};

use crate::AS_WRACK;
use crate::edit::{EDIT, FIX};

/// With this argument and a variant, the program acts as the project's `cargo test`.
pub const AS_TEST: &str = "as-test";
const KEPT: &str = "scenarios/regressions/001-bug.toml";

/// The variants, each with the guarantee that it violates.
const BUGS: [[&str; 2]; 2] = [["reference", "no-lost-writes"], ["waits", "liveness"]];

/// Harmless edits: the microseconds of a further step.
const EDITS: [&str; 4] = ["9000", "15000", "30000", "60000"];

/// Returns the number of tests.
pub fn run_tests() -> usize {
    BUGS.into_iter().for_each(|bug| stays_red_until_it_is_fixed("sets", bug));
    if !cfg!(feature = "service") {
        return BUGS.len();
    }
    // On an unoptimised turmoil, all variations take minutes.
    if std::env::var_os("WRACK_ALL_CASES").is_none() {
        a_variation_finds_the_bug_of_a_service();
        return BUGS.len() + 1;
    }
    std::thread::scope(|scope| {
        for bug in BUGS {
            scope.spawn(move || stays_red_until_it_is_fixed("sets-service", bug));
        }
    });
    2 * BUGS.len()
}

fn a_variation_finds_the_bug_of_a_service() {
    let trial = wrack::scenario("tests/planted/shifted.toml").catalogue(catalogue());
    assert_ne!(trial.clone().seed(0).runs()[0].verdict, Verdict::Invalid);
    assert_eq!(trial.runs()[0].verdict, Verdict::Invalid);
}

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

fn stays_red_until_it_is_fixed(name: &str, [variant, guarantee]: [&str; 2]) {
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
    // The gate fails after every edit. Which edits hide the bug from the exact run depends on the seed.
    let hides_the_bug =
        |edit: &&str| check(folder, edit, &["gate", KEPT], (1, guarantee)).contains(&varied);
    let edit = EDITS.into_iter().find(hides_the_bug).expect("an edit shifts the exact run");
    for (command, code) in [(["gate", KEPT], 1), ([AS_TEST, variant], 101)] {
        check(folder, edit, &command, (code, &varied));
        check(folder, FIX, &command, (0, "when it was kept, in 0 of"));
    }
}

/// Runs this program after an edit, and returns its output.
fn check(folder: &Path, edit: &str, words: &[&str], (code, expected): (i32, &str)) -> String {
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
    text
}
