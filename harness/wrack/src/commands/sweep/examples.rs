//! The first run of each finding is announced and stored at once, and explained beside the search. The smallest follows at the end.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::task::Poll;
use std::time::Duration;

use wrack_explain::narrator::cause::budget::Budget;
use wrack_explain::picture;
use wrack_history::event::{Event, EventKind};
use wrack_history::{Anomaly, Run, Seed};
use wrack_plain_text::document::{Document, Line};
use wrack_plain_text::text;
use wrack_runner::{Case, parallel};
use wrack_runs::pipeline::{Executed, NOT_REPEATED};
use wrack_runs::tally::exits::ExitTally;
use wrack_runs::tally::{KnownFinding, KnownFindings, Sighting, Sightings, Tally};
use wrack_scenario::Abilities;

use super::budget::CauseBudget;
use super::findings::Finding;
use crate::cli;
use crate::commands::causes::{cause_of, cause_of_exit, has_only_exits, whole_run};
use crate::commands::work::{Queue, SharedCase, Spent, Task, Work, unless_interrupted};
use crate::exit::Failure;
use crate::output::{self, Kind};
use crate::results;

/// A file that exists while costly runs are explained. A benchmark of the search leaves that time out.
const MARKER: &str = "explaining";
const SKIPPED: &str = "the sweep skipped this finding, so it did not confirm or explain this run";

pub struct Examples<'a> {
    options: &'a cli::Sweep,
    budget: CauseBudget,
    /// The examples that are being explained, and then those that wait for that, in the order of `awaited`.
    explained: Queue<Explained>,
    waiting: VecDeque<Task<Explained>>,
    awaited: VecDeque<Awaited>,
    /// Whether an unexpected one was among all.
    has_found: bool,
    /// The most important kind of example so far.
    rank: Option<Rank>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    WithoutAnomaly,
    Expected,
    Unexpected,
}

/// An example that is stored without its charts and its cause.
struct Awaited {
    /// Such as `raft/leader-isolated reference, seed 3`.
    name: String,
    command: String,
    /// Its first unexpected anomaly that was new.
    announced: Option<Anomaly>,
    /// Whether it is the first of its rank, for which the sweep waits beyond its end.
    is_first: bool,
}

enum Explained {
    Whole(Executed),
    /// A run without an anomaly, and why a member exited in it.
    WithExit(Executed, Document),
    /// Nothing can be learnt from further runs.
    NotRepeated(Executed),
}

/// The anomalies of an example that get reruns, and the budget for these.
struct Analysis {
    wanted: KnownFindings,
    skipped: KnownFindings,
    budget: CauseBudget,
}

impl Analysis {
    fn explain(self, case: Case<'_>, mut example: Executed) -> Explained {
        let is_wanted = |(_, sighting)| self.wanted.has(&sighting) && !self.skipped.has(&sighting);
        let wanted = Vec::from_iter(Sighting::all(&example.run).into_iter().map(is_wanted));
        let meter = RefCell::new(self.budget.meter());
        let budget = Budget {
            wanted: &wanted,
            grant_rerun: &|| meter.borrow_mut().grant_rerun(),
            command: &case.command(&example.run.whole_seed()),
        };
        example.run.picture = picture::draw_within(case, &example.run, &budget);
        let seed = example.run.seed;
        match has_only_exits(&example.run).then(|| cause_of_exit(case, seed, &budget)).flatten() {
            Some(cause) => Explained::WithExit(example, cause),
            None => Explained::Whole(example),
        }
    }
}

impl<'a> Examples<'a> {
    pub fn new(options: &'a cli::Sweep, budget: CauseBudget) -> Self {
        let (waiting, awaited, has_found, rank) = Default::default();
        Self { options, budget, explained: Queue::serial(), waiting, awaited, has_found, rank }
    }

    /// Takes a run with a new exit or SLO miss, or with anomalies that are new beside the `known` ones. Guarantees that
    /// `may_break` are not announced.
    pub fn add(
        &mut self,
        (case, mut example): (Case<'_>, Executed),
        known: &Sightings,
        may_break: impl Fn(&str) -> bool,
        work: &mut Work,
    ) -> Result<(), Failure> {
        let run = &example.run;
        let (mut new, sightings): (Vec<_>, Vec<_>) = new_anomalies(run, known).into_iter().unzip();
        let mut analysis = self.analysis(sightings.iter().map(KnownFinding::from).collect(), known);
        if case.design.is_service {
            let Spent { runs, cpu_seconds, .. } = work.spent();
            analysis.budget = analysis
                .budget
                .for_service(Duration::from_secs_f64(cpu_seconds / runs.max(1) as f64));
        }
        let mut rank = if new.is_empty() { Rank::WithoutAnomaly } else { Rank::Expected };
        new.retain(|anomaly| !may_break(&anomaly.code) && run.foreign.contains(&anomaly.code));
        let announced = new.first().copied().cloned();
        let mut awaited = Awaited { announced, ..Awaited::new(case, &run.whole_seed()) };
        if !new.is_empty() {
            let finding = Finding::new(run, &new, &awaited.command, work.spent());
            work.show(finding.text(&awaited.name));
            finding.append_in(&self.options.out)?;
            (self.has_found, rank) = (true, Rank::Unexpected);
        }
        awaited.is_first = self.rank < Some(rank);
        self.rank = self.rank.max(Some(rank));
        store(&mut example, &self.options.out)?;
        if case.design.abilities.is_costly {
            if work.is_over() && !awaited.is_first {
                work.show(awaited.left_out());
                return Ok(());
            }
            let _ = std::fs::File::create(self.options.out.join(MARKER));
        }
        self.waiting.push_back(self.explanation(case, example, analysis));
        self.awaited.push_back(awaited);
        Ok(())
    }

    /// Stores the first run of a skipped finding without a cause. Reports and the gate need one result of each finding.
    pub fn add_skipped(&self, case: Case<'_>, mut example: Executed) -> Result<(), Failure> {
        if self.is_partial(case) {
            let scenario = &case.scenario.branched(&example.run.whole_seed());
            example = whole_run(Case { scenario, ..case }, example.run.seed);
        }
        if case.design.abilities.is_costly && example.logs.is_empty() {
            let kind = EventKind::Note(SKIPPED.into());
            example.run.events.push(Event { ns: example.run.phases.end_ns, node: 0, kind });
        }
        store(&mut example, &self.options.out).map(drop)
    }

    fn is_partial(&self, case: Case<'_>) -> bool {
        self.options.stop_early && !case.design.abilities.is_costly
    }

    fn analysis(&self, wanted: BTreeSet<KnownFinding>, known: &Sightings) -> Analysis {
        Analysis {
            wanted: KnownFindings(wanted),
            skipped: known.skipped().clone(),
            budget: self.budget.clone(),
        }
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
        work.show(finding.text(&name));
        self.has_found = true;
        finding.append_in(&self.options.out)
    }

    /// Runs and explains the smallest seed of each finding, unless it is stored. Of costly runs, any stored seed is enough.
    pub fn add_smallest(
        &mut self,
        case: Case<'_>,
        tally: &Tally,
        may_break: impl Fn(&str) -> bool,
    ) {
        let Abilities { repeats, is_costly, .. } = *case.design.abilities;
        let folder = self.options.out.join(&case.scenario.name).join(case.variant.variant.as_str());
        let is_stored = |seed: &Seed| folder.join(seed.file_name()).is_dir();
        let mut findings = tally.sightings().findings();
        findings.retain(|finding| !finding.skipped && !may_break(&finding.breach.code));
        findings.retain(|finding| match is_costly {
            true => !finding.seeds.iter().any(is_stored),
            false => repeats && !is_stored(&finding.smallest),
        });
        let mut by_seed = BTreeMap::<_, BTreeSet<_>>::new();
        for finding in findings {
            let wanted = KnownFinding::Anomaly { breach: finding.breach, after: finding.after };
            by_seed.entry(finding.smallest).or_default().insert(wanted);
        }
        for (seed, wanted) in by_seed {
            let analysis = self.analysis(wanted, tally.sightings());
            self.awaited.push_back(Awaited::new(case, &seed));
            let scenario = case.scenario.branched(&seed);
            let shared = SharedCase::of(Case { scenario: &scenario, ..case });
            self.waiting.push_back(
                shared.task(move |case| analysis.explain(case, whole_run(case, seed.first))),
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
        // The other half of the threads goes on with the search.
        self.start(parallel::threads().div_ceil(2));
        Ok(())
    }

    fn start(&mut self, running_max: usize) {
        while self.awaited.len() - self.waiting.len() < running_max
            && let Some(task) = self.waiting.pop_front()
        {
            self.explained.push(task);
        }
    }

    /// Waits for the first finding unless a signal arrives, and for the other examples as long as the time limit allows.
    pub fn finish(mut self, work: &mut Work) -> Result<(), Failure> {
        self.start(usize::MAX);
        while let Some(status) = self.status() {
            work.is_patient = self.awaited.iter().any(|awaited| awaited.is_first);
            let next = work.wait_for(&mut self.explained, |_| status.clone());
            let Some(Some(explained)) = unless_interrupted(next)? else { break };
            self.complete(explained, work)?;
        }
        self.awaited.iter().for_each(|awaited| work.show(awaited.left_out()));
        let _ = std::fs::remove_file(self.options.out.join(MARKER));
        Ok(())
    }

    fn complete(&mut self, explained: Explained, work: &mut Work) -> Result<(), Failure> {
        let Awaited { name, announced, .. } = self.awaited.pop_front().expect("each task has one");
        let (said, mut example) = match explained {
            Explained::Whole(it) => (announced.and_then(|one| cause_of(&it.run, &one)), it),
            Explained::WithExit(it, cause) => (Some(cause), it),
            Explained::NotRepeated(it) => (Some(Document::from(NOT_REPEATED)), it),
        };
        let report = store(&mut example, &self.options.out)?.join("report.html");
        if let Some(said) = said {
            let mut document = Document::from(format!("explained: {name}"));
            document.append(said.indented());
            document.push(Line::from("  report: ").verbatim(report.display()));
            work.show(document);
        }
        if self.awaited.is_empty() {
            let _ = std::fs::remove_file(self.options.out.join(MARKER));
        }
        Ok(())
    }

    /// The task of making a run as complete as that of `wrack run`, with the logs of its members.
    fn explanation(
        &self,
        case: Case<'_>,
        mut first: Executed,
        analysis: Analysis,
    ) -> Task<Explained> {
        let is_partial = self.is_partial(case);
        let scenario = case.scenario.branched(&first.run.whole_seed());
        SharedCase::of(Case { scenario: &scenario, ..case }).task(move |case| {
            if case.design.abilities.is_costly && !first.confirm(case) {
                return Explained::NotRepeated(first);
            }
            analysis.explain(case, if is_partial { whole_run(case, first.run.seed) } else { first })
        })
    }
}

impl Awaited {
    fn new(case: Case<'_>, seed: &Seed) -> Self {
        let name =
            format!("{}, seed {seed}", text::case(&case.scenario.name, &case.variant.variant));
        Self { name, command: case.command(seed), announced: None, is_first: false }
    }

    fn left_out(&self) -> Line {
        let reason = format!("the sweep ended before it could explain {}; run: ", self.name);
        Line::from(reason).verbatim(&self.command).hang_at(2)
    }
}

/// The first new anomaly of each breach, in order of time and without the skipped ones.
fn new_anomalies<'a>(run: &'a Run, known: &Sightings) -> Vec<(&'a Anomaly, Sighting)> {
    let (mut all, mut seen) = (Sighting::all(run), BTreeSet::new());
    all.retain(|(_, sighting)| !known.skipped().has(sighting));
    all.retain(|(_, sighting)| known.is_new(sighting) && seen.insert(sighting.breach.clone()));
    all
}

/// Writes a run and its members' logs below the output folder, and returns the folder of the run.
pub fn store(example: &mut Executed, out: &Path) -> Result<PathBuf, Failure> {
    let folder = out.join(results::folder_of(&example.run));
    for (name, text) in &example.logs {
        output::write(&folder.join("members").join(name), Kind::Log, text)?;
    }
    results::write(&mut example.run, &folder).map(|()| folder)
}
