//! Summarises the requests of each endpoint, and removes what an architecture cannot have.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::quantile::{MEDIAN, at_quantile};

use super::requests::{Callee, EndpointId, Request, Trigger};
use super::spans::{Backend, BackendKind};
use super::ways::{self, Way};

/// Below the limits of an architecture, to leave room for the parts that a draft adds.
const DEPTH_MAX: usize = 20;
const CALLS_MAX: usize = 5_000;

pub struct Graph {
    pub endpoints: BTreeMap<EndpointId, Endpoint>,
    /// The durations of all calls to each.
    pub backends: BTreeMap<Backend, Vec<u64>>,
}

pub struct Endpoint {
    /// How many of its requests came from outside. For a consumer, those are the events of a queue that nothing traced fills.
    pub from_users: usize,
    /// One for each request.
    pub own_ns: Vec<u64>,
    pub durations_ns: Vec<u64>,
    pub ways: Vec<Way>,
    /// What it does after its response.
    pub background: Way,
    /// The durations of its calls, by callee.
    pub calls: BTreeMap<Callee, Vec<u64>>,
    /// The callees that are omitted, each with the reason.
    pub omitted: Vec<(Callee, &'static str)>,
    /// The callees whose calls change data.
    pub changing: BTreeSet<Callee>,
}

/// What one request to an endpoint causes.
#[derive(Clone, Copy, Default)]
struct Reach {
    depth: usize,
    calls: usize,
    is_change: bool,
}

impl Graph {
    pub fn of(requests: &[Request]) -> Self {
        let mut by_endpoint = BTreeMap::<_, Vec<_>>::new();
        let mut backends = BTreeMap::<_, Vec<_>>::new();
        for request in requests {
            by_endpoint.entry(request.endpoint.clone()).or_default().push(request);
            for call in &request.calls {
                if let Callee::Backend { backend, .. } = &call.callee {
                    backends.entry(backend.clone()).or_default().push(call.served_ns);
                }
            }
        }
        let endpoints = by_endpoint.into_iter().map(|(id, requests)| (id, Endpoint::of(&requests)));
        let mut graph = Self { endpoints: endpoints.collect(), backends };
        for (id, endpoint) in &mut graph.endpoints {
            if let Trigger::Event(queue) = &id.trigger
                && !graph.backends.contains_key(queue)
            {
                graph.backends.insert(queue.clone(), Vec::new());
                endpoint.from_users = endpoint.own_ns.len();
            }
        }
        // Consumers can also be all that was traced, and feed each other.
        if graph.traces() == 0 {
            let consumers = graph
                .endpoints
                .iter_mut()
                .filter(|(id, _)| matches!(id.trigger, Trigger::Event(_)));
            consumers.take(1).for_each(|(_, endpoint)| endpoint.from_users = endpoint.own_ns.len());
        }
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
        for (callee, count) in self.endpoints[id].most_calls() {
            let next = self.reached_by(&callee);
            if next.iter().any(|next| path.contains(next)) {
                self.endpoint(id).omit(callee, "it would close a cycle");
                continue;
            }
            let is_change = matches!(&callee, Callee::Backend { backend, is_write: true, .. } if backend.kind != BackendKind::External);
            let mut below = Reach { depth: 0, calls: 1, is_change };
            for next in &next {
                let too_deep = Reach { depth: DEPTH_MAX, ..Reach::default() };
                let one =
                    if path.len() < DEPTH_MAX { self.prune(next, path, known) } else { too_deep };
                below.depth = below.depth.max(one.depth + 1);
                below.calls += one.calls + 1;
                below.is_change |= one.is_change;
            }
            let calls = reach.calls + below.calls * count;
            if below.depth > DEPTH_MAX || calls > CALLS_MAX {
                self.endpoint(id).omit(callee, "the request would cause too many calls");
                continue;
            }
            self.endpoint(id).changing.extend(below.is_change.then_some(callee));
            reach = Reach {
                depth: reach.depth.max(below.depth),
                calls,
                is_change: reach.is_change || below.is_change,
            };
        }
        path.pop();
        known.insert(id.clone(), reach);
        reach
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

    /// The number of requests from outside.
    pub fn traces(&self) -> usize {
        self.endpoints.values().map(|endpoint| endpoint.from_users).sum()
    }

    pub fn endpoints_of<'a>(
        &'a self,
        service: &'a str,
    ) -> impl Iterator<Item = (&'a EndpointId, &'a Endpoint)> {
        self.endpoints.iter().filter(move |(id, _)| id.service == service)
    }
}

impl Endpoint {
    fn of(requests: &[&Request]) -> Self {
        let [awaited, background] = [false, true].map(|is_background| {
            let own = requests.iter().map(|request| {
                request.calls.iter().filter(|call| call.is_background == is_background)
            });
            Vec::from_iter(own.map(ways::by_callee))
        });
        let mut calls = BTreeMap::<_, Vec<_>>::new();
        for call in requests.iter().flat_map(|request| &request.calls) {
            calls.entry(call.callee.clone()).or_default().push(call.served_ns);
        }
        Self {
            from_users: requests.iter().filter(|request| request.is_from_user).count(),
            own_ns: requests.iter().map(|request| request.own_ns()).collect(),
            durations_ns: requests.iter().map(|request| request.duration_ns).collect(),
            ways: ways::of(&awaited),
            background: ways::way(&Vec::from_iter(&background)),
            calls,
            omitted: Vec::new(),
            changing: BTreeSet::new(),
        }
    }

    /// The most calls that one request makes to each callee.
    fn most_calls(&self) -> BTreeMap<Callee, usize> {
        let mut most = BTreeMap::new();
        for step in self.ways.iter().chain([&self.background]).flat_map(|way| &way.steps) {
            let calls = most.entry(step.callee.clone()).or_insert(0);
            *calls = step.counts.iter().map(|count| count.calls).fold(*calls, usize::max);
        }
        most
    }

    fn omit(&mut self, callee: Callee, why: &'static str) {
        for way in self.ways.iter_mut().chain([&mut self.background]) {
            way.steps.retain(|step| step.callee != callee);
        }
        self.omitted.push((callee, why));
    }

    /// Whether it has any step.
    pub fn makes_calls(&self) -> bool {
        self.calls.len() > self.omitted.len()
    }
}

/// # Panics
/// If there are no values.
pub fn median<T: Ord + Copy>(mut values: Vec<T>) -> T {
    values.sort_unstable();
    at_quantile(&values, MEDIAN).expect("there are values")
}
