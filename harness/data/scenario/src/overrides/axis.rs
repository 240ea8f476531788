//! The values that a comparison tries for one key: from `--set KEY=A,B`, from `[compare]`, or the names of alternatives.

use std::str::FromStr;

use toml::de::{DeTable, DeValue};
use toml::{Spanned, Value};
use wrack_history::duration;
use wrack_history::sort::OrderBy;

use super::{ALTERNATIVE, BASE, Override, change, listed, owned};
use crate::value;

/// One or more values for the same key. Quantities are in ascending order, other values as they were written.
#[derive(Clone, Debug, PartialEq)]
pub struct Axis(Vec<Override>);

impl Axis {
    fn new(path: &[String], values: impl IntoIterator<Item = Value>) -> Self {
        let typed = values.into_iter().map(|value| match value {
            Value::Integer(_) | Value::Float(_) | Value::Boolean(_) if wants_text(path) => {
                value.to_string().into()
            }
            value => value,
        });
        let all = typed.map(|value| Override { path: path.into(), value });
        let mut axis = Self(all.collect());
        if axis.magnitudes().is_some() {
            axis.0.order_by(magnitude);
        }
        axis
    }

    /// The dotted key.
    pub fn key(&self) -> String {
        self.0[0].key()
    }

    /// The setting of each value.
    pub fn values(&self) -> &[Override] {
        &self.0
    }

    /// Numbers in proportion to the values, if all are quantities.
    pub fn magnitudes(&self) -> Option<Vec<i64>> {
        self.0.iter().map(magnitude).collect()
    }

    /// A value that means the same as an earlier one.
    pub fn repeated(&self) -> Option<&Override> {
        let is_same = |one: &Override, other: &Override| {
            one == other || magnitude(one).is_some_and(|it| Some(it) == magnitude(other))
        };
        let mut all = self.0.iter().enumerate();
        all.find_map(|(index, one)| {
            self.0[..index].iter().any(|it| is_same(one, it)).then_some(one)
        })
    }
}

impl FromStr for Axis {
    type Err = String;

    /// Reads `KEY=VALUE` or `KEY=VALUE,VALUE…`.
    fn from_str(argument: &str) -> Result<Self, String> {
        let expected = "expected KEY=VALUE, such as design.lease=5s or fault.0.for=10s";
        let (key, list) = argument.split_once('=').ok_or(expected)?;
        let text = format!("set = [{{ {key} = 0 }}]");
        DeTable::parse(&text).map_err(|_| expected)?;
        match &listed(&text)[..] {
            [Override { path, .. }] => Ok(Self::new(path, values(path, list)?)),
            _ => Err(expected.into()),
        }
    }
}

/// What a file compares: its alternatives, unless it chooses one, and the keys of `[compare]`. The reader reports their mistakes.
pub fn axes_in(text: &str) -> Vec<Axis> {
    let (document, _) = DeTable::parse_recoverable(text);
    let root = document.get_ref();
    let section = |key| root.get(key)?.get_ref().as_table().filter(|table| !table.is_empty());
    let alternatives = section("alternatives").filter(|_| !root.contains_key(ALTERNATIVE));
    let lists = section("compare").into_iter().flat_map(change::leaves);
    let settings = lists.filter_map(|list| match owned(&list.value)? {
        Value::Array(values) if !values.is_empty() => Some(Axis::new(&list.names(), values)),
        _ => None,
    });
    let fixed = Vec::from_iter(listed(text).iter().map(Override::key));
    let axes = alternatives.map(of_alternatives).into_iter().chain(settings);
    axes.filter(|axis| !fixed.contains(&axis.key())).collect()
}

/// The file as it is comes first, unless an alternative without changes stands for it.
fn of_alternatives(all: &DeTable<'_>) -> Axis {
    let mut tables = all.values().filter_map(|one| one.get_ref().as_table());
    let has_base = tables.any(|table| table.keys().all(|key| key.get_ref() == "title"));
    let base = (!has_base && !all.contains_key(BASE)).then_some(BASE);
    let names = base.into_iter().chain(all.keys().map(|key| &**key.get_ref()));
    Axis(names.map(Override::alternative).collect())
}

/// Reads values between commas. Each is TOML, or else a text without quotes.
pub(super) fn values(path: &[String], list: &str) -> Result<Vec<Value>, String> {
    let (mut values, mut rest) = (Vec::new(), Some(list));
    while let Some(text) = rest {
        let (value, end) = first_value(text, wants_text(path))?;
        values.push(value);
        rest = text.get(end + 1..);
    }
    Ok(values)
}

/// Whether the key takes a text, even one that looks like a number.
fn wants_text(path: &[String]) -> bool {
    match path {
        [key] => key == ALTERNATIVE,
        [.., table, _] => matches!(table.as_str(), "args" | "environment" | "headers"),
        [] => false,
    }
}

/// The first value of a list, and the position of the comma or the end behind it.
fn first_value(list: &str, wants_text: bool) -> Result<(Value, usize), String> {
    if list.trim_start().starts_with(['"', '\'', '[', '{']) {
        let mut ends = list.match_indices(',').map(|(at, _)| at).chain([list.len()]);
        return ends.find_map(|end| Some((list[..end].trim().parse().ok()?, end))).ok_or_else(|| {
            "a value that begins with a quote or a bracket must be TOML, and needs quotes for the shell: \
             'fault.0.target={ role = \"leader\" }'"
                .into()
        });
    }
    let end = list.find(',').unwrap_or(list.len());
    let word = list[..end].trim();
    if word.is_empty() {
        return Err("a value is missing: write KEY=VALUE, or KEY=A,B without spaces".into());
    }
    let typed = word.parse().ok().filter(|value: &Value| !wants_text && !value.is_datetime());
    Ok((typed.unwrap_or_else(|| word.into()), end))
}

/// A number, a duration, a share or a rate, in a small unit.
fn magnitude(setting: &Override) -> Option<i64> {
    let text = setting.value.as_str().map_or_else(|| setting.value.to_string(), Into::into);
    let item = Spanned::new(0..0, DeValue::String(text.as_str().into()));
    let number = text.parse::<f64>().ok().filter(|number| number.abs() < 9e12);
    let number = number.map(|number| (number * 1e6).round() as i64);
    let quantity = number
        .or_else(|| duration::parse_signed(&text).ok())
        .or_else(|| value::share(&item).ok().map(i64::from))
        .or_else(|| value::rate(&item).ok()?.try_into().ok());
    quantity.filter(|_| setting.section() != ALTERNATIVE)
}
