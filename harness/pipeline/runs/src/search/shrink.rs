//! Shrinking: searches for the smallest scenario that still shows the same anomaly.
//!
//! A `Shrinker` keeps the best scenario so far and tries smaller ones: with fewer faults,
//! operations, clients, keys and nodes, and with less time. Each candidate is written as a file,
//! read again and run, so the result is always a valid scenario file. Candidates are tried in
//! rounds, and the first one of a round that shows the anomaly is kept. The result therefore does
//! not depend on the number of threads.
//!
//! The anomaly must not be replaced by a different one with the same code. For example, a truncated
//! run reports effects as missing that were still pending. Each smaller scenario must therefore
//! have the same causes. For a broken variant, the reference design must keep its promises in the
//! smaller scenario, as it did in the original one. If there is no reference design to compare
//! with, the quiet period keeps its length. If the anomaly needed faults, it must still not appear
//! without them.

mod alternatives;
mod faults;
mod large;
mod members;
mod minimize;
mod operations;
mod quick;
mod timing;

use std::collections::BTreeSet;

pub use minimize::minimize;
use wrack_checkers::explanation::is_excess;
use wrack_explain::narrator::story;
use wrack_explain::resolve;
use wrack_history::duration::MILLISECOND;
use wrack_history::load::{Pace, Workload};
use wrack_history::{Anomaly, Catalogue, Run, SmolStr};
use wrack_runner::catalogue::DesignEntry;
use wrack_runner::{Case, Purpose, parallel};
use wrack_scenario::{Diagnostics, Expectation, Minimum, Remarks, Scenario, System};
use wrack_sim::TraceLevel;

use crate::search::regression::{self, Story};

/// The anomaly that every smaller scenario must show.
#[derive(Clone, Debug)]
pub struct Goal {
    /// The variant that shows it.
    pub variant: SmolStr,
    /// The seed that showed it.
    pub seed: u64,
    pub code: SmolStr,
}

/// The limits of the search.
pub struct Budget<'a> {
    /// The maximum number of candidates.
    pub runs_max: u64,
    /// Whether the time is over. The search then returns the best scenario so far.
    pub is_over: &'a (dyn Fn() -> bool + Sync),
    /// Gets the number of candidates so far, and each scenario that becomes the best, without its cause.
    pub tell: &'a (dyn Fn(u64, Option<Shrunk>) + Sync),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Size {
    /// Operations in its history, including the final reads.
    pub operations: usize,
    /// Faults that were injected.
    pub faults: usize,
    /// Nodes of the design.
    pub nodes: usize,
    /// Clients, including idle ones.
    pub clients: u32,
    /// The time until clients stop, in virtual nanoseconds.
    pub lasts_ns: u64,
}

/// The result of the search.
pub struct Shrunk {
    pub code: SmolStr,
    /// The smallest scenario.
    pub scenario: Scenario,
    pub run: Run,
    /// The original size.
    pub before: Size,
    /// The size of the result.
    pub after: Size,
    /// The number of candidates that were tried.
    pub runs: u64,
    /// Whether the search was completed within its budget.
    pub finished: bool,
}

/// Why there is no result.
#[derive(Clone, Debug)]
pub enum NoStory {
    /// The scenario and seed do not show the anomaly.
    NotReproduced,
    /// They do, but the run with explicit operations does not; or there was no time to try it.
    Lost,
    /// The explicit scenario is not valid, which is a bug in Wrack.
    Unreadable(Diagnostics),
}

/// Searches for the smallest story of an anomaly, from a scenario and seed that show it.
pub fn shrink(
    scenario: &Scenario,
    design: &DesignEntry,
    catalogue: &Catalogue,
    goal: &Goal,
    budget: &Budget<'_>,
) -> Result<Shrunk, NoStory> {
    let mut shrinker = Shrinker::start(scenario, design, catalogue, goal, budget)?;
    let written = shrinker.best.clone();
    for confirms_each in [false, true] {
        shrinker.confirms_each = confirms_each;
        if !shrinker.begin(&written)? {
            break;
        }
        shrinker.search();
        if shrinker.confirm() {
            return Ok(shrinker.finish());
        }
    }
    Err(NoStory::Lost)
}

/// The complete run as a scenario with explicit operations and faults.
pub fn write_down(
    scenario: &Scenario,
    design: &DesignEntry,
    catalogue: &Catalogue,
    goal: &Goal,
    budget: &Budget<'_>,
) -> Result<Shrunk, NoStory> {
    let mut shrinker = Shrinker::start(scenario, design, catalogue, goal, budget)?;
    let written = complete(scenario, &shrinker.best.variants[0], &shrinker.run);
    if !shrinker.begin(&written)? {
        // A fault that must be injected at the exact time of a fact needs its trigger.
        let waiting = Scenario { faults: shrinker.best.faults.clone(), ..written };
        if !shrinker.begin(&waiting)? {
            return Err(NoStory::Lost);
        }
        shrinker.named_targets();
    }
    shrinker.confirm().then(|| shrinker.finish()).ok_or(NoStory::Lost)
}

/// The complete run as a scenario, with the minimums and objectives of the original.
fn complete(scenario: &Scenario, variant: &Expectation, run: &Run) -> Scenario {
    let explicit = explicit(scenario, variant, run);
    let faults = resolve::faults(&explicit, run);
    let (minimum, slos) = (scenario.minimum, scenario.slos.clone());
    Scenario { faults, minimum, slos, variants: vec![variant.clone()], ..explicit }
        .with_sessions(scenario.sessions_max())
}

/// The scenario with explicit instead of generated operations, a separate fault for each
/// occurrence, and only the settings that this variant needs.
fn explicit(scenario: &Scenario, variant: &Expectation, run: &Run) -> Scenario {
    let faults = resolve::occurrences(scenario).into_iter();
    Scenario {
        seed: Some(run.seed),
        // At a closed pace, their times would be waits.
        workload: Workload { pace: Pace::Open, ..scenario.workload.clone() },
        operations: Some(resolve::operations(scenario, run)),
        faults: faults.map(|entry| resolve::at_place(entry, run)).collect(),
        variants: vec![Expectation { misses: Default::default(), ..variant.clone() }],
        slos: Vec::new(),
        minimum: Minimum { ok_operations: 0, reads: 0, overlapping_pairs: 0, open_in_fault: 0 },
        ..scenario.clone()
    }
    .with_sessions(scenario.sessions_max())
}

/// The scenario after writing it to a file and reading it again.
fn as_file(scenario: &Scenario, catalogue: &Catalogue) -> Result<Scenario, Diagnostics> {
    let text = wrack_scenario::write(scenario, catalogue, &Remarks::default());
    let read = wrack_scenario::read(&scenario.path, &text, catalogue)?;
    let is_whole = scenario.system().is_none_or(System::is_written_whole);
    Ok(if is_whole { read } else { scenario.clone() })
}

fn codes(case: Case<'_>, seed: u64) -> BTreeSet<SmolStr> {
    case.tried(seed).anomalies().map(|anomaly| anomaly.code.clone()).collect()
}

fn without_faults(scenario: &Scenario) -> Scenario {
    Scenario { faults: Vec::new(), ..scenario.clone() }
}

struct Shrinker<'a> {
    design: &'a DesignEntry,
    catalogue: &'a Catalogue,
    goal: Goal,
    /// Whether the original anomaly shows too much of something.
    is_excess: bool,
    /// Anomalies that were unexpected in the original run.
    foreign: BTreeSet<SmolStr>,
    budget: &'a Budget<'a>,
    before: Size,
    /// The reference design if it is valid, and the codes of the anomalies that it shows.
    reference: Option<(Expectation, BTreeSet<SmolStr>)>,
    /// Whether the anomaly needs the faults: it does not appear without them.
    needs_faults: bool,
    /// Whether each candidate must show the anomaly from a cold start, and not only the result.
    confirms_each: bool,
    best: Scenario,
    /// The run of `best`.
    run: Run,
    runs: u64,
}

/// The maximum number of rounds over all steps; the search ends earlier if a round does not help.
const ROUNDS_MAX: usize = 8;

/// The maximum number of parts into which operations are divided at first.
const PARTS_FIRST: usize = 32;

impl<'a> Shrinker<'a> {
    /// The initial state, with the original run.
    fn start(
        scenario: &Scenario,
        design: &'a DesignEntry,
        catalogue: &'a Catalogue,
        goal: &Goal,
        budget: &'a Budget<'a>,
    ) -> Result<Self, NoStory> {
        let mut variants = scenario.variants.iter();
        let variant = variants.find(|variant| variant.variant == goal.variant);
        let variant = variant.ok_or(NoStory::NotReproduced)?;
        let run = Case { scenario, design, variant }.traced(goal.seed, TraceLevel::Events);
        let anomalies = run.anomalies().filter(|anomaly| anomaly.code == goal.code);
        let first = anomalies.min_by_key(|anomaly| anomaly.at_ns.unwrap_or(u64::MAX));
        let is_excess = is_excess(first.ok_or(NoStory::NotReproduced)?);
        let best = explicit(scenario, variant, &run);
        let codes = |scenario: &Scenario, variant: &Expectation| {
            codes(Case { scenario, design, variant }, goal.seed)
        };
        let reference = regression::reference_of(design, variant).map(|reference| {
            let shown = codes(scenario, &reference);
            (reference, shown)
        });
        Ok(Self {
            design,
            catalogue,
            goal: goal.clone(),
            is_excess,
            foreign: run.foreign.iter().cloned().collect(),
            budget,
            reference: reference.filter(|(_, shown)| !shown.contains(&goal.code)),
            needs_faults: !codes(&without_faults(&best), variant).contains(&goal.code),
            confirms_each: false,
            best,
            before: Size::from_run(scenario, &run),
            run,
            runs: 0,
        })
    }

    /// Whether the best scenario shows the anomaly from a cold start. The cause of a costly run needs its trace in words.
    fn confirm(&mut self) -> bool {
        if self.design.abilities.is_costly {
            self.run = self.case(&self.best).traced(self.goal.seed, TraceLevel::Texts);
        }
        self.run.anomalies().any(|anomaly| self.is_goal(anomaly))
    }

    fn finish(mut self) -> Shrunk {
        let finished = !self.is_over();
        let after = Size::from_run(&self.best, &self.run);
        if !self.design.abilities.is_costly && self.run.history.operations.len() <= story::STEPS_MAX
        {
            // Only a trace in words has the delayed requests of a small story.
            self.run = self.case(&self.best).traced(self.goal.seed, TraceLevel::Texts);
        }
        self.run.picture.why = wrack_explain::narrator::cause::find_all(
            &self.run,
            self.case(&self.best),
            self.budget.is_over,
        );
        let Self { goal, best, run, runs, before, .. } = self;
        Shrunk { code: goal.code, scenario: best, run, before, after, runs, finished }
    }

    /// The result if the search had to end now.
    fn so_far(&self) -> Shrunk {
        let (code, scenario, run) = (self.goal.code.clone(), self.best.clone(), self.run.clone());
        let (before, after) = (self.before, Size::from_run(&scenario, &run));
        Shrunk { code, scenario, run, before, after, runs: self.runs, finished: false }
    }

    /// Runs the written scenario, and returns whether it shows the anomaly.
    fn begin(&mut self, written: &Scenario) -> Result<bool, NoStory> {
        as_file(written, self.catalogue).map_err(NoStory::Unreadable)?;
        Ok(self.first([written.clone()]).is_some())
    }

    fn search(&mut self) {
        if self.design.abilities.is_costly {
            self.large_cuts();
            self.reduce(PARTS_FIRST);
        } else {
            self.keep_named_only();
        }
        self.try_alternatives(alternatives::DRAWS_FIRST);
        // With many operations, only large parts are removed before the other steps were tried.
        for parts_max in [PARTS_FIRST, usize::MAX] {
            self.reduce(parts_max);
            for _ in 0..ROUNDS_MAX {
                if !self.try_alternatives(alternatives::DRAWS) {
                    break;
                }
                self.reduce(parts_max);
            }
        }
        self.named_targets();
        self.fewer_faults_on_other_nodes();
        self.reduce(usize::MAX);
        self.simplify_faults();
        self.simplify_operations();
        self.simplify_values();
        self.round_times();
        self.valid_reference();
    }

    /// Repeats all steps that remove something, as long as they help.
    fn reduce(&mut self, parts_max: usize) {
        let rounds = if parts_max == PARTS_FIRST { 1 } else { ROUNDS_MAX };
        for _ in 0..rounds {
            let before = Size::from_run(&self.best, &self.run);
            self.fewer_faults();
            self.fewer_operations(parts_max);
            self.fewer_members();
            self.less_time();
            if self.is_over() || Size::from_run(&self.best, &self.run) >= before {
                break;
            }
        }
    }

    fn is_over(&self) -> bool {
        self.runs >= self.budget.runs_max || (self.budget.is_over)()
    }

    fn anomaly(&self) -> &Anomaly {
        let same = |anomaly: &&Anomaly| self.is_goal(anomaly);
        self.run.anomalies().find(same).expect("the best shows the anomaly")
    }

    /// Tries candidates in their order; the first that shows the anomaly becomes `best`.
    fn first(&mut self, candidates: impl IntoIterator<Item = Scenario>) -> Option<usize> {
        let mut candidates = candidates.into_iter();
        let mut place = 0;
        while !self.is_over() {
            let left = usize::try_from(self.budget.runs_max - self.runs).unwrap_or(usize::MAX);
            let count = parallel::threads().min(left);
            let batch: Vec<Scenario> = candidates.by_ref().take(count).collect();
            if batch.is_empty() {
                break;
            }
            let runs = parallel::map(&batch, |candidate| self.attempt(candidate));
            let length = runs.len();
            if let Some(winner) = runs.iter().position(Option::is_some) {
                self.runs += winner as u64 + 1;
                let found = runs.into_iter().nth(winner).flatten();
                (self.best, self.run) = found.expect("the winner shows the anomaly");
                (self.budget.tell)(self.runs, Some(self.so_far()));
                return Some(place + winner);
            }
            self.runs += length as u64;
            (self.budget.tell)(self.runs, None);
            place += length;
        }
        None
    }

    /// Runs a candidate as the file that it would be. `None` if it is not a valid file, does not
    /// show the anomaly, or shows an additional unexpected one.
    fn attempt(&self, candidate: &Scenario) -> Option<(Scenario, Run)> {
        let read = as_file(candidate, self.catalogue).ok()?;
        let (case, seed) = (self.case(&read), self.goal.seed);
        let purpose = if self.confirms_each { Purpose::Sweep } else { Purpose::Trial };
        let (run, _) = case.execute(seed, purpose);
        let shows = run.anomalies().any(|anomaly| self.is_goal(anomaly));
        // In a short run of a system, the final reads show what later changes had covered.
        let is_uncovered =
            |code| self.design.abilities.is_costly && !wrack_checkers::profile(code).is_liveness;
        let foreign =
            run.foreign.iter().any(|code| !self.foreign.contains(code) && !is_uncovered(code));
        (shows && !foreign && self.has_same_causes(&read)).then_some((read, run))
    }
}

impl Shrinker<'_> {
    /// A duplicate must not turn into a loss, which is usually another bug. If the reference design passes, the variant
    /// has only one bug, and either symptom will do.
    fn is_goal(&self, anomaly: &Anomaly) -> bool {
        anomaly.code == self.goal.code
            && (self.reference.is_some() || is_excess(anomaly) == self.is_excess)
    }

    /// The variant in a smaller scenario, which contains only this variant.
    fn case<'b>(&'b self, scenario: &'b Scenario) -> Case<'b> {
        Case { scenario, design: self.design, variant: &scenario.variants[0] }
    }

    /// Whether the anomaly still has the same causes: the error of the variant, so the reference
    /// design must not show new anomalies, and the faults, if it needed them.
    fn has_same_causes(&self, scenario: &Scenario) -> bool {
        let codes = |scenario: &Scenario, variant: &Expectation| {
            codes(Case { variant, ..self.case(scenario) }, self.goal.seed)
        };
        let of_variant = self
            .reference
            .as_ref()
            .is_none_or(|(reference, shown)| codes(scenario, reference).is_subset(shown));
        let of_faults = !self.needs_faults
            || !codes(&without_faults(scenario), &scenario.variants[0]).contains(&self.goal.code);
        of_variant && of_faults
    }

    /// The minimum length of the quiet period.
    fn quiet_min_ns(&self) -> u64 {
        // An early end of a run cannot cause an anomaly that no later operation would undo.
        let is_final = wrack_checkers::profile(&self.goal.code).is_final;
        match self.reference.is_some() || is_final && self.design.abilities.is_costly {
            true => MILLISECOND,
            false => self.best.phases.quiet_ns,
        }
    }

    /// Restores the final reads if the reference design is only valid with them.
    fn valid_reference(&mut self) {
        let valid = |scenario: &Scenario, shrinker: &Self| {
            shrinker.reference.as_ref().is_some_and(|(reference, _)| {
                let case = Case { variant: reference, ..shrinker.case(scenario) };
                case.run(shrinker.goal.seed).as_expected
            })
        };
        let with = Scenario { final_reads: true, ..self.best.clone() };
        if !self.best.final_reads && !valid(&self.best, self) && valid(&with, self) {
            self.first([with]);
        }
    }
}

impl Shrunk {
    pub fn story(&self) -> Story<'_> {
        Story { scenario: &self.scenario, run: &self.run, code: &self.code }
    }
}

impl Size {
    pub fn from_run(scenario: &Scenario, run: &Run) -> Self {
        let injected = run.faults.iter().filter(|fault| fault.injected_ns.is_some());
        let has_only_tests = scenario.system().is_some_and(System::has_only_tests);
        Self {
            operations: run.history.operations.len(),
            faults: injected.count(),
            nodes: scenario.nodes.len(),
            clients: if has_only_tests { 0 } else { scenario.workload.clients },
            lasts_ns: scenario.phases.faults_ns + scenario.phases.quiet_ns,
        }
    }
}

#[cfg(test)]
mod repository;

#[cfg(test)]
mod tests;
