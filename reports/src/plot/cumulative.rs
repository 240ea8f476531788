//! Cumulative distributions: the percentage of samples up to each value.

use wrack_history::verdict::Distribution;

use super::Chart;
use super::table::Table;
use crate::graph::Graph;
use crate::graph::axis::{Axis, position};
use crate::graph::scale::{Quantity, Scale, signed};
use crate::graph::series::Series;
use crate::text;

/// In millionths.
const QUANTILES: [u32; 7] = [250_000, 500_000, 750_000, 900_000, 990_000, 999_000, 1_000_000];

/// The chart of a distribution; `None` if it is empty. `id` is unique in the page.
pub(crate) fn chart(id: String, of: &str, distribution: &Distribution) -> Option<Chart> {
    let count = distribution.count();
    if count == 0 {
        return None;
    }
    let quantity = if distribution.unit == "ns" { Quantity::Ns } else { Quantity::Count };
    let name = text::label(&distribution.name);
    let title = format!("Distribution of {name} ({of})");
    let smallest = distribution.bins.iter().map(|(bound, _)| *bound).find(|bound| *bound > 0);
    let smallest = signed(smallest.unwrap_or(1).min(distribution.max));
    let across = Scale::logarithmic(smallest, signed(distribution.max), 5, quantity);
    let axis = Axis::of_scale(format!("{name} (log scale)"), &across);
    let mut graph = Graph::new(&title, axis, Scale::halves(1_000_000, Quantity::PerMillion));

    let mut points = vec![(0, Some(0))];
    let mut seen = 0;
    for (bound, samples) in &distribution.bins {
        seen += u128::from(*samples);
        let at = position(&across, signed(distribution.max.min(*bound)));
        points.push((at, Some((seen * 1_000_000 / u128::from(count)) as i64)));
    }
    let value = |per_million| signed(distribution.quantile(per_million));
    let words = |per_million| quantity.rounded(value(per_million), None);
    let [median, p99, maximum] = [500_000, 990_000, 1_000_000].map(words);
    let name = format!("median {median}, p99 {p99}, maximum {maximum}");
    graph.line(0, Series { name, summary: String::new(), points });

    let mut rows = Vec::new();
    for quantile in QUANTILES {
        let percentage = Quantity::PerMillion.exact(quantile.into());
        let tooltip = format!("{percentage} are at most {}", words(quantile));
        graph.dot(position(&across, value(quantile)), quantile.into(), "", tooltip);
        rows.push(vec![percentage, words(quantile)]);
    }
    let samples = text::counted(count, "samples");
    let caption = format!("The percentage of the {samples} at or below each value.");
    let table = Table::new(vec!["samples", "at most"], rows, QUANTILES.len());
    Some(Chart { id, title, caption, graph, table })
}
