//! Presents the calls between the parts of an architecture as a run of their own, so that the metrics of requests apply to them.

use std::collections::BTreeMap;

use wrack_history::answer::TIMEOUT;
use wrack_history::call_graph::{CallError, CallGraph, CallLog, CallSample};
use wrack_history::served::{Demand, Patience};
use wrack_history::sort::OrderBy;
use wrack_history::{Details, History, MetricId, Moment, Operation, Outcome, Run, SmolStr, Value};
use wrack_scenario::slo::place::Place;

/// Whether the calls into this place are the requests of users, which the history has.
pub(super) fn are_from_users(graph: &CallGraph, place: &Place) -> bool {
    let Place::Part(name) = place else { return false };
    graph.part(name).is_some_and(|part| graph.parts[part].is_public)
}

/// A run with one operation for each selected call; `None` if there was no such call.
pub(super) fn as_run(run: &Run, graph: &CallGraph, place: &Place, metric: MetricId) -> Option<Run> {
    let name = |part: usize| &graph.parts[part].name;
    let is_selected = |log: &&CallLog| match place {
        Place::Part(callee) => name(log.to) == callee,
        Place::Call(caller, callee) => name(log.from) == caller && name(log.to) == callee,
    };
    let logs = graph.calls.iter().filter(is_selected);
    let mut calls = Vec::from_iter(logs.flat_map(|log| &log.samples).copied());
    calls.order_by(|call| call.start_ns);
    if metric == MetricId::RetryAmplification {
        calls = by_origin(&calls);
    }
    if calls.is_empty() {
        return None;
    }
    let timed_out = calls.iter().filter(|call| call.error == Some(CallError::Timeout));
    let patience = Patience {
        // No timeout may count as a fast error, which latency ignores.
        timeout_ns: timed_out.map(|call| call.end_ns - call.start_ns).min().unwrap_or(u64::MAX),
        deadline_ns: u64::MAX,
    };
    let operations = (0..).zip(&calls).map(|(id, call)| operation(id, call)).collect();
    Some(Run {
        history: History { operations, nemesis: run.history.nemesis.clone() },
        demand: run.demand.clone().map(|demand| Demand { clients: vec![patience], ..demand }),
        clients: 1,
        phases: run.phases,
        faults: run.faults.clone(),
        ..Run::default()
    })
}

/// The first call of each origin, with the attempts of all calls that repeat it.
fn by_origin(calls: &[CallSample]) -> Vec<CallSample> {
    let mut first: Vec<CallSample> = Vec::new();
    let mut positions = BTreeMap::new();
    for call in calls {
        let position = *positions.entry(call.origin).or_insert(first.len());
        match first.get_mut(position) {
            Some(known) => known.attempts = known.attempts.saturating_add(call.attempts),
            None => first.push(*call),
        }
    }
    first
}

fn operation(id: u64, call: &CallSample) -> Operation {
    let error = call.error.map(|error| match error {
        CallError::Timeout => TIMEOUT,
        other => other.words(),
    });
    let details = Details {
        error: error.map(SmolStr::new_static),
        attempts: Some(call.attempts),
        ..Details::default()
    };
    Operation {
        id,
        process: 0,
        session: 0,
        key: SmolStr::default(),
        function: SmolStr::new_static("call"),
        argument: Value::Nil,
        result: Value::Nil,
        outcome: if error.is_none() { Outcome::Ok } else { Outcome::Info },
        invoke: Moment { index: 2 * id, ns: call.start_ns },
        complete: Moment { index: 2 * id + 1, ns: call.end_ns },
        details: Some(Box::new(details)),
    }
}
