//! Draws the operations of an anomaly as bars: a lane a process, a bar an operation.
//!
//! Source: the interval diagrams of Herlihy and Wing 1990, with faults as shaded bands. Long gaps in which
//! no operation of the anomaly begins or ends are cut out and marked.

mod axis;
mod lanes;

use askama::Template;
use std::collections::BTreeMap;

use wrack_history::sort::OrderBy;
use wrack_history::verdict::Counterexample;
use wrack_history::{Anomaly, Moment, Operation, Run};

use crate::html::context::RunContext;
use crate::plot::band::Band;
use crate::plot::rows::{Tick, px, text_width};
use crate::text;
use axis::CutAxis;

/// Maximum number of operations that are drawn and listed for one anomaly.
const OPERATIONS_MAX: usize = 40;
/// Maximum number of drawn operations, unless they are a minimal counterexample.
const EXAMPLES_MAX: usize = 6;
/// Maximum number of faults that are shaded behind one anomaly.
const BANDS_MAX: usize = 20;

const WIDTH: u32 = 700;
const LEFT: u32 = 104;
const RIGHT: u32 = 24;
const HEAD: u32 = 18;
const FOOT: u32 = 24;

#[derive(Template)]
#[template(path = "bars.html")]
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
    words: String,
}

/// The drawing with its caption and legend.
#[derive(Template)]
#[template(path = "counterexample.html")]
pub(crate) struct Figure {
    caption: String,
    /// The drawn outcomes that need a legend, with their meaning.
    outcomes: Vec<(&'static str, &'static str)>,
    has_order: bool,
    drawing: Drawing,
}

/// The operations of an anomaly that a page shows.
pub(crate) fn operations<'a>(run: &'a Run, anomaly: &Anomaly) -> Vec<&'a Operation> {
    let ids = both_ends(&anomaly.operations, OPERATIONS_MAX);
    ids.into_iter().filter_map(|id| run.history.operation(id)).collect()
}

/// Omits the middle of a longer list, because the last operation usually shows the anomaly.
fn both_ends<T: Copy>(all: &[T], most: usize) -> Vec<T> {
    match all.len().checked_sub(most) {
        Some(over) => [&all[..most / 2], &all[most / 2 + over..]].concat(),
        None => all.to_vec(),
    }
}

/// Draws the anomaly with this number on the page; `None` if it has no operations.
pub(crate) fn figure(context: &RunContext<'_>, anomaly: &Anomaly, number: usize) -> Option<Figure> {
    let (run, found) = (context.run, anomaly.counterexample.as_ref());
    let most = if found.is_some() { OPERATIONS_MAX } else { EXAMPLES_MAX };
    let operations = &both_ends(&operations(run, anomaly), most);
    let axis = CutAxis::over(operations, LEFT, WIDTH - RIGHT)?;
    let with_key = operations.iter().any(|operation| operation.key != operations[0].key);
    let (lanes, floor) = lanes::lanes(run, operations, &axis, with_key, &points(operations, found));
    let ticks = axis.ticks().into_iter().filter(|_| context.timed);
    let drawing = Drawing {
        id: context.id(&format!("anomaly-{number}")),
        title: format!("Operations of anomaly {number}"),
        description: description(operations, with_key),
        width: WIDTH,
        height: floor + FOOT,
        left: LEFT,
        right: WIDTH - RIGHT,
        head: HEAD,
        floor,
        bands: drawn_bands(&axis, &context.bands),
        cuts: axis.cuts().map(|gap| cut(gap, context.timed)).collect(),
        ticks: ticks.map(|(x, text)| Tick { x: px(x), text }).collect(),
        lanes,
    };
    Some(Figure {
        caption: caption(anomaly, operations.len()),
        outcomes: outcomes(operations),
        has_order: found.is_some_and(|found| !found.blocked.is_empty()),
        drawing,
    })
}

fn caption(anomaly: &Anomaly, drawn: usize) -> String {
    let mut caption = String::from("Counterexample");
    let key = anomaly.key.as_ref().filter(|key| !key.is_empty());
    caption.extend(key.map(|key| format!(" on key {}", text::label(key))));
    let all = anomaly.operations.len();
    caption.extend((drawn < all).then(|| format!(": {drawn} of its {all} operations")));
    caption
}

fn outcomes(operations: &[&Operation]) -> Vec<(&'static str, &'static str)> {
    let mut outcomes = vec![("fail", "failed"), ("info", "unknown outcome")];
    outcomes.retain(|(name, _)| operations.iter().any(|one| text::outcome(one.outcome) == *name));
    outcomes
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
    let mut bands = Vec::from_iter(bands);
    bands.order_by(|band| band.from_ns);
    for band in bands {
        let Some((x, end)) = axis.span(band.from_ns, band.to_ns) else {
            continue;
        };
        let label_x = f64::max(x + LABEL_GAP, free);
        let labels = [format!("{} {}", band.label, band.kind), band.label.clone()];
        let label = labels.into_iter().find(|label| label_x + text_width(label) <= end);
        if let Some(label) = &label {
            free = label_x + text_width(label) + LABEL_GAP;
        }
        drawn.push(DrawnBand {
            x: px(x),
            width: px((end - x).max(2.0)),
            label_x: px(label_x),
            label: label.unwrap_or_default(),
            words: band.words.clone(),
        });
    }
    drawn.truncate(BANDS_MAX);
    drawn
}

fn cut((x, end, left_out_ns): (f64, f64, u64), timed: bool) -> Cut {
    Cut {
        x: px(x),
        width: px(end - x),
        words: if timed { text::short_duration(left_out_ns) } else { "gap".into() },
    }
}
