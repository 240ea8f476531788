//! Keeps the requests of each session in order, for designs that do not tolerate reordering.
//!
//! A session sends its next request while an earlier one is in flight only after a timeout. Real clients reconnect then, so
//! the new request does not wait for the old one. A design that relies on ordered links gets one lasting connection instead.
//! Responses need no order, because a session accepts only the answer to its current request.

use rustc_hash::FxHashMap;

use super::NodeId;
use super::state::State;
use crate::node::{AnyEffects, Place};

/// When the latest request of each session arrives at each server.
pub(super) type SessionOrder = FxHashMap<(u32, NodeId), u64>;

impl State {
    /// Returns the arrival time of a message, moved behind the previous request of its session if necessary.
    #[inline]
    pub(crate) fn in_session_order(
        &mut self,
        at: u64,
        place: Place,
        effects: &mut AnyEffects,
    ) -> u64 {
        let Some(order) = &mut self.session_order else { return at };
        let Some(request) = effects.messages.request(place) else { return at };
        let Some(session) = self.record.session_of(request.tag.operation()) else { return at };
        let last = order.entry((session, self.flights[place as usize].to)).or_default();
        *last = at.max(*last + 1);
        *last
    }
}
