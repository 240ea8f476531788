//! What Wrack finds when it waits for a running system beyond the timeouts and the end of its clients.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use super::Event;
use crate::History;

/// A function that kept failing on a key after the heal. *Probes* are its repetitions, which the history does not contain.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    /// The id of its last operation in the history.
    pub operation: u64,
    /// The time from which all its operations have failed.
    pub since_ns: u64,
    /// The number of probes that failed.
    pub failed_probes: u64,
    /// When the last of them ended.
    pub failed_ns: u64,
    /// Why that one failed.
    pub error: SmolStr,
    /// Whether that was an answer which a working system can give, such as the refusal of a change.
    pub is_answered: bool,
    /// Whether a later probe succeeded.
    pub is_over: bool,
}

impl Outage {
    /// Fewer probes can all fail by chance, if a system sheds load.
    pub const PROBES_MIN: u64 = 8;
}

/// An attempt whose connection stayed open after its timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnansweredAttempt {
    /// The id of its operation, which another attempt may have completed.
    pub operation: u64,
    /// When it was sent.
    pub sent_ns: u64,
}

/// The time from the last heal until the system served again, if it did so only while Wrack waited for it.
pub fn late_recovery_ns(history: &History, events: &[Event]) -> Option<u64> {
    let mut outages = events.iter().filter_map(|event| Some((event.ns, event.outage()?)));
    let (recovered_ns, _) = outages.clone().rfind(|(_, outage)| outage.failed_probes > 1)?;
    let healed_ns = history.nemesis.last()?.at.ns;
    outages.all(|(_, outage)| outage.is_over).then_some(recovered_ns.saturating_sub(healed_ns))
}
