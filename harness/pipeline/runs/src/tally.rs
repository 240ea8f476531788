//! The record of a run, the tally that all commands use, and the report of a sweep.
//!
//! A sweep writes a [`RunRecord`] of each run, one line of JSON. A [`Tally`] collects records in any
//! order. Apart from the examples, its result depends only on the set of records. An interrupted sweep
//! can therefore be resumed, and shards can be merged.

pub mod call_sites;
mod caveats;
pub mod comparison;
pub mod errors;
pub mod exits;
mod figures;
mod findings;
mod kinds;
mod known;
mod outages;
mod record;
pub mod recoveries;
mod sighting;
mod traffic;

use std::collections::{BTreeMap, BTreeSet};

pub use caveats::Caveat;
use comparison::Verdicts;
use figures::Figures;
pub use figures::PAIRED_SEEDS_MAX;
pub use findings::{Finding, Sightings};
use kinds::Kinds;
pub use kinds::Signature;
pub use known::{KnownFinding, KnownFindings};
pub use record::{RunRecord, Unexpected, UnsuccessfulAction};
use serde::Serialize;
pub use sighting::{Breach, Family, Sighting, Size};
pub use traffic::{CallTraffic, Durations, Traffic};
use wrack_history::comparison::Comparison;
use wrack_history::figure::MetricSummary;
use wrack_history::gameday::Standing;
use wrack_history::outage_matrix::OutageCount;
use wrack_history::{FaultKind, Seed, SmolStr};
use wrack_runner::coverage::{CoverageTally, Summary};
use wrack_runner::swarm::{self, Coverage};

use crate::group::{Group, GroupSummary};
use crate::tally::call_sites::SweepCallSites;
use crate::tally::errors::SweepErrors;
use crate::tally::exits::SweepExits;
use crate::tally::recoveries::LateRecoveries;

/// A single seed is a replay, which need not reach every situation and fault of its swarm.
const COVERAGE_SEEDS_MIN: u64 = 2;
const NO_OUTAGE_TESTED: &str = "the search ended before it had tested any of its planned outages: give it more time, or continue with --resume";
const STOPPED_AT_EXIT: &str = "the search stopped at an exit before it had used its budget";
const NO_FAULT_TESTED: &str = "no fault had an effect in any seed, so the search did not test how the system handles faults: \
    run more seeds, or allow more kinds of faults in `[system.search]` or `[swarm]`";

/// The result of many runs of one scenario and variant.
#[derive(Clone, Debug, Serialize)]
pub struct GroupReport {
    /// The summary that every group has.
    #[serde(flatten)]
    pub summary: GroupSummary,
    #[serde(skip)]
    pub standing: Standing,
    /// Seeds whose run is not as expected, in order.
    pub failures: Vec<Seed>,
    /// Seeds whose run is inconclusive, in order.
    pub unknown: Vec<Seed>,
    /// The upper limit for the share of failing seeds, at 95 % confidence. Only if no run failed,
    /// no guide chose the seeds, and no planned outage is untested.
    pub at_most: Option<f64>,
    /// The simulated time, in virtual nanoseconds.
    pub simulated_ns: u64,
    /// The distribution of each objective and of the usual metrics.
    pub metrics: Vec<MetricSummary>,
    /// What makes these look better than the system is, one line each.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub caveats: Vec<String>,
    /// The distinct findings.
    pub findings: Vec<Finding>,
    /// The kinds of faults that had an effect in some seed.
    #[serde(skip)]
    pub effective: Vec<SmolStr>,
    /// The kinds of faults that had an effect in no seed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ineffective: Vec<SmolStr>,
    /// Situations of the design, and the number of seeds that reached them.
    pub sometimes: BTreeMap<SmolStr, u64>,
    /// Cells of a swarm, and the number of seeds that reached them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub cells: BTreeMap<SmolStr, u64>,
    /// The planned outages of a running system, and the number of seeds that tried them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub outages: Vec<OutageCount>,
    /// The errors of a running system.
    #[serde(skip_serializing_if = "SweepErrors::is_empty")]
    pub errors: SweepErrors,
    /// The exits of its members that are findings, and break no guarantee.
    #[serde(skip_serializing_if = "SweepExits::is_empty")]
    pub exits: SweepExits,
    /// Its recoveries that outlasted the clients.
    #[serde(skip)]
    pub late_recoveries: LateRecoveries,
    /// The command of a run, without its seed.
    #[serde(skip)]
    pub command: Option<String>,
    /// The places that its members passed.
    #[serde(skip_serializing_if = "SweepCallSites::is_empty")]
    pub places: SweepCallSites,
    /// Missing seeds, situations or effects, one a line: they make the sweep inconclusive.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
}

impl GroupReport {
    /// Whether some seed has injected a fault of this kind, with or without an effect.
    pub fn has_injected(&self, kind: &SmolStr) -> bool {
        self.effective.contains(kind) || self.ineffective.contains(kind)
    }
}

/// A broken guarantee or assertion, with every seed that shows it.
#[derive(Clone, Debug, Serialize)]
pub struct SignatureReport {
    pub scenario: String,
    pub variant: String,
    pub code: SmolStr,
    /// The functions of the operations that show it in the example. Of an assertion, its name.
    pub shape: SmolStr,
    /// Whether the scenario expects this anomaly, or lists it as a consequence.
    pub expected: bool,
    /// The seeds, in order.
    pub seeds: Vec<Seed>,
    /// The folder with the complete result of the seed that showed it first, relative to the sweep.
    pub example: String,
}

/// The result of a sweep.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    /// Every scenario and variant.
    pub groups: Vec<GroupReport>,
    /// Every broken guarantee and assertion, in order of groups.
    pub signatures: Vec<SignatureReport>,
    /// The comparison whose points the groups are. Only the plan of a sweep knows it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub comparison: Option<Comparison>,
    /// How much of the code of a system the runs entered. Only the files of a sweep have the names for that.
    #[serde(skip_serializing_if = "Summary::is_empty")]
    pub functions: Summary,
    /// The worst result of all groups, or the result of the comparison.
    #[serde(skip)]
    pub standing: Standing,
}

/// Collects the records of one group, in any order.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    group: Group,
    expected: BTreeSet<SmolStr>,
    failures: Vec<Seed>,
    unknown: Vec<Seed>,
    simulated_ns: u64,
    /// The number of seeds that reached each situation, including situations that no seed reached.
    sometimes: BTreeMap<SmolStr, u64>,
    /// The number of seeds that reached each cell.
    cells: BTreeMap<SmolStr, u64>,
    outages: Vec<OutageCount>,
    /// Whether each kind of fault has had an effect.
    faults: BTreeMap<SmolStr, bool>,
    /// Whether any seed was meant to inject faults into a system or an architecture.
    intends_faults: bool,
    failed_commands: BTreeSet<SmolStr>,
    errors: SweepErrors,
    exits: SweepExits,
    late_recoveries: LateRecoveries,
    places: SweepCallSites,
    coverage: Coverage,
    functions: CoverageTally,
    /// From this number of seeds on, a gap in the required coverage makes the result unknown.
    coverage_seeds_min: u64,
    kinds: Kinds,
    sightings: Sightings,
    figures: Figures,
    verdicts: Verdicts,
    /// The command of a run, without its seed.
    command: Option<String>,
    /// Names the shards of its sweep that are missing. They make the result at best unknown.
    pub missing_shards: Option<String>,
    /// Whether only a budget decides how many seeds run. A pass then needs at least one of the planned outages.
    pub is_open_ended: bool,
    /// Whether `--until-found` has ended a search that only a budget limits.
    pub is_stopped_by_finding: bool,
}

impl Tally {
    /// An empty tally; `expected` are the codes that the scenario expects of the variant.
    pub fn new(group: Group, expected: BTreeSet<SmolStr>, coverage: Coverage) -> Self {
        let never =
            |names: &BTreeSet<SmolStr>| names.iter().map(|name| (name.clone(), 0)).collect();
        let drawn = coverage.cells.iter().map(|cell| swarm::kind_of(cell).into());
        let drawn = drawn.chain(coverage.faults_required.iter().cloned());
        Self {
            sightings: Sightings::new(&group.expected, expected.clone()),
            faults: drawn.map(|kind| (kind, false)).collect(),
            group,
            expected,
            sometimes: never(&coverage.situations),
            cells: never(&coverage.cells),
            outages: outages::untried(&coverage.outages),
            coverage,
            coverage_seeds_min: COVERAGE_SEEDS_MIN,
            ..Self::default()
        }
    }

    /// Sets whether a guide chose the seeds.
    pub fn guided(mut self, guided: bool) -> Self {
        self.group.is_guided |= guided;
        self
    }

    /// Lists these findings as skipped. They count for the result like any others.
    pub fn skipping(mut self, skipped: KnownFindings) -> Self {
        self.sightings.skipped = skipped;
        self
    }

    /// Requires the coverage of a swarm from any number of seeds, as the report of a sweep does.
    pub fn requiring_coverage(self) -> Self {
        Self { coverage_seeds_min: 0, ..self }
    }

    /// Sets the command of a run, without its seed.
    pub fn run_by(self, command: Option<String>) -> Self {
        Self { command, ..self }
    }

    /// The command that runs a seed, if it is known.
    pub fn command(&self, seed: &Seed) -> Option<String> {
        Some(format!("{} --seed {seed}", self.command.as_ref()?))
    }

    fn metrics(&self) -> Vec<MetricSummary> {
        self.figures.summaries(|seed| self.command(seed))
    }

    /// Adds a record, and returns the result of that run alone.
    pub fn add(&mut self, record: &RunRecord) -> Standing {
        let standing = self.group.add(record);
        match standing {
            Standing::AsExpected | Standing::Open => (),
            Standing::Unknown => self.unknown.push(record.seed.clone()),
            Standing::NotAsExpected => self.failures.push(record.seed.clone()),
        }
        self.simulated_ns += record.simulated_ns;
        self.figures.add(record, &self.group);
        self.verdicts.add(record);
        self.functions.add(&record.functions);
        for name in &record.sometimes {
            *self.sometimes.entry(name.clone()).or_default() += 1;
        }
        for name in &record.unreached {
            self.sometimes.entry(name.clone()).or_default();
        }
        self.errors.add(&record.errors);
        self.exits.add(&record.exits);
        self.late_recoveries.add(record.late_recovery_ns, &record.seed);
        self.places.add(&record.places);
        outages::count(&mut self.outages, record);
        for cell in &record.cells {
            *self.cells.entry(cell.clone()).or_default() += 1;
            self.faults.insert(swarm::kind_of(cell).into(), true);
        }
        self.intends_faults |= record.intends_faults;
        self.failed_commands.extend(record.failed_commands.iter().cloned());
        for (kind, had_effect) in &record.faults {
            *self.faults.entry(kind.clone()).or_default() |= had_effect;
        }
        record
            .sightings()
            .into_iter()
            .for_each(|sighting| self.sightings.add(sighting, &record.seed));
        for signature in &record.signatures {
            self.kinds.add(signature, &record.seed);
        }
        standing
    }

    /// Compares with the number of planned seeds, and returns how many did not run. If any is
    /// missing, the result is at best unknown.
    pub fn compare_with(&mut self, planned: u64) -> u64 {
        self.group.end(planned);
        self.group.absent
    }

    /// The planned outages of a system, with the number of seeds that have tested each.
    pub fn outages(&self) -> &[OutageCount] {
        &self.outages
    }

    /// The results so far.
    pub fn group(&self) -> &Group {
        &self.group
    }

    /// The final result, which includes what is [missing](Self::missing).
    pub fn conclusion(&self) -> Group {
        let mut group = self.group.clone();
        group.missing = self.missing();
        group
    }

    /// The seeds with anomalies, each with its codes.
    pub fn anomalies(&self) -> BTreeMap<&Seed, BTreeSet<&str>> {
        let mut anomalies = BTreeMap::<_, BTreeSet<_>>::new();
        for (signature, seeds) in self.kinds.iter() {
            for seed in seeds {
                anomalies.entry(seed).or_default().insert(signature.code.as_str());
            }
        }
        anomalies
    }

    /// The number of runs with an unknown verdict, and the first of them with its reason.
    pub fn inconclusive(&self) -> (u64, Option<&(Seed, String)>) {
        (self.verdicts.unknown, self.verdicts.first_unknown.as_ref())
    }

    /// The exits, late recoveries and errors of a running system, indented for a terminal.
    pub fn system_notes(&self) -> String {
        let late = self.late_recoveries.line().map(|line| format!("  {line}\n"));
        self.exits.text() + &late.unwrap_or_default() + &self.errors.text()
    }

    /// The anomalies so far.
    pub fn sightings(&self) -> &Sightings {
        &self.sightings
    }

    /// The exits so far that are findings, and no anomalies.
    pub fn exits(&self) -> &SweepExits {
        &self.exits
    }

    /// Required seeds, situations or effects that are missing.
    pub fn missing(&self) -> Vec<String> {
        let Group { seeds, absent, .. } = self.group;
        let mut lines = Vec::new();
        if absent > 0 {
            lines.push(format!("{absent} of {} seeds did not run", seeds + absent));
        }
        lines.extend(self.missing_shards.clone());
        if self.is_stopped_by_finding && self.failures.is_empty() && !self.exits.is_empty() {
            lines.push(STOPPED_AT_EXIT.into());
        } else if self.has_ended_before_outages() {
            lines.push(NO_OUTAGE_TESTED.into());
        }
        if seeds >= self.coverage_seeds_min {
            lines.extend(self.unreached());
        }
        if self.group.expected == "valid" {
            let failed =
                self.failed_commands.iter().filter(|kind| self.faults.get(*kind) != Some(&true));
            lines.extend(failed.map(|kind| format!("`inject` of {kind} succeeded in no seed")));
        }
        lines
    }

    /// Required situations and effects that no seed showed. Broken variants and groups that
    /// did not run have no requirements.
    pub fn unreached(&self) -> Vec<String> {
        if self.group.expected != "valid" || self.group.seeds == 0 {
            return Vec::new();
        }
        let required = self.coverage.situations_required.iter();
        let unreached = required.filter(|name| self.sometimes.get(*name).is_none_or(|n| *n == 0));
        let unreached = unreached.map(|name| format!("no seed reached \"{name}\""));
        let ineffective = self.coverage.faults_required.iter().filter(|kind| !self.faults[*kind]);
        let ineffective = ineffective.map(|kind| format!("{kind} had no effect in any seed"));
        let untested = self.has_tested_no_fault().then(|| NO_FAULT_TESTED.to_owned());
        unreached.chain(ineffective).chain(untested).collect()
    }

    fn has_ended_before_outages(&self) -> bool {
        self.is_open_ended
            && self.group.expected == "valid"
            && self.failures.is_empty()
            && !self.outages.is_empty()
            && self.outages.iter().all(|outage| outage.seeds == 0)
    }

    /// A failpoint counts only as its action, because it may merely have stalled a thread or aimed a disk fault.
    fn has_tested_no_fault(&self) -> bool {
        let is_tested =
            |(kind, had_effect): (&SmolStr, &bool)| *had_effect && *kind != FaultKind::Failpoint;
        self.intends_faults && self.failures.is_empty() && !self.faults.iter().any(is_tested)
    }

    /// Runs so far.
    pub fn seeds(&self) -> u64 {
        self.group.seeds
    }

    /// Runs so far whose verdict is not unknown.
    pub fn judged(&self) -> u64 {
        self.group.seeds - self.group.unknown()
    }

    /// Runs so far that were not as expected.
    pub fn failures(&self) -> usize {
        self.failures.len()
    }

    /// The first seed that was not as expected.
    pub fn first_failure(&self) -> Option<&Seed> {
        self.failures.first()
    }
}

/// The functions that the runs of all tallies entered.
pub fn functions(tallies: &[Tally]) -> CoverageTally {
    tallies.iter().map(|tally| &tally.functions).fold(CoverageTally::default(), CoverageTally::join)
}

/// The report on all tallies, in their order.
pub fn report(tallies: &[Tally]) -> Report {
    let sorted = |seeds: &[Seed]| {
        let mut seeds = seeds.to_vec();
        seeds.sort_unstable();
        seeds
    };
    let groups = tallies.iter().map(|tally| {
        let group = &tally.conclusion();
        let standing = group.standing();
        let is_valid = group.expected == "valid" && tally.group.standing() == Standing::AsExpected;
        let is_fair_sample = !group.is_guided && tally.outages.iter().all(|cell| cell.seeds > 0);
        let summary = GroupSummary { reasons: tally.group.reasons(), ..GroupSummary::from(group) };
        // A failure rate would seem to cover tolerated misses, and guarantees that were barely tested.
        let has_tolerated_misses =
            summary.objectives.iter().any(|slo| slo.over_seeds.is_some() && slo.missed > 0);
        let is_flawless = is_valid && !has_tolerated_misses && group.barely_tested().is_none();
        let ineffective = tally.faults.iter().filter(|(_, had_effect)| !**had_effect);
        let effective = tally.faults.iter().filter(|(_, had_effect)| **had_effect);
        GroupReport {
            metrics: tally.metrics(),
            caveats: tally.figures.caveats(),
            findings: tally.sightings.findings(),
            effective: effective.map(|(kind, _)| kind.clone()).collect(),
            ineffective: ineffective.map(|(kind, _)| kind.clone()).collect(),
            summary,
            standing,
            failures: sorted(&tally.failures),
            unknown: sorted(&tally.unknown),
            at_most: (is_flawless && is_fair_sample && !tally.has_tested_no_fault())
                .then(|| at_most(group.verdicts)),
            simulated_ns: tally.simulated_ns,
            sometimes: tally.sometimes.clone(),
            cells: tally.cells.clone(),
            outages: tally.outages.clone(),
            errors: tally.errors.clone(),
            exits: tally.exits.clone(),
            late_recoveries: tally.late_recoveries.clone(),
            command: tally.command.clone(),
            places: tally.places.clone(),
            missing: tally.missing(),
        }
    });
    let signatures = tallies.iter().flat_map(|tally| {
        tally.kinds.iter().map(|(signature, seeds)| {
            let (scenario, variant) = (tally.group.scenario.clone(), tally.group.variant.clone());
            SignatureReport {
                code: signature.code.clone(),
                shape: signature.shape.clone(),
                expected: tally.expected.contains(&signature.code),
                example: format!("{scenario}/{variant}/{}", seeds[0].file_name()),
                scenario,
                variant,
                seeds: sorted(seeds),
            }
        })
    });
    let groups = Vec::from_iter(groups);
    Report {
        standing: groups.iter().map(|group| group.standing).max().unwrap_or(Standing::Unknown),
        groups,
        signatures: signatures.collect(),
        comparison: None,
        functions: Summary::default(),
    }
}

/// The upper limit for the share of failing seeds, at 95 % confidence, if none of `seeds` seeds
/// failed. With this share, a sample of that size without a failure has a probability of 5 %.
pub fn at_most(seeds: u64) -> f64 {
    1.0 - libm::exp(libm::log(0.05) / seeds.max(1) as f64)
}

#[cfg(test)]
mod tests;
