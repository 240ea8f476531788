//! Finds the member that makes a run expensive, because it polls in a loop that never sleeps.

use std::collections::BTreeMap;

use wrack_history::SmolStr;
use wrack_history::event::Note;
use wrack_virtual_time::Report;

const POLLS: [&str; 8] = [
    "epoll_wait",
    "epoll_pwait",
    "epoll_pwait2",
    "poll",
    "ppoll",
    "select",
    "pselect6",
    "sched_yield",
];
/// Fewer polls cost less than a second.
const POLLS_MIN: u64 = 10_000;

/// A note about the member that polls most, if polls are three quarters of its system calls.
pub(super) fn note(report: &Report, hosts: &[SmolStr]) -> Option<Note> {
    let is_poll = Vec::from_iter(report.names.iter().map(|name| POLLS.contains(&name.as_str())));
    let mut counts = BTreeMap::<&SmolStr, (u64, u64)>::new();
    for call in &report.calls {
        if let Some(host) = call.host_in(hosts) {
            let (polls, all) = counts.entry(host).or_default();
            *polls += u64::from(is_poll[usize::from(call.name)]);
            *all += 1;
        }
    }
    let (member, (polls, all)) = counts.into_iter().max_by_key(|(_, (polls, _))| *polls)?;
    (polls >= POLLS_MIN && 4 * polls >= 3 * all)
        .then(|| Note::BusyPolling { member: member.clone(), polls })
}
