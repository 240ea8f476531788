//! Caches that accept an older version than before: the sign of a row that arrived too late.

use rustc_hash::FxHashMap;
use wrack_history::{Anomaly, Conflict, Fact, FactRecord, NodeIndex, SmolStr, Value, duration};

use crate::explanation::Wording;
use crate::support::words::node;

/// The name of the custom fact: a cache contains a version of a key, as the pair `[key, version]`.
/// A design records it only if its caches never accept an older version, until they restart.
const CACHED: &str = "cached";

/// Each key of which a cache accepted an older version than before, in order of time.
pub(super) fn too_late(facts: &[FactRecord], nodes: &[SmolStr]) -> Vec<(Anomaly, Conflict)> {
    let mut newest = FxHashMap::<(NodeIndex, &SmolStr), (i64, &FactRecord)>::default();
    let mut found = Vec::new();
    for record @ FactRecord { node: cache, ns, fact } in facts {
        let value = match fact {
            Fact::Booted { .. } => {
                newest.retain(|(other, _), _| other != cache);
                continue;
            }
            Fact::Custom { name, value: Value::List(pair) } if name == CACHED => pair,
            _ => continue,
        };
        let [Value::Text(key), Value::Integer(version)] = &value[..] else { continue };
        let (known, earlier) = *newest.entry((*cache, key)).or_insert((*version, record));
        if *version >= known {
            newest.insert((*cache, key), (*version, record));
            continue;
        }
        let explanation = Wording::new(
            "Stale cache fill",
            format!(
                "{} cached version {version} of {key} after it had already cached version \
                     {known}",
                node(nodes, *cache)
            ),
        )
        .with_proof(format!(
            "the older version was cached at {}, and the newer one at {}",
            duration::seconds(*ns),
            duration::seconds(earlier.ns)
        ));
        let anomaly = Anomaly {
            key: Some(key.clone()),
            at_ns: Some(*ns),
            nodes: vec![*cache],
            ..explanation.into()
        };
        found.push((anomaly, Conflict::between(record, earlier)));
    }
    found
}

#[cfg(test)]
mod tests {
    use wrack_history::{Fact, FactRecord, Value};

    use super::{CACHED, too_late};

    fn cached(key: &str, version: i64) -> Fact {
        let value = Value::pair(Value::Text(key.into()), Value::Integer(version));
        Fact::Custom { name: CACHED.into(), value }
    }

    fn found(facts: Vec<Fact>) -> Vec<String> {
        let timed = (1..).zip(facts);
        let facts: Vec<_> =
            timed.map(|(s, fact)| FactRecord { ns: s * 1_000_000_000, node: 0, fact }).collect();
        let found = too_late(&facts, &["app".into()]);
        found.into_iter().map(|(anomaly, _)| anomaly.to_string()).collect()
    }

    #[test]
    fn a_cache_goes_back_only_when_it_restarts() {
        let none = found(vec![cached("k", 7), cached("j", 3), cached("k", 7), cached("k", 9)]);
        assert_eq!(none, [""; 0]);
        assert_eq!(found(vec![cached("k", 7), Fact::Booted { boot: 1 }, cached("k", 3)]), [""; 0]);
        assert_eq!(
            found(vec![cached("k", 7), cached("k", 3)]),
            ["Stale cache fill: app cached version 3 of k after it had already cached version 7. \
                Proof: the older version was cached at 2.000 s, and the newer one at 1.000 s"]
        );
    }
}
