//! What a player can do, and how a scenario file says it.

use serde::{Deserialize, Serialize};
use toml::{Table, Value};
use wrack_history::FaultKind;
use wrack_history::action::{ActionKind, Part};
use wrack_history::duration::SECOND;
use wrack_plain_text::text;

/// The name that stands for all clients.
pub(crate) const CLIENTS: &str = "clients";

/// A fault that a player injects, or an action of an operator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "move", rename_all = "kebab-case")]
pub(crate) enum Move {
    Crash {
        node: String,
    },
    Pause {
        node: String,
    },
    SlowDisk {
        node: String,
    },
    StepClock {
        node: String,
    },
    CutLink {
        ends: [String; 2],
    },
    Surge {
        multiplier: u32,
    },
    AddWorkers {
        node: String,
        workers: u32,
    },
    Drain {
        node: String,
    },
    Isolate {
        node: String,
    },
    Promote {
        node: String,
    },
    Repair {
        part: Part,
        node: Option<String>,
    },
    Restart {
        node: String,
    },
    RollBack,
    /// `value` is a stop of the key's slider.
    Set {
        key: String,
        value: String,
    },
    /// Adds a replica to a service of an architecture.
    Scale {
        service: String,
    },
    Shed {
        percent: u32,
    },
    Stop {
        node: String,
    },
    /// The action with this index among those that a step offers.
    Offered {
        index: usize,
    },
}

/// A move with its times.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TimedMove {
    pub at_ns: u64,
    /// When the player ended a lasting move.
    pub until_ns: Option<u64>,
    pub what: Move,
    /// The name of the player who made it, if it is known.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub player: String,
}

/// The kind of section that a move becomes.
#[derive(Clone, Copy)]
pub(crate) enum Kind {
    Fault(FaultKind),
    Action(ActionKind),
}

impl Move {
    /// Its kind and its own keys. The stage completes `Set`, and knows the offered actions.
    pub fn section(&self) -> Option<(Kind, Table)> {
        let key = |name: &str, value: Value| Table::from_iter([(name.to_owned(), value)]);
        let target = |node: &String| key("target", node.as_str().into());
        let target_and = |node, name: &str, value| {
            Table::from_iter(target(node).into_iter().chain(key(name, value)))
        };
        let member = |end: &str| {
            if end == CLIENTS { key("some", CLIENTS.into()).into() } else { Value::from(end) }
        };
        Some(match self {
            Self::Crash { node } => (Kind::Fault(FaultKind::Crash), target(node)),
            Self::Pause { node } => (Kind::Fault(FaultKind::Pause), target(node)),
            Self::SlowDisk { node } => {
                (Kind::Fault(FaultKind::SlowDisk), target_and(node, "delay", "100ms..300ms".into()))
            }
            Self::StepClock { node } => {
                (Kind::Fault(FaultKind::ClockStep), target_and(node, "offset", "+5s".into()))
            }
            Self::CutLink { ends } => {
                // Clients that are on both sides reach both.
                let is_between_nodes = ends.iter().all(|end| end != CLIENTS);
                let group = |end: &String| {
                    let clients = is_between_nodes.then(|| member(CLIENTS));
                    Value::Array([member(end)].into_iter().chain(clients).collect())
                };
                let groups = Value::Array(ends.iter().map(group).collect());
                (Kind::Fault(FaultKind::Partition), key("groups", groups))
            }
            Self::Surge { multiplier } => {
                (Kind::Fault(FaultKind::LoadSurge), key("multiplier", (*multiplier).into()))
            }
            Self::AddWorkers { node, workers } => (
                Kind::Action(ActionKind::AddCapacity),
                target_and(node, "workers", (*workers).into()),
            ),
            Self::Drain { node } => {
                (Kind::Action(ActionKind::ShiftLoad), key("from", node.as_str().into()))
            }
            Self::Isolate { node } => (Kind::Action(ActionKind::Isolate), target(node)),
            Self::Promote { node } => {
                (Kind::Action(ActionKind::FailOver), key("to", node.as_str().into()))
            }
            Self::Repair { part, node: Some(node) } => {
                (Kind::Action(ActionKind::Repair), target_and(node, "part", part.name().into()))
            }
            Self::Repair { part, node: None } => {
                (Kind::Action(ActionKind::Repair), key("part", part.name().into()))
            }
            Self::Restart { node } => (Kind::Action(ActionKind::Restart), target(node)),
            Self::RollBack => (Kind::Action(ActionKind::RollBack), Table::new()),
            Self::Scale { service } => {
                (Kind::Action(ActionKind::Scale), target_and(service, "by", 1.into()))
            }
            Self::Set { .. } => (Kind::Action(ActionKind::Set), Table::new()),
            Self::Shed { percent } => {
                (Kind::Action(ActionKind::ShedLoad), key("share", format!("{percent}%").into()))
            }
            Self::Stop { node } => (Kind::Action(ActionKind::Stop), target(node)),
            Self::Offered { .. } => return None,
        })
    }

    pub(crate) fn is_fault(&self) -> bool {
        matches!(self.section(), Some((Kind::Fault(_), _)))
    }

    /// How long a responder needs for it in an exercise. Fixing hardware takes longer than running a command.
    pub(crate) fn effort_ns(&self) -> u64 {
        match self {
            _ if self.is_fault() => 0,
            Self::Repair { part: Part::Host, .. } => 20 * SECOND,
            Self::Repair { .. } | Self::AddWorkers { .. } => 10 * SECOND,
            Self::RollBack | Self::Scale { .. } => 5 * SECOND,
            Self::Promote { .. } | Self::Set { .. } => 2 * SECOND,
            _ => SECOND,
        }
    }

    /// What it is called on a button and in the history. The stage knows the titles of offered actions.
    pub fn title(&self) -> String {
        let name = |node: &String| text::label(node);
        match self {
            Self::Crash { node } => format!("Crash {}", name(node)),
            Self::Pause { node } => format!("Pause {}", name(node)),
            Self::SlowDisk { node } => format!("Slow the disk of {}", name(node)),
            Self::StepClock { node } => format!("Set the clock of {} 5 s ahead", name(node)),
            Self::CutLink { ends: [one, other] } => {
                format!("Cut the link between {} and {}", name(one), name(other))
            }
            Self::Surge { multiplier } => format!("Multiply the load by {multiplier}"),
            Self::AddWorkers { node, workers } => {
                format!("Add {} to {}", text::counted((*workers).into(), "workers"), name(node))
            }
            Self::Drain { node } => format!("Take {} out of rotation", name(node)),
            Self::Isolate { node } => format!("Isolate {}", name(node)),
            Self::Promote { node } => format!("Fail over to {}", name(node)),
            Self::Repair { part, node: Some(node) } => {
                format!("Repair the {} of {}", part.name(), name(node))
            }
            Self::Repair { part, node: None } => format!("Repair every {} fault", part.name()),
            Self::Restart { node } => format!("Restart {}", name(node)),
            Self::RollBack => "Roll back the deploy".into(),
            Self::Scale { service } => format!("Add a replica to {}", name(service)),
            Self::Set { key, value } => format!("Set {key} to {value}"),
            Self::Shed { percent } => format!("Shed {percent}% of the requests"),
            Self::Stop { node } => format!("Stop {}", name(node)),
            Self::Offered { index } => format!("Action {}", index + 1),
        }
    }
}

impl TimedMove {
    pub fn new(at_ns: u64, what: Move) -> Self {
        Self { at_ns, until_ns: None, what, player: String::new() }
    }

    /// Whether the player has made it, and has not ended it, by this time.
    pub(crate) fn stands_at(&self, ns: u64) -> bool {
        self.at_ns <= ns && self.until_ns.is_none_or(|until_ns| ns < until_ns)
    }
}
