//! The flags of `wrack gameday`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::{Format, Jobs, On, PLAYLIST, Running};

#[derive(Debug, Subcommand)]
pub enum Gameday {
    /// Write the briefing of the team, with symptoms only, and the page of the facilitator, with answers
    Brief(GamedayBrief),
    /// Run the checks and every step, and write the dashboards, the report and gameday.json
    ///
    /// The day ends early if a check fails or a stop condition holds; the output lists the steps that did not run.
    /// On a running system, each step is run once.
    Run(GamedayRun),
    /// Write the post-mortem from the results of `run`: metrics, charts, timeline and actions
    Postmortem(GamedayPage),
}

/// Default output folder of the pages of a game day.
pub const GAMEDAY_OUT: &str = "wrack-gameday";

#[derive(Debug, Args)]
pub struct GamedayPage {
    /// Playlist: a file or a name such as leaders-go-away
    #[arg(value_name = PLAYLIST)]
    pub playlist: PathBuf,
    /// Output folder
    #[arg(long, value_name = "DIR", default_value = GAMEDAY_OUT)]
    pub out: PathBuf,
    /// Rewrite the page each time the playlist or one of its scenarios is saved
    #[arg(long)]
    pub watch: bool,
}

#[derive(Debug, Args)]
pub struct GamedayBrief {
    #[command(flatten)]
    pub page: GamedayPage,
    /// Running system of the day, if its scenarios have no design: a system file, or a name of `wrack list systems`
    #[arg(long, value_name = "SYSTEM")]
    pub system: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct GamedayRun {
    #[command(flatten)]
    pub page: GamedayPage,
    #[command(flatten)]
    pub on: On,
    #[command(flatten)]
    pub running: Running,
    #[command(flatten)]
    pub jobs: Jobs,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}
