//! Narrows the flow of an architecture to the parts through which the data of one part can pass.
//!
//! An order may write the database, send a mail and count a click. If the database loses that order, the mailer has also
//! acknowledged it and the click has also had an effect, but neither has anything to do with the loss.

use wrack_history::NodeIndex;
use wrack_history::call_graph::PartType;
use wrack_history::service_map::ServiceMap;

use super::Flow;

/// For each node of an architecture, whether it belongs to a related part.
pub(super) struct Focus(Vec<bool>);

impl Focus {
    /// A part is related if it is the subject or a cache, or if a change can get from it to either.
    fn new(map: &ServiceMap, subject: &str) -> Self {
        let summaries = map.parts.iter().map(|part| &part.summary);
        let mut is_related = Vec::from_iter(
            summaries.clone().map(|part| part.name == subject || part.kind == PartType::Cache),
        );
        // A consumer calls its queue and a relay calls its store, but the changes go the other way.
        let hops = Vec::from_iter(map.calls.iter().filter_map(|call| {
            let (caller, callee) = (call.from?, *call.to.first()?);
            let kinds = [caller, callee].map(|part| map.parts[part].summary.kind);
            let is_fetched = call.is_consumer || kinds == [PartType::Relay, PartType::Store];
            Some(if is_fetched { (callee, caller) } else { (caller, callee) })
        }));
        while let Some((from, _)) =
            hops.iter().find(|(from, to)| is_related[*to] && !is_related[*from])
        {
            is_related[*from] = true;
        }
        let mut nodes = Vec::new();
        for (part, is_related) in summaries.zip(is_related) {
            let range = usize::from(part.nodes.start)..usize::from(part.nodes.end);
            nodes.resize(nodes.len().max(range.end), true);
            nodes[range].fill(is_related);
        }
        Self(nodes)
    }
}

impl Flow<'_> {
    /// From now on, follows operations only through the parts that are related to this one. `None` selects all parts.
    pub(crate) fn focus_on(&mut self, part: Option<&str>) {
        let map = self.timeline.run.service_map.as_ref();
        self.focus = map.zip(part).map(|(map, part)| Focus::new(map, part));
    }

    /// Whether a node is a client, or belongs to a part in focus.
    pub(crate) fn is_related(&self, node: NodeIndex) -> bool {
        self.focus.as_ref().and_then(|focus| focus.0.get(usize::from(node))) != Some(&false)
    }
}
