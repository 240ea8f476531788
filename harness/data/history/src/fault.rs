//! Faults as data: what is injected, into which nodes, and when.
//!
//! Scenario files, swarms and shrinkers share these types. Only the nemesis interprets them.

use std::fmt;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::condition::Condition;
use crate::fault_detail::FaultDetail;
use crate::setting::Settings;

/// The nodes or clients that a fault affects, resolved when it is injected.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Target {
    /// The node or client of this name.
    Node(SmolStr),
    /// The nodes and clients of these names.
    Nodes(Vec<SmolStr>),
    /// The node that claims this role at that moment; if several do, the one with the highest
    /// epoch. If no node claims the role, the nemesis waits for one.
    Role(SmolStr),
    /// One random node of those that claim this role: `follower`.
    Random(SmolStr),
    /// This number of random nodes.
    Count(u32),
    /// A random minority: the largest number of nodes that is less than half.
    Minority,
    /// A random majority: the smallest number of nodes that is more than half.
    Majority,
    /// Every node.
    All,
    /// Every client.
    Clients,
    /// The node whose fact triggered the fault.
    Source,
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(name) => f.write_str(name),
            Self::Nodes(names) => f.write_str(&names.join(", ")),
            Self::Role(role) => write!(f, "the {role}"),
            Self::Random(role) => write!(f, "a {role}"),
            Self::Count(count) => write!(f, "{count} nodes"),
            Self::Minority => f.write_str("a minority"),
            Self::Majority => f.write_str("a majority"),
            Self::All => f.write_str("all nodes"),
            Self::Clients => f.write_str("all clients"),
            Self::Source => f.write_str("the node that noted the fact"),
        }
    }
}

/// When a fault is injected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum When {
    /// At a virtual time, in nanoseconds since the run began.
    At(u64),
    /// After a node reports a fact, such as the election of the second leader.
    OnFact {
        /// The fact's name, as [`Fact::is_named`](crate::Fact::is_named) understands it.
        fact: SmolStr,
        /// Only facts of this node, or of the node with this role; absent means any node.
        by: Option<Target>,
        /// Which matching fact triggers the fault, from 1.
        nth: u32,
        /// Time between the fact and the injection, in nanoseconds.
        delay_ns: u64,
    },
    /// After an alert fires, or a metric crosses a threshold. Only actions start this way.
    OnCondition {
        /// What it waits for.
        condition: Condition,
        /// The reaction time, in nanoseconds.
        delay_ns: u64,
        /// How long after its effect the condition can start it again; never if absent.
        cooldown_ns: Option<u64>,
    },
}

impl When {
    /// The time since the start of the run, or since the trigger, in nanoseconds.
    pub fn offset_ns_mut(&mut self) -> &mut u64 {
        match self {
            Self::At(ns) => ns,
            Self::OnFact { delay_ns, .. } | Self::OnCondition { delay_ns, .. } => delay_ns,
        }
    }

    /// The alert or threshold that it waits for.
    pub fn condition(&self) -> Option<&Condition> {
        if let Self::OnCondition { condition, .. } = self { Some(condition) } else { None }
    }

    /// Whether only a run shows how many occurrences there are.
    pub fn is_recurring(&self) -> bool {
        matches!(self, Self::OnCondition { cooldown_ns: Some(_), .. })
    }
}

/// One fault with all of its parameters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fault {
    /// Its name in the catalogue: `partition`, `crash` …
    pub kind: SmolStr,
    /// Its parameters.
    pub settings: Settings,
}

/// A fault in a schedule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScheduledFault {
    /// Stable id. It seeds the draws of the fault, whatever its position.
    pub id: u32,
    /// The number of its first occurrence, from 0. It also seeds random draws, so an occurrence
    /// that is taken out of a repeated fault keeps its number.
    pub occurrence: u32,
    /// When its first occurrence is injected.
    pub when: When,
    /// Time from injection to heal; absent if the fault heals itself or lasts to the end.
    pub lasts_ns: Option<u64>,
    /// Time between the starts of two occurrences.
    pub every_ns: Option<u64>,
    /// Number of occurrences.
    pub times: u32,
    /// Each start is moved by a random time of at most this much, earlier or later.
    pub jitter_ns: u64,
    /// How long the nemesis waits for a node to claim the target role.
    pub within_ns: u64,
    /// If the effect is less than this, a valid verdict becomes unknown. 0 also accepts a fault
    /// without a target or without anything to do, as for faults that a swarm draws.
    pub min_effect: u64,
    /// The fault to inject.
    pub fault: Fault,
}

/// The text for a fault without effect. An effect counts only while an operation is pending.
pub const NO_EFFECT: &str = "had no effect on open operations";

/// A fault as it was injected, which replay and shrinking use.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResolvedFault {
    /// The id of its entry in the schedule.
    pub id: u32,
    /// The number of the occurrence, from 0.
    pub occurrence: u32,
    /// Its name in the catalogue.
    pub kind: SmolStr,
    /// What it did, and to whom.
    pub detail: FaultDetail,
    /// The names of the affected nodes and clients.
    pub nodes: Vec<SmolStr>,
    /// When it was injected, in virtual nanoseconds; absent if it never was.
    pub injected_ns: Option<u64>,
    /// How long after its due time that was. On a running system, a power failure waits for a sync, and later faults wait for it.
    /// Results do not store this.
    pub delay_ns: u64,
    /// When it was healed.
    pub healed_ns: Option<u64>,
    /// Size of the effect while operations were pending.
    pub effect: u64,
    /// The unit of `effect`: `messages dropped`, `unsynced records lost` …
    pub unit: SmolStr,
    /// Number of operations that were pending at some time between injection and heal.
    pub operations_open: u64,
    /// First and last effect, in virtual nanoseconds.
    pub effect_span_ns: Option<(u64, u64)>,
    /// Its parameters. Each target is replaced by the names that it resolved to at the injection.
    pub settings: Settings,
}

impl ResolvedFault {
    /// Whether it is an operator's action that took no time, such as a repair. No incident begins with it.
    pub fn is_instant_action(&self) -> bool {
        crate::action::is_action(&self.kind) && self.healed_ns == self.injected_ns
    }
}

/// The failpoints that every program has in virtual time.
pub mod failpoints {
    /// At each entry of the function whose name follows.
    pub const FUNCTION: &str = "function:";
    /// Right after a sync.
    pub const SYNCED: &str = "synced";
    /// Right before the program sends to a host of the kind whose name follows.
    pub const SENDING: &str = "sending.";
    /// Right after that.
    pub const SENT: &str = "sent.";
    /// Right before a call at the place whose id follows, in hexadecimal.
    pub const PLACE: &str = "place:";
    /// The same at one of the places that members have passed. The number that follows counts through them, again and again.
    pub const KNOWN_PLACE: &str = "known-place:";
    /// The same at a place that no member has passed since the run began.
    pub const NEW_PLACE: &str = "new-place";
    /// A pause this short only holds a member before a call, so that a disk fault can begin in time to fail that call.
    pub const AIMING_PAUSE_NS: u64 = 2 * crate::duration::MILLISECOND;

    /// Whether a fault is such a pause. A failpoint that crashes a member for as long is an ordinary crash.
    pub fn is_aiming_pause(kind: &str, settings: &super::Settings) -> bool {
        kind == crate::FaultKind::Failpoint.name()
            && settings.choice("action").is_some_and(|action| action == crate::FaultKind::Pause)
            && settings.duration("down") == Some(AIMING_PAUSE_NS)
    }
}

#[cfg(test)]
mod tests {
    use super::failpoints::{AIMING_PAUSE_NS, is_aiming_pause};
    use crate::{Setting, Settings};

    #[test]
    fn a_brief_crash_at_a_failpoint_does_not_aim_a_disk_fault() {
        for (action, aims) in [("pause", true), ("crash", false), ("power-failure", false)] {
            let settings = Settings::default()
                .with("action", Setting::Choice(action.into()))
                .with("down", Setting::Duration(AIMING_PAUSE_NS));
            assert_eq!(is_aiming_pause("failpoint", &settings), aims);
        }
    }
}
