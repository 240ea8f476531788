//! The runs that a sweep plans, and their order.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use wrack_history::Seed;
use wrack_history::seed::SEED_END;
use wrack_runner::{Case, result};
use wrack_runs::gate::Context;
use wrack_runs::pipeline::PlannedGroup;
use wrack_runs::search::guide::Guide;
use wrack_runs::tally::comparison::Grid;
use wrack_runs::tally::{KnownFindings, RunRecord, Tally};

use super::provenance::Provenance;
use super::shards::{self, Shard};
use super::system::SweptSystem;

pub(super) const FORMAT: u32 = 1;
const SEEDS: u64 = 1_000;
/// Enough to show a difference in the largest grid.
const SEEDS_OF_COMPARISON: u64 = 30;

/// The runs of a sweep, and the options that influence them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    pub(super) format: u32,
    wrack_version: String,
    engine: String,
    /// One entry for each scenario and variant.
    pub groups: Vec<PlannedGroup>,
    /// The seeds of all shards together.
    pub seeds: Range<u64>,
    /// Absent in a merged sweep.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    shard: Option<Shard>,
    /// The shards that a merged sweep consists of, if others are missing.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    merged_shards: BTreeSet<Shard>,
    /// Whether the command that wrote this sweep reached its end. Plans of earlier versions do not say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<Progress>,
    /// The shards that contributed runs, but were killed or interrupted.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) unfinished_shards: BTreeSet<Shard>,
    /// Whether runs end at their first linearizability anomaly.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    stop_early: bool,
    /// Whether earlier runs influence which seeds come next.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    guided: bool,
    /// What the sweep compares.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grid: Option<Grid>,
    /// For each group, the command of a run without its seed. Plans of earlier versions have none.
    #[serde(default)]
    pub commands: Vec<String>,
    /// For each group, what the gate needs to know about its scenario. Comparisons and plans of earlier versions have none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub contexts: Vec<Context>,
    /// The systems of scenarios, by the names of those. Plans of earlier versions have none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub systems: BTreeMap<String, SweptSystem>,
    /// The hashes of what the runs have tested. Plans of earlier versions have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provenance: Option<Provenance>,
    /// The findings to skip, by group index. They affect no record.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub skipped: BTreeMap<usize, KnownFindings>,
}

/// How far a sweep got. A sweep with only a time limit plans no number of runs, so nothing else shows that it was cut short.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Progress {
    /// It is running, or was killed or interrupted.
    Started,
    /// It ended by itself.
    Finished {
        /// The number of lines in `runs.jsonl`.
        runs: u64,
    },
}

/// What the user chooses about the runs of a sweep.
pub struct Options<'a> {
    /// The files and folders of the scenarios, as the user named them.
    pub paths: &'a [PathBuf],
    pub engine: &'a str,
    /// The seeds, unless the default applies.
    pub seeds: Option<Range<u64>>,
    /// The number of this shard, from 1, and the number of all shards.
    pub shard: Option<(u64, u64)>,
    /// Whether wall-clock or CPU time ends the sweep.
    pub has_time_limit: bool,
    /// Whether runs end at their first linearizability anomaly.
    pub stop_early: bool,
    /// Whether earlier runs influence which seeds come next.
    pub guided: bool,
}

impl Plan {
    /// Plans the runs of these cases, and hashes what they test.
    pub fn new(cases: &[Case<'_>], grid: Option<Grid>, options: Options<'_>) -> Self {
        let usual = if grid.is_some() { SEEDS_OF_COMPARISON } else { SEEDS };
        // With a time limit and without a range of seeds, the number of runs is unlimited.
        let endless = options.has_time_limit.then_some(0..SEED_END);
        Self {
            format: FORMAT,
            wrack_version: env!("CARGO_PKG_VERSION").into(),
            engine: options.engine.into(),
            groups: cases.iter().copied().map(PlannedGroup::of).collect(),
            seeds: options.seeds.or(endless).unwrap_or(0..usual),
            shard: options.shard.map(Shard::from),
            merged_shards: BTreeSet::new(),
            progress: None,
            unfinished_shards: BTreeSet::new(),
            stop_early: options.stop_early,
            guided: options.guided,
            grid,
            provenance: Some(Provenance::of(cases, options.paths)),
            contexts: Vec::new(),
            skipped: BTreeMap::new(),
            commands: cases.iter().map(|case| result::command(*case, None)).collect(),
            systems: cases
                .iter()
                .filter_map(|case| {
                    Some((case.scenario.name.clone(), SweptSystem::of(case.scenario)?))
                })
                .collect(),
        }
    }

    /// The plan with the hashes of the earlier sweep that it continues.
    ///
    /// Errors: the reason why the earlier results cannot be reused.
    pub fn continuing(&self, earlier: &Self) -> Result<Self, String> {
        for (now, then) in self.groups.iter().zip(&earlier.groups) {
            if now.scenario == then.scenario && now.scenario_hash != then.scenario_hash {
                return Err(format!("the scenario {} changed after it ran", now.scenario));
            }
        }
        if !earlier.has_runs_of(self) {
            return Err(
                "it has other scenarios, seeds or options, or another version of Wrack".into()
            );
        }
        let mut plan = self.clone();
        plan.inherit_skipped(earlier);
        let Some((now, then)) = plan.provenance.as_mut().zip(earlier.provenance.as_ref()) else {
            return Err("it comes from an older Wrack, which did not record what it tested".into());
        };
        now.resume(then).map_err(|changed| format!("{changed} changed after it ran"))?;
        Ok(plan)
    }

    /// Whether both plan the same runs. Their commands and systems can differ, because they contain the paths of a machine.
    fn has_runs_of(&self, other: &Self) -> bool {
        *self
            == Self {
                merged_shards: self.merged_shards.clone(),
                progress: self.progress,
                unfinished_shards: self.unfinished_shards.clone(),
                commands: self.commands.clone(),
                contexts: self.contexts.clone(),
                systems: self.systems.clone(),
                provenance: self.provenance.clone(),
                skipped: self.skipped.clone(),
                ..other.clone()
            }
    }

    /// The findings that a group skips.
    pub fn skipped_in(&self, group: usize) -> KnownFindings {
        self.skipped.get(&group).cloned().unwrap_or_default()
    }

    /// Also skips what another part of the same sweep has skipped, because that part has not confirmed it.
    fn inherit_skipped(&mut self, other: &Self) {
        for (group, findings) in &other.skipped {
            self.skipped.entry(*group).or_default().0.extend(findings.0.iter().cloned());
        }
    }

    /// Adds the hashes and the skipped findings of another shard.
    ///
    /// Errors: how the shards differ.
    pub(super) fn join(&mut self, shard: &Self) -> Result<(), String> {
        if !self.has_runs_of(shard) {
            return Err("it has another version of Wrack, other scenarios, seeds or options".into());
        }
        self.inherit_skipped(shard);
        let digests =
            |plan: &Self| Vec::from_iter(plan.systems.values().map(|system| system.digest.clone()));
        if shard.provenance.is_none() && digests(self) != digests(shard) {
            return Err("it ran with another system file".into());
        }
        match (&mut self.provenance, &shard.provenance) {
            (Some(own), Some(other)) => own
                .join(other)
                .map_err(|different| format!("it tested another version of {different}")),
            (None, None) => Ok(()),
            _ => Err("only one of them has recorded what it tested".into()),
        }
    }

    /// The plan of the sweep that this shard is a part of.
    pub(super) fn of_all_shards(self) -> Self {
        Self { shard: None, ..self }
    }

    /// The shards that it has run, or that were merged into it.
    pub(super) fn shards(&self) -> BTreeSet<Shard> {
        if self.merged_shards.is_empty() {
            return [self.shard.unwrap_or(Shard::WHOLE)].into();
        }
        self.merged_shards.clone()
    }

    /// Counts its shards as unfinished, unless the sweep in this folder finished and still has all its runs.
    pub(super) fn verify_finished(&mut self, folder: &Path, stored_runs: u64) {
        let is_finished = match self.progress {
            Some(Progress::Started) => false,
            Some(Progress::Finished { runs }) => stored_runs >= runs,
            None => folder.join("summary.json").is_file(),
        };
        if !is_finished {
            self.unfinished_shards.extend(self.shards());
        }
    }

    /// The plan of a sweep that was merged from these shards.
    pub(super) fn merged_from(self, mut merged_shards: BTreeSet<Shard>) -> Self {
        if shards::missing(&merged_shards).is_none() {
            merged_shards.clear();
        }
        Self { merged_shards, ..self }
    }

    /// Whether a seed is run and judged in the same way in both.
    pub(super) fn runs_like(&self, other: &Self) -> bool {
        (&self.engine, self.stop_early) == (&other.engine, other.stop_early)
    }

    /// Whether the group is a point of a comparison at which this anomaly is an answer, and not a bug.
    pub fn may_break(&self, group: usize, code: &str) -> bool {
        self.grid.as_ref().is_some_and(|grid| grid.points[group].permits(code))
    }

    /// Whether earlier runs influence which seeds come next.
    pub fn is_guided(&self) -> bool {
        self.guided
    }

    /// The seeds of this shard: every n-th seed, so that all shards take about the same time.
    fn seeds_of_shard(&self) -> impl Iterator<Item = u64> + use<> {
        let Shard { number, count } = self.shard.unwrap_or(Shard::WHOLE);
        self.seeds.clone().skip(number as usize - 1).step_by(count as usize)
    }

    /// The order in which the seeds of a group run, whose fault phase ends at `faults_ns`.
    pub fn order(&self, group: usize, faults_ns: u64) -> SeedOrder {
        let group = &self.groups[group];
        if let Some(seed) = group.seed {
            return SeedOrder::Plain(Box::new(std::iter::once(seed)), BTreeSet::new());
        }
        match self.guided {
            true => {
                let runs = self.runs_of(group);
                let guide = Guide::new(self.seeds_of_shard(), runs, faults_ns);
                SeedOrder::Guided(Box::new(guide), BTreeSet::new())
            }
            false => SeedOrder::Plain(Box::new(self.seeds_of_shard()), BTreeSet::new()),
        }
    }

    /// The number of planned runs of a group.
    pub fn runs_of(&self, group: &PlannedGroup) -> u64 {
        let Shard { number, count } = self.shard.unwrap_or(Shard::WHOLE);
        group.seed.map_or((self.seeds.end - self.seeds.start + count - number) / count, |_| 1)
    }

    /// The number of planned runs, unless it is unlimited.
    pub fn runs(&self) -> Option<u64> {
        let runs = self.groups.iter().map(|group| self.runs_of(group));
        (self.seeds.end != SEED_END).then(|| runs.fold(0, u64::saturating_add))
    }

    /// Compares the tallies with the plan, and returns the number of missing runs. 0 if their number is unlimited.
    pub fn absent(&self, tallies: &mut [Tally]) -> u64 {
        tallies.iter_mut().zip(&self.groups).map(|(tally, group)| self.compare(tally, group)).sum()
    }

    /// Tells the tally of a group which seeds and shards are missing, and returns the number of these seeds.
    pub fn compare(&self, tally: &mut Tally, group: &PlannedGroup) -> u64 {
        let is_unlimited = self.seeds.end == SEED_END;
        // The outages may all fall to other shards.
        tally.is_open_ended = is_unlimited && group.seed.is_none() && self.shard.is_none();
        let absent = if is_unlimited { 0 } else { tally.compare_with(self.runs_of(group)) };
        // Every shard runs the seed that a scenario file specifies.
        if absent > 0 {
            tally.missing_shards = shards::missing(&self.merged_shards);
        } else if is_unlimited && group.seed.is_none() {
            tally.missing_shards = shards::missing(&self.merged_shards)
                .or_else(|| shards::unfinished(&self.unfinished_shards));
        }
        absent
    }

    /// An empty tally for each group.
    pub fn tallies(&self) -> Vec<Tally> {
        let tally = |(index, group): (usize, &PlannedGroup)| {
            group
                .tally()
                .requiring_coverage()
                .skipping(self.skipped_in(index))
                .run_by(self.commands.get(index).cloned())
                // Chosen seeds, like the single seed of a scenario file, do not represent the share of all seeds.
                .guided(self.guided)
        };
        self.groups.iter().enumerate().map(tally).collect()
    }
}

/// The order in which the seeds of a group run.
pub enum SeedOrder {
    /// Ascending, without the seeds that an interrupted sweep has completed.
    Plain(Box<dyn Iterator<Item = u64>>, BTreeSet<u64>),
    /// Influenced by what earlier runs reached. The set contains the runs that an interrupted sweep
    /// has completed.
    Guided(Box<Guide>, BTreeSet<Seed>),
}

impl SeedOrder {
    /// The next seed; none if all were handed out, or if it depends on runs that are under way.
    pub fn next_seed(&mut self) -> Option<Seed> {
        match self {
            Self::Plain(seeds, done) => seeds.find(|seed| !done.contains(seed)).map(Seed::from),
            Self::Guided(guide, _) => guide.next(1).pop(),
        }
    }

    /// Whether runs are under way that can lead to further seeds.
    pub fn is_waiting(&self) -> bool {
        matches!(self, Self::Guided(guide, _) if guide.is_waiting())
    }

    /// Adds a completed run, which can influence the next seeds.
    pub fn learn(&mut self, record: &RunRecord) {
        if let Self::Guided(guide, _) = self {
            guide.learn(&record.seed, &record.states);
        }
    }

    /// Adds a run of an interrupted sweep. Returns `false` if the run was added before.
    pub fn restore(&mut self, record: &RunRecord) -> bool {
        match self {
            Self::Plain(_, done) => done.insert(record.seed.first),
            Self::Guided(guide, done) => {
                guide.learn(&record.seed, &record.states);
                done.insert(record.seed.clone())
            }
        }
    }
}
