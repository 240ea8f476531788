//! An anomaly: the evidence that a guarantee was violated.

use std::fmt;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::verdict::Counterexample;
use crate::{Conflict, NodeIndex};

/// Operations that contradict a guarantee, and why.
///
/// It is displayed as `Kind: explanation. Proof: details`, without the parts that it lacks.
#[derive(Clone, Debug, Default, Eq, Serialize, Deserialize)]
#[serde(from = "AnomalyKeys", into = "AnomalyKeys")]
pub struct Anomaly {
    /// The code of the guarantee: `LIN`, `DUP` …
    pub code: SmolStr,
    /// What went wrong, in a few words: `Stale read`. Without a kind, reports name the guarantee.
    pub kind: Option<SmolStr>,
    /// Why these operations contradict the guarantee, in one sentence.
    pub explanation: String,
    /// Times, cycles and other details that do not belong in a headline.
    pub proof: Option<String>,
    /// Ids of the operations that show it, in order of invocation.
    pub operations: Vec<u64>,
    /// The key of the anomaly, if it concerns only one.
    pub key: Option<SmolStr>,
    /// When clients could first observe it, in virtual nanoseconds.
    pub at_ns: Option<u64>,
    /// The nodes that violate the guarantee, for guarantees that clients cannot observe.
    pub nodes: Vec<NodeIndex>,
    /// The smallest part of the history that shows the anomaly, if the checker finds one.
    pub counterexample: Option<Counterexample>,
    /// The events that cannot both be right. Users' checkers name none, and results do not store them.
    pub conflict: Option<Box<Conflict>>,
}

impl Anomaly {
    /// The kind and the explanation: `Stale read: client-3 read k1 = 249 after …`.
    pub fn headline(&self) -> String {
        match &self.kind {
            Some(kind) => format!("{kind}: {}", self.explanation),
            None => self.explanation.clone(),
        }
    }

    /// Adds a clause to the proof.
    pub fn extend_proof(&mut self, clause: &str) {
        match &mut self.proof {
            Some(proof) => proof.extend(["; ", clause]),
            None => self.proof = Some(clause.to_owned()),
        }
    }

    /// Whether another anomaly is about the same events, even if it describes them in other words.
    pub fn has_subject_of(&self, other: &Self) -> bool {
        (&self.code, self.at_ns, &self.key, &self.operations, &self.nodes)
            == (&other.code, other.at_ns, &other.key, &other.operations, &other.nodes)
    }
}

impl fmt::Display for Anomaly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.proof {
            Some(proof) => write!(f, "{}. Proof: {proof}", self.headline()),
            None => f.write_str(&self.headline()),
        }
    }
}

/// An anomaly that was stored lacks its conflict, and is still the same anomaly.
impl PartialEq for Anomaly {
    fn eq(&self, other: &Self) -> bool {
        self.has_subject_of(other)
            && (&self.kind, &self.explanation, &self.proof)
                == (&other.kind, &other.explanation, &other.proof)
            && self.counterexample == other.counterexample
    }
}

/// An anomaly in JSON, where the documented key `explanation` contains the whole text.
#[derive(Serialize, Deserialize)]
struct AnomalyKeys {
    code: SmolStr,
    explanation: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    kind: Option<SmolStr>,
    /// The text without its kind and its proof; absent if it has neither.
    #[serde(skip_serializing_if = "Option::is_none")]
    statement: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    proof: Option<String>,
    operations: Vec<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<SmolStr>,
    #[serde(skip_serializing_if = "Option::is_none")]
    at_ns: Option<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    nodes: Vec<NodeIndex>,
    #[serde(skip_serializing_if = "Option::is_none")]
    counterexample: Option<Counterexample>,
}

impl From<Anomaly> for AnomalyKeys {
    fn from(anomaly: Anomaly) -> Self {
        let has_parts = anomaly.kind.is_some() || anomaly.proof.is_some();
        Self {
            explanation: anomaly.to_string(),
            code: anomaly.code,
            kind: anomaly.kind,
            statement: has_parts.then_some(anomaly.explanation),
            proof: anomaly.proof,
            operations: anomaly.operations,
            key: anomaly.key,
            at_ns: anomaly.at_ns,
            nodes: anomaly.nodes,
            counterexample: anomaly.counterexample,
        }
    }
}

impl From<AnomalyKeys> for Anomaly {
    fn from(keys: AnomalyKeys) -> Self {
        Self {
            code: keys.code,
            kind: keys.kind,
            explanation: keys.statement.unwrap_or(keys.explanation),
            proof: keys.proof,
            operations: keys.operations,
            key: keys.key,
            at_ns: keys.at_ns,
            nodes: keys.nodes,
            counterexample: keys.counterexample,
            conflict: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Anomaly;

    #[test]
    fn headline_and_proof_grow_separately_and_survive_json() {
        let kind = Some("Read skew (G-single)".into());
        let mut anomaly = Anomaly { kind, explanation: "a".into(), ..Anomaly::default() };
        anomaly.extend_proof("c");
        anomaly.explanation += ", b";
        anomaly.extend_proof("d");
        assert_eq!(anomaly.headline(), "Read skew (G-single): a, b");
        assert_eq!(anomaly.proof.as_deref(), Some("c; d"));
        let json = serde_json::to_value(&anomaly).unwrap();
        assert_eq!(json["explanation"], "Read skew (G-single): a, b. Proof: c; d");
        assert_eq!(serde_json::from_value::<Anomaly>(json).unwrap(), anomaly);
    }
}
