//! What the text of a query tells about its metric, by the conventions of Prometheus.

use std::collections::BTreeSet;

use serde_json::Value;
use wrack_history::duration::{MICROSECOND, MILLISECOND, MINUTE, SECOND};

const UNITS: &[(&[&str], u64)] = &[
    (&["nanoseconds", "nanos"], 1),
    (&["microseconds", "micros"], MICROSECOND),
    (&["milliseconds", "millis", "ms"], MILLISECOND),
    (&["seconds", "secs"], SECOND),
    (&["minutes"], MINUTE),
];

#[derive(Default)]
pub(super) struct Query {
    /// The text outside of braces: functions, names of metrics and operators.
    pub outside: String,
    /// The conditions on labels, without quotes and spaces: `code!~5..`.
    pub conditions: BTreeSet<String>,
}

impl Query {
    /// The query of a source of metrics. Each kind of source has its own keys, so without a `query` all texts count.
    pub fn of(source: &Value) -> Self {
        let source = source.pointer("/metricSource/spec").unwrap_or(source);
        let mut query = Self::default();
        query.add(source.get("query").unwrap_or(source));
        query
    }

    fn add(&mut self, value: &Value) {
        match value {
            Value::String(text) => self.read(text),
            Value::Array(all) => all.iter().for_each(|one| self.add(one)),
            Value::Object(all) => all.values().for_each(|one| self.add(one)),
            _ => {}
        }
    }

    fn read(&mut self, text: &str) {
        let (mut is_inside, mut quote, mut condition) = (false, None, String::new());
        for letter in text.chars().chain([' ']) {
            match letter {
                _ if quote == Some(letter) => quote = None,
                _ if quote.is_some() => condition.push(letter),
                '{' => is_inside = true,
                _ if !is_inside => self.outside.push(letter),
                '"' | '\'' | '`' => quote = Some(letter),
                ',' | '}' => {
                    is_inside = letter == ',';
                    self.conditions.insert(std::mem::take(&mut condition));
                }
                _ => condition.extend(Some(letter).filter(|one| !one.is_whitespace())),
            }
        }
        // The placeholders of templates, such as `{{.window}}`, are no conditions.
        self.conditions
            .retain(|one| one.starts_with(|first: char| first.is_alphabetic() || first == '_'));
    }

    /// The values that a label is compared with.
    fn values(&self, label: &'static str) -> impl Iterator<Item = &str> {
        let rest = self.conditions.iter().filter_map(move |one| one.strip_prefix(label));
        rest.filter_map(|rest| rest.strip_prefix(['=', '!', ':']))
    }

    /// The limits of the buckets that it selects, except the one that holds everything.
    pub fn buckets(&self) -> Vec<&str> {
        self.values("le").filter(|limit| !limit.to_lowercase().ends_with("inf")).collect()
    }

    /// The quantile of a histogram or a summary.
    pub fn quantile(&self) -> Option<f64> {
        let call = self.outside.split_once("histogram_quantile");
        let argument = call.and_then(|(_, rest)| rest.split(['(', ',']).nth(1));
        let quantile = argument.or(self.values("quantile").next())?.trim().parse().ok();
        quantile.filter(|quantile| (1e-6..=1.0).contains(quantile))
    }

    /// The unit in the name of its metric, in nanoseconds.
    pub fn unit_ns(&self) -> Option<u64> {
        let mut named = UNITS.iter().filter(|(words, _)| says(&self.outside, words));
        named.next().map(|(_, ns)| *ns).filter(|_| named.next().is_none())
    }

    /// Whether it multiplies or divides by a number, so that its values are not in that unit.
    pub(crate) fn is_scaled(&self) -> bool {
        let parts = Vec::from_iter(self.outside.split(['*', '/']).map(str::trim));
        let is_digit = |letter: char| letter.is_ascii_digit();
        parts.windows(2).any(|pair| pair[0].ends_with(is_digit) || pair[1].starts_with(is_digit))
    }
}

/// Whether one of these words is in the text, also as a part of `a_name` or `AName`.
pub(super) fn says(text: &str, words: &[&str]) -> bool {
    let parts = text.as_bytes().split(|letter| !letter.is_ascii_alphabetic());
    let is_one_word = |one: &u8, next: &u8| one.is_ascii_uppercase() || next.is_ascii_lowercase();
    let mut all = parts.flat_map(|part| part.chunk_by(is_one_word));
    all.any(|one| words.iter().any(|word| one.eq_ignore_ascii_case(word.as_bytes())))
}
