//! The chart of the blast radius: the percentage of affected requests, clients and keys over time.

use super::bins::Bins;
use super::table::Table;
use super::time::tick_label;
use super::{Canvas, Chart};
use crate::blast::{Affected, Blast};
use crate::graph::Graph;
use crate::graph::axis::instant;
use crate::graph::scale::{Quantity, Scale, signed};
use crate::graph::series::Series;
use crate::text;

/// The chart; `None` if there were no operations.
pub(crate) fn chart(canvas: &Canvas<'_>, bins: &Bins, blast: &Blast) -> Option<Chart> {
    if blast.whole.operations == 0 {
        return None;
    }
    let series = |name: &str, ratio: fn(&Affected) -> (u64, u64)| {
        let point = |(index, affected): (u64, &Affected)| {
            let (part, whole) = ratio(affected);
            (index * bins.width_ns, (part * 1_000_000).checked_div(whole).map(signed))
        };
        let (part, whole) = ratio(&blast.whole);
        Series {
            name: name.into(),
            summary: format!("{} of {}", text::count(part), text::count(whole)),
            points: (0..).zip(&blast.bins).map(point).collect(),
        }
    };
    let scale = Scale::halves(1_000_000, Quantity::PerMillion);
    let mut graph = Graph::new("Blast radius over time", canvas.time_axis(), scale);
    graph.stack(vec![
        ("fill-bad", series("unsuccessful", |bin| (bin.failed, bin.operations))),
        ("fill-doubt", series("slow", |bin| (bin.slow, bin.operations))),
    ]);
    graph.line(0, series("clients affected", |bin| (bin.clients, bin.clients_all)));
    graph.line(3, series("keys affected", |bin| (bin.keys, bin.keys_all)));
    Some(Chart {
        id: canvas.id("blast"),
        title: "Affected requests, clients and keys".into(),
        caption: caption(bins, blast),
        graph,
        table: table(bins, blast),
    })
}

fn caption(bins: &Bins, blast: &Blast) -> String {
    let slow = match blast.slow_ns {
        Some(ns) => {
            let longer = text::short_duration(ns);
            format!("A request is slow if it takes more than {longer}, {}.", blast.slow_is)
        }
        None => "There were too few requests to tell which were slow.".into(),
    };
    format!(
        "The areas show the percentage of requests that were slow or unsuccessful, in intervals of {}. \
         The lines show the percentage of clients and keys that had such requests. {slow}",
        tick_label(bins.width_ns)
    )
}

fn table(bins: &Bins, blast: &Blast) -> Table {
    let rows = blast.bins.iter().enumerate().map(|(place, affected)| {
        let Affected { failed, slow, operations, clients, clients_all, keys, keys_all } = affected;
        vec![
            instant(place as u64 * bins.width_ns),
            text::count(*operations),
            text::count(*failed),
            text::count(*slow),
            format!("{clients} of {clients_all}"),
            format!("{keys} of {keys_all}"),
        ]
    });
    Table::new(vec!["from", "requests", "unsuccessful", "slow", "clients", "keys"], rows, 200)
}
