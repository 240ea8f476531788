//! The content of one field, in JSON or in a table.

use std::borrow::Cow;

use wrack_history::value::Value;

use crate::jepsen_json::Foreign;
use crate::source::Place;
use crate::{Stop, edn, parse_value};

/// How programs print the absence of a value into a table.
const NOTHING: [&str; 10] =
    ["", "null", "nil", "NULL", "None", "\"\"", "<nil>", "(nil)", "undefined", "NaN"];

/// The content of a field.
#[derive(Clone, Copy, Debug)]
pub struct Cell<'a> {
    /// Without white space at its ends.
    pub text: &'a str,
    /// Whether it is JSON. Otherwise it is a cell of a table.
    pub is_json: bool,
    /// The position of its column.
    pub column: usize,
    pub place: Place,
}

impl<'a> Cell<'a> {
    /// Whether the field has no value.
    pub fn is_empty(&self) -> bool {
        let is_word = !self.text.starts_with(|first: char| first.is_ascii_digit());
        is_word && NOTHING.contains(&self.text)
    }

    /// Whether this is what a struct of Go or C contains in a field that was not set.
    pub fn is_zero(&self) -> bool {
        self.is_empty() || matches!(self.text, "0" | "false" | "False" | "FALSE" | "[]" | "{}")
    }

    /// The text without quotes.
    pub fn word(&self) -> Cow<'a, str> {
        let inside = self.text.strip_prefix('"').and_then(|text| text.strip_suffix('"'));
        match inside.filter(|_| self.is_json) {
            Some(plain) if !plain.contains('\\') => Cow::Borrowed(plain),
            Some(_) => Cow::Owned(serde_json::from_str(self.text).unwrap_or_default()),
            None => narrow(self.text),
        }
    }

    pub fn wrong(&self, reason: impl Into<String>) -> Stop {
        Stop::at(self.place, reason)
    }

    /// The content as a key. In a table, it keeps its spelling.
    pub fn key(&self) -> Result<Value, Stop> {
        match self.is_json {
            true => self.value(),
            false => self.has_all_digits().map(|()| self.text.into()),
        }
    }

    pub fn value(&self) -> Result<Value, Stop> {
        let text = self.text;
        if self.is_json {
            let read = serde_json::from_str(text).map(|Foreign(value)| value);
            return read.map_err(|error| {
                let error = error.to_string();
                self.wrong(error.split(" at line ").next().unwrap_or(&error))
            });
        }
        self.has_all_digits()?;
        if !text.starts_with(['[', '(', '{']) {
            return Ok(integer(&narrow(text)).map_or_else(|| printed(text), Value::Integer));
        }
        if let Ok(Foreign(value)) = serde_json::from_str(text) {
            return Ok(value);
        }
        parse_value(text).map(|list| printed_inside(&list)).map_err(|_| {
            self.wrong(format!("{text} is not a list: write [1, 2] or [\"r\", \"x\", null]"))
        })
    }

    /// Errors: a spreadsheet has shortened a number, so different ones may have become equal.
    fn has_all_digits(&self) -> Result<(), Stop> {
        let is_short = self.text.contains('+') && self.text.contains("E+");
        match is_short && self.text.replace(',', ".").parse::<f64>().is_ok() {
            true => Err(self
                .wrong(format!("{} was rounded, as a spreadsheet does it", self.text))
                .suggest("save the column as text")),
            false => Ok(()),
        }
    }
}

/// An integer as programs print it: `7`, `7.0`, `1e+06`. `007` and `1e3` are names, such as
/// hexadecimal ones, and differ from `7` and `1000`.
pub fn integer(text: &str) -> Option<i64> {
    let plain = text.strip_suffix(".0").unwrap_or(text);
    match plain.strip_prefix('-').unwrap_or(plain).as_bytes() {
        [b'0'] => (plain == "0").then_some(0),
        [b'1'..=b'9', ..] => {
            plain.parse().ok().or_else(|| text.contains("e+").then(|| edn::whole(text))?)
        }
        _ => None,
    }
}

/// The value of a word that a program printed.
fn printed(word: &str) -> Value {
    match word {
        "true" | "True" | "TRUE" => true.into(),
        "false" | "False" | "FALSE" => false.into(),
        _ if NOTHING.contains(&word) => Value::Nil,
        _ => word.into(),
    }
}

/// Gives the elements of a list that Python or Go printed the values that they have in a cell.
fn printed_inside(value: &Value) -> Value {
    match value {
        Value::List(values) => Value::list(values.iter().map(printed_inside)),
        Value::Text(text) => match text.strip_prefix('\'').and_then(|text| text.strip_suffix('\''))
        {
            Some(quoted) => integer(quoted).map_or_else(|| quoted.into(), Value::Integer),
            None => printed(text),
        },
        _ => value.clone(),
    }
}

/// Replaces full-width letters and digits, which East Asian keyboards produce, by ASCII.
fn narrow(text: &str) -> Cow<'_, str> {
    let is_wide = |c: char| ('\u{ff01}'..='\u{ff5e}').contains(&c);
    if text.is_ascii() || !text.contains(is_wide) {
        return Cow::Borrowed(text);
    }
    let narrow = |c: char| if is_wide(c) { char::from((c as u32 - 0xfee0) as u8) } else { c };
    Cow::Owned(text.chars().map(narrow).collect())
}
