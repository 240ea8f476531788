//! Refuses reads that differ from all writes only in how the recorder spelled their key or result.
//!
//! Such a read would be reported as an anomaly of the system, although the fault is in the file.

use rustc_hash::FxHashSet;
use wrack_history::operation::Operation;
use wrack_history::value::{Value, short};

use super::Stop;
use super::fields::{has, letters};
use super::source::Place;
use super::vocabulary::{Function, Gives, Takes};

/// The operations of a history, with their functions and positions.
pub struct Values<'a> {
    pub operations: &'a [Operation],
    pub functions: &'a [&'static Function],
    pub places: &'a [Place],
}

impl Values<'_> {
    /// The results of reads of registers, with the positions of their operations.
    fn read(&self) -> impl Iterator<Item = (usize, &Value)> {
        let all = self.functions.iter().zip(self.operations).enumerate();
        all.filter(|(_, (function, one))| function.gives == Gives::Read && one.is_ok())
            .map(|(at, (_, one))| (at, &one.result))
    }

    fn written(&self) -> impl Iterator<Item = &Value> {
        let all = self.functions.iter().zip(self.operations);
        all.filter_map(|(function, one)| match function.takes {
            Takes::Value => Some(&one.argument),
            Takes::Cas => one.argument.as_pair().map(|(_, new)| new),
            _ => None,
        })
    }

    /// Errors: reads return a 0 that nothing writes, and never nil. Programs in Go and C record a
    /// missing value like this, but it can also be an anomaly.
    pub(crate) fn zero_is_written(&self) -> Result<(), Stop> {
        let zero = &Value::Integer(0);
        match self.read().find(|(_, found)| *found == zero) {
            Some((at, _))
                if self.written().all(|value| value != zero)
                    && self.read().all(|(_, found)| !found.is_nil()) =>
            {
                Err(Stop::at(self.places[at], "this read returns 0, which no operation writes")
                    .suggest(
                        "use --initial 0 if objects start at 0, or --initial null if they start empty",
                    ))
            }
            _ => Ok(()),
        }
    }

    /// Errors: a key is both a number and a text, as `7` and `"7"`. Recorders in languages without
    /// types write one key in both ways, but they can also be two keys.
    pub(crate) fn keys_have_one_form(&self) -> Result<(), Stop> {
        let keys = || self.operations.iter().map(|one| one.key.as_str());
        let texts: FxHashSet<&str> =
            keys().filter_map(|key| key.strip_prefix('"')?.strip_suffix('"')).collect();
        match keys().enumerate().find(|(_, key)| !texts.is_empty() && texts.contains(key)) {
            Some((at, key)) => {
                let reason = format!("this operation has the key {key}, and another has \"{key}\"");
                Err(Stop::at(self.places[at], reason).suggest("record all keys in the same form"))
            }
            None => Ok(()),
        }
    }

    /// Errors: the first result of a form that no write has is a written value in a wrapping, or a
    /// word for no value. With `has_siblings`, a list of values is no wrapping.
    pub(crate) fn have_one_form(&self, has_siblings: bool) -> Result<(), Stop> {
        let mut seen = Vec::new();
        for (at, found) in self.read().filter(|(_, found)| !found.is_nil()) {
            if seen.contains(&form(found)) {
                continue;
            }
            seen.push(form(found));
            let values =
                found.as_list().filter(|_| has_siblings).unwrap_or(std::slice::from_ref(found));
            let is_written = |one: &Value| self.written().any(|value| form(value) == form(one));
            if is_written(found) || values.iter().all(is_written) {
                continue;
            }
            let wrong = |reason| Stop::at(self.places[at], reason);
            let shown = short(found);
            if form(found) == Form::Absent {
                return Err(wrong(format!("this read returns {shown}, which no operation writes"))
                    .suggest("record null, or an empty cell, if it found no value"));
            }
            let core = bare(found);
            if let Some(value) = self.written().find(|value| bare(value) == core) {
                let value = short(value);
                return Err(wrong(format!("this read returns {shown}, but a write has {value}"))
                    .suggest("record the values of reads and writes in the same form"));
            }
        }
        Ok(())
    }
}

/// How a value is spelled.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    Plain,
    Text,
    /// A text such as `N/A`.
    Absent,
    /// Bytes as Python prints them: `b'1'`.
    Bytes,
    List,
}

fn form(value: &Value) -> Form {
    let is_absent = |text: &str| {
        text.len() < 10
            && text.starts_with(['n', 'N', '#', 'm', 'M'])
            && has("na nan nil null none notfound missing", &letters(text))
    };
    match value {
        Value::Text(text) if text.starts_with("b'") => Form::Bytes,
        Value::Text(text) if is_absent(text) => Form::Absent,
        Value::Text(_) => Form::Text,
        Value::List(_) => Form::List,
        _ => Form::Plain,
    }
}

/// A value as text, without quotation marks, and without a list or an object that contains only it.
fn bare(value: &Value) -> String {
    match (value, value.as_list()) {
        (_, Some([only])) => bare(only.as_pair().map_or(only, |(_, inner)| inner)),
        (Value::Text(text), _) => {
            text.strip_prefix("b'").unwrap_or(text).trim_end_matches('\'').into()
        }
        _ => value.to_string(),
    }
}
