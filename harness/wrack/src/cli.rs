//! The command line, as clap reads it.

mod level;
mod maelstrom;
mod overrides;
mod overview;

use std::num::NonZeroUsize;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use wrack_history::catalogue::EngineInfo;
use wrack_history::seed::SEED_END;
use wrack_history::{Seed, duration};
use wrack_runner::engines;
use wrack_scenario::{Date, Scenario};

pub use maelstrom::{Concurrency, LatencyDist, Maelstrom, MaelstromTest, Nemesis, TimeKind};
pub use overrides::Overrides;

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
    /// Generate a history with a known verdict, to test or measure a checker
    ///
    /// Clients in a closed loop use atomic objects, so the history is linearizable. With --mutate, one result is
    /// replaced so that no order explains it; the first line of the file names it and the reason. The same arguments
    /// give the same bytes on every machine. For a key-value store, use `register --keys N`.
    GenerateHistory(GenerateHistory),
    /// Write the HTML report of a stored result or sweep
    Report {
        /// Folder of the result or sweep
        result: PathBuf,
        /// Folder of another result to compare with, or of an earlier sweep
        #[arg(long = "compare", alias = "baseline", value_name = "RESULT")]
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

#[derive(Debug, Subcommand)]
pub enum Gameday {
    /// Write the briefing of the team, with symptoms only, and the page of the facilitator, with answers
    Brief(GamedayBrief),
    /// Run the checks and every step, and write the dashboards, the report and gameday.json
    ///
    /// The day ends early if a check fails or a stop condition holds; the output lists the steps that did not run.
    /// On a running system, each step is run once.
    Run(GamedayRun),
    /// Write the post-mortem from the results of `run`: figures, charts, timeline and actions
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
    /// The objectives of the scenario, in the form that the key `openslo` of a scenario reads
    Openslo,
    /// The operations as a table
    Csv,
    /// A trace for ui.perfetto.dev: a track for each node, with messages as flows
    Perfetto,
}

#[derive(Debug, Args)]
#[command(mut_arg("paths", |paths| paths.required(false).required_unless_present_all(["system", "rehearse"])))]
pub struct Run {
    #[command(flatten)]
    pub scenarios: Scenarios,
    #[command(flatten)]
    pub set: Overrides,
    /// Seed; by default the seed in the scenario file, or 0
    #[arg(long, value_name = "N", conflicts_with = "seeds")]
    #[arg(help_heading = "Seeds")]
    pub seed: Option<Seed>,
    /// Range of seeds; B is excluded
    #[arg(long, value_name = "A..B", value_parser = seeds)]
    #[arg(help_heading = "Seeds")]
    pub seeds: Option<Range<u64>>,
    /// Variant to run, or `all`
    #[arg(long, value_name = "NAME", default_value = "reference", conflicts_with = "system")]
    pub variant: String,
    #[command(flatten)]
    pub on: On,
    #[command(flatten)]
    pub running: Running,
    /// Run N times, with consecutive seeds
    #[arg(long, value_name = "N", conflicts_with = "seeds", value_parser = clap::value_parser!(u64).range(1..))]
    #[arg(help_heading = "Seeds")]
    pub repeat: Option<u64>,
    /// Run only the smoke test: start the system, and show each request and how its answer is read
    #[arg(long, conflicts_with_all = ["seeds", "repeat", "format"])]
    #[arg(help_heading = "Real programs")]
    pub rehearse: bool,
    #[command(flatten)]
    pub jobs: Jobs,
    /// Output folder
    #[arg(long, value_name = "DIR", default_value = "wrack-out")]
    #[arg(help_heading = "Output")]
    pub out: PathBuf,
    /// Which results to store in full; by default one per scenario and variant, and all unexpected ones
    #[arg(long, value_enum, help_heading = "Output")]
    pub keep: Option<Keep>,
    /// Output format
    #[arg(long, value_enum, default_value_t, help_heading = "Output")]
    pub format: Format,
    /// Show all details of a run, and the default values in use
    #[arg(short, long, help_heading = "Output")]
    pub verbose: bool,
}

impl Run {
    /// The seeds to run of a scenario. `--seed` takes precedence over the seed in the file.
    pub fn seeds_of(&self, scenario: &Scenario) -> Range<u64> {
        let count = self.repeat.unwrap_or(1);
        match &self.seed {
            Some(seed) => seed.first..(seed.first + count).min(SEED_END),
            None => scenario.seeds(self.seeds.clone().unwrap_or(0..count)),
        }
    }
}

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

/// Names of [`Scenarios`] and of [`GamedayPage::playlist`] in help and messages.
pub const SCENARIO: &str = "SCENARIO";
pub const PLAYLIST: &str = "PLAYLIST";

#[derive(Debug, Args)]
pub struct New {
    /// Name: `my-scenario` or `folder/my-scenario`, or a compose file; a copy by default keeps the name of the original
    #[arg(required_unless_present = "from")]
    pub name: Option<String>,
    /// Create a game day instead: a playlist and the scenario that it runs
    #[arg(long, conflicts_with = "from")]
    pub gameday: bool,
    /// Create a system file instead, and a small HTTP service that it starts
    #[arg(long = "service", alias = "system", conflicts_with_all = ["from", "gameday"])]
    pub system: bool,
    /// Scenario or game day to copy: a file or a name such as raft/leader-isolated; or a compose file to describe
    #[arg(long = "copy", alias = "from", value_name = SCENARIO)]
    pub from: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct Init {
    /// Folder of the project; the package gets the same name
    pub dir: PathBuf,
    /// Source of the dependency on Wrack; by default the git revision or the clone that built this program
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
    /// Largest error of the clients' clocks: extends each operation by this time at both ends; the order within a
    /// client stays certain
    #[arg(long, value_name = "TIME", value_parser = duration::parse)]
    #[arg(help_heading = "Input")]
    pub clock_error: Option<u64>,
    /// Check a history while it is written, from a file, a pipe or `-`, and stop at the first anomaly
    ///
    /// A file is read to its current end; for a growing file, pipe the output of `tail -f -n +1`. The verdict is that of
    /// a check without this flag, or unknown. An anomaly that later lines can still explain is only noted until the
    /// input ends. Up to 512 MiB of text are kept and checked again as they grow. Wrack's own JSON Lines can have any
    /// length with --model and one of these guarantees: linearizable (of register, cas-register, g-set and set),
    /// no-lost-elements, append-only-log, or a session guarantee. Beyond 4 MiB, their verdict is unknown where it needs
    /// the whole history, as for a cas.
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
    #[arg(long, value_name = "LEVEL", value_parser = levels())]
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
}

fn levels() -> level::LevelParser {
    level::LevelParser
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum FailedCas {
    /// The register had another value than expected
    Observed,
    /// It had no effect, and proves nothing about the value
    Ignored,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum VersionOrder {
    /// Only a successful cas proves that one version is older than another
    Any,
    /// In addition, a write that was acknowledged before another one began is the older version
    Acknowledged,
}

impl From<FailedCas> for wrack_importers::FailedCas {
    fn from(failed: FailedCas) -> Self {
        match failed {
            FailedCas::Observed => Self::Observed,
            FailedCas::Ignored => Self::Ignored,
        }
    }
}

#[derive(Debug, Args)]
#[command(mut_arg("paths", |paths| paths.required(false).required_unless_present("system")))]
pub struct Sweep {
    #[command(flatten)]
    pub scenarios: Scenarios,
    #[command(flatten)]
    pub set: Overrides,
    #[command(flatten)]
    pub running: Running,
    /// Range of seeds; B is excluded. By default 0..1000, 0..30 for a comparison, or unlimited with a time limit
    #[arg(long, value_name = "A..B", value_parser = seeds)]
    #[arg(help_heading = "Search")]
    pub seeds: Option<Range<u64>>,
    /// Time limit, in real time: 10m. That is the default for systems in virtual time, unless --seeds is given
    #[arg(long, value_name = "TIME", value_parser = time)]
    #[arg(help_heading = "Search")]
    pub time_limit: Option<Duration>,
    /// End the sweep at its first unexpected anomaly or exit of a member
    ///
    /// The finding is stored with its logs and its cause. With --resume, it must be of a new kind.
    #[arg(long, help_heading = "Search")]
    pub until_found: bool,
    /// Variant to run, or `all`
    #[arg(long, value_name = "NAME", default_value = "reference")]
    pub variant: String,
    #[command(flatten)]
    pub jobs: Jobs,
    /// Run only every N-th seed, starting with the I-th
    #[arg(long, value_name = "I/N", value_parser = shard)]
    #[arg(help_heading = "Search")]
    pub shard: Option<(u64, u64)>,
    /// Output folder
    #[arg(long, value_name = "DIR", default_value = "wrack-sweep")]
    #[arg(help_heading = "Output")]
    pub out: PathBuf,
    /// Continue the sweep in the output folder
    #[arg(long, help_heading = "Search")]
    pub resume: bool,
    /// Continue earlier runs from states that few runs reached
    ///
    /// Every scenario needs a `[swarm]`. Half of the runs are new seeds. The others repeat an earlier run up to a rare
    /// state, and continue with other random draws and new faults; their seeds have the form 17@1.5s:903. The share of
    /// failing runs is not representative.
    #[arg(long, help_heading = "Search")]
    pub guided: bool,
    /// End a run at its first linearizability anomaly, where the scenario expects one
    ///
    /// The verdict is the same as that of the whole run, but other anomalies may be missing. The first run of each kind
    /// of failure is still completed and stored in full.
    #[arg(long, help_heading = "Search")]
    pub stop_early: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t, help_heading = "Output")]
    pub format: Format,
    #[command(flatten)]
    pub on: On,
    /// Also show all metrics, situations, call sites, untested functions and the use of snapshots
    #[arg(short, long, help_heading = "Output")]
    pub verbose: bool,
}

#[derive(Debug, Args)]
pub struct Matrix {
    #[command(flatten)]
    pub scenarios: Scenarios,
    /// Engines, separated by commas; by default all deterministic ones
    #[arg(
        id = "engine",
        long,
        value_name = "E,…",
        value_delimiter = ',',
        value_parser = engine()
    )]
    pub engines: Vec<&'static EngineInfo>,
    #[command(flatten)]
    pub running: Running,
    /// Folder for the logs of a running system
    #[arg(long, value_name = "DIR", default_value = "wrack-out")]
    pub out: PathBuf,
    /// Range of seeds; B is excluded
    #[arg(long, value_name = "A..B", default_value = "0..3", value_parser = seeds)]
    pub seeds: Range<u64>,
    /// Largest number of seeds to try until a broken variant shows its anomaly
    #[arg(long, value_name = "N", default_value_t = 20)]
    pub seeds_max: u64,
    #[command(flatten)]
    pub jobs: Jobs,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: TableFormat,
}

#[derive(Debug, Args)]
#[command(mut_arg("paths", |paths| paths.required(false).required_unless_present("system")))]
pub struct Gate {
    #[command(flatten)]
    pub scenarios: Scenarios,
    #[command(flatten)]
    pub set: Overrides,
    /// Policy: seeds, minimums, known anomalies and tolerances of metrics
    ///
    /// A file. If there is no file named `gate`, that name stands for the built-in policy: 20 seeds, and at least 1000
    /// operations that ended ok.
    #[arg(long, value_name = "FILE", help_heading = "What passes")]
    pub policy: Option<PathBuf>,
    /// Baseline to compare with
    #[arg(long, value_name = "FILE", help_heading = "What passes")]
    pub baseline: Option<PathBuf>,
    /// Write a new baseline
    #[arg(long, value_name = "FILE", help_heading = "What passes")]
    pub write_baseline: Option<PathBuf>,
    /// Output folder for reports and unexpected runs
    #[arg(long, value_name = "DIR", default_value = "wrack-gate")]
    #[arg(help_heading = "Output")]
    pub out: PathBuf,
    /// Range of seeds; B is excluded. By default from the policy
    #[arg(long, value_name = "A..B", value_parser = seeds)]
    pub seeds: Option<Range<u64>>,
    /// Time limit of the general search of a system, in real time: 10m. Without --seeds, the search uses all of it
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub time_limit: Option<Duration>,
    #[command(flatten)]
    pub jobs: Jobs,
    #[command(flatten)]
    pub running: Running,
    /// Fail if a running system misses an objective or is slower than its baseline
    ///
    /// By default these are warnings, because the machine can be the cause.
    #[arg(long, help_heading = "What passes")]
    pub judge_times: bool,
    /// Date for the expiry of allowed anomalies; by default today
    #[arg(long, value_name = "YYYY-MM-DD", help_heading = "What passes")]
    pub today: Option<Date>,
    /// Output format
    #[arg(long, value_enum, default_value_t, help_heading = "Output")]
    pub format: Format,
    #[command(flatten)]
    pub on: On,
    /// Also show the use of snapshots
    #[arg(short, long, help_heading = "Output")]
    pub verbose: bool,
}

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

#[derive(Debug, Args)]
pub struct VerifyDeterminism {
    #[command(flatten)]
    pub scenarios: Scenarios,
    #[command(flatten)]
    pub set: Overrides,
    /// Seed; by default the seed in the scenario file, or 0
    #[arg(long, value_name = "N")]
    pub seed: Option<Seed>,
    #[command(flatten)]
    pub on: On,
    #[command(flatten)]
    pub jobs: Jobs,
    /// Print digests instead of comparing them, as the second process does; this seed is the default
    #[arg(long, hide = true, value_name = "N", value_parser = seed)]
    pub print: Option<u64>,
    /// Print every event of this variant; needs a single scenario
    #[arg(long, hide = true, value_name = "VARIANT")]
    pub trace: Option<String>,
}

#[derive(Debug, Args)]
pub struct GenerateHistory {
    /// Type of the objects
    #[arg(value_enum)]
    pub kind: HistoryKind,
    /// Number of operations
    #[arg(long, value_name = "N", default_value_t = 1_000)]
    pub operations: u32,
    /// Number of clients, and so of concurrent operations
    #[arg(long, value_name = "N", default_value_t = 8)]
    pub clients: u32,
    /// Number of objects
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub keys: u32,
    /// Number of distinct values that registers get (by default all are unique), or of elements of sets (by default 20)
    #[arg(long, value_name = "N")]
    pub values: Option<u32>,
    /// Number of writing operations that never return
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub doubtful: u32,
    /// Replace one result in the middle by a wrong one
    #[arg(long)]
    pub mutate: bool,
    /// Seed
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = seed)]
    pub seed: u64,
    /// Output file; by default standard output
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum HistoryKind {
    /// read, write
    Register,
    /// read, write, cas
    CasRegister,
    /// append, read
    List,
    /// enqueue, dequeue
    Queue,
    /// push, pop
    Stack,
    /// add, remove, contains
    Set,
    /// add, read; reads return all elements, so use at most 10,000 operations
    GSet,
    /// add, read
    Counter,
    /// append, read
    Log,
    /// acquire, release
    Mutex,
    /// Transactions of append and r, on --keys keys at a time
    ListAppend,
    /// Transactions of w and r, on --keys keys at a time
    RwRegister,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// Text
    #[default]
    Human,
    /// One JSON document
    Json,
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

fn engine() -> impl TypedValueParser<Value = &'static EngineInfo> {
    let names = PossibleValuesParser::new(engines::ALL.map(|info| info.name));
    names.map(|name| engines::find(&name).expect("it is one of them"))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Keep {
    /// Every run
    All,
    /// Every unexpected run
    Failures,
    /// Only the summary
    None,
}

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

fn seed(text: &str) -> Result<u64, String> {
    let seed = text.parse::<u64>().map_err(|error| error.to_string())?;
    if seed < SEED_END { Ok(seed) } else { Err("a seed is below 2^53".into()) }
}

fn time(text: &str) -> Result<Duration, String> {
    duration::parse(text).map(Duration::from_nanos)
}

fn event(text: &str) -> Result<String, String> {
    let known = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '-' | '_');
    match !text.is_empty() && text.chars().all(known) {
        true => Ok(text.into()),
        false => Err("write letters, digits and hyphens, such as leader-isolated".into()),
    }
}

fn shard(text: &str) -> Result<(u64, u64), String> {
    let parts = text
        .split_once('/')
        .and_then(|(number, of)| Some((number.parse::<u64>().ok()?, of.parse::<u64>().ok()?)));
    match parts {
        Some((number, of)) if (1..=of).contains(&number) => Ok((number, of)),
        _ => Err("write I/N with I from 1 to N, such as 2/4".into()),
    }
}

fn seeds(text: &str) -> Result<Range<u64>, String> {
    let (first, end) = text.split_once("..").ok_or("write a range such as 0..20")?;
    let (first, end) = (seed(first)?, seed(end)?);
    if first < end {
        Ok(first..end)
    } else {
        Err("the range is empty: write A..B with A < B".into())
    }
}
