//! Validates the repository's files against the schemas that `wrack schema` prints.
//!
//! These tests are here because the scenario schema needs the full catalogue.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::Catalogue;

fn in_repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(path)
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect()
}

fn check(schema: &str, files: &[PathBuf]) {
    let schema: Value = serde_json::from_str(schema).unwrap();
    jsonschema::draft202012::meta::validate(&schema).unwrap();
    let validator = jsonschema::draft202012::new(&schema).unwrap();
    assert!(!files.is_empty());
    for file in files {
        let value: Value = toml::from_str(&fs::read_to_string(file).unwrap()).unwrap();
        let errors: Vec<_> = validator.iter_errors(&value).map(|error| error.to_string()).collect();
        assert!(errors.is_empty(), "{}: {errors:?}", file.display());
    }
}

#[test]
fn every_scenario_of_the_repository_is_valid_under_its_schema() {
    let mut families = entries(&in_repository("scenarios"));
    families.retain(|family| family.is_dir() && !family.ends_with("gamedays"));
    let files: Vec<_> = families.iter().flat_map(|family| entries(family)).collect();
    assert!(files.len() >= 5, "{files:?}");
    check(&wrack_scenario::schema(&Catalogue::builtin().names()).to_string(), &files);
}

#[test]
fn the_schema_accepts_every_playlist_of_the_repository() {
    check(wrack_scenario::PLAYLIST_SCHEMA, &entries(&in_repository("scenarios/gamedays")));
}

#[test]
fn the_policy_of_the_project_is_valid_under_its_schema() {
    check(wrack_scenario::POLICY_SCHEMA, &[in_repository("ci/gate.toml")]);
}
