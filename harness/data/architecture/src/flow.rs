//! Follows the calls of each endpoint through the architecture, to find out which data the endpoint reads and changes.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Action, Call, Part, PartId, PartKind, Service, Step, Verb};

/// An endpoint of a service or balancer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct EndpointId {
    /// The service.
    pub part: PartId,
    /// The position among its endpoints.
    pub index: usize,
}

/// How one request changes a store, a cache that holds data of its own, a queue or an external dependency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change {
    pub part: PartId,
    /// Whether it happens behind a queue, so that the response does not wait for it.
    pub is_async: bool,
    /// Whether every request is meant to make it. A step with a `share` or a `fallback` is not.
    pub is_certain: bool,
    /// Whether several steps make it, so that one request may rightly make it twice.
    pub is_repeated: bool,
}

/// What a request to an endpoint does, including everything that its callees and their queues do.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DataFlow {
    /// The parts whose values its steps return to it, in order.
    pub reads: Vec<PartId>,
    /// The stores from whose replicas it reads.
    pub replica_reads: BTreeSet<PartId>,
    /// The parts that it changes, in order.
    pub changes: Vec<Change>,
    /// The external dependencies that it calls, with or without effects.
    pub externals: BTreeSet<PartId>,
    /// The number of calls that it causes, without retries.
    pub calls: u64,
    /// The length of its longest chain of calls.
    pub depth: usize,
}

/// Endpoints that call each other in a circle. The last one calls the first one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cycle(pub Vec<EndpointId>);

/// The data flows of the endpoints of some parts. Each is computed once.
pub struct Flows<'a> {
    parts: &'a [Part],
    known: BTreeMap<EndpointId, DataFlow>,
    /// The endpoints that are being followed, the outermost first.
    path: Vec<EndpointId>,
}

impl<'a> Flows<'a> {
    /// Chains of calls are followed no further than this.
    pub const DEPTH_MAX: usize = 50;

    pub fn new(parts: &'a [Part]) -> Self {
        Self { parts, known: BTreeMap::new(), path: Vec::new() }
    }

    /// The flow of an endpoint. Its depth exceeds [`Self::DEPTH_MAX`] if it is incomplete.
    pub fn of_endpoint(&mut self, id: EndpointId) -> Result<DataFlow, Cycle> {
        if let Some(flow) = self.known.get(&id) {
            return Ok(flow.clone());
        }
        if let Some(start) = self.path.iter().position(|other| *other == id) {
            return Err(Cycle(self.path[start..].to_vec()));
        }
        if self.path.len() > Self::DEPTH_MAX {
            return Ok(DataFlow { depth: self.path.len(), ..DataFlow::default() });
        }
        let service = self.service(id.part);
        self.path.push(id);
        let flow = self.of_steps(service, &service.endpoints[id.index].steps);
        self.path.pop();
        let flow = flow?;
        self.known.insert(id, flow.clone());
        Ok(flow)
    }

    /// The part whose value an endpoint returns: the one that the file names, or else the first one that it reads.
    pub fn returned_by(&mut self, id: EndpointId) -> Result<Option<PartId>, Cycle> {
        let stated = self.service(id.part).endpoints[id.index].returns;
        Ok(stated.or(self.of_endpoint(id)?.reads.first().copied()))
    }

    /// The flow of what a step of a service does, without its copies and its fallback.
    pub fn of_action(&mut self, service: &Service, action: &Action) -> Result<DataFlow, Cycle> {
        match action {
            Action::Call(call) => self.of_call(service, call),
            Action::Cached(call, _) => {
                let flow = self.of_call(service, call)?;
                Ok(DataFlow { calls: flow.calls.saturating_add(2), ..flow })
            }
            Action::Sequence(steps) | Action::Parallel(steps) => self.of_steps(service, steps),
        }
    }

    fn of_step(&mut self, service: &Service, step: &Step) -> Result<DataFlow, Cycle> {
        let mut flow = self.of_action(service, &step.action)?;
        flow.calls = flow.calls.saturating_mul(u64::from(step.fan_out) * u64::from(step.repeat));
        if let Some(fallback) = &step.fallback {
            flow.add(self.of_step(service, fallback)?);
        }
        if step.fallback.is_some() || step.share_per_million < 1_000_000 {
            flow.changes.iter_mut().for_each(|change| change.is_certain = false);
        }
        Ok(flow)
    }

    fn of_call(&mut self, service: &Service, call: &Call) -> Result<DataFlow, Cycle> {
        let callees = &service.links[call.link].to;
        let callee = callees[0];
        let mut flow = match (&call.verb, &self.parts[callee.0].kind) {
            (Verb::Endpoint(name), _) => self.of_any_callee(callees, name)?,
            (Verb::Read | Verb::ReadReplica, _) => {
                DataFlow { reads: vec![call.data.unwrap_or(callee)], ..DataFlow::default() }
            }
            // A cache in front of a store only holds copies.
            (Verb::Write, PartKind::Cache(_)) if call.data != Some(callee) => DataFlow::default(),
            (Verb::Write, PartKind::Store(store)) => {
                let mut flow = DataFlow::changing(callee);
                if let Some(queue) = store.outbox {
                    flow.add(self.of_consumers(queue)?);
                }
                flow
            }
            (Verb::Publish, _) => {
                let mut flow = DataFlow::changing(callee);
                flow.add(self.of_consumers(callee)?);
                flow
            }
            (Verb::Write, _) | (Verb::External, PartKind::External { has_effects: true }) => {
                DataFlow::changing(callee)
            }
            (Verb::External | Verb::Invalidate, _) => DataFlow::default(),
        };
        flow.replica_reads.extend((call.verb == Verb::ReadReplica).then_some(callee));
        flow.externals.extend((call.verb == Verb::External).then_some(callee));
        flow.calls = flow.calls.saturating_add(1);
        flow.depth += 1;
        Ok(flow)
    }

    fn service(&self, part: PartId) -> &'a Service {
        self.parts[part.0].service().expect("only services and balancers have endpoints")
    }

    fn of_steps(&mut self, service: &Service, steps: &[Step]) -> Result<DataFlow, Cycle> {
        let mut flow = DataFlow::default();
        for step in steps {
            flow.add(self.of_step(service, step)?);
        }
        Ok(flow)
    }

    /// The flow of a request that goes to one of several services, which all have this endpoint.
    pub fn of_any_callee(&mut self, callees: &[PartId], name: &str) -> Result<DataFlow, Cycle> {
        let mut flows = Vec::new();
        for &part in callees {
            let index = self.service(part).endpoint(name).expect("the reader checks the endpoint");
            let id = EndpointId { part, index };
            let reads = Vec::from_iter(self.returned_by(id)?);
            flows.push(DataFlow { reads, ..self.of_endpoint(id)? });
        }
        Ok(flows.into_iter().reduce(DataFlow::or).unwrap_or_default())
    }

    fn of_consumers(&mut self, queue: PartId) -> Result<DataFlow, Cycle> {
        let PartKind::Queue(queue) = &self.parts[queue.0].kind else {
            unreachable!("the reader checks that events go to a queue");
        };
        let mut flow = DataFlow::default();
        for consumer in &queue.consumers {
            flow.add(DataFlow { reads: Vec::new(), ..self.of_endpoint(*consumer)? });
        }
        flow.changes.iter_mut().for_each(|change| change.is_async = true);
        Ok(flow)
    }
}

impl DataFlow {
    fn changing(part: PartId) -> Self {
        let change = Change { part, is_async: false, is_certain: true, is_repeated: false };
        Self { changes: vec![change], ..Self::default() }
    }

    fn change_of(&mut self, part: PartId) -> Option<&mut Change> {
        self.changes.iter_mut().find(|change| change.part == part)
    }

    fn add_reads(&mut self, reads: &[PartId]) {
        for part in reads {
            if !self.reads.contains(part) {
                self.reads.push(*part);
            }
        }
    }

    /// Adds what the same request does as well.
    fn add(&mut self, other: Self) {
        self.add_reads(&other.reads);
        self.replica_reads.extend(&other.replica_reads);
        self.externals.extend(&other.externals);
        for change in other.changes {
            let Some(known) = self.change_of(change.part) else {
                self.changes.push(change);
                continue;
            };
            known.is_async = known.is_async_with(&change);
            known.is_certain |= change.is_certain;
            known.is_repeated = true;
        }
        self.calls = self.calls.saturating_add(other.calls);
        self.depth = self.depth.max(other.depth);
    }

    /// The flow of a request that takes either this way or the other one.
    fn or(mut self, mut other: Self) -> Self {
        self.add_reads(&other.reads);
        self.replica_reads.extend(&other.replica_reads);
        self.externals.extend(&other.externals);
        for change in &mut self.changes {
            let alternative = other.change_of(change.part);
            change.is_certain &= alternative.as_ref().is_some_and(|other| other.is_certain);
            change.is_async |= alternative.as_ref().is_some_and(|other| other.is_async);
            change.is_repeated |= alternative.is_some_and(|other| other.is_repeated);
        }
        for change in other.changes {
            if self.change_of(change.part).is_none() {
                self.changes.push(Change { is_certain: false, ..change });
            }
        }
        self.calls = self.calls.max(other.calls);
        self.depth = self.depth.max(other.depth);
        self
    }
}

impl Change {
    /// Whether a response can come before both this change and another one of the same part.
    fn is_async_with(&self, other: &Self) -> bool {
        let is_awaited = |change: &Self| change.is_certain && !change.is_async;
        (self.is_async || other.is_async) && !is_awaited(self) && !is_awaited(other)
    }
}
