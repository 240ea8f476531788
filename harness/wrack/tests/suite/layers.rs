//! The layers of the architecture page, and what no dependency may bring in.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::program::root;

/// The folders in the architecture page's table of layers, lowest first.
fn layers() -> Vec<PathBuf> {
    let page = std::fs::read_to_string(root().join("docs/internals/architecture.md")).unwrap();
    let section = page.split("\n## ").find(|section| section.starts_with("Layers")).unwrap();
    let folders = section.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next());
    folders.map(|folder| root().join(folder).canonicalize().unwrap()).collect()
}

/// The text of the pages that name files and functions.
fn pages_about_the_code() -> String {
    let read = |name: &str| std::fs::read_to_string(root().join("docs/internals").join(name));
    ["architecture.md", "extending.md", "simulator.md"].map(|name| read(name).unwrap()).concat()
}

/// For the folder of each crate in the workspace, the folders of our crates that it depends on.
fn dependencies() -> BTreeMap<PathBuf, Vec<PathBuf>> {
    let words = ["metadata", "--format-version", "1", "--no-deps", "--offline"];
    let output = Command::new(env!("CARGO")).args(words).current_dir(root()).output().unwrap();
    let metadata: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    let packages = metadata["packages"].as_array().unwrap().iter();
    packages
        .map(|package| {
            let dependencies = package["dependencies"].as_array().unwrap().iter();
            let ours = dependencies
                .filter(|dependency| dependency["kind"].is_null())
                .filter_map(|dependency| dependency["path"].as_str())
                .map(PathBuf::from);
            let manifest = Path::new(package["manifest_path"].as_str().unwrap());
            (manifest.parent().unwrap().to_owned(), ours.collect())
        })
        .collect()
}

#[test]
#[ignore = "slow"]
fn no_crate_depends_on_a_higher_layer() {
    let layers = layers();
    let layer = |folder: &Path| {
        let position = layers.iter().position(|layer| folder.starts_with(layer));
        position.unwrap_or_else(|| panic!("{} is in no layer", folder.display()))
    };
    let mut checked = 0;
    for (folder, dependencies) in dependencies() {
        for dependency in dependencies {
            assert!(layer(&dependency) <= layer(&folder), "{folder:?} uses {dependency:?}");
            checked += 1;
        }
    }
    assert!(checked > 50, "only {checked} dependencies were checked");
}

#[test]
#[ignore = "slow"]
fn models_know_neither_faults_nor_checkers() {
    let models = root().join("models").canonicalize().unwrap();
    let mut used = dependencies();
    used.retain(|folder, _| folder.starts_with(&models));
    assert!(used.len() >= 3, "{used:?}");
    for (folder, dependencies) in used {
        let is_hidden = |used: &PathBuf| used.ends_with("nemesis") || used.ends_with("checkers");
        assert!(!dependencies.iter().any(is_hidden), "{folder:?} uses {dependencies:?}");
    }
}

#[test]
#[ignore = "slow"]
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
#[ignore = "slow"]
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
#[ignore = "slow"]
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
#[ignore = "slow"]
fn the_default_build_contains_nothing_of_madsim() {
    let words = ["tree", "--offline", "-e", "normal,build", "--workspace", "--prefix", "none"];
    let output = Command::new(env!("CARGO")).args(words).current_dir(root()).output().unwrap();
    let tree = String::from_utf8(output.stdout).unwrap();
    assert!(tree.contains("turmoil"), "{tree}");
    let is_of_madsim = |line: &str| line.starts_with("madsim") && !line.starts_with("madsim-store");
    let is_there = tree.lines().any(is_of_madsim);
    assert_eq!(is_there, cfg!(madsim), "{tree}");
}
