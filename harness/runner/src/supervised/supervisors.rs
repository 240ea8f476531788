//! The supervisors of this process. One that has a snapshot stays, and serves the later runs with the same start.

mod totals;

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::io::{self, Read, Write};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::SystemTime;

use serde::Serialize;
use wrack_driver::Refusal;
use wrack_virtual_time::{Report, SNAPSHOT_MB, Sequel};

use super::director::{Input, SUPERVISOR};
use crate::parallel;
use totals::Totals;

const USUAL_MB: u64 = 2_048;
/// For each job, this many snapshots wait for further runs. The seeds of a group need few different starts.
const KEPT_BY_JOB: usize = 4;

struct Pool {
    /// The one that has waited longest comes first.
    idle: Vec<Supervisor>,
    /// The starts for which a snapshot has failed, and why.
    unfit: BTreeMap<Start, String>,
    totals: Totals,
}

static POOL: Mutex<Pool> =
    Mutex::new(Pool { idle: Vec::new(), unfit: BTreeMap::new(), totals: Totals::NONE });

fn pool() -> MutexGuard<'static, Pool> {
    POOL.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Lines about the snapshots of this process: what they took, and why runs had none.
pub fn snapshots() -> String {
    pool().totals.to_string()
}

/// The bytes for the snapshots that wait. With 0, there are none at all.
///
/// Errors: the variable is no number.
pub(super) fn budget() -> Result<u64, Refusal> {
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

/// Executes a run. If the input wants a snapshot, it starts from nothing only where there can be none.
pub(super) fn supervise(input: &mut Input, sequel: Sequel, budget: u64) -> io::Result<Report> {
    let (core, _claim) = wrack_virtual_time::claim_core();
    let (sequel, mut wasted_ns) = (&Sequel { core, ..sequel }, 0);
    if input.setup.takes_snapshot && budget > 0 {
        let start = *blake3::hash(&serde_json::to_vec(input)?).as_bytes();
        let known = pool().unfit.get(&start).cloned();
        let why = match known {
            Some(why) => why,
            None => match from_snapshot(start, input, sequel) {
                Ok((report, supervisor)) => {
                    let dismissed = pool().put(supervisor, budget);
                    drop(dismissed);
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
    }
    input.setup.takes_snapshot = false;
    let report = Supervisor::start(Start::default(), input)?.run(sequel)?;
    Ok(Report { cpu_ns: report.cpu_ns + wasted_ns, ..report })
}

/// The hash of an input.
type Start = [u8; 32];

/// Why a run has not continued from a snapshot.
struct Obstacle {
    why: String,
    /// The processor time of the attempt.
    cpu_ns: u64,
}

/// Also returns the supervisor, if it can serve further runs.
fn from_snapshot(
    start: Start,
    input: &Input,
    sequel: &Sequel,
) -> Result<(Report, Option<Supervisor>), Obstacle> {
    let failed = |error: io::Error| Obstacle { why: error.to_string(), cpu_ns: 0 };
    let waiting = pool().take(start).filter(Supervisor::is_current);
    let is_new = waiting.is_none();
    let mut supervisor =
        waiting.map_or_else(|| Supervisor::start(start, input), Ok).map_err(failed)?;
    let report = supervisor.run(sequel).map_err(failed)?;
    // Without one, the run was given up during its start.
    let Some(snapshot) = report.snapshot.clone() else { return Ok((report, None)) };
    let restored = snapshot.map_err(|why| Obstacle { why, cpu_ns: report.cpu_ns })?;
    pool().totals.note(restored, is_new);
    if is_new {
        let path = |file: &wrack_virtual_time::Input| {
            input.layout.recognisable(&file.path.to_string_lossy())
        };
        supervisor.files = report.inputs.iter().map(|file| version(path(file).into())).collect();
        supervisor.bytes = restored.bytes;
    }
    Ok((report, Some(supervisor)))
}

impl Pool {
    fn take(&mut self, start: Start) -> Option<Supervisor> {
        let place = self.idle.iter().position(|one| one.start == start)?;
        Some(self.idle.remove(place))
    }

    /// Returns those for which there is no room any more.
    fn put(&mut self, supervisor: Option<Supervisor>, budget: u64) -> Vec<Supervisor> {
        self.idle.extend(supervisor);
        let mut left = budget;
        let fits =
            |one: &&Supervisor| left.checked_sub(one.bytes).map(|rest| left = rest).is_some();
        let kept =
            self.idle.iter().rev().take(KEPT_BY_JOB * parallel::threads()).take_while(fits).count();
        self.idle.drain(..self.idle.len() - kept).collect()
    }
}

/// A file, and the time of its last change. That of a folder changes with each result in it.
type Version = (PathBuf, Option<SystemTime>);

fn version(path: PathBuf) -> Version {
    let modified =
        fs::metadata(&path).ok().filter(Metadata::is_file).and_then(|it| it.modified().ok());
    (path, modified)
}

struct Supervisor {
    process: Child,
    start: Start,
    /// The memory of its snapshot, once that has served a run.
    bytes: u64,
    /// The files of this machine on which that run depended.
    files: Vec<Version>,
}

impl Supervisor {
    fn start(start: Start, input: &Input) -> io::Result<Self> {
        let mut command = Command::new("/proc/self/exe");
        #[cfg(unix)]
        std::os::unix::process::CommandExt::arg0(&mut command, SUPERVISOR);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut supervisor = Self { process: command.spawn()?, start, bytes: 0, files: Vec::new() };
        supervisor.send(input).and(Ok(supervisor))
    }

    fn is_current(&self) -> bool {
        self.files.iter().all(|file| version(file.0.clone()) == *file)
    }

    /// Writes a line of JSON.
    fn send(&mut self, message: &impl Serialize) -> io::Result<()> {
        let line = serde_json::to_string(message)? + "\n";
        // A supervisor that does not read its input says why.
        let _ = self.process.stdin.as_mut().expect("it is piped").write_all(line.as_bytes());
        Ok(())
    }

    fn run(&mut self, sequel: &Sequel) -> io::Result<Report> {
        self.send(sequel)?;
        let (output, mut length, mut bytes) =
            (self.process.stdout.as_mut().expect("it is piped"), [0; 8], Vec::new());
        if output.read_exact(&mut length).is_ok() {
            output.take(u64::from_le_bytes(length)).read_to_end(&mut bytes)?;
        }
        postcard::from_bytes(&bytes).or_else(|_| {
            let complaint = io::read_to_string(self.process.stderr.take().expect("it is piped"))?;
            Err(io::Error::other(complaint.trim()))
        })
    }
}

impl Drop for Supervisor {
    /// It ends with its input.
    fn drop(&mut self) {
        let _ = self.process.wait();
    }
}
