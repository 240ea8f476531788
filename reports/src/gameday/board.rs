//! Draws a dashboard.
//!
//! The HTML shows the whole run. It also has each text and scale as it was in each interval, so `scripts/player.js` only
//! selects among them.

pub(super) mod axis;
mod lanes;
pub(super) mod plot;

use askama::Template;
use wrack_history::served::Pacing;

use super::dashboard::{Dashboard, State};
use axis::{Axis, Shade};
use lanes::{Change, Lanes};
use plot::Plot;

#[derive(Template)]
#[template(path = "gameday-board.html")]
pub(super) struct Board {
    plots: Vec<Plot>,
    lanes: Vec<Lanes>,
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
}

/// One text for each interval.
struct Frames(Vec<String>);

impl Board {
    /// Draws these spans over each chart.
    pub fn new(dashboard: &Dashboard, shades: &[Shade]) -> Self {
        let Dashboard { intervals, charts, alerts, nodes, clients, .. } = dashboard;
        let axis = Axis::new(intervals.end_ns(), shades);
        let lanes = [("Nodes", nodes), ("Clients", clients), ("Alerts", alerts)].into_iter();
        let lanes = lanes.filter(|(_, lanes)| !lanes.is_empty());
        Self {
            plots: charts.iter().map(|chart| Plot::of(chart, *intervals, &axis)).collect(),
            lanes: lanes.map(|(title, lanes)| Lanes::new(title, lanes, &axis)).collect(),
            changes: lanes::changes(nodes.iter().chain(alerts), *intervals),
            notes: notes(dashboard),
        }
    }

    /// For a page that has its own list of events.
    pub fn without_changes(self) -> Self {
        Self { changes: Vec::new(), ..self }
    }
}

fn notes(
    Dashboard { intervals, unmeasured, alerts, clients, pacing, .. }: &Dashboard,
) -> Vec<String> {
    let is_held_back = matches!(pacing, Some(Pacing::Closed | Pacing::TooFast));
    let held_back =
        "Clients send less while they wait, so errors and latency understate an outage.";
    let notes = [
        Some(format!(
            "Each value covers {}. A number after a role is its term or epoch. A node that does not run is down. \
             An alert of the error budget goes on for minutes after the last error.",
            axis::time(intervals.length_ns)
        )),
        clients.is_empty().then(|| "No operation was recorded.".into()),
        (!unmeasured.is_empty()).then(|| format!("Not measured: {}.", unmeasured.join(", "))),
        alerts.is_empty().then(|| "No alert is evaluated.".into()),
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
            times: Frames(intervals.spans().map(|(_, ns)| axis::time(ns)).collect()),
            firing: Frames((0..intervals.count).map(firing).collect()),
        }
    }
}

impl Frames {
    fn last(&self) -> &str {
        self.0.last().map_or("", String::as_str)
    }
}

/// The value of an attribute, which the script splits.
impl std::fmt::Display for Frames {
    fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        to.write_str(&Vec::from_iter(self.0.iter().map(|text| text.replace('|', "¦"))).join("|"))
    }
}
