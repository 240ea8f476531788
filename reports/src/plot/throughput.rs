//! The chart of operations per second over time, stacked by outcome.

use plotters::prelude::Polygon;

use super::bins::{Bin, Bins};
use super::table::Table;
use super::time::tick_label;
use super::{
    Canvas, Chart, Key, NEVER_FAILS, Name, ValueAxis, color, draw, draw_curve, rate_label,
    round_step,
};
use crate::text;

type CountOf = fn(&Bin) -> u64;

/// From bottom to top. Unsuccessful operations are at the bottom, where their height is easy to read.
const LAYERS: [(&str, CountOf); 3] =
    [("info", |bin| bin.info), ("fail", |bin| bin.fail), ("ok", |bin| bin.ok)];

/// The chart; `None` if there were no operations.
pub(crate) fn chart(canvas: &Canvas<'_>, bins: &Bins) -> Option<Chart> {
    if bins.bins.iter().all(|bin| bin.total() == 0) {
        return None;
    }
    let caption = format!(
        "Operations per second, stacked by outcome, in bins of {}. Successful ones count at their answer, and \
         the others, at the bottom, at their invocation. The line shows when operations were due.",
        tick_label(bins.width_ns),
    );
    let id = canvas.id("throughput");
    let name = Name { id: &id, title: "Throughput over time", description: &caption };
    let sum = |of: fn(&Bin) -> u64| text::count(bins.bins.iter().map(of).sum());
    let end_ns = canvas.axis.end_ns;
    let svg = draw(&name, canvas, &value_axis(bins), |plane| {
        for (depth, (class, _)) in LAYERS.iter().enumerate() {
            let outline = Polygon::new(layer(bins, depth, end_ns), color(class));
            plane.draw_series([outline]).expect(NEVER_FAILS);
        }
        draw_curve(plane, "p50", vec![steps(bins, |bin| bin.due, end_ns)]);
    });
    Some(Chart {
        id,
        title: "Operations per second".into(),
        caption,
        legend: vec![
            Key::surface("ok", format!("{} ok", sum(|bin| bin.ok))),
            Key::surface("fail", format!("{} fail: did not take effect", sum(|bin| bin.fail))),
            Key::surface("info", format!("{} info: unknown outcome", sum(|bin| bin.info))),
            Key::line("p50", format!("{} due", sum(|bin| bin.due))),
        ],
        svg,
        table: table(bins),
    })
}

/// Thousandths of an operation per second.
fn rate(bins: &Bins, operations: u64) -> u64 {
    let rate = u128::from(operations) * 1_000_000_000_000 / u128::from(bins.width_ns);
    u64::try_from(rate).unwrap_or(u64::MAX)
}

fn value_axis(bins: &Bins) -> ValueAxis<'static> {
    let highest = bins.bins.iter().map(|bin| bin.total().max(bin.due)).max().unwrap_or(1);
    let highest = rate(bins, highest).max(1);
    let step = round_step(highest, 5);
    let to = highest.saturating_add(highest / 20).max(step);
    ValueAxis {
        from: 0,
        to,
        ticks: (0..=to / step).map(|index| index * step).collect(),
        label: Box::new(rate_label),
    }
}

/// The outline of one layer: forward along its top, back along its bottom.
fn layer(bins: &Bins, depth: usize, end_ns: u64) -> Vec<(u64, u64)> {
    let mut outline = edge(bins, depth + 1, end_ns);
    outline.extend(edge(bins, depth, end_ns).into_iter().rev());
    outline
}

/// The upper edge of the lowest `layers` layers.
fn edge(bins: &Bins, layers: usize, end_ns: u64) -> Vec<(u64, u64)> {
    steps(bins, |bin| LAYERS[..layers].iter().map(|(_, of)| of(bin)).sum(), end_ns)
}

/// The rate of some operations, with one level for each bin.
fn steps(bins: &Bins, of: impl Fn(&Bin) -> u64, end_ns: u64) -> Vec<(u64, u64)> {
    let ends = |(from, bin): (u64, &Bin)| {
        [from, from + bins.width_ns].map(|ns| (ns.min(end_ns), rate(bins, of(bin))))
    };
    bins.iter().flat_map(ends).collect()
}

fn table(bins: &Bins) -> Table {
    let rows = bins.iter().map(|(from, bin)| {
        let counts = [bin.due, bin.ok, bin.fail, bin.info].map(text::count);
        let mut row = vec![tick_label(from)];
        row.extend(counts);
        row.push(rate_label(rate(bins, bin.total()) / 10 * 10));
        row
    });
    Table::new(vec!["from", "due", "ok", "fail", "info", "per second"], rows, 200)
}
