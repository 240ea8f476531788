//! What a trace proves although it has gaps. A large run is traced only within some windows of time.

use wrack_history::{FactRecord, Operation};

use super::{Flow, MessageId, operations_of};

impl Flow<'_> {
    /// Whether the trace has every event between two times. Only then does it prove that something did not happen.
    pub fn covers(&self, from_ns: u64, to_ns: u64) -> bool {
        let to_ns = to_ns.min(self.timeline.run.phases.end_ns);
        let is_within =
            |(first_ns, last_ns): &(u64, u64)| *first_ns <= from_ns && to_ns <= *last_ns;
        !self.messages.is_empty() && (self.windows.is_empty() || self.windows.iter().any(is_within))
    }

    /// Whether the trace has everything that happened to a change until a time. A gap does no harm if the change lay still in
    /// it: no message carried it, no node reported on it, and no node crashed or changed its role.
    pub fn follows(&self, change: &Operation, until_ns: u64) -> bool {
        let from_ns = change.invoke.ns;
        if self.covers(from_ns, until_ns) {
            return true;
        }
        let until_ns = until_ns.min(self.timeline.run.phases.end_ns);
        let is_traced = |ns: u64| self.covers(ns, ns);
        let is_in_flight = |id: MessageId| {
            let message = &self[id];
            message.received.is_empty()
                && message.dropped_ns.is_none()
                && !self.covers(self.sent_ns(id), until_ns)
        };
        let is_missed = |record: &FactRecord| {
            (from_ns..=until_ns).contains(&record.ns)
                && !is_traced(record.ns)
                && (record.fact.changes_status()
                    || operations_of(&record.fact).contains(&change.id))
        };
        is_traced(from_ns)
            && is_traced(until_ns)
            && self.untraced_ns.get(&change.id).is_none_or(|ns| *ns > until_ns)
            && !self.carrying_anywhere(change.id).any(is_in_flight)
            && !self.timeline.facts.iter().any(is_missed)
    }
}
