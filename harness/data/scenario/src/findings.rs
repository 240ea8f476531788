//! What reading a file produces besides the scenario: mistakes, and defaults that were filled in.

use std::cell::{Cell, RefCell};

use crate::diagnostic::Diagnostics;
use crate::parse_error::ParseError;

/// The mistakes and defaults that were found so far.
#[derive(Default)]
pub(crate) struct Findings {
    mistakes: RefCell<Vec<ParseError>>,
    defaults: RefCell<Vec<(String, String)>>,
    /// Whether Wrack stored the text, in a result or as a kept regression.
    pub is_stored: Cell<bool>,
    /// The mistakes of the files that it names.
    pub of_others: RefCell<Vec<Diagnostics>>,
}

impl Findings {
    pub fn report(&self, mistake: ParseError) {
        self.mistakes.borrow_mut().push(mistake);
    }

    pub(crate) fn report_all(&self, mistakes: impl IntoIterator<Item = ParseError>) {
        self.mistakes.borrow_mut().extend(mistakes);
    }

    /// Removes this line of help from earlier mistakes, because a later one says the same.
    pub(crate) fn withdraw_help(&self, line: &str) {
        for mistake in self.mistakes.borrow_mut().iter_mut() {
            mistake.help.retain(|other| other != line);
        }
    }

    /// Records the default that was filled in for the key at `path`.
    pub(crate) fn fill_in(&self, path: String, text: String) {
        self.defaults.borrow_mut().push((path, text));
    }

    pub fn count(&self) -> usize {
        self.mistakes.borrow().len()
    }

    /// The mistakes and the defaults, in the order in which they were found.
    pub fn into_parts(self) -> (Vec<ParseError>, Vec<(String, String)>) {
        (self.mistakes.into_inner(), self.defaults.into_inner())
    }
}
