//! The bounds of guarantees and the limits of SLOs, which the first releases stored only as texts.

use wrack_history::gate::Unit;
use wrack_history::run::Slo;
use wrack_history::verdict::Margin;
use wrack_history::{Run, duration};

/// Adds the numbers that a run lacks and its texts contain.
pub(crate) fn add_numbers(run: &mut Run) {
    for judgement in run.judgements.iter_mut().filter(|one| one.margin.is_none()) {
        let texts = judgement.bound.as_deref().zip(judgement.observed.as_deref());
        judgement.margin = texts.and_then(|(bound, observed)| margin(bound, observed));
    }
    for slo in run.slos.iter_mut().filter(|slo| slo.limit.is_none()) {
        slo.limit = limit(slo);
    }
}

fn margin(bound: &str, observed: &str) -> Option<Margin> {
    let (bound, unit) = quantity(bound)?;
    let (observed, other) = quantity(observed)?;
    (unit == other).then_some(Margin { bound, observed, unit })
}

fn limit(slo: &Slo) -> Option<u64> {
    let words = slo.objective.trim_start_matches("at least ").trim_start_matches("at most ");
    let (limit, unit) = quantity(words)?;
    (unit == slo.measured?.unit).then_some(limit)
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
    let whole = whole.parse::<u64>().ok()?;
    let decimals = decimals.parse::<u64>().ok()?;
    Some(whole.checked_mul(10_000)? + decimals)
}

#[cfg(test)]
mod tests {
    use wrack_history::duration::MILLISECOND;

    use super::{Unit, margin};

    #[test]
    fn texts_with_the_same_unit_become_a_margin() {
        let cases = [
            ("5s", "0.112 s at most", Some((5_000 * MILLISECOND, 112 * MILLISECOND, Unit::Ns))),
            ("5s", "51.744 s", Some((5_000 * MILLISECOND, 51_744 * MILLISECOND, Unit::Ns))),
            ("10", "12 pending", Some((10, 12, Unit::Count))),
            ("99.9%", "99.9%", Some((999_000, 999_000, Unit::PerMillion))),
            ("5s", "nothing", None),
            ("5s", "12 reads", None),
        ];
        for (bound, observed, expected) in cases {
            let found = margin(bound, observed).map(|one| (one.bound, one.observed, one.unit));
            assert_eq!(found, expected, "{bound} {observed}");
        }
    }
}
