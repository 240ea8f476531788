//! What happens to a member of a running system, beside faults.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use super::{Damage, Event, EventKind};
use crate::NodeIndex;

/// An event in the life of a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MemberEvent {
    /// Its process ended, although no fault killed it.
    Exited(Exit),
    /// Its disk no longer has what it wrote.
    Damaged(Damage),
    /// It kept exiting after the heal, and is not started again.
    GivenUp,
    /// It has exited, and its description forbids a restart.
    NotRestarted,
}

/// How a process ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exit {
    /// Its code or signal.
    pub status: ExitStatus,
    /// The line of its log that most likely says why; empty if no line does.
    pub reason: SmolStr,
    /// Whether the reason has the format of a crash report or an exception. Otherwise it may be there by chance.
    #[serde(default)]
    pub is_reason_recognised: bool,
    /// The last lines of its log.
    pub lines: Vec<SmolStr>,
}

/// The status of a process that has ended. It has both parts if a shell has reported a signal as a code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExitStatus {
    /// Its exit code.
    pub code: Option<i32>,
    /// The name of the signal that ended it: `SIGABRT`.
    pub signal: Option<SmolStr>,
}

/// What it means if a member exits, and stays up after a restart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExitPolicy {
    /// An anomaly before the first fault. After it, a finding that changes no verdict.
    #[default]
    Reported,
    /// A part of its design.
    Accepted,
    /// Always an anomaly.
    Forbidden,
}

impl ExitPolicy {
    /// That of a member which has exited in a run with these events.
    pub fn of(member: NodeIndex, events: &[Event]) -> Self {
        let policy = |event: &Event| match event.kind {
            EventKind::ExitPolicy(policy) if event.node == member => Some(policy),
            _ => None,
        };
        events.iter().find_map(policy).unwrap_or_default()
    }
}

impl MemberEvent {
    /// Whether the member is down from now on.
    pub fn is_final(&self) -> bool {
        matches!(self, Self::GivenUp | Self::NotRestarted)
    }
}

impl Exit {
    /// Whether both have the same status and reason, apart from numbers such as times and ids.
    pub fn is_like(&self, other: &Self) -> bool {
        let words = |exit: &Self| exit.reason.replace(|c: char| c.is_ascii_digit(), "");
        self.status == other.status && words(self) == words(other)
    }
}

impl ExitStatus {
    /// The status of a process that has exited with this code.
    pub fn from_code(code: i32) -> Self {
        Self { code: Some(code), signal: None }
    }
}

/// `code 1`, or `signal SIGABRT`.
impl fmt::Display for ExitStatus {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.signal, self.code) {
            (Some(signal), Some(code)) => write!(to, "signal {signal} (code {code})"),
            (Some(signal), None) => write!(to, "signal {signal}"),
            (None, Some(code)) => write!(to, "code {code}"),
            (None, None) => to.write_str("an unknown status"),
        }
    }
}

/// Whether the disk of a member was damaged at this time, so that it may refuse to go on.
pub fn is_damaged(member: NodeIndex, ns: u64, events: &[Event]) -> bool {
    events.iter().any(|event| event.node == member && event.ns <= ns && event.damage().is_some())
}

/// Whether damage to its disk explains an exit of a member.
///
/// A damaged file can stop a member whenever it reads the file. A failed sync explains only the exit of the process that
/// saw the error, exits like that one, and a refusal to start again. It does not explain an unrelated panic later on.
pub fn is_due_to_damage(member: NodeIndex, ns: u64, exit: &Exit, events: &[Event]) -> bool {
    let own = || events.iter().filter(|event| event.node == member);
    let damages = || own().filter(|event| event.ns <= ns && event.damage().is_some());
    if damages().any(|event| event.damage() != Some(&Damage::FailedSyncs)) {
        return true;
    }
    let mut exits = own().filter_map(|event| Some((event.ns, event.exit()?)));
    let is_refusal = refusing(events).get(&member).is_some_and(|damaged_ns| *damaged_ns <= ns)
        && exits.clone().next_back().is_some_and(|(_, last)| last.is_like(exit));
    is_refusal
        || exits.any(|(exit_ns, other)| {
            other.is_like(exit) && damages().any(|damage| damage.ns == exit_ns)
        })
}

/// The members that stay down after damage to their disks, as they may. Each has the time of its first damage.
pub fn refusing(events: &[Event]) -> BTreeMap<NodeIndex, u64> {
    let mut damaged = BTreeMap::new();
    let mut refusing = BTreeMap::new();
    for event in events {
        match event.member_event() {
            Some(MemberEvent::Damaged(_)) => _ = damaged.entry(event.node).or_insert(event.ns),
            Some(end) if end.is_final() => refusing.extend(damaged.get_key_value(&event.node)),
            _ => {}
        }
    }
    refusing
}
