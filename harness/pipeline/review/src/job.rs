//! One run of a review, and the interface to whatever executes such runs.

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_explain::picture;
use wrack_history::account::{Outcome, Subject as Checked};
use wrack_history::digest::Digest;
use wrack_history::gate::Measured;
use wrack_history::run::Slo;
use wrack_history::{Anomaly, Run, SmolStr};
use wrack_plain_text::cause;
use wrack_runner::{Case, RunRequest, determinism, result};

use crate::experiment::Timing;
use crate::keys::Setting;
use crate::observation::{self, Observation, Yardsticks};
use crate::subject::{Reader, Subject, changed};

/// What a review is doing, in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// The run without faults, which all other runs are compared with.
    Baseline,
    /// The whole plan, as one batch.
    Experiments,
    Confirmation,
    Capacity,
    Fixes,
}

/// Runs jobs. The command line adds threads, progress, a budget and a journal.
pub trait Lab {
    /// The observation of each job; `None` for a job that has not run.
    fn run(&mut self, stage: Stage, jobs: Vec<Job>) -> Vec<Option<Observation>>;
}

#[derive(Clone)]
pub struct Job {
    reader: Reader,
    /// The scenario.
    text: String,
    seed: u64,
    timing: Timing,
    yardsticks: Arc<Yardsticks>,
    /// Whether to test Wrack's guesses, and to explain an anomaly that breaks one of these promises. That takes further runs.
    explained: Option<Vec<Broken>>,
}

/// The code of a promise, and a part whose data it is about.
pub(crate) type Broken = [SmolStr; 2];

impl Job {
    pub(crate) fn new(
        subject: &Subject,
        settings: &[Setting],
        timing: Timing,
        yardsticks: &Arc<Yardsticks>,
    ) -> Self {
        Self {
            reader: subject.reader().clone(),
            text: changed(&subject.keys, settings).to_string(),
            seed: 0,
            timing,
            yardsticks: Arc::clone(yardsticks),
            explained: None,
        }
    }

    pub(crate) fn with_seed(self, seed: u64) -> Self {
        Self { seed, ..self }
    }

    pub(crate) fn explaining(self, broken: Vec<Broken>) -> Self {
        Self { explained: Some(broken), ..self }
    }

    /// Jobs with the same digest have the same observation.
    pub fn digest(&self) -> u64 {
        let Self { text, seed, timing, yardsticks, explained, .. } = self;
        let build = (env!("CARGO_PKG_VERSION"), determinism::revision());
        let times = [timing.from_ns, timing.to_ns, timing.end_ns];
        Digest::of(&(build, text, seed, times, yardsticks, explained))
    }

    pub fn run(&self) -> Observation {
        let scenario = &match self.reader.read(&self.text) {
            Ok(scenario) => scenario,
            Err(mistake) => return Observation::refused(mistake),
        };
        let design = self.reader.designs.of(scenario);
        let case = Case { scenario, design, variant: &scenario.variants[0] };
        let tests_guesses = self.explained.is_some();
        let request = RunRequest { tests_guesses, ..RunRequest::new(case, self.seed) };
        let judged = request.execute_and_judge();
        if judged.record.is_void() || result::is_cut_short(&judged.record) {
            let doubt = judged.record.doubts.first().map(ToString::to_string);
            return Observation::refused(doubt.unwrap_or_else(|| "the run did not start".into()));
        }
        let promises = observation::promises(scenario, &judged);
        let mut run = result::describe(&request, judged);
        let mut observation = Observation::of(scenario, &run, self.timing, &self.yardsticks);
        observation.promises = promises;
        if let Some(broken) = &self.explained {
            observation.guess = guess(&run, &observation);
            (observation.example, observation.cause) =
                explain(case, &mut run, broken).unwrap_or_default();
        }
        observation
    }
}

/// Why the run has withdrawn a missed SLO or a broken promise.
fn guess(run: &Run, observation: &Observation) -> Option<String> {
    let is_over_limit = |slo: &&Slo| {
        // An SLO with few samples has no verdict whatever the guesses are.
        let is_missed = |(measured, limit): (Measured, u64)| {
            measured.number > limit && measured.events >= wrack_metrics::EVENTS_MIN
        };
        slo.met.is_none() && slo.measured.zip(slo.limit).is_some_and(is_missed)
    };
    let slos = run.slos.iter().filter(is_over_limit).map(|slo| (slo.name.clone(), Checked::Slo));
    let broken = observation.promises.iter().filter(|promise| promise.violations > 0);
    let names = broken.map(|promise| wrack_plain_text::text::name_of(&promise.code));
    let failed = BTreeMap::from_iter(slos.chain(names.map(|name| (name, Checked::Promise))));
    let mut entries = run.account.entries.iter();
    let withdrawn = entries.find(|entry| {
        entry.outcome == Outcome::NotTested && failed.get(entry.name.as_str()) == Some(&entry.kind)
    });
    withdrawn?.reason.clone()
}

/// The headline and the cause of one anomaly.
fn explain(
    case: Case<'_>,
    run: &mut Run,
    broken: &[Broken],
) -> Option<(Option<String>, Option<String>)> {
    let is_wanted = |anomaly: &&Anomaly| {
        let wrong_part = anomaly.conflict.as_ref().and_then(|conflict| conflict.part.as_ref());
        broken
            .iter()
            .any(|[code, part]| *code == anomaly.code && wrong_part.is_none_or(|it| it == part))
    };
    run.anomalies().find(is_wanted)?;
    run.picture = picture::draw(case, run);
    let anomaly = run.anomalies().find(is_wanted)?;
    let account =
        cause::of(run, anomaly).map(|cause| &cause.account).filter(|it| !it.is_unexplained);
    Some((Some(anomaly.headline()), account.map(|account| account.summary.clone())))
}
