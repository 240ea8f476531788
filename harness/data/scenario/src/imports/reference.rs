//! Values from other files: `{ file = "values.yaml", key = "api.timeout" }`, `{ file = "metrics.txt", metric = "…" }` and the
//! key `kubernetes`.

use toml::de::{DeTable, DeValue};
use toml::{Spanned, Table, Value};
use wrack_history::gate::ImportedValue;

use super::configuration::Problem;
use super::files::Files;
use super::histogram::{self, Selector};
use super::kubernetes::{self, Binding, KUBERNETES};
use super::setting::Setting;
use super::shared::Shared;
use super::{IMPORTED, NOT_IMPORTED, imported, scalar, table};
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

/// A reference in a parsed scenario.
pub(super) struct Written<'t, 'a> {
    /// The keys that lead to it.
    path: Vec<String>,
    item: &'t mut Item<'a>,
}

/// A place in other files.
pub(super) struct Reference {
    /// The paths, relative to the scenario.
    pub files: Vec<String>,
    target: Target,
    /// The table as it is written, with the paths as above. It identifies the value among the imports.
    identity: Table,
    file_span: Span,
    target_span: Span,
}

enum Target {
    Setting(Setting),
    Metric(Selector),
    Workload(Binding),
}

/// The value of a reference.
pub(super) struct Found {
    pub value: Value,
    /// What was read, and what was assumed.
    pub notice: String,
    /// The settings that it comes from.
    pub values: Vec<ImportedValue>,
}

/// A value that has replaced a reference.
pub(crate) struct Replaced {
    pub span: Span,
    /// The help for any mistake in this value.
    pub help: String,
}

impl Reference {
    /// `None` after a mistake.
    pub fn read(
        Written { path, item }: &Written<'_, '_>,
        shared: Option<&Shared>,
        findings: &Findings,
    ) -> Option<Self> {
        let before = findings.count();
        let from_scenario =
            |written: &str| match shared.filter(|shared| item.span().start >= shared.start) {
                Some(shared) => beside(&shared.file, written),
                None => written.to_owned(),
            };
        if let Some(part) = bound_part(path) {
            let mut binding = Binding::read(item, part, findings)?;
            binding.files.iter_mut().for_each(|file| *file = from_scenario(file));
            let (files, identity) = (binding.files.clone(), binding.identity());
            let reference = Self {
                files,
                identity,
                target: Target::Workload(binding),
                file_span: item.span(),
                target_span: item.span(),
            };
            return (findings.count() == before).then_some(reference);
        }
        let mut fields = Fields::of(item, "reference".into(), findings);
        let file = from_scenario(fields.read_required(FILE, value::text)?);
        let (kind, name) = fields.one_of(&[KEY, METRIC])?;
        let text = fields.keep(kind, value::text(name))?.to_owned();
        let unit = fields.read(UNIT, |item| value::choice(item, scalar::UNITS)).map(String::from);
        let target = if kind == KEY {
            Target::Setting(Setting::read(&mut fields, text, unit))
        } else {
            Target::Metric(Selector::read(&mut fields, text, unit))
        };
        let file_span = fields.place_of(FILE);
        fields.finish();
        let Value::Table(mut identity) = owned(item)? else { return None };
        identity.insert(FILE.into(), file.as_str().into());
        let reference =
            Self { files: vec![file], target, identity, file_span, target_span: name.span() };
        (findings.count() == before).then_some(reference)
    }

    pub fn look_up(&self, files: &mut Files<'_>) -> Result<Found, ParseError> {
        let unreadable = |title| {
            ParseError::new(self.file_span.clone(), title, "this file")
                .help("the path is relative to the file that contains it")
        };
        let located = |Problem { title, help }| {
            ParseError::new(self.target_span.clone(), title, "this reference").help(help)
        };
        match (&self.target, &self.files[..]) {
            (Target::Workload(binding), _) => binding.look_up(files).map_err(located),
            (Target::Setting(setting), [file, ..]) => {
                setting.look_up(&files.documents(file).map_err(unreadable)?, file).map_err(located)
            }
            (Target::Metric(selector), [file, ..]) => files
                .with_text(file, |text| histogram::read(file, text, selector, &self.target_span))
                .map_err(unreadable)?,
            (_, []) => unreachable!("these have one file"),
        }
    }

    pub(crate) fn as_import(&self, value: &Value) -> Table {
        table([(FROM, self.identity.clone().into()), (VALUE, value.clone())])
    }
}

/// The name of the part, if this is the path of its key `kubernetes`.
fn bound_part(path: &[String]) -> Option<&str> {
    let [.., section, part, key] = path else { return None };
    let is_service =
        [architecture::BALANCER.name, architecture::SERVICE.name].contains(&section.as_str());
    (is_service && key == KUBERNETES.name).then_some(part)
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
pub(super) fn all<'t, 'a>(root: &'t mut DeTable<'a>) -> Vec<Written<'t, 'a>> {
    let is_comparison = |name: &str| comparison::TABLE.keys.iter().any(|key| key.name == name);
    in_sections(root, |name| takes_references(name) || is_comparison(name))
}

fn in_sections<'t, 'a>(
    root: &'t mut DeTable<'a>,
    is_searched: impl Fn(&str) -> bool,
) -> Vec<Written<'t, 'a>> {
    let mut found = Vec::new();
    for (name, section) in root.iter_mut().filter(|(key, _)| is_searched(key.get_ref())) {
        collect(section, vec![name.get_ref().to_string()], &mut found);
    }
    found
}

fn collect<'t, 'a>(item: &'t mut Item<'a>, path: Vec<String>, found: &mut Vec<Written<'t, 'a>>) {
    if bound_part(&path).is_some()
        || item.get_ref().get(FILE).is_some_and(|file| file.get_ref().is_str())
    {
        return found.push(Written { path, item });
    }
    let below =
        |key: &str| Vec::from_iter(path.iter().cloned().chain(key.split('.').map(String::from)));
    match item.get_mut() {
        DeValue::Table(table) => {
            for (key, item) in table.iter_mut() {
                // In a system, `file` has other meanings.
                if key.get_ref().split('.').next() != Some(system::SECTION.name) {
                    collect(item, below(key.get_ref()), found);
                }
            }
        }
        DeValue::Array(list) => {
            list.as_mut().iter_mut().for_each(|item| collect(item, below("0"), found))
        }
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
    for written in in_sections(root, takes_references) {
        let span = written.item.span();
        let found = Reference::read(&written, shared, findings).and_then(|reference| {
            let files = reference.files.join(", ");
            let found =
                values.iter().find(|(from, _)| from.as_table() == Some(&reference.identity));
            if found.is_none() {
                let title = format!("the value from {files} was not imported");
                let help = "write the reference in the scenario file: `--set` cannot add one";
                findings.report(ParseError::new(span.clone(), title, NOT_IMPORTED).help(help));
            }
            Some((&found?.1, files))
        });
        if let Some((value, files)) = found {
            *written.item = moved(value, &span);
            if let Some(text) = super::setting::respelled(value, &written.path) {
                *written.item.get_mut() = DeValue::String(text.into());
            }
            replaced.push(Replaced { span, help: origin(value, &written.path, &files) });
        } else if bound_part(&written.path).is_some() {
            *written.item.get_mut() = DeValue::Table(DeTable::new());
        }
    }
    kubernetes::spread(root, findings);
    replaced
}

fn origin(value: &Item<'_>, path: &[String], file: &str) -> String {
    match owned(value) {
        Some(Value::Integer(0)) if path.last().is_some_and(|key| key == "attempts") => {
            format!(
                "{file} has the number 0; if it counts only the retries, add `add = 1` beside `key`"
            )
        }
        Some(number @ (Value::Integer(_) | Value::Float(_))) => format!(
            "{file} has the number {number}; if it needs a unit, add one beside `key`, such as `unit = \"ms\"`"
        ),
        Some(Value::Table(_)) | None => format!("the value comes from {file}"),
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
        DeValue::Array(items) => {
            DeValue::Array(items.iter().map(|item| moved(item, span)).collect())
        }
        value => value.clone(),
    };
    Spanned::new(span.clone(), value)
}
