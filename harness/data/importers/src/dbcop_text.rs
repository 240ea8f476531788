//! Transactions in the text formats of DBCop: JSON, and a readable notation in `.hist` files.
//!
//! ```text
//! {"params":{…},"data":[[{"events":[{"Write":{"variable":0,"version":1}}],"committed":true}],[…]]}
//!
//! // a session, of two transactions
//! [x:=1 y:=2] [y==2 x:=3]!
//! ---
//! [x==1] [z==?]
//! ```
//! The JSON can also contain only the sessions, and an event can be `["r", variable, version]`. In
//! the notation, `:=` is a write and `==` is a read. `==?` is a read that found no value. A
//! transaction with `!` after it did not commit.
//! Source: <https://github.com/rnbguy/dbcop>, `docs/history-format.md`.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;
use wrack_history::value::Value;

use super::forms::{Form, utf8};
use super::jepsen_json::Foreign;
use super::recorder::Recorder;
use super::sessions::{self, Transaction, micro, number};
use super::source::{Place, Source, small};
use super::{Stop, contains};

/// Whether the text is JSON with sessions.
pub fn is_json(head: &[u8]) -> bool {
    matches!(head.trim_ascii_start().first(), Some(b'{' | b'['))
        && contains(head, "\"events\"")
        && !contains(head, ":=")
}

/// Whether the text is in the `.hist` notation. The first line that is not a comment decides.
pub(crate) fn is_notation(head: &[u8]) -> bool {
    let lines = head.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii);
    let first = lines.into_iter().find(|line| !line.is_empty() && !line.starts_with(b"//"));
    first.is_some_and(|line| {
        line.starts_with(b"[")
            && line.contains(&b']')
            && (contains(line, ":=") || contains(line, "=="))
    })
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Whole {
    Sessions(Vec<Vec<Committed>>),
    Described {
        data: Vec<Vec<Committed>>,
        #[serde(flatten)]
        description: BTreeMap<String, IgnoredAny>,
    },
}

#[derive(Deserialize)]
struct Committed {
    events: Vec<Event>,
    #[serde(default = "committed")]
    committed: bool,
    #[serde(flatten)]
    others: Others,
}

/// The keys of an object that DBCop does not write.
type Others = BTreeMap<String, serde_json::Value>;

fn committed() -> bool {
    true
}

#[derive(Deserialize)]
enum Event {
    Read(Version),
    Write(Version),
    #[serde(untagged)]
    Short(String, Foreign, Foreign),
}

#[derive(Deserialize)]
struct Version {
    variable: Foreign,
    version: Foreign,
    #[serde(flatten)]
    others: Others,
}

/// Parses the whole JSON at once, because it is a single value.
pub fn read_json(source: &mut Source<'_>, recorder: &mut Recorder) -> Result<(), Stop> {
    let place = source.place();
    let whole = serde_json::from_reader(&mut *source).map_err(|error| {
        let column = small(error.column());
        let place = Place { line: error.line().max(1) as u64, column: column.max(1), ..place };
        let reason = error.to_string();
        match reason.split(" at line ").next().unwrap_or_default() {
            _ if error.is_io() => Stop::Io(error.into()),
            _ if error.is_data() => Stop::at(place, "this is not a list of sessions with transactions")
                .suggest("write a transaction as {\"events\":[{\"Write\":{\"variable\":0,\"version\":1}}],\"committed\":true}"),
            reason => Stop::at(place, reason),
        }
    })?;
    let columns = &mut recorder.columns;
    let data = match whole {
        Whole::Sessions(data) => data,
        Whole::Described { data, description } => {
            description.keys().try_for_each(|name| columns.omit(name, place))?;
            data
        }
    };
    let mut skip = |others: Others| {
        others.iter().try_for_each(|(name, value)| columns.skip(name, &value.to_string(), place))
    };
    let mut transactions = Vec::new();
    for (session, all) in (0..).zip(data) {
        for Committed { events, committed, others } in all {
            skip(others)?;
            let micros = events.into_iter().map(|event| {
                let (name, Version { variable, version, others }) = match event {
                    Event::Read(read) => ("r", read),
                    Event::Write(write) => ("w", write),
                    Event::Short(name, variable, version) => {
                        let reason = || format!("an event must be \"r\" or \"w\", not \"{name}\"");
                        let name = ["r", "w"].into_iter().find(|known| name == *known);
                        let name = name.ok_or_else(|| Stop::at(place, reason()))?;
                        (name, Version { variable, version, others: Others::new() })
                    }
                };
                skip(others).map(|()| micro(name, variable.0, version.0))
            });
            let micros = micros.collect::<Result<Vec<_>, _>>()?;
            if !micros.is_empty() {
                transactions.push(Transaction { place, session, committed, micros });
            }
        }
    }
    sessions::record(transactions, recorder)
}

/// Reads the `.hist` notation line by line.
pub(crate) fn read_notation(source: &mut Source<'_>, recorder: &mut Recorder) -> Result<(), Stop> {
    let (mut transactions, mut session, mut line) = (Vec::new(), 0_u32, Vec::new());
    while let Some(place) = source.line(&mut line)? {
        let text = utf8(&line, place)?.trim_end();
        let plain = text.trim_start();
        if plain.is_empty() || plain.starts_with("//") {
            continue;
        }
        if plain.bytes().all(|byte| byte == b'-') {
            session += 1;
            continue;
        }
        let form = Form { place, text };
        let mut at = text.len() - plain.len();
        while at < text.len() {
            let wrong = |at| {
                form.wrong(
                    at,
                    "write a transaction as [x:=1 y==2 z==?], followed by ! if it did not commit",
                )
            };
            let rest = text[at..].strip_prefix('[').ok_or_else(|| wrong(at))?;
            let end = rest.find(']').ok_or_else(|| wrong(text.len()))?;
            let events =
                rest[..end].split_ascii_whitespace().map(event).collect::<Option<Vec<_>>>();
            let micros = events.filter(|all| !all.is_empty()).ok_or_else(|| wrong(at + 1))?;
            let committed = !rest[end + 1..].starts_with('!');
            let place = place.after(&text.as_bytes()[..at]);
            transactions.push(Transaction { place, session, committed, micros });
            let behind = rest[end + 1..].trim_start_matches('!').trim_start();
            at = text.len() - behind.len();
        }
    }
    sessions::record(transactions, recorder)
}

fn event(text: &str) -> Option<Value> {
    let (function, (variable, version)) = match text.split_once(":=") {
        Some(write) => ("w", write),
        None => ("r", text.split_once("==")?),
    };
    let version = match version {
        "?" if function == "r" => Value::Nil,
        version => number(version)?,
    };
    (!variable.is_empty()).then(|| micro(function, variable.into(), version))
}

#[cfg(test)]
mod tests {
    use super::super::tests::{check, refused, unused};

    #[test]
    fn other_keys_are_named_and_refused_if_the_verdict_could_depend_on_them() {
        let text = |other: &str| {
            let write = r#""events":[{"Write":{"variable":0,"version":1}}]"#;
            format!(r#"{{"info":"x","data":[[{{{write},{other}}}]]}}"#)
        };
        unused("rw-register", &text(r#""node":"n1""#), "not used: info, node");
        refused(
            "rw-register",
            &text(r#""aborted":true"#),
            "f:1:1: the field \"aborted\" is not used, but the verdict could depend on its content, such as \
             true: say what it means, as in --field outcome=aborted, or use --field ignore=aborted",
        );
    }

    #[test]
    fn sessions_of_transactions_are_read_from_json_and_from_the_notation() {
        let expected = |x: &str, y: &str| {
            [
                format!(r#"0 txn([["w", {x}, 1]]) ok [["w", {x}, 1]] [0, 1]"#),
                format!(r#"0 txn([["w", {x}, 2]]) fail nil [2, 3]"#),
                format!(
                    r#"1 txn([["r", {x}, nil], ["r", {y}, nil]]) ok [["r", {x}, 1], ["r", {y}, nil]] [4, 5]"#
                ),
            ]
        };
        let compare = |text: &str, expected: [String; 3]| {
            check("rw-register", text, &expected.each_ref().map(String::as_str));
        };
        let sessions = r#"[[{"events":[{"Write":{"variable":0,"version":1}}],"committed":true},
             {"events":[["w",0,2]],"committed":false}],
            [{"events":[{"Read":{"variable":0,"version":1}},{"Read":{"variable":1,"version":null}}],"committed":true}]]"#;
        compare(sessions, expected("0", "1"));
        compare(
            &format!("{{\"params\": {{\"id\": 0}}, \"data\": {sessions}}}"),
            expected("0", "1"),
        );
        let notation = "// one\n[x:=1] [x:=2]!\n\n---\n[x==1 y==?]";
        compare(notation, expected("\"x\"", "\"y\""));
    }

    #[test]
    fn a_mistake_is_refused_at_its_place() {
        let says = "write a transaction as [x:=1 y==2 z==?], followed by ! if it did not commit";
        refused("rw-register", "[x:=1]\n [x=2]", &format!("f:2:3: {says}"));
        refused("rw-register", "[x:=1]\n[x:=2", &format!("f:2:6: {says}"));
        refused("rw-register", "[x:=1]\n[x:=2] 7", &format!("f:2:8: {says}"));
    }
}
