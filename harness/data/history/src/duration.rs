//! Parses and formats durations. Internally, time is `u64` virtual nanoseconds.

use std::ops::Range;

use crate::words::decimal;

/// Nanoseconds in a microsecond.
pub const MICROSECOND: u64 = 1_000;
/// Nanoseconds in a millisecond.
pub const MILLISECOND: u64 = 1_000_000;
/// Nanoseconds in a second.
pub const SECOND: u64 = 1_000_000_000;
/// Nanoseconds in a minute.
pub const MINUTE: u64 = 60 * SECOND;

/// The significant digits of a duration that people read.
const DIGITS: u32 = 3;

const UNITS: [(&str, u64); 6] = [
    ("ns", 1),
    ("us", MICROSECOND),
    ("ms", MILLISECOND),
    ("s", SECOND),
    ("m", MINUTE),
    ("h", 3_600 * SECOND),
];

/// The start of a range of times, and every time in it that is a whole number of steps later.
///
/// Use it instead of `step_by`, whose `usize` holds only 4.29 s on a 32-bit target such as WebAssembly.
///
/// # Panics
/// If the step is 0.
pub fn every(step_ns: u64, times: Range<u64>) -> impl Iterator<Item = u64> + Clone {
    let count = times.end.saturating_sub(times.start).div_ceil(step_ns);
    (0..count).map(move |step| times.start + step * step_ns)
}

/// Reads `10s`, `1.5ms` or `250us` as nanoseconds.
///
/// Bounds: below 2^63 ns (292 years), so that a signed duration always fits.
/// Errors: a text that describes what is wrong with the number or the unit.
pub fn parse(text: &str) -> Result<u64, String> {
    let split = text
        .find(|c: char| !(c.is_ascii_digit() || c == '.'))
        .ok_or_else(|| format!("a duration needs a unit: \"{text}s\" or \"{text}ms\""))?;
    let (number, unit) = (&text[..split], text[split..].trim());
    let scale = unit_ns(unit)
        .ok_or_else(|| format!("unknown unit \"{unit}\": use ns, us, ms, s, m or h"))?;
    scaled(number, scale).ok_or_else(|| {
        format!("\"{text}\" is not a duration: write a number and a unit, such as \"150ms\"")
    })
}

/// The nanoseconds in one of the units that [`parse`] accepts.
pub fn unit_ns(name: &str) -> Option<u64> {
    UNITS.iter().find(|(unit, _)| *unit == name).map(|(_, ns)| *ns)
}

/// Reads a duration of one or more terms, such as `1m30s`, as other programs write it.
///
/// `scale_of` returns the nanoseconds in each unit of that program's format.
pub fn parse_terms(mut text: &str, scale_of: impl Fn(&str) -> Option<u64>) -> Option<u64> {
    let is_numeric = |letter: char| letter.is_ascii_digit() || letter == '.';
    let mut total_ns = 0_u64;
    loop {
        let (number, rest) = text.split_at(text.find(|letter| !is_numeric(letter))?);
        let (unit, rest) = rest.split_at(rest.find(is_numeric).unwrap_or(rest.len()));
        total_ns = total_ns.checked_add(scaled(number, scale_of(unit)?)?)?;
        if rest.is_empty() {
            return Some(total_ns);
        }
        text = rest;
    }
}

/// Reads a decimal number times `scale` without floating point, rounded down.
pub fn scaled(number: &str, scale: u64) -> Option<u64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
    let mut total = whole.parse::<u64>().ok()?.checked_mul(scale)?;
    if fraction.is_empty() || fraction.len() > 18 || !fraction.bytes().all(|b| b.is_ascii_digit()) {
        return None;
    }
    let part = fraction.parse::<u128>().ok()? * u128::from(scale);
    total = total.checked_add((part / 10u128.pow(fraction.len() as u32)) as u64)?;
    (total < 1 << 63).then_some(total)
}

/// Reads a duration that can have a sign: `-2s`, `+250ms`, `1s`.
pub fn parse_signed(text: &str) -> Result<i64, String> {
    match text.strip_prefix('-') {
        Some(rest) => parse(rest).map(|ns| -(ns as i64)),
        None => parse(text.strip_prefix('+').unwrap_or(text)).map(|ns| ns as i64),
    }
}

/// Writes a duration in the largest unit that is not larger than it: `1.5s`, `150ms`, `0s`.
pub fn format(ns: u64) -> String {
    let (number, unit) = in_largest_unit(ns);
    number + unit
}

/// A duration as an exact decimal number in the largest unit that is not larger than it.
pub fn in_largest_unit(ns: u64) -> (String, &'static str) {
    let (unit, scale) = match ns {
        0 | SECOND.. => ("s", SECOND),
        1..MICROSECOND => ("ns", 1),
        MICROSECOND..MILLISECOND => ("us", MICROSECOND),
        MILLISECOND..SECOND => ("ms", MILLISECOND),
    };
    (decimal(ns, scale.ilog10()), unit)
}

/// Writes a duration for people, rounded: `1.23 ms`, `18 ms`, `29.5 s`, `10 min`.
pub fn short(ns: u64) -> String {
    spelled(readable(ns))
}

/// As [`short`], with more digits where rounding would reach or cross the limit. A duration that equals the limit is exact.
pub fn beside(ns: u64, limit_ns: u64) -> String {
    let finer = (DIGITS..=u64::MAX.ilog10()).map(|digits| rounded(ns, digits));
    let mut choices = [readable(ns)].into_iter().chain(finer);
    spelled(choices.find(|shown| shown.cmp(&limit_ns) == ns.cmp(&limit_ns)).unwrap_or(ns))
}

fn readable(ns: u64) -> u64 {
    match long_unit(ns) {
        Some((_, tenth)) => nearest(ns, tenth),
        None if (10 * MILLISECOND..SECOND).contains(&ns) => nearest(ns, MILLISECOND),
        None => rounded(ns, DIGITS),
    }
}

/// The unit for a duration of two minutes or more, and a tenth of that unit.
fn long_unit(ns: u64) -> Option<(&'static str, u64)> {
    [("h", 6 * MINUTE), ("min", 6 * SECOND)].into_iter().find(|(_, tenth)| ns >= 20 * tenth)
}

fn rounded(ns: u64, digits: u32) -> u64 {
    nearest(ns, 10u64.pow(ns.checked_ilog10().unwrap_or(0).saturating_sub(digits - 1)))
}

fn nearest(ns: u64, step: u64) -> u64 {
    ns.saturating_add(step / 2) / step * step
}

/// Writes a duration exactly.
fn spelled(ns: u64) -> String {
    if let Some((unit, tenth)) = long_unit(ns).filter(|(_, tenth)| ns.is_multiple_of(*tenth)) {
        return format!("{} {unit}", (ns / tenth) as f64 / 10.0);
    }
    let (number, unit) = in_largest_unit(ns);
    format!("{number} {unit}")
}

/// Formats a point in time for a sentence, in milliseconds: `12.031 s`. The first tenth of a second
/// is shown in microseconds, `0.000104 s`, because a whole history can fit into it.
pub fn seconds(ns: u64) -> String {
    let us = ns / MICROSECOND;
    match us {
        1..100_000 if !us.is_multiple_of(1_000) => format!("0.{us:06} s"),
        _ => format!("{}.{:03} s", us / 1_000_000, us / 1_000 % 1_000),
    }
}

#[cfg(test)]
mod tests {
    use super::{SECOND, beside, every, format, parse, parse_signed, seconds, short};

    #[test]
    fn steps_start_with_the_range_and_stay_in_it() {
        let times = |start, end| Vec::from_iter(every(5 * SECOND, start..end));
        assert_eq!(times(1, 10 * SECOND + 1), [1, 5 * SECOND + 1]);
        assert_eq!(times(0, 10 * SECOND + 1), [0, 5 * SECOND, 10 * SECOND]);
        assert!(times(SECOND, SECOND).is_empty());
        assert!(times(SECOND, 0).is_empty());
    }

    #[test]
    fn a_duration_is_rounded_for_people() {
        let texts = [0, 9, 1_234, 37_846_000, 9_996_000, 999_600_000, 120_031_900_000].map(short);
        assert_eq!(texts, ["0 s", "9 ns", "1.23 us", "38 ms", "10 ms", "1 s", "2 min"]);
        let long = [119, 305, 7_199, 9_000].map(|seconds| short(seconds * SECOND));
        assert_eq!(long, ["119 s", "5.1 min", "2 h", "2.5 h"]);
    }

    #[test]
    fn a_duration_stays_on_its_side_of_a_limit() {
        let texts = [37_846_000, 999_640_000, SECOND, SECOND + 1].map(|ns| beside(ns, SECOND));
        assert_eq!(texts, ["38 ms", "999.6 ms", "1 s", "1.000000001 s"]);
        assert_eq!(beside(301 * SECOND, 300 * SECOND), "301 s");
        assert_eq!(beside(1_234_400, 1_233_000), "1.234 ms");
        assert_eq!(beside(1_234_400, 1_234_400), "1.2344 ms");
    }

    #[test]
    fn a_duration_reads_back_as_it_was_written() {
        for text in ["0s", "1ns", "1.5ms", "150ms", "10s", "90s", "2.000000001s", "7us"] {
            assert_eq!(format(parse(text).unwrap()), text);
        }
        assert_eq!(format(parse("2m").unwrap()), "120s");
        assert_eq!(parse_signed("-250ms"), Ok(-250_000_000));
    }

    #[test]
    fn a_duration_without_unit_or_number_is_refused_with_the_reason() {
        assert!(parse("10").unwrap_err().contains("needs a unit"));
        assert!(parse("10 parsecs").unwrap_err().contains("unknown unit \"parsecs\""));
        assert!(parse("1.2.3s").is_err());
        assert!(parse("ms").is_err());
        assert!(parse("99999999999h").is_err());
    }

    #[test]
    fn a_point_in_time_is_written_to_the_millisecond_but_for_the_first() {
        assert_eq!(seconds(12_031_900_000), "12.031 s");
        assert_eq!(seconds(793_628_000), "0.793 s");
        assert_eq!(seconds(20_000_000), "0.020 s");
        assert_eq!(seconds(104_999), "0.000104 s");
    }
}
