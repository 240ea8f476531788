//! Mechanisms of too much work: full queues, backlogs and retries.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::call_graph::{CallGraph, CallLog, CallSample, TaskSpan};
use wrack_history::capacity::Overload;
use wrack_history::duration::SECOND;
use wrack_history::mechanism::{Mechanism, RetryLayer};
use wrack_history::served::due;
use wrack_history::waterfall::WaitKind;
use wrack_history::{Fact, NodeIndex, Run, TraceKind};

use super::{Miss, is_overload};
use crate::picture::objectives::harm::Period;
use crate::picture::objectives::path::Paths;
use crate::rerun::Traced;

/// A smaller backlog can be a random burst.
const BACKLOG_MIN: usize = 20;
/// From this utilisation on, in millionths, requests spend longer in the queue than with a worker.
const BUSY_MIN: u32 = 700_000;
/// Factors of retries that differ by this share count as equal.
const NEGLIGIBLE: f64 = 0.03;

impl Miss<'_> {
    /// How overloaded a node was while the SLO suffered, or else throughout the run.
    pub(super) fn overload(&self, node: NodeIndex) -> Option<Mechanism> {
        let usage = self.run.usage.nodes.iter().find(|usage| usage.node == node)?;
        let harm_in = |overload: &&Overload| {
            self.harm.count_in(&[Period { from_ns: overload.from_ns, to_ns: overload.to_ns() }])
        };
        let worst = usage.overloads.iter().max_by_key(harm_in).filter(|one| harm_in(one) > 0);
        let is_busy = usage.total.utilisation_per_million() >= BUSY_MIN || usage.total.shed > 0;
        let steady = is_busy.then_some(Overload { from_ns: 0, total: usage.total });
        Some(Mechanism::Overloaded { node, overload: worst.copied().or(steady)?, others: 0 })
    }

    /// Whether at least a tenth of the requests were still waiting when the load ended.
    pub(super) fn has_backlog_of_requests(&self) -> bool {
        let end_ns = self.run.phases.quiet_end_ns;
        10 * due(self.run).filter(|one| one.until_ns > end_ns).count()
            >= due(self.run).count().max(1)
    }

    /// The busiest of the selected nodes, and what its workers were busy with.
    pub(super) fn busy_workers(&self) -> Vec<Mechanism> {
        let has_place = self.slo.is_some_and(|slo| slo.selection.place.is_some());
        let mut nodes = self.run.usage.busiest();
        nodes.retain(|usage| !has_place || self.reach.group().contains(&usage.node));
        let highest = self.objective.slo.measured.map(|measured| measured.number);
        let with_queue = nodes.iter().find(|usage| Some(usage.total.queue_max) == highest);
        let Some(usage) = with_queue.or(nodes.first()) else { return Vec::new() };
        let node = usage.node;
        let overload = Overload { from_ns: 0, total: usage.total };
        let mut found = vec![self.overload(node).unwrap_or(Mechanism::Overloaded {
            node,
            overload,
            others: 0,
        })];
        if self.run.call_graph.is_some()
            && let Some(middle) = self.harm.periods.get(self.harm.periods.len() / 2)
            && self.case.is_cheap_to_repeat()
            && let Some(Traced { tasks: Some(tasks), .. }) =
                Traced::record(self.case, self.run, vec![(middle.from_ns, middle.to_ns + SECOND)])
        {
            found.extend(workers_held(self.run, &tasks, node, *middle));
        }
        found
    }

    /// The retries that added at least half to the load on the node at the end of the path.
    pub(super) fn retries(&self) -> Option<Mechanism> {
        let span = self.harm.span()?;
        let requests = due(self.run).filter(|request| span.contains(request.at_ns));
        let attempts = requests.map(|request| request.operation?.details.as_ref()?.attempts);
        let users = layer(None, attempts.map(|attempts| attempts.unwrap_or(1)));
        let wait =
            self.suspects().find(|wait| is_overload(wait)).or_else(|| self.suspects().last());
        let Some(graph) = &self.run.call_graph else {
            let users = Some(users).filter(is_amplifying);
            let of_clients = users.map(|RetryLayer { calls, attempts, .. }| Mechanism::Retries {
                requests: calls,
                attempts,
                receiver: None,
            });
            return of_clients.or_else(|| self.internal_retries(wait?.peer));
        };
        let end = graph
            .parts
            .iter()
            .position(|part| wait.is_some_and(|wait| part.nodes.contains(&wait.peer)))?;
        let layers = retry_layers(graph, end, span, users)?;
        Some(Mechanism::RetryLayers { layers, callee: graph.parts[end].name.clone() })
    }

    /// Other nodes sent the same message about one request to this node again and again.
    fn internal_retries(&self, node: NodeIndex) -> Option<Mechanism> {
        let trace = self.paths?.tracer.flow.timeline.trace;
        let span = self.harm.span()?;
        let mut copies = BTreeMap::<_, u32>::new();
        for event in trace.events.iter().filter(|event| event.kind == TraceKind::Send) {
            if let Some(message) = trace.message(event)
                && let [operation] = message.operations[..]
                && event.peer == node
                && self.reach.is_server(event.node)
                && span.contains(event.ns)
            {
                *copies.entry((event.node, &message.kind, operation)).or_default() += 1;
            }
        }
        let RetryLayer { calls, attempts, .. } =
            Some(layer(None, copies.into_values())).filter(is_amplifying)?;
        Some(Mechanism::Retries { requests: calls, attempts, receiver: Some(node) })
    }

    /// Events arrived faster than they were processed, and most of the late ones were in that backlog.
    pub(super) fn backlog(&self) -> Option<Mechanism> {
        self.facts.iter().find(|record| matches!(record.fact, Fact::Queued { .. }))?;
        let events = || self.harm.bad.iter().chain(&self.harm.good);
        // If the SLO's first event is already late, the backlog began with events that are not counted here.
        let first_ns = events().map(|event| event.from_ns).min()?;
        if self.harm.bad.iter().any(|event| event.from_ns == first_ns) && first_ns > SECOND {
            return None;
        }
        let mut ends = Vec::from_iter(events().map(|event| event.to_ns));
        let mut starts = Vec::from_iter(events().map(|event| event.from_ns));
        ends.sort_unstable();
        starts.sort_unstable();
        let count = |times: &[u64], ns| times.partition_point(|time| *time <= ns);
        let level = |ns: &u64| count(&starts, *ns) - count(&ends, *ns);
        let to_ns = starts.iter().copied().max_by_key(level)?;
        let peak = level(&to_ns);
        let is_empty = |ns: &&u64| level(ns) <= 1 + peak / 20;
        let from_ns = *starts[..count(&starts, to_ns)].iter().rfind(is_empty)?;
        // A queue that is emptied at intervals reaches about the same peak many times.
        let drained_ns = *ends[count(&ends, to_ns)..].iter().find(is_empty)?;
        let is_main = self.harm.is_mostly_in(Period { from_ns, to_ns: drained_ns });
        // A backlog that soon levels off, as behind a fixed delay, grew only until then.
        let is_nearly_full = |ns: &u64| *ns >= from_ns && 10 * level(ns) >= 9 * peak;
        let full_ns = starts.iter().copied().find(is_nearly_full)?;
        let to_ns = if full_ns < from_ns.midpoint(to_ns) { full_ns } else { to_ns };
        let peak = level(&to_ns);
        (is_main && peak >= BACKLOG_MIN && to_ns - from_ns >= SECOND).then(|| Mechanism::Backlog {
            arrived: (count(&starts, to_ns) - count(&starts, from_ns)) as u64,
            processed: (count(&ends, to_ns) - count(&ends, from_ns)) as u64,
            length_ns: to_ns - from_ns,
            peak: peak as u64,
        })
    }
}

/// The call for which the workers of an architecture's node waited most of the time around this period.
pub(super) fn workers_held(
    run: &Run,
    tasks: &[TaskSpan],
    node: NodeIndex,
    period: Period,
) -> Option<Mechanism> {
    let parts = &run.call_graph.as_ref()?.parts;
    let period = Period { to_ns: period.to_ns + SECOND, ..period };
    let mut totals = BTreeMap::new();
    for task in tasks.iter().filter(|task| task.wait.node == node) {
        if task.wait.kind != WaitKind::Queue {
            let callee = parts.iter().position(|part| part.nodes.contains(&task.wait.peer));
            let (_, total_ns) = totals.entry(callee).or_insert((&task.wait, 0));
            *total_ns += period.clip(task.from_ns, task.to_ns).length_ns();
        }
    }
    let all_ns: u64 = totals.values().map(|(_, ns)| ns).sum();
    let (wait, _) = totals.into_values().find(|(wait, ns)| wait.peer != node && 2 * ns > all_ns)?;
    Some(Mechanism::WorkersHeld(wait.clone()))
}

/// Another part whose calls took most of a node's work while the typical bad request was under way.
pub(super) fn workers_taken(paths: &Paths<'_>, node: NodeIndex) -> Option<Mechanism> {
    let parts = &paths.tracer.run.call_graph.as_ref()?.parts;
    let period = Period { from_ns: paths.typical.from_ns, to_ns: paths.typical.to_ns };
    let mut totals = BTreeMap::<_, u64>::new();
    for task in paths
        .tracer
        .tasks
        .iter()
        .filter(|task| task.wait.node == node && task.wait.kind == WaitKind::Work)
    {
        let caller = parts.iter().position(|part| part.nodes.contains(&task.served.0));
        *totals.entry(caller).or_default() += period.clip(task.from_ns, task.to_ns).length_ns();
    }
    let all_ns: u64 = totals.values().sum();
    let caller = &parts[totals.into_iter().find(|(_, ns)| 2 * ns > all_ns)?.0?];
    let is_on_path = paths.typical.spans.iter().any(|span| caller.nodes.contains(&span.wait.node));
    (!is_on_path).then(|| Mechanism::WorkersTaken { node, caller: caller.name.clone() })
}

/// The retries of the callers on the way to the part `end`, outermost first, if together they added at least half to its load.
fn retry_layers(
    graph: &CallGraph,
    end: usize,
    span: Period,
    users: RetryLayer,
) -> Option<Vec<RetryLayer>> {
    let busiest_link = |callee: usize| {
        let callers = graph.calls.iter().filter(|log| log.to == callee);
        callers.max_by_key(|log| calls_in(log, span).count())
    };
    let layer_of = |log: &CallLog| {
        layer(Some(&graph.parts[log.from].name), calls_in(log, span).map(|call| call.attempts))
    };
    let last = busiest_link(end)?;
    let way = std::iter::successors(Some(last), |log| busiest_link(log.from));
    let way = Vec::from_iter(way.take(graph.parts.len()));
    let mut outer = Vec::from_iter(way[1..].iter().map(|log| layer_of(log)));
    if graph.parts[way.last()?.from].is_public {
        outer.push(users);
    }
    outer.retain(|layer| layer.attempts > layer.calls);
    outer.reverse();

    // The outer links also carry requests that never call this part, and dilute their averages. The calls on the last link
    // say exactly how often a request came again.
    let direct = layer_of(last);
    let requests = BTreeSet::from_iter(calls_in(last, span).map(|call| call.origin)).len() as u64;
    let repeats = RetryLayer { caller: None, calls: requests, attempts: direct.calls };
    let product: f64 = outer.iter().map(factor).product();
    if !outer.is_empty() && (product / factor(&repeats) - 1.0).abs() > NEGLIGIBLE {
        let names = outer.iter().map(|layer| layer.caller.as_deref().unwrap_or("users"));
        let caller = Some(Vec::from_iter(names).join(" and ").into());
        outer = vec![RetryLayer { caller, ..repeats }];
    }
    let total = RetryLayer { caller: None, calls: requests, attempts: direct.attempts };
    let mut layers = outer;
    layers.push(direct);
    layers.retain(|layer| factor(layer) > 1.0 + NEGLIGIBLE);
    (is_amplifying(&total) && !layers.is_empty()).then_some(layers)
}

pub(super) fn calls_in(log: &CallLog, span: Period) -> impl Iterator<Item = &CallSample> {
    log.samples.iter().filter(move |call| span.contains(call.start_ns))
}

/// The calls of one caller, from the number of attempts of each.
fn layer(caller: Option<&str>, attempts: impl IntoIterator<Item = u32>) -> RetryLayer {
    let mut layer = RetryLayer { caller: caller.map(Into::into), calls: 0, attempts: 0 };
    for count in attempts {
        layer.calls += 1;
        layer.attempts += u64::from(count);
    }
    layer
}

fn factor(layer: &RetryLayer) -> f64 {
    layer.attempts as f64 / layer.calls.max(1) as f64
}

/// Whether retries added at least half to the calls.
fn is_amplifying(layer: &RetryLayer) -> bool {
    layer.calls > 0 && 2 * layer.attempts >= 3 * layer.calls
}
