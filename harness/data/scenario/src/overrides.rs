//! Settings that replace those of a file: `--set`, and the alternative that it chooses.
//!
//! The caller appends each `--set` to the text of the file, as a section `[[set]]`. The text that is hashed, stored in
//! a result and run again is therefore complete. The reader [applies](apply) these sections to the parsed file before it reads
//! anything else. Values keep their positions, so all checks of a file hold for them, and point at them.
//!
//! The sweep of a file with alternatives is a comparison. So a released built-in scenario gets no alternatives: a new file does.

pub(crate) mod apply;
mod axis;
pub(crate) mod change;
pub(crate) mod merge;
#[cfg(test)]
mod tests;

use std::fmt;

pub use axis::{Axis, axes_in};
use change::Change;
use serde::Deserialize;
use toml::de::{DeTable, ValueDeserializer};
use toml::{Table, Value};
use wrack_history::shell;

use crate::Scenario;
use crate::fields::Item;
use crate::findings::Findings;

/// The key of the sections that the command line appends.
pub(crate) const SET: &str = "set";
/// The line above the first of them.
const HEADING: &str = "\n# From the command line:\n";
/// The key that chooses an alternative.
pub const ALTERNATIVE: &str = "alternative";
/// The name of the file as it is written, among its alternatives.
pub(crate) const BASE: &str = "base";

/// A value for one key of a scenario. `Display` is the argument of `--set`: `design.lease=5s`.
#[derive(Clone, Debug, PartialEq)]
pub struct Override {
    path: Vec<String>,
    value: Value,
}

impl Override {
    /// Chooses the alternative of this name.
    pub fn alternative(name: &str) -> Self {
        Self { path: vec![ALTERNATIVE.into()], value: name.into() }
    }

    pub(crate) fn at(path: [&str; 2], value: Value) -> Self {
        Self { path: path.map(String::from).into(), value }
    }

    /// It as a section of a file.
    pub(crate) fn as_section(&self) -> String {
        format!("[[{SET}]]\n{} = {}\n", self.key(), self.value)
    }

    pub(crate) fn value_mut(&mut self) -> &mut Value {
        &mut self.value
    }

    fn of(change: &Change<'_>) -> Option<Self> {
        Some(Self { path: change.names(), value: owned(&change.value)? })
    }

    /// The dotted key: `fault.0.for`.
    pub fn key(&self) -> String {
        let part = |name: &String| match is_bare(name) {
            true => name.clone(),
            false => Value::from(name.as_str()).to_string(),
        };
        Vec::from_iter(self.path.iter().map(part)).join(".")
    }

    /// The value as `--set` reads it. A text has quotes only if it needs them.
    pub fn value(&self) -> String {
        let is_read_back = |text: &&str| {
            axis::values(&self.path, text).is_ok_and(|read| read == [self.value.clone()])
        };
        match self.value.as_str() {
            Some(text) if text.contains(char::is_control) => {
                serde_json::to_string(text).expect("a text is plain data")
            }
            text => text.filter(is_read_back).map_or_else(|| self.value.to_string(), Into::into),
        }
    }

    /// The path, if this names a system file: `system = "shop.toml"`.
    pub fn system_file(&self) -> Option<&str> {
        self.value.as_str().filter(|_| self.path == ["system"])
    }

    /// The section of the file that it belongs to: `design`.
    pub fn section(&self) -> &str {
        &self.path[0]
    }
}

impl fmt::Display for Override {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.key(), self.value())
    }
}

impl Scenario {
    /// Adds an override to its text and its flags. The caller applies it.
    pub(crate) fn record_override(&mut self, one: Override) {
        if !self.source.contains(HEADING) {
            self.source += HEADING;
        }
        self.source += &one.as_section();
        self.hash = crate::reader::hash_of(&self.source);
        self.overrides.push(one);
    }

    /// Its overrides as a command line has them, each after a space.
    pub fn flags(&self) -> String {
        let flag = |one: &Override| {
            format!(" --set {}={}", shell::word(one.key()), shell::word(one.value()))
        };
        self.overrides.iter().map(flag).collect()
    }

    /// The reason to refuse an override that the scenario's system replaces in every run.
    pub fn ineffective_override(&self) -> Option<&'static str> {
        let has_own_timeout = self.system()?.client.timeout_ns.is_some();
        let sets_timeout = |one: &Override| {
            one.path == ["client", "timeout"]
                || one.path == ["client"] && one.value.get("timeout").is_some()
        };
        (has_own_timeout && self.overrides.iter().any(sets_timeout)).then_some(
            "`--set client.timeout` has no effect, because the system has its own: set `system.client.timeout`",
        )
    }

    /// A line for each override that the scenario's swarm replaces in some seeds.
    pub fn outranked_overrides(&self) -> Vec<String> {
        const OTHER_LOADS: &str =
            "does not hold in seeds that draw another load: set `swarm.load=[]`";
        let is_of_a_load =
            |name: &String| self.loads.iter().any(|it| it.parameters.0.contains_key(name.as_str()));
        let line = |one: &Override| {
            let why = match one.section() {
                "client" | "workload" if !self.loads.is_empty() => OTHER_LOADS,
                "design" if one.path.last().is_some_and(is_of_a_load) => OTHER_LOADS,
                "client" | "workload" | "network" | "disk" if self.vary_per_million > 0 => {
                    "does not hold in every seed: set `swarm.vary=0%`"
                }
                _ => return None,
            };
            Some(format!("`{}` {why}", one.key()))
        };
        self.overrides.iter().filter_map(line).collect()
    }
}

/// The text of a scenario or a system with these settings. Of two for the same key, the later one holds.
pub fn with_overrides(text: &str, overrides: &[Override]) -> String {
    let sections = overrides.iter().map(Override::as_section);
    let heading = if overrides.is_empty() { "" } else { HEADING };
    format!("{text}{heading}{}", String::from_iter(sections))
}

/// The end of a text that [`with_overrides`] has appended.
pub fn appended_overrides(text: &str) -> &str {
    text.rfind(HEADING).map_or("", |start| &text[start..])
}

/// What a scenario's text changes in `[system]`, also by its chosen alternative. A system in a file of its own needs these.
pub fn overrides_of_system(text: &str) -> Vec<Override> {
    overrides_in(text, |section| section == "system")
}

/// What a scenario's text changes in some of its sections, also by its chosen alternative.
pub(crate) fn overrides_in(text: &str, is_wanted: fn(&str) -> bool) -> Vec<Override> {
    let (document, _) = DeTable::parse_recoverable(text);
    let changes = change::all(document.get_ref(), &Findings::default());
    let wanted = changes.iter().filter(|one| is_wanted(one.section()));
    wanted.flat_map(Change::as_written).filter_map(|one| Override::of(&one)).collect()
}

/// The settings in the sections `[[set]]` of a text.
pub(crate) fn listed(text: &str) -> Vec<Override> {
    let (document, _) = DeTable::parse_recoverable(text);
    let changes = change::of_command_line(document.get_ref(), &Findings::default());
    changes.iter().filter_map(Override::of).collect()
}

/// The content of a file after its changes; `None` if it is no TOML.
pub(crate) fn applied(text: &str) -> Option<Table> {
    let mut document = DeTable::parse(text).ok()?;
    apply::all(document.get_mut(), false, &Findings::default());
    Table::deserialize(toml::de::Deserializer::from(document)).ok()
}

pub(crate) fn owned(item: &Item<'_>) -> Option<Value> {
    Value::deserialize(ValueDeserializer::from(item.clone())).ok()
}

/// Whether TOML takes this key without quotes.
pub(crate) fn is_bare(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|it| it.is_ascii_alphanumeric() || "-_".contains(it))
}
