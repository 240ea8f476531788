//! Reads `healthcheck`. What it lacks comes from the image.

use super::node::{Node, Value, Wrong};
use super::service::texts;
use super::table::Table;
use crate::system::Health;

pub(super) fn read(service: &mut Table<'_>) -> Health {
    let mut table = service.table("healthcheck");
    let is_disabled = table.read("disable", Node::flag).unwrap_or(false);
    let test = table.read("test", test).flatten();
    // For Docker, 0 is no value.
    let mut duration = |key| table.read(key, Node::duration).filter(|ns| *ns > 0);
    let health = Health {
        test: if is_disabled { Some(Vec::new()) } else { test },
        interval_ns: duration("interval"),
        timeout_ns: duration("timeout"),
        start_period_ns: duration("start_period"),
        start_interval_ns: duration("start_interval"),
        retries: table.read("retries", Node::whole).filter(|count| *count > 0),
    };
    table.finish();
    health
}

/// The words of the command; `None` for that of the image.
fn test(node: &Node) -> Result<Option<Vec<String>>, Wrong> {
    let in_shell = |script: String| vec!["/bin/sh".into(), "-c".into(), script];
    let words = match (&node.value, node.items()) {
        (Value::Text(script), _) => in_shell(script.clone()),
        (_, []) => return Ok(None),
        (_, [form, rest @ ..]) => match form.choice("form", &["CMD", "CMD-SHELL", "NONE"])? {
            "NONE" => Vec::new(),
            _ if rest.is_empty() => return Err(form.place.wrong("no command", "add its words")),
            "CMD" => texts(rest)?,
            _ => in_shell(texts(rest)?.join(" ")),
        },
    };
    Ok(Some(words))
}
