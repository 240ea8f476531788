//! ASSERT: the assertions of the design hold, and no callback panics.
//!
//! Valid: `always("balance is not negative", true)` at every call.
//! Invalid, because n2 panicked at its third message:
//! ```text
//! n1  ────────────────────────────
//! n2  ────── ✗ index out of bounds
//! ```

mod across_nodes;

use std::collections::BTreeSet;

use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::extent::Census;
use wrack_history::run::TEST_RUNNER;
use wrack_history::{Anomaly, Conflict, Fact, FactRecord, Judgement, NodeIndex, SmolStr, duration};

use crate::explanation::{ASSERTION_EXCESS, Wording};
use crate::support::tally::KeepFirst;
use crate::support::words::node;
use crate::{ANOMALIES_MAX, EXCESSES, Guarantee, Invariant, Judge};
use across_nodes::AcrossNodes;

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "ASSERT",
        name: "the design's own assertions",
        doc: "Every `always` assertion of the design holds, and no callback panics.\n\n\
              A design states an invariant with `always(name, condition)`, or one across nodes with \
              `claim(what)` and `agree_on(what, value)`. A false condition or a \
              panic is recorded with its event, so that the run can be replayed up to that point. \
              On a running system, the assertions are the tests, invariants and `forbidden` texts of its \
              system file, and those that its programs make with an SDK of Antithesis. \
              A panic of Wrack itself does not count here: it is a bug of the harness.",
        parameters: &[],
    },
    judge: Judge::Facts(|| Box::<Assertions>::default()),
};

#[derive(Default)]
struct Assertions {
    facts: u64,
    /// The node and name of each failure, and whether it found too much.
    seen: BTreeSet<(NodeIndex, SmolStr, bool)>,
    failed: Vec<FactRecord>,
    /// All failed assertions and clashes.
    census: Census,
    excesses: u64,
    across_nodes: AcrossNodes,
}

impl Invariant for Assertions {
    fn observe(&mut self, record: &FactRecord) {
        self.facts += 1;
        self.across_nodes.observe(record, &mut self.census);
        let Fact::AssertionFailed { name, is_excess, .. } = &record.fact else { return };
        self.census.note_at(record.ns);
        self.excesses += u64::from(*is_excess);
        let failure = (record.node, name.clone(), *is_excess);
        if self.failed.len() < ANOMALIES_MAX && self.seen.insert(failure) {
            self.failed.push(record.clone());
        }
    }

    fn judgement(&mut self, nodes: &[SmolStr]) -> Judgement {
        let mut judgement = Judgement::new(GUARANTEE.info.code);
        judgement.examine("facts", self.facts);
        judgement.census = self.census.clone();
        judgement.count_violations(self.census.violations.len() as u64);
        if self.excesses > 0 {
            judgement.examine(EXCESSES, self.excesses);
        }
        self.across_nodes.judge(&mut judgement, nodes);
        for record in &self.failed {
            let Fact::AssertionFailed { name, message, is_excess } = &record.fact else {
                unreachable!("only failed assertions are kept");
            };
            let (node, at) = (node(nodes, record.node), duration::seconds(record.ns));
            let explanation = match (name.as_str(), message.as_str()) {
                (name, message)
                    if nodes
                        .get(usize::from(record.node))
                        .is_some_and(|host| host == TEST_RUNNER) =>
                {
                    Wording::new("Test failed", format!("{name} at {at}: {message}"))
                }
                ("panic", message) => {
                    Wording::new("Panic", format!("{node} panicked at {at}: {message}"))
                }
                (name, "") if !is_excess => Wording::new(
                    "Assertion failed",
                    format!("\"{name}\" was false on {node} at {at}"),
                ),
                (name, message) => {
                    let kind = if *is_excess { ASSERTION_EXCESS } else { "Assertion failed" };
                    Wording::new(kind, format!("\"{name}\" was false on {node} at {at}: {message}"))
                }
            };
            let anomaly =
                Anomaly { at_ns: Some(record.ns), nodes: vec![record.node], ..explanation.into() };
            judgement.contradict_with(anomaly, Conflict::alone(record));
        }
        judgement
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Fact;

    use super::GUARANTEE;
    use crate::support::story::facts;

    fn failed(name: &str, message: &str) -> Fact {
        Fact::assertion_failed(name, message)
    }

    #[test]
    fn only_the_fact_says_whether_a_failure_is_an_excess() {
        let excess =
            Fact::AssertionFailed { name: "sum".into(), message: "7".into(), is_excess: true };
        let failures = facts([(0, 1, failed("pool", "too many: 9")), (0, 2, excess)]);
        let judgement = GUARANTEE.on("register", "").facts(failures).judge();
        let found = judgement.anomalies.iter().map(crate::explanation::is_excess);
        assert_eq!(Vec::from_iter(found), [false, true]);
    }

    #[test]
    fn a_run_in_which_nothing_failed_is_valid() {
        GUARANTEE.on("register", "").facts(facts([(0, 1, Fact::Booted { boot: 0 })])).accepts();
    }

    #[test]
    fn a_panic_is_an_anomaly_with_node_and_time() {
        GUARANTEE
            .on("register", "")
            .facts(facts([(1, 7, failed("panic", "index out of bounds"))]))
            .rejects("Panic: n2 panicked at 0.007 s: index out of bounds");
    }

    #[test]
    fn a_false_assertion_is_reported_once_a_node() {
        let case = GUARANTEE.on("register", "").facts(facts([
            (0, 7, failed("one leader", "")),
            (0, 8, failed("one leader", "")),
            (1, 9, failed("one leader", "two of them")),
        ]));
        case.rejects("Assertion failed: \"one leader\" was false on n1 at 0.007 s");
        assert_eq!(case.judge().anomalies.len(), 2);
    }
}
