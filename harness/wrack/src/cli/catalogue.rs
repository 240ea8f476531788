//! The flags of the commands that list or test what Wrack contains.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};

use super::values::{seeds, time};
use super::{Format, Jobs, On, SCENARIO, TableFormat};

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Kind {
    Designs,
    Variants,
    Faults,
    Guarantees,
    Workloads,
    Models,
    Metrics,
    Scenarios,
    Gamedays,
    Systems,
    Engines,
    Formats,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum SchemaKind {
    Scenario,
    Policy,
    Gameday,
    System,
}

#[derive(Debug, Args)]
pub struct Scoreboard {
    /// Only this design
    pub design: Option<String>,
    /// Scenarios: files, folders or names; by default all of `wrack list scenarios`
    #[arg(long, value_name = SCENARIO)]
    pub scenarios: Vec<PathBuf>,
    /// Range of seeds; B is excluded. With `--unaided`, searches begin at A and use as many as they need
    #[arg(long, value_name = "A..B", default_value = "0..20", value_parser = seeds)]
    pub seeds: Range<u64>,
    /// Repeat each scenario with faults at random times instead of at chosen events, and show how many seeds
    /// still find the anomaly
    #[arg(long)]
    pub undirected: bool,
    /// Measure the search without a scenario instead: runs and CPU time until it finds any anomaly
    #[arg(long, conflicts_with_all = ["scenarios", "undirected"])]
    pub unaided: bool,
    /// Number of searches for each variant, with `--unaided`
    #[arg(long, value_name = "N", default_value_t = 3, requires = "unaided",
        value_parser = clap::value_parser!(u64).range(1..))]
    pub searches: u64,
    /// CPU time after which a search gives up, with `--unaided`
    #[arg(long, value_name = "TIME", default_value = "20s", requires = "unaided", value_parser = time)]
    pub time_limit: Duration,
    #[command(flatten)]
    pub jobs: Jobs,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: TableFormat,
    #[command(flatten)]
    pub on: On,
}

#[derive(Debug, Args)]
pub struct References {
    /// Scenarios: files, folders or names; by default all of `wrack list scenarios`
    #[arg(value_name = SCENARIO)]
    pub scenarios: Vec<PathBuf>,
    /// Range of seeds; B is excluded
    #[arg(long, value_name = "A..B", default_value = "0..100", value_parser = seeds)]
    pub seeds: Range<u64>,
    /// Output folder for scenarios that reproduce an anomaly
    #[arg(long, value_name = "DIR", default_value = "wrack-out/references")]
    pub out: PathBuf,
    #[command(flatten)]
    pub jobs: Jobs,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}
