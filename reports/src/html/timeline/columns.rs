//! All operations of a run as compressed columns for the script of a page. Nothing is cut off, and 100,000
//! operations take less than a megabyte.
//!
//! Shape before compression (raw deflate) and base64: one line of JSON with the names of clients, keys,
//! functions and texts, then the columns. Each column is a sequence of variable-length integers with 7 bits
//! a byte, lowest first.
//!
//! | column | value |
//! |---|---|
//! | invoke | microseconds since the previous operation's invocation, in zigzag encoding |
//! | took | microseconds plus 1; 0 if the operation never completed |
//! | process, client, key, function | numbers; the last three index the names |
//! | outcome | 0 ok, 1 fail, 2 info |
//! | argument, result | index into the texts |

use std::collections::BTreeMap;
use std::io::Write as _;

use base64::Engine;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use serde::Serialize;
use wrack_history::{Moment, Operation, Run};

use crate::text;

/// Longer arguments and results are clipped.
const VALUE_CHARS_MAX: usize = 80;
/// Limits the size of the page: texts beyond this number are all written as `…`.
const TEXTS_MAX: usize = 150_000;
const US: u64 = 1_000;

#[derive(Serialize)]
struct Head<'a> {
    count: usize,
    clients: Vec<String>,
    keys: Vec<String>,
    functions: Vec<String>,
    texts: Vec<String>,
    columns: [&'a str; 9],
}

/// Numbers names in order of first use.
#[derive(Default)]
struct Names {
    numbers: BTreeMap<String, u64>,
    names: Vec<String>,
}

impl Names {
    fn number(&mut self, name: &str) -> u64 {
        if let Some(number) = self.numbers.get(name) {
            return *number;
        }
        let number = self.names.len() as u64;
        self.numbers.insert(name.to_owned(), number);
        self.names.push(name.to_owned());
        number
    }
}

/// The packed columns as base64 text; empty without operations.
pub(crate) fn packed(run: &Run) -> String {
    let operations = &run.history.operations;
    if operations.is_empty() {
        return String::new();
    }
    let (mut keys, mut functions, mut texts) =
        (Names::default(), Names::default(), Names::default());
    let mut columns: [Vec<u8>; 9] = Default::default();
    let mut before = 0;
    for operation in operations {
        let invoke = (operation.invoke.ns / US) as i64;
        let row = [
            zigzag(invoke - before),
            took(operation),
            u64::from(operation.process),
            u64::from(operation.session),
            keys.number(&operation.key),
            functions.number(&operation.function),
            operation.outcome as u64,
            value(&mut texts, &operation.argument),
            value(&mut texts, &operation.result),
        ];
        before = invoke;
        for (column, number) in columns.iter_mut().zip(row) {
            push(column, number);
        }
    }
    let clip = |names: Names| names.names.iter().map(|name| text::label(name)).collect();
    let servers = run.nodes.len().saturating_sub(run.clients as usize);
    let head = Head {
        count: operations.len(),
        clients: run.nodes.iter().skip(servers).map(|name| text::label(name)).collect(),
        keys: clip(keys),
        functions: clip(functions),
        texts: texts.names,
        columns: [
            "invoke", "took", "process", "client", "key", "function", "outcome", "argument",
            "result",
        ],
    };
    pack(&head, &columns)
}

fn pack(head: &Head<'_>, columns: &[Vec<u8>]) -> String {
    const NEVER_FAILS: &str = "compressing into memory does not fail";
    let mut packed = DeflateEncoder::new(Vec::new(), Compression::new(6));
    serde_json::to_writer(&mut packed, head).expect(NEVER_FAILS);
    packed.write_all(b"\n").expect(NEVER_FAILS);
    for column in columns {
        packed.write_all(column).expect(NEVER_FAILS);
    }
    base64::engine::general_purpose::STANDARD.encode(packed.finish().expect(NEVER_FAILS))
}

fn value(texts: &mut Names, value: &wrack_history::Value) -> u64 {
    if value.is_nil() {
        return texts.number("");
    }
    let words = match texts.names.len() < TEXTS_MAX {
        true => text::clip(&value.to_string(), VALUE_CHARS_MAX),
        false => "…".into(),
    };
    texts.number(&words)
}

fn took(operation: &Operation) -> u64 {
    match operation.complete {
        Moment::NEVER => 0,
        complete => complete.ns.saturating_sub(operation.invoke.ns) / US + 1,
    }
}

fn zigzag(number: i64) -> u64 {
    ((number << 1) ^ (number >> 63)).cast_unsigned()
}

fn push(column: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        column.push(number as u8 | 0x80);
        number >>= 7;
    }
    column.push(number as u8);
}

#[cfg(test)]
mod tests {
    use super::{push, zigzag};

    #[test]
    fn numbers_are_written_seven_bits_a_byte() {
        let bytes = |number| {
            let mut column = Vec::new();
            push(&mut column, number);
            column
        };
        assert_eq!(bytes(0), [0]);
        assert_eq!(bytes(127), [127]);
        assert_eq!(bytes(300), [0xac, 0x02]);
        assert_eq!([0, -1, 1, -2].map(zigzag), [0, 1, 2, 3]);
    }
}
