//! The description of a system whose runs repeat, for a file in any folder.

use std::path::{Component, Path, PathBuf};

use toml::{Table, Value};

use super::reference::{COPY_OF, is_written_by_wrack};
use super::{BUILT_IN, System};
use crate::Scenario;
use crate::overrides::applied;
use crate::secret::copies::{SECRETS_FROM, disown_settings, lacks_secrets, omit, original_of};
use crate::sections::system::{SECTION, container, keys, kinds};

impl Scenario {
    /// Its text as a result stores it: also without the unmarked secrets of its `[system]`.
    pub fn source_for_results(&self) -> String {
        omit(&self.source)
    }
}

impl System {
    /// Whether a scenario that is written with it and read again is the same. Otherwise the file lacks its secrets, its
    /// variant, and what fitting has added.
    pub fn is_written_whole(&self) -> bool {
        self.programs.is_some()
    }

    /// The system with a `source` from which a result can repeat its run without the file, if that has no secrets.
    #[must_use]
    pub fn for_results(self) -> Self {
        let source = match self.programs {
            Some(_) => {
                let source = self.omit_restorable(&self.source);
                let source = source.replace("{here}", &self.absolute_here());
                self.with_secrets_from(&source).unwrap_or(source)
            }
            None if self.is_supervised && !self.source.is_empty() => {
                self.portable(&self.source, None)
            }
            None => omit(self.without_compose().as_ref().unwrap_or(&self.source)),
        };
        Self { source, ..self }
    }

    /// The file that has the secrets of `source`, if it has any. The path is relative to the new `file`, if that is known.
    pub(crate) fn secrets_from(&self, source: &str, file: Option<&Path>) -> Option<String> {
        if !lacks_secrets(source) {
            return None;
        }
        let original = original_of(&self.path, source)?.canonicalize().ok()?;
        let relative = file.and_then(|file| path_between(file.parent()?, &original));
        Some(relative.unwrap_or(original).display().to_string())
    }

    /// A result of an earlier release names no file from which a copy could get its secrets back.
    fn has_original(&self, source: &str) -> bool {
        self.path.is_file() || source.contains(SECRETS_FROM)
    }

    fn omit_restorable(&self, source: &str) -> String {
        if self.has_original(source) { omit(source) } else { source.to_owned() }
    }

    fn with_secrets_from(&self, source: &str) -> Option<String> {
        let mut original = self.secrets_from(source, None)?;
        // Its folder must have the same spelling as `{here}`, or the secrets beside that could not be restored.
        if !source.contains(SECRETS_FROM) {
            original = std::path::absolute(&self.path).ok()?.display().to_string();
        }
        let mut file = source.parse::<Table>().ok()?;
        file.get_mut(SECTION.name)?.as_table_mut()?.insert(SECRETS_FROM.into(), original.into());
        Some(file.to_string())
    }

    /// The `source` with a kind for each service, if it names compose files. That is enough to judge a history again.
    fn without_compose(&self) -> Option<String> {
        let mut file = applied(&self.source)?;
        let section = file.get_mut(SECTION.name)?.as_table_mut()?;
        section.remove(keys::COMPOSE.name)?;
        let described = section.remove(kinds::SECTION.name);
        let mut kinds = Table::new();
        for (kind, is_job) in
            self.kinds.iter().map(|it| (it, false)).chain(self.jobs.iter().map(|it| (it, true)))
        {
            let own =
                described.as_ref().and_then(|kinds| kinds.get(kind.name.as_str())?.as_table());
            let mut table = own.cloned().unwrap_or_default();
            if kind.container.is_some() && !table.contains_key(container::BUILD.name) {
                table.entry(container::IMAGE.name).or_insert("that of the service".into());
            }
            match is_job {
                true => _ = table.entry(kinds::SETUP.name).or_insert("".into()),
                false if kind.provider.is_some() => {}
                false => {
                    _ = table.insert(kinds::NODES.name.into(), (kind.members.len() as i64).into())
                }
            }
            table.remove(kinds::AFTER.name);
            kinds.insert(kind.name.to_string(), table.into());
        }
        section.insert(kinds::SECTION.name.into(), kinds.into());
        Some(file.to_string())
    }

    fn absolute_here(&self) -> String {
        std::path::absolute(self.here()).unwrap_or_else(|_| self.here()).display().to_string()
    }

    /// The section `[system]` of `source`, with all that the command line and the place of the file have added to it. If the
    /// path of its new `file` is known, it can be moved together with `{here}`.
    ///
    /// # Panics
    /// If the system was not read from this text.
    pub(crate) fn portable(&self, source: &str, file: Option<&Path>) -> String {
        let relative = file.and_then(|file| path_between(file.parent()?, &self.here()));
        let has_original = self.has_original(source);
        let source = self.omit_restorable(source);
        let mut file = applied(&disown_settings(&source)).expect("it was read before");
        let is_original = self.path.is_file() && !is_written_by_wrack(&file);
        file.retain(|key, _| key == SECTION.name);
        let section = file[SECTION.name].as_table_mut().expect("it describes this system");
        let here = relative.map_or_else(|| self.absolute_here(), |path| path.display().to_string());
        let here = if self.helpers.is_empty() { here } else { BUILT_IN.into() };
        let texts = [
            (keys::NAME.name, self.name.to_string()),
            (keys::TIME.name, "virtual".into()),
            (keys::HERE.name, here),
        ];
        section.extend(texts.map(|(key, text)| (key.to_owned(), Value::String(text))));
        let original = path_between(&self.here(), &self.path).or_else(|| resolved(&self.path));
        let original = original.unwrap_or_default().display().to_string();
        if is_original {
            section.entry(COPY_OF).or_insert(original.as_str().into());
        }
        if has_original && lacks_secrets(&source) {
            section.entry(SECRETS_FROM).or_insert(original.into());
        }
        if let Some(promises) = &self.promises {
            section.insert(
                keys::PROMISES.name.into(),
                promises.iter().map(|code| code.as_str()).collect::<Vec<_>>().into(),
            );
        }
        file.to_string()
    }
}

/// The relative path from one folder to another; `None` if they have only the root in common.
pub fn path_between(from: &Path, to: &Path) -> Option<PathBuf> {
    let (from, to) = (resolved(from)?, resolved(to)?);
    let common = from.ancestors().find(|above| to.starts_with(above))?;
    common.parent()?;
    let up = from.strip_prefix(common).ok()?.iter().map(|_| Component::ParentDir);
    let path = PathBuf::from_iter(up.chain(to.strip_prefix(common).ok()?.components()));
    Some(if path.starts_with("..") { path } else { Path::new(".").join(path) })
}

/// The absolute path without symbolic links, which `..` would not lead back through. Its end need not exist yet.
fn resolved(path: &Path) -> Option<PathBuf> {
    let path = std::path::absolute(Path::new(".").join(path)).ok()?;
    let resolve =
        |above: &Path| Some(above.canonicalize().ok()?.join(path.strip_prefix(above).ok()?));
    path.ancestors().find_map(resolve)
}
