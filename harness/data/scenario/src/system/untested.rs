//! What a system file may leave untested without making its runs unknown.

use serde::{Deserialize, Serialize};
use wrack_history::SmolStr;

/// An entry of `accept_untested`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Untested {
    /// Code in which Wrack cannot stall threads, although the scenario sets `stalls`.
    Races,
    /// Whether the system also recovers while the tests keep sending requests.
    RecoveryUnderLoad,
    /// Tests that skip themselves even without faults.
    SkippedTests,
    /// A service that the tests never reach.
    Service(SmolStr),
}

impl Untested {
    /// The entries that do not name a service.
    pub(crate) const GENERAL: [Self; 3] =
        [Self::Races, Self::RecoveryUnderLoad, Self::SkippedTests];

    /// Its name in a system file.
    pub fn name(&self) -> &str {
        match self {
            Self::Races => "races",
            Self::RecoveryUnderLoad => "recovery-under-load",
            Self::SkippedTests => "skipped-tests",
            Self::Service(name) => name,
        }
    }

    /// The advice on how to accept it.
    pub fn remedy(&self) -> String {
        format!("add \"{}\" to `accept_untested` in `[system]`", self.name())
    }
}
