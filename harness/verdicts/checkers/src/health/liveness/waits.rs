//! Judges what the history of a running system does not show: outages that outlast its clients, and attempts that a
//! timeout has ended.

use wrack_history::duration::{SECOND, format, seconds};
use wrack_history::event::{Event, EventKind, Outage, UnansweredAttempt};
use wrack_history::{Anomaly, Conflict, Exhibit, Judgement, Operation};

use crate::explanation::Wording;
use crate::support::anomaly::named_key;
use crate::support::words::{count, node};
use crate::{Evidence, phrase};

/// Whether the system has served an operation that Wrack repeated.
pub(super) fn has_recovered(evidence: &Evidence<'_>) -> bool {
    evidence.derived.events.iter().filter_map(Event::outage).any(|outage| outage.is_over)
}

/// Whether it has never served one of them.
pub(super) fn is_still_out(evidence: &Evidence<'_>) -> bool {
    evidence.derived.events.iter().filter_map(Event::outage).any(|outage| !outage.is_over)
}

/// Adds the first outage, or else the first hang, unless the history has shown an anomaly.
pub(super) fn judge(judgement: &mut Judgement, evidence: &Evidence<'_>, within_ns: u64) {
    let is_served = |one: &Operation| one.is_ok() && one.invoke.ns >= evidence.phases.heal_ns;
    let serves_others =
        evidence.history.operations.iter().any(is_served) || has_recovered(evidence);
    // A member may refuse changes for good to protect a damaged disk, as it may refuse to start.
    let has_damage = evidence.derived.events.iter().any(|event| event.damage().is_some());
    for outage in evidence.derived.events.iter().filter_map(Event::outage) {
        let may_be_intended = outage.is_answered && serves_others;
        if may_be_intended && (outage.is_over || has_damage) {
            continue;
        }
        let Some(operation) = evidence.history.operation(outage.operation) else { continue };
        let is_long = outage.failed_probes >= Outage::PROBES_MIN
            && outage.failed_ns.saturating_sub(outage.since_ns) >= within_ns;
        if !judgement.anomalies.is_empty() {
            break;
        } else if is_long && !may_be_intended {
            judgement.contradict_with(of_outage(outage, operation), Conflict::unmet(operation));
        } else if !outage.is_over {
            judgement.doubt(format!(
                "{} still failed when the run ended: {}",
                subject(operation),
                outage.error
            ));
        }
    }
    let hangs =
        Vec::from_iter(evidence.derived.events.iter().filter_map(|event| match event.kind {
            EventKind::Unanswered(attempt) if event.ns - attempt.sent_ns >= within_ns => {
                Some((event, attempt))
            }
            _ => None,
        }));
    if let Some(anomaly) = of_hangs(&hangs, evidence).filter(|_| judgement.anomalies.is_empty()) {
        let conflict = Conflict::unmet(Exhibit::Operation(anomaly.operations[0]));
        judgement.contradict_with(anomaly, conflict);
    }
}

/// `read on k0`.
fn subject(operation: &Operation) -> String {
    format!("{}{}", operation.function, phrase::place("on", &operation.key))
}

fn whole_seconds(ns: u64) -> String {
    format(if ns < SECOND { ns } else { ns / SECOND * SECOND })
}

fn of_outage(outage: &Outage, operation: &Operation) -> Anomaly {
    let Outage { since_ns, failed_ns, error, .. } = outage;
    let explanation = Wording::new(
        "No recovery",
        format!(
            "{} kept failing from {} on, for {} without any fault: {error}",
            subject(operation),
            seconds(*since_ns),
            whole_seconds(failed_ns - since_ns)
        ),
    );
    Anomaly {
        operations: vec![operation.id],
        key: named_key(&operation.key),
        at_ns: Some(*failed_ns),
        ..explanation.into()
    }
}

fn of_hangs(hangs: &[(&Event, UnansweredAttempt)], evidence: &Evidence<'_>) -> Option<Anomaly> {
    let (event, attempt) = hangs.iter().min_by_key(|(_, attempt)| attempt.sent_ns)?;
    let operation = evidence.history.operation(attempt.operation)?;
    let mut explanation = Wording::new(
        "Hung request",
        format!(
            "{} never answered {}, sent at {}, although its connection stayed open for {} \
             without any fault",
            node(evidence.nodes, event.node),
            phrase::request(operation),
            seconds(attempt.sent_ns),
            whole_seconds(event.ns - attempt.sent_ns)
        ),
    );
    if operation.is_ok() {
        explanation.statement += "; a retry succeeded";
    }
    if hangs.len() > 1 {
        explanation.statement +=
            &format!("; at least {} hung, too", count(hangs.len() - 1, "other attempt"));
    }
    Some(Anomaly {
        operations: vec![operation.id],
        key: named_key(&operation.key),
        nodes: vec![event.node],
        at_ns: Some(event.ns),
        ..explanation.into()
    })
}
