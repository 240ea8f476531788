//! Sandboxes and game days that people play.
//!
//! Nothing runs while somebody looks at the page. Each move is added to the text of a scenario, which then runs again from
//! second 0, and the page shows that run up to the current time. The past stays the same because runs are deterministic, and
//! the scenario's text is the file that repeats the session.
//!
//! This crate opens no file or socket and reads no clock, so that the server and the playground can both use it.

mod clock;
mod day;
mod inspector;
mod moves;
mod protocol;
mod sandbox;
mod settings;
mod stage;

pub use day::{Day, DayRecord};
pub use protocol::{Request, Response};
pub use sandbox::{Sandbox, SandboxRecord};
pub use wrack_reports::play::{Role, page};

/// Why a command was not carried out, in words for the person who sent it.
pub type Refusal = String;

/// Why real programs and tokio services cannot be played.
pub const ONLY_DESIGNS: &str = "only designs on the simulator can be played, because each move runs the scenario again; \
                                to test a runbook on real programs, write its steps as `[[action]]` sections";
