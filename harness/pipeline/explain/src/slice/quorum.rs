//! A node that asked a majority of its peers, and missed a change because no majority had that change.

use wrack_history::NodeIndex;
use wrack_history::slice::Finding;

use super::flow::MessageId;
use super::missed::Miss;

use super::conclusion::{Conclude, Conclusion};
use super::tracer::Tracer;
use super::visit::Visit;

impl<'a> Miss<'a> {
    /// The read heard from a majority, but the change had been acknowledged before a majority had it.
    pub(crate) fn written_to_too_few(
        &self,
        tracer: &Tracer<'a>,
        source: &Visit,
    ) -> Option<Conclusion> {
        let flow = tracer.flow;
        let decider = self.writes.last().filter(|it| flow.are_alike(it.node, source.node))?;
        let members = flow.peers(decider.node).count();
        let has_it = |peer: &NodeIndex| {
            *peer == decider.node || self.spread.arrival(*peer, decider.answered).is_some()
        };
        let supporters = flow.peers(decider.node).filter(has_it).count();
        let heard = source.consulted(flow).len() + 1;
        if 2 * supporters > members || 2 * heard <= members || self.spread.messages.is_empty() {
            return None;
        }
        let is_replicated = |it: &MessageId| {
            flow[*it].from == decider.node && flow.are_alike(flow[*it].to, decider.node)
        };
        if !self.spread.messages.iter().any(is_replicated) {
            return None;
        }
        let finding = Finding::NoQuorum {
            node: decider.node,
            operation: self.change.id,
            supporters: supporters as u32,
            members: members as u32,
        };
        Some(finding.blaming(decider.answered))
    }
}
