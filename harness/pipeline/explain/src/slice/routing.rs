//! A gateway chose where a read went: to a copy that was behind, or nowhere at all.

use wrack_history::slice::Finding;
use wrack_history::{Fact, Operation};

use super::conclusion::{Conclude, Conclusion};
use super::content::number;
use super::flow::MessageId;
use super::missed::Miss;
use super::tracer::Tracer;

/// A copy that is further behind than this has lost touch with its source.
const OUT_OF_TOUCH_NS: u64 = wrack_history::duration::SECOND;

/// Words in the names of fields with which a read asks for at least some position.
const TOKENS: [&str; 3] = ["at_least", "after", "token"];

impl<'a> Miss<'a> {
    /// A gateway that sends changes to one kind of node has sent this read to another kind.
    pub(crate) fn misrouted(&self, tracer: &Tracer<'a>, read: &Operation) -> Option<Conclusion> {
        let flow = tracer.flow;
        let [.., gateway, source] = &self.reads[..] else { return None };
        let decider = self.writes.last().or(self.shown_by.as_ref())?;
        if self.writes.iter().any(|visit| flow.are_alike(source.node, visit.node))
            || !source.replies.is_empty()
        {
            return None;
        }
        if self.token_covers_change(tracer) == Some(true) {
            return None;
        }
        // A gateway cannot see that a copy has lost touch with its source, so such a copy should refuse the read.
        let end = flow.end();
        let update = self.spread.arrival(source.node, end).and_then(|step| flow[step].message());
        let is_fed = update.is_some_and(|update| flow[update].from != gateway.node);
        if is_fed && flow[source.answered].ns > flow[decider.answered].ns + OUT_OF_TOUCH_NS {
            return None;
        }
        let mut steps = tracer.blank();
        steps.show_sending(source.request, Some(read.id));
        let is_updated =
            is_fed || self.spread.messages.iter().any(|it| flow[*it].to == source.node);
        let finding = Finding::Misrouted {
            node: gateway.node,
            copy: source.node,
            read: read.id,
            change: self.change.id,
            is_updated,
        };
        // A gateway that names a position may have been given a wrong one.
        let has_token = number(flow[source.request].term(), &TOKENS) > Some(0);
        let conclusion = if has_token {
            finding.unverified()
        } else {
            finding.blaming(flow[source.request].sent)
        };
        Some(conclusion.showing(steps))
    }

    /// Whether the read asked its source for a position that includes the change; `None` if it named no position.
    pub(crate) fn token_covers_change(&self, tracer: &Tracer<'a>) -> Option<bool> {
        let flow = tracer.flow;
        let asked_for = number(flow[self.reads.last()?.request].term(), &TOKENS)?;
        let mut facts = flow.noting(self.change.id);
        facts.find_map(|(_, fact)| {
            let Fact::Effect { position, .. } = fact else { return None };
            Some(asked_for >= i128::from(*position))
        })
    }

    /// The source of the read had passed it on, got no answer, and answered by itself.
    pub(crate) fn fell_back(&self, tracer: &Tracer<'a>) -> Option<Conclusion> {
        let flow = tracer.flow;
        let (read, source) = self.read.zip(self.reads.last())?;
        // A node that makes a change calls its peers to replicate it, and not to ask them.
        if !tracer.only_reads(read) {
            return None;
        }
        let is_question = |call: &&MessageId| {
            flow[**call].operations.contains(&read.id) && !source.has_fanned_out(flow, **call)
        };
        let question = *source.calls.iter().rfind(is_question)?;
        let is_answered =
            |reply: &MessageId| flow[*reply].call == Some(question) && !flow[*reply].is_error();
        let asked = flow[question].to;
        let could_know = self.writes.iter().any(|visit| flow.are_alike(visit.node, asked));
        if !could_know || source.replies.iter().any(is_answered) {
            return None;
        }
        // A later reply from another node is the source of the answer.
        if source.replies.iter().any(|reply| flow[*reply].call > Some(question)) {
            return None;
        }
        let mut steps = tracer.blank();
        steps.show_sending(question, Some(read.id));
        let finding = Finding::FellBack { node: source.node, asked, operation: read.id };
        Some(finding.blaming(source.answered).showing(steps))
    }
}
