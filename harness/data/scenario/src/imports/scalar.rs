//! Converts the text of a configuration value into the value that a scenario would have.

use jiff::SpanRelativeTo;
use toml::Value;
use wrack_history::duration;
use wrack_redaction::secrets_of_variable;

use crate::decimal;

pub(super) const UNITS: &[&str] = &["ns", "us", "ms", "s", "m", "h", "%", "/s", "/m", "/h"];

/// Even a number under such a name is a secret.
const SECRET_ENDINGS: [&str; 6] = ["password", "passwd", "pin", "secret", "token", "api_key"];

/// No choice of a scenario is longer.
const WORD_BYTES_MAX: usize = 24;

/// `unit` applies to a bare number. Text that no key of a scenario could take is refused, so that it is never stored.
///
/// Errors: what was expected.
pub(super) fn convert(key: &str, text: &str, unit: Option<&str>) -> Result<Value, &'static str> {
    let text = default_of_placeholder(text.trim());
    let name = key.rsplit('.').next().unwrap_or(key);
    let is_pin = text.len() > 3
        && text.parse::<u128>().is_ok()
        && SECRET_ENDINGS.iter().any(|end| name.to_lowercase().ends_with(end));
    if quantity(text).is_none()
        && (is_pin || unit.is_none() && !secrets_of_variable(name, text).is_empty())
    {
        return Err("a value that Wrack may store");
    }
    let plain = plain_number(text);
    let number = plain.parse::<f64>().ok().filter(|number| number.is_finite());
    if let Some(unit) = unit {
        let text = number.map_or_else(|| text.to_owned(), |number| format!("{number}{unit}"));
        return quantity(&text).ok_or("a duration, a share or a rate, or a number for one");
    }
    if let Ok(whole) = plain.parse::<i64>() {
        return Ok(whole.into());
    }
    if let Ok(flag) = text.to_lowercase().parse::<bool>() {
        return Ok(flag.into());
    }
    let value = number.map(Value::from).or_else(|| quantity(text)).or_else(|| word(text));
    value.ok_or("a number, a duration, a share, a rate, `true`, `false` or a lower-case word")
}

/// The default in Spring's `${NAME:5s}` or in a shell's `${NAME:-5s}`. Any other text stays as it is.
fn default_of_placeholder(text: &str) -> &str {
    let inside = text.strip_prefix("${").and_then(|rest| rest.strip_suffix('}'));
    let default = inside.and_then(|inside| inside.split_once([':', '-']));
    default
        .map_or(text, |(_, default)| default_of_placeholder(default.trim_start_matches(['-', '='])))
}

/// Text that starts with a number, without the underscores of `30_000`, and with the zero that `.5` lacks.
pub(super) fn plain_number(text: &str) -> String {
    let zero = if text.starts_with('.') { "0" } else { "" };
    format!("{zero}{}", text.replace('_', ""))
}

fn quantity(text: &str) -> Option<Value> {
    if decimal::share(text).is_ok() || decimal::rate(text).is_ok() {
        return Some(text.into());
    }
    duration_ns(text).map(|ns| duration::format(ns).into())
}

fn word(text: &str) -> Option<Value> {
    let is_word = (1..=WORD_BYTES_MAX).contains(&text.len())
        && text.chars().all(|letter| letter.is_ascii_lowercase() || "-_".contains(letter));
    is_word.then(|| text.into())
}

/// A duration as Go, ISO 8601, .NET or Spring write it: `1m30s`, `PT90S`, `00:01:30` or `90S`. Months and years have no fixed length.
pub(super) fn duration_ns(text: &str) -> Option<u64> {
    let span: jiff::Span =
        plain_number(text).to_lowercase().replace(['µ', 'μ'], "u").parse().ok()?;
    span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?.as_nanos().try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::convert;

    fn converted(text: &str, unit: Option<&str>) -> Option<String> {
        convert("api.setting", text, unit).ok().map(|value| value.to_string())
    }

    #[test]
    fn durations_of_go_and_iso_8601_are_converted() {
        for text in [
            "90s",
            "1m30s",
            "1.5m",
            "PT1M30S",
            "pt90s",
            "P0DT1.5M",
            "90S",
            "00:01:30",
            "90_000ms",
            "90 seconds",
            "${X:90s}",
            "${X:-${Y:90s}}",
        ] {
            assert_eq!(converted(text, None).unwrap(), "\"90s\"", "{text}");
        }
        assert_eq!(converted("250µs", None).unwrap(), "\"250us\"");
        assert_eq!(converted(".5s", None).unwrap(), "\"500ms\"");
        assert_eq!(converted("P1D", None).unwrap(), "\"86400s\"");
        for text in ["P1M", "PT", "P", "1m30", "", "${X}", "${X:?}"] {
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
        assert!(convert("DB_PASSWORD", "48213977", None).is_err());
    }
}
