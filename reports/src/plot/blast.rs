//! The chart of the blast radius: the share of affected operations, clients and keys over time.

use plotters::prelude::Polygon;

use super::table::Table;
use super::time::tick_label;
use super::{Canvas, Chart, Key, NEVER_FAILS, Name, ValueAxis, color, draw, draw_curve};
use crate::blast::{Affected, Blast};
use crate::plot::bins::Bins;
use crate::text;

/// The chart; `None` if there were no operations.
pub(crate) fn chart(canvas: &Canvas<'_>, bins: &Bins, blast: &Blast) -> Option<Chart> {
    if blast.whole.operations == 0 {
        return None;
    }
    let caption = caption(bins, blast);
    let id = canvas.id("blast");
    let name = Name { id: &id, title: "Blast radius over time", description: &caption };
    let end_ns = canvas.axis.end_ns;
    let svg = draw(&name, canvas, &ValueAxis::of_shares(), |plane| {
        for (class, of) in [("info", slow as fn(&Affected) -> u64), ("fail", failed)] {
            let mut outline = steps(bins, blast, of, end_ns);
            outline.extend([(end_ns, 0), (0, 0)]);
            plane.draw_series([Polygon::new(outline, color(class))]).expect(NEVER_FAILS);
        }
        draw_curve(plane, "p50", vec![steps(bins, blast, clients, end_ns)]);
        draw_curve(plane, "p95", vec![steps(bins, blast, keys, end_ns)]);
    });
    let whole = &blast.whole;
    Some(Chart {
        id,
        title: "Share of affected operations, clients and keys".into(),
        caption,
        legend: vec![
            Key::surface(
                "fail",
                format!("{} operations not ok in time", text::count(whole.failed)),
            ),
            Key::surface("info", format!("{} slow", text::count(whole.slow))),
            Key::line("p50", format!("clients: {} of {}", whole.clients, whole.clients_all)),
            Key::line("p95", format!("keys: {} of {}", whole.keys, whole.keys_all)),
        ],
        svg,
        table: table(bins, blast),
    })
}

fn caption(bins: &Bins, blast: &Blast) -> String {
    let slow = match blast.slow_ns {
        Some(ns) => {
            let longer = text::short_duration(ns);
            format!("An operation is slow above {longer}, {}.", blast.slow_is)
        }
        None => "There were too few operations to define a slow one.".into(),
    };
    format!(
        "Areas show the share of the operations in each {} that did not end ok in time, and above it \
         the share that was slow. Lines show the share of clients and keys with such operations. {slow}",
        tick_label(bins.width_ns)
    )
}

fn share(part: u64, whole: u64) -> u64 {
    part * 1_000 / whole.max(1)
}

fn failed(affected: &Affected) -> u64 {
    share(affected.failed, affected.operations)
}

fn slow(affected: &Affected) -> u64 {
    affected.share_per_mille()
}

fn clients(affected: &Affected) -> u64 {
    share(affected.clients, affected.clients_all)
}

fn keys(affected: &Affected) -> u64 {
    share(affected.keys, affected.keys_all)
}

fn steps(bins: &Bins, blast: &Blast, of: fn(&Affected) -> u64, end_ns: u64) -> Vec<(u64, u64)> {
    let level = |(place, affected): (usize, &Affected)| {
        let from = place as u64 * bins.width_ns;
        [from, from + bins.width_ns].map(|ns| (ns.min(end_ns), of(affected)))
    };
    blast.bins.iter().enumerate().flat_map(level).collect()
}

fn table(bins: &Bins, blast: &Blast) -> Table {
    let rows = blast.bins.iter().enumerate().map(|(place, affected)| {
        let Affected { failed, slow, operations, clients, clients_all, keys, keys_all } = affected;
        vec![
            tick_label(place as u64 * bins.width_ns),
            text::count(*operations),
            text::count(*failed),
            text::count(*slow),
            format!("{clients} of {clients_all}"),
            format!("{keys} of {keys_all}"),
        ]
    });
    Table::new(vec!["from", "operations", "not ok", "slow", "clients", "keys"], rows, 200)
}
