//! The flags of `wrack play`.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Args;
use wrack_history::Seed;

use super::{Overrides, TimeKind};

#[derive(Debug, Args)]
pub struct Play {
    /// Scenario or game day: a file, or a name such as retries/retry-storm or on-call
    #[arg(value_name = "SCENARIO_OR_DAY")]
    pub file: PathBuf,
    /// Variant of a scenario; by default the reference
    #[arg(long, value_name = "NAME")]
    pub variant: Option<String>,
    /// Seed of a scenario; by default the seed in its file, or 0. With --generate, it selects the day; by default the last one, or a random one
    #[arg(long, value_name = "N")]
    pub seed: Option<Seed>,
    #[command(flatten)]
    pub set: Overrides,
    /// Generate a game day with a new incident from an architecture
    #[arg(long, conflicts_with_all = ["variant", "system"])]
    pub generate: bool,
    /// Play a game day in practice mode, in which the team can pause and rewind
    #[arg(long)]
    pub practice: bool,
    /// Real programs for a game day, which run in virtual time: a system file, or a name of `wrack list systems`
    #[arg(long, value_name = "SYSTEM")]
    pub system: Option<PathBuf>,
    /// The time of real programs; only virtual time can be played
    #[arg(long, value_enum)]
    pub time: Option<TimeKind>,
    /// Address to listen on, such as 0.0.0.0:8080 for a team on other machines; by default a free port on loopback
    #[arg(long, value_name = "IP:PORT")]
    pub listen: Option<SocketAddr>,
    /// A host name under which browsers reach the server; `localhost` needs no flag
    #[arg(long, value_name = "HOST")]
    pub allow_host: Vec<String>,
    /// Folder in which sessions are stored
    #[arg(long, value_name = "DIR", default_value = "wrack-play")]
    pub out: PathBuf,
    /// Start a new session with new URLs; the file of the earlier session is renamed
    #[arg(long)]
    pub fresh: bool,
    /// Open the sandbox, or the team's page, in a browser
    #[arg(long)]
    pub open: bool,
}
