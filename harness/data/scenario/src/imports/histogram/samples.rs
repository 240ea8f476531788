//! Reads the samples of a Prometheus scrape in the text exposition format, or of an answer of its HTTP API to an instant query.

use std::collections::BTreeMap;

use serde::Deserialize;

pub(super) type Labels = BTreeMap<String, String>;

pub(super) struct Sample {
    /// Absent in the result of an aggregation.
    pub name: Option<String>,
    pub labels: Labels,
    /// `None` if its line cannot be read.
    pub value: Option<f64>,
    /// Its line in a scrape, or its position in a result.
    pub line: usize,
}

#[derive(Deserialize)]
struct Answer {
    data: Data,
}

#[derive(Deserialize)]
struct Data {
    result: Vec<Series>,
}

#[derive(Deserialize)]
struct Series {
    metric: Labels,
    /// A time and a number.
    value: (f64, String),
}

/// Errors: the rest of a sentence about a metric in this file.
pub(super) fn read(text: &str) -> Result<Vec<Sample>, &'static str> {
    if !text.trim_start().starts_with('{') {
        return Ok((1..)
            .zip(text.lines())
            .filter_map(|(number, line)| of_line(line.trim(), number))
            .collect());
    }
    let answer: Answer = serde_json::from_str(text)
        .map_err(|_| "is not in the answer to an instant query: save one from `/api/v1/query`")?;
    let sample = |(line, Series { metric: mut labels, value: (_, value) })| Sample {
        name: labels.remove("__name__"),
        labels,
        value: value.parse().ok(),
        line,
    };
    Ok((1..).zip(answer.data.result).map(sample).collect())
}

fn of_line(text: &str, line: usize) -> Option<Sample> {
    let (name, rest) =
        text.split_at(text.find(['{', ' ', '\t']).filter(|_| !text.starts_with('#'))?);
    let labelled = rest.trim_start().strip_prefix('{').map_or(Some((Labels::new(), rest)), labels);
    let (labels, rest) = labelled.unwrap_or_default();
    // A timestamp or an exemplar can follow the value.
    let value = rest.split_whitespace().next().and_then(|number| number.parse().ok());
    Some(Sample { name: Some(name.into()), labels, value, line })
}

/// Reads a line after its `{`: the labels, and what follows them.
fn labels(mut rest: &str) -> Option<(Labels, &str)> {
    let mut labels = Labels::new();
    loop {
        rest = rest.trim_start_matches([',', ' ', '\t']);
        if let Some(values) = rest.strip_prefix('}') {
            return Some((labels, values));
        }
        let (name, quoted) = rest.split_once('=')?;
        let (text, after) = unquote(quoted.trim_start().strip_prefix('"')?)?;
        labels.insert(name.trim().into(), text);
        rest = after;
    }
}

/// The text up to the closing quotation mark, and what follows it.
fn unquote(quoted: &str) -> Option<(String, &str)> {
    let mut text = String::new();
    let mut letters = quoted.chars();
    loop {
        text.push(match letters.next()? {
            '"' => return Some((text, letters.as_str())),
            '\\' => letters.next().map(|letter| if letter == 'n' { '\n' } else { letter })?,
            letter => letter,
        });
    }
}
