//! The endpoints that users call, and what those endpoints promise.

use wrack_history::{Settings, SmolStr};

use crate::{Change, Part, PartId};

/// An endpoint that users call. Its name is the function of their operations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublicEndpoint {
    pub name: SmolStr,
    /// The part whose value it returns. An endpoint that changes something returns nothing.
    pub returns: Option<PartId>,
    /// The parts that it changes, in the order of its steps.
    pub changes: Vec<Change>,
    /// The guarantees to check.
    pub promises: Vec<EndpointPromise>,
    /// The promises that may be meant for an external dependency, although the file does not say whether it has effects.
    pub unclear_promises: Vec<EndpointPromise>,
}

/// A guarantee that an endpoint promises about one part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EndpointPromise {
    pub code: &'static str,
    /// Its bounds.
    pub settings: Settings,
    /// The part that the endpoint reads or changes.
    pub part: PartId,
}

impl PublicEndpoint {
    /// The result of a request that succeeded without its value, because an optional step failed or was skipped.
    pub const NO_VALUE: &str = "no value";

    pub fn only_reads(&self) -> bool {
        self.changes.is_empty()
    }

    /// The first store that it writes before it answers, and that records each effect. That store says which requests exist.
    pub fn first_store(&self, parts: &[Part]) -> Option<PartId> {
        let is_store = |change: &&Change| {
            parts[change.part.0].store().is_some_and(|store| !store.is_leaderless())
        };
        self.changes
            .iter()
            .filter(|change| !change.is_async)
            .find(is_store)
            .map(|change| change.part)
    }

    /// How it changes this part, if it does.
    pub fn change_of(&self, part: PartId) -> Option<&Change> {
        self.changes.iter().find(|change| change.part == part)
    }
}
