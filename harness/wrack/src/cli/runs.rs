//! The flags of the commands that run scenarios.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};
use wrack_history::Seed;
use wrack_history::catalogue::EngineInfo;
use wrack_history::seed::SEED_END;
use wrack_scenario::{Date, Scenario};

use super::values::{engine, seed, seeds, shard, time};
use super::{Format, Jobs, On, Overrides, Running, Scenarios, TableFormat};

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
    /// Run the smoke test: start the system, and show each request and how its answer is read
    ///
    /// Without a scenario, also show what a search would leave out. In virtual time, run up to three seeds to estimate its cost.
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
    /// Open the results in a browser: the report of a single run, or else the index of all runs
    #[arg(long, conflicts_with = "rehearse", help_heading = "Output")]
    pub open: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t, help_heading = "Output")]
    pub format: Format,
    /// Show all details of a run, and the defaults for omitted keys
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

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Keep {
    /// Every run
    All,
    /// Every unexpected run
    Failures,
    /// Only the summary; a stored result of the same seed is removed if it is outdated
    None,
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
    /// Time limit, in real time: 10m. That is the default for systems in virtual time, unless --seeds or --cpu-limit is given
    #[arg(long, value_name = "TIME", value_parser = time)]
    #[arg(help_heading = "Search")]
    pub time_limit: Option<Duration>,
    /// Limit on the CPU time of all jobs together, including the programs under test: 5m
    ///
    /// Unlike --time-limit, it buys about the same search on a busy machine and with any number of jobs.
    #[arg(long, value_name = "TIME", value_parser = time, help_heading = "Search")]
    pub cpu_limit: Option<Duration>,
    /// Search past known findings: an earlier sweep's folder, a gate baseline, or a guarantee. Can be repeated
    ///
    /// Skipped findings are not confirmed or explained, and do not stop --until-found. They are still listed, and their
    /// seeds still fail.
    #[arg(long, value_name = "KNOWN", help_heading = "Search")]
    pub skip: Vec<PathBuf>,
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
    /// Replace the sweep in the output folder
    ///
    /// With --resume, replace it only if it cannot be continued, for example because a program or a scenario has changed.
    #[arg(long, help_heading = "Search")]
    pub replace: bool,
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
    /// Also review each architecture without written faults, and fail on new or worse weak points
    #[arg(long, help_heading = "What passes")]
    pub review: bool,
    /// Use the runs in the output folder of a review or its shard; can be repeated
    #[arg(long, value_name = "DIR", requires = "review")]
    pub runs_from: Vec<PathBuf>,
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
    /// Like --time-limit, but in CPU time of all jobs together, including the programs under test
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub cpu_limit: Option<Duration>,
    #[command(flatten)]
    pub jobs: Jobs,
    #[command(flatten)]
    pub running: Running,
    /// Fail if a system in real time is slower than its baseline
    ///
    /// The machine can be the cause, so by default a metric without a tolerance is unknown once it is twice as bad.
    #[arg(long, help_heading = "What passes")]
    pub judge_times: bool,
    /// Date for the expiry of allowed anomalies; by default today
    #[arg(long, value_name = "YYYY-MM-DD", help_heading = "What passes")]
    pub today: Option<Date>,
    /// Open the index of all results in a browser
    #[arg(long, help_heading = "Output")]
    pub open: bool,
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
