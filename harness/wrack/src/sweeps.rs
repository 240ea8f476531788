//! Sweeps on disk: `sweep.json` contains the plan, `runs.jsonl` one line per run, and `summary.json` the results. The
//! first run of each kind of failure is stored in full.

use std::collections::BTreeSet;
use std::fs::{File, OpenOptions};
use std::io::{BufRead, BufReader, BufWriter, Seek, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use wrack_history::gameday::Standing;
use wrack_history::seed::SEED_END;
use wrack_history::{Seed, SmolStr, shell};
use wrack_plain_text::text::counted;
use wrack_runner::guide::Guide;
use wrack_runner::swarm::Coverage;
use wrack_runner::sweep::{self, GroupReport, Record, Report, Tally};
use wrack_runner::{Group, GroupSummary};

use crate::exit::{Exit, Failure, shortfalls};
use crate::output::{print, read_text, write_file};
use crate::results::write_json;

/// The file name of the plan.
pub const PLAN: &str = "sweep.json";
const RUNS: &str = "runs.jsonl";
const FORMAT: u32 = 1;

/// The runs of a sweep, and the options that influence them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    format: u32,
    wrack_version: String,
    engine: String,
    groups: Vec<PlannedGroup>,
    seeds: Range<u64>,
    /// Absent in a merged sweep.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    shard: Option<Shard>,
    /// Whether runs end at their first linearizability anomaly.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    stop_early: bool,
    /// Whether earlier runs influence which seeds come next.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    guided: bool,
}

/// The part of the seeds that one of several processes runs. In JSON: `[number, count]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(u64, u64)", into = "(u64, u64)")]
pub struct Shard {
    /// From 1 to `count`.
    number: u64,
    count: u64,
}

impl Shard {
    /// The only shard of a sweep that is not divided.
    const WHOLE: Self = Self { number: 1, count: 1 };
}

impl From<(u64, u64)> for Shard {
    fn from((number, count): (u64, u64)) -> Self {
        Self { number, count }
    }
}

impl From<Shard> for (u64, u64) {
    fn from(shard: Shard) -> Self {
        (shard.number, shard.count)
    }
}

/// One variant of one scenario in a sweep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedGroup {
    pub scenario: String,
    pub scenario_hash: String,
    pub variant: String,
    /// The seed in the scenario file, if there is one. Every shard runs it, and no other.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    pub expected: String,
    pub share_per_million: u32,
    pub follows: BTreeSet<SmolStr>,
    pub coverage: Coverage,
}

impl Plan {
    pub fn new(
        engine: &str,
        groups: Vec<PlannedGroup>,
        seeds: Range<u64>,
        shard: Option<Shard>,
    ) -> Self {
        let wrack_version = env!("CARGO_PKG_VERSION").to_owned();
        let (format, engine) = (FORMAT, engine.into());
        let (stop_early, guided) = (false, false);
        Self { format, wrack_version, engine, groups, seeds, shard, stop_early, guided }
    }

    /// Sets whether runs end at their first linearizability anomaly.
    pub fn stopping_early(self, stop_early: bool) -> Self {
        Self { stop_early, ..self }
    }

    /// Sets whether earlier runs influence which seeds come next.
    pub fn guided(self, guided: bool) -> Self {
        Self { guided, ..self }
    }

    /// The seeds of this shard: every n-th seed, so that all shards take about the same time.
    pub fn seeds_of_shard(&self) -> impl Iterator<Item = u64> + use<> {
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

    fn runs_of(&self, group: &PlannedGroup) -> u64 {
        let Shard { number, count } = self.shard.unwrap_or(Shard::WHOLE);
        group.seed.map_or((self.seeds.end - self.seeds.start + count - number) / count, |_| 1)
    }

    /// The number of planned runs.
    pub fn runs(&self) -> u64 {
        self.groups.iter().map(|group| self.runs_of(group)).fold(0, u64::saturating_add)
    }

    /// Compares the tallies with the plan, and returns the number of missing runs. 0 without a plan.
    pub fn absent(&self, tallies: &mut [Tally]) -> u64 {
        match self.seeds.end {
            SEED_END => 0,
            _ => {
                let groups = tallies.iter_mut().zip(&self.groups);
                groups.map(|(tally, group)| tally.compare_with(self.runs_of(group))).sum()
            }
        }
    }

    /// An empty tally for each group.
    pub fn tallies(&self) -> Vec<Tally> {
        let tally = |group: &PlannedGroup| {
            let PlannedGroup { scenario, variant, expected, share_per_million, .. } = group;
            let mut codes = group.follows.clone();
            codes.insert(expected.as_str().into());
            let required = u64::from(*share_per_million);
            Tally::new(
                Group::of(scenario, variant, expected, required),
                codes,
                group.coverage.clone(),
            )
            // Chosen seeds, like the single seed of a scenario file, do not represent the share of all seeds.
            .guided(self.guided || group.seed.is_some())
        };
        self.groups.iter().map(tally).collect()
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
    /// The next seeds, at most `most`; none if all have run.
    pub fn next(&mut self, most: usize) -> Vec<Seed> {
        match self {
            Self::Plain(seeds, done) => {
                let left = seeds.by_ref().filter(|seed| !done.contains(seed));
                left.take(most).map(Seed::from).collect()
            }
            Self::Guided(guide, _) => guide.next(most),
        }
    }

    /// Adds a completed run, which can influence the next seeds.
    pub fn learn(&mut self, record: &Record) {
        if let Self::Guided(guide, _) = self {
            guide.learn(&record.seed, &record.states);
        }
    }

    /// Adds a run of an interrupted sweep. Returns `false` if the run was added before.
    fn restore(&mut self, record: &Record) -> bool {
        match self {
            Self::Plain(_, done) => done.insert(record.seed.first),
            Self::Guided(guide, done) => {
                guide.learn(&record.seed, &record.states);
                done.insert(record.seed.clone())
            }
        }
    }
}

/// The file of completed runs. Each run is appended when it ends.
pub struct Log {
    pub folder: PathBuf,
    to: BufWriter<File>,
}

impl Log {
    /// Starts a sweep in the folder, or with `resume` continues the sweep in it.
    ///
    /// Errors: the folder contains a sweep, and `resume` is not set or the plans differ.
    pub fn open(folder: &Path, plan: &Plan, resume: bool) -> Result<Self, Failure> {
        let path = folder.join(PLAN);
        let shown = folder.display();
        if path.exists() {
            if !resume {
                return Err(Failure::usage(format!(
                    "{shown} already contains a sweep: continue it with `{} sweep --resume` if it was interrupted, or else \
                     delete this folder or choose another --out",
                    shell::program()
                )));
            }
            if read_plan(folder)? != *plan {
                return Err(Failure::usage(format!(
                    "{shown} contains a sweep of other scenarios, seeds or options, or of another version of Wrack: \
                     choose another --out"
                )));
            }
        }
        write_json(&path, plan)?;
        let path = folder.join(RUNS);
        let failed = |error: std::io::Error| Failure::file(path.display(), error);
        let mut options = OpenOptions::new();
        let file = options.create(true).read(true).append(true).open(&path).map_err(failed)?;
        Ok(Self { folder: folder.to_owned(), to: BufWriter::new(file) })
    }

    /// Adds the stored runs to the tallies and orders. If a killed process left an incomplete last line, it is removed.
    pub fn resume(
        &mut self,
        plan: &Plan,
        tallies: &mut [Tally],
        orders: &mut [SeedOrder],
    ) -> Result<(), Failure> {
        let path = self.folder.join(RUNS);
        let complete = read_records(&path, plan, |record| {
            let group = record.group as usize;
            if orders[group].restore(&record) {
                tallies[group].add(&record);
            }
            Ok(())
        })?;
        let failed = |error: std::io::Error| Failure::file(path.display(), error);
        let file = self.to.get_mut();
        file.set_len(complete).map_err(failed)?;
        file.seek(std::io::SeekFrom::End(0)).map_err(failed)?;
        Ok(())
    }

    pub fn add(&mut self, record: &Record) -> Result<(), Failure> {
        let line = serde_json::to_string(record).expect("a record is plain data");
        self.failing(|to| writeln!(to, "{line}"))
    }

    /// Writes all added runs to the file. Fails if the file was deleted, because further runs would be lost.
    pub fn flush(&mut self) -> Result<(), Failure> {
        let path = self.folder.join(RUNS);
        self.failing(|to| to.flush().and_then(|()| path.metadata().map(drop)))
    }

    fn failing(
        &mut self,
        write: impl FnOnce(&mut BufWriter<File>) -> std::io::Result<()>,
    ) -> Result<(), Failure> {
        let path = self.folder.join(RUNS);
        write(&mut self.to).map_err(|error| Failure::file(path.display(), error))
    }
}

fn read_plan(folder: &Path) -> Result<Plan, Failure> {
    let path = folder.join(PLAN);
    let text = read_text(&path)?;
    let plan: Plan = serde_json::from_str(&text).map_err(|error| {
        let place = format!("{}:{}:{}", path.display(), error.line(), error.column());
        Failure::input(format!("{place}: this version of Wrack cannot read the sweep: {error}"))
    })?;
    match plan.format {
        FORMAT => Ok(plan),
        other => Err(Failure::input(format!(
            "{}: format {other} is unknown: this version reads format {FORMAT}",
            path.display()
        ))),
    }
}

/// Reads all complete lines, and returns their length in bytes.
fn read_records(
    path: &Path,
    plan: &Plan,
    mut take: impl FnMut(Record) -> Result<(), Failure>,
) -> Result<u64, Failure> {
    let failed = |error: std::io::Error| Failure::file(path.display(), error);
    let mut lines = BufReader::new(File::open(path).map_err(failed)?);
    let (mut line, mut number, mut complete) = (String::new(), 0, 0);
    loop {
        line.clear();
        lines.read_line(&mut line).map_err(failed)?;
        if !line.ends_with('\n') {
            return Ok(complete);
        }
        number += 1;
        complete += line.len() as u64;
        let bad = |column: usize, what: String| {
            Failure::input(format!("{}:{number}:{column}: {what}", path.display()))
        };
        let record: Record =
            serde_json::from_str(&line).map_err(|error| bad(error.column(), error.to_string()))?;
        if record.group as usize >= plan.groups.len() {
            return Err(bad(1, format!("the plan has no group {}", record.group)));
        }
        take(record)?;
    }
}

/// The runs of several shards without duplicates, sorted by group and seed.
///
/// Errors: the plans differ in more than the shard, or two shards contain different results for the same run.
pub fn union(folders: &[PathBuf]) -> Result<(Plan, Vec<Record>), Failure> {
    let mut whole: Option<Plan> = None;
    let mut records: Vec<Record> = Vec::new();
    for folder in folders {
        let plan = Plan { shard: None, ..read_plan(folder)? };
        if whole.as_ref().is_some_and(|whole| *whole != plan) {
            return Err(Failure::input(format!(
                "{}: this sweep has another version of Wrack, other scenarios, seeds or options than {}",
                folder.display(),
                folders[0].display()
            )));
        }
        read_records(&folder.join(RUNS), &plan, |record| {
            records.push(record);
            Ok(())
        })?;
        whole = Some(plan);
    }
    let whole = whole.ok_or_else(|| Failure::usage("name at least one folder of a sweep"))?;
    records.sort_by(|one, other| (one.group, &one.seed).cmp(&(other.group, &other.seed)));
    records.dedup();
    if let Some(pair) = records
        .windows(2)
        .find(|pair| (pair[0].group, &pair[0].seed) == (pair[1].group, &pair[1].seed))
    {
        let PlannedGroup { scenario, variant, .. } = &whole.groups[pair[0].group as usize];
        let message = format!(
            "{scenario} {variant} has two different results with seed {}: the run is not deterministic",
            pair[0].seed
        );
        return Err(Failure { exit: Exit::NotAsExpected, message });
    }
    Ok((whole, records))
}

/// Copies a fully stored run from the first folder that contains it.
pub fn copy_example(folders: &[PathBuf], example: &str, out: &Path) -> Result<(), Failure> {
    let Some(from) = folders.iter().map(|folder| folder.join(example)).find(|from| from.is_dir())
    else {
        anstream::eprintln!("{example} was not copied: none of these folders contains it");
        return Ok(());
    };
    let to = out.join(example);
    let failed = |error: std::io::Error| Failure::file(to.display(), error);
    std::fs::create_dir_all(&to).map_err(failed)?;
    for entry in std::fs::read_dir(&from).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        std::fs::copy(entry.path(), to.join(entry.file_name())).map_err(failed)?;
    }
    Ok(())
}

/// Writes the summary and the report, and prints the summary. `advice` replaces the coverage of a group, if it returns
/// something.
pub fn finish(
    folder: &Path,
    plan: &Plan,
    tallies: &[Tally],
    json: bool,
    advice: &dyn Fn(&GroupReport) -> Option<String>,
) -> Result<Exit, Failure> {
    let report = sweep::report(tallies);
    write_json(&folder.join("summary.json"), &report)?;
    let html = wrack_reports::sweep_html(&report_data(plan, &report));
    write_file(&folder.join("report.html"), |to| to.write_all(html.as_bytes()))?;
    let text = match json {
        true => serde_json::to_string_pretty(&report).expect("a report is plain data") + "\n",
        false => human(&report, advice),
    };
    print(text)?;
    Ok(report.standing.into())
}

fn report_data(plan: &Plan, report: &Report) -> wrack_reports::Sweep {
    let group = |group: &sweep::GroupReport| wrack_reports::SweepGroup {
        scenario: group.summary.scenario.clone(),
        variant: group.summary.variant.clone(),
        expected: group.summary.expected.clone(),
        as_expected: (group.standing != Standing::Unknown)
            .then_some(group.standing == Standing::AsExpected),
        seeds: group.summary.seeds,
        found: group.summary.found,
        failures: group.failures.clone(),
        unknown: group.unknown.clone(),
        at_most_per_million: group.at_most.map(|share| (share * 1_000_000.0).ceil() as u64),
        coverage: group
            .sometimes
            .iter()
            .chain(&group.cells)
            .map(|(k, v)| (k.clone(), *v))
            .collect(),
        missing: group.missing.clone(),
    };
    let cluster = |one: &sweep::SignatureReport| wrack_reports::SweepCluster {
        scenario: one.scenario.clone(),
        variant: one.variant.clone(),
        code: one.code.clone(),
        shape: one.shape.clone(),
        expected: one.expected,
        seeds: one.seeds.clone(),
        example: one.example.clone(),
    };
    wrack_reports::Sweep {
        seeds: plan.seeds.clone(),
        groups: report.groups.iter().map(group).collect(),
        clusters: report.signatures.iter().map(cluster).collect(),
    }
}

fn human(report: &Report, advice: &dyn Fn(&GroupReport) -> Option<String>) -> String {
    let mut text = String::new();
    let mut last_advice = None;
    for group in &report.groups {
        let GroupSummary { scenario, variant, expected, found, seeds, .. } = &group.summary;
        let standing = group.standing;
        let found = match group.at_most {
            Some(at_most) => format!(
                "anomalies in 0 of {found} seeds; at most {:.2} % of all seeds fail (95 % confidence)",
                100.0 * at_most
            ),
            None => {
                format!("{} in {found} of {seeds} seeds", wrack_plain_text::text::shown(expected))
            }
        };
        text += &format!("{standing}: {scenario} {variant}: {found}\n");
        if let Some(first) = group.failures.first() {
            text += &format!(
                "  {} not as expected, the first with seed {first}\n",
                group.failures.len()
            );
        }
        text += &shortfalls(&group.summary);
        if let Some(pooled) = &group.summary.pooled {
            text += &format!("  {pooled}\n");
        }
        for missing in &group.missing {
            text += &format!("  {missing}\n");
        }
        if let Some(advice) = advice(group) {
            if variant != "reference" && group.failures.is_empty() {
                text += "  the bug of this variant was not found\n";
            }
            // Variants of a design usually get the same advice.
            if last_advice.as_ref() != Some(&advice) {
                text += &advice;
            }
            last_advice = Some(advice);
            continue;
        }
        for (name, reached) in &group.sometimes {
            text += &format!("  reached in {reached} seeds: {name}\n");
        }
        if !group.cells.is_empty() {
            let reached = group.cells.values().filter(|seeds| **seeds > 0).count();
            let all = group.cells.len();
            text += &format!("  {reached} of {all} combinations of fault and role occurred\n");
        }
        for (cell, _) in group.cells.iter().filter(|(_, seeds)| **seeds == 0) {
            text += &format!("  did not occur: {cell}\n");
        }
    }
    for signature in &report.signatures {
        let expected = if signature.expected { "" } else { " (NOT EXPECTED)" };
        let seeds = counted(signature.seeds.len() as u64, "seeds");
        text += &format!(
            "{} {} {}: {}{expected} in {seeds}, such as {}\n",
            signature.scenario,
            signature.variant,
            wrack_plain_text::text::name_of(&signature.code),
            signature.shape,
            signature.example
        );
    }
    text
}
