//! Shows a run step by step: operations, faults, facts, and optionally every event of the engine.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::ops::RangeInclusive;

use wrack_history::duration::seconds;
use wrack_history::fact::place;
use wrack_history::served::Demand;
use wrack_history::{Anomaly, Fact, FactRecord, Operation, Run, SmolStr, Trace, TraceKind};
use wrack_plain_text::fact::clause;
use wrack_plain_text::operation::{outcome, process_invocation};

use crate::{picture, story};

/// The part of a run to show.
#[derive(Clone, Debug)]
pub struct View {
    /// The time window, in virtual nanoseconds.
    pub window: RangeInclusive<u64>,
    /// Show only steps that concern these keys; everything if empty.
    pub keys: BTreeSet<SmolStr>,
    /// Whether to show each node's version of the keys after each step.
    pub versions: bool,
    /// Whether to show every event of the engine.
    pub trace: bool,
    /// An anomaly that names no operation and therefore concerns nodes. The view then shows the
    /// steps that led to it, however early they were, instead of the operations around it.
    pub of_nodes: Option<Anomaly>,
}

/// The time before and after an anomaly that is shown.
const AROUND_NS: u64 = 100_000_000;

/// The time before the end that is shown for a run without an anomaly.
const WITHOUT_NS: u64 = 1_000_000_000;

impl View {
    /// The part around an anomaly: its keys, from its first operation to its last. Without an
    /// anomaly, the end of the run.
    pub fn around(run: &Run, anomaly: Option<&Anomaly>) -> Self {
        let named = |operation: &&Operation| {
            anomaly.is_some_and(|anomaly| anomaly.operations.contains(&operation.id))
        };
        let named: Vec<&Operation> = run.history.operations.iter().filter(named).collect();
        let end_ns = run.phases.end_ns;
        let at_ns = anomaly.and_then(|anomaly| anomaly.at_ns);
        let ended = |one: &&Operation| one.complete.ns.min(end_ns);
        let from_ns = named.iter().map(|one| one.invoke.ns).chain(at_ns).min();
        let to_ns = named.iter().map(ended).chain(at_ns).max().unwrap_or(end_ns);
        let from_ns = from_ns
            .map_or(to_ns.saturating_sub(WITHOUT_NS), |from_ns| from_ns.saturating_sub(AROUND_NS));
        let key = anomaly.and_then(|anomaly| anomaly.key.clone());
        Self {
            window: from_ns..=to_ns.saturating_add(AROUND_NS),
            keys: named.iter().map(|one| one.key.clone()).chain(key).collect(),
            versions: false,
            trace: false,
            of_nodes: anomaly.filter(|_| named.is_empty()).cloned(),
        }
    }

    /// Limits the view to times up to `until_ns`. A later view shows the time before `until_ns`.
    pub fn until(mut self, until_ns: u64) -> Self {
        let from_ns = *self.window.start();
        self.window = match from_ns < until_ns {
            true => from_ns..=until_ns,
            false => until_ns.saturating_sub(WITHOUT_NS)..=until_ns,
        };
        self
    }
}

struct Step {
    ns: u64,
    /// The order among steps at the same time.
    place: u8,
    words: String,
    /// The version of a key that a node has from now on.
    version: Option<(u16, SmolStr, String)>,
}

impl Step {
    fn new(ns: u64, place: u8, words: String) -> Self {
        Self { ns, place, words, version: None }
    }
}

/// The steps of a run as lines. The run must have its trace in words.
pub fn steps(run: &Run, view: &View) -> Vec<String> {
    let mut steps = Vec::new();
    if view.of_nodes.is_none() {
        nemesis(run, &mut steps);
        operations(run, view, &mut steps);
        late(run, view, &mut steps);
        facts(run, view, &mut steps);
    }
    if view.trace {
        trace(run, &mut steps);
    }
    steps.retain(|step| view.window.contains(&step.ns));
    if let Some(anomaly) = &view.of_nodes {
        let none = Trace::default();
        let trace = run.trace.as_ref().unwrap_or(&none);
        let led_to_it = picture::story::steps(anomaly, run, &run.facts, trace).into_iter();
        let led_to_it = led_to_it.filter(|step| step.ns <= *view.window.end());
        steps.extend(led_to_it.map(|step| Step::new(step.ns, 0, step.text)));
    }
    steps.sort_by_key(|step| (step.ns, step.place));
    let mut all = BTreeMap::new();
    let line = |step: Step| {
        let mut line = format!("{}  {}", seconds(step.ns), step.words);
        if let Some((node, key, version)) = step.version.filter(|_| view.versions) {
            all.insert((node, key), version);
            let one = |((node, key), version): (&(u16, SmolStr), &String)| {
                format!("{} {key} = {version}", run.nodes[usize::from(*node)])
            };
            let all = all.iter().map(one).collect::<Vec<_>>();
            let _ = write!(line, "    [{}]", all.join("; "));
        }
        line
    };
    steps.into_iter().map(line).collect()
}

fn facts(run: &Run, view: &View, steps: &mut Vec<Step>) {
    let keys = keys_of(run);
    for record in run.facts.iter().filter(|record| is_shown(&record.fact, view, &keys)) {
        let version = version(record).filter(|(key, _)| view.keys.contains(key));
        let version = version.map(|(key, version)| (record.node, key, version));
        steps.push(Step { version, ..Step::new(record.ns, 2, clause(record, run)) });
    }
}

fn nemesis(run: &Run, steps: &mut Vec<Step>) {
    for event in &run.history.nemesis {
        let what = if event.injected { "begins" } else { "ends" };
        let words = format!("{} {what}: {}", event.name, event.detail);
        steps.push(Step::new(event.at.ns, 0, words));
    }
}

fn operations(run: &Run, view: &View, steps: &mut Vec<Step>) {
    let wanted = |one: &&Operation| view.keys.is_empty() || view.keys.contains(&one.key);
    let (servers, answered) = (run.nodes.len() - run.clients as usize, answered(run));
    for operation in run.history.operations.iter().filter(wanted) {
        let (request, result) = (process_invocation(operation, run), outcome(operation));
        steps.push(Step::new(operation.invoke.ns, 1, request.clone()));
        if operation.complete.ns == u64::MAX {
            continue;
        }
        let client = servers + operation.session as usize;
        let node = answered.get(&(operation.complete.ns, client as u16));
        let node = node.filter(|_| operation.is_ok());
        let by = node.map(|node| format!(" by {}", run.nodes[usize::from(*node)]));
        let (by, from) = (by.unwrap_or_default(), seconds(operation.invoke.ns));
        let words = format!("{request}: {result}{by}, invoked at {from}");
        let shown = node.filter(|_| operation.function == "read");
        let shown = shown.map(|node| (*node, operation.key.clone(), operation.result.to_string()));
        steps.push(Step { version: shown, ..Step::new(operation.complete.ns, 3, words) });
    }
}

/// Adds requests that reached a node after their operation had ended.
fn late(run: &Run, view: &View, steps: &mut Vec<Step>) {
    let late = run.trace.iter().flat_map(|trace| story::late(run, trace));
    let wanted = |late: &story::Late| {
        let operation = run.history.operation(late.operation);
        view.keys.is_empty() || operation.is_some_and(|one| view.keys.contains(&one.key))
    };
    steps.extend(late.filter(wanted).map(|late| Step::new(late.ns, 1, late.words)));
}

fn answered(run: &Run) -> BTreeMap<(u64, u16), u16> {
    run.trace.as_ref().map(answered_in).unwrap_or_default()
}

/// The node whose message completed an operation, by time and client.
pub(crate) fn answered_in(trace: &Trace) -> BTreeMap<(u64, u16), u16> {
    let mut last = BTreeMap::new();
    let mut answered = BTreeMap::new();
    for event in &trace.events {
        match event.kind {
            TraceKind::Deliver => drop(last.insert(event.node, (event.ns, event.peer))),
            TraceKind::Complete => {
                let message = last.get(&event.node).filter(|(ns, _)| *ns == event.ns);
                answered.extend(message.map(|(ns, peer)| ((*ns, event.node), *peer)));
            }
            _ => (),
        }
    }
    answered
}

fn trace(run: &Run, steps: &mut Vec<Step>) {
    let Some(trace) = &run.trace else { return };
    for (event, text) in trace.events.iter().zip(&trace.texts) {
        let kind = format!("{:?}", event.kind).to_lowercase();
        steps.push(Step::new(event.ns, 4, format!("  {kind}: {text}")));
    }
}

fn keys_of(run: &Run) -> BTreeMap<u64, &SmolStr> {
    run.history.operations.iter().map(|operation| (operation.id, &operation.key)).collect()
}

/// Whether to show a fact: if it happened to a node, or concerns the keys.
fn is_shown(fact: &Fact, view: &View, keys: &BTreeMap<u64, &SmolStr>) -> bool {
    let wanted = |key: &SmolStr| view.keys.is_empty() || view.keys.contains(key);
    let of = |operation: &u64| keys.get(operation).is_some_and(|key| wanted(key));
    match fact {
        Fact::Booted { .. }
        | Fact::Crashed
        | Fact::Paused
        | Fact::Resumed
        | Fact::Role { .. }
        | Fact::AssertionFailed { .. } => true,
        Fact::Effect { key, .. } | Fact::Derived { key, .. } | Fact::Delivered { key, .. } => {
            wanted(key)
        }
        Fact::Durable { resource, .. } | Fact::Accepted { resource, .. } => wanted(resource),
        Fact::Recovered { operations } => operations.iter().any(of),
        other if Demand::is_in(other) => false,
        other => other.operation().map_or(view.keys.is_empty(), |operation| of(&operation)),
    }
}

/// The key that a fact changes, and the version that the node has from now on.
fn version(record: &FactRecord) -> Option<(SmolStr, String)> {
    let (key, version) = match &record.fact {
        Fact::Effect { key, value, position, .. } => {
            (key, format!("{value} at {}", place(*position)))
        }
        Fact::Derived { key, value, offset } => (key, format!("{value} at {offset}")),
        Fact::Durable { resource, version } => (resource, format!("version {version}")),
        Fact::Delivered { key, updates, digest } => {
            (key, format!("{} more, {digest:016x}", updates.len()))
        }
        _ => return None,
    };
    Some((key.clone(), version))
}

#[cfg(test)]
mod tests {
    use wrack_history::duration::SECOND;
    use wrack_history::{Moment, Outcome, Value};

    use super::*;

    fn operation(id: u64, key: &str, ns: u64) -> Operation {
        let moment = |index, ns| Moment { index, ns };
        Operation {
            id,
            process: 0,
            session: 0,
            key: key.into(),
            function: "write".into(),
            argument: 7.into(),
            result: Value::Nil,
            outcome: Outcome::Ok,
            invoke: moment(2 * id, ns),
            complete: moment(2 * id + 1, ns + 10),
            details: None,
        }
    }

    fn sample() -> Run {
        let effect = |node, ns, key: &str, position| FactRecord {
            ns,
            node,
            fact: Fact::Effect { operation: 0, key: key.into(), value: 7.into(), position },
        };
        let mut run = Run {
            nodes: vec!["n1".into(), "n2".into(), "client-1".into()],
            clients: 1,
            facts: vec![effect(0, 5, "a", 1), effect(1, 8, "a", 1), effect(0, 25, "b", 2)],
            ..Run::default()
        };
        run.phases.end_ns = 1_000;
        run.history.operations = vec![operation(0, "a", 0), operation(1, "b", 20)];
        run
    }

    #[test]
    fn a_step_shows_the_version_of_every_node() {
        let mut view = View::around(&sample(), None);
        (view.keys, view.versions) = (BTreeSet::from(["a".into()]), true);
        let steps = steps(&sample(), &view);
        let expected = [
            "0.000 s  client-1 (process 0): write 7 under a",
            "0.000 s  n1 sets a to 7 at position 1 (client-1: write 7 under a)    [n1 a = 7 at 1]",
            "0.000 s  n2 sets a to 7 at position 1 (client-1: write 7 under a)    [n1 a = 7 at 1; n2 a = 7 at 1]",
            "0.000 s  client-1 (process 0): write 7 under a: ok at 0.000 s, invoked at 0.000 s",
        ];
        assert_eq!(steps, expected);
    }

    #[test]
    fn around_an_anomaly_only_its_keys_are_shown() {
        let run = sample();
        let anomaly = Anomaly { operations: vec![1], ..Anomaly::default() };
        let view = View::around(&run, Some(&anomaly));
        assert_eq!(view.keys, BTreeSet::from(["b".into()]));
        assert_eq!(view.window, 0..=30 + AROUND_NS);
        assert_eq!(steps(&run, &view).len(), 3);
    }

    #[test]
    fn for_an_anomaly_without_operations_the_steps_that_led_to_it_are_shown() {
        let noted = |seconds: u64, node, fact| FactRecord { ns: seconds * SECOND, node, fact };
        let leads = || Fact::Role { role: "owner".into(), epoch: 1 };
        let accepts = |writer| Fact::Accepted { resource: "store".into(), epoch: 1, writer };
        let mut run = sample();
        run.phases.end_ns = 20 * SECOND;
        run.facts = vec![
            noted(0, 0, leads()),
            noted(1, 1, accepts(0)),
            noted(2, 1, accepts(0)),
            noted(8, 1, leads()),
            noted(12, 1, accepts(1)),
        ];
        let at_ns = Some(12 * SECOND);
        let anomaly = Anomaly { key: Some("store".into()), at_ns, ..Anomaly::default() };
        let expected = [
            "0.000 s  n1 considers itself owner in epoch 1",
            "1.000 s  n2 accepts a write to store by n1 in epoch 1",
            "8.000 s  n2 considers itself owner in epoch 1",
            "12.000 s  n2 accepts a write to store by n2 in epoch 1",
        ];
        let view = View::around(&run, Some(&anomaly));
        assert_eq!(steps(&run, &view), expected);
        assert_eq!(steps(&run, &view.until(9 * SECOND)), expected[..3]);
    }
}
