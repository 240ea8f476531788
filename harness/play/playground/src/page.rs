//! The HTML file of the playground.

use crate::scenarios;

const HTML: &str = include_str!("../web/chooser.html");
const STYLE: &str = include_str!("../web/playground.css");
const SCRIPT: &str = include_str!("../web/page.js");
const WORKER: &str = concat!(
    "'use strict';\n",
    include_str!("../web/simulator.js"),
    include_str!("../web/worker.js"),
);

/// The whole page. `module` is this WebAssembly module, compressed with gzip and encoded as Base64.
pub fn render(module: &str) -> String {
    let data =
        serde_json::json!({ "scenarios": scenarios::ALL, "worker": WORKER, "module": module });
    // Without `<`, no text can end the element.
    let data = data.to_string().replace('<', "\\u003c");
    let html = format!("{HTML}<script type=\"application/json\" id=\"bundle\">{data}</script>\n");
    wrack_reports::play::playground_page(&html, STYLE, SCRIPT)
}
