//! Sandboxes and game days that people play.
//!
//! Each move is added to the text of a scenario, which then runs again from
//! second 0, and the page shows that run up to the current time. The past stays the same because runs are deterministic, and
//! the scenario's text is the file that repeats the session.
//!
//! The offline pages of a game day are exported from here, with the same score. `wrack-reports` only draws the pages.
//!
//! This crate opens no file or socket and reads no clock, so that the server and the playground can both use it.

mod clock;
mod day;
mod inspector;
mod moves;
mod protocol;
mod sandbox;
mod score;
mod settings;
mod stage;

pub use day::{
    ActionEffect, Day, DayRecord, Finding, Flaw, GeneratedDay, Mode, PlayedStep, Postmortem,
    export_step, generate, try_actions,
};
pub use protocol::{Request, Response};
pub use sandbox::{Sandbox, SandboxRecord};
pub use score::{Impact, Mitigation, Score};
pub use stage::Fit;
pub use wrack_reports::play::{Role, page};

/// Why a command was not carried out, in words for the person who sent it.
pub type Refusal = String;

/// Why a sandbox cannot have real programs or a tokio service.
pub const ONLY_DESIGNS: &str = "a sandbox needs a design or an architecture, because each move runs the scenario again; \
                                real programs can be played as a step of a game day, in virtual time";
