//! What an incident cost in one run of an exercise, and whether an action changed that.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::duration::SECOND;
use wrack_history::monitoring::Observation;
use wrack_history::served::due;
use wrack_history::{SmolStr, Verdict};
use wrack_plain_text::extent;
use wrack_scenario::{Alerting, Scenario};

use super::Charts;
use crate::error_budget::counted_ns;
use crate::gameday::dashboard::{COMPLAINTS, Chart, Dashboard, Intervals, Line, State, alerts};

/// An incident counts as mitigated only if the exercise goes on for this long without a symptom.
const CALM_NS_MIN: u64 = 10 * SECOND;
/// A fault that passes this long without a symptom has not begun the incident, if a later one can have.
const ONSET_NS_MAX: u64 = 5 * SECOND;
/// Two runs differ by chance once an action has changed anything. A smaller difference counts as none.
const DIFFERENCE_PERCENT_MIN: u64 = 15;
const DIFFERENCE_MIN: u64 = 5;
/// The charts that a post-mortem compares.
const COMPARED: [&str; 5] = ["Errors", COMPLAINTS, "Latency", "Event lag", "Staleness"];

/// The cost of an incident until the end of an exercise.
#[derive(Clone)]
pub struct Score {
    /// When the first fault began, if there is one.
    pub began_ns: Option<u64>,
    /// When the incident began: with the change of a fault that shortly precedes the first symptom.
    pub(super) onset_ns: Option<u64>,
    /// When the first alert fired, and its name.
    pub alert: Option<(u64, String)>,
    /// The end of the first interval with a symptom.
    pub first_symptom_ns: Option<u64>,
    pub(super) mitigation: Mitigation,
    /// The total length of the intervals with a symptom.
    pub(super) symptoms_ns: u64,
    pub(super) failed: u64,
    pub(super) requests: u64,
    /// The time over which `requests` arrived.
    pub(super) counted_ns: u64,
    pub(super) complaints: u64,
    /// The target and period of the error budget.
    pub(super) budget: Option<Alerting>,
    /// For each violated guarantee: the number of violations in the whole run, in words.
    pub(super) violations: BTreeMap<SmolStr, String>,
    /// The guarantees that were checked and passed.
    passed: BTreeSet<SmolStr>,
    pub(super) verdict: Verdict,
    pub(super) intervals: Intervals,
    /// One line for each chart in [`COMPARED`] that the run has.
    pub(super) charts: Vec<Chart>,
}

/// Whether the symptoms of an incident ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mitigation {
    NoSymptom,
    /// The last symptom was over at this time.
    At(u64),
    /// The last symptom was at this time, but it is too recent, or earlier symptoms had gaps of a similar length.
    Unclear(u64),
    Never,
}

/// What an action changed, compared with the same run without it and without all later actions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Impact {
    /// It lowered a cost, and raised none.
    Helped,
    /// It raised a cost, and lowered none.
    Harmed,
    /// It lowered one cost, and raised another.
    Mixed,
    /// It made no clear difference.
    None,
}

impl Score {
    /// Measures a run until this time. A symptom is an interval in which requests fail more often than before the fault,
    /// clients wait, customers complain, or a chart is above its limit.
    pub fn new(
        scenario: &Scenario,
        observation: &Observation,
        charts: &Charts,
        end_ns: u64,
    ) -> Self {
        let run = &observation.run;
        let dashboard = charts.dashboard.until(end_ns);
        let intervals = dashboard.intervals;
        let faults =
            run.faults.iter().filter(|fault| !wrack_history::action::is_action(&fault.kind));
        let faults = Vec::from_iter(faults);
        let began_ns = faults.iter().filter_map(|fault| fault.injected_ns).min();
        let first = intervals.index(began_ns.unwrap_or(0));
        let symptoms = symptoms(&dashboard, first);
        let ended = Vec::from_iter(
            due(run).filter(|request| request.is_counted && request.until_ns < end_ns),
        );
        let fired = dashboard.alerts.iter().filter_map(|lane| {
            let later = lane.states.iter().enumerate().skip(first);
            let (index, _) = later.into_iter().find(|(_, state)| **state == State::Firing)?;
            Some((intervals.end_of(index), lane.name.clone()))
        });
        let violated = extent::all(run).into_iter().map(|extent| {
            let words = if extent::is_outage(&extent) {
                "violated".into()
            } else {
                extent::amount(&extent)
            };
            (extent.code, words)
        });
        let passed = run.judgements.iter().filter(|judgement| judgement.verdict == Verdict::Valid);
        let combined = |chart: &Chart| Chart {
            lines: vec![Line { name: String::new(), values: chart.combined() }],
            ..chart.clone()
        };
        let first_symptom_ns = symptoms.first().map(|index| intervals.end_of(*index));
        let changes_ns =
            faults.iter().flat_map(|fault| [fault.injected_ns, fault.healed_ns]).flatten();
        Self {
            began_ns,
            onset_ns: first_symptom_ns.and_then(|ns| onset(changes_ns, ns)).or(began_ns),
            alert: fired.min(),
            first_symptom_ns,
            mitigation: Mitigation::of(&symptoms, intervals),
            symptoms_ns: symptoms.len() as u64 * intervals.length_ns,
            failed: ended.iter().filter(|request| !request.is_served).count() as u64,
            requests: ended.len() as u64,
            counted_ns: counted_ns(run, end_ns),
            complaints: observation.complaints.iter().filter(|mark| mark.ns < end_ns).count()
                as u64,
            budget: run.picture.budget.as_ref().map(|budget| Alerting {
                period_days: scenario.alert.and_then(|alert| alert.period_days),
                ..Alerting::new(budget.objective_per_million)
            }),
            violations: violated.collect(),
            passed: passed.map(|judgement| judgement.code.clone()).collect(),
            verdict: run.verdict,
            intervals,
            charts: COMPARED
                .iter()
                .filter_map(|title| dashboard.chart(title))
                .map(combined)
                .collect(),
        }
    }

    /// Whether the symptoms ended before the exercise did.
    pub fn is_mitigated(&self) -> bool {
        matches!(self.mitigation, Mitigation::At(_))
    }

    /// Whether only the other run has violations. A guarantee that could not be checked in this run may still be violated.
    fn passes_where_violated(&self, other: &Self) -> bool {
        self.violations.is_empty()
            && !other.violations.is_empty()
            && other.violations.keys().all(|code| self.passed.contains(code))
    }

    /// What changed from an earlier score to this one, and the clear differences in words.
    pub fn since(&self, before: &Self) -> (Impact, Vec<String>) {
        let costs = [
            ("unsuccessful requests", before.failed, self.failed),
            ("complaints", before.complaints, self.complaints),
            ("seconds with symptoms", before.symptoms_ns / SECOND, self.symptoms_ns / SECOND),
        ];
        let is_clear = |(_, before, after): &(&str, u64, u64)| {
            let difference = before.abs_diff(*after);
            difference >= DIFFERENCE_MIN
                && difference * 100 >= before.max(after) * DIFFERENCE_PERCENT_MIN
        };
        let mut clear = Vec::from_iter(costs.into_iter().filter(is_clear));
        // Most numbers of violations are lower bounds, which cannot be compared. Whether there are any can.
        if self.passes_where_violated(before) || before.passes_where_violated(self) {
            clear.push((
                "violated guarantees",
                before.violations.len() as u64,
                self.violations.len() as u64,
            ));
        }
        let has_lowered = clear.iter().any(|(_, before, after)| after < before);
        let has_raised = clear.iter().any(|(_, before, after)| after > before);
        let impact = match (has_lowered, has_raised) {
            (true, false) => Impact::Helped,
            (false, true) => Impact::Harmed,
            (true, true) => Impact::Mixed,
            (false, false) => Impact::None,
        };
        let words = |(name, before, after)| {
            format!("{name} {} → {}", crate::text::count(before), crate::text::count(after))
        };
        (impact, clear.into_iter().map(words).collect())
    }
}

/// Of the times at which faults began or ended: the first one shortly before a symptom, or else the last one before it. A
/// harmless deploy thus does not begin the incident that its rollback causes.
fn onset(changes_ns: impl Iterator<Item = u64>, symptom_ns: u64) -> Option<u64> {
    let earlier = Vec::from_iter(changes_ns.filter(|ns| *ns < symptom_ns));
    let recent = earlier.iter().filter(|ns| *ns + ONSET_NS_MAX >= symptom_ns).min();
    recent.or(earlier.iter().max()).copied()
}

/// The indices of the intervals with a symptom, from the one in which the fault began.
fn symptoms(dashboard: &Dashboard, first: usize) -> Vec<usize> {
    let values = |title| dashboard.chart(title).map(Chart::combined).unwrap_or_default();
    let errors = values("Errors");
    let complaints = values(COMPLAINTS);
    let usual_errors = errors.iter().take(first).copied().max().flatten().unwrap_or(0);
    let limits = Vec::from_iter(dashboard.charts.iter().filter_map(alerts::above_limit));
    let has_symptom = |index: &usize| {
        errors.get(*index).copied().flatten() > Some(usual_errors)
            || complaints.get(*index).copied().flatten() > Some(0)
            || dashboard.clients.iter().any(|lane| lane.states[*index] == State::Waiting)
            || limits.iter().any(|lane| lane.states[*index] == State::Firing)
    };
    (first..dashboard.intervals.count).filter(has_symptom).collect()
}

impl Mitigation {
    fn of(symptoms: &[usize], intervals: Intervals) -> Self {
        let Some(last) = symptoms.last() else { return Self::NoSymptom };
        let over_ns = intervals.end_of(*last);
        let calm_ns = intervals.end_ns() - over_ns;
        let gaps =
            symptoms.windows(2).map(|pair| (pair[1] - pair[0] - 1) as u64 * intervals.length_ns);
        let mut gaps_ns = Vec::from_iter(gaps.filter(|gap_ns| *gap_ns > 0));
        gaps_ns.sort_unstable();
        // One long gap is a relapse, such as a harmful restart. Several show that symptoms are rare.
        let usual_gap_ns = gaps_ns.iter().rev().nth(1).copied().unwrap_or(0);
        let is_brief = calm_ns < CALM_NS_MIN.min(intervals.end_ns() / 4);
        if is_brief && calm_ns <= 2 * usual_gap_ns.max(intervals.length_ns) {
            Self::Never
        } else if is_brief || calm_ns < 2 * usual_gap_ns {
            Self::Unclear(over_ns)
        } else {
            Self::At(over_ns)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Intervals, Mitigation, SECOND};

    #[test]
    fn an_incident_is_mitigated_only_if_the_calm_after_it_is_no_accident() {
        let of = |symptoms: &[usize]| {
            Mitigation::of(symptoms, Intervals { length_ns: SECOND, count: 90 })
        };
        assert_eq!(of(&[]), Mitigation::NoSymptom);
        assert_eq!(of(&[10, 11, 12]), Mitigation::At(13 * SECOND));
        assert_eq!(of(&[10, 11, 60]), Mitigation::At(61 * SECOND));
        assert_eq!(of(&[10, 11, 88]), Mitigation::Never);
        assert_eq!(of(&[10, 30, 50, 85]), Mitigation::Never);
        assert_eq!(of(&[79, 80, 81]), Mitigation::Unclear(82 * SECOND));
        assert_eq!(of(&[10, 30, 50, 70]), Mitigation::Unclear(71 * SECOND));
    }
}
