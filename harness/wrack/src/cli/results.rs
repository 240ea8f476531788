//! The flags of the commands that take a stored result.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};
use wrack_history::Seed;

use super::values::{event, time};
use super::{Format, Jobs, OnAgain};

#[derive(Debug, Args)]
pub struct Replay {
    /// Folder of a result, or a scenario: a file or a name such as raft/leader-isolated
    #[arg(value_name = "RESULT|SCENARIO")]
    pub path: PathBuf,
    /// Seed of a scenario; by default the seed in its file, or 0
    #[arg(long, value_name = "N")]
    pub seed: Option<Seed>,
    /// Variant of a scenario; by default `reference`
    #[arg(long, value_name = "NAME")]
    pub variant: Option<String>,
    /// Show the steps up to this virtual time: 12.5s
    #[arg(long, value_name = "T", value_parser = time)]
    #[arg(help_heading = "Output")]
    pub until: Option<Duration>,
    /// Run this command in the cluster as it was at --until, for a system in virtual time: 'redis-cli -h {n1} info'
    ///
    /// It reads standard input, so `--exec sh` is a shell. No time passes while it waits for a line.
    #[arg(long, value_name = "COMMAND", requires = "until", conflicts_with_all = ["entity", "trace"])]
    #[arg(help_heading = "Debugging")]
    pub exec: Option<String>,
    /// Stop the cluster at --until, and serve gdb for this member, for a system in virtual time: n1, leader, web:gunicorn
    ///
    /// No time passes while gdb has stopped the program, and the history stays the same.
    #[arg(long, value_name = "MEMBER[:PROGRAM]", conflicts_with_all = ["exec", "entity", "trace", "causes"])]
    #[arg(help_heading = "Debugging")]
    pub gdb: Option<String>,
    /// Port on 127.0.0.1 for --gdb; by default a free one
    #[arg(long, value_name = "N", requires = "gdb")]
    #[arg(help_heading = "Debugging")]
    pub port: Option<u16>,
    /// Show the state of this key on every node, step by step
    #[arg(long, value_name = "KEY", help_heading = "Output")]
    pub entity: Option<String>,
    /// Also show every event of the engine
    #[arg(long, help_heading = "Output")]
    pub trace: bool,
    /// Show when the anomaly became likely, and what happened at that moment
    ///
    /// The run is continued from several moments with other random draws. The share of continuations that end in the
    /// same anomaly jumps at the event that made the difference. The report of the result then shows the curve.
    #[arg(long, conflicts_with_all = ["until", "entity", "trace"])]
    #[arg(help_heading = "Output")]
    pub causes: bool,
    #[command(flatten)]
    pub jobs: Jobs,
    /// Use the current scenario file instead of the copy in the result
    #[arg(long)]
    pub force: bool,
    #[command(flatten)]
    pub on: OnAgain,
    /// Also show the use of snapshots
    #[arg(short, long, help_heading = "Output")]
    pub verbose: bool,
}

#[derive(Debug, Args)]
pub struct Regression {
    /// Folder of the result, or a scenario that `shrink` or `keep` wrote
    pub result: PathBuf,
    /// Largest number of variations with which to measure how often the bug shows
    #[arg(long, value_name = "N", default_value_t = 200)]
    pub max_runs: u32,
    #[command(flatten)]
    pub jobs: Jobs,
    /// Output folder for the scenario
    #[arg(long, value_name = "DIR", default_value = "scenarios/regressions")]
    pub out: PathBuf,
    /// Name of the new scenario, such as `leader-isolated`; by default the name of the original
    #[arg(long, value_name = "NAME", value_parser = event)]
    pub name: Option<String>,
    /// Use the current scenario file instead of the copy in the result
    #[arg(long)]
    pub force: bool,
    #[command(flatten)]
    pub on: OnAgain,
    /// Also show the use of snapshots
    #[arg(short, long)]
    pub verbose: bool,
}

#[derive(Debug, Args)]
pub struct Shrink {
    /// Folder of the result
    pub result: PathBuf,
    /// Output folder for the scenario
    #[arg(long, value_name = "DIR", default_value = "wrack-shrunk")]
    pub out: PathBuf,
    /// Time limit, in real time; by default 60s, or 10m for a system in virtual time, unless --max-runs is given
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub time_limit: Option<Duration>,
    /// Largest number of runs; makes the output reproducible on every machine
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub max_runs: Option<u64>,
    #[command(flatten)]
    pub jobs: Jobs,
    /// Use the current scenario file instead of the copy in the result
    #[arg(long)]
    pub force: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
    #[command(flatten)]
    pub on: OnAgain,
    /// Also show the use of snapshots
    #[arg(short, long)]
    pub verbose: bool,
}

#[derive(Debug, Args)]
pub struct Export {
    /// Format of the output
    #[arg(value_enum)]
    pub kind: ExportKind,
    /// Folder of the result
    pub result: PathBuf,
    /// Output file; by default standard output
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ExportKind {
    /// Metrics over time, for `promtool tsdb create-blocks-from openmetrics`
    Openmetrics,
    /// Traces as JSON Lines: operations and messages are spans, faults are events
    Otlp,
    /// A dashboard for the metrics
    Grafana,
    /// The scenario's SLOs, in the form that the key `openslo` of a scenario reads
    Openslo,
    /// The operations as a table
    Csv,
    /// A trace for ui.perfetto.dev: a track for each node, with messages as flows
    Perfetto,
    /// The verdict of a run or the answer of a comparison, with its charts as SVG and PNG files beside it
    Markdown,
}
