//! What a checker objects to in an anomaly, as data.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::{FactRecord, Operation};

/// The two events that cannot both be right. For a stale read, they are the read and the write that it missed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Conflict {
    /// The event that should not have happened. It is absent if the violation is that something never happened.
    pub offending: Option<Exhibit>,
    /// The event that the offending one contradicts, or that required what never happened.
    pub contradicted: Option<Exhibit>,
    /// Whether the checker cannot tell which event is the wrong one. The later event then counts as offending.
    pub is_mutual: bool,
    /// In an architecture, the name of the part whose data is wrong. A request may pass through many others.
    pub part: Option<SmolStr>,
}

/// An event that a checker has read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Exhibit {
    /// The operation with this id, as its client saw it.
    Operation(u64),
    /// A fact that a node reported.
    Fact(FactRecord),
}

impl Conflict {
    /// An event that contradicts another one.
    pub fn between(offending: impl Into<Exhibit>, contradicted: impl Into<Exhibit>) -> Self {
        Self::new(offending, Some(contradicted))
    }

    /// An event that should not have happened, and the event that it contradicts if that is known.
    pub fn new(offending: impl Into<Exhibit>, contradicted: Option<impl Into<Exhibit>>) -> Self {
        Self {
            offending: Some(offending.into()),
            contradicted: contradicted.map(Into::into),
            ..Self::default()
        }
    }

    /// An event that should not have happened, but contradicts no single other event.
    pub fn alone(offending: impl Into<Exhibit>) -> Self {
        Self { offending: Some(offending.into()), ..Self::default() }
    }

    /// An event that required something which never happened.
    pub fn unmet(obligation: impl Into<Exhibit>) -> Self {
        Self { contradicted: Some(obligation.into()), ..Self::default() }
    }

    /// Two operations that cannot both have their results. The one that completed later counts as offending.
    pub fn of_rivals(one: &Operation, other: &Operation) -> Self {
        let (earlier, later) =
            if one.complete > other.complete { (other, one) } else { (one, other) };
        Self::between(later, earlier).mutual()
    }

    /// The same conflict, in which the offending event is not known to be the wrong one.
    #[must_use]
    pub fn mutual(self) -> Self {
        Self { is_mutual: true, ..self }
    }

    /// The offending event, then the contradicted one.
    pub fn exhibits(&self) -> impl Iterator<Item = &Exhibit> {
        self.offending.iter().chain(&self.contradicted)
    }
}

impl From<&Operation> for Exhibit {
    fn from(operation: &Operation) -> Self {
        Self::Operation(operation.id)
    }
}

impl From<FactRecord> for Exhibit {
    fn from(record: FactRecord) -> Self {
        Self::Fact(record)
    }
}

impl From<&FactRecord> for Exhibit {
    fn from(record: &FactRecord) -> Self {
        Self::Fact(record.clone())
    }
}
