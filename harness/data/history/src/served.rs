//! How well clients were served, as a person outside the system would have seen it.
//!
//! Objectives, alerts, reports, exports and the gate take their figures from here, so they agree.

mod backlog;
mod collapse;
mod demand;
mod due;
mod failover;
mod outage;
mod recovery;
mod service;
#[cfg(test)]
mod service_tests;
mod stretch;

pub use backlog::{Backlog, Unstarted};
pub use collapse::Collapse;
pub use demand::{Demand, Pacing, Patience};
pub use due::{Due, FAST_ERROR_NS, Latencies, availability, due};
pub use failover::Failover;
pub use outage::{Outage, outages, time_without_service};
pub use recovery::{Ending, Recovery, longest_recovery};
pub use service::Service;

#[cfg(test)]
pub(crate) mod testing {
    use crate::duration::MILLISECOND;
    use crate::{History, Moment, Operation, Outcome};

    /// An operation as its client, function, invocation and completion in milliseconds, and outcome.
    pub type Row = (u32, &'static str, u64, u64, Outcome);

    /// The completion of an operation that has none.
    pub const NEVER: u64 = u64::MAX;

    /// The history of these operations. The id of each is the number of its row.
    pub fn history(rows: impl IntoIterator<Item = Row>) -> History {
        let at = |ms: u64| Moment { index: ms, ns: ms.saturating_mul(MILLISECOND) };
        let operation = |(id, (client, function, from, to, outcome)): (u64, Row)| Operation {
            id,
            process: client,
            session: client,
            key: "k".into(),
            function: function.into(),
            outcome,
            invoke: at(from),
            complete: at(to),
            ..Operation::default()
        };
        let mut operations: Vec<_> = (0..).zip(rows).map(operation).collect();
        operations.sort_by_key(|operation| operation.invoke);
        History { operations, nemesis: Vec::new() }
    }
}
