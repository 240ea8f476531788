//! The first run of each finding is announced and stored at once, and explained beside the search. The smallest follows at the end.

use std::collections::{BTreeSet, VecDeque};
use std::path::PathBuf;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use wrack_explain::picture;
use wrack_history::event::{Event, EventKind};
use wrack_history::{Anomaly, Run, Seed};
use wrack_plain_text::human::document;
use wrack_plain_text::{cause, text};
use wrack_runner::Case;
use wrack_scenario::Abilities;
use wrack_search::sweep::exits::ExitTally;
use wrack_search::sweep::{Sighting, Sightings, Tally};

use super::findings::Finding;
use crate::commands::work::{Queue, SharedCase, Task, Work, unless_interrupted};
use crate::exit::Failure;
use crate::{cli, results};

const NOT_REPEATED: &str = "NOT deterministic: a rerun with the same seed differed";

pub struct Examples<'a> {
    options: &'a cli::Sweep,
    /// The examples that are being explained, in the order of `awaited`.
    explained: Queue<Explained>,
    awaited: VecDeque<Awaited>,
    /// Whether an unexpected one was among all.
    has_found: bool,
}

/// An example that is stored without its charts and its cause.
struct Awaited {
    /// Such as `raft/leader-isolated reference, seed 3`.
    name: String,
    command: String,
    /// Its first unexpected anomaly that was new.
    announced: Option<Anomaly>,
}

enum Explained {
    Whole(Run),
    /// Nothing can be learnt from further runs.
    NotRepeated(Run),
}

impl Explained {
    fn whole(case: Case<'_>, run: Run) -> Self {
        Self::Whole(Run { picture: picture::draw(case, &run), ..run })
    }
}

impl<'a> Examples<'a> {
    pub fn new(options: &'a cli::Sweep) -> Self {
        Self { options, explained: Queue::serial(), awaited: VecDeque::new(), has_found: false }
    }

    /// Takes a run with anomalies that are new beside the `known` ones. With `may_break`, all are expected.
    pub fn add(
        &mut self,
        (case, mut run): (Case<'_>, Run),
        known: &Sightings,
        may_break: bool,
        work: &mut Work,
    ) -> Result<(), Failure> {
        let mut new = new_anomalies(&run, known);
        new.retain(|anomaly| !may_break && run.foreign.contains(&anomaly.code));
        let announced = new.first().copied().cloned();
        let awaited = Awaited { announced, ..Awaited::new(case, &run.whole_seed()) };
        if !new.is_empty() {
            let finding = Finding::new(&run, &new, &awaited.command, work.spent());
            work.tell(&finding.text(&awaited.name));
            finding.append_in(&self.options.out)?;
            self.has_found = true;
        }
        self.store(&mut run)?;
        if case.design.abilities.is_costly && (work.is_over() || self.ends_the_sweep()) {
            work.tell(&awaited.left_out());
        } else {
            self.explained.push(self.explanation(case, run));
            self.awaited.push_back(awaited);
        }
        Ok(())
    }

    /// Announces exits that are findings, and that no earlier run has shown.
    pub fn add_exits(
        &mut self,
        (case, run): (Case<'_>, &Run),
        new: &[&ExitTally],
        work: &mut Work,
    ) -> Result<(), Failure> {
        let Awaited { name, command, .. } = Awaited::new(case, &run.whole_seed());
        let finding = Finding::of_exits(run, new, &command, work.spent());
        work.tell(&finding.text(&name));
        self.has_found = true;
        finding.append_in(&self.options.out)
    }

    /// Runs and explains the smallest seed of each finding, unless it is stored. Of costly runs, any stored seed is enough.
    pub fn add_smallest(&mut self, case: Case<'_>, tally: &Tally) {
        let Abilities { repeats, is_costly, .. } = *case.design.abilities;
        let folder = self.options.out.join(&case.scenario.name).join(case.variant.variant.as_str());
        let is_stored = |seed: &Seed| folder.join(seed.file_name()).is_dir();
        let mut findings = tally.sightings().findings();
        findings.retain(|finding| match is_costly {
            true => !finding.seeds.iter().any(is_stored),
            false => repeats && !is_stored(&finding.smallest),
        });
        for seed in BTreeSet::from_iter(findings.into_iter().map(|finding| finding.smallest)) {
            self.awaited.push_back(Awaited::new(case, &seed));
            let (out, scenario) = (self.options.out.clone(), case.scenario.branched(&seed));
            self.explained.push(
                SharedCase::of(Case { scenario: &scenario, ..case })
                    .task(move |case| Explained::whole(case, run_into(&out, case, seed.first))),
            );
        }
    }

    /// Whether the sweep has found what it was to find.
    pub fn ends_the_sweep(&self) -> bool {
        self.has_found && self.options.until_found
    }

    /// What they are busy with, for the line of progress.
    pub fn status(&self) -> Option<String> {
        Some(format!("explaining {}", self.awaited.front()?.name))
    }

    /// Stores the examples that are explained by now, and tells their causes.
    pub fn attend(&mut self, work: &mut Work) -> Result<(), Failure> {
        while let Poll::Ready(Some(explained)) = self.explained.poll(Duration::ZERO) {
            self.complete(explained, work)?;
        }
        Ok(())
    }

    /// Waits for the other examples, as long as the time limit and signals allow.
    pub fn finish(mut self, work: &mut Work) -> Result<(), Failure> {
        while let Some(status) = self.status() {
            let next = work.wait_for(&mut self.explained, |_| status.clone());
            let Some(Some(explained)) = unless_interrupted(next)? else { break };
            self.complete(explained, work)?;
        }
        self.awaited.iter().for_each(|awaited| work.tell(&awaited.left_out()));
        Ok(())
    }

    fn complete(&mut self, explained: Explained, work: &mut Work) -> Result<(), Failure> {
        let Awaited { name, announced, .. } = self.awaited.pop_front().expect("each task has one");
        let (said, mut run) = match explained {
            Explained::Whole(run) => (announced.and_then(|one| cause_of(&run, &one)), run),
            Explained::NotRepeated(run) => (Some(vec![NOT_REPEATED.into()]), run),
        };
        let report = self.store(&mut run)?.join("report.html");
        if let Some(said) = said {
            let report = format!("  report: {}", report.display());
            let said = said.iter().map(|line| format!("  {line}")).collect();
            work.tell(&document([vec![format!("explained: {name}")], said, vec![report]].concat()));
        }
        Ok(())
    }

    fn store(&self, run: &mut Run) -> Result<PathBuf, Failure> {
        let folder = self.options.out.join(results::folder_of(run));
        results::write(run, &folder).map(|()| folder)
    }

    /// The task of making a run as complete as that of `wrack run`, with the logs of its members.
    fn explanation(&self, case: Case<'_>, first: Run) -> Task<Explained> {
        let (out, stop_early) = (self.options.out.clone(), self.options.stop_early);
        let scenario = case.scenario.branched(&first.whole_seed());
        SharedCase::of(Case { scenario: &scenario, ..case }).task(move |case| {
            let is_costly = case.design.abilities.is_costly;
            let again = (is_costly || stop_early).then(|| run_into(&out, case, first.seed));
            if is_costly && again.as_ref().is_some_and(|run| run.trace_hash != first.trace_hash) {
                // These are the logs of another run.
                let _ =
                    std::fs::remove_dir_all(out.join(results::folder_of(&first)).join("members"));
                return Explained::NotRepeated(with_note(first, NOT_REPEATED));
            }
            Explained::whole(case, again.unwrap_or(first))
        })
    }
}

impl Awaited {
    fn new(case: Case<'_>, seed: &Seed) -> Self {
        let name =
            format!("{}, seed {seed}", text::case(&case.scenario.name, &case.variant.variant));
        Self { name, command: case.command(seed), announced: None }
    }

    fn left_out(&self) -> String {
        let Self { name, command, .. } = self;
        format!(
            "left out: the cause of {name}, because the sweep has ended; `{command}` tells it\n"
        )
    }
}

/// The first new anomaly of each breach, in order of time.
fn new_anomalies<'a>(run: &'a Run, known: &Sightings) -> Vec<&'a Anomaly> {
    let (mut all, mut seen) = (Sighting::all(run), BTreeSet::new());
    all.retain(|(_, sighting)| known.is_new(sighting) && seen.insert(sighting.breach.clone()));
    all.into_iter().map(|(anomaly, _)| anomaly).collect()
}

/// A run that was stopped early can have other anomalies than the whole one.
fn cause_of(run: &Run, announced: &Anomaly) -> Option<Vec<String>> {
    let alike = run.anomalies().filter(|anomaly| anomaly.code == announced.code);
    let anomaly = alike.min_by_key(|anomaly| *anomaly != announced)?;
    Some(cause::lines(&cause::of(run, anomaly)?.account))
}

/// Runs a case, and writes the logs of its members below this output folder.
fn run_into(out: &std::path::Path, case: Case<'_>, seed: u64) -> Run {
    Case { scenario: &with_logs_in(out, case.scenario), ..case }.run(seed)
}

/// The scenario with a folder for the logs of its members.
pub(super) fn with_logs_in(
    out: &std::path::Path,
    scenario: &wrack_scenario::Scenario,
) -> wrack_scenario::Scenario {
    let mut scenario = scenario.clone();
    if let Some(subject) = &mut scenario.subject {
        Arc::make_mut(subject).folder = out.into();
    }
    scenario
}

fn with_note(mut run: Run, note: &str) -> Run {
    run.events.push(Event { ns: run.phases.end_ns, node: 0, kind: EventKind::Note(note.into()) });
    run
}
