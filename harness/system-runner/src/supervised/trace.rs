//! The trace of a run in virtual time: what hosts sent to each other, their syncs, and what power failures took back.

use wrack_history::{SmolStr, Trace, TraceEvent, TraceKind, TracedMessage};
use wrack_scenario::Secrets;
use wrack_virtual_time::{PowerFailure, Report, Segment};

use super::labels::{Labelled, Labeller};

/// A power failure has an event [`TraceKind::Crash`] for each change that it took back, the latest first. Its detail is
/// the time of that change.
pub(super) fn from_report(report: &Report, names: &[SmolStr], secrets: &Secrets) -> Trace {
    let mut trace = Trace::default();
    let mut events = Vec::new();
    let mut labeller = Labeller::new(&report.segments, secrets);
    for (number, segment) in (1..).zip(&report.segments) {
        let Segment { link: (from, to), sent_ns, arrives_ns, .. } = segment;
        let Labelled { label, text } = labeller.label(segment);
        let words = format!("{} ⇒ {}: {text}", names[from.index()], names[to.index()]);
        let event = |kind, ns, (node, peer): (u16, u16)| {
            (TraceEvent { ns, detail: number, kind, node, peer }, words.as_str().into())
        };
        events.push(event(TraceKind::Send, *sent_ns, (from.0, to.0)));
        events.push(match arrives_ns {
            Some(ns) => event(TraceKind::Deliver, *ns, (to.0, from.0)),
            None => event(TraceKind::Drop, *sent_ns, (from.0, to.0)),
        });
        trace.messages.insert(number, TracedMessage { kind: label.into(), operations: Vec::new() });
    }
    let of_disk = |kind, ns: u64, node| {
        Some(TraceEvent {
            ns: ns.checked_sub(report.span_ns.0)?,
            detail: 0,
            kind,
            node,
            peer: node,
        })
    };
    events.extend(report.syncs.iter().filter_map(|(ns, host)| {
        let node = host.checked_sub(1)?;
        Some((of_disk(TraceKind::Synced, *ns, node)?, names.get(usize::from(node))?.clone()))
    }));
    for PowerFailure { ns, host, taken_back } in &report.power_failures {
        let event = of_disk(TraceKind::Crash, *ns, host.0);
        events.extend(taken_back.iter().filter_map(|(since_ns, what)| {
            let words = format!("{} loses {}", names[host.index()], secrets.mask(what));
            Some((TraceEvent { detail: *since_ns, ..event? }, words.into()))
        }));
    }
    events.sort_by_key(|(event, _)| event.ns);
    (trace.events, trace.texts) = events.into_iter().unzip();
    trace
}
