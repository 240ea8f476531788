//! What a checker objects to, as data. The released [`Anomaly`] has only words and a list of operations.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::{Anomaly, FactRecord, Judgement, NodeIndex, Operation};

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

/// The conflicts of anomalies.
///
/// An anomaly is recognised by its typed fields, so it can be moved, reworded or dropped without an update of this table.
/// Anomalies that differ only in their words have their conflicts in the order in which they were found.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Conflicts(Vec<(Subject, Conflict)>);

/// The fields that identify an anomaly.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Subject {
    at_ns: Option<u64>,
    code: SmolStr,
    key: Option<SmolStr>,
    operations: Vec<u64>,
    nodes: Vec<NodeIndex>,
}

impl Subject {
    fn of(anomaly: &Anomaly) -> Self {
        Self {
            at_ns: anomaly.at_ns,
            code: anomaly.code.clone(),
            key: anomaly.key.clone(),
            operations: anomaly.operations.clone(),
            nodes: anomaly.nodes.clone(),
        }
    }
}

impl Conflicts {
    /// Adds the conflict of an anomaly that already has its code.
    pub fn insert(&mut self, anomaly: &Anomaly, conflict: Conflict) {
        self.0.push((Subject::of(anomaly), conflict));
    }

    /// The conflict of an anomaly of this judgement.
    pub fn get(&self, judgement: &Judgement, anomaly: &Anomaly) -> Option<&Conflict> {
        let subject = Subject::of(anomaly);
        let mut alike = judgement.anomalies.iter().filter(|other| Subject::of(other) == subject);
        let index = alike.position(|other| other.explanation == anomaly.explanation)?;
        let mut entries = self.0.iter().filter(|(other, _)| *other == subject);
        entries.nth(index).map(|(_, conflict)| conflict)
    }

    /// Adds the conflicts of newer judgements, which replace the earlier conflicts of the same guarantees.
    pub fn update(&mut self, newer: Self) {
        self.0.retain(|(old, _)| newer.0.iter().all(|(new, _)| new.code != old.code));
        self.0.extend(newer.0);
    }

    /// Drops the conflicts of anomalies that these judgements do not list.
    pub fn retain_listed(&mut self, judgements: &[Judgement]) {
        let anomalies = judgements.iter().flat_map(|judgement| &judgement.anomalies);
        let listed = Vec::from_iter(anomalies.map(Subject::of));
        self.0.retain(|(subject, _)| listed.contains(subject));
        self.0.shrink_to_fit();
    }
}

#[cfg(test)]
mod tests {
    use super::{Conflict, Conflicts, Exhibit};
    use crate::{Anomaly, Judgement};

    #[test]
    fn conflicts_follow_their_anomalies_through_sorting_and_rewording() {
        let mut judgement = Judgement::new("LIN");
        let mut conflicts = Conflicts::default();
        for (id, at_ns) in [(0, 20), (1, 10), (2, 20), (3, 30)] {
            let anomaly = Anomaly {
                code: "LIN".into(),
                explanation: format!("anomaly {id}"),
                at_ns: Some(at_ns),
                ..Anomaly::default()
            };
            conflicts.insert(&anomaly, Conflict::alone(Exhibit::Operation(id)));
            judgement.contradict(anomaly);
        }
        let dropped = judgement.anomalies.pop().unwrap();
        judgement.anomalies.iter_mut().for_each(|anomaly| anomaly.explanation += ", at `db`");
        conflicts.retain_listed(std::slice::from_ref(&judgement));
        for (anomaly, id) in judgement.anomalies.iter().zip([1, 0, 2]) {
            let expected = Conflict::alone(Exhibit::Operation(id));
            assert_eq!(conflicts.get(&judgement, anomaly), Some(&expected));
        }
        assert_eq!(conflicts.get(&judgement, &dropped), None);
    }
}
