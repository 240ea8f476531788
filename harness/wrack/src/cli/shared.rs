//! Flags that several commands have.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use wrack_history::catalogue::EngineInfo;
use wrack_runner::engines;

use super::TimeKind;
use super::values::engine;

/// A running system in the place of the design.
#[derive(Debug, Default, Args)]
pub struct Running {
    /// Running system to test instead of the design: a system file, or a name of `wrack list systems`
    #[arg(long, value_name = "SYSTEM", conflicts_with = "engine")]
    #[arg(help_heading = "Real programs")]
    pub system: Option<PathBuf>,
    /// Virtual or wall-clock time for the system; by default virtual in a search by `sweep` or `gate`, else as its file says, or real
    #[arg(long, value_enum, help_heading = "Real programs")]
    pub time: Option<TimeKind>,
    /// Start the members of the system on this machine's network, where links fail only if the system has `ports`
    #[arg(long, help_heading = "Real programs")]
    pub no_isolation: bool,
    /// Public address of a running system that clients may use; loopback and private addresses need no permission
    #[arg(long, value_name = "HOST", help_heading = "Real programs")]
    pub allow: Vec<String>,
}

/// The scenarios that a command runs.
#[derive(Debug, Args)]
pub struct Scenarios {
    /// Scenarios: files, folders, or names such as raft/leader-isolated
    ///
    /// A name is resolved in this order: a file of that name without .toml in the working folder or in its folder
    /// `scenarios`; a built-in scenario; a family of built-in scenarios, such as raft. `wrack list scenarios` shows
    /// all. An argument that ends in .toml or begins with ./ is always a path.
    #[arg(required = true, value_name = SCENARIO)]
    pub paths: Vec<PathBuf>,
}

/// Names of [`Scenarios`] and of playlists in help and messages.
pub const SCENARIO: &str = "SCENARIO";
pub const PLAYLIST: &str = "PLAYLIST";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// Text
    #[default]
    Human,
    /// One JSON document
    Json,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum TableFormat {
    /// Text
    #[default]
    Human,
    /// One JSON document
    Json,
    /// A table of Markdown
    Markdown,
}

/// How many seeds run at the same time.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct Jobs {
    /// Number of parallel runs; by default one per core
    #[arg(long = "jobs", id = "jobs", value_name = "N")]
    pub count: Option<NonZeroUsize>,
}

/// The engine of a run.
#[derive(Clone, Copy, Debug, Args)]
pub struct On {
    /// Engine that runs the nodes (`wrack list engines`)
    #[arg(long, value_name = "E", default_value = engines::SIM.name, value_parser = engine())]
    pub engine: &'static EngineInfo,
}

/// The engine of a repeated run.
#[derive(Clone, Copy, Debug, Args)]
pub struct OnAgain {
    /// Engine that runs the nodes; by default the engine of the result
    #[arg(long, value_name = "E", value_parser = engine())]
    pub engine: Option<&'static EngineInfo>,
}
