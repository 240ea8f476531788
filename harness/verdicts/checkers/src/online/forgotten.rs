//! Values that were forgotten recently, so that an anomaly can still show what overwrote them.
//!
//! No verdict depends on them.

use std::collections::VecDeque;

use wrack_history::{SmolStr, Value};

use super::Note;

const VALUES_MAX: usize = 1_024;

/// A value that can no longer be read.
pub(super) struct ForgottenValue {
    pub key: SmolStr,
    pub value: Value,
    /// The first operation that completed with it; `None` for the initial value.
    pub first_by: Option<Note>,
    /// The value that followed it, with the first and the last operation on that value.
    pub after: (Value, Note, Note),
}

/// The values that were forgotten last.
#[derive(Default)]
pub(super) struct ForgottenValues(VecDeque<ForgottenValue>);

impl ForgottenValues {
    pub fn push(&mut self, entry: ForgottenValue) {
        if self.0.len() == VALUES_MAX {
            self.0.pop_front();
        }
        self.0.push_back(entry);
    }

    /// The latest entry for this value, if it was forgotten recently.
    pub fn find(&self, key: &SmolStr, value: &Value) -> Option<&ForgottenValue> {
        self.0.iter().rev().find(|entry| entry.key == *key && entry.value == *value)
    }
}
