//! The error budget of a run, and the alerts that it would have triggered.
//!
//! The burn rate is the share of errors divided by the share that the objective allows. A pair of
//! windows fires when both exceed its threshold. Runs are short, so the calculation assumes traffic
//! at the same rate, with a declared share of errors, before and after the run. Every window is
//! therefore full. An operation counts from the time at which its outcome was known.
//!
//! Source: Beyer and others, "The Site Reliability Workbook", 2018, chapter 5.

use std::ops::Range;

use wrack_history::alert::Alert;
use wrack_history::condition::ALERT_EVERY_NS;
use wrack_history::duration::{SECOND, every};
use wrack_history::gate::{Measured, Unit};
use wrack_history::picture::{Budget, Burn};
use wrack_history::run::Slo;
use wrack_history::served::due;
use wrack_history::setting::percent;
use wrack_history::{MetricId, Run};
use wrack_plain_text::text::share_used;
use wrack_scenario::{Alerting, Scenario};

use super::{Fold, Observed, Samples, clients};

const NAME: &str = "error-budget";
/// The interval at which the windows are evaluated, unless a run would have more than [`STEPS_MAX`].
const STEP_NS: u64 = ALERT_EVERY_NS;
const STEPS_MAX: u64 = 1_000_000;
const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;

/// Two windows whose burn rates must both exceed the threshold.
struct Pair {
    windows: &'static str,
    long_ns: u64,
    short_ns: u64,
    burn_rate_tenths: u32,
    severity: &'static str,
}

/// Each threshold is the share of the budget that may be spent in
/// the long window, times 30 days divided by the long window.
const PAIRS: [Pair; 4] = [
    Pair {
        windows: "1h/5m",
        long_ns: HOUR,
        short_ns: 5 * MINUTE,
        burn_rate_tenths: 144,
        severity: "page",
    },
    Pair {
        windows: "6h/30m",
        long_ns: 6 * HOUR,
        short_ns: 30 * MINUTE,
        burn_rate_tenths: 60,
        severity: "page",
    },
    Pair {
        windows: "1d/2h",
        long_ns: DAY,
        short_ns: 2 * HOUR,
        burn_rate_tenths: 30,
        severity: "ticket",
    },
    Pair {
        windows: "3d/6h",
        long_ns: 3 * DAY,
        short_ns: 6 * HOUR,
        burn_rate_tenths: 10,
        severity: "ticket",
    },
];

/// The error budget as an objective, and the result of every pair of windows. Empty if the scenario
/// has no `[alert]`; no pairs if there are too few operations.
pub fn judge(scenario: &Scenario, run: &Run) -> (Option<Slo>, Vec<Alert>) {
    let Some(alerting) = &scenario.alert else { return (None, Vec::new()) };
    let traffic = Traffic::from_run(run, alerting);
    let slo = clients::qualified(traffic.budget(), MetricId::Availability, run);
    let alerts = match slo.met {
        Some(_) => PAIRS.iter().map(|pair| traffic.alert(pair, run)).collect(),
        None => Vec::new(),
    };
    (Some(clients::doubt_closed_pace(slo, run)), alerts)
}

/// Whether an alert with this severity or these windows fires during a run, after `loaded_ns` of load.
///
/// `count` returns the errors and all requests that have ended within a window. [`judge`] comes to the same result afterwards,
/// if the scenario has a [`rate_before`](Alerting::rate_before).
pub fn is_firing(
    name: &str,
    alerting: &Alerting,
    loaded_ns: u64,
    count: impl Fn(u64) -> (u64, u64),
) -> bool {
    let burns = |window_ns: u64, tenths| {
        let (errors, events) = count(window_ns);
        let outside = requests_in(
            window_ns.saturating_sub(loaded_ns).into(),
            alerting.rate_before.unwrap_or(0),
        );
        let baseline = u128::from(alerting.baseline_errors_per_million);
        let errors = u128::from(errors) * 1_000_000 + outside * baseline;
        exceeds(alerting, errors, u128::from(events) + outside, tenths)
    };
    let mut pairs = PAIRS.iter().filter(|pair| pair.severity == name || pair.windows == name);
    pairs.any(|pair| {
        burns(pair.long_ns, pair.burn_rate_tenths) && burns(pair.short_ns, pair.burn_rate_tenths)
    })
}

/// Whether these errors, in millionths of a request, burn the budget faster than `tenths`.
fn exceeds(alerting: &Alerting, errors: u128, events: u128, tenths: u32) -> bool {
    let allowed_per_million = 1_000_000 - u128::from(alerting.objective_per_million);
    errors * 10 > events * u128::from(tenths) * allowed_per_million
}

fn requests_in(ns: u128, rate_per_kilosecond: u64) -> u128 {
    ns * u128::from(rate_per_kilosecond) / u128::from(1_000 * SECOND)
}

/// The time from the first fault until the first page.
pub(super) fn time_to_page(run: &Run, alerting: &Alerting) -> Observed {
    let traffic = Traffic::from_run(run, alerting);
    if traffic.total() < alerting.events_min {
        return Observed::Nothing("there were too few requests to evaluate alerts");
    }
    let Some(first_error_ns) = traffic.first_error_ns else {
        return Observed::Nothing("no request failed, so there was nothing to alert on");
    };
    let pages = PAIRS.iter().filter(|pair| pair.severity == "page");
    let fired = pages.map(|pair| traffic.alert(pair, run)).filter(|alert| alert.fired_ns.is_some());
    let Some(first) = fired.min_by_key(|alert| alert.fired_ns) else {
        let began_ns = run.first_fault_ns();
        let ns = traffic.length_ns.saturating_sub(began_ns.unwrap_or(first_error_ns));
        return Observed::Unfinished {
            ns,
            beside: "no page had fired when the run ended".into(),
            events: 1,
        };
    };
    match first.detected_after_ns.filter(|_| first.fired_ns >= Some(first_error_ns)) {
        Some(ns) => Observed::Span { ns, beside: format!("the {} page", first.windows) },
        None => Observed::Nothing("the baseline errors alone trigger a page"),
    }
}

/// The budget over time, sampled every `step_ns`, for a report.
pub fn budget(alerting: &Alerting, declared: bool, run: &Run, step_ns: u64) -> Option<Budget> {
    budget_of(&Traffic::from_run(run, alerting), declared, run, step_ns)
}

/// Like [`budget`], but with this many requests per 1,000 seconds before the run, instead of the run's mean rate. No later
/// change of the load then moves an alert.
pub fn budget_after(
    rate_per_kilosecond: u64,
    alerting: &Alerting,
    run: &Run,
    step_ns: u64,
) -> Option<Budget> {
    let traffic =
        Traffic { outside_rate: Some(rate_per_kilosecond), ..Traffic::from_run(run, alerting) };
    budget_of(&traffic, false, run, step_ns)
}

fn budget_of(traffic: &Traffic<'_>, declared: bool, run: &Run, step_ns: u64) -> Option<Budget> {
    let alerting = traffic.alerting;
    if traffic.total() < alerting.events_min || clients::is_unknown(MetricId::Availability, run) {
        return None;
    }
    let step_ns = step_ns.div_ceil(traffic.step_ns).max(1) * traffic.step_ns;
    let samples = || (1..=traffic.length_ns / step_ns).map(|sample| sample * step_ns);
    let burns = PAIRS.iter().map(|pair| {
        let Alert { fired_ns, detected_after_ns, recovered_after_ns, .. } =
            traffic.alert(pair, run);
        let slower =
            |ns| traffic.burn_tenths(ns, pair.long_ns).min(traffic.burn_tenths(ns, pair.short_ns));
        Burn {
            windows: pair.windows.into(),
            severity: pair.severity.into(),
            threshold_tenths: pair.burn_rate_tenths,
            points: samples().map(|ns| (ns, slower(ns))).collect(),
            fired_ns,
            detected_after_ns,
            recovered_after_ns,
        }
    });
    Some(Budget {
        objective_per_million: alerting.objective_per_million,
        declared,
        remaining: samples().map(|ns| (ns, traffic.remaining_per_million(ns))).collect(),
        burns: burns.collect(),
    })
}

/// The share of the budget that was spent so far.
pub fn spent(alerting: &Alerting, run: &Run) -> Samples {
    let traffic = Traffic::from_run(run, alerting);
    let times = every(traffic.step_ns, 0..traffic.length_ns + 1);
    Samples::new(
        Fold::Total,
        times.map(|ns| (ns, traffic.remaining_per_million(ns).abs_diff(1_000_000))),
    )
}

/// The operations of a run, by the time at which monitoring learns their outcomes.
struct Traffic<'a> {
    alerting: &'a Alerting,
    /// The time in which the operations that count were due.
    load_ns: Range<u64>,
    /// The time until the last outcome.
    length_ns: u64,
    step_ns: u64,
    /// The number of operations before each step, and before the end.
    events: Vec<u64>,
    /// The number of those that were not served.
    errors: Vec<u64>,
    first_error_ns: Option<u64>,
    /// The requests per 1,000 seconds before and after the run; by default, the mean rate of the run.
    outside_rate: Option<u64>,
}

impl<'a> Traffic<'a> {
    fn from_run(run: &Run, alerting: &'a Alerting) -> Self {
        let end_ns = run.phases.quiet_end_ns;
        let counted = || due(run).filter(|one| one.is_counted && one.at_ns < end_ns);
        let last_ns = counted().map(|one| one.until_ns).max().unwrap_or(0);
        let step_ns = STEP_NS.max(last_ns / STEPS_MAX);
        let due_ns = || counted().map(|one| one.at_ns - one.at_ns % step_ns);
        let load_ns = due_ns().min().unwrap_or(0)..due_ns().max().unwrap_or(0) + step_ns;
        let steps = (last_ns / step_ns) as usize + 1;
        let length_ns = steps as u64 * step_ns;
        let (mut events, mut errors) = (vec![0; steps + 1], vec![0; steps + 1]);
        let first_error_ns = counted().filter(|one| !one.is_served).map(|one| one.at_ns).min();
        for one in counted() {
            let step = (one.until_ns / step_ns) as usize + 1;
            events[step] += one.count;
            errors[step] += if one.is_served { 0 } else { one.count };
        }
        for step in 1..=steps {
            events[step] += events[step - 1];
            errors[step] += errors[step - 1];
        }
        Self {
            alerting,
            load_ns,
            length_ns,
            step_ns,
            events,
            errors,
            first_error_ns,
            outside_rate: alerting.rate_before,
        }
    }

    fn load_length_ns(&self) -> u128 {
        (self.load_ns.end - self.load_ns.start).into()
    }

    fn total(&self) -> u64 {
        *self.events.last().expect("there is a first step")
    }

    fn failed(&self) -> u64 {
        *self.errors.last().expect("there is a first step")
    }

    /// The share of errors that the objective allows, in millionths.
    fn allowed_per_million(&self) -> u64 {
        1_000_000 - u64::from(self.alerting.objective_per_million)
    }

    /// The share of the run's own budget that it spent; at most 100% is allowed.
    fn budget(&self) -> Slo {
        let total = self.total();
        let failed = self.failed();
        let spent = self.alerting.share_of_allowed_failures(failed, total);
        let of_period =
            self.alerting.share_spent(failed, total, self.load_ns.end - self.load_ns.start);
        let days = self.alerting.days();
        let [of_run, of_period] = [spent, of_period.into()].map(share_used);
        let spent = u64::try_from(spent).unwrap_or(u64::MAX);
        let enough = total >= self.alerting.events_min;
        let objective = percent(self.alerting.objective_per_million);
        let advice = if enough {
            ""
        } else {
            "; too few operations: raise the `rate`, or lower `events` of `[alert]`"
        };
        Slo {
            name: NAME.into(),
            objective: format!("at most 100% spent (objective {objective})"),
            observed: format!(
                "{of_run} ({failed} of {total} unsuccessful; {of_period} of the budget of {days} days){advice}"
            ),
            met: enough.then_some(spent <= 1_000_000),
            limit: Some(1_000_000),
            measured: (total > 0).then_some(Measured {
                number: spent,
                unit: Unit::PerMillion,
                higher_is_better: false,
                events: total,
            }),
            pooled: None,
        }
    }

    /// Whether and when a pair of windows fires, and for how long.
    fn alert(&self, pair: &Pair, run: &Run) -> Alert {
        let burns = |ns, window_ns| self.burns(ns, window_ns, pair.burn_rate_tenths);
        let fires = |ns| burns(ns, pair.long_ns) && burns(ns, pair.short_ns);
        let fired = (1..=self.length_ns / self.step_ns)
            .map(|step| step * self.step_ns)
            .find(|ns| fires(*ns));
        let began = run.first_fault_ns();
        let over = |fired: u64| {
            let during = (fired / self.step_ns..self.length_ns / self.step_ns)
                .map(|step| step * self.step_ns);
            let after = (0..=pair.short_ns / SECOND).map(|second| self.length_ns + second * SECOND);
            during.chain(after).find(|ns| !fires(*ns)).map(|ns| ns - fired)
        };
        let first = |fired: u64| {
            let began = began.filter(|began| *began <= fired).or(self.first_error_ns);
            began.map(|began| fired.saturating_sub(began))
        };
        Alert {
            windows: pair.windows.into(),
            severity: pair.severity.into(),
            burn_rate_tenths: pair.burn_rate_tenths,
            fired_ns: fired,
            detected_after_ns: fired.and_then(first),
            recovered_after_ns: fired.and_then(over),
        }
    }

    /// The remaining part of the run's own budget at a time, in millionths.
    fn remaining_per_million(&self, ns: u64) -> i64 {
        let failed = u128::from(self.errors[(ns / self.step_ns) as usize]);
        let all = u128::from(self.total()) * u128::from(self.allowed_per_million());
        let spent = failed * 1_000_000_000_000 / all.max(1);
        1_000_000 - i64::try_from(spent).unwrap_or(i64::MAX / 2)
    }

    /// The burn rate of the window that ends at `end_ns`, in tenths.
    fn burn_tenths(&self, end_ns: u64, window_ns: u64) -> i64 {
        let (errors, events) = self.inside(end_ns, window_ns);
        let tenths = errors * 10 / (events * u128::from(self.allowed_per_million())).max(1);
        i64::try_from(tenths).unwrap_or(i64::MAX)
    }

    /// Whether the burn rate of the window that ends at `end_ns` exceeds `tenths`.
    fn burns(&self, end_ns: u64, window_ns: u64, tenths: u32) -> bool {
        let (errors, events) = self.inside(end_ns, window_ns);
        exceeds(self.alerting, errors, events, tenths)
    }

    /// The errors and events of the window that ends at `end_ns`.
    ///
    /// Both are whole numbers: events times the length of the load, and errors also times a million.
    fn inside(&self, end_ns: u64, window_ns: u64) -> (u128, u128) {
        let length = self.load_length_ns();
        let step = |ns: u64| (ns.min(self.length_ns) / self.step_ns) as usize;
        let (first, last) = (step(end_ns.saturating_sub(window_ns)), step(end_ns));
        let loaded = |ns: u64| (ns - ns % self.step_ns).clamp(self.load_ns.start, self.load_ns.end);
        let inside_ns = loaded(end_ns) - loaded(end_ns.saturating_sub(window_ns));
        let outside_ns = u128::from(window_ns.saturating_sub(inside_ns));
        let outside = match self.outside_rate {
            Some(rate) => requests_in(outside_ns, rate) * length,
            None => outside_ns * u128::from(self.total()),
        };
        let baseline = u128::from(self.alerting.baseline_errors_per_million);
        let events = u128::from(self.events[last] - self.events[first]) * length + outside;
        let errors = u128::from(self.errors[last] - self.errors[first]) * length * 1_000_000
            + outside * baseline;
        (errors, events)
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::fault::ResolvedFault;
    use wrack_history::run::Phases;
    use wrack_history::{History, Outcome};

    use super::*;
    use crate::clients::tests::read;

    const ALERTING: Alerting = Alerting::new(999_000);

    /// A run with a hundred operations a second, which fail when `fails` returns true.
    fn run(seconds: u64, fails: impl Fn(u64) -> bool) -> Run {
        let operation = |index: u64| {
            let ns = index * 10_000_000;
            read(index, if fails(ns) { Outcome::Fail } else { Outcome::Ok }, ns)
        };
        let operations = (0..seconds * 100).map(operation).collect();
        Run {
            history: History { operations, ..History::default() },
            phases: Phases { quiet_end_ns: seconds * SECOND, ..Phases::default() },
            ..Run::default()
        }
    }

    fn alerts(run: &Run, alerting: &Alerting) -> Vec<Alert> {
        let traffic = Traffic::from_run(run, alerting);
        PAIRS.iter().map(|pair| traffic.alert(pair, run)).collect()
    }

    #[test]
    fn a_full_outage_at_three_nines_pages_after_51_8_seconds() {
        let run = run(70, |_| true);
        let alerts = alerts(&run, &ALERTING);
        let first = &alerts[0];
        assert_eq!((first.windows.as_str(), first.severity.as_str()), ("1h/5m", "page"));
        assert_eq!(first.fired_ns, Some(51_850_000_000));
        assert_eq!(first.detected_after_ns, Some(51_850_000_000));
        assert!(alerts[1..].iter().all(|alert| alert.fired_ns.is_none()), "{alerts:?}");
    }

    #[test]
    fn the_time_to_alert_is_a_lower_bound_if_no_page_fires() {
        let time =
            |outage_s| time_to_page(&run(70, |ns| ns < outage_s * SECOND), &ALERTING).to_string();
        assert_eq!(time(60), "51.85s (the 1h/5m page)");
        assert_eq!(time(20), "at least 70s (no page had fired when the run ended)");
    }

    #[test]
    fn a_shorter_outage_triggers_no_page_but_exceeds_the_budget() {
        let run = run(60, |ns| ns < 51 * SECOND);
        assert!(alerts(&run, &ALERTING).iter().all(|alert| alert.fired_ns.is_none()));
        let slo = Traffic::from_run(&run, &ALERTING).budget();
        assert_eq!(slo.met, Some(false));
        assert_eq!(slo.measured.unwrap().number, 850_000_000);
    }

    #[test]
    fn detection_counts_from_the_first_fault_and_recovery_until_the_short_window_is_clean() {
        let outage = (20 * SECOND, 80 * SECOND);
        let mut run = run(100, |ns| (outage.0..outage.1).contains(&ns));
        let fault = ResolvedFault {
            settings: wrack_history::Settings::default(),
            id: 0,
            occurrence: 0,
            kind: "partition".into(),
            detail: wrack_history::fault_detail::FaultDetail::Stored("".into()),
            nodes: Vec::new(),
            injected_ns: Some(10 * SECOND),
            delay_ns: 0,
            healed_ns: None,
            effect: 1,
            unit: "messages dropped".into(),
            operations_open: 1,
            effect_span_ns: None,
        };
        run.faults = vec![fault];
        let first = &alerts(&run, &ALERTING)[0];
        assert_eq!(first.fired_ns, Some(71_850_000_000));
        assert_eq!(first.detected_after_ns, Some(61_850_000_000));
        // The short window contains 60 s of errors and stops firing at 4.32 s. That is 300 s after
        // the time at which 4.32 s of the outage remain, 75.68 s.
        let recovered = first.fired_ns.unwrap() + first.recovered_after_ns.unwrap();
        assert_eq!(recovered, 376 * SECOND);
    }

    #[test]
    fn baseline_errors_count_too() {
        let run = run(60, |_| false);
        let leaking = Alerting { baseline_errors_per_million: 20_000, ..ALERTING };
        let first = &alerts(&run, &leaking)[0];
        assert_eq!(first.fired_ns, Some(STEP_NS), "the budget was being spent before the run");
        let fine = Alerting { baseline_errors_per_million: 500, ..ALERTING };
        assert!(alerts(&run, &fine).iter().all(|alert| alert.fired_ns.is_none()));
    }

    #[test]
    fn with_too_few_events_the_budget_is_not_judged() {
        let slo = Traffic::from_run(&run(1, |_| true), &ALERTING).budget();
        assert_eq!(slo.met, Some(false));
        let many = Alerting { events_min: 101, ..ALERTING };
        assert_eq!(Traffic::from_run(&run(1, |_| true), &many).budget().met, None);
    }

    #[test]
    fn a_budget_that_is_spent_exactly_is_met() {
        let slo = Traffic::from_run(&run(10, |ns| ns == 0), &ALERTING).budget();
        assert_eq!(slo.met, Some(true));
        assert_eq!(
            slo.observed,
            "100% (1 of 1000 unsuccessful; less than 0.01% of the budget of 30 days)"
        );
    }

    /// Five nines allow 25.92 s in 30 days.
    #[test]
    fn a_large_share_is_also_given_of_the_period() {
        let strict = Alerting { objective_per_million: 999_990, ..ALERTING };
        let slo = Traffic::from_run(&run(26, |ns| ns < 13 * SECOND), &strict).budget();
        assert_eq!(
            slo.observed,
            "50,000× (1300 of 2600 unsuccessful; 50.2% of the budget of 30 days)"
        );
    }

    #[test]
    fn a_timeout_delays_the_page_even_past_the_end_of_the_load() {
        let mut run = run(55, |_| true);
        run.history.operations.iter_mut().for_each(|one| one.complete.ns += 10 * SECOND);
        let fired_ns = alerts(&run, &ALERTING)[0].fired_ns.unwrap();
        assert!((61_700_000_000..61_900_000_000).contains(&fired_ns), "{fired_ns}");
    }
}
