//! Converts a Prometheus histogram or summary into percentiles, and reads single samples.

mod samples;
mod shape;

use std::collections::{BTreeMap, BTreeSet};

use toml::{Table, Value};
use wrack_history::duration;
use wrack_history::setting::percent;

use self::samples::{Labels, Sample};
use self::shape::{Bucket, Shape};
use super::reference::Found;
use super::scalar;
use crate::diagnostic::Span;
use crate::fields::Fields;
use crate::parse_error::ParseError;
use crate::suggestion::nearest;
use crate::value;

const BUCKET: &str = "_bucket";
const SUM: &str = "_sum";
const BOUND: &str = "le";
const QUANTILE: &str = "quantile";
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

    /// The samples of the metric with this suffix. A sample without a name can belong to any metric.
    fn named<'s>(&self, samples: &'s [Sample], suffix: &str) -> Vec<&'s Sample> {
        let wanted = format!("{}{suffix}", self.metric);
        let is_unnamed = |sample: &Sample| {
            suffix != SUM && sample.labels.contains_key(BOUND) == (suffix == BUCKET)
        };
        samples
            .iter()
            .filter(|sample| {
                sample.name.as_ref().map_or_else(|| is_unnamed(sample), |name| *name == wanted)
            })
            .collect()
    }

    fn selects(&self, labels: &Labels) -> bool {
        self.labels.iter().all(|(name, text)| labels.get(name) == Some(text))
    }

    fn named_unit(&self) -> Option<&'static str> {
        SUFFIXES.iter().find(|(suffix, _)| self.metric.ends_with(suffix)).map(|(_, unit)| *unit)
    }

    /// The nanoseconds in one unit of a bound.
    fn scale(&self) -> Option<u64> {
        let unit = self.unit.as_deref().or(self.named_unit())?;
        duration::parse(&format!("1{unit}")).ok()
    }
}

/// The metric as a table of percentiles, or as a single value. Mistakes are reported at `span`.
pub(super) fn read(
    file: &str,
    text: &str,
    selector: &Selector,
    span: &Span,
) -> Result<Found, ParseError> {
    let metric = &selector.metric;
    let wrong = |problem: &str| {
        ParseError::new(span.clone(), format!("`{metric}` in {file} {problem}"), "this metric")
    };
    let samples = samples::read(text).map_err(wrong)?;
    let [buckets, mut plain] = [BUCKET, ""].map(|suffix| selector.named(&samples, suffix));
    if let Some(sample) = buckets.iter().chain(&plain).find(|sample| sample.value.is_none()) {
        return Err(wrong(&format!("is invalid in line {}", sample.line)));
    }
    if buckets.is_empty() && plain.is_empty() {
        let names = samples.iter().filter_map(|sample| sample.name.as_deref());
        let names = Vec::from_iter(BTreeSet::from_iter(
            names.map(|name| name.strip_suffix(BUCKET).unwrap_or(name)),
        ));
        return Err(wrong("is missing").help(match nearest(metric, &names) {
            Some(near) => format!("did you mean `{near}`?"),
            None => format!("expected lines such as `{metric}_bucket{{le=\"0.1\"}} 42`"),
        }));
    }
    let scale = || {
        selector.scale().ok_or_else(|| {
            wrong("has no unit in its name").help("add its unit, such as `unit = \"s\"`")
        })
    };
    plain.retain(|sample| selector.selects(&sample.labels));
    let (value, notice) = match plain[..] {
        _ if !buckets.is_empty() => {
            let histogram =
                histogram(&buckets, &selector.named(&samples, SUM), selector, scale()?, wrong)?;
            of_histogram(histogram, file, selector, wrong)?
        }
        [] => return Err(wrong("has no series with these labels")),
        [first, ..] if first.labels.contains_key(QUANTILE) => (
            of_summary(&plain, scale()?, wrong)?.into(),
            format!("read {} quantiles of {metric} from {file}", plain.len()),
        ),
        [only] => {
            let number = format!("{:.6}", only.value.unwrap_or_default());
            let unit = selector.unit.as_deref().or(selector.named_unit());
            let value =
                scalar::convert("", number.trim_end_matches('0').trim_end_matches('.'), unit)
                    .map_err(|expected| wrong(&format!("is not {expected}")))?;
            let notice = format!("read {metric} = {value} from {file}");
            (value, notice)
        }
        _ => {
            return Err(wrong("has several series")
                .help("select one with `labels`, or save the result of a query with `sum`"));
        }
    };
    Ok(Found { value, notice, values: Vec::new() })
}

/// The quantiles of different series cannot be added up.
fn of_summary(
    samples: &[&Sample],
    scale: u64,
    wrong: impl Fn(&str) -> ParseError,
) -> Result<Table, ParseError> {
    let mut points = BTreeMap::new();
    for sample in samples {
        let quantile = sample
            .labels
            .get(QUANTILE)
            .and_then(|text| text.parse().ok())
            .filter(|it| (0.0..=1.0).contains(it));
        let quantile =
            quantile.ok_or_else(|| wrong(&format!("is invalid in line {}", sample.line)))?;
        let time = sample
            .value
            .filter(|time| time.is_finite())
            .ok_or_else(|| wrong("has no recent observations"))?;
        if points.insert(share(quantile, 1.0), (time * scale as f64).round() as u64).is_some() {
            return Err(wrong(
                "is a summary with several series, whose quantiles cannot be added up",
            )
            .help("select one with `labels`"));
        }
    }
    Ok(percentiles(&Vec::from_iter(points)))
}

/// The percentiles, and a notice about them.
fn of_histogram(
    Histogram { mut buckets, sum_ns }: Histogram,
    file: &str,
    selector: &Selector,
    wrong: impl Fn(&str) -> ParseError,
) -> Result<(Value, String), ParseError> {
    let metric = &selector.metric;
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
    Ok((percentiles(&shape.points()).into(), notice))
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
    buckets: &[&Sample],
    sums: &[&Sample],
    selector: &Selector,
    scale: u64,
    wrong: impl Fn(&str) -> ParseError,
) -> Result<Histogram, ParseError> {
    let mut series = BTreeMap::<Labels, Buckets>::new();
    for sample in buckets {
        let number = sample.line;
        let (labels, bound_ns, count) =
            bucket(sample, scale).ok_or_else(|| wrong(&format!("is invalid in line {number}")))?;
        if selector.selects(&labels)
            && series.entry(labels).or_default().insert(bound_ns, count).is_some()
        {
            return Err(wrong(&format!("repeats a bucket in line {number}"))
                .help("save one scrape in each file"));
        }
    }
    let sums = BTreeMap::from_iter(
        sums.iter().filter_map(|sample| Some((&sample.labels, count_of(sample)?))),
    );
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

/// A bucket's other labels, its bound in nanoseconds, and its count.
fn bucket(sample: &Sample, scale: u64) -> Option<(Labels, u64, f64)> {
    let mut labels = sample.labels.clone();
    let bound = labels.remove(BOUND)?.parse::<f64>().ok()?;
    // The cast turns infinity into `INFINITE`.
    let bound_ns = (bound * scale as f64).round() as u64;
    (bound >= 0.0).then_some((labels, bound_ns, count_of(sample)?))
}

fn count_of(sample: &Sample) -> Option<f64> {
    sample.value.filter(|value| value.is_finite() && *value >= 0.0)
}
