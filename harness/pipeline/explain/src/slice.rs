//! The causal slice of an anomaly: the steps and messages through which its value went wrong.
//!
//! A checker hands over two events that cannot both be right. The slice follows the wrong value backwards (`visit`) and the
//! expected value forwards (`spread`), until the two meet or one of them ends. The step at that point is the cause. Where
//! several nodes could be at fault, the slice says what happened and blames no step.
//!
//! It reads messages, facts and disk writes. It knows no design, and never sees a correct variant.
//!
//! | the checker found | module |
//! |---|---|
//! | a read that misses a change | `missed`, `overwritten`, `behind`, `routing`, `quorum`, `lineage`, `handover` |
//! | a change that a node had, and lost | `storage` |
//! | a read that shows what it must not | `unexpected` |
//! | something that happened twice, or in the wrong order | `repeated`, `twins`, `ordering` |
//! | something that never happened | `unfinished`, `queues` |
//! | two facts that contradict each other | `conflicting`, `consensus` |
//! | two nodes that act in one exclusive role | `leaders` |
//! | replicas that merge to a wrong value | `merges` |
//! | transactions that cannot all have committed | `transactions` |
//! | requests of an architecture that collided, or stopped half way | `outcomes` |
//! | clients that waited in vain | `outage` |
//!
//! A function that takes a `&mut Tracer` follows the data, and shows the steps that it passes whatever it finds. A pattern takes
//! a `&Tracer`, and returns its steps with its finding. Where several patterns can apply, `patterns` lists them in order.
//!
//! Most bugs in a new design match no pattern. Three more modules need none:
//! `frontier` finds how far a missing change got, `ways` adds the hops in between, and `suspects` decides which findings are
//! causes in any design.

mod behind;
mod conclusion;
mod conflicting;
mod consensus;
mod content;
pub(crate) mod flow;
mod frontier;
mod handover;
mod leaders;
mod lineage;
mod merges;
mod missed;
mod optional;
mod ordering;
mod outage;
mod outcomes;
mod overwritten;
mod patterns;
mod queues;
mod quorum;
mod repeated;
mod routing;
mod spread;
mod steps;
mod storage;
mod suspects;
mod tracer;
mod transactions;
mod twins;
mod unexpected;
mod unfinished;
mod visit;
mod ways;

use wrack_checkers::Code;
use wrack_checkers::explanation::is_excess;
use wrack_history::conflict::{Conflict, Exhibit};
use wrack_history::slice::Slice;
use wrack_history::{Anomaly, Fact, Operation};

use conclusion::Conclusion;
pub(crate) use flow::Flow;
use patterns::{Situation, first_match};
use tracer::Tracer;

/// How many operations an anomaly without a conflict contributes to its slice.
const OPERATIONS_MAX: usize = 3;

/// Whose code a run executes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A reference design or the parts of an architecture. The patterns were written for their known bugs, so a slice may blame a step.
    BuiltIn,
    /// Any other code. Its slice blames no step, and has a cause only if that narrows the bug down to certain nodes.
    Unknown,
}

/// The slice of an anomaly of the flow's run.
pub(crate) fn derive(flow: &mut Flow<'_>, anomaly: &Anomaly, origin: Origin) -> Slice {
    let conflict = anomaly.conflict.as_deref();
    flow.focus_on(conflict.and_then(|conflict| conflict.part.as_deref()));
    let mut tracer = Tracer::new(flow, anomaly);
    let mut conclusion = match conflict {
        Some(conflict) => follow(&mut tracer, conflict),
        None => follow_unknown(&mut tracer),
    };
    if let Some(conclusion) = &mut conclusion {
        tracer.adopt(conclusion);
    }
    // What never happened is dated by the event that required it, and a later fault may have prevented it.
    let is_event = conflict.is_some_and(|conflict| conflict.offending.is_some());
    let until_ns = if is_event { anomaly.at_ns.unwrap_or(u64::MAX) } else { u64::MAX };
    if let (None, Some(missing)) = (&conclusion, tracer.missing) {
        conclusion = frontier::follow(&mut tracer, missing);
    }
    if origin == Origin::Unknown {
        conclusion = conclusion.map(Conclusion::in_unknown_design);
    }
    if origin == Origin::Unknown
        || !conclusion.as_ref().is_some_and(|conclusion| conclusion.is_cause)
    {
        tracer.add_context(|tracer| ways::show(tracer, until_ns));
    }
    let slice = tracer.finish(conclusion, until_ns);
    flow.focus_on(None);
    slice
}

fn follow(tracer: &mut Tracer<'_>, conflict: &Conflict) -> Option<Conclusion> {
    let anomaly = tracer.anomaly;
    let [offending, contradicted] =
        [&conflict.offending, &conflict.contradicted].map(|exhibit| match exhibit.as_ref()? {
            Exhibit::Operation(id) => tracer.operation(*id),
            Exhibit::Fact(record) => tracer.operation(record.fact.operation()?),
        });
    if wrack_checkers::profile(&anomaly.code).is_liveness {
        return outage::follow(tracer, contradicted.or(offending));
    }
    if let Some(conclusion) = outcomes::follow(tracer, conflict).or_else(|| merges::follow(tracer))
    {
        return Some(conclusion);
    }
    if outcomes::show_unexplained(tracer, conflict) {
        return None;
    }
    if transactions::are_transactions(tracer) {
        transactions::show(tracer);
        return None;
    }
    let earlier = match &conflict.contradicted {
        Some(Exhibit::Fact(record)) => Some(record),
        _ => None,
    };
    let conclusion = match &conflict.offending {
        Some(Exhibit::Operation(_)) => follow_answer(tracer, offending?, contradicted),
        // This fact only shows that something is gone.
        Some(Exhibit::Fact(record)) if matches!(record.fact, Fact::Recovered { .. }) => {
            missed::follow_loss(tracer, record, contradicted?)
        }
        Some(Exhibit::Fact(record)) => conflicting::follow(tracer, record, earlier, contradicted),
        None => unfinished::follow(tracer, contradicted, earlier),
    };
    Some(conclusion?.unless_after_gap(tracer.flow, contradicted))
}

/// Follows an answer that a client should not have got.
fn follow_answer<'a>(
    tracer: &mut Tracer<'a>,
    answer: &'a Operation,
    other: Option<&'a Operation>,
) -> Option<Conclusion> {
    let conclusion = first_match(tracer, Situation::WrongAnswer { answer, other });
    if conclusion.is_some() {
        return conclusion;
    }
    // If two final reads differ, either one can be the read that lacks a change.
    let is_behind = |other: &&Operation| {
        tracer.anomaly.code == Code::Conv
            && tracer.only_reads(other)
            && missed::shown_change(tracer, other, answer).is_none()
            && missed::shown_change(tracer, answer, other).is_some()
    };
    if let Some(behind) = other.filter(is_behind) {
        return missed::follow(tracer, behind, Some(answer));
    }
    let is_counter =
        answer.function == "increment" || missed::increments(tracer, answer).next().is_some();
    let conclusion = match other {
        Some(other) if !unexpected::shows(tracer, answer, other) => {
            missed::follow(tracer, answer, Some(other))
        }
        None if is_counter && !is_excess(tracer.anomaly) => missed::follow(tracer, answer, None),
        _ => unexpected::follow(tracer, answer, other),
    };
    if conclusion.is_none() && is_counter && tracer.missing.is_none() {
        return twins::follow(tracer, answer);
    }
    conclusion
}

/// A checker of a user names only operations and nodes, so the slice can show no more than what they did.
fn follow_unknown(tracer: &mut Tracer<'_>) -> Option<Conclusion> {
    let (flow, anomaly) = (tracer.flow, tracer.anomaly);
    for id in anomaly.operations.iter().rev().take(OPERATIONS_MAX) {
        let Some(operation) = tracer.operation(*id) else { continue };
        if let Some(source) = flow.visits(operation).last() {
            tracer.show_answer(operation, source);
            tracer.include_operation(operation, source.answered);
        }
    }
    let ns = anomaly.at_ns?;
    let then = flow.first_step_from(ns)..flow.first_step_from(ns.saturating_add(1));
    for node in anomaly.nodes.iter().filter(|node| flow.is_server(**node)) {
        if let Some((step, fact)) = flow.facts_of(*node, then.clone()).next_back() {
            tracer.show_arrival(step, None);
            tracer.show_fact(step, fact);
        }
    }
    None
}
