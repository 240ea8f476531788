//! Outages: stretches of time in which clients wait and no operation completes.
//!
//! During an outage all operations may still end ok, because waiting clients neither fail nor send new
//! requests. A random gap between two arrivals does not turn one failed request into an outage.

use super::{Demand, Pacing, due};
use crate::answer::is_served;
use crate::duration::SECOND;
use crate::event_order::{End, in_order};
use crate::{Moment, Operation, Outcome, Run};

/// Minimum duration of an outage, however low the usual latency is.
const LEAST_NS: u64 = SECOND;

/// A stretch of time in which operations are open and none gets a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outage {
    /// The last response before the outage, or the first invocation that waits.
    pub from_ns: u64,
    /// When the outage exceeds the minimum duration and so becomes detectable.
    pub noticed_ns: u64,
    /// The first response after the outage, or the end of the workload.
    pub to_ns: u64,
    /// Operations that were waiting.
    pub operations: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    Invoked { ends: bool },
    Answered { sent_ns: u64 },
    GivenUp,
}

/// The open operations, and the time since the last response.
#[derive(Default)]
struct Waiting {
    since_ns: Option<u64>,
    /// Open operations that complete later.
    open: u64,
    /// Operations that have been open since then, including those that never complete.
    operations: u64,
    /// When the last of them was invoked.
    invoked_ns: u64,
    /// When the last of them failed.
    failed_ns: u64,
}

/// The outages of a run in order of time. None is shorter than the threshold for slow operations.
///
/// A `fail` counts as a response; a timeout (`info`) does not.
pub fn outages(run: &Run, slow_ns: Option<u64>) -> Vec<Outage> {
    without(|one| is_served(one) || one.outcome == Outcome::Fail, run, slow_ns.unwrap_or(0))
}

/// The downtime of a run, as all commands and pages report it.
///
/// Under an open load, these are the stretches of over a second in which every request that started was unsuccessful.
/// Other clients send nothing while they wait, so their requests can all succeed in the end. For them, these are the stretches
/// in which they ask and no operation ends ok, for a second and for longer than three usual operations.
pub fn time_without_service(run: &Run) -> Vec<Outage> {
    if Demand::pacing_of(run) == Some(Pacing::Open) {
        return with_only_failures(run);
    }
    let ok = run.history.operations.iter().filter(|one| one.is_ok());
    let mut times: Vec<u64> = ok.map(|one| one.complete.ns.saturating_sub(one.invoke.ns)).collect();
    let middle = times.len() / 2;
    let usual_ns = if times.is_empty() { 0 } else { *times.select_nth_unstable(middle).1 };
    let mut outages = without(is_served, run, usual_ns.saturating_mul(3));
    outages.retain(|outage| !is_one_slow_request(run, outage));
    outages
}

/// Whether only one request waited, which others had overtaken and which succeeded in the end.
fn is_one_slow_request(run: &Run, outage: &Outage) -> bool {
    let is_slow_success = |one: &Operation| {
        one.is_ok() && one.complete.ns == outage.to_ns && one.invoke.ns < outage.from_ns
    };
    outage.operations == 1 && run.history.operations.iter().any(is_slow_success)
}

fn with_only_failures(run: &Run) -> Vec<Outage> {
    let counted = due(run).filter(|one| one.is_counted);
    let mut requests = Vec::from_iter(counted.map(|one| (one.at_ns, one.is_served)));
    requests.sort_unstable();
    let last_ns = requests.last().map(|(ns, _)| *ns);
    let outage = |failed: &[(u64, bool)]| {
        let ((from_ns, _), (to_ns, _)) = (*failed.first()?, *failed.last()?);
        let noticed_ns = from_ns.saturating_add(LEAST_NS);
        let end_ns =
            if Some(to_ns) == last_ns { run.phases.quiet_end_ns.max(to_ns) } else { to_ns };
        let outage = Outage { from_ns, noticed_ns, to_ns: end_ns, operations: failed.len() as u64 };
        (to_ns > noticed_ns).then_some(outage)
    };
    requests.split(|(_, is_served)| *is_served).filter_map(outage).collect()
}

fn without(is_response: fn(&Operation) -> bool, run: &Run, least_ns: u64) -> Vec<Outage> {
    let least_ns = least_ns.max(LEAST_NS);
    let mut last_ns = 0;
    let mut waiting = Waiting::default();
    let mut outages = Vec::new();
    for (moment, change) in changes(run, is_response) {
        last_ns = moment.ns;
        if let Change::Answered { sent_ns } = change {
            outages
                .extend(waiting.outage(waiting.until_ns(sent_ns, moment.ns, least_ns), least_ns));
        }
        waiting.take(moment.ns, change);
    }
    let is_single_error = waiting.operations == 1
        && waiting.failed_ns.checked_sub(waiting.invoked_ns).is_some_and(|ns| ns <= least_ns);
    if !is_single_error {
        outages.extend(waiting.outage(last_ns.max(run.phases.quiet_end_ns), least_ns));
    }
    outages
}

/// All invocations and completions until the workload ends, in order.
fn changes(
    run: &Run,
    is_response: fn(&Operation) -> bool,
) -> impl Iterator<Item = (Moment, Change)> {
    let end_ns = Some(run.phases.quiet_end_ns).filter(|ns| *ns > 0).unwrap_or(u64::MAX);
    let events = in_order(&run.history.operations, |moment| (moment.ns, moment.index));
    let changes = events.map(move |(operation, end)| {
        let change = match end {
            End::Invocation => Change::Invoked { ends: operation.complete != Moment::NEVER },
            End::Completion if is_response(operation) => {
                Change::Answered { sent_ns: operation.invoke.ns }
            }
            End::Completion => Change::GivenUp,
        };
        (end.moment(operation), change)
    });
    changes.take_while(move |(moment, _)| moment.ns < end_ns)
}

impl Waiting {
    /// Until when the service is known to have been down, if a request from `sent_ns` is answered now.
    fn until_ns(&self, sent_ns: u64, now_ns: u64, least_ns: u64) -> u64 {
        let is_prompt = now_ns.saturating_sub(sent_ns) < least_ns;
        let is_alone = self.open == 1 && sent_ns >= self.failed_ns;
        let has_overtaken_one = self.operations == 2 && sent_ns == self.invoked_ns;
        if is_prompt && (is_alone || has_overtaken_one) { self.failed_ns } else { now_ns }
    }

    fn outage(&self, to_ns: u64, least_ns: u64) -> Option<Outage> {
        let from_ns = self.since_ns?;
        let noticed_ns = from_ns.saturating_add(least_ns);
        let outage = Outage { from_ns, noticed_ns, to_ns, operations: self.operations };
        (to_ns > noticed_ns).then_some(outage)
    }

    fn take(&mut self, ns: u64, change: Change) {
        match change {
            Change::Invoked { ends } => {
                self.since_ns.get_or_insert(ns);
                self.invoked_ns = ns;
                self.operations += 1;
                self.open += u64::from(ends);
            }
            Change::GivenUp => {
                self.open = self.open.saturating_sub(1);
                self.failed_ns = ns;
            }
            Change::Answered { .. } => {
                self.open = self.open.saturating_sub(1);
                self.operations = self.open;
                self.since_ns = (self.open > 0).then_some(ns);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::served::Patience;
    use crate::served::testing::{NEVER, Row, history};

    /// Operations as start, end and outcome, in tenths of a second; outages as start, end and count.
    fn check(operations: &[(u64, Option<u64>, Outcome)], expected: &[(u64, u64, u64)]) {
        const TENTH: u64 = SECOND / 10;
        let row = |(client, (from, to, outcome)): (u32, &(u64, Option<u64>, Outcome))| {
            (client, "read", from * 100, to.map_or(NEVER, |to| to * 100), *outcome)
        };
        let run = Run { history: history((0..).zip(operations).map(row)), ..Run::default() };
        let found = outages(&run, None);
        let found: Vec<_> = found
            .iter()
            .map(|one| (one.from_ns / TENTH, one.to_ns / TENTH, one.operations))
            .collect();
        assert_eq!(found, expected);
    }

    #[test]
    fn an_outage_is_found_although_every_operation_ends_ok() {
        let (ok, fail) = (Outcome::Ok, Outcome::Fail);
        check(&[(0, Some(1), ok), (2, Some(90), ok), (3, Some(91), ok)], &[(2, 90, 2)]);
        check(&[(2, Some(90), ok), (3, Some(9), fail)], &[(9, 90, 1)]);
    }

    #[test]
    fn under_an_open_load_downtime_goes_by_when_requests_started() {
        let downtime = |rows: Vec<Row>| {
            let clients = vec![Patience { timeout_ns: 9 * SECOND, deadline_ns: 9 * SECOND }];
            let demand = Demand { pacing: Pacing::Open, clients, from_ns: 0, backlog: None };
            let run =
                Run { history: history(rows), demand: Some(demand), clients: 1, ..Run::default() };
            Vec::from_iter(
                time_without_service(&run)
                    .iter()
                    .map(|one| (one.from_ns / SECOND, one.to_ns / SECOND)),
            )
        };
        let request =
            |second: u64, ms, outcome| (0, "read", second * 1_000, second * 1_000 + ms, outcome);
        let slow = (0..8).map(|second| request(second, 4_000, Outcome::Ok));
        assert_eq!(downtime(slow.collect()), []);
        // The late answer to the first request does not split the outage.
        let failed = (1..7).map(|second| request(second, 10, Outcome::Fail));
        let served = [request(0, 3_500, Outcome::Ok), request(7, 10, Outcome::Ok)];
        assert_eq!(downtime(failed.chain(served).collect()), [(1, 6)]);
    }

    #[test]
    fn an_idle_period_is_no_outage() {
        check(&[(0, Some(1), Outcome::Ok), (50, Some(51), Outcome::Ok)], &[]);
        check(&[(0, Some(1), Outcome::Info), (50, Some(51), Outcome::Ok)], &[]);
        check(&[(0, Some(20), Outcome::Info), (15, Some(16), Outcome::Ok)], &[]);
        check(&[], &[]);
    }

    #[test]
    fn a_timeout_is_no_response_and_an_outage_may_last_to_the_end() {
        let info = Outcome::Info;
        check(&[(0, Some(6), info), (7, Some(13), info), (14, None, info)], &[(0, 14, 3)]);
    }
}
