//! The value of a metric in the baseline, and its value now.

use wrack_history::duration::{self, MICROSECOND};
use wrack_history::gate::{Measured, Unit};
use wrack_history::setting::percent_beside;
use wrack_plain_text::text::quantity;

/// A little below 2, because a sweep rounds its metrics differently.
const TWICE: f64 = 1.8;
const CLEARLY: f64 = 1.1;

/// The metrics that are stored per 1,000 requests, and shown per request.
const PER_THOUSAND: [&str; 2] = ["attempts", "messages"];

#[derive(Clone, Copy)]
pub(super) struct Values<'a> {
    pub name: &'a str,
    pub before: Measured,
    pub now: Measured,
    /// Whether the true value is higher than the one that was measured now.
    pub is_lower_bound: bool,
    /// ` in the worst seed`, or nothing for the values of the whole group.
    pub scope: &'static str,
}

impl Values<'_> {
    /// The same metric with other numbers, if both exist.
    pub fn with(self, before: Option<u64>, now: Option<u64>, scope: &'static str) -> Option<Self> {
        let before = Measured { number: before?, ..self.before };
        let now = Measured { number: now?, ..self.now };
        Some(Self { before, now, scope, ..self })
    }

    /// By how much it is worse; negative if it is better.
    pub fn loss(&self) -> i128 {
        let rise = i128::from(self.now.number) - i128::from(self.before.number);
        if self.before.higher_is_better { -rise } else { rise }
    }

    /// How many times worse it is. Of an availability, the share that failed counts.
    pub fn factor(&self) -> f64 {
        let cost = |measured: Measured| match (measured.unit, measured.higher_is_better) {
            (Unit::PerMillion, true) => 1_000_000u64.saturating_sub(measured.number).max(1) as f64,
            (_, true) => 1.0 / measured.number.max(1) as f64,
            (Unit::Ns, false) => measured.number.max(MICROSECOND) as f64,
            (_, false) => measured.number.max(1) as f64,
        };
        cost(self.now) / cost(self.before)
    }

    pub fn is_twice_as_bad(&self) -> bool {
        self.factor() >= TWICE
    }

    pub(crate) fn is_clearly_worse(&self) -> bool {
        self.factor() >= CLEARLY
    }

    /// `was 213 ms, now at least 33 s`.
    pub fn words(&self) -> String {
        let [before, now] = self.rounded();
        let bound = if self.is_lower_bound { "at least " } else { "" };
        format!("was {before}, now {bound}{now}{}", self.scope)
    }

    /// The old and the new value, with more digits only if they would look the same although they differ.
    fn rounded(&self) -> [String; 2] {
        let numbers = [self.before.number, self.now.number];
        let [before, now] = numbers;
        let unit = self.now.unit;
        let choices = if PER_THOUSAND.contains(&self.name) {
            [100.0, 10.0, 1.0].map(|step| {
                numbers.map(|number| ((number as f64 / step).round() * step / 1_000.0).to_string())
            })
        } else {
            let beside = |number, other| match unit {
                Unit::Ns => duration::beside(number, other),
                Unit::PerMillion => percent_beside(number, other),
                Unit::Count => quantity(number, unit, None),
            };
            [
                numbers.map(|number| quantity(number, unit, None)),
                [beside(before, now), beside(now, before)],
                numbers.map(|number| beside(number, number)),
            ]
        };
        let distinct = choices.iter().find(|[before, now]| before != now);
        distinct.unwrap_or(&choices[0]).clone()
    }
}
