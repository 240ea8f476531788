//! The flags of `wrack maelstrom`. Those of Maelstrom have its names and its meaning.

use std::path::PathBuf;

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand, ValueEnum};
use wrack_scenario::system::{Requests, TOPOLOGIES};

use super::Format;
use super::level::LevelParser;
use super::values::seed;

#[derive(Debug, Subcommand)]
pub enum Maelstrom {
    /// Run nodes in any language on a simulated network, and check what clients observe
    ///
    /// A node reads messages from standard input and writes messages to standard output, one JSON object a line. The
    /// command writes a scenario for its flags, and runs it: `wrack sweep`, `wrack shrink` and all other commands
    /// accept this file.
    ///
    /// The exit code is 0 if the run is valid, 1 if a node violated a guarantee, and 2 if the run proves nothing.
    Test(Box<MaelstromTest>),
}

#[derive(Clone, Debug, Args)]
#[command(args_override_self = true)]
pub struct MaelstromTest {
    /// Program that runs a node
    #[arg(long, value_name = "FILE", help_heading = "Nodes")]
    pub bin: PathBuf,
    /// Workload of the clients
    #[arg(short, long, value_name = "NAME", default_value = "lin-kv", value_parser = PossibleValuesParser::new(Requests::NAMES))]
    #[arg(help_heading = "Workload")]
    pub workload: String,
    /// Number of nodes, called n0, n1 and so on; by default there are n1 to n5
    #[arg(long, value_name = "NUM", value_parser = clap::value_parser!(u8).range(1..=25))]
    #[arg(help_heading = "Nodes")]
    pub node_count: Option<u8>,
    /// Names of the nodes, instead of their number: n0,n1,n2 or n1,n2,n3
    #[arg(long, value_name = "NAMES", help_heading = "Nodes")]
    pub nodes: Option<String>,
    /// Name of one node; can be repeated
    #[arg(short, long, value_name = "NAME", help_heading = "Nodes")]
    pub node: Vec<String>,
    /// File with the name of a node on each line
    #[arg(long, value_name = "FILE", help_heading = "Nodes")]
    pub nodes_file: Option<PathBuf>,
    /// Number of clients: 10, or 2n for two per node
    #[arg(long, value_name = "NUM", default_value = "1n", value_parser = concurrency)]
    #[arg(help_heading = "Workload")]
    pub concurrency: Concurrency,
    /// Number of operations per second, over all clients; with 0, the nodes run without clients
    #[arg(long, value_name = "RATE", default_value_t = 5.0, value_parser = rate)]
    #[arg(help_heading = "Workload")]
    pub rate: f64,
    /// For how many seconds faults are injected; clients send operations for 5 seconds longer, with timers or in real time for 10
    #[arg(long, value_name = "SECONDS", default_value_t = 60, value_parser = clap::value_parser!(u32).range(1..=86_400))]
    #[arg(help_heading = "Workload")]
    pub time_limit: u32,
    /// Mean latency between nodes, and to services, in milliseconds; by default 1 to 5
    #[arg(long, value_name = "MILLIS", value_parser = clap::value_parser!(u32).range(..=60_000))]
    #[arg(help_heading = "Network and faults")]
    pub latency: Option<u32>,
    /// Distribution of --latency; constant by default. With the others, messages overtake each other
    #[arg(long, value_enum, help_heading = "Network and faults")]
    pub latency_dist: Option<LatencyDist>,
    /// Faults to inject, separated by commas
    #[arg(long, value_enum, value_name = "FAULTS", value_delimiter = ',')]
    #[arg(help_heading = "Network and faults")]
    pub nemesis: Vec<Nemesis>,
    /// Seconds from the start or the end of a fault to the next change; 10 by default
    #[arg(long, value_name = "SECONDS", value_parser = positive)]
    #[arg(help_heading = "Network and faults")]
    pub nemesis_interval: Option<f64>,
    /// Topology that nodes receive, for broadcast; grid by default, and tree is tree2
    #[arg(long, value_name = "SPEC", value_parser = PossibleValuesParser::new(TOPOLOGIES.iter().copied().chain(["tree"])))]
    #[arg(help_heading = "Nodes")]
    pub topology: Option<String>,
    /// Share of operations that must succeed: a number from 0 to 1, or total
    #[arg(long, value_name = "EXPECTED", value_parser = availability)]
    #[arg(help_heading = "What must hold")]
    pub availability: Option<f64>,
    /// Isolation levels that transactions must satisfy, separated by commas; strict-serializable by default
    #[arg(long, value_name = "MODELS", value_delimiter = ',', value_parser = LevelParser)]
    #[arg(help_heading = "What must hold")]
    pub consistency_models: Vec<String>,
    /// Number of keys that are in use at a time; by default 3, and for lin-kv one for two clients per node
    #[arg(long, value_name = "INT", value_parser = clap::value_parser!(u32).range(1..=10_000))]
    #[arg(help_heading = "Workload")]
    pub key_count: Option<u32>,
    /// Largest number of operations in a transaction; 4 by default
    #[arg(long, value_name = "INT", value_parser = clap::value_parser!(u8).range(1..=20))]
    #[arg(help_heading = "Workload")]
    pub max_txn_length: Option<u8>,
    /// Number of writes to a key, on average, until a new key replaces it; 16 by default
    #[arg(long, value_name = "INT", value_parser = clap::value_parser!(u32).range(1..))]
    #[arg(help_heading = "Workload")]
    pub max_writes_per_key: Option<u32>,
    /// Print the messages of the run
    #[arg(long, visible_alias = "log-net-send", help_heading = "Output")]
    pub log_net_recv: bool,
    /// Print what the nodes write to standard error
    #[arg(long, help_heading = "Output")]
    pub log_stderr: bool,
    /// How time passes; by default virtual, if that is possible
    #[arg(long, value_enum, help_heading = "Nodes")]
    pub time: Option<TimeKind>,
    /// Whether the nodes have turned out to have timers or threads.
    #[arg(skip)]
    pub has_timers: bool,
    /// Seed of operations, faults and latencies
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = seed)]
    pub seed: u64,
    /// Number of runs, each with the next seed; stops after a run that fails
    #[arg(long, value_name = "NUM", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..), conflicts_with = "format")]
    pub test_count: u32,
    /// Output folder
    #[arg(long, value_name = "DIR", default_value = "wrack-out")]
    #[arg(help_heading = "Output")]
    pub out: PathBuf,
    /// Output format
    #[arg(long, value_enum, default_value_t, help_heading = "Output")]
    pub format: Format,
    #[command(flatten)]
    pub of_jepsen: OfJepsen,
    /// Arguments of the program
    #[arg(value_name = "ARG")]
    pub words: Vec<String>,
    /// Arguments of the program, which can begin with a dash
    #[arg(last = true, value_name = "ARG")]
    pub arguments: Vec<String>,
    /// Show all details of the run
    #[arg(short, long, help_heading = "Output")]
    pub verbose: bool,
}

/// Flags that Maelstrom inherits from Jepsen, and that have no effect here.
#[derive(Clone, Debug, Args)]
pub struct OfJepsen {
    #[arg(long, hide = true)]
    pub username: Option<String>,
    #[arg(long, hide = true)]
    pub password: Option<String>,
    #[arg(long, hide = true)]
    pub ssh_private_key: Option<String>,
    #[arg(long, hide = true)]
    pub strict_host_key_checking: bool,
    #[arg(long, hide = true)]
    pub no_ssh: bool,
    #[arg(long, hide = true)]
    pub leave_db_running: bool,
    #[arg(long, hide = true)]
    pub logging_json: bool,
}

/// A number of clients.
#[derive(Clone, Copy, Debug)]
pub struct Concurrency {
    pub count: u32,
    pub is_per_node: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum LatencyDist {
    /// Always the mean
    #[default]
    Constant,
    /// From 0 to twice the mean
    Uniform,
    /// Exponential: mostly short, sometimes long
    Exponential,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Nemesis {
    /// Nodes cannot reach each other; clients and services reach all of them
    Partition,
    /// A node is killed, and starts again with its files
    Crash,
    /// A node is suspended
    Pause,
    /// Some messages between nodes are lost
    Loss,
    /// Some messages between nodes arrive twice
    Duplicate,
    /// Some messages between nodes overtake others
    Reorder,
}

impl MaelstromTest {
    /// Whether the nodes are taken to have timers.
    pub fn waits(&self) -> bool {
        self.has_timers || self.time == Some(TimeKind::Real)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum TimeKind {
    /// The clock jumps when all programs wait: the same seed gives the same run
    Virtual,
    /// Wall-clock time: no two runs are the same
    Real,
}

fn concurrency(text: &str) -> Result<Concurrency, String> {
    let (number, is_per_node) = match text.strip_suffix('n') {
        Some("") => ("1", true),
        Some(number) => (number, true),
        None => (text, false),
    };
    match number.parse() {
        Ok(count @ 1..=1_000) => Ok(Concurrency { count, is_per_node }),
        _ => Err("write a number from 1 to 1000, or 2n for two clients per node".into()),
    }
}

fn positive(text: &str) -> Result<f64, String> {
    match text.parse::<f64>() {
        Ok(number) if number.is_finite() && (0.001..=1e6).contains(&number) => Ok(number),
        _ => Err("write a number from 0.001 to 1000000".into()),
    }
}

fn rate(text: &str) -> Result<f64, String> {
    match text.parse() {
        Ok(0.0) => Ok(0.0),
        _ => positive(text).map_err(|advice| advice + ", or 0"),
    }
}

fn availability(text: &str) -> Result<f64, String> {
    match (text, text.parse::<f64>()) {
        ("total", _) => Ok(1.0),
        (_, Ok(share)) if (0.0..=1.0).contains(&share) => Ok(share),
        _ => Err("write a number from 0 to 1, or total".into()),
    }
}
