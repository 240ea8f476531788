//! Makes a fault that hit several members hit fewer, and a power failure a crash.

use wrack_history::fault::{Fault, ResolvedFault, Target};
use wrack_history::fault_detail::FaultDetail;
use wrack_history::{FaultKind, NodeIndex, ScheduledFault, Setting, When};

use super::stop::Stop;
use crate::narrator::Timeline;

/// The members that a fault hit, if it can spare any of them. The one that reached a failpoint is first.
pub(super) fn members(timeline: &Timeline<'_>, at: usize) -> Vec<NodeIndex> {
    let (run, fault) = (timeline.run, &timeline.run.faults[at]);
    match &fault.detail {
        // A spared member would still be the other end of a connection that is reset.
        _ if fault.kind == FaultKind::ConnectionReset => Vec::new(),
        FaultDetail::Nodes { members, .. }
            if members.clients.is_empty() && fault.settings.target("target").is_some() =>
        {
            let is_hit =
                |node: &NodeIndex| members.servers.contains(&run.nodes[usize::from(*node)]);
            (0..timeline.servers()).filter(is_hit).collect()
        }
        FaultDetail::Failpoint(trap)
            if trap.along.is_some() && fault.settings.integer("count") == Some(1) =>
        {
            Stop::all(timeline, &[at]).iter().map(|stop| stop.node).collect()
        }
        _ => Vec::new(),
    }
}

/// The entry of a fault without the members that it spares. A failpoint cannot spare the member that reaches it, and
/// then becomes a plain fault at that time.
pub(crate) fn sparing(
    timeline: &Timeline<'_>,
    (at, mut entry): (usize, ScheduledFault),
    spared: &[(usize, NodeIndex)],
) -> ScheduledFault {
    if spared.iter().all(|(fault, _)| *fault != at) {
        return entry;
    }
    let hit = members(timeline, at).into_iter().filter(|node| !spared.contains(&(at, *node)));
    let target = Setting::Target(Target::Nodes(hit.map(|it| timeline.name(it).into()).collect()));
    let first = Stop::all(timeline, &[at]).first().copied();
    let trapped = if entry.fault.kind == FaultKind::Failpoint { first } else { None };
    let Some(stop) = trapped.filter(|stop| spared.contains(&(at, stop.node))) else {
        let key = if trapped.is_some() { "along" } else { "target" };
        entry.fault.settings.0.insert(key.into(), target);
        return entry;
    };
    let kind = FaultKind::from(stop.hit);
    let lasts_ns = entry.fault.settings.duration("down");
    let fault = Fault { kind: kind.into(), settings: entry.fault.settings.with("target", target) };
    ScheduledFault { when: When::At(stop.ns), jitter_ns: 0, lasts_ns, fault, ..entry }
}

/// The entry, with a crash in the place of a power failure.
pub(crate) fn keeping_data(mut entry: ScheduledFault) -> ScheduledFault {
    let Fault { kind, settings } = &mut entry.fault;
    if *kind == FaultKind::PowerFailure {
        *kind = FaultKind::Crash.into();
    } else if settings.choice("action").as_deref() == Some(FaultKind::PowerFailure.name()) {
        settings.0.insert("action".into(), Setting::Choice(FaultKind::Crash.into()));
    }
    entry
}

/// A fault of the run, as if it had not hit the members that it can spare.
pub(super) fn narrowed(
    timeline: &Timeline<'_>,
    at: usize,
    spared: &[(usize, NodeIndex)],
) -> ResolvedFault {
    let mut fault = timeline.run.faults[at].clone();
    if let FaultDetail::Nodes { members, .. } = &mut fault.detail {
        for (_, node) in spared.iter().filter(|(fault, _)| *fault == at) {
            members.servers.retain(|name| *name != timeline.run.nodes[usize::from(*node)]);
        }
    }
    fault
}
