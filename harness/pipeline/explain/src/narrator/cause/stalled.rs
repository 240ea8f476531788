//! Finds the stall of a thread that opened a race between two operations.
//!
//! ```text
//! held   ├── read ──┤ stall ├── write ──┤
//! rival               ├───┤
//! ```
//! Only times tie a stall to an operation. So the run is repeated without stalls from that one on.

use std::cmp::Reverse;
use std::ops::Range;

use wrack_history::duration::MICROSECOND;
use wrack_history::event::{Stall, StallPoint};
use wrack_history::sort::OrderBy;
use wrack_history::{NodeIndex, Operation};

use super::bisection::{self, Logged, NeededStall};
use super::context::AnomalyContext;
use super::rerun::{Runner, Seen, Trial};
use super::stop::Stop;
use crate::narrator::observed::Answer;

/// The number of stalls that are tested.
const TRIALS_MAX: usize = 3;
/// An answer that is sent so soon after a stall at a system call was complete before it.
const ANSWER_NS: u64 = MICROSECOND;

#[derive(Clone, Copy)]
pub(super) struct Race<'a> {
    pub node: NodeIndex,
    pub ns: u64,
    pub length_ns: u64,
    pub stall: Stalled<'a>,
    /// The operation that was open throughout the stall, and one that went on meanwhile.
    pub held: Served<'a>,
    pub rival: Served<'a>,
    /// What remains of the anomaly without the stall; `None` if that was not tested.
    pub without: Option<Seen>,
}

/// What held the thread back.
#[derive(Clone, Copy)]
pub(super) enum Stalled<'a> {
    Scheduler(&'a Stall),
    Failpoint(Stop<'a>),
}

#[derive(Clone, Copy)]
pub(super) struct Served<'a> {
    pub operation: &'a Operation,
    pub by: Answer,
    pub is_named: bool,
    is_change: bool,
}

/// The race of an anomaly, and the stall that it needs if the run has stalls in memory.
pub(super) fn find<'a>(
    context: &AnomalyContext<'a>,
    run: Runner<'_>,
) -> (Option<Race<'a>>, Option<NeededStall<'a>>) {
    let stalls = bisection::stalls(context);
    let first_ns = stalls.iter().flatten().next().map(|first| first.ns);
    let Some(needed) = stalls.and_then(|stalls| bisection::find(context, &stalls, run)) else {
        return (by_times(context, first_ns, run), None);
    };
    let has_operations = !context.is_outage() && needed.last_ns.is_none();
    let race = around(context, needed.logged).filter(|race| {
        has_operations && (context.is_of_timing() || race.is_over_before_the_faults(context))
    });
    (race.map(|race| Race { without: Some(Seen::Nothing), ..race }), Some(needed))
}

/// Whether two operations on one key have overlapped during a stall in memory, and the anomaly names one.
pub(super) fn is_suspect<'a>(context: &AnomalyContext<'a>, logged: Logged<'a>) -> bool {
    logged.is_in_memory()
        && around(context, logged).is_some_and(|race| race.has_one_key() && race.named_count() > 0)
}

fn around<'a>(
    context: &AnomalyContext<'a>,
    Logged { node, ns, stall }: Logged<'a>,
) -> Option<Race<'a>> {
    during(context, node, ns..ns + stall.length_ns, Stalled::Scheduler(stall))
}

/// `first_ns` is the time of the first stall, if a bisection has tried the run without any.
fn by_times<'a>(
    context: &AnomalyContext<'a>,
    first_ns: Option<u64>,
    run: Runner<'_>,
) -> Option<Race<'a>> {
    if context.is_outage() || !context.is_of_timing() {
        return None;
    }
    let until_ns = context.named.iter().map(|one| one.complete.ns).max()?;
    let at_failpoint = context.stops(0..=until_ns).rev().find_map(|stop| {
        during(
            context,
            stop.node,
            stop.ns..stop.ns + context.stall_ns(stop)?,
            Stalled::Failpoint(stop),
        )
    });
    if at_failpoint.is_some() {
        return at_failpoint;
    }
    let earlier = context.timeline.trace.logs.iter().filter(|line| line.ns <= until_ns);
    let mut races = Vec::from_iter(earlier.filter_map(|line| {
        around(context, Logged { node: line.node, ns: line.ns, stall: line.stall()? })
    }));
    races.order_by(|race| Reverse((race.has_one_key(), race.ns)));
    races.truncate(TRIALS_MAX);
    let until = |ns| Trial { stalls_until_ns: Some(ns), ..Trial::whole(context.timeline.run) };
    // If the guarantee breaks without any stall, a trial in which it holds is chance, and says nothing for an unlikely race.
    if first_ns.and_then(|ns| run(&until(ns))) >= Some(Seen::Elsewhere) {
        races.retain(Race::is_likely);
    }
    races.into_iter().find_map(|race| {
        let without = run(&until(race.ns));
        let is_needed = match without {
            Some(Seen::Nothing) => true,
            Some(Seen::Like | Seen::Same) => false,
            _ => race.is_likely(),
        };
        is_needed.then_some(Race { without, ..race })
    })
}

/// The two operations around a stall that have most to do with the anomaly.
fn during<'a>(
    context: &AnomalyContext<'a>,
    node: NodeIndex,
    time: Range<u64>,
    stall: Stalled<'a>,
) -> Option<Race<'a>> {
    let (ns, end_ns, length_ns) = (time.start, time.end, time.end - time.start);
    let open = open(context, ns, end_ns);
    let answer_ns = match stall {
        Stalled::Scheduler(Stall { point: StallPoint::InMemory { .. }, .. }) => 0,
        _ => ANSWER_NS,
    };
    let held = open.iter().filter(|it| it.by.asked_ns <= ns && end_ns + answer_ns < it.by.sent_ns);
    let races = held.flat_map(|&held| {
        let rivals = open.iter().filter(move |other| other.operation.id != held.operation.id);
        rivals.map(move |&rival| Race { node, ns, length_ns, stall, held, rival, without: None })
    });
    races.filter(|race| race.can_explain(context)).max_by_key(|race| {
        let Race { held, rival, .. } = race;
        let is_within = ns <= rival.by.asked_ns && rival.by.sent_ns <= end_ns;
        let are_changes = held.is_change && rival.is_change;
        let nearness = Reverse((ns - held.by.asked_ns, rival.by.sent_ns));
        (race.has_one_key(), are_changes, race.named_count(), is_within, nearness)
    })
}

/// The successful operations that members had at some time within a span.
fn open<'a>(context: &AnomalyContext<'a>, from_ns: u64, to_ns: u64) -> Vec<Served<'a>> {
    let all = context.timeline.run.history.operations.iter();
    let open = all.filter(|one| one.is_ok() && one.invoke.ns < to_ns && from_ns < one.complete.ns);
    let served = |operation: &'a Operation| {
        let by = context.timeline.served(operation)?;
        let is_named = context.anomaly.operations.contains(&operation.id);
        let is_change = !context.only_reads(operation) && operation.result != false.into();
        (by.asked_ns < to_ns && from_ns < by.sent_ns).then_some(Served {
            operation,
            by,
            is_named,
            is_change,
        })
    };
    open.filter_map(served).collect()
}

impl Race<'_> {
    /// One of the two is a change, and the anomaly names one. A wrong total does not show which changes it lacks, so any
    /// two of its key can explain that.
    fn can_explain(&self, context: &AnomalyContext<'_>) -> bool {
        let Self { held, rival, .. } = self;
        let is_of_key = |one: &Served<'_>| {
            one.is_change
                && context.anomaly.key.as_ref().is_none_or(|key| *key == one.operation.key)
        };
        let is_total = context.changes.iter().all(|one| one.function == "increment");
        rival.is_change && self.named_count() > 0
            || held.is_change && rival.is_named
            || is_total && is_of_key(held) && is_of_key(rival)
    }

    /// Whether two changes of one key had both been answered before any needed fault struck, and no disk lost data.
    /// Such faults only expose the race, for example by stopping the writes that would have covered it up.
    fn is_over_before_the_faults(&self, context: &AnomalyContext<'_>) -> bool {
        let end_ns = self.held.by.sent_ns.max(self.rival.by.sent_ns);
        let are_later = context.needed().all(|(at, fault)| {
            let Some(stop) = context.stops(0..=u64::MAX).find(|stop| stop.fault == at) else {
                return fault.injected_ns > Some(end_ns);
            };
            let keeps_data = context.confirmed.is_crash_enough
                || context.timeline.taken_back(stop.node, stop.ns).is_empty();
            stop.ns > end_ns && keeps_data
        });
        let are_changes = self.held.is_change && self.rival.is_change;
        context.is_tested && are_later && are_changes && self.is_likely()
    }

    fn is_likely(&self) -> bool {
        self.is_long() && self.has_one_key() && self.named_count() > 0
    }

    fn named_count(&self) -> usize {
        usize::from(self.held.is_named) + usize::from(self.rival.is_named)
    }

    fn has_one_key(&self) -> bool {
        self.held.operation.key == self.rival.operation.key
    }

    /// Whether the stall accounts for most of the time of the held operation.
    fn is_long(&self) -> bool {
        2 * self.length_ns >= self.held.by.sent_ns - self.held.by.asked_ns
    }
}
