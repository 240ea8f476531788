//! The trace of a run in virtual time: what hosts sent to each other, their syncs, and what power failures took back.

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_history::rewrite::Rewrite;
use wrack_history::sort::OrderBy;
use wrack_history::trace::{EventContent, MessageContent, UnansweredCall};
use wrack_history::{Trace, TraceEvent, TraceKind, TracedMessage};
use wrack_redaction::Redactor;
use wrack_virtual_time::{Data, PowerFailure, Report, Segment};
use wrack_wire::{Labelled, Labeller};

/// A power failure has an event [`TraceKind::Crash`] for each change that it took back, the latest first.
pub(super) fn from_report(report: &Report, hosts: usize, redactor: &Redactor) -> Trace {
    let mut trace = Trace::default();
    let mut events = Vec::new();
    let mut labeller = Labeller::new(report.segments.iter().filter_map(on_wire), redactor);
    let mut label_of = |segment: &Segment| match on_wire(segment) {
        Some(data) => labeller.label(&data),
        None => labeller.by_port(segment.port, &segment.text),
    };
    let labelled = report.segments.iter().map(|segment| (segment, label_of(segment)));
    let of_run = labelled.filter(|(segment, _)| !segment.is_before_run);
    for (number, (segment, Labelled { label, text })) in (1..).zip(of_run) {
        let Segment { link: (from, to), sent_ns, arrives_ns, .. } = segment;
        let content = EventContent::Message(Arc::new(MessageContent::Text(text.into())));
        let event = |kind, ns, (node, peer): (u16, u16)| {
            (TraceEvent { ns, detail: number, kind, node, peer }, content.clone())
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
        let node = host.checked_sub(1).filter(|node| usize::from(*node) < hosts)?;
        Some((of_disk(TraceKind::Synced, *ns, node)?, EventContent::Sync(Ok(()))))
    }));
    for PowerFailure { ns, host, taken_back, .. } in &report.power_failures {
        let event = of_disk(TraceKind::Crash, *ns, host.0);
        events.extend(taken_back.iter().filter_map(|lost| {
            let mut lost = Box::new(lost.clone());
            lost.rewrite(&|text| redactor.mask(text));
            Some((event?, EventContent::LostChange(lost)))
        }));
    }
    events.order_by(|(event, _)| event.ns);
    (trace.events, trace.contents) = events.into_iter().unzip();
    trace.unanswered_calls = unanswered_calls(&report.segments);
    trace
}

fn unanswered_calls(segments: &[Segment]) -> Vec<UnansweredCall> {
    let mut waiting_since_ns = BTreeMap::new();
    let mut last_sent_ns = BTreeMap::new();
    for segment in segments {
        let Some(data) = on_wire(segment) else { continue };
        last_sent_ns.insert(segment.link, segment.sent_ns);
        if !data.is_request {
            waiting_since_ns.remove(&(data.to, data.from));
        } else if let Some(ns) = segment.arrives_ns.filter(|_| !segment.is_before_run) {
            waiting_since_ns.entry((data.from, data.to)).or_insert(ns);
        }
    }
    let calls = waiting_since_ns.into_iter().map(|(((caller, _), (callee, _)), arrived_ns)| {
        let has_gone_silent =
            last_sent_ns.get(&(callee, caller)).is_some_and(|ns| *ns < arrived_ns);
        UnansweredCall { caller: caller.0, callee: callee.0, arrived_ns, has_gone_silent }
    });
    let mut calls = Vec::from_iter(calls);
    calls.order_by(|call| call.arrived_ns);
    calls
}

/// The data of a segment of TCP.
fn on_wire(Segment { link, port, data, .. }: &Segment) -> Option<wrack_wire::Segment<'_>> {
    let Data { ports: [from, to], number, bytes } = data.as_ref()?;
    Some(wrack_wire::Segment {
        from: (link.0, *from),
        to: (link.1, *to),
        is_request: to == port,
        number: *number,
        bytes,
    })
}
