//! Stops a run as soon as it shows the anomaly that the caller looks for.
//!
//! Commands that run many seeds only to find an anomaly save time if a run stops at it. Whenever the
//! history has grown by half, the checker of linearizability decides it, with unknown outcomes for
//! the operations in flight. All these checks together cost about three checks of the whole history.
//! Linearizability is closed under prefixes, so a run that stops early would also be invalid at its
//! end. Other guarantees are not checked early.
//!
//! A run without an anomaly is the same run, event for event.

use wrack_checkers::{Evidence, verdicts};
use wrack_history::{History, Value, Verdict};

use crate::request::RunRequest;

/// The guarantee for which runs can stop early.
pub(crate) const CODE: &str = "LIN";
pub(crate) const CHECK_EVERY_NS: u64 = 100_000_000;

/// Models whose histories usually need no search, so that repeated checks are cheap.
const MODELS: [&str; 4] = ["cas-register", "g-set", "register", "set"];
/// The bound of a search in a prefix. If the search reaches it, the run continues.
const STATES_MAX: u64 = 10_000;

/// Checks the history while the run continues.
pub(crate) struct Early {
    model: &'static str,
    initial: Value,
    /// The number of operations at the last check.
    checked_count: usize,
}

impl Early {
    /// `None` unless the request allows it, and its model is cheap to check.
    pub fn from_request(request: &RunRequest<'_>) -> Option<Self> {
        if !request.early || request.scenario.architecture.is_some() {
            return None;
        }
        let workload = request.workload();
        let model = workload.info.model;
        let initial = (workload.initial)(&request.scenario.workload.settings);
        MODELS.contains(&model).then_some(Self { model, initial, checked_count: 0 })
    }

    /// Checks the history if it has grown enough, and returns whether that found an anomaly.
    pub fn finds(&mut self, history: &History) -> bool {
        if history.operations.len() <= self.checked_count + self.checked_count / 2 {
            return false;
        }
        self.checked_count = history.operations.len();
        let evidence = Evidence {
            initial: &self.initial,
            states_max: STATES_MAX,
            ..Evidence::of_history(history, self.model)
        };
        verdicts(&evidence).iter().any(|key| key.verdict == Verdict::Invalid)
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Verdict;

    use crate::{Case, Catalogue};

    const ISOLATED: &str = include_str!("../../../../scenarios/raft/leader-isolated.toml");

    #[test]
    fn a_run_that_ends_early_has_the_verdict_of_the_whole_and_others_are_the_whole() {
        let catalogue = Catalogue::builtin();
        let scenario = wrack_scenario::read("t.toml", ISOLATED, &catalogue.names()).unwrap();
        let design = catalogue.of(&scenario);
        let (mut early, mut whole) = (0, 0);
        for variant in &scenario.variants {
            for seed in 0..3 {
                let case = Case { scenario: &scenario, design, variant };
                let (all, found) = (case.run(seed), case.until_found(seed));
                if found.phases.end_ns == all.phases.end_ns {
                    assert!(found == all, "seed {seed}");
                    whole += 1;
                    continue;
                }
                early += 1;
                assert_eq!((found.verdict, all.verdict), (Verdict::Invalid, Verdict::Invalid));
                assert_eq!((found.found(), all.found()), (true, true), "seed {seed}");
                assert!(found.phases.end_ns < all.phases.end_ns);
                let upto = &all.history.operations[..found.history.operations.len()];
                let same = found.history.operations.iter().zip(upto);
                assert!(same.clone().all(|(one, other)| one.invoke == other.invoke), "seed {seed}");
                let codes = found.judgements.iter().map(|judgement| judgement.code.as_str());
                assert_eq!(codes.collect::<Vec<_>>(), ["LIN"]);
            }
        }
        assert!(early == 3 && whole == 3, "{early} {whole}");
    }
}
