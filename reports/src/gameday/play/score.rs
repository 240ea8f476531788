//! What an incident cost in one run of an exercise, and whether an action changed that.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::action::is_action_id;
use wrack_history::duration::SECOND;
use wrack_history::extent::Extent;
use wrack_history::monitoring::Observation;
use wrack_history::served::due;
use wrack_history::{SmolStr, Verdict};
use wrack_plain_text::extent;
use wrack_scenario::{Alerting, Scenario};

use super::Charts;
use super::baseline::{Baseline, second_of};
use crate::error_budget::counted_ns;
use crate::gameday::dashboard::{COMPLAINTS, Chart, EVENT_LAG, Intervals, Line, State};

/// An incident counts as mitigated only if the exercise goes on for this long without a symptom, or twice as long if the
/// baseline has failures of its own.
const CALM_NS_MIN: u64 = 10 * SECOND;
/// A fault that passes this long without a symptom has not begun the incident, if a later one can have.
const ONSET_NS_MAX: u64 = 5 * SECOND;
/// Two runs differ by chance once an action has changed anything. A smaller difference counts as none.
const DIFFERENCE_PERCENT_MIN: u64 = 15;
const DIFFERENCE_MIN: u64 = 5;
/// The charts that a post-mortem compares.
const COMPARED: [&str; 5] = ["Errors", COMPLAINTS, "Latency", EVENT_LAG, "Staleness"];

/// The cost of an incident in one run.
///
/// Its counts include the recovery after the exercise, when all faults end. Otherwise doing nothing would avoid the costs
/// of a recovery, and the action that ends a fault would be blamed for them.
#[derive(Clone)]
pub struct Score {
    /// When the first fault began, if there is one.
    pub began_ns: Option<u64>,
    /// When the incident began: with the change of a fault that shortly precedes the first symptom.
    pub(super) onset_ns: Option<u64>,
    /// When the first alert fired, and its name.
    pub alert: Option<(u64, String)>,
    /// The end of the first second with a symptom.
    pub first_symptom_ns: Option<u64>,
    pub(super) mitigation: Mitigation,
    /// The number of seconds with a symptom.
    symptoms: u64,
    pub(super) failed: u64,
    /// The requests that succeeded, but took much longer than they do without the incident.
    pub(super) slow: u64,
    pub(super) requests: u64,
    /// The time over which `requests` arrived.
    pub(super) counted_ns: u64,
    pub(super) complaints: u64,
    /// The target and period of the error budget.
    pub(super) budget: Option<Alerting>,
    /// For each violated guarantee except liveness: the number of violations in the whole run, in words.
    pub(super) violations: BTreeMap<SmolStr, String>,
    /// The guarantees that were checked and passed.
    passed: BTreeSet<SmolStr>,
    /// Whether all guarantees except liveness passed.
    pub(super) are_guarantees_passed: bool,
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

/// How one run compares with another.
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
    /// Measures a run. A symptom is a second in which it is worse than the baseline.
    pub fn new(
        scenario: &Scenario,
        observation: &Observation,
        charts: &Charts,
        baseline: &Baseline,
    ) -> Self {
        let run = &observation.run;
        let end_ns = scenario.phases.faults_ns;
        let dashboard = charts.dashboard.until(end_ns);
        let intervals = dashboard.intervals;
        let faults = Vec::from_iter(run.faults.iter().filter(|fault| !is_action_id(fault.id)));
        let began_ns = faults.iter().filter_map(|fault| fault.injected_ns).min();
        let first = intervals.index(began_ns.unwrap_or(0));
        let symptoms =
            baseline.symptoms(observation, &dashboard, second_of(began_ns.unwrap_or(0)), end_ns);
        let requests = Vec::from_iter(due(run).filter(|request| request.is_counted));
        let slow = requests
            .iter()
            .filter(|request| request.is_served && request.latency_ns > Some(baseline.slow_ns));
        let fired = dashboard.alerts.iter().filter_map(|lane| {
            let later = lane.states.iter().enumerate().skip(first);
            let (index, _) = later.into_iter().find(|(_, state)| **state == State::Firing)?;
            Some((intervals.end_of(index), lane.name.clone()))
        });
        // Liveness is judged only after the faults have ended, so it would count against the run that ends them early.
        let violated = extent::all(run).into_iter().filter(|extent| !is_liveness(&extent.code));
        let violated = violated.map(|extent| (extent.code.clone(), extent::amount(&extent)));
        let passed = run.judgements.iter().filter(|judgement| judgement.verdict == Verdict::Valid);
        let combined = |chart: &Chart| Chart {
            lines: vec![Line { name: String::new(), values: chart.combined() }],
            ..chart.clone()
        };
        let first_symptom_ns = symptoms.first().map(|second| (*second as u64 + 1) * SECOND);
        let calm_ns_min = if baseline.is_noisy() { 2 * CALM_NS_MIN } else { CALM_NS_MIN };
        let changes_ns =
            faults.iter().flat_map(|fault| [fault.injected_ns, fault.healed_ns]).flatten();
        Self {
            began_ns,
            onset_ns: first_symptom_ns.and_then(|ns| onset(changes_ns, ns)).or(began_ns),
            alert: fired.min(),
            first_symptom_ns,
            mitigation: Mitigation::of(&symptoms, end_ns, calm_ns_min),
            symptoms: symptoms.len() as u64,
            failed: requests.iter().filter(|request| !request.is_served).count() as u64,
            slow: slow.count() as u64,
            requests: requests.len() as u64,
            counted_ns: counted_ns(run, run.phases.quiet_end_ns),
            complaints: observation.complaints.iter().map(|mark| mark.count).sum(),
            budget: run.picture.budget.as_ref().map(|budget| Alerting {
                period_days: scenario.alert.and_then(|alert| alert.period_days),
                ..Alerting::new(budget.objective_per_million)
            }),
            violations: violated.collect(),
            passed: passed.map(|judgement| judgement.code.clone()).collect(),
            are_guarantees_passed: run.judgements.iter().all(|judgement| {
                judgement.verdict == Verdict::Valid || is_liveness(&judgement.code)
            }),
            intervals,
            charts: COMPARED
                .iter()
                .filter_map(|title| dashboard.chart(title))
                .map(combined)
                .collect(),
        }
    }

    /// Whether the run has a symptom or violates a guarantee.
    pub fn is_incident(&self) -> bool {
        self.first_symptom_ns.is_some() || !self.violations.is_empty()
    }

    /// The time from which the run is as good as the baseline, if it had symptoms and they clearly ended.
    pub fn mitigated_ns(&self) -> Option<u64> {
        if let Mitigation::At(ns) = self.mitigation { Some(ns) } else { None }
    }

    /// Whether the run has no symptom after this time.
    pub fn is_calm_after(&self, ns: u64) -> bool {
        self.mitigation == Mitigation::NoSymptom || self.mitigated_ns().is_some_and(|own| own <= ns)
    }

    /// Whether this response ends the incident sooner than doing nothing does, and is the better one.
    pub fn mitigates(&self, idle: &Self) -> bool {
        self.mitigated_ns().is_some_and(|ns| !idle.is_calm_after(ns + SECOND)) && self.beats(idle)
    }

    /// Moves the mitigation to the time at which the action took effect that made it last.
    pub fn postpone_mitigation(&mut self, effect_ns: u64) {
        if let Mitigation::At(ns) = &mut self.mitigation {
            *ns = effect_ns.max(*ns);
        }
    }

    /// Whether this is clearly the better response. If each is better in some way, ending the symptoms counts most, then
    /// the number of users who suffered, and then the guarantees, which any system keeps if it is switched off.
    pub fn beats(&self, other: &Self) -> bool {
        let impact = self.since(other).0;
        if impact != Impact::Mixed {
            return impact == Impact::Helped;
        }
        let is_over = self.is_calm_after(u64::MAX);
        if is_over != other.is_calm_after(u64::MAX) {
            return is_over;
        }
        let affected = |score: &Self| score.failed + score.slow + score.complaints;
        if is_clear(affected(self), affected(other)) {
            return affected(self) < affected(other);
        }
        self.passes_where_violated(other)
    }

    /// Whether only the other run has violations. A guarantee that could not be checked in this run may still be violated.
    fn passes_where_violated(&self, other: &Self) -> bool {
        self.violations.is_empty()
            && !other.violations.is_empty()
            && other.violations.keys().all(|code| self.passed.contains(code))
    }

    /// What changed from an earlier score to this one, and the clear differences in words.
    pub fn since(&self, before: &Self) -> (Impact, Vec<String>) {
        let mut clear = vec![
            ("unsuccessful requests", before.failed, self.failed),
            ("complaints", before.complaints, self.complaints),
            ("seconds with symptoms", before.symptoms, self.symptoms),
        ];
        // A request that no longer fails, but is slow, is no new cost.
        let [from, to] = [before, self].map(|score| score.failed + score.slow);
        let repeats_failures = is_clear(before.failed, self.failed)
            && before.failed.cmp(&self.failed) == from.cmp(&to);
        if is_clear(before.slow, self.slow) && !repeats_failures {
            clear.insert(1, ("slow or unsuccessful requests", from, to));
        }
        clear.retain(|(_, before, after)| is_clear(*before, *after));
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

fn is_liveness(code: &SmolStr) -> bool {
    extent::is_outage(&Extent { code: code.clone(), ..Extent::default() })
}

fn is_clear(one: u64, other: u64) -> bool {
    let difference = one.abs_diff(other);
    difference >= DIFFERENCE_MIN && difference * 100 >= one.max(other) * DIFFERENCE_PERCENT_MIN
}

/// Of the times at which faults began or ended: the first one shortly before a symptom, or else the last one before it. A
/// harmless deploy thus does not begin the incident that its rollback causes.
fn onset(changes_ns: impl Iterator<Item = u64>, symptom_ns: u64) -> Option<u64> {
    let earlier = Vec::from_iter(changes_ns.filter(|ns| *ns < symptom_ns));
    let recent = earlier.iter().filter(|ns| *ns + ONSET_NS_MAX >= symptom_ns).min();
    recent.or(earlier.iter().max()).copied()
}

impl Mitigation {
    /// `symptoms` has the seconds with a symptom, in ascending order.
    fn of(symptoms: &[usize], end_ns: u64, calm_ns_min: u64) -> Self {
        let Some(last) = symptoms.last() else { return Self::NoSymptom };
        let over_ns = (*last as u64 + 1) * SECOND;
        let calm_ns = end_ns.saturating_sub(over_ns);
        let gaps = symptoms.windows(2).map(|pair| (pair[1] - pair[0] - 1) as u64 * SECOND);
        let mut gaps_ns = Vec::from_iter(gaps.filter(|gap_ns| *gap_ns > 0));
        gaps_ns.sort_unstable();
        // One long gap is a relapse, such as a harmful restart. Several show that symptoms are rare.
        let usual_gap_ns = gaps_ns.iter().rev().nth(1).copied().unwrap_or(0);
        let is_brief = calm_ns < calm_ns_min.min(end_ns / 4);
        if is_brief && calm_ns <= 2 * usual_gap_ns.max(SECOND) {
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
    use super::{CALM_NS_MIN, Mitigation, SECOND};

    #[test]
    fn an_incident_is_mitigated_only_if_the_calm_after_it_is_no_accident() {
        let of = |symptoms: &[usize]| Mitigation::of(symptoms, 90 * SECOND, CALM_NS_MIN);
        assert_eq!(of(&[]), Mitigation::NoSymptom);
        assert_eq!(of(&[10, 11, 12]), Mitigation::At(13 * SECOND));
        assert_eq!(of(&[10, 11, 60]), Mitigation::At(61 * SECOND));
        assert_eq!(of(&[10, 11, 88]), Mitigation::Never);
        assert_eq!(of(&[10, 30, 50, 85]), Mitigation::Never);
        assert_eq!(of(&[79, 80, 81]), Mitigation::Unclear(82 * SECOND));
        assert_eq!(of(&[10, 30, 50, 70]), Mitigation::Unclear(71 * SECOND));
    }
}
