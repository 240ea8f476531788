//! Converts the synthetic histories of the conformance data to the format `records`.
//!
//! ```text
//! {"meta":{"obj":"cas","linearizable":true}}
//! {"p":3,"f":"cas","c":2,"r":9,"s":"fail","a":[5,3]}
//! {"p":0,"c":0,"r":3,"s":"ok","t":[["r",5,[]],["a",6,1]]}
//! ```
//! The conformance tests include this file with `#[path]`.

use std::io::{self, BufRead, Write};

use serde::Deserialize;
use serde_json::{Value, json};

/// An operation or a transaction.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    #[serde(rename = "p")]
    process: u32,
    /// A transaction has none.
    #[serde(rename = "f")]
    function: Option<String>,
    /// For a set, this is the element.
    #[serde(rename = "k")]
    key: Option<Value>,
    #[serde(rename = "a")]
    argument: Option<Value>,
    #[serde(rename = "o")]
    result: Option<Value>,
    #[serde(rename = "t")]
    micro_operations: Option<Value>,
    /// A rank, which becomes a time in milliseconds.
    #[serde(rename = "c")]
    call: u64,
    #[serde(rename = "r")]
    completion: Option<u64>,
    /// `ok`, `fail` or `info`.
    #[serde(rename = "s")]
    outcome: String,
}

/// Writes one record for each line except `meta`.
pub fn convert(from: impl BufRead, mut to: impl Write) -> io::Result<()> {
    for line in from.lines() {
        let line = line?;
        if !line.starts_with(r#"{"meta""#) {
            writeln!(to, "{}", record(serde_json::from_str(&line)?))?;
        }
    }
    Ok(())
}

fn record(mut line: Line) -> Value {
    let function = line.function.as_deref().unwrap_or("txn");
    if matches!(function, "add" | "rem" | "has") {
        line.argument = line.key.take();
    }
    // A failed cas has observed another value.
    if function == "cas" && line.outcome != "info" {
        line.result = Some((line.outcome == "ok").into());
        line.outcome = "ok".into();
    }
    let mut record = json!({
        "process": line.process,
        "f": function,
        "outcome": line.outcome,
        "call_ms": line.call,
        "return_ms": line.completion,
    });
    let optional = [
        ("key", line.key),
        ("argument", line.argument),
        ("result", line.result),
        ("value", line.micro_operations),
    ];
    for (field, value) in optional {
        if let Some(value) = value {
            record[field] = value;
        }
    }
    record
}
