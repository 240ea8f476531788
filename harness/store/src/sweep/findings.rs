//! The findings of a sweep, with what its stored results tell of them.

use std::cmp::Reverse;
use std::path::Path;

use wrack_history::duration::MILLISECOND;
use wrack_history::sort::OrderBy;
use wrack_history::{Run, Seed};
use wrack_plain_text::{cause, summary, text};
use wrack_reports::{SweepExample, SweepFinding};
use wrack_runs::group::GroupSummary;
use wrack_runs::tally::exits::ExitTally;
use wrack_runs::tally::{Finding, GroupReport, KnownFindings, Report, RunRecord, Sighting, Tally};

use super::Plan;
use crate::results;

/// Unexpected findings come first and skipped ones last. Within each class, the most frequent comes first.
pub fn all(folder: &Path, report: &Report, plan: &Plan) -> Vec<SweepFinding> {
    let mut all = Vec::new();
    for (index, group) in report.groups.iter().enumerate() {
        let is_permitted =
            |finding: &Finding| finding.expected || plan.may_break(index, &finding.breach.code);
        all.extend(group.findings.iter().map(|finding| SweepFinding {
            expected: finding.expected
                || is_permitted(finding) && finding.with.iter().all(is_permitted),
            ..told(folder, group, finding, &plan.skipped_in(index))
        }));
        let skipped = plan.skipped_in(index);
        all.extend(
            group.exits.0.iter().map(|exit| SweepFinding {
                skipped: skipped.has_exit(exit),
                ..of_exit(group, exit)
            }),
        );
    }
    let mut all = merged(all);
    all.order_by(|finding| {
        (
            finding.skipped,
            finding.expected,
            finding.exit_lines.is_some(),
            Reverse(finding.seeds.len()),
        )
    });
    all
}

/// Findings that share their seeds, their time and their cause are one bug, such as the tests that one outage fails.
fn merged(findings: Vec<SweepFinding>) -> Vec<SweepFinding> {
    let is_one_bug = |one: &SweepFinding, other: &SweepFinding| {
        let (first, second) = one.example.as_ref().zip(other.example.as_ref())?;
        Some(
            (&one.seeds, one.expected, one.skipped)
                == (&other.seeds, other.expected, other.skipped)
                && first.result == second.result
                && first.at_ns?.abs_diff(second.at_ns?) < MILLISECOND
                && first.cause.as_ref()? == second.cause.as_ref()?,
        )
    };
    let mut distinct: Vec<SweepFinding> = Vec::new();
    for finding in findings {
        match distinct.iter_mut().find(|lead| is_one_bug(lead, &finding) == Some(true)) {
            Some(lead) => lead.with.extend([finding.title].into_iter().chain(finding.with)),
            None => distinct.push(finding),
        }
    }
    distinct
}

/// Whether a run misses an SLO that it should meet, and that no run in the tally has missed. A sweep stores such a run,
/// so that the gate can link to its report.
pub fn is_first_miss(tally: &Tally, record: &RunRecord) -> bool {
    let group = tally.group();
    let is_new = |name: &String| {
        !group.misses.contains(name)
            && !group.objectives().iter().any(|known| known.name == *name && known.missed > 0)
    };
    group.slo_terms.exemption.is_none()
        && record.slos.iter().any(|slo| slo.met == Some(false) && is_new(&slo.name))
}

/// The folder of a seed's result, relative to the sweep.
pub fn result_of(group: &GroupSummary, seed: &Seed) -> String {
    format!("{}/{}/{}", group.scenario, group.variant, seed.file_name())
}

/// The smallest seed of a finding whose result is in one of these sweeps.
pub fn stored(
    folders: &[impl AsRef<Path>],
    group: &GroupSummary,
    finding: &Finding,
) -> Option<String> {
    let mut results = finding.by_size.iter().map(|seed| result_of(group, seed));
    results.find(|result| folders.iter().any(|folder| folder.as_ref().join(result).is_dir()))
}

/// `no-lost-writes violated after a clock fault`, or `assertions violated: no order is charged twice`.
pub fn title(finding: &Finding) -> String {
    let mut title = text::shown(&finding.breach.code);
    if !finding.breach.name.is_empty() {
        title += &format!(": {}", finding.breach.name);
    }
    title += finding.breach.suffix();
    if finding.is_split {
        let families = Vec::from_iter(finding.after.iter().map(|family| family.words().into()));
        title += &format!(" after {}", text::list(&families));
    }
    title
}

fn told(
    folder: &Path,
    group: &GroupReport,
    finding: &Finding,
    skipped: &KnownFindings,
) -> SweepFinding {
    let GroupSummary { scenario, variant, seeds, .. } = &group.summary;
    let read = |seed: &Seed| {
        let result = result_of(&group.summary, seed);
        let path = Some(folder.join(&result)).filter(|path| path.is_dir())?;
        Some((results::read(&path).ok()?, result))
    };
    let mut stored = finding.by_size.iter().filter_map(read).peekable();
    let any_run = || group.findings.iter().flat_map(|other| &other.by_size).find_map(read);
    let command = |(run, _): &(Run, String)| command(run, &finding.smallest);
    SweepFinding {
        scenario: scenario.clone(),
        variant: variant.clone(),
        title: title(finding),
        expected: finding.expected,
        skipped: finding.skipped,
        seeds: finding.seeds.clone(),
        seeds_run: *seeds,
        with: finding.with.iter().map(|other| companion(other, finding)).collect(),
        smallest: smallest(finding),
        exit_lines: None,
        is_of_rust_service: false,
        command: stored.peek().and_then(command).or_else(|| command(&any_run()?)),
        example: best(stored.filter_map(|(run, result)| example(&run, result, finding, skipped))),
    }
}

fn of_exit(group: &GroupReport, exit: &ExitTally) -> SweepFinding {
    let seed = exit.first_seed();
    SweepFinding {
        scenario: group.summary.scenario.clone(),
        variant: group.summary.variant.clone(),
        title: exit.name.to_string(),
        seeds: exit.seeds.iter().cloned().collect(),
        seeds_run: group.summary.seeds,
        smallest: format!("in seed {seed}, {}", exit.first),
        command: group.command.as_ref().map(|command| format!("{command} --seed {seed}")),
        exit_lines: Some(exit.lines.iter().map(ToString::to_string).collect()),
        is_of_rust_service: exit.is_of_rust_service,
        ..SweepFinding::default()
    }
}

/// `no-lost-writes violated in 12 seeds, 2 of them without this finding`.
fn companion(other: &Finding, finding: &Finding) -> String {
    let words = format!("{} in {}", title(other), text::counted(other.seeds.len() as u64, "seeds"));
    match other.seeds_without(finding) {
        0 => words,
        alone => format!("{words}, {alone} of them without this finding"),
    }
}

fn smallest(Finding { smallest, size, .. }: &Finding) -> String {
    let (faults, operations) = (size.faults, size.operations);
    if faults + operations == 0 {
        return format!("seed {smallest}");
    }
    let faults = if faults == 0 { "no fault".into() } else { text::counted(faults, "faults") };
    format!("seed {smallest}, after {faults} and {}", text::counted(operations, "operations"))
}

/// The command of a run, with another seed.
fn command(run: &Run, seed: &Seed) -> Option<String> {
    let (before, after) = run.replay.rsplit_once(&format!(" --seed {}", run.whole_seed()))?;
    Some(format!("{before} --seed {seed}{after}"))
}

/// The first example whose trigger is known, or else the first. A run that was stored for another finding had no reruns for this one.
fn best(mut examples: impl Iterator<Item = SweepExample>) -> Option<SweepExample> {
    let has_trigger = |example: &SweepExample| {
        example.cause.as_ref().is_some_and(|cause| cause.trigger.is_some())
    };
    let first = examples.next()?;
    if has_trigger(&first) {
        return Some(first);
    }
    examples.find(has_trigger).or(Some(first))
}

fn example(
    run: &Run,
    result: String,
    finding: &Finding,
    skipped: &KnownFindings,
) -> Option<SweepExample> {
    let fits =
        |sighting: &Sighting| finding.fits(sighting) && skipped.has(sighting) == finding.skipped;
    let fitting = Sighting::all(run).into_iter().filter(|(_, sighting)| fits(sighting));
    let (anomaly, _) = fitting.min_by_key(|(_, sighting)| sighting.size)?;
    Some(SweepExample {
        other_seed: Some(run.whole_seed()).filter(|seed| *seed != finding.smallest),
        anomaly: summary::finding(anomaly),
        at_ns: anomaly.at_ns,
        cause: cause::of(run, anomaly).map(|cause| cause.account.clone()),
        result,
    })
}
