//! Formats numbers, names and operations in the same way for all reports.

use wrack_guarantees::phrase;
pub use wrack_history::duration::{beside as duration_beside, short as short_duration};
use wrack_history::fault::NO_EFFECT;
use wrack_history::gameday::Sign;
use wrack_history::gate::Unit;
pub use wrack_history::setting::{percent_beside, rounded_percent as percent};
pub use wrack_history::words::clip;
use wrack_history::{NodeIndex, Operation, Outcome, Run, setting};

/// The default variant, and the only one of a running system.
pub const REFERENCE: &str = "reference";
/// Maximum length of a label, value or name.
pub const LABEL_CHARS_MAX: usize = 48;
/// Maximum length of a paragraph.
pub(crate) const PARAGRAPH_CHARS_MAX: usize = 4_000;

/// Writes a count with thousands separators: `3,012`.
pub fn count(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Writes a count with its noun, which is given in the plural: `1 read`, `1,480 reads`, `1 entry unseen`.
pub fn counted(number: u64, plural: &str) -> String {
    if number != 1 {
        return format!("{} {plural}", count(number));
    }
    if let Some((noun, rest)) = plural.split_once(' ').filter(|_| !plural.ends_with('s')) {
        return format!("{} {rest}", counted(1, noun));
    }
    match plural.strip_suffix("ies") {
        Some(stem) => format!("1 {stem}y"),
        None => format!("1 {}", plural.strip_suffix('s').unwrap_or(plural)),
    }
}

/// Writes the effect of a fault with its unit, which may have words after the noun: `1 message dropped`.
pub fn effect(number: u64, unit: &str) -> String {
    match unit.split_once(' ') {
        _ if number == 0 => NO_EFFECT.into(),
        Some(("times", verb)) => format!("{verb} {}", counted(number, "times")),
        Some((noun, rest)) if number == 1 && noun.len() > 2 => {
            format!("{} {rest}", counted(1, noun))
        }
        Some(_) => format!("{} {unit}", count(number)),
        None => counted(number, unit),
    }
}

/// Writes `first`, `second` and `third` as a list in a sentence.
pub fn list(items: &[String]) -> String {
    match items {
        [] => String::new(),
        [only] => only.clone(),
        [init @ .., last] => format!("{} and {last}", init.join(", ")),
    }
}

/// The first `most` items, and then the number of the others: `3 more`.
pub fn first_few(items: impl IntoIterator<Item = String>, most: usize) -> Vec<String> {
    let mut items = items.into_iter();
    let mut few: Vec<String> = items.by_ref().take(most).collect();
    let more = items.count();
    few.extend((more > 0).then(|| format!("{more} more")));
    few
}

/// From this share on, in millionths, a percentage is hard to read.
const MULTIPLE_MIN: u64 = 10_000_000;

/// A share far above the whole, as of an error budget: `452×`.
fn multiple(per_million: u64) -> String {
    format!("{}×", count((per_million / 500_000).div_ceil(2)))
}

/// A rounded value with its unit. It has more digits if it would otherwise seem to be on the wrong side of the limit.
pub fn quantity(number: u64, unit: Unit, limit: Option<u64>) -> String {
    match unit {
        Unit::Ns => duration_beside(number, limit.unwrap_or(0)),
        Unit::PerMillion if number >= MULTIPLE_MIN => multiple(number),
        Unit::PerMillion => percent_beside(number, limit.unwrap_or(0)),
        Unit::Count => count(number),
    }
}

/// The name of a metric of a sweep or a gate, for readers: `latency p99` for `latency p99 of all` and `latency-p99`.
pub fn metric_name(metric: &str) -> String {
    let name = match metric {
        "attempts" => "attempts per request",
        "invoked-ok-share" => "success rate",
        "latency-p50" => "latency p50",
        "latency-p99" => "latency p99",
        "messages" => "messages per request",
        "ok-share" => "availability",
        "pages" => "seeds with a page",
        "service-time-p50" => "service-time p50",
        "service-time-p99" => "service-time p99",
        _ => metric.strip_suffix(" of all").unwrap_or(metric),
    };
    name.replace("dual-belief", "time with two leaders")
}

/// A share of any size, rounded up: to whole percents from 10% on.
pub fn share_rounded_up(per_million: u128) -> String {
    match u32::try_from(per_million) {
        Ok(small @ ..100_000) => setting::percent(small.next_multiple_of(100)),
        _ => format!("{}%", per_million.div_ceil(10_000)),
    }
}

/// The share of an error budget or a capacity that was used. Rounding never reaches or crosses 0% or 100%.
pub fn share_used(per_million: u128) -> String {
    if (1..100).contains(&per_million) {
        "less than 0.01%".into()
    } else {
        quantity(u64::try_from(per_million).unwrap_or(u64::MAX), Unit::PerMillion, Some(1_000_000))
    }
}

/// Writes a point in time to the millisecond, or `never`.
pub fn moment(ns: u64) -> String {
    if ns == u64::MAX { "never".into() } else { wrack_history::duration::seconds(ns) }
}

/// Writes a span of time: `5.000 s to 12.000 s`.
pub fn span(from_ns: u64, to_ns: u64) -> String {
    format!("{} to {}", moment(from_ns), moment(to_ns))
}

/// Clips a label or name.
pub fn label(text: &str) -> String {
    clip(text, LABEL_CHARS_MAX)
}

/// Clips a paragraph.
pub fn paragraph(text: &str) -> String {
    clip(text.trim(), PARAGRAPH_CHARS_MAX)
}

/// Clips a paragraph, and begins it with a capital unless it begins with a name such as `n1`.
pub fn sentence(text: &str) -> String {
    let mut text = paragraph(text);
    let first = text.split(' ').next().unwrap_or("");
    let is_word = !first.is_empty() && first.bytes().all(|byte| byte.is_ascii_lowercase());
    if is_word {
        text[..1].make_ascii_uppercase();
    }
    text
}

/// As [`sentence`], with a full stop unless the text already ends with punctuation.
pub fn full_sentence(text: &str) -> String {
    let mut text = sentence(text);
    if text.ends_with(|last: char| {
        last.is_alphanumeric() || matches!(last, ')' | ']' | '`' | '\'' | '"')
    }) {
        text.push('.');
    }
    text
}

/// The outcome as histories write it.
pub fn outcome(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Ok => "ok",
        Outcome::Fail => "fail",
        Outcome::Info => "info",
    }
}

/// A scenario with its variant. The default variant has no name in texts, because it may be a user's own system.
pub fn case(scenario: &str, variant: &str) -> String {
    if variant == REFERENCE { scenario.into() } else { format!("{scenario} {variant}") }
}

pub fn node(run: &Run, node: NodeIndex) -> String {
    let name = run.nodes.get(usize::from(node));
    name.map_or_else(|| format!("node {node}"), |name| label(name))
}

/// The name of the client that invoked an operation, if the run has names.
pub fn client(run: &Run, operation: &Operation) -> Option<String> {
    let servers = run.nodes.len().checked_sub(run.clients as usize)?;
    run.nodes.get(servers + operation.client(run.clients) as usize).map(|name| label(name))
}

/// Maximum length of a value in the summary of an operation.
const VALUE_CHARS_MAX: usize = 24;

/// An operation with its result, in a few words: `write(4) → ok`, `read(k0) → 4`.
pub fn operation(operation: &Operation, with_key: bool) -> String {
    if phrase::is_transaction(operation) {
        return format!("{} → {}", crate::operation::whole(operation), outcome(operation.outcome));
    }
    let request = if with_key { phrase::request(operation) } else { phrase::call(operation) };
    let answer = match operation.outcome {
        // A read without a result shows `nil`; a write without a result shows `ok`.
        Outcome::Ok if operation.argument.is_nil() || !operation.result.is_nil() => {
            clip(&operation.result.to_string(), VALUE_CHARS_MAX)
        }
        other => outcome(other).into(),
    };
    format!("{} → {answer}", clip(&request, 3 * VALUE_CHARS_MAX))
}

/// The name by which people know a guarantee, or else its code: `linearizable`.
pub fn name_of(code: &str) -> String {
    match wrack_guarantees::profile(code).name {
        "" => label(code),
        name => name.into(),
    }
}

/// The names of several guarantees: `linearizable, liveness`.
pub fn names_of(codes: &[impl AsRef<str>]) -> String {
    codes.iter().map(|code| name_of(code.as_ref())).collect::<Vec<_>>().join(", ")
}

/// What runs have shown, by a verdict or the code of a guarantee: `valid`, `linearizable violated`.
pub fn shown(result: &str) -> String {
    match result {
        "valid" | "unknown" | "invalid" => result.into(),
        code => format!("{} violated", name_of(code)),
    }
}

/// What a scenario expects of a variant, by `valid` or the code of a guarantee: `violates linearizable`.
pub fn expectation(expected: &str) -> String {
    if expected == "valid" { expected.into() } else { format!("violates {}", name_of(expected)) }
}

/// A sign of a game day: `no-orphans violated`, `page fires`.
pub fn sign(sign: &Sign) -> String {
    match sign {
        Sign::Anomaly(code) => shown(code),
        other => other.to_string(),
    }
}

/// The name of a guarantee with its code, where it has both: `linearizable (LIN)`.
pub fn code_and_name(code: &str) -> String {
    match wrack_guarantees::profile(code).name {
        "" => label(code),
        name => format!("{name} ({code})"),
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Value;

    use super::*;

    #[test]
    fn a_used_share_is_rounded_to_the_nearest_value_but_not_onto_the_limit() {
        let texts = [0, 99, 4_010, 200_480, 999_990, 1_000_001].map(share_used);
        assert_eq!(texts, ["0%", "less than 0.01%", "0.4%", "20%", "99.999%", "100.0001%"]);
        for per_million in (100..3_000_000).step_by(997) {
            let in_tables = quantity(per_million, Unit::PerMillion, Some(1_000_000));
            assert_eq!(share_used(per_million.into()), in_tables);
        }
    }

    #[test]
    fn a_count_has_thousands_separators() {
        let texts = [0, 12, 999, 1_000, 3_012, 1_234_567].map(count);
        assert_eq!(texts, ["0", "12", "999", "1,000", "3,012", "1,234,567"]);
    }

    #[test]
    fn one_of_something_is_singular() {
        assert_eq!(counted(1, "keys"), "1 key");
        assert_eq!(counted(1, "histories"), "1 history");
        assert_eq!(counted(0, "reads"), "0 reads");
        assert_eq!(effect(1, "messages dropped"), "1 message dropped");
        assert_eq!(effect(0, "messages dropped"), NO_EFFECT);
        assert_eq!(effect(1_200, "messages dropped"), "1,200 messages dropped");
        assert_eq!(effect(1, "ms paused while clients waited"), "1 ms paused while clients waited");
    }

    #[test]
    fn a_clipped_text_shows_it_and_respects_characters() {
        assert_eq!(clip("räksmörgås", 4), "räks…");
        assert_eq!(clip("räks", 4), "räks");
    }

    #[test]
    fn a_transaction_is_shown_once_with_its_reads() {
        let part = |name: &str, key: i64, value| Value::list([name.into(), key.into(), value]);
        let long = Value::list((0..40).map(Value::Integer));
        let mut one = Operation {
            function: "txn".into(),
            argument: Value::list([part("append", 255, 8.into()), part("r", 3, Value::Nil)]),
            result: Value::list([part("append", 255, 8.into()), part("r", 3, long)]),
            outcome: Outcome::Ok,
            ..Operation::default()
        };
        let read = "T0 (append 8 to key 255, read key 3 = [… 38, 39]) → ok";
        assert_eq!(operation(&one, true), read);
        (one.outcome, one.result) = (Outcome::Fail, Value::Nil);
        assert_eq!(operation(&one, true), "T0 (append 8 to key 255, read key 3) → fail");
    }

    #[test]
    fn a_sentence_begins_with_a_capital_and_a_name_stays_as_it_is() {
        assert_eq!(sentence("process 3 read 4"), "Process 3 read 4");
        assert_eq!(sentence("n1 and n2 led"), "n1 and n2 led");
        assert_eq!(sentence(""), "");
        assert_eq!(full_sentence("process 3 read 4"), "Process 3 read 4.");
        assert_eq!([full_sentence("is it?"), full_sentence("")], ["Is it?", ""]);
    }

    #[test]
    fn a_list_reads_like_a_sentence() {
        let items = ["a", "b", "c"].map(String::from);
        assert_eq!(list(&items), "a, b and c");
        assert_eq!(list(&items[..1]), "a");
    }
}
