//! Puts one compose file over another, or a service over the one that it extends.
//!
//! Lists are joined. Of two volumes, secrets or configs with one target, their reader takes the later.
//!
//! Source: the Compose Specification, "Merge and override".

use super::node::{Entry, Node, Tag, Value};

/// The lists under these keys are commands, so they are not joined.
const WHOLE: [&str; 3] = ["command", "entrypoint", "test"];

pub(super) fn merge(base: &mut Node, over: Node) {
    let is_replaced = over.tag != Tag::None || base.tag == Tag::Reset;
    match (&mut base.value, over.value) {
        (Value::Map(entries), Value::Map(others)) if !is_replaced => {
            for other in others {
                match entries.iter_mut().find(|entry| entry.key == other.key) {
                    Some(entry) if is_merged(entry, &other) => merge(&mut entry.node, other.node),
                    Some(entry) => *entry = other,
                    None => entries.push(other),
                }
            }
        }
        (Value::List(items), Value::List(others)) if !is_replaced => items.extend(others),
        (Value::Map(_) | Value::List(_), Value::Null) if !is_replaced => {}
        (_, value) => *base = Node { value, ..over },
    }
}

fn is_merged(base: &Entry, over: &Entry) -> bool {
    // A service can have the name `test`.
    base.node.is_map()
        || (!WHOLE.contains(&&*over.key) && matches!(base.node.value, Value::List(_)))
}

/// Gives the keys of a service their long forms, in which they can be merged.
pub(super) fn expand(service: &mut Node) {
    for Entry { key, node, .. } in service.entries_mut() {
        match (key.as_str(), &node.value) {
            ("environment" | "depends_on" | "networks", _) => make_map(node),
            ("env_file" | "tmpfs", Value::Text(_)) => {
                node.value = Value::List(vec![node.with(node.value.clone())]);
            }
            ("build", Value::Text(_)) => node.value = only("context", node),
            ("extends", Value::Text(_)) => node.value = only("service", node),
            ("pre_start", _) => {
                if let Value::List(steps) = &mut node.value {
                    steps.iter_mut().for_each(expand);
                }
            }
            ("build", _) => node.get_mut("args").into_iter().for_each(make_map),
            _ => {}
        }
    }
}

fn only(key: &str, node: &Node) -> Value {
    let (place, node) = (node.place.clone(), node.with(node.value.clone()));
    Value::Map(vec![Entry { key: key.into(), place, node }])
}

/// Turns a list of `NAME=value` and `NAME` into keys with values. Any other node stays, for its reader to refuse.
fn make_map(node: &mut Node) {
    let Value::List(items) = &node.value else { return };
    let mut entries = Vec::<Entry>::new();
    for item in items {
        let Ok(text) = item.text() else { return };
        let (key, value) = match text.split_once('=') {
            Some((key, value)) => (key, Value::Text(value.into())),
            None => (text, Value::Null),
        };
        entries.retain(|entry| entry.key != key);
        entries.push(Entry { key: key.into(), place: item.place.clone(), node: item.with(value) });
    }
    node.value = Value::Map(entries);
}
