//! The result of a sweep, for `summary.json` and for its report.

use std::collections::BTreeMap;
use std::path::Path;

use wrack_history::SmolStr;
use wrack_history::gameday::Standing;
use wrack_reports::{Sweep, SweepGroup, SweepObjective};
use wrack_runner::coverage::Summary;
use wrack_runner::swarm::kind_of;
use wrack_runs::group::objective::ObjectiveSummary;
use wrack_runs::tally::{self, GroupReport, Report, Tally};

use super::{Plan, findings};

/// The content of `summary.json`.
pub fn report(plan: &Plan, tallies: &[Tally], functions: Summary) -> Report {
    let report = tally::report(tallies);
    let comparison = plan.grid.as_ref().map(|grid| grid.compare(tallies));
    let standing = comparison.as_ref().map_or(report.standing, |comparison| comparison.standing);
    Report { functions, comparison, standing, ..report }
}

/// What the report shows, including the results that are stored in the folder.
pub fn report_data(folder: &Path, plan: &Plan, report: &Report) -> Sweep {
    Sweep {
        seeds: plan.seeds.clone(),
        functions: report.functions.tables(),
        groups: report.groups.iter().map(|group| group_data(group, plan)).collect(),
        findings: findings::all(folder, report, plan),
        comparison: report.comparison.clone(),
        changes: None,
        is_beside_results: true,
    }
}

fn group_data(group: &GroupReport, plan: &Plan) -> SweepGroup {
    let GroupReport { summary, sometimes, cells, ineffective, .. } = group;
    let had_effect = |cell: &String| ineffective.iter().all(|kind| kind != kind_of(cell));
    let system = plan.systems.get(&summary.scenario);
    let kinds = system.iter().flat_map(|system| &system.faults);
    let never_injected = kinds.filter(|kind| !group.has_injected(kind));
    let checks = wrack_plain_text::account::line(&summary.account);
    SweepGroup {
        scenario: summary.scenario.clone(),
        variant: summary.variant.clone(),
        expected: summary.expected.clone(),
        as_expected: (group.standing != Standing::Unknown)
            .then_some(group.standing == Standing::AsExpected),
        seeds: summary.seeds,
        found: summary.found,
        failures: group.failures.clone(),
        unknown: group.unknown.clone(),
        at_most_per_million: group.at_most.map(|share| (share * 1_000_000.0).ceil() as u64),
        coverage: sometimes.clone().into_iter().chain(cells.clone()).collect(),
        outages: group.outages.clone(),
        unreached: never(sometimes).collect(),
        ineffective: ineffective.iter().map(SmolStr::to_string).collect(),
        never_injected: never_injected.map(SmolStr::to_string).collect(),
        search_gaps: system.map(|system| system.gaps(summary.seeds)).unwrap_or_default(),
        unreached_cells: never(cells).filter(had_effect).collect(),
        reasons: [&summary.reasons[..], &group.missing, &summary.notes, checks.as_slice()].concat(),
        objectives: summary.objectives.iter().map(objective_data).collect(),
        metrics: group.metrics.clone(),
        caveats: group.caveats.iter().cloned().chain(group.late_recoveries.line()).collect(),
        errors: group.errors.lines(),
        places: group.places.lines(),
    }
}

fn objective_data(objective: &ObjectiveSummary) -> SweepObjective {
    SweepObjective {
        name: objective.name.clone(),
        limit: objective.objective.clone(),
        is_miss_expected: objective.miss_expected,
        standing: objective.standing,
        seeds: objective.seeds(),
        figure: objective.figure(),
    }
}

/// The names that no seed has reached.
pub fn never(reached: &BTreeMap<SmolStr, u64>) -> impl Iterator<Item = String> {
    reached.iter().filter(|(_, seeds)| **seeds == 0).map(|(name, _)| name.to_string())
}
