//! The layout of a counterexample: lanes of processes, bars and labels of operations.

use std::collections::BTreeMap;

use wrack_history::sort::OrderBy;
use wrack_history::{Moment, Operation, Outcome, Run};

use super::axis::CutAxis;
use super::{HEAD, Point};
use crate::plot::rows::{px, text_width};
use crate::text;

/// Height of a bar with the label above it.
const LEVEL_HEIGHT: u32 = 35;
const LANE_GAP: u32 = 3;
const BAR_HEIGHT: u32 = 12;
/// The text of a label is this much wider than other text.
const LABEL_STRETCH: f64 = 1.06;
const BAR_WIDTH_MIN: f64 = 4.0;
/// A longer label would be wider than the lane.
const LABEL_CHARS_MAX: usize = 76;
/// Maximum length of a client's name beside a lane.
const CLIENT_CHARS_MAX: usize = 15;

/// The operations of one process.
pub(super) struct Lane {
    pub(super) name: String,
    /// The client of the process, if the run names it.
    pub(super) client: Option<String>,
    pub(super) y: u32,
    pub(super) height: u32,
    pub(super) middle: u32,
    pub(super) bars: Vec<Bar>,
}

pub(super) struct Bar {
    /// `ok`, `fail` or `info`.
    pub(super) class: &'static str,
    pub(super) x: String,
    pub(super) y: u32,
    pub(super) width: String,
    pub(super) height: u32,
    /// The arrow of an `info`, which may take effect at any later time.
    pub(super) open_to: Option<Open>,
    pub(super) label_x: String,
    pub(super) label_y: u32,
    pub(super) label: String,
    pub(super) words: String,
    /// The linearization point: horizontal position and number in the legal order.
    pub(super) legal: Option<(String, usize)>,
    /// Whether it has no place in the legal order.
    pub(super) blocked: bool,
    pub(super) operation: u64,
}

/// An arrow to the right edge.
pub(super) struct Open {
    pub(super) from: String,
    pub(super) to: String,
    pub(super) y: u32,
}

/// The lanes in order of their first operations, and the vertical end of the last one.
pub(super) fn lanes(
    run: &Run,
    operations: &[&Operation],
    axis: &CutAxis,
    with_key: bool,
    points: &BTreeMap<u64, Point>,
) -> (Vec<Lane>, u32) {
    let mut by_process = BTreeMap::<u32, Vec<&Operation>>::new();
    for operation in operations {
        by_process.entry(operation.process).or_default().push(operation);
    }
    let mut by_process = Vec::from_iter(by_process);
    by_process.order_by(|(_, operations)| operations[0].invoke.ns);
    let mut y = HEAD;
    let mut lanes = Vec::with_capacity(by_process.len());
    for (process, operations) in by_process {
        let mut lane = lane(process, &operations, axis, with_key, y);
        lane.client =
            text::client(run, operations[0]).map(|name| text::clip(&name, CLIENT_CHARS_MAX));
        for bar in &mut lane.bars {
            match points.get(&bar.operation) {
                Some(Point::Legal { number, ns }) => bar.legal = Some((px(axis.x(*ns)), *number)),
                Some(Point::Blocked) => bar.blocked = true,
                None => {}
            }
        }
        y += lane.height + LANE_GAP;
        lanes.push(lane);
    }
    (lanes, y)
}

fn lane(process: u32, operations: &[&Operation], axis: &CutAxis, with_key: bool, y: u32) -> Lane {
    let mut taken: Vec<f64> = Vec::new();
    let mut bars = Vec::with_capacity(operations.len());
    for operation in operations {
        let place = Place::of(operation, axis, with_key);
        let free = taken.iter().position(|taken| *taken <= place.from);
        let level = free.unwrap_or(taken.len());
        if level == taken.len() {
            taken.push(0.0);
        }
        taken[level] = place.to;
        bars.push(place.bar(operation, axis, y + level as u32 * LEVEL_HEIGHT));
    }
    let height = taken.len() as u32 * LEVEL_HEIGHT;
    let (name, middle) = (format!("process {process}"), y + height / 2);
    Lane { name, client: None, y, height, middle, bars }
}

/// The space of an operation: its bar, the label above, and the arrow if its outcome is unknown.
struct Place {
    x: f64,
    end: f64,
    from: f64,
    to: f64,
    label: String,
}

impl Place {
    fn of(operation: &Operation, axis: &CutAxis, with_key: bool) -> Self {
        const GAP: f64 = 10.0;
        let x = axis.x(operation.invoke.ns);
        let end = match operation.complete {
            Moment::NEVER => axis.right(),
            complete => axis.x(complete.ns).max(x + BAR_WIDTH_MIN),
        };
        let label = text::clip(&text::operation(operation, with_key), LABEL_CHARS_MAX);
        let width = text_width(&label) * LABEL_STRETCH;
        let label_x = x.min(axis.right() - width);
        let reach = if operation.is_info() { axis.right() } else { end };
        Self { x, end, from: label_x, to: reach.max(label_x + width) + GAP, label }
    }

    fn bar(self, operation: &Operation, axis: &CutAxis, y: u32) -> Bar {
        let bar_y = y + LEVEL_HEIGHT - BAR_HEIGHT - 4;
        let open = operation.outcome == Outcome::Info && self.end < axis.right();
        Bar {
            class: text::outcome(operation.outcome),
            x: px(self.x),
            y: bar_y,
            width: px(self.end - self.x),
            height: BAR_HEIGHT,
            open_to: (operation.outcome == Outcome::Info).then(|| Open {
                from: px(if open { self.end } else { axis.right() - 8.0 }),
                to: px(axis.right() + 12.0),
                y: bar_y + BAR_HEIGHT / 2,
            }),
            label_x: px(self.from),
            label_y: bar_y - 5,
            words: words(operation, &self.label),
            legal: None,
            blocked: false,
            operation: operation.id,
            label: self.label,
        }
    }
}

fn words(operation: &Operation, label: &str) -> String {
    let end = match operation.complete {
        Moment::NEVER => "never completed".into(),
        complete => format!("completed {}", text::moment(complete.ns)),
    };
    format!(
        "operation {} of process {}: {label}, invoked {}, {end}",
        operation.id,
        operation.process,
        text::moment(operation.invoke.ns)
    )
}
