//! How long a run waits for a running system to recover. Only a stated bound is a promise.

use wrack_checkers::EXIT;
use wrack_history::duration::SECOND;
use wrack_runner::judge::promises;
use wrack_runner::{RunRequest, phases};
use wrack_scenario::System;

use crate::Patience;

/// The waits that are cheap. Leases and the jobs of dead workers expire after a minute or a few, and TCP retransmits
/// at least every two.
const IN_VIRTUAL_TIME_NS: u64 = 300 * SECOND;
const IN_REAL_TIME_NS: u64 = 30 * SECOND;

pub(super) fn cheap_wait_ns(system: &System) -> u64 {
    if system.is_supervised { IN_VIRTUAL_TIME_NS } else { IN_REAL_TIME_NS }
}

/// The time for a recovery without a stated bound. It may take as long as the start, or as work in the background.
pub(super) fn recovery_ns(system: &System) -> u64 {
    cheap_wait_ns(system).max(system.starts_within_ns).max(system.settles_within_ns.unwrap_or(0))
}

pub(super) fn from_request(request: &RunRequest<'_>) -> Patience {
    let (scenario, usual_ns) = (request.scenario, recovery_ns(&super::subject(request).system));
    let promised = promises(scenario, request.design);
    let within =
        |wanted: &str| promised.iter().find(|(code, _)| code == wanted)?.1.duration("within");
    let is_stated =
        scenario.guarantees.iter().any(|one| one.code == EXIT && one.defaults.0.is_empty());
    Patience {
        heal_ns: phases(scenario).heal_ns,
        stays_up_ns: within(EXIT).unwrap_or(0),
        exits_ns: within(EXIT).filter(|_| is_stated).unwrap_or(usual_ns),
        recovery_ns: usual_ns,
        liveness_ns: within("LIVE"),
    }
}
