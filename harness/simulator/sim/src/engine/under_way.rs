//! Detects work that operations of clients have left to do.

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_history::duration::SECOND;
use wrack_history::{Fact, SmolStr};

use super::NodeId;
use super::driver::AnyDriver;
use super::state::{Flight, State};
use crate::node::MessageClass;

/// Timers of servers count only if they are due within this time. Retries are. Later ones, such as
/// the end of a lease or of a cached value, are not part of an operation.
const TIMERS_WITHIN_NS: u64 = 2 * SECOND;
/// The time in which an operation that has left its queue is expected to take effect.
const ARRIVES_WITHIN_NS: u64 = 2 * SECOND;
/// Work that makes no progress for this long is considered stuck.
const STUCK_AFTER_NS: u64 = 10 * SECOND;

/// The kind of messages to clients.
const RESPONSE: &str = "response";

/// Operations that nodes have queued, and the progress of pending work.
#[derive(Default)]
pub(super) struct UnderWay {
    /// Operations that wait in a queue, each with its queue.
    queued: FxHashSet<(SmolStr, u64)>,
    /// Operations without an effect since they were queued, each with the time at which it was taken.
    awaited: FxHashMap<u64, Option<u64>>,
    /// Whether a queued operation has taken effect later, so that others are expected to.
    has_consumer: bool,
    /// Number of effects recorded so far.
    effects: u64,
    /// The pending work at the last change.
    last: Progress,
}

#[derive(Default)]
struct Progress {
    work: Vec<String>,
    effects: u64,
    /// Since when both have been the same.
    since_ns: u64,
}

impl UnderWay {
    /// Updates the state from a new fact.
    #[inline]
    pub fn see(&mut self, fact: &Fact, now: u64) {
        match fact {
            Fact::Effect { operation, .. } => {
                self.effects += 1;
                self.has_consumer |= self.awaited.remove(operation).is_some();
            }
            Fact::Queued { queue, operation } => {
                self.queued.insert((queue.clone(), *operation));
                self.awaited.insert(*operation, None);
            }
            Fact::Taken { queue, operation } => {
                self.queued.remove(&(queue.clone(), *operation));
                self.awaited.entry(*operation).and_modify(|taken_ns| *taken_ns = Some(now));
            }
            _ => {}
        }
    }

    /// The number of operations between a queue and its consumer. Their messages do not show them if a timer has caused
    /// those, as that of a relay which polls.
    fn on_the_way(&self, now: u64) -> usize {
        let taken = self.awaited.values().flatten().filter(|_| self.has_consumer);
        taken.filter(|taken_ns| now - **taken_ns < ARRIVES_WITHIN_NS).count()
    }

    /// Returns `what`, or nothing if it has not changed for [`STUCK_AFTER_NS`].
    fn unless_stuck(&mut self, what: Vec<String>, now: u64) -> Vec<String> {
        let Progress { work, effects, since_ns } = &self.last;
        if (&what, self.effects) != (work, *effects) {
            self.last = Progress { work: what.clone(), effects: self.effects, since_ns: now };
            return what;
        }
        if now - *since_ns < STUCK_AFTER_NS { what } else { Vec::new() }
    }
}

impl AnyDriver<'_> {
    /// Descriptions of pending work; empty if there is none, or if it is stuck. A client that waits
    /// is never stuck: its timer will expire.
    pub fn under_way(&mut self) -> Vec<String> {
        // An overloaded node is slow, not stuck: any message in its queue may still carry a write.
        if let Some(name) = self.state.overloaded_node() {
            return vec![format!("the queue of {name}, which is overloaded")];
        }
        let mut what = self.messages_under_way();
        what.extend(self.timers_and_syncs_under_way());
        let State { under_way, now, members, servers, .. } = &mut self.state;
        if !under_way.queued.is_empty() {
            what.push(format!("{} operations in a queue", under_way.queued.len()));
        }
        if let count @ 1.. = under_way.on_the_way(*now) {
            what.push(format!("{count} operations between a queue and its consumer"));
        }
        let mut clients = members[*servers..].iter();
        let waits = clients.any(|client| client.timers.under_way(u64::MAX).next().is_some());
        if waits { what } else { under_way.unless_stuck(what, *now) }
    }

    /// Messages except responses to clients, which need not count: waiting clients have timers.
    fn messages_under_way(&mut self) -> Vec<String> {
        let servers = self.state.servers;
        let work = self.messages_in_flight(|flight| flight.cause.is_operation());
        let work = work.filter(|(_, to, kind)| to.index() < servers || *kind != RESPONSE);
        let work: Vec<_> = work.collect();
        let name = |id: NodeId| &self.state.names[id.index()];
        let tell = |(from, to, kind)| format!("{kind} from {} to {}", name(from), name(to));
        work.into_iter().map(tell).collect()
    }

    /// Sender, receiver and kind of messages in flight.
    pub(crate) fn messages_in_flight(
        &mut self,
        wanted: fn(&Flight) -> bool,
    ) -> impl Iterator<Item = (NodeId, NodeId, &'static str)> {
        let Self { state, nodes } = self;
        let messages = &mut nodes.effects().messages;
        (0..).zip(&state.flights).filter(move |(_, flight)| wanted(flight)).filter_map(
            move |(place, flight)| {
                let kind = messages.has(place).then(|| match messages.class(place) {
                    MessageClass::Peer("") => "message",
                    MessageClass::Peer(kind) => kind,
                    MessageClass::Request => "request",
                    MessageClass::Response => RESPONSE,
                })?;
                Some((flight.from, flight.to, kind))
            },
        )
    }

    fn timers_and_syncs_under_way(&self) -> Vec<String> {
        let State { members, names, servers, now, .. } = &self.state;
        let mut what = Vec::new();
        for (index, (member, name)) in members.iter().zip(names).enumerate() {
            let is_client = index >= *servers;
            let soon_ns = member.clock.monotonic(*now) + TIMERS_WITHIN_NS;
            let timers = member.timers.under_way(if is_client { u64::MAX } else { soon_ns });
            let text = |timer| self.nodes.timer_text(NodeId(index as u16), timer);
            what.extend(timers.map(|timer| format!("timer {} of {name}", text(*timer))));
            let syncs = member.syncs.iter().filter(|sync| sync.cause.is_operation());
            what.extend(syncs.map(|_| format!("sync of {name}")));
        }
        what
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Operation 2 is taken at the time 0. `effects` are those that follow the queueing of both.
    fn on_the_way(effects: &[u64], now: u64) -> usize {
        let (mut under_way, queue) = (UnderWay::default(), SmolStr::new_static("outbox"));
        for operation in [1, 2] {
            under_way.see(&Fact::Queued { queue: queue.clone(), operation }, 0);
        }
        for &operation in effects {
            let effect = Fact::Effect { operation, key: "k".into(), value: 1.into(), position: 1 };
            under_way.see(&effect, 0);
        }
        under_way.see(&Fact::Taken { queue, operation: 2 }, 0);
        under_way.on_the_way(now)
    }

    #[test]
    fn a_taken_operation_is_awaited_for_a_while_if_the_queue_has_a_consumer() {
        assert_eq!(on_the_way(&[1], ARRIVES_WITHIN_NS - 1), 1);
        assert_eq!(on_the_way(&[1], ARRIVES_WITHIN_NS), 0, "it is lost");
        assert_eq!(on_the_way(&[1, 2], 0), 0, "it has arrived");
        assert_eq!(on_the_way(&[], 0), 0, "nothing consumes the queue");
    }
}
