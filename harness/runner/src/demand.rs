//! Compares the history of a run with the plan of its clients: when each operation was due, and which never started.

use wrack_history::fault::ResolvedFault;
use wrack_history::load::{ExplicitOperation, Pace, RetryPolicy};
use wrack_history::served::{Demand, Pacing, Patience, Unstarted};
use wrack_history::{Operation, Run, SmolStr};
use wrack_sim::client::SURGE;
use wrack_workloads::Planner;

use crate::order::Order;

/// Of the operations that never started, a result stores about this many at most.
const UNSTARTED_MAX: u64 = 20_000;
/// The fewest operations that show how long a client needs for one.
const USUAL_MIN: u64 = 3;
const MILLION: u64 = 1_000_000;

/// The demand of a run that was executed for this order.
pub(crate) fn of(order: &Order<'_>, run: &Run) -> Demand {
    let scenario = order.scenario;
    let patience = |client| match client < scenario.patience.clients {
        true => patience(&scenario.client, scenario.patience.timeout_ns),
        false => patience(&scenario.client, scenario.client.timeout_ns),
    };
    let mut demand = Demand {
        pacing: Pacing::Closed,
        clients: (0..scenario.workload.clients).map(patience).collect(),
        late: Default::default(),
        unstarted: Vec::new(),
    };
    if scenario.workload.pace == Pace::Closed {
        return demand;
    }
    let mut started = vec![Vec::new(); demand.clients.len()];
    for operation in &run.history.operations {
        started.get_mut(operation.session as usize).into_iter().for_each(|own| own.push(operation));
    }
    let plan = Plan::of(order);
    let is_too_fast = plan.slot_ns().is_some_and(|slot_ns| falls_behind(&started, run, slot_ns));
    demand.pacing = if is_too_fast { Pacing::TooFast } else { Pacing::Open };
    let (names, samples) = (
        &run.nodes[run.nodes.len() - run.clients as usize..],
        UNSTARTED_MAX / started.len() as u64,
    );
    for ((client, started), name) in (0..).zip(&started).zip(names) {
        let clock = LoadClock::of(&run.faults, name, plan.slot_ns().is_some());
        let due = |number| {
            plan.operation(client, number).map(|(ns, function)| (clock.true_ns(ns), function))
        };
        for (number, operation) in (0..).zip(started) {
            let due_ns = due(number).map(|(ns, _)| ns).filter(|ns| *ns < operation.invoke.ns);
            demand.late.extend(due_ns.map(|ns| (operation.id, ns)));
        }
        // A client stops by its own clock.
        let stops_ns = LoadClock::of(&run.faults, name, false).true_ns(run.phases.quiet_end_ns);
        let until_ns = stops_ns.min(run.phases.quiet_end_ns).min(run.phases.end_ns);
        let first = started.len() as u64;
        let end = first_not(first, |number| due(number).is_some_and(|(ns, _)| ns < until_ns));
        let step = (end - first).div_ceil(samples.max(1)).max(1);
        demand.unstarted.extend((first..end).step_by(step as usize).filter_map(|number| {
            let (due_ns, function) = due(number)?;
            Some(Unstarted { client, due_ns, function, count: step.min(end - number) })
        }));
    }
    demand
}

fn patience(policy: &RetryPolicy, timeout_ns: u64) -> Patience {
    let pause_ns = |retry: u32| {
        let ns = policy.backoff_ns.saturating_mul(1 << retry.min(32)).min(policy.backoff_max_ns);
        u128::from(ns) * u128::from(MILLION + u64::from(policy.jitter_per_million))
            / u128::from(MILLION)
    };
    // From the 32nd retry on, all pauses are equal.
    let (retries, growing) = (policy.attempts_max - 1, (policy.attempts_max - 1).min(32));
    let pauses_ns =
        (0..growing).map(pause_ns).sum::<u128>() + u128::from(retries - growing) * pause_ns(32);
    let deadline_ns = u128::from(timeout_ns) * u128::from(policy.attempts_max) + pauses_ns;
    Patience { timeout_ns, deadline_ns: deadline_ns.try_into().unwrap_or(u64::MAX) }
}

/// The first number from `from` on for which a condition no longer holds.
fn first_not(from: u64, holds: impl Fn(u64) -> bool) -> u64 {
    let (mut first, mut step) = (from, 1);
    while holds(first + step - 1) {
        (first, step) = (first + step, step * 2);
    }
    while step > 1 {
        step /= 2;
        first += if holds(first + step - 1) { step } else { 0 };
    }
    first
}

/// Whether some client needs longer for an operation than the rate gives it, both before the faults and after them.
///
/// Only the second half of each of these periods counts: a system starts slowly, and has work left after a fault.
fn falls_behind(started: &[Vec<&Operation>], run: &Run, slot_ns: u64) -> bool {
    let end_ns = run.phases.quiet_end_ns;
    let first_ns = run.faults.iter().filter_map(|fault| fault.injected_ns).min().unwrap_or(end_ns);
    let over = run.faults.iter().filter_map(|fault| fault.healed_ns.or(fault.injected_ns));
    let periods = [(0, first_ns), (over.max().unwrap_or(end_ns), end_ns)];
    started.iter().any(|operations| {
        let is_slower = periods.iter().filter_map(|&(from_ns, to_ns)| {
            let inside = operations.iter().filter(|one| one.is_ok() && one.invoke.ns >= from_ns);
            let inside =
                inside.filter(|one| (from_ns.midpoint(to_ns)..to_ns).contains(&one.complete.ns));
            let times = inside.map(|one| one.complete.ns - one.invoke.ns);
            let (count, sum_ns) =
                times.fold((0, 0), |(count, sum_ns), ns| (count + 1, sum_ns + ns));
            (count >= USUAL_MIN).then(|| sum_ns / count >= slot_ns)
        });
        is_slower.min() == Some(true)
    })
}

/// The operations that the clients are to run.
enum Plan<'a> {
    Explicit(Vec<Vec<&'a ExplicitOperation>>),
    Drawn { planner: Box<Planner>, clients: u64, most: u64, slot_ns: u64 },
}

impl<'a> Plan<'a> {
    fn of(order: &Order<'a>) -> Self {
        let workload = &order.scenario.workload;
        let Some(operations) = &order.scenario.operations else {
            let clients = u64::from(workload.clients);
            return Self::Drawn {
                planner: Box::new(crate::clients::keys::planner(order)),
                clients,
                most: workload.operations_max.unwrap_or(u64::MAX),
                slot_ns: clients * MILLION * MILLION / workload.rate_per_kilosecond,
            };
        };
        let mut own = vec![Vec::new(); workload.clients as usize];
        operations.iter().for_each(|one| own[one.client as usize].push(one));
        Self::Explicit(own)
    }

    /// The time between two operations of a client, if there is a rate.
    fn slot_ns(&self) -> Option<u64> {
        match self {
            Self::Explicit(_) => None,
            Self::Drawn { slot_ns, .. } => Some(*slot_ns),
        }
    }

    /// When the operation of a client with this number is due on its [`LoadClock`], and its function.
    fn operation(&self, client: u32, number: u64) -> Option<(u64, SmolStr)> {
        match self {
            Self::Explicit(own) => own[client as usize]
                .get(number as usize)
                .map(|one| (one.at_ns, one.function.clone())),
            Self::Drawn { planner, clients, most, .. } => {
                let is_planned =
                    number < u32::MAX.into() && number * clients + u64::from(client) < *most;
                let planned = is_planned.then(|| planner.operation(client, number as u32))?;
                Some((planned.due_ns, planned.function))
            }
        }
    }
}

/// The clock by which the operations of a client are due. Surges and drift change its speed, and a pause can stop it.
struct LoadClock(Vec<Piece>);

#[derive(Clone, Copy)]
struct Piece {
    true_ns: u64,
    load_ns: u128,
    speed_per_million: u64,
}

impl LoadClock {
    /// Explicit operations have no `rate` that a surge could raise.
    fn of(faults: &[ResolvedFault], client: &SmolStr, has_rate: bool) -> Self {
        let own = faults.iter().filter(|fault| fault.nodes.contains(client));
        let own: Vec<_> = own.filter(|fault| has_rate || fault.kind != SURGE).collect();
        let turns = own.iter().flat_map(|fault| [fault.injected_ns, fault.healed_ns]).flatten();
        let mut turns: Vec<u64> = turns.collect();
        turns.sort_unstable();
        let mut pieces = vec![Piece { true_ns: 0, load_ns: 0, speed_per_million: MILLION }];
        for true_ns in turns {
            let last = *pieces.last().expect("there is a first piece");
            let passed = u128::from(true_ns - last.true_ns) * u128::from(last.speed_per_million);
            let load_ns = last.load_ns + passed / u128::from(MILLION);
            pieces.push(Piece { true_ns, load_ns, speed_per_million: speed(&own, true_ns) });
        }
        Self(pieces)
    }

    /// The first true time at which the clock shows `load_ns`.
    fn true_ns(&self, load_ns: u64) -> u64 {
        let later = self.0.partition_point(|piece| piece.load_ns < load_ns.into());
        let piece = self.0[later.saturating_sub(1)];
        let ahead = (u128::from(load_ns) - piece.load_ns) * u128::from(MILLION);
        let ahead_ns = ahead.div_ceil(piece.speed_per_million.max(1).into());
        piece.true_ns.saturating_add(ahead_ns.try_into().unwrap_or(u64::MAX))
    }
}

/// The speed of a load clock under these faults at a time, in millionths.
fn speed(faults: &[&ResolvedFault], ns: u64) -> u64 {
    let has_passed = |time: Option<u64>| time.is_some_and(|time| time <= ns);
    let of = |kind: &'static str| {
        faults.iter().filter(move |fault| fault.kind == kind && has_passed(fault.injected_ns))
    };
    let active = |kind| of(kind).filter(|fault| !has_passed(fault.healed_ns));
    if active("pause").any(|pause| pause.settings.choice("clock").as_deref() == Some("stops")) {
        return 0;
    }
    let ppm: i64 = active("drift").filter_map(|drift| drift.settings.integer("ppm")).sum();
    // A client follows the last start or end of a surge.
    let last = of(SURGE)
        .max_by_key(|surge| surge.healed_ns.filter(|healed| *healed <= ns).or(surge.injected_ns));
    let surge = last.filter(|surge| !has_passed(surge.healed_ns));
    let multiplier = surge.and_then(|surge| surge.settings.integer("multiplier")).unwrap_or(1);
    MILLION.saturating_add_signed(ppm) * multiplier.cast_unsigned()
}

#[cfg(test)]
mod tests {
    use super::first_not;

    #[test]
    fn the_search_finds_the_first_number_that_fails() {
        for (from, end) in (0..40).flat_map(|from| (from..80).map(move |end| (from, end))) {
            assert_eq!(first_not(from, |number| number < end), end);
        }
    }
}
