//! The page of `[system]` has exactly the keys of its schema.

use std::collections::BTreeSet;

use serde_json::Value;

use super::without_code;
use crate::program::{root, run};

/// Each table of the schema, with the sections of the page that list its keys.
const TABLES: [(&str, &[&str]); 14] = [
    ("system", &["`[system]`", "Members", "Programs for Maelstrom"]),
    ("named_kind", &["`[system.kinds.NAME]`", "Members"]),
    ("join", &["`join`"]),
    ("build", &["`build`"]),
    ("compose", &["`compose`"]),
    ("proxy", &["`proxies`"]),
    ("commands", &["`[system.faults.NAME]`"]),
    ("system_client", &["`[system.client]`"]),
    ("query", &["Requests"]),
    ("step", &["Steps", "Requests"]),
    ("next_page", &["`next_page`"]),
    ("call", &["Functions", "Steps", "Requests"]),
    ("leader", &["`[system.leader]`", "Requests"]),
    ("invariant", &["`[[system.invariant]]`", "Requests"]),
];

/// The keys in the first column of a section.
fn documented<'a>(page: &'a str, heading: &str) -> impl Iterator<Item = &'a str> {
    let section = page.split("\n## ").find(|text| text.lines().next() == Some(heading));
    let cells = section.expect(heading).lines().filter_map(|row| row.split('|').nth(1));
    cells.flat_map(|cell| cell.split('`').skip(1).step_by(2))
}

/// The keys of a table, in any of its forms.
fn declared(table: &Value) -> BTreeSet<&str> {
    let forms = table["anyOf"].as_array().into_iter().flatten().chain([table]);
    let properties = forms.filter_map(|form| form["properties"].as_object()).flatten();
    properties.map(|(key, _)| key.as_str()).collect()
}

#[test]
#[ignore = "slow"]
fn the_page_of_systems_has_the_keys_of_the_schema() {
    let page = without_code(&root().join("docs/reference/system-file.md"));
    let schema = run(&["schema", "system"]).json();
    for (table, headings) in TABLES {
        let listed = headings.iter().flat_map(|heading| documented(&page, heading));
        assert_eq!(BTreeSet::from_iter(listed), declared(&schema["$defs"][table]), "{table}");
    }
}
