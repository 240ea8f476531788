//! Converts a regression or a result from an earlier revision of the engine.
//!
//! Former defaults become explicit keys. Former behaviours without a key are gone, so only variations can find such a bug again.

use wrack_history::load::Pace;
use wrack_history::load_shape::Arrivals;

use crate::Scenario;

/// The last revision in which seeds picked no stalls in memory.
const WITHOUT_STALLS: u32 = 19;
/// The last revision in which operations arrived evenly by default.
const WITH_EVEN_ARRIVALS: u32 = 21;
/// The last revision in which every host had one processor.
const WITH_ONE_PROCESSOR: u32 = 22;
/// The last revision in which all sessions of a client shared one link.
const WITH_SHARED_CLIENT_LINKS: u32 = 23;
/// The last revision in which all connections between two real servers shared one link, and Rust services had a simpler TCP.
const WITH_SHARED_PEER_LINKS: u32 = 25;

impl Scenario {
    /// States the defaults of this revision as keys, unless the scenario sets them itself.
    pub fn migrate_from(&mut self, revision: u32) {
        if revision <= WITHOUT_STALLS && self.subject.is_some() {
            self.stalls_per_million.get_or_insert(0);
        }
        let has_open_load = self.operations.is_none() && self.workload.pace == Pace::Open;
        if revision <= WITH_EVEN_ARRIVALS && has_open_load && self.arrivals() != Arrivals::Even {
            self.load_shape.arrivals.get_or_insert(Arrivals::Even);
        }
        if revision <= WITH_ONE_PROCESSOR && self.subject.is_some() {
            self.regression.processors.get_or_insert(1);
        }
    }

    /// The revision that kept this regression, if its bug may have needed a behaviour that no key can restore.
    /// `is_design` is false for real programs and Rust services.
    pub fn unrepeatable_revision(&self, is_design: bool) -> Option<u32> {
        let last = if is_design { WITH_SHARED_CLIENT_LINKS } else { WITH_SHARED_PEER_LINKS };
        self.revision.filter(|revision| *revision <= last)
    }
}
