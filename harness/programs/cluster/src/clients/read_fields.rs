//! Tells a document with an empty value, or without one, from one that says something else, such as `{"message": "slow down"}`.

use std::collections::BTreeSet;

use serde_json::{Map, Value as Json};

/// The names of the fields that answers to reads have, with a value or for a key that nobody has written.
#[derive(Default)]
pub(crate) struct ReadFields {
    known: BTreeSet<String>,
    has_seen_absence: bool,
}

impl ReadFields {
    /// Whether a document is the result of a read. The first one without a value shows how the system says that; the
    /// smoke test asks for it.
    pub fn admits(&mut self, fields: &Map<String, Json>, has_value: bool) -> bool {
        if has_value || !std::mem::replace(&mut self.has_seen_absence, true) {
            self.known.extend(fields.keys().cloned());
        }
        fields.keys().all(|name| self.known.contains(name))
    }

    /// A key that nobody has written was read, so no later document shows what absence looks like.
    pub fn close(&mut self) {
        self.has_seen_absence = true;
    }
}
