//! A scenario that names the file of its system: `system = "../shop.toml"`.
//!
//! The caller replaces that key by a copy of the description before it reads the scenario. The text that is hashed, stored
//! in a result and run again is therefore complete.

use std::ops::Range;
use std::path::{Path, PathBuf};

use toml::de::DeTable;
use wrack_history::Catalogue;

use crate::overrides::{Override, applied, overrides_of_system, with_overrides};
use crate::reader::{File, read_overridden};
use crate::secret::copies::{lacks_secrets, omit};
use crate::sections::{heading, system};
use crate::{Diagnostics, Scenario, sections};

/// The key of a copy of `[system]` that names its original, from `here`.
pub(crate) const COPY_OF: &str = "copy_of";

/// The path that the text of a scenario gives for its system, from the folder of the scenario.
pub fn system_file(text: &str) -> Option<String> {
    reference(text).map(|(_, path)| path)
}

fn reference(text: &str) -> Option<(Range<usize>, String)> {
    let document = DeTable::parse(text).ok()?;
    let (key, value) = document.get_ref().get_key_value(system::SECTION.name)?;
    Some((key.span().start..value.span().end, value.get_ref().as_str()?.into()))
}

/// The text of a scenario with the `[system]` of another file, in virtual time. Both are a path and a text. The other
/// file can be a scenario, too.
///
/// Errors: the mistakes of that section.
pub fn bring_in_system(
    (path, text): (&Path, &str),
    (other_path, other_text): (&str, &str),
    catalogue: &Catalogue,
) -> Result<String, Diagnostics> {
    let File { content: system, source, .. } =
        read_overridden(other_path, other_text, false, |mut root| {
            sections::system::read(&mut root, other_path, catalogue)
        })?;
    let mut text = text.to_owned();
    if let Some((span, _)) = reference(&text) {
        text.replace_range(span, "");
    }
    Ok(format!("{text}\n{}", crate::writer::system(&system, &source, Some(path))))
}

impl Scenario {
    /// The file in which its user maintains the description of its system, if that is known and exists, and the
    /// settings that override it.
    pub fn original_of_system(&self) -> Option<(PathBuf, Vec<Override>)> {
        let system = self.system()?;
        let file = applied(if system.source.is_empty() { &self.source } else { &system.source })?;
        let path = match file.get(system::SECTION.name)?.get(COPY_OF) {
            Some(original) => system.here().join(original.as_str()?),
            None if is_written_by_wrack(&file) => return None,
            None => system.path.clone(),
        };
        let settings = overrides_of_system(&omit(&self.source));
        // The original cannot give back a secret of the command line.
        let is_whole = !lacks_secrets(&with_overrides("", &settings));
        (path.is_file() && is_whole).then_some((path, settings))
    }
}

/// Whether a file comes from `shrink` or `keep`, so that its `[system]` is no original.
pub(super) fn is_written_by_wrack(file: &toml::Table) -> bool {
    file.contains_key(heading::REVISION.name)
}
