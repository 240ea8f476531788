//! The kinds of faults that an anomaly needs, found by running its seed without them.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::SmolStr;
use wrack_scenario::Scenario;

use crate::case::Case;

pub(super) struct Needed<'a> {
    case: Case<'a>,
    seed: u64,
    /// The codes of the anomalies in a run with only these kinds.
    shown: BTreeMap<Vec<SmolStr>, BTreeSet<SmolStr>>,
}

impl<'a> Needed<'a> {
    pub fn new(case: Case<'a>, seed: u64) -> Self {
        Self { case, seed, shown: BTreeMap::new() }
    }

    /// Kinds with which the seed shows an anomaly of this code, and of which none could be left out. Where either of two
    /// suffices, the one that comes later in `injected` stays.
    pub fn kinds<'k>(
        &mut self,
        code: &SmolStr,
        injected: impl Iterator<Item = &'k SmolStr> + Clone,
    ) -> Vec<SmolStr> {
        if self.shows(&[], code) {
            return Vec::new();
        }
        let mut kinds: Vec<_> = injected.clone().cloned().collect();
        kinds.sort();
        for kind in injected {
            let others: Vec<_> = kinds.iter().filter(|other| *other != kind).cloned().collect();
            if self.shows(&others, code) {
                kinds = others;
            }
        }
        kinds
    }

    fn shows(&mut self, kinds: &[SmolStr], code: &SmolStr) -> bool {
        let codes = self.shown.entry(kinds.to_vec()).or_insert_with(|| {
            let mut scenario: Scenario = self.case.scenario.clone();
            scenario.faults.retain(|one| kinds.contains(&one.fault.kind));
            let run = Case { scenario: &scenario, ..self.case }.run(self.seed);
            run.anomalies().map(|anomaly| anomaly.code.clone()).collect()
        });
        codes.contains(code)
    }
}
