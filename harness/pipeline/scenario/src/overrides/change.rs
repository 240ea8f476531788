//! Finds the changes that a file asks for: those of its chosen alternative, and then those of `[[set]]`.

use toml::Spanned;
use toml::de::{DeString, DeTable};

use super::{ALTERNATIVE, BASE, SET, owned};
use crate::fields::Item;
use crate::findings::Findings;
use crate::sections::{comparison, design};
use crate::suggestion::unknown;
use crate::value;

pub(crate) type Key<'a> = Spanned<DeString<'a>>;

/// A new value for a key, with the positions of both.
pub(crate) struct Change<'a> {
    /// Never empty.
    pub path: Vec<Key<'a>>,
    pub value: Item<'a>,
}

impl Change<'_> {
    pub fn section(&self) -> &str {
        self.path[0].get_ref()
    }

    pub fn names(&self) -> Vec<String> {
        self.path.iter().map(|key| key.get_ref().to_string()).collect()
    }
}

/// All changes, in the order in which they apply.
pub(super) fn all<'a>(root: &DeTable<'a>, findings: &Findings) -> Vec<Change<'a>> {
    let given = of_command_line(root, findings).into_iter();
    let given = Vec::from_iter(given.map(|one| in_compare(root, &one).unwrap_or(one)));
    let chosen = given.iter().rfind(|one| one.names() == [ALTERNATIVE]).map(|one| &one.value);
    let chosen = chosen.or(root.get(ALTERNATIVE));
    let table = chosen.and_then(|name| alternative(root, name, findings));
    table.into_iter().flat_map(|table| of_alternative(table)).chain(given).collect()
}

pub(super) fn of_command_line<'a>(root: &DeTable<'a>, findings: &Findings) -> Vec<Change<'a>> {
    let Some(item) = root.get(SET) else { return Vec::new() };
    let tables = item
        .get_ref()
        .as_array()
        .and_then(|all| all.iter().map(|one| one.get_ref().as_table()).collect::<Option<Vec<_>>>());
    if tables.is_none() {
        findings.report(value::mismatch(item, "an array of tables").of_key(SET));
    }
    tables.into_iter().flatten().flat_map(|table| of_table(table, &[])).collect()
}

/// The same change at its place in `[compare]`, so that a mistake is shown there.
fn in_compare<'a>(root: &DeTable<'a>, change: &Change<'a>) -> Option<Change<'a>> {
    let lists = of_table(root.get(comparison::COMPARE.name)?.get_ref().as_table()?, &[]);
    let list = lists.into_iter().find(|list| list.names() == change.names())?;
    let value =
        list.value.get_ref().as_array()?.iter().find(|it| owned(it) == owned(&change.value))?;
    Some(Change { value: value.clone(), path: list.path })
}

/// The table of the alternative that this value names; `None` for the file as it is.
fn alternative<'t, 'a>(
    root: &'t DeTable<'a>,
    chosen: &Item<'_>,
    findings: &Findings,
) -> Option<&'t DeTable<'a>> {
    let name = chosen.get_ref().as_str()?;
    let all = root.get(comparison::ALTERNATIVES.name).and_then(|item| item.get_ref().as_table());
    let found = all.and_then(|all| all.get(name));
    if found.is_none() && name != BASE {
        let names = all.into_iter().flatten().map(|(key, _)| &**key.get_ref());
        let names = Vec::from_iter(names.chain([BASE]));
        findings.report(unknown(ALTERNATIVE, name, chosen.span(), &names));
    }
    found?.get_ref().as_table()
}

/// A section is changed key by key, however it is written. Only a design with a name replaces its section, and does so first.
fn of_alternative<'a>(table: &DeTable<'a>) -> Vec<Change<'a>> {
    let mut changes = Vec::new();
    for (key, item) in table.iter().filter(|(key, _)| key.get_ref() != "title") {
        let path = parts(key);
        match item.get_ref().as_table() {
            Some(design)
                if key.get_ref() == design::SECTION.name
                    && design.contains_key(design::NAME.name) =>
            {
                changes.insert(0, Change { path, value: item.clone() });
            }
            Some(section) if path.len() == 1 => changes.extend(of_table(section, &path)),
            _ => changes.extend(of_value(item, path)),
        }
    }
    changes
}

/// A change for each value below a table. A table in braces is one value.
pub(crate) fn of_table<'a>(table: &DeTable<'a>, above: &[Key<'a>]) -> Vec<Change<'a>> {
    let path = |key: &Key<'a>| match above {
        [] => parts(key),
        _ => above.iter().chain([key]).cloned().collect(),
    };
    table.iter().flat_map(|(key, item)| of_value(item, path(key))).collect()
}

fn of_value<'a>(item: &Item<'a>, path: Vec<Key<'a>>) -> Vec<Change<'a>> {
    // Any other table has the position of its header or of its key.
    let is_in_braces = path.last().is_some_and(|key| key.span().end < item.span().start);
    match item.get_ref().as_table().filter(|_| !is_in_braces) {
        Some(table) => of_table(table, &path),
        None => vec![Change { path, value: item.clone() }],
    }
}

/// No section has a dot in its name, so `"design.lease"` can mean `design.lease`.
fn parts<'a>(key: &Key<'a>) -> Vec<Key<'a>> {
    key.get_ref().split('.').map(|part| Spanned::new(key.span(), part.to_owned().into())).collect()
}
