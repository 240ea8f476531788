//! Converts the text of a configuration value into the value that a scenario would have.

use toml::Value;
use wrack_history::duration::{self, MINUTE, SECOND};
use wrack_redaction::secrets_of_variable;

use crate::decimal;

pub(super) const DURATION_UNITS: &[&str] = &["ns", "us", "ms", "s", "m", "h"];
pub(super) const UNITS: &[&str] = &["ns", "us", "ms", "s", "m", "h", "%", "/s", "/m", "/h"];

/// No choice of a scenario is longer.
const WORD_BYTES_MAX: usize = 24;

/// `unit` applies to a bare number. Text that no key of a scenario could take is refused, so that it is never stored.
///
/// Errors: what was expected.
pub(super) fn convert(key: &str, text: &str, unit: Option<&str>) -> Result<Value, &'static str> {
    let text = text.trim();
    let number = text.parse::<f64>().ok().filter(|number| number.is_finite());
    if let Some(unit) = unit {
        let text = number.map_or_else(|| text.to_owned(), |number| format!("{number}{unit}"));
        return quantity(&text).ok_or("a duration, a share or a rate, or a number for one");
    }
    if let Ok(whole) = text.parse::<i64>() {
        return Ok(whole.into());
    }
    if let Ok(flag) = text.to_lowercase().parse::<bool>() {
        return Ok(flag.into());
    }
    let value = number.map(Value::from).or_else(|| quantity(text)).or_else(|| word(key, text));
    value.ok_or("a number, a duration, a share, a rate, `true`, `false` or a lower-case word")
}

fn quantity(text: &str) -> Option<Value> {
    if decimal::share(text).is_ok() || decimal::rate(text).is_ok() {
        return Some(text.into());
    }
    let ns =
        duration::parse(text).ok().or_else(|| go_duration(text)).or_else(|| iso_duration(text));
    ns.map(|ns| duration::format(ns).into())
}

fn word(key: &str, text: &str) -> Option<Value> {
    let is_word = (1..=WORD_BYTES_MAX).contains(&text.len())
        && text.chars().all(|letter| letter.is_ascii_lowercase() || "-_".contains(letter));
    let name = key.rsplit('.').next().unwrap_or(key);
    (is_word && secrets_of_variable(name, text).is_empty()).then(|| text.into())
}

/// `1m30s`, in nanoseconds.
fn go_duration(text: &str) -> Option<u64> {
    duration::parse_terms(&text.replace(['µ', 'μ'], "u"), |unit| duration::unit_ns(unit.trim()))
}

/// `PT1M30S` or `P1D`, in nanoseconds. Months and years have no fixed length.
fn iso_duration(text: &str) -> Option<u64> {
    let text = text.to_uppercase();
    let rest = text.strip_prefix('P').filter(|rest| !rest.is_empty())?;
    let (date, time) = rest.split_once('T').unwrap_or((rest, "0S"));
    let date = if date.is_empty() { "0D" } else { date };
    let date_ns = duration::parse_terms(date, |unit| (unit == "D").then_some(24 * 60 * MINUTE))?;
    let time_ns = duration::parse_terms(time, |unit| match unit {
        "H" => Some(60 * MINUTE),
        "M" => Some(MINUTE),
        "S" => Some(SECOND),
        _ => None,
    })?;
    date_ns.checked_add(time_ns)
}

#[cfg(test)]
mod tests {
    use super::convert;

    fn converted(text: &str, unit: Option<&str>) -> Option<String> {
        convert("api.setting", text, unit).ok().map(|value| value.to_string())
    }

    #[test]
    fn durations_of_go_and_iso_8601_are_converted() {
        for text in ["90s", "1m30s", "1.5m", "PT1M30S", "pt90s", "P0DT1.5M"] {
            assert_eq!(converted(text, None).unwrap(), "\"90s\"", "{text}");
        }
        assert_eq!(converted("250µs", None).unwrap(), "\"250us\"");
        assert_eq!(converted("P1D", None).unwrap(), "\"86400s\"");
        for text in ["P1M", "PT", "P", "1m30", ""] {
            assert_eq!(converted(text, None), None, "{text}");
        }
    }

    #[test]
    fn only_a_bare_number_takes_the_unit() {
        assert_eq!(converted("1500", None).unwrap(), "1500");
        assert_eq!(converted("1500", Some("ms")).unwrap(), "\"1.5s\"");
        assert_eq!(converted("2s", Some("ms")).unwrap(), "\"2s\"");
        assert_eq!(converted("20", Some("%")).unwrap(), "\"20%\"");
        assert_eq!(converted("-1", Some("ms")), None);
    }

    #[test]
    fn text_that_could_be_a_secret_is_refused() {
        assert_eq!(converted("least-requests", None).unwrap(), "\"least-requests\"");
        assert_eq!(converted("hunter2", None), None);
        assert!(convert("db.password", "correcthorse", None).is_err());
    }
}
