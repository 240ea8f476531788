//! Finds the changes that a file asks for: those of its chosen alternative, and then those of `[[set]]`.

use toml::Spanned;
use toml::de::{DeString, DeTable, DeValue};

use super::{ALTERNATIVE, BASE, SET, owned};
use crate::fields::Item;
use crate::findings::Findings;
use crate::sections::{architecture, comparison};
use crate::suggestion::unknown;
use crate::value;

pub(crate) type Key<'a> = Spanned<DeString<'a>>;

/// A new value for a key, with the positions of both.
#[derive(Clone)]
pub(crate) struct Change<'a> {
    /// Never empty.
    pub path: Vec<Key<'a>>,
    pub value: Item<'a>,
}

impl<'a> Change<'a> {
    pub fn section(&self) -> &str {
        self.path[0].get_ref()
    }

    pub fn names(&self) -> Vec<String> {
        self.path.iter().map(|key| key.get_ref().to_string()).collect()
    }

    /// The top level of a file that has only this value.
    pub fn as_table(&self) -> DeTable<'a> {
        let table = |key: &Key<'a>, value| DeTable::from_iter([(key.clone(), value)]);
        let value = self.path[1..].iter().rev().fold(self.value.clone(), |value, key| {
            Spanned::new(key.span(), DeValue::Table(table(key, value)))
        });
        table(&self.path[0], value)
    }

    /// A change for each value inside it that is not a table with keys.
    pub fn leaves(&self) -> Vec<Self> {
        match self.value.get_ref().as_table().filter(|table| !table.is_empty()) {
            Some(table) => self.inner(table).flat_map(|one| one.leaves()).collect(),
            None => vec![self.clone()],
        }
    }

    /// A change for each dotted key inside it, as `--set` would state them. A table in braces stays one value, and so do percentiles.
    pub fn as_written(&self) -> Vec<Self> {
        // Any other table has the position of its header or of its key.
        let is_in_braces =
            self.path.last().is_some_and(|key| key.span().end < self.value.span().start);
        let is_split = |table: &&DeTable<'_>| {
            !is_in_braces && (table.len() == 1 || !architecture::has_percentiles(table))
        };
        match self.value.get_ref().as_table().filter(is_split) {
            Some(table) => self.inner(table).flat_map(|one| one.as_written()).collect(),
            None => vec![self.clone()],
        }
    }

    fn inner(&self, table: &DeTable<'a>) -> impl Iterator<Item = Self> {
        table.iter().map(|(key, value)| Self {
            path: self.path.iter().chain([key]).cloned().collect(),
            value: value.clone(),
        })
    }

    /// Whether it names the design of the scenario or of a store. Another design drops the parameters of the old one.
    fn names_a_design(&self) -> bool {
        self.leaves().iter().any(|leaf| match &leaf.names()[..] {
            [section, key] => section == "design" && key == "name",
            [section, _, key] => section == "store" && key == "design",
            _ => false,
        })
    }
}

/// All changes, in the order in which they apply.
pub(super) fn all<'a>(root: &DeTable<'a>, findings: &Findings) -> Vec<Change<'a>> {
    let given = of_command_line(root, findings).into_iter();
    let given = Vec::from_iter(given.map(|one| in_compare(root, &one).unwrap_or(one)));
    let chosen = given.iter().rfind(|one| one.names() == [ALTERNATIVE]).map(|one| &one.value);
    let chosen = chosen.or(root.get(ALTERNATIVE));
    let table = chosen.and_then(|name| alternative(root, name, findings));
    let mut changes = designs_first(table.map(of_alternative).unwrap_or_default());
    changes.extend(designs_first(given));
    changes
}

fn designs_first(changes: Vec<Change<'_>>) -> Vec<Change<'_>> {
    let (mut first, later): (Vec<_>, Vec<_>) =
        changes.into_iter().partition(Change::names_a_design);
    first.extend(later);
    first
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
    tables.into_iter().flatten().flat_map(of_sections).flat_map(|one| one.as_written()).collect()
}

/// The same change at its place in `[compare]`, so that a mistake is shown there.
fn in_compare<'a>(root: &DeTable<'a>, change: &Change<'a>) -> Option<Change<'a>> {
    let lists = leaves(root.get(comparison::COMPARE.name)?.get_ref().as_table()?);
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

fn of_alternative<'a>(table: &DeTable<'a>) -> Vec<Change<'a>> {
    let is_empty_section = |change: &Change<'_>| {
        change.path.len() == 1 && change.value.get_ref().as_table().is_some_and(DeTable::is_empty)
    };
    let mut changes = of_sections(table);
    changes.retain(|change| change.section() != "title" && !is_empty_section(change));
    changes
}

/// A change for each value in a table that has the top-level keys of a scenario.
pub(crate) fn leaves<'a>(table: &DeTable<'a>) -> Vec<Change<'a>> {
    of_sections(table).iter().flat_map(Change::leaves).collect()
}

fn of_sections<'a>(table: &DeTable<'a>) -> Vec<Change<'a>> {
    table.iter().map(|(key, item)| Change { path: parts(key), value: item.clone() }).collect()
}

/// No section has a dot in its name, so `"design.lease"` can mean `design.lease`.
fn parts<'a>(key: &Key<'a>) -> Vec<Key<'a>> {
    key.get_ref().split('.').map(|part| Spanned::new(key.span(), part.to_owned().into())).collect()
}
