//! How many operations a client can have open at once.

use wrack_history::duration::SECOND;
use wrack_history::load::Pace;
use wrack_history::load_shape::Arrivals;

use crate::Scenario;
use crate::system::Carrier;

/// The default cap of each simulated client: more than a minute and a half without answers at 100/s.
const SIMULATED: u32 = 10_000;
/// The default cap of all clients of a running system together. Each session has a thread and connections.
const RUNNING: u32 = 1_000;
/// The same if each session has a client program.
const PROGRAMS: u32 = 200;
/// The least default cap of each of these clients.
const RUNNING_EACH_MIN: u32 = 8;
/// A rate of which the links allow clients with one session less than this part means "as fast as possible".
const OUT_OF_REACH: u128 = 20;

impl Scenario {
    /// Whether it sets a limit on a metric, or has an error budget.
    pub fn has_objectives(&self) -> bool {
        !self.slos.is_empty() || self.alert.is_some()
    }

    /// Whether it asks for something that clients with a single session cannot provide.
    pub fn needs_sessions(&self) -> bool {
        self.has_objectives()
            || (self.operations.is_none() && self.architecture.is_some())
            || (self.operations.is_none() && self.load_shape.arrivals == Some(Arrivals::Poisson))
    }

    /// The most sessions that a client opens.
    ///
    /// Without objectives, the default is one where more would be costly or change what a file means: in a search, on a
    /// running system, for explicit operations, and for a rate that is far out of reach.
    pub fn sessions_max(&self) -> u32 {
        let prefers_one = self.swarm.is_some()
            || self.subject.is_some()
            || self.operations.is_some()
            || self.is_rate_out_of_reach();
        match (self.workload.pace, self.sessions) {
            (Pace::Closed, _) => 1,
            (Pace::Open, Some(stated)) => stated,
            (Pace::Open, None) if prefers_one && !self.needs_sessions() => 1,
            (Pace::Open, None) => self.sessions_for_figures(),
        }
    }

    /// The default cap if availability or latency is wanted.
    pub fn sessions_for_figures(&self) -> u32 {
        let share_of = |all: u32| (all / self.workload.clients).max(RUNNING_EACH_MIN);
        match self.system().map(|system| &system.client.by) {
            Some(Carrier::Requests { .. }) => share_of(RUNNING),
            Some(Carrier::Command { .. }) => share_of(PROGRAMS),
            Some(Carrier::Messages) | None => SIMULATED,
        }
    }

    /// Keeps the cap of the scenario from which this one is derived, and states it if the default is another.
    #[must_use]
    pub fn with_sessions(self, sessions_max: u32) -> Self {
        let unstated = Self { sessions: None, ..self };
        let sessions = Some(sessions_max).filter(|count| *count != unstated.sessions_max());
        Self { sessions, ..unstated }
    }

    fn is_rate_out_of_reach(&self) -> bool {
        let busy = u128::from(self.workload.rate_per_kilosecond) * u128::from(self.least_wait_ns());
        busy / u128::from(1_000 * SECOND) > OUT_OF_REACH * u128::from(self.workload.clients)
    }
}

#[cfg(test)]
mod tests {
    use super::SIMULATED;
    use crate::testing::{check, read_good};

    #[test]
    fn a_load_is_open_unless_nobody_asks_for_figures_and_that_is_costly() {
        let objective = "\n[[slo]]\nmetric = \"availability\"\nat_least = \"9%\"";
        for (keys, without, with) in [
            ("", SIMULATED, SIMULATED),
            ("sessions = 3", 3, 3),
            ("pace = \"closed\"", 1, 1),
            ("rate = \"1000000/s\"\noperations = 100", 1, SIMULATED),
            ("[swarm]", 1, SIMULATED),
        ] {
            let text = format!("[workload]\nname = \"register\"\n{keys}");
            assert_eq!(read_good(&text).sessions_max(), without, "{keys}");
            assert_eq!(read_good(&(text + objective)).sessions_max(), with, "{keys}");
        }
    }

    #[test]
    fn a_closed_pace_has_no_further_sessions() {
        let text = "[workload]\nname = \"register\"\npace = \"closed\"\nsessions = «2»";
        check(text, "`sessions` needs an open pace");
    }
}
