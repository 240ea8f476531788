//! The description of a system in virtual time, for a file in any folder.

use toml::{Table, Value};

use super::{BUILT_IN, System};

impl System {
    /// The section `[system]` of `source`, with all that the command line and the place of the file have added to it.
    ///
    /// # Panics
    /// If the system was not read from this text.
    pub fn portable(&self, source: &str) -> String {
        let mut file: Table = source.parse().expect("it was read before");
        file.retain(|key, _| key == "system");
        let section = file["system"].as_table_mut().expect("it describes this system");
        let here = std::path::absolute(self.here()).unwrap_or_else(|_| self.here());
        let here =
            if self.helpers.is_empty() { here.display().to_string() } else { BUILT_IN.into() };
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
