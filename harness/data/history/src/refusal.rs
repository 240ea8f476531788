//! Why a run did not take place.

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::duration::seconds;

/// Why a run did not begin, or was given up.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Error)]
pub enum Refusal {
    /// What is tested did not start. If a member exited, the text has its last log lines.
    #[error("{0}")]
    NotStarted(String),
    /// The description does not fit the system. The text shows the exchange, and what to change.
    #[error("the system file does not fit the system, as its smoke test shows:\n{0}")]
    Unfit(String),
    /// A failpoint names no function of the system, or several; or a variable of Wrack has no valid value.
    #[error("{0}")]
    Misnamed(String),
    /// This machine cannot run programs in virtual time.
    #[error("virtual time is not available: {0}")]
    NoVirtualTime(String),
    /// A program for Maelstrom does not only react to messages.
    #[error("{0}: set `timers = true`, or use real time")]
    NeedsTimers(String),
    /// A program for Maelstrom expects that its nodes are numbered from 0.
    #[error("{0}: use `numbered_from = 0`")]
    NeedsN0(String),
    /// The supervisor of virtual time could not go on.
    #[error("the run was given up at {}: {why}", seconds(*at_ns))]
    GivenUp {
        /// The time of the run until then; 0 if it had not begun.
        at_ns: u64,
        /// What happened.
        why: String,
    },
}

impl Refusal {
    /// The same with its own text changed, for example to remove secrets.
    #[must_use]
    pub fn map(mut self, change: impl FnOnce(&str) -> String) -> Self {
        let (Self::NotStarted(why)
        | Self::Unfit(why)
        | Self::Misnamed(why)
        | Self::NoVirtualTime(why)
        | Self::NeedsTimers(why)
        | Self::NeedsN0(why)
        | Self::GivenUp { why, .. }) = &mut self;
        *why = change(why);
        self
    }
}

impl From<String> for Refusal {
    fn from(why: String) -> Self {
        Self::NotStarted(why)
    }
}
