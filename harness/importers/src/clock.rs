//! Converts the times in recorded files to nanoseconds.
//!
//! | written | read as |
//! |---|---|
//! | `12000000` | nanoseconds, unless [`settle`] finds another unit for the whole file |
//! | `0.012` | seconds; if all numbers of a file end in `.0`, they are whole numbers |
//! | `2026-05-02 10:00:00,012`, `2026-05-02T10:00:00.012+02:00` | nanoseconds since 1970 |

use chrono::NaiveDate;
use wrack_history::duration::{MICROSECOND, MILLISECOND, SECOND, scaled};
use wrack_history::history::History;
use wrack_history::operation::Moment;

/// A time as written in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Written {
    /// A whole number. Its unit depends on the other times of the file.
    Count(u64),
    /// A number with a fraction, or a date: its unit is known.
    Ns(u64),
    /// A whole number of seconds, written as `12.0`. Some programs write all numbers with a decimal
    /// point.
    Pointed(u64),
}

impl Written {
    /// The number in its original unit.
    pub fn number(self) -> u64 {
        match self {
            Self::Count(number) | Self::Ns(number) | Self::Pointed(number) => number,
        }
    }
}

/// Reads a time; `None` if the text is not a time.
///
/// Bounds: from 1970 on, with a resolution of one nanosecond.
pub fn read(text: &str) -> Option<Written> {
    let text = text.trim().trim_matches('"').trim();
    if let Ok(count) = text.parse() {
        return Some(Written::Count(count));
    }
    if let Some((whole, fraction)) = text.split_once('.')
        && whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit())
    {
        let is_whole = fraction.bytes().all(|byte| byte == b'0');
        let ns = scaled(text, SECOND);
        return match is_whole {
            // The number is too large for seconds, so its unit is not known yet.
            true => ns.map(Written::Pointed).or_else(|| Some(Written::Count(whole.parse().ok()?))),
            false => ns.map(Written::Ns),
        };
    }
    // A large number with an exponent, as spreadsheets and data frames write it.
    let exponent = text.split_once(['e', 'E']).filter(|(front, _)| front.parse::<f64>().is_ok());
    if let Some(number) = exponent.and_then(|_| text.parse::<f64>().ok()).filter(|n| *n >= 1e9) {
        return Some(Written::Count(number as u64));
    }
    date(text).map(Written::Ns)
}

/// The time of an event, if it has one.
///
/// Errors: the text is not a time.
pub fn of_event(text: &str) -> Result<Option<Written>, String> {
    if let Ok(count) = text.parse() {
        return Ok(Some(Written::Count(count)));
    }
    let text = text.trim();
    let is_negative = || text.strip_prefix('-').is_some_and(|text| read(text).is_some());
    if matches!(text, "" | "nil" | "null" | "\"\"") || is_negative() {
        return Ok(None);
    }
    read(text).map(Some).ok_or_else(|| {
        format!(
            "{text} is not a time: write nanoseconds (12000000), seconds with a fraction (0.012) or a \
             date (2026-05-02T10:00:00.012Z)"
        )
    })
}

/// The date and time at the start of a text, such as a log line.
///
/// A time without a zone is read as UTC, because only differences between times of the same file
/// matter.
pub fn date(text: &str) -> Option<u64> {
    let number = |from: usize, until: usize| text.get(from..until)?.parse::<u32>().ok();
    let marks = [(4, "-/"), (7, "-/"), (10, " T"), (13, ":"), (16, ":")];
    let is_marked = marks.iter().all(|(at, marks)| {
        text.as_bytes().get(*at).is_some_and(|mark| marks.as_bytes().contains(mark))
    });
    let day = NaiveDate::from_ymd_opt(number(0, 4)? as i32, number(5, 7)?, number(8, 10)?)?;
    let mut rest = text.get(19..).filter(|_| is_marked)?;
    let mut ns = 0;
    if let Some(behind) = rest.strip_prefix(['.', ',']) {
        let digits = behind.bytes().take_while(u8::is_ascii_digit).count();
        ns = format!("{:0<9}", &behind[..digits.min(9)]).parse().ok()?;
        rest = &behind[digits..];
    }
    let time = day.and_hms_nano_opt(number(11, 13)?, number(14, 16)?, number(17, 19)?, ns)?;
    let seconds = u64::try_from(time.and_utc().timestamp() - zone_seconds(rest)).ok()?;
    seconds.checked_mul(SECOND)?.checked_add(ns.into())
}

/// The offset of a time zone from UTC in seconds: `+02:00`, `-0530`, `Z` or nothing.
fn zone_seconds(text: &str) -> i64 {
    let digits: String = text.chars().skip(1).filter(char::is_ascii_digit).take(4).collect();
    let sign = match text.as_bytes().first() {
        Some(b'+') => 1,
        Some(b'-') => -1,
        _ => return 0,
    };
    let (hours, minutes) = digits.split_at(digits.len().min(2));
    let number = |text: &str| text.parse::<i64>().unwrap_or(0);
    sign * (number(hours) * 60 + number(minutes)) * 60
}

/// Units in which clocks count time since 1970.
const UNITS: [(&str, u64); 3] =
    [("seconds", SECOND), ("milliseconds", MILLISECOND), ("microseconds", MICROSECOND)];
/// The years 2001 to 2065, in seconds since 1970.
const EPOCH_SECONDS: std::ops::Range<u64> = 1_000_000_000..3_000_000_000;
/// If a whole history would be shorter than this in nanoseconds, its times probably have another
/// unit.
const SHORT_NS: u64 = SECOND;
/// Upper bound for the duration of a history: 30 days.
const LONG_NS: u64 = 30 * 86_400 * SECOND;
/// If the first time is later than this, all times become relative to it.
const LATE_NS: u64 = 3_600 * SECOND;

/// The formats of the times in a file.
#[derive(Clone, Copy, Debug, Default)]
pub struct Kinds {
    /// Some times have a fraction or are dates, so the unit of all is known.
    pub has_units: bool,
    /// Some times are written like `12.0`.
    pub has_points: bool,
}

impl Kinds {
    /// Records the format of one more time.
    pub fn add(&mut self, time: Written) {
        self.has_units |= matches!(time, Written::Ns(_));
        self.has_points |= matches!(time, Written::Pointed(_));
    }
}

/// Converts whole numbers to nanoseconds. Returns their unit if it is not nanoseconds.
///
/// `Date.now()` and `currentTimeMillis` return milliseconds since 1970. Two conditions identify
/// them: as milliseconds they are between the years 2001 and 2065, and as nanoseconds the whole
/// history would last less than a second.
pub fn settle(history: &mut History, kinds: Kinds) -> Option<&'static str> {
    let are_counts = !kinds.has_units;
    if are_counts && kinds.has_points {
        moments(history).for_each(|one| one.ns /= SECOND);
    }
    let first = moments(history).map(|one| one.ns).min()?;
    let counts = moments(history).map(|one| one.ns).max()? - first;
    let fits = |(_, ns): &&(&str, u64)| {
        EPOCH_SECONDS.contains(&(first / (SECOND / ns))) && counts < LONG_NS / ns
    };
    let unit = UNITS.iter().find(fits).filter(|_| are_counts && counts < SHORT_NS);
    if let Some((_, scale)) = unit {
        moments(history).for_each(|one| one.ns = one.ns.saturating_mul(*scale));
    }
    unit.map(|(name, _)| *name)
}

/// Makes times relative to the first one if they start late.
pub fn count_from_first(history: &mut History) {
    let first = moments(history).map(|one| one.ns).min().filter(|first| *first > LATE_NS);
    if let Some(first) = first {
        moments(history).for_each(|one| one.ns -= first);
    }
}

/// All recorded moments of a history.
fn moments(history: &mut History) -> impl Iterator<Item = &mut Moment> {
    let operations = history.operations.iter_mut();
    let of_operations = operations.flat_map(|one| [&mut one.invoke, &mut one.complete]);
    let of_nemesis = history.nemesis.iter_mut().map(|event| &mut event.at);
    of_operations.chain(of_nemesis).filter(|moment| **moment != Moment::NEVER)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_a_number_or_a_date() {
        let check = |text: &str, expected| assert_eq!(read(text), expected, "{text}");
        check("12", Some(Written::Count(12)));
        check("\" 12 \"", Some(Written::Count(12)));
        check("1.5", Some(Written::Ns(1_500_000_000)));
        check("9000000.0", Some(Written::Pointed(9_000_000 * SECOND)));
        check("1777716000012000000.0", Some(Written::Count(1_777_716_000_012_000_000)));
        check("1.7777160000120e+12", Some(Written::Count(1_777_716_000_012)));
        let moment = 1_777_716_000_012_000_000;
        for date in [
            "2026-05-02 10:00:00,012{GMT}",
            "2026-05-02T10:00:00.012Z",
            "\"2026-05-02T12:00:00.012+02:00\"",
            "2026/05/02 04:30:00.012000000-0530",
        ] {
            check(date, Some(Written::Ns(moment)));
        }
        check("1970-01-01 00:00:01", Some(Written::Ns(SECOND)));
        check("2000-02-29 00:00:00", Some(Written::Ns(951_782_400 * SECOND)));
        assert_eq!((of_event("nil"), of_event("-1")), (Ok(None), Ok(None)));
        assert!(of_event("later").unwrap_err().starts_with("later is not a time"));
        for wrong in
            ["", "-1", "later", "05/02/2026 10:00:00", "2026-02-30 10:00:00", "é2026-05-02"]
        {
            check(wrong, None);
        }
    }
}
