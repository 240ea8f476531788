//! What an incident cost in one run of an exercise, and whether an action changed that.

mod baseline;
mod figures;

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::action::is_action_id;
use wrack_history::duration::SECOND;
use wrack_history::extent::Extent;
use wrack_history::monitoring::Observation;
use wrack_history::served::due;
use wrack_history::{SmolStr, Verdict};
use wrack_plain_text::{extent, text};
use wrack_reports::play::{COMPLAINTS, Charts, EVENT_LAG, FiredAlert, LATENCY, counted_ns};
use wrack_scenario::Alerting;

pub(crate) use baseline::{Baseline, FAILED_PERCENT_MAX};
use baseline::{STRAY_EVENTS, Symptom, SymptomKind, second_of};
pub(crate) use figures::{TIME_TO_MITIGATE, columns};

/// An incident counts as mitigated only if the exercise goes on for this long without a symptom, or twice as long if the
/// baseline has failures of its own.
const CALM_NS_MIN: u64 = 10 * SECOND;
/// A fault that passes this long without a symptom has not begun the incident, if a later one can have.
const ONSET_NS_MAX: u64 = 5 * SECOND;
/// Two runs differ by chance once an action has changed anything. A smaller difference counts as none.
const DIFFERENCE_PERCENT_MIN: u64 = 15;
const DIFFERENCE_MIN: u64 = 5;
/// Late failures count as chance only after an incident with this many times as many failures and symptoms.
const STRAY_FACTOR: u64 = 10;
/// The charts that a post-mortem compares.
const COMPARED: [&str; 5] = ["Errors", COMPLAINTS, LATENCY, EVENT_LAG, "Staleness"];

/// The cost of an incident in one run.
///
/// Its counts include the recovery after the exercise, when all faults end. Otherwise doing nothing would avoid the costs
/// of a recovery, and the action that ends a fault would be blamed for them.
#[derive(Clone)]
pub struct Score {
    /// When the first fault began, if there is one.
    pub began_ns: Option<u64>,
    /// When the incident began: with the change of a fault that shortly precedes the first symptom.
    onset_ns: Option<u64>,
    /// The first alert from the first fault on.
    pub alert: Option<FiredAlert>,
    /// When the first symptom showed.
    pub first_symptom_ns: Option<u64>,
    /// Whether all symptoms ended.
    pub mitigation: Mitigation,
    /// Whether requests were served as usual again, whatever became of the data.
    pub recovery: Mitigation,
    /// The failures after the mitigation that count as chance.
    strays: u64,
    /// The number of seconds with a symptom.
    symptoms: u64,
    failed: u64,
    /// The requests that succeeded, but took much longer than they do without the incident.
    slow: u64,
    requests: u64,
    /// The requests that the error budget is based on. A surge does not make the budget of a whole month larger.
    usual_requests: u64,
    /// The time over which `requests` arrived.
    counted_ns: u64,
    complaints: u64,
    /// The target and period of the error budget.
    budget: Option<Alerting>,
    /// For each violated guarantee except liveness: the number of violations in the whole run, in words.
    violations: BTreeMap<SmolStr, String>,
    /// The guarantees that were checked and passed.
    passed: BTreeSet<SmolStr>,
    /// Whether all guarantees except liveness passed.
    are_guarantees_passed: bool,
    /// The charts in [`COMPARED`] that the run has.
    charts: Charts,
}

/// Whether the symptoms of an incident ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mitigation {
    /// There were none.
    NoSymptom,
    /// The last symptom was over at this time.
    At(u64),
    /// The last symptom was at this time, but it is too recent, or earlier symptoms had gaps of a similar length.
    Unclear(u64),
    /// They lasted until the end.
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
    /// Measures a run. A symptom is a second before `end_ns` in which it is worse than the baseline.
    pub(crate) fn new(
        observation: &Observation,
        charts: &Charts,
        baseline: &Baseline,
        alerting: Option<Alerting>,
        end_ns: u64,
    ) -> Self {
        let run = &observation.run;
        // An alert can fire after the load has ended.
        let is_whole = end_ns >= run.phases.quiet_end_ns;
        let charts = charts.before(if is_whole { charts.end_ns() } else { end_ns });
        let faults = Vec::from_iter(run.faults.iter().filter(|fault| !is_action_id(fault.id)));
        let began_ns = faults.iter().filter_map(|fault| fault.injected_ns).min();
        let mut symptoms =
            baseline.symptoms(observation, &charts, second_of(began_ns.unwrap_or(0)), end_ns);
        symptoms.retain(|symptom| symptom.from_ns <= end_ns);
        let requests = Vec::from_iter(due(run).filter(|request| request.is_counted));
        let slow = requests
            .iter()
            .filter(|request| request.is_served && request.latency_ns > Some(baseline.slow_ns));
        // Liveness is judged only after the faults have ended, so it would count against the run that ends them early.
        let violated = extent::all(run).into_iter().filter(|extent| !is_liveness(&extent.code));
        let violated = violated.map(|extent| (extent.code.clone(), extent::amount(&extent)));
        let passed = run.judgements.iter().filter(|judgement| judgement.verdict == Verdict::Valid);
        let first_symptom_ns = symptoms.iter().map(|symptom| symptom.from_ns).min();
        let calm_ns_min = if baseline.is_noisy() { 2 * CALM_NS_MIN } else { CALM_NS_MIN };
        let calm_ns_min = calm_ns_min.min(end_ns / 4);
        let (of_incident, strays) = split_strays(&symptoms, calm_ns_min);
        let of_service = symptoms.iter().filter(|symptom| symptom.kind != SymptomKind::Data);
        let of_service = Vec::from_iter(of_service.copied());
        let changes_ns =
            faults.iter().flat_map(|fault| [fault.injected_ns, fault.healed_ns]).flatten();
        Self {
            began_ns,
            onset_ns: first_symptom_ns.and_then(|ns| onset(changes_ns, ns)).or(began_ns),
            alert: charts.first_alert(began_ns.unwrap_or(0)),
            first_symptom_ns,
            mitigation: Mitigation::of(of_incident, end_ns, calm_ns_min),
            recovery: Mitigation::of(split_strays(&of_service, calm_ns_min).0, end_ns, calm_ns_min),
            strays: failures(strays),
            symptoms: symptoms.chunk_by(|one, other| one.second == other.second).count() as u64,
            failed: requests.iter().filter(|request| !request.is_served).count() as u64,
            slow: slow.count() as u64,
            requests: requests.len() as u64,
            usual_requests: baseline.requests.unwrap_or(u64::MAX).min(requests.len() as u64),
            counted_ns: counted_ns(run, run.phases.quiet_end_ns),
            complaints: observation.complaints.iter().map(|mark| mark.count).sum(),
            budget: run.picture.budget.as_ref().map(|budget| Alerting {
                period_days: alerting.and_then(|alert| alert.period_days),
                ..Alerting::new(budget.objective_per_million)
            }),
            violations: violated.collect(),
            passed: passed.map(|judgement| judgement.code.clone()).collect(),
            are_guarantees_passed: run.judgements.iter().all(|judgement| {
                judgement.verdict == Verdict::Valid || is_liveness(&judgement.code)
            }),
            charts: charts.only(&COMPARED),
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
    pub(crate) fn is_calm_after(&self, ns: u64) -> bool {
        self.mitigation.is_calm_after(ns)
    }

    /// Whether this response ends the incident sooner than doing nothing does, and is the better one.
    pub fn mitigates(&self, idle: &Self) -> bool {
        self.mitigated_ns().is_some_and(|ns| !idle.is_calm_after(ns + SECOND)) && self.beats(idle)
    }

    /// Whether this response brings the service back sooner than doing nothing does, but leaves the data damaged.
    pub(crate) fn restores_only_service(&self, idle: &Self) -> bool {
        let Mitigation::At(ns) = self.recovery else { return false };
        !self.is_calm_after(u64::MAX) && !idle.recovery.is_calm_after(ns + SECOND)
    }

    /// The start of the incident. Without a fault, it is the first symptom.
    pub(crate) fn origin_ns(&self) -> Option<u64> {
        self.onset_ns.or(self.first_symptom_ns)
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
            format!("{name} {} → {}", text::count(before), text::count(after))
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
    let earlier = Vec::from_iter(changes_ns.filter(|ns| *ns <= symptom_ns));
    let recent = earlier.iter().filter(|ns| *ns + ONSET_NS_MAX >= symptom_ns).min();
    recent.or(earlier.iter().max()).copied()
}

fn failures(symptoms: &[Symptom]) -> u64 {
    let counts = symptoms.iter().map(|symptom| match symptom.kind {
        SymptomKind::Failures(count) => count,
        _ => 0,
    });
    counts.sum()
}

/// Splits off a failure or two that come after a much larger incident is clearly over. A system that rarely fails can
/// have them by chance, even if its baseline had none.
fn split_strays(symptoms: &[Symptom], calm_ns_min: u64) -> (&[Symptom], &[Symptom]) {
    let are_strays = |(incident, later): &(&[Symptom], &[Symptom])| {
        let is_stray = |second: &[Symptom]| {
            let is_explained = |symptom: &Symptom| {
                matches!(symptom.kind, SymptomKind::Failures(_) | SymptomKind::Latency)
            };
            failures(second) > 0 && second.iter().all(is_explained)
        };
        let until_ns = later[0].second as u64 * SECOND;
        failures(later) <= STRAY_EVENTS
            && later.chunk_by(|one, other| one.second == other.second).all(is_stray)
            && failures(incident) + incident.len() as u64 >= STRAY_FACTOR * failures(later)
            && matches!(Mitigation::of(incident, until_ns, calm_ns_min), Mitigation::At(_))
    };
    let seconds = symptoms.chunk_by(|one, other| one.second == other.second);
    let candidates: usize = seconds.rev().take(STRAY_EVENTS as usize).map(<[_]>::len).sum();
    let mut splits =
        (symptoms.len() - candidates..symptoms.len()).map(|index| symptoms.split_at(index));
    splits.find(are_strays).unwrap_or((symptoms, &[]))
}

impl Mitigation {
    /// Whether there is no symptom after this time.
    pub(crate) fn is_calm_after(self, ns: u64) -> bool {
        self == Self::NoSymptom || matches!(self, Self::At(own_ns) if own_ns <= ns)
    }

    fn of(symptoms: &[Symptom], end_ns: u64, calm_ns_min: u64) -> Self {
        let Some(last) = symptoms.last() else { return Self::NoSymptom };
        let calm_ns = end_ns.saturating_sub((last.second as u64 + 1) * SECOND);
        let gap_ns =
            |pair: &[Symptom]| (pair[1].second - pair[0].second).saturating_sub(1) as u64 * SECOND;
        let gaps = symptoms.windows(2).map(gap_ns);
        let mut gaps_ns = Vec::from_iter(gaps.filter(|gap_ns| *gap_ns > 0));
        gaps_ns.sort_unstable();
        // One long gap is a relapse, such as a harmful restart. Several show that symptoms are rare.
        let usual_gap_ns = gaps_ns.iter().rev().nth(1).copied().unwrap_or(0);
        let is_brief = calm_ns < calm_ns_min;
        if is_brief && calm_ns <= 2 * usual_gap_ns.max(SECOND.min(end_ns / 20)) {
            Self::Never
        } else if is_brief || calm_ns < 2 * usual_gap_ns {
            Self::Unclear(last.to_ns)
        } else {
            Self::At(last.to_ns)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{CALM_NS_MIN, Mitigation, SECOND, Symptom, SymptomKind, split_strays};

    fn symptom(second: usize, kind: SymptomKind) -> Symptom {
        let ns = (second as u64 + 1) * SECOND;
        Symptom { second, from_ns: ns, to_ns: ns, kind }
    }

    #[test]
    fn only_a_few_failures_long_after_a_large_incident_are_chance() {
        let mitigation = |per_second: u64, later: &[(usize, SymptomKind)]| {
            let outage = (10..13).map(|second| (second, SymptomKind::Failures(per_second)));
            let all = outage.chain(later.iter().copied());
            let all = Vec::from_iter(all.map(|(second, kind)| symptom(second, kind)));
            Mitigation::of(split_strays(&all, CALM_NS_MIN).0, 90 * SECOND, CALM_NS_MIN)
        };
        let one = SymptomKind::Failures(1);
        let over = Mitigation::At(13 * SECOND);
        for second in 13..90 {
            assert_eq!(mitigation(20, &[(second, one)]) == over, second >= 23, "{second}");
            assert_ne!(mitigation(1, &[(second, one)]), over);
            assert_ne!(mitigation(20, &[(second, SymptomKind::Failures(3))]), over);
            assert_ne!(mitigation(20, &[(second, one), (second, SymptomKind::Data)]), over);
        }
        assert_eq!(mitigation(20, &[(40, one), (40, SymptomKind::Latency), (89, one)]), over);
        assert_eq!(
            mitigation(20, &[(30, one), (50, one), (70, one), (88, one)]),
            Mitigation::Never
        );
    }

    #[test]
    fn an_incident_is_mitigated_only_if_the_calm_after_it_is_no_accident() {
        let of = |seconds: &[usize]| {
            let symptoms = seconds.iter().map(|second| symptom(*second, SymptomKind::Waiting));
            Mitigation::of(&Vec::from_iter(symptoms), 90 * SECOND, CALM_NS_MIN)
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
