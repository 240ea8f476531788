//! The alerts of a dashboard: pages, tickets, and charts above their limits.

use wrack_history::Run;
use wrack_history::alert::Alert;
use wrack_history::picture::Burn;

use super::{Chart, Intervals, Lane, State};
use crate::graph::scale::signed;

/// The alerts of the scenario. Without `[alert]`, those that the report derives from the objective of availability.
pub fn of(run: &Run) -> Vec<Alert> {
    let derived = |burn: &Burn| Alert {
        windows: burn.windows.clone(),
        severity: burn.severity.clone(),
        burn_rate_tenths: burn.threshold_tenths,
        fired_ns: burn.fired_ns,
        detected_after_ns: burn.detected_after_ns,
        recovered_after_ns: burn.recovered_after_ns,
    };
    match &run.picture.budget {
        Some(budget) if !budget.declared => budget.burns.iter().map(derived).collect(),
        _ => run.alerts.clone(),
    }
}

pub(super) fn lanes(run: &Run, intervals: Intervals, charts: &[Chart]) -> Vec<Lane> {
    let alerts = of(run);
    let lane = |(severity, name): (&str, &str)| {
        let alike = alerts.iter().filter(|alert| alert.severity == severity);
        let states = intervals.spans().map(|span| state(alike.clone().any(|it| fires(it, span))));
        Lane { name: name.into(), states: states.collect() }
    };
    let of_budget = [("page", "Page: error budget"), ("ticket", "Ticket: error budget")];
    let of_budget = of_budget.into_iter().filter(|_| !alerts.is_empty()).map(lane);
    of_budget.chain(charts.iter().filter_map(above_limit)).collect()
}

/// When a chart is above its limit, if it has one.
fn above_limit(chart: &Chart) -> Option<Lane> {
    let limit = chart.limit?;
    let states = chart.highest().into_iter();
    let states = states.map(|value| value.map_or(State::NoData, |value| state(value > limit)));
    let name = format!("{} above {}", chart.title, chart.quantity.exact(signed(limit)));
    Some(Lane { name, states: states.collect() })
}

fn fires(alert: &Alert, (from_ns, to_ns): (u64, u64)) -> bool {
    alert.fired_ns.is_some_and(|fired_ns| {
        fired_ns < to_ns && alert.recovered_after_ns.is_none_or(|ns| fired_ns + ns > from_ns)
    })
}

fn state(is_firing: bool) -> State {
    if is_firing { State::Firing } else { State::Ok }
}
