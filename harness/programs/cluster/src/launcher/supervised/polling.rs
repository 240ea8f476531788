//! Finds the member that makes a run expensive, because it polls in a loop that never sleeps.

use std::collections::BTreeMap;

use wrack_history::SmolStr;
use wrack_history::event::Note;
use wrack_virtual_time::Report;

/// A program stops at this call when it has read the clock a thousand times without any other stop.
const CLOCK: &str = "clock_gettime";
/// Fewer stops cost less than a few seconds.
const STOPS_MIN: u64 = 1_000;

/// A note about the member that reads the clock most, if that is a third of all its stops.
pub(super) fn note(report: &Report, hosts: &[SmolStr]) -> Option<Note> {
    let clock = report.names.iter().position(|name| name == CLOCK)?;
    let mut counts = BTreeMap::<&SmolStr, (u64, u64)>::new();
    for call in &report.calls {
        if let Some(host) = call.host_in(hosts) {
            let (of_clock, all) = counts.entry(host).or_default();
            *of_clock += u64::from(usize::from(call.name) == clock);
            *all += 1;
        }
    }
    let (member, (of_clock, all)) = counts.into_iter().max_by_key(|(_, (count, _))| *count)?;
    (of_clock >= STOPS_MIN && 3 * of_clock >= all)
        .then(|| Note::BusyPolling { member: member.clone() })
}
