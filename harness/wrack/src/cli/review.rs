//! The arguments of `wrack review`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use super::values::{shard, time};
use super::{Jobs, Overrides, SCENARIO, TableFormat};

#[derive(Debug, Args)]
pub struct Review {
    /// A scenario with an architecture: a file, or a name such as architectures/shop
    #[arg(value_name = SCENARIO)]
    pub file: PathBuf,
    #[command(flatten)]
    pub set: Overrides,
    /// Do not look for fixes, which take most of the time
    #[arg(long)]
    pub no_fixes: bool,
    /// Start no further run after this much real time: 10m
    #[arg(long, value_name = "TIME", value_parser = time, help_heading = "Large reviews")]
    pub time_limit: Option<Duration>,
    /// Like --time-limit, but in CPU time of all jobs together
    #[arg(long, value_name = "TIME", value_parser = time, help_heading = "Large reviews")]
    pub cpu_limit: Option<Duration>,
    /// Use the runs that an earlier review has left in the output folder
    #[arg(long, help_heading = "Large reviews")]
    pub resume: bool,
    /// Run only the I-th of N parts of the experiments, and store them for --runs-from
    #[arg(long, value_name = "I/N", value_parser = shard, help_heading = "Large reviews")]
    pub shard: Option<(u64, u64)>,
    /// Use the runs in the output folder of a shard or another review; can be repeated
    #[arg(long, value_name = "DIR", help_heading = "Large reviews")]
    pub runs_from: Vec<PathBuf>,
    #[command(flatten)]
    pub jobs: Jobs,
    /// Output folder
    #[arg(long, value_name = "DIR", default_value = "wrack-review", help_heading = "Output")]
    pub out: PathBuf,
    /// Open the page in a browser
    #[arg(long, help_heading = "Output")]
    pub open: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t, help_heading = "Output")]
    pub format: TableFormat,
}
