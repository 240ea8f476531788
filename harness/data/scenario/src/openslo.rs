//! Imports objectives from an OpenSLO file.
//!
//! A scenario refers to the file with `openslo = "slos.yaml"`. The caller that reads the scenario
//! appends the objectives as `[[slo]]` sections before it processes the text any further. The text
//! that is hashed, stored in a result and run again is therefore complete without the OpenSLO file.
//!
//! Source: OpenSLO v1 and v1alpha. Settings that OpenSLO has no field for are in annotations
//! whose names start with `wrack-`.

mod contradiction;
#[cfg(feature = "openslo")]
mod documents;
#[cfg(feature = "openslo")]
mod indicator;
#[cfg(feature = "openslo")]
mod outcomes;
#[cfg_attr(
    not(feature = "openslo"),
    expect(dead_code, reason = "only the importer reads whole queries")
)]
mod query;
#[cfg(feature = "openslo")]
mod reading;
#[cfg(feature = "openslo")]
mod selector;
#[cfg(all(test, feature = "openslo"))]
mod tests;
#[cfg(feature = "openslo")]
mod unused;

use toml::de::DeTable;
#[cfg(feature = "openslo")]
pub use {documents::read, unused::unused};

use crate::parse_error::ParseError;
use crate::slo::Objective;
use crate::writer;

/// The key of a scenario that names the file.
const KEY: &str = "openslo";

/// Fails, because this build has no YAML parser.
#[cfg(not(feature = "openslo"))]
pub fn read(
    path: &str,
    text: &str,
    _: &wrack_history::Catalogue,
) -> Result<Vec<Objective>, crate::Diagnostics> {
    let mistake = ParseError::new(0..0, "this build does not support OpenSLO files", "unsupported");
    let why = wrack_history::built_without!("openslo");
    Err(crate::Diagnostics::new(path, text, vec![mistake.help(why)]))
}

/// Names nothing, because this build reads no OpenSLO file.
#[cfg(not(feature = "openslo"))]
pub fn unused(_: &str, _: &[Objective]) -> Vec<String> {
    Vec::new()
}

/// Returns the scenario `text` with the objectives of the OpenSLO file that it refers to, as
/// sections at its end. Text without such a reference is returned unchanged. `open` reads the
/// objectives of the file at the given path.
///
/// Errors: those of `open`. Text that is not valid TOML is returned unchanged, so that
/// [`read`](crate::read) reports what is wrong with it.
pub fn import<E>(
    text: &str,
    open: impl FnOnce(&str) -> Result<Vec<Objective>, E>,
) -> Result<String, E> {
    let document = DeTable::parse(text).ok();
    let found = document.as_ref().and_then(|document| {
        let (key, value) = document.get_ref().get_key_value(KEY)?;
        Some((key.span().start, value.get_ref().as_str()?.to_owned()))
    });
    let Some((start, path)) = found else { return Ok(text.into()) };
    let objectives = open(&path)?;
    let sections = objectives.iter().map(|objective| format!("\n{}", writer::objective(objective)));
    let sections = sections.collect::<String>();
    let (before, rest) = text.split_at(start);
    Ok(format!("{before}# {}\n\n# From {path}:\n{}", rest.trim_end(), sections.trim_start()))
}

/// Reports a reference to an OpenSLO file that was not replaced by its objectives.
pub(crate) fn report_not_imported(root: &mut crate::fields::Fields) {
    if let Some(item) = root.get(KEY) {
        let title = "the objectives of the OpenSLO file were not imported";
        let label = match item.get_ref().as_str() {
            Some(_) => "files are only imported by the `wrack` command and by tests",
            None => "expected the path of a file",
        };
        root.report(ParseError::new(item.span(), title, label));
    }
}
