//! Settings: the typed parameters that a scenario gives to a design, workload or fault.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::duration;
use crate::fault::Target;
use crate::value::Value;
use crate::words::decimal;

/// One typed value of a parameter.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Setting {
    /// Nanoseconds.
    Duration(u64),
    /// Nanoseconds with a sign: a clock offset.
    Offset(i64),
    /// A whole number.
    Integer(i64),
    /// A probability or share, in millionths.
    PerMillion(u32),
    /// A boolean.
    Flag(bool),
    /// A name from a list.
    Choice(SmolStr),
    /// A distribution of durations.
    Delay(Delay),
    /// The nodes or clients that a fault affects.
    Target(Target),
    /// Groups of targets: the sides of a partition.
    Groups(Vec<Vec<Target>>),
    /// An argument of an operation.
    Value(Value),
}

/// A distribution of durations. Draws use only integers.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Delay {
    /// Uniform from `min_ns` to `max_ns`, both included; constant if both are equal.
    Uniform {
        /// Shortest, in nanoseconds.
        min_ns: u64,
        /// Longest, in nanoseconds.
        max_ns: u64,
    },
    /// `min_ns` plus an exponentially distributed duration.
    Exponential {
        /// Shortest, in nanoseconds.
        min_ns: u64,
        /// Mean of the exponential part, in nanoseconds.
        mean_ns: u64,
    },
    /// Log-normal, which is typical of wide-area latencies.
    LogNormal {
        /// Median, in nanoseconds.
        median_ns: u64,
        /// Standard deviation of the logarithm, in thousandths.
        sigma_milli: u32,
    },
}

impl Delay {
    /// A constant duration.
    pub const fn constant(ns: u64) -> Self {
        Self::Uniform { min_ns: ns, max_ns: ns }
    }

    /// A uniform distribution from `min_ns` to `max_ns`.
    pub const fn uniform(min_ns: u64, max_ns: u64) -> Self {
        Self::Uniform { min_ns, max_ns }
    }
}

/// Writes the delay in the syntax of a scenario file: `1ms..5ms`.
impl fmt::Display for Delay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = duration::format;
        match self {
            Self::Uniform { min_ns, max_ns } if min_ns == max_ns => f.write_str(&text(*min_ns)),
            Self::Uniform { min_ns, max_ns } => {
                write!(f, "{}..{}", text(*min_ns), text(*max_ns))
            }
            Self::Exponential { min_ns, mean_ns } => {
                write!(f, "exponential {} + {}", text(*min_ns), text(*mean_ns))
            }
            Self::LogNormal { median_ns, sigma_milli } => {
                write!(f, "lognormal {} sigma 0.{sigma_milli:03}", text(*median_ns))
            }
        }
    }
}

impl fmt::Display for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Duration(ns) => f.write_str(&duration::format(*ns)),
            Self::Offset(ns) => {
                let sign = if *ns < 0 { "-" } else { "+" };
                write!(f, "{sign}{}", duration::format(ns.unsigned_abs()))
            }
            Self::Integer(integer) => write!(f, "{integer}"),
            Self::PerMillion(share) => f.write_str(&percent(*share)),
            Self::Flag(flag) => write!(f, "{flag}"),
            Self::Choice(name) => f.write_str(name),
            Self::Delay(delay) => write!(f, "{delay}"),
            Self::Target(target) => write!(f, "{target}"),
            Self::Value(value) => write!(f, "{value}"),
            Self::Groups(groups) => {
                let group = |group: &Vec<Target>| {
                    group.iter().map(Target::to_string).collect::<Vec<_>>().join(", ")
                };
                f.write_str(&groups.iter().map(group).collect::<Vec<_>>().join(" | "))
            }
        }
    }
}

/// Writes millionths as a percentage without trailing zeros: `2%`, `0.05%`.
pub fn percent(per_million: u32) -> String {
    format!("{}%", decimal(per_million.into(), 4))
}

/// Writes millionths as a rounded percentage: `89.6%`, `99.95%`. It shows 0% and 100% only if they are exact.
pub fn rounded_percent(per_million: u64) -> String {
    percent_beside(per_million, 0)
}

/// As [`rounded_percent`], with more digits where rounding would reach or cross the limit.
pub fn percent_beside(per_million: u64, limit: u64) -> String {
    let is_near_an_end = matches!(per_million, ..10_000 | 990_000..1_000_000);
    let steps = [1_000, 100, 10].into_iter().skip(is_near_an_end.into());
    let mut choices = steps.map(|step| per_million.saturating_add(step / 2) / step * step);
    let sides = |share: u64| [0, limit, 1_000_000].map(|mark| share.cmp(&mark));
    let shown = choices.find(|shown| sides(*shown) == sides(per_million)).unwrap_or(per_million);
    format!("{}%", shown as f64 / 10_000.0)
}

/// Parameters by name. A getter asserts the type, because the settings were validated against the
/// [`ParameterInfo`](crate::catalogue::ParameterInfo) of the catalogue.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Settings(pub BTreeMap<SmolStr, Setting>);

macro_rules! getters {
    ($($(#[$doc:meta])* $name:ident: $variant:ident -> $type:ty;)*) => {$(
        $(#[$doc])*
        ///
        /// # Panics
        /// If the parameter has another type. That is a bug of the harness, never of a scenario.
        pub fn $name(&self, name: &str) -> Option<$type> {
            self.0.get(name).map(|setting| match setting {
                Setting::$variant(value) => value.clone(),
                other => panic!("parameter {name} is {other:?}, not {}", stringify!($variant)),
            })
        }
    )*};
}

impl Settings {
    getters! {
        /// A duration in nanoseconds.
        duration: Duration -> u64;
        /// A signed duration in nanoseconds.
        offset: Offset -> i64;
        /// A whole number.
        integer: Integer -> i64;
        /// A share in millionths.
        per_million: PerMillion -> u32;
        /// A boolean.
        flag: Flag -> bool;
        /// A name from a list.
        choice: Choice -> SmolStr;
        /// A distribution of durations.
        delay: Delay -> Delay;
        /// The nodes or clients that a fault affects.
        target: Target -> Target;
        /// The sides of a partition.
        groups: Groups -> Vec<Vec<Target>>;
    }

    /// Sets a parameter and returns the settings for chaining.
    pub fn with(mut self, name: &str, setting: Setting) -> Self {
        self.0.insert(name.into(), setting);
        self
    }
}

#[cfg(test)]
mod tests {
    use super::percent;

    #[test]
    fn a_share_is_written_as_a_percentage_without_trailing_zeros() {
        assert_eq!(percent(20_000), "2%");
        assert_eq!(percent(500), "0.05%");
        assert_eq!(percent(999_000), "99.9%");
    }

    #[test]
    fn a_rounded_percentage_stays_on_its_side_of_a_limit() {
        let rounded = [0, 1, 895_861, 999_512, 999_999].map(super::rounded_percent);
        assert_eq!(rounded, ["0%", "0.0001%", "89.6%", "99.95%", "99.9999%"]);
        let near = [949_712, 950_000, 950_020].map(|share| super::percent_beside(share, 950_000));
        assert_eq!(near, ["94.97%", "95%", "95.002%"]);
    }
}
