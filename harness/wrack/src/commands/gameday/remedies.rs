//! Runs the remedies of a step, and keeps their results for the post-mortem.

use std::path::Path;

use serde::{Deserialize, Serialize};
use wrack_history::alert::Alert;
use wrack_history::run::Slo;
use wrack_history::{Run, Verdict};
use wrack_reports::{RemedyRun, StepRuns};
use wrack_runner::{Case, Catalogue};
use wrack_scenario::{Plan, Remedy, Step};

use crate::commands::work::Work;
use crate::exit::Failure;
use crate::results;

/// The key `remedies` of `gameday.json`.
#[derive(Default, Serialize, Deserialize)]
pub struct Stored {
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    remedies: Vec<RemedyDone>,
}

#[derive(Serialize, Deserialize)]
struct RemedyDone {
    /// The number of its step, from 1.
    step: usize,
    name: String,
    title: String,
    #[serde(flatten)]
    outcome: Outcome,
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Outcome {
    Ran { result: String, verdict: Verdict, slos: Vec<Slo>, alerts: Vec<Alert>, replay: String },
    NotRun { not_run: String },
}

/// Errors: why the remedy did not run. That does not end the day.
pub fn run(
    work: &mut Work,
    designs: &Catalogue,
    remedy: &Remedy,
    seed: u64,
) -> Result<Run, String> {
    let Plan { scenario, variant, .. } = &remedy.plan;
    let case = Case { scenario, design: designs.of(scenario), variant };
    let executed = work.execute(&super::plan::observing(case, seed..seed + 1)).next();
    let mut run =
        executed.ok_or("the command was interrupted")?.map_err(|failure| failure.message)?.run;
    super::plan::draw(case, &mut run);
    Ok(run)
}

impl Stored {
    /// Writes the results of the remedies of a step, and adds them.
    pub fn write(&mut self, step: &Step, runs: &mut StepRuns, out: &Path) -> Result<(), Failure> {
        for ((remedy, ran), number) in step.remedies.iter().zip(&mut runs.remedies).zip(1..) {
            let (step, name, title) = (runs.index + 1, remedy.name.to_string(), ran.title.clone());
            let outcome = match &mut ran.run {
                Err(why) => Outcome::NotRun { not_run: why.clone() },
                Ok(run) => {
                    let result = format!("step-{step}/remedy-{number}");
                    results::write(run, &out.join(&result))?;
                    let (slos, alerts) = (run.slos.clone(), run.alerts.clone());
                    let (verdict, replay) = (run.verdict, run.replay.clone());
                    Outcome::Ran { result, verdict, slos, alerts, replay }
                }
            };
            self.remedies.push(RemedyDone { step, name, title, outcome });
        }
        Ok(())
    }

    /// Reads the results of the remedies of the step with this index.
    pub fn read(&self, index: usize, out: &Path) -> Result<Vec<RemedyRun>, Failure> {
        let read = |done: &RemedyDone| {
            let run = match &done.outcome {
                Outcome::Ran { result, .. } => Ok(results::read(&out.join(result))?),
                Outcome::NotRun { not_run } => Err(not_run.clone()),
            };
            Ok(RemedyRun { title: done.title.clone(), run })
        };
        self.remedies.iter().filter(|done| done.step == index + 1).map(read).collect()
    }
}
