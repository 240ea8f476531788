//! The horizontal axis of a chart, with the faults that are shaded on it.

use std::fmt;

use wrack_history::duration::SECOND;
use wrack_history::sort::OrderBy;

use super::scale::Scale;
use crate::plot::band::Band;
use crate::plot::round_step;

/// The length of an axis that is not over time.
pub(crate) const LENGTH: u64 = 10_000;
/// How many characters fit across any plot, and across a plot that `graph.css` treats as wide.
pub(super) const NARROW_CHARS: f64 = 36.0;
pub(super) const WIDE_CHARS: f64 = 100.0;
/// With more faults, overlapping shades are merged and have no tooltips.
const NAMED_SHADES_MAX: usize = 12;

/// A position or a length, relative to the plot.
#[derive(Clone, Copy)]
pub(super) struct Percent(pub(super) f64);

#[derive(Clone, Default)]
pub(crate) struct Axis {
    /// Positions go from 0 to here: nanoseconds since the start of the run, or else [`LENGTH`].
    pub(super) end: u64,
    pub(super) is_time: bool,
    pub(super) title: String,
    pub(super) ticks: Vec<Label>,
    pub(super) shades: Vec<Shade>,
    pub(super) shade_labels: Vec<Label>,
}

#[derive(Clone)]
pub(super) struct Label {
    pub(super) x: Percent,
    pub(super) text: String,
    pub(super) class: &'static str,
}

#[derive(Clone)]
pub(super) struct Shade {
    pub(super) x: Percent,
    pub(super) width: Percent,
    pub(super) tooltip: String,
}

impl Axis {
    /// The time since the start of a run. All its labels are instants, in seconds.
    pub(crate) fn time(end_ns: u64) -> Self {
        let mut axis = Self { end: end_ns.max(1), is_time: true, ..Self::default() };
        let step_ns = round_step(axis.end, 12);
        let narrow_step_ns = round_step(axis.end, 4).next_multiple_of(step_ns);
        for ns in (0..=axis.end / step_ns).map(|index| index * step_ns) {
            let class = if ns.is_multiple_of(narrow_step_ns) { "" } else { "if-wide" };
            axis.ticks.push(Label { x: axis.percent(ns), text: instant(ns), class });
        }
        axis
    }

    /// An axis with labels at ascending positions. A label without room moves to a second row.
    pub(crate) fn labelled(title: String, labels: impl Iterator<Item = (u64, String)>) -> Self {
        let mut axis = Self { end: LENGTH, title, ..Self::default() };
        let mut free_from = [f64::MIN; 2];
        for (at, text) in labels {
            let x = axis.percent(at);
            let half = text_width(&text, NARROW_CHARS) / 2.0;
            if let Some(row) = free_from.iter().position(|from| *from <= x.0 - half) {
                free_from[row] = x.0 + half;
                axis.ticks.push(Label { x, text, class: ["", "second-row"][row] });
            }
        }
        axis
    }

    /// A value scale laid out horizontally; see [`position`].
    pub(crate) fn of_scale(title: String, scale: &Scale) -> Self {
        let ticks = scale.ticks.iter().enumerate();
        Self::labelled(
            title,
            ticks.map(|(tick, value)| (position(scale, *value), scale.label(tick))),
        )
    }

    /// For a chart that sits directly above another chart with the same axis.
    pub(crate) fn without_ticks(self) -> Self {
        Self { ticks: Vec::new(), ..self }
    }

    pub(crate) fn with_shades(mut self, faults: &[Band]) -> Self {
        let mut faults = Vec::from_iter(faults.iter().filter(|fault| fault.from_ns < self.end));
        faults.order_by(|fault| fault.from_ns);
        let is_crowded = faults.len() > NAMED_SHADES_MAX;
        for fault in faults {
            let (x, width) = self.extent(fault.from_ns, fault.to_ns);
            let tooltip = if is_crowded { String::new() } else { fault.name() };
            match self.shades.last_mut() {
                Some(last) if is_crowded && x.0 <= last.x.0 + last.width.0 => {
                    last.width.0 = last.width.0.max(x.0 + width.0 - last.x.0);
                }
                _ => self.shades.push(Shade { x, width, tooltip }),
            }
        }
        self
    }

    /// Shades the faults, and labels as many as fit. The fault with the label `blamed` comes first.
    pub(crate) fn with_faults(mut self, faults: &[Band], blamed: Option<&str>) -> Self {
        let is_blamed = |fault: &Band| blamed == Some(fault.label.as_str());
        let mut ranked = Vec::from_iter(faults.iter().filter(|fault| fault.from_ns < self.end));
        ranked.order_by(|fault| !is_blamed(fault));
        for fault in ranked {
            let x = self.percent(fault.from_ns);
            let width = text_width(&fault.label, NARROW_CHARS);
            if self.shade_labels.iter().all(|other| (other.x.0 - x.0).abs() >= width) {
                let class = if is_blamed(fault) { "blamed" } else { "" };
                self.shade_labels.push(Label { x, text: fault.label.clone(), class });
            }
        }
        self.with_shades(faults)
    }

    pub(super) fn percent(&self, at: u64) -> Percent {
        Percent(at.min(self.end) as f64 * 100.0 / self.end as f64)
    }

    /// The position and the width of a span. Even an instant is wide enough to see.
    pub(super) fn extent(&self, from: u64, to: u64) -> (Percent, Percent) {
        const WIDTH_MIN: f64 = 0.25;
        let x = self.percent(from).0.min(100.0 - WIDTH_MIN);
        (Percent(x), Percent((self.percent(to).0 - x).max(WIDTH_MIN)))
    }
}

/// Where a value lies on [`Axis::of_scale`].
pub(crate) fn position(scale: &Scale, value: i64) -> u64 {
    (scale.fraction(value) * LENGTH as f64).round() as u64
}

/// A round time since the start of a run: `0.5 s`, `120 s`.
pub(crate) fn instant(ns: u64) -> String {
    format!("{} s", ns as f64 / SECOND as f64)
}

/// The width of a text and a space, in percent of a plot that holds `chars` characters.
pub(super) fn text_width(text: &str, chars: f64) -> f64 {
    (text.chars().count() + 1) as f64 * 100.0 / chars
}

impl fmt::Display for Percent {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "{}%", (self.0 * 100.0).round() / 100.0)
    }
}

#[cfg(test)]
mod tests {
    use super::{Axis, SECOND};

    #[test]
    fn a_narrow_time_axis_has_few_labels_in_one_unit() {
        let ticks = Axis::time(2 * SECOND + SECOND / 2).ticks;
        assert_eq!(ticks[1].text, "0.2 s");
        let narrow = ticks.iter().filter(|tick| tick.class.is_empty());
        assert_eq!(Vec::from_iter(narrow.map(|tick| tick.text.as_str())), ["0 s", "1 s", "2 s"]);
    }
}
