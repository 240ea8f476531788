//! Describes a run in words: operations, faults, and the anomaly.

use std::collections::BTreeSet;

use wrack_history::duration::seconds;
use wrack_history::fault::{NO_EFFECT, ResolvedFault};
use wrack_history::{Anomaly, Run, Trace, TraceKind};
use wrack_plain_text::operation::{outcome, process_invocation, sentence};
use wrack_plain_text::{cause, summary};
use wrack_scenario::{Remarks, Scenario};

use crate::resolve;

pub(crate) const STEPS_MAX: usize = 60;

/// The run as text with one sentence per line: the events in order of time, followed by the
/// anomaly. Delayed requests are only included if the run has its trace in words.
pub fn tell(run: &Run, anomaly: &Anomaly) -> String {
    let operations = run.history.operations.iter().map(|one| (one.invoke.ns, sentence(one, run)));
    let faults = run.faults.iter().filter_map(|fault| Some((fault.injected_ns?, fault)));
    let healed = faults.clone().filter_map(|(_, fault)| {
        Some((fault.healed_ns?, format!("{} ({}) ends.", fault.kind, fault.detail)))
    });
    let faults = faults.map(|(ns, fault)| (ns, format!("{}: {}.", fault.kind, fault.detail)));
    let late = run.trace.iter().flat_map(|trace| late(run, trace));
    let late = late.map(|late| (late.ns, format!("{}.", late.words)));
    let mut steps: Vec<(u64, String)> =
        faults.chain(operations).chain(healed).chain(late).collect();
    steps.sort_by_key(|(ns, _)| *ns);
    let more = steps.len().saturating_sub(STEPS_MAX);
    steps.truncate(STEPS_MAX);
    let mut lines: Vec<String> =
        steps.into_iter().map(|(ns, words)| format!("{}  {words}", seconds(ns))).collect();
    if more > 0 {
        lines.push(format!("… and {more} more steps."));
    }
    lines.push(summary::finding(anomaly));
    lines.extend(cause::of(run, anomaly).map(|cause| format!("Cause: {}", cause.text)));
    lines.join("\n")
}

/// A request that reached a node after its operation had ended.
pub(crate) struct Late {
    /// The time of its arrival.
    pub ns: u64,
    pub operation: u64,
    /// The request and the node, in words.
    pub words: String,
}

/// Requests that reached nodes after their operation had ended.
pub(crate) fn late(run: &Run, trace: &Trace) -> Vec<Late> {
    let servers = run.nodes.len() - run.clients as usize;
    let delivered = trace
        .events
        .iter()
        .filter(|event| event.kind == TraceKind::Deliver && usize::from(event.peer) >= servers);
    let (mut known, mut all) = (BTreeSet::new(), Vec::new());
    for event in delivered {
        let mut requested =
            trace.message(event).into_iter().flat_map(|message| &message.operations);
        let operation = requested.find_map(|id| run.history.operation(*id));
        let Some(operation) = operation else { continue };
        let how = if known.insert(operation.id) { "late" } else { "again" };
        if event.ns > operation.complete.ns {
            let invocation = process_invocation(operation, run);
            let words =
                format!("{invocation} reaches {} {how}", run.nodes[usize::from(event.node)]);
            all.push(Late { ns: event.ns, operation: operation.id, words });
        }
    }
    all
}

/// Comments for the operations and faults of an explicit scenario: their results in a run.
pub fn remarks(scenario: &Scenario, run: &Run) -> Remarks {
    let learned = |one: &wrack_scenario::ExplicitOperation| {
        let mut operations = run.history.operations.iter();
        let found = operations.find(|operation| resolve::is_of(operation, one, run));
        found.map_or_else(|| "never invoked".into(), outcome)
    };
    let touched = |fault: &ResolvedFault| {
        let (detail, unit) = (&fault.detail, &fault.unit);
        match fault.effect {
            0 => format!("{detail}: {NO_EFFECT}"),
            effect => format!("{detail}: {effect} {unit}"),
        }
    };
    let faults = scenario
        .faults
        .iter()
        .map(|entry| resolve::of(entry, run).map_or_else(|| "never injected".into(), touched));
    Remarks {
        head: Vec::new(),
        operations: scenario.operations.iter().flatten().map(learned).collect(),
        faults: faults.collect(),
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Moment, Operation, Outcome, TraceEvent, Value};

    use super::*;

    #[test]
    fn a_delayed_duplicate_is_part_of_the_story() {
        let moment = |index, ns| Moment { index, ns };
        let charge = Operation {
            id: 0,
            process: 0,
            session: 0,
            key: "k0".into(),
            function: "charge".into(),
            argument: 1.into(),
            result: Value::Nil,
            outcome: Outcome::Ok,
            invoke: moment(0, 0),
            complete: moment(1, 16_000_000),
            details: None,
        };
        let delivered =
            |ns, detail| TraceEvent { ns, detail, kind: TraceKind::Deliver, node: 0, peer: 1 };
        let request = wrack_history::TracedMessage { kind: "Request".into(), operations: vec![0] };
        let mut run = Run {
            nodes: vec!["payments".into(), "client-1".into()],
            clients: 1,
            trace: Some(Trace {
                events: vec![delivered(2_000_000, 1), delivered(3_001_000_000, 2)],
                messages: [(1, request.clone()), (2, request)].into(),
                ..Trace::default()
            }),
            ..Run::default()
        };
        run.history.operations = vec![charge];
        let anomaly =
            Anomaly { code: "DUP".into(), explanation: "twice".into(), ..Anomaly::default() };
        let expected = "0.000 s  client-1 (process 0): charge 1 under k0: ok at 0.016 s.\n\
                        3.001 s  client-1 (process 0): charge 1 under k0 reaches payments again.\n\
                        a duplicate effect: twice";
        assert_eq!(tell(&run, &anomaly), expected);
    }
}
