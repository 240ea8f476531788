//! `{ file = "values.yaml", key = "api.timeout" }` and `{ file = "metrics.txt", metric = "…" }`: values from other files.

use toml::de::{DeTable, DeValue};
use toml::{Spanned, Table, Value};

use super::histogram::{self, Selector};
use super::shared::Shared;
use super::{IMPORTED, NOT_IMPORTED, configuration, imported, scalar, table};
use crate::diagnostic::Span;
use crate::fields::{Fields, Item};
use crate::findings::Findings;
use crate::overrides::owned;
use crate::parse_error::ParseError;
use crate::sections::{architecture, client, comparison, system, workload};
use crate::value;

pub(crate) const FILE: &str = "file";
const KEY: &str = "key";
const METRIC: &str = "metric";
const UNIT: &str = "unit";
const FROM: &str = "from";
const VALUE: &str = "value";

/// A place in another file.
pub(super) struct Reference {
    /// The path, relative to the scenario.
    pub file: String,
    target: Target,
    /// The table as it is written, with `file` as above. It identifies the value among the imports.
    identity: Table,
    file_span: Span,
    target_span: Span,
}

enum Target {
    Key { key: String, unit: Option<String> },
    Histogram(Selector),
}

/// The value of a reference.
pub(super) struct Found {
    pub value: Value,
    /// What was read, and what was assumed.
    pub notice: String,
}

/// A value that has replaced a reference.
pub(crate) struct Replaced {
    pub span: Span,
    /// The help for any mistake in this value.
    pub help: String,
}

impl Reference {
    /// `None` after a mistake.
    pub fn read(item: &Item<'_>, shared: Option<&Shared>, findings: &Findings) -> Option<Self> {
        let before = findings.count();
        let mut fields = Fields::of(item, "reference".into(), findings);
        let written = fields.read_required(FILE, value::text)?;
        let (kind, name) = fields.one_of(&[KEY, METRIC])?;
        let text = fields.keep(kind, value::text(name))?.to_owned();
        let units = if kind == KEY { scalar::UNITS } else { scalar::DURATION_UNITS };
        let unit = fields.read(UNIT, |item| value::choice(item, units)).map(String::from);
        let target = if kind == KEY {
            Target::Key { key: text, unit }
        } else {
            Target::Histogram(Selector::read(&mut fields, text, unit))
        };
        let file_span = fields.place_of(FILE);
        fields.finish();
        let file = match shared.filter(|shared| item.span().start >= shared.start) {
            Some(shared) => beside(&shared.file, written),
            None => written.to_owned(),
        };
        let Value::Table(mut identity) = owned(item)? else { return None };
        identity.insert(FILE.into(), file.as_str().into());
        let reference = Self { file, target, identity, file_span, target_span: name.span() };
        (findings.count() == before).then_some(reference)
    }

    pub fn unreadable(&self, reason: &str) -> ParseError {
        ParseError::new(self.file_span.clone(), format!("cannot read {reason}"), "this file")
            .help("the path is relative to the file that contains it")
    }

    /// Finds the value in the text of the file.
    pub fn look_up(&self, content: &str) -> Result<Found, ParseError> {
        let file = &self.file;
        let span = &self.target_span;
        let (key, unit) = match &self.target {
            Target::Key { key, unit } => (key, unit),
            Target::Histogram(selector) => return histogram::read(file, content, selector, span),
        };
        let values = configuration::values(file, content).map_err(|reason| {
            ParseError::new(self.file_span.clone(), format!("{file} {reason}"), "cannot be read")
        })?;
        let text = configuration::find(&values, key, file, span)?;
        let value = scalar::convert(key, text, unit.as_deref()).map_err(|expected| {
            let title = format!("`{key}` in {file} is not {expected}");
            ParseError::new(span.clone(), title, "has another value")
                .help("the value is not shown, because it could be a secret")
        })?;
        Ok(Found { notice: format!("read {key} = {value} from {file}"), value })
    }

    pub(crate) fn as_import(&self, value: &Value) -> Table {
        table([(FROM, self.identity.clone().into()), (VALUE, value.clone())])
    }
}

/// The path of `file`, which is relative to the file `other`. It is the same on every platform, because it is hashed.
fn beside(other: &str, file: &str) -> String {
    match other.rsplit_once(['/', '\\']) {
        Some((folder, _)) if std::path::Path::new(file).is_relative() => format!("{folder}/{file}"),
        _ => file.into(),
    }
}

/// Whether the section with this name can contain references.
fn takes_references(name: &str) -> bool {
    let mut sections =
        architecture::TABLE.keys.iter().chain([&client::SECTION, &workload::SECTION]);
    sections.any(|section| section.name == name)
}

/// The references of a scenario, including those that only an alternative or a comparison uses.
pub(super) fn all<'t, 'a>(root: &'t mut DeTable<'a>) -> Vec<&'t mut Item<'a>> {
    let is_comparison = |name: &str| comparison::TABLE.keys.iter().any(|key| key.name == name);
    in_sections(root, |name| takes_references(name) || is_comparison(name))
}

fn in_sections<'t, 'a>(
    root: &'t mut DeTable<'a>,
    is_searched: impl Fn(&str) -> bool,
) -> Vec<&'t mut Item<'a>> {
    let mut found = Vec::new();
    for (_, section) in root.iter_mut().filter(|(key, _)| is_searched(key.get_ref())) {
        collect(section, &mut found);
    }
    found
}

fn collect<'t, 'a>(item: &'t mut Item<'a>, found: &mut Vec<&'t mut Item<'a>>) {
    if item.get_ref().get(FILE).is_some_and(|file| file.get_ref().is_str()) {
        return found.push(item);
    }
    match item.get_mut() {
        DeValue::Table(table) => {
            for (key, item) in table.iter_mut() {
                // In a system, `file` has other meanings.
                if key.get_ref().split('.').next() != Some(system::SECTION.name) {
                    collect(item, found);
                }
            }
        }
        DeValue::Array(list) => list.as_mut().iter_mut().for_each(|item| collect(item, found)),
        _ => {}
    }
}

/// Replaces each reference with its imported value, and removes the imports.
pub(crate) fn replace_all(
    root: &mut DeTable<'_>,
    shared: Option<&Shared>,
    findings: &Findings,
) -> Vec<Replaced> {
    let values = Vec::from_iter(imported(root).filter_map(|one| {
        Some((owned(one.get_ref().get(FROM)?)?, one.get_ref().get(VALUE)?.clone()))
    }));
    root.remove(IMPORTED.name);
    let mut replaced = Vec::new();
    for item in in_sections(root, takes_references) {
        let Some(reference) = Reference::read(item, shared, findings) else { continue };
        let found = values.iter().find(|(from, _)| from.as_table() == Some(&reference.identity));
        let Some((_, value)) = found else {
            let title = format!("the value from {} was not imported", reference.file);
            let help = "write the reference in the scenario file: `--set` cannot add one";
            findings.report(ParseError::new(item.span(), title, NOT_IMPORTED).help(help));
            continue;
        };
        *item = moved(value, &item.span());
        replaced.push(Replaced { span: item.span(), help: origin(value, &reference.file) });
    }
    replaced
}

fn origin(value: &Item<'_>, file: &str) -> String {
    match owned(value) {
        Some(number @ (Value::Integer(_) | Value::Float(_))) => format!(
            "{file} has the number {number}; if it needs a unit, add one beside `key`, such as `unit = \"ms\"`"
        ),
        Some(Value::Table(_)) | None => format!("the value is a histogram from {file}"),
        Some(value) => format!("{file} has the value {value}"),
    }
}

/// A copy whose parts all have this position.
fn moved<'a>(item: &Item<'a>, span: &Span) -> Item<'a> {
    let value = match item.get_ref() {
        DeValue::Table(table) => {
            let entries = table.iter().map(|(key, item)| {
                (Spanned::new(span.clone(), key.get_ref().clone()), moved(item, span))
            });
            DeValue::Table(entries.collect())
        }
        value => value.clone(),
    };
    Spanned::new(span.clone(), value)
}
