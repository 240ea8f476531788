//! `wrack merge`: merges the shards of a sweep.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use wrack_runs::tally;
use wrack_store::sweep::{PLAN, Union, findings, provenance};

use crate::cli::Format;
use crate::exit::{Exit, Failure};
use crate::output::lock_folder;
use crate::sweeps::{self, Log, View};

/// Merges the sweeps in these folders into one.
pub fn merge(
    folders: &[PathBuf],
    out: &Path,
    format: Format,
    is_verbose: bool,
) -> Result<Exit, Failure> {
    let missing: Vec<_> = folders.iter().filter(|folder| !folder.join(PLAN).is_file()).collect();
    if !missing.is_empty() {
        let names: Vec<_> = missing.iter().map(|folder| folder.display().to_string()).collect();
        let message = format!("no sweep in {}: nothing was merged", names.join(", "));
        return Err(Failure::new(Exit::Unknown, message));
    }
    let union = Union::read(folders)?;
    let plan = &union.plan;
    if union.is_empty() {
        let message = "the sweeps contain no runs: nothing was merged".to_owned();
        return Err(Failure::new(Exit::Unknown, message));
    }
    if let Some(changed) = provenance::outdated(plan, &folders[0]) {
        errln!("warning: these results are out of date: {changed} changed after the sweep ran");
    }
    let mut tallies = plan.tallies();
    lock_folder(out)?;
    let mut log = Log::open(out, plan, false)?;
    let mut first_misses = Vec::new();
    for record in union.records() {
        let record = &record?;
        log.add(record)?;
        let tally = &tallies[record.group as usize];
        if findings::is_first_miss(tally, record) {
            first_misses.push(findings::result_of(&tally.group().into(), &record.seed));
        }
        tallies[record.group as usize].add(record);
    }
    log.finish()?;
    let report = tally::report(&tallies);
    let mut examples = BTreeSet::from_iter(report.signatures.into_iter().map(|one| one.example));
    for group in &report.groups {
        let stored = |finding| findings::stored(folders, &group.summary, finding);
        examples.extend(group.findings.iter().filter_map(stored));
    }
    first_misses.retain(|result| folders.iter().any(|folder| folder.join(result).is_dir()));
    examples.extend(first_misses);
    for example in &examples {
        sweeps::copy_example(folders, example, out)?;
    }
    sweeps::keep_listings(folders, out, &tally::functions(&tallies))?;
    let absent = plan.absent(&mut tallies);
    if absent > 0 {
        errln!("{absent} runs of the plan are missing: none of these folders contains them");
    }
    let advice = |group: &tally::GroupReport| {
        plan.systems.get(&group.summary.scenario)?.caveats(group.summary.seeds)
    };
    let view = View { format, is_verbose, advice: &advice, before_summary: &|| {} };
    sweeps::finish(out, plan, &tallies, &view)
}
