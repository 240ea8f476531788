//! The files that a scenario takes content from: a shared architecture, configuration files, manifests and metrics.
//!
//! [`bring_in`] appends what it reads to the scenario's text, as sections `[[imported]]`. The text that is hashed, stored in a
//! result and run again is therefore complete. The reader then [merges](shared) the shared file into the parsed scenario, applies
//! the overrides, and [replaces](reference) each reference with its value.

mod configuration;
pub(crate) mod document;
mod files;
mod histogram;
pub(crate) mod kubernetes;
pub(crate) mod reference;
mod scalar;
mod setting;
pub(crate) mod shared;

use files::Files;
use reference::Reference;
use shared::Shared;
use toml::de::DeTable;
use toml::{Table, Value};
use wrack_history::gate::ImportedValue;

use crate::diagnostic::Diagnostics;
use crate::fields::Item;
use crate::findings::Findings;
use crate::form::Form;
use crate::key::{self, Key};
use crate::parse_error::ParseError;
use crate::secret::without_secrets;
use crate::writer::section_of;

pub(crate) const ARCHITECTURE: Key = Key::optional(
    "architecture",
    Form::Text,
    "A scenario file with an architecture, on which this scenario builds.",
);
pub(crate) const IMPORTED: Key = Key::optional(
    "imported",
    Form::List(&Form::Any),
    "What was read from other files, in the copy that a result contains.",
);
pub(crate) const TABLE: key::Table = key::Table::of(&[ARCHITECTURE, IMPORTED]);

/// The line above the first `[[imported]]`.
const HEADING: &str = "\n# From other files:\n";
/// The help for a file that is named, but whose content is not in the text.
const NOT_IMPORTED: &str = "files are only imported by the `wrack` command and by tests";

/// What a file is to the scenario that names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ImportKind {
    /// A scenario on which it builds.
    Architecture,
    /// A configuration file, manifests or metrics.
    Values,
}

/// What is at a path that a scenario names.
#[derive(Clone, Debug)]
pub enum Opened {
    /// A file.
    Text(String),
    /// The names of the files in a folder.
    Folder(Vec<String>),
}

impl From<String> for Opened {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

/// A scenario with everything that it takes from other files.
#[derive(Clone, Debug)]
pub struct Complete {
    /// The text for [`read`](crate::read).
    pub text: String,
    /// A line for each value that was read, and for each assumption.
    pub notices: Vec<String>,
    /// The settings that were read, with paths that are relative to the scenario. The text does not have their lines, which an
    /// unrelated edit can change.
    pub values: Vec<ImportedValue>,
}

/// Completes the scenario `text` at `path`. `open` returns the text of a file whose path is relative to the scenario, or
/// the reason why it cannot. Text that is not valid TOML is returned unchanged, so that [`read`](crate::read) reports it.
///
/// Errors: a file or a value in it cannot be read. They show nothing of a configuration file but the name of a similar key.
pub fn bring_in<T: Into<Opened>>(
    path: &str,
    text: &str,
    open: impl Fn(&str, ImportKind) -> Result<T, String>,
) -> Result<Complete, Diagnostics> {
    let open = |file: &str, kind| open(file, kind).map(T::into);
    let unchanged = |notices| Ok(Complete { text: text.into(), notices, values: Vec::new() });
    // Mistakes quote this text.
    let masked = without_secrets(text);
    let Ok(mut document) = DeTable::parse(&masked) else { return unchanged(Vec::new()) };
    let root = document.get_mut();
    if root.contains_key(IMPORTED.name) {
        return unchanged(vec!["using the copies in `[[imported]]`, not the files".into()]);
    }
    let shared = open_shared(root, masked.len(), open)
        .map_err(|mistake| Diagnostics::new(path, &masked, vec![mistake]))?;
    let mut sections = Vec::from_iter(shared.iter().map(Shared::as_import));
    if let Some(shared) = &shared {
        // The reader reports the mistakes of the shared file.
        shared.merge_into(root, &Findings::default());
    }
    let findings = Findings::default();
    let mut notices = Vec::new();
    let mut values = Vec::new();
    let mut files = Files::new(&open);
    for written in reference::all(root) {
        let Some(reference) = Reference::read(&written, shared.as_ref(), &findings) else {
            continue;
        };
        match reference.look_up(&mut files) {
            Ok(found) if sections.contains(&reference.as_import(&found.value)) => {}
            Ok(found) => {
                sections.push(reference.as_import(&found.value));
                if !notices.contains(&found.notice) {
                    notices.push(found.notice);
                }
                values.extend(found.values);
            }
            Err(mistake) => findings.report(mistake),
        }
    }
    let (mistakes, _) = findings.into_parts();
    if !mistakes.is_empty() {
        return Err(Diagnostics::with_shared(path, &masked, shared.as_ref(), mistakes));
    }
    if sections.is_empty() {
        return unchanged(notices);
    }
    let sections = sections.into_iter().map(|keys| section_of(IMPORTED.name, keys));
    Ok(Complete {
        text: format!("{text}{HEADING}{}", String::from_iter(sections)),
        notices,
        values,
    })
}

/// The text of a scenario before [`bring_in`] completed it.
pub fn without_imports(text: &str) -> &str {
    text.split_once(HEADING).map_or(text, |(own, _)| own)
}

/// The path of the file on which a scenario builds, as the scenario gives it.
pub fn architecture_file(text: &str) -> Option<String> {
    let (document, _) = DeTable::parse_recoverable(text);
    Some(document.get_ref().get(ARCHITECTURE.name)?.get_ref().as_str()?.to_owned())
}

/// The files and folders from which a scenario reads values, as the scenario gives their paths.
pub fn value_files(text: &str) -> Vec<String> {
    let (mut document, _) = DeTable::parse_recoverable(text);
    let references = reference::all(document.get_mut()).into_iter();
    let read =
        references.filter_map(|written| Reference::read(&written, None, &Findings::default()));
    read.flat_map(|reference| reference.files).collect()
}

fn open_shared(
    root: &DeTable<'_>,
    scenario_bytes: usize,
    open: impl Fn(&str, ImportKind) -> Result<Opened, String>,
) -> Result<Option<Shared>, ParseError> {
    let Some(item) = root.get(ARCHITECTURE.name) else { return Ok(None) };
    let Some(file) = item.get_ref().as_str() else { return Ok(None) };
    let text = open(file, ImportKind::Architecture).map_err(|reason| {
        ParseError::new(item.span(), format!("cannot read the architecture: {reason}"), "this file")
            .help("the path is relative to the scenario file")
    })?;
    let text = if let Opened::Text(text) = text { without_secrets(&text) } else { String::new() };
    // Any other file could hold secrets, so it is neither stored nor quoted.
    if !shared::has_parts(&text) {
        let title = format!("{file} describes no architecture");
        return Err(ParseError::new(item.span(), title, "has no parts")
            .help("name a scenario file with sections such as `[service.api]`"));
    }
    Ok(Some(Shared::new(file, &text, scenario_bytes)))
}

/// The sections `[[imported]]` of a parsed scenario.
fn imported<'t, 'a>(root: &'t DeTable<'a>) -> impl Iterator<Item = &'t Item<'a>> {
    root.get(IMPORTED.name).and_then(|item| item.get_ref().as_array()).into_iter().flatten()
}

fn table<const N: usize>(entries: [(&str, Value); N]) -> Table {
    entries.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
}
