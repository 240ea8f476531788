//! Executes the runs of a review on all cores, within a budget, and keeps a journal from which another review can continue.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use wrack_plain_text::text::{counted, short_duration};
use wrack_review::{Depth, Job, Lab, Observation, Stage};

use super::Request;
use super::folder::JOURNAL;
use crate::commands::work::{Task, Terms, Work};
use crate::exit::Failure;
use crate::output::{self, Kind};

/// A review that will take more CPU time than this says so first.
const ANNOUNCED_SECONDS: f64 = 120.0;
/// The runs of a whole review for each planned experiment, without and with fixes.
const COST_FACTORS: [f64; 2] = [2.5, 8.0];

/// One line of the journal.
#[derive(Serialize, Deserialize)]
struct Entry {
    /// The digest of the job, which includes the whole scenario and the version of Wrack.
    review_job: String,
    observation: Observation,
}

pub(super) struct Runs {
    work: Work,
    has_budget: bool,
    depth: Depth,
    shard: Option<(u64, u64)>,
    /// The runs of earlier reviews.
    earlier: BTreeMap<String, Observation>,
    path: PathBuf,
    journal: File,
    stored: u64,
    /// What has ended the work early.
    failure: Option<Failure>,
}

impl Runs {
    pub fn open(request: &Request<'_>, terms: Terms) -> Result<Self, Failure> {
        let mut earlier = BTreeMap::new();
        for folder in &request.runs_from {
            earlier.extend(read(&folder.join(JOURNAL), *folder == request.out)?);
        }
        let path = request.out.join(JOURNAL);
        output::write(&path, Kind::ReviewRuns, "")?;
        let journal = File::options().append(true).open(&path);
        Ok(Self {
            journal: journal.map_err(|error| Failure::file(path.display(), error))?,
            has_budget: terms.time_limit.is_some() || terms.cpu_limit.is_some(),
            work: Work::begin(Terms { logs_progress: true, ..terms }),
            depth: request.depth,
            shard: request.shard,
            earlier,
            path,
            stored: 0,
            failure: None,
        })
    }

    /// Returns the number of runs in the journal.
    ///
    /// Errors: a signal has arrived, or the journal could not be written.
    pub fn finish(mut self) -> Result<u64, Failure> {
        // An interrupted review may not have come to all runs of the one before it.
        if self.failure.is_some() || self.work.is_over() {
            for (review_job, observation) in std::mem::take(&mut self.earlier) {
                store(&mut self.journal, &self.path, &Entry { review_job, observation })?;
            }
        }
        self.failure.map_or(Ok(self.stored), Err)
    }

    fn is_own(&self, stage: Stage, position: usize) -> bool {
        self.shard.is_none_or(|(number, count)| match stage {
            Stage::Baseline => true,
            Stage::Experiments => position as u64 % count == number - 1,
            _ => false,
        })
    }

    /// Estimates the whole review from its first run.
    fn announce(&mut self, experiments: usize) {
        let factor = COST_FACTORS[usize::from(self.depth == Depth::Fixes)];
        let seconds = self.work.spent().cpu_seconds * experiments as f64 * factor;
        if seconds > ANNOUNCED_SECONDS && !self.has_budget && self.shard.is_none() {
            let saving =
                if self.depth == Depth::Fixes { ", and --no-fixes saves most of it" } else { "" };
            self.work.tell(&format!(
                "this review has {}, and may take about {} of CPU time; --cpu-limit sets a budget{saving}\n",
                counted(experiments as u64, "experiments"),
                short_duration((seconds as u64).next_multiple_of(60) * 1_000_000_000)
            ));
        }
    }
}

impl Lab for Runs {
    fn run(&mut self, stage: Stage, jobs: Vec<Job>) -> Vec<Option<Observation>> {
        if stage == Stage::Experiments {
            self.announce(jobs.len());
        }
        let mut observations = vec![None; jobs.len()];
        let mut tasks = Vec::<Task<(usize, Entry)>>::new();
        let mut entries = Vec::new();
        for (position, job) in jobs.into_iter().enumerate().filter(|_| self.failure.is_none()) {
            let review_job = format!("{:016x}", job.digest());
            if let Some(observation) = self.earlier.remove(&review_job) {
                entries.push(Ok((position, Entry { review_job, observation })));
            } else if self.is_own(stage, position) {
                tasks.push(Box::new(move || {
                    (position, Entry { review_job, observation: job.run() })
                }));
            }
        }
        let status = match stage {
            Stage::Baseline => "without faults".into(),
            Stage::Experiments => {
                format!("trying {}", counted(observations.len() as u64, "failures"))
            }
            Stage::Confirmation => "confirming findings".into(),
            Stage::Capacity => "measuring the capacity".into(),
            Stage::Fixes => "trying fixes".into(),
        };
        for result in entries.into_iter().chain(self.work.tasks(&status, tasks.into_iter())) {
            let stored = result.and_then(|(position, entry)| {
                store(&mut self.journal, &self.path, &entry)?;
                observations[position] = Some(entry.observation);
                Ok(())
            });
            match stored {
                Ok(()) => self.stored += 1,
                Err(failure) => {
                    self.failure = Some(failure);
                    break;
                }
            }
        }
        observations
    }
}

fn store(journal: &mut File, path: &Path, entry: &Entry) -> Result<(), Failure> {
    let line = serde_json::to_string(entry).expect("it is plain data") + "\n";
    journal.write_all(line.as_bytes()).map_err(|error| Failure::file(path.display(), error))
}

/// A line that cannot be read, such as the last one of a killed review, only means that its run is repeated.
fn read(path: &Path, may_be_absent: bool) -> Result<Vec<(String, Observation)>, Failure> {
    let bytes = match fs::read(path) {
        Err(error) if may_be_absent && error.kind() == ErrorKind::NotFound => Vec::new(),
        other => other.map_err(|error| Failure::file(path.display(), error))?,
    };
    let entries =
        bytes.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok());
    Ok(entries.map(|entry: Entry| (entry.review_job, entry.observation)).collect())
}
