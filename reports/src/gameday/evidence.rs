//! What the stored pages of a step show besides charts: the diagram, the change log, and a sample of the logs.

use std::collections::BTreeMap;
use std::ops::Range;

use askama::Template;
use wrack_history::NodeIndex;
use wrack_history::monitoring::Observation;
use wrack_history::sort::OrderBy;
use wrack_scenario::{Change, Exercise};

use super::changes;
use super::dashboard::Intervals;
use super::logs::{self, Level};
use super::play::Charts;
use super::system::SystemMap;
use crate::text;

const LINES_MAX: usize = 1_500;
/// How many lines of a node that differ only in their numbers an interval shows.
const ALIKE_MAX: usize = 2;
const COMPLAINTS_OF_INTERVAL_MAX: usize = 2;

/// The evidence of one run. It is small, so that a day can hold that of all its steps.
#[derive(Template)]
#[template(path = "gameday-evidence.html")]
pub struct Evidence {
    /// Each diagram that differs from the one before, with the intervals in which the page shows it.
    maps: Vec<(Range<usize>, SystemMap)>,
    changes: Vec<Row>,
    /// The latest line first.
    lines: Vec<Row>,
    is_sample: bool,
    /// The titles of the step's actions, in alphabetical order.
    actions: Vec<String>,
}

struct Row {
    ns: u64,
    /// The interval from which the page shows it.
    from: usize,
    class: &'static str,
    source: String,
    text: String,
}

impl Evidence {
    pub fn new(observation: &Observation, charts: &Charts, exercise: &Exercise) -> Self {
        let offered = exercise.actions.iter().filter(|action| action.has_button);
        let mut actions = Vec::from_iter(offered.map(|action| action.title.clone()));
        actions.sort();
        let intervals = charts.dashboard.intervals;
        let row =
            |ns, class, source, text| Row { ns, from: intervals.index(ns), class, source, text };
        let change = |change: Change| {
            row(
                change.at_ns,
                "info",
                change.node.map_or("system".into(), |node| text::label(&node)),
                change.text,
            )
        };
        let (mut lines, is_sample) = sample(observation, intervals);
        let mut counts = BTreeMap::<usize, usize>::new();
        for mark in observation.complaints.iter().filter(|mark| mark.ns < intervals.end_ns()) {
            let count = counts.entry(intervals.index(mark.ns)).or_default();
            *count += 1;
            if *count <= COMPLAINTS_OF_INTERVAL_MAX {
                lines.push(row(
                    mark.ns,
                    "warning",
                    "support".into(),
                    format!("complaint {}", logs::complaint(mark, observation)),
                ));
            }
        }
        lines.order_by(|line| std::cmp::Reverse(line.ns));
        Self {
            maps: maps(observation, intervals),
            changes: changes::until(observation, &exercise.changes, intervals.end_ns())
                .into_iter()
                .map(change)
                .collect(),
            lines,
            is_sample,
            actions,
        }
    }
}

fn maps(observation: &Observation, intervals: Intervals) -> Vec<(Range<usize>, SystemMap)> {
    let mut maps = Vec::<(Range<usize>, SystemMap)>::new();
    for index in 0..intervals.count {
        let map = SystemMap::recorded(observation, intervals.end_of(index));
        match maps.last_mut() {
            Some((shown, last)) if *last == map => shown.end = index + 1,
            _ => maps.push((index..index + 1, map)),
        }
    }
    maps
}

/// Some lines of each interval, and whether any were omitted. Warnings and rare kinds of lines come first.
fn sample(observation: &Observation, intervals: Intervals) -> (Vec<Row>, bool) {
    let of_servers = logs::of_servers(observation, intervals.end_ns())
        .filter(|entry| entry.level >= Level::Info);
    let failed = logs::of_clients(observation, intervals.end_ns())
        .filter(|entry| entry.level == Level::Warning);
    let mut candidates = BTreeMap::<usize, Vec<(usize, Level, Row)>>::new();
    let mut counts = BTreeMap::<(usize, NodeIndex, String), usize>::new();
    let mut total = 0;
    for entry in of_servers.chain(failed) {
        total += 1;
        let text = entry.text(observation);
        let from = intervals.index(entry.ns);
        let earlier = counts
            .entry((from, entry.node, text.replace(|letter: char| letter.is_ascii_digit(), "")))
            .or_default();
        if *earlier < ALIKE_MAX {
            let row = Row {
                ns: entry.ns,
                from,
                class: entry.level.class(),
                source: logs::name(observation, entry.node),
                text,
            };
            candidates.entry(from).or_default().push((*earlier, entry.level, row));
        }
        *earlier += 1;
    }
    let rows = candidates.into_values().flat_map(|mut rows| {
        rows.order_by(|(earlier, level, _)| (*earlier, std::cmp::Reverse(*level)));
        rows.into_iter().take(LINES_MAX.div_ceil(intervals.count)).map(|(.., row)| row)
    });
    let rows = Vec::from_iter(rows);
    let is_sample = rows.len() < total;
    (rows, is_sample)
}
