//! The figures of an incident: time to detect, time to recover, and the budget spent.
//!
//! Alerts, budget and recovery are those of the run. The metric `recovery` begins at the heal, so it is 0 after a failover
//! and for an incident of lag. The time to recover therefore lasts from the fault until the last symptom.

use askama::Template;
use wrack_history::duration::SECOND;
use wrack_history::picture::Budget;
use wrack_history::served::{Demand, Ending, Pacing, longest_recovery, time_without_service};
use wrack_history::setting::percent;
use wrack_history::{Run, Verdict};
use wrack_scenario::Alerting;

use super::dashboard::{Dashboard, alerts};
use super::symptoms::{self, Symptom};
use crate::error_budget::Traffic;
use crate::text;

pub(super) const TIME_TO_RECOVER: &str = "Time to recover";
/// A fault that was healed this long before the first symptom has not begun the incident, if a later one can have.
const HARMLESS_AFTER_NS: u64 = 5 * SECOND;
const BUDGET: &str = "error-budget";
const NO_ALERT: &str = "the scenario has no [alert]";

#[derive(Template)]
#[template(path = "gameday-figures.html")]
pub(super) struct Figures(pub Vec<(&'static str, Figure)>);

/// A number, or a word that says why there is none, and what it counts.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Figure {
    pub value: String,
    pub note: String,
}

impl Figures {
    pub fn of(run: &Run, dashboard: &Dashboard) -> Self {
        let symptoms = symptoms::all(run, dashboard);
        let start_ns = start_ns(run, &symptoms);
        Self(vec![
            ("Time to detect", time_to_detect(run, dashboard, start_ns)),
            (TIME_TO_RECOVER, time_to_recover(run, &symptoms)),
            ("Error budget spent", budget(run)),
            ("First symptom", first_symptom(run, &symptoms)),
            ("Recovery after the fault ended", recovery(run)),
            ("Time without service", without_service(run)),
        ])
    }
}

impl Figure {
    pub fn new(value: impl Into<String>, note: impl Into<String>) -> Self {
        Self { value: value.into(), note: note.into() }
    }
}

/// When the incident began: with the first fault that did not pass without a symptom.
fn start_ns(run: &Run, all: &[Symptom]) -> Option<u64> {
    let Some(shown_ns) = all.iter().map(|one| one.from_ns).min() else {
        return run.first_fault_ns();
    };
    let recent = run.faults.iter().filter(|fault| {
        let healed_ns = fault.healed_ns.filter(|ns| Some(*ns) > fault.injected_ns);
        healed_ns.is_none_or(|ns| ns + HARMLESS_AFTER_NS > shown_ns)
    });
    let start_ns = recent.filter_map(|fault| fault.injected_ns).filter(|ns| *ns <= shown_ns).min();
    start_ns.or_else(|| run.first_fault_ns())
}

/// Without a page or a ticket, a chart that passes its limit detects the incident.
fn time_to_detect(run: &Run, dashboard: &Dashboard, start_ns: Option<u64>) -> Figure {
    let alert = first_alert(run, start_ns);
    let is_silent = alerts::of(run).iter().all(|alert| alert.fired_ns.is_none());
    let Some(fault_ns) = start_ns.filter(|_| is_silent) else { return alert };
    let later = symptoms::above_limits(dashboard).filter(|one| one.from_ns > fault_ns);
    let Some(first) = later.min_by_key(|one| one.from_ns) else { return alert };
    let note = format!(
        "from the fault at {} until the dashboard shows {}; {}",
        text::short_duration(fault_ns),
        first.words,
        alert.note
    );
    Figure::new(text::short_duration(first.from_ns - fault_ns), note)
}

/// The time until the first page, or until the first ticket if no page fires.
fn first_alert(run: &Run, start_ns: Option<u64>) -> Figure {
    let all = alerts::of(run);
    if all.is_empty() {
        let budget = run.slos.iter().find(|slo| slo.name == BUDGET);
        let why = budget.map(|slo| format!("alerts cannot be judged: {}", slo.observed));
        return Figure::new("unknown", why.unwrap_or_else(|| no_budget(run).into()));
    }
    let derived = run.picture.budget.as_ref().filter(|budget| !budget.declared);
    let source = derived.map(|budget| format!("; {}", assumed(budget))).unwrap_or_default();
    let fired = all.iter().filter_map(|alert| Some((alert.fired_ns?, alert)));
    let Some((ns, alert)) = fired.min_by_key(|(ns, alert)| (alert.severity != "page", *ns)) else {
        let word = if start_ns.is_some() { "never detected" } else { "no alert" };
        return Figure::new(word, format!("no page or ticket fired{source}"));
    };
    let what = format!("the {} at {}", alert.severity, text::moment(ns));
    match (start_ns, alert.detected_after_ns) {
        (Some(start_ns), _) if start_ns < ns => Figure::new(
            text::short_duration(ns - start_ns),
            format!("from the fault at {} until {what}{source}", text::short_duration(start_ns)),
        ),
        (None, Some(after_ns @ 1..)) => Figure::new(
            text::short_duration(after_ns),
            format!("from the first error until {what}{source}"),
        ),
        _ => Figure::new("unknown", format!("{what} fired before any fault{source}")),
    }
}

fn recovery(run: &Run) -> Figure {
    let Some(recovery) = longest_recovery(run) else {
        return match run.first_fault_ns() {
            Some(_) => Figure::new("unknown", "no fault ended during the load"),
            None => Figure::new("does not apply", "no fault was injected"),
        };
    };
    let figure = match recovery.ending {
        Ending::NotNeeded => Figure::new("0 s", "the service was up when the fault ended"),
        Ending::Interrupted => Figure::new("interrupted", recovery.to_string()),
        Ending::NotRecovered => Figure::new("never recovered", recovery.to_string()),
        Ending::Recovered => {
            Figure::new(text::short_duration(recovery.took_ns), recovery.to_string())
        }
    };
    match run.anomalies().any(|anomaly| anomaly.code == "LIVE") && recovery.is_over() {
        true => Figure::new("incomplete", format!("liveness is violated; {recovery}")),
        false => figure,
    }
}

fn budget(run: &Run) -> Figure {
    if let Some(slo) = run.slos.iter().find(|slo| slo.name == BUDGET) {
        let Some(spent) = slo.measured.filter(|_| slo.met.is_some()) else {
            return Figure::new("unknown", &slo.observed);
        };
        let note = format!("of this run's budget; the error-budget SLO measured {}", slo.observed);
        return Figure::new(text::share_used(spent.number.into()), note);
    }
    if Demand::pacing_of(run).is_none_or(|pacing| pacing == Pacing::TooFast) {
        return Figure::new("unknown", no_budget(run));
    }
    let traffic = Traffic::of(run);
    let failed = format!("{} of {} unsuccessful", traffic.failed, traffic.requests);
    let Some(budget) = &run.picture.budget else {
        return Figure::new("unknown", format!("{failed}; {NO_ALERT}"));
    };
    let alerting = Alerting::new(budget.objective_per_million);
    let of_period = traffic.percent_of_period(alerting);
    Figure::new(
        text::share_used(traffic.share_of_run(alerting)),
        format!(
            "of this run's budget: {failed}; {of_period} of the budget of {} days; {}",
            alerting.days(),
            assumed(budget)
        ),
    )
}

/// The objective of a budget that the scenario does not declare: its availability SLO, or the default of game days.
fn assumed(budget: &Budget) -> String {
    format!(
        "{NO_ALERT}, so its alerts and budget use an objective of {}",
        percent(budget.objective_per_million)
    )
}

/// Why a run has no objective for its budget.
fn no_budget(run: &Run) -> &'static str {
    if run.demand.is_some() { NO_ALERT } else { "the run has no load metrics" }
}

fn no_symptom(run: &Run) -> Figure {
    if run.verdict == Verdict::Invalid {
        return Figure::new(
            "unknown",
            "a guarantee was violated, but without an error, an outage or a chart above a limit",
        );
    }
    Figure::new("no symptom", "no error, no outage, and no chart above a limit")
}

fn first_symptom(run: &Run, all: &[Symptom]) -> Figure {
    let Some(first) = all.iter().min_by_key(|one| one.from_ns) else { return no_symptom(run) };
    let distance = start_ns(run, all).map(|ns| {
        let side = if first.from_ns > ns { "after" } else { "before" };
        format!(", {} {side} the fault", text::short_duration(first.from_ns.abs_diff(ns)))
    });
    let note = format!("{}{}", first.words, distance.unwrap_or_default());
    Figure::new(format!("at {}", text::short_duration(first.from_ns)), note)
}

fn time_to_recover(run: &Run, all: &[Symptom]) -> Figure {
    let last = all.iter().max_by_key(|one| (one.lasts, one.to_ns));
    let Some(Symptom { from_ns, to_ns, lasts, words }) = last else { return no_symptom(run) };
    let end = format!("the last symptom at {}: {words}", text::short_duration(*to_ns));
    let damage = if run.verdict == Verdict::Invalid { "; a guarantee was violated" } else { "" };
    match start_ns(run, all).filter(|ns| ns <= to_ns) {
        None => Figure::new("unknown", format!("no fault precedes {end}")),
        Some(ns) if ns > *from_ns => {
            let value = if *lasts {
                "unknown".into()
            } else {
                format!("at most {}", text::short_duration(to_ns - ns))
            };
            Figure::new(value, format!("{end}, as before the first fault{damage}"))
        }
        Some(_) if *lasts => {
            Figure::new("never recovered", format!("{words} at the end of the load"))
        }
        Some(ns) => Figure::new(
            text::short_duration(to_ns - ns),
            format!("from the fault at {} until {end}{damage}", text::short_duration(ns)),
        ),
    }
}

fn without_service(run: &Run) -> Figure {
    if run.history.operations.is_empty() {
        return Figure::new("unknown", "no operation was recorded");
    }
    let outages = time_without_service(run);
    let lasts = outages.last().is_some_and(|last| last.to_ns >= run.phases.quiet_end_ns);
    let total = text::short_duration(outages.iter().map(|one| one.to_ns - one.from_ns).sum());
    let note = "periods of over a second in which no request succeeds";
    Figure::new(if lasts { format!("at least {total}") } else { total }, note)
}
