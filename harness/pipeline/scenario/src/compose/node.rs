//! The values of compose files, each with the place where it is written.

use wrack_history::duration::{MILLISECOND, SECOND, scaled};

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
    pub fn of_absence(mut self) -> Self {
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
    pub fn all_entries(&self) -> Result<&[Entry], Wrong> {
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

    pub fn entries_mut(&mut self) -> &mut [Entry] {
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

pub(super) fn nanoseconds(text: &str) -> Option<u64> {
    let (mut rest, mut sum) = (if text == "0" { "" } else { text }, 0u64);
    while !rest.is_empty() {
        let (number, behind) = rest.split_at(rest.find(char::is_alphabetic)?);
        let (unit, behind) = behind.split_at(behind.find(char::is_numeric).unwrap_or(behind.len()));
        let scale = match unit {
            "ns" => 1,
            "us" | "µs" => 1_000,
            "ms" => MILLISECOND,
            "s" => SECOND,
            "m" => 60 * SECOND,
            "h" => 3_600 * SECOND,
            "d" => 86_400 * SECOND,
            "w" => 604_800 * SECOND,
            _ => return None,
        };
        (rest, sum) = (behind, sum.checked_add(scaled(number, scale)?)?);
    }
    Some(sum)
}
