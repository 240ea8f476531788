//! Draws the operations of an anomaly on a timeline: a lane a process, a bar an operation.
//!
//! Source: the interval diagrams of Herlihy and Wing 1990, with faults as shaded bands. Long gaps without
//! operations of the anomaly are cut out and marked.

mod axis;
mod lanes;

use askama::Template;
use std::collections::BTreeMap;

use wrack_history::verdict::Counterexample;
use wrack_history::{Moment, Operation, Run};

use crate::plot::band::Band;
use crate::plot::rows::{Tick, px, text_width};
use crate::text;
use axis::CutAxis;

/// Maximum number of operations that are drawn and listed for one anomaly.
pub(crate) const OPERATIONS_MAX: usize = 40;
/// Maximum number of faults that are shaded behind one anomaly.
const BANDS_MAX: usize = 20;

const WIDTH: u32 = 1_000;
const LEFT: u32 = 116;
const RIGHT: u32 = 24;
const HEAD: u32 = 22;
const FOOT: u32 = 30;

#[derive(Template)]
#[template(path = "timeline.html")]
struct Drawing {
    id: String,
    title: String,
    description: String,
    width: u32,
    height: u32,
    left: u32,
    right: u32,
    head: u32,
    floor: u32,
    bands: Vec<DrawnBand>,
    cuts: Vec<Cut>,
    ticks: Vec<Tick>,
    lanes: Vec<lanes::Lane>,
}

struct DrawnBand {
    x: String,
    width: String,
    label_x: String,
    label: String,
    words: String,
}

struct Cut {
    x: String,
    width: String,
    middle: String,
    words: String,
}

pub(crate) struct Drawn {
    pub(crate) svg: String,
    /// Whether the operation without a legal place is in the right half, where narrow screens begin.
    pub(crate) from_end: bool,
}

/// Context of the operations.
pub(crate) struct Behind<'a> {
    /// The run, which names the clients.
    pub(crate) run: &'a Run,
    pub(crate) bands: &'a [Band],
    /// The longest legal order, and the operations that cannot follow it.
    pub(crate) found: Option<&'a Counterexample>,
}

/// Draws operations, which must be in order of invocation; `None` if there are none.
pub(crate) fn draw(
    id: &str,
    title: &str,
    operations: &[&Operation],
    behind: &Behind<'_>,
) -> Option<Drawn> {
    let axis = CutAxis::over(operations, LEFT, WIDTH - RIGHT)?;
    let with_key = operations.iter().any(|operation| operation.key != operations[0].key);
    let (lanes, floor) =
        lanes::lanes(behind.run, operations, &axis, with_key, &points(operations, behind.found));
    let from_end = axis.x(impossible(operations, behind.found)?) > f64::from(LEFT + WIDTH) / 2.0;
    let drawing = Drawing {
        id: id.into(),
        title: title.into(),
        description: description(operations, with_key),
        width: WIDTH,
        height: floor + FOOT,
        left: LEFT,
        right: WIDTH - RIGHT,
        head: HEAD,
        floor,
        bands: drawn_bands(&axis, behind.bands),
        cuts: axis.cuts().map(cut).collect(),
        ticks: axis.ticks().into_iter().map(|(x, text)| Tick { x: px(x), text }).collect(),
        lanes,
    };
    let svg = drawing.render().expect("a template renders into memory");
    Some(Drawn { svg, from_end })
}

/// When the operation without a legal place is invoked; if none is known, the last operation.
fn impossible(operations: &[&Operation], found: Option<&Counterexample>) -> Option<u64> {
    let blocked = found.map_or(&[][..], |found| &found.blocked);
    let wrong = operations.iter().find(|operation| blocked.contains(&operation.id));
    wrong.or(operations.last()).map(|operation| operation.invoke.ns)
}

/// The place of an operation in the legal order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Point {
    /// Takes effect at `ns`, as operation `number` from 1.
    Legal { number: usize, ns: u64 },
    /// Has to come next, but no legal order allows it.
    Blocked,
}

/// Linearization points: each lies within its operation, and they ascend in the legal order.
fn points(operations: &[&Operation], found: Option<&Counterexample>) -> BTreeMap<u64, Point> {
    let Some(found) = found else { return BTreeMap::new() };
    let by_id = |id: &u64| operations.iter().find(|operation| operation.id == *id);
    let mut points: BTreeMap<u64, Point> =
        found.blocked.iter().map(|id| (*id, Point::Blocked)).collect();
    let mut at_ns = 0;
    for (number, operation) in (1..).zip(found.legal.iter().filter_map(by_id)) {
        let earliest = operation.invoke.ns.max(at_ns);
        let latest = match operation.complete {
            Moment::NEVER => earliest,
            complete => complete.ns,
        };
        // A point at the edge of a bar is hard to see, so it is drawn after a third of the way.
        at_ns = earliest + latest.saturating_sub(earliest) / 3;
        points.insert(operation.id, Point::Legal { number, ns: at_ns });
    }
    points
}

/// The drawing as text: each operation with its process and interval.
fn description(operations: &[&Operation], with_key: bool) -> String {
    let words = |operation: &&Operation| {
        let span = text::span(operation.invoke.ns, operation.complete.ns);
        format!("Process {}: {}, {span}.", operation.process, text::operation(operation, with_key))
    };
    operations.iter().map(words).collect::<Vec<_>>().join(" ")
}

fn drawn_bands(axis: &CutAxis, bands: &[Band]) -> Vec<DrawnBand> {
    const LABEL_GAP: f64 = 4.0;
    let mut free = 0.0;
    let mut drawn = Vec::new();
    for band in bands {
        let Some((x, end)) = axis.span(band.from_ns, band.to_ns) else {
            continue;
        };
        let label_x = f64::max(x + LABEL_GAP, free);
        free = label_x + text_width(&band.label) + LABEL_GAP;
        drawn.push(DrawnBand {
            x: px(x),
            width: px((end - x).max(2.0)),
            label_x: px(label_x),
            label: band.label.clone(),
            words: band.words.clone(),
        });
    }
    drawn.truncate(BANDS_MAX);
    drawn
}

fn cut((x, end, left_out_ns): (f64, f64, u64)) -> Cut {
    Cut {
        x: px(x),
        width: px(end - x),
        middle: px((x + end) / 2.0),
        words: text::short_duration(left_out_ns),
    }
}
