//! Reads the times in recorded files.
//!
//! | written | read as |
//! |---|---|
//! | `12000000`, `0.012`, `0,012`, `1.2e-05` | a number; [`Clock`] finds one unit for the whole file |
//! | `2026-05-02 10:00:00,012`, `2026-05-02T10:00:00.012+02:00` | nanoseconds since 1970 |

mod date;
mod unit;

pub use unit::{Clock, UNITS};
use wrack_history::duration::SECOND;
use wrack_history::history::History;
use wrack_history::operation::{Moment, Operation};

use crate::{Assumption, assume};

/// A time as written in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Written {
    /// A whole number.
    Count(u64),
    /// A whole number whose exponent replaces its last digits: `1.77772E+12`.
    Rounded(u64),
    /// A number with a decimal mark: its whole part, and its fraction in billionths.
    Decimal(u64, u32),
    /// A date in nanoseconds since 1970, and whether it names its zone.
    Date(u64, bool),
    /// Nanoseconds.
    Ns(u64),
}

impl Written {
    /// The whole part of the number.
    pub fn number(self) -> u64 {
        match self {
            Self::Count(number) | Self::Rounded(number) | Self::Ns(number) => number,
            Self::Decimal(number, _) | Self::Date(number, _) => number,
        }
    }

    /// The nanoseconds of this time if numbers have this unit; `None` beyond 292 years.
    pub(crate) fn in_unit(self, unit_ns: u64) -> Option<u64> {
        let fraction = match self {
            Self::Date(ns, _) | Self::Ns(ns) => return Some(ns),
            Self::Decimal(_, billionths) => u64::from(billionths) * unit_ns / SECOND,
            Self::Count(_) | Self::Rounded(_) => 0,
        };
        self.number().checked_mul(unit_ns)?.checked_add(fraction).filter(|ns| *ns < NEVER)
    }
}

/// Programs write the largest signed integer for an operation that never returned.
const NEVER: u64 = i64::MAX as u64;

/// Other texts that stand for no time. The date is the zero value of Go.
const NO_TIME: [&str; 9] =
    ["", "nil", "null", "nan", "nat", "inf", "+inf", "infinity", "0001-01-01T00:00:00Z"];

/// The time of an event, if it has one.
///
/// Bounds: from 1970 on, with nine decimal places.
/// Errors: the text is not a time, or more text follows the time.
pub(crate) fn of_event(text: &str) -> Result<Option<Written>, String> {
    if let Ok(count) = text.parse() {
        return Ok((count < NEVER).then_some(Written::Count(count)));
    }
    let text = text.trim().trim_matches('"').trim();
    if let Some(time) = number(text) {
        return Ok((time.number() < NEVER).then_some(time));
    }
    let is_negative = text.strip_prefix('-').and_then(number).is_some();
    if is_negative || NO_TIME.iter().any(|word| text.eq_ignore_ascii_case(word)) {
        return Ok(None);
    }
    match date::read(text) {
        Some((time, "")) => Ok(Some(time)),
        Some((_, rest)) => Err(format!(
            "\"{rest}\" at the end of the date {text} is not understood: write a zone as Z or +02:00"
        )),
        None => Err(format!(
            "{text} is not a time: write nanoseconds (12000000), seconds with a fraction (0.012) or a \
             date (2026-05-02T10:00:00.012Z)"
        )),
    }
}

/// Reads a decimal number exactly, because floating point would merge close times.
fn number(text: &str) -> Option<Written> {
    /// More places than a time can have, before or after the decimal mark.
    const EXPONENT_MAX: u32 = 400;
    let (digits, exponent) = match text.split_once(['e', 'E']) {
        Some((digits, exponent)) => (digits, exponent.parse::<i32>().ok()?),
        None => (text, 0),
    };
    let (whole, fraction) = digits.split_once(['.', ',']).unwrap_or((digits, ""));
    let all = || whole.bytes().chain(fraction.bytes());
    let is_number = all().next().is_some() && all().all(|byte| byte.is_ascii_digit());
    if !is_number || exponent.unsigned_abs() > EXPONENT_MAX {
        return None;
    }
    let places = whole.len() as i64 + i64::from(exponent);
    let mut digits = all().chain(std::iter::repeat(b'0')).take((places + 9).max(0) as usize);
    let billionths = digits.try_fold(0_u128, |number, digit| {
        number.checked_mul(10)?.checked_add((digit - b'0').into())
    })?;
    let count = u64::try_from(billionths / u128::from(SECOND)).ok()?;
    Some(match i64::from(exponent) - fraction.len() as i64 {
        0 => Written::Count(count),
        1.. => Written::Rounded(count),
        _ => Written::Decimal(count, (billionths % u128::from(SECOND)) as u32),
    })
}

/// The date and time at the start of a text, such as a log line, in nanoseconds since 1970.
pub fn date(text: &str) -> Option<u64> {
    date::read(text).map(|(time, _)| time.number())
}

/// If the first time is later than this, all times become relative to it.
const LATE_NS: u64 = 3_600 * SECOND;

/// Makes times relative to the first one if they start late, and says so.
pub(crate) fn count_from_first(history: &mut History) -> Option<Assumption> {
    let first = moments(history).map(|one| one.ns).min().filter(|first| *first > LATE_NS)?;
    moments(history).for_each(|one| one.ns -= first);
    let seconds = format!("{}.{:09}", first / SECOND, first % SECOND);
    let seconds = seconds.trim_end_matches('0').trim_end_matches('.');
    let words = format!("times are shown relative to the first event, recorded at {seconds} s");
    Some(assume("origin", seconds, words))
}

/// Multiplies all times.
pub fn multiply(history: &mut History, factor: u64) {
    moments(history).for_each(|one| one.ns = one.ns.saturating_mul(factor).min(NEVER));
}

/// All recorded moments of a history.
fn moments(history: &mut History) -> impl Iterator<Item = &mut Moment> {
    let operations = history.operations.iter_mut();
    let of_operations = operations.flat_map(|one| [&mut one.invoke, &mut one.complete]);
    let of_nemesis = history.nemesis.iter_mut().map(|event| &mut event.at);
    of_operations.chain(of_nemesis).filter(|moment| **moment != Moment::NEVER)
}

/// The median duration in a sample of the operations that ended ok.
fn usual_duration(operations: &[Operation]) -> u64 {
    const SAMPLE: usize = 500;
    let sample = operations.iter().step_by(operations.len() / SAMPLE + 1).filter(|one| one.is_ok());
    let mut durations: Vec<u64> =
        sample.map(|one| one.complete.ns.saturating_sub(one.invoke.ns)).collect();
    durations.sort_unstable();
    durations.get(durations.len().saturating_sub(1) / 2).copied().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str, expected: Written) {
        assert_eq!(of_event(text), Ok(Some(expected)), "{text}");
    }

    #[test]
    fn numbers_are_read_exactly_in_all_notations() {
        check("\" 12 \"", Written::Count(12));
        check("1.5", Written::Decimal(1, 500_000_000));
        check(",25", Written::Decimal(0, 250_000_000));
        check("3.1e-05", Written::Decimal(0, 31_000));
        check("1e-12", Written::Decimal(0, 0));
        check("1777716000012000001.0", Written::Decimal(1_777_716_000_012_000_001, 0));
        check("1.777716000012e+12", Written::Count(1_777_716_000_012));
        check("1,77772E+12", Written::Rounded(1_777_720_000_000));
        for none in ["nil", "-1", "NaN", "9223372036854775807"] {
            assert_eq!(of_event(none), Ok(None));
        }
    }

    #[test]
    fn dates_are_read_with_their_zones() {
        let moment = 1_777_716_000_012_000_000;
        for date in [
            "2026-05-02 10:00:00,012{GMT}",
            "2026-05-02T10:00:00.012Z",
            "2026-05-02 10:00:00.012 UTC",
            "\"2026-05-02T12:00:00.012+02:00[Europe/Rome]\"",
            "2026/05/02 04:30:00.012000000-0530",
            "2026-05-02 19:00:00.012 +0900 JST m=+0.000012345",
            "2026-05-02 07:00:00.012 -0300 -03",
            "2026-05-02 1:00:00.012 PM GMT+3",
            "2026-05-02 12:00:00.012 am -10",
        ] {
            check(date, Written::Date(moment, true));
        }
        check("2000-02-29 00:00:00", Written::Date(951_782_400 * SECOND, false));
    }

    #[test]
    fn text_that_is_left_over_is_an_error() {
        for wrong in ["later", "12ms", "1,234,567", "1.5.2", "2026-02-30 10:00:00", "é2026-05-02"]
        {
            assert!(of_event(wrong).unwrap_err().contains("is not a time"), "{wrong}");
        }
        for rest in ["CEST", "+2 hours", "o'clock", "+99:00"] {
            let error = of_event(&format!("2026-05-02 10:00:00 {rest}")).unwrap_err();
            assert!(error.contains("at the end of the date"), "{error}");
        }
    }
}
