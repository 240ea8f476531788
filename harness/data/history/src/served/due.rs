//! The operations of a run, as its figures count them.
//!
//! ```text
//! due         ×     ×     ×     ×     × │ end of the load
//! session 1   ×━ok  ×━━━━━━━━━timeout ×━━━━━━━ok
//! session 2               ×━━━━━━━━━timeout
//! session 3                     ×━━━━━━━━━━━━ok
//! ```
//! Under an open load each operation starts when it is due, so the history has all of them.
//!
//! Source: Tene, "How NOT to Measure Latency", on coordinated omission; the arrival rates of k6.

use smol_str::SmolStr;

use super::{Backlog, Demand, Pacing, Patience};
use crate::duration::{MILLISECOND, SECOND};
use crate::quantile::nearest_rank;
use crate::{Moment, Operation, Run, answer};

/// An error that arrives sooner than this has no latency: the service rejected the request without making its client wait.
pub const FAST_ERROR_NS: u64 = 100 * MILLISECOND;

/// An operation that was due.
#[derive(Clone, Debug)]
pub struct Due<'a> {
    /// When it was due.
    pub at_ns: u64,
    /// When it completed. For one that never started, the end of the workload.
    pub until_ns: u64,
    /// Its client.
    pub client: u32,
    /// Its function.
    pub function: SmolStr,
    /// The operation in the history; `None` if it never started, which only a [`Backlog`] has.
    pub operation: Option<&'a Operation>,
    /// The number of operations that it stands for.
    pub count: u64,
    /// Whether it [was served](answer::is_served) within the deadline of its client.
    pub is_served: bool,
    /// Whether availability counts it: it was not due while the system started.
    pub is_counted: bool,
    /// The time that it waited. `None` during the start, and if it failed within a timeout and 100 ms: errors must not
    /// make a service look quick.
    pub latency_ns: Option<u64>,
}

impl Due<'_> {
    /// Whether its client stopped waiting, so that its latency is only a lower bound.
    pub fn is_given_up(&self) -> bool {
        self.operation.is_none_or(answer::is_given_up)
    }

    /// Whether it ended with an error response or a refused connection.
    pub fn is_error(&self) -> bool {
        !self.operation.is_some_and(answer::is_served) && !self.is_given_up()
    }
}

/// The operations of the workload: first those that started, in order, and then the others.
///
/// Without a [`Demand`], each operation of the history was due when it was invoked, and has no deadline.
pub fn due(run: &Run) -> impl Iterator<Item = Due<'_>> {
    let terms = Terms {
        demand: run.demand.as_ref(),
        backlog: Backlog::of(run),
        end_ns: run.phases.quiet_end_ns,
    };
    let unstarted = terms.backlog.iter().flat_map(|backlog| &backlog.unstarted).filter_map(|one| {
        let due = terms.judge(one.client, &one.function, (one.due_ns, terms.end_ns), None)?;
        // One that was due a moment before the end shows nothing.
        due.latency_ns.map(|_| Due { count: one.count, ..due })
    });
    let unstarted: Vec<_> = unstarted.collect();
    let is_measurable = answer::measurable(&run.history);
    let tried = run.history.operations.iter().filter(move |one| is_measurable(one));
    let started = tried.filter_map(move |one| {
        let late = terms.backlog.and_then(|backlog| backlog.late.get(&one.id));
        let end = if one.complete == Moment::NEVER { one.invoke } else { one.complete };
        let span = (late.copied().unwrap_or(one.invoke.ns), end.ns);
        terms.judge(one.client(run.clients), &one.function, span, Some(one))
    });
    started.chain(unstarted)
}

impl Demand {
    /// Judges one completed operation of a run that has this many clients. `None` if it is no part of the workload.
    pub fn judge<'a>(&self, operation: &'a Operation, clients: u32) -> Option<Due<'a>> {
        if !answer::was_tried(operation) {
            return None;
        }
        let terms = Terms { demand: Some(self), backlog: None, end_ns: u64::MAX };
        let span = (operation.invoke.ns, operation.complete.ns);
        terms.judge(operation.client(clients), &operation.function, span, Some(operation))
    }
}

/// The number of operations that were served, and of all that count.
pub fn availability<'a>(due: impl Iterator<Item = Due<'a>>) -> (u64, u64) {
    due.filter(|one| one.is_counted)
        .fold((0, 0), |(served, all), one| (served + u64::from(one.is_served), all + one.count))
}

/// The latencies of some operations, at least one.
pub struct Latencies {
    /// Ascending, each with the number of operations up to it.
    ranked: Vec<(u64, u64)>,
}

impl Latencies {
    /// `None` if none of the operations has a latency.
    pub fn of<'a>(due: impl IntoIterator<Item = Due<'a>>) -> Option<Self> {
        Self::counted(
            due.into_iter().filter_map(|one| Some((one.latency_ns?, one.count))).collect(),
        )
    }

    /// The same from latencies, each with its number of operations.
    pub fn counted(mut ranked: Vec<(u64, u64)>) -> Option<Self> {
        ranked.sort_unstable();
        let mut rank = 0;
        for (_, count) in &mut ranked {
            rank += *count;
            *count = rank;
        }
        (rank > 0).then_some(Self { ranked })
    }

    /// A percentile, by nearest rank.
    pub fn at(&self, percent: u64) -> u64 {
        let (_, all) = self.ranked[self.ranked.len() - 1];
        let wanted = nearest_rank(all, percent as u32 * 10_000);
        self.ranked[self.ranked.partition_point(|(_, rank)| *rank < wanted)].0
    }
}

struct Terms<'r> {
    demand: Option<&'r Demand>,
    backlog: Option<&'r Backlog>,
    end_ns: u64,
}

impl Terms<'_> {
    /// `None` if the client is no part of the workload.
    fn judge<'a>(
        &self,
        client: u32,
        function: &SmolStr,
        (at_ns, until_ns): (u64, u64),
        operation: Option<&'a Operation>,
    ) -> Option<Due<'a>> {
        let waited_ns = until_ns.saturating_sub(at_ns);
        let is_ok = operation.is_some_and(answer::is_served);
        let (mut is_served, mut is_counted, mut has_latency) = (is_ok, true, is_ok);
        if let Some(Demand { pacing, clients, from_ns, .. }) = self.demand {
            let Patience { timeout_ns, deadline_ns } = *clients.get(client as usize)?;
            is_counted = at_ns >= *from_ns;
            // Results of release 0.2 keep their values.
            let fast_ns = if self.backlog.is_some() { SECOND } else { FAST_ERROR_NS };
            has_latency = is_counted && (is_ok || waited_ns >= timeout_ns.min(fast_ns));
            if *pacing != Pacing::Closed {
                is_served &= waited_ns <= deadline_ns;
                is_counted &=
                    self.backlog.is_none() || at_ns.saturating_add(deadline_ns) <= self.end_ns;
            }
        }
        let (function, latency_ns) = (function.clone(), has_latency.then_some(waited_ns));
        let count = 1;
        Some(Due {
            at_ns,
            until_ns,
            client,
            function,
            operation,
            count,
            is_served,
            is_counted,
            latency_ns,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Outcome::{Fail, Info, Ok};
    use crate::duration::MILLISECOND as MS;
    use crate::served::Unstarted;
    use crate::served::testing::history;

    /// A run of a second, with one client and a final reader.
    fn run(demand: Option<Demand>) -> Run {
        let mut run = Run { clients: 2, ..Run::default() };
        run.phases.quiet_end_ns = 1_000 * MS;
        run.history = history([
            (0, "quick", 0, 5, Ok),
            (0, "refused", 100, 102, Fail),
            (0, "timed out", 200, 300, Info),
            (2, "in another session", 290, 305, Ok),
            (0, "too late", 305, 410, Ok),
            (0, "past the end", 950, 1_050, Info),
            (1, "final read", 2_000, 2_500, Ok),
        ]);
        run.demand = demand;
        run
    }

    /// The client waits 50 ms for an attempt, and 100 ms in all.
    fn demand(pacing: Pacing, from_ns: u64) -> Option<Demand> {
        let clients = vec![Patience { timeout_ns: 50 * MS, deadline_ns: 100 * MS }];
        Some(Demand { pacing, clients, from_ns, backlog: None })
    }

    #[track_caller]
    fn check(demand: Option<Demand>, served: (u64, u64), latencies_ms: &[u64]) {
        let run = run(demand);
        assert_eq!(availability(due(&run)), served);
        let found = due(&run).filter_map(|one| Some(one.latency_ns? / MS));
        assert_eq!(found.collect::<Vec<_>>(), latencies_ms);
    }

    #[test]
    fn every_operation_of_an_open_load_counts_once_the_system_has_started() {
        check(demand(Pacing::Open, 0), (2, 6), &[5, 100, 15, 105, 100]);
        check(demand(Pacing::Open, 250 * MS), (1, 3), &[15, 105, 100]);
    }

    #[test]
    fn a_request_is_served_or_gets_an_error_or_times_out() {
        let ending = |outcome, error: &str| {
            let mut run = Run { history: history([(0, "cas", 0, 5, outcome)]), ..Run::default() };
            run.history.operations[0].details_mut().error = Some(error.into());
            let one = due(&run).next().unwrap();
            [one.is_served, one.is_error(), one.is_given_up()]
        };
        assert_eq!(ending(Info, answer::DECLINED_ON_RETRY), [true, false, false]);
        assert_eq!(ending(Fail, "overloaded"), [false, true, false]);
        assert_eq!(ending(Info, "504 Gateway Timeout"), [false, true, false]);
        assert_eq!(ending(Info, answer::TIMEOUT), [false, false, true]);
        assert_eq!(ending(Fail, answer::TIMEOUT), [false, false, true]);
    }

    #[test]
    fn a_closed_pace_has_no_deadline() {
        check(demand(Pacing::Closed, 0), (3, 6), &[5, 100, 15, 105, 100]);
    }

    #[test]
    fn without_a_demand_the_history_is_all_that_is_known() {
        check(None, (4, 7), &[5, 15, 105, 500]);
    }

    #[test]
    fn a_result_with_a_backlog_keeps_its_figures() {
        let never = Unstarted { client: 0, due_ns: 600 * MS, function: "never".into(), count: 3 };
        let backlog = Some(Backlog { late: [(3, 250 * MS)].into(), unstarted: vec![never] });
        let demand = demand(Pacing::Open, 0).map(|demand| Demand { backlog, ..demand });
        check(demand.clone(), (2, 8), &[5, 100, 55, 105, 100, 400]);
        let latencies = Latencies::of(due(&run(demand))).unwrap();
        assert_eq!([25, 62, 63].map(|percent| latencies.at(percent) / MS), [55, 105, 400]);
    }
}
