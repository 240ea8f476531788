//! Shows a run step by step: operations, faults, facts, log lines, and optionally every event of the engine.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::ops::RangeInclusive;

use wrack_checkers::phrase;
use wrack_history::duration::seconds;
use wrack_history::fact::place;
use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, Fact, NodeIndex, Operation, Run, SmolStr};

use super::step::{Step, What};
use super::{Timeline, named, story};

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
/// The number of log lines that are shown. The report has more.
const LAST_LOG_LINES: usize = 80;

/// The time before the end that is shown for a run without an anomaly.
const WITHOUT_NS: u64 = 1_000_000_000;

impl View {
    /// The part around an anomaly: its keys, from its first operation to its last. Without an
    /// anomaly, the end of the run.
    pub fn around(run: &Run, anomaly: Option<&Anomaly>) -> Self {
        let named = Vec::from_iter(anomaly.into_iter().flat_map(|anomaly| named(run, anomaly)));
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
            of_nodes: if named.is_empty() { anomaly.cloned() } else { None },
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

    fn has_key(&self, key: &SmolStr) -> bool {
        self.keys.is_empty() || self.keys.contains(key)
    }
}

/// The steps of a run as lines. Without its trace in words, they lack what only messages show.
pub fn steps(run: &Run, view: &View) -> Vec<String> {
    let timeline = Timeline::from_run(run);
    let keys = BTreeMap::from_iter(run.history.operations.iter().map(|one| (one.id, &one.key)));
    let mut logs = run.picture.logs.iter().filter(|line| view.window.contains(&line.ns));
    let logs_from_ns = logs.nth_back(LAST_LOG_LINES - 1).map_or(0, |line| line.ns);
    let is_shown = |what| match what {
        What::Traced(..) => view.trace,
        What::Logged(line) => line.ns >= logs_from_ns,
        _ if view.of_nodes.is_some() => false,
        What::Fault { .. } => true,
        What::Invoked(operation) | What::Late { operation, .. } | What::Completed(operation) => {
            view.has_key(&operation.key)
        }
        What::Fact(record) => is_fact_shown(&record.fact, view, &keys),
        What::Observed(_) => view.keys.is_empty(),
        What::Sent { .. } => false,
    };
    let led_to_it =
        view.of_nodes.iter().flat_map(|anomaly| story::leading_to(&timeline, anomaly, None));
    let mut steps = Vec::from_iter(led_to_it.filter(|step| step.ns <= *view.window.end()));
    steps.extend(timeline.steps(|step| view.window.contains(&step.ns) && is_shown(step.what)));
    steps.order_by(|step| step.ns);
    let mut versions = BTreeMap::new();
    let line = |step: Step<'_>| {
        let mut line = format!("{}  {}", seconds(step.ns), timeline.tell(step).text);
        if let What::Completed(operation) = step.what {
            let _ = write!(line, " (invoked at {})", seconds(operation.invoke.ns));
        }
        let version = view.versions.then(|| version(&timeline, step.what)).flatten();
        if let Some(Version { node, key, words }) = version.filter(|one| view.has_key(&one.key)) {
            versions
                .insert((node, key.clone()), format!("{} {key} = {words}", timeline.name(node)));
            let _ = write!(line, "    [{}]", Vec::from_iter(versions.values().cloned()).join("; "));
        }
        line
    };
    steps.into_iter().map(line).collect()
}

/// Whether a fact happened to a node, or concerns the keys. `keys` has the key of each operation.
fn is_fact_shown(fact: &Fact, view: &View, keys: &BTreeMap<u64, &SmolStr>) -> bool {
    let of = |operation: &u64| keys.get(operation).is_some_and(|key| view.has_key(key));
    match fact {
        Fact::Booted { .. }
        | Fact::Crashed
        | Fact::Paused
        | Fact::Resumed
        | Fact::Role { .. }
        | Fact::AssertionFailed { .. } => true,
        Fact::Effect { key, .. } | Fact::Derived { key, .. } | Fact::Delivered { key, .. } => {
            view.has_key(key)
        }
        Fact::Durable { resource, .. } | Fact::Accepted { resource, .. } => view.has_key(resource),
        Fact::Recovered { operations } => operations.iter().any(of),
        other => other.operation().map_or(view.keys.is_empty(), |operation| of(&operation)),
    }
}

/// The version of a key that a node has.
struct Version {
    node: NodeIndex,
    key: SmolStr,
    words: String,
}

/// The version that a step creates or shows.
fn version(timeline: &Timeline<'_>, what: What<'_>) -> Option<Version> {
    let record = match what {
        What::Fact(record) => record,
        What::Completed(read) if read.is_ok() && phrase::is_read(read) => {
            let node = timeline.responder(read)?.node;
            return Some(Version { node, key: read.key.clone(), words: read.result.to_string() });
        }
        _ => return None,
    };
    let (key, words) = match &record.fact {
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
    Some(Version { node: record.node, key: key.clone(), words })
}

#[cfg(test)]
mod tests {
    use wrack_history::duration::SECOND;
    use wrack_history::{FactRecord, Moment, Outcome};

    use super::*;

    fn operation(id: u64, key: &str, ns: u64) -> Operation {
        let moment = |index, ns| Moment { index, ns };
        Operation {
            id,
            key: key.into(),
            function: "write".into(),
            argument: 7.into(),
            outcome: Outcome::Ok,
            invoke: moment(2 * id, ns),
            complete: moment(2 * id + 1, ns + 10),
            ..Operation::default()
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
            "0.000 s  client-1: write(7) on a: invoked",
            "0.000 s  n1 sets a to 7 at position 1 (client-1: write(7) on a)    [n1 a = 7 at 1]",
            "0.000 s  n2 sets a to 7 at position 1 (client-1: write(7) on a)    [n1 a = 7 at 1; n2 a = 7 at 1]",
            "0.000 s  client-1: write(7) on a: ok (invoked at 0.000 s)",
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
