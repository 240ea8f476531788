//! Draws the states of nodes, clients and alerts as lanes, and lists their changes.

use askama::Template;
use wrack_history::fact::place;

use super::Frames;
use super::axis::{self, Axis, percent};
use crate::gameday::dashboard::{Intervals, Lane, State};

/// About as many letters fit the width of a lane.
const LETTERS: usize = 50;

#[derive(Template)]
#[template(path = "gameday-lanes.html")]
pub(super) struct Lanes {
    title: &'static str,
    axis: Axis,
    rows: Vec<Row>,
}

struct Row {
    name: String,
    segments: Vec<Segment>,
    states: Frames,
}

struct Segment {
    x: String,
    width: String,
    class: &'static str,
    /// Its words, and the index of the interval from which they fit.
    label: Option<(String, usize)>,
}

/// What changed in one interval.
pub(super) struct Change {
    pub index: usize,
    pub time: String,
    pub words: String,
}

impl Lanes {
    pub fn new(title: &'static str, lanes: &[Lane], axis: &Axis) -> Self {
        let row = |Lane { name, states }: &Lane| Row {
            name: name.clone(),
            segments: segments(states),
            states: Frames(states.iter().map(words).collect()),
        };
        Self { title, axis: axis.clone(), rows: lanes.iter().map(row).collect() }
    }
}

fn segments(states: &[State]) -> Vec<Segment> {
    let (mut segments, mut first) = (Vec::new(), 0);
    for same in states.chunk_by(State::eq) {
        let words = words(&same[0]);
        let needed = ((words.chars().count() + 1) * states.len()).div_ceil(LETTERS);
        let has_label = needed <= same.len() && !matches!(same[0], State::Ok | State::NoData);
        segments.push(Segment {
            x: percent(first as u64, states.len() as u64),
            width: percent(same.len() as u64, states.len() as u64),
            class: class(&same[0]),
            label: has_label.then_some((words, first + needed - 1)),
        });
        first += same.len();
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
            time: axis::time(ns),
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
        State::Waiting => "waits".into(),
        State::SomeFail => "some fail".into(),
        State::AllFail => "all fail".into(),
    }
}

fn class(state: &State) -> &'static str {
    match state {
        State::NoData => "none",
        State::Ok | State::Up => "ok",
        State::Role { is_exclusive: true, .. } => "leading",
        State::Role { .. } => "following",
        State::Started | State::SomeDown(_) | State::Waiting | State::SomeFail => "degraded",
        State::Firing | State::Down | State::AllFail => "failing",
    }
}
