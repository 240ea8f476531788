//! A request that is slow because it makes many calls to one part: it waits for the slowest, or for all of them in turn.

use wrack_history::call_graph::TaskSpan;
use wrack_history::mechanism::Mechanism;
use wrack_history::waterfall::{Span, WaitKind};

use crate::picture::objectives::path::Paths;

/// Fewer calls in parallel, or in sequence, are not worth a mention.
const PARALLEL_MIN: usize = 3;
const SEQUENCE_MIN: usize = 5;

/// The outermost group of calls in which the typical bad request spent most of its time.
pub(super) fn find(paths: &Paths<'_>) -> Option<Mechanism> {
    let request_ns = paths.typical.to_ns - paths.typical.from_ns;
    paths.typical.spans.iter().find_map(|span| {
        let calls = calls_beside(paths, span)?;
        in_parallel(span, &calls, request_ns).or_else(|| in_sequence(span, &calls, request_ns))
    })
}

/// The calls that a node made to the same part for the same request, by their start. `None` if any call failed, because
/// the others may then be retries.
fn calls_beside<'a>(paths: &'a Paths<'_>, span: &Span) -> Option<Vec<&'a TaskSpan>> {
    let tracer = &paths.tracer;
    if !matches!(span.wait.kind, WaitKind::Call(_)) {
        return None;
    }
    let parts = &tracer.run.call_graph.as_ref()?.parts;
    let callee = parts.iter().find(|part| part.nodes.contains(&span.wait.peer))?;
    let is_own = |task: &&TaskSpan| task.wait == span.wait && task.from_ns == span.from_ns;
    let tasks = tracer.tasks_of(tracer.tasks.iter().find(is_own)?.served);
    if tasks.iter().any(|task| task.wait.kind.is_failure()) {
        return None;
    }
    let is_alike = |task: &&TaskSpan| {
        task.wait.kind == span.wait.kind
            && task.wait.node == span.wait.node
            && callee.nodes.contains(&task.wait.peer)
    };
    let mut calls = Vec::from_iter(tasks.iter().filter(is_alike));
    calls.sort_by_key(|call| call.from_ns);
    Some(calls)
}

/// If most of the calls were slow, their number does not matter.
fn in_parallel(span: &Span, calls: &[&TaskSpan], request_ns: u64) -> Option<Mechanism> {
    let lengths_ns = sorted_lengths_ns(calls.iter().filter(|call| call.from_ns == span.from_ns));
    let longest_ns = *lengths_ns.last()?;
    let median_ns = lengths_ns[lengths_ns.len() / 2];
    let is_tail = lengths_ns.len() >= PARALLEL_MIN && longest_ns > 2 * median_ns;
    (is_tail && 2 * longest_ns > request_ns).then(|| Mechanism::FanOut {
        call: span.wait.clone(),
        calls: lengths_ns.len() as u32,
        median_ns,
        longest_ns,
    })
}

/// If one call took most of the time, their number does not matter.
fn in_sequence(span: &Span, calls: &[&TaskSpan], request_ns: u64) -> Option<Mechanism> {
    let lengths_ns = sorted_lengths_ns(calls.iter());
    let total_ns: u64 = lengths_ns.iter().sum();
    let is_sequence = calls.len() >= SEQUENCE_MIN
        && calls.windows(2).all(|pair| pair[0].to_ns <= pair[1].from_ns)
        && 2 * lengths_ns.last()? < total_ns;
    (is_sequence && 2 * total_ns > request_ns).then(|| Mechanism::CallsInSequence {
        call: span.wait.clone(),
        calls: calls.len() as u32,
        total_ns,
    })
}

fn sorted_lengths_ns<'a>(calls: impl Iterator<Item = &'a &'a TaskSpan>) -> Vec<u64> {
    let mut lengths_ns = Vec::from_iter(calls.map(|call| call.to_ns - call.from_ns));
    lengths_ns.sort_unstable();
    lengths_ns
}
