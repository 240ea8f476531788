//! The flags of the commands for recorded histories.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};
use wrack_history::duration;

use super::Format;
use super::level::LevelParser;
use super::values::time;

/// In place of a model: chosen by the functions in the history.
pub const BY_FUNCTIONS: &str = "by-functions";

#[derive(Clone, Debug, Args)]
pub struct Check {
    /// Files in any format of --from, plain, .gz or .zst, or `-`; the folder of a Jepsen run, or one of
    /// operations.json files, is one history
    ///
    /// Limits of a file: 4 GiB of text, 8 million operations, 16 MiB per line or operation, 1,000 fields, 128 levels of
    /// nesting. If memory runs out under `ulimit -v`, the verdict is unknown.
    #[arg(required = true, value_name = "HISTORY")]
    pub histories: Vec<PathBuf>,
    /// Merge all files by time into one history
    #[arg(long, help_heading = "Input")]
    pub parts: bool,
    /// The files are from separate runs, although they look like the clients of one run
    #[arg(long, conflicts_with = "parts", help_heading = "Input")]
    pub separate: bool,
    /// Largest error of the clients' clocks: extends each operation by this time at both ends; the order within a
    /// client stays certain
    #[arg(long, value_name = "TIME", value_parser = duration::parse)]
    #[arg(help_heading = "Input")]
    pub clock_error: Option<u64>,
    /// Check a history while it is written, from a file, a pipe or `-`, and stop at the first anomaly
    ///
    /// A file is read to its current end; for a growing file, pipe the output of `tail -f -n +1`. The verdict is that of
    /// a check without this flag, or unknown. An anomaly that later lines can still explain is only noted until the
    /// input ends. The text is kept in memory and checked again as it grows, up to the limit of 4 GiB.
    #[arg(long, conflicts_with_all = [
        "parts", "report", "certificate", "consistency", "explain", "failed_cas", "max_states", "ignored",
        "time_limit", "clock_error",
    ])]
    #[arg(help_heading = "Input")]
    pub follow: bool,
    /// Sequential model of the objects (`wrack list models`); by default chosen by the functions in the history
    ///
    /// Some models have settings: `lock:ttl=30s`, `semaphore:permits=2`. `wrack explain MODEL` lists them.
    #[arg(
        long,
        value_name = "MODEL[:NAME=VALUE]",
        default_value = BY_FUNCTIONS,
        hide_default_value = true
    )]
    #[arg(help_heading = "What must hold")]
    pub model: String,
    /// Initial value of every object, as JSON; by default depends on format and model
    #[arg(long, value_name = "V", allow_hyphen_values = true)]
    #[arg(help_heading = "What must hold")]
    pub initial: Option<String>,
    /// Meaning of a failed cas; by default depends on the format
    #[arg(long, value_enum, help_heading = "Input")]
    pub failed_cas: Option<FailedCas>,
    /// Format of the history; by default recognised from the content
    #[arg(long, value_name = "FORMAT", help_heading = "Input")]
    pub from: Option<String>,
    #[command(flatten)]
    pub layout: Layout,
    /// Guarantee to check, such as linearizable or bounded-staleness:bound=1s; by default depends on the model
    ///
    /// Several session guarantees are checked against one common order of versions.
    #[arg(long = "guarantee", value_name = "NAME[:SETTING=VALUE]")]
    #[arg(help_heading = "What must hold")]
    pub guarantees: Vec<String>,
    /// What proves the order of versions, for the session guarantees, such as read-your-writes
    #[arg(long, value_enum, help_heading = "What must hold")]
    pub order: Option<VersionOrder>,
    /// Isolation level that transactions must satisfy, also by Elle's name; by default all levels are reported
    #[arg(long, value_name = "LEVEL", value_parser = LevelParser)]
    #[arg(help_heading = "What must hold")]
    pub consistency: Option<String>,
    /// Transaction anomaly that the database permits by design, such as internal; or LOST
    ///
    /// All other anomalies are still reported. With internal, a read may miss earlier writes of its own transaction.
    #[arg(long = "ignore", value_name = "ANOMALY")]
    #[arg(help_heading = "What must hold")]
    pub ignored: Vec<String>,
    /// Largest number of configurations that a search visits per key; the verdict is unknown beyond it
    #[arg(long, value_name = "N", default_value_t = wrack_runner::STATES_MAX)]
    #[arg(help_heading = "Limits")]
    pub max_states: u64,
    /// Time limit, in real time: 10m; the verdict is unknown for what is not checked by then
    #[arg(long, value_name = "TIME", value_parser = time)]
    #[arg(help_heading = "Limits")]
    pub time_limit: Option<Duration>,
    /// Explain each contradiction step by step
    #[arg(long, help_heading = "Output")]
    pub explain: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t, help_heading = "Output")]
    pub format: Format,
    /// Write an HTML report of one history
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub report: Option<PathBuf>,
    /// Write a certificate for verify-certificate: an order of the transactions for each isolation level, or of
    /// the operations on each linearizable object
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub certificate: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct VerifyCertificate {
    /// Output of `wrack check --certificate`
    pub certificate: PathBuf,
    /// The history that it certifies
    pub history: PathBuf,
    /// Initial value of every object, as JSON; the same as for `wrack check`
    #[arg(long, value_name = "V", allow_hyphen_values = true)]
    pub initial: Option<String>,
    /// Format of the history; by default recognised from the content
    #[arg(long, value_name = "FORMAT", help_heading = "Input")]
    pub from: Option<String>,
    #[command(flatten)]
    pub layout: Layout,
}

#[derive(Clone, Debug, Args)]
pub struct Layout {
    /// Meaning of a column or field, such as value=data; ignore=NAME if it has none
    ///
    /// The meanings are type, process, f, key, value, argument, result, expected, new, found, call, return, time,
    /// index, outcome and error. A field inside of an object has a path: call=timing.start.
    #[arg(long = "field", value_name = "MEANING=NAME")]
    #[arg(help_heading = "Input")]
    pub fields: Vec<String>,
    /// Unit of all times that are numbers; by default derived from their names and sizes
    #[arg(long, value_name = "UNIT", value_parser = ["s", "ms", "us", "ns"])]
    #[arg(help_heading = "Input")]
    pub time_unit: Option<String>,
    /// A read of null only says that the client recorded no result, as in Knossos; by default it found no value
    #[arg(long, help_heading = "Input")]
    pub ignore_null_reads: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum FailedCas {
    /// The register had another value than expected
    Observed,
    /// It had no effect, and proves nothing about the value
    Ignored,
}

impl From<FailedCas> for wrack_importers::FailedCas {
    fn from(failed: FailedCas) -> Self {
        match failed {
            FailedCas::Observed => Self::Observed,
            FailedCas::Ignored => Self::Ignored,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum VersionOrder {
    /// Only a successful cas proves that one version is older than another
    Any,
    /// In addition, a write that was acknowledged before another one began is the older version
    Acknowledged,
}
