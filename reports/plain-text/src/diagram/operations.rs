//! The requests and responses of an anomaly's operations, as rows of its diagram.

use wrack_guarantees::profile::Needs;
use wrack_guarantees::{Code, phrase};
use wrack_history::diagram::{Lane, Row, Shape};
use wrack_history::sort::OrderBy;
use wrack_history::value::short;
use wrack_history::{Anomaly, Exhibit, Moment, NodeIndex, Operation, Outcome, Run, Value};

use super::{Draft, Priority, Stage, expected};
use crate::{operation, text};

/// How many operations of a minimal counterexample are drawn. The checker's proof has all of them.
const MINIMAL_MAX: usize = 5;
/// How many operations are drawn if they are only examples.
const EXAMPLES_MAX: usize = 3;
const VALUE_CHARS_MAX: usize = 36;

/// The server's side of an operation.
pub struct Exchange {
    /// The request that was answered, or else the first one.
    pub request: Leg,
    /// The response, if one is known to have arrived.
    pub response: Option<Leg>,
}

/// A message between a client and a server.
pub struct Leg {
    pub server: Lane,
    /// When the message was sent. Without a trace, the time that the client recorded.
    pub ns: u64,
    /// Its order among rows with the same time.
    pub stage: Stage,
}

impl Exchange {
    /// What the client recorded.
    pub(crate) fn from_history(run: &Run, operation: &Operation) -> Self {
        let answer = run.events.iter().find(|event| event.answered() == Some(operation.id));
        Self::with_server(operation, answer.map_or(Lane::System, |event| Lane::Node(event.node)))
    }

    /// The times that the client recorded, with a known server.
    pub fn with_server(operation: &Operation, server: Lane) -> Self {
        let leg = |at: Moment| Leg { server, ns: at.ns, stage: Stage::Recorded(at.index) };
        let is_answered = operation.is_ok() && operation.complete != Moment::NEVER;
        Self {
            request: leg(operation.invoke),
            response: is_answered.then(|| leg(operation.complete)),
        }
    }
}

fn named<'a>(run: &'a Run, anomaly: &Anomaly) -> Vec<&'a Operation> {
    let operations = anomaly.operations.iter().filter_map(|id| run.history.operation(*id));
    let mut operations = Vec::from_iter(operations);
    operations.order_by(|operation| operation.invoke);
    operations.dedup_by_key(|operation| operation.id);
    operations
}

/// The operation whose response violates the guarantee. `None` if the violation is inside the system, or is a cycle.
pub fn violating<'a>(run: &'a Run, anomaly: &Anomaly) -> Option<&'a Operation> {
    if anomaly.counterexample.as_ref().is_some_and(|proof| !proof.cycle.is_empty()) {
        return None;
    }
    let Some(conflict) = anomaly.conflict.as_deref() else { return dated(run, anomaly) };
    exhibited(run, conflict.offending.as_ref()).filter(|operation| operation.is_ok())
}

/// The operation that an exhibit is, if it is one.
pub(super) fn exhibited<'a>(run: &'a Run, exhibit: Option<&Exhibit>) -> Option<&'a Operation> {
    let Exhibit::Operation(id) = exhibit? else { return None };
    run.history.operation(*id)
}

/// Stored results and users' checkers have no conflicts. Their anomalies are dated by the response that revealed them.
fn dated<'a>(run: &'a Run, anomaly: &Anomaly) -> Option<&'a Operation> {
    let profile = wrack_guarantees::profile(&anomaly.code);
    if profile.is_liveness {
        return None;
    }
    let needs_read = profile.needs == Needs::Facts
        || matches!(Code::of(&anomaly.code), Code::Lost | Code::Setfull);
    let mut answered = named(run, anomaly);
    answered.retain(|operation| {
        operation.is_ok() && (!needs_read || run.functions.only_reads(operation))
    });
    answered.retain(|operation| anomaly.at_ns.is_none_or(|at_ns| operation.complete.ns <= at_ns));
    answered.order_by(|operation| std::cmp::Reverse(operation.complete));
    let proof = anomaly.counterexample.as_ref();
    let is_blocked = |id| proof.is_some_and(|proof| proof.blocked.contains(id));
    let blocked = answered.iter().find(|operation| is_blocked(&operation.id));
    let is_then = |ns| anomaly.at_ns.is_none_or(|at_ns| at_ns == ns);
    blocked.or(answered.first().filter(|last| is_then(last.complete.ns))).copied()
}

/// The operations that the diagram draws, in order of invocation.
pub fn shown<'a>(run: &'a Run, anomaly: &Anomaly) -> Vec<&'a Operation> {
    let mut operations = named(run, anomaly);
    let limit = if anomaly.counterexample.is_some() { MINIMAL_MAX } else { EXAMPLES_MAX };
    if operations.len() <= limit {
        return operations;
    }
    let Some(wrong) = violating(run, anomaly) else {
        operations.truncate(if anomaly.counterexample.is_some() { limit } else { 1 });
        return operations;
    };
    let missed = expected::of_response(run, anomaly, wrong).missed;
    operations.order_by(|operation| {
        let distance = operation.invoke.index.abs_diff(wrong.invoke.index);
        (Some(operation.id) != missed, distance)
    });
    operations.truncate(EXAMPLES_MAX);
    operations.order_by(|operation| operation.invoke);
    operations
}

/// Adds the operations of an anomaly, and marks the response that violates the guarantee.
pub fn add(
    draft: &mut Draft,
    run: &Run,
    anomaly: &Anomaly,
    exchange: impl Fn(&Operation) -> Exchange,
) {
    let wrong = violating(run, anomaly);
    let expectation = wrong.map(|wrong| expected::of_response(run, anomaly, wrong));
    let missed = expectation.as_ref().and_then(|expectation| expectation.missed);
    let shown = shown(run, anomaly);
    // If a node's own step is the violation, what its clients saw is only context.
    let is_context = draft.has_violation();
    for &operation in shown.iter().rev() {
        let Exchange { request, response } = exchange(operation);
        let client = client(run, operation);
        let is_wrong = wrong.is_some_and(|wrong| wrong.id == operation.id);
        // Without its request, a concurrent operation would seem to follow the other one.
        let needs_request = is_wrong
            || response.is_none()
            || shown.len() == 1
            || shown.iter().any(|other| are_concurrent(operation, other));
        let priority = if Some(operation.id) == missed {
            Priority::Essential
        } else if is_context {
            Priority::Low
        } else if missed.is_some() && !is_wrong {
            Priority::Medium
        } else {
            Priority::High
        };
        let label = format!("{} → {}", operation::whole(operation), result(run, operation));
        if let Some(response) = response {
            let mut row = Row::new(response.ns, Shape::arrow(response.server, client), label);
            if let Some(expectation) = expectation.as_ref().filter(|_| is_wrong) {
                row.label
                    .extend(expectation.lacks.iter().map(|lacks| format!(", without {lacks}")));
                row = row.violating(expectation.words.clone());
            }
            draft.add(priority, response.stage, row);
        } else if operation.complete != Moment::NEVER {
            let row = Row::new(operation.complete.ns, Shape::Note(client), label);
            draft.add(
                priority.max(Priority::Medium),
                Stage::Recorded(operation.complete.index),
                row,
            );
        }
        let is_open = operation.complete == Moment::NEVER;
        let label = if is_open { operation::whole(operation) } else { phrase::request(operation) };
        let row = Row::new(request.ns, Shape::arrow(client, request.server), label);
        draft.add(if needs_request { priority } else { Priority::Low }, request.stage, row);
    }
}

fn are_concurrent(one: &Operation, other: &Operation) -> bool {
    one.id != other.id && one.invoke < other.complete && other.invoke < one.complete
}

fn client(run: &Run, operation: &Operation) -> Lane {
    match run.nodes.len().checked_sub(run.clients as usize).filter(|_| run.clients > 0) {
        Some(servers) => {
            Lane::Node((servers + operation.client(run.clients) as usize) as NodeIndex)
        }
        None => Lane::Process(operation.process),
    }
}

fn result(run: &Run, operation: &Operation) -> String {
    let error = operation.error();
    let reason = error.map(|error| format!(" ({})", text::label(error))).unwrap_or_default();
    let observes = run.functions.access(&operation.function).observes();
    match operation.outcome {
        Outcome::Ok if phrase::is_transaction(operation) => "committed".into(),
        Outcome::Ok if operation.result.is_nil() && !observes => "ok".into(),
        Outcome::Ok if operation.function == "cas" && operation.result == true.into() => {
            "ok".into()
        }
        Outcome::Ok => value(&operation.result),
        Outcome::Fail => format!("failed{reason}"),
        Outcome::Info => format!("outcome unknown{reason}"),
    }
}

/// A value that fits into a label. A long list is only counted.
pub fn value(value: &Value) -> String {
    let words = short(value);
    match value.as_list() {
        Some(elements) if words.len() > VALUE_CHARS_MAX && elements.len() > 2 => {
            text::counted(elements.len() as u64, "elements")
        }
        _ => text::clip(&words, VALUE_CHARS_MAX),
    }
}
