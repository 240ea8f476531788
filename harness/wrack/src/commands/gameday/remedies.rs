//! Runs the remedies of a step, and keeps their results for the post-mortem.

use std::path::Path;

use serde::{Deserialize, Serialize};
use wrack_history::alert::Alert;
use wrack_history::run::Slo;
use wrack_history::{Run, Verdict};
use wrack_runner::{Case, Catalogue};
use wrack_scenario::{Plan, Remedy};

use crate::commands::work::Work;
use crate::exit::Failure;
use crate::results;

/// The run of a remedy, or why it has none. That does not end the day.
pub type RemedyRun = Result<Run, String>;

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

pub fn run(work: &mut Work, designs: &Catalogue, remedy: &Remedy, seed: u64) -> RemedyRun {
    let Plan { scenario, variant, .. } = &remedy.plan;
    let case = Case { scenario, design: designs.of(scenario), variant };
    let executed = work.execute(&super::plan::observing(case, seed..seed + 1)).next();
    let mut run =
        executed.ok_or("the command was interrupted")?.map_err(|failure| failure.message)?.run;
    super::plan::draw(case, &mut run);
    Ok(run)
}

impl Stored {
    /// Writes the results of the remedies of the step with this index, and adds them.
    pub fn write(
        &mut self,
        remedies: &[Remedy],
        index: usize,
        runs: &mut [RemedyRun],
        out: &Path,
    ) -> Result<(), Failure> {
        for ((remedy, ran), number) in remedies.iter().zip(runs).zip(1..) {
            let step = index + 1;
            let name = remedy.name.to_string();
            let title = remedy.title.clone();
            let outcome = match ran {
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
        let read = |done: &RemedyDone| match &done.outcome {
            Outcome::Ran { result, .. } => Ok(Ok(results::read(&out.join(result))?)),
            Outcome::NotRun { not_run } => Ok(Err(not_run.clone())),
        };
        self.remedies.iter().filter(|done| done.step == index + 1).map(read).collect()
    }
}
