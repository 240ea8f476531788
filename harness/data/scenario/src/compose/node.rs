//! The values of compose files, each with the place where it is written.

use wrack_history::duration::{self, MICROSECOND, SECOND};

use crate::diagnostic::Span;
use crate::parse_error::ParseError;

#[derive(Clone)]
pub(super) struct Node {
    pub value: Value,
    pub place: Place,
    pub tag: Tag,
}

#[derive(Clone)]
pub(super) enum Value {
    Null,
    /// Also a number or a truth value, because a variable can stand for those.
    Text(String),
    List(Vec<Node>),
    Map(Vec<Entry>),
}

#[derive(Clone)]
pub(super) struct Entry {
    pub key: String,
    /// That of the key.
    pub place: Place,
    pub node: Node,
}

/// What a node does to that of an earlier file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Tag {
    None,
    /// Removes it.
    Reset,
    /// Replaces it.
    Override,
    /// A tag of another tool, in a file that is not for Compose.
    Foreign,
}

#[derive(Clone, Default)]
pub(super) struct Place {
    /// The number of the file; 0 is the description that names the compose files.
    pub file: usize,
    pub span: Span,
}

/// A mistake in one of the files.
pub(super) struct Wrong {
    pub file: usize,
    pub mistake: Box<ParseError>,
}

impl Place {
    pub fn wrong(&self, title: impl Into<String>, label: impl Into<String>) -> Wrong {
        self.of(ParseError::new(self.span.clone(), title, label))
    }

    /// A mistake in the same file.
    pub fn of(&self, mistake: ParseError) -> Wrong {
        Wrong { file: self.file, mistake: Box::new(mistake) }
    }

    /// The mistake that a name is none of these.
    pub fn unknown(&self, what: &str, name: &str, names: &[&str]) -> Wrong {
        self.of(crate::suggestion::unknown(what, name, self.span.clone(), names))
    }
}

impl Wrong {
    /// Marks that a file or a variable is missing, as it is in a new checkout.
    pub(crate) fn of_absence(mut self) -> Self {
        self.mistake.absence = true;
        self
    }

    pub fn help(mut self, help: impl Into<String>) -> Self {
        self.mistake.help.push(help.into());
        self
    }
}

impl Node {
    /// Another value at the same place.
    pub fn with(&self, value: Value) -> Self {
        Self { value, place: self.place.clone(), tag: Tag::None }
    }

    pub fn is_null(&self) -> bool {
        matches!(self.value, Value::Null)
    }

    pub fn is_map(&self) -> bool {
        matches!(self.value, Value::Map(_))
    }

    /// Whether it asks for nothing: it is empty or false.
    pub fn is_off(&self) -> bool {
        match &self.value {
            Value::Text(text) => text.is_empty() || matches!(self.flag(), Ok(false)),
            Value::Map(entries) => entries.is_empty(),
            Value::Null | Value::List(_) => self.items().is_empty(),
        }
    }

    /// The elements of a list, or else the node itself.
    pub fn items(&self) -> &[Self] {
        match &self.value {
            Value::Null => &[],
            Value::List(items) => items,
            _ => std::slice::from_ref(self),
        }
    }

    /// Also those that are reset.
    pub(crate) fn all_entries(&self) -> Result<&[Entry], Wrong> {
        match &self.value {
            Value::Null => Ok(&[]),
            Value::Map(entries) => Ok(entries),
            _ => Err(self.mismatch("keys with values")),
        }
    }

    pub fn entries(&self) -> Result<Vec<&Entry>, Wrong> {
        Ok(self.all_entries()?.iter().filter(|entry| entry.node.tag != Tag::Reset).collect())
    }

    pub fn get(&self, key: &str) -> Option<&Self> {
        Some(&self.entries().ok()?.into_iter().find(|entry| entry.key == key)?.node)
    }

    /// The entries under a key of the top level.
    pub fn section(&self, key: &str) -> Vec<&Entry> {
        self.get(key).and_then(|section| section.entries().ok()).unwrap_or_default()
    }

    /// What such a section has under the name that a place refers to.
    pub fn declared(&self, section: &str, name: &str, place: &Place) -> Result<&Self, Wrong> {
        let entries = self.section(section);
        let found = entries.iter().find(|entry| entry.key == name).map(|entry| &entry.node);
        let names = Vec::from_iter(entries.iter().map(|entry| entry.key.as_str()));
        found.ok_or_else(|| place.unknown(section.trim_end_matches('s'), name, &names))
    }

    pub fn get_mut(&mut self, key: &str) -> Option<&mut Self> {
        Some(&mut self.entries_mut().iter_mut().find(|entry| entry.key == key)?.node)
    }

    pub(crate) fn entries_mut(&mut self) -> &mut [Entry] {
        if let Value::Map(entries) = &mut self.value { entries } else { &mut [] }
    }

    pub fn remove(&mut self, key: &str) -> Option<Self> {
        let Value::Map(entries) = &mut self.value else { return None };
        Some(entries.remove(entries.iter().position(|entry| entry.key == key)?).node)
    }

    pub fn text(&self) -> Result<&str, Wrong> {
        if let Value::Text(text) = &self.value { Ok(text) } else { Err(self.mismatch("a text")) }
    }

    /// A text that is not empty.
    pub fn word(&self) -> Result<&str, Wrong> {
        let empty = || self.place.wrong("an empty text", "needs a value; is a variable not set?");
        Some(self.text()?).filter(|text| !text.trim().is_empty()).ok_or_else(empty)
    }

    pub fn words(&self) -> Result<Vec<&str>, Wrong> {
        self.items().iter().map(Self::word).collect()
    }

    pub fn flag(&self) -> Result<bool, Wrong> {
        match self.text()?.to_lowercase().as_str() {
            "true" | "yes" | "y" | "on" => Ok(true),
            "false" | "no" | "n" | "off" => Ok(false),
            _ => Err(self.place.wrong("neither true nor false", "write `true` or `false`")),
        }
    }

    pub fn whole(&self) -> Result<u32, Wrong> {
        self.text()?.parse().map_err(|_| self.place.wrong("not a whole number", "such as 3"))
    }

    pub fn choice<'a>(&self, what: &str, names: &[&'a str]) -> Result<&'a str, Wrong> {
        let text = self.text()?;
        let found = names.iter().find(|name| **name == text).copied();
        found.ok_or_else(|| self.place.unknown(what, text, names))
    }

    /// A duration such as `1m30s`, in nanoseconds.
    pub fn duration(&self) -> Result<u64, Wrong> {
        let wrong = || self.place.wrong("not a duration", "such as `10s` or `1m30s`");
        nanoseconds(self.word()?).ok_or_else(wrong)
    }

    pub fn mismatch(&self, expected: &str) -> Wrong {
        let found = match self.value {
            Value::Null => "nothing",
            Value::Text(_) => "a text",
            Value::List(_) => "a list",
            Value::Map(_) => "keys with values",
        };
        self.place.wrong(format!("expected {expected}, found {found}"), format!("needs {expected}"))
    }
}

/// Reads a duration as Compose does: Go's format, with days and weeks.
pub(super) fn nanoseconds(text: &str) -> Option<u64> {
    if matches!(text, "" | "0") {
        return Some(0);
    }
    duration::parse_terms(text.strip_prefix('+').unwrap_or(text), |unit| match unit {
        "µs" => Some(MICROSECOND),
        "d" => Some(86_400 * SECOND),
        "w" => Some(604_800 * SECOND),
        _ => duration::unit_ns(unit),
    })
}

#[cfg(test)]
mod tests {
    use super::{SECOND, nanoseconds};

    #[test]
    fn a_duration_has_the_format_of_compose() {
        for (text, seconds) in [("0", 0), ("1m30s", 90), ("+1.5m", 90), ("1w1d", 8 * 86_400)] {
            assert_eq!(nanoseconds(text), Some(seconds * SECOND), "{text}");
        }
        assert_eq!(nanoseconds("1ms5µs"), Some(1_005_000));
        for text in ["5", "1m30", "1 s", "-1s", "1y", "+"] {
            assert_eq!(nanoseconds(text), None, "{text}");
        }
    }
}
