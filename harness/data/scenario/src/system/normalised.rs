//! What a file says about how its system runs, however it is written.

use serde_json::{Value, json};

use super::System;
use super::reference::COPY_OF;
use crate::overrides::applied;
use crate::secret::copies::{SECRETS_FROM, omit};
use crate::sections::system::{SECTION, keys, kinds};

/// The keys that only name a system, locate its files, or judge its runs.
const IGNORED: [&str; 14] = [
    keys::NAME.name,
    keys::TITLE.name,
    keys::PACKAGE.name,
    keys::HERE.name,
    COPY_OF,
    SECRETS_FROM,
    keys::SECRETS.name,
    keys::EXPECT.name,
    keys::PROMISES.name,
    keys::SETTLES_WITHIN.name,
    keys::FORBIDDEN.name,
    keys::ACCEPT_UNTESTED.name,
    kinds::EXITS.name,
    // The command line can override it.
    keys::TIME.name,
];

impl System {
    /// The section `[system]` of `source` with its overrides applied and its keys sorted, without secrets. Baselines store a
    /// digest of this text, so it must depend on the keys of the file, and never on the fields of a type.
    pub fn normalised(&self, source: &str) -> String {
        let file = applied(&omit(&source.replace("\r\n", "\n"))).unwrap_or_default();
        let mut section = json!(file.get(SECTION.name));
        remove_ignored(&mut section);
        if let Some(Value::Object(kinds)) = section.get_mut(kinds::SECTION.name) {
            kinds.values_mut().for_each(remove_ignored);
        }
        // Sorting loses the order of the kinds, which decides the addresses of their members.
        let mut all = json!([section, self.nodes, self.is_supervised]);
        all.sort_all_objects();
        all.to_string()
    }
}

fn remove_ignored(table: &mut Value) {
    if let Value::Object(table) = table {
        table.retain(|key, _| !IGNORED.contains(&key.as_str()));
    }
}

#[cfg(test)]
mod tests {
    use super::System;

    #[test]
    fn only_the_keys_that_determine_runs_count() {
        let system = System { nodes: vec!["n1".into()], ..System::default() };
        for source in [
            "[system]\ncommand = 'kv'\nnodes = 1",
            "title = 'A'\r\n# A comment.\r\nsystem = { nodes = 1, name = 'b', command = \"kv\" }",
            "[system]\nnodes = 1\ncommand = 'kv'\nhere = '/srv'\nforbidden = ['panic']",
        ] {
            assert_eq!(system.normalised(source), r#"[{"command":"kv","nodes":1},["n1"],false]"#);
        }
    }
}
