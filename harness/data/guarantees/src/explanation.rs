//! The words of a built-in anomaly, and the kinds of anomalies that are reported separately.

use wrack_history::{Anomaly, SmolStr};

/// The words of an anomaly, before the checker adds its evidence.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Wording {
    /// What went wrong, in a few words: `Stale read`, `Read skew (G-single)`.
    pub kind: SmolStr,
    /// One short sentence with the values.
    pub statement: String,
    /// Times, cycles and other details; empty if the statement says it all.
    pub proof: String,
}

impl Wording {
    /// A wording without a proof.
    pub fn new(kind: impl Into<SmolStr>, statement: impl Into<String>) -> Self {
        Self { kind: kind.into(), statement: statement.into(), proof: String::new() }
    }

    /// The same with this proof.
    pub fn with_proof(self, proof: impl Into<String>) -> Self {
        Self { proof: proof.into(), ..self }
    }
}

impl From<Wording> for Anomaly {
    fn from(Wording { kind, statement, proof }: Wording) -> Self {
        let proof = (!proof.is_empty()).then_some(proof);
        Self { kind: Some(kind), explanation: statement, proof, ..Self::default() }
    }
}

/// The kind of a failed assertion that found too much.
pub const ASSERTION_EXCESS: &str = "Assertion failed (too many)";
const COUNTER_TOO_HIGH: &str = "Counter too high";
const TOTAL_TOO_HIGH: &str = "Total too high";
const EXCESS_KINDS: [&str; 10] = [
    ASSERTION_EXCESS,
    COUNTER_TOO_HIGH,
    TOTAL_TOO_HIGH,
    "Duplicate audit entry",
    "Duplicate delivery",
    "Duplicate element",
    "Duplicate entry",
    "Duplicate event",
    "Duplicated message",
    "Unexpected element",
];

/// The kind of a counter value outside a range that ends at `most`.
pub fn wrong_counter<T: Ord>(found: T, most: T) -> &'static str {
    if found > most { COUNTER_TOO_HIGH } else { "Counter too low" }
}

/// The same for the total of all accounts.
pub fn wrong_total(found: i128, most: i128) -> &'static str {
    if found > most { TOTAL_TOO_HIGH } else { "Total too low" }
}

/// Whether an anomaly shows too much of something, under a guarantee that too little would violate as well.
///
/// A duplicate and a loss are usually different bugs, so runs, sweeps and the gate report them separately.
pub fn is_excess(anomaly: &Anomaly) -> bool {
    anomaly.kind.as_deref().is_some_and(|kind| EXCESS_KINDS.contains(&kind))
}
