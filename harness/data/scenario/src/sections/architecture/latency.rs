//! The `time` of a part: a delay, or measured percentiles such as `{ p50 = "10ms", p99 = "80ms" }`.

use serde_json::json;
use toml::de::DeTable;
use wrack_architecture::{Latency, Quantiles, UnmeasuredTail};
use wrack_history::duration;
use wrack_history::sort::OrderBy;

use crate::diagnostic::Span;
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::Key;
use crate::parse_error::ParseError;
use crate::{decimal, delay, value};

const MIN: &str = "min";
const MAX: &str = "max";
const MILLION: u32 = 1_000_000;
/// How often the range between two percentiles is halved to approximate the curve between them.
const HALVINGS: u32 = 4;

pub(super) const FORM: Form = Form::Named {
    name: "latency",
    doc: "A delay, or measured percentiles.",
    form: &Form::AnyOf(&[delay::FORM, Form::Described("Measured percentiles.", &PERCENTILES)]),
};
const PERCENTILES: Form = Form::Custom(|builder| {
    let mut schema = builder.form(Form::Map(&form::DURATION));
    schema["propertyNames"] = json!({ "pattern": r"^(min|max|p[0-9]+(\.[0-9]+)?)$" });
    schema
});

/// One key of a table of percentiles.
struct Point<'a> {
    name: &'a str,
    /// In millionths.
    share: u32,
    ns: u64,
    span: Span,
}

/// Reads the latency under a key, if the table has it.
pub(super) fn read(fields: &mut Fields, key: Key) -> Option<Latency> {
    let item = if key.is_required { fields.need(key.name) } else { fields.get(key.name) }?;
    let path = fields.path_of(key.name);
    if item.get_ref().as_table().is_some_and(has_percentiles) {
        return percentiles(Fields::of(item, path.clone(), fields.findings), &path);
    }
    delay::delay(item, &path, fields.findings).map(Latency::Delay)
}

/// Whether the table of a latency is meant as measured percentiles.
pub(crate) fn has_percentiles(table: &DeTable<'_>) -> bool {
    table.keys().any(|key| {
        let digits = key.get_ref().strip_prefix('p').unwrap_or_default();
        digits.starts_with(|first: char| first.is_ascii_digit()) || key.get_ref() == MAX
    })
}

fn percentiles(mut fields: Fields, path: &str) -> Option<Latency> {
    let entries = fields.entries().into_iter();
    let points = Vec::from_iter(entries.map(|(name, span, item)| {
        let share = fields.accept(share_of(name, span, item))?;
        let ns = fields.keep(name, value::duration(item))?;
        Some(Point { name, share, ns, span: item.span() })
    }));
    let mut points = points.into_iter().collect::<Option<Vec<_>>>()?;
    points.order_by(|point| point.share);
    fields.accept(check(&points, &fields.span))?;
    let mut points = Vec::from_iter(points.iter().map(|point| (point.share, point.ns)));
    let (lowest_share, lowest_ns) = points[0];
    let (highest_share, _) = points[points.len() - 1];
    if lowest_share > 0 {
        fields.default(MIN, duration::format(lowest_ns / 2));
        points.insert(0, (0, lowest_ns / 2));
    }
    let tail = (highest_share < MILLION)
        .then(|| UnmeasuredTail { key: path.into(), from_share: highest_share });
    Some(Latency::Quantiles(Quantiles::new(curve(&points), tail).into()))
}

/// The whole distribution, from rising shares and their times. The first share is 0. Above the last share, the time stays the same.
fn curve(points: &[(u32, u64)]) -> Vec<(u32, u64)> {
    let mut curve = vec![points[0]];
    for pair in points.windows(2) {
        extend_curve(&mut curve, pair[0], pair[1], HALVINGS);
    }
    let (highest_share, highest_ns) = points[points.len() - 1];
    if highest_share < MILLION {
        curve.push((MILLION, highest_ns));
    }
    curve
}

/// The mean of the times that a run picks for these points of a [`curve`].
pub(crate) fn mean_ns(points: &[(u32, u64)]) -> f64 {
    let area = |pair: &[(u32, u64)]| {
        f64::from(pair[1].0 - pair[0].0) * (pair[0].1 as f64).midpoint(pair[1].1 as f64)
    };
    curve(points).windows(2).map(area).sum::<f64>() / f64::from(MILLION)
}

/// The share that a key stands for, in millionths.
fn share_of(name: &str, span: Span, item: &Item) -> Result<u32, ParseError> {
    let share = match (name, name.strip_prefix("p99")) {
        _ if item.get_ref().is_table() => None,
        (MIN, _) => Some(0),
        (MAX, _) => Some(MILLION),
        (_, Some(decimals)) if decimals.parse::<u32>().is_ok() => {
            decimal::quantile(&format!("p99.{decimals}")).ok()
        }
        _ => decimal::quantile(name).ok(),
    };
    share.ok_or_else(|| {
        ParseError::new(span, format!("`{name}` is not a percentile with a duration"), "this key")
            .help("write `min`, `p50`, `p99`, `p999` or `max`; a key with a dot needs quotes: \"p97.5\"")
    })
}

/// `points` are sorted by share.
fn check(points: &[Point], table: &Span) -> Result<(), ParseError> {
    if points.len() < 2 {
        let title = "one percentile does not describe a latency";
        return Err(ParseError::new(table.clone(), title, "needs two or more")
            .help("for example: { p50 = \"10ms\", p99 = \"80ms\" }"));
    }
    for (low, high) in points.iter().zip(&points[1..]) {
        let (title, label) = if low.share == high.share {
            (format!("`{}` and `{}` are the same percentile", low.name, high.name), "remove one")
        } else if high.ns < low.ns {
            (format!("`{}` is shorter than `{}`", high.name, low.name), "percentiles cannot fall")
        } else {
            continue;
        };
        return Err(ParseError::new(high.span.clone(), title, label)
            .related(low.span.clone(), format!("`{}` is here", low.name)));
    }
    Ok(())
}

/// Adds the points after `low`, up to `high`.
///
/// Most requests between p50 and p99 are close to p50, so a straight line would overstate the mean. The points follow a
/// log-logistic distribution instead. It needs only square roots, which are the same on every platform.
fn extend_curve(curve: &mut Vec<(u32, u64)>, low: (u32, u64), high: (u32, u64), halvings: u32) {
    let is_straight = low.0 == 0 || high.0 == MILLION || low.1 == 0 || high.0 - low.0 < 2;
    if halvings == 0 || is_straight {
        return curve.push(high);
    }
    let odds = |share: u32| f64::from(share) / f64::from(MILLION - share);
    let middle_odds = (odds(low.0) * odds(high.0)).sqrt();
    let share = (f64::from(MILLION) * middle_odds / (1.0 + middle_odds)).round() as u32;
    let ns = (u128::from(low.1) * u128::from(high.1)).isqrt() as u64;
    let middle = (share.clamp(low.0 + 1, high.0 - 1), ns);
    extend_curve(curve, low, middle, halvings - 1);
    extend_curve(curve, middle, high, halvings - 1);
}
