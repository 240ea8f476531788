//! `wrack play`: sandboxes and exercises through their JSON, and the server around them.

mod built_in;
mod exercise;
mod generated;
mod laws;
mod sandbox;
pub(crate) mod server;
mod team;

use serde_json::{Value, json};

/// A request with this command, and the default view.
fn request(command: Value) -> wrack_play::Request {
    serde_json::from_value(json!({ "command": command })).unwrap()
}

/// A part of a response.
fn part<'a>(response: &'a Value, id: &str) -> &'a str {
    response["parts"][id].as_str().unwrap()
}

/// The commands of the buttons and sliders in some HTML. A slider's command has the second of its values.
fn commands(html: &str) -> Vec<Value> {
    let attribute = |rest: &str| rest.split('"').next().unwrap().replace("&#34;", "\"");
    let one = |rest: &str| {
        let mut command: Value = serde_json::from_str(&attribute(rest)).unwrap();
        if let Some((_, stops)) = rest.split_once("data-stops=\"") {
            let stops = attribute(stops);
            command["value"] = stops.split('|').nth(1).into();
        }
        command
    };
    html.split("data-command=\"").skip(1).map(one).collect()
}

fn has_all_cases() -> bool {
    std::env::var_os("WRACK_ALL_CASES").is_some()
}
