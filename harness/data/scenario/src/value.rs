//! Converts single values: the meaning of a string or number of the file.

use toml::de::DeValue;
use wrack_history::setting::percent;
use wrack_history::{Catalogue, SmolStr, Value, duration};

use crate::decimal;
use crate::fields::Item;
use crate::parse_error::ParseError;
use crate::secret;
use crate::suggestion::suggest;

/// A value of the wrong type.
pub(crate) fn mismatch(item: &Item, expected: &str) -> ParseError {
    let title = format!("expected {expected}, found {}", found(item.get_ref()));
    ParseError::new(item.span(), title, format!("expected {expected}"))
}

fn found(value: &DeValue) -> &'static str {
    match value {
        DeValue::String(_) => "a string",
        DeValue::Integer(_) => "a whole number",
        DeValue::Float(_) => "a decimal number",
        DeValue::Boolean(_) => "a boolean",
        DeValue::Datetime(_) => "a date",
        DeValue::Array(_) => "an array",
        DeValue::Table(_) => "a table",
    }
}

/// The digits of a number.
pub(crate) fn digits<'a>(item: &'a Item) -> Option<&'a str> {
    match item.get_ref() {
        DeValue::Integer(integer) => Some(integer.as_str()),
        DeValue::Float(float) => Some(float.as_str()),
        _ => None,
    }
}

pub(crate) fn text<'a>(item: &'a Item) -> Result<&'a str, ParseError> {
    item.get_ref().as_str().ok_or_else(|| mismatch(item, "a string"))
}

/// The value itself if it is marked as a secret. The placeholder has replaced its text by then.
pub(crate) fn unmarked<'a, 'b>(item: &'a Item<'b>) -> &'a Item<'b> {
    let marked = item.get_ref().as_table().filter(|table| table.len() == 1);
    marked.and_then(|table| table.get(secret::KEY)).unwrap_or(item)
}

/// A string that is not empty. It can be marked as a secret.
pub(crate) fn words(item: &Item) -> Result<String, ParseError> {
    let item = unmarked(item);
    match text(item)?.trim() {
        "" => Err(ParseError::new(item.span(), "an empty string", "write some text here")),
        words => Ok(words.into()),
    }
}

/// Like [`words`], but joined into one line: a title is printed inside other lines, also in the logs of CI systems.
pub(crate) fn title(item: &Item) -> Result<String, ParseError> {
    let breaks_line =
        |letter: char| letter.is_control() || matches!(letter, '\u{2028}' | '\u{2029}');
    let words = words(item)?;
    let lines = words.split(breaks_line).map(str::trim).filter(|line| !line.is_empty());
    Ok(Vec::from_iter(lines).join(" "))
}

pub(crate) fn name(item: &Item) -> Result<SmolStr, ParseError> {
    text(item).map(SmolStr::from)
}

/// The code of the guarantee that the item names, or one of the other words. `what` says what is expected.
pub(crate) fn guarantee(
    item: &Item,
    catalogue: &Catalogue,
    (what, others): (&str, &[&str]),
) -> Result<SmolStr, ParseError> {
    let name = name(item)?;
    if others.contains(&name.as_str()) {
        return Ok(name);
    }
    let code = catalogue.guarantee(&name).map(|info| SmolStr::new_static(info.code));
    code.ok_or_else(|| {
        let codes = catalogue.guarantees.iter().map(|info| info.code).collect::<Vec<_>>();
        let is_code = !name.contains(char::is_lowercase) || catalogue.guarantee_names.is_empty();
        let names = catalogue.guarantee_names.iter().map(|(name, _)| *name).collect();
        let known = [others, &if is_code { codes } else { names }].concat();
        crate::suggestion::unknown(what, &name, item.span(), &known)
    })
}

/// A list whose items `read` accepts. `expected` describes the list.
pub(crate) fn list<T>(
    item: &Item,
    expected: &str,
    read: impl Fn(&Item) -> Result<T, ParseError>,
) -> Result<Vec<T>, ParseError> {
    item.get_ref().as_array().ok_or_else(|| mismatch(item, expected))?.iter().map(read).collect()
}

pub(crate) fn flag(item: &Item) -> Result<bool, ParseError> {
    item.get_ref().as_bool().ok_or_else(|| mismatch(item, "`true` or `false`"))
}

/// A whole number from `min` to `max`, both included.
pub(crate) fn whole(item: &Item, min: i64, max: i64) -> Result<i64, ParseError> {
    let Some(integer) = item.get_ref().as_integer() else {
        let mistake = mismatch(item, "a whole number");
        return Err(match item.get_ref().as_str().map(str::parse::<i64>) {
            Some(Ok(number)) => mistake.help(format!("without quotes: {number}")),
            _ => mistake,
        });
    };
    let number = i64::from_str_radix(integer.as_str(), integer.radix()).ok();
    number.filter(|number| (min..=max).contains(number)).ok_or_else(|| {
        let label = match max {
            i64::MAX => format!("must be at least {min}"),
            _ => format!("must be from {min} to {max}"),
        };
        ParseError::new(item.span(), format!("{integer} is out of bounds"), label)
    })
}

/// The argument of an operation. Whole numbers are at most `max`, with either sign.
pub(crate) fn value(item: &Item, max: i64) -> Result<Value, ParseError> {
    Ok(match item.get_ref() {
        DeValue::String(text) => Value::Text(text.as_ref().into()),
        DeValue::Boolean(truth) => Value::Bool(*truth),
        DeValue::Array(items) => {
            Value::list(items.iter().map(|item| value(item, max)).collect::<Result<Vec<_>, _>>()?)
        }
        DeValue::Integer(_) => Value::Integer(whole(item, -max, max)?),
        _ => return Err(mismatch(item, "a whole number, a string, a boolean or a list of these")),
    })
}

pub(crate) fn choice(item: &Item, names: &'static [&'static str]) -> Result<SmolStr, ParseError> {
    let given = text(item)?;
    let found = names.iter().find(|name| **name == given);
    found.map(|name| SmolStr::new_static(name)).ok_or_else(|| {
        let mistake =
            ParseError::new(item.span(), format!("unknown value `{given}`"), "not a valid value");
        suggest(mistake, given, names)
    })
}

/// A string that `parse` accepts. The help for a bare number shows `should_be`.
fn spelled<T>(
    item: &Item,
    (what, example): (&str, &str),
    should_be: impl Fn(&str) -> String,
    parse: impl Fn(&str) -> Result<T, String>,
) -> Result<T, ParseError> {
    let Some(text) = item.get_ref().as_str() else {
        let mistake = mismatch(item, &format!("{what} such as \"{example}\""));
        return Err(match digits(item) {
            Some(number) => mistake.help(format!("a number needs its unit: {}", should_be(number))),
            None => mistake,
        });
    };
    parse(text).map_err(|reason| {
        ParseError::new(item.span(), reason, format!("expected {what} such as \"{example}\""))
    })
}

/// Suggests both units, because either can be meant.
fn seconds_or_less(number: &str) -> String {
    format!("\"{number}s\" or \"{number}ms\"")
}

/// The percentage that a bare number means: both `0.02` and `2` are 2%.
fn hundredths(number: &str) -> String {
    match decimal::millionths(number) {
        Some(fraction @ 1..1_000_000) => percent(fraction).trim_end_matches('%').into(),
        _ => number.into(),
    }
}

/// `"64kB"`, in bytes: the size of a value that has room for its number, and that a run can hold.
pub(crate) fn value_size(item: &Item) -> Result<u64, ParseError> {
    const UNITS: [(&str, u64); 5] =
        [("B", 1), ("kB", 1_000), ("KiB", 1 << 10), ("MB", 1_000_000), ("MiB", 1 << 20)];
    let parse = |text: &str| {
        let unit = text.trim_start_matches(|c: char| c.is_ascii_digit());
        let count = text[..text.len() - unit.len()].parse::<u64>().ok();
        let unit = UNITS.iter().find(|(name, _)| name.eq_ignore_ascii_case(unit.trim()));
        match count.zip(unit).map(|(count, (_, bytes))| count.saturating_mul(*bytes)) {
            Some(bytes) if (32..=64 << 20).contains(&bytes) => Ok(bytes),
            Some(_) => Err(format!("`{text}` is not between 32B and 64MiB")),
            None => Err(format!("`{text}` is no whole number with B, kB, KiB, MB or MiB")),
        }
    };
    spelled(item, ("a size", "1MB"), |number| format!("\"{number}B\""), parse)
}

/// `"150ms"`, in nanoseconds.
pub(crate) fn duration(item: &Item) -> Result<u64, ParseError> {
    spelled(item, ("a duration", "150ms"), seconds_or_less, duration::parse)
}

/// `"-2s"`, in nanoseconds.
pub(crate) fn offset(item: &Item) -> Result<i64, ParseError> {
    spelled(item, ("a signed duration", "-2s"), seconds_or_less, duration::parse_signed)
}

/// `"2%"`, in millionths.
pub(crate) fn share(item: &Item) -> Result<u32, ParseError> {
    let should_be = |number: &str| format!("\"{}%\"", hundredths(number));
    spelled(item, ("a share", "2%"), should_be, decimal::share)
}

/// `"50/s"`, per 1,000 seconds.
pub(crate) fn rate(item: &Item) -> Result<u64, ParseError> {
    spelled(item, ("a rate", "50/s"), |number| format!("\"{number}/s\""), decimal::rate)
}

/// `"p99"`, in millionths.
pub(crate) fn quantile(item: &Item) -> Result<u32, ParseError> {
    let should_be = |number: &str| format!("\"p{}\"", hundredths(number));
    spelled(item, ("a quantile", "p99"), should_be, decimal::quantile)
}

/// A positive number in thousandths, up to ten.
pub(crate) fn milli(item: &Item) -> Result<u32, ParseError> {
    let number = digits(item).ok_or_else(|| mismatch(item, "a number"))?;
    decimal::milli(number)
        .map_err(|reason| ParseError::new(item.span(), reason, "from 0.001 to 10"))
}

#[cfg(test)]
mod tests {
    use crate::testing::check;

    fn client(line: &str, expected: &str) {
        check(&format!("[client]\n{line}"), expected);
    }

    #[test]
    fn a_value_of_the_wrong_type_says_what_was_expected() {
        client(
            "attempts = «\"3\"»",
            "`client.attempts`: expected a whole number, found a string\nwithout quotes: 3",
        );
        client(
            "attempts = «1.5»",
            "`client.attempts`: expected a whole number, found a decimal number",
        );
        client(
            "timeout = «500»",
            "`client.timeout`: expected a duration such as \"150ms\", found a whole number\na number needs its unit: \"500s\" or \"500ms\"",
        );
        client("key = «true»", "`client.key`: expected a string, found a boolean");
        check(
            "[phases]\nbeyond_model = «\"yes\"»",
            "`phases.beyond_model`: expected `true` or `false`, found a string",
        );
    }

    #[test]
    fn a_number_out_of_bounds_says_the_bounds() {
        client("attempts = «0»", "`client.attempts`: 0 is out of bounds\nmust be from 1 to 1000");
        client(
            "attempts = «99999999999999999999»",
            "`client.attempts`: 99999999999999999999 is out of bounds",
        );
        check("tier = «4»", "`tier`: 4 is out of bounds\nmust be from 1 to 3");
        check(
            "[minimum]\nreads = «-1»",
            "`minimum.reads`: -1 is out of bounds\nmust be at least 0",
        );
    }

    #[test]
    fn a_duration_or_share_that_does_not_parse_says_why() {
        client(
            "timeout = «\"500 parsecs\"»",
            "`client.timeout`: unknown unit \"parsecs\": use ns, us, ms, s, m or h",
        );
        client(
            "timeout = «\"500\"»",
            "`client.timeout`: a duration needs a unit: \"500s\" or \"500ms\"",
        );
        client(
            "jitter = «\"20\"»",
            "`client.jitter`: \"20\" is not a share: a share ends with `%`",
        );
        client(
            "jitter = «\"120%\"»",
            "`client.jitter`: \"120%\" is not a share from 0% to 100%, with at most four decimals",
        );
        client(
            "jitter = «0.2»",
            "`client.jitter`: expected a share such as \"2%\", found a decimal number\na number needs its unit: \"20%\"",
        );
        let jitter = "`client.jitter`: expected a share such as \"2%\", found a";
        client("jitter = «0.02»", &format!("{jitter} decimal number\n: \"2%\""));
        client("jitter = «2»", &format!("{jitter} whole number\n: \"2%\""));
        client("jitter = «2.5»", &format!("{jitter} decimal number\n: \"2.5%\""));
    }

    #[test]
    fn a_choice_is_one_of_the_names_that_exist() {
        client(
            "key = «\"uniqe\"»",
            "`client.key`: unknown value `uniqe`\ndid you mean `unique`?\nthere are: `unique`, `none`, `colliding`",
        );
    }
}
