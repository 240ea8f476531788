//! `architecture = "shop.toml"`: merges the file on which a scenario builds into that scenario.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use toml::de::{DeTable, DeValue};
use toml::{Table, Value};

use super::kubernetes::KUBERNETES;
use super::{ARCHITECTURE, NOT_IMPORTED, imported, reference, table, without_imports};
use crate::fields::Item;
use crate::findings::Findings;
use crate::overrides::merge::{self, EmptyTable};
use crate::overrides::{Override, overrides_in, owned};
use crate::parse_error::ParseError;
use crate::sections::{
    action, architecture, comparison, fault, heading, regression, route, slo, timing, variants,
};
use crate::{Scenario, syntax, value};

const TEXT: &str = "text";
/// These keys describe one experiment, and not the system.
const NOT_INHERITED: [&str; 12] = [
    heading::TITLE.name,
    heading::STORY.name,
    heading::HYPOTHESIS.name,
    heading::SEED.name,
    heading::REVISION.name,
    variants::SECTION.name,
    variants::VARIANT.name,
    comparison::ALTERNATIVE.name,
    comparison::ALTERNATIVES.name,
    comparison::COMPARE.name,
    comparison::SET.name,
    regression::SECTION.name,
];

/// The file on which a scenario builds. Its positions follow those of the scenario, so a span also identifies the file.
pub(crate) struct Shared {
    /// Its path, relative to the scenario.
    pub file: String,
    /// The position of its first byte.
    pub start: usize,
    /// Its text, after `start` bytes of white space.
    padded: String,
}

impl Shared {
    pub(super) fn new(file: &str, text: &str, scenario_bytes: usize) -> Self {
        let padded = format!("{}\n{text}", " ".repeat(scenario_bytes));
        Self { file: file.into(), start: scenario_bytes + 1, padded }
    }

    /// The file that a parsed scenario names and contains.
    pub fn of(root: &DeTable<'_>, scenario_bytes: usize, findings: &Findings) -> Option<Self> {
        let item = root.get(ARCHITECTURE.name)?;
        let file = value::text(item)
            .map_err(|mistake| findings.report(mistake.of_key(ARCHITECTURE.name)))
            .ok()?;
        let text = imported(root).find_map(|one| one.get_ref().get(TEXT)?.get_ref().as_str());
        if text.is_none() {
            let title = "the architecture was not imported";
            findings.report(ParseError::new(item.span(), title, NOT_IMPORTED).of_absence());
        }
        Some(Self::new(file, text?, scenario_bytes))
    }

    pub fn text(&self) -> &str {
        &self.padded[self.start..]
    }

    pub(super) fn as_import(&self) -> Table {
        table([(reference::FILE, self.file.as_str().into()), (TEXT, self.text().into())])
    }

    /// Adds to `root` what the scenario inherits. Returns the syntax errors of the shared file.
    pub(crate) fn merge_into<'a>(
        &'a self,
        root: &mut DeTable<'a>,
        findings: &Findings,
    ) -> syntax::Syntax {
        let (document, syntax) = syntax::parse(&self.padded);
        // A regression spells out its own load and faults, and follows only the parts of the shared file.
        let is_regression = root.contains_key(regression::SECTION.name);
        let mut document = document.into_inner();
        follow_shared_faults(&mut document, faults_of(root).len());
        for (key, mut item) in document {
            let name: &str = key.get_ref();
            if name == ARCHITECTURE.name {
                let title = "a shared architecture cannot build on another file";
                let help = "let the scenario name that file, and repeat the changes there";
                findings.report(ParseError::new(item.span(), title, "remove it").help(help));
            } else if is_part(name) || !is_regression && !NOT_INHERITED.contains(&name) {
                if let Some(own) = root.remove(name) {
                    findings.report_all(overlay_section(name, &mut item, own).err());
                }
                root.insert(key, item);
            }
        }
        syntax
    }
}

/// The file in which a user maintains an architecture, and what a scenario changes in it.
#[derive(Clone, Debug)]
pub struct OriginalArchitecture {
    /// The path of that file.
    pub file: PathBuf,
    /// The scenario's own sections about parts.
    parts: Table,
    /// The changes of parts by `--set` and by the chosen alternative.
    settings: Vec<Override>,
    /// The folder to which the paths in these changes are relative.
    folder: PathBuf,
}

impl OriginalArchitecture {
    /// The parts that the scenario changes, such as `store.db`.
    pub fn changed_parts(&self) -> BTreeSet<String> {
        let sections = self.parts.iter().filter_map(|(name, it)| Some((name, it.as_table()?)));
        let parts = sections
            .flat_map(|(section, parts)| parts.keys().map(move |part| format!("{section}.{part}")));
        parts.chain(self.settings.iter().map(Override::key)).collect()
    }

    /// The changes as sections of another file. `path_to` gives the path by which that file can name a third one.
    pub(crate) fn sections(&self, path_to: &dyn Fn(&Path) -> Option<PathBuf>) -> String {
        let Self { mut parts, mut settings, .. } = self.clone();
        let values = parts.iter_mut().map(|(_, value)| value);
        for value in values.chain(settings.iter_mut().map(Override::value_mut)) {
            move_references(value, &|file| path_to(&self.folder.join(file)));
        }
        let parts = toml::to_string(&parts).expect("it was read from TOML");
        parts + &String::from_iter(settings.iter().map(Override::as_section))
    }
}

fn move_references(value: &mut Value, new_path: &dyn Fn(&str) -> Option<PathBuf>) {
    match value {
        Value::Table(table) => {
            for (key, inner) in table.iter_mut() {
                if [reference::FILE, KUBERNETES.name].contains(&key.as_str()) {
                    move_paths(inner, new_path);
                }
                move_references(inner, new_path);
            }
        }
        Value::Array(list) => list.iter_mut().for_each(|inner| move_references(inner, new_path)),
        _ => {}
    }
}

fn move_paths(value: &mut Value, new_path: &dyn Fn(&str) -> Option<PathBuf>) {
    match value {
        Value::String(file) => {
            new_path(file).into_iter().for_each(|path| *file = path.display().to_string())
        }
        Value::Array(files) => files.iter_mut().for_each(|file| move_paths(file, new_path)),
        _ => {}
    }
}

impl Scenario {
    /// The file in which its user maintains its parts, if that exists.
    pub fn original_of_architecture(&self) -> Option<OriginalArchitecture> {
        self.architecture.as_ref()?;
        let own: Table = without_imports(&self.source).parse().ok()?;
        let path = Path::new(&self.path);
        let folder = path.parent()?.to_owned();
        let (file, mut parts) = match own.get(ARCHITECTURE.name).and_then(Value::as_str) {
            Some(file) => (folder.join(file), own.clone()),
            None if own.contains_key(regression::SECTION.name) => return None,
            None => (path.to_owned(), Table::new()),
        };
        parts.retain(|section, _| is_part(section));
        let settings = overrides_in(&self.source, is_part);
        file.is_file().then_some(OriginalArchitecture { file, parts, settings, folder })
    }
}

fn is_part(section: &str) -> bool {
    architecture::TABLE.keys.iter().any(|key| key.name == section)
}

/// Whether a text has a part of an architecture, or builds on a file that may have one.
pub(crate) fn has_parts(text: &str) -> bool {
    let (document, _) = DeTable::parse_recoverable(text);
    let root = document.get_ref();
    let has_part = |section: &Item<'_>| {
        let parts = section.get_ref().as_table();
        parts.is_some_and(|parts| parts.values().any(|part| part.get_ref().is_table()))
    };
    let mut sections = architecture::TABLE.keys.iter().filter_map(|key| root.get(key.name));
    sections.any(has_part) || root.contains_key(ARCHITECTURE.name)
}

/// The scenario's own faults, actions and SLOs come first, so `fault.0` is the first fault that its file shows.
fn overlay_section<'a>(
    name: &str,
    shared: &mut Item<'a>,
    mut own: Item<'a>,
) -> Result<(), ParseError> {
    if let (DeValue::Array(inherited), DeValue::Array(list)) = (shared.get_ref(), own.get_mut()) {
        if name == route::SECTION.name {
            *list = inherited.iter().chain(list.iter()).cloned().collect();
        } else if name == slo::SECTION.name {
            let replaced = Vec::from_iter(list.iter().map(measured));
            let others = inherited.iter().filter(|slo| !replaced.contains(&measured(slo)));
            *list = list.iter().chain(others).cloned().collect();
        } else if name == fault::SECTION.name || name == action::SECTION.name {
            *list = list.iter().chain(inherited.iter()).cloned().collect();
        }
    }
    merge::items(shared, own, &[name], EmptyTable::ChangesNothing)
}

fn faults_of<'a, 'b>(root: &'a DeTable<'b>) -> &'a [Item<'b>] {
    let list = root.get(fault::SECTION.name).and_then(|item| item.get_ref().as_array());
    list.map_or(&[], |list| list)
}

/// Renumbers `fault.0` in the SLOs of the shared file, whose faults move behind the scenario's own. A stated `id` stays.
fn follow_shared_faults(shared: &mut DeTable<'_>, own_faults: usize) {
    let is_numbered_by_position = |fault: &Item<'_>| fault.get_ref().get(timing::ID.name).is_none();
    let moves = Vec::from_iter(faults_of(shared).iter().map(is_numbered_by_position));
    let renumbered = |span: &str| {
        let rest = span.trim().strip_prefix("fault.")?;
        let grace = rest.trim_start_matches(|c: char| c.is_ascii_digit());
        let position: usize = rest[..rest.len() - grace.len()].parse().ok()?;
        moves.get(position)?.then(|| format!("fault.{}{grace}", position + own_faults))
    };
    let Some(DeValue::Array(slos)) = shared.get_mut(slo::SECTION.name).map(Item::get_mut) else {
        return;
    };
    for slo in slos.iter_mut() {
        let DeValue::Table(keys) = slo.get_mut() else { continue };
        for key in ["during", "after"] {
            if let Some(DeValue::String(span)) = keys.get_mut(key).map(Item::get_mut)
                && let Some(new) = renumbered(span)
            {
                *span = new.into();
            }
        }
    }
}

/// An SLO without its target. Two SLOs for which this is equal have the same name.
fn measured(slo: &Item<'_>) -> Option<Table> {
    let Value::Table(mut keys) = owned(slo)? else { return None };
    let ignored = [slo::AT_LEAST.name, slo::AT_MOST.name, "imported"];
    keys.retain(|key, value| {
        let is_default = key == slo::QUANTILE.name && value.as_str() == Some("p99");
        !ignored.contains(&key) && !is_default
    });
    Some(keys)
}
