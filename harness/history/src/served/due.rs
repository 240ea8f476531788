//! The operations of a run, each from the moment at which it was due.
//!
//! ```text
//! due       ×     ×     ×     ×     ×     ×  │ end
//! client    ×━ok  ×━━━━━━━━━━━━━━━ok━ok━━━━━━━━━━     the last two never start
//! ```
//! A client that waits sends nothing. Measured from their invocations, the operations behind it would look quick, and an
//! outage would cost one operation for each client. Checkers do not use these times.
//!
//! Source: Tene, "How NOT to Measure Latency", on coordinated omission; wrk2.

use smol_str::SmolStr;

use super::{Demand, Pacing, Patience};
use crate::duration::SECOND;
use crate::{Moment, Operation, Run};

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
    /// The operation in the history; `None` if it never started.
    pub operation: Option<&'a Operation>,
    /// The number of operations that it stands for.
    pub count: u64,
    /// Whether it ended ok within the deadline of its client.
    pub is_served: bool,
    /// Whether availability counts it: its deadline lies before the end of the workload.
    pub is_counted: bool,
    /// The time that it waited. `None` if it failed within a timeout and a second: errors must not make a service look quick.
    pub latency_ns: Option<u64>,
}

/// The operations of the workload: first those that started, in order, and then the others.
///
/// Without a [`Demand`], each operation of the history was due when it was invoked, and has no deadline.
pub fn due(run: &Run) -> impl Iterator<Item = Due<'_>> {
    let terms = Terms { demand: Demand::of(run), end_ns: run.phases.quiet_end_ns };
    let unstarted = terms.demand.iter().flat_map(|demand| &demand.unstarted).filter_map(|one| {
        let due = terms.judge(one.client, &one.function, (one.due_ns, terms.end_ns), None)?;
        // One that was due a moment before the end shows nothing.
        due.latency_ns.map(|_| Due { count: one.count, ..due })
    });
    let unstarted: Vec<_> = unstarted.collect();
    let started = run.history.operations.iter().filter_map(move |one| {
        let late = terms.demand.as_ref().and_then(|demand| demand.late.get(&one.id));
        let end = if one.complete == Moment::NEVER { one.invoke } else { one.complete };
        let span = (late.copied().unwrap_or(one.invoke.ns), end.ns);
        terms.judge(one.session, &one.function, span, Some(one))
    });
    started.chain(unstarted)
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
        let wanted = (all * percent).div_ceil(100);
        self.ranked[self.ranked.partition_point(|(_, rank)| *rank < wanted)].0
    }
}

struct Terms {
    demand: Option<Demand>,
    end_ns: u64,
}

impl Terms {
    /// `None` if the client is no part of the workload.
    fn judge<'a>(
        &self,
        client: u32,
        function: &SmolStr,
        (at_ns, until_ns): (u64, u64),
        operation: Option<&'a Operation>,
    ) -> Option<Due<'a>> {
        let waited_ns = until_ns.saturating_sub(at_ns);
        let is_ok = operation.is_some_and(|one| one.is_ok() && one.complete != Moment::NEVER);
        let (mut is_served, mut is_counted, mut has_latency) = (is_ok, true, is_ok);
        if let Some(Demand { pacing, clients, .. }) = &self.demand {
            let Patience { timeout_ns, deadline_ns } = *clients.get(client as usize)?;
            has_latency |= waited_ns >= timeout_ns.min(SECOND);
            if *pacing != Pacing::Closed {
                is_served &= waited_ns <= deadline_ns;
                is_counted = at_ns.saturating_add(deadline_ns) <= self.end_ns;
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
    use crate::FactRecord;
    use crate::Outcome::{Fail, Info, Ok};
    use crate::duration::MILLISECOND as MS;
    use crate::served::Unstarted;
    use crate::served::testing::history;

    /// A run of a second. The client waits 50 ms for an attempt, and 100 ms in all.
    fn run(pacing: Option<Pacing>) -> Run {
        let mut run = Run::default();
        run.phases.quiet_end_ns = 1_000 * MS;
        run.history = history([
            (0, "quick", 0, 5, Ok),
            (0, "refused", 100, 102, Fail),
            (0, "timed out", 200, 300, Info),
            (0, "behind it", 300, 305, Ok),
            (0, "too late", 305, 400, Ok),
            (0, "near the end", 950, 955, Ok),
            (1, "final read", 2_000, 2_500, Ok),
        ]);
        let is_open = pacing == Some(Pacing::Open);
        let late = [(3, 250 * MS), (4, 260 * MS)].into_iter().filter(|_| is_open);
        let never = Unstarted { client: 0, due_ns: 600 * MS, function: "never".into(), count: 3 };
        let demand = pacing.map(|pacing| Demand {
            pacing,
            clients: vec![Patience { timeout_ns: 50 * MS, deadline_ns: 100 * MS }],
            late: late.collect(),
            unstarted: is_open.then_some(never).into_iter().collect(),
        });
        run.facts.extend(demand.map(|one| FactRecord { ns: 0, node: 0, fact: one.into() }));
        run
    }

    fn check(pacing: Option<Pacing>, served: (u64, u64), latencies_ms: &[(u64, u64)]) {
        let run = run(pacing);
        assert_eq!(availability(due(&run)), served);
        let found = due(&run).filter_map(|one| Some((one.latency_ns? / MS, one.count)));
        assert_eq!(found.collect::<Vec<_>>(), latencies_ms);
    }

    #[test]
    fn with_an_open_pace_waiting_is_latency_and_not_starting_is_failure() {
        let latencies = [(5, 1), (100, 1), (55, 1), (140, 1), (5, 1), (400, 3)];
        check(Some(Pacing::Open), (2, 8), &latencies);
    }

    #[test]
    fn a_sample_weighs_as_much_as_the_operations_that_it_stands_for() {
        let latencies = Latencies::of(due(&run(Some(Pacing::Open)))).unwrap();
        assert_eq!([25, 50, 62, 63].map(|percent| latencies.at(percent) / MS), [5, 100, 140, 400]);
    }

    #[test]
    fn with_a_closed_pace_an_operation_is_due_when_it_starts() {
        check(Some(Pacing::Closed), (4, 6), &[(5, 1), (100, 1), (5, 1), (95, 1), (5, 1)]);
    }

    #[test]
    fn without_a_demand_the_history_is_all_that_is_known() {
        check(None, (5, 7), &[(5, 1), (5, 1), (95, 1), (5, 1), (500, 1)]);
    }
}
