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
//! indeterminate.

use std::borrow::Cow;
use std::fmt;

use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;
use smol_str::SmolStr;
use wrack_history::value::Value;

use super::clock::{self, Written};
use super::edn;
use super::event::{Event, Kind, Subject};
use super::fields::{self, Field};
use super::forms::{Form, Forms, Notation, first_object};
use super::jepsen_json::{Foreign, from_json};
use super::recorder::Recorder;
use super::source::{Place, Source};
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
    let mut record = Record::new(form.place);
    record.add(form, from_json(form)?);
    for (of, fields) in INSIDE {
        let Some(cell) = record.get(*of).copied() else { continue };
        if let Ok(inside) = serde_json::from_str::<Object<'_>>(cell.text) {
            let known = |(name, _): &(Cow<'_, str>, _)| {
                Field::by_name(name).is_some_and(|(field, _)| fields.contains(&field))
            };
            let Object(entries) = inside;
            if entries.iter().any(known) {
                record.cells[*of as usize] = None;
                record.add(form, Object(entries.into_iter().filter(known).collect()));
            }
        }
    }
    record.take(recorder)
}

/// Fields of the record that can be inside of another field.
const INSIDE: &[(Field, &[Field])] = &[
    (Field::Argument, &[Field::Function, Field::Type, Field::Key, Field::Value, Field::Argument]),
    (Field::Result, &[Field::Value, Field::Result, Field::Outcome, Field::Error]),
];

/// The names and raw values of an object.
struct Object<'a>(Vec<(Cow<'a, str>, &'a RawValue)>);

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
                while let Some(entry) = map.next_entry()? {
                    entries.push(entry);
                }
                Ok(Object(entries))
            }
        }
        deserializer.deserialize_map(Entries)
    }
}

/// The content of a field.
#[derive(Clone, Copy, Debug)]
pub struct Cell<'a> {
    pub text: &'a str,
    /// Whether it is JSON. Otherwise it is a cell of a table.
    pub is_json: bool,
    /// The unit in the name of the field, in nanoseconds.
    pub unit_ns: Option<u64>,
    pub place: Place,
}

impl Cell<'_> {
    /// Whether the field has no value.
    fn is_empty(&self) -> bool {
        matches!(self.text.trim(), "" | "null" | "nil" | "NULL" | "None" | "\"\"")
    }

    /// The text without quotes.
    fn word(&self) -> Cow<'_, str> {
        let text = self.text.trim();
        let quoted = self.is_json && text.starts_with('"');
        match quoted.then(|| serde_json::from_str::<String>(text)) {
            Some(Ok(word)) => Cow::Owned(word),
            _ => narrow(text),
        }
    }

    fn wrong(&self, reason: impl Into<String>) -> Stop {
        Stop::at(self.place, reason)
    }

    fn value(&self) -> Result<Value, Stop> {
        let text = self.text.trim();
        if self.is_json {
            let read = serde_json::from_str(text).map(|Foreign(value)| value);
            return read.map_err(|error| {
                let error = error.to_string();
                self.wrong(error.split(" at line ").next().unwrap_or(&error))
            });
        }
        if self.is_empty() {
            return Ok(Value::Nil);
        }
        if let Some(integer) = edn::whole(&narrow(text)) {
            return Ok(integer.into());
        }
        match text {
            "true" | "True" | "TRUE" => Ok(true.into()),
            "false" | "False" | "FALSE" => Ok(false.into()),
            _ if text.starts_with(['[', '(', '{']) => super::parse_value(text).map_err(|_| {
                self.wrong(format!("{text} is not a list: write [1, 2] or [\"r\", \"x\", null]"))
            }),
            _ => Ok(text.into()),
        }
    }

    fn time(&self) -> Result<Option<Written>, Stop> {
        let written = clock::of_event(&self.word()).map_err(|reason| self.wrong(reason))?;
        Ok(match (written, self.unit_ns) {
            (Some(Written::Count(count)), Some(unit)) => {
                Some(Written::Ns(count.saturating_mul(unit)))
            }
            // A fraction of the unit in the field's name, not of a second.
            (Some(Written::Ns(_) | Written::Pointed(_)), Some(unit))
                if !self.word().contains(':') =>
            {
                wrack_history::duration::scaled(&self.word(), unit).map(Written::Ns)
            }
            (written, _) => written,
        })
    }
}

/// Replaces full-width letters and digits, which East Asian keyboards produce, by ASCII.
fn narrow(text: &str) -> Cow<'_, str> {
    let is_wide = |c: char| ('\u{ff01}'..='\u{ff5e}').contains(&c);
    if !text.contains(is_wide) {
        return Cow::Borrowed(text);
    }
    let narrow = |c: char| if is_wide(c) { char::from((c as u32 - 0xfee0) as u8) } else { c };
    Cow::Owned(text.chars().map(narrow).collect())
}

/// A record with its fields in the order of [`Field`].
pub struct Record<'a> {
    place: Place,
    cells: [Option<Cell<'a>>; fields::COUNT],
}

impl<'a> Record<'a> {
    pub fn new(place: Place) -> Self {
        Self { place, cells: [None; fields::COUNT] }
    }

    /// Adds the fields of an object, which is part of this form.
    fn add(&mut self, form: Form<'_>, Object(entries): Object<'a>) {
        for (name, raw) in entries {
            let text = raw.get();
            let at = text.as_ptr() as usize - form.text.as_ptr() as usize;
            let place = form.place.after(&form.text.as_bytes()[..at]);
            if let Some((field, unit_ns)) = Field::by_name(&name) {
                self.put(field, Cell { text, is_json: true, unit_ns, place });
            }
        }
    }

    /// Sets a field, unless it is set already.
    pub fn put(&mut self, field: Field, cell: Cell<'a>) {
        self.cells[field as usize].get_or_insert(cell);
    }

    fn get(&self, field: Field) -> Option<&Cell<'a>> {
        self.cells[field as usize].as_ref().filter(|cell| !cell.is_empty())
    }

    fn has(&self, field: Field) -> bool {
        self.cells[field as usize].is_some()
    }

    fn value(&self, field: Field) -> Result<Option<Value>, Stop> {
        self.get(field).map(Cell::value).transpose()
    }

    /// The type of the event, if the record is one. In many files, the field `type` contains the
    /// function instead.
    fn kind(&self) -> Option<Kind> {
        self.get(Field::Type).and_then(|cell| Kind::by_name(&cell.word()))
    }

    fn function(&self) -> SmolStr {
        let of_type = || self.get(Field::Type).filter(|_| self.kind().is_none());
        let cell = self.get(Field::Function).or_else(of_type);
        cell.map(|cell| cell.word().trim_start_matches(':').into()).unwrap_or_default()
    }

    fn subject(&self) -> Result<Subject, Stop> {
        let Some(cell) = self.get(Field::Process) else { return Ok(Subject::Unnamed) };
        let word = cell.word();
        match edn::whole(&word).map(u32::try_from) {
            Some(Ok(process)) => Ok(Subject::Client(process)),
            Some(Err(_)) => {
                Err(cell.wrong(format!("the process {word} is not between 0 and 4294967295")))
            }
            None if word.chars().any(char::is_alphabetic) => Ok(Subject::by_name(&word)),
            None => Err(cell.wrong(format!("{word} is neither a number nor a name"))),
        }
    }

    /// Adds the record to the history.
    pub fn take(&self, recorder: &mut Recorder) -> Result<(), Stop> {
        let subject = self.subject()?;
        let (function, key) = (self.function(), self.value(Field::Key)?);
        let key = key.or_else(|| self.has(Field::Key).then_some(Value::Nil));
        let event = Event { subject, function, key, ..Event::default() };
        if self.has(Field::Call) {
            return self.operation(event, recorder);
        }
        let Some(kind) = self.kind() else { return Err(self.is_neither()) };
        let index = self.get(Field::Index).and_then(|cell| cell.word().parse().ok());
        let time = self.get(Field::Time).map(Cell::time).transpose()?.flatten();
        let error = self.get(Field::Error).map(|cell| cell.text.into());
        let of_kind = if kind == Kind::Invoke { Field::Argument } else { Field::Result };
        let value = match event.subject {
            // The value of a nemesis event can have any form.
            Subject::Nemesis => Value::Nil,
            _ => self.value(Field::Value)?.or(self.value(of_kind)?).unwrap_or_default(),
        };
        recorder.event(self.place, Event { kind, value, index, time, error, ..event })
    }

    /// Records a whole operation.
    fn operation(&self, invoke: Event, recorder: &mut Recorder) -> Result<(), Stop> {
        let time = |field| self.get(field).map(Cell::time).transpose().map(Option::flatten);
        let call = time(Field::Call)?;
        let Some(call) = call else {
            return Err(Stop::at(self.place, "this operation has no call time"));
        };
        let complete = time(Field::Return)?;
        if complete.is_some_and(|complete| complete.number() < call.number()) {
            return Err(Stop::at(self.place, "this operation returns before it is called"));
        }
        let value = self.value(Field::Value)?;
        let argument = self.value(Field::Argument)?.or_else(|| value.clone()).unwrap_or_default();
        let result = self.value(Field::Result)?.or(value).unwrap_or_default();
        let kind = self.outcome(&invoke.function)?;
        let subject = invoke.subject.clone();
        let error = self.get(Field::Error).map(|cell| cell.text.into());
        let event = Event { kind, subject, value: result, error, ..Event::default() };
        let complete = complete.map(|time| Event { time: Some(time), ..event });
        recorder.operation(
            self.place,
            Event { value: argument, time: Some(call), ..invoke },
            complete,
        )
    }

    /// The outcome of an operation. After an error, the effect of a write is unknown.
    fn outcome(&self, function: &str) -> Result<Kind, Stop> {
        if let Some(kind) = self.kind().filter(|kind| *kind != Kind::Invoke) {
            return Ok(kind);
        }
        let Some(cell) = self.get(Field::Outcome) else {
            let has_error = self.get(Field::Error).is_some();
            return Ok(if has_error { Kind::Info } else { Kind::Ok });
        };
        let word = cell.word().to_lowercase();
        match word.as_str() {
            "ok" | "true" | "success" | "succeeded" | "done" | "committed" | "1" => Ok(Kind::Ok),
            "fail" | "failed" | "aborted" | "rejected" => Ok(Kind::Fail),
            // A cas that observed another value returned false.
            "false" | "0" if function.to_lowercase().starts_with("c") => Ok(Kind::Fail),
            "info" | "unknown" | "timeout" | "error" | "false" | "0" => Ok(Kind::Info),
            _ => Err(cell
                .wrong(format!("unknown outcome \"{word}\""))
                .suggest("use ok, fail (no effect) or info (unknown effect)")),
        }
    }

    /// The error for a record that is neither an event nor an operation. It shows a corrected
    /// record.
    fn is_neither(&self) -> Stop {
        let known = |field: Field, sample: &str| {
            let cell = self.get(field).map(|cell| match cell.is_json {
                true => cell.text.trim().to_owned(),
                false => serde_json::to_string(cell.text.trim()).unwrap_or_default(),
            });
            format!("\"{}\":{}", field.name(), cell.unwrap_or_else(|| sample.to_owned()))
        };
        let function = match self.function().as_str() {
            "" => "\"write\"".to_owned(),
            name => format!("\"{name}\""),
        };
        let fields = [
            known(Field::Process, "0"),
            format!("\"f\":{function}"),
            known(Field::Value, "1"),
            known(Field::Call, "10"),
            known(Field::Return, "25"),
        ];
        let reason = "this record has neither a type (invoke, ok, fail, info) nor a call time";
        Stop::at(self.place, reason)
            .suggest(format!("write {{{}}} with times in nanoseconds", fields.join(",")))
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
