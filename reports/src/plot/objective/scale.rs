//! The vertical axis of an objective. It always contains the limit.

use wrack_history::gate::Unit;

use crate::plot::round_step;

/// Durations that exceed their limit by this factor get a logarithmic axis, on which the limit stays off the floor.
const LINEAR_FACTOR_MAX: u64 = 20;
const STEPS_MAX: u64 = 3;

/// Ascending round values at equal distances, at least two. The first and the last are the ends of the axis.
pub(crate) struct Scale {
    pub(crate) ticks: Vec<u64>,
    pub(crate) is_logarithmic: bool,
}

impl Scale {
    pub(crate) fn over(values: impl Iterator<Item = u64>, limit: u64, unit: Unit) -> Self {
        let (low, high) =
            values.fold((limit, limit), |(low, high), it| (low.min(it), high.max(it)));
        match unit {
            Unit::Ns if limit > 0 && high / LINEAR_FACTOR_MAX > limit => {
                Self::logarithmic(low.clamp(limit / 100, limit / 2).max(1), high)
            }
            // Shares near 100% differ only in their last digits.
            Unit::PerMillion => Self::linear(low.saturating_sub(1_000), high.max(100)),
            Unit::Ns if high == 0 => Self::linear(0, wrack_history::duration::SECOND),
            Unit::Ns | Unit::Count => Self::linear(0, high.max(1)),
        }
    }

    fn linear(low: u64, high: u64) -> Self {
        let step = round_step(high - low, STEPS_MAX);
        let ticks = (low / step..=high.div_ceil(step)).map(|tick| tick.saturating_mul(step));
        Self { ticks: ticks.collect(), is_logarithmic: false }
    }

    fn logarithmic(low: u64, high: u64) -> Self {
        let (first, last) = (low.ilog10(), (high - 1).ilog10() + 1);
        let step = (last - first).div_ceil(5);
        let powers = (first..last + step).step_by(step as usize);
        Self {
            ticks: powers.map(|power| 10u64.saturating_pow(power)).collect(),
            is_logarithmic: true,
        }
    }

    /// The distance of a value from the top, from 0 to 1.
    pub(crate) fn depth(&self, value: u64) -> f64 {
        let (low, high) = (self.ticks[0], self.ticks[self.ticks.len() - 1]);
        let place = |it: u64| if self.is_logarithmic { (it as f64).log10() } else { it as f64 };
        (place(high) - place(value.clamp(low, high))) / (place(high) - place(low))
    }
}

#[cfg(test)]
mod tests {
    use super::{Scale, Unit};

    #[test]
    fn an_axis_contains_the_limit_and_all_values() {
        let ticks =
            |values: &[u64], limit, unit| Scale::over(values.iter().copied(), limit, unit).ticks;
        assert_eq!(ticks(&[3, 586], 20, Unit::Count), [0, 200, 400, 600]);
        assert_eq!(ticks(&[0], 0, Unit::Count), [0, 1]);
        assert_eq!(ticks(&[1_000_000], 999_000, Unit::PerMillion), [998_000, 999_000, 1_000_000]);
        assert_eq!(ticks(&[0, 1_000_000], 999_000, Unit::PerMillion), [0, 500_000, 1_000_000]);
        assert_eq!(ticks(&[12, 9_000], 50, Unit::Ns), [10, 100, 1_000, 10_000]);
        assert_eq!(ticks(&[u64::MAX], 1, Unit::Ns).last(), Some(&u64::MAX));
    }
}
