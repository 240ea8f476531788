//! The fields that occur in a file: what each one means, and which content was not used.
//!
//! Every reader of named fields passes each field through here, so none is dropped unnoticed.

use std::hash::BuildHasher;

use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};
use smol_str::SmolStr;
use wrack_history::shell;
use wrack_history::value::Value;

use super::fields::{Field, Meaning, Rank};
use super::source::Place;
use super::{Assumption, Layout, Stop, cut, some_of};

/// Largest number of different fields in a file.
pub const COLUMNS_MAX: usize = 1_000;

/// The fields of a file in the order of their first occurrence.
#[derive(Debug, Default)]
pub struct Columns {
    pub layout: Layout,
    pub all: Vec<Column>,
    /// Number of records of clients.
    pub records: u64,
    positions: FxHashMap<SmolStr, usize>,
}

/// A column of a table, or a key of objects.
#[derive(Debug)]
pub struct Column {
    /// Its name in the file; a path if it is inside of an object.
    pub name: SmolStr,
    pub meaning: Option<Meaning>,
    /// One bit for each meaning in which it was used.
    used: u32,
    /// Whether it is an object whose fields are columns.
    pub is_opened: bool,
    pub left: Option<Left>,
}

/// The content of a column that was not used.
#[derive(Debug)]
pub struct Left {
    pub place: Place,
    pub first: SmolStr,
    /// Number of records with such content.
    pub count: u64,
    /// Whether the content differs between them.
    pub varies: bool,
    /// Whether some content has a word such as "timeout".
    pub tells_failure: bool,
    /// The hashes of the first contents.
    sample: FxHashSet<u64>,
}

/// Number of contents of a column that show whether they repeat.
const SAMPLE: u64 = 1_000;

impl Left {
    /// Whether the contents occur in more records than those of one operation.
    pub fn repeats(&self, records_per_operation: u64) -> bool {
        self.sample.len() as u64 * records_per_operation < self.count.min(SAMPLE)
    }
}

impl Columns {
    pub fn new(layout: Layout) -> Self {
        Self { layout, ..Self::default() }
    }

    /// The position of the column with this name. `usual` returns the meaning of a new one.
    ///
    /// Errors: the file has too many different fields.
    pub fn find(
        &mut self,
        name: &str,
        place: Place,
        usual: impl FnOnce() -> Option<Meaning>,
    ) -> Result<usize, Stop> {
        if let Some(at) = self.positions.get(name) {
            return Ok(*at);
        }
        if self.all.len() == COLUMNS_MAX {
            return Err(Stop::at(place, format!("the file has more than {COLUMNS_MAX} fields")));
        }
        let meaning = self.layout.meaning(name).or_else(usual);
        let meaning = meaning.filter(|_| !self.layout.ignores(name));
        self.positions.insert(name.into(), self.all.len());
        self.all.push(Column { name: name.into(), meaning, used: 0, is_opened: false, left: None });
        Ok(self.all.len() - 1)
    }

    /// Notes a field to which the format gives no meaning.
    pub fn skip(&mut self, name: &str, text: &str, place: Place) -> Result<(), Stop> {
        let at = self.find(name, place, || None)?;
        self.all[at].leave(text, place);
        Ok(())
    }

    /// Notes a part of the file on which no verdict depends.
    pub fn omit(&mut self, name: &str, place: Place) -> Result<(), Stop> {
        self.find(name, place, || None).map(drop)
    }

    /// Adds the columns of another file of the same history.
    pub fn join(&mut self, other: Self) {
        self.records += other.records;
        for column in other.all {
            let Some(known) = self.positions.get(&column.name) else {
                self.positions.insert(column.name.clone(), self.all.len());
                self.all.push(column);
                continue;
            };
            let known = &mut self.all[*known];
            known.used |= column.used;
            match (&mut known.left, column.left) {
                (Some(left), Some(more)) => {
                    left.count += more.count;
                    left.sample.extend(more.sample);
                    left.varies |= more.varies || left.first != more.first;
                    left.tells_failure |= more.tells_failure;
                }
                (left @ None, more) => *left = more,
                (Some(_), None) => {}
            }
        }
    }

    /// Whether a column was used in this meaning.
    pub fn has(&self, field: Field) -> bool {
        self.all.iter().any(|column| column.is_used_as(field))
    }

    /// The columns whose content was not used, or not always.
    pub fn unused(&self) -> impl Iterator<Item = &Column> {
        let is_idle = |column: &Column| column.meaning.is_none() && !column.is_opened;
        self.all.iter().filter(move |column| column.left.is_some() || is_idle(column))
    }

    /// Errors: `--field` gives a meaning to a name that does not occur. A run can be without errors.
    pub(crate) fn has_all_given(&self) -> Result<(), Stop> {
        let occurs = |name: &str| self.all.iter().any(|one| one.name.eq_ignore_ascii_case(name));
        let mut given = self.layout.fields.iter().filter(|(field, _)| *field != Field::Error);
        let Some((_, name)) = given.find(|(_, name)| !occurs(name)) else { return Ok(()) };
        let names: Vec<&str> = self.all.iter().map(|column| column.name.as_str()).collect();
        let stop = Stop::at(Place::START, format!("the file has no field \"{name}\""));
        Err(match names.is_empty() {
            true => stop.suggest("omit --field"),
            false => stop.suggest(format!("its fields are {}", some_of(&names))),
        })
    }

    /// Adds the unused fields to an error about something missing, because one of them may contain it.
    pub fn explain(&self, stop: Stop) -> Stop {
        let Stop::Malformed { is_missing: true, suggestion: None, .. } = stop else { return stop };
        match self.advice() {
            Some(advice) => stop.suggest(advice),
            None => stop,
        }
    }

    /// Names the fields without a meaning, and the option that gives them one.
    pub fn advice(&self) -> Option<String> {
        let unknown = self.unused().filter(|one| one.meaning.is_none() && one.left.is_some());
        let names = unknown.map(|column| column.name.as_str());
        let names: Vec<&str> = names.filter(|name| !self.layout.ignores(name)).collect();
        (!names.is_empty()).then(|| {
            format!(
                "--field MEANING=NAME gives a meaning to the other fields ({})",
                some_of(&names)
            )
        })
    }

    /// Says which field has which meaning, unless all have Jepsen's names.
    pub fn assumption(&self) -> Option<Assumption> {
        let of = |field| {
            let columns = self.all.iter().filter(move |column| column.is_used_as(field));
            columns.map(move |column| (field.name(), column))
        };
        let used: Vec<(&str, &Column)> = Field::all().flat_map(of).collect();
        let is_foreign = |(_, column): &(&str, &Column)| {
            column.name != "error" && column.meaning.is_some_and(|one| one.rank != Rank::Jepsen)
        };
        let words = used.iter().map(|(field, column)| match column.name == *field {
            true => (*field).to_owned(),
            false => format!("{field}={}", cut(&column.name)),
        });
        let pair = |(field, column): &(&str, &Column)| {
            Value::pair((*field).into(), Value::Text(column.name.clone()))
        };
        used.iter().any(is_foreign).then(|| Assumption {
            name: "fields",
            value: Value::list(used.iter().map(pair)),
            words: format!("{} (--field overrides this)", words.collect::<Vec<_>>().join(", ")),
        })
    }
}

impl Column {
    pub(crate) fn use_as(&mut self, field: Field) {
        self.used |= 1 << field as u32;
    }

    pub(crate) fn is_used_as(&self, field: Field) -> bool {
        self.used & (1 << field as u32) != 0
    }

    /// Notes content that is not used.
    pub fn leave(&mut self, text: &str, place: Place) {
        if matches!(text, "" | "null" | "nil" | "\"\"") {
            return;
        }
        let left = self.left.get_or_insert_with(|| {
            let (count, varies, tells_failure, sample) = Default::default();
            Left { place, first: text.into(), count, varies, tells_failure, sample }
        });
        if left.count < SAMPLE {
            left.sample.insert(FxBuildHasher.hash_one(text));
        }
        let is_other = left.first != text;
        if is_other || left.count == 0 {
            left.tells_failure = left.tells_failure || tells_failure(text);
        }
        left.count += 1;
        left.varies |= is_other;
    }

    /// The option that gives this column a meaning.
    pub fn option(&self, meaning: &str) -> String {
        option(meaning, &self.name)
    }
}

/// The option that gives a name a meaning, as a shell reads it.
pub fn option(meaning: &str, name: &str) -> String {
    format!("--field {meaning}={}", shell::word(name))
}

/// Whether the start of a text has a word such as "timeout".
pub(crate) fn tells_failure(text: &str) -> bool {
    const WORDS: [&[u8]; 7] =
        [b"timeout", b"timed out", b"deadline", b"error", b"fail", b"abort", b"refused"];
    const BYTES_MAX: usize = 100;
    let text = &text.as_bytes()[..text.len().min(BYTES_MAX)];
    // All of the words have one of these letters, and numbers have none.
    text.iter().any(|byte| matches!(byte | 0x20, b'i' | b'r'))
        && WORDS.iter().any(|word| text.windows(word.len()).any(|at| at.eq_ignore_ascii_case(word)))
}
