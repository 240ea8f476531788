//! The description of a system whose runs repeat, for a file in any folder.

use toml::{Table, Value};

use super::{BUILT_IN, System};

impl System {
    /// Whether a scenario that is written with it and read again is the same. Otherwise the file lacks its secrets, its
    /// variant, and what fitting has added.
    pub fn is_written_whole(&self) -> bool {
        self.programs.is_some()
    }

    /// The system with a `source` from which a result can repeat its run without the file.
    #[must_use]
    pub fn for_results(self) -> Self {
        let source = match self.programs {
            Some(_) => self.source.replace("{here}", &self.absolute_here()),
            None if self.is_supervised && !self.source.is_empty() => self.portable(&self.source),
            None => return self,
        };
        Self { source, ..self }
    }

    fn absolute_here(&self) -> String {
        std::path::absolute(self.here()).unwrap_or_else(|_| self.here()).display().to_string()
    }

    /// The section `[system]` of `source`, with all that the command line and the place of the file have added to it.
    ///
    /// # Panics
    /// If the system was not read from this text.
    pub(crate) fn portable(&self, source: &str) -> String {
        let mut file: Table = source.parse().expect("it was read before");
        file.retain(|key, _| key == "system");
        let section = file["system"].as_table_mut().expect("it describes this system");
        let here = if self.helpers.is_empty() { self.absolute_here() } else { BUILT_IN.into() };
        let texts = [("name", self.name.to_string()), ("time", "virtual".into()), ("here", here)];
        section.extend(texts.map(|(key, text)| (key.to_owned(), Value::String(text))));
        if let Some(promises) = &self.promises {
            section.insert(
                "promises".into(),
                promises.iter().map(|code| code.as_str()).collect::<Vec<_>>().into(),
            );
        }
        file.to_string()
    }
}
