//! Summarises the requests of each endpoint, and removes what an architecture cannot have.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::quantile::{MEDIAN, at_quantile};

use super::requests::{Call, Callee, EndpointId, Request, Trigger};
use super::spans::{Backend, BackendKind};

/// Below the limits of an architecture, to leave room for the parts that a draft adds.
const DEPTH_MAX: usize = 20;
const CALLS_MAX: usize = 5_000;

pub struct Graph {
    pub endpoints: BTreeMap<EndpointId, Endpoint>,
    /// The durations of all calls to each.
    pub backends: BTreeMap<Backend, Vec<u64>>,
}

#[derive(Default)]
pub struct Endpoint {
    pub from_users: usize,
    /// One for each request.
    pub own_ns: Vec<u64>,
    pub durations_ns: Vec<u64>,
    /// In the order in which they usually start.
    pub steps: Vec<Step>,
    /// The callees that are omitted, each with the reason.
    pub omitted: Vec<(Callee, &'static str)>,
    pub late_calls: usize,
    /// The mean duration of a simulated request if all its steps ran in sequence.
    pub held_ns: u64,
}

/// All calls of an endpoint to one callee.
pub struct Step {
    pub callee: Callee,
    /// How many requests made such a call.
    pub requests: usize,
    /// The mean number of calls in those requests, and how many of them usually run at once.
    pub count: usize,
    pub concurrency: usize,
    /// Whether it changes data, and so cannot repeat.
    pub is_change: bool,
    pub durations_ns: Vec<u64>,
    /// The callees whose calls usually overlap with these.
    pub overlaps: BTreeSet<Callee>,
}

/// What one request to an endpoint causes.
#[derive(Clone, Copy, Default)]
struct Reach {
    depth: usize,
    calls: usize,
    is_change: bool,
}

/// The calls of one request, by callee.
type Calls<'a> = BTreeMap<&'a Callee, Vec<&'a Call>>;

impl Graph {
    pub fn of(requests: &[Request]) -> Self {
        let mut by_endpoint = BTreeMap::<_, Vec<_>>::new();
        let mut backends = BTreeMap::<_, Vec<_>>::new();
        for request in requests {
            by_endpoint.entry(request.endpoint.clone()).or_default().push(request);
            if let Trigger::Event(queue) = &request.endpoint.trigger {
                backends.entry(queue.clone()).or_default();
            }
            for call in &request.calls {
                if let Callee::Backend { backend, .. } = &call.callee {
                    backends.entry(backend.clone()).or_default().push(call.served_ns);
                }
            }
        }
        let endpoints = by_endpoint.into_iter().map(|(id, requests)| (id, endpoint(&requests)));
        let mut graph = Self { endpoints: endpoints.collect(), backends };
        // Starting where users do, a cycle loses the call that leads back.
        let mut ids = Vec::from_iter(graph.endpoints.keys().cloned());
        ids.sort_by_key(|id| std::cmp::Reverse(graph.endpoints[id].from_users));
        let mut known = BTreeMap::new();
        for id in &ids {
            graph.prune(id, &mut Vec::new(), &mut known);
        }
        graph
    }

    /// Omits the calls below an endpoint that close a cycle or exceed a limit. `path` has the endpoints that led here.
    fn prune(
        &mut self,
        id: &EndpointId,
        path: &mut Vec<EndpointId>,
        known: &mut BTreeMap<EndpointId, Reach>,
    ) -> Reach {
        if let Some(reach) = known.get(id) {
            return *reach;
        }
        path.push(id.clone());
        let mut reach = Reach::default();
        for mut step in std::mem::take(&mut self.endpoint(id).steps) {
            let next = self.reached_by(&step.callee);
            if next.iter().any(|next| path.contains(next)) {
                self.endpoint(id).omitted.push((step.callee, "it would close a cycle"));
                continue;
            }
            let is_change = matches!(step.callee, Callee::Backend { is_write: true, .. });
            let mut below = Reach { depth: 0, calls: 1, is_change };
            for next in &next {
                let too_deep = Reach { depth: DEPTH_MAX, ..Reach::default() };
                let one =
                    if path.len() < DEPTH_MAX { self.prune(next, path, known) } else { too_deep };
                below.depth = below.depth.max(one.depth + 1);
                below.calls += one.calls + 1;
                below.is_change |= one.is_change;
            }
            step.is_change = below.is_change;
            let calls = reach.calls + below.calls * if step.is_change { 1 } else { step.count };
            if below.depth > DEPTH_MAX || calls > CALLS_MAX {
                self.endpoint(id)
                    .omitted
                    .push((step.callee, "the request would cause too many calls"));
                continue;
            }
            let depth = reach.depth.max(below.depth);
            reach = Reach { depth, calls, is_change: reach.is_change || step.is_change };
            self.endpoint(id).steps.push(step);
        }
        path.pop();
        self.endpoint(id).held_ns = self.held_ns(&self.endpoints[id]);
        known.insert(id.clone(), reach);
        reach
    }

    /// In the traces, a call can outlast its request. A simulated request waits for it.
    fn held_ns(&self, endpoint: &Endpoint) -> u64 {
        let sum = |values: &[u64]| values.iter().map(|ns| u128::from(*ns)).sum::<u128>();
        let waits = endpoint.steps.iter().map(|step| {
            let total_ns = match &step.callee {
                Callee::Endpoint(id) => {
                    u128::from(self.endpoints[id].held_ns) * step.durations_ns.len() as u128
                }
                Callee::Backend { .. } => sum(&step.durations_ns),
            };
            total_ns / step.concurrency as u128
        });
        let mean_ns = (sum(&endpoint.own_ns) + waits.sum::<u128>()) / endpoint.own_ns.len() as u128;
        mean_ns.try_into().unwrap_or(u64::MAX)
    }

    fn endpoint(&mut self, id: &EndpointId) -> &mut Endpoint {
        self.endpoints.get_mut(id).expect("each callee has served a request")
    }

    /// The endpoint that is called, or the consumers of a queue.
    fn reached_by(&self, callee: &Callee) -> Vec<EndpointId> {
        match callee {
            Callee::Endpoint(id) => vec![id.clone()],
            Callee::Backend { backend, .. } if backend.kind == BackendKind::Queue => {
                let trigger = Trigger::Event(backend.clone());
                self.endpoints.keys().filter(|id| id.trigger == trigger).cloned().collect()
            }
            Callee::Backend { .. } => Vec::new(),
        }
    }
}

fn endpoint(requests: &[&Request]) -> Endpoint {
    let grouped = Vec::from_iter(requests.iter().map(|request| {
        let mut calls = Calls::new();
        request.calls.iter().for_each(|call| calls.entry(&call.callee).or_default().push(call));
        calls
    }));
    let callees = BTreeSet::from_iter(grouped.iter().flat_map(|calls| calls.keys().copied()));
    let mut ordered = Vec::from_iter(callees.iter().copied());
    ordered.sort_by_cached_key(|callee| {
        median(grouped.iter().filter_map(|calls| Some(calls.get(callee)?[0].start_ns)).collect())
    });
    Endpoint {
        from_users: requests.iter().filter(|request| request.is_from_user).count(),
        own_ns: requests.iter().map(|request| request.own_ns()).collect(),
        durations_ns: requests.iter().map(|request| request.duration_ns).collect(),
        steps: ordered.into_iter().map(|callee| step(callee, &callees, &grouped)).collect(),
        omitted: Vec::new(),
        held_ns: 0,
        late_calls: requests.iter().map(|request| request.late_calls).sum(),
    }
}

fn step(callee: &Callee, callees: &BTreeSet<&Callee>, requests: &[Calls<'_>]) -> Step {
    let own = Vec::from_iter(requests.iter().filter_map(|calls| calls.get(callee)));
    let durations_ns = Vec::from_iter(own.iter().copied().flatten().map(|call| call.served_ns));
    let count = (durations_ns.len() + own.len() / 2) / own.len();
    let usually_overlaps = |other: &&Callee| {
        let pairs = requests.iter().filter_map(|calls| calls.get(callee).zip(calls.get(other)));
        let answers = pairs.map(|(own, others)| {
            own.iter().any(|call| others.iter().any(|other| overlap(call, other)))
        });
        let answers = Vec::from_iter(answers);
        2 * answers.iter().filter(|overlaps| **overlaps).count() > answers.len()
    };
    Step {
        callee: callee.clone(),
        requests: own.len(),
        count,
        concurrency: median(own.iter().map(|calls| concurrency(calls)).collect()).clamp(1, count),
        is_change: false,
        durations_ns,
        overlaps: callees.iter().copied().filter(usually_overlaps).cloned().collect(),
    }
}

/// Timestamps are rounded, so an overlap must cover a tenth of the shorter call.
fn overlap(one: &Call, other: &Call) -> bool {
    let common_ns = one.end_ns.min(other.end_ns).saturating_sub(one.start_ns.max(other.start_ns));
    common_ns > (one.end_ns - one.start_ns).min(other.end_ns - other.start_ns) / 10
}

/// The most calls that run at once. They are sorted by their start.
fn concurrency(calls: &[&Call]) -> usize {
    let mut running = Vec::<&Call>::new();
    let counts = calls.iter().map(|call| {
        running.retain(|earlier| overlap(earlier, call));
        running.push(call);
        running.len()
    });
    counts.max().unwrap_or(1)
}

/// # Panics
/// If there are no values.
pub fn median<T: Ord + Copy>(mut values: Vec<T>) -> T {
    values.sort_unstable();
    at_quantile(&values, MEDIAN).expect("there are values")
}
