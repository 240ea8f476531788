//! Settings and values as TOML.

use toml::Value as Toml;
use wrack_history::duration::format as time;
use wrack_history::setting::{Delay, Setting};
use wrack_history::words;
use wrack_history::{Target, Value};

use crate::{delay, target};

pub fn setting(setting: &Setting) -> String {
    match setting {
        Setting::Integer(integer) => integer.to_string(),
        Setting::Flag(flag) => flag.to_string(),
        Setting::Delay(Delay::Exponential { min_ns, mean_ns }) => inline(&[
            (delay::EXPONENTIAL.name, duration(*mean_ns)),
            (delay::MIN.name, duration(*min_ns)),
        ]),
        Setting::Delay(Delay::LogNormal { median_ns, sigma_milli }) => {
            let sigma = decimal(u64::from(*sigma_milli));
            inline(&[(delay::LOGNORMAL.name, duration(*median_ns)), (delay::SIGMA.name, sigma)])
        }
        Setting::Target(one) => target(one),
        Setting::Value(one) => value(one),
        Setting::Groups(groups) => {
            let group = |group: &Vec<Target>| list(group.iter().map(target));
            list(groups.iter().map(group))
        }
        other => quoted(&other.to_string()),
    }
}

/// The argument of an operation. TOML has no nil, so a transaction's read omits it.
pub fn value(one: &Value) -> String {
    match one {
        Value::Text(text) => quoted(text),
        Value::List(items) => list(items.iter().filter(|item| !item.is_nil()).map(value)),
        other => other.to_string(),
    }
}

pub fn target(target: &Target) -> String {
    let some = |group: &str| inline(&[(target::SOME.name, quoted(group))]);
    match target {
        Target::Node(name) => quoted(name),
        Target::Nodes(names) => list(names.iter().map(|name| quoted(name))),
        Target::Role(role) => inline(&[(target::ROLE.name, quoted(role))]),
        Target::Random(role) => inline(&[(target::RANDOM.name, quoted(role))]),
        Target::Count(count) => inline(&[(target::COUNT.name, count.to_string())]),
        Target::Minority => some("minority"),
        Target::Majority => some("majority"),
        Target::All => some("all"),
        Target::Clients => some("clients"),
        Target::Source => inline(&[(target::SOURCE.name, true.to_string())]),
    }
}

pub fn list(items: impl Iterator<Item = String>) -> String {
    format!("[{}]", items.collect::<Vec<_>>().join(", "))
}

/// A table on one line. The values are TOML already.
pub fn inline(entries: &[(&str, String)]) -> String {
    let entries = Vec::from_iter(entries.iter().map(|(key, value)| format!("{key} = {value}")));
    format!("{{ {} }}", entries.join(", "))
}

pub fn duration(ns: u64) -> String {
    quoted(&time(ns))
}

pub fn quoted(text: &str) -> String {
    Toml::String(text.into()).to_string()
}

/// Thousandths as a decimal number.
pub fn decimal(milli: u64) -> String {
    words::decimal(milli, 3)
}
