//! Generated variations of system, scenario and compose files.
#![cfg(feature = "systems")]

use std::collections::BTreeSet;
use std::fs;
use std::ops::Range;

use toml::de::{DeTable, DeValue};
use wrack_runner::Catalogue;

use crate::program::{root, write};

/// Collects the path and position of every plain value.
fn leaves(value: &toml::Spanned<DeValue<'_>>, path: &str, found: &mut Vec<(String, Range<usize>)>) {
    match value.get_ref() {
        DeValue::Table(table) => {
            for (key, inner) in table {
                leaves(inner, &format!("{path}.{}", key.get_ref()), found);
            }
        }
        DeValue::Array(items) => items.iter().for_each(|item| leaves(item, path, found)),
        _ => found.push((path.into(), value.span())),
    }
}

#[test]
#[ignore = "slow"]
fn one_bad_value_never_makes_a_valid_key_unknown() {
    let names = Catalogue::builtin().names();
    let mut folders =
        Vec::from(["systems", "bugs/systems", "bugs/correct"].map(|name| root().join(name)));
    folders
        .extend(fs::read_dir(root().join("scenarios")).unwrap().map(|entry| entry.unwrap().path()));
    let entries = folders.iter().flat_map(fs::read_dir).flatten();
    let files = BTreeSet::from_iter(entries.map(|entry| entry.unwrap().path()));
    let mut tried = BTreeSet::new();
    let mut wrong = Vec::new();
    for file in files.iter().filter(|file| file.extension() == Some("toml".as_ref())) {
        let text = fs::read_to_string(file).unwrap();
        let document = DeTable::parse(&text).unwrap().into_inner();
        let path = file.to_str().unwrap();
        let mistakes = |text: &str| {
            if document.contains_key("workload") {
                wrack_scenario::read(path, text, &names).err()
            } else {
                wrack_scenario::read_system(path, text, &names).err()
            }
        };
        if mistakes(&text).is_some() {
            continue;
        }
        let mut values = Vec::new();
        for (key, value) in &document {
            leaves(value, key.get_ref(), &mut values);
        }
        // Variants differ only in their names.
        values.retain(|(key, _)| !key.starts_with("variants.") && tried.insert(key.clone()));
        for (key, span) in values {
            for bad in ["'no {such} thing'", "[[]]"] {
                let mut changed = text.clone();
                changed.replace_range(span.clone(), bad);
                let Some(mistakes) = mistakes(&changed) else { continue };
                let unknown =
                    mistakes.list().iter().find(|mistake| mistake.title.starts_with("unknown key"));
                wrong.extend(
                    unknown.map(|mistake| format!("{path}: {key} = {bad}: {}", mistake.title)),
                );
            }
        }
    }
    assert!(tried.len() > 200, "{}", tried.len());
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "slow"]
fn a_misspelled_key_is_still_reported_beside_a_bad_value() {
    let text = "[system]\ncommand = 'x'\nclient.command = 'y'\n\
                leader = { request = 'GET /', value = 'a', epock = 'b' }";
    let mistakes =
        wrack_scenario::read_system("a.toml", text, &Catalogue::builtin().names()).unwrap_err();
    assert_eq!(mistakes.list().len(), 2, "{mistakes}");
    assert!(mistakes.to_string().contains("did you mean `epoch`?"), "{mistakes}");
}

#[test]
#[ignore = "slow"]
fn a_chain_of_extends_can_be_split_over_included_files_anywhere() {
    let services = [
        "  c: { extends: b, environment: [C=c] }\n",
        "  b: { extends: { service: a }, environment: [B=b, C=b] }\n",
        "  a: { image: store, environment: [A=a, B=a] }\n",
    ];
    let names = Catalogue::builtin().names();
    for depths in [[0, 0, 0], [0, 0, 1], [0, 0, 2], [0, 1, 1], [0, 1, 2], [1, 1, 2]] {
        let folder = tempfile::tempdir().unwrap();
        for depth in 0..3 {
            let mut text =
                String::from(if depth < 2 { "include: [in/compose.yaml]\n" } else { "" });
            text += "services:\n";
            text.extend(
                (0..3).filter(|index| depths[*index] == depth).map(|index| services[index]),
            );
            write(&folder, &format!("{}compose.yaml", "in/".repeat(depth)), text);
        }
        let text = "[system]\ncompose = 'compose.yaml'\nclient.command = 'y'";
        let system = wrack_scenario::read_system(&write(&folder, "a.toml", text), text, &names);
        let mut system = system.unwrap_or_else(|mistakes| panic!("{depths:?}: {mistakes}"));
        system.take_variables(&Default::default()).unwrap();
        let last = system.kinds.iter().find(|kind| kind.name == "c").unwrap();
        assert_eq!(Vec::from_iter(last.environment.values()), ["a", "b", "c"], "{depths:?}");
    }
}
