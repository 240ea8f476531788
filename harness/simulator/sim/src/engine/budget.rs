//! Limits on the length of a run, which stop endless runs. A message storm is an anomaly.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::{Fact, duration};

use super::driver::AnyDriver;
use super::state::State;
use super::{EVENTS_MAX, EVENTS_PER_INSTANT_MAX, LimitError, MESSAGES_IN_FLIGHT_MAX, NodeId};

/// A message storm has at least this many times fewer requests per event than the run had before.
const STORM: u64 = 8;
/// How many messages in flight are inspected to find their senders.
const SAMPLE: usize = 10_000;

pub(super) struct Budget {
    events: u64,
    events_max: u64,
    /// Number of events at which the next check is due.
    look_at: u64,
    /// Number of events by which time must have advanced.
    instant_ends: u64,
    /// The next threshold: first half of the budget, then all of it.
    milestone: u64,
    half: Option<Midpoint>,
}

/// What a run had achieved when it had used half of its events.
struct Midpoint {
    operations: u64,
    ns: u64,
}

impl Default for Budget {
    fn default() -> Self {
        Self::new(EVENTS_MAX)
    }
}

impl Budget {
    pub fn new(events_max: u64) -> Self {
        let milestone = events_max / 2;
        let look_at = milestone.min(EVENTS_PER_INSTANT_MAX);
        let instant_ends = EVENTS_PER_INSTANT_MAX;
        Self { events: 0, events_max, look_at, instant_ends, milestone, half: None }
    }

    /// Called when time advances.
    #[inline(always)]
    pub(crate) fn begin_instant(&mut self) {
        self.instant_ends = self.events + EVENTS_PER_INSTANT_MAX;
        self.look_at = self.instant_ends.min(self.milestone);
    }

    /// Counts an event and returns whether a check is due.
    #[inline(always)]
    pub fn count(&mut self) -> bool {
        self.events += 1;
        self.events > self.look_at
    }
}

impl State {
    /// Whether too many messages were in flight at once. `flights` grows only when all its places are
    /// occupied, so its length is the peak number.
    #[inline(always)]
    pub(crate) fn has_too_many_messages(&self) -> bool {
        self.flights.len() > MESSAGES_IN_FLIGHT_MAX
    }

    /// Returns an error if the run has reached a limit.
    #[cold]
    pub(crate) fn check_budget(&mut self) -> Result<(), LimitError> {
        let ns = self.now;
        if self.has_too_many_messages() {
            return Err(LimitError::Messages { ns });
        }
        if self.budget.events > self.budget.instant_ends {
            return Err(LimitError::Spin { ns, nodes: self.spinning() });
        }
        let operations = self.operations();
        let budget = &mut self.budget;
        if budget.half.is_some() {
            return Err(LimitError::Spin { ns, nodes: self.busy() });
        }
        budget.half = Some(Midpoint { operations, ns });
        budget.milestone = budget.events_max;
        budget.look_at = budget.instant_ends.min(budget.milestone);
        Ok(())
    }

    /// Names of the nodes that sent the messages in flight.
    fn busy(&self) -> String {
        let senders: BTreeSet<_> = self.flights.iter().take(SAMPLE).map(|one| one.from).collect();
        let names: Vec<_> = senders.iter().map(|node| self.names[node.index()].as_str()).collect();
        names.join(", ")
    }

    fn operations(&self) -> u64 {
        self.record.history().operations.len() as u64
    }

    /// Whether the number of messages grew without new requests.
    fn is_storm(&self) -> bool {
        let operations = self.operations();
        let Some(Midpoint { operations: before, ns: half_ns }) = self.budget.half else {
            return self.has_too_many_messages()
                && operations * SAMPLE as u64 <= self.budget.events;
        };
        (operations - before) * STORM <= before && (self.now - half_ns) * 2 <= half_ns
    }
}

impl AnyDriver<'_> {
    /// Records a message storm as a fact, if one has stopped the run.
    pub(crate) fn note_storm(&mut self) {
        if !self.state.is_storm() {
            return;
        }
        let mut links = BTreeMap::<(NodeId, NodeId, &str), usize>::new();
        for link in self.messages_in_flight(|_| true).take(SAMPLE) {
            *links.entry(link).or_default() += 1;
        }
        let Some(((from, to, kind), _)) = links.into_iter().max_by_key(|(_, count)| *count) else {
            return;
        };
        let [sender, receiver] = [from, to].map(|id| &self.state.names[id.index()]);
        let at = duration::seconds(self.state.now);
        let message = format!(
            "by {at} {sender} sends {receiver} ever more messages of the kind `{kind}`, without more requests from clients"
        );
        self.note(from, Fact::assertion_failed("storm", message));
    }
}
