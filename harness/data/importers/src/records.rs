//! Histories that a user's own program recorded: one record per operation or per event.
//!
//! ```text
//! {"process":0,"f":"write","key":"a","value":1,"call":10,"return":25}
//! {"process":1,"type":"invoke","f":"read","key":"a","time":30}
//! ```
//! Records are JSON objects, or rows of a [`table`](super::table). Their fields can have many names
//! and any order; see [`fields`](super::fields). In a whole operation, a single `value` is the
//! argument or the result. The argument can be an object that contains the function, the key and
//! the value, as in Porcupine's operations. An operation without a return time or with an error is
//! indeterminate. The records can also be a list inside of one object.

mod cell;
mod meaning;
mod notes;
mod outcome;
mod record;

use std::borrow::Cow;
use std::fmt;

pub use cell::Cell;
pub use meaning::add;
pub use notes::Notes;
pub use outcome::{is_no_error, is_success};
pub use record::Record;
use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;
use wrack_history::value::Value;

use super::columns::Columns;
use super::fields::{Field, Meaning, Rank};
use super::forms::{Form, Forms, Notation, first_object};
use super::jepsen_json::from_json;
use super::recorder::Recorder;
use super::source::Source;
use super::{Format, Read, Stop};

pub const FORMAT: Format = Format {
    name: "records",
    doc: "Records of your own program, as JSON objects: one per operation, with process, f, key, value, \
          call and return, or one per event, with type and time. `wrack explain history` gives details.",
    recognises,
    read: Read::Recorded(read),
    failed_cas: None,
    initial: Value::Nil,
};

fn recognises(head: &[u8]) -> bool {
    // A printed dictionary of Python is accepted here, so that the parser can report what is wrong.
    first_object(head).is_some_and(|inside| inside.starts_with(b"\"") || inside.starts_with(b"'"))
}

fn read(source: &mut Source<'_>, recorder: &mut Recorder) -> Result<(), Stop> {
    let mut forms = Forms::new(source, Notation::Json);
    while let Some(form) = forms.next_form()? {
        object(form, recorder)?;
    }
    Ok(())
}

/// Records a JSON object.
pub fn object(form: Form<'_>, recorder: &mut Recorder) -> Result<(), Stop> {
    let Object(entries) = from_json(form)?;
    match recorder.notes.are_events.is_none().then(|| list_of_records(&entries)).flatten() {
        Some(list) => wrapped(form, (&entries, list), recorder),
        None => record(form, &entries, recorder),
    }
}

fn record(form: Form<'_>, entries: &[Entry<'_>], recorder: &mut Recorder) -> Result<(), Stop> {
    let mut record = Record::new(form.place);
    fill(&mut record, (form, entries), None, &mut recorder.columns)?;
    add(&mut record, recorder)
}

/// The position of the only list of objects in an object that is no record itself.
fn list_of_records(entries: &[Entry<'_>]) -> Option<usize> {
    let meanings = entries.iter().filter_map(|(name, _)| Meaning::of(name));
    let is_record = { meanings }.any(|one| matches!(one.field, Field::Process | Field::Function));
    let is_list = |at: &usize| {
        let text = entries[*at].1.get();
        text.starts_with('[') && first_object(text.as_bytes()).is_some()
    };
    let mut lists = (0..entries.len()).filter(is_list);
    lists.next().filter(|_| !is_record && lists.next().is_none())
}

/// Records the objects in one entry. The other entries describe the whole history, and are not used.
fn wrapped(
    form: Form<'_>,
    (entries, list): (&[Entry<'_>], usize),
    recorder: &mut Recorder,
) -> Result<(), Stop> {
    let others = entries.iter().enumerate().filter(|(at, _)| *at != list);
    for (_, (name, _)) in others {
        recorder.columns.omit(&format!("{name} (beside the records)"), form.place)?;
    }
    let list = Parts(form).next(entries[list].1);
    let mut parts = Parts(list);
    for raw in from_json::<Vec<&RawValue>>(list)? {
        let form = parts.next(raw);
        record(form, &from_json::<Object<'_>>(form)?.0, recorder)?;
    }
    Ok(())
}

/// Adds the entries of an object to a record. `outer` is the column of the object, if it is inside
/// of the record.
fn fill<'a>(
    record: &mut Record<'a>,
    (form, entries): (Form<'a>, &[Entry<'a>]),
    outer: Option<usize>,
    columns: &mut Columns,
) -> Result<(), Stop> {
    let mut parts = Parts(form);
    for (name, raw) in entries {
        let part @ Form { place, text } = parts.next(raw);
        let column = match outer.map(|outer| &columns.all[outer]) {
            None => columns.find(name, place, || Meaning::of(name))?,
            Some(outer) => {
                let (path, of) = (format!("{}.{name}", outer.name), outer.meaning);
                columns.find(&path, place, || inside(of?.field, name))?
            }
        };
        let inner = text.starts_with('{').then(|| from_json::<Object<'a>>(part)).transpose()?;
        match inner.filter(|Object(inner)| opens(columns, column, inner, outer.is_some())) {
            Some(Object(inner)) => {
                columns.all[column].is_opened = true;
                fill(record, (part, &inner), Some(column), columns)?;
            }
            None => record.put(Cell { text, is_json: true, column, place }, columns)?,
        }
    }
    Ok(())
}

/// Whether the entries of an object are fields of the record. Otherwise the object is one value.
fn opens(columns: &Columns, at: usize, entries: &[Entry<'_>], is_inner: bool) -> bool {
    let column = &columns.all[at];
    let has_fields = |outer: Meaning| {
        let is_field = |(name, _): &Entry<'_>| inside(outer.field, name).is_some();
        let is_blank = entries.is_empty() && outer.field == Field::Result;
        outer.rank != Rank::Given && (column.is_opened || is_blank || entries.iter().any(is_field))
    };
    columns.layout.opens(&column.name) || !is_inner && column.meaning.is_some_and(has_fields)
}

/// The meaning of a name inside of another field. The `value` of an argument is never the result.
fn inside(outer: Field, name: &str) -> Option<Meaning> {
    use Field::{
        Argument, Error, Expected, Found, Function, Key, New, Outcome, Result, Type, Value,
    };
    let meaning = Meaning::of(name)?;
    let field = match (outer, meaning.field) {
        (Argument, Value | Argument) => Argument,
        (Argument | Function, Type | Function) => Function,
        (Argument, field @ (Key | Expected | New)) => field,
        (Function, field @ (Key | Value | Argument | Result | Expected | New)) => field,
        (Result, Value | Result) => Result,
        (Result, Type | Outcome) => Outcome,
        (Result, field @ (Error | Found)) => field,
        _ => return None,
    };
    Some(Meaning { field, rank: meaning.rank.min(Rank::Common), ..meaning })
}

/// Finds the positions of values in a form, from left to right.
struct Parts<'a>(Form<'a>);

impl<'a> Parts<'a> {
    fn next(&mut self, raw: &'a RawValue) -> Form<'a> {
        let (Form { place, text: rest }, text) = (self.0, raw.get());
        let (before, rest) = rest.split_at(text.as_ptr() as usize - rest.as_ptr() as usize);
        self.0 = Form { place: place.after(before.as_bytes()), text: rest };
        Form { place: self.0.place, text }
    }
}

type Entry<'a> = (Cow<'a, str>, &'a RawValue);

/// A name in an object. It is copied only if it contains an escape.
#[derive(serde::Deserialize)]
pub struct Name<'a>(#[serde(borrow)] pub Cow<'a, str>);

/// The names and raw values of an object.
struct Object<'a>(Vec<Entry<'a>>);

impl<'de: 'a, 'a> Deserialize<'de> for Object<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Entries;
        impl<'de> Visitor<'de> for Entries {
            type Value = Object<'de>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
                let mut entries = Vec::new();
                while let Some((Name(name), raw)) = map.next_entry()? {
                    entries.push((name, raw));
                }
                Ok(Object(entries))
            }
        }
        deserializer.deserialize_map(Entries)
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{check, refused};

    #[test]
    fn a_record_is_an_operation_with_its_times() {
        let expected = [
            r#"0 a.write("100") ok nil [0, 2]"#,
            r#"1 a.write("200") ok nil [1, 3]"#,
            r#"0 a.read(nil) ok "100" [4, 5]"#,
            r#"1 a.write("7") info nil [6, never]"#,
        ];
        let text = r#"[{"client":0,"op":"read","key":"a","value":"100","call":4,"return":6},
            {"client":0,"op":"write","key":"a","value":"100","call":0,"return":2},
            {"client":1,"op":"write","key":"a","value":"200","call":1,"return":3},
            {"client":1,"op":"write","key":"a","value":"7","call":8,"return":null}]"#;
        check("kv", text, &expected);
        let renamed =
            [("client", "Thread"), ("op", "Method"), ("call", "start_ns"), ("return", "End (ns)")];
        let renamed = renamed.iter().fold(text.to_owned(), |text, (from, to)| {
            text.replace(&format!("\"{from}\""), &format!("\"{to}\""))
        });
        check("kv", &renamed, &expected);
    }

    #[test]
    fn the_argument_can_be_an_object() {
        check(
            "kv",
            r#"{"ClientId":0,"Input":{"Op":"put","Key":"a","Value":"x"},"Call":1,"Output":{},"Return":3}
               {"ClientId":1,"Input":{"Op":"get","Key":"a"},"Call":4,"Output":{"Value":"x"},"Return":5}"#,
            &[r#"0 a.write("x") ok nil [0, 1]"#, r#"1 a.read(nil) ok "x" [2, 3]"#],
        );
    }

    #[test]
    fn a_record_is_an_event_with_its_type() {
        check(
            "register",
            r#"{"Client":"web-1","Event":"INVOKE","Op":"WRITE","Value":1,"Timestamp":"2026-05-02T10:00:00Z"}
               {"Client":"web-2","Event":"invoke","Op":"read","Timestamp":"2026-05-02T10:00:01Z"}
               {"Client":"web-1","Event":"ok","Timestamp":"2026-05-02T10:00:02Z"}
               {"Client":"web-2","Event":"ok","Value":1.0,"Timestamp":"2026-05-02T10:00:03Z"}"#,
            &["0 write(1) ok nil [0, 2]", "1 read(nil) ok 1 [1, 3]"],
        );
    }

    #[test]
    fn a_write_with_an_error_is_indeterminate() {
        check(
            "cas-register",
            r#"{"client":0,"op":"write","value":1,"start":0,"end":2,"error":"timed out"}
               {"client":1,"op":"cas","value":[1,2],"start":3,"end":4,"ok":false}
               {"client":1,"op":"write","value":3,"start":5,"end":6,"status":"aborted"}"#,
            &[
                "0 write(1) info nil [0, 1] \"timed out\"",
                "1 cas([1, 2]) fail nil [2, 3]",
                "1 write(3) fail nil [4, 5]",
            ],
        );
    }

    #[test]
    fn the_error_for_a_malformed_record_shows_a_correct_one() {
        refused(
            "register",
            r#"[{"client":3,"op":"write","value":7}]"#,
            "f:1:2: this record has neither a type (invoke, ok, fail, info) nor a call time: write \
             {\"process\":3,\"f\":\"write\",\"value\":7,\"call\":10,\"return\":25} with times in nanoseconds",
        );
        refused(
            "register",
            r#"{"client":3,"op":"write","value":7,"call":5,"return":4}"#,
            "f:1:1: this operation returns before it is called",
        );
        refused(
            "register",
            r#"{"client":3,"op":"write","value":7,"call":"noon","return":4}"#,
            "f:1:43: noon is not a time: write nanoseconds (12000000), seconds with a fraction (0.012) or a date \
             (2026-05-02T10:00:00.012Z)",
        );
        refused(
            "register",
            r#"{"client":3,"op":"write","value":7,"call":1,"return":4,"status":"maybe"}"#,
            "f:1:65: unknown outcome \"maybe\": use ok, fail (no effect) or info (unknown effect)",
        );
    }
}
