//! The objectives that a scenario expects a run to miss. A result keeps each as a custom fact.

use wrack_history::run::Slo;
use wrack_history::{Fact, Run, Value};

const NAME: &str = "wrack.expected-miss";

/// The fact that the objective of this name is expected to be missed.
pub fn fact(objective: &str) -> Fact {
    Fact::Custom { name: NAME.into(), value: objective.into() }
}

/// The name of the objective, if this is such a fact.
pub fn of(fact: &Fact) -> Option<&str> {
    match fact {
        Fact::Custom { name, value: Value::Text(objective) } if name == NAME => Some(objective),
        _ => None,
    }
}

/// Whether the scenario expects the run to miss this objective.
pub fn is_expected(run: &Run, slo: &Slo) -> bool {
    run.facts.iter().rev().any(|record| of(&record.fact) == Some(&slo.name))
}
