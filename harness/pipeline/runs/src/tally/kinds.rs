//! The `signatures` of a summary: the seeds of each broken guarantee, and of each assertion.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_guarantees::Code;
use wrack_history::{Anomaly, Run, Seed, SmolStr};
use wrack_plain_text::asserted;

/// The maximum number of functions in a signature.
const SHAPE_MAX: usize = 8;

/// What a sweep keeps of an anomaly.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Signature {
    pub code: SmolStr,
    /// The functions that show it, in order of invocation, without repetitions: `append read`. Of an assertion, its name.
    pub shape: SmolStr,
}

/// A code, and the name if it is that of assertions.
type Kind = (SmolStr, Option<SmolStr>);

impl Signature {
    pub fn from_anomaly(anomaly: &Anomaly, run: &Run) -> Self {
        let operations = anomaly.operations.iter().filter_map(|id| run.history.operation(*id));
        let mut functions = Vec::from_iter(operations.map(|one| one.function.as_str()));
        functions.dedup();
        functions.truncate(SHAPE_MAX);
        let name = asserted::name(run, anomaly).cloned();
        Self {
            code: anomaly.code.clone(),
            shape: name.unwrap_or_else(|| functions.join(" ").into()),
        }
    }

    /// What it has in common with those of other runs.
    pub(super) fn kind(&self) -> Kind {
        (self.code.clone(), (self.code == Code::Assert).then(|| self.shape.clone()))
    }
}

/// The kinds that runs have shown, each with its first signature, and with its seeds as they were added.
#[derive(Clone, Debug, Default)]
pub(super) struct Kinds(BTreeMap<Kind, (Signature, Vec<Seed>)>);

impl Kinds {
    pub fn add(&mut self, signature: &Signature, seed: &Seed) {
        let (_, seeds) =
            self.0.entry(signature.kind()).or_insert_with(|| (signature.clone(), Vec::new()));
        if seeds.last() != Some(seed) {
            seeds.push(seed.clone());
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = &(Signature, Vec<Seed>)> {
        self.0.values()
    }
}

#[cfg(test)]
mod tests {
    use super::{Kinds, Signature};

    #[test]
    fn only_codes_and_names_of_assertions_tell_kinds_apart() {
        let mut kinds = Kinds::default();
        for (seed, code, shape) in [
            (1_u64, "LOST", "add read"),
            (1, "LOST", "read add"),
            (2, "LOST", "read add"),
            (2, "ASSERT", "paid once"),
            (3, "ASSERT", "no debt"),
        ] {
            kinds.add(&Signature { code: code.into(), shape: shape.into() }, &seed.into());
        }
        let found = kinds.iter().map(|(first, seeds)| (first.shape.as_str(), seeds.len()));
        assert_eq!(Vec::from_iter(found), [("no debt", 1), ("paid once", 1), ("add read", 2)]);
    }
}
