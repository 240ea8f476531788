//! Finds the weak points of an architecture without being told where to look, and measures fixes for them.
//!
//! | step | modules |
//! |---|---|
//! | take the faults out of the file, and add the promises that it implies | `subject`, `promises` |
//! | choose failures, and write each as a scenario | [`plan`], `experiment` |
//! | run the scenarios, and keep an [`Observation`] of each | `job`, `observation` |
//! | tell weaknesses from expected harm | `routes`, `rules` |
//! | merge, confirm and rank them | `findings`, `repeat` |
//! | search for the highest load | `capacity` |
//! | try changes, and repeat the experiments | `fixes` |
//!
//! The crate has no threads, clock or files. A [`Lab`] executes its runs.

mod capacity;
mod experiment;
mod findings;
mod fixes;
mod job;
mod keys;
mod notes;
mod observation;
pub mod plan;
mod promises;
mod repeat;
mod routes;
mod rules;
mod subject;
mod summary;

use std::collections::BTreeMap;
use std::sync::Arc;

use toml::Table;
use wrack_history::duration::SECOND;
use wrack_reports::review::{Failure, Finding, Gap, Review, Weakness};
use wrack_scenario::Scenario;

use experiment::Timing;
pub use job::{Job, Lab, Stage};
use keys::Setting;
pub use observation::Observation;
use observation::{Yardstick, Yardsticks};
use rules::{Results, Rules};
pub use subject::{Subject, correct_variant, has_own_faults, is_part_of_system};

/// A request is slow if it takes longer than this, and longer than the next multiple of its endpoint's usual 99th percentile.
const SLOW_NS: u64 = plan::SLOWDOWN_NS;
const SLOW_FACTOR: u64 = 3;

/// How far a review goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Depth {
    Findings,
    Capacity,
    Fixes,
}

/// A review with the scenarios that belong to it.
pub struct Reviewed {
    pub review: Review,
    /// The architecture without faults. The other scenarios differ from it only in what they add.
    pub healthy: Table,
    /// The scenario of each finding.
    pub scenarios: Vec<Table>,
    /// The architecture with all fixes and trade-offs, if there are any.
    pub fixed: Option<Table>,
}

struct Reviewer<'a> {
    written: &'a Scenario,
    subject: Subject,
    lab: &'a mut dyn Lab,
    timing: Timing,
    yardsticks: Arc<Yardsticks>,
    /// The experiments of the plan that have run, with seed 0.
    results: Results,
    /// The weaknesses that they have shown, each with the failure of its first symptom.
    first_failures: BTreeMap<Weakness, Failure>,
    /// Every observation so far, by the digest of its job. The search for fixes repeats many jobs.
    known: BTreeMap<u64, Observation>,
    gaps: Vec<Gap>,
}

/// Reviews the architecture of a scenario. The commands of its findings are left to the caller, who stores their scenarios.
pub fn review(written: &Scenario, subject: Subject, depth: Depth, lab: &mut dyn Lab) -> Reviewed {
    let failure_ns = plan::failure_ns(&subject);
    let mut reviewer = Reviewer {
        written,
        subject,
        lab,
        timing: Timing::new(failure_ns, failure_ns),
        yardsticks: Arc::default(),
        results: Results::new(),
        first_failures: BTreeMap::new(),
        known: BTreeMap::new(),
        gaps: Vec::new(),
    };
    reviewer.run_plan();
    let mut findings = reviewer.merge();
    let first_failure =
        |finding: &Finding| (finding.weakness.clone(), finding.symptoms[0].failure.clone());
    reviewer.first_failures = findings.iter().map(first_failure).collect();
    let unconfirmed = reviewer.confirm(&mut findings);
    reviewer.explain(&mut findings);
    let has_baseline = reviewer.results.contains_key(&Failure::None);
    let capacity =
        if depth >= Depth::Capacity && has_baseline { reviewer.capacity() } else { None };
    let highest_rate = capacity.as_ref().map_or(0, |capacity| capacity.all_up.rate_per_kilosecond);
    let fixed =
        if depth == Depth::Fixes { reviewer.fix_all(&mut findings, highest_rate) } else { None };
    Reviewed {
        healthy: reviewer.subject.keys.clone(),
        scenarios: findings.iter().map(|finding| reviewer.scenario_of(finding)).collect(),
        fixed,
        review: Review { capacity, ..reviewer.summarise(findings, &unconfirmed) },
    }
}

impl Reviewer<'_> {
    fn run_plan(&mut self) {
        self.run_experiments(Stage::Baseline, vec![Failure::None]);
        let failures = plan::failures(&self.subject.scenario);
        let Some(healthy) = self.results.get(&Failure::None) else {
            if let Some(Gap::Experiments { failures: skipped }) = self.gaps.last_mut() {
                skipped.extend(failures);
            }
            return;
        };
        if rules::is_overloaded(healthy) {
            return self.gaps.push(Gap::Overloaded);
        }
        let yardsticks = healthy.endpoints.iter().map(|(name, served)| {
            let slow_ns = (SLOW_FACTOR * served.p99_ns).max(SLOW_NS).next_multiple_of(SECOND);
            (
                name.clone(),
                Yardstick { slow_ns, failed_per_million: served.whole.failed_per_million() },
            )
        });
        self.yardsticks = Arc::new(yardsticks.collect());
        self.run_experiments(Stage::Experiments, failures);
    }

    fn run_experiments(&mut self, stage: Stage, failures: Vec<Failure>) {
        let jobs = failures.iter().map(|failure| self.job(&self.subject, failure)).collect();
        let mut skipped = Vec::new();
        for (failure, seen) in failures.into_iter().zip(self.run(stage, jobs)) {
            match seen {
                Some(Observation { refusal: Some(reason), .. }) => self.refuse(&failure, reason),
                Some(seen) => _ = self.results.insert(failure, seen),
                None => skipped.push(failure),
            }
        }
        if !skipped.is_empty() {
            self.gaps.push(Gap::Experiments { failures: skipped });
        }
    }

    /// Returns the architecture with all fixes that fit together.
    fn fix_all(&mut self, findings: &mut [Finding], highest_rate: u64) -> Option<Table> {
        let own_rate = self.subject.rate_per_kilosecond();
        let raised_rate = (highest_rate * 3 / 4).clamp(own_rate, 2 * own_rate);
        let mut fixes =
            Vec::from_iter(findings.iter_mut().filter_map(|one| self.fix(one, raised_rate)));
        // Of two values for one key, the one for the more harmful finding stays.
        fixes.reverse();
        let mut settings = self.subject.accepted(&fixes);
        if settings.is_empty() {
            return None;
        }
        if !self.subject.slos.is_empty() {
            settings.push(Setting::new("slo", self.subject.slos.clone()));
        }
        Some(subject::changed(&self.subject.keys, &settings))
    }

    fn rules(&self) -> Rules<'_> {
        let Self { subject, timing, yardsticks, results, .. } = self;
        Rules { subject, timing: *timing, yardsticks, results }
    }

    fn refuse(&mut self, failure: &Failure, reason: String) {
        self.gaps.push(Gap::Refused { failure: failure.clone(), reason });
    }

    /// The job of an experiment. The file's SLOs apply only to the run without faults.
    fn job(&self, subject: &Subject, failure: &Failure) -> Job {
        let mut settings = subject.additions.clone();
        let timing = self.timing.for_failure(subject, failure);
        settings.extend(experiment::settings(subject, failure, timing));
        if *failure == Failure::None && !subject.slos.is_empty() {
            settings.push(Setting::new("slo", subject.slos.clone()));
        }
        self.job_with(subject, &settings, timing)
    }

    fn job_with(&self, subject: &Subject, settings: &[Setting], timing: Timing) -> Job {
        Job::new(subject, settings, timing, &self.yardsticks)
    }

    fn run(&mut self, stage: Stage, jobs: Vec<Job>) -> Vec<Option<Observation>> {
        let digests = Vec::from_iter(jobs.iter().map(Job::digest));
        let is_new = |(digest, _): &(u64, Job)| !self.known.contains_key(digest);
        let (new, jobs): (Vec<_>, Vec<_>) =
            digests.iter().copied().zip(jobs).filter(is_new).unzip();
        for (digest, seen) in new.into_iter().zip(self.lab.run(stage, jobs)) {
            match seen {
                Some(seen) => _ = self.known.insert(digest, seen),
                None if stage > Stage::Experiments && !self.gaps.contains(&Gap::FollowUp) => {
                    self.gaps.push(Gap::FollowUp);
                }
                None => {}
            }
        }
        digests.iter().map(|digest| self.known.get(digest).cloned()).collect()
    }
}
