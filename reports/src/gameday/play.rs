//! The page of `wrack play`, and the parts of it that change while somebody plays.
//!
//! The server, or the simulator in the playground, renders each part as HTML. The script only sends commands and swaps
//! the parts. A part for the team takes the current time, and contains nothing later.

mod calls;
mod charts;
mod inspector;
mod panels;
mod postmortem;

use askama::Template;

pub use super::choices::{Choice, ChoiceOutcome};
pub use super::comparison::Comparison;
pub use super::dashboard::{COMPLAINTS, EVENT_LAG, LATENCY, QUEUE_DEPTH};
pub use super::evidence::Evidence;
pub use super::figures::{Figure, Recording};
pub use super::logs::{Level, server_lines};
pub use super::system::Sight;
pub use crate::error_budget::counted_ns;
use crate::html::frame::hash;
pub use charts::{Charts, FiredAlert};
pub use inspector::{LogQuery, SettingRow, changes, log, map, query, settings};
pub use panels::{
    Button, Controls, Facilitation, Head, History, HistoryRow, Notes, Slider, verdict,
};
pub use postmortem::{ActionItem, Moment, PostmortemPage, PostmortemStep};

const STYLE: &str = concat!(
    include_str!("../../templates/colors.css"),
    include_str!("../../templates/gameday-page.css"),
    include_str!("../../templates/graph.css"),
    include_str!("../../templates/gameday-board.css"),
    include_str!("../../templates/gameday-system.css"),
    include_str!("../../templates/play.css"),
);
const STYLE_OF_FAULTS: &str = include_str!("../../templates/graph-faults.css");
const SCRIPT: &str = concat!(
    "'use strict';\n",
    include_str!("../../templates/scripts/readout.js"),
    include_str!("../../templates/scripts/play.js"),
);

/// Who looks at a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Somebody who plays with a scenario, and sees everything.
    Sandbox,
    /// The responders of a game day.
    Team,
    /// The facilitator of a game day, who also has the answers.
    Facilitator,
}

/// The page before its first request. It contains no text of a scenario or a game day.
#[derive(Template)]
#[template(path = "play.html")]
struct Page<'a> {
    role: Role,
    style: &'a str,
    script: &'a str,
    /// The HTML that the playground adds above the sandbox.
    playground: Option<&'a str>,
}

/// The page for a role. Its script posts its requests to the relative URL `api`.
pub fn page(role: Role) -> String {
    let of_faults = if role == Role::Team { "" } else { STYLE_OF_FAULTS };
    Page { role, style: &[STYLE, of_faults].concat(), script: SCRIPT, playground: None }.to_string()
}

/// The sandbox's page with the playground's additions, which are trusted and not escaped.
///
/// The script runs before the page's own script, and must define `wrackTransport`. The page may compile WebAssembly and
/// start a worker from a blob, but it cannot connect to any server.
pub fn playground_page(html: &str, style: &str, script: &str) -> String {
    Page {
        role: Role::Sandbox,
        style: &[STYLE, STYLE_OF_FAULTS, style].concat(),
        script: &["'use strict';\n", script, SCRIPT].concat(),
        playground: Some(html),
    }
    .to_string()
}

/// A time on the clock of a run: `12.3 s`.
pub fn clock(ns: u64) -> String {
    let tenths = ns / 100_000_000;
    format!("{}.{} s", tenths / 10, tenths % 10)
}
