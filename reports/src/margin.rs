//! The margin between an observed value and its bound.
//!
//! Results have both as numbers. Those of older releases have only their texts, which [`quantity`] reads.

use wrack_history::gate::{Measured, Unit};
use wrack_history::run::Slo;
use wrack_history::verdict::Margin;
use wrack_history::{Judgement, duration};

use crate::text;

/// The margin of a guarantee: `4.89 s (97%) left`.
pub(crate) fn of_promise(judgement: &Judgement) -> Option<String> {
    let in_texts = || {
        let (bound, unit) = quantity(judgement.bound.as_ref()?)?;
        let (observed, other) = quantity(judgement.observed.as_ref()?)?;
        (unit == other).then_some(Margin { bound, observed, unit })
    };
    let Margin { bound, observed, unit } = judgement.margin.or_else(in_texts)?;
    Some(described(bound, observed, unit, false))
}

pub(crate) fn of_slo(slo: &Slo) -> Option<String> {
    let Measured { number, unit, higher_is_better, .. } = *slo.measured.as_ref()?;
    Some(described(limit_of(slo)?, number, unit, higher_is_better))
}

/// The limit of an objective, in the unit of its figure.
pub(crate) fn limit_of(slo: &Slo) -> Option<u64> {
    let words = slo.objective.trim_start_matches("at least ").trim_start_matches("at most ");
    slo.limit.or_else(|| {
        let (limit, unit) = quantity(words)?;
        (unit == slo.measured?.unit).then_some(limit)
    })
}

/// The quantity at the beginning of a text, in its smallest unit.
fn quantity(text: &str) -> Option<(u64, Unit)> {
    let first = text.split_whitespace().next()?;
    if let Some(percent) = first.strip_suffix('%') {
        return Some((millionths(percent)?, Unit::PerMillion));
    }
    if let Ok(count) = first.replace(',', "").parse() {
        let unit = text.split_whitespace().nth(1);
        let spelled = unit.and_then(|unit| duration::parse(&format!("{first}{unit}")).ok());
        return Some(spelled.map_or((count, Unit::Count), |ns| (ns, Unit::Ns)));
    }
    let pair: String = text.split_whitespace().take(2).collect();
    let spelled = duration::parse(first).or_else(|_| duration::parse(&pair));
    spelled.ok().map(|ns| (ns, Unit::Ns))
}

/// A percentage with decimals, in millionths.
fn millionths(percent: &str) -> Option<u64> {
    let (whole, decimals) = percent.split_once('.').unwrap_or((percent, ""));
    let decimals: String = decimals.chars().chain("0000".chars()).take(4).collect();
    let (whole, decimals) = (whole.parse::<u64>().ok()?, decimals.parse::<u64>().ok()?);
    Some(whole.checked_mul(10_000)? + decimals)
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
    use wrack_history::Judgement;

    fn of_promise(bound: &str, observed: &str) -> Option<String> {
        let (bound, observed) = (Some(bound.into()), Some(observed.into()));
        super::of_promise(&Judgement { bound, observed, ..Judgement::new("STALE") })
    }

    #[test]
    fn a_margin_is_the_distance_to_the_bound_and_its_share() {
        let cases = [
            ("5s", "0.112 s at most", Some("4.89 s (97%) left")),
            ("5s", "51.744 s", Some("46.7 s (934%) over")),
            ("10", "12 pending", Some("2 (20%) over")),
            ("99.9%", "99.9%", Some("none left")),
            ("5s", "nothing", None),
            ("5s", "12 reads", None),
        ];
        for (bound, observed, margin) in cases {
            assert_eq!(of_promise(bound, observed).as_deref(), margin, "{bound} {observed}");
        }
    }
}
