//! Jepsen's native format: one map per event, in EDN.
//!
//! ```text
//! {:index 0, :time 12, :type :invoke, :process 3, :f :write, :value 7}
//! {:index 1, :time 20, :type :ok,     :process 3, :f :write, :value 7}
//! ```
//! The maps follow each other, or are in one vector or list, with or without a tag
//! (`#jepsen.history.Op{…}`). `:index` defines their order, or `:time` if there is no index. The
//! values of nemesis events can have any form and are ignored.
//! Source: <https://github.com/jepsen-io/jepsen>, `jepsen.history`.

use smol_str::SmolStr;
use wrack_history::value::Value;

use super::clock;
use super::columns::Columns;
use super::edn::{Reader, Token, whole};
use super::event::{Event, Kind, Subject};
use super::fields::Field;
use super::forms::{Form, Forms, Notation};
use super::recorder::Recorder;
use super::source::Source;
use super::{Format, Read, Stop};

pub const FORMAT: Format = Format {
    name: "jepsen-edn",
    doc: "Jepsen's histories in EDN: maps with :type, :process, :f and :value, one after the other \
          or in one vector.",
    recognises,
    read: Read::Recorded(read),
    failed_cas: None,
    initial: Value::Nil,
};

fn recognises(head: &[u8]) -> bool {
    let mut head = head.trim_ascii_start();
    while head.starts_with(b";") {
        let end = head.iter().position(|byte| *byte == b'\n').unwrap_or(head.len());
        head = head[end..].trim_ascii_start();
    }
    matches!(head.first(), Some(b'{' | b'[' | b'(' | b'#'))
}

/// Reads the events of a file.
pub fn read(source: &mut Source<'_>, recorder: &mut Recorder) -> Result<(), Stop> {
    recorder.line = Some(line);
    let mut forms = Forms::new(source, Notation::Edn);
    while let Some(form) = forms.next_form()? {
        let event = event(form, &mut recorder.columns)?;
        recorder.event(form.place, event)?;
    }
    Ok(())
}

/// Writes an invocation in this format.
fn line(process: u32, function: &str, value: &Value) -> String {
    format!("{{:type :invoke, :process {process}, :f :{function}, :value {}}}", written(value))
}

/// Writes a value in EDN.
pub fn written(value: &Value) -> String {
    match value {
        Value::List(values) => {
            format!("[{}]", values.iter().map(written).collect::<Vec<_>>().join(" "))
        }
        value => value.to_string(),
    }
}

/// The example in errors.
const SAMPLE: &str = "write it like {:type :invoke, :process 0, :f :write, :value 1}";

fn event(form: Form<'_>, columns: &mut Columns) -> Result<Event, Stop> {
    let (mut kind, mut subject) = (None, None);
    let mut event = Event::default();
    // Errors that apply only to events of clients.
    let (mut of_function, mut of_value, mut of_time) = (None, None, None);
    let (has_layout, mut others, mut given) =
        (columns.layout.names_fields(), Vec::new(), Vec::new());
    Reader::new(form).map(|reader, at, key| {
        let key = match key {
            Token::Keyword(key) => key,
            _ => &form.text[at..reader.next_word()],
        };
        match if has_layout { renamed(key, columns, form)? } else { key } {
            "type" => kind = Some(read_kind(reader)?),
            "process" => subject = Some(read_subject(reader)?),
            "f" => (event.function, of_function) = read_function(reader)?,
            "value" => match reader.value_or_reason()? {
                Ok(value) => event.value = value,
                Err(reason) => of_value = Some(reason),
            },
            "key" => event.key = Some(reader.value()?),
            "index" => event.index = reader.skipped()?.parse().ok(),
            "time" => {
                let at = reader.next_word();
                match clock::of_event(reader.skipped()?) {
                    Ok(time) => event.time = time,
                    Err(reason) => of_time = Some(reader.wrong(at, reason)),
                }
            }
            "error" => event.error = read_error(reader)?,
            "" => return Err(reader.wrong(at, "this keyword has no name")),
            "given argument" => given.push((Kind::Invoke, reader.value()?)),
            "given result" => given.push((Kind::Ok, reader.value()?)),
            _ => others.push((key, reader.skipped()?)),
        }
        Ok(())
    })?;
    event.kind =
        kind.ok_or_else(|| form.wrong(0, "this operation has no :type").suggest(SAMPLE))?;
    event.subject = subject.unwrap_or(Subject::Unnamed);
    if event.subject != Subject::Nemesis {
        let needs_value = matches!(event.kind, Kind::Invoke | Kind::Ok);
        let mistake = of_function.or(of_value.filter(|_| needs_value)).or(of_time);
        mistake.map_or(Ok(()), Err)?;
        if let Some((_, value)) = given.into_iter().find(|(kind, _)| *kind == event.kind) {
            event.value = value;
        }
        columns.records += 1;
        for (key, text) in others {
            columns.skip(key.trim(), text, form.place)?;
        }
    }
    Ok(event)
}

/// The name under which a key is read if `--field` is used; a name that has no meaning if the key is
/// ignored, or if another key has taken its meaning. No keyword contains a space.
fn renamed<'k>(key: &'k str, columns: &mut Columns, form: Form<'_>) -> Result<&'k str, Stop> {
    let layout = &columns.layout;
    let Some(field) = layout.meaning(key).map(|meaning| meaning.field) else {
        let is_taken = layout.fields.iter().any(|(field, _)| field.name() == key);
        return Ok(if is_taken || layout.ignores(key) { "not used" } else { key });
    };
    let at = columns.find(key, form.place, || None)?;
    columns.all[at].use_as(field);
    Ok(match field {
        Field::Argument => "given argument",
        Field::Result => "given result",
        field => field.name(),
    })
}

pub fn read_kind(reader: &mut Reader<'_>) -> Result<Kind, Stop> {
    let at = reader.next_word();
    let kind = match reader.required_token()? {
        Token::Keyword(name) | Token::Symbol(name) => Kind::by_name(name),
        Token::Text(name) => Kind::by_name(&name),
        _ => None,
    };
    kind.ok_or_else(|| {
        reader.wrong(at, "unknown :type").suggest("use :invoke, :ok, :fail or :info")
    })
}

/// Reads the process: a number or a name.
pub(crate) fn read_subject(reader: &mut Reader<'_>) -> Result<Subject, Stop> {
    let at = reader.next_word();
    let process = |text| whole(text).and_then(|number| u32::try_from(number).ok());
    let subject = match reader.required_token()? {
        Token::Number(text) => process(text).map(Subject::Client),
        Token::Symbol("nil") => Some(Subject::Unnamed),
        Token::Keyword(name) | Token::Symbol(name) => Some(Subject::by_name(name)),
        Token::Text(name) => {
            process(&name).map(Subject::Client).or_else(|| Some(Subject::by_name(&name)))
        }
        _ => None,
    };
    subject.ok_or_else(|| {
        reader
            .wrong(at, "invalid process")
            .suggest("use :nemesis, a name, or a number from 0 to 4294967295")
    })
}

/// Reads the function, and returns an error if it is not a name. The caller ignores the error for a
/// nemesis, whose functions can have any form.
pub(crate) fn read_function(reader: &mut Reader<'_>) -> Result<(SmolStr, Option<Stop>), Stop> {
    let at = reader.next_word();
    let text = reader.skipped()?;
    if let Some(name) = text.strip_prefix(':').filter(|name| !name.starts_with(':')) {
        return Ok((name.into(), None));
    }
    let plain = text.trim_matches('"');
    if plain == "nil" {
        return Ok((SmolStr::default(), None));
    }
    let is_name = plain.starts_with(|c: char| c.is_alphabetic() || c == ':') && !text.contains(' ');
    match is_name {
        true => Ok((plain.trim_start_matches(':').into(), None)),
        false => Ok((
            text.into(),
            Some(reader.wrong(at, "the function must be a keyword, such as :read")),
        )),
    }
}

fn read_error(reader: &mut Reader<'_>) -> Result<Option<SmolStr>, Stop> {
    let text = reader.skipped()?;
    Ok((text != "nil").then(|| text.into()))
}

#[cfg(test)]
mod tests {
    use super::super::tests::{check, refused};

    #[test]
    fn events_are_maps_in_a_stream_a_vector_or_tagged() {
        let expected = &["0 write(1) ok nil [0, 2]", "1 read(nil) ok 1 [1, 3]"];
        let stream = "{:type :invoke :process 0 :f :write :value 1}
            {:index 1 :type :invoke, :process 1, :f :read}
            {:type :ok :process 0 :f :write :value 1 :more {:a [1.5 \\a]}}
            {:time 20 :type :ok :process 1 :f :read :value 1}";
        check("register", stream, expected);
        check("register", &format!("; all in one\n[{stream}]"), expected);
        check("register", &format!("({stream} #_{{:type}} )"), expected);
        check("register", &stream.replace("{:", "#jepsen.history.Op{:"), expected);
    }

    #[test]
    fn nemesis_events_can_have_any_value() {
        let values = [
            "[:isolated {}]",
            "{\"n1\" {:duration 12.5}}",
            "#object[java.lang.Object 0x1 \"x\"]",
            "[1e-3 1/2 #\"a\\.b\" \\{]",
        ];
        for value in values {
            let text = format!(
                "{{:value {value} :type :info :process :nemesis :f [:start {{:a 1}}] :time :late}}"
            );
            check("register", &text, &[]);
        }
    }

    #[test]
    fn events_out_of_order_are_ordered_by_index_or_time() {
        let event = |at: &str, what: &str| format!("{{{at}, {what}}}\n");
        let lines = |mark: &str| {
            let at = |number: u32| format!("{mark} {number}");
            [
                event(&at(10), ":process 0, :type :invoke, :f :write, :value 1"),
                event(&at(20), ":process 0, :type :ok, :f :write, :value 1"),
                event(&at(30), ":process 1, :type :invoke, :f :read, :value nil"),
                event(&at(40), ":process 1, :type :ok, :f :read, :value 1"),
            ]
        };
        let expected = ["0 write(1) ok nil [0, 1]", "1 read(nil) ok 1 [2, 3]"];
        for mark in [":index", ":time"] {
            let lines = lines(mark);
            for order in [[0, 1, 2, 3], [2, 3, 0, 1], [3, 2, 1, 0], [1, 0, 3, 2], [0, 2, 1, 3]] {
                check("register", &order.map(|at| lines[at].as_str()).concat(), &expected);
            }
        }
        // Two concatenated files without times that both count from 0.
        let files = lines(":index").concat().replace("30", "10").replace("40", "20");
        refused(
            "register",
            &files,
            "f:3:1: the index does not increase here, and some events have no time to order them by: number all \
             events in one sequence, or give each event a time",
        );
    }

    #[test]
    fn a_mistake_is_refused_at_its_place() {
        let check = |text: &str, expected: &str| refused("register", text, expected);
        check(
            "{:process 1 :f :read}",
            "f:1:1: this operation has no :type: write it like {:type :invoke, :process 0, :f :write, \
             :value 1}",
        );
        check("\n {:type :invoke :f :read}", "f:2:2: this operation has no process");
        check(
            "{:process 1, :f :read,\n :type :started}",
            "f:2:8: unknown :type: use :invoke, :ok, :fail or :info",
        );
        check(
            "{:type :invoke :process -1 :f :read}",
            "f:1:25: invalid process: use :nemesis, a name, or a number from 0 to 4294967295",
        );
        check("{:type :invoke :process 1}", "f:1:1: this operation has no function (`f`)");
        check(
            "{:type :invoke :process 1 :f 7}",
            "f:1:30: the function must be a keyword, such as :read",
        );
        check(
            "{:type :invoke :process 1 :f :write :value 1.5}",
            "f:1:44: 1.5 does not fit into an integer of 64 bits: write it as a string",
        );
        check(
            "{:type :invoke :process 1 :f",
            "f:1:29: the file is truncated within the operation of line 1, column 1",
        );
    }
}
