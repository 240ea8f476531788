//! Guarantees that a reference design gives up because of one of its parameters.

use wrack_scenario::Scenario;

pub(crate) struct Waiver {
    pub code: &'static str,
    /// The line that every result shows, so that `valid` does not seem to cover the guarantee.
    pub notice: &'static str,
}

const LOCAL_READS: Waiver = Waiver {
    code: "LIN",
    notice: "linearizable, because `follower_reads = \"local\"` allows stale reads; to limit their \
             age, use the guarantee bounded-staleness",
};

/// The guarantee that is not checked. One that the scenario lists, or that a variant needs, always is.
pub(crate) fn of(scenario: &Scenario) -> Option<Waiver> {
    const MODE: &str = "follower_reads";
    let is_raft =
        scenario.subject.is_none() && matches!(scenario.design.as_str(), "raft" | "raft-tikv");
    if !is_raft || scenario.parameters.choice(MODE)? != "local" {
        return None;
    }
    let is_listed = scenario.guarantees.iter().any(|promise| promise.code == LOCAL_READS.code);
    let is_overridden =
        scenario.variants.iter().any(|variant| variant.parameters.0.contains_key(MODE));
    (!is_listed && !is_overridden).then_some(LOCAL_READS)
}
