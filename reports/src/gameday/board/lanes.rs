//! Draws the states of nodes, clients and alerts as lanes, and lists their changes.

use wrack_history::fact::place;

use super::plot::Plot;
use crate::gameday::dashboard::{Intervals, Lane, State};
use crate::graph::axis::{Axis, instant};
use crate::graph::lanes::{self, Segment};
use crate::graph::{Frames, Graph};

/// What changed in one interval.
pub(super) struct Change {
    pub index: usize,
    pub time: String,
    pub words: String,
}

pub(super) fn plot(title: &'static str, lanes: &[Lane], intervals: Intervals, axis: &Axis) -> Plot {
    let mut graph = Graph::of_lanes(format!("{title} over time"), axis.clone());
    for Lane { name, states } in lanes {
        graph.lane(lanes::Lane {
            name: name.clone(),
            segments: segments(states, intervals),
            states: Some(Frames(states.iter().map(words).collect())),
        });
    }
    Plot { title, caption: "", graph }
}

fn segments(states: &[State], intervals: Intervals) -> Vec<Segment> {
    let mut segments = Vec::new();
    let mut from = 0;
    for same in states.chunk_by(State::eq) {
        let to = from + same.len() as u64 * intervals.length_ns;
        let labels = match &same[0] {
            State::Ok | State::NoData => Vec::new(),
            state => vec![words(state)],
        };
        segments.push(Segment { from, to, class: class(&same[0]), labels, ..Segment::default() });
        from = to;
    }
    segments
}

/// The first states and all changes, the latest first. A gap in the data is no change.
pub(super) fn changes<'a>(
    lanes: impl Iterator<Item = &'a Lane>,
    intervals: Intervals,
) -> Vec<Change> {
    let mut lanes = Vec::from_iter(lanes.map(|lane| (lane, &State::Ok)));
    let mut changes = Vec::new();
    for (index, (_, ns)) in intervals.spans().enumerate() {
        let changed = lanes.iter_mut().filter_map(|(lane, before)| {
            let state = &lane.states[index];
            let has_changed = *state != State::NoData && std::mem::replace(before, state) != state;
            has_changed.then(|| format!("{} → {}", lane.name, words(state)))
        });
        changes.push(Change {
            index,
            time: instant(ns),
            words: Vec::from_iter(changed).join("; "),
        });
    }
    changes.into_iter().rev().filter(|change| !change.words.is_empty()).collect()
}

fn words(state: &State) -> String {
    match state {
        State::NoData => "–".into(),
        State::Ok => "ok".into(),
        State::Firing => "firing".into(),
        State::Up => "up".into(),
        State::Down => "down".into(),
        State::Started => "started".into(),
        State::Role { name, epoch: 0, .. } => name.clone(),
        State::Role { name, epoch, .. } => format!("{name} {}", place(*epoch)),
        State::SomeDown(count) => format!("{count} down"),
        State::Waiting => "waiting".into(),
        State::SomeFail => "some errors".into(),
        State::AllFail => "failing".into(),
    }
}

fn class(state: &State) -> &'static str {
    match state {
        State::NoData => "state-none",
        State::Ok | State::Up => "state-ok",
        State::Role { is_exclusive: true, .. } => "state-leading",
        State::Role { .. } => "state-following",
        State::Started | State::SomeDown(_) | State::Waiting | State::SomeFail => "state-degraded",
        State::Firing | State::Down | State::AllFail => "state-failing",
    }
}
