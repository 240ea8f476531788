//! The faults that can have led to an anomaly, and how likely the record makes each of them.
//!
//! It only decides what is tried first, for a cause and by the shrinker. Nothing is told because of it.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use wrack_history::duration::SECOND;
use wrack_history::event::{LogEntry, LogLine};
use wrack_history::fault::ResolvedFault;
use wrack_history::sort::OrderBy;
use wrack_history::stack::Hit;
use wrack_history::{Anomaly, FaultKind, NodeIndex, Operation, Run};
use wrack_plain_text::trail;
use wrack_runner::fault_profile::{self, Data, FaultProfile, StopTime};
use wrack_scenario::system::ROLLBACK;

use super::identity::first_harm;
use super::stop::Stop;
use super::test_runs;
use crate::narrator::{Timeline, named, time_of};

/// A fault that acted before an anomaly showed.
#[derive(Clone, Copy, Debug)]
pub struct Suspect {
    /// Its place in [`Run::faults`].
    pub fault: usize,
    /// When it most likely did the harm: the time of one of its stops, or else its beginning.
    pub harm_ns: u64,
    /// How strongly the record points to the fault.
    pub likelihood: Likelihood,
}

/// The signs against a fault, the strongest first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Likelihood {
    /// Wrack cannot see all that a fault does to a real program, so a fault without an effect may still have acted.
    pub has_effect: bool,
    /// It acted between the first change of the anomaly and the moment when that showed, or was over only just before.
    pub is_near: bool,
    /// It took data from a disk that was read afterwards, cut a write short, or crashed a member after a failed sync.
    pub is_lossy: bool,
    /// It failed a write or a sync on the path of the anomaly.
    pub has_failed_call: bool,
    /// It concerns a node of the anomaly.
    pub is_aimed: bool,
    /// It stopped a node, cut one off, or ran a command of the system file, which can do either.
    pub is_stop: bool,
    /// The time from it to that change, or else to that moment.
    pub distance_ns: Reverse<u64>,
}

/// The suspects of an anomaly, in the order in which they first acted.
pub fn find_all(timeline: &Timeline<'_>, anomaly: &Anomaly) -> Vec<Suspect> {
    let faults = &timeline.run.faults;
    let reach = Reach::new(timeline, &first_harm(anomaly, timeline.run));
    let stops = Stop::of_run(timeline);
    let suspect = |(at, fault): (usize, &ResolvedFault)| {
        let own = Vec::from_iter(stops.iter().copied().filter(|stop| stop.fault == at));
        let first_ns = match FaultProfile::of_kind(&fault.kind).stop_time() {
            // A trap does nothing until it triggers.
            Some(StopTime::AtFailpoint) => {
                own.first().map(|it| it.ns).or(fault.effect_span_ns.map(|it| it.0))
            }
            _ => fault.injected_ns,
        };
        let first_ns = first_ns.filter(|ns| *ns <= reach.until_ns)?;
        let stop = reach.decisive(timeline, &own);
        let harm_ns = stop.map_or(first_ns, |stop| stop.ns);
        let likelihood = reach.likelihood(timeline, fault, (harm_ns, stop));
        Some((first_ns, Suspect { fault: at, harm_ns, likelihood }))
    };
    let mut all = Vec::from_iter(faults.iter().enumerate().filter_map(suspect));
    all.order_by(|(first_ns, _)| *first_ns);
    all.into_iter().map(|(_, suspect)| suspect).collect()
}

/// The operations of an anomaly that change something; of several that were lost independently, only the first.
pub fn changes<'a>(run: &'a Run, anomaly: &Anomaly) -> Vec<&'a Operation> {
    let is_outage = wrack_checkers::profile(&anomaly.code).is_liveness;
    named(run, &first_harm(anomaly, run))
        .filter(|one| !is_outage && !run.functions.only_reads(one))
        .collect()
}

/// The other anomalies of the guarantee that are not this one at another moment: a power failure lost data between
/// their last change and that of this one, so it can have lost only one of the two.
pub(super) fn separate<'a>(timeline: &Timeline<'a>, anomaly: &Anomaly) -> Vec<&'a Anomaly> {
    let run = timeline.run;
    let change_ns = |one| changes(run, one).iter().map(|change| change.invoke.ns).max();
    let Some(own_ns) = change_ns(anomaly) else { return Vec::new() };
    let mut losses = Stop::of_run(timeline);
    losses.retain(|stop| is_lossy(timeline, *stop));
    let is_apart = |ns: u64| losses.iter().any(|loss| (ns <= loss.ns) != (own_ns <= loss.ns));
    let others = run.anomalies().filter(|other| other.code == anomaly.code);
    others.filter(|other| change_ns(other).is_some_and(is_apart)).collect()
}

/// When the system last worked, if the anomaly is that it never recovered from the faults.
pub(super) fn last_worked_ns(run: &Run, anomaly: &Anomaly) -> Option<u64> {
    if wrack_checkers::profile(&anomaly.code).is_liveness {
        let served = run.history.operations.iter().filter(|one| one.is_ok());
        return Some(served.map(|one| one.invoke.ns).max().unwrap_or(0));
    }
    let failed = test_runs::of_anomaly(run, anomaly).filter(|failed| failed.is_after_faults)?;
    Some(test_runs::last_pass_before(run, failed).map_or(0, |passed_ns| *passed_ns.start()))
}

/// The index of the most likely one.
pub fn likeliest(suspects: &[Suspect]) -> Option<usize> {
    (0..suspects.len()).max_by_key(|at| suspects[*at].likelihood)
}

/// The time and the nodes in which an anomaly has developed.
pub(super) struct Reach {
    /// When its first change began, or the first message with its value was sent.
    from_ns: Option<u64>,
    /// When the tests last passed, if one of them failed during the faults. An earlier fault may only have moved the test runs.
    passed_ns: Option<u64>,
    /// No later fault can have led to it.
    pub until_ns: u64,
    nodes: BTreeSet<NodeIndex>,
    /// When each of its changes was in flight.
    changes_ns: Vec<RangeInclusive<u64>>,
}

impl Reach {
    pub fn new(timeline: &Timeline<'_>, anomaly: &Anomaly) -> Self {
        let (run, named) = (timeline.run, named(timeline.run, anomaly));
        let is_outage = wrack_checkers::profile(&anomaly.code).is_liveness;
        let changes = changes(run, anomaly).into_iter();
        let changes_ns = changes.clone().map(|one| one.invoke.ns..=one.complete.ns).collect();
        let trail = trail::of(run, anomaly);
        let begins = changes.map(|one| one.invoke.ns).chain(trail.iter().map(|(one, _)| one.ns));
        // What is left undone is dated by its operation, and only the end of the run shows it.
        let has_seen =
            |one: &Operation| is_outage || run.functions.only_reads(one) || !one.result.is_nil();
        let is_undone = named.clone().next().is_some() && !named.clone().any(has_seen);
        let completed = named.clone().filter(|one| one.is_ok()).map(|one| one.complete.ns);
        let until_ns = completed.fold(time_of(run, anomaly), u64::max);
        // A hang is dated by the end of the wait for its answer.
        let hung = named.clone().find(|one| is_outage && timeline.unanswered(one).is_some());
        let until_ns = hung.map_or(until_ns, |one| one.complete.ns.min(until_ns));
        let serving = named.filter_map(|one| Some(timeline.served(one)?.node));
        let ends = trail.iter().flat_map(|(sent, one)| one.to.into_iter().chain([sent.node]));
        let failed = test_runs::of_anomaly(run, anomaly).filter(|failed| !failed.is_after_faults);
        let passed = failed.and_then(|failed| test_runs::last_pass_before(run, failed));
        Self {
            from_ns: begins.min(),
            passed_ns: passed.map(|passed_ns| *passed_ns.end()),
            until_ns: if is_undone { run.phases.end_ns } else { until_ns },
            nodes: serving.chain(ends).chain(anomaly.nodes.iter().copied()).collect(),
            changes_ns,
        }
    }

    /// Whether a fault failed a write or a sync on the path of the anomaly.
    pub(crate) fn has_failed_call(&self, timeline: &Timeline<'_>, fault: &ResolvedFault) -> bool {
        timeline.failed_calls(fault).any(|call| self.is_on_path(timeline, call))
    }

    /// Whether a member of the anomaly made a call before it. A failed test names no member, so any member counts then.
    pub(crate) fn is_earlier_call(&self, timeline: &Timeline<'_>, call: &LogLine) -> bool {
        let has_members = self.nodes.iter().any(|node| timeline.is_server(*node));
        call.ns <= self.until_ns && (self.nodes.contains(&call.node) || !has_members)
    }

    /// Whether a member of the anomaly made a call during one of its changes, or later but before it had synced that change.
    pub(crate) fn is_on_path(&self, timeline: &Timeline<'_>, call: &LogLine) -> bool {
        let concerns = |change_ns: &RangeInclusive<u64>| {
            change_ns.contains(&call.ns)
                || *change_ns.end() < call.ns
                    && !timeline.has_synced(call.node, *change_ns.start()..=call.ns)
        };
        self.nodes.contains(&call.node)
            && call.ns <= self.until_ns
            && self.changes_ns.iter().any(concerns)
    }

    /// After a failed sync, a member may have a change only in its memory, so that any crash loses the change.
    fn is_crash_after_failed_sync(&self, timeline: &Timeline<'_>, stop: Stop<'_>) -> bool {
        let is_earlier_failure = |line: &&LogLine| {
            matches!(line.entry, LogEntry::FailedSync(_))
                && line.node == stop.node
                && line.ns <= stop.ns
        };
        let mut failures = timeline.trace.logs.iter().filter(is_earlier_failure);
        stop.is_crash() && failures.any(|line| self.is_on_path(timeline, line))
    }

    /// The stop of a fault that most likely did the harm.
    pub fn decisive<'a>(&self, timeline: &Timeline<'_>, stops: &[Stop<'a>]) -> Option<Stop<'a>> {
        let earlier = stops.iter().copied().filter(|stop| stop.ns <= self.until_ns);
        earlier.max_by_key(|stop| {
            let is_later = self.from_ns.is_none_or(|ns| ns <= stop.ns);
            let is_aimed = self.nodes.contains(&stop.node);
            (is_later, is_lossy(timeline, *stop), is_aimed, self.distance_ns(stop.ns))
        })
    }

    /// How much a member that a fault hit has to do with the anomaly.
    pub(crate) fn involvement(
        &self,
        timeline: &Timeline<'_>,
        fault: usize,
        node: NodeIndex,
    ) -> [bool; 2] {
        let mut stops = Stop::all(timeline, &[fault]).into_iter();
        [self.nodes.contains(&node), stops.any(|it| it.node == node && is_lossy(timeline, it))]
    }

    fn likelihood(
        &self,
        timeline: &Timeline<'_>,
        fault: &ResolvedFault,
        (harm_ns, stop): (u64, Option<Stop<'_>>),
    ) -> Likelihood {
        let is_its = |node: &NodeIndex| match stop {
            Some(stop) => stop.node == *node,
            None => fault.nodes.contains(&timeline.run.nodes[usize::from(*node)]),
        };
        let is_damage = FaultProfile::of_kind(&fault.kind).data == Data::Damaged;
        let has_cut = timeline.short_writes(fault).any(|(_, write)| write.written > 0);
        let loses_data =
            |stop| is_lossy(timeline, stop) || self.is_crash_after_failed_sync(timeline, stop);
        let is_lossy = is_damage || has_cut || stop.is_some_and(loses_data);
        let over_ns = match (stop, fault.settings.duration("down")) {
            // The new version stays after the heal.
            _ if fault.settings.flag(ROLLBACK) == Some(false) => Some(u64::MAX),
            // What was lost before a change began is not that change.
            (Some(_), _) if is_lossy && self.from_ns > Some(harm_ns) => None,
            (Some(_), Some(down_ns)) if fault.kind != FaultKind::Deploy => Some(harm_ns + down_ns),
            _ => Some(fault.healed_ns.unwrap_or(u64::MAX)),
        };
        let is_commanded = fault_profile::is_described(&fault.settings);
        Likelihood {
            has_effect: fault.effect > 0,
            is_near: over_ns.is_some_and(|ns| self.overlaps(harm_ns..=ns)),
            is_lossy,
            has_failed_call: self.has_failed_call(timeline, fault),
            is_aimed: fault.nodes.is_empty() && stop.is_none() || self.nodes.iter().any(is_its),
            is_stop: stop.is_some() || fault.kind == FaultKind::Partition || is_commanded,
            distance_ns: self.distance_ns(harm_ns),
        }
    }

    fn overlaps(&self, time: RangeInclusive<u64>) -> bool {
        self.from_ns.or(self.passed_ns).is_none_or(|ns| ns <= time.end().saturating_add(SECOND / 2))
    }

    fn distance_ns(&self, ns: u64) -> Reverse<u64> {
        Reverse(self.from_ns.unwrap_or(self.until_ns).abs_diff(ns))
    }
}

/// Without a trace, each power failure counts.
fn is_lossy(timeline: &Timeline<'_>, stop: Stop<'_>) -> bool {
    let is_known = !timeline.trace.events.is_empty();
    stop.hit == Hit::PowerFailure
        && !(is_known && timeline.taken_back(stop.node, stop.ns).iter().all(|it| it.read.is_none()))
}
