//! Finds the requests among the spans, each with its calls and its own time.

use std::collections::{BTreeMap, BTreeSet};

use super::graph::median;
use super::spans::{Backend, BackendKind, Route, Span, SpanKind};
use super::tree::Tree;

/// Operations of one backend are told apart if their usual times differ by about this factor.
const SPEED_FACTOR: u64 = 2;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct EndpointId {
    pub service: String,
    pub trigger: Trigger,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Trigger {
    Request(Route),
    /// The events of this queue.
    Event(Backend),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Callee {
    Endpoint(EndpointId),
    /// `speed` is the same for operations that take about as long.
    Backend {
        backend: Backend,
        is_write: bool,
        speed: u32,
    },
}

#[derive(Clone)]
pub struct Call {
    pub callee: Callee,
    /// Since the start of the request.
    pub start_ns: u64,
    pub end_ns: u64,
    /// How long the callee worked. The rest of the call was spent in the caller and the network.
    pub served_ns: u64,
    /// Whether it outlasted the response, so that the request did not wait for it.
    pub is_background: bool,
}

pub struct Request {
    pub endpoint: EndpointId,
    pub is_from_user: bool,
    pub duration_ns: u64,
    /// Sorted by their start.
    pub calls: Vec<Call>,
}

impl Request {
    /// The time in which no callee worked for it.
    pub fn own_ns(&self) -> u64 {
        let mut waited_ns = 0;
        let mut covered_ns = 0;
        for call in self.calls.iter().filter(|call| !call.is_background) {
            let end_ns = (call.start_ns + call.served_ns).min(self.duration_ns);
            waited_ns += end_ns.saturating_sub(call.start_ns.max(covered_ns));
            covered_ns = covered_ns.max(end_ns);
        }
        self.duration_ns - waited_ns
    }

    /// One request for each message of a batch. They share its own time, and take turns at its calls.
    fn split(self, messages: usize) -> Vec<Self> {
        if messages == 1 {
            return vec![self];
        }
        let own_ns = self.own_ns() / messages as u64;
        let of_message = |position| {
            let mut duration_ns = own_ns;
            let in_sequence = |call: &Call| {
                let start_ns = duration_ns;
                duration_ns += call.served_ns;
                Call { start_ns, end_ns: duration_ns, ..call.clone() }
            };
            let calls =
                self.calls.iter().skip(position).step_by(messages).map(in_sequence).collect();
            Self { endpoint: self.endpoint.clone(), is_from_user: false, duration_ns, calls }
        };
        (0..messages).map(of_message).collect()
    }
}

struct Traces<'a> {
    tree: &'a Tree,
    /// For the destination that a consumer names, the one that its producers name.
    sources: BTreeMap<&'a Backend, &'a Backend>,
    /// The usual time of each operation of a backend.
    usual_ns: BTreeMap<(&'a Backend, u64), u64>,
}

pub fn of(tree: &Tree) -> Vec<Request> {
    let mut times = BTreeMap::<_, Vec<_>>::new();
    for span in &tree.spans {
        times.entry((&span.backend, span.operation)).or_default().push(duration_ns(span));
    }
    let usual_ns = times.into_iter().map(|(operation, times)| (operation, median(times))).collect();
    let mut traces = Traces { tree, sources: BTreeMap::new(), usual_ns };
    let consumers = tree.spans.iter().filter(|span| span.kind == SpanKind::Consumer);
    traces.sources = consumers
        .filter_map(|span| Some((&span.backend, &traces.producer(span)?.backend)))
        .collect();
    let entries = Vec::from_iter(tree.spans.iter().filter(|span| traces.is_request(span)));
    let mut requests = Vec::from_iter(entries.iter().map(|span| traces.request(span)));
    let callees =
        requests.iter().flat_map(|request| &request.calls).map(|call| call.callee.clone());
    let called = BTreeSet::from_iter(callees);
    for (request, span) in requests.iter_mut().zip(&entries) {
        // Otherwise the rest of its trace is missing.
        let is_root = span.parent.is_none() || tree.parent(span).is_some();
        request.is_from_user &=
            is_root || !called.contains(&Callee::Endpoint(request.endpoint.clone()));
    }
    let messages =
        entries.iter().map(|span| if span.kind == SpanKind::Consumer { span.messages } else { 1 });
    requests
        .into_iter()
        .zip(messages)
        .flat_map(|(request, messages)| request.split(messages))
        .collect()
}

impl<'a> Traces<'a> {
    /// Whether a service starts its work on a request or an event with this span.
    fn is_request(&self, span: &Span) -> bool {
        let local_parent = self.tree.parent(span).filter(|parent| parent.service == span.service);
        match span.kind {
            // A framework and its server can each record the same request.
            SpanKind::Server => local_parent.is_none_or(|parent| parent.kind == SpanKind::Client),
            // A span for processing is optional, so the work can be directly below the one for receiving.
            SpanKind::Consumer if span.is_poll => {
                let below = self.tree.below(span, |_| false);
                let is_processing =
                    |it: &&Span| it.kind == SpanKind::Consumer && it.service == span.service;
                !below.is_empty() && !below.iter().any(is_processing)
            }
            SpanKind::Consumer => {
                !local_parent.is_some_and(|it| it.kind == SpanKind::Consumer && !it.is_poll)
            }
            SpanKind::Internal => local_parent.is_none() && !is_data_access(span),
            SpanKind::Client | SpanKind::Producer => false,
        }
    }

    /// The span that has sent the message which this one handles.
    fn producer(&self, span: &Span) -> Option<&'a Span> {
        let poll = self.tree.parent(span).filter(|parent| parent.is_poll);
        let causes = [Some(span), poll]
            .into_iter()
            .flatten()
            .flat_map(|it| it.parent.iter().chain(&it.links));
        causes.filter_map(|id| self.tree.get(id)).find(|cause| cause.kind == SpanKind::Producer)
    }

    fn endpoint(&self, span: &Span) -> EndpointId {
        let own = (span.kind == SpanKind::Consumer)
            .then(|| self.sources.get(&span.backend).copied().unwrap_or(&span.backend));
        let trigger = match self.producer(span).map(|producer| &producer.backend).or(own) {
            Some(queue) => Trigger::Event(queue.clone()),
            None => Trigger::Request(span.route.clone()),
        };
        EndpointId { service: span.service.clone(), trigger }
    }

    fn request(&self, entry: &Span) -> Request {
        let endpoint = self.endpoint(entry);
        let takes_requests = matches!(endpoint.trigger, Trigger::Request(_));
        let below =
            self.tree.below(entry, |span| self.is_request(span) || self.callee(span).is_some());
        // A consumer's own span can end before its work does.
        let local = below.iter().filter(|span| {
            !takes_requests && span.service == entry.service && !self.is_request(span)
        });
        let entry_ns = local.map(|span| span.end_ns).fold(entry.end_ns, u64::max) - entry.start_ns;
        let spans = below
            .into_iter()
            .filter_map(|span| Some((span, self.timer_of(span, entry), self.callee(span)?)));
        let spans = Vec::from_iter(spans);
        let skews = skews(entry, spans.iter().map(|(_, timer, _)| *timer));
        let mut calls = Vec::new();
        for (span, timer, callee) in spans {
            let start_ns =
                (i128::from(timer.start_ns) - skews[&timer.service] - i128::from(entry.start_ns))
                    .max(0) as u64;
            let end_ns = start_ns.saturating_add(duration_ns(timer));
            // Spans end a little after their work does.
            let is_late = end_ns.saturating_sub(duration_ns(entry))
                > duration_ns(timer).min(duration_ns(entry)) / 10;
            let call = Call {
                callee,
                start_ns,
                end_ns,
                served_ns: duration_ns(span).min(duration_ns(timer)),
                is_background: is_late && takes_requests,
            };
            let messages = if span.kind == SpanKind::Producer { span.messages } else { 1 };
            let each_ns = call.served_ns / messages as u64;
            calls.extend((0..messages as u64).map(|position| {
                let start_ns = start_ns + position * each_ns;
                Call {
                    start_ns,
                    end_ns: if messages == 1 { end_ns } else { start_ns + each_ns },
                    served_ns: each_ns,
                    ..call.clone()
                }
            }));
        }
        calls.sort_by_key(|call| call.start_ns);
        // The spans above a user's request belong to a browser or a load generator.
        let is_from_user =
            takes_requests && !self.tree.ancestors(entry).any(|above| self.is_request(above));
        Request { endpoint, is_from_user, duration_ns: entry_ns, calls }
    }

    /// The span that times a call: the client's span if it has only this callee, because it has the caller's clock.
    fn timer_of(&self, span: &'a Span, entry: &Span) -> &'a Span {
        let mut above = self.tree.ancestors(span).take_while(|above| above.id != entry.id);
        let client =
            above.find(|above| above.kind == SpanKind::Client).filter(|_| self.is_request(span));
        let is_alone = |client: &&Span| {
            self.tree
                .below(client, |it| self.is_request(it))
                .iter()
                .filter(|it| self.is_request(it))
                .count()
                == 1
        };
        client.filter(is_alone).unwrap_or(span)
    }

    /// What a span below a request calls, if it is a call.
    fn callee(&self, span: &Span) -> Option<Callee> {
        if self.is_request(span) {
            let endpoint = self.endpoint(span);
            return matches!(endpoint.trigger, Trigger::Request(_))
                .then_some(Callee::Endpoint(endpoint));
        }
        let is_call = match span.kind {
            SpanKind::Producer => {
                !self.tree.children(span).any(|child| child.kind == SpanKind::Producer)
            }
            SpanKind::Client => is_data_access(span) || self.ends_outside(span),
            _ => is_data_access(span),
        };
        let is_write = span.is_write && is_data_access(span) || span.kind == SpanKind::Producer;
        let is_timed = matches!(span.backend.kind, BackendKind::Store | BackendKind::External);
        let speed = if is_timed {
            self.usual_ns[&(&span.backend, span.operation)].max(1).ilog(SPEED_FACTOR)
        } else {
            0
        };
        is_call.then(|| Callee::Backend { backend: span.backend.clone(), is_write, speed })
    }

    /// Whether no traced service answers a client span. The spans below it can only be local details, such as a DNS lookup.
    fn ends_outside(&self, client: &Span) -> bool {
        let is_detail = |span: &Span| {
            span.kind == SpanKind::Internal
                && span.service == client.service
                && !is_data_access(span)
        };
        self.tree.below(client, |span| !is_detail(span)).into_iter().all(is_detail)
    }
}

/// For each service that has timed a call of a request, how far its clock must be ahead if all those calls lie inside the
/// request. It is 0 if they cannot.
fn skews<'a>(entry: &Span, timers: impl Iterator<Item = &'a Span>) -> BTreeMap<&'a String, i128> {
    let mut extents = BTreeMap::new();
    for timer in timers {
        let [start_ns, end_ns] = extents.entry(&timer.service).or_insert([u64::MAX, 0]);
        *start_ns = timer.start_ns.min(*start_ns);
        *end_ns = timer.end_ns.max(*end_ns);
    }
    let skew = |(service, [start_ns, end_ns]): (&'a String, [u64; 2])| {
        let least = i128::from(end_ns) - i128::from(entry.end_ns);
        let most = i128::from(start_ns) - i128::from(entry.start_ns);
        (service, if *service != entry.service && least <= most { 0.clamp(least, most) } else { 0 })
    };
    extents.into_iter().map(skew).collect()
}

fn is_data_access(span: &Span) -> bool {
    matches!(span.backend.kind, BackendKind::Cache | BackendKind::Store)
}

fn duration_ns(span: &Span) -> u64 {
    span.end_ns - span.start_ns
}
