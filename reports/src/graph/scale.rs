//! The value axis of a chart, and how its values are written.

use wrack_history::duration::SECOND;
use wrack_history::gate::Unit;
use wrack_history::objective_chart::Points;

use crate::plot::time::tick_label;
use crate::plot::{rate_label, round_step};
use crate::text;

/// Durations that exceed their limit by this factor get a logarithmic scale, which keeps the limit visible.
const LINEAR_FACTOR_MAX: i64 = 20;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Quantity {
    /// Thousandths per second.
    Rate,
    Ns,
    Count,
    PerMillion,
}

/// At least two ascending round values, drawn at equal distances from one end of the axis to the other.
pub(crate) struct Scale {
    pub(crate) ticks: Vec<i64>,
    pub(crate) is_logarithmic: bool,
    pub(super) quantity: Quantity,
}

impl From<Unit> for Quantity {
    fn from(unit: Unit) -> Self {
        match unit {
            Unit::Ns => Self::Ns,
            Unit::Count => Self::Count,
            Unit::PerMillion => Self::PerMillion,
        }
    }
}

impl Quantity {
    /// A measured value with its unit. It is rounded, but never across the limit.
    pub(crate) fn rounded(self, value: i64, limit: Option<i64>) -> String {
        let size = value.unsigned_abs();
        let limit = limit.map(i64::unsigned_abs);
        let words = match self {
            Self::PerMillion => text::quantity(size, Unit::PerMillion, limit),
            _ if size == 0 => "0".into(),
            Self::Ns => text::quantity(size, Unit::Ns, limit),
            Self::Count => text::count(size),
            Self::Rate => format!("{}/s", rate_label(size)),
        };
        if value < 0 { format!("−{words}") } else { words }
    }

    /// The lowest and the highest value of a series: `2 ms to 1.5 s`.
    pub(crate) fn range(self, points: &Points, limit: Option<i64>) -> String {
        let values = points.iter().filter_map(|(_, value)| *value);
        let ends = [values.clone().min(), values.max()].into_iter().flatten();
        let mut ends = Vec::from_iter(ends.map(|value| self.rounded(value, limit)));
        ends.dedup();
        ends.join(" to ")
    }

    /// A limit or a tick, with all its digits.
    pub(crate) fn exact(self, value: i64) -> String {
        self.rounded(value, Some(value))
    }
}

impl Scale {
    /// A linear scale that includes zero and all values.
    pub(crate) fn from_zero(values: impl IntoIterator<Item = i64>, quantity: Quantity) -> Self {
        let (low, high) = extremes(values, 0);
        match quantity {
            _ if low < high => Self::linear(low, high, quantity),
            Quantity::Ns => Self::linear(0, signed(SECOND), quantity),
            Quantity::PerMillion => Self::linear(0, 1_000_000, quantity),
            Quantity::Rate | Quantity::Count => Self::linear(0, 1, quantity),
        }
    }

    /// A scale that shows how far non-negative values are from their limit.
    pub(crate) fn around(values: impl IntoIterator<Item = i64>, limit: i64, unit: Unit) -> Self {
        let (low, high) = extremes(values, limit);
        match unit {
            Unit::Ns if limit > 0 && high / LINEAR_FACTOR_MAX > limit => {
                Self::logarithmic(low.clamp(limit / 100, limit / 2), high, 5, Quantity::Ns)
            }
            // Percentages near 100% differ only in their last digits.
            Unit::PerMillion => Self::linear((low - 1_000).max(0), high.max(100), unit.into()),
            Unit::Ns | Unit::Count => Self::from_zero([high], unit.into()),
        }
    }

    /// Zero, a middle and a top that is close above `high`.
    pub(crate) fn halves(high: i64, quantity: Quantity) -> Self {
        let high = high.max(1).unsigned_abs();
        let top = signed(high.next_multiple_of(2 * round_step(high, 10)));
        Self { ticks: vec![0, top / 2, top], is_logarithmic: false, quantity }
    }

    pub(crate) fn logarithmic(low: i64, high: i64, steps_max: u32, quantity: Quantity) -> Self {
        let first = low.max(1).ilog10();
        let last = (high - 1).max(1).ilog10().max(first) + 1;
        let step = (last - first).div_ceil(steps_max);
        let powers = (first..last + step).step_by(step as usize);
        let ticks = powers.map(|power| 10i64.saturating_pow(power)).collect();
        Self { ticks, is_logarithmic: true, quantity }
    }

    fn linear(low: i64, high: i64, quantity: Quantity) -> Self {
        let step = signed(round_step(high.abs_diff(low), 3));
        let multiples = low.div_euclid(step)..=(high - 1).div_euclid(step) + 1;
        let ticks = multiples.map(|multiple| multiple.saturating_mul(step)).collect();
        Self { ticks, is_logarithmic: false, quantity }
    }

    /// The position of a value, from 0 at the first tick to 1 at the last.
    pub(crate) fn fraction(&self, value: i64) -> f64 {
        let place = |value: i64| {
            if self.is_logarithmic { libm::log10(value as f64) } else { value as f64 }
        };
        let bottom = self.ticks[0];
        let value = value.clamp(bottom, self.top());
        (place(value) - place(bottom)) / (place(self.top()) - place(bottom))
    }

    pub(super) fn top(&self) -> i64 {
        self.ticks[self.ticks.len() - 1]
    }

    pub(super) fn label(&self, tick: usize) -> String {
        let value = self.ticks[tick];
        // Ticks are round in seconds, and only some of them would be round in minutes.
        if self.quantity == Quantity::Ns && value >= signed(SECOND) {
            return tick_label(value.unsigned_abs());
        }
        self.quantity.exact(value)
    }
}

pub(crate) fn signed(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

/// The lowest and the highest of the values and `included`.
fn extremes(values: impl IntoIterator<Item = i64>, included: i64) -> (i64, i64) {
    let widen = |(low, high): (i64, i64), value| (low.min(value), high.max(value));
    values.into_iter().fold((included, included), widen)
}

#[cfg(test)]
mod tests {
    use super::{Quantity, Scale, Unit};

    #[test]
    fn a_scale_contains_the_limit_and_all_values() {
        let ticks = |values: &[i64], limit, unit| Scale::around(values.to_vec(), limit, unit).ticks;
        assert_eq!(ticks(&[3, 586], 20, Unit::Count), [0, 200, 400, 600]);
        assert_eq!(ticks(&[0], 0, Unit::Count), [0, 1]);
        assert_eq!(ticks(&[1_000_000], 999_000, Unit::PerMillion), [998_000, 999_000, 1_000_000]);
        assert_eq!(ticks(&[0, 1_000_000], 999_000, Unit::PerMillion), [0, 500_000, 1_000_000]);
        assert_eq!(ticks(&[12, 9_000], 50, Unit::Ns), [10, 100, 1_000, 10_000]);
        assert_eq!(ticks(&[i64::MAX], 1, Unit::Ns).last(), Some(&i64::MAX));
    }

    #[test]
    fn negative_values_are_below_zero() {
        assert_eq!(Scale::from_zero([-250, 900], Quantity::Count).ticks, [-500, 0, 500, 1_000]);
        assert_eq!(Scale::from_zero([i64::MIN, i64::MAX], Quantity::Count).fraction(0), 0.5);
        assert_eq!(Quantity::Ns.exact(-250_000_000), "−250 ms");
    }
}
