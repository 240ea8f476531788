//! What designs report about external resources, audit trails and incidents.

use smol_str::SmolStr;

use super::Fact;
use crate::NodeIndex;
use crate::catalogue::NamedDoc;
use crate::value::Value;

/// A report of a node, for `note(reported.into())`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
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
        Self::Reported(reported)
    }
}

impl Reported {
    /// The entry in the `facts` of a design that reports dead letters. Without it, their metric is unknown and not 0.
    pub const DEAD_LETTERS: NamedDoc =
        NamedDoc::new("dead-letters", "an event used up its attempts and became a dead letter");
}
