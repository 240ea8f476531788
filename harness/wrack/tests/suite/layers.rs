//! The layers of the architecture page, and what no dependency may bring in.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use crate::program::root;

/// For each crate in the table of the architecture page, the crates that it uses.
fn documented() -> BTreeMap<String, BTreeSet<String>> {
    let page = std::fs::read_to_string(root().join("docs/internals/architecture.md")).unwrap();
    let rows = page.lines().map(|line| line.split(" | ").collect::<Vec<_>>());
    let crates = rows.filter_map(|cells| match &cells[..] {
        [name, _, _, uses] => Some((name.strip_prefix("| `")?.strip_suffix('`')?.into(), *uses)),
        _ => None,
    });
    let names = |uses: &str| -> BTreeSet<String> {
        let uses = uses.trim_end_matches(" |").trim_matches(['|', ' ']);
        uses.split(", ").filter(|name| !name.is_empty()).map(str::to_owned).collect()
    };
    crates.map(|(name, uses)| (name, names(uses))).collect()
}

/// The text of the pages that name files and functions.
fn pages_about_the_code() -> String {
    let read = |name: &str| std::fs::read_to_string(root().join("docs/internals").join(name));
    ["architecture.md", "extending.md", "simulator.md"].map(|name| read(name).unwrap()).concat()
}

/// For each crate of the workspace, the crates of the workspace that it depends on.
fn arrows() -> BTreeMap<String, BTreeSet<String>> {
    let words = ["metadata", "--format-version", "1", "--no-deps", "--offline"];
    let output = Command::new(env!("CARGO")).args(words).current_dir(root()).output().unwrap();
    let metadata: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    let packages = metadata["packages"].as_array().unwrap().iter();
    packages
        .map(|package| {
            let dependencies = package["dependencies"].as_array().unwrap().iter();
            let ours = dependencies
                .filter(|dependency| dependency["kind"].is_null())
                .filter_map(|dependency| dependency["name"].as_str()?.strip_prefix("wrack-"))
                .map(str::to_owned);
            (package["name"].as_str().unwrap().to_owned(), ours.collect())
        })
        .collect()
}

#[test]
fn crates_use_what_the_architecture_page_says() {
    assert_eq!(arrows(), documented());
}

#[test]
fn the_life_of_a_run_names_functions_that_exist() {
    let page = pages_about_the_code();
    let mut functions = 0;
    for place in page.split("`harness/").skip(1).filter_map(|rest| rest.split_once(".rs`: `")) {
        let (file, rest) = place;
        let name = rest.split('`').next().unwrap().rsplit("::").next().unwrap();
        let text = std::fs::read_to_string(root().join(format!("harness/{file}.rs"))).unwrap();
        let kinds = ["fn", "trait"].map(|kind| format!("{kind} {name}"));
        assert!(kinds.iter().any(|kind| text.contains(kind)), "{file}.rs has no {name}");
        functions += 1;
    }
    assert!(functions > 10, "the page names {functions} functions");
}

#[test]
fn the_architecture_page_names_files_that_exist() {
    let page = pages_about_the_code();
    // A short path starts with the folder of a crate.
    let harness = root().join("harness");
    let groups = std::fs::read_dir(&harness).unwrap().map(|entry| entry.unwrap().path());
    let bases: Vec<_> = groups.chain([root(), harness]).collect();
    let exists = |path: &str| bases.iter().any(|base| base.join(path).exists());
    let paths = page.split('`').filter(|text| text.contains("/src") && !text.contains(' '));
    let missing: Vec<&str> = paths.filter(|path| !exists(path)).collect();
    assert!(missing.is_empty(), "{missing:?}");
}

#[test]
fn no_dependency_makes_json_depend_on_the_order_or_precision_of_others() {
    let words = ["tree", "--offline", "-e", "features,normal", "-i", "serde_json", "--workspace"];
    let output = Command::new(env!("CARGO")).args(words).current_dir(root()).output().unwrap();
    let tree = String::from_utf8(output.stdout).unwrap();
    assert!(tree.contains("serde_json"), "{tree}");
    for feature in ["preserve_order", "arbitrary_precision"] {
        assert!(!tree.contains(feature), "serde_json has {feature}:\n{tree}");
    }
}

#[test]
fn the_default_build_contains_nothing_of_madsim() {
    let words = ["tree", "--offline", "-e", "normal,build", "--workspace", "--prefix", "none"];
    let output = Command::new(env!("CARGO")).args(words).current_dir(root()).output().unwrap();
    let tree = String::from_utf8(output.stdout).unwrap();
    assert!(tree.contains("turmoil"), "{tree}");
    let is_of_madsim = |line: &str| line.starts_with("madsim") && !line.starts_with("madsim-store");
    let is_there = tree.lines().any(is_of_madsim);
    assert_eq!(is_there, cfg!(madsim), "{tree}");
}
