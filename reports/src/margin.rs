//! The margin between an observed value and its bound.

use wrack_history::Judgement;
use wrack_history::gate::{Measured, Unit};
use wrack_history::run::Slo;
use wrack_history::verdict::Margin;

use crate::text;

/// The margin of a guarantee: `4.89 s (97%) left`.
pub(crate) fn of_promise(judgement: &Judgement) -> Option<String> {
    let Margin { bound, observed, unit } = judgement.margin?;
    Some(described(bound, observed, unit, false))
}

pub(crate) fn of_slo(slo: &Slo) -> Option<String> {
    let Measured { number, unit, higher_is_better, .. } = *slo.measured.as_ref()?;
    Some(described(slo.limit?, number, unit, higher_is_better))
}

fn described(bound: u64, observed: u64, unit: Unit, higher_is_better: bool) -> String {
    let (better, worse) = if higher_is_better { (observed, bound) } else { (bound, observed) };
    let distance = better.abs_diff(worse);
    let side = match better.cmp(&worse) {
        std::cmp::Ordering::Less if higher_is_better => "short",
        std::cmp::Ordering::Less => "over",
        std::cmp::Ordering::Equal => return "none left".into(),
        std::cmp::Ordering::Greater => "left",
    };
    let amount = match unit {
        Unit::Ns => text::short_duration(distance),
        Unit::Count => text::count(distance),
        Unit::PerMillion => {
            return format!("{}.{:02} points {side}", distance / 10_000, distance % 10_000 / 100);
        }
    };
    let share = (bound > 0 && distance / bound.max(1) < 100)
        .then(|| format!(" ({}%)", u128::from(distance) * 100 / u128::from(bound)));
    format!("{amount}{} {side}", share.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use wrack_history::duration::MILLISECOND;

    use super::{Unit, described};

    #[test]
    fn a_margin_is_the_distance_to_the_bound_and_its_share() {
        let cases = [
            (5_000 * MILLISECOND, 112 * MILLISECOND, Unit::Ns, "4.89 s (97%) left"),
            (5_000 * MILLISECOND, 51_744 * MILLISECOND, Unit::Ns, "46.7 s (934%) over"),
            (10, 12, Unit::Count, "2 (20%) over"),
            (999_000, 999_000, Unit::PerMillion, "none left"),
        ];
        for (bound, observed, unit, margin) in cases {
            assert_eq!(described(bound, observed, unit, false), margin);
        }
    }
}
