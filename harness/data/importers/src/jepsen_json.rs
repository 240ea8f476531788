//! Jepsen's events as JSON, in the format of elle-cli: an array of objects, or one object per line.
//!
//! ```text
//! [{"index":0,"time":12,"type":"invoke","process":3,"f":"write","value":7},
//!  {"index":1,"time":20,"type":"ok","process":3,"f":"write","value":7}]
//! ```
//! `index` defines their order, or `time` if there is no index. An object inside of a value becomes
//! a list of pairs that is sorted by key. A key that looks like an integer becomes an integer,
//! because JSON allows only strings as keys.
//! Source: <https://github.com/ligurio/elle-cli>.

use std::borrow::Cow;
use std::fmt;

use serde::Deserialize;
use serde::de::{Deserializer, MapAccess, SeqAccess, Visitor};
use serde_ignored::Path;
use serde_json::value::RawValue;
use smol_str::SmolStr;
use wrack_history::value::Value;

use super::columns::Columns;
use super::event::{Event, Kind, Subject};
use super::fields::Meaning;
use super::forms::{Form, Forms, Notation, first_object};
use super::recorder::Recorder;
use super::records::{Name, is_no_error};
use super::source::Source;
use super::{Format, Read, Stop, clock, contains, edn, records};

pub const FORMAT: Format = Format {
    name: "jepsen-json",
    doc: "Jepsen's events as JSON: an array of objects with type, process, f and value, or one \
          object per line.",
    recognises,
    read: Read::Recorded(read),
    failed_cas: None,
    initial: Value::Nil,
};

fn recognises(head: &[u8]) -> bool {
    let Some(inside) = first_object(head).filter(|inside| inside.starts_with(b"\"")) else {
        return false;
    };
    let inside: Vec<u8> =
        inside.iter().filter(|byte| !byte.is_ascii_whitespace()).copied().collect();
    let kinds = ["invoke", "ok", "fail", "info"];
    kinds.iter().any(|kind| contains(&inside, &format!("\"type\":\"{kind}\"")))
        && contains(&inside, "\"f\":")
}

fn read(source: &mut Source<'_>, recorder: &mut Recorder) -> Result<(), Stop> {
    recorder.line = Some(line);
    let mut forms = Forms::new(source, Notation::Json);
    while let Some(form) = forms.next_form()? {
        let is_usual =
            !recorder.columns.layout.names_fields() && recorder.notes.are_events != Some(false);
        match is_usual.then(|| event(form, &mut recorder.columns)).transpose()?.flatten() {
            Some(event) => {
                recorder.notes.are_events = Some(true);
                recorder.event(form.place, event)?;
            }
            // The object has other field names, or is a nemesis event, whose value can have any
            // form.
            None => records::object(form, recorder)?,
        }
    }
    Ok(())
}

/// Writes an invocation in this format.
pub fn line(process: u32, function: &str, value: &Value) -> String {
    let value = serde_json::to_string(value).unwrap_or_default();
    format!(r#"{{"type":"invoke","process":{process},"f":"{function}","value":{value}}}"#)
}

/// An object with Jepsen's names.
#[derive(Default)]
struct Line<'a> {
    kind: Option<Name<'a>>,
    process: Option<u32>,
    function: Option<Option<Name<'a>>>,
    value: Option<Foreign>,
    key: Option<Option<Foreign>>,
    index: Option<Option<u64>>,
    time: Option<&'a RawValue>,
    error: Option<&'a RawValue>,
    /// The entries with other names.
    others: Vec<(Cow<'a, str>, &'a RawValue)>,
}

/// Reads the entries of an object into a line.
impl<'de> Visitor<'de> for &mut Line<'de> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        while let Some(Name(name)) = map.next_key()? {
            match &*name {
                "type" if self.kind.is_none() => self.kind = Some(map.next_value()?),
                "process" if self.process.is_none() => self.process = Some(map.next_value()?),
                "f" if self.function.is_none() => self.function = Some(map.next_value()?),
                "value" if self.value.is_none() => self.value = Some(map.next_value()?),
                "key" if self.key.is_none() => self.key = Some(map.next_value()?),
                "index" if self.index.is_none() => self.index = Some(map.next_value()?),
                "time" if self.time.is_none() => self.time = Some(map.next_value()?),
                "error" if self.error.is_none() => self.error = Some(map.next_value()?),
                _ => self.others.push((name, map.next_value()?)),
            }
        }
        Ok(())
    }
}

/// The event of an object in Jepsen's format; `None` if the object has another format, or other
/// fields with a meaning.
///
/// Errors: the text is not valid JSON.
fn event(form: Form<'_>, columns: &mut Columns) -> Result<Option<Event>, Stop> {
    let mut line = Line::default();
    match serde_json::Deserializer::from_str(form.text).deserialize_map(&mut line) {
        Ok(()) => {}
        Err(error) if error.is_data() => return Ok(None),
        Err(error) => return Err(malformed(form, &error)),
    }
    let kind = line.kind.and_then(|Name(kind)| Kind::by_name(&kind));
    let time = line.time.map_or(Ok(None), |time| clock::of_event(time.get()));
    let (Some(kind), Some(process), Ok(time)) = (kind, line.process, time) else { return Ok(None) };
    for (name, _) in &line.others {
        let at = columns.find(name, form.place, || Meaning::of(name))?;
        if columns.all[at].meaning.is_some() {
            return Ok(None);
        }
    }
    columns.records += 1;
    for (name, raw) in &line.others {
        columns.skip(name, raw.get(), form.place)?;
    }
    Ok(Some(Event {
        kind,
        subject: Subject::Client(process),
        function: line.function.flatten().map(|Name(name)| name.trim().into()).unwrap_or_default(),
        value: line.value.unwrap_or_default().0,
        key: line.key.flatten().map(|key| key.0),
        index: line.index.flatten(),
        time,
        error: line.error.map(RawValue::get).filter(|error| !is_no_error(error)).map(SmolStr::new),
    }))
}

/// Parses one object. Errors contain the position of the mistake.
pub fn from_json<'f, T: Deserialize<'f>>(form: Form<'f>) -> Result<T, Stop> {
    serde_json::from_str(form.text).map_err(|error| malformed(form, &error))
}

/// Like [`from_json`], and notes the keys that `T` does not have.
pub(crate) fn from_wider_json<'f, T: Deserialize<'f>>(
    form: Form<'f>,
    columns: &mut Columns,
) -> Result<T, Stop> {
    fn write(path: &Path<'_>, name: &mut String) {
        match path {
            Path::Root => name.clear(),
            Path::Map { parent, key } => {
                write(parent, name);
                name.extend([if name.is_empty() { "" } else { "." }, key]);
            }
            Path::Seq { parent, .. }
            | Path::Some { parent }
            | Path::NewtypeStruct { parent }
            | Path::NewtypeVariant { parent } => write(parent, name),
        }
    }
    let (mut name, mut noted) = (String::new(), Ok(()));
    let mut text = serde_json::Deserializer::from_str(form.text);
    let read = serde_ignored::deserialize(&mut text, |path| {
        write(&path, &mut name);
        if noted.is_ok() {
            noted = columns.omit(&name, form.place);
        }
    });
    noted.and(read.map_err(|error| malformed(form, &error)))
}

fn malformed(form: Form<'_>, error: &serde_json::Error) -> Stop {
    let before = form.text.split_inclusive('\n').take(error.line().saturating_sub(1));
    let before = before.map(str::len).sum::<usize>();
    let at = (before + error.column().saturating_sub(1)).min(form.text.len());
    let text = error.to_string();
    let stop = form.wrong(at, text.split(" at line ").next().unwrap_or(&text));
    let rest = &form.text.as_bytes()[at..];
    let begins = |words: &[&str]| words.iter().any(|word| rest.starts_with(word.as_bytes()));
    if begins(&["NaN", "Infinity", "-Infinity", "undefined"]) {
        return stop.suggest("JSON does not support this value: write null");
    }
    if begins(&["'", "None", "True", "False"]) {
        return stop.suggest("this is Python notation: write the value with json.dumps");
    }
    stop
}

/// A value in the notation of other tools: like [`Value`], but it can also contain objects.
#[derive(Debug, Default)]
pub struct Foreign(pub Value);

impl<'de> Deserialize<'de> for Foreign {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ForeignVisitor).map(Self)
    }
}

fn too_large<E: serde::de::Error>(number: impl fmt::Display) -> E {
    E::custom(format!("{number} does not fit into an integer of 64 bits: write it as a string"))
}

struct ForeignVisitor;

impl<'de> Visitor<'de> for ForeignVisitor {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("null, a boolean, a 64-bit integer, a string, an array or an object")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Nil)
    }

    fn visit_bool<E>(self, truth: bool) -> Result<Value, E> {
        Ok(Value::Bool(truth))
    }

    fn visit_i64<E>(self, integer: i64) -> Result<Value, E> {
        Ok(Value::Integer(integer))
    }

    fn visit_u64<E: serde::de::Error>(self, integer: u64) -> Result<Value, E> {
        i64::try_from(integer).map(Value::Integer).map_err(|_| too_large(integer))
    }

    /// Some programs write all numbers as floating-point numbers.
    fn visit_f64<E: serde::de::Error>(self, fraction: f64) -> Result<Value, E> {
        edn::whole(&format!("{fraction:?}")).map(Value::Integer).ok_or_else(|| too_large(fraction))
    }

    fn visit_str<E>(self, text: &str) -> Result<Value, E> {
        Ok(Value::Text(text.into()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut sequence: A) -> Result<Value, A::Error> {
        let mut values = Vec::new();
        while let Some(Foreign(value)) = sequence.next_element()? {
            values.push(value);
        }
        Ok(Value::list(values))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Value, A::Error> {
        let mut pairs = Vec::new();
        while let Some((key, Foreign(value))) = map.next_entry::<Cow<'de, str>, _>()? {
            let integer = key.parse::<i64>().ok().filter(|integer| integer.to_string() == *key);
            let key = integer.map_or_else(|| Value::from(key.as_ref()), Value::Integer);
            pairs.push(Value::pair(key, value));
        }
        pairs.sort_unstable();
        Ok(Value::list(pairs))
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{check, refused};

    #[test]
    fn events_are_objects_in_an_array_or_one_per_line() {
        let lines = r#"{"type":"invoke","f":"write","value":1,"process":0,"time":11,"index":0}
            {"process":"nemesis","type":"info","f":"sample","value":{"a":1.5}}
            {"type":"ok","f":"write","value":1,"process":0,"more":[1e99]}"#;
        let expected = &["0 write(1) ok nil [0, 2]"];
        check("register", lines, expected);
        check("register", &format!("[{}]", lines.replace("}\n", "},\n")), expected);
    }

    #[test]
    fn an_object_is_a_list_of_pairs_and_its_keys_may_be_integers() {
        check(
            "bank",
            r#"[{"type":"invoke","f":"transfer","value":{"from":6,"to":1,"amount":2},"process":0},
                {"type":"ok","f":"transfer","value":{"from":6,"to":1,"amount":2},"process":0},
                {"type":"invoke","f":"read","process":0},
                {"type":"ok","f":"read","value":{"10":5,"9":-1,"a":0},"process":0}]"#,
            &[
                "0 transfer([6, 1, 2]) ok nil [0, 1]",
                "0 read(nil) ok [[9, -1], [10, 5], [\"a\", 0]] [2, 3]",
            ],
        );
    }

    #[test]
    fn a_mistake_is_refused_at_its_place() {
        let check = |text: &str, expected: &str| refused("register", text, expected);
        check("{\"type\":\"invoke\",\n \"f\":read}", "f:2:6: expected value");
        check(
            "{\"type\":\"invoke\",\"f\":\"read\",\"process\":NaN}",
            "f:1:39: expected value: JSON does not support this value: write null",
        );
        check(
            "{'type': 'invoke', 'f': 'read', 'process': 0}",
            "f:1:2: key must be a string: this is Python notation: write the value with json.dumps",
        );
        check(
            r#"{"type":"invoke","f":"write","process":0,"value":1.5}"#,
            "f:1:50: 1.5 does not fit into an integer of 64 bits: write it as a string",
        );
        check(
            "{\"type\":\"invoke\",\"f\":\"write\",\"process\":0,\"value\":\n9223372036854775808}",
            "f:2:1: 9223372036854775808 does not fit into an integer of 64 bits: write it as a string",
        );
        check(
            r#"{"type":"ok","f":"read","value":1,"process":0}"#,
            "f:1:1: process 0 completes an operation, but has none open: if the beginning of the history is \
             missing, add the invocation, such as {\"type\":\"invoke\",\"process\":0,\"f\":\"read\",\"value\":1}, \
             or delete this line",
        );
    }

    #[test]
    fn other_notations_of_events_are_accepted() {
        check(
            "register",
            r#"{"type":"invoke","f":"write","process":"0","value":1.0}
               {"type":"Ok","f":"write","process":0}
               {"type":"info","f":["start"],"process":"nemesis","value":{"n1":{"duration":12.5}}}
               {"type":"invoke","f":"read","process":"1","time":"nil"}"#,
            &["0 write(1) ok nil [0, 1]", "1 read(nil) info nil [3, never]"],
        );
    }
}
