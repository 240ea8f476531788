//! The JSON that the page sends and gets. It is private to one version of Wrack.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_history::duration::MILLISECOND;
use wrack_reports::play::{Button, Level};
use wrack_scenario::FailureKind;

use crate::Refusal;
use crate::moves::Move;

/// What a page wants to see, after an optional command.
#[derive(Debug, Deserialize)]
pub struct Request {
    #[serde(default)]
    pub(crate) view: View,
    pub(crate) command: Option<Command>,
    /// The name that the player has entered.
    pub(crate) player: Option<String>,
}

/// The state of a page's inspector. Each person has their own.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct View {
    /// A node, `clients`, or nothing.
    pub node: String,
    pub tab: Tab,
    pub level: LogLevel,
    pub search: String,
    pub key: String,
    pub before_ms: Option<u64>,
    /// In an exercise, an earlier time that only this page shows.
    pub at_ms: Option<u64>,
}

impl View {
    /// The time that the page shows, which is never in the future.
    pub(crate) fn shown_ns(&self, now_ns: u64) -> u64 {
        self.at_ms.map_or(now_ns, |ms| ms.saturating_mul(MILLISECOND).min(now_ns))
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Tab {
    #[default]
    Log,
    Charts,
    Settings,
    Changes,
    Query,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum LogLevel {
    Debug,
    #[default]
    Info,
    Warning,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "kebab-case")]
pub(crate) enum Command {
    /// Somebody has changed the view.
    Look,
    Act(Move),
    /// Ends a lasting move now.
    End {
        index: usize,
    },
    /// Removes a move from a sandbox, or cancels an action of an exercise before it takes effect.
    Undo {
        index: usize,
    },
    /// Removes all moves from a sandbox.
    Reset,
    /// Cuts a link of a sandbox, or restores it.
    ToggleLink {
        ends: [String; 2],
    },
    Save,
    Acknowledge,
    Diagnose {
        #[serde(default)]
        text: String,
        #[serde(default)]
        component: String,
        kind: Option<FailureKind>,
    },
    Note {
        text: String,
    },
    Item {
        text: String,
        owner: String,
    },
    /// Changes to the step with this index.
    Step {
        index: usize,
    },
    Hint,
    /// The facilitator writes to the team.
    Message {
        text: String,
    },
    Reveal,
    /// Shows the revealed answer to the team.
    Share,
    #[serde(untagged)]
    Time(TimeCommand),
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "kebab-case")]
pub(crate) enum TimeCommand {
    Play,
    Pause,
    Speed { factor: u64 },
    Seek { to_ms: u64 },
    Skip { by_ms: i64 },
}

/// The current state of a page.
#[derive(Debug, Serialize)]
pub struct Response {
    pub(crate) clock: ClockView,
    /// The names that the inspector offers.
    pub(crate) nodes: Vec<String>,
    pub(crate) alerts: String,
    pub(crate) is_firing: bool,
    /// HTML, by the id of the element that shows it.
    pub(crate) parts: BTreeMap<&'static str, String>,
    /// Why the command was refused.
    pub problem: Option<Refusal>,
    pub(crate) download: Option<Download>,
}

#[derive(Debug, Serialize)]
pub(crate) struct ClockView {
    pub now_ms: u64,
    pub end_ms: u64,
    pub axis_ms: u64,
    pub is_running: bool,
    pub speed: u64,
    /// The real time that is left, in words.
    pub pace: String,
    /// Whether it will start when the first player joins.
    pub is_waiting: bool,
    pub can_control: bool,
    pub can_rewind: bool,
}

/// A file that the browser saves.
#[derive(Debug, Serialize)]
pub(crate) struct Download {
    pub name: String,
    pub text: String,
}

impl Command {
    pub(crate) fn to_json(&self) -> String {
        serde_json::to_string(self).expect("a command is plain data")
    }

    /// A button that sends it.
    pub fn button(&self, label: impl Into<String>, note: impl Into<String>) -> Button {
        Button { label: label.into(), note: note.into(), command: self.to_json(), question: None }
    }
}

impl From<LogLevel> for Level {
    fn from(level: LogLevel) -> Self {
        match level {
            LogLevel::Debug => Self::Debug,
            LogLevel::Info => Self::Info,
            LogLevel::Warning => Self::Warning,
        }
    }
}
