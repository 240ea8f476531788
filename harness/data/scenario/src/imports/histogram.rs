//! Converts a histogram in Prometheus's text exposition format into percentiles.

mod shape;

use std::collections::{BTreeMap, BTreeSet};

use toml::{Table, Value};
use wrack_history::duration;
use wrack_history::setting::percent;

use self::shape::{Bucket, Shape};
use super::reference::Found;
use crate::diagnostic::Span;
use crate::fields::Fields;
use crate::parse_error::ParseError;
use crate::suggestion::nearest;
use crate::value;

const BUCKET: &str = "_bucket";
const SUM: &str = "_sum";
const BOUND: &str = "le";
const MILLION: u32 = 1_000_000;
/// The bound `+Inf`, in nanoseconds.
const INFINITE: u64 = u64::MAX;
/// With more observations above the highest bound, even p99 would be a guess.
const UNBOUNDED_PER_MILLION_MAX: u32 = 10_000;
/// The endings of metric names that state a unit.
const SUFFIXES: [(&str, &str); 5] = [
    ("_seconds", "s"),
    ("_milliseconds", "ms"),
    ("_ms", "ms"),
    ("_microseconds", "us"),
    ("_nanoseconds", "ns"),
];

type Labels = BTreeMap<String, String>;
/// Cumulative counts by upper bound in nanoseconds.
type Buckets = BTreeMap<u64, f64>;

/// The sum of the selected series.
struct Histogram {
    buckets: Buckets,
    /// The total of all observations, if every series states it.
    sum_ns: Option<f64>,
}

/// The series to read.
pub(super) struct Selector {
    metric: String,
    labels: Labels,
    unit: Option<String>,
    /// The upper bound of the bucket `+Inf`.
    max_ns: Option<u64>,
}

impl Selector {
    pub fn read(fields: &mut Fields, metric: String, unit: Option<String>) -> Self {
        let mut section = fields.section("labels");
        let mut labels = Labels::new();
        for (name, _, item) in section.entries() {
            let text = section.keep(name, value::text(item));
            labels.extend(text.map(|text| (name.to_owned(), text.to_owned())));
        }
        let metric = metric.strip_suffix(BUCKET).unwrap_or(&metric).to_owned();
        Self { metric, labels, unit, max_ns: fields.read("max", value::duration) }
    }

    fn selects(&self, labels: &Labels) -> bool {
        self.labels.iter().all(|(name, text)| labels.get(name) == Some(text))
    }

    /// The nanoseconds in one unit of a bound.
    fn scale(&self) -> Option<u64> {
        let named = SUFFIXES.iter().find(|(suffix, _)| self.metric.ends_with(suffix));
        let unit = self.unit.as_deref().or(named.map(|(_, unit)| *unit))?;
        duration::parse(&format!("1{unit}")).ok()
    }
}

/// The histogram as a table of percentiles. Mistakes are reported at `span`.
pub(super) fn read(
    file: &str,
    text: &str,
    selector: &Selector,
    span: &Span,
) -> Result<Found, ParseError> {
    let metric = &selector.metric;
    let wrong = |problem: &str| {
        ParseError::new(span.clone(), format!("`{metric}` in {file} {problem}"), "this histogram")
    };
    let Histogram { mut buckets, sum_ns } = histogram(text, selector, wrong)?;
    let total = buckets.remove(&INFINITE).ok_or_else(|| wrong("has no bucket `+Inf`"))?;
    let (&highest_ns, &bounded) = buckets.last_key_value().ok_or_else(|| wrong("has no bounds"))?;
    if !buckets.values().chain([&total]).is_sorted() {
        return Err(wrong("is not cumulative: a bucket has fewer observations than a lower one"));
    }
    if total == 0.0 {
        return Err(wrong("has no observations"));
    }
    let mut notice = format!("read {total} observations of {metric} from {file}");
    let mut shape = Shape::default();
    let mut low_ns = 0;
    for (&high_ns, &count) in &buckets {
        shape.add(Bucket { share: share(count, total), low_ns, high_ns });
        low_ns = high_ns;
    }
    let unbounded = MILLION - share(bounded, total);
    if unbounded > 0 {
        match selector.max_ns {
            Some(high_ns) if high_ns >= highest_ns => {
                shape.add(Bucket { share: MILLION, low_ns, high_ns });
            }
            None if unbounded <= UNBOUNDED_PER_MILLION_MAX => shape.tail_ns = Some(highest_ns),
            _ => {
                let above =
                    format!("{} above {}", percent(unbounded), duration::format(highest_ns));
                return Err(wrong(&format!("has {above}, its highest bound"))
                    .help("say how long those take at most, with a higher `max` such as \"30s\""));
            }
        }
    }
    if let Some(mean_ns) = sum_ns.map(|ns| ns / total) {
        let mean = duration::short(mean_ns as u64);
        shape = shape.with_mean(mean_ns).ok_or_else(|| {
            wrong(&format!("has a mean of {mean}, which its buckets do not allow"))
                .help("`_sum` must have the unit of the buckets, and come from the same scrape; also check `max`")
        })?;
        notice += &format!(", with a mean of {mean}");
    }
    Ok(Found { value: percentiles(&shape.points()).into(), notice })
}

/// In millionths.
fn share(count: f64, total: f64) -> u32 {
    (count / total * f64::from(MILLION)).round() as u32
}

/// The keys of a latency, from rising shares and their times.
fn percentiles(points: &[(u32, u64)]) -> Table {
    let key = |&(share, ns): &(u32, u64)| {
        let name = match share {
            0 => "min".into(),
            MILLION => "max".into(),
            _ => format!("p{}", percent(share).trim_end_matches('%')),
        };
        (name, Value::from(duration::format(ns)))
    };
    points.iter().map(key).collect()
}

fn histogram(
    text: &str,
    selector: &Selector,
    wrong: impl Fn(&str) -> ParseError,
) -> Result<Histogram, ParseError> {
    let lines = Vec::from_iter((1..).zip(text.lines()).filter_map(|(number, line)| {
        let (name, rest) = line.trim().split_once('{').filter(|_| !line.starts_with('#'))?;
        Some((number, name.trim_end().strip_suffix(BUCKET)?, rest))
    }));
    let names = Vec::from_iter(BTreeSet::from_iter(lines.iter().map(|(_, name, _)| *name)));
    if !names.contains(&selector.metric.as_str()) {
        return Err(wrong("is not a histogram").help(match nearest(&selector.metric, &names) {
            Some(near) => format!("did you mean `{near}`?"),
            None => format!("expected lines such as `{}_bucket{{le=\"0.1\"}} 42`", selector.metric),
        }));
    }
    let scale = selector.scale().ok_or_else(|| {
        wrong("has no unit in its name").help("add the unit of its bounds, such as `unit = \"s\"`")
    })?;
    let mut series = BTreeMap::<Labels, Buckets>::new();
    for (number, _, rest) in lines.iter().filter(|(_, name, _)| *name == selector.metric) {
        let (labels, bound_ns, count) =
            bucket(rest, scale).ok_or_else(|| wrong(&format!("is invalid in line {number}")))?;
        if selector.selects(&labels)
            && series.entry(labels).or_default().insert(bound_ns, count).is_some()
        {
            return Err(wrong(&format!("repeats a bucket in line {number}"))
                .help("save one scrape in each file"));
        }
    }
    let sums = sums(text, &selector.metric);
    let sum_of_all: Option<f64> = series.keys().map(|labels| sums.get(labels)).sum();
    let mut all = series.into_values();
    let mut sum = all.next().ok_or_else(|| wrong("has no series with these labels"))?;
    for other in all {
        if !other.keys().eq(sum.keys()) {
            return Err(
                wrong("has series with different buckets").help("select some with `labels`")
            );
        }
        sum.values_mut().zip(other.values()).for_each(|(sum, count)| *sum += count);
    }
    Ok(Histogram { buckets: sum, sum_ns: sum_of_all.map(|sum| sum * scale as f64) })
}

/// The `_sum` of each series.
fn sums(text: &str, metric: &str) -> BTreeMap<Labels, f64> {
    let sum = |line: &str| {
        let rest = line.trim().strip_prefix(metric)?.strip_prefix(SUM)?;
        match rest.trim_start().strip_prefix('{') {
            Some(labelled) => sample(labelled),
            None => Some((Labels::new(), number(rest.strip_prefix([' ', '\t'])?)?)),
        }
    };
    text.lines().filter_map(sum).collect()
}

/// Reads a bucket's line after its `{`: the other labels, the bound in nanoseconds, and the count.
fn bucket(rest: &str, scale: u64) -> Option<(Labels, u64, f64)> {
    let (mut labels, count) = sample(rest)?;
    let bound = labels.remove(BOUND)?.parse::<f64>().ok()?;
    // The cast turns infinity into `INFINITE`.
    let bound_ns = (bound * scale as f64).round() as u64;
    (bound >= 0.0).then_some((labels, bound_ns, count))
}

/// Reads a line after its `{`: the labels and the value.
fn sample(mut rest: &str) -> Option<(Labels, f64)> {
    let mut labels = Labels::new();
    let values = loop {
        rest = rest.trim_start_matches([',', ' ', '\t']);
        if let Some(values) = rest.strip_prefix('}') {
            break values;
        }
        let (name, quoted) = rest.split_once('=')?;
        let (text, after) = unquote(quoted.trim_start().strip_prefix('"')?)?;
        labels.insert(name.trim().into(), text);
        rest = after;
    };
    Some((labels, number(values)?))
}

/// The value at the end of a line, which a timestamp can follow.
fn number(values: &str) -> Option<f64> {
    let value = values.split_whitespace().next()?.parse::<f64>().ok()?;
    (value.is_finite() && value >= 0.0).then_some(value)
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
