//! Service over time: the requests of the load in the order in which they were sent, and how each one fared.
//!
//! Recovery, failover time and collapses are all stretches of this one series. The series counts requests rather than
//! seconds, so a gap between two arrivals is not an outage. Final reads are not part of it.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::action::{ActionKind, is_action_id};
use crate::answer::{is_served, measurable};
use crate::duration::{MILLISECOND, SECOND};
use crate::fault::ResolvedFault;
use crate::{History, Moment, Operation, Run};

/// A request is slow if it takes this many times the median of its function before the first fault.
const SLOW_FACTOR: u64 = 5;
/// Users notice a slow request that also takes this much longer than the median.
const NOTICEABLE_NS: u64 = 100 * MILLISECOND;
/// A request may be too slow for some users if it takes this many times the median, and [`DOUBTFUL_NS`] more.
const DOUBTFUL_FACTOR: u64 = 2;
const DOUBTFUL_NS: u64 = 10 * MILLISECOND;
/// A slow request has stalled once it has waited this long.
const STALL_NS: u64 = SECOND;
/// With fewer requests before the first fault, a function's median comes from the whole run.
pub(super) const MEDIAN_SAMPLES_MIN: usize = 10;

/// The requests of a run, and the faults that may have affected them.
pub struct Service<'a> {
    /// In order of invocation.
    pub(super) requests: Vec<Request<'a>>,
    /// In order of injection.
    pub(super) faults: Vec<Fault>,
    /// From the first successful response until the first fault.
    normal: Range<u64>,
    /// The usual latency of each function.
    medians_ns: Vec<u64>,
    /// When the load ended.
    pub(super) end_ns: u64,
}

#[derive(Clone, Copy)]
pub(super) struct Request<'a> {
    pub operation: &'a Operation,
    pub client: u32,
    /// A number for the name of its function.
    pub function: u32,
    pub sent_ns: u64,
    pub ended_ns: u64,
    pub grade: Grade,
}

/// How a request fared, from best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Grade {
    Prompt,
    Slow,
    /// So slow that the service has not recovered while this lasts.
    Degraded,
    Stalled,
    Failed,
}

#[derive(Clone, Copy)]
pub(super) struct Fault {
    pub injected_ns: u64,
    /// `u64::MAX` if it was never healed.
    pub healed_ns: u64,
    pub is_action: bool,
}

impl<'a> Service<'a> {
    /// The service that the selected operations of a run received.
    pub fn of_run(run: &'a Run, is_selected: impl Fn(&Operation) -> bool) -> Self {
        let load_clients = run.demand.as_ref().map_or(usize::MAX, |demand| demand.clients.len());
        let mut service = Self::new(&run.history, run.clients, run.phases.quiet_end_ns, |one| {
            (one.client(run.clients) as usize) < load_clients && is_selected(one)
        });
        let is_failover =
            |action: &&ResolvedFault| ActionKind::of(&action.kind) == Some(ActionKind::FailOver);
        for at_ns in run.faults.iter().filter(is_failover).filter_map(|action| action.injected_ns) {
            service.add_if_planned(at_ns);
        }
        service
    }

    /// A history does not show an operator's failover, which usually ends an outage. If the service was healthy, however, any
    /// outage that follows is the failover's own, and not a relapse from an earlier fault.
    fn add_if_planned(&mut self, at_ns: u64) {
        let is_in_fault =
            self.faults.iter().any(|one| (one.injected_ns..=one.healed_ns).contains(&at_ns));
        let last_second = at_ns.saturating_sub(STALL_NS)..at_ns;
        let ended = self.requests.iter().filter(|one| last_second.contains(&one.ended_ns));
        let worst = ended.map(|one| one.grade).max();
        if is_in_fault || worst.is_none_or(|grade| grade >= Grade::Stalled) {
            return;
        }
        let place = self.faults.partition_point(|one| one.injected_ns < at_ns);
        self.faults.insert(place, Fault { injected_ns: at_ns, healed_ns: at_ns, is_action: true });
        self.normal.end = self.normal.end.min(at_ns);
    }

    /// The same for a history. `clients` is as for [`Operation::client`], and `load_end_ns` is 0 if it is not known.
    pub fn new(
        history: &'a History,
        clients: u32,
        load_end_ns: u64,
        is_selected: impl Fn(&Operation) -> bool,
    ) -> Self {
        let end_ns = if load_end_ns > 0 { load_end_ns } else { history_end_ns(history) };
        let is_measurable = measurable(history);
        let mut functions = Vec::new();
        let mut requests = Vec::with_capacity(history.operations.len());
        for operation in &history.operations {
            let sent_ns = operation.invoke.ns;
            let is_open = operation.complete == Moment::NEVER;
            let is_cut_off = is_open && sent_ns.saturating_add(STALL_NS) > end_ns;
            if sent_ns >= end_ns
                || is_cut_off
                || !is_measurable(operation)
                || !is_selected(operation)
            {
                continue;
            }
            let known = functions.iter().position(|name| *name == &operation.function);
            let function = known.unwrap_or(functions.len()) as u32;
            if known.is_none() {
                functions.push(&operation.function);
            }
            requests.push(Request {
                operation,
                client: operation.client(clients),
                function,
                sent_ns,
                ended_ns: if is_open { end_ns } else { operation.complete.ns.max(sent_ns) },
                grade: if is_served(operation) { Grade::Prompt } else { Grade::Failed },
            });
        }
        let faults = faults(history);
        let started_ns = first_success_ns(&requests).unwrap_or(end_ns);
        let normal = started_ns..faults.first().map_or(end_ns, |fault| fault.injected_ns);
        let median_ns = |function| median_ns(&requests, function, &normal);
        let medians_ns = (0..functions.len() as u32).map(median_ns).collect();
        Self { requests, faults, normal, medians_ns, end_ns }.graded(usual_grade)
    }

    /// The same service, for users who accept any latency up to a deadline, and none above it.
    #[must_use]
    pub fn with_deadline(self, deadline_ns: u64) -> Self {
        self.graded(
            |request, _| {
                if request.took_ns() > deadline_ns { Grade::Stalled } else { Grade::Prompt }
            },
        )
    }

    /// The same service, for demanding users who do not accept twice the usual latency.
    #[must_use]
    pub fn for_demanding_users(self) -> Self {
        self.graded(|request, median_ns| {
            let limit_ns = median_ns.saturating_mul(DOUBTFUL_FACTOR).saturating_add(DOUBTFUL_NS);
            let grade = if request.took_ns() > limit_ns { Grade::Degraded } else { Grade::Prompt };
            grade.max(request.grade)
        })
    }

    /// Grades each successful request, given the usual latency of its function.
    fn graded(mut self, grade: impl Fn(&Request<'_>, u64) -> Grade) -> Self {
        for request in self.requests.iter_mut().filter(|one| one.grade != Grade::Failed) {
            request.grade = grade(request, self.medians_ns[request.function as usize]);
        }
        self
    }

    /// The requests that show normal service, because they ended before the first fault.
    pub(super) fn before_faults(&self) -> &[Request<'a>] {
        let sent = sent_in(&self.requests, self.normal.clone());
        // Skipping only the requests in flight would skip timeouts and count the successes between them.
        &sent[..sent.iter().take_while(|one| !one.may_be_hit_at(self.normal.end)).count()]
    }

    /// When the first fault began at or after this time.
    pub(super) fn next_fault_ns(&self, ns: u64) -> Option<u64> {
        let earlier = self.faults.partition_point(|fault| fault.injected_ns < ns);
        self.faults.get(earlier).map(|fault| fault.injected_ns)
    }
}

impl Request<'_> {
    pub fn took_ns(&self) -> u64 {
        self.ended_ns - self.sent_ns
    }

    /// Whether a fault that begins at this time may explain the grade: the request was in flight, and had not stalled.
    pub(crate) fn may_be_hit_at(&self, ns: u64) -> bool {
        self.ended_ns > ns && self.sent_ns.saturating_add(STALL_NS) > ns
    }
}

/// The requests that were sent in a period.
pub(super) fn sent_in<'a, 'b>(
    requests: &'b [Request<'a>],
    period: Range<u64>,
) -> &'b [Request<'a>] {
    let later = &requests[requests.partition_point(|one| one.sent_ns < period.start)..];
    &later[..later.partition_point(|one| one.sent_ns < period.end)]
}

/// The earliest time at which one of the requests succeeded.
pub(super) fn first_success_ns(requests: &[Request<'_>]) -> Option<u64> {
    let served = requests.iter().filter(|one| one.grade != Grade::Failed);
    let latest_ns = served.clone().next()?.ended_ns;
    served.take_while(|one| one.sent_ns <= latest_ns).map(|one| one.ended_ns).min()
}

fn history_end_ns(history: &History) -> u64 {
    let moments = history.operations.iter().flat_map(|one| [one.invoke, one.complete]);
    moments.filter(|at| *at != Moment::NEVER).map(|at| at.ns.saturating_add(1)).max().unwrap_or(0)
}

/// The usual latency of a function; 0 if none of its requests succeeded.
fn median_ns(requests: &[Request<'_>], function: u32, normal: &Range<u64>) -> u64 {
    let counts = |one: &Request<'_>| one.function == function && one.grade != Grade::Failed;
    let latencies = |some: &[Request<'_>]| {
        Vec::from_iter(some.iter().filter(|one| counts(one)).map(Request::took_ns))
    };
    let mut usual = latencies(sent_in(requests, normal.clone()));
    let mut rank = usual.len() / 2;
    if usual.len() < MEDIAN_SAMPLES_MIN {
        // Faults may have slowed most of these, so the lower quartile stands in for the median.
        usual = latencies(requests);
        rank = usual.len() / 4;
    }
    if usual.is_empty() { 0 } else { *usual.select_nth_unstable(rank).1 }
}

fn usual_grade(request: &Request<'_>, median_ns: u64) -> Grade {
    match request.took_ns() {
        ns if ns <= median_ns.saturating_mul(SLOW_FACTOR) => Grade::Prompt,
        STALL_NS.. => Grade::Stalled,
        ns if ns - median_ns >= NOTICEABLE_NS => Grade::Degraded,
        _ => Grade::Slow,
    }
}

fn faults(history: &History) -> Vec<Fault> {
    let mut faults = Vec::new();
    let mut active = BTreeMap::new();
    for event in &history.nemesis {
        let name = (event.fault, event.occurrence);
        if event.injected {
            active.insert(name, faults.len());
            let is_action = is_action_id(event.fault);
            faults.push(Fault { injected_ns: event.at.ns, healed_ns: u64::MAX, is_action });
        } else if let Some(index) = active.remove(&name) {
            faults[index].healed_ns = event.at.ns;
        }
    }
    faults
}
