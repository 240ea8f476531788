//! Whether an event belongs to a client's operation or to the routine work of a node.

/// How many consecutive timers are attributed to an operation.
const TIMERS_MAX: u8 = 8;

/// Whether an event is part of a client's operation.
///
/// Requests of clients are, and so are the messages and writes by which nodes handle them. Timers
/// that such a callback arms are, too: a retry belongs to its operation. But an operation may also
/// start work that repeats forever, such as the heartbeats of a new leader. So the attribution ends
/// after [`TIMERS_MAX`] timers in a row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Cause(u8);

impl Cause {
    /// A request of a client.
    pub const OPERATION: Self = Self(TIMERS_MAX);
    /// Periodic work of nodes: heartbeats, polls, gossip.
    pub(crate) const ROUTINE: Self = Self(0);

    pub fn is_operation(self) -> bool {
        self != Self::ROUTINE
    }

    /// The cause of what a timer does that is armed now.
    pub(crate) fn of_timer(self) -> Self {
        Self(self.0.saturating_sub(1))
    }
}

impl From<Cause> for u8 {
    fn from(Cause(timers): Cause) -> Self {
        timers
    }
}

impl From<u8> for Cause {
    fn from(timers: u8) -> Self {
        Self(timers.min(TIMERS_MAX))
    }
}
