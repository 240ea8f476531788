//! Draws a dashboard.
//!
//! The HTML shows the whole run. It also has each text and scale as it was in each interval, so `scripts/player.js` only
//! selects among them.

mod lanes;
pub(super) mod plot;

use askama::Template;
use wrack_history::served::Pacing;

use super::dashboard::{Dashboard, State};
use crate::graph::Frames;
use crate::graph::axis::{Axis, instant};
use crate::plot::band::Band;
use lanes::Change;
use plot::Plot;

/// The first charts show what users see. The others are folded, unless they have a limit.
const OPEN_CHARTS: usize = 4;

#[derive(Template)]
#[template(path = "gameday-board.html")]
pub(super) struct Board {
    plots: Vec<Plot>,
    folded_plots: Vec<Plot>,
    lanes: Vec<Plot>,
    /// The latest one first.
    changes: Vec<Change>,
    notes: Vec<String>,
}

/// The controls of the time, and the alerts that fire at that time.
#[derive(Template)]
#[template(path = "gameday-player.html")]
pub(super) struct Player {
    count: usize,
    times: Frames,
    firing: Frames,
    has_alerts: bool,
}

impl Board {
    /// Shades these faults on each chart.
    pub fn new(dashboard: &Dashboard, faults: &[Band]) -> Self {
        let Dashboard { intervals, charts, alerts, nodes, clients, .. } = dashboard;
        let axis = Axis::time(intervals.end_ns()).with_faults(faults, None);
        let lanes = [("Nodes", nodes), ("Clients", clients), ("Alerts", alerts)].into_iter();
        let lanes = lanes.filter(|(_, lanes)| !lanes.is_empty());
        let plots = |is_open: bool| {
            let numbered = charts.iter().enumerate();
            let chosen = numbered.filter(|(index, chart)| {
                is_open == (*index < OPEN_CHARTS || chart.limit.is_some())
            });
            chosen.map(|(_, chart)| Plot::of(chart, *intervals, &axis)).collect()
        };
        Self {
            plots: plots(true),
            folded_plots: plots(false),
            lanes: lanes
                .map(|(title, lanes)| lanes::plot(title, lanes, *intervals, &axis))
                .collect(),
            changes: lanes::changes(nodes.iter().chain(alerts), *intervals),
            notes: notes(dashboard),
        }
    }

    /// For a page that has its own list of events.
    pub(crate) fn without_changes(self) -> Self {
        Self { changes: Vec::new(), ..self }
    }
}

fn notes(
    Dashboard { intervals, unmeasured, alerts, clients, pacing, .. }: &Dashboard,
) -> Vec<String> {
    let is_held_back = matches!(pacing, Some(Pacing::Closed | Pacing::TooFast));
    let held_back =
        "Clients send fewer requests while they wait, so errors and latency understate an outage.";
    let notes = [
        Some(format!(
            "Each value covers {}. The number after a role is its term or epoch. A node is down when its process \
             has stopped or hangs. Error-budget alerts keep firing for minutes after the last error.",
            instant(intervals.length_ns)
        )),
        clients.is_empty().then(|| "No requests were recorded.".into()),
        (!unmeasured.is_empty()).then(|| format!("Not measured: {}.", unmeasured.join(", "))),
        alerts.is_empty().then(|| "No alerts are configured.".into()),
        is_held_back.then(|| held_back.into()),
    ];
    notes.into_iter().flatten().collect()
}

impl Player {
    pub fn new(Dashboard { intervals, alerts, .. }: &Dashboard) -> Self {
        let firing = |index: usize| {
            let firing = alerts.iter().filter(|lane| lane.states[index] == State::Firing);
            Vec::from_iter(firing.map(|lane| lane.name.as_str())).join(" · ")
        };
        Self {
            count: intervals.count,
            times: Frames(intervals.spans().map(|(_, ns)| instant(ns)).collect()),
            firing: Frames((0..intervals.count).map(firing).collect()),
            has_alerts: !alerts.is_empty(),
        }
    }
}
