//! Limits: combinations that a design does not survive, although it survives each part alone.
//!
//! They are listed among tolerated faults, in the syntax of scenarios ([`Tolerance`]):
//!
//! ```text
//! "not pause.clock=stops"                        pauses, but not with a stopped clock
//! "not client.key=none and client.attempts>1"    clients that retry must send a key
//! "not design.reads=lease and clock-step"        no clock steps if reads use leases
//! "not drift.ppm<-400000"                        clocks may be slow, but not that slow
//! "not workload.name=text and design.objects!=text"    the objects must fit the workload
//! ```
//! If all parts of a limit hold in a scenario, the scenario is beyond the design's model. A limit that
//! names a workload only tells the general search of the design what to leave out.

use smol_str::SmolStr;

use crate::FaultKind;
use crate::catalogue::{Extent, Tolerance};
use crate::fault::Fault;
use crate::load::{RetryKey, RetryPolicy};
use crate::setting::{Setting, Settings};

const NOT: &str = "not ";
const ON: &str = " on ";

/// One part of a limit: a setting, or a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Part {
    /// `client`, `design`, `workload`, or the name of a fault.
    pub section: &'static str,
    /// The key and the test of its value. Without a key, the part is the fault with any settings.
    pub key: Option<(&'static str, Test)>,
}

/// A test of a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Test {
    /// Equal to this text of a scenario file. The text `<5` stands for every whole number below 5.
    Is(&'static str),
    /// Not equal to it.
    IsNot(&'static str),
    /// A whole number above this one.
    Above(i64),
}

impl Tolerance {
    /// The parts of a limit; `None` if the entry is a tolerated fault.
    pub fn limit(&self) -> Option<Vec<Part>> {
        Some(self.fault.strip_prefix(NOT)?.split(" and ").map(Part::read).collect())
    }

    /// The name of the tolerated fault.
    pub fn name(&self) -> &'static str {
        self.fault.split_once(ON).map_or(self.fault, |(name, _)| name)
    }

    /// The share of a group of nodes that the fault must stay below: `less than 1/3 of replica-*`.
    pub fn share(&self) -> Option<&'static str> {
        self.fault.split_once(ON).map(|(_, share)| share)
    }

    /// The nodes that count: those of the group, or all.
    pub fn among(&self, nodes: &[SmolStr]) -> Vec<SmolStr> {
        let prefix = self.group().map_or("", |(_, prefix)| prefix);
        nodes.iter().filter(|name| name.starts_with(prefix)).cloned().collect()
    }

    /// How many of these nodes the fault may affect at once; `None` if there is no bound.
    pub fn most(&self, nodes: &[SmolStr]) -> Option<usize> {
        let below = |parts: usize| self.among(nodes).len().saturating_sub(1) / parts;
        match (self.group(), self.nodes) {
            (Some((parts, _)), _) => Some(below(parts)),
            (None, Extent::Any) if self.share().is_some() => Some(0),
            (None, Extent::Any) => None,
            (None, Extent::Minority) => Some(below(2)),
            (None, Extent::AtMost(count)) => Some(count as usize),
        }
    }

    /// The denominator of the share, and the beginning of the names in the group.
    fn group(&self) -> Option<(usize, &'static str)> {
        let (parts, names) = self.share()?.strip_prefix("less than 1/")?.split_once(" of ")?;
        Some((parts.parse().ok().filter(|parts| *parts > 0)?, names.strip_suffix('*')?))
    }
}

impl Part {
    fn read(text: &'static str) -> Self {
        let (name, test) = match text.split_once(['=', '>']) {
            None => match text.find('<') {
                Some(place) => (&text[..place], Test::Is(&text[place..])),
                None => return Self { section: text, key: None },
            },
            Some((name, value)) if text.contains('=') => match name.strip_suffix('!') {
                Some(name) => (name, Test::IsNot(value)),
                None => (name, Test::Is(value)),
            },
            Some((name, value)) => (name, Test::Above(value.parse().unwrap_or(i64::MAX))),
        };
        let (section, key) = name.split_once('.').unwrap_or((name, ""));
        Self { section, key: Some((key, test)) }
    }

    /// Whether the settings of its section pass the test.
    pub fn fits(&self, settings: &Settings) -> bool {
        self.key.is_none_or(|(key, test)| match (test, settings.0.get(key)) {
            (Test::Is(value), Some(Setting::Integer(number))) if value.starts_with('<') => {
                value[1..].parse().is_ok_and(|bound: i64| *number < bound)
            }
            (Test::Is(value), Some(setting)) => setting.to_string() == value,
            (Test::IsNot(value), Some(setting)) => setting.to_string() != value,
            (Test::Above(least), Some(Setting::Integer(number))) => *number > least,
            _ => false,
        })
    }
}

/// The settings of a scenario that limits can refer to.
pub struct Circumstances<'a> {
    /// The parameters of the design.
    pub design: &'a Settings,
    /// `attempts` and `key` of its clients.
    pub client: Settings,
    /// The `name` of its workload.
    pub workload: Settings,
    /// The faults to inject.
    pub faults: Vec<&'a Fault>,
}

impl Circumstances<'_> {
    /// Whether all parts of the limit hold.
    pub fn are_beyond(&self, limit: &[Part]) -> bool {
        let of_fault = |part: &Part| {
            let mut kind = self.faults.iter().filter(|fault| fault.kind == part.section);
            kind.any(|fault| part.fits(&fault.settings))
        };
        limit.iter().all(|part| match part.section {
            "client" => part.fits(&self.client),
            "design" => part.fits(self.design),
            "workload" => part.fits(&self.workload),
            _ => of_fault(part),
        })
    }
}

/// The settings of the retry policy that a limit can refer to.
pub fn of_clients(policy: &RetryPolicy) -> Settings {
    let key = match policy.key {
        RetryKey::Unique => "unique",
        RetryKey::None => "none",
        RetryKey::Colliding => "colliding",
    };
    Settings::default()
        .with("attempts", Setting::Integer(policy.attempts_max.into()))
        .with("key", Setting::Choice(key.into()))
}

/// The settings of a workload that a limit can refer to.
pub fn of_workload(name: &SmolStr) -> Settings {
    Settings::default().with("name", Setting::Choice(name.clone()))
}

/// The fault that corresponds to the delayed duplicates of requests that the clients send.
pub fn late_copies(policy: &RetryPolicy) -> Option<Fault> {
    let settings = Settings::default().with("messages", Setting::Choice("requests".into()));
    (policy.late_duplicate_per_million > 0)
        .then(|| Fault { kind: FaultKind::Duplicate.into(), settings })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit(fault: &'static str) -> Option<Vec<Part>> {
        Tolerance { fault, nodes: Extent::Any }.limit()
    }

    #[test]
    fn a_share_counts_the_nodes_of_its_group() {
        let liars = Tolerance { fault: "byzantine on less than 1/3 of r-*", nodes: Extent::Any };
        for (replicas, most) in [(3, 0), (4, 1), (6, 1), (7, 2), (31, 10)] {
            let names = (0..replicas).map(|number| format!("r-{number}").into());
            let nodes: Vec<SmolStr> = names.chain(["proxy".into()]).collect();
            assert_eq!((liars.name(), liars.most(&nodes)), ("byzantine", Some(most)));
        }
    }

    #[test]
    fn a_limit_is_a_list_of_parts_that_hold_together() {
        assert_eq!(limit("pause"), None);
        let pause = Settings::default().with("clock", Setting::Choice("stops".into()));
        let pause = Fault { kind: "pause".into(), settings: pause };
        let design = Settings::default().with("reads", Setting::Choice("lease".into()));
        let client = Settings::default().with("attempts", Setting::Integer(2));
        let (workload, faults) = (of_workload(&"text".into()), vec![&pause]);
        let circumstances = Circumstances { design: &design, client, workload, faults };
        let check = |fault, expected| {
            assert_eq!(circumstances.are_beyond(&limit(fault).unwrap()), expected, "{fault}");
        };
        check("not pause", true);
        check("not pause.clock=stops", true);
        check("not pause.clock=runs", false);
        check("not pause.clock=stops and design.reads=lease", true);
        check("not pause.clock=stops and design.reads=index", false);
        check("not client.attempts>1", true);
        check("not client.attempts>2", false);
        check("not client.attempts<3", true);
        check("not client.attempts<-3", false);
        check("not crash and pause", false);
        check("not workload.name=text and design.reads!=index", true);
        check("not workload.name=text and design.reads!=lease", false);
    }
}
