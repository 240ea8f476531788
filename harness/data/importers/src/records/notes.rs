//! What the records of one file have shown. Some questions are decided only at its end.

use rustc_hash::FxHashSet;
use smol_str::SmolStr;
use wrack_history::operation::Operation;
use wrack_history::value::Value;

use super::cell::Cell;
use super::outcome::of_word;
use crate::columns::{Column, Columns};
use crate::fields::Field;
use crate::source::Place;
use crate::{Assumption, Stop, cut};

/// The position and the column of the first cell that raised a question.
pub type Question = Option<(Place, usize)>;

/// Facts about all records of a file.
#[derive(Debug, Default)]
pub struct Notes {
    /// Whether the records are events; `None` before the first one.
    pub are_events: Option<bool>,
    /// The functions whose results have a field of their own.
    pub answered: FxHashSet<SmolStr>,
    /// The functions whose single `value` is both argument and result.
    pub copied: FxHashSet<SmolStr>,
    /// The positions of the operations with a single `value`.
    pub single: Vec<u32>,
    /// A result such as "timeout" that was read as an outcome.
    pub outcome_in_result: Question,
    /// A read with `ok: false` and no error. In Go, this says that the key does not exist.
    pub read_not_ok: Question,
    /// Whether other operations than reads have `ok: false`, and whether some have `ok: true`.
    pub others_ok: [bool; 2],
    /// A time such as `1,250`.
    pub thousands: Question,
    /// Whether commas in numbers are certainly decimal marks.
    pub has_decimal_commas: bool,
    /// The first error that made an outcome unknown, and the number of such errors.
    pub errors: Option<(SmolStr, u64)>,
    /// The first text with which a read said that its key does not exist.
    pub absent: Option<SmolStr>,
}

impl Notes {
    /// The name of the assumption about errors.
    pub const ERRORS: &str = "errors";

    /// Adds what another file of the same history has shown.
    pub fn join(&mut self, other: Self) {
        self.answered.extend(other.answered);
        self.copied.extend(other.copied);
        self.are_events = [self.are_events, other.are_events].into_iter().flatten().min();
        self.absent = self.absent.take().or(other.absent);
        if let Some((first, count)) = other.errors {
            self.errors.get_or_insert((first, 0)).1 += count;
        }
    }

    /// Notes the comma in a number.
    pub fn comma(&mut self, cell: &Cell<'_>) {
        let word = cell.word();
        match word.split_once(',').map(|(whole, rest)| (whole.as_bytes(), rest.len())) {
            Some((&[b'1'..=b'9', ref more @ ..], 3)) if more.len() < 3 => {
                self.thousands.get_or_insert((cell.place, cell.column));
            }
            Some(_) => self.has_decimal_commas = true,
            None => {}
        }
    }

    /// Decides the open questions, and says how errors were read.
    ///
    /// Errors: a field has two possible meanings.
    pub fn settle(
        &mut self,
        operations: &mut [Operation],
        columns: &Columns,
    ) -> Result<Option<Assumption>, Stop> {
        let asked = |question: Question| question.map(|(place, at)| (place, &columns.all[at]));
        if let Some((place, _)) = self.thousands.filter(|_| !self.has_decimal_commas) {
            let reason = "the comma in this time may be a decimal mark, or separate thousands";
            return Err(Stop::at(place, reason).suggest("write 1.250 or 1250"));
        }
        if let Some((place, column)) = asked(self.read_not_ok)
            && self.others_ok != [true; 2]
        {
            return Err(either(place, column, "a read failed, or that it found no value", "found"));
        }
        if let Some((place, column)) = asked(self.outcome_in_result)
            && operations.iter().any(|one| is_outcome(&one.argument))
        {
            return Err(either(
                place,
                column,
                "how the operation ended, or be its result",
                "result",
            ));
        }
        for at in std::mem::take(&mut self.single) {
            let operation = &mut operations[at as usize];
            if !self.answered.contains(&operation.function) {
                operation.result = operation.argument.clone();
                if !self.copied.contains(&operation.function) {
                    self.copied.insert(operation.function.clone());
                }
            }
        }
        Ok(self.assumption(columns))
    }

    /// Says how errors were read.
    pub fn assumption(&self, columns: &Columns) -> Option<Assumption> {
        let errors = match &self.errors {
            Some((first, count)) => Some(format!(
                "operations with an error, such as {}, may have taken effect: {count}",
                cut(first)
            )),
            None => (self.are_events == Some(false) && columns.has(Field::Error)).then(|| {
                "no error makes an outcome unknown; null, false, 0 and <nil> are no errors".into()
            }),
        };
        let absent = self.absent.as_ref().map(|text| format!("a read with {text} found no value"));
        let words: Vec<String> = errors.into_iter().chain(absent).collect();
        let count = self.errors.as_ref().map_or(0, |(_, count)| *count as i64);
        let said =
            || Assumption { name: Self::ERRORS, value: count.into(), words: words.join("; ") };
        (!words.is_empty()).then(said)
    }
}

/// Whether a value is or contains a word such as "ok".
fn is_outcome(value: &Value) -> bool {
    match value {
        Value::Text(text) => of_word(text).is_some(),
        Value::List(values) => values.iter().any(is_outcome),
        _ => false,
    }
}

/// The error for a column that is either the outcome, or has another meaning.
fn either(place: Place, column: &Column, says: &str, other: &str) -> Stop {
    let (outcome, other) = (column.option("outcome"), column.option(other));
    Stop::at(place, format!("the field \"{}\" may say {says}", column.name))
        .suggest(format!("decide with {outcome} or {other}"))
}
