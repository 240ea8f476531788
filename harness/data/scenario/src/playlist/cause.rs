//! The cause of a step's incident, in the terms in which a team names it.

use serde::{Deserialize, Serialize};
use wrack_history::action::Part;
use wrack_history::{FaultKind, SmolStr};

use crate::fields::{Fields, Item};
use crate::parse_error::ParseError;
use crate::suggestion::position;
use crate::{Scenario, value};

/// A diagnosis that counts as correct.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cause {
    pub kind: FailureKind,
    /// The nodes of which the team must name one, or `clients`. If it is empty, the faults of the run decide.
    pub components: Vec<SmolStr>,
}

/// What is wrong with a component.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FailureKind {
    Host,
    Network,
    Disk,
    Clock,
    Service,
    Load,
    Release,
}

impl FailureKind {
    pub const ALL: [Self; 7] = [
        Self::Host,
        Self::Network,
        Self::Disk,
        Self::Clock,
        Self::Service,
        Self::Load,
        Self::Release,
    ];
    const NAMES: [&str; 7] = ["host", "network", "disk", "clock", "service", "load", "release"];

    /// Its name in a game day's file.
    pub fn name(self) -> &'static str {
        Self::NAMES[self as usize]
    }

    /// What the team sees.
    pub fn words(self) -> &'static str {
        match self {
            Self::Host => "a dead or hung host",
            Self::Network => "a network failure",
            Self::Disk => "a disk failure",
            Self::Clock => "a wrong clock",
            Self::Service => "a slow or failing service",
            Self::Load => "too much load",
            Self::Release => "a bad release",
        }
    }

    /// The kind of failure that a fault is, if it is one of these.
    pub fn of_fault(kind: &str) -> Option<Self> {
        match FaultKind::from_name(kind)? {
            FaultKind::LoadSurge => return Some(Self::Load),
            FaultKind::Deploy => return Some(Self::Release),
            FaultKind::DiskLoss | FaultKind::Restore => return Some(Self::Disk),
            _ => {}
        }
        Some(match Part::broken_by(kind)? {
            Part::Host => Self::Host,
            Part::Network => Self::Network,
            Part::Disk => Self::Disk,
            Part::Clock => Self::Clock,
            Part::Service => Self::Service,
        })
    }
}

pub(super) fn read(mut fields: Fields, scenario: Option<&Scenario>) -> Option<Cause> {
    let name = fields.read_required("kind", |item| value::choice(item, &FailureKind::NAMES));
    let components = fields.read("components", |item| {
        value::list(item, "a list of nodes, such as [\"app-1\"]", |item| nodes(item, scenario))
    });
    fields.finish();
    let name = name?;
    let kind = FailureKind::ALL.into_iter().find(|kind| kind.name() == name)?;
    Some(Cause { kind, components: components.unwrap_or_default().concat() })
}

/// The name of an architecture's part stands for all its nodes.
fn nodes(item: &Item, scenario: Option<&Scenario>) -> Result<Vec<SmolStr>, ParseError> {
    let name = value::name(item)?;
    let Some(scenario) = scenario else { return Ok(vec![name]) };
    if let Some(architecture) = &scenario.architecture
        && let Some(part) = architecture.part_named(&name)
    {
        return Ok(architecture.nodes_of(architecture.part(part)).to_vec());
    }
    let known = Vec::from_iter(scenario.nodes.iter().map(SmolStr::as_str).chain(["clients"]));
    position("component", &name, item.span(), &known)?;
    Ok(vec![name])
}
