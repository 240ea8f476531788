//! The charts of a run. Each module picks the data and the words, and [`Graph`] draws them.

pub(crate) mod band;
pub(crate) mod bins;
pub(crate) mod blast;
pub(crate) mod cumulative;
pub(crate) mod latency;
pub(crate) mod lines;
pub(crate) mod nodes;
pub(crate) mod objective;
pub(crate) mod rows;
pub(crate) mod strip;
pub(crate) mod table;
pub(crate) mod throughput;
pub(crate) mod time;

use crate::graph::Graph;
use crate::graph::axis::Axis;
use crate::text;
use band::Band;
use table::Table;
use time::TimeAxis;

pub(crate) struct Chart {
    /// Unique in the page.
    pub(crate) id: String,
    /// What it shows.
    pub(crate) title: String,
    /// How to read it, one sentence.
    pub(crate) caption: String,
    pub(crate) graph: Graph,
    /// The values behind the drawing.
    pub(crate) table: Table,
}

/// What all plots of a run share: time axis, shaded faults, and the prefix of ids.
pub(crate) struct Canvas<'a> {
    pub(crate) axis: &'a TimeAxis,
    pub(crate) bands: &'a [Band],
    /// Before every id.
    pub(crate) prefix: &'a str,
    /// Whether the charts are the small ones below the lanes of "The whole run".
    pub(crate) is_compact: bool,
}

impl Canvas<'_> {
    pub(crate) fn id(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    fn time_axis(&self) -> Axis {
        let axis = Axis::time(self.axis.end_ns);
        if self.is_compact {
            axis.with_shades(self.bands)
        } else {
            axis.with_faults(self.bands, None)
        }
    }
}

/// The distance between ticks: 1, 2 or 5 times a power of ten, with at most `count_max` ticks up to `max`.
pub(crate) fn round_step(max: u64, count_max: u64) -> u64 {
    let mut power = 1u64;
    loop {
        for factor in [1, 2, 5] {
            let step = power.saturating_mul(factor);
            if max / step <= count_max {
                return step;
            }
        }
        power = power.saturating_mul(10);
    }
}

/// Formats a rate that is given in thousandths per second: `250`, `0.5`.
pub(crate) fn rate_label(milli: u64) -> String {
    match milli % 1_000 {
        0 => text::count(milli / 1_000),
        rest => format!("{}.{}", milli / 1_000, format!("{rest:03}").trim_end_matches('0')),
    }
}

#[cfg(test)]
mod tests {
    use super::{rate_label, round_step};

    #[test]
    fn a_step_is_round_and_gives_few_ticks() {
        let steps = [9, 60, 61, 700_000].map(|max| round_step(max, 6));
        assert_eq!(steps, [2, 10, 10, 200_000]);
        assert_eq!(round_step(u64::MAX, 1) % 10, 0);
    }

    #[test]
    fn a_rate_below_one_keeps_its_decimals() {
        assert_eq!(rate_label(500), "0.5");
        assert_eq!(rate_label(2_000_000), "2,000");
    }
}
