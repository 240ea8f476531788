//! Recognises findings by the record of one run, so that a sweep need not confirm or explain them again.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use wrack_history::{SmolStr, Verdict};

use super::exits::ExitTally;
use super::{Breach, Family, RunRecord, Sighting};

/// A pattern that matches the occurrences of a finding.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KnownFinding {
    /// Any violation of the guarantee with this code. `EXIT` includes the exits that violate nothing.
    Guarantee(SmolStr),
    /// One kind of anomaly.
    Anomaly {
        /// What broke.
        breach: Breach,
        /// The fault families that must all have preceded it.
        after: BTreeSet<Family>,
    },
    /// The exit with this name, where it breaks no guarantee.
    Exit(SmolStr),
}

impl KnownFinding {
    /// The code of the violated guarantee, if there is one.
    pub fn code(&self) -> Option<&SmolStr> {
        match self {
            Self::Guarantee(code) => Some(code),
            Self::Anomaly { breach, .. } => Some(&breach.code),
            Self::Exit(_) => None,
        }
    }
}

impl From<&Sighting> for KnownFinding {
    fn from(sighting: &Sighting) -> Self {
        Self::Anomaly { breach: sighting.breach.clone(), after: sighting.after.clone() }
    }
}

impl From<&ExitTally> for KnownFinding {
    fn from(exit: &ExitTally) -> Self {
        Self::Exit(exit.name.clone())
    }
}

/// The known findings of one scenario and variant.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownFindings(pub BTreeSet<KnownFinding>);

impl KnownFindings {
    /// Whether this anomaly is known.
    pub fn has(&self, sighting: &Sighting) -> bool {
        self.0.iter().any(|known| match known {
            KnownFinding::Guarantee(code) => *code == sighting.breach.code,
            KnownFinding::Anomaly { breach, after } => {
                breach.fits(&sighting.breach) && after.is_subset(&sighting.after)
            }
            KnownFinding::Exit(_) => false,
        })
    }

    /// Whether this exit is known.
    pub fn has_exit(&self, exit: &ExitTally) -> bool {
        self.0.contains(&exit.into())
            || self.0.contains(&KnownFinding::Guarantee(wrack_checkers::EXIT.into()))
    }

    /// Whether a run has findings, and all of them are known.
    pub fn covers(&self, record: &RunRecord) -> bool {
        let RunRecord { sightings, exits, guarantees, .. } = record;
        if sightings.is_empty() && exits.is_empty() {
            return false;
        }
        let mut violated = guarantees.iter().filter(|(_, verdict)| **verdict == Verdict::Invalid);
        violated.all(|(code, _)| sightings.iter().any(|sighting| sighting.breach.code == *code))
            && sightings.iter().all(|sighting| self.has(sighting))
            && exits.0.iter().all(|exit| self.has_exit(exit))
    }

    /// Adds the findings of a run.
    pub fn learn(&mut self, record: &RunRecord) {
        self.0.extend(record.sightings.iter().map(KnownFinding::from));
        self.0.extend(record.exits.0.iter().map(KnownFinding::from));
    }
}
