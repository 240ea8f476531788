//! The command line, as clap reads it.

mod catalogue;
mod gameday;
mod histories;
mod level;
mod maelstrom;
mod new_files;
mod overrides;
mod overview;
mod play;
mod results;
mod review;
mod runs;
mod shared;
mod values;

use std::path::PathBuf;

use clap::{Parser, Subcommand};
use clap_complete::Shell;

pub use catalogue::{Kind, References, SchemaKind, Scoreboard};
pub use gameday::{GAMEDAY_OUT, Gameday, GamedayBrief, GamedayPage, GamedayRun};
pub use histories::{BY_FUNCTIONS, Check, FailedCas, Layout, VerifyCertificate, VersionOrder};
pub use maelstrom::{Concurrency, LatencyDist, Maelstrom, MaelstromTest, Nemesis, TimeKind};
pub use new_files::{CiSystem, Init, New};
pub use overrides::Overrides;
pub use play::Play;
pub use results::{Export, ExportKind, Regression, Replay, Shrink};
pub use review::Review;
pub use runs::{Gate, Keep, Matrix, Run, Sweep, VerifyDeterminism};
pub use shared::{Format, Jobs, On, OnAgain, PLAYLIST, Running, SCENARIO, Scenarios, TableFormat};

/// Tests whether distributed systems keep their consistency guarantees under faults.
#[derive(Debug, Parser)]
#[command(name = "wrack", version, propagate_version = true, help_template = overview::TEMPLATE)]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run scenarios, check their guarantees, and write results and reports
    Run(Run),
    /// Find the weak points of an architecture, and measure fixes for them
    ///
    /// The review makes each part hang, fail and slow down, loses replicas and replies, and checks the promises that the
    /// structure implies. It reports one finding for each root cause, and the highest load that the architecture serves.
    /// It exits with 1 if it has findings, and with 2 if it has none but is incomplete.
    Review(Review),
    /// Check histories that another program recorded
    ///
    /// The verdict is unknown, with the reason, if the history lacks something that a guarantee needs, such as times,
    /// heal events or later reads, or if a limit is reached: 1,000,000 configurations per key (--max-states); 1,024
    /// concurrent operations per key, where a search is needed; 32 unordered pairs of writes to a register per write of
    /// the history, or 2,000,000 pairs. Time and memory grow with the number of operations: about 1 kB each, in
    /// addition to the file.
    Check(Check),
    /// List designs, faults, guarantees, scenarios and more
    List {
        /// What to list
        what: Kind,
        /// List only the entries that best match these words: `charged twice`
        words: Vec<String>,
        /// Output format
        #[arg(long, value_enum, default_value_t)]
        format: Format,
    },
    /// Search a design or real programs for bugs over many seeds, or compare settings
    ///
    /// Each run is stored when it ends, so `--resume` continues an interrupted sweep. The first run of each kind of
    /// failure is stored in full.
    Sweep(Sweep),
    /// Run scenarios on several engines, and compare their verdicts
    ///
    /// With `--system`, the reference design and the running system are compared: verdicts, availability, latency
    /// during the faults, and recovery.
    Matrix(Matrix),
    /// Merge the shards of a sweep
    Merge {
        /// The folders of the shards
        #[arg(required = true, value_name = "DIR")]
        folders: Vec<PathBuf>,
        /// Output folder
        #[arg(long, value_name = "DIR", default_value = "wrack-merged")]
        out: PathBuf,
        /// Output format
        #[arg(long, value_enum, default_value_t)]
        format: Format,
        /// Also show all metrics, situations, call sites and untested functions
        #[arg(short, long)]
        verbose: bool,
    },
    /// CI gate: run scenarios, and fail on new problems
    ///
    /// Every variant of every scenario runs with every seed, stored regressions first. Some seeds run twice to check
    /// determinism. Problems that the baseline does not contain fail the gate, and an unknown verdict never passes.
    /// Runs are not retried.
    ///
    /// With --system and no scenario, the kept regressions of that system run, and then its general search. The folder
    /// of a sweep, such as merged shards, can take the place of a scenario.
    Gate(Gate),
    /// Repeat a run, and show the steps that led to its anomaly
    Replay(Replay),
    /// Save a run as a regression scenario, and measure how often variations of it fail
    Keep(Regression),
    /// Compare two results, and explain where they diverge
    Diff {
        /// Folder of the first result
        a: PathBuf,
        /// Folder of the second result
        b: PathBuf,
    },
    /// Reduce an anomaly to the fewest operations and faults, and write them as a scenario
    ///
    /// Removes faults, operations, clients, keys, nodes and time as long as the same anomaly remains. The output is an
    /// ordinary scenario with explicit operations and faults.
    Shrink(Shrink),
    /// Run every broken variant, and show which are detected and how fast
    Scoreboard(Scoreboard),
    /// Run reference designs with other clients, loads and networks than in their scenarios
    ///
    /// Each scenario with a `[swarm]` runs unchanged, then with one setting changed, such as short timeouts, late
    /// duplicates or long-tailed latencies, and then with all settings drawn. Any anomaly is a bug of the design; the
    /// command writes a scenario that reproduces it. A setting also fails if most of its runs are inconclusive.
    References(References),
    /// Explain a design, variant, fault, guarantee, metric, workload or scenario, or the exit codes
    Explain {
        /// Name or code, `exit-codes`, or the words of a symptom: `charged twice`
        #[arg(required = true)]
        name: Vec<String>,
    },
    /// Plan, run and document a game day: a team practises on several scenarios
    #[command(subcommand)]
    Gameday(Gameday),
    /// Play a scenario or a game day in a browser: act during the incident, and watch the system respond
    ///
    /// A scenario becomes a sandbox, in which you inject faults and change settings, and which you can save as a scenario.
    /// A game day becomes an exercise, with one URL for the team and one for the facilitator. The command serves the page
    /// until you press Ctrl-C, and continues the session when you start it again.
    Play(Play),
    /// Test nodes that speak Maelstrom's protocol, in any language
    #[command(subcommand)]
    Maelstrom(Maelstrom),
    /// Create a scenario, a game day, or a system file for a service or a compose file
    New(New),
    /// Create a project that tests your own design, ready to build and run
    Init(Init),
    /// Print the JSON Schema of scenario files, systems, game days, or the gate's policy (draft 2020-12)
    Schema {
        /// Type of file
        #[arg(value_enum, default_value = "scenario")]
        what: SchemaKind,
    },
    /// Verify a certificate that a history is linearizable or satisfies isolation levels
    ///
    /// The command replays each order of the certificate against the history. It shares no code with the checkers and
    /// does no search.
    VerifyCertificate(VerifyCertificate),
    /// Run twice, the second time in another process, and show the first event that differs
    VerifyDeterminism(VerifyDeterminism),
    /// Write the HTML report of a stored result or sweep
    Report {
        /// Folder of the result or sweep
        result: PathBuf,
        /// Folder of another result to compare with, or of an earlier sweep
        #[arg(long = "compare", value_name = "RESULT")]
        baseline: Option<PathBuf>,
        /// Output file; by default beside the result
        #[arg(long)]
        out: Option<PathBuf>,
    },
    /// Convert a result to the format of another tool
    ///
    /// Times are virtual and start at the Unix epoch. The same result gives the same bytes.
    Export(Export),
    /// Print a completion script
    Completions {
        /// Shell
        shell: Shell,
    },
    /// Print the manual page of Wrack, or of one command
    Man {
        /// Command, such as `run`
        command: Option<String>,
    },
}
