//! The README's commands share one build.

use std::collections::BTreeSet;
use std::process::Command;

use crate::program::{Ran, root};
use crate::readme::page;

/// The packages that a Cargo alias builds, each with its features.
fn packages_of(alias: &str, tree_options: &[&str]) -> BTreeSet<String> {
    let config: toml::Table = page(".cargo/config.toml").parse().unwrap();
    let words: Vec<String> = config["alias"][alias].clone().try_into().unwrap();
    let changes_profile = |word: &String| word.contains("profile") || word == "--release";
    assert!(!words.iter().any(changes_profile), "{alias} has a profile of its own");
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["tree", "--locked", "--prefix=none", "--format={p} {f}"]).args(tree_options);
    cargo.args(
        words.iter().filter(|word| word.contains("-features") || word.starts_with("--package")),
    );
    let ran = Ran::of(cargo.current_dir(root()));
    ran.exits(0).out.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

/// The packages of the first build that have other features in the second build.
fn rebuilt<'a>(first: &'a BTreeSet<String>, second: &'a BTreeSet<String>) -> Vec<&'a str> {
    first.difference(second).filter_map(|line| line.split(' ').next()).collect()
}

#[test]
fn the_commands_of_the_readme_share_one_build() {
    let advice = "align the features in harness/wrack/Cargo.toml";
    let designs = packages_of("wrack", &["--edges=no-dev"]);
    let systems = packages_of("wrack-systems", &["--edges=no-dev"]);
    let tests = packages_of("wrack-tests", &["-pwrack-checkers", "-pwrack-metrics"]);
    assert_eq!(rebuilt(&designs, &systems), ["wrack"], "{advice}");
    assert_eq!(rebuilt(&systems, &tests), Vec::<&str>::new(), "{advice}");
}
