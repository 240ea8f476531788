//! Merges changed keys into a parsed file. Alternatives, `--set` and files that build on an architecture all use these rules.
//!
//! Tables merge key by key, whether they are written in braces, with dots or under a header. Any other value replaces the
//! old one. An old key is dropped only if it cannot stand beside the new ones.

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::fields::Item;
use crate::imports::reference;
use crate::parse_error::ParseError;
use crate::sections::architecture;
use crate::{delay, target};

const STARTS: &[&str] = &["at", "on", "when"];
const LIMITS: &[&str] = &["at_least", "at_most"];
const VERBS: &[&str] = &["call", "read", "write", "invalidate", "publish", "parallel", "one_of"];

/// Keys that exclude each other, after the names of their tables.
const RIVALS: &[(&[&str], &[&str])] = &[
    (&["target", "by"], target::FORMS),
    (&["distribution"], &["zipf", "hot"]),
    (&["health"], &["every", "pause"]),
    (&["calls", "fallback", "parallel", "one_of"], VERBS),
    (&["fault", "action"], STARTS),
    (&["slo"], LIMITS),
    (&["slo"], &["during", "after"]),
    (&["when"], &["above", "below"]),
];

/// A table whose other keys depend on the value of one key.
struct Kind {
    table: &'static str,
    key: &'static str,
    /// A change that has one of these keys, too, describes the whole table. If this is empty, the one key is enough.
    completed_by: &'static [&'static str],
}

const KINDS: &[Kind] = &[
    Kind { table: "fault", key: "kind", completed_by: STARTS },
    Kind { table: "action", key: "kind", completed_by: STARTS },
    Kind { table: "slo", key: "metric", completed_by: LIMITS },
    Kind { table: "guarantee", key: "code", completed_by: &[] },
    Kind { table: "when", key: "metric", completed_by: &["above", "below"] },
];

/// What a table without keys does to the table that it changes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum EmptyTable {
    RemovesKeys,
    ChangesNothing,
}

/// Merges `changes` into `table`, which is at `path`.
pub(crate) fn tables<'a>(
    table: &mut DeTable<'a>,
    changes: DeTable<'a>,
    path: &[&str],
    empty: EmptyTable,
) -> Result<(), ParseError> {
    for (key, change) in changes {
        let name = key.get_ref().clone();
        let absent = match change.get_ref() {
            DeValue::Table(keys) if keys.contains_key("0") => DeValue::Array(Default::default()),
            _ => DeValue::Table(DeTable::new()),
        };
        let item = table.entry(key).or_insert(Spanned::new(change.span(), absent));
        items(item, change, &[path, &[&*name]].concat(), empty)?;
    }
    Ok(())
}

/// Merges `change` into `item`, which is at `path`.
pub(crate) fn items<'a>(
    item: &mut Item<'a>,
    change: Item<'a>,
    path: &[&str],
    empty: EmptyTable,
) -> Result<(), ParseError> {
    let Some(changes) = change.get_ref().as_table().cloned() else {
        *item = change;
        return Ok(());
    };
    let has_positions = changes.keys().all(|key| key.get_ref().parse::<usize>().is_ok());
    match item.get_mut() {
        DeValue::Table(_) if changes.is_empty() && empty == EmptyTable::ChangesNothing => {}
        _ if changes.is_empty() => *item = change,
        DeValue::Table(table) if is_whole_value(table, &changes, path) => *item = change,
        DeValue::Table(table) => {
            drop_displaced(table, &changes, path);
            tables(table, changes, path, empty)?;
        }
        DeValue::Array(_) if has_positions => elements(item, changes, path, empty)?,
        _ if path.last() == Some(&"environment") => add_variables(item, change),
        DeValue::Array(_) if path.len() == 1 => {
            let key = changes.keys().next().expect("the table is not empty");
            let title = format!("`{}` is a list", path[0]);
            return Err(ParseError::new(key.span(), title, "expected a position").help(format!(
                "did you mean `{}.0.{}`?",
                path[0],
                key.get_ref()
            )));
        }
        _ => *item = change,
    }
    Ok(())
}

/// Changes the elements of a list by position. The position after the last element adds one.
fn elements<'a>(
    item: &mut Item<'a>,
    changes: DeTable<'a>,
    path: &[&str],
    empty: EmptyTable,
) -> Result<(), ParseError> {
    let DeValue::Array(list) = item.get_mut() else { unreachable!("the caller has seen a list") };
    for (key, change) in changes {
        let index: usize = key.get_ref().parse().expect("the caller has seen positions");
        let count = list.len();
        let lacks_kind = kinds(path).any(|kind| change.get_ref().get(kind.key).is_none());
        if index < count {
            items(&mut list.as_mut()[index], change, &[path, &[&**key.get_ref()]].concat(), empty)?;
        } else if index == count && !lacks_kind {
            list.push(change);
        } else {
            let above = path.join(".");
            let title = format!("there is no `{above}.{index}`");
            let label = format!("the file has {count}, counted from 0");
            return Err(ParseError::new(key.span(), title, label)
                .help(format!("to add one, set all of it: `{above}.{count} = {{ … }}`")));
        }
    }
    Ok(())
}

/// Adds variables to an environment that comes from files.
fn add_variables<'a>(item: &mut Item<'a>, variables: Item<'a>) {
    let mut sources =
        item.get_ref().as_array().map_or_else(|| vec![item.clone()], |all| all.to_vec());
    sources.push(variables);
    *item.get_mut() = DeValue::Array(sources.into_iter().collect());
}

/// Whether none of the old keys applies any more, because the changes describe something else in full.
fn is_whole_value(table: &DeTable<'_>, changes: &DeTable<'_>, path: &[&str]) -> bool {
    // A system uses the same names for other things.
    if path[0] == "system" {
        return false;
    }
    let is_other_kind = |kind: &Kind| {
        let is_complete = kind.completed_by.is_empty() || has_any(changes, kind.completed_by);
        is_complete && text(changes, kind.key).is_some_and(|new| Some(new) != text(table, kind.key))
    };
    let is_reference = |keys: &DeTable<'_>| text(keys, reference::FILE).is_some();
    let is_other_delay = |form: &&str| text(changes, form).is_some() && !table.contains_key(*form);
    // Old percentiles between new ones would describe neither measurement.
    let is_other_measurement = name_of(path) == "time"
        && architecture::has_percentiles(changes)
        && (changes.len() > 1 || !architecture::has_percentiles(table));
    let is_new_alert =
        name_of(path) == "when" && changes.contains_key("alert") && !table.contains_key("alert");
    is_reference(changes)
        || is_new_alert
        || is_reference(table)
        || delay::FORMS.iter().any(is_other_delay)
        || is_other_measurement
        || kinds(path).any(is_other_kind)
}

/// Removes the old keys that cannot stand beside the new ones.
fn drop_displaced(table: &mut DeTable<'_>, changes: &DeTable<'_>, path: &[&str]) {
    let mut displaced: Vec<String> = Vec::new();
    for (tables, rivals) in RIVALS {
        if tables.contains(&name_of(path)) && has_any(changes, rivals) {
            let others = rivals.iter().filter(|key| !changes.contains_key(**key));
            displaced.extend(others.map(|key| (*key).to_owned()));
        }
    }
    let design = text(table, "design").unwrap_or(wrack_architecture::store::PRIMARY_REPLICA.name);
    if matches!(path, ["store", _]) && text(changes, "design").is_some_and(|new| new != design) {
        let keys = table.keys().map(|key| key.get_ref().to_string());
        displaced.extend(keys.filter(|key| !architecture::is_key_of_every_store(key)));
    }
    for key in displaced {
        table.remove(key.as_str());
    }
}

fn kinds(path: &[&str]) -> impl Iterator<Item = &'static Kind> {
    let name = name_of(path);
    KINDS.iter().filter(move |kind| kind.table == name)
}

/// The name of a table, or of the list that contains it.
fn name_of<'p>(path: &[&'p str]) -> &'p str {
    path.iter().rfind(|name| name.parse::<usize>().is_err()).copied().unwrap_or_default()
}

fn has_any(table: &DeTable<'_>, keys: &[&str]) -> bool {
    keys.iter().any(|key| table.contains_key(*key))
}

fn text<'t>(table: &'t DeTable<'_>, key: &str) -> Option<&'t str> {
    table.get(key)?.get_ref().as_str()
}
