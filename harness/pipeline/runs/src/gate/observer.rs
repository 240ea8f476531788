//! The gate's view of a tally. It reads only records, so live runs and stored sweeps are judged alike.

use std::collections::BTreeMap;

use wrack_guarantees::Code;
use wrack_history::gameday::Standing;
use wrack_history::gate::{Level, Problem, Unit};
use wrack_history::run::Slo;
use wrack_history::setting::percent_beside;
use wrack_history::{Seed, Verdict};
use wrack_scenario::regression::Notice;

use crate::gate::figures::Figures;
use crate::gate::{Context, Gap, Meaning, Observed, Seen};
use crate::group::{Group, ObjectiveSummary};
use crate::pipeline::PlannedGroup;
use crate::tally::{PAIRED_SEEDS_MAX, RunRecord, Tally};

/// Adds records to a tally, and notes the seeds of each finding and the metrics for the baseline.
pub struct Observer {
    /// Decides whether the group is as expected.
    pub tally: Tally,
    /// The results so far.
    pub observed: Observed,
    figures: Figures,
    /// For each SLO, the seeds to name if it turns out not to be as expected.
    against: BTreeMap<String, Seen>,
}

impl Observer {
    /// Starts without runs. `command` runs the group when a seed is appended.
    pub fn new(planned: &PlannedGroup, context: Context, command: Option<String>) -> Self {
        let tally = planned.tally().run_by(command);
        let by_hash = || Meaning { runs: planned.scenario_hash.clone(), ..Meaning::default() };
        let observed = Observed {
            scenario: planned.scenario.clone(),
            scenario_hash: planned.scenario_hash.clone(),
            variant: planned.variant.clone(),
            expected: tally.group().expected.clone(),
            pins_seed: planned.seed.is_some(),
            excuses_objectives: !tally.group().objectives_decide,
            path: context.path,
            line: context.line,
            values: context.values,
            is_built_in: context.is_built_in,
            is_search: context.is_search,
            meaning: context.meaning.unwrap_or_else(by_hash),
            checks: context.checks,
            names_operations: context.names_operations.unwrap_or(planned.seed.is_some()),
            has_swarm: context.has_swarm,
            has_faults: context.has_faults,
            may_differ: context.may_differ,
            depends_on_machine: context.may_differ,
            notices: context.notices,
            short_names: context.short_names,
            titles: context.titles,
            ..Observed::default()
        };
        Self { tally, observed, figures: Figures::new(), against: BTreeMap::new() }
    }

    /// Adds the record of the next seed. Returns whether it is the first to show a finding, so that the caller stores its run.
    pub fn add(&mut self, record: &RunRecord) -> bool {
        self.measure(record);
        let Self { tally, observed, against, .. } = self;
        let unknown_before = tally.group().unknown();
        tally.add(record);
        observed.ok_operations += record.ok_operations;
        observed.is_guided |= !record.seed.branches.is_empty();
        let mut is_first = false;
        let mut note = |seen: &mut Seen, text: &str| {
            is_first |= seen.seeds.is_empty();
            add_seed(seen, &record.seed, text, tally.command(&record.seed));
        };
        for anomaly in &record.unexpected {
            let seen = observed
                .seen
                .entry(anomaly.name.clone())
                .or_insert(Seen { at_ns: anomaly.at_ns, ..Seen::default() });
            seen.violations.extend(anomaly.violations);
            note(seen, &anomaly.text);
        }
        if record.unexpected.is_empty() {
            for code in &record.foreign {
                let seen = observed.seen.entry(code.to_string()).or_default();
                note(seen, "the sweep has not stored this run");
            }
        }
        for exit in &record.exits.0 {
            note(observed.notes.entry(exit.name.to_string()).or_default(), &exit.first);
        }
        if tally.group().unknown() > unknown_before {
            let doubt = record.doubts.first().map_or("no reason given", String::as_str);
            note(unknown_finding(observed, record), doubt);
        }
        if !tally.group().slo_terms.are_measured() {
            return is_first;
        }
        if observed.expected == "valid"
            && record.verdict == Verdict::Invalid
            && record.foreign.is_empty()
        {
            let seen = observed.seen.entry(Problem::Invalid.name()).or_default();
            note(seen, "a checker reports a violation without an anomaly");
        }
        for slo in &record.slos {
            if let Some(text) =
                speaks_against(slo, &record.seed, tally.group().misses.contains(&slo.name))
            {
                note(against.entry(slo.name.clone()).or_default(), &text);
            }
        }
        is_first
    }

    fn measure(&mut self, record: &RunRecord) {
        let Some(traffic) = &record.traffic else {
            self.observed.lacks_metrics = true;
            return;
        };
        self.figures.add(record, traffic);
        if self.observed.by_seed.len() < PAIRED_SEEDS_MAX {
            let mut alone = Figures::new();
            alone.add(record, traffic);
            self.observed.by_seed.push(alone.by_name());
        }
        let traces =
            format!("{} {} {}", self.observed.traces, record.seed.first, record.trace_hash);
        self.observed.traces = blake3::hash(traces.as_bytes()).to_hex()[..16].into();
    }

    /// Records that the second run of a seed differed from the first. `replay` replaces the usual command.
    pub fn differs(&mut self, seed: &Seed, text: &str, replay: Option<String>) {
        let replay = replay.or_else(|| self.tally.command(seed));
        add_seed(self.observed.different.get_or_insert_default(), seed, text, replay);
    }

    /// Records something that the group has not tested.
    pub fn lacks(&mut self, gap: Gap, why: &str) {
        let text = &mut self.observed.gaps.entry(gap).or_default().text;
        if !text.is_empty() {
            text.push_str("; ");
        }
        text.push_str(why);
    }

    /// The results of all runs.
    pub fn finish(mut self) -> Observed {
        let mut missing = self.tally.missing();
        if !self.observed.pins_seed {
            for line in self.tally.unreached() {
                missing.retain(|other| *other != line);
                self.lacks(Gap::Coverage, &line);
            }
        }
        let group = self.tally.group();
        let mut observed = self.observed;
        observed.account = group.account();
        observed.skips_slos = !group.slo_terms.are_measured();
        if !observed.skips_slos {
            observed.slo_notes = slo_notes(group);
        }
        for objective in group.objectives() {
            let reason = objective.reason.unwrap_or_default();
            if objective.standing == Standing::Unknown {
                observed.undecided.insert(objective.name, reason);
            } else if objective.standing == Standing::NotAsExpected {
                let mut seen = self.against.remove(&objective.name).unwrap_or_default();
                if seen.text.is_empty() || objective.over_seeds.is_some() {
                    seen.text = reason;
                }
                observed.seen.insert(Problem::Objective(&objective.name).name(), seen);
            }
        }
        if group.has_enough_verdicts() {
            observed.unknown = None;
            observed.gaps.retain(|gap, _| !gap.is_of_runs());
        }
        if !observed.lacks_metrics {
            observed.metrics = self.figures.by_name();
            observed.is_too_fast = self.figures.is_too_fast;
            observed.metrics_without_slo = self.figures.without_slo;
            observed.lower_bounds = self.figures.lower_bounds;
        }
        let share = match group.share_standing() {
            Standing::AsExpected | Standing::Open => Level::Note,
            Standing::Unknown => Level::Unknown,
            Standing::NotAsExpected => Level::Failure,
        };
        Observed { seeds: group.seeds, found: group.found, share, missing, ..observed }
    }
}

/// What a pass would hide: how the SLOs count, and the result of those that pass although something went wrong.
fn slo_notes(group: &Group) -> Vec<String> {
    let mut passed = group.objectives();
    passed.retain(|slo| {
        let is_ordinary =
            group.expected == "valid" && slo.over_seeds.is_none() && slo.met == group.seeds;
        slo.standing == Standing::AsExpected && !is_ordinary
    });
    let line = |slo: &ObjectiveSummary| {
        format!("SLO {} {}: {}; {}", slo.name, slo.objective, slo.seeds(), slo.figure())
    };
    passed.iter().map(line).chain(group.notes()).collect()
}

fn add_seed(seen: &mut Seen, seed: &Seed, text: &str, replay: Option<String>) {
    if seen.seeds.is_empty() {
        seen.text = text.into();
        seen.replay = replay;
        seen.folder = Some(seed.file_name());
    }
    seen.seeds.push(seed.first);
}

/// The finding that an inconclusive run belongs to.
fn unknown_finding<'a>(observed: &'a mut Observed, record: &RunRecord) -> &'a mut Seen {
    // Variations have decided on the bug, and a shrunk run can be too short for other guarantees.
    let is_fixed = matches!(observed.notices.first(), Some(Notice::Fixed(_)));
    if is_fixed && record.simulated_ns > 0 && !record.cut_short {
        return observed.gaps.entry(Gap::ExactRun).or_default();
    }
    // Each guarantee with an unknown verdict is one doubt of the run.
    let liveness = record.guarantees.iter().find(|(code, _)| *code == Code::Live);
    let is_liveness = record.doubts.len() == 1 && matches!(liveness, Some((_, Verdict::Unknown)));
    if is_liveness && observed.may_differ && !record.only_collapsed {
        return observed.gaps.entry(Gap::Stalled).or_default();
    }
    observed.unknown.get_or_insert_default()
}

/// A share that is below its target needs no explanation. Other values can be lower bounds, which their text says.
fn missed_value(slo: &Slo) -> String {
    match slo.measured.zip(slo.limit) {
        Some((share, limit))
            if share.unit == Unit::PerMillion && share.higher_is_better && share.number < limit =>
        {
            percent_beside(share.number, limit)
        }
        _ => slo.observed.clone(),
    }
}

/// Why one run speaks against an objective, if it does.
fn speaks_against(slo: &Slo, seed: &Seed, is_miss_expected: bool) -> Option<String> {
    match (slo.met, slo.pooled, is_miss_expected) {
        (Some(false), None, false) => Some(format!(
            "{} {} in seed {seed}, SLO {}",
            slo.name,
            missed_value(slo),
            slo.objective
        )),
        // Only all seeds together give the reason for these.
        (Some(true), None, true) | (_, Some(_), true) => Some(String::new()),
        (_, Some(pooled), false) if pooled.duplicates > 0 => Some(String::new()),
        _ => None,
    }
}
