//! A compiled node for `echo` and `broadcast`, to measure the speed of Wrack rather than that of an interpreter.

use std::collections::BTreeSet;
use std::io::{BufRead, Write};

use serde_json::{Value, json};

fn main() -> std::io::Result<()> {
    let (mut me, mut nodes) = (Value::Null, Vec::new());
    let mut messages = BTreeSet::new();
    let mut output = std::io::BufWriter::new(std::io::stdout().lock());
    let mut input = std::io::stdin().lock();
    let mut line = String::new();
    while input.read_line(&mut line)? > 0 {
        let request: Value = serde_json::from_str(&line)?;
        line.clear();
        let (client, body) = (&request["src"], &request["body"]);
        let kind = body["type"].as_str().unwrap_or_default();
        let mut reply = json!({ "type": format!("{kind}_ok"), "in_reply_to": body["msg_id"] });
        match kind {
            "init" => {
                me = body["node_id"].clone();
                nodes = body["node_ids"].as_array().cloned().unwrap_or_default();
            }
            "echo" => reply["echo"] = body["echo"].clone(),
            "read" => reply["messages"] = json!(messages),
            "broadcast" => {
                let is_new = messages.insert(body["message"].as_i64());
                // Only a client waits for an answer.
                let is_client = !body["msg_id"].is_null();
                for node in nodes.iter().filter(|node| is_new && is_client && **node != me) {
                    let body = json!({ "type": "broadcast", "message": body["message"] });
                    writeln!(output, "{}", json!({ "src": me, "dest": node, "body": body }))?;
                }
                if !is_client {
                    continue;
                }
            }
            _ => {}
        }
        writeln!(output, "{}", json!({ "src": me, "dest": client, "body": reply }))?;
        output.flush()?;
    }
    Ok(())
}
