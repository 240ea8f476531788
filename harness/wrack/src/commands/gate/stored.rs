//! The groups of a stored sweep, or of its shards. Only the failing seeds of the general search of a system run again,
//! for their causes, so that findings have the same names as in the gate's own search.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use wrack_history::{Run, ScenarioKind};
use wrack_runner::{Case, Catalogue, Purpose};
use wrack_runs::gate::names::{self, Named};
use wrack_runs::gate::{Context, Gap, Observed, Observer};
use wrack_runs::pipeline::{self, Executed, PlannedGroup};
use wrack_runs::tally::{RunRecord, Unexpected};
use wrack_scenario::SEARCH;
use wrack_sim::TraceLevel;
use wrack_store::sweep::provenance::verify_current;
use wrack_store::sweep::{Plan, SweptSystem, Union};

use super::Job;
use super::parts::Search;
use super::search::{Explained, add_system};
use crate::commands::causes::with_logs_in;
use crate::commands::rerun::scenario_of;
use crate::commands::system::{again, started};
use crate::commands::work::{Terms, Work};
use crate::exit::Failure;
use crate::{results, sweeps};

impl Job<'_> {
    /// Errors: the folders are not of one sweep, or that is a comparison or of another system.
    pub(super) fn judge_sweeps(
        &mut self,
        folders: &[PathBuf],
        given: Option<&Search>,
        designs: &Catalogue,
    ) -> Result<Vec<Observed>, Failure> {
        if folders.is_empty() {
            return Ok(Vec::new());
        }
        let union = Union::read(folders)?;
        let plan = &union.plan;
        if plan.grid.is_some() {
            let message = "the gate cannot judge a comparison: sweep one of its points";
            return Err(Failure::usage(format!("{}: {message}", folders[0].display())));
        }
        if self.options.scenarios.paths == folders {
            given.map_or(Ok(()), |given| verify_system(plan, given, &folders[0]))?;
            self.swept_seeds = Some(plan.seeds.clone());
        }
        let given_scenario = given.map(|given| &given.scenario);
        let unverified = verify_current(plan, &folders[0], given_scenario, designs)?;
        self.folder.clear()?;
        errln!("not checked for a stored sweep: determinism");
        let mut observed = Vec::new();
        let mut examples = examples_of_searches(&union, folders)?;
        let mut all = union.records().peekable();
        for (index, group) in plan.groups.iter().enumerate() {
            let context = plan.contexts.get(index);
            let may_be_search = may_be_search(plan, index);
            let is_own = |record: &Result<RunRecord, _>| {
                record.as_ref().map_or(true, |record| record.group as usize == index)
            };
            let mut own = std::iter::from_fn(|| all.next_if(is_own));
            let example = examples.remove(&index);
            let given =
                given.filter(|search| may_be_search && search.scenario.name == group.scenario);
            let stored = example.filter(|_| given.is_none()).map(|run| search_of(&run, designs));
            let stored = stored.transpose()?.flatten();
            let search = given.or(stored.as_ref());
            let context = context
                .cloned()
                .unwrap_or_else(|| Context::bare(&group.scenario, search.is_some()));
            let mut observer =
                self.observer(group.clone(), context, plan.commands.get(index).cloned());
            observer.observed.is_stored = true;
            // A gate never passes a sweep that was itself unknown.
            observer.tally = observer.tally.requiring_coverage().guided(plan.is_guided());
            match search {
                Some(search) => self.explain_all(&mut observer, own, search.case())?,
                None => {
                    own.try_for_each(|record| self.copy(&mut observer, group, record?, folders))?
                }
            }
            let now = search.and_then(|search| SweptSystem::of(&search.scenario));
            if may_be_search
                && let Some(system) = plan.systems.get(&group.scenario).or(now.as_ref())
            {
                let file = now.as_ref().and_then(|now| now.file.clone()).or(system.file.clone());
                add_system(&mut observer, &SweptSystem { file, ..system.clone() });
            }
            if let Some(text) = unverified.get(&group.scenario) {
                observer.lacks(Gap::Provenance, text);
            }
            plan.compare(&mut observer.tally, group);
            let mut result = observer.finish();
            if plan.provenance.is_none()
                && let Some(system) = plan.systems.get(&group.scenario)
            {
                result.missing.push(format!(
                    "the sweep may be out of date: an older Wrack stored no hashes of {}'s programs; repeat it with --replace",
                    system.name
                ));
            }
            observed.push(result);
        }
        Ok(observed)
    }

    /// Adds a run whose findings are named by their guarantees, and copies its result if it is the first of one.
    fn copy(
        &self,
        observer: &mut Observer,
        group: &PlannedGroup,
        mut record: RunRecord,
        folders: &[PathBuf],
    ) -> Result<(), Failure> {
        // Earlier releases stored explanations and paths only with complete results.
        if record.unexpected.len() < record.foreign.len()
            && let Some(run) = example(folders, group, &record)
        {
            record.unexpected = Unexpected::all_of(&run);
            observer.observed.path = run.scenario_path;
        }
        if !observer.add(&record) {
            return Ok(());
        }
        let result = folder_of(group, &record);
        let out = self.options.out.canonicalize().ok();
        let is_stored = folders.iter().any(|folder| folder.join(&result).is_dir());
        if !is_stored || folders.iter().any(|folder| folder.canonicalize().ok() == out) {
            return Ok(());
        }
        sweeps::copy_example(folders, &result.to_string_lossy(), &self.options.out)
    }

    fn explain_all(
        &mut self,
        observer: &mut Observer,
        all: impl Iterator<Item = Result<RunRecord, wrack_store::Error>>,
        case: Case<'_>,
    ) -> Result<(), Failure> {
        let mut failing = Vec::new();
        for record in all {
            let record = record?;
            if record.foreign.is_empty() {
                observer.add(&record);
            } else {
                failing.push(record);
            }
        }
        let runs = Some(failing.len() as u64);
        let mut work =
            Work::begin(Terms { runs, logs_progress: true, is_costly: true, ..Terms::default() });
        let scenario = &with_logs_in(Path::new(""), case.scenario);
        let mut plan = pipeline::Plan::new(Case { scenario, ..case }, self.seeds());
        plan.purpose = Purpose::Trace(TraceLevel::Texts);
        let tasks = failing.into_iter().map(|record| {
            let case = plan.case.clone();
            plan.task(record.seed.clone(), move |again| explain(case.get(), record, again))
        });
        let status = format!("explaining the findings of {}", case.scenario.name);
        work.tasks(&status, tasks).try_for_each(|explained| self.keep(observer, explained??))
    }
}

/// Plans of earlier versions do not say which groups are general searches.
fn may_be_search(plan: &Plan, group: usize) -> bool {
    plan.contexts.get(group).is_none_or(|context| context.is_search)
}

/// The first stored result of a failing run, for each group that may be a general search.
fn examples_of_searches(
    union: &Union,
    folders: &[PathBuf],
) -> Result<BTreeMap<usize, Run>, Failure> {
    let plan = &union.plan;
    let mut examples = BTreeMap::new();
    if !(0..plan.groups.len()).any(|group| may_be_search(plan, group)) {
        return Ok(examples);
    }
    for record in union.records() {
        let record = record?;
        let group = record.group as usize;
        if may_be_search(plan, group)
            && !record.foreign.is_empty()
            && !examples.contains_key(&group)
        {
            examples.extend(example(folders, &plan.groups[group], &record).map(|run| (group, run)));
        }
    }
    Ok(examples)
}

/// A sweep says nothing about a system that it has not run.
fn verify_system(
    plan: &Plan,
    Search { scenario, .. }: &Search,
    folder: &Path,
) -> Result<(), Failure> {
    let name = scenario.system().map_or("", |system| system.name.as_str());
    let mut swept = Vec::from_iter(plan.groups.iter().map(|group| group.scenario.as_str()));
    // The first releases stored only the names of their scenarios.
    let is_old_search = plan.contexts.is_empty() && swept.contains(&scenario.name.as_str());
    if is_old_search || plan.systems.values().any(|it| it.name == name) {
        return Ok(());
    }
    swept.dedup();
    Err(Failure::usage(format!(
        "{} is a sweep of {}, not of the system {name}: give its own system, or leave out --system",
        folder.display(),
        swept.join(", ")
    )))
}

/// Explains a stored record by a new run of its seed. What only the record has is a finding, too.
fn explain(case: Case<'_>, record: RunRecord, again: Executed) -> Result<Explained, Failure> {
    let now = again.record.sightings;
    let mut gone = Vec::from_iter(record.sightings().into_iter().map(|sighting| sighting.breach));
    gone.retain(|it| {
        record.foreign.contains(&it.code) && now.iter().all(|other| !other.breach.fits(it))
    });
    gone.dedup();
    let scenario = &case.scenario.branched(&record.seed);
    let example = Executed { record, run: started(again.run)?, logs: again.logs };
    let mut explained = Explained::new(Case { scenario, ..case }, example);
    explained.findings.extend(gone.into_iter().map(|breach| Named {
        name: names::name(&breach, &Default::default()),
        text: "the sweep found it, but its seed does not show it here: the programs, Wrack or the machine differ".into(),
        code: breach.code,
        location: None,
    }));
    Ok(explained)
}

fn folder_of(group: &PlannedGroup, record: &RunRecord) -> PathBuf {
    Path::new(&group.scenario).join(&group.variant).join(record.seed.file_name())
}

/// The result of a record, if a folder has it.
fn example(folders: &[PathBuf], group: &PlannedGroup, record: &RunRecord) -> Option<Run> {
    let result = folder_of(group, record);
    folders.iter().find_map(|folder| results::read(&folder.join(&result)).ok())
}

/// The general search of a system, if the result is of one and the system's folder is on this machine.
fn search_of(result: &Run, designs: &Catalogue) -> Result<Option<Search>, Failure> {
    // The search of a design can run on a system, too, but under the name of that design.
    if result.scenario_kind != ScenarioKind::Search
        || result.system_source.is_empty()
        || Path::new(&result.scenario_path) != Path::new(SEARCH).join(&result.design)
    {
        return Ok(None);
    }
    let scenario = scenario_of(result, &result.scenario_source, designs)?;
    let (designs, scenario) = again(designs, scenario, Some(result))?;
    // Without the programs, the seeds cannot run again, but the stored findings still count.
    if scenario.system().and_then(|system| system.here.as_ref()).is_some_and(|here| !here.is_dir())
    {
        return Ok(None);
    }
    Ok(Some(Search { designs, scenario, runs: false }))
}
