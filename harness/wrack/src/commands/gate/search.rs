//! The general search of a system as a group of the gate. Each run with a finding is explained, because only its cause
//! tells a new bug from an accepted one.

use std::ops::Range;
use std::path::Path;

use wrack_history::seed::SEED_END;
use wrack_runner::swarm::themes;
use wrack_runner::{Case, Purpose, result};
use wrack_runs::gate::names::{self, Named};
use wrack_runs::gate::{Context, Gap, Observed, Observer, Seen};
use wrack_runs::pipeline::{Executed, Plan, PlannedGroup};
use wrack_runs::tally::Unexpected;
use wrack_scenario::Policy;
use wrack_store::sweep::SweptSystem;

use super::{DIFFERENT, Job, checks};
use crate::commands::causes::with_logs_in;
use crate::commands::sweep::store;
use crate::commands::system::{smoke_test_for_sweep, snapshots};
use crate::commands::work::{self, SharedCase, Terms, Work};
use crate::exit::Failure;

/// A run with its findings.
pub struct Explained {
    pub example: Executed,
    pub findings: Vec<Named>,
}

impl Explained {
    pub fn new(case: Case<'_>, mut example: Executed) -> Self {
        let has_findings = !example.run.foreign.is_empty();
        let findings =
            if has_findings { names::explain(case, &mut example.run) } else { Vec::new() };
        Self { example, findings }
    }
}

/// Explains a run. If it has a finding or must run twice, also returns whether a second run was the same.
fn examine(case: Case<'_>, mut example: Executed, is_run_twice: bool) -> (Explained, Option<bool>) {
    let has_finding = !example.record.foreign.is_empty() || !example.record.exits.is_empty();
    let repeats = (is_run_twice || has_finding).then(|| example.confirm(case));
    (Explained::new(case, example), repeats)
}

impl Job<'_> {
    /// Errors: the system does not start, or a signal has arrived.
    pub(super) fn search(&mut self, case: Case<'_>) -> Result<Observed, Failure> {
        let round = themes(case.scenario).len() as u64;
        let seeds @ Range { start, end } = self.seeds_of_search(round);
        let (runs, time_limit) = ((end != SEED_END).then(|| end - start), self.options.time_limit);
        let terms = Terms {
            runs,
            time_limit,
            cpu_limit: self.options.cpu_limit,
            runs_min: 1,
            logs_progress: true,
            is_costly: true,
            ..Terms::default()
        };
        let mut work = Work::begin(terms);
        if case.design.abilities.has_smoke_test {
            work::wait_for(
                SharedCase::of(case).task(move |case| smoke_test_for_sweep(case, start)),
            )??;
        }
        let scenario = &with_logs_in(Path::new(""), case.scenario);
        let plan = Plan { purpose: Purpose::Sweep, ..Plan::new(Case { scenario, ..case }, seeds) };
        let mut observer =
            self.observer(PlannedGroup::of(case), context(case), Some(result::command(case, None)));
        let twice = self.policy.twice;
        let tasks = plan.seeds.clone().map(|seed| {
            let case = plan.case.clone();
            plan.task(seed.into(), move |run| examine(case.get(), run, seed - start < twice))
        });
        for done in work.tasks(&case.scenario.name, tasks) {
            let (explained, repeats) = done?;
            observer.observed.twice += u64::from(repeats.is_some());
            if repeats == Some(false) && case.design.abilities.must_repeat {
                observer.differs(&explained.example.record.seed, DIFFERENT, None);
            }
            self.keep(&mut observer, explained)?;
        }
        work.tell(&format!(
            "{}the search ended after {}\n",
            snapshots(self.options.verbose),
            work.spent()
        ));
        observer.tally.compare_with(runs.unwrap_or(0));
        if let Some(system) = SweptSystem::of(case.scenario) {
            add_system(&mut observer, &system);
        }
        Ok(observer.finish())
    }

    /// Unless others are asked for, at least one round of the themes.
    fn seeds_of_search(&self, round: u64) -> Range<u64> {
        let Range { start, end } = self.seeds();
        match () {
            () if self.options.seeds.is_some() => start..end,
            () if self.options.time_limit.or(self.options.cpu_limit).is_some() => start..SEED_END,
            () if self.policy.seeds == Policy::default().seeds => start..end.max(round),
            () => start..end,
        }
    }

    /// Adds a run to its group, and stores it if it is the first of a finding.
    pub(super) fn keep(
        &mut self,
        observer: &mut Observer,
        explained: Explained,
    ) -> Result<(), Failure> {
        let Explained { mut example, findings } = explained;
        example.record.unexpected.clear();
        for Named { name, text, location, .. } in findings {
            if let Some(location) = location {
                let Observed { scenario, variant, .. } = &observer.observed;
                self.locations.add([scenario, variant, &name], location);
            }
            example.record.unexpected.push(Unexpected {
                name,
                text,
                at_ns: None,
                violations: None,
            });
        }
        self.folder.offer(&example.run)?;
        if observer.add(&example.record) {
            store(&mut example, &self.options.out)?;
        }
        Ok(())
    }
}

/// What the gate needs to know about a search.
pub fn context(case: Case<'_>) -> Context {
    let mut context = Context::bare(&case.scenario.path, true);
    context.checks = Some(checks(case));
    context
}

/// After the last run, says what the search has left out. A search has no file, so its findings point to the system file.
pub fn add_system(observer: &mut Observer, system: &SweptSystem) {
    if let Some(file) = &system.file {
        observer.observed.path.clone_from(file);
    }
    observer.observed.limits.clone_from(&system.limits);
    if observer.observed.pins_seed {
        return;
    }
    if let Some(text) = system.too_few_seeds(observer.tally.seeds()) {
        return observer.lacks(Gap::Coverage, &text);
    }
    let outages = observer.tally.outages();
    if outages.iter().any(|cell| cell.seeds == 0)
        && let Some(tested) = wrack_reports::outages_human(outages)
    {
        // A nightly search leaves out the first seeds on purpose.
        let text = format!("{tested}; the planned outages are in the seeds 0..{}", system.round);
        observer.observed.notes.insert("seeds".into(), Seen { text, ..Seen::default() });
    }
}
