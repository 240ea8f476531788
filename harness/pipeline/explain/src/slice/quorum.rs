//! A node that asked its peers, and missed a change that they had agreed on.
//!
//! Any two majorities share a node. So either the change had no majority, or the shared node went back to an older value.

use wrack_history::NodeIndex;
use wrack_history::slice::Finding;

use super::flow::{MessageId, StepId};
use super::missed::Miss;
use super::spread::Spread;
use super::tracer::{Conclude, Conclusion, Tracer};
use super::visit::Visit;

impl<'a> Miss<'a> {
    /// Explains a read whose `source` combined the replies of its peers.
    pub fn missed_by_quorum(&self, tracer: &mut Tracer<'a>, source: &Visit) -> Option<Conclusion> {
        self.informant_went_back(tracer, source).or_else(|| self.written_to_too_few(tracer, source))
    }

    /// A peer that the read consulted had confirmed the change, and replied with an older value that it received later.
    fn informant_went_back(&self, tracer: &mut Tracer<'a>, source: &Visit) -> Option<Conclusion> {
        let flow = tracer.flow;
        let old = Spread::new(flow, self.older_change(tracer)?);
        let waited_for = flow.all_visits(self.change);
        // If one reply had the change, the old value won by its version, and no peer has lost anything.
        source.replies.iter().all(|reply| !self.spread.has_value_in(*reply)).then_some(())?;
        source.replies.iter().find_map(|reply| {
            let (peer, replied) = (flow[*reply].from, flow[*reply].sent);
            let confirmed = waited_for.iter().filter(|it| it.node == peer && it.answered < replied);
            let confirmed = confirmed.filter(|visit| self.spread.is_in(visit.request));
            let had = confirmed.map(|visit| visit.asked).max()?;
            let brings_old =
                |(_, it): &(StepId, MessageId)| flow[*it].call.is_none() && old.is_in(*it);
            let (step, message) = flow.inbox(peer, had..replied).find(brings_old)?;
            (old.has_value_in(*reply) && flow[step].has_written).then_some(())?;
            tracer.show_arrival(had, Some(self.change.id));
            tracer.show_arrival(step, Some(old.change.id));
            tracer.show_sending(*reply, None);
            let finding = Finding::Overwritten {
                node: peer,
                sender: flow[message].from,
                older: Some(old.change.id),
                change: self.change.id,
            };
            Some(finding.blaming(step))
        })
    }

    /// The read heard from a majority, but the change had been acknowledged before a majority had it.
    fn written_to_too_few(&self, tracer: &mut Tracer<'a>, source: &Visit) -> Option<Conclusion> {
        let flow = tracer.flow;
        let decider = self.writes.last().filter(|it| flow.are_alike(it.node, source.node))?;
        let members = flow.peers(decider.node).count();
        let has_it = |peer: &NodeIndex| {
            *peer == decider.node || self.spread.arrival(*peer, decider.answered).is_some()
        };
        let supporters = flow.peers(decider.node).filter(has_it).count();
        let heard = source.consulted(flow).len() + 1;
        (2 * supporters <= members && 2 * heard > members && !self.spread.messages.is_empty())
            .then_some(())?;
        let is_replicated = |it: &MessageId| {
            flow[*it].from == decider.node && flow.are_alike(flow[*it].to, decider.node)
        };
        self.spread.messages.iter().any(is_replicated).then_some(())?;
        let finding = Finding::NoQuorum {
            node: decider.node,
            operation: self.change.id,
            supporters: supporters as u32,
            members: members as u32,
        };
        Some(finding.blaming(decider.answered))
    }
}
