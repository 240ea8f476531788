//! Gives a control run without requests the same outages as the original run.
//!
//! An idle member never reaches the failpoint at which a request has crashed it. The control run would then pass only
//! because nothing happened in it. So each failpoint becomes an ordinary fault at the time when it triggered.

use wrack_history::duration::MILLISECOND;
use wrack_history::fault::failpoints::is_aiming_pause;
use wrack_history::fault::{Fault, ResolvedFault, Target};
use wrack_history::fault_detail::FaultDetail;
use wrack_history::stack::Hit;
use wrack_history::{Fact, FactRecord, FaultKind, ScheduledFault, Setting, When};
use wrack_runner::Record;

/// Wrack notices within this time that a member has reached a failpoint.
const NOTICED_NS: u64 = 20 * MILLISECOND;

/// The schedule of a run, with the failpoints that stop whole members replaced by what they did in that run.
pub(super) fn replace_failpoints(
    schedule: &[ScheduledFault],
    record: &Record,
) -> Vec<ScheduledFault> {
    let (failpoints, others): (Vec<_>, Vec<_>) = schedule.iter().partition(|it| stops_members(it));
    let results = record.faults.iter().filter_map(|fault| {
        let entry = failpoints.iter().find(|entry| {
            let occurrences = entry.occurrence..entry.occurrence + entry.times;
            entry.id == fault.id && occurrences.contains(&fault.occurrence)
        })?;
        Some(outages(entry, fault, record))
    });
    let first_id = schedule.iter().map(|entry| entry.id).max().unwrap_or(0);
    let timed = (1..).zip(results.flatten());
    let timed =
        timed.map(|(nth, entry)| ScheduledFault { id: first_id.wrapping_add(nth), ..entry });
    others.into_iter().cloned().chain(timed).collect()
}

/// A stall holds one thread and an aiming pause one call, so no ordinary fault can stand in for them.
fn stops_members(entry: &ScheduledFault) -> bool {
    let Fault { kind, settings } = &entry.fault;
    *kind == FaultKind::Failpoint
        && settings.choice("action").is_none_or(|action| action != Hit::Stall.name())
        && !is_aiming_pause(kind, settings)
}

/// One fault for each member that a failpoint has stopped.
fn outages(entry: &ScheduledFault, fault: &ResolvedFault, record: &Record) -> Vec<ScheduledFault> {
    let FaultDetail::Failpoint(trap) = &fault.detail else { return Vec::new() };
    let Some((first_ns, last_ns)) = fault.effect_span_ns else { return Vec::new() };
    let stop = if trap.action == Hit::Pause { Fact::Paused } else { Fact::Crashed };
    let is_exit = |fact: &FactRecord| {
        let mut exits = record.events.iter().filter(|event| event.exit().is_some());
        exits.any(|exit| (exit.node, exit.ns) == (fact.node, fact.ns))
    };
    let is_caused = |fact: &&FactRecord| {
        fact.fact == stop && (first_ns..=last_ns + NOTICED_NS).contains(&fact.ns) && !is_exit(fact)
    };
    let outage = |fact: &FactRecord| {
        let member = Target::Node(record.names[usize::from(fact.node)].clone());
        let settings = entry.fault.settings.clone().with("target", Setting::Target(member));
        let at_ns = fact.ns.min(last_ns);
        // The members return when the failpoint is removed.
        let left_ns = fault.healed_ns.map_or(u64::MAX, |ns| ns.saturating_sub(at_ns));
        ScheduledFault {
            when: When::At(at_ns),
            lasts_ns: Some(trap.down_ns.min(left_ns).max(1)),
            every_ns: None,
            times: 1,
            jitter_ns: 0,
            min_effect: 0,
            fault: Fault { kind: FaultKind::from(trap.action).into(), settings },
            ..*entry
        }
    };
    record.recording.facts.iter().filter(is_caused).map(outage).collect()
}
