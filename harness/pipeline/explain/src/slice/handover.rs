//! A node that took over from another one lacks a change, because the copy that it loaded from their store did.

use wrack_history::Operation;
use wrack_history::duration::SECOND;
use wrack_history::slice::Finding;

use super::conclusion::{Conclude, Conclusion};
use super::content::has_entry;
use super::flow::{MessageId, StepId};
use super::missed::Miss;
use super::spread::stored_value;
use super::tracer::Tracer;

/// How many of the store's replies around a takeover are searched for the copy.
const REPLIES_MAX: usize = 50;

impl<'a> Miss<'a> {
    /// A node took over after a store had confirmed the change, and nothing that the store sent to it contained the change.
    pub(crate) fn loaded_without(&self, tracer: &Tracer<'a>) -> Option<Conclusion> {
        let flow = tracer.flow;
        let source = self.reads.last()?;
        let (node, until) = (source.node, source.answered);
        let decider = self.writes.iter().find(|visit| flow.are_alike(visit.node, node))?;
        let role = flow.timeline.exclusive_role(node, flow[until].ns)?;
        let mut senders = decider.replies.iter().map(|reply| flow[*reply].from);
        let store = senders.rfind(|it| !flow.are_alike(*it, node))?;
        self.spread.arrival(store, decider.answered)?;
        // Only a reply that contains data shows that the node has loaded its copy.
        let writes = || flow.timeline.run.history.operations.iter().filter(|it| it.is_ok());
        let is_load = |(_, reply): &(StepId, MessageId)| {
            let has_data =
                |it: &Operation| has_entry(flow[*reply].term(), &it.key, stored_value(it));
            flow[*reply].call.is_some_and(|call| flow[call].operations.is_empty())
                && writes().any(has_data)
        };
        let is_known = self.spread.is_recognisable() && self.spread.arrival(node, until).is_none();
        if !is_known || role.since_ns <= flow[decider.answered].ns {
            return None;
        }
        let since =
            flow.first_step_from(role.since_ns.saturating_sub(SECOND)).max(decider.answered);
        let replies = flow.inbox(node, since..until).filter(|(_, it)| flow[*it].from == store);
        let (loaded, reply) = replies.take(REPLIES_MAX).find(is_load)?;
        let mut steps = tracer.blank();
        steps.show_takeover(role, decider.node);
        steps.show_sending(reply, None);
        steps.show_arrival(loaded, None);
        let finding = Finding::LoadedWithout { node, store, change: self.change.id };
        Some(finding.without_step().showing(steps))
    }
}
