//! Follows each node's value of one key, from the facts that it reports or else from its responses.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::cluster::{Content, Reading, Replica};
use wrack_history::digest::Digest;
use wrack_history::function::Access;
use wrack_history::{Fact, FactRecord, NodeIndex, Operation, Run, SmolStr, Value};
use wrack_plain_text::text;

use super::Response;

/// The number of readings that are stored for all nodes together.
const READINGS_MAX: usize = 2_000;
/// The number of digests for which the value is searched, which can take a millisecond each.
const SEARCHES_MAX: usize = 24;
const ITEMS_MAX: usize = 6;
const TEXT_CHARS_MAX: usize = 40;

type Readings = Vec<(u64, Reading)>;

/// If there are too many readings, those nearest to `at_ns` remain.
pub(in crate::picture) fn follow(
    run: &Run,
    facts: &[FactRecord],
    responses: &[Response<'_>],
    key: &SmolStr,
    at_ns: u64,
) -> Vec<Replica> {
    let mut nodes = from_facts(run, facts, key);
    recover_values(&mut nodes, at_ns, |node, ns| {
        wrack_checkers::replica_value(&run.history, facts, node, key, ns)
    });
    for (node, operation) in responses.iter().filter(|(_, operation)| operation.key == *key) {
        let Some(value) = shown_by(run, operation) else { continue };
        let readings = nodes.entry(*node).or_default();
        let ns = operation.complete.ns;
        let place = readings.partition_point(|(from_ns, _)| *from_ns <= ns);
        // A response can come from a cache or from another node, so the node's own report is better.
        if !matches!(readings[..place].last(), Some((_, Reading::Held(_)))) {
            readings.insert(place, (ns, Reading::Seen(content(value))));
        }
    }
    nodes.retain(|_, readings| readings.iter().any(|(_, reading)| *reading != Reading::Unknown));
    let count_max = (READINGS_MAX / nodes.len().max(1)).max(2);
    let replica =
        |(node, readings)| Replica { node, readings: nearest(readings, at_ns, count_max) };
    nodes.into_iter().map(replica).collect()
}

/// Replaces each node's last few digests before `at_ns` by their values, where `search` finds them.
fn recover_values(
    nodes: &mut BTreeMap<NodeIndex, Readings>,
    at_ns: u64,
    search: impl Fn(NodeIndex, u64) -> Option<Value>,
) {
    let count = SEARCHES_MAX.div_ceil(nodes.len().max(1));
    for (node, readings) in nodes {
        for (ns, reading) in readings.iter_mut().rev().filter(|(ns, _)| *ns <= at_ns).take(count) {
            if matches!(reading, Reading::Held(Content::Digest { .. }))
                && let Some(value) = search(*node, *ns)
            {
                *reading = Reading::Held(content(&value));
            }
        }
    }
}

/// The value that a successful operation read or wrote.
fn shown_by<'a>(run: &Run, operation: &'a Operation) -> Option<&'a Value> {
    match operation.function.as_str() {
        function if run.functions.access(function) == Access::Read => Some(&operation.result),
        _ if operation.result == Value::Bool(false) => None,
        "write" => Some(&operation.argument),
        "cas" => operation.argument.as_pair().map(|(_, new)| new),
        _ => None,
    }
}

fn nearest(mut readings: Readings, at_ns: u64, count_max: usize) -> Readings {
    let place = readings.partition_point(|(ns, _)| *ns <= at_ns);
    let first =
        place.saturating_sub(count_max * 3 / 4).min(readings.len().saturating_sub(count_max));
    readings.drain(..first);
    readings.truncate(count_max + 1);
    if let Some((_, omitted)) = readings.get_mut(count_max) {
        *omitted = Reading::Unknown;
    }
    readings
}

fn content(value: &Value) -> Content {
    match value.as_list() {
        Some(items @ [.., last]) if items.len() > ITEMS_MAX => {
            Content::Long { length: items.len(), last: clipped(last) }
        }
        _ => Content::Whole(clipped(value)),
    }
}

fn clipped(value: &Value) -> Value {
    match value {
        Value::Text(words) => Value::Text(text::clip(words, TEXT_CHARS_MAX).into()),
        Value::List(items) => Value::list(items.iter().map(clipped)),
        other => other.clone(),
    }
}

/// The effects on one key. An effect has no value here if it reports only its change, as an addition to a set does.
#[derive(Default)]
struct Effects<'a> {
    /// The nodes that report effects themselves.
    reporters: BTreeSet<NodeIndex>,
    /// The nodes that report a counter's total, rather than each increment.
    totalling: BTreeSet<NodeIndex>,
    /// The values by the index and digest of the log entry that wrote them.
    by_entry: BTreeMap<(u64, u64), Option<&'a Value>>,
}

impl<'a> Effects<'a> {
    fn new(run: &Run, facts: &'a [FactRecord], wanted: &str) -> Self {
        let mut effects = Self::default();
        let mut applied = BTreeMap::new();
        for FactRecord { node, fact, .. } in facts {
            match fact {
                Fact::Applied { index, digest } => _ = applied.insert(node, (*index, *digest)),
                Fact::Effect { operation, key, value, position } if key == wanted => {
                    let operation = run.history.operation(*operation);
                    effects.reporters.insert(*node);
                    if operation.is_some_and(|operation| operation.argument != *value) {
                        effects.totalling.insert(*node);
                    }
                    if let Some(entry) = applied.get(node).filter(|(index, _)| index == position) {
                        let value = effects.is_whole(*node, operation).then_some(value);
                        effects.by_entry.insert(*entry, value);
                    }
                }
                _ => {}
            }
        }
        effects
    }

    /// Whether the node's effect of this operation contains the key's whole value.
    fn is_whole(&self, node: NodeIndex, operation: Option<&Operation>) -> bool {
        match operation.map(|operation| operation.function.as_str()) {
            Some("write" | "cas") => true,
            Some("increment") => self.totalling.contains(&node),
            _ => false,
        }
    }
}

/// The values that clients read, by their digests.
fn read_values<'a>(run: &'a Run, key: &str) -> BTreeMap<u64, &'a Value> {
    let operations = run.history.operations.iter().filter(|operation| operation.key == key);
    operations.map(|operation| (Digest::of(&operation.result), &operation.result)).collect()
}

fn from_facts(run: &Run, facts: &[FactRecord], wanted: &str) -> BTreeMap<NodeIndex, Readings> {
    let effects = Effects::new(run, facts, wanted);
    let by_digest = std::cell::LazyCell::new(|| read_values(run, wanted));
    let mut by_position = BTreeMap::<u64, Option<&Value>>::new();
    let mut newest = BTreeMap::<NodeIndex, u64>::new();
    let mut nodes = BTreeMap::<NodeIndex, Readings>::new();
    for FactRecord { ns, node, fact } in facts {
        let inferred = |position: u64| {
            let value = by_position.range(..=position).next_back().and_then(|(_, value)| *value);
            value.map(content).map(Reading::Inferred)
        };
        let reading = match fact {
            Fact::Effect { operation, key, value, position } if key == wanted => {
                let value =
                    effects.is_whole(*node, run.history.operation(*operation)).then_some(value);
                by_position.insert(*position, value);
                let newest = newest.entry(*node).or_default();
                *newest = (*newest).max(*position);
                value.map(content).map(if *position < *newest {
                    Reading::OutOfOrder
                } else {
                    Reading::Held
                })
            }
            Fact::Applied { index, digest } => {
                let Some(value) = effects.by_entry.get(&(*index, *digest)) else { continue };
                value.map(content).map(Reading::Held)
            }
            Fact::Installed { index, .. } => inferred(*index),
            Fact::Replicated { position } if !effects.reporters.contains(node) => {
                inferred(*position)
            }
            Fact::Derived { key, value, .. } if key == wanted => {
                Some(Reading::Held(content(value)))
            }
            Fact::Delivered { key, digest, .. } if key == wanted => {
                let known = by_digest.get(digest).copied().map(content);
                Some(Reading::Held(known.unwrap_or(Content::Digest { digest: *digest })))
            }
            Fact::Crashed => {
                newest.remove(node);
                match nodes.get(node).and_then(|readings| readings.last()) {
                    Some((_, Reading::Held(value))) => Some(Reading::Seen(value.clone())),
                    Some((_, Reading::Seen(_))) | None => continue,
                    Some(_) => None,
                }
            }
            _ => continue,
        };
        let reading = reading.unwrap_or(Reading::Unknown);
        let readings = nodes.entry(*node).or_default();
        readings.pop_if(|(last_ns, _)| *last_ns == *ns);
        if readings.last().is_none_or(|(_, last)| *last != reading) {
            readings.push((*ns, reading));
        }
    }
    nodes
}
