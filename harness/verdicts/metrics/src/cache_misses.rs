//! Why the reads of a run missed their cache, and how many hits were stale.

use std::collections::BTreeMap;

use wrack_history::mechanism::CacheMisses;
use wrack_history::{Fact, FactRecord, NodeIndex, SmolStr};
use wrack_scenario::Objective;

use super::MetricSources;

impl MetricSources<'_> {
    /// The number of cache hits that returned a value which a write had already replaced.
    pub fn stale_hits(&self) -> u64 {
        self.caches().stale_hits()
    }

    /// The misses that an SLO selects, by what had happened to their key since that node last looked it up.
    pub fn cache_misses(&self, objective: &Objective) -> CacheMisses {
        let spans = self.narrowed(objective, |sources| sources.measure(objective).timed);
        let place = objective.selection.place.as_ref();
        let part = place.zip(self.run.call_graph.as_ref()).and_then(|(place, graph)| {
            Some(graph.parts[graph.part(&place.to_string())?].nodes.clone())
        });
        let operations = self.run.history.operations.iter();
        let keys = BTreeMap::from_iter(operations.map(|operation| (operation.id, &operation.key)));
        let mut misses = CacheMisses::default();
        let mut read_ns = BTreeMap::<(NodeIndex, &SmolStr), u64>::new();
        let mut written_ns = BTreeMap::new();
        let mut booted_ns = BTreeMap::new();
        for FactRecord { ns, node, fact } in self.facts {
            let (operation, hit) = match fact {
                Fact::CacheRead { operation, hit } => (operation, hit),
                Fact::Effect { key, .. } => {
                    written_ns.insert(key, *ns);
                    continue;
                }
                Fact::Booted { .. } => {
                    booted_ns.insert(*node, *ns);
                    continue;
                }
                _ => continue,
            };
            let Some(key) = keys.get(operation) else { continue };
            let last_ns = read_ns.insert((*node, key), *ns);
            let is_selected = spans.as_ref().is_none_or(|(spans, _)| spans.contain(*ns))
                && part.as_ref().is_none_or(|nodes| nodes.contains(node));
            if *hit || !is_selected {
                continue;
            }
            match last_ns {
                None => misses.first_reads += 1,
                _ if booted_ns.get(node).copied() > last_ns => misses.after_restarts += 1,
                _ if written_ns.get(*key).copied() > last_ns => misses.after_writes += 1,
                _ => misses.others += 1,
            }
        }
        misses
    }
}
