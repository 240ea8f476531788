//! A mistake while the file is still being read: a range of bytes, and the text of the diagnostic.

use crate::diagnostic::Span;

/// Something wrong in the file.
#[derive(Clone, Debug)]
pub(crate) struct ParseError {
    /// The wrong text, as a range of bytes.
    pub span: Span,
    /// What is wrong, in one line.
    pub title: String,
    /// The text beside the underlined part of the excerpt.
    pub label: String,
    /// How to fix it, one line each.
    pub help: Vec<String>,
    /// Other places that are involved, each with its label.
    pub related: Vec<(Span, String)>,
    /// Whether something is missing. In a file with syntax errors such mistakes are not reported,
    /// because the missing part may be in the text that could not be parsed.
    pub absence: bool,
}

impl ParseError {
    pub fn new(span: Span, title: impl Into<String>, label: impl Into<String>) -> Self {
        Self {
            span,
            title: title.into(),
            label: label.into(),
            help: Vec::new(),
            related: Vec::new(),
            absence: false,
        }
    }

    pub fn help(mut self, help: impl Into<String>) -> Self {
        self.help.push(help.into());
        self
    }

    pub fn related(mut self, span: Span, label: impl Into<String>) -> Self {
        self.related.push((span, label.into()));
        self
    }

    pub(crate) fn of_absence(mut self) -> Self {
        self.absence = true;
        self
    }

    /// Puts the key that is wrong in front of the title.
    pub fn of_key(mut self, key: &str) -> Self {
        self.title = format!("`{key}`: {}", self.title);
        self
    }
}
