//! Applies changes to a parsed file.

use toml::de::{DeTable, DeValue};

use super::change::{self, Change};
use super::merge::{self, EmptyTable};
use super::{SET, owned};
use crate::fields::Item;
use crate::findings::Findings;
use crate::parse_error::ParseError;

/// These keys are read before any change applies.
const FIXED: [&str; 6] = ["alternatives", "architecture", "compare", "imported", "openslo", SET];

/// Applies the chosen alternative and `[[set]]`, and removes the latter. `is_system_given`: another file describes what is tested.
pub(crate) fn all(root: &mut DeTable<'_>, is_system_given: bool, findings: &Findings) {
    let changes = change::all(root, findings);
    root.remove(SET);
    for change in changes {
        let refused = |why: &str| {
            let title = format!("`{}` {why}", change.names().join("."));
            Err(ParseError::new(change.path[0].span(), title, "remove it"))
        };
        let result = match change.section() {
            "system" if is_system_given => Ok(()),
            "design" | "variant" if is_system_given => {
                refused("has no effect: the system of `--system` replaces the design")
            }
            section if FIXED.contains(&section) => refused("can only be changed in the file"),
            _ => {
                remove_conflicts(root, &change);
                merge::tables(root, change.as_table(), &[], EmptyTable::RemovesKeys)
            }
        };
        findings.report_all(result.err());
    }
}

/// Removes what belongs to a replaced design, and what would take precedence over a new parameter.
fn remove_conflicts(root: &mut DeTable<'_>, change: &Change<'_>) {
    for leaf in change.leaves() {
        let names = leaf.names();
        let [section, parameter, ..] = &names[..] else { continue };
        if section != "design" {
            continue;
        }
        let name = root.get("design").and_then(|design| design.get_ref().get("name"));
        if parameter == "name" && name.and_then(owned) != owned(&leaf.value) {
            for key in ["design", "variant", "variants", "system"] {
                root.remove(key);
            }
        }
        let remove = |owner: &mut DeTable<'_>| {
            if let Some(parameters) = owner.get_mut("parameters").and_then(as_table) {
                parameters.remove(parameter.as_str());
            }
        };
        root.get_mut("swarm").and_then(as_table).into_iter().for_each(remove);
        let variants = root.get_mut("variants").and_then(as_table).into_iter().flatten();
        variants.filter_map(|(_, variant)| as_table(variant)).for_each(remove);
    }
}

fn as_table<'t, 'a>(item: &'t mut Item<'a>) -> Option<&'t mut DeTable<'a>> {
    match item.get_mut() {
        DeValue::Table(table) => Some(table),
        _ => None,
    }
}
