//! What happens to a member of a running system, beside faults. Results store it as custom facts of the member.

use std::collections::BTreeMap;

use wrack_history::{Fact, FactRecord, NodeIndex, SmolStr, Value};

const EXITED: &str = "wrack.exited";
const DAMAGED: &str = "wrack.damaged";
const GIVEN_UP: &str = "wrack.given-up";
const NOT_RESTARTED: &str = "wrack.not-restarted";

/// An event in the life of a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberEvent {
    /// Its process ended, although no fault killed it.
    Exited(Exit),
    /// Its disk no longer has what it wrote. The words follow its name: `loses all its files`.
    Damaged(SmolStr),
    /// It kept exiting after the heal, and is not started again.
    GivenUp,
    /// It has exited, and its description forbids a restart.
    NotRestarted,
}

/// How a process ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exit {
    /// `code 1`, or `signal SIGABRT`.
    pub status: SmolStr,
    /// The line of its log that most likely tells why; empty if it wrote none.
    pub reason: SmolStr,
    /// The last lines of its log.
    pub lines: Vec<SmolStr>,
}

impl Exit {
    /// Whether both have the same status and reason, apart from numbers such as times and ids.
    pub fn is_like(&self, other: &Self) -> bool {
        let words = |exit: &Self| exit.reason.replace(|c: char| c.is_ascii_digit(), "");
        self.status == other.status && words(self) == words(other)
    }
}

impl From<MemberEvent> for Fact {
    fn from(event: MemberEvent) -> Self {
        let (name, value) = match event {
            MemberEvent::Exited(Exit { status, reason, lines }) => {
                let lines = Value::list(lines.into_iter().map(Value::Text));
                (EXITED, Value::list([Value::Text(status), Value::Text(reason), lines]))
            }
            MemberEvent::Damaged(words) => (DAMAGED, Value::Text(words)),
            MemberEvent::GivenUp => (GIVEN_UP, Value::Nil),
            MemberEvent::NotRestarted => (NOT_RESTARTED, Value::Nil),
        };
        Self::Custom { name: SmolStr::new_static(name), value }
    }
}

impl MemberEvent {
    /// The event that a fact stores, if it stores one.
    pub fn from_fact(fact: &Fact) -> Option<Self> {
        let Fact::Custom { name, value } = fact else { return None };
        let text = |value: &Value| match value {
            Value::Text(text) => Some(text.clone()),
            _ => None,
        };
        Some(match (name.as_str(), value.as_list()) {
            (EXITED, Some([status, reason, lines])) => Self::Exited(Exit {
                status: text(status)?,
                reason: text(reason)?,
                lines: lines.as_list()?.iter().map(text).collect::<Option<_>>()?,
            }),
            (DAMAGED, _) => Self::Damaged(text(value)?),
            (GIVEN_UP, _) => Self::GivenUp,
            (NOT_RESTARTED, _) => Self::NotRestarted,
            _ => return None,
        })
    }

    /// Whether the member is down from now on.
    pub fn is_final(&self) -> bool {
        matches!(self, Self::GivenUp | Self::NotRestarted)
    }
}

/// The members that stay down after damage to their disks, as they may. Each has the time of its first damage.
pub fn refusing(facts: &[FactRecord]) -> BTreeMap<NodeIndex, u64> {
    let (mut damaged, mut refusing) = (BTreeMap::new(), BTreeMap::new());
    for FactRecord { ns, node, fact } in facts {
        match MemberEvent::from_fact(fact) {
            Some(MemberEvent::Damaged(_)) => _ = damaged.entry(*node).or_insert(*ns),
            Some(event) if event.is_final() => refusing.extend(damaged.get_key_value(node)),
            _ => {}
        }
    }
    refusing
}

#[cfg(test)]
mod tests {
    use super::{Exit, MemberEvent};

    #[test]
    fn an_event_is_read_from_its_fact() {
        let lines = vec!["a".into(), "b".into()];
        let exit = Exit { status: "code 1".into(), reason: "b".into(), lines };
        let damaged = MemberEvent::Damaged("loses all its files".into());
        for event in
            [MemberEvent::Exited(exit), damaged, MemberEvent::GivenUp, MemberEvent::NotRestarted]
        {
            assert_eq!(MemberEvent::from_fact(&event.clone().into()), Some(event));
        }
    }
}
