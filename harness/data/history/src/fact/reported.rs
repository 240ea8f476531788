//! What designs report about external resources, audit trails and incidents. It is stored as custom facts.

use smol_str::SmolStr;

use super::Fact;
use crate::NodeIndex;
use crate::catalogue::NamedDoc;
use crate::value::Value;

/// A report of a node, for `note(reported.into())`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Reported {
    /// An external resource exists from now on.
    Created {
        /// Its name: `machine 7`.
        resource: SmolStr,
        /// The object that it belongs to. A name is never used for a second object.
        owner: SmolStr,
        /// The node that asked for it.
        by: NodeIndex,
    },
    /// The resource of this name no longer exists.
    Destroyed(SmolStr),
    /// The object of this name was deleted, so its resources must go.
    Released(SmolStr),
    /// The node starts again from an empty state, and will record an effect for every write that enters that state,
    /// including replayed and replicated ones. This lets `no-lost-writes` count the writes that the state lacks.
    Reset,
    /// The node is an external service. Its effects are its own work, and never copies of another node's effects.
    External,
    /// The audit trail has a durable entry for an operation.
    Audited {
        /// The operation's id in the history.
        operation: u64,
        /// The position of the entry, which identifies it.
        entry: u64,
    },
    /// The entries of the audit trail up to this position are deleted.
    Purged(u64),
    /// Something happened that a metric counts.
    Counted(Incident),
    /// The event of the operation with this id used up its attempts, and was set aside as a dead letter.
    DeadLettered(u64),
    /// The node has finished the shutdown that `graceful-stop` asked for, and its process exits.
    Exited,
    /// The node holds the thing of this name, until it unclaims it or crashes. A second holder violates `assertions`.
    Claimed(SmolStr),
    /// The node no longer holds the thing of this name.
    Unclaimed(SmolStr),
    /// The node has decided on a value for the thing of this name. Any other value for it violates `assertions`.
    Decided(SmolStr, Value),
}

/// An event that a metric counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Incident {
    /// An instance had to start before it could serve a request.
    ColdStart,
    /// A step of a migration failed.
    FailedMigration,
    /// A region found that another one had changed one of its keys.
    RegionConflict,
}

impl Incident {
    /// Every incident.
    pub const ALL: [Self; 3] = [Self::ColdStart, Self::FailedMigration, Self::RegionConflict];

    /// The name of the metric that counts it.
    pub const fn metric(self) -> &'static str {
        match self {
            Self::ColdStart => "cold-starts",
            Self::FailedMigration => "failed-migrations",
            Self::RegionConflict => "region-conflicts",
        }
    }

    /// Its entry in the `facts` of a design that reports it. Without one, its metric is unknown and not 0.
    pub const fn declared(self) -> NamedDoc {
        NamedDoc::new(self.metric(), "an event that the metric of this name counts")
    }
}

impl From<Reported> for Fact {
    fn from(reported: Reported) -> Self {
        let number = |number: u64| Value::Integer(number.cast_signed());
        let (name, value) = match reported {
            Reported::Created { resource, owner, by } => {
                let parts = [Value::Text(resource), Value::Text(owner), number(by.into())];
                ("created", Value::list(parts))
            }
            Reported::Destroyed(resource) => ("destroyed", Value::Text(resource)),
            Reported::Reset => ("reset", Value::Nil),
            Reported::External => ("external", Value::Nil),
            Reported::Released(owner) => ("released", Value::Text(owner)),
            Reported::Audited { operation, entry } => {
                ("audited", Value::pair(number(operation), number(entry)))
            }
            Reported::DeadLettered(operation) => ("dead-lettered", number(operation)),
            Reported::Exited => ("exited", Value::Bool(true)),
            Reported::Claimed(what) => ("claimed", Value::Text(what)),
            Reported::Unclaimed(what) => ("unclaimed", Value::Text(what)),
            Reported::Decided(what, value) => ("decided", Value::pair(Value::Text(what), value)),
            Reported::Purged(entry) => ("purged", number(entry)),
            Reported::Counted(incident) => ("counted", incident.metric().into()),
        };
        Self::Custom { name: format!("{PREFIX}{name}").into(), value }
    }
}

/// Separates these facts from those that designs define.
const PREFIX: &str = "wrack.";

impl Reported {
    /// The entry in the `facts` of a design that reports dead letters. Without it, their metric is unknown and not 0.
    pub const DEAD_LETTERS: NamedDoc =
        NamedDoc::new("dead-letters", "an event used up its attempts and became a dead letter");

    /// The report that a fact stores, if it stores one.
    #[inline]
    pub fn of(fact: &Fact) -> Option<Self> {
        let Fact::Custom { name, value } = fact else { return None };
        Self::decode(name.strip_prefix(PREFIX)?, value)
    }

    fn decode(name: &str, value: &Value) -> Option<Self> {
        use Value::{Integer, Text};
        let parts = value.as_list().unwrap_or(std::slice::from_ref(value));
        Some(match (name, parts) {
            ("created", [Text(resource), Text(owner), Integer(by)]) => {
                let (resource, owner) = (resource.clone(), owner.clone());
                Self::Created { resource, owner, by: (*by).try_into().ok()? }
            }
            ("destroyed", [Text(resource)]) => Self::Destroyed(resource.clone()),
            ("reset", _) => Self::Reset,
            ("external", _) => Self::External,
            ("released", [Text(owner)]) => Self::Released(owner.clone()),
            ("audited", [Integer(operation), Integer(entry)]) => {
                Self::Audited { operation: operation.cast_unsigned(), entry: entry.cast_unsigned() }
            }
            ("dead-lettered", [Integer(operation)]) => {
                Self::DeadLettered(operation.cast_unsigned())
            }
            ("exited", _) => Self::Exited,
            ("claimed", [Text(what)]) => Self::Claimed(what.clone()),
            ("unclaimed", [Text(what)]) => Self::Unclaimed(what.clone()),
            ("decided", [Text(what), value]) => Self::Decided(what.clone(), value.clone()),
            ("purged", [Integer(entry)]) => Self::Purged(entry.cast_unsigned()),
            ("counted", [Text(metric)]) => {
                Self::Counted(Incident::ALL.into_iter().find(|one| one.metric() == metric)?)
            }
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_read_from_its_fact() {
        for reported in [
            Reported::Created { resource: "machine 1".into(), owner: "web".into(), by: 3 },
            Reported::Destroyed("machine 1".into()),
            Reported::Reset,
            Reported::External,
            Reported::Released("web".into()),
            Reported::Audited { operation: 7, entry: 2 },
            Reported::Purged(2),
            Reported::DeadLettered(3),
            Reported::Exited,
            Reported::Claimed("job 1".into()),
            Reported::Unclaimed("job 1".into()),
            Reported::Decided("job 1".into(), Value::list([1.into()])),
            Reported::Counted(Incident::ColdStart),
        ] {
            assert_eq!(Reported::of(&reported.clone().into()), Some(reported));
        }
        assert_eq!(Reported::of(&Fact::Custom { name: "purged".into(), value: 2.into() }), None);
    }
}
