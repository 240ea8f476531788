//! The supervisors of this process. One that has snapshots stays, and serves the later runs with the same start.
//!
//! The third run with the same beginning saves a later snapshot, if that costs less CPU time than
//! running it again. A snapshot is discarded when a file that its first run read has changed.

mod false_start;
mod supervisor;
mod totals;

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Display;
use std::io;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::{Mutex, MutexGuard, PoisonError};

use false_start::FalseStart;
use supervisor::Supervisor;
use totals::Totals;
use wrack_runner::parallel;
use wrack_scenario::System;
use wrack_sim::driver::Refusal;
use wrack_virtual_time::{Report, ResumeConfig, SNAPSHOT_MB};

use super::director::Input;
use super::script::Script;

const USUAL_MB: u64 = 2_048;
/// For each job, this many supervisors wait for further runs. The seeds of a group need few different starts.
const KEPT_BY_JOB: usize = 4;
/// The number of runs whose scripts are remembered.
const SCRIPTS_MAX: usize = 1_024;

/// The hash of an input.
type Start = [u8; 32];

struct Pool {
    /// The one that has waited longest comes first.
    idle: Vec<(Start, Supervisor)>,
    /// The starts for which a snapshot has failed, and why.
    unfit: BTreeMap<Start, String>,
    /// By their [keys](FalseStart::key).
    false_starts: BTreeMap<Start, FalseStart>,
    /// The descriptions of the systems in which a restore has changed a run, and how.
    distrusted: BTreeMap<PathBuf, String>,
    /// The message about the first snapshot that a change on this machine has outdated.
    outdated: Option<String>,
    /// The scripts of the latest runs.
    scripts: VecDeque<(Start, Script)>,
    /// Whether a run had branches. These return to the starts of any earlier seeds.
    has_branches: bool,
    totals: Totals,
}

static POOL: Mutex<Pool> = Mutex::new(Pool {
    idle: Vec::new(),
    unfit: BTreeMap::new(),
    false_starts: BTreeMap::new(),
    distrusted: BTreeMap::new(),
    outdated: None,
    scripts: VecDeque::new(),
    has_branches: false,
    totals: Totals::NONE,
});

fn pool() -> MutexGuard<'static, Pool> {
    POOL.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Lines about the snapshots of this process: why runs had none and, if verbose, what they took.
pub fn snapshots(is_verbose: bool) -> String {
    let pool = pool();
    let distrusted =
        pool.distrusted.values().map(|why| format!("{why}; later runs had no snapshot\n"));
    let totals = if is_verbose { pool.totals.to_string() } else { String::new() };
    let outdated = pool.outdated.iter().map(|message| format!("{message}\n"));
    totals + &pool.totals.obstacles() + &distrusted.chain(outdated).collect::<String>()
}

/// Ends the snapshots that wait, so that the next runs take new ones.
pub(crate) fn discard_snapshots() {
    let idle = std::mem::take(&mut pool().idle);
    // Ending them takes time, so the pool is no longer locked.
    drop(idle);
}

/// Returns the message for a seed that repeats with a new snapshot, but not with the old one.
pub(crate) fn note_outdated_snapshot(seed: impl Display) -> String {
    let message = format!(
        "seed {seed} ran differently after Wrack took a new snapshot. Files on this machine have probably changed, for example \
         because a package was installed, so earlier seeds may not repeat"
    );
    pool().outdated.get_or_insert_with(|| message.clone());
    message
}

/// Lets all later runs of a system start from nothing.
pub(crate) fn distrust_snapshots(system: &System, why: &str) {
    pool().distrusted.entry(system.path.clone()).or_insert_with(|| why.into());
}

/// The bytes for the snapshots that wait. With 0, there are none at all.
///
/// Errors: the variable is no number.
pub(super) fn budget(system: &System) -> Result<u64, Refusal> {
    if pool().distrusted.contains_key(&system.path) {
        return Ok(0);
    }
    let value = std::env::var_os(SNAPSHOT_MB).unwrap_or_default();
    let megabytes = match value.to_string_lossy().trim() {
        "" => USUAL_MB,
        text => text.parse().map_err(|_| {
            let advice = format!("write a number of megabytes, such as {USUAL_MB}, or 0 for none");
            Refusal::Misnamed(format!("{SNAPSHOT_MB} is {text:?}; {advice}"))
        })?,
    };
    Ok(megabytes.saturating_mul(1 << 20))
}

fn start_of(input: &Input) -> io::Result<Start> {
    Ok(*blake3::hash(&serde_json::to_vec(input)?).as_bytes())
}

/// Lets a run measure functions if only such a start has a snapshot. That changes no run, and costs less than another start.
pub(super) fn share_start_of_sweep(input: &mut Input) {
    let has_snapshot = |input: &Input| {
        start_of(input).is_ok_and(|start| pool().idle.iter().any(|(other, _)| *other == start))
    };
    if !input.setup.measures_functions && !has_snapshot(input) {
        input.setup.measures_functions = true;
        input.setup.measures_functions = has_snapshot(input);
    }
}

/// Executes a run. One with a script starts from nothing only where there can be no snapshot.
pub(super) fn supervise(
    input: &mut Input,
    resume_config: ResumeConfig,
    script: Option<Script>,
    budget: u64,
) -> io::Result<Report> {
    let key = FalseStart::key(input)?;
    if let Some(report) = pool().false_starts.get(&key).and_then(FalseStart::report) {
        return Ok(report);
    }
    let (core, _claim) = wrack_virtual_time::claim_core();
    let (resume_config, mut wasted_ns) = (ResumeConfig { core, ..resume_config }, 0);
    if let Some(script) = script {
        let start = start_of(input)?;
        let known = pool().unfit.get(&start).cloned();
        let why = match known {
            Some(why) => why,
            None => match from_snapshot(start, input, &resume_config, &script, budget) {
                Ok(report) => {
                    // Without a snapshot, the run was given up during its start.
                    if report.snapshot.is_none()
                        && let Some(false_start) = FalseStart::of(&report, files_of(&report, input))
                    {
                        pool().false_starts.insert(key, false_start);
                    }
                    return Ok(report);
                }
                Err(Obstacle { why, cpu_ns }) => {
                    wasted_ns = cpu_ns;
                    input.layout.recognisable(&why)
                }
            },
        };
        let mut pool = pool();
        pool.totals.note_obstacle(&why);
        pool.unfit.insert(start, why);
        input.setup.takes_snapshot = false;
    }
    let report = Supervisor::start(input)?.run(&resume_config)?;
    Ok(Report { cpu_ns: report.cpu_ns + wasted_ns, ..report })
}

/// Executes a run from nothing, with a console as the supervisor's standard error.
pub(super) fn supervise_with(
    input: &Input,
    resume_config: ResumeConfig,
    console: Stdio,
) -> io::Result<Report> {
    let (core, _claim) = wrack_virtual_time::claim_core();
    Supervisor::start_with(input, console)?.run(&ResumeConfig { core, ..resume_config })
}

/// Why a run has not continued from a snapshot.
struct Obstacle {
    why: String,
    /// The processor time of the attempt.
    cpu_ns: u64,
}

impl From<io::Error> for Obstacle {
    fn from(error: io::Error) -> Self {
        Self { why: error.to_string(), cpu_ns: 0 }
    }
}

fn from_snapshot(
    start: Start,
    input: &Input,
    resume_config: &ResumeConfig,
    script: &Script,
    budget: u64,
) -> Result<Report, Obstacle> {
    let repeated_ns = pool().remember(start, script);
    let waiting = pool().take(start, script).filter(Supervisor::is_current);
    let mut supervisor = waiting.map_or_else(|| Supervisor::start(input), Ok)?;
    supervisor.go_back_for(script)?;
    let has_room = supervisor.has_room(budget / parallel::threads() as u64);
    let saves_before_ns = repeated_ns.filter(|_| has_room);
    let mut report = supervisor.run(&ResumeConfig { saves_before_ns, ..resume_config.clone() })?;
    if let Some(Err(why)) = &report.snapshot
        && (saves_before_ns.is_some() || supervisor.shared_ns(script) > 0)
    {
        pool().totals.note_later_obstacle(&input.layout.recognisable(why));
        supervisor.keep_only_start()?;
        let again = supervisor.run(resume_config)?;
        report = Report { cpu_ns: report.cpu_ns + again.cpu_ns, ..again };
    }
    let Some(snapshot) = report.snapshot.clone() else { return Ok(report) };
    let restored = snapshot.map_err(|why| Obstacle { why, cpu_ns: report.cpu_ns })?;
    // The run may have continued from one later snapshot, and then taken another.
    let skipped_ns = supervisor.shared_ns(script);
    let is_new = supervisor.note(restored, script, files_of(&report, input));

    let mut pool = pool();
    pool.totals.note(restored, is_new);
    pool.totals.note_skipped(skipped_ns);
    pool.has_branches |= !resume_config.branches.is_empty();
    let dismissed = match &report.spoiled {
        Some(why) => {
            pool.unfit.insert(start, input.layout.recognisable(why));
            vec![(start, supervisor)]
        }
        None => pool.put(start, supervisor, budget),
    };
    // To end them takes time.
    drop((pool, dismissed));
    Ok(report)
}

/// The files of this machine on which a run depended.
fn files_of(report: &Report, input: &Input) -> impl Iterator<Item = String> {
    report.inputs.iter().map(|it| input.layout.recognisable(&it.path.to_string_lossy()))
}

impl Pool {
    /// Returns the time up to which two earlier runs were the same. What is run a third time will probably be run again.
    fn remember(&mut self, start: Start, script: &Script) -> Option<u64> {
        let earlier = self.scripts.iter().filter(|(other, _)| *other == start);
        let mut shared = Vec::from_iter(earlier.map(|(_, other)| script.shared_ns(other)));
        shared.sort_unstable();
        self.scripts.truncate(SCRIPTS_MAX);
        self.scripts.push_front((start, script.clone()));
        shared.into_iter().nth_back(1).filter(|ns| *ns > 0)
    }

    /// The one with the latest snapshot for this run.
    fn take(&mut self, start: Start, script: &Script) -> Option<Supervisor> {
        let fitting = self.idle.iter().enumerate().filter(|(_, (other, _))| *other == start);
        let (place, _) = fitting.max_by_key(|(_, (_, one))| one.shared_ns(script))?;
        Some(self.idle.remove(place).1)
    }

    /// Returns those for which there is no room any more.
    fn put(&mut self, start: Start, new: Supervisor, budget: u64) -> Vec<(Start, Supervisor)> {
        self.idle.push((start, new));
        let most = if self.has_branches { usize::MAX } else { KEPT_BY_JOB * parallel::threads() };
        let mut left = budget;
        let fits = |(_, one): &&(Start, Supervisor)| {
            left.checked_sub(one.bytes()).map(|rest| left = rest).is_some()
        };
        let kept = self.idle.iter().rev().take(most).take_while(fits).count();
        self.idle.drain(..self.idle.len() - kept).collect()
    }
}
