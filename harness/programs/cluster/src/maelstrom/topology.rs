//! The neighbours that the request `topology` names.

use serde_json::{Map, Value, json};
use wrack_history::SmolStr;

/// The neighbours of each node in a topology of `wrack_scenario::system::TOPOLOGIES`.
pub(crate) fn neighbours(topology: &str, nodes: &[SmolStr]) -> Value {
    let count = nodes.len();
    let is_edge = |one: usize, other: usize| {
        let (low, high) = (one.min(other), one.max(other));
        match topology {
            "total" => low != high,
            "line" => high - low == 1,
            "tree2" | "tree3" | "tree4" => {
                let branches = usize::from(topology.as_bytes()[4] - b'0');
                high > 0 && low != high && (high - 1) / branches == low
            }
            _ => {
                let width = (1..).find(|width| width * width >= count).unwrap_or(1);
                high - low == width || (high - low == 1 && high % width != 0)
            }
        }
    };
    let of = |one: usize| (0..count).filter(move |other| is_edge(one, *other));
    let named = |one: usize| of(one).map(|other| json!(nodes[other].as_str())).collect();
    let all = (0..count).map(|one| (nodes[one].to_string(), Value::Array(named(one))));
    Value::Object(all.collect::<Map<_, _>>())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::neighbours;

    fn check(topology: &str, expected: serde_json::Value) {
        let nodes = ["a", "b", "c", "d", "e"].map(Into::into);
        assert_eq!(neighbours(topology, &nodes), expected, "{topology}");
    }

    #[test]
    fn each_topology_has_its_edges() {
        check("line", json!({"a":["b"],"b":["a","c"],"c":["b","d"],"d":["c","e"],"e":["d"]}));
        check(
            "grid",
            json!({"a":["b","d"],"b":["a","c","e"],"c":["b"],"d":["a","e"],"e":["b","d"]}),
        );
        check("tree2", json!({"a":["b","c"],"b":["a","d","e"],"c":["a"],"d":["b"],"e":["b"]}));
        check("tree4", json!({"a":["b","c","d","e"],"b":["a"],"c":["a"],"d":["a"],"e":["a"]}));
        let total = neighbours("total", &["a", "b", "c"].map(Into::into));
        assert_eq!(total, json!({"a":["b","c"],"b":["a","c"],"c":["a","b"]}));
    }
}
