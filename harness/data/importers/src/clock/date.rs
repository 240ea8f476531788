//! Dates that start with the year, as RFC 3339 and the standard libraries of Go, Java, Python and
//! Ruby write them.

use chrono::NaiveDate;
use wrack_history::duration::SECOND;

use super::Written;

/// The date at the start of a text, and the rest of the text. A date without a zone is read as
/// UTC, because only differences between times matter.
pub fn read(text: &str) -> Option<(Written, &str)> {
    let mut rest = Rest(text);
    let year = rest.number(4).filter(|year| *year >= 1970)?;
    let (month, day) = (rest.after(&['-', '/'])?, rest.after(&['-', '/'])?);
    let (hour, minute, second) =
        (rest.after(&[' ', 'T'])?, rest.after(&[':'])?, rest.after(&[':'])?);
    let ns = rest.fraction();
    let hour = match hour {
        1..=12 if rest.word("AM") => hour % 12,
        1..=12 if rest.word("PM") => hour % 12 + 12,
        _ => hour,
    };
    let zone = rest.zone();
    let time =
        NaiveDate::from_ymd_opt(year as i32, month, day)?.and_hms_opt(hour, minute, second)?;
    let seconds = u64::try_from(time.and_utc().timestamp() - zone.unwrap_or(0)).ok()?;
    let ns = seconds.checked_mul(SECOND)?.checked_add(ns)?;
    Some((Written::Date(ns, zone.is_some()), rest.0.trim()))
}

/// The text that is not read yet.
#[derive(Clone, Copy)]
struct Rest<'a>(&'a str);

impl Rest<'_> {
    fn number(&mut self, digits_max: usize) -> Option<u32> {
        let count = self.0.bytes().take(digits_max).take_while(u8::is_ascii_digit).count();
        let (digits, rest) = self.0.split_at(count);
        self.0 = rest;
        digits.parse().ok()
    }

    /// One of these marks, and a number of one or two digits.
    fn after(&mut self, marks: &[char]) -> Option<u32> {
        self.0 = self.0.strip_prefix(marks)?;
        self.number(2)
    }

    /// The fraction of a second, in nanoseconds.
    fn fraction(&mut self) -> u64 {
        let Some(behind) = self.0.strip_prefix(['.', ',']) else { return 0 };
        let (digits, rest) = behind.split_at(behind.bytes().take_while(u8::is_ascii_digit).count());
        self.0 = rest;
        let digits = digits.bytes().chain(std::iter::repeat(b'0')).take(9);
        digits.fold(0, |ns, digit| 10 * ns + u64::from(digit - b'0'))
    }

    /// Skips this word if it is next.
    fn word(&mut self, word: &str) -> bool {
        let next = self.0.trim_start().split_at_checked(word.len());
        let next = next.filter(|(next, _)| next.eq_ignore_ascii_case(word));
        next.map(|(_, rest)| self.0 = rest).is_some()
    }

    /// The offset from UTC in seconds. The name of another zone is not enough: IST has three
    /// meanings.
    fn zone(&mut self) -> Option<i64> {
        let is_utc = ["Z", "UTC", "GMT", "{GMT}"].iter().any(|word| self.word(word));
        let mut rest = *self;
        let Some(offset) = rest.offset() else { return is_utc.then_some(0) };
        // Go and Java repeat the zone by its name, and Go adds its monotonic clock.
        let name = rest.0.split(" m=").next().unwrap_or_default().trim();
        let is_short = |name: &str| {
            name.len() < 6 && name.bytes().all(|b| b.is_ascii_graphic() && !b.is_ascii_lowercase())
        };
        let is_name = name.starts_with('[') && name.ends_with(']') || is_short(name);
        self.0 = if is_name && !name.ends_with("AM") && name != "PM" { "" } else { rest.0 };
        Some(offset)
    }

    fn offset(&mut self) -> Option<i64> {
        let sign = if self.word("+") { 1 } else { self.word("-").then_some(-1)? };
        let hours = self.number(2).filter(|hours| *hours < 24)?;
        self.0 = self.0.strip_prefix(':').unwrap_or(self.0);
        Some(sign * i64::from(hours * 60 + self.number(2).unwrap_or(0)) * 60)
    }
}
