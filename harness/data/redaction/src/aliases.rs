//! Masks values so that those which differ still do.

use std::collections::{BTreeMap, BTreeSet};

/// Gives each text an alias that no other text has: `token=***`, `token=*** #7`.
#[derive(Default)]
pub struct Aliases {
    by_text: BTreeMap<String, String>,
    taken: BTreeSet<String>,
}

impl Aliases {
    /// The alias of a text. `mask` is called only for a new text.
    pub fn get(&mut self, text: &str, mask: impl FnOnce(&str) -> String) -> &str {
        if !self.by_text.contains_key(text) {
            let mut alias = mask(text);
            while !self.taken.insert(alias.clone()) {
                alias = format!("{alias} #{}", self.taken.len());
            }
            self.by_text.insert(text.into(), alias);
        }
        &self.by_text[text]
    }
}
