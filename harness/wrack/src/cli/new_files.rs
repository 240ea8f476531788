//! The flags of the commands that create files and projects.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

use super::SCENARIO;

#[derive(Debug, Args)]
pub struct New {
    /// Name: `my-scenario` or `folder/my-scenario`, or a compose file; a copy by default keeps the name of the original
    #[arg(required_unless_present_any = ["from", "architecture", "traces", "manifests"])]
    pub name: Option<String>,
    /// Create an architecture instead: services, caches and stores, with a fault and an SLO
    #[arg(long, conflicts_with_all = ["from", "gameday", "system"])]
    pub architecture: bool,
    /// Draft the architecture from exported traces: files or folders with the JSON of OTLP, Jaeger or Zipkin
    #[arg(long, value_name = "FILE", num_args = 1.., conflicts_with_all = ["from", "gameday", "system"])]
    pub traces: Vec<PathBuf>,
    /// Draft the architecture from Kubernetes manifests, and bind its services to them: files or folders
    #[arg(long, value_name = "FILE", num_args = 1.., conflicts_with_all = ["from", "gameday", "system"])]
    pub manifests: Vec<PathBuf>,
    /// Create a game day instead: a playlist and the scenario that it runs
    #[arg(long, conflicts_with = "from")]
    pub gameday: bool,
    /// Create a system file instead, and a small HTTP service that it starts
    #[arg(long = "service", conflicts_with_all = ["from", "gameday"])]
    pub system: bool,
    /// Scenario or game day to copy: a file or a name such as raft/leader-isolated; or a compose file to describe
    #[arg(long = "copy", value_name = SCENARIO)]
    pub from: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct Init {
    /// Folder of the project; the package gets the same name
    pub dir: PathBuf,
    /// Source of the dependency on Wrack; by default the git revision, clone or crate version that built this program
    #[arg(long, value_name = "PATH|GIT|VERSION")]
    pub wrack: Option<String>,
    /// Add the configuration for this CI system
    #[arg(long, value_enum)]
    pub ci: Option<CiSystem>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum CiSystem {
    /// GitHub Actions
    Github,
    /// GitLab CI
    Gitlab,
}
